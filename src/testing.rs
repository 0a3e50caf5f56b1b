//! What the tests of all crates share.

/// The factor for the number of random cases, from `KAFKASCOPE_THOROUGH` (default: 1). Above 1, tests don't skip any
/// cases.
///
/// # Panics
/// When the variable isn't a number.
#[allow(clippy::expect_used, reason = "a test fails by panicking")]
pub(crate) fn thoroughness() -> u32 {
    std::env::var("KAFKASCOPE_THOROUGH").map_or(1, |number| number.parse().expect("KAFKASCOPE_THOROUGH is a number"))
}

/// The step size for tests that only try a sample of their cases: `usual`, or 1 in thorough runs.
pub(crate) fn step(usual: usize) -> usize {
    if thoroughness() > 1 { 1 } else { usual }
}

/// A text in all encodings and with all line ends.
pub(crate) fn variants(text: &str) -> Vec<Vec<u8>> {
    let mut files = Vec::new();
    for end in ["\n", "\r\n", "\r", "\r\r\n"] {
        for mark in ["", "\u{feff}"] {
            let text = format!("{mark}{}", text.replace('\n', end));
            files.push(text.encode_utf16().flat_map(u16::to_le_bytes).collect());
            files.push(text.encode_utf16().flat_map(u16::to_be_bytes).collect());
            files.push(text.into_bytes());
        }
    }
    files
}
