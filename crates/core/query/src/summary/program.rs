//! A summary rule compiled for one version of a message.

use kafkascope_protocol::dissect::Interest;
use kafkascope_protocol::protocol::{Field, Meaning, Plan, TopicField, Type};
use kafkascope_protocol::select::{FieldPath, ScopeId, Selection};

use super::acknowledgements::{self, Piece};
use super::errors::Role;
use super::rule::{Condition, Format, Part, Rule};
use super::sense::Sense;
use super::slot::SlotPlan;

/// What to read from a message, and what to write about it.
#[derive(Debug)]
pub(super) struct Program<'p> {
    pub(super) selection: Selection<'p, Action>,
    /// The message's own frame is the first; the others belong to blocks.
    pub(super) frames: Vec<FramePlan>,
    /// Properties of the selected structs, by [`ScopeId`].
    pub(super) scopes: Vec<ScopePlan>,
    pub(super) has_watermarks: bool,
    /// The slot for the records of a partition.
    pub(super) records: Option<Target>,
}

/// The text about a message, or about one element of a block.
#[derive(Debug, Default)]
pub(super) struct FramePlan {
    pub(super) slots: Vec<SlotPlan>,
    /// Pieces, each with its alternatives.
    pub(super) pieces: Vec<Vec<Vec<Op>>>,
}

/// A part of a text.
#[derive(Debug)]
// A separate tag is faster to match on.
#[repr(u8)]
pub(super) enum Op {
    Literal(Box<str>),
    Optional(Vec<Op>),
    /// The first of these slots of the frame that has a text.
    Slot(Vec<u16>),
}

/// What a field is read for.
#[derive(Debug, Clone, Copy)]
pub(super) enum Action {
    Fill(Target),
    /// Identifies or describes an error.
    Error(Role),
    Throttle,
    /// A part of what a share consumer acknowledges, which only summaries have.
    Acknowledgement(Piece),
    /// Offsets of a partition, which only outlines have.
    HighWatermark,
    LastStable,
}

/// A slot of an open frame.
#[derive(Debug, Clone, Copy)]
pub(super) struct Target {
    /// Number of enclosing frames.
    pub(super) level: u16,
    pub(super) slot: u16,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ScopePlan {
    /// The frame that each struct of a block opens, and the slot that receives its text.
    pub(super) block: Option<(u16, Target)>,
    /// Whether the struct contains error codes.
    pub(super) has_errors: bool,
}

impl<'p> Program<'p> {
    /// Compiles a rule. Alternatives with fields that this version doesn't have are dropped.
    pub(super) fn new(plan: &'p Plan, rule: &Rule) -> Self {
        let selection = Selection::new(plan);
        let mut program =
            Self { selection, frames: Vec::new(), scopes: Vec::new(), has_watermarks: false, records: None };
        program.frame(rule, ScopeId::TOP, 0);
        if plan.top().has_errors {
            program.select_errors();
        }
        let throttle = program.selection.members(ScopeId::TOP).find(|field| field.key() == "throttleTimeMs");
        if let Some(field) = throttle {
            program.selection.select_field(ScopeId::TOP, field, Action::Throttle, Interest::All);
        }
        program
    }

    /// Also reads how far the logs of partitions reach, if the message has their records.
    pub(super) fn select_watermarks(&mut self) {
        for scope in self.selection.error_scopes() {
            let find = |key: &str| self.selection.members(scope).find(|field| field.key() == key);
            let (Some(high), Some(_)) = (find("highWatermark"), find("records")) else { continue };
            if let Some(stable) = find("lastStableOffset") {
                self.selection.select_field(scope, stable, Action::LastStable, Interest::All);
            }
            self.selection.select_field(scope, high, Action::HighWatermark, Interest::All);
            self.has_watermarks = true;
        }
    }

    /// Also reads the acknowledgements in the request of a share consumer.
    pub(super) fn select_acknowledgements(&mut self) {
        for (path, piece) in acknowledgements::PATHS {
            let Some((path, _)) = FieldPath::parse(path) else { return };
            self.selection.select(ScopeId::TOP, &path, Action::Acknowledgement(piece));
        }
    }

    pub(super) fn scope(&self, scope: ScopeId) -> ScopePlan {
        self.scopes.get(scope.index()).copied().unwrap_or_default()
    }

    /// Whether the message has error codes, so that silence means success.
    pub(super) fn has_errors(&self) -> bool {
        self.scope(ScopeId::TOP).has_errors
    }

    fn scope_mut(&mut self, scope: ScopeId) -> Option<&mut ScopePlan> {
        if self.scopes.len() <= scope.index() {
            self.scopes.resize_with(scope.index() + 1, ScopePlan::default);
        }
        self.scopes.get_mut(scope.index())
    }

    /// Adds the frame for a rule about a struct.
    fn frame(&mut self, rule: &Rule, scope: ScopeId, level: u16) -> u16 {
        let frame = self.frames.len() as u16;
        self.frames.push(FramePlan::default());
        for piece in &rule.pieces {
            let alternatives = piece.iter().filter_map(|parts| self.parts(parts, scope, frame, level));
            let alternatives: Vec<Vec<Op>> = alternatives.collect();
            if let Some(plan) = self.frames.get_mut(usize::from(frame)).filter(|_| !alternatives.is_empty()) {
                plan.pieces.push(alternatives);
            }
        }
        frame
    }

    /// Returns `None` if a field does not exist in this version.
    fn parts(&mut self, parts: &[Part], scope: ScopeId, frame: u16, level: u16) -> Option<Vec<Op>> {
        let mut ops = Vec::with_capacity(parts.len());
        for part in parts {
            match part {
                Part::Literal(text) => ops.push(Op::Literal(text.clone())),
                Part::Optional(inner) => ops.extend(self.parts(inner, scope, frame, level).map(Op::Optional)),
                Part::Value { paths, format, condition } => {
                    let mut slots = Vec::new();
                    for path in paths {
                        let target = self.next_slot(frame, level);
                        let Some(field) = self.selection.select(scope, path, Action::Fill(target)) else { continue };
                        if field.key() == "records" {
                            self.records = Some(target);
                        }
                        let plan = SlotPlan {
                            format: format.clone(),
                            condition: *condition,
                            enumeration: field.enumeration,
                            many: path.many,
                            topic: field.topic == Some(TopicField::Id),
                            sense: Sense::of(field, format),
                        };
                        slots.push(self.add_slot(frame, plan));
                    }
                    if slots.is_empty() {
                        return None;
                    }
                    ops.push(Op::Slot(slots));
                }
                Part::Each(path, rule) => {
                    let inner = self.selection.select_structs(scope, path)?;
                    let target = self.next_slot(frame, level);
                    let (format, condition) = (Format::Plain, Condition::Any);
                    let plan = SlotPlan {
                        format,
                        condition,
                        enumeration: None,
                        many: true,
                        topic: false,
                        sense: Sense::Plain,
                    };
                    ops.push(Op::Slot(vec![self.add_slot(frame, plan)]));
                    let block = self.frame(rule, inner, level + 1);
                    if let Some(scope) = self.scope_mut(inner) {
                        scope.block = Some((block, target));
                    }
                }
            }
        }
        Some(ops)
    }

    fn next_slot(&self, frame: u16, level: u16) -> Target {
        let slots = self.frames.get(usize::from(frame)).map_or(0, |frame| frame.slots.len());
        Target { level, slot: slots as u16 }
    }

    fn add_slot(&mut self, frame: u16, plan: SlotPlan) -> u16 {
        let Some(frame) = self.frames.get_mut(usize::from(frame)) else { return 0 };
        frame.slots.push(plan);
        (frame.slots.len() - 1) as u16
    }

    /// Selects error codes, and the fields that say where an error is.
    fn select_errors(&mut self) {
        for scope in self.selection.error_scopes() {
            let members: Vec<&'p Field> = self.selection.members(scope).collect();
            for (field, role) in error_fields(&members, scope == ScopeId::TOP) {
                self.selection.select_field(scope, field, Action::Error(role), Interest::Errors);
            }
            if let Some(scope) = self.scope_mut(scope) {
                scope.has_errors = true;
            }
        }
    }
}

/// The fields that say what an error is and where: the codes, the first message, what names the struct (its first
/// string or uuid, not its type), its topic id in case that name is null, and what numbers it.
fn error_fields<'p>(members: &[&'p Field], is_top: bool) -> Vec<(&'p Field, Role)> {
    let is_text = |field: &Field| matches!(field.ty, Type::String | Type::CompactString | Type::Uuid);
    let is_message = |field: &Field| field.meaning == Some(Meaning::ErrorMessage);
    let is_number = |field: &Field| field.ty == Type::Int32 && field.meaning == Some(Meaning::Partition);
    let first = |matches: &dyn Fn(&Field) -> bool| members.iter().copied().find(|field| matches(field));
    let is_topic_id = |field: &Field| field.topic == Some(TopicField::Id);
    // A partition is named by its topic. Its other strings, such as the metadata of an offset, are data.
    let is_partition = first(&is_number).is_some();
    let is_topic = |field: &Field| field.topic.is_some() || field.meaning == Some(Meaning::Topic);
    let may_name = |field: &Field| is_text(field) && !is_message(field) && (!is_partition || is_topic(field));
    let name = first(&|field| !is_top && may_name(field)).filter(|field| !is_topic_id(field));
    let topic_id = first(&|field| !is_top && is_topic_id(field));
    let codes = members.iter().copied().filter(|field| field.is_error_code).map(|field| (field, Role::Code));
    codes
        .chain(name.map(|field| (field, Role::Name)))
        .chain(topic_id.map(|field| (field, Role::TopicId)))
        .chain(first(&is_message).map(|field| (field, Role::Message)))
        .chain(first(&is_number).map(|field| (field, Role::Number)))
        .collect()
}
