//! Tests whole configurations, with stores that keytool and OpenSSL wrote.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_certificates::der::{EXPLICIT, INTEGER, OCTET_STRING, OID, SEQUENCE, encode};
use kafkascope_certificates::pem::Layout;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::version::{TLS12, TLS13};

use super::contents::Store;
use super::*;
use crate::upstream::identity::Identity;
use crate::upstream::tests::{Party, STORES, assert_has, expired, outcome, stored_server};

const CA: &str = "ssl.ca.location=ca.pem";

/// Reads properties that are separated by `|`, as if they were next to the stores.
fn read(lines: &str) -> Result<ClientConfig, String> {
    let text = format!("security.protocol=ssl\n{}", lines.replace('|', "\n"));
    let result = ClientConfig::from_properties(
        &Properties::parse(text.as_bytes())?.0,
        Purpose::Forwarding,
        Path::new(STORES),
        Budget::FULL,
    );
    let shown = format!("{result:?}");
    assert!(!shown.contains("-secret") && !shown.contains("MII"), "{shown}");
    Ok(result?)
}

fn stored(name: &str) -> Vec<u8> {
    fs::read(Path::new(STORES).join(name)).unwrap()
}

fn inline(name: &str, line_break: &str) -> String {
    String::from_utf8(stored(name)).unwrap().lines().collect::<Vec<_>>().join(line_break)
}

fn pem(label: &str, der: &[u8]) -> String {
    format!("-----BEGIN {label}----- {} -----END {label}-----", STANDARD.encode(der))
}

#[test]
fn reads_trust_stores() {
    for lines in [
        CA,
        "ssl.truststore.location=trust.jks",
        "ssl.truststore.location=trust.jks|ssl.truststore.password=store-secret|ssl.truststore.type=PKCS12",
        "ssl.truststore.location=trust.p12|ssl.truststore.password=store-secret ",
        "ssl.truststore.location=ca.pem|ssl.truststore.type=PEM",
        &format!("ssl.truststore.certificates={}", inline("ca.pem", " \\\n  ")),
        &format!("ssl.ca.pem={}", inline("ca.pem", "\\n")),
        &format!("{CA}|ssl.ca.pem={}", inline("client.pem", "\\n")),
        &format!("ssl.ca.location=client.pem|ssl.ca.pem={}", inline("ca.pem", "\\n")),
        &format!("{CA}|ssl.trustmanager.algorithm=SunX509"),
    ] {
        let config = read(lines).unwrap();
        assert!(config.warnings.is_empty() && !config.has_client_certificate && !config.has_sasl);
        for version in [&TLS12, &TLS13] {
            assert_eq!(outcome(&config.connector, stored_server(version), "localhost"), "ok", "{lines}");
        }
    }
}

/// Connects with a file or folder as `key`. Returns the outcome, followed by the warnings.
fn trusting(key: &str, path: &Path) -> String {
    let config = match read(&format!("{key}={}", path.display().to_string().replace('\\', "/"))) {
        Ok(config) => config,
        Err(error) => return error,
    };
    outcome(&config.connector, stored_server(&TLS13), "localhost") + &config.warnings.concat()
}

#[test]
fn trusts_the_sections_of_pem_files_that_clients_trust() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("bundle.pem");
    let (ca, other) = (inline("ca.pem", "\n"), inline("client.pem", "\n"));
    let with_settings = |tag, purpose: u8| {
        let purposes = encode(tag, &encode(OID, &[0x2b, 6, 1, 5, 5, 7, 3, purpose]));
        let der = CertificateDer::from_pem_slice(ca.as_bytes()).unwrap();
        pem("TRUSTED CERTIFICATE", &[&*der, &encode(SEQUENCE, &purposes)].concat())
    };
    for (text, librdkafka, java) in [
        (format!("# Dr. Müller\n{other}\nsubject=CN = test-ca\n{ca}"), "ok", "ok"),
        (format!("{other}{ca}"), "ok", "ok"),
        (ca.replace('\n', " \t\n"), "ok", "ok"),
        (format!("{ca}\n#{}", other.replace('\n', "\n#")), "ok", "ok"),
        (format!("{other}\n# {ca}"), "unknown CA", "unknown CA"),
        (format!("{other}\n  {}", ca.replace('\n', "\n  ")), "doesn't start with -----BEGIN", "ok"),
        (format!("{other}\n{}", ca.replace("-----", "—–")), "doesn't start with", "doesn't start with"),
        (format!("Our CA\n{}", ca.replace("-----", "—–")), "doesn't start with", "doesn't start with"),
        (format!("{}\n{other}", &ca[..100]), "damaged", "damaged"),
        (with_settings(SEQUENCE, 1), "ok", "ok"),
        (with_settings(SEQUENCE, 2), "unknown CA", "unknown CA"),
        (format!("{ca}\n{}", with_settings(EXPLICIT, 1)), "marked as not trusted", "marked as not trusted"),
    ] {
        let latin_1 = text.chars().map(|c| u8::try_from(c).ok()).collect();
        for file in kafkascope_testing::variants(&text).into_iter().chain::<Option<_>>(latin_1) {
            fs::write(&path, file).unwrap();
            assert_has(&trusting("ssl.ca.location", &path), librdkafka);
            assert_has(&trusting("ssl.truststore.location", &path), java);
            assert!(librdkafka != "ok" || kafkascope_certificates::roots::read(&path).is_ok(), "{text}");
        }
    }
}

#[test]
fn trusts_only_hashed_names_in_folders() {
    // From `openssl x509 -hash`.
    const HASH: &str = "728616e5";
    for (names, expected) in [
        (format!("{HASH}.0"), "ok"),
        (format!("other:{HASH}.0 {HASH}.1"), "ok"),
        (format!("{HASH}.1"), "openssl rehash"),
        (format!("ca.pem ca.pem.disabled {HASH}.0.old 00000000.0"), "openssl rehash"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        for name in names.split(' ') {
            let (source, name) = name.strip_prefix("other:").map_or(("ca.pem", name), |name| ("client.pem", name));
            fs::write(folder.path().join(name), stored(source)).unwrap();
        }
        assert_has(&trusting("ssl.ca.location", folder.path()), expected);
    }
}

#[test]
fn reads_keys() {
    let key = |name| format!("ssl.certificate.location=client.pem|ssl.key.password=key-secret|ssl.key.location={name}");
    let store = |name| format!("ssl.keystore.password=store-secret|ssl.keystore.location={name}");
    let (chain, encrypted) = (inline("client.pem", " "), inline("pkcs8-des3.key", " "));
    for lines in [
        key("client.key"),
        key("pkcs8-aes.key"),
        key("pkcs1-des3.key"),
        key("sec1-aes.key|ssl.certificate.location=broker.pem"),
        store("openssl.p12"),
        store("openssl-legacy.p12|ssl.key.password=other-secret"),
        store("keytool.p12"),
        store("keytool.jks|ssl.key.password=key-secret-ü"),
        "ssl.keystore.location=openssl-open.p12".into(),
        format!("ssl.keystore.certificate.chain={chain}|ssl.keystore.key={encrypted}|ssl.key.password=key-secret"),
        format!("ssl.certificate.pem={chain}|ssl.key.pem={}", inline("client.key", "\\n")),
    ] {
        assert!(read(&format!("{CA}|{lines}")).expect(&lines).has_client_certificate);
    }
}

#[test]
fn verifies_as_much_as_the_file_says() {
    let other = "ssl.truststore.location=openssl-open.p12";
    for (lines, warnings, expected) in [
        (CA.to_owned(), 0, "is for localhost, not for 127.0.0.1"),
        (format!("{CA}|ssl.endpoint.identification.algorithm=HTTPS"), 0, "not for 127.0.0.1"),
        (format!("{CA}|ssl.endpoint.identification.algorithm=none"), 1, "ok"),
        (format!("{CA}|ssl.endpoint.identification.algorithm="), 1, "ok"),
        // The CA is only in the chain of that store's key.
        (format!("{other}|ssl.endpoint.identification.algorithm="), 1, "unknown CA, 'CN=test-ca'"),
        (format!("{other}|enable.ssl.certificate.verification=false"), 1, "ok"),
        (format!("{CA}|ssl.provider=a|security.providers=b"), 2, "not for 127.0.0.1"),
        (format!("{CA}|ssl.enabled.protocols=TLSv1.3"), 0, "no TLS version in common"),
    ] {
        let config = read(&lines).unwrap();
        assert_eq!(config.warnings.len(), warnings);
        assert_has(&outcome(&config.connector, stored_server(&TLS12), "127.0.0.1"), expected);
    }
}

#[test]
fn errors_name_their_cause() {
    let old = Party::new("old", None, expired);
    let (certificate, key) = (pem("CERTIFICATE", &old.chain[0]), pem("PRIVATE KEY", &old.key.serialize_der()));
    for (lines, expected) in [
        ("security.protocol=TLS", "security.protocol must be"),
        ("bootstrap.servers=a:b", "bootstrap.servers: invalid address 'a:b'"),
        ("security.protocol=SASL_SSL", "its default GSSAPI binds the login"),
        ("security.protocol=SASL_SSL|sasl.mechanism=AWS_MSK_IAM", "docs/tls.md"),
        ("security.protocol=sasl_plaintext|sasl.mechanisms=gssapi", "sasl.mechanisms: gssapi binds"),
        ("ssl.ca.location=missing.pem", "ssl.ca.location (missing.pem): "),
        ("ssl.ca.location=client.key", "no certificate found"),
        ("ssl.ca.location=README.md", "not in JKS, PKCS12, PEM or DER format"),
        ("ssl.trustmanager.algorithm=SPIFFE", "ssl.trustmanager.algorithm isn't supported"),
        ("ssl.ca.location=“ca.pem”", "remove the quotes"),
        ("ssl.truststore.location=trust.jks\u{a0}", "invisible character"),
        ("security.protocol=SSL # TLS", "a comment needs a line of its own"),
        ("security.protocol=SASL_SSL|sasl.mechanism='GSSAPI'", "remove the quotes"),
        ("ssl.enabled.protocols=TLSv1.2,TLSv1.3 # both", "without quotes or comments"),
        (&format!("ssl.ca.location={STORES}"), "openssl rehash"),
        ("ssl.crl.location=a", "ssl.crl.location isn't supported"),
        ("ssl.endpoint.identification.algorithm=\"\"", "without quotes"),
        ("ssl.truststore.location=C:\\a", "write \\ as \\\\"),
        ("ssl.truststore.location=trust.p12", "the store needs a password; set ssl.truststore.password"),
        ("ssl.truststore.location=trust.jks|ssl.truststore.password=x-secret", "store; check ssl.truststore.password"),
        ("ssl.truststore.location=trust.jks|ssl.truststore.password=${file:a:x-secret}", "config providers"),
        (
            "ssl.keystore.location=openssl-legacy.p12|ssl.keystore.password=x-secret",
            "store; check ssl.keystore.password",
        ),
        ("ssl.keystore.location=keytool.jks|ssl.keystore.password=store-secret", "key needs a password; set ssl.key."),
        ("ssl.keystore.location=keytool.jks|ssl.key.password=x-secret", "private key; check ssl.key.password"),
        ("ssl.keystore.location=trust.jks", "no private key found, only certificates"),
        ("ssl.key.location=pkcs1-des3.key|ssl.key.password=x-secret", "wrong password for the private key"),
        ("ssl.key.location=pkcs8-scrypt.key", "openssl pkcs8"),
        ("ssl.key.location=client.key", "no certificate for the private key"),
        ("ssl.certificate.location=client.pem", "but ssl.key.location isn't"),
        ("ssl.key.location=client.key|ssl.certificate.location=ca.pem", "doesn't match"),
        ("ssl.keystore.location=broker.key|ssl.certificate.location=ca.pem", "doesn't match"),
        (&format!("ssl.key.location={}", inline("client.key", " ")), "must be the path of a file"),
        (&format!("ssl.key.pem={key}|ssl.certificate.pem={certificate}"), "'CN=old' expired on 2020-02-03"),
    ] {
        assert_has(&read(&format!("{CA}|{lines}")).unwrap_err(), expected);
    }
}

#[test]
fn reads_files() {
    let folder = tempfile::tempdir().unwrap();
    let (path, store) = (folder.path().join("client.properties"), folder.path().join("beside.jks"));
    assert_has(&SettingsFile::read(&path).err().unwrap(), "cannot read ");
    let read = |text: &[u8]| {
        fs::write(&path, text).unwrap();
        ClientConfig::read(&Sources { file: Some(&SettingsFile::read(&path)?), ..Sources::default() })
            .map_err(String::from)
    };
    fs::write(&store, stored("trust.jks")).unwrap();
    let text =
        b"metadata.broker.list=a,b:1\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.ca.location=beside.jks";
    let config = read(text).unwrap();
    assert!(config.has_sasl && config.connector.has_tls());
    assert_eq!((config.bootstrap.len(), config.files), (2, vec![store]));
    let spring = "spring.kafka.security.protocol=SSL\nspring.kafka.ssl.trust-store-location=classpath:beside.jks";
    assert!(read(spring.as_bytes()).unwrap().connector.has_tls());
    assert_has(
        &read(format!("{spring}\nspring.kafka.ssl.bundle=a").as_bytes()).unwrap_err(),
        "ssl.bundle isn't supported",
    );
    assert_has(
        &read(b"spring:\n  kafka:\n    security:\n      protocol: TLS").unwrap_err(),
        "security.protocol must be",
    );
    assert_has(&read(b"producer.security.protocol=SSL").unwrap_err(), "add -X security.protocol=");
    let config = read(b"ssl.ca.location=beside.jks").unwrap();
    assert!(!config.connector.has_tls());
    assert_has(&config.warnings[0], "security.protocol isn't set");
    assert_has(&read(b"").unwrap().warnings[0], "has no properties");
    assert_has(&read(&stored("trust.jks")).unwrap_err(), "client.properties: not a properties file");
}

#[test]
fn limits_iterations() {
    let value = |tag, parts: &[&[u8]]| encode(tag, &parts.concat());
    let parameters = value(SEQUENCE, &[&value(OCTET_STRING, &[b"salt"]), &value(INTEGER, &[&[0x7f; 9]])]);
    let scheme = value(SEQUENCE, &[&value(OID, &[b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01\x03"]), &parameters]);
    let key = pem("ENCRYPTED PRIVATE KEY", &value(SEQUENCE, &[&scheme, &value(OCTET_STRING, &[&[0; 8]])]));
    assert_has(&read(&format!("{CA}|ssl.key.pem={key}")).unwrap_err(), "10 million iterations");
}

#[test]
fn damaged_stores_never_panic() {
    let mut random = fastrand::Rng::with_seed(1);
    for (name, password) in [
        ("keytool.jks", "key-secret-ü"),
        ("openssl-open.p12", ""),
        ("pkcs8-des3.key", "key-secret"),
        ("sec1-aes.key", "key-secret"),
    ] {
        let original = stored(name);
        for _ in 0..200 {
            let (mut bytes, at) = (original.clone(), random.usize(..original.len()));
            match random.u8(..8) {
                0 => bytes.truncate(at),
                1 => bytes.insert(at, random.u8(..)),
                2 => bytes[at] = random.choice([0, 0x80, 0x84, 0xff]).unwrap(),
                _ => bytes[at] ^= 1 << random.u8(..8),
            }
            let budget = &mut { Budget::FULL };
            let Ok(store) = Store::parse(&bytes, None, Layout::Free, budget) else { continue };
            let certificates: Vec<_> = store.certificates.iter().map(|entry| &entry.der).collect();
            for key in store.keys.iter().filter_map(|key| key.decrypt(password, budget).ok()) {
                let _ = Identity::new(&key, &certificates);
            }
        }
    }
}
