//! Compressed records: the faults and remarks of their container, and what data is that doesn't fit its codec.

use std::io::Read;
use std::ops::Range;

use super::Gravity::{Corrupt, Invalid, Tolerable};
use super::{Check, Place, Validator, attributes};
use crate::dissect::container::{
    self, Compression, Lz4Option, Outcome, PlacedFault, PlacedRow, Rows, refused_lz4_option,
};
use crate::dissect::inflate::zlib;
use crate::dissect::records::compressed::take_buffer;
use crate::dissect::{Codec, InflateError, default_inflate_limit, inflate};
use crate::wire::Bytes;

/// Limits for trying other codecs, so that the work stays linear.
const MAX_RATIO: usize = 256;
const MAX_INFLATED: usize = 16 << 20;

const SNAPPY_STREAM: &[u8] = b"\xff\x06\0\0sNaPpY";

/// Decompresses up to a limit.
type Decoder = fn(&[u8], u32) -> Option<Vec<u8>>;

/// Other forms of the codecs, with the one that Kafka reads.
const FORMS: [(&str, Decoder); 5] = [
    ("a zlib stream instead of the gzip format", |data, limit| {
        let mut out = Vec::new();
        zlib(data, limit, &mut out).ok().map(|()| out)
    }),
    ("raw deflate data without the header of gzip", |data, limit| all(flate2::read::DeflateDecoder::new(data), limit)),
    ("in snappy's framing format instead of a raw block or the framing of snappy-java", |data, limit| {
        all(snap::read::FrameDecoder::new(Some(data).filter(|it| it.starts_with(SNAPPY_STREAM))?), limit)
    }),
    ("a raw LZ4 block instead of an LZ4 frame", lz4_block),
    ("a size and a raw LZ4 block instead of an LZ4 frame", |data, limit| lz4_block(data.get(4..)?, limit)),
];

impl Validator {
    fn inflate(&mut self, compression: Compression, data: &[u8], out: &mut Vec<u8>) -> Outcome {
        self.compressed_bytes = self.compressed_bytes.saturating_add(data.len() as u32);
        let limit = self.max_inflate.unwrap_or_else(|| default_inflate_limit(self.compressed_bytes));
        let left = limit.saturating_sub(self.inflated_bytes);
        let outcome = container::read(compression, Bytes::new(data), left, out, Rows::Wanted);
        self.inflated_bytes += out.len() as u32;
        outcome
    }
}

impl Check<'_> {
    /// Decompresses data at a position in its batch, or explains why that fails. `fits` recognizes the right result.
    pub(super) fn decompress(
        &mut self,
        compression: Compression,
        (data, at): (&[u8], usize),
        fits: &dyn Fn(&[u8]) -> bool,
    ) -> Option<Vec<u8>> {
        let Compression { codec, magic, .. } = compression;
        let name = codec.name();
        let place = |bytes: &Range<u32>| (field(magic), at + bytes.start as usize..at + bytes.end as usize);
        let all = place(&(0..data.len() as u32));
        let mut out = take_buffer();
        let outcome = self.validator.inflate(compression, data, &mut out);
        if let Err(InflateError::Limit(_)) = outcome.result {
            self.found.unread_records += compression.records.map_or(1, |count| u64::try_from(count).unwrap_or(0));
        }
        let objection =
            |placed: &PlacedRow| Some((placed.row.objection(placed.bytes.len() as u32)?, place(&placed.bytes)));
        if let Some(PlacedFault { fault, bytes }) = &outcome.fault {
            let text = if self.withholds_checksums() {
                format!("its {name} data has a mistake, which --show-secrets shows")
            } else {
                format!("in its {name} data, expected {}, found {}; {}", fault.expected(), fault.found(), fault.cause())
            };
            let (gravity, rule) = match refused_lz4_option(*fault) {
                Some(Lz4Option::Flags) => (Invalid, "lz4-flags"),
                Some(Lz4Option::HeaderChecksum) => (Invalid, "lz4-checksum"),
                Some(Lz4Option::SeveralFrames) => (Invalid, "lz4-frames"),
                None if self.other_codec((codec, magic), (data, all), fits) => return None,
                None => (Corrupt, "compression"),
            };
            self.add(gravity, rule, place(bytes), format_args!("{text}"));
            if gravity == Corrupt {
                return None;
            }
        } else if let Some((text, place)) = outcome.rows.iter().find_map(objection) {
            self.add(Tolerable, "container", place, format_args!("in its {name} data, {text}"));
        }
        outcome.result.ok().map(|()| out)
    }

    /// Looks for another codec, or another form of one, with which the records fit.
    pub(super) fn other_codec(
        &mut self,
        (codec, magic): (Codec, u8),
        (data, place): (&[u8], Place<'_>),
        fits: &dyn Fn(&[u8]) -> bool,
    ) -> bool {
        let is_codec = |other: &Codec| {
            let mut out = Vec::new();
            match *other {
                Codec::NONE => fits(data),
                other => inflate(other, 0, data, limit(data), &mut out).is_ok() && fits(&out),
            }
        };
        let stated = if codec == Codec::NONE { "no codec" } else { codec.name() };
        if let Some(actual) = (0..=4).map(Codec).filter(|other| *other != codec).find(is_codec) {
            let (verb, name) =
                if actual == Codec::NONE { ("aren't compressed", "") } else { ("are compressed with ", actual.name()) };
            let text = format_args!("Attributes name {stated}, but the records {verb}{name}");
            self.add(Corrupt, "codec", attributes(magic), text);
            return true;
        }
        let form = FORMS.iter().find(|(_, decode)| decode(data, limit(data)).is_some_and(|out| fits(&out)));
        if let Some((form, _)) = form {
            self.add(
                Corrupt,
                "compression",
                place,
                format_args!("Attributes name {stated}, but the records are {form}"),
            );
        }
        form.is_some()
    }
}

fn field(magic: u8) -> &'static str {
    if magic < 2 { "value" } else { "records" }
}

fn limit(data: &[u8]) -> u32 {
    (data.len() + 1).saturating_mul(MAX_RATIO).min(MAX_INFLATED) as u32
}

fn all(decoder: impl Read, limit: u32) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    decoder.take(limit.into()).read_to_end(&mut out).ok().map(|_| out)
}

fn lz4_block(data: &[u8], limit: u32) -> Option<Vec<u8>> {
    lz4_flex::block::decompress(data, limit as usize).ok()
}
