//! The events for error codes: when a client got one for the first time, and for the last time.

use std::fmt::Write;

use kafkascope_base::duration::Duration;
use kafkascope_base::units;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::codes;

use super::draft::Draft;
use crate::model::{ErrorBurst, Subject};
use crate::observation::{EventType, Reference, Symbols};
use crate::scene::{Failure, failures};

/// The end of a shorter series of errors isn't worth an event of its own.
const MIN_SERIES: Duration = Duration::SECOND;

pub(super) fn add_events(draft: &mut Draft<'_>, catalog: &Catalog) {
    let models = draft.models;
    for failure in failures(models, catalog) {
        let Failure { subject, code, errors, .. } = failure;
        let error = codes::name(catalog, code) + &for_resource(subject, &models.names);
        if let Some(first) = draft.add_repeated(&errors.responses, EventType::Error, subject, &format!("got {error}")) {
            first.code = Some(code);
            first.is_notable = failure.stands_out();
            write_outcome(&mut first.text, &failure);
        }
        if errors.responses.duration() >= MIN_SERIES {
            let last = draft.add(errors.last, EventType::LastError, subject, format!("got its last captured {error}"));
            last.code = Some(code);
        }
    }
}

/// The words ` for topic "orders"`, or nothing if an error is only about its client.
fn for_resource(subject: Subject, names: &Symbols) -> String {
    let resources = [("topic", subject.topic), ("transactional id", subject.transaction), ("group", subject.group)];
    let mut texts =
        resources.into_iter().filter_map(|(noun, name)| Some(format!(" for {noun} {}", names.quoted(name?))));
    texts.next().unwrap_or_default()
}

fn write_outcome(text: &mut String, failure: &Failure<'_>) {
    let errors = failure.errors;
    // The next challenge of a login ends an episode, but is no success.
    let has_episodes = errors.episodes > 1 && !failure.is_of_login();
    let _ = match (prompt_success(failure), has_episodes) {
        (Some(success), true) => {
            let (episodes, longest) = (units::amount(errors.episodes, "separate episode"), errors.longest_episode);
            write!(text, ", in {episodes} of up to {longest}, and succeeded after each, last at #{}", success.message)
        }
        (Some(success), false) => {
            let what = if failure.is_of_login() { " with the login that begins" } else { "" };
            write!(text, ", then succeeded{what} at #{}", success.message)
        }
        (None, true) => write!(text, ", with successes in between"),
        (None, false) => Ok(()),
    };
}

/// The client's success soon after its last error.
fn prompt_success(failure: &Failure<'_>) -> Option<Reference> {
    let resolution = failure.resolution?;
    // A topic that was created since ends an error too, but that is no success of this client.
    let success = if failure.is_of_login() { resolution } else { failure.errors.resolution()? };
    // A much later success may be of another process, or follow a time in which the client had no need to ask.
    (success.time - failure.errors.last.time <= ErrorBurst::NOTABLE).then_some(success)
}
