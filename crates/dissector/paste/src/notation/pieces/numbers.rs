//! The bytes of integers in source code.

/// The value of a decimal or hexadecimal literal.
pub(super) fn value(word: &str) -> Option<i128> {
    let unsigned = word.strip_prefix('-').unwrap_or(word);
    let digits = unsigned.trim_end_matches("u8").trim_end_matches("i8").replace('_', "");
    let magnitude = match ["0x", "0X", "16#"].iter().find_map(|prefix| digits.strip_prefix(prefix)) {
        Some(hex) => u64::from_str_radix(hex, 16).ok()?,
        // With a leading zero, it may be octal or hex.
        None if digits.len() > 1 && digits.starts_with('0') => return None,
        None => digits.parse().ok()?,
    };
    Some(if word.starts_with('-') { -i128::from(magnitude) } else { magnitude.into() })
}

/// One byte, or a big-endian segment of an Erlang or Elixir binary: `7:32/signed`, `7::32-signed`.
pub(super) fn segment(word: &str) -> Option<Vec<u8>> {
    let (number, options) = word.split_once(':').unwrap_or((word, "8"));
    let mut bits = None;
    for option in options.split([':', '/', '-']) {
        if !matches!(option, "" | "big" | "signed" | "unsigned" | "integer") {
            bits = Some(option.parse::<usize>().ok()?);
        }
    }
    let bits = bits.filter(|bits| matches!(bits, 8 | 16 | 24 | 32 | 64))?;
    big_endian(value(number)?, bits / 8)
}

/// The result of Python's `struct.pack` for big-endian integers.
pub(super) fn pack(format: &str, numbers: &[&str]) -> Option<Vec<u8>> {
    let codes = format.strip_prefix(['>', '!']).filter(|codes| codes.len() == numbers.len())?;
    let mut bytes = Vec::new();
    for (code, number) in codes.chars().zip(numbers) {
        let width = match code.to_ascii_lowercase() {
            'b' => 1,
            'h' => 2,
            'i' | 'l' => 4,
            'q' => 8,
            _ => return None,
        };
        bytes.extend(big_endian(value(number)?, width)?);
    }
    Some(bytes)
}

/// `None` unless the value fits in `width` bytes, signed or unsigned.
fn big_endian(value: i128, width: usize) -> Option<Vec<u8>> {
    let limit = 1_i128 << (8 * width);
    (-limit / 2..limit).contains(&value).then(|| value.to_be_bytes().into_iter().skip(16 - width).collect())
}
