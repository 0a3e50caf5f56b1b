//! Puts the summary of a message together: the text of its rule, its errors, and the notes on its bytes.

use std::fmt::Write;

use kafkascope_protocol::dissect::{DecodeOptions, Marks, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::select::PlanMap;
use kafkascope_traffic::conversation::{Message, MessageKind};

use super::anomalies::Anomalies;
use super::interpreter::{Interpreter, PayloadStyle};
use super::note::{RECORDS_NOT_LOGGED, for_each_note};
use super::payload::PayloadSummarizer;
use super::program::Program;
use super::rule_table::{RULES, rule_of};
use super::text::{Collected, write_outcome};
use super::{slot, token};

/// Maximum length of a rule's text, in characters.
pub(super) const MAX_SUMMARY: usize = 400;

/// Summarizes messages.
#[derive(Debug)]
pub struct Summarizer<'p> {
    catalog: &'p Catalog,
    /// Compiled rules.
    programs: PlanMap<'p, Program<'p>>,
    pub(super) collected: Collected,
    payloads: PayloadSummarizer<'p>,
    repairer: Repairer,
    errors: String,
    text: String,
    notes: String,
    /// Where the last malformed message had its first fault.
    pub(super) faulty_field: String,
    is_within_group: bool,
    has_short_members: bool,
    /// How to decode records for their faults. Without it, batches are only verified.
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
    pub(super) fn record_check_for(&self, message: &Message<'_, 'p>) -> Option<DecodeOptions<'p>> {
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
        } else if self.collected.state.anomalies.faults > 0 && message.layout.body.is_some_and(Plan::has_records) {
            // The fault may follow from one in a batch, and then the tree has only that one.
            self.collected.state.anomalies.check_records(DecodeOptions::new(self.catalog), message);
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
        let (Some(trusted), Some(plan)) = (message.before_misread(&diagnosis), message.layout.body) else { return };
        self.errors.clear();
        self.text.clear();
        self.collected.clear();
        self.summarize_body(&trusted, plan);
        // Writing into a string can't fail.
        let _ = write!(self.notes, ", unreadable from 0x{:04x}", trusted.frame.len());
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
            let mut program = Program::new(plan, &rule);
            if matches!(message.key(), Some(ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE)) {
                program.select_acknowledgements();
            }
            program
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
        if let Some(acknowledgements) = &collected.state.acknowledgements {
            acknowledgements.write(&mut self.text, catalog, topics);
        }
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
        let side = (!message.layout.marks.has(Marks::OTHER_SUBJECTS)).then_some(message.side());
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
        (message.is_in_transit_at_end(), "cut by the end of the capture"),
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
