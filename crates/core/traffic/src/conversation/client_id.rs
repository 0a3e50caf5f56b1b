//! Keeps the client ids of requests for their responses.

use std::sync::Arc;

/// The client id of a request in flight.
#[derive(Debug, Clone)]
pub(super) enum StoredId {
    Null,
    /// The connection's first client id. This common case needs no atomic reference count.
    First,
    Other(Arc<[u8]>),
}

/// The client ids of a connection.
#[derive(Debug, Default)]
pub(super) struct ClientIds {
    first: Option<Box<[u8]>>,
    /// The latest other one, shared by the requests that have it.
    other: Option<Arc<[u8]>>,
    has_null: bool,
}

impl ClientIds {
    #[inline]
    pub(super) fn store(&mut self, id: Option<&[u8]>) -> StoredId {
        let Some(id) = id else {
            self.has_null = true;
            return StoredId::Null;
        };
        if **self.first.get_or_insert_with(|| id.into()) == *id {
            return StoredId::First;
        }
        self.other.take_if(|other| **other != *id);
        StoredId::Other(self.other.get_or_insert_with(|| id.into()).clone())
    }

    /// The id that all requests so far had, if there were any.
    pub(super) fn only(&self) -> Option<StoredId> {
        match (&self.first, &self.other, self.has_null) {
            (Some(_), None, false) => Some(StoredId::First),
            (None, _, true) => Some(StoredId::Null),
            _ => None,
        }
    }

    #[inline]
    pub(super) fn get<'a>(&'a self, id: &'a StoredId) -> Option<&'a [u8]> {
        match id {
            StoredId::Null => None,
            StoredId::First => self.first.as_deref(),
            StoredId::Other(id) => Some(id),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_in_flight_keep_their_ids() {
        let sent = [None, Some("a"), Some("b"), Some("b"), Some("a"), Some(""), None].map(|id| id.map(str::as_bytes));
        let mut ids = ClientIds::default();
        let stored = sent.map(|id| ids.store(id));
        assert_eq!(stored.each_ref().map(|id| ids.get(id)), sent);
    }
}
