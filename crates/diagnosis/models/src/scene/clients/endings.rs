//! The last things that a client did.

use std::cmp::Reverse;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_query::codes;

use super::profile::Profile;
use crate::model::{Calls, Progress, carries_records};

const MAX_NAMED_APIS: usize = 3;

#[derive(Debug)]
pub struct Ending<'m> {
    /// The exchanges of the API in which it last asked for records or sent some.
    pub work: Option<&'m Calls>,
    /// The APIs that it has used after that, the latest first. Logins and telemetry only count if there is nothing else.
    pub since: Vec<&'m Calls>,
    /// If all its connections are closed: when the last one was, and by which side.
    pub closed: Option<(Time, Option<Side>)>,
}

impl<'m> Profile<'m> {
    pub fn ending(&self) -> Ending<'m> {
        let mut latest_first: Vec<&Calls> = self.activity.calls.iter().filter(|calls| calls.requests > 0).collect();
        latest_first.sort_by_key(|calls| Reverse(calls.last.message));
        let work = latest_first.iter().copied().find(|calls| carries_records(calls.api));

        let mut since: Vec<&Calls> = latest_first.into_iter().take_while(|calls| !carries_records(calls.api)).collect();
        if work.is_some() || since.iter().any(|calls| !is_routine(calls)) {
            since.retain(|calls| !is_routine(calls));
        }
        Ending { work, since, closed: self.last_close() }
    }

    fn last_close(&self) -> Option<(Time, Option<Side>)> {
        if self.connections.iter().any(|connection| connection.closed.is_none()) {
            return None;
        }
        self.connections.iter().filter_map(|connection| connection.closed).max_by_key(|(time, _)| *time)
    }
}

/// Whether these are successful handshakes or telemetry, which say nothing about a client's work.
fn is_routine(calls: &Calls) -> bool {
    let is_handshake = Progress::of(Some(calls.api)) == Progress::Greeted;
    let is_telemetry = matches!(calls.api, ApiKey::GET_TELEMETRY_SUBSCRIPTIONS | ApiKey::PUSH_TELEMETRY);
    calls.error.is_none() && (is_handshake || is_telemetry)
}

impl Ending<'_> {
    /// Whether all connections are closed, and the client has closed the last one itself.
    pub(in crate::scene) fn has_client_disconnected(&self) -> bool {
        matches!(self.closed, Some((_, Some(Side::Request))))
    }

    /// `last Fetch 24 s before the end (#431), then only Heartbeat`.
    pub fn text(&self, catalog: &Catalog, end: Time) -> String {
        let mut steps = Vec::new();
        if let Some(work) = self.work {
            let silence = end - work.last.time;
            steps.push(format!("last {} {silence} before the end (#{})", label(work, catalog), work.last.message));
        }
        let latest = self.since.iter().take(MAX_NAMED_APIS).rev();
        let apis = latest.map(|calls| label(calls, catalog)).collect::<Vec<_>>().join(", ");
        let verb = if self.work.is_none() { "sent " } else { "" };
        match self.since.len() {
            0 => {}
            1..=MAX_NAMED_APIS => steps.push(format!("{verb}only {apis}")),
            _ => steps.push(format!("{verb}{apis} among others")),
        }
        if let Some((_, side)) = self.closed {
            let closing = match side {
                Some(Side::Request) => "it disconnected",
                Some(Side::Response) => "the broker disconnected it",
                None => "its connections ended",
            };
            steps.push(closing.to_owned());
        }
        steps.join(", then ")
    }
}

/// The name of the API, with the error in its last response.
fn label(calls: &Calls, catalog: &Catalog) -> String {
    let api = codes::api(catalog, calls.api);
    match calls.error {
        Some(code) => format!("{api} ({})", codes::name(catalog, code)),
        None => api,
    }
}
