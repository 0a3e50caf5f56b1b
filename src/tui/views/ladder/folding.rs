//! Folds repeated fetches and heartbeats, which would hide everything else in a ladder.

use foldhash::HashMap;
use kafkascope_analysis::row::{Cell, Pace};
use kafkascope_base::units::{self, counted};
use kafkascope_protocol::protocol::{ApiKey, Side};

use super::Arrow;

const FETCHES: [ApiKey; 2] = [ApiKey::FETCH, ApiKey::SHARE_FETCH];
const HEARTBEATS: [ApiKey; 5] = [
    ApiKey::HEARTBEAT,
    ApiKey::BROKER_HEARTBEAT,
    ApiKey::CONSUMER_GROUP_HEARTBEAT,
    ApiKey::SHARE_GROUP_HEARTBEAT,
    ApiKey::STREAMS_GROUP_HEARTBEAT,
];

/// A single exchange isn't worth a fold.
pub(super) const MIN_FOLDED: usize = 3;

/// Sets [`Arrow::repeats`]. Errors, notes, slow responses and heartbeats that differ from the previous one are never
/// repeats.
pub(super) fn find_repeats(arrows: &mut [Arrow]) {
    let mut previous = HashMap::default();
    for arrow in arrows {
        let Some(key) = arrow.key.filter(|key| FETCHES.contains(key) || HEARTBEATS.contains(key)) else { continue };
        // Offsets and epochs make all fetches differ.
        let text = HEARTBEATS.contains(&key).then(|| arrow.text.clone());
        let last = previous.insert((arrow.client, arrow.broker, key, arrow.is_request()), (arrow.time, text.clone()));
        let row = &arrow.row;
        let is_routine = row.get(Cell::Errors).is_empty() && row.get(Cell::Notes).is_empty() && row.pace != Pace::Slow;
        let last = last.filter(|(_, last)| is_routine && *last == text);
        arrow.repeats = last.map(|(time, _)| arrow.time.saturating_sub(time));
    }
}

/// Describes folded arrows: `+ 10 messages: 4 Fetch, 1 Heartbeat, up to 3.0 s apart`. It counts requests by API.
pub(super) fn describe(arrows: &[Arrow]) -> String {
    let requests = || arrows.iter().filter(|arrow| arrow.is_request());
    let mut counts: Vec<(&str, u64)> = Vec::new();
    for api in requests().map(|arrow| arrow.row.get(Cell::Api)) {
        match counts.iter_mut().find(|(known, _)| *known == api) {
            Some((_, count)) => *count += 1,
            None => counts.push((api, 1)),
        }
    }
    let mut text = format!("+ {}", counted(arrows.len() as u64, "message", "messages"));
    for (at, (api, count)) in counts.into_iter().enumerate() {
        text.extend([if at == 0 { ": " } else { ", " }, &count.to_string(), " ", api]);
    }
    // A long pause is what explains a timeout, so the fold must not hide it.
    if let Some(pause) = requests().filter_map(|arrow| arrow.repeats).max() {
        text.push_str(", up to ");
        units::latency(&mut text, pause);
        text.push_str(" apart");
    }
    text
}

impl Arrow {
    pub(super) fn is_request(&self) -> bool {
        self.row.side == Some(Side::Request)
    }
}
