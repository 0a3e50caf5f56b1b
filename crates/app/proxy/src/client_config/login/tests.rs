use std::fmt::Write;
use std::path::Path;

use super::*;
use crate::client_config::{Application, ClientConfig, SettingsFile, Sources};

fn read(name: &str, text: &str) -> Result<(String, String), String> {
    let file = SettingsFile::parse(Path::new(name), text.into())?;
    let application = Some(&Application::beside(Some(&file)));
    let config = ClientConfig::read_with_login(&Sources { file: Some(&file), application, ..Sources::default() })?;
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
    assert!(read("application.yml", &second).unwrap_err().contains("give a file with only one login"));
}

/// The user of the login, or the error. Lines are separated by `|`, and `@NAME` stands for a login of that user.
fn user_of(path: &Path, lines: &str) -> String {
    read(path.to_str().unwrap(), &with_logins(lines)).map_or_else(|error| error, |(user, _)| user)
}

fn with_logins(lines: &str) -> String {
    let line = |line: &str| match line.split_once('@') {
        Some((start, user)) => format!("{start}a.B required username={user} password=hunter2;\n"),
        None => format!("{line}\n"),
    };
    lines.split('|').map(line).collect()
}

const QUARKUS: &str = "kafka.security.protocol=SASL_PLAINTEXT|kafka.sasl.mechanism=PLAIN";
const SPRING: &str = "spring.kafka.security.protocol=SASL_PLAINTEXT|spring.kafka.properties.sasl.mechanism=PLAIN";

#[test]
fn quarkus_logs_in_with_its_active_profile() {
    let logins = "%prod.kafka.sasl.jaas.config=@prod|%dev,test.kafka.sasl.jaas.config=@dev";
    for (lines, expected) in [
        ("quarkus.profile=dev", "dev"),
        ("quarkus.profile=prod|kafka.sasl.jaas.config=@base", "prod"),
        ("quarkus.profile=other|kafka.sasl.jaas.config=@base", "base"),
        ("quarkus.profile=prod,test", "dev"),
        ("quarkus.profile=other|quarkus.config.profile.parent=prod", "prod"),
        ("quarkus.profile=other", "in the file of --client-config"),
        (
            "quarkus.profile=other|%prod.kafka.sasl.username=a|%prod.kafka.sasl.password=b",
            "in the file of --client-config",
        ),
        ("kafka.sasl.jaas.config=@base", "add -X quarkus.profile=NAME, or PARENT,NAME if it has one"),
    ] {
        let user = user_of(Path::new("missing/application.properties"), &format!("{QUARKUS}|{logins}|{lines}"));
        assert!(user.ends_with(expected) && !user.contains("hunter2"), "{lines}: {user}");
    }
}

#[test]
fn spring_logs_in_with_its_active_profile() {
    for key in ["spring.kafka.properties.sasl.jaas.config", "sasl.jaas.config"] {
        let document = |name: &str| format!("#---|spring.config.activate.on-profile={name}|{key}=@{name}");
        for (lines, expected) in [
            ("spring.profiles.active=dev".to_owned(), "dev"),
            ("spring.profiles.active=all|spring.profiles.group.all=prod".to_owned(), "prod"),
            (format!("spring.profiles.active=other|{key}=@base"), "base"),
            ("spring.profiles.active=other".to_owned(), "in the file of --client-config"),
            ("spring.profiles.active=${PROFILE:prod}".to_owned(), "-X spring.profiles.active=NAME"),
            (format!("{key}=@base"), "-X spring.profiles.active=NAME"),
        ] {
            let text = format!("{SPRING}|{lines}|{}|{}", document("dev"), document("prod"));
            let user = user_of(Path::new("missing/application.properties"), &text);
            assert!(user.ends_with(expected) && !user.contains("hunter2"), "{key}, {lines}: {user}");
        }
    }
}

#[test]
fn only_the_file_of_the_active_profile_is_read() {
    for (settings, active, key) in [
        (SPRING, "spring.profiles.active", "spring.kafka.properties.sasl.jaas.config"),
        (QUARKUS, "quarkus.profile", "kafka.sasl.jaas.config"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        for name in ["dev", "prod"] {
            let path = folder.path().join(format!("application-{name}.properties"));
            std::fs::write(path, with_logins(&format!("{key}=@{name}"))).unwrap();
        }
        for (profile, expected) in [("dev", "dev"), ("other", "base")] {
            let lines = format!("{settings}|{active}={profile}|{key}=@base");
            assert_eq!(user_of(&folder.path().join("application.properties"), &lines), expected, "{lines}");
        }
    }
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
