//! `--registry`, its settings, and `kafkascope schema fetch`.

use std::fs;

use kafkascope_testing::http_server::{Server, error, ok, response};
use kafkascope_testing::project_path;
use serde_json::{Value, json};
use tempfile::TempDir;

/// A working folder, which is also the configuration folder.
struct Home(TempDir);

struct Outcome {
    code: i32,
    out: String,
    error: String,
}

impl Home {
    fn new() -> Self {
        let home = Self(TempDir::new().unwrap());
        fs::create_dir(home.0.path().join("kafkascope")).unwrap();
        fs::copy(project_path("captures/tour.pcapng"), home.0.path().join("tour.pcapng")).unwrap();
        home
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.0.path().join(name), content).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn configure(&self, text: &str) {
        self.write("kafkascope/config.toml", text);
    }

    /// Also checks that the password of these tests isn't printed.
    fn run_with(&self, line: &str, variables: &[(&str, &str)]) -> Outcome {
        let mut command = crate::kafkascope(&line.split(' ').collect::<Vec<_>>());
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("KAFKASCOPE_")) {
            command.env_remove(name);
        }
        let folder = self.0.path();
        command.current_dir(folder).env("XDG_CONFIG_HOME", folder).env("APPDATA", folder).env_remove("NO_PROXY");
        let output = command.env_remove("no_proxy").envs(variables.iter().copied()).output().unwrap();
        let [out, error] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert!(!out.contains("hunter2") && !error.contains("hunter2"), "{line}: {error}");
        Outcome { code: output.status.code().unwrap(), out, error }
    }

    fn succeed(&self, line: &str) -> String {
        let outcome = self.run_with(line, &[]);
        assert_eq!(outcome.code, 0, "{line}: {}", outcome.error);
        outcome.out
    }

    fn fail(&self, line: &str, expected: &str) {
        let outcome = self.run_with(line, &[]);
        assert!(outcome.code == 2 && outcome.error.contains(expected), "{line}: {}", outcome.error);
    }
}

fn rows(range: std::ops::Range<usize>) -> Value {
    range.map(|id| json!({ "subject": format!("s{id}"), "version": 1, "id": id, "schema": "\"int\"" })).collect()
}

/// A registry with five schemas, which shortens pages to two.
fn paged(target: &str) -> String {
    let offset: usize = target.split("offset=").nth(1).unwrap().split('&').next().unwrap().parse().unwrap();
    ok(&rows(offset..(offset + 2).min(5)))
}

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn fetches_all_pages() {
    let (home, server) = (Home::new(), Server::start(paged));
    assert_eq!(parsed(&home.succeed(&format!("schema fetch {}", server.url))), rows(0..5));
    assert_eq!(server.targets()[0], "/schemas?deleted=true&subjectPrefix=%3A%2A%3A&offset=0&limit=1000");
    home.succeed(&format!("schema fetch {}/contexts/.x/ -o saved.json", server.url));
    assert_eq!(server.targets()[0], "/contexts/.x/schemas?deleted=true&offset=0&limit=1000");
    home.succeed("show -c1 --registry saved.json tour.pcapng");

    let old = Server::start(|target| if target.contains("subjectPrefix") { ok(&json!([])) } else { paged(target) });
    assert_eq!(parsed(&home.succeed(&format!("schema fetch {}", old.url))), rows(0..5));
}

#[test]
fn fetches_by_subject_without_pages() {
    // Without the call, and ignoring `offset`.
    for list in [error(404, ""), ok(&rows(0..1))] {
        let server = Server::start(move |target| match target.split('?').next().unwrap() {
            "/schemas" => list.clone(),
            "/subjects" => ok(&json!(["s0", "s1", "secret"])),
            "/subjects/s0/versions" | "/subjects/s1/versions" => ok(&json!([1])),
            "/subjects/s0/versions/1" => ok(&rows(0..1)[0]),
            "/subjects/s1/versions/1" => ok(&rows(1..2)[0]),
            _ => error(40301, "no"),
        });
        let outcome = Home::new().run_with(&format!("schema fetch {}", server.url), &[]);
        assert_eq!((outcome.code, parsed(&outcome.out)), (3, rows(0..2)));
        assert!(outcome.error.contains("skipped: \"secret\": the registry denies access"), "{}", outcome.error);
    }
}

/// Karapace, and Confluent's registry before 8.0, leave out deleted versions on request, but don't mark them.
#[test]
fn fetch_marks_deleted_versions() {
    let row =
        |subject: &str, version: u32| json!({ "subject": subject, "version": version, "id": 1, "schema": "\"int\"" });
    for has_pages in [true, false] {
        let server =
            Server::start(move |target| match (target.split('?').next().unwrap(), target.contains("deleted=true")) {
                ("/schemas", _) if has_pages && !target.contains("offset=0") => ok(&json!([])),
                ("/schemas", true) => ok(&json!([row("gone", 1), row("kept", 1), row("kept", 2)])),
                ("/schemas", false) => ok(&json!([row("kept", 1)])),
                ("/subjects", true) => ok(&json!(["gone", "kept"])),
                ("/subjects/gone/versions", true) | ("/subjects/kept/versions", false) => ok(&json!([1])),
                ("/subjects/kept/versions", true) => ok(&json!([1, 2])),
                _ => error(40401, ""),
            });
        let saved = parsed(&Home::new().succeed(&format!("schema fetch {}", server.url)));
        let deleted: Vec<bool> = saved.as_array().unwrap().iter().map(|row| row["deleted"] == true).collect();
        assert_eq!(deleted, [true, false, true], "{has_pages}");
    }
}

/// Answers like Apicurio's `SubjectsResourceImpl` and `SchemasResourceImpl`. Artifact `sN` has the id N.
#[derive(Clone)]
struct Apicurio {
    artifacts: usize,
    /// `apicurio.ccompat.max-subjects`
    max_subjects: usize,
    /// Since 3.2.
    has_pages: bool,
    /// Artifacts that are removed from lists after paging.
    open_api: std::ops::Range<usize>,
}

impl Apicurio {
    fn answer(&self, target: &str) -> String {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let parameter = |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name)?.parse::<usize>().ok());
        let parameter = |name| parameter(name).filter(|_| self.has_pages);
        let id = |text: &str| text.trim_start_matches('s').parse::<usize>().unwrap();
        match path.split('/').skip(1).collect::<Vec<_>>()[..] {
            ["subjects"] => {
                let all = (1..=self.artifacts).skip(parameter("offset=").unwrap_or(0));
                let page = all.take(parameter("limit=").unwrap_or(self.max_subjects));
                ok(&page.filter(|id| !self.open_api.contains(id)).map(|id| format!("s{id}")).collect())
            }
            ["subjects", _, "versions"] => ok(&json!([1])),
            ["subjects", subject, "versions", "1"] => ok(&rows(id(subject)..id(subject) + 1)[0]),
            ["schemas", "ids", number, ..] if id(number) > self.artifacts => error(40403, ""),
            ["schemas", "ids", number, "versions"] => ok(&json!([{ "subject": format!("s{number}"), "version": 1 }])),
            ["schemas", "ids", number] if self.open_api.contains(&id(number)) => {
                ok(&json!({ "schema": "{}", "schemaType": "OPENAPI" }))
            }
            ["schemas", "ids", _] => ok(&json!({ "schema": "\"int\"" })),
            _ => response("404 Not Found", ""),
        }
    }
}

#[test]
fn partial_downloads_are_no_success() {
    let old = Apicurio { artifacts: 12, max_subjects: 10, has_pages: false, open_api: 0..0 };
    for (registry, saved, problem) in [
        (old.clone(), 10, Some("lists 10 subjects, but also has \"s11\"")),
        (Apicurio { open_api: 2..5, ..old.clone() }, 7, Some("lists 7 subjects, but also has")),
        (Apicurio { artifacts: 40, open_api: 8..30, ..old.clone() }, 7, Some("but also has \"s30\"")),
        (Apicurio { max_subjects: 20, open_api: 10..13, ..old.clone() }, 9, None),
        (Apicurio { has_pages: true, ..old.clone() }, 12, None),
        (Apicurio { has_pages: true, artifacts: 40, open_api: 3..30, ..old.clone() }, 13, None),
        (Apicurio { artifacts: 1000, max_subjects: 1000, ..old }, 1000, Some("exactly 1000 subjects")),
    ] {
        let server = Server::start(move |target| registry.answer(target));
        let outcome = Home::new().run_with(&format!("schema fetch {}", server.url), &[]);
        let found = (outcome.code, parsed(&outcome.out).as_array().unwrap().len());
        assert_eq!(found, (if problem.is_some() { 3 } else { 0 }, saved), "{}", outcome.error);
        assert!(outcome.error.contains(problem.unwrap_or("saved")), "{}", outcome.error);
        assert_eq!(outcome.error.contains("apicurio.ccompat.max-subjects"), problem.is_some());
    }
}

#[test]
fn failed_pages_are_not_replaced_by_the_default_context() {
    let server = Server::start(|target| match target.split('?').next().unwrap() {
        "/schemas" if target.contains("subjectPrefix") => error(40301, "no"),
        "/schemas" if target.contains("offset=0") => ok(&rows(0..1)),
        "/subjects" if target.contains("offset=0") => ok(&json!(["s0", ":.x:s1"])),
        "/schemas" | "/subjects" => ok(&json!([])),
        "/subjects/s0/versions" | "/subjects/%3A.x%3As1/versions" => ok(&json!([1])),
        path if path.ends_with("/versions/1") => ok(&json!({ "id": 1, "schema": "\"int\"" })),
        _ => error(40403, ""),
    });
    let saved = parsed(&Home::new().succeed(&format!("schema fetch {}", server.url)));
    assert_eq!([&saved[0]["subject"], &saved[1]["subject"]], [":.x:s1", "s0"]);
}

#[test]
fn fetches_versions_after_the_500_that_apicurio_lists() {
    let row = |version: usize| ok(&json!({ "subject": "s", "version": version, "id": version, "schema": "\"int\"" }));
    let server = Server::start(move |target| match target.split('?').next().unwrap() {
        "/subjects" => ok(&json!(["s"])),
        "/subjects/s/versions" => ok(&(1..=500).collect()),
        "/subjects/s/versions/latest" => row(504),
        "/subjects/s/versions/502" => error(40402, ""),
        path => path.strip_prefix("/subjects/s/versions/").map_or(error(404, ""), |last| row(last.parse().unwrap())),
    });
    let saved = parsed(&Home::new().succeed(&format!("schema fetch {}", server.url)));
    let versions: Vec<_> = saved.as_array().unwrap().iter().map(|row| row["version"].as_u64().unwrap()).collect();
    assert_eq!(versions, (1..=504).filter(|version| *version != 502).collect::<Vec<_>>());
}

#[test]
fn failed_fetch_keeps_the_file() {
    let server =
        Server::start(|target| if target.contains("offset=0") { paged(target) } else { error(401, "hunter2") });
    let home = Home::new();
    home.write("saved.json", "old");
    let url = server.url.replace("//", "//me:hunter2@");
    home.fail(&format!("schema fetch {url} -o saved.json"), "refuses the credentials");
    assert_eq!(home.read("saved.json"), "old");
}

#[test]
fn credentials_reach_only_their_registry() {
    let (home, server, other) = (Home::new(), Server::start(paged), Server::start(paged));
    home.configure(&format!("[registry]\nurl = '{}'\nuser = 'me'\npassword = 'hunter2'", server.url));
    let sent = |server: &Server, line: &str, variables: &[(&str, &str)]| {
        assert_eq!(home.run_with(line, variables).code, 0);
        let head = server.requests().remove(0);
        let is_credential = |line: &&str| ["auth", "target", "confluent"].iter().any(|name| line.starts_with(name));
        head.lines().filter(is_credential).collect::<Vec<_>>().join("; ")
    };
    let basic = "authorization: Basic bWU6aHVudGVyMg==";
    assert_eq!(sent(&server, "schema fetch", &[("ALL_PROXY", &other.url), ("http_proxy", &other.url)]), basic);
    assert_eq!(other.requests(), [""; 0]);
    assert_eq!(sent(&server, &format!("schema fetch {}/", server.url), &[]), basic);
    assert_eq!(sent(&other, &format!("schema fetch {}", other.url), &[]), "");
    let password = ("KAFKASCOPE_REGISTRY_PASSWORD", "x\n");
    assert_eq!(sent(&server, "schema fetch", &[password]), "authorization: Basic bWU6eA==");
    let url = other.url.replace("//", "//me:hunter2@");
    assert_eq!(sent(&other, &format!("schema fetch {url}"), &[password]), basic);
    let bearer = [
        ("KAFKASCOPE_REGISTRY_TOKEN", "t"),
        ("KAFKASCOPE_REGISTRY_CLUSTER", "c"),
        ("KAFKASCOPE_REGISTRY_IDENTITY_POOL", "p"),
    ];
    let expected = "authorization: Bearer t; target-sr-cluster: c; confluent-identity-pool-id: p";
    assert_eq!(sent(&server, "schema fetch", &bearer), expected);
}

#[test]
fn errors_hide_credentials() {
    let (home, server) = (Home::new(), Server::start(|_| response("200 OK", "[]")));
    let host = server.url.strip_prefix("http://").unwrap();
    home.fail(&format!("show --registry me:hunter2@{host} tour.pcapng"), "a URL starts with http://");
    home.fail(&format!("show --registry htp://me:hunter2@{host} tour.pcapng"), "must start with http://");
    home.fail(&format!("schema fetch http://me:hunter2/@{host}"), "percent-encode");
    home.fail(&format!("schema fetch a http://me:hunter2@{host}"), "http://***@");
    home.fail(&format!("schema fetch http://:hunter2@{host}"), "a password needs a user");
    let token = [("KAFKASCOPE_REGISTRY_TOKEN", "hunter2\nx")];
    assert!(home.run_with(&format!("schema fetch {}", server.url), &token).error.contains("invalid characters"));
    assert_eq!(home.run_with("show --help", &token).code, 0);
    assert_eq!(server.requests(), [""; 0]);
}

#[test]
fn verifies_certificates() {
    let home = Home::new();
    let ((server, pem), (misnamed, other)) =
        (Server::with_tls("127.0.0.1", paged), Server::with_tls("example.com", paged));
    home.write("kafkascope/ca.pem", pem.replace('\n', "\r\n"));
    home.write("other.pem", other);
    let fetch = format!("schema fetch {}", server.url);
    home.fail(&fetch, "the system doesn't trust it, so use --registry-ca FILE");
    home.fail(&format!("{fetch} --registry-ca other.pem"), "add it to the file of --registry-ca");
    home.fail(&format!("{fetch} --registry-ca tour.pcapng"), "cannot read the CA file tour.pcapng: no certificate");
    home.fail(
        &format!("schema fetch {} --registry-ca other.pem", misnamed.url),
        "is for example.com, not for 127.0.0.1",
    );
    assert_eq!(server.requests(), [""; 0]);
    home.succeed(&format!("{fetch} --registry-ca kafkascope/ca.pem"));
    home.succeed(&format!("--registry-ca kafkascope/ca.pem {fetch}"));
    assert_eq!(home.run_with(&fetch, &[("SSL_CERT_FILE", "kafkascope/ca.pem")]).code, 0);
    home.write("kafkascope/other.toml", format!("[registry]\nurl = '{}'\nca = 'ca.pem'", server.url));
    home.succeed("schema fetch --config kafkascope/other.toml");
    home.succeed("--config kafkascope/other.toml schema fetch");
}

#[test]
fn reads_saved_files_and_protects_them() {
    let home = Home::new();
    let text = format!("\u{feff}{}\r\n", rows(0..1));
    home.write("utf16.json", text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
    home.succeed("show -c1 --registry utf16.json tour.pcapng");
    home.fail("show -c1 --registry utf16.json -o utf16.json tour.pcapng", "it is the input");
    home.write("error.json", r#"{"error_code":401,"message":"Unauthorized"}"#);
    home.fail(
        "records --registry error.json tour.pcapng",
        "cannot read the registry error.json: the file has an error",
    );

    home.configure("[registry]\nurl = 'saved.json'");
    home.write("kafkascope/saved.json", "[]");
    home.fail("list -o kafkascope/saved.json tour.pcapng", "it is the input");
    let server = Server::start(paged);
    home.succeed(&format!("schema fetch {} -o kafkascope/saved.json", server.url));
}

#[test]
fn settings_matter_only_where_records_do() {
    let home = Home::new();
    home.configure("\n[registry]\nurl = 'missing.json'");
    for line in ["show -c1", "records", "export", "check", "list -f records.value=x"] {
        home.fail(&format!("{line} tour.pcapng"), "config.toml:3: cannot read the registry");
    }
    for line in ["list -c1", "list -c1 -f acks=1", "stats -c1", "show -c1 --registry none", "show -c1 --registry="] {
        home.succeed(&format!("{line} tour.pcapng"));
    }
    home.configure("[decode]\n'a' = 'xml'");
    home.fail("show tour.pcapng", "config.toml:2: unknown format");
    home.fail("layout Fetch --registry a", "'--registry' is not an option of 'layout'");
    home.fail("schema list --registry-ca a", "'--registry-ca' is not an option of 'schema'");
}

#[test]
fn command_line_overrides_configured_rules() {
    let home = Home::new();
    let export = |options: &str| home.succeed(&format!("export -f Produce -c2{options} tour.pcapng"));
    let (hex, string) = (export(" --decode *=hex"), export(" --decode *=string"));
    assert_ne!(hex, string);
    home.configure("[decode]\n'*' = 'hex'");
    assert_eq!((export(""), export(" --decode *=string")), (hex, string));
}

#[cfg(target_os = "linux")]
#[test]
fn settings_can_come_from_a_pipe() {
    let tour = project_path("captures/tour.pcapng");
    for settings in ["[check]\nnothing = 1", "[decode]\na = 'xml'"] {
        let mut command = crate::kafkascope(&["check", "--config", "/dev/stdin", tour.to_str().unwrap()]);
        let output = command.write_stdin(settings).assert().code(2).get_output().clone();
        assert!(String::from_utf8(output.stderr).unwrap().contains("/dev/stdin:2: "));
    }
}
