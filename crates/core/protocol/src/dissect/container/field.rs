//! The fields of containers, and their values.

/// A field of a compression container, or a group of fields.
#[derive(Debug, PartialEq, Eq)]
pub struct ContainerField {
    /// Its name in snake case.
    pub name: &'static str,
    /// What its bytes are.
    pub shape: FieldShape,
    /// What it means.
    pub about: &'static str,
}

/// What the bytes of a [`ContainerField`] are. Numbers are little-endian, unless their shape says otherwise.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldShape {
    /// Other fields. The number of its row counts its repetitions.
    Group,
    /// Bytes that identify a format.
    Magic,
    /// Bytes that may have any contents.
    Data,
    /// Text that ends with a zero byte.
    Text,
    /// A size or an id.
    Number,
    /// A checksum.
    Checksum,
    /// A number, and the names of some values.
    Code(&'static [(u64, &'static str)]),
    /// Bit fields, from the lowest bit on. Together they cover the number.
    Flags(&'static [BitField]),
    /// A big-endian signed number.
    Int32,
    /// An unsigned varint.
    Varint,
}

/// One or more bits of a field.
#[derive(Debug, PartialEq, Eq)]
pub struct BitField {
    /// Its bits in the field's number.
    pub mask: u64,
    /// Its name in words.
    pub name: &'static str,
    /// The names of its values, from 0 on. It may be empty.
    pub values: &'static [&'static str],
    /// What it means.
    pub about: &'static str,
}

/// A field in a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContainerRow {
    /// Which field it is.
    pub field: &'static ContainerField,
    /// Its value, if that is a number.
    pub number: u64,
    /// What checking it has shown.
    pub remark: Option<Remark>,
}

/// What checking a field has shown, apart from faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remark {
    /// The checksum or size is right.
    Valid,
    /// The checksum or size is wrong, and Kafka refuses that.
    Wrong,
    /// The checksum or size should have this value, but Kafka doesn't check it.
    ShouldBe(u32),
    /// The header checksum of LZ4 covers the magic number, as is usual in format 0 (KIP-57).
    CoversMagic,
    /// Kafka accepts a value that the format doesn't provide for.
    Unusual,
    /// Kafka accepts another header in the middle of the data.
    Repeated,
    /// Kafka doesn't read these bytes.
    Ignored,
    /// Kafka doesn't notice that a frame after the first one is incomplete.
    Incomplete,
    /// An LZ4 block has no data, which can look like the end of the stream to Kafka's consumer.
    Empty,
    /// An LZ4 block ends with fewer literals than its format requires, but Kafka's library doesn't notice.
    LateMatch,
}

impl ContainerField {
    pub(super) const fn new(name: &'static str, shape: FieldShape, about: &'static str) -> Self {
        Self { name, shape, about }
    }

    /// Its name in words.
    pub(super) fn title(&self) -> String {
        self.name.replace('_', " ")
    }

    /// Its type, if it has this many bytes.
    pub fn type_name(&self, size: u32) -> &'static str {
        match (self.shape, size) {
            (FieldShape::Group, _) => "",
            (FieldShape::Magic | FieldShape::Data, _) => "bytes",
            (FieldShape::Text, _) => "string",
            (FieldShape::Int32, _) => "int32",
            (FieldShape::Varint, _) => "uvarint",
            (_, 1) => "uint8",
            (_, 2) => "uint16le",
            (_, 3) => "uint24le",
            (_, 4) => "uint32le",
            (_, 8) => "uint64le",
            _ => "bytes",
        }
    }

    /// Writes one of its values: flags and checksums in hexadecimal, with two digits for each of `size` bytes.
    pub fn number_text(&self, number: u64, size: u32) -> String {
        match self.shape {
            FieldShape::Checksum | FieldShape::Flags(_) => format!("0x{number:0digits$x}", digits = 2 * size as usize),
            FieldShape::Int32 => (number as u32).cast_signed().to_string(),
            _ => number.to_string(),
        }
    }
}

impl BitField {
    pub(super) const fn new(mask: u64, name: &'static str, about: &'static str) -> Self {
        Self { mask, name, values: &[], about }
    }

    pub(super) const fn with_values(self, values: &'static [&'static str]) -> Self {
        Self { values, ..self }
    }

    /// Its value in the number of its field.
    pub(super) fn of(&self, number: u64) -> u64 {
        (number & self.mask) >> self.mask.trailing_zeros()
    }

    pub(super) fn is_set(&self, number: u64) -> bool {
        number & self.mask != 0
    }

    /// The text of its value in the number of its field.
    pub fn text(&self, number: u64) -> String {
        let value = self.of(number);
        match self.values.get(value as usize) {
            Some(name) => (*name).to_owned(),
            None if self.mask.is_power_of_two() => (value != 0).to_string(),
            None => value.to_string(),
        }
    }
}

impl ContainerRow {
    pub(super) fn new(field: &'static ContainerField, number: u64) -> Self {
        Self { field, number, remark: None }
    }
}
