//! Reads a message as an encoder with certain habits would have written it.
//!
//! The decoder can't do that without getting slower for all messages. It has the last word, though: a repair only counts
//! if the decoder finds that its result fits.

use std::ops::Range;
use std::ptr;

use super::deviation::{Content, Deviation, Form, Habit, Notation, Place, Shape};
use crate::dissect::{Member, cost, format_path};
use crate::encode::uvarint;
use crate::protocol::{Field, Plan, Struct, Type};
use crate::wire::{self, Bytes};

/// More bytes after the end of a message are no small mistake, unless they are zeros.
const MAX_SURPLUS: usize = 16;
/// The cost of a tagged field in bits, besides that of its value.
const TAGGED_FIELD_COST: u32 = 6;
/// The byte before a nullable struct that isn't null.
const PRESENT: u8 = 1;
/// Examining this many bytes counts as one step.
const BYTES_PER_STEP: usize = 16;

/// Bytes, and the layout that they should have.
#[derive(Debug, Clone, Copy)]
pub(super) struct Target<'b, 'p> {
    pub(super) bytes: &'b [u8],
    /// Offset of the header, or else of the body.
    pub(super) start: usize,
    pub(super) header: Option<&'p Plan>,
    pub(super) body: &'p Plan,
    pub(super) is_request: bool,
}

/// A place that was reached.
#[derive(Debug, Clone, Copy)]
pub(super) struct Step<'p> {
    pub(super) site: usize,
    pub(super) place: Place,
    pub(super) offset: usize,
    pub(super) name: &'p str,
    pub(super) in_array: bool,
    /// The cost of the values before it.
    pub(super) cost: u32,
}

/// Bytes that differ from those of a correct encoder.
#[derive(Debug, Clone)]
pub(super) struct Edit {
    pub(super) range: Range<usize>,
    pub(super) expected: Vec<u8>,
    /// Position of the habit that caused it. Beyond all, if it only follows from another edit.
    pub(super) habit: usize,
    pub(super) place: Place,
    /// JSON path of the place. Only the first edit of a habit has one.
    pub(super) path: String,
    /// For a length: how much follows.
    pub(super) length: Option<usize>,
}

/// What is kept of a walk, if anything is.
#[derive(Debug, Default)]
pub(super) struct Trace<'p> {
    pub(super) steps: Vec<Step<'p>>,
    pub(super) edits: Vec<Edit>,
    path: Vec<Member<'p>>,
}

/// How far a walk got.
#[derive(Debug, Clone, Copy)]
pub(super) struct Outcome {
    pub(super) fits: bool,
    /// All values were read, but bytes may be left.
    pub(super) is_read: bool,
    pub(super) end: usize,
    pub(super) cost: u32,
    /// Whether each habit made a difference.
    pub(super) is_used: bool,
}

/// Stops at a value that no implementation sends, if the cost exceeds `limit`, or if there is no `fuel` for a step.
pub(super) fn walk<'p>(
    target: &Target<'_, 'p>,
    habits: &[Habit],
    (limit, fuel): (u32, &mut u64),
    trace: Option<&mut Trace<'p>>,
) -> Outcome {
    let Target { bytes, start: at, body: plan, is_request, .. } = *target;
    let state = State::default();
    let mut walker = Walker { bytes, at, plan, is_request, habits, limit, fuel, trace, state };
    let header = target.header.map_or(Some(()), |header| walker.section(header, true));
    let is_read = header.and_then(|()| walker.section(target.body, false)).is_some();
    let State { cost, used, .. } = walker.state;
    let is_used = used.count_ones() as usize == habits.len();
    Outcome { fits: is_read && walker.at == bytes.len() && cost <= limit, is_read, end: walker.at, cost, is_used }
}

#[derive(Debug, Default)]
struct State {
    cost: u32,
    steps: u32,
    /// Structs and arrays around the place, and the arrays among them.
    depth: u8,
    arrays: u8,
    /// A bit for each habit that has made a difference.
    used: u8,
    in_header: bool,
    /// Another element follows the one that is being read.
    has_next_element: bool,
    /// The habit for which all remaining fields are missing.
    ended: Option<usize>,
}

struct Walker<'w, 'p> {
    bytes: &'w [u8],
    at: usize,
    plan: &'p Plan,
    is_request: bool,
    habits: &'w [Habit],
    limit: u32,
    fuel: &'w mut u64,
    trace: Option<&'w mut Trace<'p>>,
    state: State,
}

/// A place, and the habit that applies there.
#[derive(Clone, Copy)]
struct Here {
    place: Place,
    habit: usize,
    deviation: Option<Deviation>,
}

impl<'w, 'p> Walker<'w, 'p> {
    fn section(&mut self, plan: &'p Plan, in_header: bool) -> Option<()> {
        self.plan = plan;
        self.state.in_header = in_header;
        self.members(plan.top())
    }

    fn members(&mut self, of: &'p Struct) -> Option<()> {
        let site = ptr::from_ref(of).addr();
        let has_next_element = std::mem::take(&mut self.state.has_next_element);
        let start = self.step(site, Shape::Start, None)?;
        if of.too_deep || of.unordered {
            return None;
        }
        self.surplus(start)?;
        for field in self.plan.untagged(of) {
            self.value(Member::Field(field))?;
        }
        self.state.has_next_element = has_next_element;
        let end = self.step(site + 1, Shape::End { has_tags: of.flexible }, None)?;
        self.state.has_next_element = false;
        if of.flexible {
            self.tags(of, end)?;
        }
        self.surplus(end)
    }

    fn step(&mut self, site: usize, shape: Shape, member: Option<Member<'p>>) -> Option<Here> {
        if self.state.cost > self.limit {
            return None;
        }
        *self.fuel = self.fuel.checked_sub(1)?;
        let State { cost, steps, depth, arrays, in_header, ended, .. } = self.state;
        let field = member.and_then(Member::field);
        let is_nullable = field.is_some_and(|field| field.nullable);
        let is_element = matches!(member, Some(Member::Element(..)));
        let is_between_elements = self.state.has_next_element && matches!(shape, Shape::End { .. });
        let place = Place { shape, is_nullable, is_element, is_between_elements, is_top: depth == 0, in_header };
        self.state.steps += 1;
        if let Some(trace) = &mut self.trace {
            let name = field.map_or("", |field| &field.name);
            trace.steps.push(Step { site, place, offset: self.at, name, in_array: arrays > 0, cost });
        }
        let habit = ended.or_else(|| self.habits.iter().position(|habit| habit.applies(steps, site, place)));
        Some(Here {
            place,
            habit: habit.unwrap_or(0),
            deviation: habit.and_then(|it| Some(self.habits.get(it)?.deviation)),
        })
    }

    fn value(&mut self, member: Member<'p>) -> Option<()> {
        let site = match member {
            Member::Field(field) => ptr::from_ref(field).addr(),
            Member::Element(element, _) => ptr::from_ref(element).addr(),
        };
        let here = self.step(site, Shape::of(member.ty())?, Some(member))?;
        self.push_path(member);
        let (plan, ty, start) = (self.plan, member.ty(), self.at);
        match (here.deviation, here.place.shape) {
            (Some(Deviation::Rest), _) if start < self.bytes.len() => return None,
            (Some(deviation @ (Deviation::Missing | Deviation::Rest)), _) => {
                self.state.ended = (deviation == Deviation::Rest).then_some(here.habit);
                self.edit(here, start, None, |out| write_empty(out, plan, ty, here.place.is_nullable));
            }
            (_, Shape::Number(width)) => self.number(member, width, here)?,
            (_, Shape::Opaque(width)) => {
                let bytes = self.take(width.into())?;
                self.add(cost::opaque(bytes));
            }
            (_, Shape::Sized { content, is_compact }) => self.sized(member, (content, is_compact), here)?,
            _ => self.structure(member, here)?,
        }
        self.surplus(here)?;
        self.pop_path();
        Some(())
    }

    fn number(&mut self, member: Member<'p>, size: u8, here: Here) -> Option<()> {
        let start = self.at;
        let notation =
            if let Some(Deviation::Number(notation)) = here.deviation { notation } else { Notation::Int(size) };
        let mut value = self.read(notation)?;
        let unused = 64 - 8 * u32::from(size);
        if matches!(member.ty(), Type::Uint16 | Type::Uint32) && notation == Notation::Int(size) {
            value &= i64::MAX >> (unused - 1);
        } else if value << unused >> unused != value && member.ty() != Type::Uint16 {
            return None;
        }
        if !self.state.in_header {
            self.add(cost::number(member.field(), member.ty(), value)?);
        }
        if notation != Notation::Int(size) {
            self.edit(here, start, None, |out| write_int(out, value, size));
        }
        Some(())
    }

    fn structure(&mut self, member: Member<'p>, here: Here) -> Option<()> {
        let Type::Struct(id) = member.ty() else { return None };
        if here.deviation == Some(Deviation::NoPresence) {
            self.edit(here, self.at, None, |out| out.push(PRESENT));
        } else if here.deviation == Some(Deviation::SurplusPresence) {
            let start = self.at;
            self.take(1).filter(|marker| *marker == [PRESENT])?;
            self.edit(here, start, None, |_| {});
        } else if here.place.is_nullable {
            let presence = self.read(Notation::Int(1))?;
            self.add(if presence.abs() == 1 { 1 } else { 8 });
            if presence < 0 {
                return Some(());
            }
        }
        self.state.depth += 1;
        self.members(self.plan.structure(id))?;
        self.state.depth -= 1;
        Some(())
    }

    fn sized(&mut self, member: Member<'p>, (content, is_compact): (Content, bool), here: Here) -> Option<()> {
        let (start, own) = (self.at, content.form(is_compact));
        let length = match self.length(content, is_compact, here)? {
            Length::Of(length) => Some(length),
            Length::Null if here.place.is_nullable => None,
            Length::Null => return None,
        };
        if here.deviation.is_some() {
            self.edit(here, start, length, |out| write_length(out, own, length));
        }
        self.add(cost::length(length));
        let length = length.unwrap_or(0);
        if let Type::Array(id) | Type::CompactArray(id) = member.ty() {
            self.state.depth += 1;
            self.state.arrays += 1;
            let element = self.plan.element(id);
            for index in 0..length {
                self.state.has_next_element = index + 1 < length;
                self.value(Member::Element(element, index as u32))?;
            }
            self.state.depth -= 1;
            self.state.arrays -= 1;
            return Some(());
        }
        let bytes = self.take(length)?;
        self.spend(length.min(cost::SAMPLE) / BYTES_PER_STEP);
        let cost = match content {
            Content::Text => cost::text(bytes)?,
            Content::Records if member.field().is_none_or(|field| &*field.name != "UnalignedRecords") => {
                let complete = self.batches(bytes);
                cost::records(length, complete, self.is_request)?
            }
            _ => cost::bytes(bytes),
        };
        self.add(cost);
        Some(())
    }

    /// Reads a length, and returns how much really follows.
    fn length(&mut self, content: Content, is_compact: bool, here: Here) -> Option<Length> {
        let form = match here.deviation {
            Some(Deviation::Swapped) => content.form(!is_compact),
            Some(Deviation::Written(form)) => form,
            Some(Deviation::FixedNull(size)) if self.rest().get(..size.into()).is_some_and(is_all_ones) => {
                return self.take(size.into()).map(|_| Length::Null);
            }
            Some(Deviation::NoLength) if content == Content::Elements => return Some(Length::Of(1)),
            Some(Deviation::NoLength) => return Some(Length::Of(self.batches(self.rest()))),
            _ => content.form(is_compact),
        };
        let stored = match self.read(form.notation)? {
            // One byte for a varint only goes wrong from 128 on.
            byte if form.notation == Notation::Int(1) => byte & 0xff,
            stored => stored,
        };
        let is_null = stored == -1 && form.notation != Notation::Uvarint || stored == 0 && form.bias > 0;
        let length = if is_null { None } else { Some(usize::try_from(stored - i64::from(form.bias)).ok()?) };
        if matches!(here.deviation, Some(Deviation::Count(_) | Deviation::Batches)) {
            self.add(cost::length(length));
        }
        Some(match (here.deviation, length) {
            (Some(Deviation::Count(count)), _) => Length::Of(count.into()),
            (Some(Deviation::Null), None) if !here.place.is_nullable => Length::Of(0),
            (_, None) => Length::Null,
            (Some(Deviation::Batches), _) => Length::Of(self.batches(self.rest())),
            (Some(Deviation::Characters), Some(count)) => {
                self.spend(count.min(self.rest().len()) / BYTES_PER_STEP);
                let starts = self.rest().iter().enumerate().filter(|(_, byte)| !is_utf8_continuation(**byte));
                Length::Of(starts.map(|(at, _)| at).chain([self.rest().len()]).nth(count)?)
            }
            (_, Some(length)) if length > self.rest().len() => return None,
            (_, Some(length)) => Length::Of(length),
        })
    }

    fn batches(&mut self, records: &[u8]) -> usize {
        let (size, count) = cost::batches(records);
        self.spend(count);
        size
    }

    fn tags(&mut self, of: &'p Struct, here: Here) -> Option<()> {
        let start = self.at;
        let count = match here.deviation {
            Some(Deviation::NoTags | Deviation::Rest) => 0,
            Some(Deviation::Written(form)) => self.read(form.notation)? - i64::from(form.bias),
            _ => self.read(Form::COUNT.notation)?,
        };
        let count = u32::try_from(count).ok()?;
        if here.deviation.is_some() {
            self.edit(here, start, None, |out| uvarint(out, count));
        }
        let mut last = -1;
        for _ in 0..count {
            *self.fuel = self.fuel.checked_sub(1)?;
            last = self.read(Notation::Uvarint).filter(|tag| *tag > last)?;
            // An unknown tag would take any bytes, and so hide a mistake instead of explaining it.
            let field = self.plan.tagged_field(of, last.cast_unsigned() as u32)?;
            if here.deviation == Some(Deviation::NoTagSizes) {
                self.tagged_without_size(field, here)?;
                continue;
            }
            let (start, bias) = (self.at, i64::from(here.deviation == Some(Deviation::TagSizes)));
            let size = u32::try_from(self.read(Notation::Uvarint)? - bias).ok()?;
            if bias > 0 {
                self.edit(here, start, Some(size as usize), |out| uvarint(out, size));
            }
            // The presence of a nullable struct has another form here.
            let is_plain = !field.nullable || !matches!(field.ty, Type::Struct(_));
            if bias == 0 && is_plain {
                self.tagged(field, start, size as usize, here)?;
            } else {
                let bytes = self.take(size as usize)?;
                self.add(cost::bytes(bytes).saturating_add(TAGGED_FIELD_COST));
            }
        }
        Some(())
    }

    fn tagged_without_size(&mut self, field: &'p Field, here: Here) -> Option<()> {
        let start = self.at;
        let edits = self.trace.as_ref().map(|trace| trace.edits.len());
        self.state.depth += 1;
        self.add(TAGGED_FIELD_COST);
        self.value(Member::Field(field))?;
        self.state.depth -= 1;
        // A further change within the value would need another size.
        if self.trace.as_ref().map(|trace| trace.edits.len()) != edits {
            return None;
        }
        // The size belongs before the value, but is only known after it.
        let end = std::mem::replace(&mut self.at, start);
        self.push_path(Member::Field(field));
        self.edit(here, start, None, |out| uvarint(out, (end - start) as u32));
        self.pop_path();
        self.at = end;
        Some(())
    }

    /// Reads the value of a tagged field, whose size starts at `start`. A change within it changes that size.
    fn tagged(&mut self, field: &'p Field, start: usize, size: usize, here: Here) -> Option<()> {
        let (all, range) = (self.bytes, start..self.at);
        let before = self.trace.as_ref().map_or(0, |trace| trace.edits.len());
        self.bytes = all.get(..self.at + size)?;
        self.state.depth += 1;
        self.add(TAGGED_FIELD_COST);
        let is_read = self.value(Member::Field(field)).is_some() && self.rest().is_empty();
        self.bytes = all;
        self.state.depth -= 1;
        if !is_read {
            return None;
        }
        if let Some(trace) = &mut self.trace
            && trace.edits.len() > before
        {
            let inner = trace.edits.iter().skip(before);
            let size = inner.fold(size, |size, edit| size + edit.expected.len() - edit.range.len());
            let (mut expected, path) = (Vec::new(), String::new());
            uvarint(&mut expected, size as u32);
            trace
                .edits
                .insert(before, Edit { range, expected, habit: usize::MAX, place: here.place, path, length: None });
        }
        Some(())
    }

    #[inline]
    fn surplus(&mut self, here: Here) -> Option<()> {
        let start = self.at;
        let cost = match here.deviation {
            Some(Deviation::SurplusTags) => self.take(1).filter(|byte| *byte == [0]).map(|_| 0)?,
            Some(Deviation::Surplus(16)) => cost::opaque(self.take(16)?),
            Some(Deviation::Surplus(size)) => cost::number(None, Type::Int64, self.read(Notation::Int(size))?)?,
            Some(Deviation::SurplusString) => {
                let length = self.length(Content::Text, self.plan.flexible, Here { deviation: None, ..here })?;
                let Length::Of(length @ 1..) = length else { return None };
                cost::text(self.take(length)?)? + cost::length(Some(length))
            }
            Some(Deviation::SurplusRest) => {
                let rest = self.take(self.rest().len())?;
                self.spend(rest.len() / BYTES_PER_STEP);
                if rest.len() > MAX_SURPLUS && !cost::is_padding(rest) {
                    return None;
                }
                cost::surplus(rest)
            }
            _ => return Some(()),
        };
        self.add(cost);
        self.edit(here, start, None, |_| {});
        Some(())
    }

    /// Notes what the bytes from `start` on should have been, if they are different.
    fn edit(&mut self, here: Here, start: usize, length: Option<usize>, write: impl FnOnce(&mut Vec<u8>)) {
        let (mut expected, bit) = (Vec::new(), 1 << here.habit);
        let is_first = self.state.used & bit == 0;
        if !is_first && self.trace.is_none() {
            return;
        }
        write(&mut expected);
        if self.bytes.get(start..self.at) == Some(&expected) {
            return;
        }
        self.state.used |= bit;
        if let Some(trace) = &mut self.trace {
            let path = if is_first { format_path(trace.path.iter().copied()) } else { String::new() };
            let Here { habit, place, .. } = here;
            trace.edits.push(Edit { range: start..self.at, expected, habit, place, path, length });
        }
    }

    fn read(&mut self, notation: Notation) -> Option<i64> {
        let input = Bytes::new(self.rest());
        let (rest, value) = match notation {
            Notation::Uvarint => wire::uvarint(input).ok().map(|(rest, value)| (rest, value.into()))?,
            Notation::Zigzag => wire::varint(input).ok().map(|(rest, value)| (rest, value.into()))?,
            Notation::Int(size) => return self.take(size.into()).map(|bytes| signed(bytes.iter())),
            Notation::LittleEndian(size) => return self.take(size.into()).map(|bytes| signed(bytes.iter().rev())),
        };
        self.at = self.bytes.len() - rest.len();
        Some(value)
    }

    fn push_path(&mut self, member: Member<'p>) {
        if let Some(trace) = &mut self.trace {
            trace.path.push(member);
        }
    }

    fn pop_path(&mut self) {
        if let Some(trace) = &mut self.trace {
            trace.path.pop();
        }
    }

    fn rest(&self) -> &'w [u8] {
        self.bytes.get(self.at..).unwrap_or_default()
    }

    fn take(&mut self, count: usize) -> Option<&'w [u8]> {
        let bytes = self.rest().get(..count)?;
        self.at += count;
        Some(bytes)
    }

    fn add(&mut self, cost: u32) {
        self.state.cost = self.state.cost.saturating_add(cost);
    }

    fn spend(&mut self, steps: usize) {
        *self.fuel = self.fuel.saturating_sub(steps as u64);
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Length {
    Null,
    Of(usize),
}

fn is_utf8_continuation(byte: u8) -> bool {
    byte & 0xc0 == 0x80
}

fn is_all_ones(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0xff)
}

/// The most significant byte is first.
fn signed<'b>(mut bytes: impl Iterator<Item = &'b u8>) -> i64 {
    let first = bytes.next().map_or(0, |byte| i64::from(byte.cast_signed()));
    bytes.fold(first, |value, byte| value << 8 | i64::from(*byte))
}

pub(super) fn write_int(out: &mut Vec<u8>, value: i64, size: u8) {
    out.extend(value.to_be_bytes().iter().skip(8 - usize::from(size)));
}

pub(super) fn write_length(out: &mut Vec<u8>, form: Form, length: Option<usize>) {
    let stored = length.map_or(-1, |length| i64::from(length as u32)) + i64::from(form.bias);
    match form.notation {
        Notation::Int(size) => write_int(out, stored, size),
        _ => uvarint(out, stored.cast_unsigned() as u32),
    }
}

/// Writes what stands in for a missing value.
fn write_empty(out: &mut Vec<u8>, plan: &Plan, ty: Type, is_nullable: bool) {
    match (Shape::of(ty), ty) {
        (Some(Shape::Sized { content, is_compact }), _) => {
            write_length(out, content.form(is_compact), (!is_nullable).then_some(0));
        }
        (_, Type::Struct(_)) if is_nullable => out.push(0xff),
        (_, Type::Struct(id)) => {
            let of = plan.structure(id);
            for field in plan.untagged(of) {
                write_empty(out, plan, field.ty, field.nullable);
            }
            if of.flexible {
                out.push(0);
            }
        }
        _ => out.resize(out.len() + plan.min_size(ty) as usize, 0),
    }
}
