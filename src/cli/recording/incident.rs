//! Findings that belong together in time.
//!
//! An incident starts with a finding that is new, has returned or has become more serious. It ends a minute after the
//! last symptom, or after five minutes, measured by the timestamps of packets. Its folder gets the ring's files from a
//! minute before the first symptom, and at most `--ring-files` further ones.

use std::path::PathBuf;

use kafkascope_base::time::Time;
use kafkascope_report::findings::{Alert, News, QUIET};

/// Traffic that is kept from before the first sign of a problem, in nanoseconds.
const LEAD: i64 = 60 * Time::SECOND;
/// A problem that lasts must not keep later ones from getting their own files.
const MAX_DURATION: i64 = 300 * Time::SECOND;
/// Further findings are only printed.
const MAX_FINDINGS: usize = 100;

#[derive(Debug)]
pub(super) struct Incident {
    pub(super) folder: PathBuf,
    /// When its first finding appeared, and its last one.
    opened: Time,
    extended: Time,
    /// In that order, each as it was last worded.
    pub(super) alerts: Vec<Alert>,
    pub(super) has_more: bool,
}

/// Whether the traffic around a finding isn't in an earlier incident.
pub(super) fn is_new(alert: &Alert) -> bool {
    alert.news.is_some_and(|news| news != News::Grown)
}

impl Incident {
    pub(super) fn new(folder: PathBuf, now: Time) -> Self {
        Self { folder, opened: now, extended: now, alerts: Vec::new(), has_more: false }
    }

    /// Adds a finding if it is new, or updates it. Returns whether it was added.
    pub(super) fn add(&mut self, alert: &Alert, now: Time) -> bool {
        if let Some(known) = self.alerts.iter_mut().find(|known| known.key == alert.key) {
            *known = Alert { first_sign: known.first_sign.min(alert.first_sign), ..alert.clone() };
            return false;
        }
        if !is_new(alert) {
            return false;
        }
        self.extended = now;
        if self.alerts.len() == MAX_FINDINGS {
            self.has_more = true;
            return false;
        }
        self.alerts.push(alert.clone());
        true
    }

    /// The first sign of any of its problems.
    pub(super) fn onset(&self) -> Time {
        self.alerts.iter().map(|alert| alert.first_sign).fold(self.opened, Time::min)
    }

    /// From when on its traffic is wanted.
    pub(super) fn start(&self) -> Time {
        self.onset().after(-LEAD)
    }

    pub(super) fn is_over(&self, now: Time) -> bool {
        let last = self.alerts.iter().map(|alert| alert.last_sign).fold(self.extended, Time::max);
        now.since(last) >= QUIET || now.since(self.opened) >= MAX_DURATION
    }
}
