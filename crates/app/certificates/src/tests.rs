//! Compares the verifier with OpenSSL and Java on generated chains. See `tests/data/chains/README.md`.

mod chain;

use std::fs;
use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::crypto::aws_lc_rs::default_provider;

use self::chain::Chain;
use super::*;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/data/chains");
const CASES: &str = include_str!("../../../../tests/data/chains/cases.tsv");
const COMBINATIONS: usize = 1200;

fn cases() -> impl Iterator<Item = (&'static str, &'static str)> {
    CASES.lines().map(|line| line.split_once('\t').unwrap())
}

/// The cases, and combinations with random keys. Most have only changes that are accepted alone.
fn descriptions() -> Vec<String> {
    // The recorded verdicts must not depend on the version of a crate.
    let mut state = 1_u64;
    let mut pick = |list: &[&'static str]| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        list[(state >> 33) as usize % list.len()]
    };
    let all: Vec<_> = cases().map(|(changes, _)| changes).collect();
    let valid: Vec<_> = cases().filter(|(_, expected)| *expected == "ok").map(|(changes, _)| changes).collect();
    let combinations = (0..COMBINATIONS).map(|number| {
        let keys = ["leaf", "ca", "root"].map(|role| {
            format!("{role}.key={}", pick(&["p256", "p256", "p256", "p256", "ed25519", "ed25519", "p384", "rsa"]))
        });
        let changes = [pick(&valid), pick(&valid), pick(&valid), pick(if number % 3 == 0 { &all } else { &valid })];
        format!("{} {}", keys.join(" "), changes.join(" "))
    });
    all.iter().map(|changes| (*changes).to_owned()).chain(combinations).collect()
}

fn verify_with(roots: &Roots, chain: &Chain) -> Result<(), String> {
    let algorithms = default_provider().signature_verification_algorithms.all;
    roots.verify(&chain.leaf, &chain.sent, chain.host.as_deref(), UnixTime::now(), algorithms)
}

fn verify(chain: &Chain) -> Result<(), String> {
    verify_with(&Roots::new(&chain.trusted, "FILE"), chain)
}

fn recorded() -> Vec<char> {
    fs::read_to_string(format!("{FOLDER}/verdicts.txt")).unwrap().replace(char::is_whitespace, "").chars().collect()
}

fn compare(verdicts: &[char]) {
    let (descriptions, mut wrong) = (descriptions(), Vec::new());
    assert_eq!(descriptions.len(), verdicts.len(), "record the verdicts again");
    for (description, verdict) in descriptions.iter().zip(verdicts) {
        match (verify(&Chain::new(description)), verdict) {
            (Ok(()), '-') => wrong.push(format!("both refuse: {description}")),
            // Both let a wildcard stand for a host that name constraints rule out.
            (Err(cause), 'b') if description.contains('*') && cause.ends_with(" kafka-0.example.test") => {
                assert!(cause.contains("has name constraints"), "{description}: {cause}");
            }
            (Err(cause), 'b') => wrong.push(format!("both accept: {description}: {cause}")),
            _ => {}
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn refusals_name_their_cause() {
    let wrong = cases().filter_map(|(changes, expected)| {
        let outcome = verify(&Chain::new(changes)).err();
        let is_right = outcome.as_ref().map_or(expected == "ok", |cause| expected != "ok" && cause.contains(expected));
        (!is_right).then(|| format!("{changes}: {outcome:?}"))
    });
    assert_eq!(wrong.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn agrees_with_the_recorded_verdicts() {
    compare(&recorded());
}

#[test]
#[ignore = "needs openssl"]
fn agrees_with_openssl() {
    let folder = tempfile::tempdir().unwrap();
    let openssl: Vec<_> = (descriptions().iter().enumerate())
        .map(|(number, description)| ask_openssl(&Chain::new(description), &folder.path().join(number.to_string())))
        .collect();
    let is_blessing = std::env::var_os("KAFKASCOPE_BLESS").is_some();
    let java: Vec<_> = if is_blessing {
        let output = Command::new("java").arg(format!("{FOLDER}/Verify.java")).arg(folder.path()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout.iter().map(|digit| *digit == b'1').collect()
    } else {
        recorded().iter().map(|verdict| "jb".contains(*verdict)).collect()
    };
    let letter = |(openssl, java)| ['-', 'o', 'j', 'b'][usize::from(openssl) + 2 * usize::from(java)];
    let verdicts: Vec<_> = openssl.into_iter().zip(java).map(letter).collect();
    if is_blessing {
        let lines = verdicts.chunks(100).flat_map(|line| line.iter().chain(&['\n']));
        fs::write(format!("{FOLDER}/verdicts.txt"), lines.collect::<String>()).unwrap();
    }
    compare(&verdicts);
}

/// Also leaves the files for Java in the folder.
fn ask_openssl(chain: &Chain, folder: &Path) -> bool {
    let pem = |certificates: &[CertificateDer<'_>]| {
        let section =
            |der| ["-----BEGIN CERTIFICATE-----", &STANDARD.encode(der), "-----END CERTIFICATE-----\n"].join("\n");
        certificates.iter().map(section).collect::<String>()
    };
    fs::create_dir(folder).unwrap();
    fs::write(folder.join("chain.pem"), pem(std::slice::from_ref(&chain.leaf)) + &pem(&chain.sent)).unwrap();
    fs::write(folder.join("trusted.pem"), pem(&chain.trusted)).unwrap();
    fs::write(folder.join("host"), chain.host.as_deref().unwrap_or_default()).unwrap();
    fs::write(folder.join("key"), chain.key).unwrap();
    let mut command = Command::new("openssl");
    command.args("verify -purpose sslserver -auth_level 2 -trusted trusted.pem -untrusted chain.pem".split(' '));
    if let Some(host) = &chain.host {
        // librdkafka removes a final dot.
        let option = if host.parse::<IpAddr>().is_ok() { "-verify_ip" } else { "-verify_hostname" };
        command.args([option, host.trim_end_matches('.')]);
    }
    command.arg("chain.pem").current_dir(folder).output().unwrap().status.success()
}

#[test]
fn public_wildcards_need_a_domain() {
    let chain = Chain::new("leaf.names=*.com host=example.com");
    let roots = Roots { is_system: true, ..Roots::new(&chain.trusted, "FILE") };
    assert!(verify_with(&roots, &chain).unwrap_err().contains("a wildcard must be"));
}

/// Java refuses the first change of each pair, and OpenSSL the second.
#[test]
fn the_objections_of_both_add_up() {
    for (first, second, cause) in [
        ("leaf.subject=", "trust=ca", "neither a subject nor a critical subjectAltName"),
        ("root.permit=example.test ca.cn=sub", "leaf.purpose=any", "name constraints that don't allow sub"),
    ] {
        assert_eq!([first, second].map(|change| verify(&Chain::new(change))), [Ok(()), Ok(())]);
        let refusal = verify(&Chain::new(&format!("{first} {second}"))).unwrap_err();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

#[test]
fn ec_keys_need_the_usage_for_signatures() {
    let may_sign = |changes| Certificate::parse(&Chain::new(changes).leaf).unwrap().may_sign_key_exchange();
    assert!(may_sign("") && may_sign("leaf.key=rsa leaf.usage=encipher"));
    assert!(!may_sign("leaf.usage=encipher"));
}

#[test]
fn limits_the_work() {
    let refusal = |description: String| verify(&Chain::new(&description)).unwrap_err();
    // These all sign each other.
    let circle = |count| format!("ca.by=ca send={}other", "ca+".repeat(count));
    assert!(refusal(circle(31)).contains("more signature checks than the limit of 100"));
    assert!(refusal(circle(32)).contains("more CA certificates than the limit of 32"));
    let names = "example.test+".repeat(400);
    assert!(refusal(format!("ca.permit={names}a leaf.names={names}a")).contains("more comparisons than the limit"));
}
