//! Compressed records: the options of frames that Kafka refuses, and what data is that doesn't fit its codec.

use std::io::Read;

use twox_hash::XxHash32;

use super::Gravity::{Corrupt, Invalid};
use super::{Check, Place, attributes};
use crate::dissect::inflate::zlib;
use crate::dissect::{Codec, InflateError, inflate};

/// Limits of decompression, so that the work stays linear.
const MAX_RATIO: usize = 256;
const MAX_INFLATED: usize = 16 << 20;

const GZIP_MAGIC: &[u8] = b"\x1f\x8b";
const ZSTD_MAGIC: &[u8] = b"\x28\xb5\x2f\xfd";
const LZ4_MAGIC: &[u8] = b"\x04\x22\x4d\x18";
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

impl Check {
    /// Checks the first bytes of compressed data at a position in its batch. Returns false if it needs a closer look.
    pub(super) fn frame(&mut self, codec: Codec, magic: u8, data: &[u8], at: usize) -> bool {
        match (codec, data.strip_prefix(LZ4_MAGIC)) {
            (Codec::GZIP, _) => data.starts_with(GZIP_MAGIC),
            (Codec::SNAPPY, _) => !data.starts_with(SNAPPY_STREAM),
            (Codec::LZ4, Some(descriptor)) => self.lz4_descriptor(descriptor, magic, at + LZ4_MAGIC.len()).is_some(),
            (Codec::ZSTD, _) => data.starts_with(ZSTD_MAGIC),
            _ => false,
        }
    }

    /// Source: `Lz4BlockInputStream`, and `FLG` and `BD` in `Lz4BlockOutputStream`.
    fn lz4_descriptor(&mut self, descriptor: &[u8], magic: u8, at: usize) -> Option<()> {
        let [flags, sizes] = *descriptor.first_chunk()?;
        let byte = |position: usize| (field(magic), at + position..at + position + 1);
        // Version 1, independent blocks, no dictionary.
        let right = flags & 0x1c | 0x60;
        if flags != right {
            let reason = match flags ^ right {
                0x20 => "linked (dependent) blocks",
                0x01 => "a dictionary",
                _ => "another version or reserved bits",
            };
            let text = format_args!(
                "the flags of its LZ4 frame are {flags:#04x} instead of {right:#04x}, and Kafka can't read frames with \
                 {reason}"
            );
            self.add(Invalid, "lz4-flags", byte(0), text);
            return Some(());
        }
        if sizes & 0xcf != 0x40 {
            let text = format_args!("the block descriptor of its LZ4 frame is {sizes:#04x}, but must be 0x40 to 0x70");
            self.add(Invalid, "lz4-flags", byte(1), text);
            return Some(());
        }
        let length = if flags & 0x8 == 0 { 2 } else { 10 };
        let (covered, stored) = (descriptor.get(..length)?, *descriptor.get(length)?);
        let checksum = |bytes: &[u8]| XxHash32::oneshot(0, bytes).to_le_bytes()[1];
        let right = checksum(covered);
        // Format 0 has a wrong one by definition (KIP-57).
        if stored != right && magic > 0 {
            let is_old = stored == checksum(&[LZ4_MAGIC, covered].concat());
            let cause = if is_old { ", because it covers the magic number as in format 0" } else { "" };
            let text =
                format_args!("the header checksum of its LZ4 frame is {stored:#04x} instead of {right:#04x}{cause}");
            self.add(Invalid, "lz4-checksum", byte(length), text);
        }
        Some(())
    }

    /// Decompresses data at a position in its batch, or explains why that fails. `fits` recognizes the right result.
    pub(super) fn decompress(
        &mut self,
        (codec, magic): (Codec, u8),
        (data, at): (&[u8], usize),
        fits: &dyn Fn(&[u8]) -> bool,
    ) -> Option<Vec<u8>> {
        let (mut out, place) = (Vec::new(), (field(magic), at..at + data.len()));
        // The header checksum of LZ4 has its own rule.
        match inflate(codec, 0, data, limit(data), &mut out) {
            Ok(()) => {
                if codec == Codec::LZ4 && lz4_size(data).is_some_and(|size| size < data.len()) {
                    let text = format_args!("its records are in several LZ4 frames, but Kafka only reads the first");
                    self.add(Invalid, "lz4-frames", place, text);
                }
                return Some(out);
            }
            Err(InflateError::Limit(_)) => self.found.is_limited = true,
            // Its flags may be the reason.
            Err(_) if codec == Codec::LZ4 && self.found.flaws.iter().any(|it| it.rule == "lz4-flags") => {}
            Err(_) if self.other_codec((codec, magic), (data, place.clone()), fits) => {}
            Err(_) => {
                let text = format_args!("its {} data is damaged or ends early, after {} B", codec.name(), out.len());
                self.add(Corrupt, "compression", place, text);
            }
        }
        None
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

/// The size of the first frame.
fn lz4_size(data: &[u8]) -> Option<usize> {
    let flags = *data.strip_prefix(LZ4_MAGIC)?.first()?;
    let optional = |flag: u8, size: usize| if flags & flag == 0 { 0 } else { size };
    let mut at = 7 + optional(0x8, 8);
    loop {
        match u32::from_le_bytes(*data.get(at..)?.first_chunk()?) {
            0 => return Some(at + 4 + optional(0x4, 4)),
            size => at += 4 + (size & 0x7fff_ffff) as usize + optional(0x10, 4),
        }
    }
}
