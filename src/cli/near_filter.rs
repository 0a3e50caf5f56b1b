//! If a filter has matched nothing, looks for a similar one that would, or for a command in which it does.

mod spelling;

use kafkascope_protocol::dissect::TopicNames;
use kafkascope_query::filter::{Filter, Source};
use kafkascope_report::preparation::{Preparation, Selected};
use kafkascope_traffic::capture::Captures;

use super::context::Context;

/// Each candidate is tried on so many bytes at the start of the captures, so that the advice takes under a second.
const MAX_BYTES: u64 = 16 << 20;
const MAX_CANDIDATES: usize = 8;

/// What is needed to read the captures again.
pub(super) struct Rereading<'a> {
    /// The captures, unless they are a stream. Each trial opens them anew.
    pub(super) captures: Option<Captures>,
    pub(super) preparation: Preparation<'static>,
    pub(super) topics: &'a TopicNames,
}

impl Rereading<'_> {
    /// What to try instead of the filter.
    pub(super) fn advice(&self, context: &Context) -> Option<String> {
        let input = &context.input;
        let typed = input.filter_options.typed.as_ref()?;
        let selected = self.preparation.selected;
        let has_records = matches!(selected, Selected::Batches | Selected::Records);
        // Only the command itself reads the leaves, or counts the records, that such conditions are about.
        if !has_records && !typed.conditions_from(Source::Row).is_empty() {
            return None;
        }
        if selected == Selected::Messages && self.matches(typed, Selected::Exchanges, context) == Some(true) {
            return Some("a request and its response match together; see `kafkascope list --exchanges`".to_owned());
        }
        let parse = |text: &String| Filter::parse_for(typed.rows, text, input.catalog, &context.output.style.zone).ok();
        let first_match = |candidates: Vec<String>| {
            let mut filters = candidates.iter().filter_map(parse).take(MAX_CANDIDATES);
            filters.find(|near| self.matches(near, selected, context) == Some(true))
        };
        let near = first_match(typed.near_filters()).or_else(|| first_match(self.respelled(typed, context)?));
        if let Some(near) = near {
            return Some(format!("this filter does match: {}", near.text));
        }
        let is_only_in_lines = typed.searches_text() && !has_records;
        is_only_in_lines
            .then(|| "to search the keys, values and headers of records, use `kafkascope records -f TEXT`".to_owned())
    }

    fn open(&self) -> Option<Captures> {
        self.captures.as_ref()?.opener()?()
    }

    /// Whether anything would match if this were the filter. `None` if that can't be found out.
    fn matches(&self, near: &Filter, selected: Selected, context: &Context) -> Option<bool> {
        let filter = context.input.filter_options.with(Some(near.clone()))?;
        if selected != Selected::Exchanges && !filter.conditions_from(Source::Exchange).is_empty() {
            return None;
        }
        let (filter, count) = (Some(filter), Some(1));
        let trial = Preparation { filter, count, selected, prints_at_end: false, ..self.preparation.clone() };
        Some(trial.count_selected(self.open()?, self.topics.clone(), MAX_BYTES)?.selected > 0)
    }
}
