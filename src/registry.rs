//! A client for schema registries with Confluent's REST API.
//!
//! It contacts only the URL that the user gave: it follows no redirects and uses no proxies. No text that it returns
//! contains credentials.

pub(crate) mod download;
mod http;
#[cfg(test)]
mod tests;
mod tls;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use kafkascope_config::registry::{encoded, subject_path};
use kafkascope_protocol::record_schemas::registry::{
    LookupError, Reference, Registered, Registry, Row, SchemaId, Subject,
};
use serde_json::Value;

use self::http::Failure;
pub(crate) use self::http::{Client, Limits};

/// Time for which lookups fail at once after the registry was unavailable.
const PAUSE: Duration = Duration::from_secs(30);

/// Looks up schemas on a server.
#[derive(Debug)]
pub(crate) struct RemoteRegistry {
    client: Client,
    pause: Duration,
    /// When and why the registry was last unavailable.
    outage: Mutex<Option<(Instant, String)>>,
    /// The URL is known to be that of a registry, and the credentials to be valid.
    has_answered: AtomicBool,
}

impl RemoteRegistry {
    /// Makes no request.
    pub(crate) fn new(client: Client) -> Self {
        Self { client, pause: PAUSE, outage: Mutex::default(), has_answered: AtomicBool::new(false) }
    }

    /// Runs a lookup, unless the registry was unavailable a moment ago.
    fn guarded(&self, lookup: impl FnOnce() -> Result<Row, LookupError>) -> Result<Registered, LookupError> {
        let outage = || self.outage.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, cause)) = outage().as_ref().filter(|(since, _)| since.elapsed() < self.pause) {
            return Err(LookupError::Unavailable(cause.clone()));
        }
        let found = lookup();
        if let Err(LookupError::Unavailable(cause)) = &found {
            *outage() = Some((Instant::now(), cause.clone()));
        }
        found?.into_schema()
    }

    /// Ids are only unique within a context. The context that has the topic's subject is tried before the default one.
    fn by_number(&self, id: u64, subject: Option<&str>) -> Result<Row, LookupError> {
        // Servers reject larger numbers as malformed.
        let id = i32::try_from(id).map_err(|_| LookupError::Missing)?;
        let path = format!("/schemas/ids/{id}");
        if let Some(subject) = subject.map(encoded) {
            match self.row(&format!("{path}?subject={subject}")) {
                Ok(row) => return self.in_context(row, &format!("{path}/versions?subject={subject}&deleted=true")),
                // With other naming strategies, the schema isn't registered under this subject.
                Err(Failure::Status(status)) if status.code != 500 => {}
                Err(failure) => return Err(self.explain(failure)),
            }
        }
        self.row(&path).map_err(|failure| self.explain(failure))
    }

    fn by_guid(&self, guid: SchemaId) -> Result<Row, LookupError> {
        let path = format!("/schemas/guids/{guid}");
        match self.row(&path) {
            Ok(row) => self.in_context(row, &format!("{path}/ids")),
            Err(Failure::Status(status)) if status.is_unknown_call() => {
                self.probe()?;
                Err(LookupError::Unusable("the registry doesn't support GUIDs".to_owned()))
            }
            Err(failure) => Err(self.explain(failure)),
        }
    }

    /// Finds the context in which the references of a schema resolve, if the answer didn't include it. `path` lists
    /// the subjects or contexts that have the schema.
    fn in_context(&self, mut row: Row, path: &str) -> Result<Row, LookupError> {
        if row.subject.is_some() || !row.has_references() {
            return Ok(row);
        }
        let uses = match self.client.get(path) {
            Ok(uses) => uses,
            // Servers without this call have no contexts.
            Err(Failure::Status(status)) if status.code != 500 => return Ok(row),
            Err(failure) => return Err(self.explain(failure)),
        };
        let contexts = uses.as_array().into_iter().flatten().filter_map(|entry| {
            let string = |key| entry.get(key).and_then(Value::as_str);
            let named = string("context").map(|context| context.trim_matches(':').trim_start_matches('.'));
            named.or_else(|| Some(Subject::parse(string("subject")?).context))
        });
        // The default context is first.
        row.subject = contexts.min().map(|context| Subject { context, name: "" }.to_string());
        Ok(row)
    }

    /// The answer for a version of a subject.
    fn of_subject(&self, found: Result<Row, Failure>, subject: &str) -> Result<Row, LookupError> {
        let mut row = found.map_err(|failure| self.explain(failure))?;
        // Not all servers repeat the context.
        if row.subject.as_deref().is_none_or(|subject| Subject::parse(subject).context.is_empty()) {
            row.subject = Some(subject.to_owned());
        }
        Ok(row)
    }

    fn row(&self, path: &str) -> Result<Row, Failure> {
        let row = Row::from_json(&self.client.get(path)?);
        let row = row.ok_or_else(|| Failure::Unavailable(self.client.not_a_registry("the answer has no schema")))?;
        self.has_answered.store(true, Ordering::Relaxed);
        Ok(row)
    }

    /// Decides whether a failure concerns one schema or all of them.
    fn explain(&self, failure: Failure) -> LookupError {
        let status = match failure {
            Failure::Unavailable(cause) => return LookupError::Unavailable(cause),
            Failure::TooLarge(problem) => return LookupError::Unusable(problem),
            Failure::Status(status) if status.is_missing() => return LookupError::Missing,
            Failure::Status(status) => status,
        };
        if status.code == 500 {
            self.has_answered.store(false, Ordering::Relaxed);
        }
        match self.probe() {
            Err(error) => error,
            Ok(()) if status.code == 404 => LookupError::Missing,
            Ok(()) => LookupError::Unusable(status.to_string()),
        }
    }

    /// Checks that there is a working registry that accepts the credentials.
    fn probe(&self) -> Result<(), LookupError> {
        if self.has_answered.load(Ordering::Relaxed) {
            return Ok(());
        }
        let subjects = self.client.list("/subjects?limit=1");
        subjects.map_err(|failure| LookupError::Unavailable(self.client.cause(failure)))?;
        self.has_answered.store(true, Ordering::Relaxed);
        Ok(())
    }
}

impl Registry for RemoteRegistry {
    fn schema(&self, id: SchemaId, subject: Option<&str>) -> Result<Registered, LookupError> {
        self.guarded(|| match id {
            SchemaId::Number(number) => self.by_number(number, subject),
            SchemaId::Guid(_) => self.by_guid(id),
        })
    }

    fn reference(&self, reference: &Reference) -> Result<Registered, LookupError> {
        self.guarded(|| {
            let path = subject_path(&reference.subject).map_err(LookupError::Unusable)?;
            let found = match reference.version {
                -1 => match self.row(&format!("{path}/versions/latest")) {
                    Err(Failure::Status(_)) => self.row(&format!("{path}/versions/latest?deleted=true")),
                    found => found,
                },
                version => self.row(&format!("{path}/versions/{version}?deleted=true")),
            };
            self.of_subject(found, &reference.subject)
        })
    }

    fn latest(&self, subject: &str) -> Result<Registered, LookupError> {
        self.guarded(|| {
            let path = subject_path(subject).map_err(LookupError::Unusable)?;
            self.of_subject(self.row(&format!("{path}/versions/latest")), subject)
        })
    }

    fn is_remote(&self) -> bool {
        true
    }
}
