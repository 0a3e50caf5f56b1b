//! Bit fields, written like Wireshark's.

use arrayvec::ArrayString;

/// It has room for 64 bits, with spaces between their groups.
pub type MaskText = ArrayString<79>;

/// The bits of a big-endian number in groups of four, with a dot for each that isn't in the mask: `...1 ....`.
/// Only the last eight bytes count.
pub fn mask_text(bytes: &[u8], mask: u64) -> MaskText {
    let number = bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
    let mut text = MaskText::new();
    for bit in (0..bytes.len().min(8) * 8).rev() {
        text.push(match (mask >> bit & 1, number >> bit & 1) {
            (0, _) => '.',
            (_, 0) => '0',
            _ => '1',
        });
        if bit % 4 == 0 && bit > 0 {
            text.push(' ');
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The version of IPv4, and the SYN flag of a SYN-ACK.
    #[test]
    fn shows_only_the_bits_of_the_mask() {
        assert_eq!(&*mask_text(&[0x45], 0xf0), "0100 ....");
        assert_eq!(&*mask_text(&[0xa0, 0x12], 0x0002), ".... .... .... ..1.");
        assert_eq!(&*mask_text(&[], u64::MAX), "");
        assert_eq!(&*mask_text(&[0xff; 9], u64::MAX), ["1111"; 16].join(" "));
    }
}
