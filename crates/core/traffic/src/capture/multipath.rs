//! The option of Multipath TCP (RFC 8684), as far as it shows where a stream's data is.

use nom::combinator::cond;
use nom::number::complete::{be_u16, be_u32};
use nom::sequence::preceded;
use nom::{IResult, Parser};
use sha2::{Digest, Sha256};

/// Subtypes, in the upper half of the first byte. The lower half of `MP_CAPABLE` is the version.
const MP_CAPABLE_VERSION_1: u8 = 0x01;
const MP_JOIN: u8 = 0x1;
const DATA_SEQUENCE_SIGNAL: u8 = 0x2;

/// Flags of the data sequence signal.
const HAS_ACKNOWLEDGMENT: u8 = 0x01;
const LONG_ACKNOWLEDGMENT: u8 = 0x02;
const HAS_MAPPING: u8 = 0x04;
const LONG_MAPPING: u8 = 0x08;

/// What one option says. Of data sequence numbers, it has the lower 32 bits, which all of their forms contain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MultipathOption {
    /// The segment opens a further subflow of a connection.
    pub(crate) is_join: bool,
    /// The next data sequence number that the sender expects, on any subflow.
    pub(crate) data_acknowledgment: Option<u32>,
    pub(crate) mapping: Option<Mapping>,
}

/// Where some bytes of a subflow belong in the stream of the whole connection (section 3.3.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mapping {
    pub(crate) data_sequence: u32,
    /// Relative to the subflow's SYN.
    pub(crate) subflow_sequence: u32,
    pub(crate) length: u16,
}

impl MultipathOption {
    /// Reads the bytes after the kind and the length. Other subtypes and invalid options say nothing.
    pub(super) fn read(data: &[u8]) -> Self {
        match *data {
            [MP_CAPABLE_VERSION_1, _, ref keys @ ..] => Self { mapping: first_mapping(keys), ..Self::default() },
            [first, ..] if first >> 4 == MP_JOIN => Self { is_join: true, ..Self::default() },
            [first, flags, ref fields @ ..] if first >> 4 == DATA_SEQUENCE_SIGNAL => {
                data_sequence_signal(flags, fields).map_or_default(|(_, option)| option)
            }
            _ => Self::default(),
        }
    }
}

/// Where the bytes of an option have the checksum of the payload, if there is one (sections 3.1 and 3.3).
pub(super) fn checksum_position(data: &[u8], length: usize) -> Option<usize> {
    /// Flags, both keys and the length of the data come before it.
    const IN_MP_CAPABLE: usize = 20;
    let position = match *data {
        [MP_CAPABLE_VERSION_1, ..] => IN_MP_CAPABLE,
        [first, flags, ..] if first >> 4 == DATA_SEQUENCE_SIGNAL && flags & HAS_MAPPING != 0 => {
            let number = |long: u8| if flags & long == 0 { 4 } else { 8 };
            let acknowledgment = if flags & HAS_ACKNOWLEDGMENT == 0 { 0 } else { number(LONG_ACKNOWLEDGMENT) };
            // Subtype and flags come first. The mapping ends with a sequence number and a length.
            2 + acknowledgment + number(LONG_MAPPING) + 6
        }
        _ => return None,
    };
    (position < length).then_some(position)
}

/// The mapping that `MP_CAPABLE` implies: a stream starts after the last bits of the hash of its sender's key (section 3.1).
fn first_mapping(fields: &[u8]) -> Option<Mapping> {
    let (key, rest) = fields.split_first_chunk::<8>()?;
    // The receiver's key and the length follow if the segment has data.
    let length = rest.get(8..).and_then(<[u8]>::first_chunk).map_or(0, |length| u16::from_be_bytes(*length));
    let initial = u32::from_be_bytes(*Sha256::digest(key).last_chunk()?);
    Some(Mapping { data_sequence: initial.wrapping_add(1), subflow_sequence: 1, length })
}

/// Section 3.3.
fn data_sequence_signal(flags: u8, input: &[u8]) -> IResult<&[u8], MultipathOption> {
    let is_set = |flag: u8| flags & flag != 0;
    let lower_half = |long: u8| preceded(cond(is_set(long), be_u32), be_u32);
    let mapping = (lower_half(LONG_MAPPING), be_u32, be_u16).map(|(data_sequence, subflow_sequence, length)| Mapping {
        data_sequence,
        subflow_sequence,
        length,
    });
    let (input, data_acknowledgment) =
        cond(is_set(HAS_ACKNOWLEDGMENT), lower_half(LONG_ACKNOWLEDGMENT)).parse(input)?;
    let (input, mapping) = cond(is_set(HAS_MAPPING), mapping).parse(input)?;
    // A length of 0 announces the fallback to plain TCP. A DATA_FIN without data has no place in the subflow.
    let mapping = mapping.filter(|mapping| mapping.length > 0 && mapping.subflow_sequence > 0);
    Ok((input, MultipathOption { is_join: false, data_acknowledgment, mapping }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Linux continued a stream with this key at the data sequence number 17956242252585131016.
    #[test]
    fn first_data_is_mapped_by_the_key() {
        let key = 1_171_780_825_391_172_329_u64.to_be_bytes();
        let option = MultipathOption::read(&[&[0x01, 0x01][..], &key, &[7; 8], &[0x75, 0x4b]].concat());
        let data_sequence = 17_956_242_252_585_131_016_u64 as u32;
        assert_eq!(option.mapping, Some(Mapping { data_sequence, subflow_sequence: 1, length: 30027 }));
    }

    #[test]
    fn reads_short_and_long_numbers() {
        let short = [0x20, 0x05, 0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 4];
        let long = [0x20, 0x0f, 9, 9, 9, 9, 0, 0, 0, 1, 9, 9, 9, 9, 0, 0, 0, 2, 0, 0, 0, 3, 0, 4];
        let mapping = Some(Mapping { data_sequence: 2, subflow_sequence: 3, length: 4 });
        let expected = MultipathOption { is_join: false, data_acknowledgment: Some(1), mapping };
        assert_eq!([&short[..], &long].map(MultipathOption::read), [expected; 2]);
        assert_eq!(MultipathOption::read(&long[..23]), MultipathOption::default());
    }
}
