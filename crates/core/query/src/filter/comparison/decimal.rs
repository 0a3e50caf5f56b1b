//! Decimal numbers that are compared exactly, however many digits they have.

use std::cmp::Ordering;

/// The number `sign` × 0.`whole` `fraction` × 10 ^ `exponent`. Together, the digits have no zeros at either end.
#[derive(Debug, Clone, Copy)]
pub(super) struct Decimal<'t> {
    sign: i8,
    exponent: i64,
    whole: &'t str,
    fraction: &'t str,
}

impl<'t> Decimal<'t> {
    const ZERO: Self = Self { sign: 0, exponent: 0, whole: "", fraction: "" };

    /// `None` unless all of the text is a number, such as `-12.50` or `1e6`.
    pub(super) fn parse(text: &'t [u8]) -> Option<Self> {
        let (sign, text) = text.strip_prefix(b"-").map_or((1, text), |text| (-1, text));
        let (whole, rest) = split_digits(text)?;
        let (fraction, rest) = rest.strip_prefix(b".").map_or(Some(("", rest)), split_digits)?;
        if whole.is_empty() && fraction.is_empty() {
            return None;
        }
        let exponent: i32 = match rest {
            [] => 0,
            [b'e' | b'E', exponent @ ..] => str::from_utf8(exponent).ok()?.parse().ok()?,
            _ => return None,
        };

        let whole = whole.trim_start_matches('0');
        let significant = if whole.is_empty() { fraction.trim_start_matches('0') } else { fraction };
        let shift = i64::try_from(whole.len()).ok()? - i64::try_from(fraction.len() - significant.len()).ok()?;
        let fraction = significant.trim_end_matches('0');
        let whole = if fraction.is_empty() { whole.trim_end_matches('0') } else { whole };
        if whole.is_empty() && fraction.is_empty() {
            return Some(Self::ZERO);
        }
        Some(Self { sign, exponent: i64::from(exponent) + shift, whole, fraction })
    }

    pub(super) fn compare(self, other: Decimal<'_>) -> Ordering {
        let magnitude = self.exponent.cmp(&other.exponent).then_with(|| self.digits().cmp(other.digits()));
        self.sign.cmp(&other.sign).then(if self.sign < 0 { magnitude.reverse() } else { magnitude })
    }

    fn digits(self) -> impl Iterator<Item = u8> {
        self.whole.bytes().chain(self.fraction.bytes())
    }
}

/// The digits at the start of a text, and the rest.
fn split_digits(text: &[u8]) -> Option<(&str, &[u8])> {
    let (digits, rest) = text.split_at(text.iter().take_while(|byte| byte.is_ascii_digit()).count());
    Some((str::from_utf8(digits).ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a number of thousandths in one of its notations.
    fn written(thousandths: i64, random: &mut fastrand::Rng) -> String {
        let (sign, size) = (if thousandths < 0 { "-" } else { "" }, thousandths.abs());
        let zeros = "0".repeat(random.usize(..3));
        match random.u8(..3) {
            0 => format!("{sign}{zeros}{}.{:03}{zeros}", size / 1000, size % 1000),
            1 => format!("{sign}{size}e-3"),
            _ => format!("{sign}0.{size:09}E+6"),
        }
    }

    #[test]
    fn numbers_are_in_the_order_of_their_values() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..5000 {
            let [one, other] = [(); 2].map(|()| random.i64(-30..30) * 10_i64.pow(random.u32(..5)));
            let texts = [one, other].map(|number| written(number, &mut random));
            let [left, right] = texts.each_ref().map(|text| Decimal::parse(text.as_bytes()).unwrap());
            assert_eq!(left.compare(right), one.cmp(&other), "{texts:?}");
        }
    }

    #[test]
    fn other_texts_are_no_numbers() {
        for text in ["", "-", ".", "e5", "1e", "1e5x", " 1", "1 ", "1,5", "1.2.3", "0x10", "NaN", "inf", "--1", "٣"] {
            assert!(Decimal::parse(text.as_bytes()).is_none(), "{text}");
        }
    }
}
