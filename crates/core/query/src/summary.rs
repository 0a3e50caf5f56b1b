//! One-line summaries of messages: `1 broker, orders (3 partitions)`.
//!
//! What a summary contains is defined by rules in `data/summaries.tsv`. A rule is compiled once for each version of
//! a message; after that, only the fields that it needs are read. Error codes, throttling and faults are added to every
//! summary.

mod anomalies;
mod errors;
mod frame;
mod interpreter;
mod note;
pub mod outline;
mod payload;
mod program;
mod rule;
mod slot;
mod text;
mod token;

use std::fmt::Write;
use std::sync::LazyLock;

use anomalies::Anomalies;
use foldhash::HashMap;
use interpreter::Interpreter;
use kafkascope_base::units::{self, byte_count, plural};
use kafkascope_protocol::dissect::{DecodeOptions, Fault, FaultKind, Marks, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::select::PlanMap;
use kafkascope_protocol::wire::WireErrorKind;
use kafkascope_traffic::conversation::{Envelope, Message, MessageKind};
use note::for_each_note;
use payload::{PayloadStyle, PayloadSummarizer};
use program::Program;
use rule::Rule;
pub use slot::write_text;
use text::Collected;
pub use token::refusal_reason;

static SUMMARIES: &str = include_str!("../data/summaries.tsv");
/// Rules by message name.
static RULES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| rules().collect());

/// Maximum length of a rule's text, in characters.
const MAX_SUMMARY: usize = 400;

const RECORDS_NOT_LOGGED: &str = "records not in the request log";

/// Summarizes messages.
#[derive(Debug)]
pub struct Summarizer<'p> {
    catalog: &'p Catalog,
    /// Compiled rules.
    programs: PlanMap<'p, Program<'p>>,
    collected: Collected,
    payloads: PayloadSummarizer<'p>,
    repairer: Repairer,
    errors: String,
    text: String,
    notes: String,
    /// Where the last malformed message had its first fault.
    faulty_field: String,
    is_within_group: bool,
    has_short_members: bool,
    /// How to decode records for their faults. Without it, they are skipped.
    record_check: Option<DecodeOptions<'p>>,
}

/// The summary of a message. All texts can be empty and are safe to print.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Summary<'s> {
    /// Errors reported by the broker: `orders[1]: NOT_LEADER_OR_FOLLOWER`. If all are routine, the text starts with them
    /// instead.
    pub errors: &'s str,
    /// What the message asks for or returns.
    pub text: &'s str,
    /// Problems with the message's bytes or their interpretation: `fault at 0x3fa2: length 412, but 12 left`.
    pub notes: &'s str,
    /// Whether it is malformed.
    pub is_faulty: bool,
}

impl<'p> Summarizer<'p> {
    /// Creates a summarizer with the embedded rules.
    pub fn new(catalog: &'p Catalog) -> Self {
        Self {
            catalog,
            programs: PlanMap::default(),
            collected: Collected::default(),
            payloads: PayloadSummarizer::default(),
            repairer: Repairer::default(),
            errors: String::new(),
            text: String::new(),
            notes: String::new(),
            faulty_field: String::new(),
            is_within_group: false,
            has_short_members: false,
            record_check: None,
        }
    }

    /// Leaves out the ids of groups and members.
    #[must_use]
    pub fn within_group(self) -> Self {
        Self { is_within_group: true, ..self }
    }

    /// Shortens member ids.
    #[must_use]
    pub fn with_short_members(self) -> Self {
        Self { has_short_members: true, ..self }
    }

    /// Also reports the faults in records, if there are options for decoding them. That takes much longer.
    #[must_use]
    pub fn with_record_check(self, record_check: Option<DecodeOptions<'p>>) -> Self {
        Self { record_check, ..self }
    }

    /// The options for finding the faults in the records of a message, if that is wanted.
    #[inline]
    fn record_check_for(&self, message: &Message<'_, 'p>) -> Option<DecodeOptions<'p>> {
        let options = self.record_check?;
        message.layout.body.is_some_and(Plan::has_records).then_some(options)
    }

    /// Summarizes a message.
    pub fn summarize(&mut self, message: &Message<'_, 'p>) -> Summary<'_> {
        self.errors.clear();
        self.text.clear();
        self.notes.clear();
        self.collected.clear();
        match message.layout.body {
            Some(plan) => self.summarize_body(message, plan),
            None => drop(dissect::<dyn Visitor>(&message.layout, message.frame, &mut self.collected.state.anomalies)),
        }
        if let Some(options) = self.record_check_for(message) {
            self.collected.state.anomalies.check_records(options, message);
        }
        let anomalies = &self.collected.state.anomalies;
        notes(&mut self.notes, message, anomalies);
        let is_faulty = anomalies.faults > 0;
        if is_faulty {
            self.faulty_field.clone_from(&anomalies.faulty_field);
            self.leave_out_misread(message);
        }
        truncate(&mut self.text, MAX_SUMMARY);
        remarks(&mut self.text, message);
        Summary { errors: &self.errors, text: &self.text, notes: &self.notes, is_faulty }
    }

    /// Summarizes a message again, without the values after a mistake.
    #[cold]
    fn leave_out_misread(&mut self, message: &Message<'_, 'p>) {
        let diagnosis = self.repairer.diagnose(DecodeOptions::new(self.catalog), &message.layout, message.frame);
        let Some(diagnosis) = diagnosis else { return };
        diagnosis.note_misread_ids(message.topics, &message.layout, message.frame);
        let trusted = diagnosis.trusted(&message.layout, message.frame);
        let (Some((layout, frame)), Some(plan)) = (trusted, message.layout.body) else { return };
        self.errors.clear();
        self.text.clear();
        self.collected.clear();
        self.summarize_body(&Message { envelope: Envelope { layout, ..message.envelope }, frame, ..*message }, plan);
        // Writing into a string can't fail.
        let _ = write!(self.notes, ", unreadable from 0x{:04x}", frame.len());
    }

    fn summarize_body(&mut self, message: &Message<'_, 'p>, plan: &'p Plan) {
        let Self { catalog, programs, collected, payloads, .. } = self;
        let program = programs.get_or_insert_with(plan, || {
            let mut rule = rule_of(&RULES, plan);
            if self.is_within_group {
                rule.remove_pieces(&["groupId", "memberId"]);
            }
            if self.has_short_members {
                rule.shorten_members();
            }
            Program::new(plan, &rule)
        });
        // A Kerberos token is recognized even if its handshake wasn't captured.
        let has_token = !message.layout.context.mechanism.is_empty()
            || message.key() == Some(ApiKey::SASL_AUTHENTICATE)
            || message.kind == MessageKind::SaslToken;
        // Tokens are described below.
        let payloads = if has_token { PayloadStyle::Hidden } else { PayloadStyle::Summary(payloads) };
        let Message { frame, topics, .. } = *message;
        let Collected { state, collector } = collected;
        let mut interpreter = Interpreter { program, catalog, topics, bytes: frame, payloads, state, collector };
        program.selection.read((&message.layout, frame), message.size(), &mut interpreter);
        collected.state.anomalies.is_incomplete |= message.lacks_records();
        collected.write(program, &mut self.text);
        if let Some(topics) = message.session_topics() {
            let shown = topics.get(..slot::MAX_TEXTS as usize).unwrap_or(&topics);
            for (position, topic) in shown.iter().enumerate() {
                self.text.extend([if position == 0 { ", topics: " } else { ", " }, topic]);
            }
            if topics.len() > shown.len() {
                let _ = write!(self.text, ", +{}", topics.len() - shown.len());
            }
        }
        if has_token {
            token::write_token(&mut self.text, catalog, &message.layout, message.frame);
        }
        // Results for something else aren't "ok".
        let side = Some(message.side()).filter(|_| !message.layout.marks.has(Marks::OTHER_SUBJECTS));
        write_outcome(program, collected, catalog, side, &mut self.errors, &mut self.text);
        if message.has_error_token() && self.errors.is_empty() {
            std::mem::swap(&mut self.errors, &mut self.text);
        }
    }
}

/// Whether [`Summarizer::with_short_members`] can change the summary of a message.
pub fn shows_member(plan: &Plan) -> bool {
    rule_of(&RULES, plan).shorten_members()
}

/// Writes what is added to every summary: errors, throttling or, if a response has nothing else, success.
fn write_outcome(
    program: &Program<'_>,
    collected: &Collected,
    catalog: &Catalog,
    side: Option<Side>,
    errors: &mut String,
    text: &mut String,
) {
    let Collected { state, collector } = collected;
    if !collector.errors.is_empty() {
        collector.errors.write(errors, catalog.enumerations().by_name("ErrorCode"));
        if !collector.errors.has_failure {
            errors.extend([if text.is_empty() { "" } else { ", " }, text]);
            std::mem::swap(errors, text);
            errors.clear();
        }
    }
    if state.throttle_ms > 0 {
        text.push_str(if text.is_empty() { "throttled " } else { ", throttled " });
        units::milliseconds(text, state.throttle_ms);
    }
    let is_ok = program.has_errors() && collector.errors.is_empty() && !state.anomalies.is_incomplete;
    if text.is_empty() && is_ok && side == Some(Side::Response) {
        text.push_str("ok");
    }
}

/// Message names and rules.
fn rules() -> impl Iterator<Item = (&'static str, &'static str)> {
    rules_in(SUMMARIES)
}

fn rules_in(table: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    table.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('\t'))
}

/// The rule for a version of a message, or else for all versions. A test checks that the embedded rules are valid.
fn rule_of(rules: &HashMap<&str, &str>, plan: &Plan) -> Rule {
    let of_version = rules.get(format!("{}:{}", plan.name, plan.version).as_str());
    let text = of_version.or_else(|| rules.get(&*plan.name)).copied().unwrap_or_default();
    Rule::parse(text).unwrap_or_default()
}

/// Appends remarks about capture boundaries. They are not notes, because the message itself is valid.
fn remarks(text: &mut String, message: &Message<'_, '_>) {
    if !message.inferred && message.layout.marks == Marks::NONE {
        return;
    }
    let is_earlier = message.answers_earlier_request();
    for (applies, remark) in [
        (message.is_forwarded(), "forwarded"),
        (message.lacks_records(), RECORDS_NOT_LOGGED),
        (is_earlier, "requested before the capture"),
        (is_earlier && message.layout.marks.has(Marks::UNKNOWN_VERSION), "version guessed"),
        (message.inferred && message.follows_gap(), "after a gap"),
        (message.is_cut_by_end(), "cut by the end of the capture"),
    ] {
        if applies {
            text.extend([if text.is_empty() { "" } else { ", " }, remark]);
        }
    }
}

/// Writes what is wrong or uncertain about a message, most important first.
fn notes(out: &mut String, message: &Message<'_, '_>, anomalies: &Anomalies) {
    out.push_str(&anomalies.fault);
    // Writing into a string can't fail.
    if anomalies.faults > 1 {
        let _ = write!(out, ", {} faults in all", anomalies.faults);
    }
    for_each_note(message, anomalies, |note| {
        let separator = if out.is_empty() { "" } else { ", " };
        let _ = write!(out, "{separator}{note}");
    });
}

/// Describes a fault in a few words.
#[cold]
fn describe(out: &mut String, fault: &Fault) {
    let _ = match fault.span.buffer {
        0 => write!(out, "fault at 0x{:04x}: ", fault.span.start),
        // As in trees.
        buffer => write!(out, "fault at #{buffer}:0x{:04x}: ", fault.span.start),
    };
    // Writing into a string can't fail.
    let _ = match fault.kind {
        _ if fault.is_sealed() => write!(out, "body withheld, may hold a secret"),
        FaultKind::Wire(WireErrorKind::UnexpectedEnd { needed, available }) => {
            write!(out, "{} needed, {available} left", byte_count(needed))
        }
        FaultKind::Wire(WireErrorKind::VarintTooLong { .. }) => write!(out, "varint too long"),
        FaultKind::Wire(WireErrorKind::LengthTooLarge { length, available }) => {
            write!(out, "length {length}, but {available} left")
        }
        FaultKind::Wire(WireErrorKind::LengthNegative { length }) => write!(out, "length {length}"),
        FaultKind::Surplus => write!(out, "{} B too many", fault.span.len),
        FaultKind::TagVersion { tag, nearest, .. } => write!(out, "tag {tag} needs version {nearest}"),
        FaultKind::Null => write!(out, "unexpected null"),
        FaultKind::TooManyElements { count, available, .. } => {
            let noun = if count == 1 { "element" } else { "elements" };
            write!(out, "{count} {noun} in {}", byte_count(available))
        }
        FaultKind::TooManyTags { count, available } => {
            write!(out, "{} in {}", plural(count.into(), "tagged field(s)"), byte_count(available))
        }
        FaultKind::TagSize { size, used } => write!(out, "tagged field of {} in {size}", byte_count(used)),
        FaultKind::FrameSize { size, available } => write!(out, "size {size}, but {available} bytes follow"),
        _ => write!(out, "{} expected, {} found", fault.expected(), fault.found()),
    };
}

/// Truncates a text to `limit` characters.
fn truncate(text: &mut String, limit: usize) {
    if text.len() > limit
        && let Some((at, _)) = text.char_indices().nth(limit - 1)
        && text.chars().nth(limit).is_some()
    {
        text.truncate(at);
        text.push('…');
    }
}

#[cfg(test)]
mod tests;
