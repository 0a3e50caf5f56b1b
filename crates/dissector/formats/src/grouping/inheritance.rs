//! Passes the values of columns on: from a request to its response, and from a client's introduction to all later
//! messages of its connection. That needs the messages in order.

use kafkascope_base::bounded::Recent;
use kafkascope_pipeline::{Limit, Unit};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::{Extent, Field, Source};
use kafkascope_traffic::conversation::Message;

/// Which message gives its value to one that has none in a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Giver {
    Request,
    /// An earlier request on the connection.
    Connection,
}

impl Giver {
    /// Unlike a filter, a column doesn't repeat the whole request for its response, because all would be counted twice.
    /// It only repeats who writes or reads, and how.
    pub(super) fn of(field: &Field) -> Option<Self> {
        if field.source() == Source::Connection {
            return Some(Self::Connection);
        }
        let describes_exchange = matches!(field.extent(), Extent::Entity | Extent::Batch(_))
            || matches!(field, Field::Acks | Field::Records);
        describes_exchange.then_some(Self::Request)
    }
}

/// The values that later messages can inherit.
pub(crate) struct Inheritance<V> {
    /// Where each column inherits from.
    sources: Vec<Option<Giver>>,
    /// The values of each request, keyed by its message number.
    requests: Recent<u64, Values<V>>,
    connections: Recent<u64, Values<V>>,
}

/// A value for each column.
type Values<V> = Vec<Option<V>>;

/// What decides which values a message inherits and passes on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Heir {
    index: u64,
    connection: u64,
    /// The number of the request that it answers.
    request: Option<u64>,
    pub(crate) is_request: bool,
    /// Requests that the filter leaves out still pass on their values.
    pub(crate) is_listed: bool,
}

/// What one message inherits.
pub(crate) struct Inherited<'i, V> {
    of_request: Option<Values<V>>,
    of_connection: Option<&'i Values<V>>,
}

impl Heir {
    pub(crate) fn new(message: &Message<'_, '_>, is_listed: bool) -> Self {
        Self {
            index: message.index,
            connection: message.connection.0,
            request: message.request.map(|answered| answered.request),
            is_request: message.side() == Side::Request,
            is_listed,
        }
    }
}

impl<V> Inheritance<V> {
    /// Longer values aren't passed on, because many of them have to be kept.
    pub(crate) const MAX_SIZE: usize = 1024;

    pub(crate) fn new(sources: Vec<Option<Giver>>) -> Self {
        Self { sources, requests: Recent::default(), connections: Recent::default() }
    }

    /// Whether any column inherits.
    pub(crate) fn is_needed(&self) -> bool {
        self.sources.iter().any(Option::is_some)
    }

    /// Which messages a report with these columns has to get.
    pub(crate) fn unit(&self) -> Unit {
        if self.is_needed() { Unit::MessagesAndRequests } else { Unit::Messages }
    }

    /// Takes what a message inherits, after keeping the values that it has itself and passes on.
    pub(crate) fn pass(&mut self, heir: Heir, own: impl Fn(usize) -> Option<V>) -> Inherited<'_, V> {
        if heir.is_request {
            let from = |wanted: Giver| -> Option<Values<V>> {
                let value = |(column, source): (usize, &Option<Giver>)| {
                    if *source == Some(wanted) { own(column) } else { None }
                };
                let values: Values<V> = self.sources.iter().enumerate().map(value).collect();
                values.iter().any(Option::is_some).then_some(values)
            };
            let for_response = from(Giver::Request);
            let for_connection = from(Giver::Connection);
            if let Some(values) = for_response {
                self.requests.insert(heir.index, values);
            }
            // Inserting the earlier values again also marks a busy connection as recent.
            let earlier = self.connections.remove(&heir.connection);
            let merged = match (for_connection, earlier) {
                (Some(new), Some(old)) => Some(new.into_iter().zip(old).map(|(new, old)| new.or(old)).collect()),
                (new, old) => new.or(old),
            };
            if let Some(values) = merged {
                self.connections.insert(heir.connection, values);
            }
        }
        Inherited {
            of_request: heir.request.and_then(|request| self.requests.remove(&request)),
            of_connection: self.connections.get(&heir.connection),
        }
    }

    /// What there was too much of to keep track.
    pub(crate) fn limit(&self) -> Option<&'static str> {
        self.connections.has_forgotten.then_some(Limit::Connections.name())
    }
}

impl<V> Inherited<'_, V> {
    /// The value for a column in which the message has none of its own.
    pub(crate) fn get(&self, column: usize) -> Option<&V> {
        [self.of_request.as_ref(), self.of_connection].into_iter().find_map(|values| values?.get(column)?.as_ref())
    }
}
