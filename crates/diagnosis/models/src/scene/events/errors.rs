//! The events for error codes: when a client got one for the first time, and for the last time.

use std::fmt::Write;

use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::codes;

use super::draft::Draft;
use crate::model::Subject;
use crate::observation::{EventType, Symbols};
use crate::scene::{Failure, failures};

/// The end of a shorter series of errors isn't worth an event of its own.
const MIN_SERIES: Duration = Duration::SECOND;

pub(super) fn add_events(draft: &mut Draft<'_>, catalog: &Catalog) {
    let models = draft.models;
    for failure in failures(models, catalog) {
        let Failure { subject, code, errors, .. } = failure;
        let text = format!("got {}{}", codes::name(catalog, code), for_resource(subject, &models.names));
        if let Some(first) = draft.add_repeated(&errors.responses, EventType::Error, subject, &text) {
            first.code = Some(code);
            first.is_notable = failure.stands_out();
            write_outcome(&mut first.text, &failure);
        }
        if errors.responses.duration() >= MIN_SERIES {
            let last = draft.add(errors.last, EventType::LastError, subject, format!("{text} for the last time"));
            last.code = Some(code);
        }
    }
}

/// The words ` for orders[3]` or ` for "orders"`, or nothing if an error is only about its client.
fn for_resource(subject: Subject, names: &Symbols) -> String {
    let resource = subject.without_client();
    if resource == Subject::ALL {
        return String::new();
    }
    match resource.topic.or(resource.transaction).or(resource.group) {
        Some(name) if resource.partition.is_none() => format!(" for {}", names.quoted(name)),
        _ => format!(" for {}", resource.name(names)),
    }
}

fn write_outcome(text: &mut String, failure: &Failure<'_>) {
    let errors = failure.errors;
    // A much later success may be of another process, or follow a time in which the client had no need to ask.
    if failure.resolution.is_some()
        && let Some(success) = errors.resolution()
        && success.time - errors.last.time <= Failure::NOTABLE
    {
        let _ = write!(text, ", then succeeded at #{}", success.message);
    }
}
