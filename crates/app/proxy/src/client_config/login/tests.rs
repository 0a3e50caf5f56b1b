use std::fmt::Write;
use std::path::Path;

use super::*;
use crate::client_config::{ClientConfig, Sources};

fn read(name: &str, text: &str) -> Result<(String, String), String> {
    let file = SettingsFile::parse(Path::new(name), text.into())?;
    let config = ClientConfig::read_with_login(&Sources { file: Some(&file), ..Sources::default() })?;
    let login = config.login.unwrap();
    assert!(!format!("{login:?}").contains(&login.password));
    Ok((login.user, login.password))
}

fn plain(lines: &str) -> Result<(String, String), String> {
    read("file", &format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n{lines}"))
}

#[test]
fn reads_the_logins_of_java_librdkafka_and_spring() {
    let expected = Ok(("alice".to_owned(), "p;w= d".to_owned()));
    for lines in [
        "sasl.username=alice\nsasl.password=p;w= d\nbootstrap.servers=${BROKERS}",
        r#"sasl.jaas.config=a.PlainLoginModule required username="alice" password="p;w= d";"#,
        "sasl.jaas.config=a.B required \\\n  password = 'p;w= d' /* a; b */ \\\n  username=alice ; // c",
    ] {
        assert_eq!(plain(lines), expected, "{lines}");
    }
    let spring = "spring.kafka:\n  security.protocol: SASL_PLAINTEXT\n  properties:\n    sasl.mechanism: PLAIN\n    \
                  sasl.jaas.config: a.B required username='alice' password='p;w= d';\n";
    assert_eq!(read("application.yml", spring), expected);
    let second = format!("{spring}  admin.properties.sasl.jaas.config: a.B required username=b password=c;");
    assert!(read("application.yml", &second).unwrap_err().contains("several values"));
}

#[test]
fn errors_name_the_cause_but_not_the_password() {
    for (lines, cause) in [
        ("sasl.password=hunter2", "PLAIN needs sasl.jaas.config, or sasl.username and sasl.password"),
        ("sasl.jaas.config=a.B required password=hunter2;", "has no username"),
        ("sasl.jaas.config=a.B required username=a password=\"hunter2;", "expected MODULE required"),
        ("sasl.jaas.config=a.B required username=a password=hunter2", "expected MODULE required"),
        ("sasl.username=a\nsasl.password=${hunter2}", "give the value itself"),
        ("sasl.mechanism=OAUTHBEARER", "OAUTHBEARER isn't supported"),
        ("sasl.mechanism=", "GSSAPI isn't supported"),
    ] {
        let error = plain(lines).unwrap_err();
        assert!(error.contains(cause) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn random_passwords_survive_quoting() {
    let mut random = fastrand::Rng::with_seed(1);
    let alphabet = ['a', 'n', '7', ' ', '\t', '\\', '"', '\'', '=', ';', '/', '*', 'ü', '😀'];
    for _ in 0..2000 {
        let password: String = (0..random.usize(..12)).map(|_| random.choice(alphabet).unwrap()).collect();
        let _ = jaas_options(&password);
        let quote = random.choice(['"', '\'']).unwrap();
        let mut entry = format!("a.B required password={quote}");
        for character in password.chars() {
            match character {
                ..='\u{ff}' if random.bool() => write!(entry, "\\{:03o}", u32::from(character)).unwrap(),
                '\t' => entry.push_str("\\t"),
                _ if character == '\\' || character == quote => entry.extend(['\\', character]),
                _ => entry.push(character),
            }
        }
        entry.extend([quote, ';']);
        assert_eq!(jaas_options(&entry).unwrap()["password"], password, "{entry}");
    }
}
