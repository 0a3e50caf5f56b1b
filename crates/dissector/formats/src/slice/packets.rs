//! Slices of captured packets. They keep all that TCP did, and so every copy of a secret has to be overwritten.

mod choice;
mod fragments;
mod masks;
mod patches;

use std::io;
use std::ops::Range;

use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;
use kafkascope_index::packets::{PacketCursor, PacketEntry};
use kafkascope_index::{IndexError, Step};
use kafkascope_traffic::capture::{LocalClient, Names};
use kafkascope_traffic::pcapng::{CapturedPackets, PacketBuilder, WrittenPacket};
use kafkascope_traffic::topic_sources::Pairs;

use self::choice::Chosen;
pub use self::choice::{KafkaTraffic, PacketChoice};
use self::masks::Masker;
use super::select::named_topics;
use super::{Attempt, Inventory, Level, Omissions, Slicer, Target, Written, refusal};

/// Packets that are chosen at once, and between two reports of progress.
const CHUNK: u64 = 1024;

/// What a slice of captured packets has.
#[derive(Debug)]
pub struct SavedPackets {
    pub packets: u64,
    pub omissions: Omissions,
    counts: Counts,
    level: Level,
}

#[derive(Debug, Default)]
struct Counts {
    written: u64,
    /// Packets that have nothing to do with Kafka. They are only counted if the user has chosen all.
    foreign: u64,
    /// Connections whose messages were decrypted for the index, but not in the file.
    encrypted: u64,
    mixes_link_types: bool,
}

impl SavedPackets {
    /// Whether reading the file takes the key log with which it was read.
    pub fn needs_keys(&self) -> bool {
        self.counts.encrypted > 0
    }

    /// Whether the packets have several link types, so that programs with libpcap can't read all of them.
    pub fn mixes_link_types(&self) -> bool {
        self.counts.mixes_link_types
    }

    /// Says what was saved. `place` follows the number of packets.
    pub fn describe(&self, place: &str) -> String {
        let Counts { foreign, encrypted, .. } = self.counts;
        let mut parts = vec![format!("saved {}{place}", counted(self.packets, "packet", "packets"))];
        if encrypted > 0 {
            parts.push(format!("{} the key log", counted(encrypted, "TLS connection needs", "TLS connections need")));
        }
        parts.push(match self.level {
            Level::None | Level::Secrets => self.omissions.withheld.describe(self.level),
            Level::Records | Level::All => "withheld: everything after the TCP headers".to_owned(),
        });
        let foreign = (foreign > 0).then(|| counted(foreign, "packet of other traffic", "packets of other traffic"));
        let left_out: Vec<&str> =
            foreign.as_deref().into_iter().chain(self.omissions.left_out.iter().copied()).collect();
        if !left_out.is_empty() {
            parts.push(format!("left out: {}", left_out.join(", ")));
        }
        if self.mixes_link_types() {
            parts.push("warning: tcpdump can't read all of this file, because it mixes link types".to_owned());
        }
        parts.join("; ")
    }
}

impl<'p> Slicer<'_, 'p> {
    /// Writes the packets that the index has now.
    ///
    /// # Errors
    /// As [`Slicer::write_messages`], and if no packet is chosen.
    pub fn write_packets(&self, choice: &PacketChoice<'_>, target: Target<'_>) -> io::Result<SavedPackets> {
        // In this order, the chosen packets reach at least to that time.
        let open = self.index.status().open_requests;
        let chosen = Chosen::new(self.index, choice)?;
        let topics = self.topics_of(&chosen)?;
        let clients = self.local_clients(self.messages_of(&chosen))?;
        let end = if chosen.has_period() { Vec::new() } else { self.end_block(self.messages_of(&chosen), &open) };
        let mut counts = Counts::default();
        let mut omissions = self.write_verified(target, &mut |attempt| {
            counts = Counts::default();
            self.copy(&chosen, &topics, &clients, &end, attempt, &mut counts)
        })?;
        if self.level == Level::None {
            omissions.left_out = self.index.extras().without_packet_comments().names();
        }
        if self.level <= Level::Secrets {
            counts.encrypted =
                chosen.streams.connections.iter().filter(|id| self.index.is_decrypted(**id)).count() as u64;
        }
        Ok(SavedPackets { packets: counts.written, omissions, counts, level: self.level })
    }

    /// The names of topics that the chosen packets may not have themselves.
    fn topics_of(&self, chosen: &Chosen<'_>) -> io::Result<Pairs> {
        let wanted = match self.level {
            Level::Records | Level::All => Vec::new(),
            _ if chosen.is_all() => self.index.given_topics(),
            _ => self.index.topics().changed_since(0),
        };
        named_topics(self.index, wanted, self.messages_of(chosen))
    }

    /// The numbers of the messages on the chosen connections.
    fn messages_of(&self, chosen: &Chosen<'_>) -> impl Iterator<Item = u64> {
        let last = self.index.len();
        let entries = self.index.entries(0, Step::Forward).take_while(move |entry| entry.index <= last);
        entries.filter(|entry| chosen.streams.connections.contains(&entry.connection)).map(|entry| entry.index)
    }

    fn copy(
        &self,
        chosen: &Chosen<'_>,
        topics: &Pairs,
        clients: &[LocalClient],
        end: &[u8],
        attempt: &mut Attempt<'_, '_, 'p>,
        counts: &mut Counts,
    ) -> io::Result<Written> {
        let mut file = self.start_file(topics, attempt);
        file.add_before_packets(attempt.client_blocks(clients));
        let header_length = attempt.draft.blocks.len() as u64;
        let mut cursor = PacketCursor::new(self.index);
        let mut masker = Masker::new(self, chosen);
        let has_comments = self.index.has_packet_comments();
        let mut bytes = Vec::new();
        let mut saved = SavedNumbers::default();
        for first in (chosen.first..=chosen.last).step_by(CHUNK as usize) {
            let numbers = first..(first + CHUNK).min(chosen.last + 1);
            for packet in chosen.packets(self.index, &mut cursor, numbers, &mut counts.foreign)? {
                read(&mut cursor, &packet, &mut bytes)?;
                if self.level > Level::None {
                    masker.mask(&packet, &mut bytes, attempt)?;
                }
                let comments = if has_comments { cursor.comments(&packet) } else { Ok(Vec::new()) };
                let mut comments = comments.map_err(|error| unreadable(&packet, &error))?;
                comments.retain(|comment| attempt.may_keep(comment));
                let (time, original_length) = (packet.time(), packet.original_length());
                let written = WrittenPacket { time, data: &bytes, original_length, comments: &comments };
                let blocks = &mut attempt.draft.blocks;
                file.packet(blocks, packet.place(), packet.link(), packet.direction(), &written);
                saved.push(packet.number());
                attempt.draft.write_some()?;
                counts.written += 1;
            }
            self.report(first, chosen.last)?;
        }
        if counts.written == 0 {
            let reason = if chosen.is_all() { "no packet belongs to Kafka" } else { "no connection matches" };
            return Err(refusal(reason));
        }
        counts.mixes_link_types = file.mixes_link_types();
        file.finish(&mut attempt.draft.blocks, self.index.status().drops);
        attempt.draft.blocks.extend(end);
        attempt.draft.write_all()?;
        Ok(Written { header_length, inventory: self.inventory(&saved) })
    }

    /// The messages that start in the saved packets.
    fn inventory(&self, saved: &SavedNumbers) -> Inventory {
        let mut inventory = Inventory::default();
        if self.level == Level::None {
            return inventory;
        }
        let mut cursor = PacketCursor::new(self.index);
        for number in self.index.forgotten().messages + 1..=self.index.len() {
            let Some((entry, first)) = cursor.start_of(number) else { continue };
            // The file is read without keys, but whoever has them still finds these.
            let is_encrypted = self.level == Level::Secrets && first.tls_record > 0;
            if saved.contains(first.packet) && !is_encrypted {
                inventory.add(&entry, first.time);
            }
        }
        inventory
    }

    fn start_file(&self, topics: &Pairs, attempt: &mut Attempt<'_, '_, 'p>) -> CapturedPackets {
        let origin = match self.level {
            _ if self.index.has_only_generated_packets() => Some(PacketBuilder::COMMENT),
            Level::None => None,
            Level::Secrets => {
                Some("Captured packets. Secrets, and payload outside of Kafka messages, were overwritten.")
            }
            Level::Records | Level::All => {
                Some("Captured packets. What followed their TCP headers was cut off or overwritten.")
            }
        };
        let comments: Vec<String> =
            origin.map(str::to_owned).into_iter().chain(self.mark()).chain(attempt.topic_comments(topics)).collect();
        let names = if self.level == Level::None { self.index.names() } else { Names::default() };
        CapturedPackets::new(&mut attempt.draft.blocks, &comments, names)
    }
}

/// The numbers of the saved packets, in ascending ranges.
#[derive(Default)]
struct SavedNumbers(Vec<Range<u64>>);

impl SavedNumbers {
    fn push(&mut self, number: u64) {
        match self.0.last_mut() {
            Some(last) if last.end == number => last.end += 1,
            _ => self.0.push(number..number + 1),
        }
    }

    fn contains(&self, number: u64) -> bool {
        let earlier = self.0.partition_point(|range| range.end <= number);
        self.0.get(earlier).is_some_and(|range| range.contains(&number))
    }
}

fn read(cursor: &mut PacketCursor<'_, '_>, packet: &PacketEntry, bytes: &mut Vec<u8>) -> io::Result<()> {
    cursor.read(packet, bytes).map_err(|error| unreadable(packet, &error))
}

fn unreadable(packet: &PacketEntry, error: &IndexError) -> io::Error {
    io::Error::other(format!("packet {}: {}", packet.number(), sanitize(&error.to_string())))
}
