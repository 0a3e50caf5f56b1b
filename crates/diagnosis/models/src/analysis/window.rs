//! An analysis of the recent past, for input without an end.
//!
//! No model can take back what it has learned. So a new analysis starts with each period, gets the same traffic as the
//! current one, and replaces it a period later. Rules always see between one and two periods, as in a capture that starts
//! in the middle.

use std::io;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_pipeline::{Report, Unit};
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::OpenRequests;
use kafkascope_traffic::stream::{Spans, Transport};

use super::{Analysis, AnalysisPart, AnalysisRenderer};
use crate::stats::Statistics;

#[derive(Debug)]
pub struct Window<'p> {
    /// In nanoseconds. Without it, nothing is forgotten.
    period: Option<i64>,
    current: Analysis<'p>,
    next: Option<Analysis<'p>>,
    /// The time of the last tick.
    now: Option<Time>,
    /// How often `current` was replaced.
    turns: u64,
    /// Those of the analyses that were replaced.
    limits: Vec<&'static str>,
}

impl<'p> Window<'p> {
    /// The analysis must have no statistics.
    pub fn new(analysis: Analysis<'p>, period: Option<i64>) -> Self {
        Self { period, current: analysis, next: None, now: None, turns: 0, limits: Vec::new() }
    }

    pub fn analysis(&self) -> &Analysis<'p> {
        &self.current
    }

    /// Brings the rebalances up to date, for a look at the analysis before the traffic has ended.
    pub fn assess_rebalances(&mut self) {
        self.current.follower.models.assess_rebalances();
    }

    /// The time of the capture, to a second. It only runs if there is a period.
    pub fn now(&self) -> Time {
        self.now.unwrap_or_default()
    }

    /// How often it has forgotten a period.
    pub fn turns(&self) -> u64 {
        self.turns
    }

    /// What there was too much of at any time.
    pub fn limits(&self) -> Vec<&'static str> {
        let recent = self.current.limits().into_iter().filter(|limit| !self.limits.contains(limit));
        self.limits.iter().copied().chain(recent).collect()
    }
}

impl<'p> Report<'p> for Window<'p> {
    type Renderer = AnalysisRenderer<'p>;

    fn unit(&self) -> Unit {
        self.current.unit()
    }

    fn renderer(&self) -> AnalysisRenderer<'p> {
        self.current.renderer()
    }

    fn needs_transports(&self) -> bool {
        self.current.needs_transports()
    }

    fn period(&self) -> Option<i64> {
        self.period
    }

    fn tick(&mut self, time: Time) -> io::Result<()> {
        let before = *self.now.get_or_insert(time);
        self.now = Some(before.max(time));
        let Some(period) = self.period else { return Ok(()) };
        let (from, to) = (before.period(period), time.period(period));
        // After a long pause, both analyses are replaced.
        for ended in from.max(to.saturating_sub(2))..to {
            if let Some(next) = self.next.take() {
                self.limits = self.limits();
                (self.current, self.turns) = (next, self.turns + 1);
            }
            let start = Time::from_nanoseconds((ended + 1).saturating_mul(period));
            self.next = Some(Analysis {
                follower: self.current.follower.successor(start),
                filter: self.current.filter.clone(),
                matches: self.current.matches.clone(),
                statistics: Statistics::default(),
                last_topics: None,
                ..self.current
            });
        }
        Ok(())
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        if let Some(next) = &mut self.next {
            next.transport(transport.clone())?;
        }
        self.current.transport(transport)
    }

    fn open_requests(&mut self, open: &OpenRequests) -> io::Result<()> {
        if let Some(next) = &mut self.next {
            next.open_requests(open)?;
        }
        self.current.open_requests(open)
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        self.current.spans(spans);
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        if let Some(next) = &mut self.next {
            next.notice(notice.clone())?;
        }
        self.current.notice(notice)
    }

    fn merge(&mut self, part: &mut AnalysisPart<'p>) -> io::Result<()> {
        if let Some(next) = &mut self.next {
            next.follower.merge(&mut part.observations.duplicate(), &mut ());
        }
        self.current.merge(part)
    }

    fn finish(&mut self) -> io::Result<()> {
        if self.period.is_none() {
            return self.current.finish();
        }
        // Under an inferred name, the findings that were reported by id would look new.
        self.current.follower.conclude();
        Ok(())
    }
}
