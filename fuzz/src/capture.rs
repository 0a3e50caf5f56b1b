//! Reads the input as a capture file and prints all messages in every format.

use std::io::{self, Cursor};

use kafkascope_formats::list::{ListOptions, ListWriter};
use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_formats::tree_text::heading;
use kafkascope_live::OwnLogin;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::summary::Summarizer;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::capture::{CaptureReader, Captures, PipeFilter, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream::OpenHellos;

use super::frame::{Way, check};
use super::{check_json, check_text};

/// The input is the capture file.
pub fn run(data: &[u8]) {
    let mut masked = OwnLogin::new(b"\0a\0b").apply(Box::new(Cursor::new(data.to_vec())));
    assert_eq!(io::copy(&mut masked, &mut io::sink()).ok(), Some(data.len() as u64));
    let mut reader = match CaptureReader::new(data) {
        Ok(reader) => reader,
        Err(error) => return check_text(&error.to_string()),
    };
    let catalog = super::catalog();
    let sink = Printer {
        catalog,
        writer: NdjsonWriter::new(super::decoding(catalog)),
        list: ListWriter::new(catalog, ListOptions { width: Some(60), ..ListOptions::default() }),
        summarizer: Summarizer::new(catalog),
        messages: 0,
    };
    let mut session = MessageReader::new(catalog, Options::default(), sink);
    session.watch();
    // Without any secret, connections whose handshake wasn't captured would be rejected immediately.
    session.learn(format!("CLIENT_TRAFFIC_SECRET_0 {} {}", "00".repeat(32), "5a".repeat(48)).as_bytes());
    let (mut packets, mut errors) = (0, 0);
    let (mut last_number, mut hellos) = (0, OpenHellos::default());
    loop {
        match reader.next() {
            Ok(Some(packet)) => {
                packets += 1;
                assert!(packet.number > last_number);
                last_number = packet.number;
                session.packet(&packet);
                assert!(hellos.packet(&packet).is_none_or(|line| hellos.lines().contains(&line)));
            }
            Ok(None) => break,
            Err(error) => {
                check_text(&error.to_string());
                errors += 1;
                assert!(errors <= 22, "too many errors reported");
            }
        }
        assert!(reader.offset() <= data.len() as u64);
    }
    session.finish();
    session.transports(|_, transport| assert!(transport.opened.packet <= last_number));
    assert_eq!(session.packets().packets, packets);
    let messages = session.counters().messages;
    assert_eq!(session.sink().messages, messages);
    merge_with_itself(data, packets);
}

fn merge_with_itself(data: &[u8], packets: u64) {
    let mut captures = Captures::new();
    // A banner may start like a compressed file.
    if (0..2).any(|_| captures.add_stream("-", Cursor::new(data.to_vec()), Reread::No).is_err()) {
        return;
    }
    assert!(captures.overlap().is_none_or(|overlap| overlap.skew == 0));
    let mut merged = 0;
    while let Some(packet) = captures.next().transpose() {
        merged += u64::from(packet.is_ok());
    }
    assert_eq!(merged, 2 * packets);
}

struct Printer<'p> {
    catalog: &'p Catalog,
    writer: NdjsonWriter<'p>,
    list: ListWriter<'p>,
    summarizer: Summarizer<'p>,
    messages: u64,
}

impl<'p> MessageSink<'p> for Printer<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        self.messages += 1;
        assert_eq!(message.index, self.messages);
        let captured: u64 = message.chunks.iter().map(|chunk| chunk.end - chunk.start).sum();
        assert_eq!(message.size(), captured + message.missing);
        assert!(message.size() >= message.frame.len() as u64 + message.missing);
        assert!(
            message.request.is_none_or(|exchange| exchange.request < message.index),
            "response without an earlier request"
        );
        let mut line = Vec::new();
        self.writer.message(&mut line, message);
        check_json(&line);
        // Nothing may be left from earlier messages.
        let mut decoded = Vec::new();
        NdjsonWriter::new(super::decoding(self.catalog)).message(&mut decoded, message);
        assert!(line == decoded, "message {} differs from earlier ones", message.index);
        assert_eq!(self.summarizer.summarize(message), Summarizer::new(self.catalog).summarize(message));
        let mut text = String::new();
        heading(&mut text, message, &Zone::utc());
        check_text(&text);
        line.clear();
        self.list.message(&mut line, message);
        check_text(std::str::from_utf8(&line).expect("a line is UTF-8"));
        check(self.catalog, &Way::Message(message.layout), message.frame);
    }

    fn comment(&mut self, _: u64, text: &str) {
        let mut line = Vec::new();
        self.list.comment(&mut line, text);
        check_text(std::str::from_utf8(&line).expect("a line is UTF-8"));
    }
}

/// A DNS message gives a name that is safe to print, or nothing.
pub fn dns(data: &[u8]) {
    use kafkascope_traffic::capture::NoticeKind;
    if let Some(NoticeKind::Lookup { name, .. }) = NoticeKind::of_dns([[10, 0, 0, 1].into(); 2], data) {
        assert!(name.len() <= 255 && name.bytes().all(|byte| byte.is_ascii_graphic()), "{name:?}");
    }
}
