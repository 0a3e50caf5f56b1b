//! The state machine of findings about errors that occur again and again.

use arrayvec::ArrayVec;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use super::finding::Findings;
use super::info::{Info, Severity, Threshold};
use super::series::Series;
use super::{Cases, Detector};
use crate::findings::codes::{
    COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND,
    NOT_COORDINATOR, TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
};
use crate::model::is_heartbeat;
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation, Row};

/// Counts responses with certain errors by client and subject.
#[derive(Debug)]
pub(super) struct RepeatedError {
    pub(super) info: &'static Info,
    /// The error codes to look for.
    pub(super) is_relevant: fn(i64) -> bool,
    /// What the errors are usually about: a topic, group or transaction.
    pub(super) subject: Field,
    /// Errors of the same kind before they are reported.
    pub(super) count: &'static Threshold,
    /// How long errors that clients retry have to continue, in seconds.
    pub(super) seconds: Option<&'static Threshold>,
    /// Errors after a longer pause, in nanoseconds, have nothing to do with the earlier ones.
    pub(super) pause: i64,
    /// Report errors that applications don't recover from, unless they are repeated.
    pub(super) single: bool,
    /// Say what the error means.
    pub(super) explains: bool,
    cases: Cases<(Client, Option<Subject>, i64), Case>,
}

/// What an error is about.
type Subject = (Field, Symbol);

#[derive(Debug, Default)]
struct Case {
    errors: Series,
    /// APIs that failed.
    apis: ArrayVec<ApiKey, 3>,
}

/// Requests of applications. Those of tools are less serious, because someone sees that they fail.
const APPLICATIONS: &[ApiKey] = &[
    ApiKey::PRODUCE,
    ApiKey::FETCH,
    ApiKey::METADATA,
    ApiKey::OFFSET_COMMIT,
    ApiKey::OFFSET_FETCH,
    ApiKey::FIND_COORDINATOR,
    ApiKey::JOIN_GROUP,
    ApiKey::HEARTBEAT,
    ApiKey::SYNC_GROUP,
    ApiKey::INIT_PRODUCER_ID,
    ApiKey::ADD_PARTITIONS_TO_TXN,
    ApiKey::ADD_OFFSETS_TO_TXN,
    ApiKey::END_TXN,
    ApiKey::TXN_OFFSET_COMMIT,
    ApiKey::CONSUMER_GROUP_HEARTBEAT,
    ApiKey::SHARE_GROUP_HEARTBEAT,
    ApiKey::STREAMS_GROUP_HEARTBEAT,
    ApiKey::SHARE_FETCH,
    ApiKey::SHARE_ACKNOWLEDGE,
];

/// Remedies for errors with a well-known cause.
const REMEDIES: &[(&str, &str)] = &[
    (
        "COORDINATOR_NOT_AVAILABLE",
        "Start as many brokers as offsets.topic.replication.factor and transaction.state.log.replication.factor \
         require, or lower both.",
    ),
    ("GROUP_ID_NOT_FOUND", "Use another group id: consumers, share consumers and Streams can't have the same one."),
    (
        "GROUP_MAX_SIZE_REACHED",
        "Run fewer members, or raise the broker's limit: group.max.size, group.consumer.max.size, group.share.max.size \
         or group.streams.max.size.",
    ),
    ("INCONSISTENT_GROUP_PROTOCOL", "Give all members of the group a common {partition.assignment.strategy}."),
    (
        "INVALID_RECORD",
        "Give each record a key if the topic is compacted; otherwise, see errorMessage in the response.",
    ),
    (
        "INVALID_SESSION_TIMEOUT",
        "Set {session.timeout.ms} between the broker's group.min.session.timeout.ms and group.max.session.timeout.ms.",
    ),
    (
        "INVALID_TIMESTAMP",
        "Check the producer's clock, or raise message.timestamp.before.max.ms and message.timestamp.after.max.ms.",
    ),
    ("INVALID_TOPIC_EXCEPTION", "Use a topic that isn't internal, named with letters, digits, '.', '_' and '-'."),
    (
        "INVALID_TRANSACTION_TIMEOUT",
        "Keep {transaction.timeout.ms:lower} within the broker's transaction.max.timeout.ms.",
    ),
    ("NOT_ENOUGH_REPLICAS", "Bring the topic's replicas back in sync, or lower min.insync.replicas."),
    ("TRANSACTION_ABORTABLE", "Abort the transaction and send its records again."),
    ("UNSUPPORTED_VERSION", "Upgrade the broker, or turn off the client feature that it doesn't support."),
];

impl RepeatedError {
    pub(super) fn new(
        info: &'static Info,
        is_relevant: fn(i64) -> bool,
        subject: Field,
        count: &'static Threshold,
    ) -> Self {
        let cases = Cases::default();
        Self {
            info,
            is_relevant,
            subject,
            count,
            seconds: None,
            pause: i64::MAX,
            single: false,
            explains: false,
            cases,
        }
    }

    fn subject(&self, row: Row<'_, '_>, request: Option<&Observation<'_>>, code: i64) -> Option<Subject> {
        let first = match code {
            GROUP_AUTHORIZATION_FAILED | COORDINATOR_LOAD_IN_PROGRESS | COORDINATOR_NOT_AVAILABLE | NOT_COORDINATOR => {
                Field::Group
            }
            TRANSACTIONAL_ID_AUTHORIZATION_FAILED => Field::Transaction,
            _ => self.subject,
        };
        let find = |field| {
            let name = row.name(field).or_else(|| request?.single(field))?;
            Some((field, name))
        };
        let named = [first, Field::Topic, Field::Group, Field::Transaction].into_iter().find_map(find);
        named.or_else(|| {
            let (_, key) = find(Field::CoordinatorKey)?;
            let is_transaction = request?.top().int(Field::CoordinatorType) == Some(1);
            Some((if is_transaction { Field::Transaction } else { Field::Group }, key))
        })
    }
}

fn is_joining(request: &Observation<'_>) -> bool {
    let is_member = is_heartbeat(request.key) && request.top().int(Field::Generation) >= Some(0);
    is_member || request.key == Some(ApiKey::JOIN_GROUP)
}

impl<'p> Detector<'p> for RepeatedError {
    fn info(&self) -> &'static Info {
        self.info
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        let mut last = None;
        for (row, error) in response.rows_with(Field::Error) {
            // Clients and tools look up groups that don't exist yet, or no longer when they leave.
            let is_lookup = error.int() == GROUP_ID_NOT_FOUND && !request.is_some_and(is_joining);
            if is_lookup || error.is_routine() || !(self.is_relevant)(error.int()) {
                continue;
            }
            let key = (response.sender(), self.subject(row, request, error.int()), error.int());
            // Partitions of a topic usually fail together.
            if last.replace(key) == Some(key) {
                continue;
            }
            let case = self.cases.row(key).1;
            case.errors.at(response.time, self.pause).add(response, Some(error));
            if let Some(api) = response.key.filter(|api| !case.apis.contains(api)) {
                // Three are enough to see what the client was doing.
                let _ = case.apis.try_push(api);
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let count = findings.threshold(self.count);
        let seconds = self.seconds.map_or(0, |threshold| findings.threshold(threshold));
        for ((client, subject, code), case) in findings.cases(&self.cases) {
            let cited = case.errors.longest();
            let is_application = case.apis.iter().any(|api| APPLICATIONS.contains(api));
            let is_final = is_application && !findings.is_retriable(*code);
            let is_repeated =
                cited.count.cast_signed() >= count && (is_final || cited.duration() / Time::SECOND >= seconds);
            if self.single && !is_final || self.single == is_repeated {
                continue;
            }
            let mut draft = findings.draft(self.info, cited);
            let client = draft.client(*client);
            let subject = subject.map(|(field, name)| match field {
                Field::Group => format!(" for group {}", draft.name("group", name)),
                Field::Transaction => format!(" for transactional id {}", draft.name("transaction", name)),
                _ => format!(" for topic {}", draft.name("topic", name)),
            });
            let error = draft.error(*code);
            if let Some((_, remedy)) = REMEDIES.iter().find(|(name, _)| *name == error) {
                draft.remedy(remedy);
            }
            if !is_application {
                draft.severity(self.info.severity.min(Severity::Warning));
            }
            let apis: Vec<String> = case.apis.iter().map(|api| draft.api_name(*api)).collect();
            let mut summary = format!("{client} got {error} from {}{}", apis.join(", "), subject.unwrap_or_default());
            if cited.count > 1 {
                summary = format!("{summary} {}", units::times(cited.count, cited.duration()));
            }
            if self.explains {
                summary = format!("{summary}: {}", draft.error_meaning(*code));
            }
            draft.finish(summary);
        }
    }
}
