//! Recognizes SASL tokens by their bytes, wherever a mistake has put them.
//!
//! The result shouldn't depend on the secret in a token, or it would tell something about it. So [`find_token`] only
//! compares what comes before the secret, and otherwise only needs it to be text.

use std::ops::Range;

use memchr::memmem;

use crate::wire::{self, Bytes, kerberos};

/// A token is looked for after this many bytes at most: enough for a header's tagged fields and a length in any form.
const MAX_PREFIX: usize = 6;
/// Tagged fields, or a stray int32, may follow a token.
const MAX_SUFFIX: usize = 4;
/// Longer tokens are only examined this far.
const MAX_EXAMINED: usize = 4096;

/// Finds a token near the start of some bytes. Returns an offset in it that comes before any secret.
pub(crate) fn find_token(bytes: &[u8]) -> Option<usize> {
    let bytes = bytes.get(..MAX_EXAMINED).unwrap_or(bytes);
    find_marker(bytes).or_else(|| Some(find_plain(bytes)?.separator))
}

/// Like `find_token`, for bytes that claim to be something harmless. Names and numbers next to a mistake can resemble a
/// token of PLAIN, which is no evidence unless the token has its own length before it.
pub fn is_token(bytes: &[u8]) -> bool {
    let bytes = bytes.get(..MAX_EXAMINED).unwrap_or(bytes);
    if find_marker(bytes).is_some() {
        return true;
    }
    let password = find_plain(bytes).and_then(|token| bytes.get(token.password));
    password.is_some_and(|password| is_one_value(bytes, 0) || !is_ordinary_field(password))
}

/// Finds a broker's token with a secret, near the start of a response or by itself. Returns its offset.
pub fn find_broker_token(bytes: &[u8]) -> Option<usize> {
    /// A size, a header, an error code, an empty error message and a length take 16 bytes, and a mistake may add some.
    const MAX_OFFSET: usize = 24;
    let bytes = bytes.get(..MAX_EXAMINED).unwrap_or(bytes);
    (0..=MAX_OFFSET).find(|offset| bytes.get(*offset..).is_some_and(starts_with_broker_token))
}

/// In SCRAM, the first token has the salt, and the final one the signature (RFC 5802, section 7). In Kerberos, each has a
/// cipher text or a checksum.
#[inline]
pub(super) fn starts_with_broker_token(bytes: &[u8]) -> bool {
    /// Real signatures are much longer, but their end may be missing.
    const MIN_SIGNATURE: usize = 6;
    let is_base64 = |byte: &&u8| byte.is_ascii_alphanumeric() || b"+/".contains(byte);
    match bytes {
        [b'r', b'=', rest @ ..] => {
            let nonce = rest.iter().take_while(|byte| byte.is_ascii_graphic() && **byte != b',').count();
            rest.get(nonce..).is_some_and(|rest| rest.starts_with(b",s="))
        }
        [b'v', b'=', rest @ ..] => rest.iter().take_while(is_base64).count() >= MIN_SIGNATURE,
        _ => kerberos::starts_like_token_of_login(bytes),
    }
}

/// Whether a body is one string or byte array with a length in any form, like that of `SaslAuthenticate`.
pub(super) fn is_one_value(body: &[u8], missing: u32) -> bool {
    let is_filled = |value: &[u8]| {
        let input = Bytes::new(value);
        let lengths = [wire::length16(input), wire::length32(input), wire::length_compact(input)];
        lengths.into_iter().flatten().any(|(rest, length)| {
            let available = rest.len() as u64 + u64::from(missing);
            let surplus = length.filter(|length| *length > 0).and_then(|length| available.checked_sub(length.into()));
            // The one byte is the count of tagged fields.
            matches!(surplus, Some(0 | 1))
        })
    };
    is_filled(body) || body.strip_prefix(&[0]).is_some_and(is_filled)
}

/// Whether the bytes in the place of a password are rather a number, an id, or a string with its length.
fn is_ordinary_field(word: &[u8]) -> bool {
    word.len() <= size_of::<i32>() || str::from_utf8(word).is_err() || starts_with_own_length(word)
}

/// Whether a word is a string that is so long that its length, fixed or compact, is a character.
fn starts_with_own_length(word: &[u8]) -> bool {
    word.first().is_some_and(|first| matches!(word.len().checked_sub(usize::from(*first)), Some(0 | 1)))
}

fn find_marker(bytes: &[u8]) -> Option<usize> {
    (0..=MAX_PREFIX).find(|offset| bytes.get(*offset..).is_some_and(starts_with_marker))
}

/// Whether a token that is text throughout starts anywhere in a string.
pub(super) fn contains_text_token(text: &[u8]) -> bool {
    let text = text.get(..MAX_EXAMINED).unwrap_or(text);
    (0..text.len()).any(|offset| text.get(offset..).is_some_and(starts_with_scram_or_bearer))
}

/// Whether bytes start like a token of any mechanism but PLAIN, which has no fixed part.
fn starts_with_marker(bytes: &[u8]) -> bool {
    match bytes {
        _ if kerberos::starts_like_token(bytes) => true,
        // AWS_MSK_IAM sends a signed request as JSON.
        [b'{', b'"', rest @ ..] => memmem::find(rest, b"\"x-amz-").is_some(),
        _ => starts_with_scram_or_bearer(bytes),
    }
}

/// Both start with a GS2 header (RFC 5801), which the final message of SCRAM repeats in base64 (RFC 5802).
#[inline]
fn starts_with_scram_or_bearer(bytes: &[u8]) -> bool {
    match bytes {
        [b'n' | b'y', b',', rest @ ..] => rest.starts_with(b",") || rest.starts_with(b"a="),
        [b'p', b'=', rest @ ..] => rest.starts_with(b"tls-"),
        [b'c', b'=', rest @ ..] => {
            [b"biw", b"bix", b"eSw", b"eSx", b"cD1"].iter().any(|start| rest.starts_with(*start))
        }
        _ => false,
    }
}

/// Where the parts of a token of PLAIN are.
struct Plain {
    /// The NUL before the user.
    separator: usize,
    password: Range<usize>,
}

/// Finds a token of PLAIN (RFC 4616) that the bytes end with: a user and a password, each after a NUL.
fn find_plain(bytes: &[u8]) -> Option<Plain> {
    /// A length that reads as a character, the authorization id, the user and the password.
    const MAX_WORDS: usize = 4;
    let is_text = |byte: &&u8| (b' '..0xff).contains(*byte);
    let prefix = bytes.get(..MAX_PREFIX).unwrap_or(bytes);
    let after_length = prefix.iter().rposition(|byte| (1..b' ').contains(byte)).map_or(0, |last| last + 1);
    let zeros = bytes.iter().skip(after_length).take_while(|byte| **byte == 0).count();

    let (mut user, mut password) = (None, None);
    let mut start = after_length + zeros;
    for _ in 0..MAX_WORDS {
        let length = bytes.iter().skip(start).take_while(is_text).count();
        if length == 0 {
            break;
        }
        user = password.replace(start..start + length);
        if bytes.get(start + length) != Some(&0) {
            break;
        }
        start += length + 1;
    }
    let (user, password) = (user?, password?);

    let separator = user.start.checked_sub(1).filter(|offset| bytes.get(*offset) == Some(&0))?;
    let is_at_end = bytes.len() - password.end <= MAX_SUFFIX;
    (is_at_end && !starts_with_own_length(bytes.get(user)?)).then_some(Plain { separator, password })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_tokens_after_any_length() {
        let kerberos = b"\x60\x82\x02\x9c\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\0ticket";
        let tokens: [(&[u8], usize); 9] = [
            (b"\0alice\0open sesame", 0),
            (b"\0a\0b", 0),
            (b"alice\0alice\0open sesame", 5),
            (b"n,,n=alice,r=fyko", 0),
            (b"c=biws,r=fyko,p=v0X8", 0),
            (b"n,a=alice,\x01auth=Bearer abc\x01\x01", 0),
            (br#"{"version":"2020_10_22","x-amz-signature":"abc"}"#, 0),
            (kerberos, 0),
            (b"\x05\x04\0\xff\0\x0c\0\0", 0),
        ];
        let prefixes: [&[u8]; 7] = [b"", b"\x1c", b"\0\x1c", b"\0A", b"\0\xa5\x01", b"\0\0\0\x1b", b"\0\0\0\0\x1b"];
        for (token, offset) in tokens {
            for prefix in prefixes {
                for suffix in [&b""[..], b"\0", b"\0\0\0\0"] {
                    let bytes = [prefix, token, suffix].concat();
                    assert_eq!(find_token(&bytes), Some(prefix.len() + offset), "{}", bytes.escape_ascii());
                }
            }
        }
    }

    #[test]
    fn ordinary_bodies_are_no_tokens() {
        let long_names = [&[0, 32][..], &[b'g'; 32], &[0, 36], &[b'm'; 36]].concat();
        let short_and_long = [&b"\0\x05group\0\x24"[..], &[b'm'; 36]].concat();
        for body in [
            &long_names[..],
            &short_and_long,
            b"",
            b"\0\x07orders\0\0",
            b"\0\0\0\x01\0\x06orders",
            b"\0\x08{\"a\":1}\0",
            b"\xff\xff\0\x01\0\0u0\0\0\0\0",
            b"\0alice\0bob\0\0\0\x01\0\x02ab",
        ] {
            assert_eq!(find_token(body), None, "{}", body.escape_ascii());
        }
    }
}
