//! Joins messages to exchanges, and folds these one window at a time.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_document::{Counted, Filtering};
use kafkascope_pipeline::{self as pipeline, Input, Limit, Report, Summary};
use kafkascope_query::exchange::{Exchange, ExchangeFilter, InOrder, LinkReader, Listed};
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::summary::outline::Outliner;
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::{Event, Item};
use kafkascope_traffic::stream::{Spans, Transport};

use super::activity::Activities;
use super::brokers::Brokers;
use super::clients::{Client, ClientNumber, Clients};
use super::connections::Connections;
use super::cursors::Cursors;
use super::filters::Scopes;
use super::key::Action;
use super::lookups::Notices;
use super::reading::{Items, MAX_FIELD, Reader, Said};
use super::repeats::Repeats;
use super::sample::Sample;
use super::sections::Arrangement;
use super::split::split;
use super::tally::Tallies;
use super::{Folded, LineKind, Options, Section, Selector};
use crate::grouping::FieldReader;

/// Memory for exchanges that wait for their lines. Half of them are compared at a time, to find outliers and changes.
const WINDOW: usize = 64 << 20;

pub(super) struct Folder<'o, 'p> {
    options: Options<'o, 'p>,
    filter: Option<(&'o Matcher<'p>, ExchangeFilter<'o>)>,
    /// Exchanges still to fold.
    left: u64,
    /// The input isn't over, so requests without a response in the end are still waiting for one.
    pub(super) awaits_responses: bool,
    /// The first packet, the last activity, and the last activity that the filter selects.
    start: Time,
    end: Option<Time>,
    selected_end: Option<Time>,
    /// The further fields that have had a value, as bits.
    filled_fields: u64,
    spans: Arc<Spans>,
    exchanges: InOrder<Said>,
    window: Vec<Sample>,
    window_size: usize,
    /// The changes in earlier windows, by client, API and subject.
    phases: HashMap<(ClientNumber, Action), BTreeMap<u64, u32>>,
    clients: Clients,
    brokers: Brokers,
    activities: Activities,
    cursors: Cursors,
    scopes: Scopes,
    repeats: Repeats,
    connections: Connections,
    notices: Notices,
    tallies: Tallies,
}

impl<'o, 'p> Folder<'o, 'p> {
    pub(super) fn new(options: Options<'o, 'p>, matcher: Option<&'o Matcher<'p>>, count: u64) -> Self {
        Self {
            options,
            filter: matcher.map(|matcher| (matcher, ExchangeFilter::new(matcher.filter()))),
            left: count,
            awaits_responses: false,
            start: Time::default(),
            end: None,
            selected_end: None,
            filled_fields: 0,
            spans: Arc::default(),
            exchanges: InOrder::new(false),
            window: Vec::new(),
            window_size: 0,
            phases: HashMap::default(),
            clients: Clients::default(),
            brokers: Brokers::default(),
            activities: Activities::default(),
            cursors: Cursors::default(),
            scopes: Scopes::default(),
            repeats: Repeats::default(),
            connections: Connections::default(),
            notices: Notices::default(),
            tallies: Tallies::default(),
        }
    }

    pub(super) fn run(mut self, input: Input<'_, 'p>) -> io::Result<(Folded, Summary)> {
        let mut summary = pipeline::run(input, &mut self)?;
        Ok((self.into_folded(&mut summary), summary))
    }

    fn take_complete(&mut self) {
        while let Some(listed) = self.exchanges.pop() {
            if let Listed::Exchange(exchange) = listed {
                self.add(exchange);
            }
        }
    }

    fn add(&mut self, exchange: Exchange<Said>) {
        let Some(first) = exchange.halves().next() else { return };
        let is_selected = self.left > 0 && self.filter.as_ref().is_none_or(|(_, filter)| filter.matches(&exchange));
        let Said { client_id, host, host_name, action, .. } = &first.data;
        let client = Client { id: &**client_id, host: *host, is_forwarded: first.link.is_forwarded };
        let client = if is_selected { self.clients.add(&client) } else { self.clients.add_if_roomy(&client) };
        if let Some(name) = host_name {
            self.clients.name_host(*host, name);
        }
        if self.options.selector == Selector::Filter {
            exchange.halves().for_each(|half| self.scopes.add(client, *action, half.link.number));
        }
        let end = exchange.halves().map(|half| half.link.time).max();
        self.end = self.end.max(end);
        // How many exchanges follow the last one to fold depends on the number of threads.
        if self.left > 0 {
            self.brokers.add_connection(*host, first.link.broker, true);
            for broker in exchange.halves().flat_map(|half| &half.data.advertised) {
                self.brokers.add_advertised(broker);
            }
        }
        self.connections.add_exchange(&exchange, client, is_selected);
        let Some(mut sample) = Sample::new(exchange, client) else { return };
        // A filter doesn't change what the other exchanges say.
        self.cursors.follow(&mut sample, &self.connections);
        if !is_selected {
            return;
        }
        if let Some((matcher, _)) = &self.filter {
            matcher.note_match();
        }
        self.left -= 1;
        self.filled_fields |= sample.halves().fold(0, |fields, half| fields | half.data.filled_fields);
        self.selected_end = self.selected_end.max(end);
        self.window_size += sample.size();
        self.window.push(sample);
        if self.window_size >= WINDOW {
            // The other half stays, so that the last exchanges of the capture have enough others to be compared with.
            self.fold_oldest(self.window.len().div_ceil(2));
        }
    }

    fn fold_oldest(&mut self, count: usize) {
        let mut samples: Vec<&mut Sample> = self.window.iter_mut().take(count).collect();
        samples.sort_by_cached_key(|sample| (sample.key.client, sample.key.action));
        let is_same_lane = |one: &&mut Sample, next: &&mut Sample| {
            one.key.client == next.key.client && one.key.action == next.key.action
        };
        for lane in samples.chunk_by_mut(is_same_lane) {
            let Some(key) = lane.first().map(|sample| sample.key) else { continue };
            let longest_latency = lane.iter().filter_map(|sample| sample.answered()?.latency()).max().unwrap_or(0);
            for sample in lane.iter_mut().filter(|sample| sample.unanswered_for.is_some()) {
                sample.settle_fate(self.connections.closing(sample.connection), longest_latency);
            }
            if key.client != ClientNumber::OTHERS {
                split(lane, self.phases.entry((key.client, key.action)).or_default());
            }
        }
        let keeps_members = self.options.selector == Selector::Filter && !self.scopes.has_overflowed();
        for sample in self.window.drain(..count) {
            self.window_size -= sample.size();
            self.activities.add(&sample);
            self.tallies.add_exchange(&sample, keeps_members);
            if self.options.selector == Selector::Repeats {
                self.repeats.add(&sample, self.options.decoding.catalog);
            }
        }
    }

    fn empty_fields(&self) -> Option<String> {
        let names = self.options.fields?.names().enumerate();
        let empty: Vec<&str> =
            names.filter(|(bit, _)| self.filled_fields >> bit & 1 == 0).map(|(_, name)| name).collect();
        if empty.is_empty() || self.selected_end.is_none() {
            return None;
        }
        Some(format!("no folded message has a value for {}", empty.join(" or ")))
    }

    /// Also notes in the summary which limits were reached.
    fn into_folded(mut self, summary: &mut Summary) -> Folded {
        let filter = self.filter.as_ref().map(|(matcher, _)| matcher.filter());
        // How far the connections were followed then depends on the number of threads.
        self.scopes.is_partial = self.left == 0;
        if !self.scopes.is_partial {
            self.connections.fold(filter, &mut self.clients, &mut self.brokers, &mut self.tallies);
            self.notices.fold(filter, &self.connections, &mut self.clients, &mut self.tallies);
            self.end = self.end.max(self.connections.end);
        }
        self.scopes.finish();
        if self.options.fields.is_none() {
            for tally in self.tallies.lines.values_mut() {
                tally.requests.join_late_topics(&summary.topics);
                tally.responses.join_late_topics(&summary.topics);
            }
        }
        let limits = [
            (self.clients.has_overflowed, "clients"),
            (self.tallies.room.is_exhausted, "lines and values"),
            (self.cursors.has_forgotten(), "partitions"),
            (self.connections.has_overflowed, Limit::Connections.name()),
            (self.notices.has_overflowed, "DNS and ICMP packets"),
            (self.scopes.has_overflowed(), "messages for the filters of lines"),
        ];
        summary.limits.extend(self.exchanges.exchanges.limit());
        summary.limits.extend(limits.into_iter().filter(|(is_reached, _)| *is_reached).map(|(_, what)| what));
        summary.empty_fields = self.empty_fields();
        let tallied_end = self.tallies.lines.values().map(|tally| tally.end).max();
        let end = if self.scopes.is_partial { self.selected_end } else { self.end.max(tallied_end) };
        let end = end.unwrap_or(self.start);
        // Other filters hide what a client did later.
        let sees_silence = !self.scopes.is_partial && filter.is_none_or(Filter::selects_clients);
        let ends = self.connections.ends_of_captures(&self.spans);
        let arrangement = Arrangement {
            options: self.options,
            clients: &self.clients,
            brokers: &self.brokers,
            scopes: &self.scopes,
            activities: &self.activities,
            watched_until: &|client| sees_silence.then(|| ends.get(&client).copied().unwrap_or(end)),
        };
        self.repeats.messages.sort_unstable();
        let mut introduction = self.brokers.introduction(&self.clients);
        let sections = arrangement.sections(self.tallies);
        let filtering = Filtering { is_counted: self.scopes.is_partial, ..Filtering::new(filter) };
        mark_unfiltered(&mut introduction, &sections, filtering);
        if self.scopes.is_partial {
            introduction.push("This only covers the capture up to the last counted exchange.".to_owned());
        }
        Folded { start: self.start, end, introduction, sections, filtering, repeats: self.repeats.messages }
    }
}

/// Says what doesn't follow the filter: the introduction itself, and the summaries of connections.
fn mark_unfiltered(introduction: &mut Vec<String>, sections: &[Section], filtering: Filtering) {
    if !filtering.has_filter() {
        return;
    }
    if let Some(first) = introduction.first_mut() {
        *first = format!("{}: {first}", filtering.marked("Hosts and brokers", Counted::AllPackets));
    }
    let mut kinds = sections.iter().flat_map(|section| &section.lines).map(|line| line.kind);
    if kinds.any(|kind| kind == LineKind::Connection) {
        let about = filtering.marked("Lines that cite a packet sum up TCP and TLS", LineKind::Connection.counted());
        introduction.push(format!("{about}."));
    }
}

impl<'o, 'p> Report<'p> for Folder<'o, 'p> {
    type Renderer = Reader<'o, 'p>;

    fn start(&mut self, time: Time) {
        self.start = time;
    }

    fn renderer(&self) -> Self::Renderer {
        let Options { decoding, zone, fields, .. } = self.options;
        let reader =
            |columns| (columns, FieldReader::new(columns, decoding, (self.start, zone), MAX_FIELD).with_tabs());
        let record_check = self.filter.as_ref().and_then(|(matcher, _)| matcher.record_check());
        Reader {
            decoding,
            outliner: Outliner::new(decoding.catalog).with_record_check(record_check),
            links: LinkReader::new(true),
            filter: self.filter.as_ref().map(|(matcher, _)| matcher.for_thread()),
            fields: fields.map(reader),
            counts_faults: self.left == u64::MAX,
        }
    }

    fn merge(&mut self, part: &mut Items) -> io::Result<()> {
        for mut item in part.items.drain(..) {
            match (&mut item, &mut self.filter) {
                (Item::Message(half), Some((_, filter))) => filter.add_connection(&mut half.link),
                (Item::Event(Event::Connection(event)), _) => self.connections.add_event(event),
                _ => {}
            }
            self.exchanges.add(item);
            // After each item, so that the order doesn't depend on the size of a part.
            self.take_complete();
        }
        part.size = 0;
        Ok(())
    }

    fn needs_transports(&self) -> bool {
        true
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.connections.add_transport(transport);
        Ok(())
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        self.spans = spans;
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.notices.add(notice);
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.left == 0
    }

    fn finish(&mut self) -> io::Result<()> {
        self.exchanges.finish();
        self.take_complete();
        if self.awaits_responses
            && let Some(now) = self.end.max(self.connections.end)
        {
            self.window.iter_mut().for_each(|sample| sample.wait_until(now));
        }
        self.fold_oldest(self.window.len());
        Ok(())
    }
}
