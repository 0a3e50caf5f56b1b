//! Responses with a secret that are sound, malformed, or paired with the wrong request.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;
use kafkascope_protocol::dissect::{DecodeOptions, Marks, MessageLayout, Tree, dissect, fit_response};
use kafkascope_protocol::protocol::{Plan, Side};
use serde_json::{Value, json};

use super::{SECRET_NAME, SECRETS, encode, trials};
use crate::capture::Capture;
use crate::hex;
use crate::{catalog, frame};

const CORRELATION: i32 = 3;
const METADATA_LOG: &str = "__cluster_metadata";
/// The oldest and a recent version that carry the metadata log, with its name and with its id.
const OF_METADATA_LOG: [Api; 3] = [("Fetch", 12), ("Fetch", 17), ("FetchSnapshot", 1)];

/// An API's name and version.
pub type Api = (&'static str, i16);

/// A response with each of the secrets.
#[derive(Clone)]
pub struct Twins {
    pub description: String,
    /// The request that it was meant for.
    pub own: Api,
    /// The request that has its correlation id.
    pub paired: Api,
    pub frames: [Vec<u8>; 2],
}

/// The bodies of an API's response. An API with secrets that has none here fails the tests.
fn bodies((api, version): Api, secret: &str) -> Vec<Value> {
    let hmac = STANDARD.encode(secret);
    let token = json!({ "principalType": "User", "principalName": "alice", "tokenId": "token-1", "hmac": hmac });
    let configs = json!([{ "name": SECRET_NAME, "value": secret }, { "name": "retention.ms", "value": "1" }]);
    match api {
        "SaslAuthenticate" => [format!("r=fyko3rfc,s={secret},i=4096"), format!("v={secret}{secret}AAA=")]
            .map(|token| json!({ "authBytes": STANDARD.encode(token), "errorMessage": "" }))
            .to_vec(),
        "CreateDelegationToken" => vec![token],
        "DescribeDelegationToken" => vec![json!({ "tokens": [token] })],
        "DescribeConfigs" => {
            vec![json!({ "results": [{ "resourceType": 4, "resourceName": "1", "configs": configs }] })]
        }
        "CreateTopics" => vec![json!({ "topics": [{ "name": "orders", "configs": configs }] })],
        "Envelope" => {
            let enclosed = encode(Side::Response, "CreateDelegationToken", 3, &json!({ "body": token }));
            vec![json!({ "responseData": STANDARD.encode(&enclosed[4..]) })]
        }
        "Fetch" => {
            let partitions = json!([{ "highWatermark": 9, "records": STANDARD.encode(metadata_batch(secret)) }]);
            vec![json!({ "responses": [metadata_topic(version, &partitions)] })]
        }
        "FetchSnapshot" => {
            let partitions = json!([{ "unalignedRecords": STANDARD.encode(metadata_batch(secret)) }]);
            vec![json!({ "topics": [{ "name": METADATA_LOG, "partitions": partitions }] })]
        }
        _ => panic!("add a response of {api} with a secret"),
    }
}

/// The metadata log as a topic of a Fetch request or response.
fn metadata_topic(version: i16, partitions: &Value) -> Value {
    let (key, topic) = if version < 13 { ("topic", METADATA_LOG) } else { ("topicId", "AAAAAAAAAAAAAAAAAAAAAQ") };
    json!({ key: topic, "partitions": partitions })
}

/// A batch of the metadata log: a `NoOpRecord`, a `ConfigRecord` with a password, and a `UserScramCredentialRecord`.
pub fn metadata_batch(secret: &str) -> Vec<u8> {
    let compact = |text: &str| [&[text.len() as u8 + 1], text.as_bytes()].concat();
    let secret = compact(secret);
    let values = [
        hex("01 14 00 00"),
        [hex("01 04 00 04"), compact("1"), compact(SECRET_NAME), secret.clone(), vec![0]].concat(),
        [hex("01 0b 00"), compact("alice"), hex("01 01"), secret, hex("01 00001000 00")].concat(),
    ];
    let mut checked = hex("0000 00000002 0000018bcfe56800 0000018bcfe56800 ffffffffffffffff ffff ffffffff 00000003");
    for (delta, value) in (0..).zip(values) {
        // Each of these lengths fits into a varint of one byte.
        let length = value.len() as u8;
        checked.extend([2 * (length + 6), 0, 0, 2 * delta, 1, 2 * length]);
        checked.extend(value);
        checked.push(0);
    }
    [hex("0000000000000005"), frame(&[&[0, 0, 0, 1, 2], &crc32c::crc32c(&checked).to_be_bytes(), &checked])].concat()
}

/// All versions of all responses that `keep` selects.
fn apis(keep: fn(&Plan) -> bool) -> Vec<Api> {
    let mut all = Vec::new();
    for api in catalog().apis() {
        let known = catalog().api_versions(api.key, Side::Response);
        let is_kept = |version: &i16| catalog().api_plan(api.key, Side::Response, *version).is_some_and(keep);
        all.extend((known.first..=known.last).filter(is_kept).map(|version| (api.name.as_str(), version)));
    }
    all
}

/// Each version of each response with a secret field, and responses with secret records.
pub fn sound() -> Vec<Twins> {
    let mut all = Vec::new();
    for own @ (api, version) in apis(Plan::has_secrets).into_iter().chain(OF_METADATA_LOG) {
        let [first, second] = SECRETS.map(|secret| bodies(own, secret));
        for bodies in first.into_iter().zip(second) {
            let message = |body| json!({ "header": { "correlationId": CORRELATION }, "body": body });
            let frames = <[Value; 2]>::from(bodies).map(|body| encode(Side::Response, api, version, &message(body)));
            all.push(Twins { description: format!("{api} v{version}"), own, paired: own, frames });
        }
    }
    all
}

/// Each response as the answer to each request of an API without secrets.
pub fn mispaired() -> Vec<Twins> {
    let others = apis(|plan| !plan.has_secrets());
    let pair = |twins: &Twins, paired: Api| {
        let description = format!("{} for {} v{}", twins.description, paired.0, paired.1);
        Twins { description, paired, ..twins.clone() }
    };
    sound().iter().flat_map(|twins| others.iter().map(move |other| pair(twins, *other))).collect()
}

/// Each response with seeded mistakes, and with those that have leaked a secret.
pub fn malformed(usual_cases: u32) -> Vec<Twins> {
    let (mut random, cases) = trials(usual_cases);
    let mut all = vec![value_in_place_of_a_name()];
    for sound in sound() {
        for _ in 0..cases {
            let mut twins = sound.clone();
            twins.make_mistake(&mut random);
            all.push(twins);
        }
        if OF_METADATA_LOG.contains(&sound.own) {
            all.extend(sound.with_wrong_counts());
        }
        if sound.layout().header.is_some_and(|header| header.flexible) {
            let mut twins = sound.clone();
            twins.splice(8..9, &[], "no tagged fields in the header");
            all.push(twins);
        }
    }
    all
}

/// The responses for a capture whose outputs are compared: sound ones, a draw of mispaired ones, and malformed ones.
///
/// In a malformed response, the decoder may read a single byte of the secret as a number. Those are left out, so the
/// comparison shows that no output has more than the tree.
pub fn comparable(usual_cases: u32) -> Vec<Twins> {
    let (mut random, cases) = trials(usual_cases);
    let mut all = sound();
    let drawn = all.len() * cases as usize;
    let mut mispaired = mispaired();
    random.shuffle(&mut mispaired);
    // A token and the zeros around it are also a flawless response to this request.
    let is_ambiguous = |twins: &&Twins| twins.own == ("SaslAuthenticate", 1) && twins.paired == ("JoinGroup", 1);
    all.extend(mispaired.iter().filter(is_ambiguous).chain(mispaired.iter().take(drawn)).cloned());
    all.extend(malformed(usual_cases).into_iter().filter(|twins| twins.tree_outline(0) == twins.tree_outline(1)));
    all
}

/// The value of a configuration is null, and its text comes where the name of another topic belongs.
fn value_in_place_of_a_name() -> Twins {
    let start = hex("00000003 00 00000000 03 076f7264657273 0000 00 00000001 0001 02");
    let frames = SECRETS.map(|secret| {
        frame(&[&start, b"\x11", SECRET_NAME.as_bytes(), &hex("00 00 01 01 00 00"), b"\x15", secret.as_bytes(), b"\0"])
    });
    let own = ("CreateTopics", 5);
    Twins { description: "CreateTopics v5 with a value for a name".to_owned(), own, paired: own, frames }
}

impl Twins {
    /// The layout of the response to the paired request.
    pub fn layout(&self) -> MessageLayout<'static> {
        let key = catalog().api_by_name(self.paired.0).unwrap().key;
        let layout = fit_response(catalog(), key, self.paired.1, &self.frames[0], true, 0).layout;
        let is_asked_for_log = self.own == self.paired && OF_METADATA_LOG.contains(&self.own);
        MessageLayout { marks: layout.marks.with(Marks::METADATA_LOG, is_asked_for_log), ..layout }
    }

    /// The most consecutive bytes of the first twin's secret that a tree shows.
    pub fn longest_leak(&self, tree: &Tree<'_>, start: usize) -> usize {
        let [one, other] = &self.frames;
        let mut is_leaked = vec![false; one.len()];
        for node in tree.nodes().iter().filter(|node| node.is_leaf() && !node.is_withheld && node.span.buffer == 0) {
            for offset in start + node.span.start as usize..start + node.span.end() as usize {
                is_leaked[offset] = one[offset] != other[offset];
            }
        }
        is_leaked.split(|is_leaked| !is_leaked).map(<[bool]>::len).max().unwrap()
    }

    /// The places of all nodes, the bytes that are shown, and the faults.
    fn tree_outline(&self, twin: usize) -> String {
        let frame = &self.frames[twin];
        let mut tree = Tree::with_options(DecodeOptions::new(catalog()));
        dissect(&self.layout(), frame, &mut tree);
        let leaves = tree.nodes().iter().filter(|node| node.is_leaf());
        let shown: Vec<_> =
            leaves.map(|node| (node.span, (!node.is_withheld).then(|| tree.bytes(frame, node.span)))).collect();
        format!("{shown:?} {:?}", tree.faults())
    }

    fn splice(&mut self, range: Range<usize>, bytes: &[u8], what: &str) {
        self.description = format!("{}, {what} at {range:?}: {bytes:02x?}", self.description);
        for frame in &mut self.frames {
            frame.splice(range.clone(), bytes.iter().copied());
            let size = frame.len() as u32 - 4;
            frame[..4].copy_from_slice(&size.to_be_bytes());
        }
    }

    /// Each byte before the batch of the metadata log that is 2, which stands for one element, as a null and as no element.
    fn with_wrong_counts(&self) -> Vec<Self> {
        let frame = &self.frames[0];
        let batch = frame.windows(8).position(|bytes| bytes == 5_u64.to_be_bytes()).unwrap();
        let counts = (8..batch - 2).filter(|at| frame[*at] == 2);
        let change = |(at, count): (usize, u8)| {
            let mut twins = self.clone();
            twins.splice(at..at + 1, &[count], "count");
            twins
        };
        counts.flat_map(|at| [(at, 0), (at, 1)]).map(change).collect()
    }

    /// Changes bytes after the correlation id. Text stays as it is, because it is what says that a secret follows.
    fn make_mistake(&mut self, random: &mut Rng) {
        let [one, other] = &self.frames;
        let is_number = |offset: &usize| one[*offset] == other[*offset] && !one[*offset].is_ascii_graphic();
        let at = random.choice((8..one.len()).filter(is_number).collect::<Vec<_>>()).unwrap();
        match random.u8(..5) {
            0 | 1 => {
                let change = if random.bool() { *random.choice(&[1, 255]).unwrap() } else { random.u8(1..40) };
                self.splice(at..at + 1, &[one[at].wrapping_add(change)], "number");
            }
            2 => self.splice(at..at + 1, &[], "missing"),
            3 => self.splice(at..at, &vec![0; *random.choice(&[1, 2, 4]).unwrap()], "surplus"),
            _ => self.splice(random.usize(8..one.len())..one.len(), &[], "end"),
        }
    }
}

/// Adds a connection for each response. A mispaired one has the correlation id of the request after its own.
pub(super) fn record(capture: &mut Capture, all: &[Twins], twin: usize) {
    let request = |(api, version): Api, correlation: i32, body: Value| {
        let header = json!({ "correlationId": correlation, "clientId": "app" });
        encode(Side::Request, api, version, &json!({ "header": header, "body": body }))
    };
    for twins in all {
        if twins.own.0 == "SaslAuthenticate" {
            let handshake = request(("SaslHandshake", 1), 1, json!({ "mechanism": "SCRAM-SHA-256" }));
            capture.push(Side::Request, &handshake, &[]);
            capture.push(Side::Response, &frame(&[b"\0\0\0\x01\0\0\0\0\0\0"]), &[]);
        }
        let body = |(api, version): Api| match api {
            "Fetch" if twins.own == (api, version) => json!({ "topics": [metadata_topic(version, &json!([{}]))] }),
            "FetchSnapshot" if twins.own == (api, version) => json!({ "topics": [{ "name": METADATA_LOG }] }),
            "SaslAuthenticate" => json!({ "authBytes": STANDARD.encode("n,,n=alice,r=fyko") }),
            // Without acks, it would get no response.
            "Produce" => json!({ "acks": 1 }),
            _ => json!({}),
        };
        if twins.own != twins.paired {
            capture.push(Side::Request, &request(twins.own, CORRELATION - 1, body(twins.own)), &[]);
        }
        capture.push(Side::Request, &request(twins.paired, CORRELATION, body(twins.paired)), &[]);
        capture.push(Side::Response, &twins.frames[twin], &[]);
        capture.reconnect();
    }
}
