//! Hides the arrows that `list --fold` finds to be repeats, because they would hide everything else in a ladder.

use foldhash::HashMap;
use kafkascope_formats::grouping::fold;
use kafkascope_formats::grouping::fold::{Options, Selector, Stored};
use kafkascope_index::MessageIndex;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::row::Cell;
use kafkascope_query::zone::Zone;

use super::{Arrow, Ladder};
use crate::jobs::messages::pipeline_input;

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

/// Sets [`Arrow::repeats`].
pub(super) fn mark_repeats<'p>(arrows: &mut [Arrow], index: &MessageIndex<'p>, decoding: DecodeOptions<'p>) {
    let input = pipeline_input(index, arrows.iter().map(|arrow| arrow.row.index), |_, _| true);
    let options = Options { decoding, zone: &Zone::utc(), fields: None, selector: Selector::Repeats };
    // Only writing could fail.
    let Ok((folded, _)) = fold::fold_stored(input, Stored::default(), options) else { return };
    let mut previous = HashMap::default();
    for arrow in arrows {
        let last = previous.insert((arrow.client, arrow.broker, arrow.key, arrow.is_request()), arrow.time);
        // The index adds a note to requests that never got a response.
        if folded.repeats.binary_search(&arrow.row.index).is_ok() && arrow.row.get(Cell::Notes).is_empty() {
            arrow.repeats = last.map(|last| arrow.time.saturating_sub(last));
        }
    }
}
