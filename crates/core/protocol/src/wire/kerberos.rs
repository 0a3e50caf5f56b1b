//! Splits the tokens of the SASL mechanism GSSAPI (RFC 4752) into their fields.
//!
//! A token is split completely or not at all. After a wrong length, a name could extend into a cipher text, and nothing
//! says that the broker's Kerberos library refuses what isn't known here.

use kafkascope_base::der::{BIT_STRING, Der, EXPLICIT, GENERAL_STRING, INTEGER, OCTET_STRING, OID, SEQUENCE};

/// The name of the SASL mechanism.
pub const MECHANISM: &str = "GSSAPI";

/// The object identifier of Kerberos 5, 1.2.840.113554.1.2.2 (RFC 1964, section 1).
const KERBEROS: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";

/// `[APPLICATION 0]`. The numbers of the other tags of this class are added to it.
const APPLICATION: u8 = 0x60;

// The types of tokens (RFC 4121, sections 4.1 and 4.2.6.2; RFC 1964, section 1.2.2).
const AP_REQ: [u8; 2] = [1, 0];
const AP_REP: [u8; 2] = [2, 0];
const LEGACY_WRAP: [u8; 2] = [2, 1];
const WRAP: [u8; 2] = [5, 4];

const FILLER: u8 = 0xff;
/// The encryption types have no other checksums (RFC 3962, RFC 6803, RFC 8009).
const CHECKSUM_LENGTHS: [usize; 3] = [12, 16, 24];

/// A token and its fields.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct KerberosToken {
    /// The name of the schema in `schemas/layouts` that has its fields.
    pub schema: &'static str,
    /// They cover the token in order.
    pub(crate) pieces: Vec<Piece>,
}

/// Consecutive bytes of a token. Fields have the names of their schema.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Piece {
    /// Tags and lengths of DER.
    Headers { length: usize },
    /// The value of a field.
    Value { field: &'static str, length: usize },
    /// An element of the enclosing array.
    Element { length: usize },
    /// A struct or an array.
    Group { field: &'static str, pieces: Vec<Piece> },
}

/// Splits a token. `None` if it is of another kind, damaged, incomplete, or followed by other bytes.
pub(crate) fn split_token(token: &[u8]) -> Option<KerberosToken> {
    let mut reader = Reader { input: token, pieces: Vec::new() };
    let schema =
        if token.starts_with(&WRAP) { reader.wrap()? } else { reader.inside(APPLICATION, Reader::framed_token)? };
    reader.input.is_empty().then_some(KerberosToken { schema, pieces: reader.pieces })
}

/// Whether bytes start like a token of Kerberos. This depends on nothing secret.
#[inline]
pub fn starts_like_token(bytes: &[u8]) -> bool {
    match bytes {
        [APPLICATION, 0..=0x7f, rest @ ..]
        | [APPLICATION, 0x81, _, rest @ ..]
        | [APPLICATION, 0x82, _, _, rest @ ..] => Der(rest).take(OID) == Some(KERBEROS),
        [_, _, 0..=7, FILLER, ..] => bytes.starts_with(&WRAP),
        _ => false,
    }
}

/// Like [`starts_like_token`], for a place where no token is expected. The start of a wrap token alone could be the id of
/// a fetch session, so the length of a checksum has to follow, as in every login (RFC 4752, section 3).
#[inline]
pub(crate) fn starts_like_token_of_login(bytes: &[u8]) -> bool {
    let has_checksum = || matches!(bytes, [_, _, _, _, 0, length, ..] if CHECKSUM_LENGTHS.contains(&(*length).into()));
    starts_like_token(bytes) && (!bytes.starts_with(&WRAP) || has_checksum())
}

struct Reader<'b> {
    /// What is left of the innermost value.
    input: &'b [u8],
    pieces: Vec<Piece>,
}

/// The grammar. The methods for whole tokens return the name of their schema.
impl Reader<'_> {
    /// A token that starts with its mechanism (RFC 2743, section 3.1).
    fn framed_token(&mut self) -> Option<&'static str> {
        if self.inside(OID, |oid| oid.rest("MechanismOid"))? != KERBEROS {
            return None;
        }
        match self.fixed("TokenType")? {
            AP_REQ => self.ap_req(),
            AP_REP => self.ap_rep(),
            LEGACY_WRAP => self.legacy_wrap(),
            _ => None,
        }
    }

    /// RFC 4120, section 5.5.1.
    fn ap_req(&mut self) -> Option<&'static str> {
        self.application(14, |request| {
            request.integer(0, "ProtocolVersion")?;
            request.integer(1, "MessageType")?;
            request.member(2, BIT_STRING, |options| {
                options.fixed::<1>("UnusedBits")?;
                options.fixed::<4>("Options")
            })?;
            request.group("Ticket", |ticket| ticket.inside(EXPLICIT + 3, Self::ticket))?;
            request.group("Authenticator", |authenticator| authenticator.encrypted_data(4))
        })?;
        Some("SaslGssapiRequest")
    }

    /// RFC 4120, section 5.5.2.
    fn ap_rep(&mut self) -> Option<&'static str> {
        self.application(15, |reply| {
            reply.integer(0, "ProtocolVersion")?;
            reply.integer(1, "MessageType")?;
            reply.encrypted_data(2)
        })?;
        Some("SaslGssapiReply")
    }

    /// RFC 4120, section 5.3.
    fn ticket(&mut self) -> Option<()> {
        self.application(1, |ticket| {
            ticket.integer(0, "TicketFormat")?;
            ticket.member(1, GENERAL_STRING, |realm| realm.rest("Realm"))?;
            ticket.member(2, SEQUENCE, |name| {
                name.integer(0, "NameType")?;
                name.member(1, SEQUENCE, |parts| parts.group("ServicePrincipal", Self::strings))
            })?;
            ticket.encrypted_data(3)
        })
    }

    /// The member of a sequence with this number, which is an `EncryptedData` (RFC 4120, section 5.2.9).
    fn encrypted_data(&mut self, number: u8) -> Option<()> {
        self.member(number, SEQUENCE, |data| {
            data.integer(0, "EncryptionType")?;
            if data.input.starts_with(&[EXPLICIT + 1]) {
                // Read-only domain controllers of Active Directory leave out the zero before a high bit, so a sign is
                // only tolerated in four bytes.
                let version = data.member(1, INTEGER, |version| version.rest("KeyVersion"))?;
                if !matches!(version, [..0x80] | [..0x80, _] | [..0x80, _, _] | [_, _, _, _] | [0, _, _, _, _]) {
                    return None;
                }
            }
            data.member(2, OCTET_STRING, |cipher| cipher.rest("Cipher"))?;
            Some(())
        })
    }

    /// RFC 4121, section 4.2.6.2.
    fn wrap(&mut self) -> Option<&'static str> {
        const SCHEMA: &str = "SaslGssapiWrap";
        const SEALED: u8 = 2;

        self.fixed::<2>("TokenType")?;
        let [flags] = self.fixed("WrapFlags")?;
        let [FILLER] = self.fixed("Filler")? else { return None };
        let extra_count = usize::from(u16::from_be_bytes(self.fixed("ExtraCount")?));
        let rotation = usize::from(u16::from_be_bytes(self.fixed("RightRotationCount")?));
        self.fixed::<8>("SequenceNumber")?;
        if flags & SEALED != 0 {
            self.rest("Cipher")?;
            return Some(SCHEMA);
        }

        let checksum = extra_count;
        if !CHECKSUM_LENGTHS.contains(&checksum) {
            return None;
        }
        let message = self.input.len().checked_sub(checksum)?;
        if rotation == 0 {
            self.security_layer(message)?;
            self.take("Checksum", checksum)?;
        } else if rotation == checksum {
            // Windows rotates the checksum to the front.
            self.take("Checksum", checksum)?;
            self.security_layer(message)?;
        } else {
            return None;
        }
        Some(SCHEMA)
    }

    /// The format for keys of DES, triple DES and RC4 (RFC 1964, section 1.2.2; RFC 4757, section 7.3).
    fn legacy_wrap(&mut self) -> Option<&'static str> {
        const SCHEMA: &str = "SaslGssapiLegacyWrap";
        const HMAC_SHA1_DES3: [u8; 2] = [4, 0];
        const NOT_SEALED: [u8; 2] = [0xff, 0xff];
        const BLOCK: usize = 8;
        const SHA1_LENGTH: usize = 20;

        let checksum = match self.fixed("SigningAlgorithm")? {
            HMAC_SHA1_DES3 => SHA1_LENGTH,
            [0..=2 | 0x11, 0] => BLOCK,
            _ => return None,
        };
        let sealing = self.fixed("SealingAlgorithm")?;
        let [FILLER, FILLER] = self.fixed("Filler")? else { return None };
        self.take("EncryptedSequenceNumber", BLOCK)?;
        self.take("Checksum", checksum)?;
        if sealing != NOT_SEALED {
            self.rest("Cipher")?;
            return Some(SCHEMA);
        }

        self.take("Confounder", BLOCK)?;
        // Each byte of the padding has its length.
        let last = *self.input.last().filter(|last| (1..=BLOCK).contains(&usize::from(**last)))?;
        self.security_layer(self.input.len().checked_sub(last.into())?)?;
        self.rest("Padding")?.iter().all(|byte| *byte == last).then_some(SCHEMA)
    }

    /// The message of `length` bytes with which each side ends the login (RFC 4752, section 3.1).
    fn security_layer(&mut self, length: usize) -> Option<()> {
        /// One bit each for no protection, integrity and confidentiality.
        const ALL_LAYERS: u8 = 0b111;
        // With other bits, the header is probably wrong about the place of the checksum.
        let layers @ [..=ALL_LAYERS] = self.fixed("SecurityLayers")? else { return None };
        let size: [u8; 3] = self.fixed("MaxBufferSize")?;
        let identity_length = length.checked_sub(layers.len() + size.len())?;
        if identity_length == 0 {
            return Some(());
        }
        let identity = self.take("AuthorizationId", identity_length)?;
        // Some clients send the NUL that ends their string. Other bytes that aren't text may be a part of the checksum.
        let identity = str::from_utf8(identity.strip_suffix(&[0]).unwrap_or(identity)).ok()?;
        (!identity.contains(char::is_control)).then_some(())
    }
}

/// The building blocks of the grammar.
impl<'b> Reader<'b> {
    /// Reads a tag and its length, and lets `read` consume all of the content.
    fn inside<T>(&mut self, tag: u8, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        if !self.input.starts_with(&[tag]) {
            return None;
        }
        let mut der = Der(self.input);
        let (_, content_length) = der.header()?;
        let header_length = self.input.len() - der.0.len();
        match self.pieces.last_mut() {
            Some(Piece::Headers { length }) => *length += header_length,
            _ => self.pieces.push(Piece::Headers { length: header_length }),
        }

        let (content, after) = der.0.split_at_checked(content_length)?;
        self.input = content;
        let result = read(self)?;
        let unread = std::mem::replace(&mut self.input, after);
        unread.is_empty().then_some(result)
    }

    /// `[APPLICATION number] SEQUENCE`
    fn application(&mut self, number: u8, read: impl FnOnce(&mut Self) -> Option<()>) -> Option<()> {
        self.inside(APPLICATION + number, |outer| outer.inside(SEQUENCE, read))
    }

    /// `[number]` around a value with this tag.
    fn member<T>(&mut self, number: u8, tag: u8, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        self.inside(EXPLICIT + number, |outer| outer.inside(tag, read))
    }

    /// `[number] Int32`
    fn integer(&mut self, number: u8, field: &'static str) -> Option<()> {
        let content = self.member(number, INTEGER, |integer| integer.rest(field))?;
        (1..=size_of::<i32>()).contains(&content.len()).then_some(())
    }

    /// The content of a `SEQUENCE OF KerberosString`.
    fn strings(&mut self) -> Option<()> {
        while !self.input.is_empty() {
            let string = self.inside(GENERAL_STRING, |string| Some(std::mem::take(&mut string.input)))?;
            self.pieces.push(Piece::Element { length: string.len() });
        }
        Some(())
    }

    /// Makes one field of all that `read` consumes.
    fn group(&mut self, field: &'static str, read: impl FnOnce(&mut Self) -> Option<()>) -> Option<()> {
        let outer = std::mem::take(&mut self.pieces);
        read(self)?;
        let pieces = std::mem::replace(&mut self.pieces, outer);
        self.pieces.push(Piece::Group { field, pieces });
        Some(())
    }

    fn take(&mut self, field: &'static str, length: usize) -> Option<&'b [u8]> {
        let value = self.input.split_off(..length)?;
        self.pieces.push(Piece::Value { field, length });
        Some(value)
    }

    fn fixed<const LENGTH: usize>(&mut self, field: &'static str) -> Option<[u8; LENGTH]> {
        self.take(field, LENGTH)?.try_into().ok()
    }

    fn rest(&mut self, field: &'static str) -> Option<&'b [u8]> {
        self.take(field, self.input.len())
    }
}
