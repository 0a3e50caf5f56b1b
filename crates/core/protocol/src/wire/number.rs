//! Numbers of a fixed size, named like nom's own parsers.
//!
//! Those read one byte after the other and check each for the end of the input, which takes ten times as long as loading
//! the number at once.

use nom::{Err, Mode, Needed, OutputMode, PResult, Parser};

use super::{Bytes, WireError};

/// Converts the next `N` bytes.
struct Number<const N: usize, F>(F);

impl<'a, const N: usize, T, F: Fn([u8; N]) -> T> Parser<Bytes<'a>> for Number<N, F> {
    type Output = T;
    type Error = WireError;

    #[expect(clippy::inline_always, reason = "it is a single instruction")]
    #[inline(always)]
    fn process<OM: OutputMode>(&mut self, input: Bytes<'a>) -> PResult<OM, Bytes<'a>, T, WireError> {
        match input.as_slice().split_first_chunk() {
            Some((bytes, rest)) => {
                Ok((Bytes::at(rest, input.offset() + N as u32), OM::Output::bind(|| (self.0)(*bytes))))
            }
            None => Err(Err::Incomplete(Needed::new(N - input.len()))),
        }
    }
}

macro_rules! numbers {
    ($($name:ident: $type:ty = $convert:ident;)*) => {$(
        #[inline]
        pub(super) fn $name<'a>() -> impl Parser<Bytes<'a>, Output = $type, Error = WireError> {
            Number::<{ size_of::<$type>() }, _>(<$type>::$convert)
        }
    )*};
}

numbers! {
    be_i8: i8 = from_be_bytes;
    be_u8: u8 = from_be_bytes;
    be_i16: i16 = from_be_bytes;
    be_u16: u16 = from_be_bytes;
    be_i32: i32 = from_be_bytes;
    be_u32: u32 = from_be_bytes;
    be_i64: i64 = from_be_bytes;
    be_u128: u128 = from_be_bytes;
    be_f64: f64 = from_be_bytes;
    le_u32: u32 = from_le_bytes;
    le_u64: u64 = from_le_bytes;
}
