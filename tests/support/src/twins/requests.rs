//! Requests with a secret, and the mistakes that a client can make around it.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;
use kafkascope_protocol::dissect::{NullVisitor, dissect, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use serde_json::{Value, json};

use super::{SECRET_NAME, SECRETS, encode, trials};
use crate::capture::Capture;
use crate::{catalog, frame};

/// A request with each of the secrets.
#[derive(Clone)]
pub struct Twins {
    pub description: String,
    /// The mechanism and version of the SaslHandshake before it.
    pub handshake: Option<(&'static str, i16)>,
    /// The tokens of the login that come before it.
    earlier: Vec<Vec<u8>>,
    pub frames: [Vec<u8>; 2],
    /// Bytes were added or removed before the end of the API version.
    pub is_header_shifted: bool,
}

fn request(api: &str, version: i16, body: &Value) -> Vec<u8> {
    let message = json!({ "header": { "correlationId": 3, "clientId": "app" }, "body": body });
    encode(Side::Request, api, version, &message)
}

fn authenticate(version: i16, token: &str) -> Vec<u8> {
    request("SaslAuthenticate", version, &json!({ "authBytes": STANDARD.encode(token) }))
}

fn logins() -> Vec<Twins> {
    let mut all = Vec::new();
    for (mechanism, token) in [
        ("PLAIN", "\0alice\0SECRET"),
        ("PLAIN", "bob\0bob\0SECRETSECRETSECRET"),
        ("SCRAM-SHA-256", "c=biws,r=fyko+d2lbbFgONRv9qkxdawL,p=SECRETSECRETAAA="),
        ("OAUTHBEARER", "n,,\x01auth=Bearer SECRETSECRET==\x01\x01"),
        ("COMPANY-KEY", "SECRET"),
    ] {
        // The version of SaslAuthenticate, or none for a bare token.
        for version in [None, Some(0), Some(1), Some(2)] {
            let wrap = |token: &str| version.map_or_else(|| frame(&[token.as_bytes()]), |it| authenticate(it, token));
            let earlier = if mechanism.starts_with("SCRAM") { vec![wrap("n,,n=alice,r=fyko")] } else { Vec::new() };
            let frames = SECRETS.map(|secret| wrap(&token.replace("SECRET", secret)));
            let mut add = |handshake: Option<i16>| {
                let description = format!("{mechanism} as {version:?} after handshake {handshake:?}");
                let handshake = handshake.map(|version| (mechanism, version));
                all.push(Twins {
                    description,
                    handshake,
                    earlier: earlier.clone(),
                    frames: frames.clone(),
                    is_header_shifted: false,
                });
            };
            add(Some(1));
            if version.is_none() {
                add(Some(0));
            }
            // Without a handshake, only its form says that something is a token.
            if mechanism != "COMPANY-KEY" {
                add(None);
            }
        }
    }
    all
}

fn administration() -> Vec<Twins> {
    let body = |api: &str, secret: &str| {
        let configs = json!([{ "name": SECRET_NAME, "value": secret }, { "name": "retention.ms", "value": "1" }]);
        let bytes = STANDARD.encode(secret);
        match api {
            "CreateTopics" => json!({ "topics": [{ "name": "orders", "configs": configs }] }),
            "AlterUserScramCredentials" => {
                json!({ "upsertions": [{ "name": "alice", "salt": bytes, "saltedPassword": bytes }] })
            }
            "RenewDelegationToken" => json!({ "hmac": bytes }),
            _ => json!({ "resources": [{ "resourceType": 4, "resourceName": "1", "configs": configs }] }),
        }
    };
    let apis = [
        ("CreateTopics", 4),
        ("CreateTopics", 7),
        ("AlterConfigs", 0),
        ("AlterConfigs", 2),
        ("IncrementalAlterConfigs", 0),
        ("IncrementalAlterConfigs", 1),
        ("AlterUserScramCredentials", 0),
        ("RenewDelegationToken", 1),
        ("RenewDelegationToken", 2),
    ];
    let twins = |(api, version): (&str, i16)| Twins {
        description: format!("{api} v{version}"),
        handshake: None,
        earlier: Vec::new(),
        frames: SECRETS.map(|secret| request(api, version, &body(api, secret))),
        is_header_shifted: false,
    };
    apis.map(twins).to_vec()
}

impl Twins {
    fn splice(&mut self, range: Range<usize>, bytes: &[u8], what: &str) {
        self.description = format!("{}, {what} at {range:?}: {bytes:02x?}", self.description);
        self.is_header_shifted |= (4..8).contains(&range.start) && range.len() != bytes.len();
        for frame in &mut self.frames {
            frame.splice(range.clone(), bytes.iter().copied());
        }
    }

    fn correct_size(&mut self) {
        for frame in &mut self.frames {
            let size = frame.len() as u32 - 4;
            frame[..4].copy_from_slice(&size.to_be_bytes());
        }
    }

    /// Bytes after the size that a mistake can change. The name of a configuration says that its value is secret.
    fn public_bytes(&self, length: usize, random: &mut Rng) -> Option<Range<usize>> {
        let [one, other] = &self.frames;
        let name = one.windows(SECRET_NAME.len()).position(|bytes| bytes == SECRET_NAME.as_bytes());
        let is_name = |offset: usize| name.is_some_and(|start| (start..start + SECRET_NAME.len()).contains(&offset));
        let is_public = |offset: usize| one.get(offset) == other.get(offset) && !is_name(offset);
        let starts = (4..=one.len() - length).filter(|start| (*start..start + length.max(1)).all(is_public));
        random.choice(starts.collect::<Vec<_>>()).map(|start| start..start + length)
    }

    fn make_mistake(&mut self, catalog: &Catalog, random: &mut Rng) -> Option<()> {
        let (length, width) = (self.frames[0].len(), *random.choice(&[1, 1, 2, 4])?);
        match random.u8(..8) {
            0 | 1 if self.frames[0][..8] == self.frames[1][..8] && self.frames[0][6] == 0 => {
                let key = random.choice(catalog.apis())?.key;
                let version = random.i16(0..=catalog.api_versions(key, Side::Request).last.max(0) + 1);
                self.splice(4..8, &[key.0.to_be_bytes(), version.to_be_bytes()].concat(), "API");
            }
            0..=3 => {
                let range = self.public_bytes(1, random)?;
                let change = if random.bool() { *random.choice(&[1, 255])? } else { random.u8(1..40) };
                self.splice(range.clone(), &[self.frames[0][range.start].wrapping_add(change)], "number");
            }
            4 => self.splice(self.public_bytes(width, random)?, &[], "missing"),
            5 => self.splice(self.public_bytes(0, random)?, &vec![0; width], "surplus"),
            6 => self.splice(random.usize(8..length)..length, &[], "end"),
            _ => {
                let size = random.u32(4..length as u32 + 8).to_be_bytes();
                self.splice(0..4, if random.u8(..4) == 0 { &[] } else { &size }, "size");
                return Some(());
            }
        }
        self.correct_size();
        Some(())
    }

    /// Whether the mistake has made it a valid request of an API without secrets. Only a login can be told from that.
    fn is_other_request(&self, catalog: &Catalog) -> bool {
        let frame = &self.frames[0];
        let [key, version] = [4, 6].map(|at| i16::from_be_bytes([frame[at], frame[at + 1]]));
        let layout = fit_request(catalog, ApiKey(key), version, frame, true, 0).layout;
        !catalog.has_secrets(ApiKey(key), Side::Request) && dissect(&layout, frame, &mut NullVisitor).is_exact()
    }
}

/// Each request as it should be, and with seeded mistakes. After a handshake, it may have two.
pub fn mistakes(usual_cases: u32) -> Vec<Twins> {
    let catalog = catalog();
    let (mut random, cases) = trials(usual_cases);
    let mut all = Vec::new();
    for (is_login, requests) in [(true, logins()), (false, administration())] {
        for valid in requests {
            for _ in 0..cases {
                let mut twins = valid.clone();
                twins.make_mistake(catalog, &mut random);
                if twins.handshake.is_some() && twins.frames[0].len() > 16 && random.u8(..3) == 0 {
                    twins.make_mistake(catalog, &mut random);
                }
                if is_login || !twins.is_other_request(catalog) {
                    all.push(twins);
                }
            }
            all.extend(rare_mistakes(&valid));
            all.push(valid);
        }
    }
    all
}

/// Mistakes that the seeded ones seldom include.
fn rare_mistakes(valid: &Twins) -> Vec<Twins> {
    let mut ends_in_header = valid.clone();
    ends_in_header.splice(0..4, &9_u32.to_be_bytes(), "size");
    // A broker's error starts with a brace.
    let like_error = valid.frames[0].windows(4).position(|bytes| bytes == b"n,,\x01").map(|start| {
        let mut twins = valid.clone();
        twins.splice(start..start + 1, b"{", "number");
        twins
    });
    [ends_in_header].into_iter().chain(like_error).collect()
}

/// Adds a connection for each request. Every other request comes in two packets, and is followed by another.
pub(super) fn record(capture: &mut Capture, all: &[Twins], twin: usize) {
    for (number, twins) in all.iter().enumerate() {
        capture.push(Side::Request, &frame(&[b"\0\x12\0\0\0\0\0\x01\0\x03app"]), &[]);
        capture.push(Side::Response, &frame(&[b"\0\0\0\x01\0\0\0\0\0\0"]), &[]);
        if let Some((mechanism, version)) = twins.handshake {
            let name = [&[0, mechanism.len() as u8], mechanism.as_bytes()].concat();
            capture.push(
                Side::Request,
                &frame(&[b"\0\x11", &version.to_be_bytes(), b"\0\0\0\x02\0\x03app", &name]),
                &[],
            );
            capture.push(Side::Response, &frame(&[b"\0\0\0\x02\0\0\0\0\0\x01", &name]), &[]);
        }
        for token in &twins.earlier {
            capture.push(Side::Request, token, &[]);
        }
        let bytes = &twins.frames[twin];
        if number % 2 == 0 {
            capture.push(Side::Request, bytes, &[]);
        } else {
            for part in <[&[u8]; 2]>::from(bytes.split_at(1 + number % (bytes.len() - 1))) {
                capture.push(Side::Request, part, &[]);
            }
            capture.push(Side::Request, &frame(&[b"\0\x03\0\x01\0\0\0\x09\0\x03app\0\0\0\0"]), &[]);
        }
        capture.reconnect();
    }
}
