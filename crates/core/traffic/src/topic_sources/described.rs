//! The output of `kafka-topics --describe`. Since Kafka 2.8, the first line of each topic starts like this:
//!
//! ```text
//! Topic: orders    TopicId: eVWXgplBQ_iI3BpGLp2BJg    PartitionCount: 10
//! ```
//!
//! People save it with prompts, warnings and colors, in UTF-16, or copy it from a terminal. So only these four words are
//! looked for. They are ASCII, so invalid text around them does no harm.

use std::io::{BufRead, BufReader, Read};

use kafkascope_base::saved_text::StreamDecoder;
use kafkascope_protocol::dissect::{MAX_TOPICS, topic_name, uuid_of, uuid_text};

use super::{Pairs, SourceError};

/// Longer than any name.
const MAX_WORD: usize = 256;
/// A file that has no topic in this many bytes is something else.
const MAX_OTHER: usize = 16 << 20;

/// Reads the topics. Stops at one more than the limit, so that the caller can detect overflow.
pub fn described(input: impl Read) -> Result<Pairs, SourceError> {
    let (mut input, mut words, mut read) = (BufReader::new(input), Words::default(), 0);
    let mut decoder = StreamDecoder::default();
    while let bytes @ [_, ..] = input.fill_buf()?
        && words.pairs.len() <= MAX_TOPICS
        && (words.has_topics || read < MAX_OTHER)
    {
        for byte in decoder.decode(bytes).bytes() {
            words.push(byte);
        }
        let length = bytes.len();
        input.consume(length);
        read = length.saturating_add(read);
    }
    words.push(b'\n');
    match (words.pairs.is_empty(), words.has_topics) {
        (false, _) => Ok(words.pairs),
        (true, true) => Err(SourceError::NoIds),
        (true, false) => Err(SourceError::Unknown),
    }
}

/// Writes topics so that [`described`] reads them.
pub fn description(pairs: &Pairs) -> String {
    pairs.iter().map(|(id, name)| ["Topic: ", name, "\tTopicId: ", &uuid_text(*id), "\n"].concat()).collect()
}

#[derive(Debug, Default)]
struct Words {
    word: Vec<u8>,
    /// Within an escape sequence of a terminal, which ends with a letter.
    is_escaped: bool,
    expected: Expected,
    has_topics: bool,
    pairs: Pairs,
}

#[derive(Debug, Default)]
enum Expected {
    #[default]
    Topic,
    Name,
    TopicId(String),
    Id(String),
}

impl Words {
    fn push(&mut self, byte: u8) {
        match byte {
            0x1b => self.is_escaped = true,
            _ if self.is_escaped => self.is_escaped = !byte.is_ascii_alphabetic(),
            // Labels had no space after them before Kafka 2.4.
            b':' => {
                self.word.push(byte);
                self.end_word();
            }
            _ if byte.is_ascii_graphic() => {
                if self.word.len() < MAX_WORD {
                    self.word.push(byte);
                }
            }
            _ if self.word.is_empty() => {}
            _ => self.end_word(),
        }
    }

    fn end_word(&mut self) {
        self.expected = match (std::mem::take(&mut self.expected), self.word.as_slice()) {
            (_, word) if word.ends_with(b"Topic:") => Expected::Name,
            (Expected::Name, word) => topic_name(word).map_or(Expected::Topic, |name| Expected::TopicId(name.into())),
            (Expected::TopicId(name), b"TopicId:") => Expected::Id(name),
            (Expected::TopicId(_), b"Partition:" | b"PartitionCount:") => {
                self.has_topics = true;
                Expected::Topic
            }
            (Expected::Id(name), word) => {
                self.has_topics = true;
                self.pairs.extend(uuid_of(word).filter(|id| *id != [0; 16]).map(|id| (id, name.into())));
                Expected::Topic
            }
            _ => Expected::Topic,
        };
        self.word.clear();
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::dissect::uuid_text;

    use super::*;

    /// As `TopicCommand` of Kafka 4.4 prints it.
    const SAVED: &str = "Topic: orders\tTopicId: eVWXgplBQ_iI3BpGLp2BJg\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: \n\
        \tTopic: orders\tPartition: 0\tLeader: 3\tReplicas: 3\tIsr: 3\tElr: \tLastKnownElr: \n\
        Topic: a.b_C-1\tTopicId: -JJSkb7ITgeJTcDfERLgtg\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: x=1\n";
    const NAMES: &str = "eVWXgplBQ_iI3BpGLp2BJg=orders -JJSkb7ITgeJTcDfERLgtg=a.b_C-1";

    fn read(bytes: &[u8]) -> String {
        let texts =
            |pairs: Pairs| pairs.iter().map(|(id, name)| format!("{}={name}", uuid_text(*id))).collect::<Vec<_>>();
        described(bytes).map_or_else(|error| format!("{error:?}"), |pairs| texts(pairs).join(" "))
    }

    #[test]
    fn reads_the_output_as_people_save_it() {
        let texts = [
            SAVED.to_owned(),
            format!("\u{feff}{}", SAVED.replace('\n', "\r\n")),
            SAVED.replace('\t', "    "),
            SAVED.replace(' ', "\u{a0}"),
            SAVED.replace("Topic:", "\x1b[01;31m\x1b[KTopic\x1b[m\x1b[K:"),
            SAVED.lines().map(|line| format!("kafka-1  | 2026-12-26T10:00:00Z {line}")).collect::<Vec<_>>().join("\n"),
            format!("$ kafka-topics.sh --describe\n[2026-12-26 10:00:00,123] WARN Topic: gone\n{SAVED}$ "),
        ];
        for text in texts {
            assert_eq!(read(text.as_bytes()), NAMES, "{text}");
            for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
                let wide: Vec<u8> = [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(bytes).collect();
                assert_eq!(read(&wide), NAMES, "{text}");
            }
        }
    }

    #[test]
    fn says_why_there_are_no_names() {
        assert_eq!(read(b"Topic: orders\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: \n"), "NoIds");
        assert_eq!(read(b"Topic:orders\tPartitionCount:1\tReplicationFactor:1\tConfigs:\n"), "NoIds");
        assert_eq!(read(b"orders\npayments\n"), "Unknown");
        assert_eq!(read(b""), "Unknown");
    }

    #[test]
    fn a_file_that_lacks_a_part_has_no_wrong_names() {
        for end in 0..SAVED.len() {
            for part in [&SAVED[..end], &SAVED[end..]] {
                let found = read(part.as_bytes());
                assert!(!found.contains('=') || found.split(' ').all(|pair| NAMES.contains(pair)), "{part}");
            }
        }
    }

    #[test]
    fn random_bytes_give_only_legal_names() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let mut bytes = SAVED.as_bytes().to_vec();
            for _ in 0..3 {
                let at = random.usize(..bytes.len());
                bytes[at] = random.u8(..);
            }
            assert!(described(&*bytes).iter().flatten().all(|(_, name)| topic_name(name.as_bytes()).is_some()));
        }
    }
}
