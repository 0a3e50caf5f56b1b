//! The closing summary: problems and anomalies of the captures, in one line on standard error.

use std::collections::BTreeMap;
use std::time::Duration;

use kafkascope_base::units::{self, plural};
use kafkascope_formats::capture_notes::{self, Count, counted, unreadable_packets};
use kafkascope_pipeline::{HIDDEN_PROCESSES, Summary};
use kafkascope_query::filter::Omissions;
use kafkascope_traffic::capture::Overlap;
use serde_json::{Value, json};

/// The summary for programs: all counts, also if they are 0.
pub(super) fn json(summary: &Summary) -> String {
    json!(values(summary)).to_string()
}

/// Like [`json`]. What the terminal UI doesn't count is null.
pub(super) fn json_of_ui(summary: &Summary) -> String {
    let mut object = values(summary);
    object.insert("forwarded", Value::Null);
    object.extend(unsearched(Omissions::default(), 0).map(|(name, _)| (name, Value::Null)));
    json!(object).to_string()
}

fn values(summary: &Summary) -> BTreeMap<&'static str, Value> {
    let other_protocols: BTreeMap<&str, u64> = summary.other_protocols.iter().copied().collect();
    let mut object = BTreeMap::from([
        ("clock_skew_ns", json!(summary.packets.overlap.map_or(0, |overlap| overlap.skew))),
        ("complete", json!(!summary.stopped_early && summary.interrupted_pipes == 0)),
        ("connections", json!(summary.messages.connections)),
        ("contradicted_timestamps", json!(summary.streams.contradicted_timestamps)),
        ("cut_by_close", json!(summary.messages.cut_by_close)),
        ("cut_by_end", json!(summary.messages.cut_by_end)),
        ("direction_skew_ns", json!(summary.streams.direction_skew)),
        ("guessed", json!(summary.messages.inferred)),
        ("invalid_timestamps", json!(summary.streams.invalid_timestamps)),
        ("limits_reached", json!(summary.limits)),
        ("messages", json!(summary.messages.messages)),
        ("missed_before_name", json!(summary.missed.messages.max(summary.missed.early.messages))),
        ("mixed_latencies", json!(summary.messages.mixed_latencies)),
        ("other_protocols", json!(other_protocols)),
        ("packets", json!(summary.packets.packets)),
        ("requested_before_capture", json!(summary.messages.earlier_requests)),
        ("start", json!(summary.start.map(|time| time.to_string()))),
        ("tls_not_decrypted", json!(summary.tls.undecrypted())),
        ("tls_partly_decrypted", json!(summary.tls.partly_decrypted)),
        ("truncated", json!(summary.messages.truncated)),
        ("unsupported_link_types", json!(summary.packets.unknown_link)),
    ]);
    let counts = faults(summary)
        .into_iter()
        .chain(anomalies(summary))
        .chain(unreadable_packets(summary))
        .chain(undecoded(summary));
    object.extend(counts.map(|(name, count, _)| (name, Value::from(count))));
    object.extend(unsearched(summary.omissions, summary.limited).map(|(name, count)| (name, Value::from(count))));
    object
}

/// The messages whose records the filter couldn't search, with their keys in JSON. The `limited` ones were too large for
/// the filter or for the output.
pub(super) fn unsearched(omissions: Omissions, limited: u64) -> [(&'static str, u64); 5] {
    [
        ("too_large", omissions.too_large.max(limited)),
        ("records_encrypted", omissions.encrypted),
        ("records_damaged", omissions.damaged),
        ("records_not_captured", omissions.not_captured),
        ("records_cut_off", omissions.cut_off),
    ]
}

/// Returns the summary, if there is anything to report. `has_keys` is true if there is a key log.
pub(super) fn text(summary: &Summary, has_keys: bool) -> Option<String> {
    let faults = counted(&faults(summary));
    // Other counts would mislead if only a part of the capture was read.
    let mut notes = if summary.stopped_early { faults } else { all_notes(summary, has_keys, faults) };
    notes.extend(summary.omissions.note_on_records());
    notes.extend(summary.missed.note());
    notes.extend(summary.has_hidden_processes.then(|| HIDDEN_PROCESSES.to_owned()));
    notes.extend(merging_notes(summary));
    let unsearched = "malformed message(s) not searched for a repair (`show -m` searches any one)";
    notes.extend(counted(&[("", summary.unsearched, unsearched)]));
    notes.extend(summary.exceeded());
    (!notes.is_empty()).then(|| notes.join("; "))
}

fn all_notes(summary: &Summary, has_keys: bool, faults: Vec<String>) -> Vec<String> {
    let is_empty = summary.messages.messages == 0;
    let mut notes: Vec<String> = is_empty.then(|| "no Kafka messages found".to_owned()).into_iter().collect();
    let connections = capture_notes::connections(summary, has_keys);
    if is_empty && connections.is_empty() {
        notes.push(plural(summary.packets.packets, "packet(s)"));
        notes.extend(capture_notes::packets_without_data(summary));
    }
    notes.extend(connections);
    notes.extend(capture_notes::possible_hiding_places(summary));
    notes.extend(summary.totals().note_on_cut_off());
    notes.extend(summary.totals().truncated().note());
    notes.extend(capture_notes::cut_packets(summary));
    notes.extend(faults);
    notes.extend(counted(&undecoded(summary)));
    notes.extend(counted(&anomalies(summary)));
    notes.extend(clock_notes(summary));
    notes.extend(counted(&unreadable_packets(summary)));
    notes.extend(capture_notes::unsupported_link(summary));
    notes
}

/// Says why durations are unknown.
fn clock_notes(summary: &Summary) -> Vec<String> {
    let streams = &summary.streams;
    let invalid = "packet(s) with an invalid timestamp (nanoseconds in a file for microseconds?)";
    let mut causes = counted(&[("", streams.invalid_timestamps, invalid)]);
    if streams.direction_skew > 0 {
        let skew = units::duration(streams.direction_skew.cast_signed());
        causes.push(format!("the clocks of the two directions differ by about {skew}"));
    } else {
        let contradicted = "packet(s) with a timestamp that TCP contradicts";
        causes.extend(counted(&[("", streams.contradicted_timestamps, contradicted)]));
    }
    causes.into_iter().map(|cause| format!("{cause}, so durations there are unknown")).collect()
}

/// Says where the times of merged captures come from.
fn merging_notes(summary: &Summary) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(Overlap { reference, skew, .. }) = summary.packets.overlap {
        let number = u32::from(reference) + 1;
        notes.push(format!("captures overlap: shared packets have the times and latencies of capture {number}"));
        if skew > 0 {
            notes.push(format!("clock skew of {:.1?} corrected", Duration::from_nanos(skew)));
        }
    }
    // A few exchanges span consecutive files of one capture, which is harmless.
    let mixed = summary.messages.mixed_latencies;
    if summary.packets.overlap.is_some() || mixed > summary.messages.messages / 8 {
        notes.extend(counted(&[("", mixed, "response(s) with a latency measured across two captures")]));
    }
    notes
}

fn faults(summary: &Summary) -> [Count<'static>; 2] {
    // The note on the filter has these.
    let limited = if summary.limited > summary.omissions.too_large { summary.limited } else { 0 };
    [
        ("faulty", summary.faulty, "message(s) with faults"),
        ("too_large", limited, "message(s) too large to decode completely"),
    ]
}

/// What was captured or sent to a pipe, but not decoded.
fn undecoded(summary: &Summary) -> Vec<Count<'static>> {
    let totals = summary.totals();
    let losses = totals.rare_losses().chain([totals.skipped()]);
    losses.map(|loss| (loss.key, loss.count, loss.text)).collect()
}

fn anomalies(summary: &Summary) -> [Count<'static>; 18] {
    let Summary { streams, messages, proxies, .. } = summary;
    [
        ("dropped_packets", summary.drops, "packet(s) dropped during capture"),
        ("conflicting_retransmissions", streams.conflicting_overlaps, "conflicting retransmission(s)"),
        ("gaps", streams.gaps, "gap(s)"),
        ("before_stream_start", streams.before_start, "packet(s) ignored because the stream began with later data"),
        ("nat_connections", streams.translated, "connection(s) captured before and after NAT, counted once"),
        ("nat_recognized_late", streams.translated_late, "of them recognized late, so some messages may appear twice"),
        ("forwarded", summary.forwarded, "message(s) captured again where a proxy forwarded them"),
        ("one_direction", messages.one_way, "connection(s) captured in one direction only"),
        ("guessed_unconfirmed", messages.unconfirmed, "message start(s) guessed"),
        ("unmatched_responses", messages.unmatched, "unmatched response(s)"),
        ("negative_latencies", messages.negative_latencies, "response(s) timestamped before the request"),
        ("out_of_order", messages.out_of_order, "message(s) recognized late, and so out of time order"),
        ("invalid_lengths", messages.invalid_lengths, "invalid frame length(s)"),
        ("over_limit", messages.over_limit, "connection(s) truncated at the buffer limit (raise it with --max-frame)"),
        ("proxy_protocol", proxies.proxy_protocol, "connection(s) with PROXY protocol header"),
        ("http_proxy", proxies.http, "connection(s) through an HTTP proxy"),
        ("socks5_proxy", proxies.socks5, "connection(s) through a SOCKS5 proxy"),
        ("dropped_connections", streams.evicted, "idle connection(s) dropped"),
    ]
}
