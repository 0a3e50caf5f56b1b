//! The table of clients: those that need attention or, with a scope, its subjects beside their siblings. In JSON, its
//! rows are `clients`, which also has what the section of a client says.

mod details;

use std::cmp::Reverse;

use foldhash::HashSet;
use kafkascope_document::{Cell, Columns, Phrase, Row, Style, Table};
use kafkascope_models::model::{Calls, Fate, Subject};
use kafkascope_models::scene::{Count, Motion, Profile, Records};
use serde_json::Value;

use super::cells;
use crate::describe::facts::{COUNTED, Facts};
use crate::describe::values::{id_stem, milliseconds, raw_name, with_known_counts};
use crate::wording::{and_more, any_amount, cut_off, listed};

const MAX_ROWS: usize = 4;
const MAX_ROWS_IN_FOCUS: usize = 6;
/// The clients without a row that are at least named.
const MAX_NAMED: usize = 3;

struct ClientRow<'a> {
    client: &'a Profile<'a>,
    motion: Motion,
    is_marked: bool,
}

fn columns<'a>(facts: &'a Facts<'a>) -> Columns<'a, ClientRow<'a>> {
    let mut columns = Columns::<ClientRow<'a>>::new(COUNTED, facts.filtering());
    columns
        .add("client_id", "Client", |row| cells::client(facts, row.client.instance))
        .in_json(|row| raw_name(facts.names, row.client.instance.id));
    columns.add("host", "Host", |row| Phrase::words(row.client.instance.host.to_string())).priority(2);
    columns.add("role", "Role", |row| row.role(facts)).not_in_json();
    columns.add("acked", "Records acked", |row| cells::total(row.acknowledged(facts))).priority(1).not_in_json();
    columns.add("fetched", "Records fetched", |row| cells::total(row.fetched(facts))).priority(1).not_in_json();
    columns.add("failed", "Failed requests", |row| Cell::unless_zero(row.failed_requests())).priority(3).not_in_json();
    columns.add("state", "State", |row| Phrase::words(facts.scene.motion_text(row.client))).remark().not_in_json();
    columns.add_json("software", |row| row.client.software(facts.names));
    columns.add_json("user", |row| raw_name(facts.names, row.client.user()));
    columns.add_json("is_broker", |row| row.client.is_broker);
    columns.add_json("duration_ms", |row| milliseconds(row.client.end().duration_since(row.client.start())));
    columns.add_json("settings", |row| details::settings(facts, row.client));
    columns.add_json("requests", |row| details::requests(facts, row.client));
    columns.add_json("differences", |row| details::differences(row.client));
    columns.add_json("producer", |row| Some(with_known_counts(&facts.models.coverage, details::producer(row.client)?)));
    columns.add_json("consumer", |row| Some(with_known_counts(&facts.models.coverage, details::consumer(row.client)?)));
    columns
}

pub(in crate::describe) fn table(facts: &Facts<'_>) -> Table {
    let focus = facts.focus_on_flows();
    let mut rows = Candidates::new(facts).rows;
    rows.sort_by_cached_key(|row| {
        let is_chosen = focus.is_some_and(|focus| focus.clients.contains(&row.client.instance));
        (!row.is_marked, !is_chosen, row.motion, Reverse(row.client.activity.bytes()))
    });
    let limit = facts.limit(if focus.is_some() { MAX_ROWS_IN_FOCUS } else { MAX_ROWS });
    let left_out = thin_out(facts, &mut rows, limit);

    let mut table = columns(facts).table_with("Clients", &rows, |row| Row {
        is_marked: row.is_marked,
        link: Some(cells::link(facts, Subject::of(row.client.instance))),
        ..Row::default()
    });
    table.style = Style::Summary;
    if let Some(more) = any_amount(left_out.len(), "more client") {
        table.notes.push(format!("{more}: {}", names(facts, &left_out)));
    }
    cells::pin_if_distinguishing(&mut table, "host");
    table
}

pub(in crate::describe) fn json<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = Value> {
    let columns = columns(facts);
    facts.selection.clients().map(move |client| columns.object(&ClientRow::new(facts, client)))
}

/// Names the clients that need no row, although they get no records.
pub(in crate::describe) fn quiet_remark(facts: &Facts<'_>) -> Option<String> {
    let quiet = Candidates::new(facts).quiet;
    (!quiet.is_empty())
        .then(|| format!("Consumers that got no records in {}: {}", facts.filtering().extent(), names(facts, &quiet)))
}

struct Candidates<'a> {
    rows: Vec<ClientRow<'a>>,
    /// Healthy programs have consumers of quiet topics. Beside clients that work, one line is enough for them.
    quiet: Vec<ClientRow<'a>>,
}

impl<'a> Candidates<'a> {
    fn new(facts: &Facts<'a>) -> Self {
        let applications = facts.description.clients.values().filter(|client| !client.is_broker);
        let near = applications.filter(|client| client.activity.is_selected && facts.is_near(client.instance));
        let mut rows: Vec<_> = near.map(|client| ClientRow::new(facts, client)).collect();
        if facts.focus_on_flows().is_some() || facts.is_complete() {
            return Self { rows, quiet: Vec::new() };
        }
        let some_work = rows.iter().any(|row| matches!(row.motion, Motion::Working | Motion::Ended));
        rows.retain(ClientRow::needs_attention);
        let (quiet, rows) =
            rows.into_iter().partition(|row| some_work && row.motion == Motion::Empty && !row.is_marked);
        Self { rows, quiet }
    }
}

/// If there are too many rows, keeps one of each kind, which says more than several that are alike. Returns the rest.
fn thin_out<'a>(facts: &Facts<'_>, rows: &mut Vec<ClientRow<'a>>, limit: usize) -> Vec<ClientRow<'a>> {
    if rows.len() <= limit {
        return Vec::new();
    }
    let mut kinds = HashSet::default();
    let kind = |row: &ClientRow<'_>| (id_stem(facts.names, row.client.instance), row.motion, row.is_marked);
    let alike: Vec<_> = rows.extract_if(.., |row| !kinds.insert(kind(row))).collect();
    let mut left_out = cut_off(rows, limit);
    left_out.extend(alike);
    left_out
}

fn names(facts: &Facts<'_>, rows: &[ClientRow<'_>]) -> String {
    listed(rows.iter().map(|row| facts.names.quoted_client(row.client.instance.client())), MAX_NAMED)
}

impl<'a> ClientRow<'a> {
    fn new(facts: &Facts<'_>, client: &'a Profile<'a>) -> Self {
        Self { client, motion: facts.scene.motion(client), is_marked: facts.marks.clients.contains(&client.instance) }
    }

    fn needs_attention(&self) -> bool {
        !self.motion.is_routine() || self.is_marked && self.motion != Motion::Working
    }

    fn role(&self, facts: &Facts<'_>) -> Option<Phrase> {
        let Profile { producer, consumer, .. } = self.client;
        let groups = self.client.unrefused_groups(facts.models);
        if consumer.is_none() {
            return producer.is_some().then(|| Phrase::words("producer"));
        }
        let as_consumer = match groups.first() {
            Some(group) => cells::group(facts, *group).with_suffix(&and_more(groups.len())),
            None => Phrase::words("consumer"),
        };
        Some(if producer.is_some() { as_consumer.with_prefix("producer, ") } else { as_consumer })
    }

    fn acknowledged(&self, facts: &Facts<'_>) -> Option<Count<Records>> {
        let sent = self.client.sent;
        // With acks=0, nothing is ever acknowledged.
        if sent.total() == sent.get(Fate::Unrequested) {
            return None;
        }
        let watched = if sent.get(Fate::Unknown) == 0 { facts.records_of(self.client.instance) } else { None };
        Count::new(sent.get(Fate::Acknowledged), watched)
    }

    fn fetched(&self, facts: &Facts<'_>) -> Option<Count<Records>> {
        facts.flows.fetched_by(self.client).filter(|count| count.at_least() > 0 || self.motion != Motion::Other)
    }

    fn failed_requests(&self) -> u64 {
        self.client.activity.calls.iter().map(Calls::failed_requests).sum()
    }
}
