use super::*;
use crate::dissect::MASK;

const SETTINGS: &str = r#"{"properties":{"connection.user":"app","connection.password":"a\"b","ssl.key.password":null,
    "API_KEY":"c","connection.uri":"mongodb://app:d@db","query":"select * from t where user_id=1",
    "database.password":"${file:/secrets:db}","options":"x=\u00e9\npassword=\"e\"","connection.password":"f"}}"#;

fn secrets<'v>(key: &str, value: &'v str) -> Vec<&'v str> {
    let secrets = Form::of(key.as_bytes()).map_or_default(|form| form.secrets_in(value.as_bytes()));
    secrets.into_iter().map(|secret| &value[secret.range]).collect()
}

fn secrets_of_setting<'v>(name: &str, value: &'v str) -> Vec<&'v str> {
    settings::secrets(name.as_bytes(), value.as_bytes()).into_iter().map(|range| &value[range]).collect()
}

fn masked(value: &[u8]) -> Vec<u8> {
    let mut masked = value.to_vec();
    for secret in Form::Settings.secrets_in(value) {
        masked[secret.range].fill(MASK);
    }
    masked
}

#[test]
fn finds_secrets_only_in_the_forms_of_connect() {
    let expected = [r#"a\"b"#, "c", "d", "e", "f"];
    assert_eq!(secrets("connector-jdbc", SETTINGS), expected);
    assert_eq!(Form::Settings.secrets_in(SETTINGS.as_bytes())[0].text, b"a\"b");
    let with_schema = format!(r#"{{"schema":{{"field":"properties"}},"payload":{SETTINGS},"token":"t"}}"#);
    assert_eq!(secrets("task-jdbc-0", &with_schema), expected);
    let session = r#"{"key":"c2VjcmV0","algorithm":"HmacSHA256","creation-timestamp":1}"#;
    assert_eq!(secrets("session-key", session), ["c2VjcmV0"]);
    let status = r#"{"state":"FAILED","trace":"TokenException: no driver for jdbc:x://db?password=g\n\tat a.B"}"#;
    assert_eq!(secrets("status-task-jdbc-0", status), ["g"]);
    for (key, value) in [
        ("order-1", SETTINGS),
        ("session-key", r#"{"key":"basket"}"#),
        ("task-1", r#"{"password":"mine"}"#),
        ("task-1", r#"{"title":"wash","properties":{"token":"mine"}}"#),
        ("task-1", r#"{"issue":{"properties":{"key":"PROJ-123"}}}"#),
        ("connector-x", "[1]"),
    ] {
        assert_eq!(secrets(key, value), [""; 0], "{key}");
    }
}

#[test]
fn one_rule_judges_settings_parameters_and_options() {
    let secret = ["password", "db.pass", "api_key", "apiKey", "X-Api-Key", "accessKey", "access_token", "sig", "key"];
    let harmless = ["user", "token.timeout.ms", "secret.name", "tokenizer", "key.converter", "message.key", "bypass"];
    for name in secret.iter().chain(&harmless) {
        let expected = Vec::from_iter(secret.contains(name).then_some("x1"));
        assert_eq!(secrets_of_setting("http.headers", &format!("Host:db,{name}:x1")), expected, "{name}");
        assert_eq!(secrets_of_setting(name, "x1"), expected, "{name}");
        for value in [
            format!("https://host/path?{name}=x1"),
            format!("https://host/path?a=b&{name}=x1&c"),
            format!("jdbc:sqlserver://db:1433;user=app@shop;{name}=x1;encrypt=true"),
            format!("{name}=x1&ssl=true"),
            format!("ssl=true, {name}=x1, mode=fast"),
            format!("host=db {name}=x1 port=5432"),
            format!("Module required user=\"app\" {name} = \"x1\";"),
            format!("Accept: text/plain|{name}: x1|Host: db"),
            format!(r#"{{"user":"app","{name}":"x1"}}"#),
            format!("inner=\"{name}='x1'\""),
        ] {
            assert_eq!(secrets_of_setting("other", &value), expected, "{value}");
        }
    }
}

#[test]
fn a_secret_goes_on_where_its_end_is_not_clear() {
    for (value, expected) in [
        ("Authorization: Basic user:cGFzcw==, Accept: */*", &["Basic user:cGFzcw=="][..]),
        ("password=two words,and more", &["two words,and more"]),
        ("token=Bearer YQ== x=1", &["Bearer YQ=="]),
        ("password='it''s' a=b", &["it''s"]),
        ("jdbc:sqlserver://db;password={a;b}};c};x=1", &["{a;b}};c}"]),
        ("jdbc:sqlserver://db; password={a;b=1}", &["{a;b=1}"]),
        ("ftp://host?password=RAW(a&b)&binary=true", &["RAW(a&b)"]),
        ("amqp://app:7/Kx9==@mq", &["7/Kx9=="]),
        ("password=${env:PW:-a}", &["${env:PW:-a}"]),
        ("Authorization:Bearer a", &["Bearer a"]),
        ("public.tokens:customer_id;key:string,token-broker:9092", &[]),
        ("jdbc:oracle:thin:scott/a@db:1521/shop", &["a"]),
        ("mysql://app:a/b@db", &["a/b"]),
        ("redis://:p@ss@one:6379,redis://:other@two:6379", &["p@ss", "other"]),
        ("https://app:one@db/?token=two", &["one", "two"]),
        ("jdbc:oracle:thin:@db:1521/shop", &[]),
        ("https://alice@login/token", &[]),
        ("https://secrets:8443/users?mail=a@b", &[]),
        ("jdbc:postgresql://app:${file:/run/secrets:db}@db?password=${vault:secret/db:password}", &[]),
    ] {
        assert_eq!(secrets_of_setting("connection.url", value), expected, "{value}");
    }
}

#[test]
fn finds_a_secret_however_its_record_is_cut() {
    let session = r#"{"key":"c2VjcmV0","algorithm":"HmacSHA256"}"#;
    let settings = r#"{"properties":{"user":"app","password":"c2VjcmV0"}}"#;
    for (key, value) in [("session-key", session), ("task-a-0", settings)] {
        let start = value.find("c2VjcmV0").unwrap();
        for end in 0..=value.len() {
            let expected = Vec::from_iter((end > start).then(|| &value[start..end.min(start + 8)]));
            assert_eq!(secrets(key, &value[..end]), expected, "{end}");
            let undecoded = [b"\0\0\0", key.as_bytes(), b"\x90\x01", &value.as_bytes()[..end]].concat();
            assert_eq!(is_in_undecoded(&undecoded), end > start, "{end}");
        }
    }
    assert!(!is_in_undecoded(settings.as_bytes()));
}

#[test]
fn masking_keeps_any_json_valid_and_leaves_no_secret() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..3000 {
        let mut value = SETTINGS.as_bytes().to_vec();
        for _ in 0..random.usize(..4) {
            value[random.usize(..SETTINGS.len())] = *random.choice(b"\\\"{}:,=@ ;'&?/$").unwrap();
        }
        let is_valid = |json: &[u8]| serde_json::from_slice::<serde_json::Value>(json).is_ok();
        let result = masked(&value);
        assert!(is_valid(&result) || !is_valid(&value), "{}", String::from_utf8_lossy(&result));
        if is_valid(&value) {
            assert_eq!(Form::Settings.secrets_in(&result), [], "{}", String::from_utf8_lossy(&result));
        }
    }
}
