//! Runs the parsers of a container's fields, and keeps their rows and the first fault.

use std::ops::Range;

use nom::bytes::streaming::take;
use nom::number::streaming::le_u32;
use nom::{Err, Needed, Parser};

use super::fault::{ContainerFault, Problem};
use super::field::{ContainerField, ContainerRow, FieldShape, Remark};
use super::magic::other_format;
use super::outcome::{Compression, Outcome, PlacedFault, PlacedRow, Rows};
use crate::dissect::inflate::InflateError;
use crate::dissect::records::framing::have_count;
use crate::wire::{Bytes, WireError};

/// A container can have a row for nearly each of its bytes. After this many, one row stands for the rest.
const MAX_ROWS: usize = 10_000;

static MORE: ContainerField = ContainerField::new("more", FieldShape::Data, "too many fields to show them all");
static IGNORED: ContainerField = ContainerField::new("trailing", FieldShape::Data, "");
static UNDECODED: ContainerField = ContainerField::new("undecoded", FieldShape::Data, "");

// LZ4 and zstd have the same skippable frames.
static SKIPPABLE: ContainerField = ContainerField::new("skippable_frame", FieldShape::Group, "has no records");
static SKIPPABLE_MAGIC: ContainerField =
    ContainerField::new("magic", FieldShape::Magic, "the magic number of a skippable frame");
static SKIPPABLE_SIZE: ContainerField = ContainerField::new("frame_size", FieldShape::Number, "size of the data");
static SKIPPABLE_DATA: ContainerField = ContainerField::new("data", FieldShape::Data, "skipped by readers");

/// An error ends the walk.
pub(super) type Step<T = ()> = Result<T, InflateError>;

/// A field that has been read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Read<'b> {
    field: &'static ContainerField,
    pub(super) bytes: Bytes<'b>,
    pub(super) number: u64,
    /// Index of its row, if it has one.
    row: Option<usize>,
}

/// The state of a walk.
pub(super) struct Reader<'b, 'o> {
    pub(super) compression: Compression,
    /// What hasn't been read yet.
    pub(super) input: Bytes<'b>,
    pub(super) out: &'o mut Vec<u8>,
    /// Maximum length of `out`.
    pub(super) limit: usize,
    pub(super) fault: Option<PlacedFault>,
    wanted: Rows,
    rows: Vec<PlacedRow>,
    level: u8,
    /// Where the last row ends.
    covered: u32,
}

impl<'b, 'o> Reader<'b, 'o> {
    pub(super) fn new(
        compression: Compression,
        input: Bytes<'b>,
        limit: usize,
        out: &'o mut Vec<u8>,
        wanted: Rows,
    ) -> Self {
        let covered = input.offset();
        Self { compression, input, out, limit, fault: None, wanted, rows: Vec::new(), level: 1, covered }
    }

    /// Whether a parser that decompresses nothing finds no fault at the start of some input.
    pub(super) fn accepts(compression: Compression, input: Bytes<'b>, parse: fn(&mut Reader<'_, '_>) -> Step) -> bool {
        let mut out = Vec::new();
        let mut reader = Reader::new(compression, input, 0, &mut out, Rows::Unwanted);
        parse(&mut reader).is_ok() && reader.fault.is_none()
    }

    /// Ends the walk, and gives the remaining bytes their rows.
    pub(super) fn finish(mut self, result: Step) -> Outcome {
        let rest = range(self.input);
        if self.wants_rows() && result != Err(InflateError::UnknownCodec) {
            let last_row = match result {
                Ok(()) => ContainerRow { remark: Some(Remark::Ignored), ..ContainerRow::new(&IGNORED, 0) },
                Err(_) => ContainerRow::new(&UNDECODED, 0),
            };
            let rows = [(ContainerRow::new(&MORE, 0), self.covered..rest.start), (last_row, rest.clone())];
            let rows = rows.into_iter().filter(|(_, bytes)| !bytes.is_empty());
            self.rows.extend(rows.map(|(row, bytes)| PlacedRow { row, bytes, level: 1 }));
        }
        let ignored = if result.is_ok() { rest } else { 0..0 };
        Outcome { result, fault: self.fault, ignored, rows: self.rows }
    }

    /// Starts the walk again at the start of the `input`, when the output had `filled` bytes.
    pub(super) fn restart(&mut self, input: Bytes<'b>, filled: usize) {
        self.input = input;
        self.covered = input.offset();
        self.out.truncate(filled);
        self.rows.clear();
        self.fault = None;
    }

    pub(super) fn wants_rows(&self) -> bool {
        self.wanted == Rows::Wanted
    }

    pub(super) fn is_at(&self, magic: &[u8]) -> bool {
        self.input.as_slice().starts_with(magic)
    }

    /// Whether the output consists of as many records as the batch states.
    pub(super) fn has_all_records(&self) -> bool {
        self.compression.records.is_some_and(|count| have_count(self.out, count))
    }

    /// The output from a position on.
    pub(super) fn output_since(&self, start: usize) -> &[u8] {
        self.out.get(start..).unwrap_or_default()
    }

    /// Reads the fields of a group. `index` counts the groups of its kind.
    pub(super) fn group(
        &mut self,
        field: &'static ContainerField,
        index: u64,
        read: impl FnOnce(&mut Self) -> Step,
    ) -> Step {
        let start = self.input.offset();
        let row = self.add_row(ContainerRow::new(field, index), start..start);
        self.level += 1;
        let result = read(self);
        self.level -= 1;
        match row {
            Some(row) if self.covered == start => self.rows.truncate(row),
            Some(row) if let Some(group) = self.rows.get_mut(row) => group.bytes.end = self.covered,
            _ => {}
        }
        result
    }

    /// Reads a field with a parser in nom's streaming mode, which says how many bytes are missing.
    pub(super) fn parse<T: Into<u64>>(
        &mut self,
        field: &'static ContainerField,
        mut parser: impl Parser<Bytes<'b>, Output = T, Error = WireError>,
    ) -> Step<Read<'b>> {
        match parser.parse(self.input) {
            Ok((rest, number)) => Ok(self.accept(field, self.input.len() - rest.len(), number.into())),
            Err(Err::Incomplete(Needed::Size(missing))) => Err(self.ends_in(field, missing.get())),
            Err(_) => Err(self.ends_in(field, 1)),
        }
    }

    /// Reads a field of a fixed size that isn't a number.
    pub(super) fn bytes(&mut self, field: &'static ContainerField, size: usize) -> Step<Read<'b>> {
        self.parse(field, take(size).map(|_| 0_u8))
    }

    /// Reads the data that a length announces, or as much of it as there is. Also returns an error if some is missing.
    pub(super) fn data(&mut self, field: &'static ContainerField, size: u64, length: Read<'b>) -> (Read<'b>, Step) {
        let whole = self.check_length(size, length);
        (self.accept(field, size as usize, 0), whole)
    }

    /// Checks that `size` bytes remain, as a length says.
    pub(super) fn check_length(&mut self, size: u64, length: Read<'b>) -> Step {
        let available = self.input.len() as u32;
        if size <= available.into() {
            return Ok(());
        }
        Err(self.fail(length, Problem::PastEnd { length: size, available }))
    }

    pub(super) fn magic(&mut self, field: &'static ContainerField, magic: &[u8]) -> Step {
        let (start, _) = self.input.split(magic.len());
        if magic.starts_with(start.as_slice()) {
            return self.bytes(field, magic.len()).map(drop);
        }
        Err(self.fail_ahead(field, magic.len(), Problem::Magic(other_format(self.input.as_slice()))))
    }

    /// Whether a skippable frame of LZ4 or zstd starts here. The data may end in its magic number.
    pub(super) fn is_at_skippable_frame(&self) -> bool {
        let (magic, _) = self.input.split(size_of::<u32>());
        matches!(magic.as_slice(), [0x50..=0x5f, rest @ ..] if [0x2a, 0x4d, 0x18].starts_with(rest))
    }

    pub(super) fn skippable_frame(&mut self, index: u64) -> Step {
        self.group(&SKIPPABLE, index, |reader| {
            reader.bytes(&SKIPPABLE_MAGIC, size_of::<u32>())?;
            let size = reader.parse(&SKIPPABLE_SIZE, le_u32)?;
            reader.data(&SKIPPABLE_DATA, size.number, size).1
        })
    }

    /// Takes up to `size` bytes as a field.
    pub(super) fn accept(&mut self, field: &'static ContainerField, size: usize, number: u64) -> Read<'b> {
        let (bytes, rest) = self.input.split(size);
        self.input = rest;
        let row = if bytes.is_empty() { None } else { self.add_row(ContainerRow::new(field, number), range(bytes)) };
        Read { field, bytes, number, row }
    }

    fn add_row(&mut self, row: ContainerRow, bytes: Range<u32>) -> Option<usize> {
        // After a gap, there are no further rows.
        if !self.wants_rows() || self.rows.len() >= MAX_ROWS || bytes.start != self.covered {
            return None;
        }
        self.covered = bytes.end;
        self.rows.push(PlacedRow { row, bytes, level: self.level });
        Some(self.rows.len() - 1)
    }

    pub(super) fn remark(&mut self, read: Read<'b>, remark: Remark) {
        if let Some(placed) = read.row.and_then(|row| self.rows.get_mut(row)) {
            placed.row.remark = Some(remark);
        }
    }

    /// Adds a remark to the group that starts at an offset.
    pub(super) fn remark_on_group(&mut self, start: u32, remark: Remark) {
        let first = self.rows.partition_point(|placed| placed.bytes.start < start);
        if let Some(placed) = self.rows.get_mut(first) {
            placed.row.remark = Some(remark);
        }
    }

    /// Checks a checksum or size that Kafka checks too.
    pub(super) fn verify(&mut self, read: Read<'b>, right: u64) -> Step {
        if read.number == right {
            self.remark(read, Remark::Valid);
            return Ok(());
        }
        self.remark(read, Remark::Wrong);
        Err(self.fail(read, Problem::Wrong { right, found: read.number }))
    }

    /// Checks a checksum or size that Kafka ignores.
    pub(super) fn compare(&mut self, read: Read<'b>, right: u32) {
        self.remark(read, if read.number == u64::from(right) { Remark::Valid } else { Remark::ShouldBe(right) });
    }

    /// Blames a field for a failure of a library.
    pub(super) fn blame(&mut self, data: Read<'b>, result: Step) -> Step {
        match result {
            Err(InflateError::Damaged) => Err(self.fail(data, Problem::Damaged(self.out.len() as u32))),
            other => other,
        }
    }

    /// Notes a fault after which the data can still be read.
    pub(super) fn refuse(&mut self, read: Read<'b>, problem: Problem) {
        let fault = ContainerFault { field: read.field, size: read.bytes.len() as u32, problem };
        self.fault.get_or_insert(PlacedFault { fault, bytes: range(read.bytes) });
    }

    /// Notes a fault that ends the walk.
    pub(super) fn fail(&mut self, read: Read<'b>, problem: Problem) -> InflateError {
        self.refuse(read, problem);
        InflateError::Damaged
    }

    /// Like [`Self::refuse`], for a field in the next `size` bytes.
    pub(super) fn refuse_ahead(&mut self, field: &'static ContainerField, size: usize, problem: Problem) {
        let fault = ContainerFault { field, size: size as u32, problem };
        self.fault.get_or_insert(PlacedFault { fault, bytes: range(self.input.split(size).0) });
    }

    /// Like [`Self::fail`], for a field in the next `size` bytes.
    pub(super) fn fail_ahead(&mut self, field: &'static ContainerField, size: usize, problem: Problem) -> InflateError {
        self.refuse_ahead(field, size, problem);
        InflateError::Damaged
    }

    fn ends_in(&mut self, field: &'static ContainerField, missing: usize) -> InflateError {
        let available = self.input.len();
        self.fail_ahead(field, available + missing, Problem::Ends(available as u32))
    }
}

fn range(bytes: Bytes<'_>) -> Range<u32> {
    bytes.offset()..bytes.offset() + bytes.len() as u32
}
