//! A broker's log folder. Each partition has a folder `TOPIC-N`, whose file `partition.metadata` has the topic's id.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use foldhash::HashSet;
use kafkascope_protocol::dissect::{MAX_TOPICS, TopicId, topic_name, uuid_of};

use super::{Pairs, SourceError};

/// Reads a log folder, a folder with several of them, or the folder of a partition.
pub(super) fn read(path: &Path) -> Result<Pairs, SourceError> {
    let mut found = Found::default();
    // The name of `.` is that of a partition too.
    found.search(&path.canonicalize()?, 2)?;
    let Found { mut existing, mut deleted, .. } = found;
    existing.append(&mut deleted);
    if existing.is_empty() { Err(SourceError::NoPartitions) } else { Ok(existing) }
}

#[derive(Debug, Default)]
struct Found {
    existing: Pairs,
    deleted: Pairs,
    ids: HashSet<TopicId>,
}

impl Found {
    fn search(&mut self, folder: &Path, depth: u8) -> Result<(), SourceError> {
        let file = folder.join("partition.metadata");
        match topic_id(&file) {
            Ok(id) => {
                let topic = folder.file_name().and_then(|name| topic_of(name.to_str()?));
                if let Some((id, (name, exists))) = id.zip(topic)
                    && self.ids.len() <= MAX_TOPICS
                    && self.ids.insert(id)
                {
                    if exists { &mut self.existing } else { &mut self.deleted }.push((id, name.into()));
                }
                return Ok(());
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(SourceError::InFolder(file, error)),
        }
        if depth == 0 {
            return Ok(());
        }
        let entries = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut folders: Vec<_> = entries.map_err(|error| SourceError::InFolder(folder.to_owned(), error))?;
        // Only root may look into what a file system has recovered.
        folders.retain(|inner| inner.is_dir() && !inner.ends_with("lost+found"));
        folders.sort_unstable();
        folders.iter().try_for_each(|inner| self.search(inner, depth - 1))
    }
}

/// `None` if the file has no id, as after a crash.
fn topic_id(file: &Path) -> io::Result<Option<TopicId>> {
    let mut text = Vec::new();
    // Opening a pipe would wait for a writer.
    if fs::metadata(file)?.is_file() {
        File::open(file)?.take(1024).read_to_end(&mut text)?;
    }
    let mut ids = text.split(|byte| *byte == b'\n').filter_map(|line| line.strip_prefix(b"topic_id:"));
    Ok(ids.next().and_then(|id| uuid_of(id.trim_ascii())))
}

/// The topic of a partition's folder, and whether it still exists as far as the broker knows.
fn topic_of(folder: &str) -> Option<(&str, bool)> {
    /// Kafka shortens the topic in the name of a deleted partition to this length of the whole.
    const MAX_FOLDER: usize = 255;
    let (partition, exists) = match folder.rsplit_once('-')? {
        (_, "delete" | "stray") if folder.len() >= MAX_FOLDER => return None,
        // These have a random suffix: `orders-0.3f9c…-delete`.
        (rest, state @ ("delete" | "stray" | "future")) => (rest.rsplit_once('.')?.0, state == "future"),
        _ => (folder, true),
    };
    let (topic, number) = partition.rsplit_once('-')?;
    number.parse::<u32>().ok().and(topic_name(topic.as_bytes())).map(|topic| (topic, exists))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_folders_of_partitions() {
        let root = tempfile::tempdir().unwrap();
        let random = "0123456789abcdef0123456789abcdef";
        let folders = [
            (format!("a/ledger-7-0.{random}-delete"), "cJJSkb7ITgeJTcDfERLgtg"),
            ("a/ledger-7-0".to_owned(), "eVWXgplBQ_iI3BpGLp2BJg"),
            ("a/ledger-7-1".to_owned(), "eVWXgplBQ_iI3BpGLp2BJg"),
            (format!("b/quotes.v2-3.{random}-future"), "rlYvnhdqTr24dKt1wujZQg"),
            ("b/crashed-0".to_owned(), ""),
            (format!("b/{}-0.{random}-delete", "x".repeat(213)), "AlYvnhdqTr24dKt1wujZQg"),
        ];
        for (folder, id) in folders {
            fs::create_dir_all(root.path().join(&folder)).unwrap();
            fs::write(root.path().join(folder).join("partition.metadata"), format!("version: 0\ntopic_id: {id}"))
                .unwrap();
        }
        let names = |path: &str| {
            let pairs = read(&root.path().join(path)).unwrap();
            pairs.iter().map(|(id, name)| format!("{name}:{:02x}", id[0])).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(names(""), "ledger-7:79 quotes.v2:ae ledger-7:70");
        assert_eq!(names("b"), "quotes.v2:ae");
        assert_eq!(names("a/ledger-7-1"), "ledger-7:79");
        std::assert_matches!(read(&root.path().join("b/crashed-0")), Err(SourceError::NoPartitions));
    }
}
