//! Evaluates filters on messages, in stages from cheap to expensive.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use kafkascope_protocol::dissect::{DecodeOptions, NullVisitor, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Plan, Side};
use kafkascope_protocol::select::PlanMap;
use kafkascope_traffic::conversation::Message;

use super::binding::Binding;
use super::contents::Contents;
use super::evaluation::{Evaluation, Program};
use super::field::{Ends, EnvelopeGetter, Getter, UNKNOWN, is_at_gap};
use super::meanings::Meanings;
use super::record_reader::{self, Decoding};
use super::topic::Topics;
use super::wireshark::bytes;
use super::{
    Condition, ConditionSet, Conditions, Elements, Field, Filter, Inherited, Known, LeafFilter, Operand, Operator,
    RowBits, RowFilter, RowKind, Source, Tree, Unsearched,
};
use crate::exchange::has_acks_0;
use crate::fetch_groups::GroupsOfFetch;
use crate::names::TOKEN_REFUSAL;
use crate::row::RowBuilder;

/// Evaluates a filter on one thread.
#[derive(Debug)]
pub struct Matcher<'p> {
    filter: Arc<Filter>,
    decoding: DecodeOptions<'p>,
    /// Which fields to read: for a message as a whole, and for each of its elements.
    programs: [PlanMap<'p, Program<'p>>; 2],
    /// The conditions for which it finds the elements that meet them.
    located: ConditionSet,
    inherited: PlanMap<'p, Inherited>,
    rows: RowBuilder<'p>,
    /// Conditions by the stage that evaluates them.
    stages: Stages,
    findings: Arc<Findings>,
    /// What this thread has added to [`Findings::excused`].
    excused: ConditionSet,
    /// This thread has said that a message wasn't selected.
    has_rejected: bool,
}

/// What a filter says about a message.
#[derive(Debug, Clone, Copy, Default)]
pub struct Verdict {
    pub is_match: bool,
    /// Why it may be wrong, for the message or its response. Pass it to [`Matcher::count`].
    pub unsearched: Option<Unsearched>,
}

#[derive(Debug, Clone, Copy)]
struct Stages {
    envelope: ConditionSet,
    body: ConditionSet,
    /// The conditions in `body` that may need more than the fields of the message's schema, such as records.
    contents: ConditionSet,
    /// The conditions in `body` on topics, and those on groups.
    topics: ConditionSet,
    groups: ConditionSet,
    /// The conditions in `body` that a payload can meet too.
    in_payloads: ConditionSet,
    /// The bound conditions on the field `offset`.
    offsets: ConditionSet,
    /// The conditions in `body` that search the bytes of the message.
    bytes: ConditionSet,
    /// The conditions in `body` on faults.
    faults: ConditionSet,
    /// The conditions in `body` on fields that only responses have.
    in_responses: ConditionSet,
    /// The conditions for which the message has to be written: as its line, or as a whole.
    written: ConditionSet,
    line: ConditionSet,
    /// The conditions that only batches, records or leaves can decide.
    rows: ConditionSet,
    leaves: ConditionSet,
    /// If omissions are counted: the conditions that records can meet, and those such as `time > 10:00`.
    on_records: ConditionSet,
    after_periods: ConditionSet,
    /// If omissions are counted: the conditions that tell a response from its request.
    on_sides: ConditionSet,
}

/// Shared by all threads, to explain what has matched, or why nothing has.
#[derive(Debug, Default)]
pub(super) struct Findings {
    has_matched: AtomicBool,
    /// Conditions whose fields occurred in a message, or that weren't evaluated for all messages because others had
    /// decided the result.
    excused: Mutex<ConditionSet>,
    /// [`Inherited::shadowed`] for the APIs that have any, by their names.
    shadowed: Mutex<BTreeMap<String, ConditionSet>>,
    meanings: Mutex<Meanings>,
}

/// What is to be found out about a message.
#[derive(Debug, Clone, Copy)]
struct Question {
    wanted: ConditionSet,
    /// The wanted conditions whose elements are needed.
    placed: ConditionSet,
    /// The wanted conditions that are only evaluated outside of batches.
    without_records: ConditionSet,
}

impl Question {
    /// Only asks whether conditions are met.
    fn on(wanted: ConditionSet) -> Self {
        Self { wanted, placed: ConditionSet::EMPTY, without_records: ConditionSet::EMPTY }
    }
}

impl<'p> Matcher<'p> {
    /// Creates a matcher. Secrets are compared only if `decoding` shows them.
    pub fn new(filter: Arc<Filter>, decoding: DecodeOptions<'p>) -> Self {
        let line = filter.select(|condition| matches!(condition.field, Field::Line | Field::Summary));
        let written = line.union(filter.select(|condition| matches!(condition.field.getter(), Getter::Whole(_))));
        let body = filter.conditions_from(Source::Body).union(filter.conditions_from(Source::Connection));
        let if_counted = |conditions| if filter.omissions.is_some() { conditions } else { ConditionSet::EMPTY };
        let stages = Stages {
            envelope: filter.conditions_from(Source::Envelope),
            body: body.without(written),
            contents: filter
                .select(|condition| matches!(condition.field.getter(), Getter::Faults | Getter::SaslUser))
                .union(filter.in_contents),
            topics: filter.conditions_on(&Field::Topic),
            offsets: filter.conditions_on(&Field::Offset).intersection(filter.binding.bound),
            groups: filter.conditions_on_groups(),
            in_payloads: filter.select(|condition| condition.field.is_in_payloads()),
            bytes: filter
                .select(|condition| matches!(condition.field, Field::Wireshark(field) if field.is_whole_message())),
            faults: filter.conditions_on(&Field::Fault),
            in_responses: body.intersection(filter.only_in_responses),
            written,
            line,
            rows: filter.conditions_from(Source::Row),
            leaves: filter.conditions_on_rows(RowKind::Fields),
            on_records: if_counted(filter.affected_by(Unsearched::NotCaptured)),
            after_periods: if_counted(filter.after_periods()),
            on_sides: if_counted(filter.conditions_of_side(Side::Request).evaluated),
        };
        Self {
            rows: RowBuilder::with_options(decoding).with_record_check(filter.record_check(decoding)),
            located: filter.binding.bound,
            filter,
            decoding,
            programs: Default::default(),
            inherited: PlanMap::default(),
            stages,
            findings: Arc::default(),
            excused: ConditionSet::EMPTY,
            has_rejected: false,
        }
    }

    /// Creates a matcher for another thread.
    #[must_use]
    pub fn for_thread(&self) -> Self {
        let fresh = Self::new(Arc::clone(&self.filter), self.decoding);
        Self { findings: Arc::clone(&self.findings), located: self.located, ..fresh }
    }

    /// A matcher that also finds what [`Matcher::partitions`] needs.
    #[must_use]
    pub fn with_rows(self, rows: RowBits) -> Self {
        Self { located: self.located.union(rows.located()), programs: Default::default(), ..self }
    }

    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    pub fn decoding(&self) -> DecodeOptions<'p> {
        self.decoding
    }

    /// See `Filter::record_check`.
    pub fn record_check(&self) -> Option<DecodeOptions<'p>> {
        self.filter.record_check(self.decoding)
    }

    /// Whether the filter asks for faults, and a message has one.
    #[inline]
    pub fn finds_fault(&mut self, message: &Message<'_, 'p>) -> bool {
        !self.stages.faults.is_empty() && !self.evaluate(message, self.stages.faults).met.is_empty()
    }

    /// Evaluates the conditions that don't need the body, which is cheap.
    pub fn envelope(&self, message: &Message<'_, 'p>) -> Conditions {
        let mut met = ConditionSet::EMPTY;
        for number in self.stages.envelope.numbers() {
            if let Some(condition) = self.filter.conditions.get(usize::from(number))
                && self.is_met(condition, message)
            {
                met.insert(number);
            }
        }
        // No request has to be decoded for these.
        let absent = if message.side() == Side::Request { self.stages.in_responses } else { ConditionSet::EMPTY };
        Conditions { evaluated: self.stages.envelope.union(absent), met }
    }

    /// The conditions that a request passes on to its response.
    pub fn inherited(&mut self, request: &Message<'_, 'p>) -> Inherited {
        let Some(plan) = request.layout.body else { return Inherited::default() };
        *self.inherited.get_or_insert_with(plan, || {
            let inherited = Inherited::new(&self.filter, plan, self.decoding.catalog);
            if !inherited.shadowed.is_empty() {
                let api = plan.name.trim_end_matches("Request").to_owned();
                let mut shadowed = self.findings.shadowed.lock().unwrap_or_else(PoisonError::into_inner);
                shadowed.entry(api).or_default().insert_all(inherited.shadowed);
            }
            inherited
        })
    }

    /// Makes the search that a request [comes with](Known::record_search), unless it was made. Its response may be waiting.
    pub fn search_records(&mut self, request: &Message<'_, 'p>, known: &Known) {
        if request.side() == Side::Request
            && let Some(search) = known.record_search()
        {
            search.result.get_or_init(|| self.with_elements(request, search.wanted));
        }
    }

    /// Evaluates a condition whose field is in the envelope.
    fn is_met(&self, condition: &Condition, message: &Message<'_, 'p>) -> bool {
        if let Field::Wireshark(field) = condition.field {
            return field.is_met(condition, message, self.decoding.show_secrets);
        }
        let Getter::Envelope(getter) = condition.field.getter() else { return false };
        match getter {
            EnvelopeGetter::Flag(get) => get(message),
            EnvelopeGetter::TimeSpent(get) if condition.operator == Operator::Exists => get(message) > Some(0),
            EnvelopeGetter::Named { name, .. }
                if condition.has_text()
                    && condition.accepts_text(name(message, self.decoding.catalog).unwrap_or(UNKNOWN).as_bytes()) =>
            {
                true
            }
            EnvelopeGetter::Number(get)
            | EnvelopeGetter::TimeSpent(get)
            | EnvelopeGetter::Named { number: get, .. } => {
                get(message).is_some_and(|number| condition.accepts_number(number))
            }
            EnvelopeGetter::Text(get) => get(message).is_some_and(|text| condition.accepts_text(&text)),
            EnvelopeGetter::Time(get) => {
                get(message).is_some_and(|time| condition.accepts(Operand::CaptureTime(time, &self.filter.zone)))
            }
            EnvelopeGetter::MissingBytes if condition.operator == Operator::Exists => is_at_gap(message),
            EnvelopeGetter::MissingBytes => condition.accepts_number(message.missing.cast_signed()),
            EnvelopeGetter::Address(get) => condition.accepts(Operand::Address(get(&Ends::of(message)))),
            EnvelopeGetter::BothAddresses => {
                [message.client, message.broker].into_iter().any(|end| condition.accepts(Operand::Address(end)))
            }
            EnvelopeGetter::ConnectionNumber => {
                i64::try_from(message.connection.0).is_ok_and(|number| condition.accepts_number(number))
            }
            EnvelopeGetter::Packets => {
                message.packets.iter().any(|packet| condition.accepts_number(packet.cast_signed()))
            }
            EnvelopeGetter::ClientId => match message.client_id() {
                Some(id) => {
                    let name = id.name(self.decoding.show_secrets);
                    !name.is_empty() && condition.accepts_text(name)
                }
                None => condition.accepts(Operand::Null),
            },
        }
    }

    /// Whether a message matches. Evaluates only conditions that are needed to decide it, apart from those that
    /// were before, and decodes only fields that the filter names.
    pub fn matches(&mut self, message: &Message<'_, 'p>, known: &Known) -> bool {
        self.decide(message, known, known.conditions_of(message.side())).0.is_match
    }

    /// Like [`Matcher::matches`], for the one time that a message counts for the notes on the result. `conditions` are
    /// known by now.
    pub fn judge(&mut self, message: &Message<'_, 'p>, known: &Known, conditions: Conditions) -> Verdict {
        let (Verdict { is_match, unsearched }, conditions) = self.decide(message, known, conditions);
        if is_match {
            self.note_match();
            self.note_meanings(message, conditions.met);
            if !self.stages.on_sides.is_empty() && message.side() == Side::Response {
                self.note_lacking_request(message, conditions);
            }
        } else {
            self.reject();
            if !self.stages.after_periods.is_empty() {
                self.count_within_period(message, known, conditions);
            }
        }
        if self.stages.on_records.is_empty() {
            return Verdict { is_match, unsearched: None };
        }
        Verdict { is_match, unsearched: self.doubt(message, known, conditions, unsearched) }
    }

    /// Like [`Matcher::judge`], for a message that isn't selected as a whole.
    pub fn pass_over(
        &mut self,
        message: &Message<'_, 'p>,
        known: &Known,
        conditions: Conditions,
    ) -> Option<Unsearched> {
        self.reject();
        if !self.stages.after_periods.is_empty() {
            self.count_within_period(message, known, conditions);
        }
        if self.stages.on_records.is_empty() { None } else { self.doubt(message, known, conditions, None) }
    }

    /// Notes that a message isn't selected. Returns whether [`Matcher::pass_over`] may find more to say about it.
    pub fn leave_out(&mut self, message: &Message<'_, 'p>, known: Conditions) -> bool {
        self.skip(known);
        self.reject();
        let Stages { on_records, after_periods, .. } = self.stages;
        !on_records.is_empty() && Unsearched::if_incomplete(message).is_some()
            || !after_periods.is_empty() && !self.filter.periods_with(after_periods, message.time).is_empty()
    }

    /// Counts a message whose records weren't all searched.
    #[cold]
    pub fn count(&self, reason: Unsearched) {
        if let Some(omissions) = self.filter.omissions() {
            omissions.add_unsearched(reason);
        }
    }

    /// Evaluates further conditions until they decide.
    fn decide(
        &mut self,
        message: &Message<'_, 'p>,
        known: &Known,
        mut conditions: Conditions,
    ) -> (Verdict, Conditions) {
        let (mut result, mut unsearched) = (self.filter.evaluate(conditions), None);
        for stage in [self.stages.envelope, self.stages.body, self.stages.written] {
            if result.is_some() {
                break;
            }
            if !conditions.evaluated.contains_all(stage) {
                let mut found = Elements::default();
                conditions =
                    conditions | self.answer(message, Question::on(stage.without(conditions.evaluated)), &mut found);
                unsearched = unsearched.or(found.unsearched);
                result = self.filter.evaluate(conditions);
            }
        }
        self.skip(conditions);
        if let Some(is_match) = result {
            return (Verdict { is_match, unsearched }, conditions);
        }
        if !self.stages.rows.is_empty() {
            // Its rows decide, so it has to be passed on.
            return (Verdict { is_match: true, unsearched }, conditions);
        }
        let own = self.bound_elements(message, known, conditions);
        let is_match =
            self.filter.is_complete(conditions) && self.filter.matches(conditions, known.elements_with(&own));
        (Verdict { is_match, unsearched: unsearched.or(own.unsearched) }, conditions)
    }

    /// Where a message itself meets the bound conditions.
    fn bound_elements(&mut self, message: &Message<'_, 'p>, known: &Known, conditions: Conditions) -> Elements {
        let Binding { bound, counts, .. } = self.filter.binding;
        let searched = known.record_search().map_or(ConditionSet::EMPTY, |search| search.wanted);
        self.with_elements(message, bound.intersection(conditions.met).without(searched).union(counts)).1
    }

    /// The filter for the leaves of a message that may match, if it has conditions on them.
    #[inline]
    pub fn for_leaves<'k>(&mut self, message: &Message<'_, 'p>, known: &'k Known) -> Option<LeafFilter<'k>> {
        if self.stages.leaves.is_empty() {
            return None;
        }
        let (_, conditions) = self.decide(message, known, known.conditions_of(message.side()));
        let own = self.bound_elements(message, known, conditions);
        Some(LeafFilter::new(Arc::clone(&self.filter), conditions, own, known))
    }

    /// Why records of a message weren't searched, if they might have changed the result for it or for its response.
    fn doubt(
        &self,
        message: &Message<'_, 'p>,
        known: &Known,
        conditions: Conditions,
        found: Option<Unsearched>,
    ) -> Option<Unsearched> {
        let is_request = message.side() == Side::Request;
        let in_search = if is_request { known.in_request_records().and_then(|found| found.unsearched) } else { None };
        let reason = Unsearched::if_incomplete(message).or(found).or(in_search)?;
        let has_response = is_request && !has_acks_0(message);
        let matters = self.filter.is_in_doubt(conditions, reason)
            || has_response && self.filter.is_response_in_doubt(conditions, reason);
        matters.then_some(reason)
    }

    /// Counts a message that only `time > …` keeps from being selected, if it lies within that time.
    fn count_within_period(&mut self, message: &Message<'_, 'p>, known: &Known, conditions: Conditions) {
        let periods = self.filter.periods_with(self.stages.after_periods, message.time);
        if !periods.is_empty()
            && self.decide(message, known, conditions | Conditions::all_met(periods)).0.is_match
            && !self.decide(message, known, conditions).0.is_match
            && let Some(omissions) = self.filter.omissions()
        {
            omissions.add_within_period(1);
        }
    }

    fn reject(&mut self) {
        if !self.has_rejected
            && let Some(omissions) = self.filter.omissions()
        {
            self.has_rejected = true;
            omissions.add_rejected();
        }
    }

    /// Notes if the request of a selected response can't have been selected.
    fn note_lacking_request(&self, response: &Message<'_, 'p>, conditions: Conditions) {
        if response.request.is_none() {
            return;
        }
        let Some(omissions) = self.filter.omissions() else { return };
        let is_produce = response.key() == Some(ApiKey::PRODUCE);
        let flag = if is_produce { &omissions.lacks_produce_request } else { &omissions.lacks_request };
        if flag.load(Ordering::Relaxed) {
            return;
        }
        // What the response doesn't meet, it can't have inherited.
        let unmet = self.filter.select(|condition| condition.field.extent().is_subject()).without(conditions.met);
        let request = conditions.only(self.filter.shared_conditions().union(unmet));
        if self.filter.evaluate(request | self.filter.conditions_of_side(Side::Request)) == Some(false) {
            flag.store(true, Ordering::Relaxed);
            omissions.lacks_request.store(true, Ordering::Relaxed);
        }
    }

    /// Notes which fields meet those of some conditions whose names can mean several.
    #[inline]
    fn note_meanings(&self, message: &Message<'_, 'p>, conditions: ConditionSet) {
        if conditions.intersects(self.filter.ambiguous) {
            self.find_meanings(message, conditions.intersection(self.filter.ambiguous));
        }
    }

    #[cold]
    fn find_meanings(&self, message: &Message<'_, 'p>, wanted: ConditionSet) {
        let internal_only = !wanted.intersects(self.filter.in_contents);
        // Without decoders, no key or value is counted as undecodable a second time.
        let decoding = DecodeOptions { internal_only, decoders: None, ..self.decoding.with_topics(message.topics) };
        let mut evaluation =
            Evaluation::new(&self.filter.conditions, decoding, Topics::of(message), wanted, ConditionSet::EMPTY);
        evaluation.meanings = Some(Meanings::default());
        let mut contents = Contents::new(evaluation);
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut contents);
        let found = contents.evaluation.meanings.unwrap_or_default();
        self.findings.meanings.lock().unwrap_or_else(PoisonError::into_inner).merge(found);
    }

    /// Says which fields have matched the names that can mean several. Call it after all other threads have finished.
    pub fn notes_on_meanings(&self) -> Vec<String> {
        self.findings.meanings.lock().unwrap_or_else(PoisonError::into_inner).notes()
    }

    /// Says that a name in a filter for responses wasn't tried on their requests. Call it after all other threads have
    /// finished.
    pub fn note_on_shadowed_fields(&self) -> Option<String> {
        let shadowed = self.findings.shadowed.lock().unwrap_or_else(PoisonError::into_inner);
        let (api, conditions) = shadowed.first_key_value()?;
        self.filter.note_on_shadowed_fields(api, *conditions)
    }

    /// Notes that something has matched, so that there is nothing to explain.
    pub fn note_match(&self) {
        if !self.findings.has_matched.load(Ordering::Relaxed) {
            self.findings.has_matched.store(true, Ordering::Relaxed);
        }
    }

    /// Evaluates the conditions that the rows of a message have in common, unless none of them can match.
    pub fn for_rows(&mut self, message: &Message<'_, 'p>, mut known: Conditions, rows: RowBits) -> Conditions {
        for stage in [self.stages.envelope, self.stages.body, self.stages.written] {
            if self.filter.expression.evaluate(rows.loosen(known)) == Some(false) {
                break;
            }
            known = known | self.evaluate(message, stage.without(known.evaluated).without(rows.contents));
        }
        self.skip(known);
        if !self.filter.ambiguous.is_empty() && self.filter.expression.evaluate(rows.loosen(known)) != Some(false) {
            self.note_meanings(message, known.met.union(rows.contents));
        }
        known
    }

    /// Whether a record of a message matches because of the words in it. The message itself doesn't match then.
    pub fn finds_words_in_records(&mut self, message: &Message<'_, 'p>, known: &Known, rows: RowBits) -> bool {
        if !self.filter.rows.has_records() || self.stages.line.is_empty() {
            return false;
        }
        let conditions = self.for_rows(message, known.conditions, rows);
        let partitions = self.partitions(message, known, conditions, rows);
        let filter = RowFilter::new(&self.filter, rows, message, conditions).with_partitions(partitions.as_ref());
        let mut is_found = false;
        record_reader::read(message, (self.decoding, Decoding::Unwanted), (filter, None), &mut |_| is_found = true);
        is_found
    }

    /// Where a message and its request meet the conditions that the rows take from what is around them. `conditions`
    /// are the result of [`Matcher::for_rows`]. `None` if none is met.
    pub fn partitions(
        &mut self,
        message: &Message<'_, 'p>,
        known: &Known,
        conditions: Conditions,
        rows: RowBits,
    ) -> Option<Tree> {
        // Each record decides on `rows.contents`, so these weren't evaluated for the message.
        let mut wanted = rows.around.intersection(conditions.met.union(rows.contents).union(rows.counts));
        if wanted.is_empty() || self.filter.expression.evaluate(rows.loosen(conditions)) == Some(false) {
            return None;
        }
        if !rows.counts.is_empty() {
            // Otherwise, a partition without records would be no element.
            wanted.insert_all(rows.place.intersection(conditions.met));
        }
        let mut own = Elements::default();
        let question = Question { wanted, placed: wanted, without_records: rows.contents };
        let mut met = self.answer(message, question, &mut own).met;
        if message.side() == Side::Response {
            // It may have inherited them.
            met.insert_all(conditions.met.intersection(wanted));
        }
        // The rows of a request must not match by each other's records.
        let has_records = message.layout.body.is_some_and(Plan::has_records);
        let in_records = if has_records { None } else { known.in_request_records() };
        Some(self.filter.tree(met, wanted, [Some(&own), known.in_request_body(), in_records].into_iter().flatten()))
    }

    /// Notes that only the conditions in `known` are evaluated for a message.
    fn skip(&mut self, known: Conditions) {
        self.excuse(self.stages.body.without(known.evaluated));
    }

    /// Evaluates all conditions that can be evaluated on a single message, for combining them with those of the other
    /// half of its exchange.
    pub fn all(&mut self, message: &Message<'_, 'p>) -> (Conditions, Elements) {
        let Stages { envelope, body, written, .. } = self.stages;
        let (conditions, mut elements) = self.with_elements(message, envelope.union(body).union(written));
        if !self.stages.on_records.is_empty() {
            elements.unsearched = Unsearched::if_incomplete(message).or(elements.unsearched);
        }
        self.note_meanings(message, conditions.met);
        (conditions, elements)
    }

    /// Evaluates the wanted conditions, and finds the elements that meet those of them that are located.
    pub fn with_elements(&mut self, message: &Message<'_, 'p>, wanted: ConditionSet) -> (Conditions, Elements) {
        let mut elements = Elements::default();
        let question =
            Question { wanted, placed: wanted.intersection(self.located), without_records: ConditionSet::EMPTY };
        (self.answer(message, question, &mut elements), elements)
    }

    /// Evaluates the wanted conditions, apart from those that would take the records of a message.
    pub fn evaluate_quickly(&mut self, message: &Message<'_, 'p>, wanted: ConditionSet) -> Conditions {
        self.evaluate(message, wanted.without(self.stages.contents).without(self.stages.bytes))
    }

    /// Evaluates the wanted conditions.
    pub fn evaluate(&mut self, message: &Message<'_, 'p>, wanted: ConditionSet) -> Conditions {
        self.answer(message, Question::on(wanted), &mut Elements::default())
    }

    fn answer(&mut self, message: &Message<'_, 'p>, question: Question, elements: &mut Elements) -> Conditions {
        let wanted = question.wanted;
        let mut met = ConditionSet::EMPTY;
        if wanted.intersects(self.stages.envelope) {
            met.insert_all(self.envelope(message).met.intersection(wanted));
        }
        if wanted.intersects(self.stages.body) {
            let in_body = Question { wanted: wanted.intersection(self.stages.body), ..question };
            met.insert_all(self.decode(message, in_body, elements));
        }
        if wanted.intersects(self.stages.line) {
            met.insert_all(self.met_by_line(message).intersection(wanted));
            // The user may have copied an id from a list without a filter, which has no inferred names.
            if self.rows.has_inferred_topic(message) {
                let topics = &message.topics.clone().with_inferences(None);
                met.insert_all(self.met_by_line(&Message { topics, ..*message }).intersection(wanted));
            }
        }
        for number in wanted.intersection(self.stages.written).numbers() {
            if let Some(condition) = self.filter.conditions.get(usize::from(number))
                && let Getter::Whole(getter) = condition.field.getter()
                && condition.accepts_cell(&getter.get(message, self.decoding))
            {
                met.insert(number);
            }
        }
        Conditions { evaluated: wanted, met }
    }

    fn met_by_line(&mut self, message: &Message<'_, 'p>) -> ConditionSet {
        let row = self.rows.row(message);
        let line = row.searchable();
        self.filter.select(|condition| match condition.field {
            Field::Line => condition.is_in(&line),
            Field::Summary => condition.accepts_text(row.whole_summary().as_bytes()),
            _ => false,
        })
    }

    /// Returns those of the wanted conditions that the body meets. Adds the elements that are asked for.
    fn decode(&mut self, message: &Message<'_, 'p>, question: Question, elements: &mut Elements) -> ConditionSet {
        let Question { wanted, placed, without_records } = question;
        let Self { filter, decoding, programs: [whole, each], stages, located, .. } = self;
        let topics = Topics::of(message);
        let mut evaluation = Evaluation::new(&filter.conditions, *decoding, topics, wanted, placed);
        let mut contents = stages.contents.intersection(wanted).without(without_records);
        if let Some(plan) = message.layout.body {
            let (programs, located) = if placed.is_empty() { (whole, ConditionSet::EMPTY) } else { (each, *located) };
            let program = programs.get_or_insert_with(plan, || Program::new(plan, &filter.conditions, located));
            if !program.has_contents {
                contents = contents.without(filter.in_contents);
            }
            if contents.intersects(placed) && plan.has_records() && message.side() == Side::Response {
                evaluation.by_record = placed.intersection(stages.offsets);
            }
            if program.has_payloads {
                contents.insert_all(wanted.intersection(stages.in_payloads));
            }
            if program.selected.intersects(wanted) {
                program.selection.read((&message.layout, message.frame), u64::MAX, &mut evaluation);
                let is_intact = || dissect(&message.layout, message.frame, &mut NullVisitor).is_exact();
                let has_all_records = message.missing == 0 && !message.lacks_records();
                evaluation.finish(|| plan.has_records() && has_all_records && is_intact());
            }
            contents.insert_all(evaluation.left_to_records());
        }
        if message.has_error_token() {
            for (number, condition) in (0..).zip(&filter.conditions) {
                // It is an error, but equals no code.
                evaluation.note(number, condition.field == Field::Error, |_| {
                    condition.accepts_text(TOKEN_REFUSAL.as_bytes())
                });
            }
        }
        if stages.topics.intersects(evaluation.open())
            && let Some(session) = message.session_topics()
        {
            session.iter().for_each(|topic| evaluation.note_session_topic(stages.topics, topic.as_bytes()));
        }
        if stages.groups.intersects(evaluation.open())
            && let Some(of_fetch) = GroupsOfFetch::of(message)
        {
            for group in of_fetch.of_message(message) {
                stages.groups.numbers().for_each(|number| evaluation.note_text(number, group));
            }
        }
        let (mut met, mut present) = (evaluation.met, evaluation.present);
        contents = contents.intersection(evaluation.open());
        *elements = evaluation.elements;
        if !contents.is_empty() {
            let decoding = decoding.with_topics(message.topics);
            let mut evaluation = Evaluation::new(&filter.conditions, decoding, topics, contents, placed);
            evaluation.elements = std::mem::take(elements);
            let mut contents = Contents::new(evaluation);
            dissect::<dyn Visitor>(&message.layout, message.frame, &mut contents);
            met.insert_all(contents.evaluation.met);
            present.insert_all(contents.evaluation.present);
            *elements = contents.take_elements();
            if message.layout.body.is_some_and(Plan::has_records) {
                elements.unsearched = contents.unsearched;
            }
        }
        if wanted.intersects(stages.bytes) {
            for (number, condition) in (0..).zip(&filter.conditions) {
                if wanted.intersection(stages.bytes).contains(number) && bytes::is_met(condition, message, *decoding) {
                    met.insert(number);
                }
            }
            present.insert_all(stages.bytes);
        }
        self.excuse(present);
        met
    }

    /// Notes that some conditions don't explain why nothing matches.
    fn excuse(&mut self, conditions: ConditionSet) {
        if !self.excused.contains_all(conditions) {
            self.excused.insert_all(conditions);
            self.findings.excused.lock().unwrap_or_else(PoisonError::into_inner).insert_all(conditions);
        }
    }

    /// Explains why no message matched; `None` if one did. Call it after all other threads have finished.
    pub fn explain_no_match(&self) -> Option<String> {
        if self.findings.has_matched.load(Ordering::Relaxed) {
            return None;
        }
        let absent = self.stages.body.without(*self.findings.excused.lock().unwrap_or_else(PoisonError::into_inner));
        let mut names: Vec<String> = (0..)
            .zip(&self.filter.conditions)
            .filter(|(number, _)| absent.contains(*number))
            .map(|(_, condition)| condition.field.to_string())
            .collect();
        names.dedup();
        let mut text = "no message matches the filter".to_owned();
        let has_searched_all = self.filter.omissions().is_none_or(|omissions| omissions.read().unsearched() == 0);
        if !names.is_empty() && has_searched_all {
            text.extend(["; none has the field ", &names.join(" or ")]);
        }
        if let Some(requirement) = self.filter.conditions.iter().find_map(|condition| condition.field.requirement()) {
            text.extend(["; ", requirement]);
        }
        Some(text)
    }
}
