//! One line of JSON per message.
#![expect(clippy::inline_always, reason = "keys are constants, which are copied without a function call")]

use std::net::SocketAddr;

use kafkascope_base::units;
use kafkascope_pipeline::{Renderer, Rows};
use kafkascope_protocol::dissect::{ClientId, DecodeOptions, Fault, FaultSummary, MessageLayout, Withheld, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_query::filter::record::produced_offset;
use kafkascope_query::history::History;
use kafkascope_query::names::{interface_name, message_interfaces};
pub(crate) use kafkascope_render::json::marks::write_cut;
use kafkascope_render::json::marks::{write_assumptions, write_gap};
pub use kafkascope_render::json::marks::{write_faults, write_unreadable};
use kafkascope_render::json::{
    JsonScratch, JsonWriter, RecordPlace, base64, close_bracket, integer, lossy_string, member, number, string,
    withheld,
};
use kafkascope_traffic::conversation::{Chunk, Message, MessageKind};
use kafkascope_traffic::stream::Tls;

use super::format::{Format, write_text};

/// One line of JSON per message.
pub static FORMAT: Format = Format {
    name: "ndjson",
    about: "One line of JSON per message, structured like Kafka's own JSON",
    write: |input, options, out| write_text(input, || NdjsonWriter::new(options.decoding), out),
    has_exchanges: false,
};

impl<'p> Renderer<'p> for NdjsonWriter<'p> {
    type Part = Vec<u8>;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Vec<u8>,
        flush: &mut dyn FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        part.push(b'{');
        write_envelope(part, self.decoding, message, &mut self.topic_ids);
        self.rest(part, message, None, flush)
    }
}

/// Writes messages as lines of JSON.
#[derive(Debug)]
pub struct NdjsonWriter<'p> {
    decoding: DecodeOptions<'p>,
    scratch: JsonScratch,
    repairer: Option<Repairer>,
    topic_ids: TopicIdReader<'p>,
}

impl<'p> NdjsonWriter<'p> {
    /// Creates a writer.
    pub fn new(decoding: DecodeOptions<'p>) -> Self {
        Self {
            decoding,
            scratch: JsonScratch::default(),
            repairer: Some(Repairer::default()),
            topic_ids: TopicIdReader::default(),
        }
    }

    /// Doesn't search for the place from which a malformed message is misread.
    pub(crate) fn without_repairs(self) -> Self {
        Self { repairer: None, ..self }
    }

    /// Appends a message as a line.
    pub fn message(&mut self, out: &mut Vec<u8>, message: &Message<'_, 'p>) -> FaultSummary {
        Renderer::message(self, message, Rows::of_match(), out, &mut |_| ())
    }

    /// Like [`Self::message`], with the offsets that the history has for produced records.
    pub(crate) fn message_with_history(
        &mut self,
        out: &mut Vec<u8>,
        message: &Message<'_, 'p>,
        history: Option<&History>,
    ) -> FaultSummary {
        out.push(b'{');
        write_envelope(out, self.decoding, message, &mut self.topic_ids);
        self.rest(out, message, history, &mut |_| ())
    }

    /// Appends the members after the envelope, and ends the line. `flush` may take the output after each partition.
    pub(crate) fn rest(
        &mut self,
        out: &mut Vec<u8>,
        message: &Message<'_, 'p>,
        history: Option<&History>,
        flush: &mut dyn FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        let decoding = self.decoding.with_topics(message.topics);
        let log_offset = |place: RecordPlace| {
            let base_offset = history?.batch(place.batch_start)?.offset?;
            Some(produced_offset(base_offset, place.batch, place.offset, place.position))
        };
        let mut writer = JsonWriter::with_scratch(decoding, out, &mut self.scratch).in_pieces(flush);
        if history.is_some() && message.side() == Side::Request {
            writer.add_log_offsets(&log_offset);
        }
        dissect(&message.layout, message.frame, &mut writer);
        writer.note_withheld_bytes(message.layout.marks);
        writer.note_precision();
        let faults = writer.finish(&mut self.scratch);
        let summary = FaultSummary::of(&faults);
        if summary.faulty
            && let Some(repairer) = &mut self.repairer
        {
            write_unreadable(out, repairer.diagnose(decoding, &message.layout, message.frame).as_ref());
        }
        write_faults(out, &faults);
        write_cut(out, message.cut());
        close_bracket(out, b'}');
        out.push(b'\n');
        summary
    }
}

/// Metadata of a message that isn't from a capture, as far as it is known.
#[derive(Debug, Clone, Copy, Default)]
pub struct PastedMessage {
    /// API key.
    pub key: Option<ApiKey>,
    /// Version on the wire.
    pub version: Option<i16>,
    /// Schema version used because the message's own version is newer than any known one.
    pub assumed_version: Option<i16>,
    /// The API was inferred from the structure of the message.
    pub inferred: bool,
}

/// Appends a message that isn't from a capture as a line.
pub fn write_pasted<'p>(
    out: &mut Vec<u8>,
    decoding: DecodeOptions<'p>,
    message: PastedMessage,
    layout: &MessageLayout<'p>,
    bytes: &[u8],
) {
    let faults = start_pasted(out, decoding, message, layout, bytes);
    write_faults(out, &faults);
    close_bracket(out, b'}');
    out.push(b'\n');
}

/// Like [`write_pasted`], but ends before the faults, and returns them.
pub fn start_pasted<'p>(
    out: &mut Vec<u8>,
    decoding: DecodeOptions<'p>,
    message: PastedMessage,
    layout: &MessageLayout<'p>,
    bytes: &[u8],
) -> Vec<Fault> {
    out.extend_from_slice(format!("{{\"type\":\"{}\",\"api\":", layout.side.as_str()).as_bytes());
    match message.key {
        Some(key) => string(out, api_name(decoding.catalog, key)),
        None => out.extend_from_slice(b"null"),
    }
    optional(out, b",\"apiKey\":", message.key.map(|key| key.0.into()));
    optional(out, b",\"apiVersion\":", message.version.map(i64::from));
    out.push(b',');
    number(out, b"\"size\":", bytes.len() as u64);
    write_assumptions(out, message.assumed_version, message.inferred);
    let mut writer = JsonWriter::new(decoding, out);
    dissect(layout, bytes, &mut writer);
    writer.note_withheld_bytes(layout.marks);
    writer.note_precision();
    writer.into_faults()
}

/// Appends the metadata of a message: the members from `index` to `_tls`, each with a comma.
pub(crate) fn write_envelope<'p>(
    out: &mut Vec<u8>,
    decoding: DecodeOptions<'_>,
    message: &Message<'_, 'p>,
    topic_ids: &mut TopicIdReader<'p>,
) {
    let catalog = decoding.catalog;
    number(out, b"\"index\":", message.index);
    out.extend_from_slice(b"\"time\":\"");
    out.extend_from_slice(&message.time.rfc3339_bytes());
    out.extend_from_slice(b"\",");
    number(out, b"\"connection\":", message.connection.0);
    endpoint(out, b"\"client\":\"", message.client);
    endpoint(out, b"\"broker\":\"", message.broker);
    for (key, end) in [(&b"\"clientName\":"[..], message.client), (b"\"brokerName\":", message.broker)] {
        if let Some(name) = message.names.host(end.ip()) {
            member(out, key, &name);
            out.push(b',');
        }
    }
    out.extend_from_slice(match message.side() {
        Side::Request => b"\"type\":\"request\",\"api\":",
        Side::Response => b"\"type\":\"response\",\"api\":",
    });
    match (message.kind, message.key()) {
        (MessageKind::SaslToken, _) => out.extend_from_slice(b"\"SaslToken\""),
        (_, Some(key)) => string(out, api_name(catalog, key)),
        (_, None) => out.extend_from_slice(b"null"),
    }
    optional(out, b",\"apiKey\":", message.key().map(|key| i64::from(key.0)));
    optional(out, b",\"apiVersion\":", message.version().map(i64::from));
    optional(out, b",\"correlationId\":", message.correlation().map(i64::from));
    write_client_id(out, message.client_id(), decoding.show_secrets);
    let mechanism = message.layout.context.mechanism;
    if !mechanism.is_empty() {
        member(out, b"\"mechanism\":", &mechanism);
        out.push(b',');
    }
    number(out, b"\"size\":", message.size());
    numbers(out, b"\"packets\":[", message.packets.iter().copied());
    let interfaces = message_interfaces(message, interface_name);
    if !interfaces.is_empty() {
        out.extend_from_slice(b"\"interfaces\":[");
        for interface in interfaces {
            string(out, &interface);
            out.push(b',');
        }
        close_bracket(out, b']');
        out.push(b',');
    }
    number(out, b"\"streamOffset\":", message.stream_offset);
    if let Some(exchange) = message.request {
        number(out, b"\"request\":", exchange.request);
        out.extend_from_slice(b"\"latencyMs\":");
        match exchange.latency() {
            Some(latency) => out.extend_from_slice(units::exact_milliseconds(latency).as_bytes()),
            None => out.extend_from_slice(b"null"),
        }
        out.push(b',');
        if exchange.is_out_of_order {
            out.extend_from_slice(b"\"outOfOrder\":true,");
        }
    }
    if let Some(time) = message.proxy_time() {
        out.extend_from_slice(b"\"proxyTimeMs\":");
        out.extend_from_slice(units::exact_milliseconds(time).as_bytes());
        out.push(b',');
    }
    if message.is_forwarded() {
        out.extend_from_slice(b"\"forwarded\":true,");
    }
    if let Some(expected) = message.expected_correlation {
        out.extend_from_slice(b"\"expectedCorrelationId\":");
        integer(out, expected);
        out.push(b',');
    }
    write_assumptions(out, message.assumed_version, message.inferred);
    if message.has_inferred_topic(topic_ids) {
        out.extend_from_slice(b"\"topicInferred\":true,");
    }
    write_gap(out, message.missing);
    if let Some(tls) = message.tls {
        write_tls(out, tls, message.chunks);
    }
}

fn write_client_id(out: &mut Vec<u8>, client_id: Option<ClientId<'_>>, show_secrets: bool) {
    out.extend_from_slice(b",\"clientId\":");
    match client_id.map(|id| id.get(show_secrets)) {
        Some(Err(Withheld(length))) => withheld(out, length as u32),
        Some(Ok(client_id)) => {
            if !lossy_string(out, client_id) {
                out.extend_from_slice(b",\"_clientIdBase64\":");
                base64(out, client_id);
            }
        }
        None => out.extend_from_slice(b"null"),
    }
    out.push(b',');
}

/// Appends the parameters of the TLS connection, and the numbers of the TLS records that the message was in.
fn write_tls(out: &mut Vec<u8>, Tls { version, suite }: Tls, chunks: &[Chunk]) {
    out.extend_from_slice(format!("\"_tls\":{{\"version\":\"{version}\",\"suite\":\"{suite}\",").as_bytes());
    numbers(out, b"\"records\":[", chunks.iter().map(|chunk| chunk.tls_record.into()));
    close_bracket(out, b'}');
    out.push(b',');
}

fn api_name(catalog: &Catalog, key: ApiKey) -> &str {
    catalog.api(key).map_or("unknown", |api| &api.name)
}

/// Appends a key that ends with a bracket, the elements of the array, and a comma.
fn numbers(out: &mut Vec<u8>, key: &[u8], elements: impl Iterator<Item = u64>) {
    out.extend_from_slice(key);
    elements.for_each(|element| number(out, b"", element));
    close_bracket(out, b']');
    out.push(b',');
}

/// Appends a key and a number or null, without a comma.
#[inline(always)]
fn optional(out: &mut Vec<u8>, key: &[u8], number: Option<i64>) {
    out.extend_from_slice(key);
    match number {
        Some(number) => integer(out, number),
        None => out.extend_from_slice(b"null"),
    }
}

fn endpoint(out: &mut Vec<u8>, key: &[u8], endpoint: SocketAddr) {
    use std::io::Write;
    out.extend_from_slice(key);
    match endpoint {
        // Formatting both addresses with `write!` would take a tenth of the time for a small message.
        SocketAddr::V4(endpoint) => {
            for (octet, separator) in endpoint.ip().octets().into_iter().zip(*b"...:") {
                integer(out, octet);
                out.push(separator);
            }
            integer(out, endpoint.port());
        }
        // Writing into a vector cannot fail.
        SocketAddr::V6(endpoint) => drop(write!(out, "{endpoint}")),
    }
    out.extend_from_slice(b"\",");
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::dissect::{FaultKind, Span};

    use kafkascope_protocol::dissect::Cut;

    use super::*;

    #[test]
    fn limits_are_reported_separately() {
        let fault = |kind| Fault {
            span: Span { buffer: 0, start: 9, len: 4 },
            path: "topics".to_owned(),
            name: "topics".to_owned(),
            ty: "array".to_owned(),
            kind,
        };
        let text = |kinds: &[FaultKind]| {
            let mut out = Vec::new();
            write_faults(&mut out, &kinds.iter().map(|kind| fault(*kind)).collect::<Vec<_>>());
            String::from_utf8(out).unwrap()
        };
        let full = |more| FaultKind::ItemLimit { item: "element", decoded: 7, remaining: more };
        let left_out = |what| format!(r#""leftOut":[{{"offset":9,"length":4,"path":"topics","what":"{what}"}}],"#);
        assert_eq!(text(&[full(Some(1))]), format!(r#""faults":[],{}"#, left_out("1 element more")));
        assert_eq!(text(&[full(None)]), format!(r#""faults":[],{}"#, left_out("everything after 7 elements")));
        assert_eq!(text(&[]), r#""faults":[],"#);
        assert!(
            text(&[FaultKind::TooDeep]).starts_with(r#""faults":[{"offset":9,"length":4,"path":"topics","expected":"#)
        );
        assert!(!text(&[FaultKind::TooDeep]).contains("leftOut"));
        assert_eq!(
            FaultSummary::of(&[fault(full(None)), fault(FaultKind::Truncated { missing: 1, cut: Cut::Gap })]),
            FaultSummary { faulty: false, limited: true }
        );
        assert_eq!(FaultSummary::of(&[fault(FaultKind::Null)]), FaultSummary { faulty: true, limited: false });
    }
}
