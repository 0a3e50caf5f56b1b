//! What the rules of a connection need: where a message is in its stream, and the steps of negotiations, logins and
//! rebalances.

use std::hash::BuildHasher;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::{DecodeOptions, Fault, Member, Part, Scope, Span, Value, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_traffic::conversation::{Message, MessageKind};
use kafkascope_traffic::pcapng::is_placeholder;

use super::shown;

/// A message with more APIs, mechanisms or members has no step.
const MAX_ELEMENTS: usize = 1 << 12;
/// Further partitions of an assignment aren't compared.
const MAX_PARTITIONS: usize = 1 << 18;

/// Where a message is in its stream.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(crate) struct Framing {
    pub correlation: Option<i32>,
    pub is_token: bool,
    pub is_first: bool,
    /// Messages before it may be missing, or its start is a guess.
    pub is_adrift: bool,
    pub is_whole: bool,
    /// `encode` has made up this request for a response. Its observation has no fields.
    pub is_placeholder: bool,
    /// See [`Envelope::expected_correlation`](kafkascope_traffic::conversation::Envelope::expected_correlation).
    pub has_wrong_correlation: bool,
}

impl Framing {
    #[inline]
    pub(super) fn of(message: &Message<'_, '_>) -> Self {
        // The API of a response without a request is always inferred.
        let is_alone = message.side() == Side::Response && message.request.is_none();
        Self {
            correlation: message.correlation(),
            is_token: message.kind == MessageKind::SaslToken,
            is_first: message.stream_offset == 0,
            is_adrift: message.follows_gap() || if is_alone { message.is_doubtful() } else { message.inferred },
            is_placeholder: is_placeholder(message.chunks),
            is_whole: message.missing == 0,
            has_wrong_correlation: message.expected_correlation.is_some(),
        }
    }
}

/// A message that negotiates versions, logs in, or joins a classic group. Only one that fits its layout has this.
#[derive(Debug, Clone, Default)]
pub(crate) struct Step {
    pub offers: Vec<Offer>,
    /// Name and version of the client's software.
    pub software: [Option<Text>; 2],
    /// The ids of the cluster and the node that the client wants to reach, unless they are null and -1.
    pub cluster_id: Option<Span>,
    pub node_id: Option<Span>,
    /// The SASL mechanism that is asked for, or the protocol of a group.
    pub choice: Option<Text>,
    /// Mechanisms, protocols or members.
    pub entries: Vec<Entry>,
    pub leader: Option<Text>,
    pub member: Option<Text>,
    pub assignment: Option<Data>,
    /// The first partition that a leader gives to two members.
    pub overlap: Option<Overlap>,
    pub nonce: Option<(Scram, Text)>,
    pub iterations: Option<(i64, Span)>,
}

/// The versions of an API that a broker supports.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Offer {
    pub api: ApiKey,
    pub min: i16,
    pub max: i16,
    /// Its position in the array, and the bytes of `max`.
    pub element: u16,
    pub span: Span,
}

#[derive(Debug, Clone)]
pub(crate) struct Text {
    pub bytes: Box<[u8]>,
    pub span: Span,
}

impl Text {
    pub(crate) fn id(&self) -> u64 {
        hash(&self.bytes)
    }

    pub(crate) fn shown(&self) -> String {
        shown(&self.bytes)
    }
}

/// Bytes that a broker only passes on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Data {
    pub hash: u64,
    pub length: u32,
    pub span: Span,
}

#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub name: Text,
    pub data: Option<Data>,
}

#[derive(Debug, Clone)]
pub(crate) struct Overlap {
    /// `orders[3]`, escaped.
    pub partition: String,
    pub entries: [usize; 2],
}

/// The messages of SCRAM that have a nonce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scram {
    ClientFirst,
    ServerFirst,
    ClientFinal,
}

impl Step {
    #[inline]
    pub(super) fn read<'p>(catalog: &'p Catalog, message: &Message<'_, 'p>) -> Option<Box<Self>> {
        let is_step = message.key().map_or(message.kind == MessageKind::SaslToken, |key| {
            let is_login = matches!(key, ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE);
            is_login || matches!(key, ApiKey::API_VERSIONS | ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP)
        });
        if is_step && !is_placeholder(message.chunks) { Reader::read(catalog, message) } else { None }
    }

    pub(super) fn size(&self) -> usize {
        let texts = [&self.choice, &self.leader, &self.member].into_iter().chain(&self.software).flatten();
        let texts = texts.chain(self.entries.iter().map(|it| &it.name)).chain(self.nonce.iter().map(|it| &it.1));
        let lists = size_of_val(&*self.offers) + size_of_val(&*self.entries);
        size_of::<Self>() + lists + texts.map(|text| text.bytes.len()).sum::<usize>()
    }
}

fn hash(bytes: &[u8]) -> u64 {
    FixedState::default().hash_one(bytes)
}

struct Reader<'p> {
    options: DecodeOptions<'p>,
    step: Box<Step>,
    is_sound: bool,
    /// Payloads around the current value, and where the outermost one starts.
    depth: u8,
    start: u32,
    /// The hash and length of that payload.
    data: Option<(u64, u32)>,
    /// In the assignments of a leader: the current topic, and the entry that has each partition.
    topic: Option<(u64, String)>,
    owners: HashMap<(u64, i64), usize>,
}

impl<'p> Reader<'p> {
    #[inline(never)]
    fn read(catalog: &'p Catalog, message: &Message<'_, 'p>) -> Option<Box<Step>> {
        if message.layout.body.is_none() || message.missing > 0 || message.assumed_version.is_some() {
            return None;
        }
        let (options, step, owners) = (DecodeOptions::new(catalog), Box::default(), HashMap::default());
        let mut reader = Self { options, step, is_sound: true, depth: 0, start: 0, data: None, topic: None, owners };
        dissect::<dyn Visitor<'p>>(&message.layout, message.frame, &mut reader);
        reader.is_sound.then_some(reader.step)
    }

    fn add_data(&mut self, member: Member<'p>, (hash, length): (u64, u32), span: Span) {
        let data = Some(Data { hash, length, span });
        match (path(member), self.step.entries.last_mut()) {
            ("Assignment", _) => self.step.assignment = data,
            ("Protocols.Metadata" | "Members.Metadata" | "Assignments.Assignment", Some(entry)) => entry.data = data,
            _ => {}
        }
    }

    fn enclosed(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        let step = &mut *self.step;
        let mut nonce = |kind, bytes: &[u8]| step.nonce = Some((kind, Text { bytes: bytes.into(), span }));
        match (member.field().map(|field| &*field.path), value) {
            (Some("SaslScramClientFirst.Nonce"), Value::String(Some(bytes))) => nonce(Scram::ClientFirst, bytes),
            (Some("SaslScramServerFirst.Nonce"), Value::String(Some(bytes))) => nonce(Scram::ServerFirst, bytes),
            (Some("SaslScramClientFinal.Nonce"), Value::String(Some(bytes))) => nonce(Scram::ClientFinal, bytes),
            (Some("SaslScramServerFirst.Iterations"), Value::Int(count)) => step.iterations = Some((count, span)),
            (Some("ConsumerProtocolAssignment.AssignedPartitions.Topic"), Value::String(Some(name))) => {
                self.topic = Some((hash(name), shown(name)));
            }
            (None, Value::Int(number)) if step.overlap.is_none() && self.owners.len() < MAX_PARTITIONS => {
                let (Some((id, name)), Some(entry)) = (&self.topic, step.entries.len().checked_sub(1)) else { return };
                let first = *self.owners.entry((*id, number)).or_insert(entry);
                if first != entry {
                    step.overlap = Some(Overlap { partition: format!("{name}[{number}]"), entries: [first, entry] });
                }
            }
            _ => {}
        }
    }
}

/// Without the name of the message.
fn path(member: Member<'_>) -> &str {
    member.field().and_then(|field| field.path.split_once('.')).map_or("", |(_, path)| path)
}

impl<'p> Visitor<'p> for Reader<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        if matches!(scope, Scope::Payload(..)) {
            if self.depth == 0 {
                (self.start, self.data, self.topic) = (offset, None, None);
            }
            self.depth = self.depth.saturating_add(1);
        }
    }

    fn payload(&mut self, _: Member<'p>, plain: Value<'_>) {
        if let (1, Value::Bytes(Some(bytes))) = (self.depth, plain) {
            self.data = Some((hash(bytes), bytes.len() as u32));
        }
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        let Scope::Payload(member, _) = scope else { return };
        self.depth = self.depth.saturating_sub(1);
        if let (0, Some(data)) = (self.depth, self.data) {
            self.add_data(member, data, Span { buffer: 0, start: self.start, len: end.saturating_sub(self.start) });
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        match self.depth {
            0 if self.is_sound => {}
            1 if self.is_sound => return self.enclosed(member, value, span),
            _ => return,
        }
        let step = &mut *self.step;
        match value {
            Value::Bytes(Some(bytes)) => self.add_data(member, (hash(bytes), bytes.len() as u32), span),
            Value::Int(number) => match (path(member), step.offers.last_mut(), number as i16) {
                ("NodeId", ..) => step.node_id = (number != -1).then_some(span),
                ("ApiKeys.ApiKey", _, key) => {
                    let element = step.offers.len() as u16;
                    step.offers.push(Offer { api: ApiKey(key), min: 0, max: 0, element, span });
                }
                ("ApiKeys.MinVersion", Some(offer), min) => offer.min = min,
                ("ApiKeys.MaxVersion", Some(offer), max) => (offer.max, offer.span) = (max, span),
                _ => {}
            },
            Value::String(Some(bytes)) => {
                let text = || Text { bytes: bytes.into(), span };
                match path(member) {
                    "ClientSoftwareName" => step.software[0] = Some(text()),
                    "ClientSoftwareVersion" => step.software[1] = Some(text()),
                    "ClusterId" => step.cluster_id = Some(span),
                    "Mechanism" | "ProtocolName" => step.choice = Some(text()),
                    "Leader" => step.leader = Some(text()),
                    "MemberId" => step.member = Some(text()),
                    // Only mechanisms are elements.
                    "" | "Protocols.Name" | "Members.MemberId" | "Assignments.MemberId" => {
                        step.entries.push(Entry { name: text(), data: None });
                    }
                    _ => {}
                }
            }
            // A list that lacks it would prove nothing.
            Value::Withheld(_) => self.is_sound = matches!(path(member), "ClientId" | "AuthBytes" | "Token"),
            _ => {}
        }
        self.is_sound &= self.step.offers.len().max(self.step.entries.len()) <= MAX_ELEMENTS;
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        self.is_sound &= self.depth > 0 || !matches!(part, Part::Trailing(_) | Part::Undecoded(_));
    }

    fn fault(&mut self, _: &Fault) {
        self.is_sound &= self.depth > 0;
    }
}
