//! Reads a command line as another tool would, and writes it for kafkascope.

use std::path::Path;

use clap::{Arg, Command};
use kafkascope_live::filter_syntax::{self, is_capture_filter};
use kafkascope_query::filter::literal;

use super::secrets::without_secret;
use super::table::{FOREIGN_OPTIONS, ForeignOption, KCAT, TSHARK};

/// A command line in our terms.
#[derive(Debug, Default)]
pub(super) struct Line {
    /// As typed.
    named: Option<String>,
    /// The command that a foreign option asks for.
    wanted: Option<&'static str>,
    /// The command if no other is named or wanted.
    fallback: Option<&'static str>,
    options: Vec<(String, Option<String>)>,
    filters: Vec<String>,
    capture_filter: Vec<String>,
    positional: Vec<String>,
    /// From `--` on.
    rest: Vec<String>,
    /// The options that were replaced.
    pub(super) foreign_options: Vec<(String, &'static ForeignOption)>,
    /// The word that was typed in the place of a command.
    pub(super) foreign_command: Option<String>,
    pub(super) remarks: Vec<String>,
    /// Even if kafkascope accepts the line, it doesn't do what was meant.
    pub(super) is_misleading: bool,
    /// An option has the value `json`.
    pub(super) names_json: bool,
}

impl Line {
    /// `None` if an option is neither the tool's nor ours.
    pub(super) fn read(root: &Command, named: Option<&Command>, words: &[String], tool: u8) -> Option<Self> {
        let mut line = Self { named: named.map(|it| it.get_name().to_owned()), ..Self::default() };
        let mut words = words.iter();
        while let Some(word) = words.next() {
            if word == "--" {
                line.rest.extend([word].into_iter().chain(words.by_ref()).cloned());
            } else if word.starts_with("--") {
                let (name, value) = word.split_once('=').map_or((&**word, None), |(name, value)| (name, Some(value)));
                line.option((root, named, tool), name, value, &mut words)?;
            } else if let Some(mut letters) = word.strip_prefix('-').filter(|letters| !letters.is_empty()) {
                while let Some(letter) = letters.chars().next() {
                    // Some are repeated for another meaning.
                    let run = letters.bytes().take(6).take_while(|it| char::from(*it) == letter).count();
                    let is_name = letters
                        .get(..run)
                        .is_some_and(|run| foreign_options(tool, &format!("-{run}")).next().is_some());
                    let (name, rest) = letters.split_at(if is_name { run } else { letter.len_utf8() });
                    let value = (!rest.is_empty()).then(|| rest.strip_prefix('=').unwrap_or(rest));
                    letters = if line.option((root, named, tool), &format!("-{name}"), value, &mut words)? {
                        ""
                    } else {
                        rest
                    };
                }
            } else if named.is_none()
                && let Some(command) = foreign_options(tool, word).next()
                && !exists(word)
            {
                line.apply(word, None, command, "");
                line.foreign_command = Some(word.clone());
                line.is_misleading = true;
            } else {
                line.positional.push(word.clone());
            }
        }
        // tshark needs -T for -e. Without it, the letter is that of another tool.
        let has_foreign = |name| line.foreign_options.iter().any(|(typed, _)| typed == name);
        if tool == TSHARK && has_foreign("-e") && !has_foreign("-T") {
            return None;
        }
        if line.foreign_command.is_some() && line.fallback == Some("records") && !line.is_session() {
            line.take_topics();
        }
        line.replace_live();
        if tool != KCAT {
            line.find_trailing_filter();
        } else if line.has(&["--group"]) && line.positional.iter().any(|word| exists(word)) {
            // The topics of the group follow it.
            let topics = line.positional.extract_if(.., |word| !exists(word));
            line.remarks.extend(
                topics.map(|topic| format!("{}: left out; all topics of the group are shown", literal(&topic))),
            );
        }
        Some(line)
    }

    /// Adds an option. Returns whether it has a value.
    fn option(
        &mut self,
        (root, named, tool): (&Command, Option<&Command>, u8),
        name: &str,
        attached: Option<&str>,
        words: &mut std::slice::Iter<'_, String>,
    ) -> Option<bool> {
        let value = attached.or(words.as_slice().first().map(String::as_str));
        let of_command = named.and_then(|command| definition(command, name));
        // For these, the value tells whose option it is.
        let may_be_foreign = of_command.is_none() || matches!(name, "--format" | "-s" | "-B");
        let fits = |foreign: &'static ForeignOption| {
            Some((foreign, if foreign.values.is_empty() { "" } else { foreign.capture(value?)? }))
        };
        let fitting = if may_be_foreign { foreign_options(tool, name).find_map(fits) } else { None };
        let has_value = if let Some((foreign, captured)) = fitting {
            let takes_value = !foreign.values.is_empty();
            self.apply(name, if takes_value { value } else { None }, foreign, captured);
            takes_value
        } else {
            let mut commands = [root].into_iter().chain(root.get_subcommands());
            let own = of_command.or_else(|| commands.find_map(|command| definition(command, name)))?;
            let has_value = own.get_action().takes_values() && (attached.is_some() || !own.is_require_equals_set());
            self.add(name, if has_value { Some(value?.to_owned()) } else { None });
            has_value
        };
        if has_value && attached.is_none() {
            words.next();
        }
        Some(has_value)
    }

    fn apply(&mut self, name: &str, value: Option<&str>, foreign: &'static ForeignOption, captured: &str) {
        // A number is a likely name for a file, too.
        self.is_misleading |= matches!(name, "-o" | "--output" | "-f" | "-V") && foreign.values != "#";
        self.names_json |= value == Some("json");
        self.foreign_options.push((name.to_owned(), foreign));
        // Other values can be passwords.
        let typed = value
            .filter(|_| matches!(name, "-e" | "-E" | "-z"))
            .map_or(name.to_owned(), |it| format!("{name} {}", without_secret(it)));
        for word in foreign.ours.split_whitespace() {
            match word.split_once('=') {
                Some(("-f", filter)) if filter != "{}" => self.filters.push(filter.replace("{}", &literal(captured))),
                Some((option @ "--fields", _)) => {
                    let earlier = self.take(&[option]).map_or_default(|fields| fields + ",");
                    self.add(option, Some(earlier + captured));
                }
                Some((option, value)) if option.ends_with('?') => {
                    let option = option.trim_end_matches('?');
                    if !self.has(&[option]) {
                        self.add(option, Some(value.to_owned()));
                    }
                }
                Some((option, value)) => {
                    self.take(&[option]);
                    self.add(option, Some(value.replace("{}", captured)));
                }
                None if word == "{}" => self.positional.push(captured.to_owned()),
                None if word.starts_with('-') => self.add(word, None),
                None if word.ends_with('?') => self.fallback = word.strip_suffix('?'),
                None if *self.wanted.get_or_insert(word) == word => {}
                None => return self.remarks.push(format!("{typed}: left out; run `kafkascope {word}` separately")),
            }
        }
        if !foreign.remark.is_empty() {
            let is_sentence = foreign.remark.starts_with(name);
            self.remarks.push(if is_sentence {
                foreign.remark.to_owned()
            } else {
                format!("{typed}: {}", foreign.remark)
            });
        }
    }

    fn add(&mut self, name: &str, value: Option<String>) {
        match (name, value) {
            ("-f" | "-Y" | "--filter", Some(filter)) if is_capture_filter(&filter) => {
                self.is_misleading = true;
                self.capture_filter.push(filter);
            }
            ("-f" | "-Y" | "--filter", Some(filter)) => self.filters.push(filter),
            (_, None) if self.has(&[name]) => {}
            (_, value) => self.options.push((name.to_owned(), value)),
        }
    }

    /// Clients take the words after `consume` or `produce` as topics.
    fn take_topics(&mut self) {
        let is_topic = |word: &mut String| !exists(word) && !word.contains(".pcap") && !word.contains('/');
        let conditions = self.positional.extract_if(.., is_topic).map(|topic| format!("topic={}", literal(&topic)));
        self.filters.extend(conditions.reduce(|all, next| format!("{all} or {next}")));
    }

    /// tcpdump and tshark take the words after the options as a filter.
    fn find_trailing_filter(&mut self) {
        let first = self.positional.iter().rposition(|word| exists(word)).map_or(0, |last| last + 1);
        if self.is_session() || first == 0 && !self.has(&["-r", "--read", "--tour"]) && !self.has_interface() {
            return;
        }
        let text = self.positional.get(first..).unwrap_or_default().join(" ");
        let has_operator = ["==", "!=", "<", ">", " contains ", " eq "].iter().any(|operator| text.contains(operator));
        if has_operator || is_capture_filter(&text) || matches!(&*text, "tcp" | "kafka") {
            self.positional.truncate(first);
            self.is_misleading = true;
            self.add("-f", Some(text));
        }
    }

    fn has(&self, names: &[&str]) -> bool {
        self.options.iter().any(|(name, _)| names.contains(&&**name))
    }

    /// Removes options, and returns the value of the last one, which is empty for a flag.
    fn take(&mut self, names: &[&str]) -> Option<String> {
        self.options.extract_if(.., |(name, _)| names.contains(&&**name)).last().map(|it| it.1.unwrap_or_default())
    }

    fn has_interface(&self) -> bool {
        self.has(&["-i", "--interface", "--pid", "--ssh"])
    }

    fn is_session(&self) -> bool {
        [self.named.as_deref(), self.wanted].iter().any(|command| matches!(command, Some("live" | "proxy")))
    }

    /// If `live` can't print what the line asks for, it becomes a line for the command that can.
    fn replace_live(&mut self) {
        let mode = ["records", "check", "describe"].into_iter().find(|mode| self.has(&[&format!("--{mode}")]));
        let Some(command) = self.wanted.or(mode).or(self.fallback) else { return };
        let is_beyond_live = self.has(&["--format", "--columns", "--table", "--by", "--interval", "--group"])
            || matches!(command, "show" | "stats" | "packets")
            || matches!(command, "check" | "describe") && self.has(&["--json"]);
        if !is_beyond_live || self.named.as_deref() != Some("live") || self.has(&["-w", "--write"]) {
            return;
        }
        self.take(&[&format!("--{command}")]);
        if !self.has_interface() && !self.positional.is_empty() {
            let interface = self.positional.remove(0);
            self.add("-i", Some(interface));
        }
        self.named = Some(command.to_owned());
        self.is_misleading = true;
    }

    pub(super) fn has_input(&self) -> bool {
        self.is_session()
            || self.has_interface()
            || !self.positional.is_empty()
            || self.rest.len() > 1
            || self.has(&["-r", "--read", "--tour", "--list", "--explain"])
            || self.named.as_deref() == Some("explain")
    }

    /// How badly the tool fits: the wrong one takes values for files, or files for values.
    pub(super) fn misfit(&self) -> usize {
        let starts_filter = |word: &str| {
            matches!(word.split(' ').next(), Some("tcp" | "port" | "host" | "net" | "src" | "dst" | "not"))
        };
        let files = self.positional.iter().take_while(|word| !starts_filter(word));
        files.filter(|word| !exists(word)).count() + 2 * usize::from(!self.has_input())
    }

    /// The arguments for kafkascope.
    pub(super) fn write(&mut self) -> Vec<String> {
        if !self.has_input() {
            self.positional.push("FILE".to_owned());
            self.remarks.push("FILE is your capture".to_owned());
        }
        let command = if self.is_session() { Some(self.live_command()) } else { self.file_command() };
        let mut words = Vec::from_iter(command);
        let filter = conjunction(&self.filters).map(|filter| ("-f".to_owned(), Some(filter)));
        for (name, value) in self.options.drain(..).chain(filter) {
            match value {
                Some(value) if name == "--export" || value.starts_with('-') && value != "-" => {
                    words.push(format!("{name}={value}"));
                }
                value => words.extend([name].into_iter().chain(value)),
            }
        }
        words.append(&mut self.positional);
        words.append(&mut self.rest);
        words
    }

    /// For live traffic, options say what to print.
    fn live_command(&mut self) -> String {
        self.positional.extend(conjunction(&self.capture_filter));
        let (is_json, view) = (self.take(&["--json"]).is_some(), self.wanted.or(self.fallback));
        if is_json && self.take(&["--list", "--events", "--check", "--describe"]).is_some() {
            self.remarks
                .push("live, JSON has messages, exchanges or records; for the rest, save a capture with -w".to_owned());
        }
        match view {
            Some("show") => self.add("--export", Some("tree".to_owned())),
            _ if is_json => self.add("--export", None),
            Some("live" | "proxy" | "packets") | None => {}
            Some(view) => self.add(&format!("--{view}"), None),
        }
        let is_proxy = [self.named.as_deref(), self.wanted].contains(&Some("proxy"));
        if is_proxy { "proxy" } else { "live" }.to_owned()
    }

    /// A file has been captured already, so the options of a capture become filters.
    fn filter_instead_of_capturing(&mut self) {
        for filter in &self.capture_filter {
            match filter_syntax::translate(filter) {
                Some(filter) => self.filters.push(filter),
                None => self.remarks.push("the capture filter is left out; use -f with ip.addr or tcp.port".to_owned()),
            }
        }
        if let Some(duration) = self.take(&["--duration"]) {
            self.add("--to", Some(format!("+{duration}")));
        }
        if let Some(packets) = self.take(&["--packets"]) {
            self.filters.push(format!("frame.number<={packets}"));
        }
    }

    fn file_command(&mut self) -> Option<String> {
        if !self.has_interface() {
            self.filter_instead_of_capturing();
        } else if let Some(filter) = conjunction(&self.capture_filter) {
            self.add("--capture-filter", Some(filter));
        }
        if let Some(file) = self.take(&["-w"]) {
            if file != "-" {
                self.add("-o", Some(file));
            }
            self.remarks.push(
                "-w: `slice` writes pcapng without secrets; add --packets to keep the captured packets".to_owned(),
            );
            return Some("slice".to_owned());
        }
        let is_json = self.take(&["--json"]).is_some();
        let named = self.named.clone();
        let mut command = self.wanted.or(named.as_deref()).or(self.fallback);
        if command == Some("stats") && self.fallback == Some("export") && !self.has(&["--by", "--interval"]) {
            self.add("--by", Some("api".to_owned()));
        }
        if !is_json && self.fallback != Some("export") {
            return command.map(str::to_owned);
        }
        let (mut format, mut table) = (None, None);
        match command {
            Some("list") if self.has(&["--fields"]) => format = Some("ndjson"),
            None | Some("list") if self.has(&["--events"]) => (command, format) = (Some("list"), Some("ndjson")),
            Some("list") if is_json && self.has(&["--fold"]) => format = Some("ndjson"),
            Some("show") if self.has(&["--packet"]) => format = Some("json"),
            Some("export") if named.as_deref() == command => {}
            None | Some("list" | "open" | "export" | "show") => {
                table = self.take(&["--exchanges"]).map(|_| "exchanges");
                command = Some("export");
            }
            Some("records") if self.has(&["--pretty"]) => (command, table) = (Some("export"), Some("records")),
            Some("records" | "packets") if is_json => format = Some("ndjson"),
            Some("records") => (command, table) = (Some("export"), Some("records")),
            Some(_) => format = Some("json"),
        }
        if is_json {
            self.take(&["--format"]);
            // Otherwise, the name of the file would choose the format.
            if command == Some("export") && self.has(&["-o", "--output"]) {
                format = Some("ndjson");
            }
        }
        for (name, value) in [("--format", format.filter(|_| is_json)), ("--table", table)] {
            self.options.extend(value.map(|value| (name.to_owned(), Some(value.to_owned()))));
        }
        command.map(str::to_owned)
    }
}

fn foreign_options(tool: u8, name: &str) -> impl Iterator<Item = &'static ForeignOption> {
    FOREIGN_OPTIONS
        .iter()
        .filter(move |foreign| foreign.tools & tool != 0 && foreign.names.split(' ').any(|own| own == name))
}

pub(super) fn definition<'c>(command: &'c Command, name: &str) -> Option<&'c Arg> {
    command.get_arguments().find(|option| match name.strip_prefix("--") {
        Some(long) => option.get_long() == Some(long),
        None => option
            .get_short()
            .into_iter()
            .chain(option.get_all_short_aliases().unwrap_or_default())
            .any(|it| name.ends_with(it)),
    })
}

fn exists(word: &str) -> bool {
    word == "-" || Path::new(word).exists()
}

fn conjunction(filters: &[String]) -> Option<String> {
    let is_plain =
        |filter: &str| filters.len() == 1 || !filter.contains(|it: char| it.is_whitespace() || "|(\"'".contains(it));
    let operands = filters.iter().map(|filter| if is_plain(filter) { filter.clone() } else { format!("({filter})") });
    operands.reduce(|all, next| format!("{all} and {next}"))
}
