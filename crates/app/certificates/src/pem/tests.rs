//! Seeded sections in every layout, and a comparison with OpenSSL.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;

use super::*;

fn lines(bytes: &[u8]) -> Vec<String> {
    STANDARD.encode(bytes).as_bytes().chunks(64).map(|line| String::from_utf8(line.to_vec()).unwrap()).collect()
}

fn contents(text: &str, layout: Layout) -> Option<Vec<Vec<u8>>> {
    let sections = Sections::parse(text, layout)?;
    sections.all.iter().map(|section| section.decode().map(Pem::into_contents)).collect()
}

#[test]
fn reads_any_bytes_in_any_layout() {
    let mut random = Rng::with_seed(1);
    let mut slashes = 0;
    for _ in 0..300 {
        // Bytes of 0xff are slashes in base64.
        let bytes: Vec<u8> =
            (0..random.usize(1..400)).map(|_| if random.bool() { 0xff } else { random.u8(..) }).collect();
        let lines = lines(&bytes);
        slashes += lines.iter().filter(|line| line.starts_with("//")).count();
        let headers =
            *random.choice(&[&[][..], &["Proc-Type: 4,ENCRYPTED", "DEK-Info: AES-128-CBC,00FF", ""]]).unwrap();
        let mut all = vec!["-----BEGIN RSA PRIVATE KEY-----"];
        all.extend(headers.iter().copied().chain(lines.iter().map(String::as_str)));
        all.push("-----END RSA PRIVATE KEY-----");
        for (line_end, layout) in [
            ("\n", Layout::Lines),
            (" \t\n", Layout::Lines),
            ("\n\n", Layout::Lines),
            ("\n    ", Layout::Free),
            (" ", Layout::Free),
            ("\\n", Layout::Free),
            ("\\r\\n", Layout::Free),
        ] {
            let section = all.join(line_end);
            let text = format!("// {}\nBag Attributes\n{section}{section}\n# end", all.join("\n// "));
            assert_eq!(contents(&text, layout), Some(vec![bytes.clone(); 2]), "{text}");
            let first = Sections::parse(&text, layout).unwrap().all[0].decode().unwrap();
            assert_eq!(first.headers().get(CIPHER_HEADER), (!headers.is_empty()).then_some("AES-128-CBC,00FF"));
        }
    }
    assert!(slashes > 100, "{slashes}");
}

/// Kafka's `PemParser` has the pattern `-+BEGIN\s*.*NAME[^-]*-+\s+`, and the same for `END`.
#[test]
fn the_free_layout_takes_any_number_of_dashes() {
    for (first, last) in [
        ("-----BEGIN CERTIFICATE----", "-----END CERTIFICATE-----"),
        ("----BEGIN CERTIFICATE-----", "-----END CERTIFICATE----"),
        ("-BEGIN CERTIFICATE-", "-END CERTIFICATE-"),
        ("------BEGIN  CERTIFICATE ------", "------END CERTIFICATE------"),
    ] {
        let text = format!("subject=my-host\n{first}\nAQID\n{last}\n{first}\nBAUG\n{last}");
        assert!(has_section(&text), "{text}");
        assert_eq!(contents(&text, Layout::Free), Some(vec![vec![1, 2, 3], vec![4, 5, 6]]), "{text}");
        assert_ne!(contents(&text, Layout::Lines), contents(&text, Layout::Free), "{text}");
    }
    assert!(!has_section("/etc/kafka-BEGINNER-ca.pem"));
}

#[test]
fn refuses_damaged_sections() {
    for text in [
        "-----BEGIN CERTIFICATE-----\nAQID\n",
        "-----BEGIN CERTIFICATE-----\nAQI\n-----END CERTIFICATE-----\n",
        "-----BEGIN CERTIFICATE-----\nAQID\n-----END PRIVATE KEY-----\n",
        "-----BEGIN CERTIFICATE-----\nAQID\n-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n",
    ] {
        assert_eq!(contents(text, Layout::Lines), None, "{text}");
    }
}

/// `KAFKASCOPE_PEM_SAMPLE=FOLDER` takes another sample that `tests/data/pem/make.py` has written.
#[test]
fn reads_the_same_bytes_as_openssl() {
    const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/data/pem");
    let folder = std::env::var("KAFKASCOPE_PEM_SAMPLE").unwrap_or(SAMPLE.to_owned());
    let [text, digests] =
        ["sample.pem", "sample.sha256"].map(|name| fs::read_to_string(format!("{folder}/{name}")).unwrap());
    assert!(text.contains("\n//"));
    for (text, layout) in [(text.clone(), Layout::Lines), (text.replace('\n', " "), Layout::Free)] {
        let sections = contents(&text, layout).unwrap();
        assert_eq!(sections.len(), digests.lines().count());
        for (der, expected) in sections.iter().zip(digests.lines()) {
            assert_eq!(STANDARD.encode(aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, der)), expected);
        }
    }
}
