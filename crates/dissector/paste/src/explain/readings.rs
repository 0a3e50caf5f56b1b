//! Enumerates what the bytes may be.

use std::cmp::Reverse;

use kafkascope_protocol::dissect::{
    LayoutMatch, MessageLayout, PayloadVersion, RequestHead, ResponseLayouts, fit_request, fit_response, payload_plan,
    payload_version,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, SchemaKind, Side};
use kafkascope_protocol::wire;
use kafkascope_traffic::other_protocols::{self, OtherProtocol};

use super::Finding;
use super::payload_hint::{PAYLOAD_KINDS, hinted_plan};
use crate::notation::frame_length;

/// One way to read the bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading<'p> {
    /// Offset of the message.
    pub(super) start: usize,
    /// How the message relates to the bytes.
    pub(super) form: Form,
    /// What the message is.
    pub(super) finding: Finding<'p>,
    /// Evidence from outside the message, in bits: its size and the user's hint.
    pub(super) prior: i32,
    /// What points to it, apart from its fit.
    pub(super) basis: Basis,
}

/// What points to a reading, apart from how well the bytes fit it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Basis {
    /// Nothing does.
    Guess,
    /// Nothing does, and it is a body without a header.
    Body,
    /// The payload states a later version. Clients raise the version without adding its fields, so that is no flaw.
    OlderPayload,
    /// The first bytes are those of other data. The form says of which.
    Signature,
    /// The bytes start with about the right size, and a real API and version.
    Header,
    /// The header has a real API and version, and a client id or the body confirms it.
    ConfirmedHeader,
    /// The header has a real API and version, and one known mistake explains the request.
    KnownMistake,
    /// The request fits exactly with one more zero in its header. All values after that place are misread.
    LostByte,
    /// The request fits exactly if its API key and its version change places.
    SwappedHeader,
    /// The user has named its API or schema.
    Api,
    /// The user or a request has named this version.
    AskedVersion,
    /// The user or a request has named another version, so this one can only get a note.
    OtherVersion,
}

impl Basis {
    /// The basis of one version of a schema that the user has named.
    fn of_version(version: i16, asked: Option<i16>) -> Self {
        match asked {
            None => Self::Api,
            Some(asked) if asked == version => Self::AskedVersion,
            Some(_) => Self::OtherVersion,
        }
    }

    /// Whether the header of a request says what the bytes are.
    pub(super) fn is_sound_header(self) -> bool {
        matches!(self, Self::Header | Self::ConfirmedHeader | Self::KnownMistake) || self.is_restored_header()
    }

    /// Whether the API and the version are those of a corrected header.
    pub(super) fn is_restored_header(self) -> bool {
        matches!(self, Self::LostByte | Self::SwappedHeader)
    }
}

impl<'p> Reading<'p> {
    pub(super) fn is_request(&self) -> bool {
        matches!(self.finding, Finding::Message { fit, .. } if fit.layout.side == Side::Request)
    }

    pub(super) fn is_produce_request(&self) -> bool {
        self.is_request() && matches!(self.finding, Finding::Message { key: ApiKey::PRODUCE, .. })
    }

    pub(super) fn is_guessed_response(&self) -> bool {
        self.basis == Basis::Guess && self.has_header() && !self.is_request()
    }

    /// Whether it takes the bytes for a whole message, with its right size or without one.
    pub(super) fn is_whole(&self) -> bool {
        matches!(self.form, Form::Complete | Form::Unsized)
    }

    pub(super) fn has_framing_of(&self, other: &Reading<'_>) -> bool {
        (self.form, self.start) == (other.form, other.start)
    }

    pub(super) fn schema_name(&self) -> Option<&'p str> {
        match self.finding {
            Finding::Message { fit, .. } => fit.layout.body.map(|body| &*body.name),
            Finding::Payload(plan) => Some(&plan.name),
            Finding::Records | Finding::Response(_) | Finding::Unknown => None,
        }
    }

    /// The version that a message has on the wire, or that of a payload's schema.
    pub(super) fn version(&self) -> Option<i16> {
        match self.finding {
            Finding::Message { version, .. } => Some(version),
            Finding::Payload(plan) => Some(plan.version),
            Finding::Records | Finding::Response(_) | Finding::Unknown => None,
        }
    }

    /// Reads a response with the other version of the header.
    pub(super) fn with_other_header(mut self, catalog: &'p Catalog) -> Self {
        const OTHER_HEADER: i32 = -12;
        if let Finding::Message { fit: LayoutMatch { layout, .. }, .. } = &mut self.finding {
            let other = i16::from(layout.header.is_some_and(|header| header.version == 0));
            layout.header = catalog.header(Side::Response, other);
        }
        let basis = if self.basis == Basis::AskedVersion { Basis::Api } else { self.basis };
        Self { prior: self.prior + OTHER_HEADER, basis, ..self }
    }

    /// Whether a response is read with another header version than its schema specifies.
    pub(super) fn has_wrong_header(&self, catalog: &Catalog) -> bool {
        let Finding::Message { fit: LayoutMatch { layout, .. }, .. } = self.finding else { return false };
        let expected = layout.body.and_then(|body| catalog.header_for(body, layout.side));
        !self.is_request()
            && layout.header.zip(expected).is_some_and(|(used, expected)| used.version != expected.version)
    }

    /// Whether a request is read in another version than the known one that its header states.
    pub(super) fn overrules_version(&self, catalog: &Catalog) -> bool {
        let Finding::Message { key, version, fit } = self.finding else { return false };
        fit.assumed_version.is_some() && catalog.api_plan(key, fit.layout.side, version).is_some()
    }

    /// Whether it only fits if the sender has made a mistake in the size, the header or the version.
    pub(super) fn assumes_mistake(&self, catalog: &Catalog, bytes: &[u8]) -> bool {
        let has_wrong_size = matches!(self.form, Form::WrongSize | Form::DoubledSize | Form::Misread(_));
        let Finding::Message { fit: LayoutMatch { layout, .. }, .. } = self.finding else {
            let is_other = matches!(self.finding, Finding::Payload(plan) if states_other_version(plan, bytes));
            return is_other && self.basis != Basis::OlderPayload;
        };
        let lacks_header = layout.has_size && layout.header.is_none();
        let has_wrong_version = self.is_request() && self.overrules_version(catalog);
        has_wrong_size || lacks_header || has_wrong_version || self.has_wrong_header(catalog)
    }

    /// Whether its size is in an odd place or byte order, and even so isn't that of the message.
    pub(super) fn has_unmatched_misread_size(&self, bytes: &[u8]) -> bool {
        use OtherProtocol::{ExtraBytes, LittleEndianSize, MissingBytes};
        let Form::Misread(ExtraBytes { size, .. } | MissingBytes { size, .. } | LittleEndianSize(size)) = self.form
        else {
            return false;
        };
        self.start_after_size() + size as usize != bytes.len()
    }

    /// Offset of the header or the body.
    pub(super) fn start_after_size(&self) -> usize {
        let has_size = matches!(self.finding, Finding::Message { fit, .. } if fit.layout.has_size);
        self.start + if has_size { 4 } else { 0 }
    }

    pub(super) fn has_header(&self) -> bool {
        matches!(self.finding, Finding::Message { fit, .. } if fit.layout.header.is_some())
    }

    pub(super) fn has_schema(&self) -> bool {
        self.schema_name().is_some()
    }

    pub(super) fn may_hold_secrets(&self) -> bool {
        match self.finding {
            Finding::Message { fit, .. } => {
                fit.layout.context.may_hold_secrets || fit.layout.body.is_some_and(Plan::has_secrets)
            }
            Finding::Payload(plan) => plan.has_secrets(),
            Finding::Records | Finding::Response(_) | Finding::Unknown => false,
        }
    }

    /// Number of bytes missing from the end of the message; `None` if unknown.
    pub(super) fn missing(&self) -> Option<u32> {
        match self.form {
            Form::Complete | Form::DoubledSize => Some(0),
            Form::Truncated(missing) => Some(missing),
            Form::WrongSize | Form::Unsized | Form::Misread(_) => None,
        }
    }
}

/// How a message relates to the bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// Starts with its size, which matches.
    Complete,
    /// Starts with its size, which is larger than the input by this many bytes.
    Truncated(u32),
    /// Starts with a wrong size.
    WrongSize,
    /// Starts with its size written twice.
    DoubledSize,
    /// Doesn't start with its size.
    Unsized,
    /// Starts with its size, but too early or too late, or in the wrong byte order.
    Misread(OtherProtocol),
}

/// Position of a message and its form.
#[derive(Debug, Clone, Copy)]
pub(super) struct Framing {
    start: usize,
    has_size: bool,
    pub(super) form: Form,
}

impl Framing {
    fn new(start: usize, has_size: bool, form: Form) -> Self {
        Self { start, has_size, form }
    }

    pub(super) fn starts_with_size(self) -> bool {
        self.has_size && self.start == 0
    }

    pub(super) fn is_at(self, start: usize, has_size: bool) -> bool {
        (self.start, self.has_size) == (start, has_size)
    }

    /// Returns the bytes from the start of the message, with its size if it has one.
    fn frame(self, bytes: &[u8]) -> &[u8] {
        bytes.get(self.start..).unwrap_or_default()
    }

    /// Returns the header and body.
    fn message(self, bytes: &[u8]) -> &[u8] {
        bytes.get(self.start + if self.has_size { 4 } else { 0 }..).unwrap_or_default()
    }

    pub(super) fn reading(self, finding: Finding<'_>, prior: i32) -> Reading<'_> {
        let framing = match self.form {
            Form::Complete => 40,
            Form::DoubledSize => 48,
            Form::Misread(_) => 16,
            // A size is more likely the less of the message is missing.
            Form::Truncated(missing) => 20 - missing.max(1).ilog2().cast_signed(),
            Form::Unsized => 0,
            Form::WrongSize => -12,
        };
        Reading { start: self.start, form: self.form, finding, prior: framing + prior, basis: Basis::Guess }
    }
}

/// Largest request that brokers accept by default.
pub(super) const MAX_SIZE: usize = 100 << 20;

/// Lists the positions at which a message may start, the most likely ones first.
pub(super) fn framings(bytes: &[u8]) -> Vec<Framing> {
    let size_at = |at: usize| {
        let size = wire::read(bytes.get(at..)?, wire::int32)?;
        usize::try_from(size).ok().filter(|size| *size >= 4)
    };
    let is_complete = |at: usize| size_at(at).is_some_and(|size| size + at + 4 == bytes.len());
    let mut framings = Vec::new();
    let first = size_at(0);
    if is_complete(4) && (is_complete(0) || first == size_at(4)) {
        framings.push(Framing::new(4, true, Form::DoubledSize));
    }
    if is_complete(0) {
        framings.extend([Framing::new(0, true, Form::Complete), Framing::new(0, false, Form::Unsized)]);
        return framings;
    }
    let available = bytes.len().saturating_sub(4);
    let misread = match other_protocols::identify_protocol(bytes) {
        Some(protocol @ OtherProtocol::ExtraBytes { extra, .. }) => Some((extra, true, protocol)),
        Some(protocol @ OtherProtocol::MissingBytes { missing, .. }) => Some((4 - missing, false, protocol)),
        Some(protocol @ OtherProtocol::LittleEndianSize(_)) => Some((0, true, protocol)),
        _ if is_complete(4) && framings.is_empty() => {
            let size = available.saturating_sub(4) as u32;
            Some((4, true, OtherProtocol::ExtraBytes { extra: 4, size }))
        }
        _ => short_size(bytes).map(|size| (2, false, OtherProtocol::MissingBytes { missing: 2, size })),
    };
    framings.extend(misread.map(|(start, has_size, protocol)| Framing::new(start, has_size, Form::Misread(protocol))));
    framings.push(Framing::new(0, false, Form::Unsized));
    let form = match first {
        Some(size) if size > available && size <= MAX_SIZE => Form::Truncated((size - available) as u32),
        _ => Form::WrongSize,
    };
    if bytes.len() > 4 {
        framings.push(Framing::new(0, true, form));
    }
    framings
}

/// The size of a request, if it has only two bytes. With the API key, it would pass for the size of a truncated frame.
fn short_size(bytes: &[u8]) -> Option<u32> {
    let &[high, low, 0, _key, 0, _version, ..] = bytes else { return None };
    let size = u16::from_be_bytes([high, low]);
    (usize::from(size) + 2 == bytes.len()).then_some(size.into())
}

/// Reads the bytes as a request: of the version in its header, or of another version of the same API.
pub(super) fn requests<'p>(catalog: &'p Catalog, bytes: &[u8], framing: Framing) -> Vec<Reading<'p>> {
    /// The API key and version are valid.
    const KNOWN: i32 = 32;
    /// A response with a small correlation id starts like a Produce request.
    const PRODUCE: i32 = 2;
    /// The client id of an unknown request is text.
    const NAMED: i32 = 30;
    let Some((key, version)) = wire::read(framing.message(bytes), wire::frame::api_and_version) else {
        return Vec::new();
    };
    let mut fit = fit_request(catalog, key, version, framing.frame(bytes), framing.has_size, 0);
    fit.layout.flag_possible_secrets(catalog, Some(key));
    let head = RequestHead::read(framing.message(bytes));
    let has_odd_client = head.as_ref().is_some_and(|head| !head.has_text_client_id());
    let known = match framing.message(bytes).get(8) {
        _ if key.0 == 0 => PRODUCE,
        // Client ids are short.
        Some(1..=254) => KNOWN / 4,
        _ if has_odd_client => KNOWN / 2,
        _ => KNOWN,
    };
    let is_named = head.is_some_and(|head| is_named(&head));
    let prior = match (fit.layout.body, fit.assumed_version) {
        (Some(_), None) => known,
        (Some(_), Some(_)) => known / 2,
        (None, _) if is_named && framing.form == Form::Complete => NAMED,
        (None, _) => -KNOWN,
    };
    let mut readings = vec![framing.reading(Finding::Message { key, version, fit }, prior)];
    if fit.assumed_version.is_none() {
        let versions = catalog.api_versions(key, Side::Request);
        let others = (versions.first..=versions.last).rev().filter(|other| *other != version);
        readings.extend(others.filter_map(|other| {
            let body = catalog.api_plan(key, Side::Request, other)?;
            let layout =
                MessageLayout { has_size: framing.has_size, ..MessageLayout::new(catalog, body, Side::Request) };
            let fit = LayoutMatch { layout, assumed_version: Some(other) };
            Some(framing.reading(Finding::Message { key, version, fit }, known - KNOWN))
        }));
    }
    readings
}

/// Whether a request of an unknown API or version has a plausible header. API key 0 is excluded: a response with a
/// small correlation id may have a count and a topic name in the same place.
fn is_named(head: &RequestHead<'_>) -> bool {
    let name = head.client_id.unwrap_or_default().trim_ascii_end();
    // A length that is one too high takes in the zero after the name.
    let name = name.strip_suffix(b"\0").unwrap_or(name);
    let is_name = name.len() >= 3 && name.iter().all(|byte| matches!(byte, b' '..=b'~'));
    is_name && head.key.0 > 0 && head.version >= 0 && head.correlation >= 0
}

/// Reads the bytes as a response of a known API, with other versions and wrong headers as alternatives.
pub(super) fn responses_of<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    framing: Framing,
    key: ApiKey,
    hinted: Option<i16>,
) -> Vec<Reading<'p>> {
    /// The user gave this version.
    const HINTED: i32 = 20;
    const NO_HEADER: i32 = -16;
    /// Programs that print the size also print the header.
    const ONLY_SIZE: i32 = -40;
    // A version mustn't be believed only because it takes a size for a correlation id.
    let skips_size = !framing.has_size && frame_length(bytes) == Some(bytes.len());
    let known = catalog.api_versions(key, Side::Response);
    let others = (known.first..=known.last).rev().filter(|version| Some(*version) != hinted);
    let mut readings = Vec::new();
    for version in hinted.into_iter().chain(others) {
        let mut fit = fit_response(catalog, key, version, framing.frame(bytes), framing.has_size, 0);
        fit.layout.flag_possible_secrets(catalog, Some(key));
        let prior = if Some(version) == hinted && fit.layout.body.is_some() { HINTED } else { 0 };
        let basis = match Basis::of_version(version, hinted) {
            Basis::AskedVersion if skips_size => Basis::Api,
            basis => basis,
        };
        let reading = |fit, prior| Reading { basis, ..framing.reading(Finding::Message { key, version, fit }, prior) };
        readings.push(reading(fit, prior));
        if fit.layout.body.is_some() && (hinted.is_none() || Some(version) == hinted) {
            readings.push(reading(fit, prior).with_other_header(catalog));
            let body = LayoutMatch { layout: MessageLayout { header: None, ..fit.layout }, ..fit };
            readings.push(reading(body, prior + if framing.has_size { ONLY_SIZE } else { NO_HEADER }));
        }
    }
    readings
}

/// Reads the bytes as a response of any API, newer versions first.
pub(super) fn responses<'p>(layouts: &ResponseLayouts<'p>, bytes: &[u8], framing: Framing) -> Vec<Reading<'p>> {
    /// Clients don't use this API.
    const INTERNAL: i32 = -4;
    let body_size = framing.message(bytes).len().saturating_sub(4);
    let is_truncated = matches!(framing.form, Form::Truncated(_));
    let fitting = layouts.distinct().filter(|(_, body)| is_truncated || body.top().min_size as usize <= body_size);
    let readings = fitting.filter_map(|(header, body)| {
        let layout = MessageLayout {
            header,
            body: Some(body),
            has_size: framing.has_size,
            ..MessageLayout::unknown(Side::Response)
        };
        let fit = LayoutMatch { layout, assumed_version: None };
        let key = ApiKey(body.api_key?);
        let prior = if has_clients(layouts.catalog(), key) { 0 } else { INTERNAL };
        Some((
            key.0,
            Reverse(body.version),
            framing.reading(Finding::Message { key, version: body.version, fit }, prior),
        ))
    });
    let mut readings: Vec<_> = readings.collect();
    readings.sort_by_key(|(key, version, _)| (*key, *version));
    readings.into_iter().map(|(.., reading)| reading).collect()
}

/// Whether clients send these requests, rather than only brokers and controllers.
fn has_clients(catalog: &Catalog, key: ApiKey) -> bool {
    let schema = catalog.api_schema_name(key, Side::Request).and_then(|name| catalog.schema(name));
    schema.is_none_or(|schema| schema.listeners.is_empty() || schema.listeners.iter().any(|name| &**name == "broker"))
}

/// Reads the bytes as a payload of any schema.
pub(super) fn payloads<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Vec<Reading<'p>> {
    /// The payload starts with a valid record type.
    const TYPED: i32 = 12;
    let reading = |plan: &'p Plan, prior| Framing::new(0, false, Form::Unsized).reading(Finding::Payload(plan), prior);
    let typed = PAYLOAD_KINDS.iter().filter_map(|(kind, ..)| hinted_plan(catalog, bytes, kind, None).ok());
    let is_untyped = |name: &&str| {
        let kind = catalog.schema(name).map(|schema| schema.kind);
        matches!(kind, Some(SchemaKind::Data | SchemaKind::CoordinatorValue))
    };
    let untyped = catalog.names().filter(is_untyped).filter_map(|name| payload_plan(catalog, name, bytes));
    typed.map(|plan| reading(plan, TYPED)).chain(untyped.map(|plan| reading(plan, 0))).collect()
}

/// Reads a payload in the versions before the one that it states.
pub(super) fn older_payloads<'p>(catalog: &'p Catalog, stated: &Reading<'p>) -> Vec<Reading<'p>> {
    const OLDER: i32 = -4;
    let plan = match stated.finding {
        Finding::Payload(plan) if plan.kind == SchemaKind::Data => plan,
        _ => return Vec::new(),
    };
    let older = (0..plan.version).rev().filter_map(|version| catalog.plan(&plan.name, version));
    let prior = stated.prior + OLDER;
    older
        .map(|plan| Reading { finding: Finding::Payload(plan), prior, basis: Basis::OlderPayload, ..*stated })
        .collect()
}

fn states_other_version(plan: &Plan, bytes: &[u8]) -> bool {
    matches!(payload_version(plan, bytes), PayloadVersion::Version(stated) if stated != i64::from(plan.version))
}

/// Reads the bytes as a payload of a known schema, with its other versions as alternatives. `is_asked` says whether
/// the user has named the version too.
pub(super) fn payloads_as<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    hinted: &'p Plan,
    is_asked: bool,
) -> Vec<Reading<'p>> {
    const HINTED: i32 = 20;
    /// The payload states another version.
    const OTHER_VERSION: i32 = -40;
    let versions = catalog.versions(&hinted.name);
    let others = (versions.first..=versions.last).rev().filter(|version| *version != hinted.version);
    let others = others.filter_map(|version| catalog.plan(&hinted.name, version));
    let reading = |plan: &'p Plan| {
        let is_other = states_other_version(plan, bytes);
        let prior = if plan.version == hinted.version { HINTED } else { 0 } + if is_other { OTHER_VERSION } else { 0 };
        let basis = Basis::of_version(plan.version, is_asked.then_some(hinted.version));
        Reading { basis, ..Framing::new(0, false, Form::Unsized).reading(Finding::Payload(plan), prior) }
    };
    [hinted].into_iter().chain(others).map(reading).collect()
}
