//! The work on each message that any thread can do.

use std::net::IpAddr;

use kafkascope_base::time::Time;
use kafkascope_base::width;
use kafkascope_pipeline::{Part, Renderer, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, leading_ints};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::exchange::{Half, LinkReader};
use kafkascope_query::filter::Matcher;
use kafkascope_query::names::host_name;
use kafkascope_query::summary::outline::{Outline, Outliner, Sense, hash_of};
use kafkascope_traffic::conversation::{AnsweredRequest, Event, Item, Message, MessageKind};

use super::brokers::{Advertised, take_advertised};
use super::key::Action;
use crate::grouping::{FieldColumns, FieldReader};

/// Bytes of the values that a field has in one message.
pub(super) const MAX_FIELD: usize = 1 << 20;
/// Characters of one of them.
const MAX_VALUE: usize = 64;
/// The size of smaller messages isn't mentioned.
const MIN_NOTABLE_SIZE: u64 = 16 << 10;

/// What is kept of a message.
#[derive(Debug)]
pub(super) struct Said {
    pub(super) outline: Outline,
    pub(super) action: Action,
    pub(super) version: Option<i16>,
    pub(super) host: IpAddr,
    pub(super) port: u16,
    pub(super) client_id: Box<[u8]>,
    pub(super) host_name: Option<String>,
    /// The brokers in a response. The outline no longer has their addresses.
    pub(super) advertised: Vec<Advertised>,
    pub(super) is_replication: bool,
    /// It was still being sent when the capture ended.
    pub(super) is_cut: bool,
    pub(super) answered: Option<AnsweredRequest>,
    /// For how many nanoseconds a fetch lets the broker wait for records.
    pub(super) max_wait: i64,
    /// The further fields that it has values for, as bits.
    pub(super) filled_fields: u64,
}

/// Messages and events in capture order.
#[derive(Debug, Default)]
pub(super) struct Items {
    pub(super) items: Vec<Item<Half<Said>>>,
    pub(super) size: usize,
}

impl Part for Items {
    fn size(&self) -> usize {
        self.size
    }
}

/// Reads messages on one thread.
pub(super) struct Reader<'o, 'p> {
    pub(super) decoding: DecodeOptions<'p>,
    pub(super) outliner: Outliner<'p>,
    pub(super) links: LinkReader<'p>,
    pub(super) filter: Option<Matcher<'p>>,
    pub(super) fields: Option<(&'o FieldColumns, FieldReader<'p>)>,
    /// Without it, the faults of messages after the last selected one would be counted.
    pub(super) counts_faults: bool,
}

impl<'p> Reader<'_, 'p> {
    fn action(&self, message: &Message<'_, 'p>) -> Action {
        match message.kind {
            MessageKind::SaslToken => Action::SaslToken,
            MessageKind::Api { key: Some(key), .. } if self.decoding.catalog.api(key).is_some() => Action::Api(key.0),
            MessageKind::Api { .. } => Action::UnknownApi,
        }
    }

    fn outline(&mut self, message: &Message<'_, 'p>) -> Outline {
        let outline = self.outliner.outline(message);
        // Records have their sizes already.
        if outline.record_bytes == 0 && message.size() >= MIN_NOTABLE_SIZE {
            let words = if message.wire_size() < message.size() { " declared per message" } else { " per message" };
            outline.phrase().number(Sense::Bytes, message.size().cast_signed()).words(words).end();
        }
        if let Some((columns, reader)) = &mut self.fields {
            reader.read(message);
            for (name, values) in columns.names().zip(reader.texts()) {
                add_field(outline, name, values);
            }
        }
        outline.clone()
    }

    /// The further fields that have a value in the last message, as bits.
    fn filled_fields(&self) -> u64 {
        let Some((_, reader)) = &self.fields else { return 0 };
        let mut bits = 0;
        for (position, text) in reader.texts().enumerate() {
            if !text.is_empty() {
                bits |= 1 << position;
            }
        }
        bits
    }
}

/// For how many nanoseconds a message lets the broker wait for records.
fn max_wait(message: &Message<'_, '_>, action: Action) -> i64 {
    if !action.is_fetch() || message.side() != Side::Request {
        return 0;
    }
    let [milliseconds] = leading_ints(&message.layout, message.frame, ["MaxWaitMs"]);
    milliseconds.unwrap_or(0).max(0).saturating_mul(Time::MILLISECOND)
}

/// Adds a phrase for each of the values, which are separated by tabs.
fn add_field(outline: &mut Outline, name: &str, values: &str) {
    if values.is_empty() {
        return;
    }
    outline.is_incomplete |= values.len() >= MAX_FIELD;
    let words = format!("{}=", kafkascope_base::text::sanitize(name));
    for value in values.split('\t') {
        let phrase = outline.phrase().words(&words);
        // `007` is text.
        match value.parse::<i64>().ok().filter(|number| number.to_string() == value) {
            Some(number) => phrase.number(Sense::Plain, number).end(),
            None if value.is_empty() => phrase.text(Sense::Plain, "(none)").end(),
            None if width::width(value) <= MAX_VALUE => phrase.text(Sense::Plain, value).end(),
            // Long values often start alike, as JSON with a schema does, so a hash tells them apart.
            None => {
                let text = format!("{}#{:08x}", width::start(value, MAX_VALUE), hash_of(value) as u32);
                phrase.text(Sense::Plain, &text).end();
            }
        }
    }
}

impl<'p> Renderer<'p> for Reader<'_, 'p> {
    type Part = Items;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Items,
        _: &mut dyn FnMut(&mut Items),
    ) -> FaultSummary {
        let mut outline = self.outline(message);
        let faults = FaultSummary { faulty: outline.is_faulty && self.counts_faults, limited: false };
        let client_id = message.client_id().map_or_default(|id| id.name(self.decoding.show_secrets));
        let has_names = message.side() == Side::Request && message.names.hosts() > 0;
        let action = self.action(message);
        let said = Said {
            action,
            version: message.version(),
            host: message.client.ip(),
            port: message.client.port(),
            client_id: client_id.into(),
            host_name: if has_names { host_name(message.names, message.client.ip()) } else { None },
            advertised: take_advertised(&mut outline, action),
            is_replication: message.is_replication(),
            is_cut: message.is_in_transit_at_end(),
            answered: message.request,
            max_wait: max_wait(message, action),
            filled_fields: self.filled_fields(),
            outline,
        };
        let mut link = self.links.read(message);
        if let Some(filter) = &mut self.filter {
            (link.conditions, link.elements) = filter.all(message);
        }
        let size = said.outline.size() + said.client_id.len() + size_of_val(&*said.advertised);
        part.size += size_of::<Item<Half<Said>>>() + size;
        part.items.push(Item::Message(Half { link, data: said, size }));
        faults
    }

    fn event(&mut self, event: &Event, part: &mut Items) {
        part.size += size_of::<Item<Half<Said>>>();
        part.items.push(Item::Event(*event));
    }
}
