//! Generates chains from descriptions such as `ca.usage=crls leaf.time=past`.
//!
//! Without changes, `leaf` is for `HOST` and signed by `ca`, which is sent with it and signed by the trusted `root`.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::LazyLock;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair};
use kafkascope_traffic::x509::host::{DIRECTORY, DNS, EMAIL, IP, URI};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, alg_id};

use crate::der::{BIT_STRING, EXPLICIT, INTEGER, OCTET_STRING, OID, SEQUENCE, SET, UTF8_STRING, encode};

const HOST: &str = "kafka-0.example.test";
const ROLES: [&str; 5] = ["leaf", "ca", "upper", "root", "other"];
const RSA_KEY: &[u8] = include_bytes!("../../../../../tests/data/stores/client.key");

/// What a verifier is given.
pub(super) struct Chain {
    pub(super) leaf: CertificateDer<'static>,
    pub(super) sent: Vec<CertificateDer<'static>>,
    pub(super) trusted: Vec<CertificateDer<'static>>,
    pub(super) host: Option<String>,
    /// That of the leaf, in PKCS#8.
    pub(super) key: &'static [u8],
}

/// Later settings replace earlier ones.
#[derive(Clone)]
struct Settings<'a>(BTreeMap<&'a str, &'a str>);

impl Chain {
    pub(super) fn new(description: &str) -> Self {
        let settings = Settings(description.split_whitespace().map(|pair| pair.split_once('=').unwrap()).collect());
        let list = |key, default| -> Vec<_> {
            let names = settings.0.get(key).copied().unwrap_or(default).split_terminator('+');
            names.map(|name| settings.variant(name)).collect()
        };
        let leaf = settings.certificate("leaf");
        let root = settings.certificate("root");
        // ECDSA gives another signature each time.
        let same = |(name, der)| match name {
            "leaf" => leaf.clone(),
            "root" => root.clone(),
            _ => der,
        };
        let sent = list("send", if settings.issuer("ca") == "upper" { "ca+upper" } else { "ca" });
        Self {
            sent: sent.into_iter().map(same).collect(),
            trusted: list("trust", "root").into_iter().map(same).collect(),
            host: Some(settings.0.get("host").copied().unwrap_or(HOST).to_owned()).filter(|host| !host.is_empty()),
            key: &settings.key("leaf").pkcs8,
            leaf,
        }
    }
}

impl<'a> Settings<'a> {
    fn get(&self, role: &str, key: &str) -> Option<&'a str> {
        self.0.get(format!("{role}.{key}").as_str()).copied()
    }

    /// A role's certificate, or one with the same name and key.
    fn variant(&self, name: &'a str) -> (&'a str, CertificateDer<'static>) {
        let (role, change) = match name {
            "expired-ca" => ("ca", Some(("ca.time", "past"))),
            "cross-ca" => ("ca", Some(("ca.by", "other"))),
            "cross-root" => ("root", Some(("root.by", "other"))),
            "forged-root" => ("other", Some(("other.cn", "Test_root"))),
            _ => (name, None),
        };
        let mut changed = self.clone();
        changed.0.extend(change);
        (name, changed.certificate(role))
    }

    fn issuer(&self, role: &'a str) -> &'a str {
        self.get(role, "by").unwrap_or(match role {
            "leaf" => "ca",
            "ca" | "upper" => "root",
            _ => role,
        })
    }

    fn key(&self, role: &str) -> &'static Key {
        static KEYS: LazyLock<[[Key; 4]; 5]> =
            LazyLock::new(|| ROLES.map(|_| ["p256", "p384", "ed25519", "rsa"].map(Key::new)));
        let keys = &KEYS[ROLES.iter().position(|known| *known == role).unwrap()];
        keys.iter().find(|key| Some(key.kind) == self.get(role, "key")).unwrap_or(&keys[0])
    }

    fn name(&self, role: &str, style: Option<&str>) -> Vec<u8> {
        if self.get(role, "subject") == Some("") {
            return encode(SEQUENCE, &[]);
        }
        let common = self.get(role, "cn").map_or_else(|| format!("Test_{role}"), str::to_owned).replace("t_", "t ");
        let value = |text: &str| match style {
            Some("printable") => encode(19, text.as_bytes()),
            Some("capitals") => encode(UTF8_STRING, text.to_uppercase().replace(' ', "  ").as_bytes()),
            _ => encode(UTF8_STRING, text.as_bytes()),
        };
        let mut parts = attribute("2.5.4.10", &value(self.get(role, "org").unwrap_or("Shop")));
        parts.extend(common.split('+').flat_map(|name| attribute("2.5.4.3", &value(name))));
        let email = self.get(role, "email").map(|email| encode(22, email.as_bytes()));
        parts.extend(email.iter().flat_map(|email| attribute("1.2.840.113549.1.9.1", email)));
        encode(SEQUENCE, &parts)
    }

    fn certificate(&self, role: &'a str) -> CertificateDer<'static> {
        let (issuer, how) = (self.issuer(role), self.get(role, "signature"));
        let (from, until) = match self.get(role, "time") {
            Some("past") => ("2020", "2021"),
            Some("future") => ("2200", "2201"),
            _ => ("2020", "2200"),
        };
        let time = |year: &str| match year.strip_prefix("20") {
            Some(year) => encode(23, format!("{year}0101000000Z").as_bytes()),
            None => encode(24, format!("{year}0101000000Z").as_bytes()),
        };
        let (signer, is_old) = (self.key(issuer), self.get(role, "version") == Some("1"));
        let algorithm = signer.sign(b"", how).0;
        let own = self.key(role);
        let (key_type, key) = match self.get(role, "key") {
            Some("ed448") => (alg_id::ED448, vec![4; 57]),
            Some("rsa1024") => (alg_id::RSA_ENCRYPTION, sequence(&[encode(INTEGER, &[0x55; 128]), number(3)])),
            _ => (own.id, own.public.clone()),
        };
        let body = sequence(&[
            if is_old { Vec::new() } else { encode(EXPLICIT, &number(2)) },
            number(serial(role)),
            algorithm.clone(),
            self.name(issuer, self.get(role, "issuer")),
            sequence(&[time(from), time(until)]),
            self.name(role, None),
            sequence(&[encode(SEQUENCE, &key_type), bits(&key)]),
            if is_old { Vec::new() } else { encode(EXPLICIT + 3, &sequence(&self.extensions(role))) },
        ]);
        let signature = signer.sign(if how == Some("forged") { b"other" } else { &body }, how).1;
        sequence(&[body, algorithm, bits(&signature)]).into()
    }

    fn extensions(&self, role: &'a str) -> Vec<Vec<u8>> {
        let (is_leaf, mut all) = (role == "leaf", Vec::new());
        let get = |key, default| self.get(role, key).or(default).filter(|value| !value.is_empty());
        let mut add = |id, is_critical: bool, value: Vec<u8>| {
            let critical = if is_critical { encode(1, &[0xff]) } else { Vec::new() };
            all.push(sequence(&[oid(id), critical, encode(OCTET_STRING, &value)]));
        };
        add("2.5.29.14", false, encode(OCTET_STRING, &[serial(role); 20]));
        if let Some(value) = get("ca", Some(if is_leaf { "no" } else { "yes" })) {
            let flag = (value != "no").then(|| encode(1, &[0xff]));
            add("2.5.29.19", true, sequence(&[flag, value.parse().ok().map(number)].map(Option::unwrap_or_default)));
        }
        if let Some(list) = get("usage", (!is_leaf).then_some("certs")) {
            let names = ["sign", "commit", "encipher", "data", "agree", "certs", "crls"];
            add("2.5.29.15", true, flags(list, &names));
        }
        if let Some(list) = get("netscape", None) {
            add("2.16.840.1.113730.1.1", false, flags(list, &["client", "server"]));
        }
        if let Some(list) = get("purpose", None) {
            let ids = list.split('+').map(|name| match name {
                "server" => oid("1.3.6.1.5.5.7.3.1"),
                "client" => oid("1.3.6.1.5.5.7.3.2"),
                _ => oid("2.5.29.37.0"),
            });
            add("2.5.29.37", false, sequence(&ids.collect::<Vec<_>>()));
        }
        if let Some(list) = get("names", is_leaf.then_some(HOST)) {
            add("2.5.29.17", false, sequence(&list.split('+').map(general_name).collect::<Vec<_>>()));
        }
        let subtrees = [("permit", EXPLICIT), ("exclude", EXPLICIT + 1)].map(|(key, tag)| {
            let bases = get(key, None)?.split('+').flat_map(|name| sequence(&[general_name(name)]));
            Some(encode(tag, &bases.collect::<Vec<_>>()))
        });
        if subtrees.iter().any(Option::is_some) {
            add("2.5.29.30", true, sequence(&subtrees.map(Option::unwrap_or_default)));
        }
        if let Some(how) = get("authority", None) {
            let issuer = self.issuer(role);
            let mut fields = encode(0x80, &[serial(issuer) + u8::from(how == "wrong-key"); 20]);
            fields.extend(encode(EXPLICIT + 1, &encode(DIRECTORY, &self.name(self.issuer(issuer), None))));
            fields.extend(encode(0x82, &[serial(issuer) + u8::from(how == "wrong-serial")]));
            add("2.5.29.35", false, encode(SEQUENCE, &fields));
        }
        if let Some(name) = get("with", None) {
            let (id, value) = rare_extension(name.trim_end_matches('!'));
            add(id, name.ends_with('!'), value);
        }
        all
    }
}

fn rare_extension(name: &str) -> (&'static str, Vec<u8>) {
    let qualifiers = sequence(&[sequence(&[oid("1.3.6.1.5.5.7.2.1"), encode(22, b"http://example.test")])]);
    match name {
        "policy" => ("2.5.29.32", sequence(&[sequence(&[oid("1.2.3.4")])])),
        "qualifier" => ("2.5.29.32", sequence(&[sequence(&[oid("1.2.3.4"), qualifiers])])),
        "mapping" => ("2.5.29.33", sequence(&[sequence(&[oid("1.2.3.4"), oid("1.2.3.5")])])),
        "explicit-policy" => ("2.5.29.36", sequence(&[encode(0x80, &[0])])),
        "inhibit-mapping" => ("2.5.29.36", sequence(&[encode(0x81, &[0])])),
        "inhibit-any" => ("2.5.29.54", number(0)),
        "crl" => {
            let point = encode(EXPLICIT, &encode(EXPLICIT, &general_name("http://example.test/crl")));
            ("2.5.29.31", sequence(&[sequence(&[point])]))
        }
        "duplicate" => ("2.5.29.14", encode(OCTET_STRING, &[9; 20])),
        "broken-purpose" => ("2.5.29.37", number(1)),
        "broken-constraints" => ("2.5.29.30", sequence(&[encode(EXPLICIT, &number(1))])),
        _ => ("1.2.3.4.5", number(1)),
    }
}

/// The type follows from the form.
fn general_name(name: &str) -> Vec<u8> {
    let addresses = name.split('/').map(|part| match part.parse().ok()? {
        IpAddr::V4(address) => Some(address.octets().to_vec()),
        IpAddr::V6(address) => Some(address.octets().to_vec()),
    });
    match (addresses.collect::<Option<Vec<_>>>(), name.split_once(':')) {
        (Some(addresses), _) => encode(IP, &addresses.concat()),
        (_, Some(("org", name))) => {
            encode(DIRECTORY, &sequence(&[attribute("2.5.4.10", &encode(19, name.as_bytes()))]))
        }
        (_, Some(("id", id))) => [&[0x88], &oid(id)[1..]].concat(),
        (_, Some(("dns", name))) => encode(DNS, name.as_bytes()),
        (_, Some(("email", name))) => encode(EMAIL, name.as_bytes()),
        (_, Some(("uri", host))) => encode(URI, host.as_bytes()),
        (_, Some(_)) => encode(URI, name.as_bytes()),
        _ => encode(DNS, name.as_bytes()),
    }
}

fn serial(role: &str) -> u8 {
    10 + 10 * ROLES.iter().position(|known| *known == role).unwrap() as u8
}

fn sequence(parts: &[Vec<u8>]) -> Vec<u8> {
    encode(SEQUENCE, &parts.concat())
}

fn attribute(id: &str, value: &[u8]) -> Vec<u8> {
    encode(SET, &sequence(&[oid(id), value.to_vec()]))
}

fn oid(text: &str) -> Vec<u8> {
    let numbers: Vec<u32> = text.split('.').map(|number| number.parse().unwrap()).collect();
    let mut content = vec![(40 * numbers[0] + numbers[1]) as u8];
    for number in &numbers[2..] {
        // Each byte has seven bits, and its highest bit says that more follow.
        let leading = [21, 14, 7].map(|shift| number >> shift).into_iter().filter(|bits| *bits > 0);
        content.extend(leading.map(|bits| 0x80 | bits as u8));
        content.push(*number as u8 & 0x7f);
    }
    encode(OID, &content)
}

fn number(value: u8) -> Vec<u8> {
    encode(INTEGER, &[value])
}

fn bits(bytes: &[u8]) -> Vec<u8> {
    encode(BIT_STRING, &[&[0], bytes].concat())
}

fn flags(list: &str, names: &[&str]) -> Vec<u8> {
    let byte: u8 = list.split('+').map(|name| 0x80 >> names.iter().position(|known| *known == name).unwrap()).sum();
    encode(BIT_STRING, &[byte.trailing_zeros() as u8, byte])
}

struct Key {
    kind: &'static str,
    id: alg_id::AlgorithmIdentifier,
    pkcs8: Vec<u8>,
    public: Vec<u8>,
    pair: Pair,
}

enum Pair {
    Ecdsa(EcdsaKeyPair),
    Ed25519(Ed25519KeyPair),
    Rsa(RsaKeyPair),
}

impl Key {
    fn new(kind: &'static str) -> Self {
        let random = &SystemRandom::new();
        let ecdsa = |id, algorithm| {
            let pkcs8 = EcdsaKeyPair::generate_pkcs8(algorithm, random).unwrap().as_ref().to_vec();
            let pair = EcdsaKeyPair::from_pkcs8(algorithm, &pkcs8).unwrap();
            Self { kind, id, pkcs8, public: pair.public_key().as_ref().to_vec(), pair: Pair::Ecdsa(pair) }
        };
        match kind {
            "p256" => ecdsa(alg_id::ECDSA_P256, &signature::ECDSA_P256_SHA256_ASN1_SIGNING),
            "p384" => ecdsa(alg_id::ECDSA_P384, &signature::ECDSA_P384_SHA384_ASN1_SIGNING),
            "ed25519" => {
                let (id, seed) = (alg_id::ED25519, [(); 32].map(|()| fastrand::u8(..)));
                let key = encode(OCTET_STRING, &encode(OCTET_STRING, &seed));
                let pkcs8 = sequence(&[number(0), encode(SEQUENCE, &id), key]);
                let pair = Ed25519KeyPair::from_seed_unchecked(&seed).unwrap();
                Self { kind, id, pkcs8, public: pair.public_key().as_ref().to_vec(), pair: Pair::Ed25519(pair) }
            }
            _ => {
                let pkcs8 = PrivatePkcs8KeyDer::from_pem_slice(RSA_KEY).unwrap().secret_pkcs8_der().to_vec();
                let (id, pair) = (alg_id::RSA_ENCRYPTION, RsaKeyPair::from_pkcs8(&pkcs8).unwrap());
                Self { kind, id, pkcs8, public: pair.public_key().as_ref().to_vec(), pair: Pair::Rsa(pair) }
            }
        }
    }

    /// Returns the algorithm and the signature, which is only a placeholder if AWS-LC can't sign with the algorithm.
    /// An empty message isn't signed.
    fn sign(&self, message: &[u8], how: Option<&str>) -> (Vec<u8>, Vec<u8>) {
        let random = &SystemRandom::new();
        let (id, padding): (_, &'static dyn signature::RsaEncoding) = match (self.kind, how) {
            ("rsa", Some("pss")) => (alg_id::RSA_PSS_SHA256, &signature::RSA_PSS_SHA256),
            ("rsa", Some("sha512")) => (alg_id::RSA_PKCS1_SHA512, &signature::RSA_PKCS1_SHA512),
            ("rsa", _) => (alg_id::RSA_PKCS1_SHA256, &signature::RSA_PKCS1_SHA256),
            ("ed25519", _) => (alg_id::ED25519, &signature::RSA_PKCS1_SHA256),
            (_, Some("sha512")) => (alg_id::ECDSA_SHA512, &signature::RSA_PKCS1_SHA256),
            ("p384", _) => (alg_id::ECDSA_SHA384, &signature::RSA_PKCS1_SHA256),
            _ => (alg_id::ECDSA_SHA256, &signature::RSA_PKCS1_SHA256),
        };
        let signature = match &self.pair {
            _ if message.is_empty() => Vec::new(),
            Pair::Ecdsa(pair) => pair.sign(random, message).unwrap().as_ref().to_vec(),
            Pair::Ed25519(pair) => pair.sign(message).as_ref().to_vec(),
            Pair::Rsa(pair) => {
                let mut signature = vec![0; 256];
                pair.sign(padding, random, message, &mut signature).unwrap();
                signature
            }
        };
        let id = match (&self.pair, how) {
            (Pair::Ecdsa(_), Some("sha1")) => oid("1.2.840.10045.4.1"),
            (Pair::Ecdsa(_), Some("sha224")) => oid("1.2.840.10045.4.3.1"),
            (Pair::Rsa(_), Some("sha1")) => oid("1.2.840.113549.1.1.5"),
            _ => id.to_vec(),
        };
        (encode(SEQUENCE, &id), signature)
    }
}
