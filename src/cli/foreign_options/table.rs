//! The options of tshark, tcpdump and kcat, and ours for the same purpose.

pub(super) const TSHARK: u8 = 1;
pub(super) const TCPDUMP: u8 = 2;
pub(super) const KCAT: u8 = 4;
const SNIFFERS: u8 = TSHARK | TCPDUMP;
const ANY: u8 = SNIFFERS | KCAT;

/// An option or a command of another tool.
#[derive(Debug)]
pub(super) struct ForeignOption {
    /// As bits.
    pub(super) tools: u8,
    /// Its spellings, separated by spaces.
    pub(super) names: &'static str,
    /// Patterns of its value, separated by spaces: `*` is any text, and `#` a number. Empty if it has no value.
    pub(super) values: &'static str,
    /// A command, options, or both. `{}` is what the pattern has matched. What has a `?` yields to any other.
    pub(super) ours: &'static str,
    /// What differs from the other tool.
    pub(super) remark: &'static str,
}

const fn row(
    tools: u8,
    names: &'static str,
    values: &'static str,
    ours: &'static str,
    remark: &'static str,
) -> ForeignOption {
    ForeignOption { tools, names, values, ours, remark }
}

const LEFT_OUT: &str = "has no counterpart, and is left out";
const NO_FORMAT: &str = "-o names the output file; to use this name, put ./ before it";
const CSV: &str = "export --format=csv";

/// The first row that fits applies.
#[rustfmt::skip]
pub(super) static FOREIGN_OPTIONS: &[ForeignOption] = &[
    // Commands of other Kafka clients, whose options are much like those of kcat.
    row(KCAT, "consume tail", "", "records?", ""),
    row(KCAT, "produce", "", "records? -f=Produce", "this shows what was produced, and sends nothing"),
    row(KCAT, "topics", "", "stats --by=topic", ""),
    row(KCAT, "groups consumers lag", "", "stats --by=group", ""),
    // What to print.
    row(ANY, "--json --ndjson", "", "--json", ""),
    row(ANY, "--format", "json ndjson jsonl", "--json", ""),
    row(ANY, "--format", "csv", "export? --format=csv", ""),
    row(ANY, "--format", "parquet", "export? --format=parquet", ""),
    row(ANY, "--format", "value", "records? --format=value", ""),
    row(ANY, "--csv", "", "export? --format=csv", ""),
    row(ANY, "-o --output", "json ndjson jsonl yaml jsonpath=*", "--json", NO_FORMAT),
    row(ANY, "-o --output", "csv", "export? --format=csv", NO_FORMAT),
    row(ANY, "-o --output", "wide", "", NO_FORMAT),
    row(TSHARK, "-T", "json ek", "--json", ""),
    row(TSHARK, "-T", "jsonraw pdml", "export --format=tree", "this writes JSON with the byte range of each field"),
    row(TSHARK, "-T", "text", "list?", ""),
    row(TSHARK, "-T", "fields", "list", ""),
    row(TSHARK, "-T", "tabs psml", CSV, "the table has fixed columns, and --columns adds others"),
    row(TSHARK, "-e", "*", "--fields={}", ""),
    row(TSHARK, "-E", "header=n separator=/t quote=n occurrence=a aggregator=, bom=n", "", ""),
    row(TSHARK, "-E", "header=* separator=* quote=* bom=*", "", "left out; `export --format csv` writes CSV"),
    row(TSHARK, "-E", "occurrence=* aggregator=*", "", LEFT_OUT),
    row(TSHARK, "-V", "", "show", ""),
    row(TSHARK, "-O", "frame eth ip ipv6 tcp udp tls dns icmp", "show --packet=1-", ""),
    row(TSHARK, "-O", "*", "show", ""),
    row(TSHARK, "-j -J", "kafka*", "", ""),
    row(SNIFFERS, "-x -X", "", "show --format=dump", "without --format, `show` prints the field at each offset"),
    row(TCPDUMP, "-S", "", "packets?", "sequence numbers are relative; `show --packet` has the absolute ones"),
    row(TCPDUMP, "-e", "", "packets?", "`show --packet` has the link layer"),
    row(TCPDUMP, "-A", "", "show", ""),
    row(TSHARK, "-z", "conv,tcp,* conv,ip,*", "stats --by=connection -f={}", ""),
    row(TSHARK, "-z", "conv,*", "stats --by=connection", ""),
    row(TSHARK, "-z", "endpoints,tcp,* endpoints,ip,*", "stats --by=host -f={}", ""),
    row(TSHARK, "-z", "endpoints,* ip_hosts,tree", "stats --by=host", ""),
    row(TSHARK, "-z", "io,stat,0 io,phs", "stats", ""),
    row(TSHARK, "-z", "io,stat,#", "stats --interval={}s", ""),
    row(TSHARK, "-z", "expert*", "check", ""),
    row(TSHARK, "-z", "follow,tcp,ascii,# follow,tls,ascii,#", "show -f=tcp.stream=={}", ""),
    row(TSHARK, "-z", "follow,tcp,hex,#", "show --format=dump -f=tcp.stream=={}", ""),
    row(TSHARK, "-z", "follow,tcp,raw,#", "show --format=hex -f=tcp.stream=={}", ""),
    row(TSHARK, "-z", "*", "stats", "choose other statistics with --by, --interval and -f"),
    // Times and names.
    row(TSHARK, "-t", "a ad adoy", "--time=absolute --time-zone=local", "lines have no date; `export` has"),
    row(TSHARK, "-t", "u ud udoy e", "--time=absolute", "lines have the time of day in UTC; `export` has the date"),
    row(TSHARK, "-t", "r", "--time=relative", ""),
    row(TSHARK, "-t", "d dd", "--time=delta", ""),
    row(TCPDUMP, "-ttttt", "", "--time=relative", ""),
    row(TCPDUMP, "-tttt -tt", "", "--time=absolute --time-zone=local", "lines have no date; `export` has"),
    row(TCPDUMP, "-ttt", "", "--time=delta", ""),
    row(TSHARK, "-N", "*", "--names", "only names that are stored in the capture are shown"),
    // Reading and decoding.
    row(TSHARK, "--read-file", "*", "-r={}", ""),
    row(TSHARK, "-R --read-filter --display-filter", "*", "-f={}", ""),
    row(TSHARK, "-d", "tcp.port==#,kafka tcp.port=#,kafka tls.port==#,kafka", "--decode-as={}=kafka", ""),
    row(TSHARK, "-d", "*,kafka *,tls *,ssl", "", "Kafka and TLS are detected on any port; otherwise use --decode-as"),
    row(TSHARK, "-d", "tcp.port==#,data tcp.port==#,http", "--decode-as={}=none", ""),
    row(TSHARK, "-o", "tls.keylog_file:* ssl.keylog_file:*", "--keylog={}", ""),
    row(TSHARK, "-o", "kafka.tcp.port:# kafka.tcp.ports:#", "--decode-as={}=kafka", ""),
    row(TSHARK, "-o", "uat:* tcp.*: tls.*: ssl.*: ip.*: kafka.*: gui.*: column.*: nameres.*:", "", NO_FORMAT),
    row(TSHARK, "-Q", "", "-q", ""),
    // People write `-n 5` as for `head`. The row leaves out tshark, where -n2 means -n -2.
    row(TCPDUMP | KCAT, "-n", "#", "-c={}", ""),
    // Capturing and saving.
    row(SNIFFERS, "-D --list-interfaces", "", "live", ""),
    row(SNIFFERS, "-w --write", "*", "-w={}", ""),
    row(SNIFFERS, "-s --snapshot-length", "0", "", ""),
    row(SNIFFERS, "--snapshot-length", "#", "--snaplen={}", ""),
    row(TSHARK, "--buffer-size", "#", "--buffer={}", ""),
    row(TCPDUMP, "-B --buffer-size", "#", "--buffer={}KiB", ""),
    row(TSHARK, "-a --autostop", "duration:#", "--duration={}s", ""),
    row(TSHARK, "-a --autostop", "packets:#", "--packets={}", ""),
    row(TSHARK, "-a --autostop", "filesize:#", "--size={}kB", ""),
    row(TSHARK, "-a --autostop", "files:#", "", "left out; stop with --size or --duration"),
    row(TSHARK, "-b --ring-buffer", "filesize:#", "--ring-size={}kB", ""),
    row(TSHARK, "-b --ring-buffer", "files:#", "--ring-files={}", ""),
    row(TSHARK, "-b --ring-buffer", "duration:# interval:# packets:#", "--ring-size?=100M", "files rotate only by size"),
    row(TCPDUMP, "-C", "#", "--ring-size={}M", ""),
    row(TCPDUMP, "-G", "#", "--ring-size?=100M", "files rotate only by size; --ring-files deletes the oldest ones"),
    row(TCPDUMP, "-W", "#", "--ring-files={}", ""),
    row(TSHARK, "-F", "pcap libpcap pcapng", "", LEFT_OUT),
    // Records.
    row(KCAT, "-C", "", "records?", ""),
    row(KCAT, "-P", "", "records? -f=Produce", "this shows what was produced, and sends nothing"),
    row(KCAT, "-L", "", "describe", ""),
    row(KCAT, "-Q", "", "stats --by=partition", ""),
    row(KCAT, "-G", "*", "describe --group={}", ""),
    row(KCAT, "-J", "", "records? --json", ""),
    row(KCAT, "-t", "*:", "-f=topic={}", "partition and time are left out"),
    row(KCAT, "-t --topic", "*", "records? -f=topic={}", ""),
    row(KCAT, "-p --partition", "#", "records? -f=partition={}", ""),
    row(KCAT, "--group", "*", "-f=group={}", ""),
    row(KCAT, "--max-messages", "#", "records? -c={}", ""),
    row(KCAT, "-o --offset", "#", "records? -f=offset>={}", ""),
    row(KCAT, "-o", "s@#", "records? -f=records.timestamp>={}", ""),
    row(KCAT, "-o", "e@#", "records? -f=records.timestamp<{}", ""),
    row(KCAT, "-o", "beginning end stored -#", "records?", "left out: all records in the capture are printed"),
    row(KCAT, "-f", r"%s %s\n", "records --format=value", ""),
    row(KCAT, "-f", "%", "records", "there are no format strings; use --format value, or --format ndjson with jq"),
    row(KCAT, "-r", "http://*", "--registry=http://{}", ""),
    row(KCAT, "-r", "https://*", "--registry=https://{}", ""),
    row(KCAT, "-s", "avro key=* value=*", "records?", "--registry and --decode decode keys and values"),
    row(KCAT, "-e -u -Z -O --from-beginning", "", "records?", ""),
    row(KCAT, "-K -D", "*", "records?", LEFT_OUT),
    row(KCAT, "-b -F -X", "*", "", LEFT_OUT),
    row(ANY, "--bootstrap-server --brokers", "*", "proxy {}",
        "kafkascope isn't a Kafka client; connect yours to the proxy"),
    // What kafkascope does anyway.
    row(SNIFFERS, "-n -l -p --print --no-promiscuous-mode", "", "", ""),
    row(TSHARK, "-2 -P --no-duplicate-keys", "", "", ""),
    row(TCPDUMP, "-U -K -N -# --number --immediate-mode --packet-buffered", "", "", ""),
    row(TCPDUMP, "-t --nano --micro", "", "", LEFT_OUT),
    row(TCPDUMP, "-Z -y -Q --time-stamp-precision", "*", "", LEFT_OUT),
];

impl ForeignOption {
    /// What the placeholder stands for, if the value fits. Two patterns are special: `%` is a format string of kcat,
    /// and `tcp.*:` a preference of Wireshark with any value.
    pub(super) fn capture<'v>(&self, value: &'v str) -> Option<&'v str> {
        self.values.split(' ').find_map(|pattern| {
            if pattern == "%" {
                return is_format_string(value).then_some(value);
            }
            let Some((before, after)) = pattern.split_once(['*', '#']) else {
                return (pattern == value).then_some(value);
            };
            let rest = value.strip_prefix(before)?;
            if after == ":" {
                return rest
                    .split_once(':')
                    .map(|(name, _)| name)
                    .filter(|name| before.is_empty() || name.ends_with(char::is_alphabetic));
            }
            let is_number =
                |text: &str| text.starts_with(|it: char| it.is_ascii_digit()) && text.parse::<f64>().is_ok();
            rest.strip_suffix(after).filter(|text| !pattern.contains('#') || is_number(text))
        })
    }
}

fn is_format_string(text: &str) -> bool {
    let has_token = text.split('%').skip(1).any(|rest| rest.starts_with(|it| "sSRkKThtpo".contains(it)));
    // A filter can compare with such a text.
    let may_be_filter = text.contains(['=', '"', '\'', '~']) || text.contains("contains ") || text.contains("matches ");
    has_token && (!may_be_filter || text.starts_with(['%', '{']) || text.ends_with(r"\n"))
}
