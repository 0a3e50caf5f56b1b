//! Downloads all schemas of a registry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use kafkascope_base::text::display_text;
use kafkascope_config::registry::subject_path;
use kafkascope_protocol::record_schemas::registry::Row;
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;
use serde_json::Value;

use super::http::{Client, Failure};

/// Limit for a server whose list of subjects doesn't end.
const MAX_SUBJECTS: usize = 1_000_000;
/// Apicurio's default for the length of the list of subjects. Before 3.2, there is no way to get the rest.
const SUBJECTS_CUT: usize = 1000;
/// Apicurio lists at most this many versions of a subject.
const VERSIONS_CUT: usize = 500;
/// Limit for the versions of a subject after those.
const MAX_UNLISTED_VERSIONS: i32 = 100_000;
/// Limits for probing ids to find unlisted schemas. Probing above the highest known id stops at a gap of `MAX_GAP`.
const MAX_PROBES_ABOVE: u64 = 10_000;
const MAX_GAP: u64 = 10;
const PROBES_BELOW: usize = 100;

/// A subject and one of its versions.
type Key = (String, i32);

/// The schemas of a registry.
#[derive(Debug, Default)]
pub(crate) struct Download {
    /// JSON by subject and version.
    rows: BTreeMap<Key, String>,
    ids: BTreeSet<u64>,
    /// Of the whole file, in bytes.
    size: u64,
    /// What the server lists but doesn't return, and why.
    pub skipped: Vec<String>,
    /// Why the server has, or may have, more than it lists.
    pub unlisted: Option<String>,
}

impl Download {
    /// Downloads all versions in all contexts, including soft-deleted ones. `progress` counts them.
    ///
    /// Only Confluent's registry from 8.0 on marks deleted versions, so they are found by a second list without them.
    pub(crate) fn run(client: &Client, progress: &AtomicUsize) -> Result<Self, String> {
        let mut download = Self::default();
        // Servers without contexts take the wildcard literally, and find nothing.
        let prefixes: &[&str] = if client.url.has_context() { &[""] } else { &["&subjectPrefix=%3A%2A%3A", ""] };
        for prefix in prefixes {
            // After a failure, the next prefix would only find the default context.
            let Some(all) = download.pages(client, &format!("deleted=true{prefix}"), progress)? else { break };
            if all.is_empty() {
                continue;
            }
            let Some(live) = download.pages(client, &format!("deleted=false{prefix}"), progress)? else { break };
            for key in all.difference(&live) {
                download.mark_deleted(key);
            }
            return Ok(download);
        }
        let Subjects { names, has_pages } = subjects(client)?;
        for subject in &names {
            download.subject(client, subject, progress)?;
        }
        let count = names.len();
        let unlisted = match download.unlisted_subject(client, &names) {
            Ok(subject) => subject.map(|subject| format!("but also has {}", display_text(subject.as_bytes()))),
            Err(Failure::Unavailable(cause)) => return Err(cause),
            Err(Failure::Status(status)) if !has_pages => Some(format!("and others can't be ruled out: {status}")),
            Err(_) => None,
        };
        let unlisted = unlisted.map(|reason| format!("the registry lists {count} subjects, {reason}"));
        let is_suspect = !has_pages && count > 0 && count % SUBJECTS_CUT == 0;
        let suspicion = is_suspect.then(|| format!("the registry lists exactly {count} subjects, and may have more"));
        download.unlisted = unlisted.or(suspicion);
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

    /// Reads the pages of `/schemas`. Returns the versions in them, unless they are incomplete.
    fn pages(&mut self, client: &Client, query: &str, progress: &AtomicUsize) -> Result<Option<BTreeSet<Key>>, String> {
        let mut listed = BTreeSet::new();
        let mut offset = 0;
        loop {
            // Servers shorten pages silently, so only an empty one is the last.
            let page = match client.get(&format!("/schemas?{query}&offset={offset}&limit=1000")) {
                Ok(Value::Array(page)) if page.is_empty() => return Ok(Some(listed)),
                Ok(Value::Array(page)) => page,
                Err(Failure::Unavailable(cause)) => return Err(cause),
                _ => return Ok(None),
            };
            let known = listed.len();
            for json in &page {
                let Some(Row { subject: Some(subject), version: Some(version), .. }) = Row::from_json(json) else {
                    return Ok(None);
                };
                listed.insert((subject.clone(), version));
                self.add((subject, version), json, progress)?;
            }
            // The server ignores `offset`.
            if listed.len() == known {
                return Ok(None);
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
        let Some(listed) = self.unless_skipped(client.list(&format!("{path}/versions?deleted=true")), &name)? else {
            return Ok(());
        };
        let versions: BTreeSet<i32> = listed.iter().filter_map(version_number).collect();
        if listed.iter().any(|version| version_number(version).is_none()) {
            self.skipped.push(format!("{name}: some of its versions aren't numbers"));
        }
        let last = versions.last().copied().unwrap_or(0);
        let mut latest = last;
        if versions.len() >= VERSIONS_CUT {
            let answer = client.get(&format!("{path}/versions/latest?deleted=true"));
            let answer = self.unless_skipped(answer, &format!("the latest version of {name}"))?;
            latest = answer.and_then(|row| version_number(row.get("version")?)).unwrap_or(last);
        }
        if latest.saturating_sub(last) > MAX_UNLISTED_VERSIONS {
            self.skipped.push(format!("{name}: versions after {last}, which the registry doesn't list"));
            latest = last;
        }
        for version in versions.into_iter().chain((last..=latest).skip(1)) {
            let key = (subject.to_owned(), version);
            if self.rows.contains_key(&key) {
                continue;
            }
            let answer = client.get(&format!("{path}/versions/{version}?deleted=true"));
            // Numbers of versions that were deleted aren't used again.
            if version > last && matches!(&answer, Err(Failure::Status(status)) if status.code == 404) {
                continue;
            }
            let name = format!("version {version} of {name}");
            match self.unless_skipped(answer, &name)? {
                Some(Value::Object(mut row)) if row.contains_key("schema") => {
                    row.entry("subject").or_insert_with(|| subject.into());
                    row.entry("version").or_insert_with(|| version.into());
                    self.add(key, &row.into(), progress)?;
                }
                Some(_) => self.skipped.push(format!("{name}: the answer has no schema")),
                None => {}
            }
        }
        self.mark_deleted_versions(client, subject, &path)
    }

    /// Marks the versions of a subject that the server only lists if it is asked for deleted ones.
    fn mark_deleted_versions(&mut self, client: &Client, subject: &str, path: &str) -> Result<(), String> {
        let answer = match client.list(&format!("{path}/versions")) {
            Err(Failure::Status(status)) if status.is_missing() => Ok(Vec::new()),
            answer => answer,
        };
        let name = format!("the deletions of {}", display_text(subject.as_bytes()));
        let Some(listed) = self.unless_skipped(answer, &name)? else { return Ok(()) };
        let live: BTreeSet<i32> = listed.iter().filter_map(version_number).collect();
        // A list that may be cut says nothing about later versions.
        let last = match live.last() {
            Some(last) if live.len() >= VERSIONS_CUT => *last,
            _ => i32::MAX,
        };
        let saved = self.rows.range((subject.to_owned(), i32::MIN)..=(subject.to_owned(), last)).map(|(key, _)| key);
        let deleted: Vec<Key> = saved.filter(|(_, version)| !live.contains(version)).cloned().collect();
        for key in &deleted {
            self.mark_deleted(key);
        }
        Ok(())
    }

    fn mark_deleted(&mut self, key: &Key) {
        let Some(text) = self.rows.get_mut(key) else { return };
        if let Ok(Value::Object(mut row)) = serde_json::from_str(text) {
            row.insert("deleted".to_owned(), true.into());
            *text = Value::Object(row).to_string();
        }
    }

    /// Looks for a subject that isn't listed, by asking for ids that weren't downloaded.
    ///
    /// The length of a list doesn't show whether it was cut: Apicurio removes artifacts of other types afterwards, and
    /// lists only one group.
    fn unlisted_subject(&self, client: &Client, listed: &BTreeSet<String>) -> Result<Option<String>, Failure> {
        let get = |path: String| match client.get(&path) {
            Err(Failure::Status(status)) if status.is_missing() || status.is_unknown_call() => Ok(Value::Null),
            answer => answer,
        };
        let highest = self.ids.last().copied().unwrap_or(0);
        let mut last_found = highest;
        let above = (1..=MAX_PROBES_ABOVE).map(|step| highest.saturating_add(step));
        for id in above.chain((1..highest).rev().filter(|id| !self.ids.contains(id)).take(PROBES_BELOW)) {
            if id.saturating_sub(last_found) > MAX_GAP {
                continue;
            }
            let uses = get(format!("/schemas/ids/{id}/versions"))?;
            let mut subjects = uses.as_array().into_iter().flatten().filter_map(|row| row.get("subject")?.as_str());
            let Some(subject) = subjects.find(|subject| !listed.contains(*subject)) else { continue };
            if Row::from_json(&get(format!("/schemas/ids/{id}"))?).is_some_and(|row| row.into_schema().is_ok()) {
                return Ok(Some(subject.to_owned()));
            }
            last_found = last_found.max(id);
        }
        Ok(None)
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

    fn add(&mut self, key: Key, json: &Value, progress: &AtomicUsize) -> Result<(), String> {
        let row = json.to_string();
        let length = row.len() as u64 + 4;
        self.ids.extend(json.get("id").and_then(Value::as_u64));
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

fn version_number(json: &Value) -> Option<i32> {
    json.as_i64()?.try_into().ok()
}

/// The subjects that a server lists.
struct Subjects {
    names: BTreeSet<String>,
    /// The server honours `offset`.
    has_pages: bool,
}

/// Lists all subjects. Without a prefix, this call covers all contexts.
fn subjects(client: &Client) -> Result<Subjects, String> {
    let (mut names, mut offset, mut previous) = (BTreeSet::new(), 0, 0);
    while names.len() <= MAX_SUBJECTS {
        // Apicurio removes artifacts of other types from each page, so an empty page needn't be its last. It accepts
        // any limit, though. Confluent shortens pages instead.
        let page = client.list(&format!("/subjects?deleted=true&offset={offset}&limit={MAX_SUBJECTS}"));
        let (page, known) = (page.map_err(|failure| client.cause(failure))?, names.len());
        for name in &page {
            names.insert(name.as_str().ok_or_else(|| client.not_a_registry("subjects aren't names"))?.to_owned());
        }
        if names.len() == known {
            return Ok(Subjects { names, has_pages: page.len() < previous });
        }
        offset += page.len();
        previous = page.len();
    }
    Err(format!("the registry has more than {MAX_SUBJECTS} subjects"))
}
