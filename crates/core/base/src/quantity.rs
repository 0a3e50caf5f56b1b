//! The grammar of sizes and durations, for filters, options and prompts: `1.5 MiB`, `500 bytes`, `1h30m`.

use std::time::Duration;

use crate::time::Time;

/// The names of each unit, in any case, and its factor.
#[derive(Debug)]
pub struct Units(&'static [(&'static str, i64)]);

/// In bytes.
pub const SIZES: Units = Units(&[
    ("B byte bytes", 1),
    ("k kB kilobyte kilobytes", 1_000),
    ("M MB megabyte megabytes", 1_000_000),
    ("G GB gigabyte gigabytes", 1_000_000_000),
    ("T TB terabyte terabytes", 1_000_000_000_000),
    ("Ki KiB", 1 << 10),
    ("Mi MiB", 1 << 20),
    ("Gi GiB", 1 << 30),
    ("Ti TiB", 1 << 40),
]);

/// In nanoseconds.
pub const DURATIONS: Units = Units(&[
    ("ns nanosecond nanoseconds", 1),
    // The micro sign, and the Greek letter.
    ("us \u{b5}s \u{3bc}s usec microsecond microseconds", 1_000),
    ("ms msec millis millisecond milliseconds", Time::MILLISECOND),
    ("s sec secs second seconds", Time::SECOND),
    ("m min mins minute minutes", 60 * Time::SECOND),
    ("h hr hour hours", 3_600 * Time::SECOND),
    ("d day days", 86_400 * Time::SECOND),
]);

/// Parses a duration: `90` for seconds, `15m`, `1.5h`.
pub fn duration(text: &str) -> Result<Duration, &'static str> {
    let nanoseconds = DURATIONS.parse(text, Some(Time::SECOND)).filter(|length| *length > 0).map(i64::unsigned_abs);
    nanoseconds.map(Duration::from_nanos).ok_or("expected a duration greater than 0, such as 90s, 15m or 8h")
}

impl Units {
    /// The factor of a unit.
    pub fn factor(&self, unit: &str) -> Option<i64> {
        let has_name = |names: &str| names.split(' ').any(|name| name.eq_ignore_ascii_case(unit));
        self.0.iter().find(|(names, _)| has_name(names)).map(|(_, factor)| *factor)
    }

    /// Parses numbers with units, the largest first. `default` is the factor of a single number without a unit; 0
    /// never needs one.
    pub fn parse(&self, text: &str, default: Option<i64>) -> Option<i64> {
        let text = text.trim();
        let sign = if text.starts_with('-') { -1 } else { 1 };
        let mut rest = text.strip_prefix(['-', '+']).unwrap_or(text);
        if !rest.contains(char::is_alphabetic) {
            // A fraction of a byte is a separator of thousands.
            let factor = default.or((rest == "0").then_some(1)).filter(|factor| *factor > 1 || !rest.contains('.'))?;
            return Some(sign * scaled(rest, factor)?);
        }
        let (mut total, mut previous) = (0_i64, i64::MAX);
        while !rest.is_empty() {
            let (number, tail) = rest.split_at(rest.find(char::is_alphabetic)?);
            let (unit, tail) = tail.split_at(tail.find(|letter: char| !letter.is_alphabetic()).unwrap_or(tail.len()));
            previous =
                self.factor(unit).filter(|factor| *factor < previous && (*factor > 1 || !number.contains('.')))?;
            total = total.checked_add(scaled(number.trim(), previous)?)?;
            rest = tail;
        }
        Some(sign * total)
    }
}

/// Multiplies an unsigned decimal number exactly, and rounds the result. It saturates: huge limits mean none.
pub fn scaled(number: &str, factor: i64) -> Option<i64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits =
        Some([whole, fraction].concat()).filter(|digits| digits.bytes().all(|digit| digit.is_ascii_digit()))?;
    let divisor = 10_i128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
    let product = digits.parse::<i128>().ok()?.checked_mul(factor.into())?;
    Some(i64::try_from(product.checked_add(divisor / 2)? / divisor).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_sizes() {
        for (text, bytes) in
            [("500", 500), ("500 bytes", 500), ("20kb", 20_000), ("1.5 MiB", 1_572_864), ("2T", 2 * 10_i64.pow(12))]
        {
            assert_eq!(SIZES.parse(text, Some(1)), Some(bytes), "{text}");
        }
        for text in ["", "k", "5kk", "1.000", "1.000 B", "1,000", "1 000", "5 parsecs", "--5", "1e3"] {
            assert_eq!(SIZES.parse(text, Some(1)), None, "{text}");
        }
    }

    #[test]
    fn parses_durations_like_jiff() {
        let mut random = fastrand::Rng::with_seed(3);
        for _ in 0..2000 {
            let duration = jiff::SignedDuration::from_nanos(random.i64(0..) >> random.u32(0..63));
            // As in `1h 2m 3s 4ms`, and `3.004s`.
            for text in [format!("{duration:#}"), format!("{}.{:09}s", duration.as_secs(), duration.subsec_nanos())] {
                assert_eq!(DURATIONS.parse(&text, None).map(i128::from), Some(duration.as_nanos()), "{text}");
            }
        }
        for text in ["5", "5mmm", "1m1h", "1h30", "1,5s", "1.2.3s"] {
            assert_eq!(DURATIONS.parse(text, None), None, "{text}");
        }
    }
}
