//! The packets of a connection, of those that the filter selects, or of the whole capture.

mod rows;

use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use kafkascope_config::action::{Action, PACKETS_HINTS};
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::Forgotten;
use kafkascope_index::packets::PacketSelection;
use kafkascope_query::filter::Filter;

use self::rows::{PacketRows, number};
use super::pace::Pace;
use super::{Context, Readiness, View};
use crate::jobs::worker::{Worker, Workers};
use crate::table::Table;

pub(crate) struct Packets {
    worker: Worker<Job, (Vec<u64>, Duration)>,
    /// A packet of the listed connection. Without one, the filter decides.
    connection: Option<u64>,
    /// The packet to select, or else the next one, once it is listed.
    wanted: Option<u64>,
    /// The packets up to this number can't be listed.
    forgotten: u64,
    state: State,
    table: Table,
}

#[derive(Default)]
struct State {
    filter: Option<String>,
    /// The listed packets; `None` for all.
    numbers: Option<Arc<RwLock<Vec<u64>>>>,
    /// By the number of packets and of listed messages.
    pace: Pace<(u64, u64)>,
    /// The number of packets that the running job looks at.
    count: u64,
    /// The number of packets when the rows were read, and whether those were all.
    seen: Option<(u64, bool)>,
    has_caught_up: bool,
    /// The time format of the table, once it has its source.
    time: Option<TimeFormat>,
}

enum Job {
    Connection(u64, Range<u64>),
    /// A filter, and the messages that match it.
    Filter(Box<Filter>, Vec<u64>, Range<u64>),
}

impl Packets {
    pub(super) fn new(table: Table, workers: &Workers) -> Self {
        let worker = workers.add("selecting packets", move |index, job: Job, context| {
            let start = context.now();
            let numbers = match job {
                Job::Connection(packet, within) => index.select_packets(PacketSelection::ConnectionOf(packet), within),
                Job::Filter(filter, matches, within) => {
                    index.select_packets(PacketSelection::Filter { filter: &filter, matches: &matches }, within)
                }
            };
            context.reply((numbers, context.now() - start));
        });
        Self { worker, connection: None, wanted: None, forgotten: 0, state: State::default(), table }
    }

    /// Lists the connection of a packet or, without `is_alone`, all that the filter selects. Selects the packet.
    pub(crate) fn show(&mut self, packet: Option<u64>, is_alone: bool) {
        let connection = packet.filter(|_| is_alone);
        if is_alone || self.connection.is_some() {
            self.connection = connection;
            self.cancel();
        }
        self.wanted = packet;
    }

    /// Selects a packet. If it isn't listed, its connection is.
    pub(crate) fn go_to(&mut self, packet: u64) {
        if self.position(packet).1 { self.wanted = Some(packet) } else { self.show(Some(packet), true) }
    }

    /// The row of a packet or of the next one, and whether it is that packet's.
    fn position(&self, packet: u64) -> (u64, bool) {
        let Some(numbers) = &self.state.numbers else {
            return (packet.saturating_sub(self.forgotten + 1), self.state.time.is_some());
        };
        let found = numbers.read().unwrap_or_else(PoisonError::into_inner).binary_search(&packet);
        (found.unwrap_or_else(|next| next) as u64, found.is_ok())
    }

    /// The selected packet, which is known before its row is.
    pub(crate) fn selected(&self) -> Option<u64> {
        let position = self.table.selected_position().filter(|_| self.wanted.is_none());
        position.and_then(|position| number(self.state.numbers.as_deref(), self.forgotten, position)).or(self.wanted)
    }

    fn select_wanted(&mut self) {
        let Some((position, _)) = self.wanted.map(|packet| self.position(packet)) else { return };
        if position < self.table.len() || self.state.has_caught_up {
            self.table.select(position);
            self.wanted = None;
        }
    }
}

impl View for Packets {
    fn table(&self) -> &Table {
        &self.table
    }

    fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    fn update(&mut self, context: &Context<'_, '_>) {
        let Context { list, filter, status, .. } = *context;
        if self.state.time.is_some() && self.state.filter != filter.text {
            // A new filter asks for other packets than those of one connection.
            (self.wanted, self.connection) = (self.selected(), None);
            self.cancel();
        }
        if self.state.time.is_none() {
            self.state.filter.clone_from(&filter.text);
            self.state.numbers = (self.connection.is_some() || filter.text.is_some()).then(Arc::default);
        }
        if self.state.time.replace(list.time) != Some(list.time) {
            self.table.replace(PacketRows::sheet(self.state.numbers.clone(), context));
        }
        let state = &mut self.state;
        let count = context.input.packets();
        // Later packets complete the messages of earlier ones, and acknowledge them.
        if state.seen.replace((count, status.finished)) != Some((count, status.finished)) {
            self.table.reload();
        }
        let has_all = status.finished || context.input.is_open_ended();
        let Some(shared) = state.numbers.clone() else {
            (state.count, state.has_caught_up) = (count, state.has_caught_up || has_all);
            self.table.grow(count.saturating_sub(self.forgotten));
            return self.select_wanted();
        };
        for (numbers, cost) in self.worker.replies() {
            let selected = self.selected();
            let mut known = shared.write().unwrap_or_else(PoisonError::into_inner);
            // A connection that begins to match the filter brings its earlier packets.
            let has_moved = !numbers.starts_with(&known);
            *known = numbers;
            if has_moved {
                self.wanted = selected;
                self.table.clear();
                self.table.replace(PacketRows::sheet(Some(Arc::clone(&shared)), context));
            }
            self.table.grow(known.len() as u64);
            self.state.has_caught_up |= has_all && (self.state.count == count || context.input.is_open_ended());
            self.state.pace.rest(cost, context.clock);
        }
        let matches = list.messages.subset.as_deref().filter(|_| self.connection.is_none()).unwrap_or_default();
        let is_waiting = self.worker.is_busy() || self.connection.is_none() && filter.is_filling;
        if !is_waiting
            && self.state.pace.is_due(
                (count + u64::from(has_all), matches.len() as u64),
                status.finished,
                context.clock,
            )
        {
            self.state.count = count;
            match (self.connection, &filter.parsed) {
                (Some(packet), _) => self.worker.start(Job::Connection(packet, 1..count + 1)),
                (None, Some(filter)) => {
                    self.worker.start(Job::Filter(Box::new(filter.clone()), matches.to_vec(), 1..count + 1));
                }
                (None, None) => {}
            }
        }
        self.select_wanted();
    }

    fn readiness(&self) -> Readiness {
        if self.wanted.is_some() { Readiness::Nothing } else { Readiness::of(self.state.has_caught_up, &self.table) }
    }

    fn titles(&self, _: &Context<'_, '_>) -> Vec<String> {
        let stream = self.table.selected().map(|row| row.target.filter());
        let scope = match (self.connection, &self.state.filter) {
            (Some(_), _) => stream.map(|it| it.unwrap_or_else(|| "no TCP segment; Z lists all packets".to_owned())),
            (None, Some(_)) => Some("connections that match the filter".to_owned()),
            (None, None) => None,
        };
        ["packets".to_owned()].into_iter().chain(scope).collect()
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        &PACKETS_HINTS
    }

    fn cancel(&mut self) {
        self.worker.cancel();
        self.table.clear();
        self.state = State::default();
    }

    fn forget(&mut self, forgotten: Forgotten) {
        self.wanted = self.selected();
        self.forgotten = forgotten.packets;
        if self.connection.is_some_and(|packet| packet <= forgotten.packets) {
            // Any later packet can stand for the connection.
            let numbers =
                self.state.numbers.as_ref().map(|numbers| numbers.read().unwrap_or_else(PoisonError::into_inner));
            self.connection =
                numbers.and_then(|numbers| numbers.last().copied()).filter(|last| *last > forgotten.packets);
        }
        self.cancel();
    }

    fn why_empty(&self, _: &Context<'_, '_>) -> Option<String> {
        self.state.filter.is_none().then(|| "no packets".to_owned())
    }
}
