//! Folds repeated fetches and heartbeats, which would hide everything else in a ladder.

use foldhash::HashMap;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::row::{Cell, Pace};

use super::{Arrow, Ladder};

const FETCHES: [ApiKey; 2] = [ApiKey::FETCH, ApiKey::SHARE_FETCH];
const HEARTBEATS: [ApiKey; 5] = [
    ApiKey::HEARTBEAT,
    ApiKey::BROKER_HEARTBEAT,
    ApiKey::CONSUMER_GROUP_HEARTBEAT,
    ApiKey::SHARE_GROUP_HEARTBEAT,
    ApiKey::STREAMS_GROUP_HEARTBEAT,
];

/// A single exchange isn't worth a fold.
const MIN_FOLDED: usize = 3;

/// What stands for arrows that only repeat earlier ones.
#[derive(Debug)]
pub(crate) struct Fold<'l> {
    /// Number of requests by API.
    pub(crate) requests: Vec<(&'l str, u64)>,
    /// The longest time between a request and its repeat, in nanoseconds. It explains a timeout, so it must be shown.
    pub(crate) pause: Option<i64>,
}

impl Ladder {
    /// Splits the arrows into runs, each with its fold if it can be folded.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (&[Arrow], Option<Fold<'_>>)> {
        let selected = self.selected();
        let can_fold = move |arrow: &Arrow| {
            arrow.repeats.is_some() && Some(arrow.row.index) != selected && arrow.generations.is_empty()
        };
        let runs = self.arrows.chunk_by(move |arrow, next| can_fold(arrow) && can_fold(next));
        runs.map(|arrows| (arrows, (arrows.len() >= MIN_FOLDED).then(|| Fold::new(arrows))))
    }
}

impl<'l> Fold<'l> {
    fn new(arrows: &'l [Arrow]) -> Self {
        let mut fold = Self { requests: Vec::new(), pause: None };
        for request in arrows.iter().filter(|arrow| arrow.is_request()) {
            let api = request.row.get(Cell::Api);
            match fold.requests.iter_mut().find(|(known, _)| *known == api) {
                Some((_, count)) => *count += 1,
                None => fold.requests.push((api, 1)),
            }
            fold.pause = fold.pause.max(request.repeats);
        }
        fold
    }
}

/// Sets [`Arrow::repeats`]. Errors, notes, slow responses and heartbeats that differ from the previous one are never
/// repeats.
pub(super) fn find_repeats(arrows: &mut [Arrow]) {
    let mut previous = HashMap::default();
    for arrow in arrows {
        let Some(key) = arrow.key.filter(|key| FETCHES.contains(key) || HEARTBEATS.contains(key)) else { continue };
        // Offsets and epochs make all fetches differ.
        let text = HEARTBEATS.contains(&key).then(|| arrow.row.get(Cell::Summary).to_owned());
        let last = previous.insert((arrow.client, arrow.broker, key, arrow.is_request()), (arrow.time, text.clone()));
        let row = &arrow.row;
        let is_routine = row.get(Cell::Errors).is_empty() && row.get(Cell::Notes).is_empty() && row.pace != Pace::Slow;
        let last = last.filter(|(_, last)| is_routine && *last == text);
        arrow.repeats = last.map(|(time, _)| arrow.time.saturating_sub(time));
    }
}
