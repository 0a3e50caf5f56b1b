//! Downloads all schemas of a registry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use kafkascope_base::text::display_text;
use kafkascope_protocol::values::registry::{Row, SavedRegistry};
use serde_json::Value;

use super::http::{Client, Failure};
use super::location::subject_path;

/// Limit for a server whose list of subjects doesn't end.
const MAX_SUBJECTS: usize = 1_000_000;

/// The schemas of a registry.
#[derive(Debug, Default)]
pub(crate) struct Download {
    /// JSON by subject and version.
    rows: BTreeMap<(String, i32), String>,
    /// Of the whole file, in bytes.
    size: u64,
    /// What the server lists but doesn't return, and why.
    pub(crate) skipped: Vec<String>,
}

impl Download {
    /// Downloads all versions in all contexts, including soft-deleted ones. `progress` counts them.
    pub(crate) fn run(client: &Client, progress: &AtomicUsize) -> Result<Self, String> {
        let mut download = Self::default();
        // Servers without contexts take the wildcard literally, and find nothing.
        let prefixes: &[&str] = if client.url.has_context() { &[""] } else { &["&subjectPrefix=%3A%2A%3A", ""] };
        for prefix in prefixes {
            if download.pages(client, prefix, progress)? && !download.rows.is_empty() {
                return Ok(download);
            }
        }
        for subject in subjects(client)? {
            download.subject(client, &subject, progress)?;
        }
        Ok(download)
    }

    /// Number of versions.
    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// An array like the answer of `GET /schemas`, with a line for each version.
    pub(crate) fn to_json(&self) -> String {
        let rows: Vec<&str> = self.rows.values().map(String::as_str).collect();
        if rows.is_empty() { "[]\n".to_owned() } else { format!("[\n{}\n]\n", rows.join(",\n")) }
    }

    /// Reads the pages of `/schemas`. Returns whether they are complete.
    fn pages(&mut self, client: &Client, prefix: &str, progress: &AtomicUsize) -> Result<bool, String> {
        let mut offset = 0;
        loop {
            // Servers shorten pages silently, so only an empty one is the last.
            let page = match client.get(&format!("/schemas?deleted=true{prefix}&offset={offset}&limit=1000")) {
                Ok(Value::Array(page)) if page.is_empty() => return Ok(true),
                Ok(Value::Array(page)) => page,
                Err(Failure::Unavailable(cause)) => return Err(cause),
                _ => return Ok(false),
            };
            let known = self.len();
            for json in &page {
                let Some(Row { subject: Some(subject), version: Some(version), .. }) = Row::from_json(json) else {
                    return Ok(false);
                };
                self.add((subject, version), json, progress)?;
            }
            // The server ignores `offset`.
            if self.len() == known {
                return Ok(false);
            }
            offset += page.len();
        }
    }

    /// Reads the versions of a subject that are still missing.
    fn subject(&mut self, client: &Client, subject: &str, progress: &AtomicUsize) -> Result<(), String> {
        let name = display_text(subject.as_bytes());
        let path = match subject_path(subject) {
            Ok(path) => path,
            Err(problem) => {
                self.skipped.push(problem);
                return Ok(());
            }
        };
        let versions = self.unless_skipped(client.list(&format!("{path}/versions?deleted=true")), &name)?;
        for version in versions.iter().flatten().filter_map(|version| i32::try_from(version.as_i64()?).ok()) {
            let key = (subject.to_owned(), version);
            if self.rows.contains_key(&key) {
                continue;
            }
            let name = format!("version {version} of {name}");
            match self.unless_skipped(client.get(&format!("{path}/versions/{version}?deleted=true")), &name)? {
                Some(Value::Object(mut row)) if row.contains_key("schema") => {
                    row.entry("subject").or_insert_with(|| subject.into());
                    row.entry("version").or_insert_with(|| version.into());
                    self.add(key, &row.into(), progress)?;
                }
                Some(_) => self.skipped.push(format!("{name}: the answer has no schema")),
                None => {}
            }
        }
        Ok(())
    }

    /// Only fails if other requests would, too.
    fn unless_skipped<T>(&mut self, answer: Result<T, Failure>, name: &str) -> Result<Option<T>, String> {
        match answer {
            Ok(answer) => return Ok(Some(answer)),
            Err(Failure::Unavailable(cause)) => return Err(cause),
            Err(Failure::Status(status)) => self.skipped.push(format!("{name}: {status}")),
            Err(Failure::TooLarge(problem)) => self.skipped.push(format!("{name}: {problem}")),
        }
        Ok(None)
    }

    fn add(&mut self, key: (String, i32), json: &Value, progress: &AtomicUsize) -> Result<(), String> {
        let row = json.to_string();
        let length = row.len() as u64 + 4;
        if self.rows.insert(key, row).is_none() {
            self.size += length;
        }
        progress.store(self.len(), Ordering::Relaxed);
        if self.size > SavedRegistry::MAX_SIZE {
            return Err(format!("the schemas exceed {} MiB, the limit for a file", SavedRegistry::MAX_SIZE >> 20));
        }
        Ok(())
    }
}

/// Lists all subjects. Without a prefix, this call covers all contexts.
fn subjects(client: &Client) -> Result<BTreeSet<String>, String> {
    let (mut subjects, mut offset) = (BTreeSet::new(), 0);
    while subjects.len() <= MAX_SUBJECTS {
        let page = client.list(&format!("/subjects?deleted=true&offset={offset}"));
        let (page, known) = (page.map_err(|failure| client.cause(failure))?, subjects.len());
        for name in &page {
            subjects.insert(name.as_str().ok_or_else(|| client.not_a_registry("subjects aren't names"))?.to_owned());
        }
        if subjects.len() == known {
            return Ok(subjects);
        }
        offset += page.len();
    }
    Err(format!("the registry has more than {MAX_SUBJECTS} subjects"))
}
