//! Decimals, dates, times and UUIDs as text.

use arrayvec::ArrayVec;
use kafkascope_base::time::civil_date;
use uuid::Uuid;

use crate::protocol::Logical;

/// Maximum size of a decimal in bytes. Converting it takes quadratic time.
const MAX_DECIMAL: usize = 128;

/// ASCII text without quotes or backslashes. Its size is that of the longest decimal.
pub type Text = ArrayVec<u8, 320>;

const DAY: i64 = 86_400;

/// Writes a number of a logical type. Returns `None` if it is out of range: years are 1 to 9999.
#[inline]
pub fn number(out: &mut Text, logical: Logical, number: i64) -> Option<()> {
    let split = |digits: u8| {
        let unit = 10_i64.pow(digits.into());
        (number.div_euclid(unit), (number.rem_euclid(unit), digits))
    };
    match logical {
        Logical::Date => date(out, number),
        Logical::Time(digits) => {
            let (seconds, fraction) = split(digits);
            (0..DAY).contains(&seconds).then(|| time(out, seconds, fraction))
        }
        Logical::Timestamp(digits) | Logical::LocalTimestamp(digits) => {
            let (seconds, fraction) = split(digits);
            date_and_time(out, seconds, fraction)?;
            out.extend(matches!(logical, Logical::Timestamp(_)).then_some(b'Z'));
            Some(())
        }
        _ => None,
    }
}

/// Writes bytes of a logical type. Returns `None` if it has no text, or for a decimal that is too long.
#[inline]
pub fn bytes(out: &mut Text, logical: Logical, bytes: &[u8]) -> Option<()> {
    match logical {
        Logical::Decimal(scale) => decimal(out, bytes, scale),
        Logical::Uuid => {
            let id = Uuid::from_slice(bytes).ok()?.hyphenated();
            out.try_extend_from_slice(id.encode_lower(&mut Uuid::encode_buffer()).as_bytes()).ok()
        }
        _ => None,
    }
}

/// Writes a decimal whose scale may be negative. Returns `None` if it is too long.
pub fn scaled(out: &mut Text, bytes: &[u8], scale: i64) -> Option<()> {
    let digits = u8::try_from(scale.unsigned_abs()).ok().filter(|_| !bytes.is_empty())?;
    decimal(out, bytes, if scale < 0 { 0 } else { digits })?;
    let zeros = if scale < 0 && **out != *b"0" { digits } else { 0 };
    (0..zeros).try_for_each(|_| out.try_push(b'0').ok())
}

/// Writes a length of time like `proto_duration`. Its unit has `digits` digits after the point of seconds.
pub fn elapsed(out: &mut Text, digits: u8, number: i64) -> Option<()> {
    let unit = 10_i64.pow(digits.into());
    proto_duration(out, number / unit, number % unit * (1_000_000_000 / unit))
}

/// Writes a `google.type.Date`. Returns `None` if a part is missing or out of range.
pub(crate) fn proto_date(out: &mut Text, [year, month, day]: [i64; 3]) -> Option<()> {
    let is_valid = (1..=9999).contains(&year) && (1..=12).contains(&month) && (1..=31).contains(&day);
    is_valid.then(|| out.extend(format!("{year:04}-{month:02}-{day:02}").bytes()))
}

/// Writes a `google.type.TimeOfDay`. Returns `None` if it is out of range.
pub(crate) fn proto_time(out: &mut Text, [hours, minutes, seconds, nanoseconds]: [i64; 4]) -> Option<()> {
    let is_valid = (0..24).contains(&hours) && (0..60).contains(&minutes) && (0..60).contains(&seconds);
    let part = short_fraction(nanoseconds)?;
    is_valid.then(|| time(out, (hours * 60 + minutes) * 60 + seconds, part))
}

/// The months, days and milliseconds of an Avro duration.
pub fn duration(bytes: &[u8]) -> Option<[(&'static str, u32); 3]> {
    let ([months, days, milliseconds], []) = bytes.as_chunks() else { return None };
    let parts = [("months", months), ("days", days), ("milliseconds", milliseconds)];
    Some(parts.map(|(name, bytes)| (name, u32::from_le_bytes(*bytes))))
}

/// Writes a `google.protobuf.Timestamp`. Returns `None` if it is out of range.
pub(crate) fn proto_timestamp(out: &mut Text, seconds: i64, nanoseconds: i64) -> Option<()> {
    date_and_time(out, seconds, short_fraction(nanoseconds)?)?;
    out.push(b'Z');
    Some(())
}

/// Writes a `google.protobuf.Duration`. Returns `None` if it is out of range, or its parts differ in sign.
pub(crate) fn proto_duration(out: &mut Text, seconds: i64, nanoseconds: i64) -> Option<()> {
    /// Ten thousand years.
    const MAX_SECONDS: u64 = 315_576_000_000;
    if seconds.unsigned_abs() > MAX_SECONDS || seconds.signum() * nanoseconds.signum() < 0 {
        return None;
    }
    let part = short_fraction(nanoseconds.checked_abs()?)?;
    out.extend((seconds < 0 || nanoseconds < 0).then_some(b'-'));
    out.extend(itoa::Buffer::new().format(seconds.unsigned_abs()).bytes());
    fraction(out, part);
    out.push(b's');
    Some(())
}

/// A fraction of a second, and its number of digits.
type Fraction = (i64, u8);

/// Nanoseconds with 0, 3, 6 or 9 digits, whichever is the fewest that is exact.
fn short_fraction(nanoseconds: i64) -> Option<Fraction> {
    let units = [(1_000_000_000, 0), (1_000_000, 3), (1_000, 6), (1, 9)];
    let (unit, digits) = units.into_iter().find(|(unit, _)| nanoseconds % unit == 0)?;
    (0..1_000_000_000).contains(&nanoseconds).then_some((nanoseconds / unit, digits))
}

#[inline]
fn date_and_time(out: &mut Text, seconds: i64, part: Fraction) -> Option<()> {
    date(out, seconds.div_euclid(DAY))?;
    out.push(b'T');
    time(out, seconds.rem_euclid(DAY), part);
    Some(())
}

#[expect(clippy::many_single_char_names, reason = "each is a digit")]
#[inline]
fn date(out: &mut Text, days: i64) -> Option<()> {
    /// 0001-01-01 to 9999-12-31.
    const DAYS: std::ops::RangeInclusive<i64> = -719_162..=2_932_896;
    let (year, month, day) = DAYS.contains(&days).then(|| civil_date(days))?;
    let [[a, b], [c, d], [e, f], [g, h]] = [year / 100, year % 100, month, day].map(two_digits);
    out.try_extend_from_slice(&[a, b, c, d, b'-', e, f, b'-', g, h]).ok()
}

#[expect(clippy::many_single_char_names, reason = "each is a digit")]
#[inline]
fn time(out: &mut Text, seconds: i64, part: Fraction) {
    let [[a, b], [c, d], [e, f]] = [seconds / 3600, seconds / 60 % 60, seconds % 60].map(two_digits);
    // The text has room for it.
    let _ = out.try_extend_from_slice(&[a, b, b':', c, d, b':', e, f]);
    fraction(out, part);
}

#[inline]
fn fraction(out: &mut Text, (number, digits): Fraction) {
    if digits > 0 {
        out.push(b'.');
        padded(out, itoa::Buffer::new().format(number).as_bytes(), digits.into());
    }
}

#[inline]
fn two_digits(number: i64) -> [u8; 2] {
    let number = number.cast_unsigned() as u8;
    [b'0' + number / 10, b'0' + number % 10]
}

/// Writes digits with leading zeros.
#[inline]
fn padded(out: &mut Text, digits: &[u8], width: usize) {
    out.extend(std::iter::repeat_n(b'0', width.saturating_sub(digits.len())));
    // The text has room for it.
    let _ = out.try_extend_from_slice(digits);
}

/// Writes a two's complement integer with `scale` digits after the point.
#[inline]
fn decimal(out: &mut Text, bytes: &[u8], scale: u8) -> Option<()> {
    let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
    let (mut short, mut long) = (itoa::Buffer::new(), Text::new());
    let digits = if bytes.len() <= size_of::<i64>() {
        let number = bytes.iter().fold(-i64::from(is_negative), |number, byte| number << 8 | i64::from(*byte));
        short.format(number.unsigned_abs()).as_bytes()
    } else {
        magnitude(&mut long, bytes.try_into().ok()?, is_negative);
        &long
    };
    let (whole, part) = digits.split_at(digits.len().saturating_sub(scale.into()));
    out.extend(is_negative.then_some(b'-'));
    padded(out, whole, 1);
    if scale > 0 {
        out.push(b'.');
        padded(out, part, scale.into());
    }
    Some(())
}

/// Writes the digits of the absolute value, by long division.
fn magnitude(out: &mut Text, mut bytes: ArrayVec<u8, MAX_DECIMAL>, is_negative: bool) {
    const DIGITS: usize = 16;
    const DIVISOR: u64 = 10_u64.pow(DIGITS as u32);
    if is_negative {
        let mut carry = true;
        for byte in bytes.iter_mut().rev() {
            (*byte, carry) = (!*byte).overflowing_add(carry.into());
        }
    }
    while bytes.iter().any(|byte| *byte > 0) {
        let mut remainder = 0;
        for byte in &mut bytes {
            let dividend = remainder << 8 | u64::from(*byte);
            (*byte, remainder) = ((dividend / DIVISOR) as u8, dividend % DIVISOR);
        }
        for _ in 0..DIGITS {
            out.push(b'0' + (remainder % 10) as u8);
            remainder /= 10;
        }
    }
    while out.last() == Some(&b'0') {
        out.pop();
    }
    out.reverse();
}
