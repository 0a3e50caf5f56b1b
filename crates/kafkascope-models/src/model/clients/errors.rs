//! The error codes that clients get, by what they are about.

use arrayvec::ArrayVec;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{
    COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND,
    NOT_COORDINATOR, TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
};

use crate::bounded::SmallTable;
use crate::model::groups::is_heartbeat;
use crate::model::subject::Subject;
use crate::model::tally::{Bursts, Tally};
use crate::observation::{Field, Observation, Reference, Row};

/// Errors that aren't steps of the protocol.
#[derive(Debug, Default)]
pub struct Errors {
    /// By an instance with a topic, group or transactional id, and by code.
    pub counts: SmallTable<(Subject, i64), ErrorCount>,
}

#[derive(Debug, Default)]
pub struct ErrorCount {
    pub responses: Tally,
    pub bursts: Bursts,
    /// The first APIs that failed.
    pub apis: ArrayVec<ApiKey, 3>,
    /// The last response, in which many partitions may have failed.
    pub last: Reference,
}

/// Errors after a longer pause have nothing to do with the earlier ones.
const MAX_PAUSE: i64 = 30 * Time::SECOND;

impl Errors {
    pub(super) fn response(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) {
        const FIELDS: [Field; 4] = [Field::Topic, Field::Group, Field::Transaction, Field::CoordinatorKey];
        let requested = FIELDS.map(|field| (field, request.and_then(|request| request.single(field))));
        let is_transaction = request.map(|request| request.top().int(Field::CoordinatorType) == Some(1));
        let client = Subject::of(response.instance());
        let subject = |row: Row<'_, '_>, field: Field| {
            let name = row.name(field).or_else(|| requested.iter().find(|(known, _)| *known == field)?.1)?;
            Some(match field {
                Field::Topic => client.topic(name),
                Field::Transaction => client.transaction(name),
                Field::CoordinatorKey if is_transaction? => client.transaction(name),
                _ => client.group(name),
            })
        };
        for (row, error) in response.rows_with(Field::Error).filter(|(_, error)| !error.is_routine()) {
            let likeliest = match error.int() {
                // Clients and tools look up groups that don't exist yet, or no longer when they leave.
                GROUP_ID_NOT_FOUND if !request.is_some_and(is_joining) => continue,
                GROUP_AUTHORIZATION_FAILED
                | COORDINATOR_LOAD_IN_PROGRESS
                | COORDINATOR_NOT_AVAILABLE
                | NOT_COORDINATOR => Field::Group,
                TRANSACTIONAL_ID_AUTHORIZATION_FAILED => Field::Transaction,
                _ => Field::Topic,
            };
            let subject = [likeliest].into_iter().chain(FIELDS).find_map(|field| subject(row, field));
            let count = self.counts.row((subject.unwrap_or(client), error.int())).1;
            if std::mem::replace(&mut count.last, response.reference()).message != response.index {
                count.responses.add(response, Some(error));
                count.bursts.at(response.time, MAX_PAUSE).add(response, Some(error));
                count.apis.extend(response.key.filter(|api| !count.apis.is_full() && !count.apis.contains(api)));
            }
        }
    }
}

fn is_joining(request: &Observation<'_>) -> bool {
    let is_member = is_heartbeat(request.key) && request.top().int(Field::Generation) >= Some(0);
    is_member || request.key == Some(ApiKey::JOIN_GROUP)
}
