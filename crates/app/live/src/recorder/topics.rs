//! Saves the topic names that the user has given, so that each file knows them even after its topics are deleted.
//!
//! A file starts with the names so far, and later ones are appended at once. That includes names from a lookup that
//! was captured: only the decoder could tell whether the file has all of it, and the recording never waits for that.

use std::collections::HashSet;
use std::io;
use std::sync::{Arc, Mutex};

use kafkascope_protocol::dissect::{MAX_TOPICS, TopicId};
use kafkascope_traffic::pcapng;
use kafkascope_traffic::topic_sources::{self, Pairs};

use super::{Format, Writer, lock};

/// Bytes of comments in a section header; further ones follow in blocks of their own. libpcap refuses a header of more
/// than 1 MiB, and a reader keeps the headers of all files of a ring in memory.
const HEADER_LIMIT: usize = 256 << 10;

/// Adds the names of topics to a recording while another thread writes it.
#[derive(Debug, Clone)]
pub struct TopicSaver(pub(super) Arc<Mutex<Writer>>);

/// The names that each file gets.
#[derive(Debug, Default)]
pub(super) struct SavedTopics {
    ids: HashSet<TopicId>,
    /// In the order in which their names were given.
    comments: Vec<String>,
    /// The number of comments that the current file has.
    written: usize,
}

impl TopicSaver {
    /// Saves the names of the ids that have none yet, unless the recording has ended.
    pub fn save(&self, pairs: &Pairs) {
        let mut writer = lock(&self.0);
        if writer.has_ended {
            return;
        }
        writer.topics.add(pairs);
        if let Err(error) = writer.append_topics() {
            writer.unreported_failure = Some(error);
        }
    }

    /// The bytes that the names take in each file.
    pub fn size(&self) -> u64 {
        lock(&self.0).topics.comments.iter().map(|comment| comment.len() as u64).sum()
    }
}

impl SavedTopics {
    fn add(&mut self, pairs: &Pairs) {
        let mut new = Pairs::new();
        for (id, name) in pairs {
            if self.ids.len() < MAX_TOPICS && self.ids.insert(*id) {
                new.push((*id, name.clone()));
            }
        }
        self.comments.extend(topic_sources::comments(&new));
    }

    /// The comments that the current file lacks.
    pub(super) fn unwritten(&self) -> &[String] {
        self.comments.get(self.written..).unwrap_or_default()
    }

    /// The first comments, as far as a header takes them.
    fn for_header(&self) -> &[String] {
        let mut size = 0;
        let fitting = self.comments.iter().take_while(|comment| {
            size += comment.len();
            size <= HEADER_LIMIT
        });
        self.comments.get(..fitting.count()).unwrap_or_default()
    }
}

impl Writer {
    /// Starts a file with its header, and the first names in that.
    pub(super) fn write_header(&mut self, header: &[u8]) -> io::Result<()> {
        let comments = self.topics.for_header();
        let commented = match self.format {
            Format::PcapNg(order) if !comments.is_empty() => pcapng::header_with_comments(header, comments, order),
            _ => None,
        };
        let Some(commented) = commented else {
            self.topics.written = 0;
            return self.write(header, &[]);
        };
        self.topics.written = comments.len();
        self.repeated_bytes += (commented.len() - header.len()) as u64;
        self.write(&commented, &[])
    }

    /// Writes the names that the current file lacks, if it can take them now.
    pub(super) fn append_topics(&mut self) -> io::Result<()> {
        let Format::PcapNg(order) = self.format else { return Ok(()) };
        // Wireshark takes the link type of a file from the interfaces right after its header.
        let has_interface = self.preamble.len() > self.header_length;
        if self.is_sealed || !has_interface {
            return Ok(());
        }
        while let Some(comment) = self.topics.unwritten().first() {
            let block = pcapng::comment_block(comment, order);
            self.topics.written += 1;
            self.repeated_bytes += block.len() as u64;
            self.write(&block, &[])?;
        }
        Ok(())
    }
}
