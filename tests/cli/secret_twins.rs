//! Every command must print the same for [twins](kafkascope_testing::twins), which differ only in a secret.
//!
//! Commands, formats, tables, flags and the common options come from the declaration of the command line, so a new one is tried without a
//! change here. A new command, or an option with a free value, fails these tests until they are told how to try it.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::process::Output;
use std::time::Duration;

use clap::{Arg, Command};
use kafkascope_formats::ndjson::{PastedMessage, write_pasted};
use kafkascope_formats::tables::Table;
use kafkascope_paste::explain::{Finding, Hint, explain};
use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect, dissect_payload};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::repair::Repairer;
use kafkascope_query::filter::FIELDS;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::twins::{self, connect, echoes, requests, responses};
use kafkascope_testing::{project_path, read, report};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Mistakes in each message, for the outputs that show the most.
const MANY: u32 = 12;
/// A length, a flag and a count may be read from a secret one after another. More bytes would be a part of it.
const MAX_LEAK: usize = 4;
/// The input of the commands that read one capture.
pub(crate) const CAPTURE: &str = "twin.pcapng";

/// The files for common options.
const OUTPUT: &str = "out.file";
const EMPTY: &str = "empty.txt";
const TOPICS: &str = "topics.txt";
const SCHEMAS: &str = "schema.json";
const REGISTRY: &str = "registry.json";

/// The arguments that give a command its input. `None` if it is tried elsewhere, or has no use for twins.
#[expect(clippy::match_same_arms, reason = "each has its own reason")]
pub(crate) fn input_of(command: &str) -> Option<&'static str> {
    match command {
        "list" | "show" | "export" | "records" | "packets" | "stats" | "describe" | "check" | "slice" => Some(CAPTURE),
        "diff" => Some("first.pcapng twin.pcapng"),
        "explain" => Some("-r twin.hex"),
        // The terminal UI has its own test of twins. The other two open it, or print as `list`, `export` and `records` do.
        "open" | "live" | "proxy" => None,
        // They read no traffic. `encode` writes the secrets that it is given.
        "layout" | "schema" | "encode" | "completions" | "man" | "help" => None,
        _ => panic!("say how to try the command '{command}' with twins"),
    }
}

/// The ways to give an option of a command's own. There are none if it prints no traffic, or is meant to show secrets.
fn uses_of(command: &str, option: &Arg) -> Vec<String> {
    let Some(name) = option.get_long() else { return Vec::new() };
    let declared = option.get_possible_values();
    let values: Vec<String> = match (command, name) {
        (_, "help" | "read") | ("check", "explain" | "list" | "fail-on" | "set") | ("explain", "open") => Vec::new(),
        // They only choose the source of the packets. The tests of `live` show that the output is that of a file.
        _ if option.get_help_heading() == Some("Live capture") => Vec::new(),
        _ if !option.get_action().takes_values() => return vec![format!("--{name}")],
        _ if !declared.is_empty() => declared.iter().map(|value| value.get_name().to_owned()).collect(),
        ("list" | "export", "fields") => {
            let names: Vec<_> = FIELDS.iter().filter(|field| field.is_of_messages()).map(|field| field.name).collect();
            // One command can't have all of them.
            names.chunks(60).map(|names| names.join(",")).collect()
        }
        ("records", "fields") => vec![Table::Records.column_names().collect::<Vec<_>>().join(",")],
        ("stats", "by") => vec!["topic,group,client_id,error".to_owned()],
        ("show", "packet") => vec!["1-".to_owned()],
        ("export", "columns") => vec!["body.topics,body.brokers,body.errorMessage --table messages".to_owned()],
        ("describe" | "check", "client" | "group" | "topic" | "broker") => vec!["*".to_owned()],
        ("stats", "interval") => vec!["1s".to_owned()],
        // This is the first login.
        ("diff", "message") => vec!["5 --message 5".to_owned()],
        ("explain", "response-of") => vec!["Metadata:12".to_owned(), "JoinGroup".to_owned()],
        // They select or sort what is printed anyway, or say that the bytes are no message.
        (_, "message" | "sort" | "top" | "only" | "baseline") | ("explain", "as") => Vec::new(),
        _ => panic!("say how to try '{command} --{name}' with twins"),
    };
    let keeps_secrets = |value: &String| name == "redact" && value == "none";
    values.iter().filter(|value| !keeps_secrets(value)).map(|value| format!("--{name} {value}")).collect()
}

/// The ways to give a common option.
enum CommonUse {
    /// With these values, it hides nothing that would be printed without it. So it is given together with its like.
    Together(Vec<String>),
    Alone(&'static str),
    /// Twins can't try it, for the reason given with it.
    Never,
}

#[expect(clippy::match_same_arms, reason = "each has its own reason")]
fn common_use(command: &str, option: &Arg) -> CommonUse {
    let name = option.get_long().unwrap();
    let together = |value: &str| CommonUse::Together(vec![format!("--{name} {value}")]);
    let declared = option.get_possible_values();
    match name {
        // The first is meant to show secrets, and the others only name a capture.
        "show-secrets" | "read" | "tour" => CommonUse::Never,
        // The packets of twins have no checksums, and an empty slice is refused.
        "check-checksums" if command == "slice" => CommonUse::Never,
        "json" | "quiet" | "check-checksums" => CommonUse::Alone(""),
        "follow" => CommonUse::Alone("--count 20"),
        "count" => CommonUse::Alone("20"),
        "output" => CommonUse::Alone(OUTPUT),
        "filter" => CommonUse::Alone("fault||error||request"),
        "max-frame" => CommonUse::Alone("60"),
        // It is tried as an option of its own.
        "message" if command == "diff" => CommonUse::Never,
        "message" => together("1-"),
        "from" => together("+0s"),
        "to" => together("+9999s"),
        "jobs" => together("2"),
        "port" => together("9092"),
        "decode-as" => together("9092=kafka"),
        "decode" => together("*=hex"),
        "max-inflate" => together("100000"),
        "time-zone" => together("+09:00"),
        "keylog" | "config" => together(EMPTY),
        "topics" => together(TOPICS),
        "schemas" => together(SCHEMAS),
        "registry" => together(REGISTRY),
        // Only a registry at a URL has certificates, and twins have no records to ask it about.
        // The settings of a client only say how to reach a broker.
        "registry-ca" | "client-config" => CommonUse::Never,
        _ if !option.get_action().takes_values() => together(""),
        _ if !declared.is_empty() => {
            CommonUse::Together(declared.iter().map(|value| format!("--{name} {}", value.get_name())).collect())
        }
        _ => panic!("say how to try '--{name}' with twins"),
    }
}

/// Lines of options that have each common option in the help of a command, with each of its declared values.
fn common_lines(command: &Command) -> Vec<String> {
    let mut lines = Vec::new();
    let mut together = Vec::new();
    for option in command.get_arguments().filter(|option| option.is_global_set() && !option.is_hide_set()) {
        match common_use(command.get_name(), option) {
            CommonUse::Together(uses) => together.push(uses),
            CommonUse::Alone(value) => lines.push(format!("--{} {value}", option.get_long().unwrap())),
            CommonUse::Never => {}
        }
    }
    for round in 0..together.iter().map(Vec::len).max().unwrap_or(0) {
        let options: Vec<&str> = together.iter().map(|uses| uses[round % uses.len()].as_str()).collect();
        lines.push(options.join(" "));
    }
    lines
}

/// Two folders with the same files, but for the secrets in them.
struct Inputs {
    folders: [TempDir; 2],
    /// What each connection has.
    descriptions: Vec<String>,
}

impl Inputs {
    fn new(requests: &[requests::Twins], responses: &[responses::Twins]) -> Self {
        let captures = twins::captures(requests, responses);
        let mut pasted_responses = responses::sound();
        pasted_responses.dedup_by_key(|twins| twins.own.0);
        let folders = [0, 1].map(|twin| {
            let folder = TempDir::new().unwrap();
            fs::write(folder.path().join("twin.pcapng"), &captures[twin]).unwrap();
            fs::write(folder.path().join("first.pcapng"), &captures[0]).unwrap();
            fs::write(folder.path().join(EMPTY), "").unwrap();
            fs::write(folder.path().join(TOPICS), read(&project_path("tests/data/topics/described.txt.gz"))).unwrap();
            let draft = project_path("tests/data/seeds/kip_1073/DescribeClusterResponse.revision-9.json");
            fs::copy(draft, folder.path().join(SCHEMAS)).unwrap();
            fs::copy(project_path("tests/data/values/registry.json"), folder.path().join(REGISTRY)).unwrap();
            let mut pasted = String::new();
            for byte in pasted_responses.iter().flat_map(|twins| &twins.frames[twin]) {
                write!(pasted, "{byte:02x}").unwrap();
            }
            fs::write(folder.path().join("twin.hex"), pasted).unwrap();
            let echoes = echoes::connections(twins::SECRETS[twin]).concat();
            let digits: Vec<String> = echoes.iter().map(|(_, frame)| hex_digits(frame)).collect();
            fs::write(folder.path().join("echoes.hex"), digits.concat()).unwrap();
            let settings = connect::connections(twins::SECRETS[twin]).concat();
            let digits: Vec<String> = settings.iter().map(|(_, frame)| hex_digits(frame)).collect();
            fs::write(folder.path().join("connect.hex"), digits.concat()).unwrap();
            folder
        });
        let descriptions =
            requests.iter().map(|twins| &twins.description).chain(responses.iter().map(|twins| &twins.description));
        Self { folders, descriptions: descriptions.cloned().collect() }
    }

    fn with_many_mistakes() -> Self {
        Self::new(&requests::mistakes(MANY), &responses::comparable(MANY / 3))
    }

    /// What is written to [`OUTPUT`] counts as printed.
    fn run(&self, line: &str, twin: usize) -> Output {
        let arguments: Vec<&str> = line.split_whitespace().collect();
        let folder = self.folders[twin].path();
        let mut output =
            crate::kafkascope(&arguments).current_dir(folder).timeout(Duration::from_mins(2)).output().unwrap();
        if let Ok(written) = fs::read(folder.join(OUTPUT)) {
            output.stdout.extend(written);
            fs::remove_file(folder.join(OUTPUT)).unwrap();
        }
        output
    }

    /// Runs a command line for both twins, and notes if the outputs differ. Returns whether it was accepted.
    fn compare(&self, line: &str, problems: &mut Vec<String>) -> bool {
        let one = self.run(line, 0);
        // The code 1 says that there are findings or differences.
        let is_refused_for_secret = String::from_utf8_lossy(&one.stderr).contains("use --show-secrets to print");
        if !matches!(one.status.code(), Some(0 | 1)) && !is_refused_for_secret {
            assert_eq!(one.status.code(), Some(2), "{line}: {}", String::from_utf8_lossy(&one.stderr));
            return false;
        }
        let other = self.run(line, 1);
        if one != other {
            let [one, other] = [one, other].map(|output| [output.stdout, output.stderr].concat());
            let differences = differences(&one, &other).join("\n");
            // Messages name their connections, which are numbered from 1.
            let numbers =
                differences.split("\"connection\":").skip(1).filter_map(|rest| rest.split(',').next()?.parse().ok());
            let cases: BTreeSet<_> = numbers
                .map(|number: usize| self.descriptions.get(number - 1).map_or("an echo or Connect", String::as_str))
                .collect();
            problems.push(format!("{line}:\n{differences}\n{cases:#?}"));
        }
        true
    }
}

/// The first lines that differ.
fn differences(one: &[u8], other: &[u8]) -> Vec<String> {
    let [one, other] = [one, other].map(String::from_utf8_lossy);
    let pairs = one.lines().zip(other.lines()).filter(|(one, other)| one != other);
    pairs.take(5).map(|(one, other)| format!("{one:.700}\n{other:.700}")).collect()
}

/// Tries each option of a command. Flags and declared values select an output, so they are tried in each format too.
fn compare_all_uses(inputs: &Inputs, command: &Command, input: &str, problems: &mut Vec<String>) {
    let name = command.get_name();
    let own = command.get_arguments().filter(|option| !option.is_global_set());
    let (formats, others): (Vec<_>, Vec<_>) = own.partition(|option| option.get_long() == Some("format"));
    let formats: Vec<String> = formats.into_iter().flat_map(|option| uses_of(name, option)).collect();
    let formats = if formats.is_empty() { vec![String::new()] } else { formats };
    let mut combinations: Vec<[String; 2]> = formats.iter().map(|format| [format.clone(), String::new()]).collect();
    for option in others {
        let selects_output = !option.get_action().takes_values() || !option.get_possible_values().is_empty();
        // `stats` only writes CSV for one table, and `list` for chosen fields.
        let formats = if selects_output || matches!(option.get_long(), Some("by" | "fields")) {
            &formats[..]
        } else {
            &[String::new()]
        };
        for other in uses_of(name, option) {
            combinations.extend(formats.iter().map(|format| [format.clone(), other.clone()]));
        }
    }
    combinations.extend(common_lines(command).into_iter().map(|options| [String::new(), options]));

    let mut untried: BTreeSet<&String> = combinations.iter().flatten().collect();
    for [format, other] in &combinations {
        if inputs.compare(&format!("{name} {format} {other} {input}"), problems) {
            untried.retain(|option| ![format, other].contains(option));
        }
    }
    problems.extend(untried.iter().map(|option| format!("'{name} {option}' is refused in every combination")));
}

#[test]
fn twins_are_the_same_in_every_output() {
    // Some of the requests are enough here, because the next test has them all.
    let requests: Vec<_> = requests::mistakes(0).into_iter().step_by(10).collect();
    let inputs = Inputs::new(&requests, &responses::comparable(1));
    let mut problems = Vec::new();
    for command in kafkascope::cli::declaration().get_subcommands() {
        if let Some(input) = input_of(command.get_name()) {
            compare_all_uses(&inputs, command, input, &mut problems);
        }
    }
    // These are requests and responses, so the options that say which of both all bytes are don't apply.
    let declaration = kafkascope::cli::declaration();
    let mut options = declaration.find_subcommand("explain").unwrap().get_arguments();
    for format in uses_of("explain", options.find(|option| option.get_long() == Some("format")).unwrap()) {
        for file in ["echoes.hex", "connect.hex"] {
            assert!(inputs.compare(&format!("explain {format} -r {file}"), &mut problems), "{format}");
        }
    }
    report(&problems);
    for line in ["export --show-secrets twin.pcapng", "explain --show-secrets -r twin.hex"] {
        assert!(inputs.run(line, 0) != inputs.run(line, 1), "the comparison must be able to fail");
    }
}

/// The options come from the declaration, so a new one that takes text is tried too.
#[test]
fn no_option_repeats_the_password_of_a_url() {
    let folder = TempDir::new().unwrap();
    let capture = pcapng(&echoes::connections("open-sesame")[3], &[]);
    for name in [CAPTURE, "first.pcapng"] {
        fs::write(folder.path().join(name), &capture).unwrap();
    }
    fs::write(folder.path().join("twin.hex"), "00").unwrap();
    let mut problems = Vec::new();
    let mut tried = 0;
    for command in kafkascope::cli::declaration().get_subcommands() {
        let name = command.get_name();
        let Some(input) = input_of(name) else { continue };
        let takes_text = |option: &&Arg| option.get_action().takes_values() && option.get_possible_values().is_empty();
        for option in command.get_arguments().filter(takes_text) {
            // The common ones are resolved before any command runs, but each command has its own words for an empty result.
            let is_tried = !option.is_global_set() || name == "list" || option.get_long() == Some("filter");
            // With a capture, those of live traffic are refused before their values are looked at.
            let Some(long) = option.get_long().filter(|_| is_tried) else { continue };
            let starts: &[&str] = if long == "filter" { &["", "topic=", "size>", "no_field=", "key~"] } else { &[""] };
            for start in starts {
                let [one, other] = twins::SECRETS.map(|secret| {
                    let value = format!("--{long}={start}https://alice:{secret}@127.0.0.1:1");
                    let arguments: Vec<&str> = [name, &value].into_iter().chain(input.split(' ')).collect();
                    crate::kafkascope(&arguments).current_dir(folder.path()).output().unwrap()
                });
                tried += 1;
                if one != other {
                    problems.push(format!("{name} --{long}={start}…: {one:?}"));
                }
            }
        }
    }
    assert!(tried > 100);
    report(&problems);
}

#[test]
fn twins_with_many_mistakes_are_the_same_in_the_longest_outputs() {
    let inputs = Inputs::with_many_mistakes();
    let mut problems = Vec::new();
    for command in [
        "export",
        "export --table fields",
        "export --table messages",
        "list --debug",
        "list --fold --format ndjson",
        "show",
        "show --packet 1-",
        "slice",
        "slice --redact all",
        "check --all --format json",
        "describe",
        "stats",
    ] {
        assert!(inputs.compare(&format!("{command} twin.pcapng"), &mut problems), "{command}");
    }
    report(&problems);
}

/// A slice masks a secret everywhere once it has seen it in its own field, so this capture has it in none.
#[test]
fn mispaired_twins_have_the_same_slice() {
    let mut mispaired = responses::comparable(2);
    mispaired.retain(|twins| twins.own != twins.paired);
    let inputs = Inputs::new(&[], &mispaired);
    let mut problems = Vec::new();
    assert!(inputs.compare("slice twin.pcapng", &mut problems));
    report(&problems);
}

#[test]
fn withholding_changes_neither_messages_nor_whether_they_have_faults() {
    let inputs = Inputs::with_many_mistakes();
    let [withheld, shown] = ["export -q twin.pcapng", "export -q --show-secrets twin.pcapng"].map(|line| {
        let text = String::from_utf8(inputs.run(line, 0).stdout).unwrap();
        let messages = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let outline =
            |message: Value| json!([message["index"], message["api"], message["size"], message["faults"] == json!([])]);
        messages.map(|message| outline(message).to_string()).collect::<Vec<_>>().join("\n")
    });
    assert!(!shown.is_empty() && withheld == shown, "{:#?}", differences(withheld.as_bytes(), shown.as_bytes()));
}

#[test]
fn twins_are_the_same_as_the_response_to_any_request() {
    let mut problems = Vec::new();
    for twins in responses::mispaired() {
        let (api, version) = twins.paired;
        let [one, other] =
            twins.frames.each_ref().map(|frame| kafkascope::decode_response(frame, api, version).unwrap().to_json());
        if one != other {
            problems.push(format!("{}: {one}", twins.description));
        }
    }
    report(&problems);
}

#[test]
fn trees_of_malformed_twins_show_only_single_bytes() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for twins in responses::malformed(10 * MANY) {
        let mut tree = Tree::with_options(DecodeOptions::new(&catalog));
        dissect(&twins.layout(), &twins.frames[0], &mut tree);
        if twins.longest_leak(&tree, 0) > MAX_LEAK {
            problems.push(twins.description);
        }
    }
    report(&problems);
}

/// The guess at a damaged response may depend on its secret, so these are compared by what their trees show.
#[test]
fn pasted_responses_of_twins_show_only_single_bytes() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for twins in responses::sound().into_iter().chain(responses::malformed(MANY / 3)) {
        // With and without the size.
        for skipped in [0, 4] {
            let bytes = &twins.frames[0][skipped..];
            for explained in explain(&catalog, bytes, &Hint::None).unwrap() {
                let frame = &bytes[explained.start..explained.end];
                let mut tree = Tree::with_options(DecodeOptions::new(&catalog));
                match explained.finding {
                    Finding::Message { fit, .. } => dissect(&fit.layout, frame, &mut tree),
                    Finding::Response(layout) => dissect(&layout, frame, &mut tree),
                    Finding::Payload(plan) => dissect_payload(plan, frame, &mut tree),
                    Finding::Records | Finding::Unknown => continue,
                };
                if twins.longest_leak(&tree, skipped + explained.start) > MAX_LEAK {
                    problems.push(format!("{} from {skipped}: {:?}", twins.description, explained.remarks));
                }
            }
        }
    }
    report(&problems);
}

/// What `explain` makes of some bytes.
fn explanation(catalog: &Catalog, bytes: &[u8]) -> String {
    let (options, mut text) = (DecodeOptions::new(catalog), Vec::new());
    for explained in explain(catalog, bytes, &Hint::None).unwrap() {
        let frame = &bytes[explained.start..explained.end];
        text.extend(explained.remarks.concat().bytes());
        match explained.finding {
            Finding::Message { fit, .. } => {
                write_pasted(&mut text, options, PastedMessage::default(), &fit.layout, frame);
            }
            Finding::Payload(plan) => text.extend(plan.name.bytes()),
            _ => {}
        }
        let diagnosis = explained.stated.and_then(|layout| Repairer::default().diagnose(options, &layout, frame));
        text.extend(diagnosis.iter().flat_map(|diagnosis| diagnosis.lines(frame)).collect::<String>().bytes());
    }
    String::from_utf8(text).unwrap()
}

/// Pasted bytes have no handshake, so these are the requests with one mistake. Without an API key, only a token says that
/// they aren't a response.
#[test]
fn twins_have_the_same_explanation() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    let is_login = |twins: &requests::Twins| twins.description.contains("handshake");
    let is_recognizable =
        |twins: &&requests::Twins| twins.handshake.is_none() && (is_login(twins) || !twins.is_header_shifted);
    for twins in requests::mistakes(MANY).iter().filter(is_recognizable) {
        let [one, other] = twins.frames.each_ref().map(|frame| explanation(&catalog, frame));
        if one != other {
            problems.push(format!("{}:\n{one}\n{other}", twins.description));
        }
    }
    assert!(problems.is_empty(), "{} differ:\n{}", problems.len(), problems.join("\n"));
}

/// The JSON of `explain` has all undecoded bytes, so it differs if they have a secret.
#[test]
fn pasted_parts_of_the_metadata_log_have_no_password() {
    let explained = |bytes: &[u8], options: &[&str]| {
        let digits = hex_digits(bytes);
        crate::stdout(&[&["explain", "--format", "json", &digits], options].concat())
    };
    let batches = twins::SECRETS.map(responses::metadata_batch);
    let fetch = responses::sound().into_iter().find(|twins| twins.own == ("Fetch", 17)).unwrap().frames;
    let changed = |twins: &[Vec<u8>; 2], at: usize, byte: u8| {
        twins.clone().map(|mut bytes| {
            bytes[at] = byte;
            bytes
        })
    };
    for (mistake, [one, other]) in [
        ("a batch without its last byte", batches.clone().map(|batch| batch[..batch.len() - 1].to_vec())),
        ("a batch that is shorter than its length", changed(&batches, 10, 1)),
        ("a correlation id that passes for Fetch v3", changed(&fetch, 5, 1)),
    ] {
        assert_eq!(explained(&one, &[]), explained(&other, &[]), "{mistake}");
        assert_ne!(explained(&one, &["--show-secrets"]), explained(&other, &["--show-secrets"]), "{mistake}");
    }
}

/// Equal outputs could also be those without any error message.
#[test]
fn only_the_copy_of_a_secret_is_masked_in_an_error_message() {
    let secret = twins::SECRETS[0];
    for (number, frames) in echoes::connections(secret).iter().enumerate() {
        let hex: Vec<String> = frames.iter().map(|(_, frame)| hex_digits(frame)).collect();
        for (command, input) in [("show", pcapng(frames, &[])), ("explain", hex.concat().into_bytes())] {
            let output = |options: &[&str]| {
                let arguments = [&[command, "-r", "-"], options].concat();
                let output = crate::kafkascope(&arguments).write_stdin(input.clone()).output().unwrap();
                let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
                assert!(!options.is_empty() || !text.contains(secret), "{command} {number}: {text}");
                let messages = text.lines().filter(|line| line.contains(echoes::LEAD));
                (messages.collect::<String>(), text.contains("a repeated secret is masked"))
            };
            let (masked, is_marked) = output(&[]);
            // Pasted bytes have no mechanism, so a token with an error is withheld whole.
            if command == "explain" && frames[0].1.ends_with(b"OAUTHBEARER") {
                continue;
            }
            assert!(masked.contains(&"*".repeat(secret.len())) && is_marked, "{command} {number}: {masked}");
            let (shown, is_marked) = output(&["--show-secrets"]);
            assert!(!shown.is_empty() && !shown.contains('*') && !is_marked, "{command} {number}: {shown}");
        }
    }
}

#[test]
fn filters_only_find_a_repeated_secret_if_secrets_are_shown() {
    let capture = pcapng(&echoes::connections(twins::SECRETS[0])[0], &[]);
    let start = &twins::SECRETS[0][..3];
    for field in ["errorMessage contains", "frame contains", "tcp.payload matches", ""] {
        let count = |text: &str, options: &[&str]| {
            let filter = format!("response and {field} \"{text}\"");
            let arguments = [&["export", "-q", "-f", &filter, "-"], options].concat();
            crate::json_lines(crate::kafkascope(&arguments).write_stdin(capture.clone()).output().unwrap().stdout).len()
        };
        assert_eq!(
            [count(echoes::LEAD, &[]), count(start, &[]), count(start, &["--show-secrets"])],
            [1, 0, 1],
            "{field}"
        );
    }
}

#[test]
fn the_library_masks_a_repeated_secret_until_it_is_asked_for() {
    let secret = twins::SECRETS[0];
    let frames = echoes::connections(secret).swap_remove(0);
    let folder = TempDir::new().unwrap();
    let path = folder.path().join(CAPTURE);
    fs::write(&path, pcapng(&frames, &[])).unwrap();
    let captured = kafkascope::Capture::open(&path).unwrap().last().unwrap().unwrap().decoded;
    let paired = kafkascope::decode_request(&frames[2].1).unwrap().decode_response(&frames[3].1).unwrap();
    for response in [captured, paired] {
        let outputs = |message: &kafkascope::Message| {
            let field = message.field("errorMessage").unwrap();
            let content = String::from_utf8(message.content(&field).unwrap()).unwrap();
            [message.to_string(), message.to_json().to_string(), field.value.to_string(), content]
        };
        assert!(outputs(&response).iter().all(|text| text.contains("cannot accept '********************', sorry")));
        assert!(response.to_json()["_withheld"].is_string());
        assert_eq!(response.frame(), frames[3].1);
        assert!(outputs(&response.show_secrets()).iter().all(|text| text.contains(secret)));
    }
}

/// Whoever has its claims can use it.
#[test]
fn no_output_has_the_claims_of_an_unsigned_jwt() {
    let [one, other] = ["eyJzdWIiOiJhbGljZSJ9", "eyJzdWIiOiJib2JieSJ9"].map(|claims| {
        let token = format!("n,,\x01auth=Bearer eyJhbGciOiJub25lIn0.{claims}.\x01\x01");
        let login = [
            (Side::Request, crate::frame(&[b"\0\x11\0\x01\0\0\0\x01\0\x03app\0\x0bOAUTHBEARER"])),
            (Side::Response, crate::frame(&[b"\0\0\0\x01\0\0\0\0\0\0"])),
            (Side::Request, crate::frame(&[b"\0\x24\0\0\0\0\0\x02\0\x03app", &crate::frame(&[token.as_bytes()])])),
        ];
        pcapng(&login, &[])
    });
    for line in ["list", "export", "export --table fields", "show", "show --format dump", "show --packet 5", "slice"] {
        let arguments: Vec<&str> = line.split(' ').chain(["-"]).collect();
        assert_eq!(crate::piped(&arguments, one.clone()), crate::piped(&arguments, other.clone()), "{line}");
    }
    let shown = String::from_utf8(crate::piped(&["show", "--show-secrets", "-"], one)).unwrap();
    assert!(shown.contains(r#"Claims json = {"sub":"alice"}"#), "{shown}");
}

fn hex_digits(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}
