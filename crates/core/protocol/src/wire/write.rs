//! Writes variable-length integers, for the encoder and for the decoder's advice on wrong ones.

/// Encodes an unsigned variable-length integer (KIP-482).
pub fn uvarint(out: &mut Vec<u8>, value: u32) {
    uvarlong(out, value.into());
}

/// A zigzag-encoded signed integer, as in record format 2. A varint is the same with fewer bits.
pub fn varlong(out: &mut Vec<u8>, value: i64) {
    uvarlong(out, (value << 1 ^ value >> 63).cast_unsigned());
}

/// Encodes an unsigned variable-length integer of 64 bits, as in Protocol Buffers.
#[inline]
pub fn uvarlong(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}
