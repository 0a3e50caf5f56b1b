//! The period, size and completeness of a capture, with which overviews begin.

use std::cmp::Reverse;

use kafkascope_base::time::Time;
use kafkascope_base::units::{self, amount};
use kafkascope_document::{Cell, Counted};
use kafkascope_formats::document::cell;
use kafkascope_formats::document::json::{Breaks, Json};
use kafkascope_models::scene::percent;
use kafkascope_models::stats::Statistics;
use kafkascope_pipeline::Summary;
use kafkascope_query::zone::Zone;

use super::source::Source;
use super::tables::clients::refused_versions;
use crate::completeness::{Losses, ONLY_FORWARDED};
use crate::wording::{cut_off, size};

/// The width of a client id in a sentence, and in a list of several.
const SINGLE_ID: usize = 48;
const LISTED_ID: usize = 30;
const MAX_LISTED: usize = 5;

pub(super) fn lines(source: &Source<'_, '_>, summary: &Summary) -> Vec<String> {
    let total = source.statistics.total;
    let coverage = &source.models.coverage;
    if total.messages() == 0 && coverage.selected.forwarded > 0 {
        return vec![ONLY_FORWARDED.to_owned()];
    }
    let packets = source.filtering().marked(&amount(summary.packets.packets, "packet"), Counted::AllPackets);
    let Some((first, last)) = source.statistics.times else {
        let what = if coverage.filtering.has_filter() { "No message matches the filter" } else { "No Kafka messages" };
        return vec![format!("{what} in {packets}")];
    };
    let messages = amount(total.messages(), "message");
    let (connections, counted) = connections(source, summary);
    let connections = source.filtering().marked(&amount(connections, "connection"), counted);
    // A mark at the end of a list would seem to apply to all of it.
    let separator = if source.filtering().has_filter() { " selected from" } else { "," };
    let amounts = format!("{messages}, {}, {connections}{separator} {packets}", size(total.bytes));
    let mut lines = vec![span(source.zone, first, last), amounts];
    lines.extend(most_bytes(source));
    lines.extend(refused_clients(source));
    let losses = Losses::new(summary, coverage);
    if losses.all().is_empty() {
        lines.push("Complete: nothing is missing from these connections".to_owned());
    }
    lines.extend(losses.sentences("Incomplete"));
    lines
}

pub(super) fn json<'a>(source: &Source<'_, '_>, summary: &Summary) -> Json<'a> {
    let Statistics { times, total, .. } = source.statistics;
    let (connections, counted) = connections(source, summary);
    let mut members = vec![
        ("start", Counted::Selected, Json::value(times.map(|(first, _)| first.to_string()))),
        ("end", Counted::Selected, Json::value(times.map(|(_, last)| last.to_string()))),
        ("requests", Counted::Selected, Json::value(total.requests)),
        ("responses", Counted::Selected, Json::value(total.responses)),
        ("errors", Counted::Selected, Json::value(total.errors)),
        ("bytes", Counted::Selected, Json::value(total.bytes)),
        ("connections", counted, Json::value(connections)),
        ("packets", Counted::AllPackets, Json::value(summary.packets.packets)),
    ];
    members.extend(summary.totals().losses().map(|loss| (loss.key, Counted::AllPackets, Json::value(loss.count))));
    members.push(("cut_by_close", Counted::AllPackets, Json::value(summary.messages.cut_by_close)));
    Json::of_figures(Breaks::None, source.filtering(), members)
}

/// The number of connections with messages that match the filter, or of all if there are too many to track.
fn connections(source: &Source<'_, '_>, summary: &Summary) -> (u64, Counted) {
    let selected = &source.statistics.connections;
    if selected.others().is_some() {
        return (summary.messages.connections, Counted::AllPackets);
    }
    (selected.rows().len() as u64, Counted::Selected)
}

/// Names the client and the API with the most bytes, because their tables are sorted by messages.
fn most_bytes(source: &Source<'_, '_>) -> Option<String> {
    let Statistics { clients, apis, total, .. } = source.statistics;
    // With one client, the tables say it all.
    if clients.rows().len() < 2 {
        return None;
    }
    let (id, of_client) = clients.rows().min_by_key(|(_, client)| Reverse(client.traffic.bytes))?;
    let (api, of_api) = apis.rows().min_by_key(|(_, api)| Reverse(api.traffic.bytes))?;
    let client = cell::text(&source.client_id(id).into(), SINGLE_ID);
    let client_share = percent(of_client.traffic.bytes, total.bytes);
    let api_share = percent(of_api.traffic.bytes, total.bytes);
    Some(format!("Most bytes: client {client} ({client_share} %), API {api} ({api_share} %)"))
}

/// Names the first clients that use versions which Kafka 4 doesn't support any more.
fn refused_clients(source: &Source<'_, '_>) -> Option<String> {
    let clients = source.statistics.clients.rows();
    let refused = clients.filter(|(_, client)| !refused_versions(source.decoding.catalog, client).is_empty());
    let ids: Vec<Cell> = refused.map(|(id, _)| source.client_id(id).into()).collect();
    let mut names = cell::texts(ids.iter(), LISTED_ID);
    let more = cut_off(&mut names, MAX_LISTED).len();
    if more > 0 {
        names.push(format!("{more} more"));
    }
    let list = names.join(", ");
    (!list.is_empty()).then(|| format!("Clients too old for Kafka 4: {list}"))
}

/// `2026-11-29 10:00:00 to 10:05:02 UTC (5 min 2 s)`.
pub(crate) fn span(zone: &Zone, first: Time, last: Time) -> String {
    let to_second = |time| {
        let mut text = String::new();
        zone.write(&mut text, time);
        text.truncate("2026-11-29T10:00:00".len());
        text.replace('T', " ")
    };
    let start = to_second(first);
    let end = to_second(last);
    let end = match end.split_once(' ') {
        Some((date, time_of_day)) if start.starts_with(date) => time_of_day,
        _ => &end,
    };
    let length = units::text(units::milliseconds, (last - first).milliseconds());
    format!("{start} to {end} {} ({length})", zone.name())
}
