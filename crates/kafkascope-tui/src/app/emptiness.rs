//! Why a view is empty.

use kafkascope_base::text::sanitize;
use kafkascope_formats::tls_notes::tls_notes;
use kafkascope_query::filter::Filter;

use super::App;

impl App<'_, '_> {
    pub(super) fn why_no_messages(&self) -> String {
        if self.source.pasted().is_some() {
            return "the text has no bytes to decode".to_owned();
        }
        let (status, filter) = (&self.capture.status, self.filter.parsed.as_ref());
        if let Some(error) = status.errors.last().filter(|_| self.lacks_copy() && self.list.messages.total == 0) {
            return sanitize(error);
        }
        let has_no_match = filter.is_some() && (self.list.messages.total > 0 || !status.finished);
        let state = match (has_no_match, status.finished) {
            (true, true) if !self.is_filtering() => "no message matches the filter",
            (true, _) => "no message matches the filter yet",
            (false, _) if self.list.messages.forgotten > 0 => "the messages that were listed are forgotten",
            (false, true) => "no Kafka messages found",
            (false, false) if !status.opened => "waiting for input",
            (false, false) => "no messages yet",
        };
        let mut parts = vec![state.to_owned()];
        parts.extend(filter.and_then(|filter| filter.topic_hint(&self.index.topics())).map(str::to_owned));
        parts.extend(filter.and_then(Filter::note));
        if filter.is_some_and(Filter::searches_text) {
            parts.push("only :records searches the text of records".to_owned());
        }
        parts.extend(tls_notes(&status.tls, self.subject.has_keys));
        let what = if parts.len() == 1 { "it" } else { "the filter" };
        parts.extend(has_no_match.then(|| format!("press Esc to clear {what}")));
        parts.join(if has_no_match { "; " } else { ", " })
    }
}
