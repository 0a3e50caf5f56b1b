//! What each option does, and how to see that.

use std::fmt;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::{project_path, read};

use self::Effect::{
    Changes, EachValueDiffers, Exits, Hides, IsRead, KeepsResults, Quiets, Refused, SameAs, SeenBy, Shows, WritesJson,
};
use super::{Fixtures, endless};

/// How the outcome differs from that without the option.
#[derive(Clone, Copy)]
pub(super) enum Effect {
    /// The results change in this way, which other tests check in detail.
    Changes(&'static str),
    /// The results change as with these other options.
    SameAs(&'static str),
    /// It only changes how the work is done, so it is accepted and all outputs stay the same.
    KeepsResults,
    /// The exit code is this one instead of 0.
    Exits(i32),
    Shows(&'static str),
    Hides(&'static str),
    /// The file that it names is read: its mistake is reported.
    IsRead(&'static str),
    WritesJson,
    Quiets,
    /// No two of its declared values have the same results.
    EachValueDiffers,
    Refused(&'static str),
    /// It needs keys or time. This function gets the name of the option, and fails unless that has its effect.
    SeenBy(fn(&str)),
}

impl fmt::Display for Effect {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Changes(how) => write!(formatter, "{how}"),
            SameAs(other) => write!(formatter, "the change of {other}"),
            Shows(text) | IsRead(text) | Refused(text) => write!(formatter, "the new text {text:?}"),
            Hides(text) => write!(formatter, "the text {text:?} to vanish"),
            KeepsResults => write!(formatter, "the same results"),
            Exits(code) => write!(formatter, "the exit code {code}"),
            WritesJson => write!(formatter, "JSON"),
            Quiets => write!(formatter, "no more notes"),
            EachValueDiffers | SeenBy(_) => write!(formatter, "other results"),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) struct Trial {
    pub(super) value: &'static str,
    pub(super) effect: Effect,
    /// The options that are given with and without it.
    pub(super) beside: &'static str,
    pub(super) capture: &'static str,
    pub(super) is_on_terminal: bool,
    /// The command gets the capture from an interface.
    is_live: bool,
}

impl Default for Trial {
    fn default() -> Self {
        flag(Quiets)
    }
}

pub(super) fn with(value: &'static str, effect: Effect) -> Trial {
    Trial { value, effect, beside: "", capture: SMALL, is_on_terminal: false, is_live: false }
}

pub(super) fn flag(effect: Effect) -> Trial {
    with("", effect)
}

impl Trial {
    pub(super) fn beside(self, beside: &'static str) -> Self {
        Self { beside, ..self }
    }

    pub(super) fn of(self, capture: &'static str) -> Self {
        Self { capture, ..self }
    }

    fn on_terminal(self) -> Self {
        Self { is_on_terminal: true, ..self }
    }
}

/// A producer and a consumer of gzip batches, in 32 messages.
const SMALL: &str = "./captures/44-kafkajs-gzip.pcap";
const TOUR: &str = "./captures/tour.pcapng";
pub(super) const TLS: &str = "./captures/44-kafkajs-tls13-chacha.pcap";
pub(super) const KEYS: &str = "./captures/44-kafkajs-tls13-chacha.keylog";
pub(super) const LOGIN: &str = "./captures/44-java-sasl-plain.pcap";
pub(super) const VALUES: &str = "@values.pcapng";
pub(super) const REGISTRY: &str = "./tests/data/values/registry.json";
pub(super) const RUNNING: &str = "./tests/data/capture-files/running-broker.pcap.gz";
const TRUNCATED: &str = "./captures/44-snaplen96-java.pcap";
/// Stands for the address of a broker that the test starts.
pub(super) const BROKER: &str = "BROKER";
/// Stands for an address of the test at which nothing listens.
pub(super) const CLOSED: &str = "CLOSED";
/// The proxy needs a reason to end, and the port that it takes by default may be in use.
const BRIEFLY: &str = "--listen 127.0.0.1:0 --duration 1ms";
/// A file in the working folder that `-o` refuses to overwrite.
pub(super) const PROTECTED: &str = "protected.keylog";

/// The files for `@NAME`.
pub(super) fn files() -> Vec<(&'static str, Vec<u8>)> {
    let export = |line: &str| crate::stdout(&line.split(' ').collect::<Vec<_>>()).into_bytes();
    let schema = r#"{"apiKey": 18, "type": "request", "name": "ApiVersionsRequest", "validVersions": "0-2",
        "flexibleVersions": "none", "fields": [{"name": "Probe", "type": "int8", "versions": "0+"}]}"#;
    vec![
        ("values.pcapng", read(&project_path("tests/data/values/values.pcapng.gz"))),
        ("ids.pcap", read(&project_path("tests/data/topics/production.pcap.gz"))),
        ("ids.txt", read(&project_path("tests/data/topics/described.txt.gz"))),
        ("names.pcapng", named_hosts()),
        ("odd.pcapng", odd_request(9092)),
        ("other-port.pcapng", odd_request(4711)),
        ("schema.json", schema.into()),
        ("wrong.toml", b"surplus = 1".into()),
        ("topics.toml", b"[topics]\npaths = [\"ids.txt\"]".into()),
        ("hex.toml", b"[decode]\n\"*\" = \"hex\"".into()),
        ("no-batch.json", br#"{"api":"Produce","apiVersion":9,"type":"request","body":{"topicData":[{"partitionData":[{"records":[]}]}]}}"#.into()),
        ("client.properties", b"security.protocol=SSL\nssl.truststore.location=missing.jks".into()),
        ("wrong.pem", b"nothing".into()),
        ("baseline.json", export("check -q --all --format json captures/tour.pcapng")),
        ("produce.hex", export("show -q -c 1 -f Produce --format hex captures/44-kafkajs-gzip.pcap")),
        ("response.hex", export("show -q -m 2 --format hex captures/44-kafkajs-gzip.pcap")),
        (
            "login.hex",
            export("show -q -c 1 -f SaslAuthenticate --show-secrets --format hex captures/44-java-sasl-plain.pcap"),
        ),
        ("avro.hex", export("show -q -c 1 -f Produce --format hex tests/data/values/values.pcapng.gz")),
        ("versions.hex", b"0000000b 0012 0000 00000007 0001 63".into()),
        ("request.json", export("export -q -m 1 captures/44-kafkajs-gzip.pcap")),
    ]
}

/// The small capture as pcapng, with a name for the loopback address.
fn named_hosts() -> Vec<u8> {
    let slice =
        crate::kafkascope(&["slice", "-q", "--packets", "captures/44-kafkajs-gzip.pcap"]).output().unwrap().stdout;
    let section_length = u32::from_le_bytes(slice[4..8].try_into().unwrap()) as usize;
    let record = [&[1, 0, 12, 0, 127, 0, 0, 1][..], b"own-pc\0\0", &[0; 4]].concat();
    [&slice[..section_length], &kafkascope_testing::encapsulation::block(4, &record), &slice[section_length..]].concat()
}

/// A frame that only its port shows to be Kafka's.
fn odd_request(port: u16) -> Vec<u8> {
    let mut capture = pcapng(&[(Side::Request, crate::frame(&[&[0x7f; 12]]))], &[]);
    while let Some(at) = capture.windows(2).position(|bytes| port != 9092 && bytes == 9092_u16.to_be_bytes()) {
        capture[at..at + 2].copy_from_slice(&port.to_be_bytes());
    }
    capture
}

/// The arguments that give a command its input.
pub(super) fn input(command: &str, trial: &Trial) -> String {
    let other_input = if trial.capture == SMALL { None } else { Some(trial.capture) };
    match command {
        "live" | "layout" | "explain" | "encode" if trial.capture.is_empty() => String::new(),
        // The trial names the host itself.
        _ if trial.value == "broker7" => String::new(),
        _ if trial.is_live => "--ssh here".to_owned(),
        "live" => "--ssh here".to_owned(),
        "proxy" => format!("{BROKER} {}", other_input.unwrap_or_default()),
        "schema fetch" => format!("https://{CLOSED}"),
        "diff" => format!("{} ./captures/44-java-acks0.pcap", trial.capture),
        "explain" => format!("-r {}", other_input.unwrap_or("@produce.hex")),
        "encode" => other_input.unwrap_or("@request.json").to_owned(),
        "layout" => other_input.unwrap_or("ApiVersions").to_owned(),
        "schema show" => "ApiVersionsRequest".to_owned(),
        "schema diff" => other_input.unwrap_or("ApiVersionsRequest 2 3").to_owned(),
        "completions" => "bash".to_owned(),
        "schema list" | "schema error" | "man" => String::new(),
        _ => trial.capture.to_owned(),
    }
}

/// A value for an option that the help of some command leaves out.
pub(super) fn harmless_value(option: &str) -> Option<&'static str> {
    Some(match option {
        "--count" | "--message" | "--jobs" | "--port" | "--max-frame" | "--max-inflate" => "1",
        "--filter" => "Fetch",
        "--from" | "--to" => "+1s",
        "--read" => SMALL,
        "--keylog" => KEYS,
        "--topics" => "@ids.txt",
        "--client-config" => "@client.properties",
        "--decode-as" => "1=none",
        "--time" => "delta",
        "--time-zone" => "+02:00",
        "--summary" => "json",
        "--decode" => "*=json",
        "--registry" => REGISTRY,
        "--registry-ca" => "@wrong.pem",
        "--schemas" => "@schema.json",
        "--color" => "always",
        "--config" => "@hex.toml",
        "--output" => "out",
        "--follow" | "--check-checksums" | "--names" | "--json" | "--quiet" | "--verbose" | "--debug"
        | "--show-secrets" | "--tour" => "",
        _ => return None,
    })
}

/// Whether a command that leaves an option out of its help does what it says anyway.
pub(super) fn holds_anyway(command: &str, option: &str) -> bool {
    // It has no notes, guesses, colors or settings.
    matches!(option, "--quiet" | "--debug" | "--color" | "--config") || (command, option) == ("export", "--json")
}

/// The trial of an option that is in the help of a command.
pub(super) fn on_pipe(command: &str, option: &str) -> Option<Trial> {
    own(command, option).or_else(|| of_interface(option)).or_else(|| common(command, option))
}

/// Reports show few keys, values and names, so the options for decoding are seen through a filter.
fn common(command: &str, option: &str) -> Option<Trial> {
    let selects = Changes("other messages to match");
    Some(match option {
        "--count" => with("2", Changes("results of fewer messages")),
        "--message" => with("5-6", SameAs("-f index~in~{5..6}")),
        "--filter" => with("Fetch", Changes("results of fewer messages")),
        "--from" => with("+300ms", SameAs("-f time>=+300ms")),
        "--to" => with("+300ms", SameAs("-f time<+300ms")),
        "--follow" => flag(Shows("waiting for the key log")).beside("-c 2 --keylog later.keylog"),
        "--read" => with(LOGIN, Changes("results of both captures")),
        "--tour" => flag(Changes("results of both captures")),
        "--jobs" => with("3", KeepsResults),
        "--output" => with("out.file", Shows("out.file")),
        "--force" => flag(Changes("the file to be replaced")).beside("-o protected.keylog"),
        "--json" => flag(WritesJson),
        "--quiet" => flag(Quiets).beside("-f Metadata~or~word").of(TRUNCATED),
        "--debug" => flag(Shows("Kafka with the broker")),
        "--keylog" => with(KEYS, Changes("decrypted messages")).of(TLS),
        "--topics" => with("@ids.txt", selects).beside("-c 3 -f topic=events.*").of("@ids.pcap"),
        "--client-config" => with("@client.properties", IsRead("missing.jks")).beside("--topics kafka://CLOSED"),
        "--port" => with("9092", Shows("because --port")).beside("--debug").of("@odd.pcapng"),
        "--decode-as" => with(
            "9093=none --decode-as 9092=none",
            if command == "slice" { Refused("no message") } else { Changes("no messages") },
        ),
        "--check-checksums" => flag(if command == "slice" { Refused("no message") } else { Changes("no messages") }),
        "--max-frame" => with("10", Changes("fewer messages after a gap")).of(RUNNING),
        "--decode" => with("*=hex", selects).beside("-f Metadata~or~records.key=6b33"),
        "--registry" => with(REGISTRY, selects).beside("-f records.value.id").of(VALUES),
        "--registry-ca" => {
            with("@wrong.pem", IsRead("certificate")).beside("--registry https://127.0.0.1:1 -f records.value.id")
        }
        "--schemas" => with("@schema.json", selects).beside("-f fault~or~Produce").of(TOUR),
        "--show-secrets" => flag(selects).beside("-f Fetch~or~password=throwaway").of(LOGIN),
        "--max-inflate" => with("10", selects).beside("-f Metadata~or~records.key=k3"),
        "--time" => with("absolute", Changes("other times")),
        "--time-zone" => with("+09:00", selects).beside("-f time>=12:00~and~time<23:59~or~Metadata"),
        "--names" => flag(selects).beside("-f brokerName=own-pc").of("@names.pcapng"),
        "--summary" => with("json", Shows("\"skipped_bytes\"")),
        "--color" => with("always", Shows("\x1b[")),
        "--config" => with("@topics.toml", selects).beside("-c 3 -f topic=events.*").of("@ids.pcap"),
        _ => return None,
    })
}

fn own(command: &str, option: &str) -> Option<Trial> {
    Some(match (command, option) {
        ("live" | "list", "--exchanges") => flag(Changes("a line for each exchange")),
        ("live" | "list", "--events") => flag(Changes("a line for each change")),
        ("live" | "list" | "export", "--fields") => with("client_ip", Hides("Produce")),
        ("records", "--fields") => with("key", Hides("produced")),
        ("list", "--fold") => flag(Changes("lines for each client")),
        ("list", "--format") => flag(EachValueDiffers).beside("--fields api"),
        ("stats", "--format") => flag(EachValueDiffers).beside("--by api"),
        ("show", "--packet") => with("1", Shows("Relative sequence number")),
        ("show" | "explain" | "layout", "--verbose") => flag(Changes("notes that aren't wrapped")).on_terminal(),
        ("list", "--verbose") => {
            flag(Changes("values that aren't shortened")).beside("--fields records.value").on_terminal()
        }
        ("records", "--verbose") => flag(Changes("timestamps and headers")),
        ("export", "--pretty") => flag(Shows("\n  {\n")),
        ("export", "--exchanges") => flag(Shows("{\"request\":{")),
        ("export", "--records") => flag(SameAs("--table records")),
        ("export", "--columns") => with("body.acks", Shows("\"body_acks\"")),
        ("export", "--table") | ("slice", "--redact") => flag(EachValueDiffers).of(LOGIN),
        ("stats", "--by") => with("client_ip", Shows("client_ip")),
        ("stats", "--sort") => with("p99", Changes("another order")).beside("--by api"),
        ("stats", "--top") => with("1", Changes("one row")).beside("--by api"),
        ("stats", "--interval") => with("1s", Changes("a time series")),
        ("describe" | "check", "--client") => with("old-p", Changes("one client")).of(TOUR),
        ("describe" | "check", "--group") => with("g-txn*", Changes("one group")).of(TOUR),
        ("describe" | "check", "--topic") => with("txn", Changes("one topic")).of(TOUR),
        ("describe" | "check", "--broker") => with("1", Changes("one broker")).of(TOUR),
        ("describe" | "check" | "diff", "--all") => flag(Changes("more lines")).of(TOUR),
        ("check", "--show-records") => {
            flag(Changes("records on the page")).beside("--format html").of("./tests/data/malformed/crc.pcap")
        }
        ("check", "--fail-on") => with("note", Exits(1)).of(TOUR),
        ("check" | "live", "--only") => with("protocol", Changes("fewer findings")).of(TOUR),
        ("check" | "live", "--baseline") => with("@baseline.json", Changes("fewer findings")).of(TOUR),
        ("check", "--set") => with("unknown-topic.count=777", Shows("count=777")).beside("--explain unknown-topic"),
        ("check", "--explain") => with("rebalance-loop", Shows("rebalance-loop")),
        ("check", "--list") => flag(Shows("rebalance-loop")),
        ("diff", "--message") => with("1,3", Changes("two messages")),
        ("diff", "--read") => with(LOGIN, Refused("diff needs two captures")),
        ("diff", "--tour") => flag(Refused("diff needs two captures")),
        ("slice", "--connections") => flag(Changes("more messages")).beside("-m 5"),
        ("slice", "--packets") => flag(Changes("the captured packets")),
        ("explain" | "encode", "--read") => with("@wrong.none", Refused("wrong.none")).of(""),
        ("explain", "--response-of") => with("Metadata:1", Shows("MetadataResponse")).of("@response.hex"),
        ("explain", "--request") => flag(Changes("a request")).of("@response.hex"),
        ("explain", "--as") => with("record-batch", Changes("a batch")),
        ("explain", "--open") => flag(Refused("needs a terminal")),
        ("explain", "--quiet") => flag(Quiets).of("@avro.hex"),
        ("explain", "--debug") => flag(Shows("debug")),
        ("explain", "--decode") => with("*=hex", Changes("other values")),
        ("explain", "--registry") => with(REGISTRY, Changes("decoded values")).of("@avro.hex"),
        ("explain", "--registry-ca") => {
            with("@wrong.pem", IsRead("certificate")).beside("--registry https://127.0.0.1:1")
        }
        ("explain", "--show-secrets") => flag(Hides("withheld")).of("@login.hex"),
        ("explain", "--max-inflate") => with("10", Hides("k3")),
        ("explain", "--schemas") => with("@schema.json", Shows("Probe")).beside("--request").of("@versions.hex"),
        ("explain", "--config") => with("@hex.toml", Changes("other values")),
        ("show" | "explain", "--color") => with("always", Shows("\x1b[")).on_terminal(),
        ("diff", "--color") => with("always", Shows("\x1b[")).beside("-m 1,3"),
        ("check", "--color") => with("always", Shows("\x1b[")).of(TOUR),
        ("records", "--show-secrets") => flag(Shows("CANARY")).of("./tests/data/security/config-secrets.pcapng"),
        ("records", "--schemas") => with("@wrong.toml", IsRead("wrong.toml")),
        ("encode", "--quiet") => flag(Quiets).of("@no-batch.json"),
        ("encode" | "layout" | "schema list" | "schema show" | "schema error" | "schema diff", "--schemas") => {
            with("@wrong.toml", IsRead("wrong.toml"))
        }
        ("layout" | "schema show", "--version") => with("0", Changes("another version")),
        ("layout", "--request") => flag(Hides("ApiVersionsResponse")),
        ("layout", "--response") => flag(Hides("ApiVersionsRequest")),
        ("layout", "--example") => flag(Changes("typical values")),
        ("layout", "--all") => flag(Shows("pages")).beside("--format html -o pages").of(""),
        ("schema diff", "--descriptions") => flag(Hides("--descriptions shows them"))
            .of("./tests/data/seeds/kip_1073/DescribeClusterResponse.revision-9.json DescribeClusterResponse"),
        ("man", "--all") => with("pages", Shows("pages")),
        ("schema fetch", "--registry-ca") => with("@wrong.pem", IsRead("certificate")),
        ("schema fetch", "--config") => with("@missing.toml", IsRead("missing.toml")),
        (_, "--format") => flag(EachValueDiffers),
        ("proxy", "--client-config") => with("@client.properties", IsRead("missing.jks")).beside(BRIEFLY),
        ("live" | "proxy", _) => return of_session(option),
        _ => return None,
    })
}

/// Without the option, the same would happen, but only after a long time.
fn limits_the_wait_for_a_broker(option: &str) {
    let fixtures = Fixtures::new();
    let line = fixtures.words(&format!("proxy {CLOSED} --listen 127.0.0.1:0 {option} 7ms -- true"));
    let log = crate::kafkascope(&[]).args(line).output().unwrap().stderr;
    assert!(String::from_utf8_lossy(&log).contains("no broker has answered within 7 ms"), "{}", log.escape_ascii());
}

/// All commands share the code for these, so `live` stands for them in the trials that need time.
fn of_interface(option: &str) -> Option<Trial> {
    let trial = match option {
        "--interface" => with("eth7", Shows("eth7")),
        "--capture-filter" => with("port~4711", Shows("(port 4711)")),
        "--duration" => flag(SeenBy(endless::ends_after_a_time)),
        "--packets" => with("10", Changes("other arguments of tcpdump")),
        "--size" => flag(SeenBy(endless::ends_after_a_size)),
        // No process has an id beyond 2^22. Capturing in a namespace needs privileges.
        "--pid" => return Some(with("4194305", IsRead("process 4194305")).of("")),
        "--ssh" => with("broker7", Shows("broker7.visited")),
        "--snaplen" => with("4711", Shows("4711")),
        "--buffer" => with("3", Shows("-B 3072")),
        "--promiscuous" => flag(Changes("other arguments of tcpdump")),
        _ => return None,
    };
    Some(Trial { is_live: true, ..trial })
}

fn of_session(option: &str) -> Option<Trial> {
    Some(match option {
        "--list" => flag(SeenBy(endless::prints_lines_on_a_terminal)),
        "--records" => flag(Shows("k3")),
        "--check" => flag(Changes("findings")),
        "--describe" => flag(Changes("descriptions")),
        "--export" => flag(EachValueDiffers),
        "--verbose" => flag(Changes("timestamps and headers")).beside("--records"),
        "--write" => with("saved.pcapng", Shows("saved.pcapng")),
        "--ring-size" => with("2k", Shows("saved_00002")).beside("-w saved.pcapng"),
        "--ring-files" => with("1", Hides("saved_00002")).beside("-w saved.pcapng --ring-size 2k"),
        "--keep-on" => {
            with("note", Shows("Keeping incident 1")).beside("-w a.pcapng --ring-size 1M --ring-files 2").of(TOUR)
        }
        "--keep-max" => {
            with("7", Shows("of at most 7")).beside("-w a.pcapng --ring-size 1M --ring-files 2 --keep-on note").of(TOUR)
        }
        "--listen" => with("127.0.0.1:0", Hides(":9900")).beside("--duration 1ms"),
        "--advertise" => with("[::1]", Shows("bootstrap.servers=[::1]:")).beside(BRIEFLY),
        "-X" => {
            with("ssl.truststore.location=missing.jks -X security.protocol=SSL", IsRead("missing.jks")).beside(BRIEFLY)
        }
        "--fail-on" => with("error", Refused("cannot judge")).beside("--listen 127.0.0.1:0").of("-- true"),
        "--all" => flag(SeenBy(crate::proxy::command::prints_all_findings)),
        "--wait" => flag(SeenBy(limits_the_wait_for_a_broker)),
        _ => return None,
    })
}
