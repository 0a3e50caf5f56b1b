//! The fetches of one partition on several connections.

use kafkascope_base::time::Time;

use crate::model::{Committed, Concern, FetchStart, Models, Offset, Ranges, Reading, SessionReading, Watched};
use crate::observation::Instance;

#[derive(Debug, Default)]
pub(crate) struct Fetches<'m> {
    /// A reader has them in the order of their first records.
    pub sessions: Vec<SessionReading<'m>>,
}

impl<'m> Fetches<'m> {
    pub(crate) fn readings(&self) -> impl Iterator<Item = &'m Reading> {
        self.sessions.iter().map(|session| session.reading)
    }

    /// All offsets that they have got past.
    pub(crate) fn covered(&self) -> Ranges {
        let mut covered = Ranges::default();
        for reading in self.readings() {
            covered.absorb(&reading.covered);
        }
        covered
    }

    /// The session that asked for the partition first.
    pub(crate) fn first_to_ask(&self) -> Option<&SessionReading<'m>> {
        let started = self.sessions.iter().filter(|session| session.reading.start.is_some());
        started.min_by_key(|session| session.reading.start.map(|start| start.message.message))
    }

    /// The first offset that any of them asked for.
    pub(crate) fn start(&self) -> Option<FetchStart> {
        self.first_to_ask()?.reading.start
    }

    /// The session that got records last or, if none got any, the last session.
    pub(crate) fn last_served(&self) -> Option<&SessionReading<'m>> {
        self.sessions.iter().max_by_key(|session| session.reading.last_response.map(|response| response.message))
    }

    /// When any of them last got records.
    pub(crate) fn last_records(&self) -> Option<Time> {
        self.readings().filter_map(|reading| reading.last_response).map(|response| response.time).max()
    }

    pub(super) fn has_client(&self, client: Instance) -> bool {
        self.sessions.iter().any(|session| session.peers.instance == client)
    }

    /// The proof that the capture has lost no fetch on their connections. `None` also if there are no fetches.
    pub(super) fn watched(&self, models: &Models) -> Option<Watched> {
        let each = self.sessions.iter().map(|own| models.watched_after(Concern::Fetches(own.connection), Time::MIN));
        each.reduce(Option::and)?
    }

    pub(super) fn has_gap(&self) -> bool {
        self.sessions.iter().any(|session| session.has_gap)
    }

    pub(super) fn was_sent_away(&self) -> bool {
        self.readings().any(|reading| reading.was_sent_away)
    }

    /// The committed offset that one of their clients has looked up before the first fetch.
    pub(super) fn resumed_at(&self, committed: &Committed) -> Option<Offset> {
        let lookup = committed.initial_lookup()?;
        let is_earlier = lookup.message.message < self.start()?.message.message;
        (is_earlier && self.has_client(lookup.instance)).then_some(lookup.offset)
    }
}
