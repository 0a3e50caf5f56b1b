//! Decoded messages.

use std::fmt;

use kafkascope_protocol::dissect::{
    Circumstances, ClientId, DecodeOptions, FaultSummary, KnownSecrets, LayoutMatch, Marks, MessageLayout, RequestHead,
    SecretEvidence, TopicNames, Tree, dissect, fit_request, fit_response, masked_end,
};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::repair::{Diagnosis, Repairer};
use kafkascope_protocol::wire;
use kafkascope_render::json::{JsonWriter, close_bracket, marks};
use kafkascope_render::tree_formatter::{TreeFormatter, layout_title};
use kafkascope_render::tree_text::{TreeOptions, write_tree};
use kafkascope_traffic::conversation::{names_metadata_log, request_context};

use super::{Api, Error, Fault, Field, Fields, RecordSchemas, SCHEMAS};

/// A request or response.
///
/// [`Display`](fmt::Display) prints it as an annotated tree, with the offset and length of each value.
/// [`Message::fields`] walks its fields, without the rows for the size, array lengths and counts of tagged fields.
///
/// Before you trust its values, ask for its [faults](Message::faults), and whether its version was
/// [assumed](Message::assumed_version). A message from a capture may also be [guessed](Message::is_guessed).
///
/// Passwords, tokens and other secrets are withheld unless [`Message::show_secrets`] is called.
#[derive(Clone)]
pub struct Message {
    pub(super) frame: Vec<u8>,
    /// The frame without the secrets that its error messages repeat, if it has any and they aren't shown.
    pub(super) without_echoes: Option<Vec<u8>>,
    pub(super) layout: MessageLayout<'static>,
    pub(super) api_key: Option<ApiKey>,
    pub(super) version: Option<i16>,
    pub(super) assumed_version: Option<i16>,
    pub(super) is_guessed: bool,
    /// The number of bytes that are missing or masked.
    pub(super) missing: u64,
    /// The number of bytes at the end of the frame that a slice has masked. A capture leaves them out instead.
    pub(super) masked: usize,
    pub(super) correlation_id: Option<i32>,
    pub(super) client_id: Option<Vec<u8>>,
    pub(super) topics: TopicNames,
    pub(super) is_sasl_token: bool,
    pub(super) show_secrets: bool,
    pub(super) schemas: Option<RecordSchemas>,
}

/// Decodes a request.
///
/// `frame` starts with the four bytes of its size, as on the wire. Bytes after the frame are ignored, so this can be
/// called on a buffer that contains several: the next one starts at [`Message::frame`]`().len()`.
///
/// ```
/// let mut buffer = kafkascope::minimal_request("ApiVersions", 3)?;
/// buffer.extend(kafkascope::minimal_request("Metadata", 12)?);
///
/// let first = kafkascope::decode_request(&buffer)?;
/// let second = kafkascope::decode_request(&buffer[first.frame().len()..])?;
/// assert_eq!(second.api(), Some("Metadata"));
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// # Errors
/// If the frame is incomplete, or its API or version is unknown. A newer version whose bytes fit a known one is decoded
/// as that: see [`Message::assumed_version`]. Invalid bytes in a known message are reported by [`Message::faults`].
pub fn decode_request(frame: &[u8]) -> Result<Message, Error> {
    let frame = first_frame(frame)?;
    let head = frame.get(4..).and_then(RequestHead::read).ok_or(Error::InvalidHeader)?;
    let found = fit_request(&SCHEMAS, head.key, head.version, frame, true, 0);
    let mut message = message(frame, head.key, head.version, found)?;
    let frame = frame.get(..message.readable().len()).unwrap_or(frame);
    let is_sealed = SecretEvidence::in_request(&SCHEMAS, &message.layout, frame, Circumstances::default()).is_some();
    message.layout.marks = Marks::NONE.with(Marks::SEALED, is_sealed);
    message.layout.context = request_context((head.key, head.version), &message.layout, frame);
    message.correlation_id = Some(head.correlation);
    message.client_id = head.client_id.map(<[u8]>::to_vec);
    Ok(message)
}

/// Decodes the response to a request of this API and version. Responses don't contain either.
///
/// `frame` is as for [`decode_request`]. If you have the request, use [`Message::decode_response`].
///
/// ```
/// # let frame = kafkascope::minimal_response("Metadata", 12)?;
/// let response = kafkascope::decode_response(&frame, "Metadata", 12)?;
/// let same = kafkascope::decode_response(&frame, 3, 12)?;
/// # assert_eq!(response.to_json(), same.to_json());
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// # Errors
/// As [`decode_request`].
pub fn decode_response<'a>(frame: &[u8], api: impl Into<Api<'a>>, version: i16) -> Result<Message, Error> {
    let key = api.into().find()?.key;
    let frame = first_frame(frame)?;
    let found = fit_response(&SCHEMAS, key, version, frame, true, 0);
    let mut message = message(frame, key, version, found)?;
    if let Some(evidence) = SecretEvidence::in_response(&SCHEMAS, &message.layout, message.readable()) {
        evidence.seal(&mut message.layout);
    }
    message.correlation_id = wire::frame::correlation_id(frame);
    Ok(message)
}

/// Returns the frame at the start of the bytes, with its size.
fn first_frame(bytes: &[u8]) -> Result<&[u8], Error> {
    /// Size field and correlation id.
    const SHORTEST: usize = 8;
    /// Largest frame to wait for: what brokers accept by default (`socket.request.max.bytes`).
    const LONGEST: usize = 100 << 20;
    let available = bytes.len();
    let Some(size) = wire::read(bytes, wire::int32) else { return Err(Error::Incomplete { needed: 4, available }) };
    let needed = usize::try_from(size).map_or(0, |size| size.saturating_add(4));
    match bytes.get(..needed) {
        Some(frame) if needed >= SHORTEST => Ok(frame),
        None if needed <= LONGEST => Err(Error::Incomplete { needed, available }),
        _ => Err(Error::InvalidSize { size }),
    }
}

fn message(frame: &[u8], key: ApiKey, version: i16, found: LayoutMatch<'static>) -> Result<Message, Error> {
    let Some(body) = found.layout.body else {
        let api = Api::Key(key.0).find()?;
        return Err(Error::UnknownVersion { api: &api.name, version });
    };
    // Unsupported versions of ApiVersions are answered with version 0.
    let version = if found.assumed_version.is_none() { body.version } else { version };
    let masked = masked_end(&SCHEMAS, &found.layout, frame).map_or(0, |start| frame.len() - start);
    Ok(Message {
        frame: frame.to_vec(),
        without_echoes: None,
        layout: MessageLayout { truncated: masked as u32, ..found.layout },
        api_key: Some(key),
        version: Some(version),
        assumed_version: found.assumed_version,
        is_guessed: false,
        missing: masked as u64,
        masked,
        correlation_id: None,
        client_id: None,
        topics: TopicNames::default(),
        is_sasl_token: false,
        show_secrets: false,
        schemas: None,
    })
}

impl Message {
    /// Name of the API, such as `Metadata`. `None` if it is unknown, which happens only in captures.
    pub fn api(&self) -> Option<&'static str> {
        self.api_key.and_then(|key| SCHEMAS.api(key)).map(|api| api.name.as_str())
    }

    /// Key of the API, such as 3 for `Metadata`.
    pub fn api_key(&self) -> Option<i16> {
        self.api_key.map(|key| key.0)
    }

    /// Version of the API. It may be newer than the known ones: see [`Message::assumed_version`].
    pub fn version(&self) -> Option<i16> {
        self.version
    }

    /// The version that it was decoded as, if its [own](Message::version) is newer than the known ones. The bytes fit
    /// that layout, but may mean something else. The sender may also have written a wrong version.
    ///
    /// ```
    /// let mut frame = kafkascope::minimal_request("Heartbeat", 4)?;
    /// assert_eq!(kafkascope::decode_request(&frame)?.assumed_version(), None);
    ///
    /// frame[7] = 99;
    /// let request = kafkascope::decode_request(&frame)?;
    /// assert_eq!((request.version(), request.assumed_version()), (Some(99), Some(4)));
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    pub fn assumed_version(&self) -> Option<i16> {
        self.assumed_version
    }

    /// Whether its start, API or version was inferred from its bytes. That happens in captures: after a gap, and to a
    /// response without its request.
    pub fn is_guessed(&self) -> bool {
        self.is_guessed
    }

    /// Whether this is a request. If not, it's a response.
    pub fn is_request(&self) -> bool {
        self.layout.side == Side::Request
    }

    /// The number that matches a response to its request.
    pub fn correlation_id(&self) -> Option<i32> {
        self.correlation_id
    }

    /// The client id, if it is valid text. In captures, responses have that of their request.
    pub fn client_id(&self) -> Option<&str> {
        let id = ClientId::new(self.client_id.as_deref()?).get(self.show_secrets).ok()?;
        str::from_utf8(id).ok()
    }

    /// Its bytes, including any secrets. If a capture lacks some, they end before the first missing one.
    pub fn frame(&self) -> &[u8] {
        &self.frame
    }

    /// Includes passwords, tokens and other secrets in everything that is derived from the message.
    #[must_use]
    pub fn show_secrets(self) -> Self {
        let layout = MessageLayout { marks: self.layout.marks.without(Marks::MASKED_ECHO), ..self.layout };
        // The caller has asked for them.
        Self { show_secrets: true, layout, without_echoes: None, ..self }
    }

    /// Decodes the keys and values of records with these schemas. Their fields follow the `key` or `value` in
    /// [`Message::fields`], and are in `_decoded` in [`Message::to_json`].
    #[must_use]
    pub fn with_schemas(self, schemas: &RecordSchemas) -> Self {
        Self { schemas: Some(schemas.clone()), ..self }
    }

    /// Decodes the response to this request. If its error messages repeat a secret of the request, they have
    /// asterisks there.
    ///
    /// ```
    /// # let bytes = kafkascope::minimal_request("Metadata", 12)?;
    /// # let answer = kafkascope::minimal_response("Metadata", 12)?;
    /// let request = kafkascope::decode_request(&bytes)?;
    /// let response = request.decode_response(&answer)?;
    /// assert_eq!(response.correlation_id(), request.correlation_id());
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    ///
    /// # Errors
    /// As [`decode_response`].
    pub fn decode_response(&self, frame: &[u8]) -> Result<Self, Error> {
        let (Some(key), Some(version)) = (self.api_key, self.version) else {
            return Err(Error::UnknownApi { api: "of the request".to_owned() });
        };
        let response = decode_response(frame, key.0, version)?;
        let is_fetch = matches!(key, ApiKey::FETCH | ApiKey::FETCH_SNAPSHOT);
        let reads_log = is_fetch && names_metadata_log(&SCHEMAS, &self.layout, self.frame());
        let marks = response.layout.marks.with(Marks::METADATA_LOG, reads_log);
        let layout = MessageLayout { context: self.layout.context, marks, ..response.layout };
        let without_echoes = self.mask_echoes_in(&layout, response.readable());
        let layout = MessageLayout { marks: marks.with(Marks::MASKED_ECHO, without_echoes.is_some()), ..layout };
        let (client_id, topics) = (self.client_id.clone(), self.topics.clone());
        Ok(Self {
            layout,
            without_echoes,
            client_id,
            topics,
            show_secrets: self.show_secrets,
            schemas: self.schemas.clone(),
            ..response
        })
    }

    /// Walks all fields of header and body in wire order, including those of records, also if they are compressed.
    /// The size, array lengths and counts of tagged fields are no fields, so the ranges don't cover every byte.
    ///
    /// ```
    /// # let frame = kafkascope::minimal_request("Metadata", 12)?;
    /// let request = kafkascope::decode_request(&frame)?;
    /// for field in request.fields() {
    ///     println!("{:?} {} = {}", field.range, field.path, field.value);
    /// }
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    pub fn fields(&self) -> Fields<'_> {
        Fields::new(self)
    }

    /// The decompressed records that a [`Field::buffer`] or [`Fault::buffer`] refers to, or the frame for 0. Each call
    /// decodes the message; while you walk the fields, use [`Fields::buffer`].
    pub fn buffer(&self, buffer: usize) -> Option<Vec<u8>> {
        self.fields().buffer(buffer).map(<[u8]>::to_vec)
    }

    /// The bytes of a string, key, value or other byte array without its length: see [`Field::content_range`]. Each
    /// call decodes the message; while you walk the fields, use [`Fields::content`].
    ///
    /// ```
    /// # let frame = kafkascope::encode_request("Produce", 2, &serde_json::json!({ "body": { "topicData": [{
    /// #     "partitionData": [{ "records": { "compression": "gzip", "records": [{ "value": "hi" }] } }] }] } }))?;
    /// let request = kafkascope::decode_request(&frame)?;
    /// let value = request.field("topicData[0].partitionData[0].records[0].records[0].value").unwrap();
    /// assert_eq!(request.content(&value).unwrap(), b"hi");
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    pub fn content(&self, field: &Field) -> Option<Vec<u8>> {
        self.fields().content(field).map(<[u8]>::to_vec)
    }

    /// Finds a field by its [path](Field::path), or by the path of a value in the header or body of
    /// [`Message::to_json`]. `body.` can be left out. Names can be in any case, with or without underscores.
    ///
    /// Some values in the JSON are computed, such as a record's `offset` and a batch's `_compression`. They are found
    /// too, and have the range of the struct that they are in. A path that ends with `Base64` gives the bytes
    /// themselves, and one through `_decoded` gives the value in the form that the JSON has.
    ///
    /// Each call decodes the message. To read many fields, use [`Message::fields`].
    ///
    /// ```
    /// # let frame = kafkascope::minimal_request("Metadata", 12)?;
    /// let request = kafkascope::decode_request(&frame)?;
    /// let id = request.field("topics[0].topicId").unwrap();
    /// assert_eq!(request.field("body.topics[0].topic_id"), Some(id));
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    pub fn field(&self, path: &str) -> Option<Field> {
        self.fields().find_by_path(path)
    }

    /// Places where the bytes don't match the schema, are missing, or weren't decoded because of a limit. Empty if the
    /// message is valid and was decoded completely. Bytes that `kafkascope slice` has masked count as missing.
    ///
    /// A fault is where decoding failed, which is often after the mistake: a wrong length shifts all that follows it.
    /// With the feature `analysis`, `analysis::check_exchange` searches for the wrong byte and names its right value.
    pub fn faults(&self) -> Vec<Fault> {
        let tree = self.tree();
        tree.faults().iter().map(|fault| Fault::new(fault, &tree.found(self.readable(), fault))).collect()
    }

    /// The offset in the frame from which values are probably misread, because a mistake has shifted them. `None` if
    /// the message has no such mistake, or if the search for it has failed.
    pub fn unreadable_from(&self) -> Option<usize> {
        self.diagnose()?.unreadable_from().map(|offset| offset as usize)
    }

    /// The header and body as JSON, as printed by `kafkascope export` and accepted by
    /// [`encode_request`](crate::encode_request): `{"header":{…},"body":{…}}`.
    ///
    /// An unusual message has further keys, which are those of `export` too:
    ///
    /// | key | meaning | the encoder |
    /// | --- | --- | --- |
    /// | `gap`, `cutBy` | the number of missing bytes, and why they are missing | refuses it |
    /// | `faults` | what is wrong | refuses it, unless the JSON has the faulty bytes themselves |
    /// | `_unreadableFrom` | [`Message::unreadable_from`] | ignores it |
    /// | `leftOut`, `_undecoded`, `_withheld` | parts that weren't decoded | refuses it |
    /// | `_trailing` | bytes after the last field | appends them, with a warning |
    /// | `assumedVersion` | [`Message::assumed_version`] | uses that layout |
    /// | `guessed` | [`Message::is_guessed`] | ignores it |
    /// | `_precision` | a number that changes if a tool rounds integers | trusts integers that look rounded |
    pub fn to_json(&self) -> serde_json::Value {
        let mut json = vec![b'{'];
        let mut writer = JsonWriter::new(self.decoding(), &mut json);
        dissect(&self.layout, self.readable(), &mut writer);
        writer.note_withheld_bytes(self.layout.marks);
        writer.note_precision();
        let faults = writer.into_faults();
        marks::write_assumptions(&mut json, self.assumed_version, self.is_guessed);
        marks::write_gap(&mut json, self.missing);
        marks::write_cut(&mut json, self.layout.cut());
        if FaultSummary::of(&faults).faulty {
            marks::write_unreadable(&mut json, self.diagnose().as_ref());
        }
        if !faults.is_empty() {
            marks::write_faults(&mut json, &faults);
        }
        close_bracket(&mut json, b'}');
        serde_json::from_slice(&json).unwrap_or_default()
    }

    /// The frame as it may be shown, without the bytes that a slice has masked.
    pub(super) fn readable(&self) -> &[u8] {
        self.without_echoes.as_ref().unwrap_or(&self.frame).get(..self.frame.len() - self.masked).unwrap_or_default()
    }

    /// A masked copy of a response that repeats a secret of this request.
    fn mask_echoes_in(&self, layout: &MessageLayout<'static>, response: &[u8]) -> Option<Vec<u8>> {
        if self.show_secrets {
            return None;
        }
        let mut secrets = KnownSecrets::default();
        secrets.conceal(&SCHEMAS, &self.layout, self.readable());
        secrets.conceal(&SCHEMAS, layout, response)
    }

    fn diagnose(&self) -> Option<Diagnosis> {
        Repairer::default().diagnose(self.decoding(), &self.layout, self.readable())
    }

    fn decoding(&self) -> DecodeOptions<'_> {
        let decoders = self.schemas.as_ref().map(|schemas| &*schemas.0);
        DecodeOptions {
            show_secrets: self.show_secrets,
            decoders,
            ..DecodeOptions::new(&SCHEMAS).with_topics(&self.topics)
        }
    }

    pub(super) fn tree(&self) -> Tree<'_> {
        let mut tree = Tree::with_options(self.decoding());
        dissect(&self.layout, self.readable(), &mut tree);
        tree
    }

    /// Describes the nodes of the message's tree.
    pub(super) fn formatter<'a>(&'a self, tree: &'a Tree<'a>, title: (&'a str, &'a str)) -> TreeFormatter<'a, 'a> {
        TreeFormatter {
            catalog: &SCHEMAS,
            tree,
            frame: self.readable(),
            title,
            sample: false,
            topics: Some(&self.topics),
            is_brief: false,
        }
    }
}

impl fmt::Display for Message {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tree = self.tree();
        let (name, ty) = if self.is_sasl_token {
            ("SaslToken".to_owned(), "message".to_owned())
        } else {
            layout_title(&SCHEMAS, &self.layout, self.api_key, self.version)
        };
        let mut text = String::new();
        write_tree(&mut text, &self.formatter(&tree, (&name, &ty)), TreeOptions::default());
        formatter.write_str(text.trim_end_matches('\n'))
    }
}

/// Without the frame, which may contain secrets.
impl fmt::Debug for Message {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Message")
            .field("api", &self.api())
            .field("version", &self.version)
            .field("assumed_version", &self.assumed_version)
            .field("is_request", &self.is_request())
            .field("correlation_id", &self.correlation_id)
            .field("length", &self.frame.len())
            .finish_non_exhaustive()
    }
}
