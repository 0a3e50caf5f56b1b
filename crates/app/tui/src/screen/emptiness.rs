//! Why a view is empty.

use kafkascope_base::text::sanitize;
use kafkascope_formats::capture_notes::contents;
use kafkascope_formats::tls_notes::tls_notes;
use kafkascope_query::filter::Filter;

use super::Screen;
use crate::jobs::topic_names::hint_for_filter;

impl Screen<'_> {
    /// What is missing, what the input is, and what it has had instead: a paragraph for each.
    pub(super) fn why_no_messages(&self) -> Vec<String> {
        let mut paragraphs = vec![self.what_is_missing()];
        let status = self.input.status();
        if let Some(listening) = self.context.subject.listening.as_ref()
            && !status.finished
        {
            paragraphs.push(listening.text());
        }
        if self.input.source().is_interface_down {
            paragraphs.push("the interface is down".to_owned());
        }
        if self.list.messages().total > 0 {
            paragraphs.extend(tls_notes(&status.tls, self.context.subject.has_keys));
        } else if status.opened {
            paragraphs.push(contents(&status.summary(), self.context.subject.has_keys).join("; "));
        } else if !self.input.lacks_copy() {
            paragraphs.extend(status.errors.last().map(|error| sanitize(error)));
        }
        paragraphs
    }

    fn what_is_missing(&self) -> String {
        if self.context.source.pasted().is_some() {
            return "the text has no bytes to decode".to_owned();
        }
        let status = self.input.status();
        let filter = self.list.filter().typed.as_ref();
        if let Some(refusal) = filter.and_then(Filter::refusal) {
            return format!("{}; see :records, or press Esc to clear the filter", sanitize(refusal));
        }
        if let Some(cleared) = self.list.filter().cleared
            && (filter.is_none() || cleared.is_newest_change)
        {
            let which = if filter.is_some() { "no message matches the filter" } else { "no messages" };
            return format!("{which} since the list was cleared; press Esc to bring back the earlier ones");
        }
        if let Some(error) = status.errors.last()
            && self.input.lacks_copy()
            && self.list.messages().total == 0
        {
            return sanitize(error);
        }
        let has_no_match = filter.is_some() && (self.list.messages().total > 0 || !status.finished);
        let state = match (has_no_match, status.finished) {
            (true, true) if !self.list.is_filtering() => "no message matches the filter",
            (true, _) => "no message matches the filter yet",
            (false, _) if self.list.messages().forgotten > 0 => "the messages that were listed are forgotten",
            (false, true) => "no Kafka messages found",
            (false, false) if !status.opened => "waiting for input",
            (false, false) => "no messages yet",
        };
        let mut parts = vec![state.to_owned()];
        parts.extend(filter.and_then(|filter| hint_for_filter(filter, self.input, &self.context.index.topics())));
        parts.extend(filter.and_then(Filter::note));
        parts.extend(self.list.filter().omissions().notes());
        if filter.is_some_and(Filter::searches_text) {
            parts.push("only :records searches the text of records".to_owned());
        }
        let what = if parts.len() == 1 { "it" } else { "the filter" };
        if has_no_match {
            parts.push(format!("press Esc to clear {what}"));
        }
        parts.join(if has_no_match { "; " } else { ", " })
    }
}
