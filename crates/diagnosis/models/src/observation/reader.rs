//! Reads observations from messages.

use foldhash::HashMap;
use kafkascope_base::bounded::Names;
use kafkascope_protocol::answer::Outliner;
use kafkascope_protocol::dissect::{
    BatchInfo, ClusterKey, Codec, Cut, DecodeOptions, Fault, FaultKind, Interest, Marks, Member, RecordsOverview, Span,
    Validator, Value, Visitor, dissect, topic_name, uuid_text,
};
use kafkascope_protocol::protocol::{self, ApiKey, Catalog, Meaning, Plan, Side};
use kafkascope_protocol::refusal::Refusals;
use kafkascope_protocol::repair::{Repair, Repairer, is_suspect};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection};
use kafkascope_protocol::wire::batch::{batch_header, control_type, message_header};
use kafkascope_protocol::wire::{self, Bytes};
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER};
use kafkascope_query::exchange::batch_checksum;
use kafkascope_query::summary::Summarizer;
use kafkascope_traffic::conversation::{Envelope, Message};

use super::enclosed::{self, Found};
use super::fields::{FIELDS, command};
use super::leaders::{LeaderReader, Validity};
use super::refused;
use super::step::{Framing, Step};
use super::symbols::{Tag, UNNAMED};
use super::validated::{Examined, RecordsField, Validated};
use super::{
    Batch, BatchIdentity, Carried, EventType, Fact, FactValue, Field, MAX_FACTS, METADATA_LOG, Misfit, NONE, Needs,
    Observation, RowData, Shape, Symbol, changes, compacted, outline, statements, values,
};

/// Bytes of a batch that are examined for text.
const SAMPLE: usize = 1024;
const MAX_CACHED_CONNECTIONS: usize = 1 << 14;

type Buffers<'p> = (Vec<RowData>, Vec<Fact<'p>>, Vec<Carried>, Vec<Batch>, Validated, Vec<u8>);

impl<'p> Observation<'p> {
    /// Whether its buffers are small enough to be kept for another message.
    pub(crate) fn is_reusable(&self) -> bool {
        const MAX_SIZE: usize = 16 << 10;
        fn size<T>(buffer: &Vec<T>) -> usize {
            buffer.capacity() * size_of::<T>()
        }
        size(&self.rows)
            + size(&self.facts)
            + size(&self.carried)
            + size(&self.batches)
            + size(&self.values)
            + self.validated.size()
            <= MAX_SIZE
            && self.step.is_none()
            && self.leaders.is_none()
            && self.statements.is_empty()
            && self.changes.is_empty()
    }

    /// The bytes of a Produce request. Small ones are copied, because memory is slow to free on another thread.
    pub(crate) fn take_frame(&mut self) -> Box<[u8]> {
        const MAX_COPIED: usize = 1 << 10;
        if self.frame.capacity() > MAX_COPIED {
            return std::mem::take(&mut self.frame).into();
        }
        let copy = self.frame.as_slice().into();
        self.frame.clear();
        copy
    }

    /// Removes all that a [`Collector`] has made of selected fields.
    #[cold]
    fn forget_fields(&mut self) {
        self.rows.clear();
        self.facts.clear();
        self.fields = 0;
        self.carried.clear();
        self.batches.clear();
        self.survivors.clear();
        self.validated.clear();
        self.has_corrupt_batch = false;
    }

    fn take_buffers(&mut self) -> Buffers<'p> {
        fn emptied<T>(buffer: &mut Vec<T>) -> Vec<T> {
            buffer.clear();
            std::mem::take(buffer)
        }
        let Self { rows, facts, carried, batches, validated, frame, .. } = self;
        validated.clear();
        (emptied(rows), emptied(facts), emptied(carried), emptied(batches), std::mem::take(validated), emptied(frame))
    }
}

/// What is read from the messages with one layout.
#[derive(Debug)]
struct Recipe<'p> {
    selection: Selection<'p, Field>,
    validity: Option<Validity>,
    has_statements: bool,
    has_changes: bool,
    command: Option<EventType>,
    refusals: Option<Refusals<'p>>,
}

/// Reads observations on one thread.
#[derive(Debug)]
pub struct ObservationReader<'p> {
    catalog: &'p Catalog,
    show_secrets: bool,
    needs: Needs,
    selections: PlanMap<'p, Recipe<'p>>,
    summarizer: Option<Box<Summarizer<'p>>>,
    leaders: LeaderReader,
    outliner: Outliner<'p>,
    repairer: Repairer,
    /// The oldest versions in Kafka 4, by API key.
    oldest: Vec<i16>,
    /// Set if it looks for damage in records.
    verifying: Option<DecodeOptions<'p>>,
    /// The clusters of connections, as of a version of the topic names.
    clusters: (u64, HashMap<u64, ClusterKey>),
}

impl<'p> ObservationReader<'p> {
    pub fn new(catalog: &'p Catalog, show_secrets: bool, needs: Needs) -> Self {
        let keys = 0..=catalog.apis().iter().map(|api| api.key.0).max().unwrap_or(0);
        let oldest = keys.map(|key| catalog.oldest_in_kafka_4(ApiKey(key)).unwrap_or(0)).collect();
        Self {
            catalog,
            show_secrets,
            needs,
            selections: PlanMap::default(),
            leaders: LeaderReader::default(),
            outliner: Outliner::new(catalog),
            repairer: Repairer::default(),
            oldest,
            verifying: None,
            clusters: Default::default(),
            summarizer: None,
        }
    }

    /// Also verifies all batches. With [`Needs::findings`], these options limit decompression, and the keys and values that have
    /// a schema or format are decoded too.
    pub(crate) fn verify(&mut self, options: DecodeOptions<'p>) {
        self.verifying = Some(options);
    }

    /// Reads a message. Its names are added to `names`. Takes the buffers of a `spare` observation.
    pub fn read(
        &mut self,
        message: &Message<'_, 'p>,
        names: &mut Names,
        spare: Option<&mut Observation<'p>>,
    ) -> Observation<'p> {
        let mut observation = self.start(message, names, spare);
        self.complete(message, names, &mut observation);
        observation
    }

    /// The second half of [`ObservationReader::read`], which fills an observation in place.
    pub(crate) fn complete(&mut self, message: &Message<'_, 'p>, names: &mut Names, observation: &mut Observation<'p>) {
        self.read_as_captured(message, names, observation);
        // Where a request breaks off and another one begins, only a checksum may be wrong, or the end missing.
        let may_be_torn = observation.has_corrupt_batch || message.layout.marks.has(Marks::UNFINISHED);
        if observation.is_suspect || may_be_torn && observation.is_request() {
            self.diagnose(message, names, observation);
        }
    }

    /// Looks for the mistake in a message, and forgets the values after it.
    #[cold]
    fn diagnose(&mut self, message: &Message<'_, 'p>, names: &mut Names, observation: &mut Observation<'p>) {
        let options = DecodeOptions { show_secrets: self.show_secrets, ..DecodeOptions::new(self.catalog) };
        let Some(diagnosis) = self.repairer.diagnose(options, &message.layout, message.frame) else { return };
        diagnosis.note_misread_ids(message.topics, &message.layout, message.frame);
        // A size that is too high makes a complete message look incomplete.
        let is_explained = diagnosis.ends_early || !diagnosis.repairs.is_empty();
        let is_certain = !observation.is_incomplete
            || diagnosis.is_torn()
            || diagnosis.fault.as_ref().is_some_and(Fault::is_sealed) && !message.is_doubtful()
            || is_explained && !message.inferred && message.assumed_version.is_none();
        if let Some((layout, frame)) = diagnosis.trusted(&message.layout, message.frame) {
            let trusted = Message { envelope: Envelope { layout, ..message.envelope }, frame, ..*message };
            let fault = observation.fault.take();
            let has_acks_0 = !observation.expects_response();
            *observation = self.start(&trusted, names, Some(observation));
            self.read_as_captured(&trusted, names, observation);
            (observation.fault, observation.is_incomplete) = (fault, true);
            observation.has_misread_acks_0 = has_acks_0;
        } else if diagnosis.is_unexplained() {
            // The mistake may be anywhere, so what is missing or odd in it proves nothing else.
            (observation.is_incomplete, observation.has_corrupt_batch) = (true, false);
            observation.validated.clear();
        }
        if is_certain && self.needs.findings {
            if diagnosis.misread_from.is_some() {
                let envelope = Envelope { layout: diagnosis.withholding(&message.layout), ..message.envelope };
                let message = Message { envelope, ..*message };
                observation.repaired =
                    diagnosis.repairs.iter().map_while(|repair| self.read_repaired(&message, repair, names)).collect();
            }
            observation.misfit = Some(Box::new(Misfit::new(diagnosis, &message.layout, message.frame)));
        }
    }

    fn read_repaired(
        &mut self,
        message: &Message<'_, 'p>,
        repair: &Repair,
        names: &mut Names,
    ) -> Option<Observation<'p>> {
        let (layout, frame) = repair.apply(self.catalog, &message.layout, message.frame)?;
        let repaired = Message { envelope: Envelope { layout, ..message.envelope }, frame: &frame, ..*message };
        let mut observation = self.start(&repaired, names, None);
        self.read_as_captured(&repaired, names, &mut observation);
        Some(observation)
    }

    /// An observation with what is known without decoding the message.
    #[inline]
    pub(crate) fn start(
        &mut self,
        message: &Message<'_, 'p>,
        names: &mut Names,
        spare: Option<&mut Observation<'p>>,
    ) -> Observation<'p> {
        let shown = message.client_id().map(|id| id.name(self.show_secrets)).filter(|id| !id.is_empty());
        let (rows, facts, carried, batches, validated, frame) = spare.map_or_default(Observation::take_buffers);
        Observation {
            index: message.index,
            time: message.time,
            connection: message.connection.0,
            client: message.client,
            broker: message.broker,
            cluster: self.cluster(message),
            client_id: shown.map(|id| Symbol(names.add(Some(id)))),
            side: message.side(),
            key: message.key(),
            version: message.version().unwrap_or(-1),
            bytes: message.size(),
            wire_bytes: message.wire_size(),
            is_removed: self.is_removed(message),
            is_incomplete: message.missing > 0
                || message.lacks_records()
                || message.layout.marks.has(Marks::SEALED)
                || (message.inferred && (message.is_doubtful() || message.follows_gap()))
                || message.assumed_version.is_some(),
            follows_gap: message.follows_gap(),
            framing: Framing::of(message),
            step: if self.needs.findings { Step::read(self.catalog, message) } else { None },
            lacks_records: message.lacks_records(),
            has_error_token: message.has_error_token(),
            is_decoded: message.layout.body.is_some() && message.missing == 0,
            is_at_edge: message.answers_earlier_request()
                || message.is_in_transit_at_end()
                || message.cut() == Some(Cut::Close)
                || message.side() == Side::Response && message.layout.marks.has(Marks::UNFINISHED),
            is_unfinished: message.layout.marks.has(Marks::UNFINISHED),
            has_unknown_client: message.has_unknown_client()
                || message.missing > 0 && message.key().is_none() && message.client_id().is_none(),
            is_replication: message.is_replication(),
            has_corrupt_batch: false,
            leaders: None,
            outline: None,
            refusal: None,
            fields: 0,
            answers: message.request,
            fault: None,
            misfit: None,
            repaired: Vec::new(),
            is_suspect: false,
            has_misread_acks_0: false,
            is_match: true,
            rows,
            facts,
            carried,
            batches,
            survivors: Vec::new(),
            validated,
            values: Vec::new(),
            frame,
            is_of_metadata_log: false,
            statements: Vec::new(),
            command: None,
            changes: Box::default(),
        }
    }

    fn read_as_captured(&mut self, message: &Message<'_, 'p>, names: &mut Names, observation: &mut Observation<'p>) {
        let Self { catalog, needs, .. } = *self;
        let earlier_names = names.count();
        let verifying = self.verifying.as_ref();
        let validator = new_validator(verifying);
        let mut collector = Collector {
            catalog,
            needs,
            verifying,
            validator,
            message,
            names,
            earlier_names,
            observation,
            current: NONE,
        };
        match message.layout.body {
            Some(plan) => {
                let Recipe { selection, validity, has_statements, has_changes, command, refusals } =
                    self.selections.get_or_insert_with(plan, || Recipe {
                        selection: select(plan, message.side(), self.needs),
                        validity: if needs.reads_leaders_of(plan) { Validity::of(plan) } else { None },
                        has_statements: statements::are_in(plan),
                        has_changes: needs.findings && changes::are_in(plan),
                        command: command(&plan.name).filter(|_| self.needs.findings),
                        refusals: if needs.findings { Refusals::of(catalog, plan) } else { None },
                    });
                let outcome = selection.read((&message.layout, message.frame), u64::MAX, &mut collector);
                collector.observation.is_suspect |= outcome.trailing > 0;
                if plan.has_records() && collector.observation.fault.is_some() {
                    collector.forget_invalid_topics();
                }
                if collector.observation.key == Some(ApiKey::SHARE_FETCH) {
                    collector.observation.keep_acquired(catalog, message);
                }
                if let Some(validity) = *validity {
                    collector.read_leaders(&mut self.leaders, validity);
                }
                if self.needs.leaders {
                    collector.read_statements(*has_statements);
                }
                if self.needs.findings {
                    collector.observation.outline = outline::read(&mut self.outliner, message, collector.observation);
                }
                if let Some(refusals) = refusals {
                    collector.observation.refusal = refused::read(refusals, message, collector.observation);
                }
                if *has_changes {
                    collector.observation.changes = changes::read(catalog, message, collector.observation);
                }
                if let Some(kind) = *command {
                    let summarizer = self.summarizer.get_or_insert_with(|| Box::new(Summarizer::new(self.catalog)));
                    collector.observation.command = Some((kind, summarizer.summarize(message).text.into()));
                }
            }
            None => drop(dissect::<dyn Visitor>(&message.layout, message.frame, &mut collector)),
        }
        if self.needs.connections {
            collector.read_enclosed();
        }
        if self.needs.findings && collector.observation.is_request() && !collector.observation.batches.is_empty() {
            collector.observation.frame.reserve_exact(message.frame.len());
            collector.observation.frame.extend_from_slice(message.frame);
        }
        if let Some(options) = verifying
            && needs.findings
            && options.decoders.is_some_and(|decoders| !decoders.is_empty())
        {
            collector.verify_values(*options);
        }
    }
}

impl ObservationReader<'_> {
    fn cluster(&mut self, message: &Message<'_, '_>) -> ClusterKey {
        let ((version, known), connection) = (&mut self.clusters, message.connection.0);
        if *version != message.topics.version() || known.len() == MAX_CACHED_CONNECTIONS {
            (*version, *known) = (message.topics.version(), HashMap::default());
        }
        *known.entry(connection).or_insert_with(|| {
            if self.needs.looks_for_clusters() {
                message.cluster()
            } else {
                message.topics.known_cluster(message.broker, connection)
            }
        })
    }

    fn is_removed(&self, message: &Message<'_, '_>) -> bool {
        let key = message.key().filter(|_| message.side() == Side::Request);
        let oldest = key.and_then(|key| self.oldest.get(usize::try_from(key.0).ok()?));
        oldest.zip(message.version()).is_some_and(|(oldest, version)| version < *oldest)
    }
}

fn new_validator(options: Option<&DecodeOptions<'_>>) -> Validator {
    Validator::new(options.and_then(|options| options.max_inflate))
        .showing_secrets(options.is_some_and(|options| options.show_secrets))
}

fn select(plan: &Plan, side: Side, needs: Needs) -> Selection<'_, Field> {
    let mut selection = Selection::new(plan);
    for (message, path, field) in FIELDS {
        if (*message == &*plan.name || *message == side.as_str())
            && needs.has(*field)
            && let Some((path, _)) = FieldPath::parse(path)
        {
            selection.select(ScopeId::TOP, &path, *field);
        }
    }
    match side {
        Side::Request if needs.has(Field::Topic) => select_subjects(&mut selection, ScopeId::TOP, plan),
        Side::Request => {}
        Side::Response => select_errors(&mut selection),
    }
    selection
}

/// What a field says about the subject of a request or an error.
fn subject(field: &protocol::Field) -> Option<Field> {
    match field.meaning? {
        Meaning::Topic | Meaning::TopicId => Some(Field::Topic),
        Meaning::Partition => Some(Field::Partition),
        Meaning::Group => Some(Field::Group),
        Meaning::Transaction => Some(Field::Transaction),
        _ => None,
    }
}

/// Selects the topics, partitions, groups and transactions of a request.
fn select_subjects<'p>(selection: &mut Selection<'p, Field>, scope: ScopeId, plan: &'p Plan) {
    let members: Vec<&'p protocol::Field> = selection.members(scope).collect();
    let is_topic = members.iter().any(|field| subject(field) == Some(Field::Topic));
    for field in members {
        if let Some(subject) = subject(field) {
            selection.select_field(scope, field, subject, Interest::All);
        }
        if plan.struct_in(field.ty).is_some_and(|inner| is_topic || inner.has_topics)
            && let Some((path, _)) = FieldPath::parse(field.key())
            && let Some(inner) = selection.select_structs(scope, &path)
        {
            select_subjects(selection, inner, plan);
        }
    }
}

/// Selects the error codes of a response, and what they are about.
fn select_errors(selection: &mut Selection<'_, Field>) {
    for scope in selection.error_scopes() {
        for field in selection.members(scope) {
            let selected = match field.meaning {
                Some(Meaning::ErrorCode) => Some(Field::Error),
                Some(Meaning::ErrorMessage) => Some(Field::ErrorMessage),
                _ => subject(field),
            };
            // Others were selected before.
            if let Some(selected) = selected.filter(|_| !selection.is_selected(scope, field)) {
                selection.select_field(scope, field, selected, Interest::Errors);
            }
        }
    }
}

/// Builds an observation.
struct Collector<'a, 'm, 'p> {
    catalog: &'p Catalog,
    needs: Needs,
    verifying: Option<&'a DecodeOptions<'p>>,
    validator: Validator,
    message: &'a Message<'m, 'p>,
    names: &'a mut Names,
    /// The number of names before the body was read.
    earlier_names: usize,
    observation: &'a mut Observation<'p>,
    current: u32,
}

impl<'p> Collector<'_, '_, 'p> {
    /// Adds what the byte fields of logins and group messages enclose.
    fn read_enclosed(&mut self) {
        enclosed::read(self.catalog, self.message, |field, member, found, span| {
            let value = match found {
                Found::Int(value) => FactValue::Int(value),
                Found::Name(name) if matches!(field, Field::Subscribed | Field::AssignedTopic) => self.topic(name),
                Found::Name(name) => self.name(name),
            };
            self.current = 0;
            self.add(field, member, value, span);
        });
    }

    fn add(&mut self, field: Field, member: Member<'p>, value: FactValue, span: Span) {
        let Observation { rows, facts, fields, .. } = self.observation;
        if let Some(row) = rows.get_mut(self.current as usize)
            && facts.len() < MAX_FACTS
        {
            facts.push(Fact { field, value, schema: member.field(), span, row: self.current, previous: row.last });
            row.last = facts.len() as u32 - 1;
            row.fields |= RowData::bit(field);
            match field {
                Field::Topic => row.topic = row.last,
                Field::Partition => row.partition = row.last,
                _ => {}
            }
            *fields |= 1 << field as u8;
        }
    }

    /// After a wrong length, what is read as the name of a topic can be a part of a record.
    #[cold]
    fn forget_invalid_topics(&mut self) {
        for fact in self.observation.facts.iter_mut().filter(|fact| fact.field == Field::Topic) {
            if fact.name().and_then(|name| self.names.get(name.0).0).is_some_and(|name| topic_name(name).is_none()) {
                fact.value = FactValue::Int(0);
            }
        }
    }

    fn read_statements(&mut self, has_any: bool) {
        let Self { observation, names, .. } = self;
        let topic = observation
            .is_replication
            .then(|| names.get(observation.rows_with(Field::Topic).next()?.1.name()?.0).0)
            .flatten();
        observation.is_of_metadata_log = topic == Some(METADATA_LOG);
        if has_any || observation.is_of_metadata_log && observation.has_records() && !observation.has_corrupt_batch {
            observation.statements = statements::read(self.catalog, self.message, observation.cluster);
        }
    }

    fn read_leaders(&mut self, reader: &mut LeaderReader, validity: Validity) {
        let Self { observation, message, .. } = self;
        if validity != Validity::AsRedirection
            || observation.error_among(&[NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH]).is_some()
        {
            let topics =
                observation.top().get(Field::Topics).filter(|_| observation.fault.is_none() && observation.is_decoded);
            let topics = topics.filter(|_| message.layout.truncated == 0);
            let topics = topics.and_then(|topics| message.frame.get(topics.span.start as usize..));
            observation.leaders = Some(reader.read(message, observation.cluster, validity, topics));
        }
    }

    #[inline(never)]
    fn verify_values(&mut self, options: DecodeOptions<'p>) {
        let can_verify = |name: &[u8]| options.decoders.is_some_and(|decoders| decoders.can_verify(name));
        let filled = self
            .observation
            .rows_with(Field::Records)
            .filter(|(row, _)| row.carried().is_some_and(|it| it.all.bytes > 0));
        let has_any = filled.filter_map(|(row, _)| self.names.get(row.name(Field::Topic)?.0).0).any(can_verify);
        if has_any {
            self.observation.values = values::read(self.message, options);
        }
    }

    fn name(&mut self, name: &[u8]) -> FactValue {
        FactValue::Name(Symbol(self.names.add(Some(name))))
    }

    fn topic(&mut self, name: &[u8]) -> FactValue {
        self.in_cluster(name, Tag::of_name(self.message, self.observation.cluster, name).generation)
    }

    fn in_cluster(&mut self, name: &[u8], generation: u32) -> FactValue {
        let tag = Tag { cluster: self.observation.cluster, generation };
        FactValue::Name(Symbol(self.names.add_tagged(Some(name), tag.pack())))
    }

    fn records(&mut self, member: Member<'p>, records: &[u8], span: Span) {
        let has_room = self.observation.facts.len() < MAX_FACTS;
        let first_batch = self.observation.batches.len();
        if has_room && (self.needs.batches || self.needs.findings || self.observation.key == Some(ApiKey::SHARE_FETCH))
        {
            self.batches(records);
        }
        let examined = if self.needs.findings {
            let start = self.position_of(records);
            let batches = first_batch..self.observation.batches.len();
            self.observation.validate(&mut self.validator, RecordsField { row: self.current, records, start, batches })
        } else {
            Examined::default()
        };
        let overview = RecordsOverview::counted(self.catalog, records);
        if has_room {
            let identity =
                (self.needs.resends && self.observation.is_request()).then(|| BatchIdentity::of(records)).flatten();
            let checksum = if identity.is_some() { batch_checksum(records) } else { None };
            self.observation.carried.push(Carried {
                row: self.current,
                all: overview,
                selected: overview,
                identity,
                checksum,
                examined,
            });
        }
        if self.needs.findings {
            self.examine(member, records, span, &overview, examined);
        }
    }

    /// Validates the whole batches of a records field whose end is missing. The field starts at this position.
    #[cold]
    fn validate_cut_records(&mut self, position: u32) {
        let is_compact = self.message.layout.body.is_some_and(|plan| plan.top().flexible);
        let length = if is_compact { wire::length_compact } else { wire::length32 };
        let field = self.message.frame.get(position as usize..).unwrap_or_default();
        let Ok((captured, _)) = length(Bytes::new(field)) else { return };
        let whole = BatchInfo::batches(captured.as_slice()).map(|(_, batch)| batch.len()).sum();
        let (records, _) = captured.split(whole);
        if !records.is_empty() {
            let (records, start) = (records.as_slice(), self.position_of(records.as_slice()));
            self.observation
                .validate(&mut self.validator, RecordsField { row: self.current, records, start, batches: 0..0 });
        }
    }

    /// The position in the frame at which some of its bytes start.
    fn position_of(&self, bytes: &[u8]) -> u32 {
        self.message.frame.subslice_range(bytes).map_or(u32::MAX, |place| place.start as u32)
    }

    fn batches(&mut self, records: &[u8]) {
        let (mut produced, has_shapes) = (0, self.needs.findings && !self.observation.is_replication);
        for (info, bytes) in BatchInfo::batches(records) {
            let header = batch_header(Bytes::new(bytes)).ok();
            let count = match header {
                Some((_, header)) => u32::try_from(header.records_count).unwrap_or(0),
                None => u32::try_from(RecordsOverview::counted(self.catalog, bytes).records).unwrap_or(u32::MAX),
            };
            let offset = match self.message.side() {
                Side::Request => produced,
                Side::Response if header.is_some() => info.base_offset,
                // A legacy message has the offset of its last record.
                Side::Response => info.base_offset.saturating_sub(i64::from(count) - 1),
            };
            if header.is_some_and(|(_, it)| it.records_count <= it.last_offset_delta)
                && self.needs.findings
                && !self.observation.is_request()
                && !self.observation.is_replication
                && bytes.as_ptr() == records.as_ptr()
            {
                compacted::read(info, bytes, self.current, &mut self.observation.survivors);
            }
            produced += i64::from(count);
            let control = header.filter(|_| info.is_control());
            // Compaction may put another time in the place of the first timestamp (KIP-534).
            let has_first = !info.is_log_append_time() && info.delete_horizon().is_none();
            let first = if has_first { info.base_timestamp } else { info.max_timestamp };
            self.observation.batches.push(Batch {
                row: self.current,
                start: self.position_of(bytes),
                size: bytes.len() as u32,
                offset,
                records: count,
                length: header
                    .and_then(|(_, it)| u32::try_from(it.last_offset_delta).ok())
                    .map_or(count, |last| last + 1),
                magic: info.magic,
                timestamps: (first >= 0).then_some((first, info.max_timestamp.max(first))),
                selected: if info.is_control() { 0 } else { count },
                crc: header.map(|(_, header)| header.crc),
                transaction: header
                    .filter(|_| info.is_transactional())
                    .map(|(_, header)| (header.producer_id, header.producer_epoch)),
                control: control.map(|(records, _)| {
                    wire::read(records.as_slice(), control_type).filter(|_| info.codec() == Codec::NONE).unwrap_or(-1)
                }),
                shape: if has_shapes { Shape::of(info, bytes) } else { Shape::default() },
            });
        }
    }

    /// Adds what findings need to know about records.
    fn examine(
        &mut self,
        member: Member<'p>,
        records: &[u8],
        span: Span,
        overview: &RecordsOverview,
        examined: Examined,
    ) {
        let is_compressed = overview.codecs().any(|codec| codec != Codec::NONE);
        self.add(Field::Records, member, FactValue::Int(overview.records.cast_signed()), span);
        if self.message.side() == Side::Response {
            return;
        }
        let batch = batch_header(Bytes::new(records)).ok();
        let contents = batch.map(|(rest, _)| rest).or_else(|| Some(message_header(Bytes::new(records)).ok()?.0));
        let contents = contents.filter(|_| !is_compressed).map(Bytes::as_slice);
        if let Some(sample) = contents {
            let sample = sample.get(..SAMPLE).unwrap_or(sample);
            // Narrow sums are vectorized better.
            let printable = usize::from(sample.iter().map(|byte| u16::from((b' '..=b'~').contains(byte))).sum::<u16>());
            let share = (printable * 100).checked_div(sample.len()).unwrap_or(0) as u64;
            self.add(Field::Text, member, FactValue::Int(share.cast_signed()), span);
        }
        let Some((_, header)) = batch else { return };
        let mut add = |field, value: i64| self.add(field, member, FactValue::Int(value), span);
        if let Some(key) = examined.first_key {
            add(Field::Key, key);
        }
        if header.producer_id >= 0 {
            add(Field::ProducerId, header.producer_id);
            add(Field::ProducerEpoch, header.producer_epoch.into());
            add(Field::Sequence, header.base_sequence.into());
        }
    }
}

impl<'p> FieldConsumer<'p, Field> for Collector<'_, '_, 'p> {
    fn field(&mut self, field: &Field, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        let value = match value {
            FieldValue::Value(value) => value,
            FieldValue::Array(Some(count)) if matches!(field, Field::Assigned | Field::Topics) => {
                Value::Int(count.into())
            }
            FieldValue::Array(_) => return,
        };
        let value = match (field, value) {
            (Field::Assigned, Value::Bytes(Some(bytes))) => {
                FactValue::Int(enclosed::assigns_any(self.catalog, bytes).into())
            }
            (Field::Error | Field::Throttle | Field::SessionId, Value::Int(0))
            | (Field::CommittedEpoch, Value::Int(..0)) => return,
            // Looking it up may take a pass over the capture.
            (Field::Topic, Value::Uuid(_)) if !self.needs.has(Field::Topic) => return,
            (Field::Records, _) if self.observation.lacks_records => return,
            (Field::Records, Value::Records(Some(records))) => return self.records(member, records, span),
            (Field::CommittedMetadata, Value::String(Some([_, ..]))) => FactValue::Int(1),
            (Field::Records, Value::Records(None)) => {
                return self.add(Field::NullRecords, member, FactValue::Int(-1), span);
            }
            (_, Value::Int(value)) => FactValue::Int(value),
            (_, Value::Uint(value)) => FactValue::Int(i64::try_from(value).unwrap_or(i64::MAX)),
            (_, Value::Bool(value)) => FactValue::Int(value.into()),
            (Field::Topic | Field::Subscribed, Value::String(Some(name))) if !name.is_empty() => self.topic(name),
            (Field::Group | Field::Transaction | Field::CoordinatorKey, Value::String(Some(name @ [_, ..]))) => {
                self.in_cluster(name, 0)
            }
            (_, Value::String(Some(name))) if !name.is_empty() => self.name(name),
            (_, Value::Uuid(id)) if id != [0; 16] => match self.message.topics.topic(id) {
                Some(topic) => self.in_cluster(topic.name.as_bytes(), topic.generation),
                None => self.in_cluster(uuid_text(id).as_bytes(), UNNAMED),
            },
            _ => return,
        };
        self.add(*field, member, value, span);
    }

    fn reset(&mut self) {
        self.observation.forget_fields();
        self.validator = new_validator(self.verifying);
        self.names.truncate(self.earlier_names);
        self.current = NONE;
    }

    fn enter(&mut self, _: ScopeId, element: Option<u32>) {
        let rows = &mut self.observation.rows;
        let (parent, element) = (self.current, element.unwrap_or(NONE));
        rows.push(RowData { parent, element, last: NONE, topic: NONE, partition: NONE, fields: 0, is_selected: true });
        self.current = rows.len() as u32 - 1;
    }

    fn leave(&mut self, _: ScopeId) {
        let rows = &mut self.observation.rows;
        let Some(row) = rows.get(self.current as usize).copied() else { return };
        // Most elements of responses have no errors.
        if row.last == NONE && row.parent != NONE && rows.len() as u32 - 1 == self.current {
            rows.pop();
        }
        self.current = row.parent;
    }

    // The same options as for summaries, so that both find the same faults. For findings, the validator verifies the batches.
    fn options(&self) -> Option<DecodeOptions<'p>> {
        let verifies_batches = self.verifying.is_some() && !self.needs.findings;
        Some(DecodeOptions { internal_only: true, verifies_batches, ..DecodeOptions::new(self.catalog) })
    }

    fn fault(&mut self, fault: &Fault) {
        // As with findings, a wrong CRC casts no doubt on the fields around its batch.
        if !self.needs.findings && matches!(fault.kind, FaultKind::Crc { .. }) {
            self.observation.has_corrupt_batch = true;
            return;
        }
        self.observation.is_suspect |= is_suspect(fault);
        if !matches!(fault.kind, FaultKind::Truncated { .. }) {
            self.observation.fault.get_or_insert_with(|| Box::new(fault.clone()));
        } else if self.needs.findings && fault.name == "Records" {
            self.validate_cut_records(fault.span.start);
        }
    }
}

/// For messages without a known layout.
impl<'p> Visitor<'p> for Collector<'_, '_, 'p> {
    fn fault(&mut self, fault: &Fault) {
        FieldConsumer::fault(self, fault);
    }
}
