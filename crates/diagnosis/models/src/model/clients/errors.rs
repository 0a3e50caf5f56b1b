//! The error codes that clients get, by what they are about, and whether their next attempts succeed.
//!
//! An error stays unresolved until the same client gets a response without an error for the same target. The time in
//! between is the time in which its attempts failed.

mod count;
mod statuses;
mod target;

use std::mem;

use foldhash::{HashMap, HashSet};
use kafkascope_base::bounded::SmallTable;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{
    CONCURRENT_TRANSACTIONS, GROUP_ID_NOT_FOUND, REQUEST_TIMED_OUT, TOPIC_AUTHORIZATION_FAILED,
};

use self::count::MAX_BURST_PAUSE;
pub use self::count::{ErrorBurst, ErrorCount};
use self::statuses::Statuses;
use self::target::{Subjects, Target};
use super::calls::{carries_records, is_lookup};
use crate::model::Subject;
use crate::model::groups::is_heartbeat;
use crate::observation::{Fact, Field, Instance, Observation};

/// The default of `retry.backoff.max.ms`. A client that comes back later hasn't been held up all that time.
const MAX_BACKOFF: Duration = Duration::SECOND;
/// Errors beyond these limits aren't followed, so they stay unresolved.
const MAX_UNRESOLVED: usize = 1 << 17;
const MAX_UNRESOLVED_PER_TARGET: usize = 8;

/// Errors that aren't steps of the protocol, and steps that don't end.
#[derive(Debug, Default)]
pub struct Errors {
    pub(super) counts: SmallTable<(Subject, i64), ErrorCount>,
    pub statuses: Statuses,
    unresolved: HashMap<Instance, HashMap<Target, Vec<Unresolved>>>,
    unresolved_count: usize,
}

/// An error whose target hasn't succeeded since.
#[derive(Debug, Clone, Copy)]
struct Unresolved {
    /// The number of its row in [`Errors::counts`].
    count_row: u32,
    api: Option<ApiKey>,
    /// The lookup of a whole topic or of a coordinator has failed, so any use of it is a success.
    is_lookup: bool,
    connection: u64,
    last_failure: Time,
}

impl Errors {
    /// The errors by subject and code. A subject is an instance, usually with a topic, group or transactional id.
    pub fn counts(&self) -> impl Iterator<Item = (&(Subject, i64), &ErrorCount)> {
        self.counts.rows().filter(|((_, code), errors)| !is_brief_step(*code, errors))
    }

    pub(super) fn response<'p>(&mut self, request: Option<&Observation<'p>>, response: &Observation<'p>) {
        if let Some(request) = request
            && request.key == Some(ApiKey::STREAMS_GROUP_HEARTBEAT)
            && wants_membership(request)
        {
            self.statuses.heartbeat(request, response);
        }
        let mut failed = HashSet::default();
        if response.has(Field::Error) {
            failed = self.add_errors(request, response);
            let has_failed_entirely = response.top().get(Field::Error).is_some();
            if has_failed_entirely {
                return;
            }
        }
        if self.unresolved_count > 0 && response.is_decoded {
            self.resolve(request, response, &failed);
        }
    }

    /// Counts the errors in a response. Returns the targets that have failed, wholly or in part.
    fn add_errors(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) -> HashSet<Target> {
        let subjects = Subjects::new(request, response);
        let mut failed = HashSet::default();
        for (row, error) in response.rows_with(Field::Error) {
            let subject = subjects.of_error(row, error.int());
            let name = subject.topic.or(subject.transaction).or(subject.group);
            let partition = if subject.topic.is_some() { row.int(Field::Partition) } else { None };
            let whole_subject = Target { name, partition: None };
            let target = match error.int() {
                // This is about the transaction, whichever partitions the next request has.
                CONCURRENT_TRANSACTIONS => Target::WHOLE_REQUEST,
                // A Metadata request names whole topics.
                _ if is_lookup(response) => whole_subject,
                _ => Target { name, partition },
            };
            let target_of_row = Target { name: row.name(Field::Topic), partition: row.int(Field::Partition) };
            failed.extend([target, target_of_row, whole_subject, Target::WHOLE_REQUEST]);
            if is_expected(error, request) || is_about_new_settings(response, error) {
                continue;
            }

            let (count_row, count) = self.counts.row((subject, error.int()));
            count.add(response, error);
            if let Some(message) = row.name(Field::ErrorMessage) {
                count.add_message(message);
            }
            let unresolved = Unresolved {
                count_row,
                api: response.key,
                is_lookup: is_lookup(response) && partition.is_none(),
                connection: response.connection,
                last_failure: response.time,
            };
            let previous_failure = self.remember(response.instance(), target, unresolved);
            let failing_since = match (previous_failure, request) {
                (Some(previous), _) if response.time - previous <= MAX_BURST_PAUSE => previous,
                (_, Some(request)) if error.int() == REQUEST_TIMED_OUT => request.time,
                _ => response.time,
            };
            self.counts.at(count_row).bursts.current.add_failing_period(failing_since, response.time);
        }
        failed
    }

    /// Keeps an error until it is resolved. Returns when its target last failed in the same way, unless it has succeeded
    /// since.
    fn remember(&mut self, client: Instance, target: Target, error: Unresolved) -> Option<Time> {
        let mut has_room = self.unresolved_count < MAX_UNRESOLVED;
        if let Some(earlier) = self.unresolved.get_mut(&client).and_then(|targets| targets.get_mut(&target)) {
            if let Some(same) = earlier.iter_mut().find(|known| known.is_same_as(&error)) {
                return Some(mem::replace(same, error).last_failure);
            }
            has_room &= earlier.len() < MAX_UNRESOLVED_PER_TARGET;
        }
        self.counts.at(error.count_row).unresolved += 1;
        if has_room {
            self.unresolved.entry(client).or_default().entry(target).or_default().push(error);
            self.unresolved_count += 1;
        }
        None
    }

    /// Ends the earlier errors of all targets that have succeeded in this exchange.
    fn resolve<'p>(&mut self, request: Option<&Observation<'p>>, response: &Observation<'p>, failed: &HashSet<Target>) {
        let Some(targets) = self.unresolved.get_mut(&response.instance()) else { return };
        for target in Target::all(request, response).filter(|target| !failed.contains(target)) {
            let Some(errors) = targets.get_mut(&target) else { continue };
            // Without its request, a response that names nothing may be for any client of the host.
            let is_attributable = |error: &Unresolved| {
                request.is_some() || target.name.is_some() || error.connection == response.connection
            };
            for error in
                errors.extract_if(.., |error| is_attributable(error) && error.is_resolved_by(response.key, target))
            {
                let count = self.counts.at(error.count_row);
                let end = response.time.min(error.last_failure + MAX_BACKOFF);
                count.bursts.current.add_failing_period(error.last_failure, end);
                count.add_success(response.reference());
                self.unresolved_count -= 1;
            }
            if errors.is_empty() {
                targets.remove(&target);
            }
        }
        if targets.is_empty() {
            self.unresolved.remove(&response.instance());
        }
    }
}

impl Unresolved {
    fn is_same_as(&self, other: &Self) -> bool {
        self.count_row == other.count_row && self.api == other.api
    }

    /// Whether a success of its target in this API shows that the error is over.
    fn is_resolved_by(&self, api: Option<ApiKey>, target: Target) -> bool {
        if api == self.api {
            return true;
        }
        if !self.is_lookup || target.name.is_none() {
            return false;
        }
        // Only a leader proves that a topic exists: coordinators answer for its offsets either way.
        let is_topic = self.api == Some(ApiKey::METADATA);
        !is_topic || api.is_some_and(|api| carries_records(api) || api == ApiKey::LIST_OFFSETS)
    }
}

/// Producers retry while the markers of their last transaction are written, which is routine as long as it ends soon.
fn is_brief_step(code: i64, errors: &ErrorCount) -> bool {
    code == CONCURRENT_TRANSACTIONS && errors.bursts.longest().longest < ErrorBurst::NOTABLE
}

/// Whether an error is part of normal operation, however often it comes. Clients and tools look up groups that don't
/// exist yet, and a group may be gone when a member leaves it.
fn is_expected(error: &Fact<'_>, request: Option<&Observation<'_>>) -> bool {
    match error.int() {
        CONCURRENT_TRANSACTIONS => false,
        GROUP_ID_NOT_FOUND => !request.is_some_and(wants_membership),
        _ => error.is_routine(),
    }
}

/// Whether an error only says that the creator of a topic may not see its settings. The topic was created.
fn is_about_new_settings<'p>(response: &Observation<'p>, error: &Fact<'p>) -> bool {
    error.int() == TOPIC_AUTHORIZATION_FAILED && response.path(error).ends_with("topicConfigErrorCode")
}

/// Whether a request joins a group or stays in it. A heartbeat with a negative epoch leaves it.
fn wants_membership(request: &Observation<'_>) -> bool {
    let stays = is_heartbeat(request.key) && request.top().int(Field::Generation).is_some_and(|epoch| epoch >= 0);
    stays || request.key == Some(ApiKey::JOIN_GROUP)
}
