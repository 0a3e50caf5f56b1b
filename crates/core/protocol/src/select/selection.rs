//! Selected fields of one message version, and the visitor that reads them.
#![expect(clippy::inline_always, reason = "the kind of scope or value is known where the decoder calls these")]

mod route;

use std::ptr;
use std::sync::OnceLock;

use arrayvec::ArrayVec;

use self::route::MessageRoute;
use super::FieldPath;
use crate::dissect::{
    DecodeOptions, DecodeOutcome, Fault, Interest, Member, MessageLayout, Part, Scope, Span, Value, Visitor, dissect,
    value_of,
};
use crate::protocol::{Field, Plan, Struct};

/// The selected fields of a message version. `T` is the purpose of each.
#[derive(Debug)]
pub struct Selection<'p, T> {
    plan: &'p Plan,
    scopes: Vec<SelectedStruct<'p, T>>,
    /// Compiled when the first message is read.
    route: OnceLock<MessageRoute<'p, T>>,
}

/// Identifies a struct in a [`Selection`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScopeId(u16);

impl ScopeId {
    /// The message itself.
    pub const TOP: Self = Self(0);

    /// Structs are numbered from 0, in the order of their selection.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

/// A struct that contains selected fields.
#[derive(Debug)]
struct SelectedStruct<'p, T> {
    structure: &'p Struct,
    id: ScopeId,
    parent: ScopeId,
    interest: Interest,
    /// In wire order.
    fields: Vec<SelectedField<'p, T>>,
}

#[derive(Debug)]
struct SelectedField<'p, T> {
    field: &'p Field,
    /// Receive the value or, for an array, the number of its elements.
    targets: Vec<T>,
    /// Receive the values of array elements.
    element_targets: Vec<T>,
    /// The struct that is the field's value or its array elements.
    inner: Option<ScopeId>,
}

impl<'p, T> Selection<'p, T> {
    /// Creates a selection without fields.
    pub fn new(plan: &'p Plan) -> Self {
        let top = SelectedStruct {
            structure: plan.top(),
            id: ScopeId::TOP,
            parent: ScopeId::TOP,
            interest: Interest::None,
            fields: Vec::new(),
        };
        Self { plan, scopes: vec![top], route: OnceLock::new() }
    }

    /// The fields of a struct, in wire order.
    pub fn members(&self, scope: ScopeId) -> impl Iterator<Item = &'p Field> + use<'p, T> {
        let structure = self.scopes.get(scope.index()).map_or(self.plan.top(), |scope| scope.structure);
        self.plan.untagged(structure).iter().chain(self.plan.tagged(structure))
    }

    /// Selects the field at the end of a path. Returns `None` if this version of the message doesn't have it.
    pub fn select(&mut self, scope: ScopeId, path: &FieldPath, target: T) -> Option<&'p Field> {
        let (scope, field) = self.resolve(scope, path)?;
        let selected = self.field(scope, field)?;
        if path.elements { &mut selected.element_targets } else { &mut selected.targets }.push(target);
        self.raise_interest(scope, Interest::All);
        Some(field)
    }

    /// Selects a field. With [`Interest::Errors`], it is only read if its struct contains an error code other than 0.
    pub fn select_field(&mut self, scope: ScopeId, field: &'p Field, target: T, interest: Interest) {
        if let Some(selected) = self.field(scope, field) {
            selected.targets.push(target);
            self.raise_interest(scope, interest);
        }
    }

    /// Whether a field is selected.
    pub fn is_selected(&self, scope: ScopeId, field: &'p Field) -> bool {
        let fields = self.scopes.get(scope.index()).into_iter().flat_map(|selected| &selected.fields);
        fields.filter(|selected| ptr::eq(selected.field, field)).any(|selected| !selected.targets.is_empty())
    }

    /// Selects the structs at the end of a path, for selecting fields in them.
    pub fn select_structs(&mut self, scope: ScopeId, path: &FieldPath) -> Option<ScopeId> {
        let (scope, field) = self.resolve(scope, path)?;
        let inner = self.inner(scope, field)?;
        self.raise_interest(inner, Interest::All);
        Some(inner)
    }

    /// The scope of the structs that a field contains.
    fn inner(&mut self, scope: ScopeId, field: &'p Field) -> Option<ScopeId> {
        let structure = self.plan.struct_in(field.ty)?;
        let next = ScopeId(u16::try_from(self.scopes.len()).ok()?);
        let inner = *self.field(scope, field)?.inner.get_or_insert(next);
        if inner == next {
            let (interest, fields) = (Interest::None, Vec::new());
            self.scopes.push(SelectedStruct { structure, id: inner, parent: scope, interest, fields });
        }
        Some(inner)
    }

    /// The message, and all structs in it that contain error codes, for selecting fields with [`Interest::Errors`].
    pub fn error_scopes(&mut self) -> Vec<ScopeId> {
        let (mut scopes, mut next) = (vec![ScopeId::TOP], 0);
        while let Some(&scope) = scopes.get(next) {
            let plan = self.plan;
            let fields =
                self.members(scope).filter(|field| plan.struct_in(field.ty).is_some_and(|inner| inner.has_errors));
            scopes.extend(fields.filter_map(|field| self.inner(scope, field)));
            next += 1;
        }
        scopes
    }

    /// Selects all error codes such that structs without errors are skipped. Returns whether there are any.
    pub fn select_errors(&mut self, target: T) -> bool
    where
        T: Copy,
    {
        for scope in self.error_scopes() {
            for field in self.members(scope).filter(|field| field.is_error_code) {
                self.select_field(scope, field, target, Interest::Errors);
            }
        }
        self.plan.top().has_errors
    }

    fn resolve(&mut self, mut scope: ScopeId, path: &FieldPath) -> Option<(ScopeId, &'p Field)> {
        let (last, outer) = path.keys.split_last()?;
        let find = |selection: &Self, scope, key: &str| selection.members(scope).find(|field| field.key() == key);
        for key in outer {
            scope = self.inner(scope, find(self, scope, key)?)?;
        }
        Some((scope, find(self, scope, last)?))
    }

    fn field(&mut self, scope: ScopeId, field: &'p Field) -> Option<&mut SelectedField<'p, T>> {
        self.route.take();
        let fields = &mut self.scopes.get_mut(scope.index())?.fields;
        // The fields of a struct are stored in wire order.
        let address = |field: &Field| ptr::from_ref(field).addr();
        let position = fields.partition_point(|selected| address(selected.field) < address(field));
        if fields.get(position).is_none_or(|selected| !ptr::eq(selected.field, field)) {
            let selected = SelectedField { field, targets: Vec::new(), element_targets: Vec::new(), inner: None };
            fields.insert(position, selected);
        }
        fields.get_mut(position)
    }

    /// Raises the interest in a struct and in those around it.
    fn raise_interest(&mut self, mut scope: ScopeId, interest: Interest) {
        while let Some(selected) = self.scopes.get_mut(scope.index()).filter(|selected| selected.interest < interest) {
            selected.interest = interest;
            scope = selected.parent;
        }
    }

    /// The targets of all selected fields.
    pub fn targets(&self) -> impl Iterator<Item = &T> {
        let fields = self.scopes.iter().flat_map(|scope| &scope.fields);
        fields.flat_map(|field| field.targets.iter().chain(&field.element_targets))
    }

    fn scope(&self, scope: ScopeId) -> Option<&SelectedStruct<'p, T>> {
        self.scopes.get(scope.index())
    }
}

impl<'p, T: Clone> Selection<'p, T> {
    /// Passes the selected fields of a frame to a consumer. Arrays with more elements than fit in `size` bytes are left out.
    #[inline]
    pub fn read(
        &self,
        (layout, frame): (&MessageLayout<'p>, &[u8]),
        size: u64,
        consumer: &mut impl FieldConsumer<'p, T>,
    ) -> DecodeOutcome {
        if self.route.get_or_init(|| MessageRoute::new(self)).follow(layout, frame, consumer) {
            return DecodeOutcome::default();
        }
        dissect::<dyn Visitor>(layout, frame, &mut Selector { size, ..Selector::new(self, frame, consumer) })
    }
}

/// A selected value.
#[derive(Debug, Clone, Copy)]
pub enum FieldValue<'v> {
    /// The value of a field or array element.
    Value(Value<'v>),
    /// An array, by its number of elements; `None` if it is null.
    Array(Option<u32>),
}

/// Receives selected fields.
pub trait FieldConsumer<'p, T> {
    /// A selected value, once for each of its targets.
    fn field(&mut self, target: &T, member: Member<'p>, value: FieldValue<'_>, span: Span);

    /// Forgets what it got of this message, which is about to be read again from its start. Open structs get no `leave`.
    ///
    /// All earlier calls are then repeated, unless the decoder withholds the body. So an effect that may happen twice needs
    /// no undoing: the lookup of a topic id, for example. But it must keep no text, which may be part of a secret.
    fn reset(&mut self);

    /// A payload whose contents are decoded with `plan`. It starts at `offset` with its length. By default, it is
    /// passed on like any other value.
    fn payload(&mut self, target: &T, member: Member<'p>, value: Value<'_>, (plan, offset): (&'p Plan, u32)) {
        let _ = (plan, offset);
        self.field(target, member, FieldValue::Value(value), Span { buffer: 0, start: 0, len: 0 });
    }

    /// A struct with selected fields starts. `element` is its index if it is an array element.
    fn enter(&mut self, scope: ScopeId, element: Option<u32>) {
        let _ = (scope, element);
    }

    /// A struct with selected fields ends.
    fn leave(&mut self, scope: ScopeId) {
        let _ = scope;
    }

    /// How much is needed of a struct, given how much was selected.
    #[inline]
    fn interest(&self, scope: ScopeId, selected: Interest) -> Interest {
        let _ = scope;
        selected
    }

    /// See [`Visitor::checks_only`].
    fn checks_only(&self) -> bool {
        false
    }

    /// See [`Visitor::part`]. It may be left out for messages without faults and unknown bytes.
    fn part(&mut self, part: Part<'_>, span: Span) {
        let _ = (part, span);
    }

    /// See [`Visitor::fault`].
    fn fault(&mut self, fault: &Fault) {
        let _ = fault;
    }

    /// How to decode records and payloads; by default, they stay bytes.
    fn options(&self) -> Option<DecodeOptions<'p>> {
        None
    }
}

/// Maximum depth of nested structs and arrays; the decoder has the same.
const MAX_DEPTH: usize = 64;

/// Passes the selected fields of a message to a [`FieldConsumer`].
pub struct Selector<'s, 'p, T, C> {
    selection: &'s Selection<'p, T>,
    frame: &'s [u8],
    /// Size of the message. Arrays with more elements than fit in it are not passed on.
    pub size: u64,
    /// Receives the fields.
    consumer: &'s mut C,
    open: ArrayVec<Open<'s, 'p, T>, MAX_DEPTH>,
    /// Number of innermost open scopes without selected fields.
    skipping: u32,
    /// Plan and offset of the last payload.
    payload: Option<(&'p Plan, u32)>,
}

/// A scope with selected fields.
#[derive(Debug)]
enum Open<'s, 'p, T> {
    Message,
    /// A struct, and the position of its next selected field.
    Struct(&'s SelectedStruct<'p, T>, usize),
    /// An array, by its field.
    Array(&'s SelectedField<'p, T>),
}

impl<'s, 'p, T, C: FieldConsumer<'p, T>> Selector<'s, 'p, T, C> {
    /// Creates a visitor for one frame.
    pub fn new(selection: &'s Selection<'p, T>, frame: &'s [u8], consumer: &'s mut C) -> Self {
        Self { selection, frame, size: u64::MAX, consumer, open: ArrayVec::new(), skipping: 0, payload: None }
    }

    /// A field of the current struct, if it is selected.
    #[inline(always)]
    fn selected(&mut self, field: &'p Field) -> Option<&'s SelectedField<'p, T>> {
        let Some(Open::Struct(structure, next)) = self.open.last_mut() else { return None };
        let is_field = |selected: &&SelectedField<'p, T>| ptr::eq(selected.field, field);
        let mut selected = structure.fields.get(*next).filter(is_field);
        // Only tagged fields can come in any order.
        if selected.is_none() && field.tag.is_some() {
            *next = structure.fields.iter().position(|selected| is_field(&selected))?;
            selected = structure.fields.get(*next);
        }
        *next += usize::from(selected.is_some());
        selected
    }

    #[inline(always)]
    fn targets(&mut self, member: Member<'p>) -> &'s [T] {
        match (member, self.open.last()) {
            (Member::Field(field), _) => self.selected(field).map_or(&[], |selected| &selected.targets),
            (Member::Element(..), Some(Open::Array(selected))) => &selected.element_targets,
            (Member::Element(..), _) => &[],
        }
    }

    #[inline(always)]
    fn emit(&mut self, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        for target in self.targets(member) {
            self.consumer.field(target, member, value, span);
        }
    }

    /// The scope that a struct or array opens, if there are selected fields in it.
    #[inline(always)]
    fn open(&mut self, scope: Scope<'p>, offset: u32) -> Option<Open<'s, 'p, T>> {
        match scope {
            Scope::Message => Some(Open::Message),
            Scope::Body(_) => {
                self.consumer.enter(ScopeId::TOP, None);
                Some(Open::Struct(self.selection.scope(ScopeId::TOP)?, 0))
            }
            Scope::Struct(member, _) => {
                let selected = match (member, self.open.last()) {
                    (Member::Field(field), _) => self.selected(field)?,
                    (Member::Element(..), Some(Open::Array(selected))) => selected,
                    (Member::Element(..), _) => return None,
                };
                let inner = selected.inner?;
                let element = if let Member::Element(_, index) = member { Some(index) } else { None };
                self.consumer.enter(inner, element);
                Some(Open::Struct(self.selection.scope(inner)?, 0))
            }
            Scope::Array(member, element, count) => {
                let selected = self.selected(member.field()?)?;
                let left = self.size.saturating_sub(offset.into());
                if u64::from(count.unwrap_or(0)) * u64::from(element.min_size) > left {
                    return None;
                }
                for target in &selected.targets {
                    let span = Span { buffer: 0, start: offset, len: 0 };
                    self.consumer.field(target, member, FieldValue::Array(count), span);
                }
                let is_needed = selected.inner.is_some() || !selected.element_targets.is_empty();
                is_needed.then_some(Open::Array(selected))
            }
            Scope::Records(member, _) => {
                // Passed on as if they were not decoded.
                let records = self.frame.get(offset as usize..).and_then(|bytes| value_of(member.ty(), bytes));
                let span = Span { buffer: 0, start: offset, len: 0 };
                self.emit(member, FieldValue::Value(records.unwrap_or(Value::Records(None))), span);
                None
            }
            Scope::Payload(_, plan) => {
                self.payload = Some((plan, offset));
                None
            }
            Scope::Frame | Scope::Header(..) | Scope::Batch(..) | Scope::LegacyRecord | Scope::Inflated(_) => None,
        }
    }
}

impl<'p, T, C: FieldConsumer<'p, T>> Visitor<'p> for Selector<'_, 'p, T, C> {
    #[inline(always)]
    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        let open = if self.skipping == 0 { self.open(scope, offset) } else { None };
        if open.is_none_or(|open| self.open.try_push(open).is_err()) {
            self.skipping += 1;
        }
    }

    #[inline]
    fn leave(&mut self, _: Scope<'p>, _: u32) {
        if self.skipping > 0 {
            self.skipping -= 1;
        } else if let Some(Open::Struct(structure, _)) = self.open.pop() {
            self.consumer.leave(structure.id);
        }
    }

    #[inline]
    fn interest(&self) -> Interest {
        match self.open.last() {
            _ if self.skipping > 0 => Interest::None,
            Some(Open::Struct(structure, _)) => self.consumer.interest(structure.id, structure.interest),
            Some(Open::Array(SelectedField { element_targets, inner: Some(inner), .. }))
                if element_targets.is_empty() =>
            {
                let inner = self.selection.scope(*inner);
                inner.map_or(Interest::None, |inner| self.consumer.interest(inner.id, inner.interest))
            }
            Some(Open::Array(_) | Open::Message) | None => Interest::All,
        }
    }

    #[inline]
    fn checks_only(&self) -> bool {
        self.consumer.checks_only()
    }

    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.consumer.options()
    }

    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        if self.skipping == 1
            && let Some(payload) = self.payload
        {
            for target in self.targets(member) {
                self.consumer.payload(target, member, plain, payload);
            }
        }
    }

    #[inline(always)]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if self.skipping == 0 {
            self.emit(member, FieldValue::Value(value), span);
        }
    }

    #[inline]
    fn part(&mut self, part: Part<'_>, span: Span) {
        self.consumer.part(part, span);
    }

    fn fault(&mut self, fault: &Fault) {
        self.consumer.fault(fault);
    }
}
