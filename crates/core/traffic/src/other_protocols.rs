//! Recognizes data that is not a Kafka frame: other protocols, memory patterns, misaligned frames.

use std::fmt;

use kafkascope_protocol::protocol::REQUEST_LIMITS;

/// Maximum request size of a broker by default (`socket.request.max.bytes`).
const MAX_REQUEST: u32 = 104_857_600;
/// Requests may be newer than the schemas by this many versions.
const NEWER_VERSIONS: i16 = 2;
/// `ZooKeeper`'s four-letter words (Administrator's Guide).
const FOUR_LETTER_WORDS: [&[u8; 4]; 19] = [
    b"conf", b"cons", b"crst", b"dirs", b"dump", b"envi", b"gtmk", b"hash", b"isro", b"mntr", b"ruok", b"srst",
    b"srvr", b"stat", b"stmk", b"wchc", b"wchp", b"wchs", b"orst",
];
const HTTP_METHODS: [&str; 8] = ["GET", "POST", "PUT", "HEAD", "DELETE", "OPTIONS", "CONNECT", "PATCH"];
const PROXY_V2: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";

/// Data recognized in place of a Kafka frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum OtherProtocol {
    /// A TLS record (RFC 8446, section 5.1).
    Tls {
        /// Content type: 20 change cipher spec, 21 alert, 22 handshake, 23 application data, 24 heartbeat.
        content: u8,
        /// Record version. 0x0301 (TLS 1.0) in the first `ClientHello`, regardless of the versions it offers.
        version: u16,
        /// Type of the handshake message or description of the alert, if visible.
        detail: Option<u8>,
    },
    /// An SSL 2 `ClientHello`.
    Ssl2Hello,
    /// An HTTP/1 request and its method.
    HttpRequest(&'static str),
    /// An HTTP/1 response and its status code, if visible.
    HttpResponse(Option<u16>),
    /// The preface of an HTTP/2 connection (RFC 9113, section 3.4).
    Http2,
    /// The SSH greeting (RFC 4253, section 4.2).
    Ssh,
    /// A telnet command (RFC 854 and RFC 1184). Contains its code.
    Telnet(u8),
    /// A PROXY protocol header and its version: 1 or 2.
    Proxy(u8),
    /// A memory fill pattern.
    Fill(u32),
    /// A frame with extra bytes before it.
    ExtraBytes {
        /// Number of extra bytes: 1 to 3.
        extra: usize,
        /// Size of the frame.
        size: u32,
    },
    /// A frame whose first bytes are missing.
    MissingBytes {
        /// Number of missing bytes: 1 to 3.
        missing: usize,
        /// Size of the frame, assuming that the missing bytes are zeros.
        size: u32,
    },
    /// A frame with a little-endian size. Contains the correct size.
    LittleEndianSize(u32),
    /// A `ZooKeeper` command, such as `ruok`.
    ZooKeeper([u8; 4]),
    /// JSON text.
    Json,
    /// The Redis protocol.
    Redis,
    /// Gzip-compressed data (RFC 1952).
    Gzip,
    /// A record batch without a frame, as in log segments. Contains the magic; 0 and 1 are message sets.
    RecordBatch(u8),
    /// A request without its size.
    MissingSize {
        /// API key.
        api_key: i16,
        /// API version.
        api_version: i16,
    },
    /// A captured packet with IP and possibly Ethernet headers, as printed by `tcpdump -X`. Contains the offset of the
    /// TCP payload.
    Packet(usize),
}

impl OtherProtocol {
    /// Name of the protocol, if it is one.
    pub fn protocol(self) -> Option<&'static str> {
        match self {
            Self::HttpRequest(_) | Self::HttpResponse(_) | Self::Http2 => Some("HTTP"),
            Self::Ssh => Some("SSH"),
            Self::Telnet(_) => Some("telnet"),
            Self::Ssl2Hello => Some("SSL 2"),
            Self::Proxy(_) => Some("PROXY protocol"),
            Self::ZooKeeper(_) => Some("ZooKeeper"),
            Self::Redis => Some("Redis"),
            Self::Json => Some("JSON"),
            _ => None,
        }
    }
}

impl fmt::Display for OtherProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Tls { content, version, detail } => write_tls(f, content, version, detail),
            Self::Ssl2Hello => f.write_str("an SSL 2 ClientHello: an old TLS client is connecting to a plaintext port"),
            Self::HttpRequest(method) => write!(
                f,
                "an HTTP request ({method}): a browser, health check or HTTP client is connecting to the Kafka port"
            ),
            Self::HttpResponse(status) => {
                f.write_str("an HTTP response")?;
                if let Some(status) = status {
                    write!(f, " (status {status})")?;
                }
                f.write_str(": the client is connected to a web server or HTTP proxy, not to a broker")
            }
            Self::Http2 => f.write_str("an HTTP/2 preface: an HTTP/2 or gRPC client is connecting to the Kafka port"),
            Self::Ssh => f.write_str("an SSH greeting: this is an SSH server, or a tunnel is misconfigured"),
            Self::Telnet(command) => write_telnet(f, command),
            Self::Proxy(version) => write!(
                f,
                "a PROXY protocol header (version {version}): Kafka does not support it; disable it on the load \
                 balancer"
            ),
            Self::Fill(pattern) => write_fill(f, pattern),
            Self::ExtraBytes { extra, size } => write!(
                f,
                "a frame of size {size} that starts {extra} {} later: the preceding data belongs to something else, \
                 or the copy starts too early",
                plural(extra)
            ),
            Self::MissingBytes { missing, size } => write!(
                f,
                "a frame of size {size} whose first {missing} {} missing: the copy starts too late, or the stream was \
                 read from the wrong offset",
                if missing == 1 { "byte is" } else { "bytes are" }
            ),
            Self::LittleEndianSize(size) => write!(
                f,
                "a frame with a little-endian size ({size}): the sender did not convert it to big-endian, or a hex \
                 dump was read in the wrong byte order"
            ),
            Self::ZooKeeper(word) => write!(
                f,
                "a ZooKeeper command ({}): a ZooKeeper client or monitoring script is connecting to the Kafka port",
                word.escape_ascii()
            ),
            Self::Json => f.write_str(
                "JSON text: a REST proxy client or log shipper is connecting to the Kafka port, or this is \
                 a message value instead of a frame",
            ),
            Self::Redis => f.write_str("the Redis protocol: one end of this connection is a Redis client or server"),
            Self::Gzip => f.write_str("gzip data without a frame: decompress it first"),
            Self::RecordBatch(magic) => write!(
                f,
                "a {} (magic {magic}) without a frame, as in a log segment or records field: --as record-batch decodes \
                 it",
                if magic < 2 { "message set" } else { "record batch" }
            ),
            Self::MissingSize { api_key, api_version } => write!(
                f,
                "a request (API key {api_key}, version {api_version}) without its four-byte size: the copy starts \
                 after it"
            ),
            Self::Packet(payload) => write!(
                f,
                "a captured packet with its headers, as printed by tcpdump -X: the TCP payload starts at byte {payload}"
            ),
        }
    }
}

fn plural(count: usize) -> &'static str {
    if count == 1 { "byte" } else { "bytes" }
}

fn write_tls(f: &mut fmt::Formatter<'_>, content: u8, version: u16, detail: Option<u8>) -> fmt::Result {
    let version = match version {
        0x0300 => "SSL 3.0",
        0x0301 => "TLS 1.0",
        0x0302 => "TLS 1.1",
        0x0303 => "TLS 1.2",
        _ => "TLS 1.3",
    };
    let what = match (content, detail) {
        (20, _) => "change cipher spec",
        (21, Some(40)) => "alert: handshake_failure",
        (21, Some(42)) => "alert: bad_certificate",
        (21, Some(46)) => "alert: certificate_unknown",
        (21, Some(48)) => "alert: unknown_ca",
        (21, Some(70)) => "alert: protocol_version",
        (21, Some(116)) => "alert: certificate_required",
        (21, _) => "alert",
        (22, Some(1)) => "handshake: ClientHello",
        (22, Some(2)) => "handshake: ServerHello",
        (22, _) => "handshake",
        (23, _) => "application data",
        _ => "heartbeat",
    };
    write!(f, "a TLS record ({what}; record version {version}): ")?;
    f.write_str(match (content, detail) {
        (22, Some(1)) => {
            "a client with security.protocol=SSL or SASL_SSL is connecting, possibly to a plaintext listener"
        }
        (21, _) => {
            "one end rejects the TLS parameters of the other, or a plaintext client is connecting to a TLS listener"
        }
        _ => "the connection is encrypted; decrypting it requires its keys (SSLKEYLOGFILE)",
    })
}

fn write_telnet(f: &mut fmt::Formatter<'_>, command: u8) -> fmt::Result {
    let name = match command {
        236 => " (end of file, usually ctrl-d)",
        237 => " (suspend, usually ctrl-z)",
        238 => " (abort, usually ctrl-\\)",
        243 => " (break)",
        244 => " (interrupt, usually ctrl-c)",
        246 => " (are you there)",
        251..=254 => " (negotiation of options)",
        _ => "",
    };
    write!(f, "a telnet command{name}: one end of this connection is telnet, probably to test the port")
}

fn write_fill(f: &mut fmt::Formatter<'_>, pattern: u32) -> fmt::Result {
    let meaning = match pattern {
        0 => "zeros: unwritten memory or file contents, or a preallocated part of a log segment",
        u32::MAX => "-1: a null length instead of a size, or erased memory",
        0xDEAD_BEEF | 0xEFBE_ADDE => "a marker for freed or uninitialized memory",
        0xCCCC_CCCC => "uninitialized stack memory (Microsoft debug build)",
        0xCDCD_CDCD => "uninitialized heap memory (Microsoft debug build)",
        _ => "uninitialized memory",
    };
    write!(f, "the fill pattern 0x{pattern:08X}, {meaning}")
}

/// Recognizes data that should be a Kafka frame. Returns `None` if it is one or nothing is recognized.
pub fn identify_protocol(bytes: &[u8]) -> Option<OtherProtocol> {
    let protocol = tls(bytes).or_else(|| telnet(bytes)).or_else(|| text(bytes)).or_else(|| binary(bytes));
    if protocol.is_some() {
        return protocol;
    }
    if is_frame(bytes) {
        return None;
    }
    // Check for misread frames first. They are identified by their header or length, while any data may look like a
    // batch.
    misread(bytes)
        .or_else(|| record_batch(bytes))
        .or_else(|| header(bytes).map(|(api_key, api_version)| OtherProtocol::MissingSize { api_key, api_version }))
        .or_else(|| fill(bytes))
}

/// Explains why a frame size is invalid. `bytes` is the data from the size on, as far as available. Returns `None` if
/// the size is plausible.
pub fn explain_size(size: i32, bytes: &[u8]) -> Option<String> {
    let field = size.to_be_bytes();
    let bytes = if bytes.starts_with(&field) { bytes } else { &field };
    if let Some(protocol) = identify_protocol(bytes) {
        return Some(format!("{size} is not a frame size: this looks like {protocol}"));
    }
    if size < 0 {
        return Some(format!("the frame size {size} is negative"));
    }
    if field.iter().all(|byte| (b' '..=b'~').contains(byte)) {
        return Some(format!(
            "the frame size {size} is the text \"{}\": this is not a Kafka frame",
            field.escape_ascii()
        ));
    }
    if size.unsigned_abs() > MAX_REQUEST {
        return Some(format!(
            "the frame size {size} exceeds the default limit of brokers (socket.request.max.bytes={MAX_REQUEST})"
        ));
    }
    (size < 4).then(|| format!("the frame size {size} is too small for a correlation id (4 bytes)"))
}

fn be_u16(bytes: &[u8], at: usize) -> Option<u16> {
    bytes.get(at..)?.first_chunk().map(|field| u16::from_be_bytes(*field))
}

fn be_u32(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..)?.first_chunk().map(|field| u32::from_be_bytes(*field))
}

fn tls(bytes: &[u8]) -> Option<OtherProtocol> {
    match *bytes {
        [content @ 20..=24, 3, minor @ 0..=4, ..] if bytes.len() >= 4 => {
            // Records contain at most 2^14 bytes plus overhead. The description of an encrypted alert is not visible.
            let length = be_u16(bytes, 3);
            if length.is_some_and(|length| length == 0 || length > (1 << 14) + 2048) {
                return None;
            }
            let detail = match (content, length) {
                (21, Some(2)) => bytes.get(6).copied(),
                (22, _) => bytes.get(5).copied(),
                _ => None,
            };
            Some(OtherProtocol::Tls { content, version: 0x0300 | u16::from(minor), detail })
        }
        [high, low, 1, major, minor, ..] if high >= 0x80 => {
            let length = usize::from(high & 0x7f) << 8 | usize::from(low);
            let version = matches!((major, minor), (0, 2) | (3, 0..=4));
            (version && length >= 9).then_some(OtherProtocol::Ssl2Hello)
        }
        _ => None,
    }
}

/// Many negative numbers start like a command, so another command or the end of a line must follow it.
fn telnet(bytes: &[u8]) -> Option<OtherProtocol> {
    /// "Interpret as command" precedes each one.
    const IAC: u8 = 255;
    match *bytes {
        [IAC, command @ 236..=249, IAC, 236..=254, ..]
        | [IAC, command @ 236..=249, b'\r', b'\n' | 0, ..]
        // WILL, WON'T, DO and DON'T have the number of an option.
        | [IAC, command @ 251..=254, 0..=49, IAC | b'\r', ..] => Some(OtherProtocol::Telnet(command)),
        _ => None,
    }
}

fn text(bytes: &[u8]) -> Option<OtherProtocol> {
    let method = HTTP_METHODS.iter().find(|method| {
        bytes.strip_prefix(method.as_bytes()).is_some_and(|rest| rest.is_empty() || rest.starts_with(b" "))
            || (bytes.len() == 4 && method.as_bytes().starts_with(bytes))
    });
    if let Some(method) = method.filter(|_| bytes.len() >= 4) {
        return Some(OtherProtocol::HttpRequest(method));
    }
    if bytes.starts_with(b"HTTP") && (bytes.len() == 4 || bytes.starts_with(b"HTTP/")) {
        let status = bytes.get(9..12).and_then(|code| std::str::from_utf8(code).ok()?.parse().ok());
        return Some(OtherProtocol::HttpResponse(status));
    }
    let fixed: [(&[u8], OtherProtocol); 4] = [
        (b"PRI * HTTP/2", OtherProtocol::Http2),
        (b"SSH-", OtherProtocol::Ssh),
        (b"PROXY ", OtherProtocol::Proxy(1)),
        (PROXY_V2, OtherProtocol::Proxy(2)),
    ];
    // Some callers only have the four bytes of the size.
    let starts = |mark: &[u8]| bytes.len() >= 4 && (bytes.starts_with(mark) || mark.starts_with(bytes));
    if let Some((_, protocol)) = fixed.into_iter().find(|(mark, _)| starts(mark)) {
        return Some(protocol);
    }
    let word = bytes.first_chunk::<4>()?;
    let ends = bytes.get(4).is_none_or(u8::is_ascii_whitespace);
    if ends && FOUR_LETTER_WORDS.contains(&word) {
        return Some(OtherProtocol::ZooKeeper(*word));
    }
    if is_redis(bytes) {
        return Some(OtherProtocol::Redis);
    }
    is_json(bytes).then_some(OtherProtocol::Json)
}

fn is_redis(bytes: &[u8]) -> bool {
    let Some((b'*' | b'$', rest)) = bytes.split_first() else {
        return [b"+OK\r".as_slice(), b"+PON", b"-ERR"].iter().any(|start| bytes.starts_with(start));
    };
    let digits = rest.iter().take(10).take_while(|byte| byte.is_ascii_digit()).count();
    digits > 0 && rest.get(digits..).is_some_and(|end| end.starts_with(b"\r\n"))
}

fn is_json(bytes: &[u8]) -> bool {
    let mut tokens = bytes.iter().take(64).filter(|byte| !byte.is_ascii_whitespace());
    // A frame size may contain the same bytes by chance, so require printable text.
    let printable = bytes.iter().take(16).all(|byte| byte.is_ascii_whitespace() || *byte >= b' ' && *byte != 0x7f);
    printable
        && match (tokens.next(), tokens.next()) {
            (Some(b'{'), Some(next)) => matches!(next, b'"' | b'}'),
            (Some(b'['), Some(next)) => matches!(next, b'"' | b'{' | b'[' | b']' | b'0'..=b'9'),
            _ => false,
        }
}

fn binary(bytes: &[u8]) -> Option<OtherProtocol> {
    if let [0x1f, 0x8b, 8, flags, ..] = *bytes
        && flags & 0xe0 == 0
    {
        return Some(OtherProtocol::Gzip);
    }
    packet(bytes).map(OtherProtocol::Packet)
}

/// Returns the offset of a packet's TCP payload.
fn packet(bytes: &[u8]) -> Option<usize> {
    if let Some(payload) = ip_payload(bytes) {
        return Some(payload);
    }
    let ethernet = matches!(be_u16(bytes, 12)?, 0x0800 | 0x86dd);
    if ethernet { ip_payload(bytes.get(14..)?).map(|payload| payload + 14) } else { None }
}

fn ip_payload(bytes: &[u8]) -> Option<usize> {
    const TCP: u8 = 6;
    let (tcp, length) = match bytes.first()? {
        first @ 0x45..=0x4f if *bytes.get(9)? == TCP => (usize::from(first & 0xf) * 4, usize::from(be_u16(bytes, 2)?)),
        0x60..=0x6f if *bytes.get(6)? == TCP => (40, usize::from(be_u16(bytes, 4)?) + 40),
        _ => return None,
    };
    let header = usize::from(bytes.get(tcp + 12)? >> 4) * 4;
    let payload = tcp + header;
    // The total length is 0 if the network card splits the segment (TSO).
    (header >= 20 && payload <= bytes.len() && (length == 0 || length >= payload)).then_some(payload)
}

fn fill(bytes: &[u8]) -> Option<OtherProtocol> {
    let pattern = be_u32(bytes, 0)?;
    match pattern {
        0xAAAA_AAAA | 0xCCCC_CCCC | 0xCDCD_CDCD | 0xDEAD_BEEF | 0xEFBE_ADDE | 0xBAAD_F00D | 0xFEEE_FEEE | u32::MAX => {
            Some(OtherProtocol::Fill(pattern))
        }
        0 if bytes.len() >= 8 && bytes.iter().take(16).all(|byte| *byte == 0) => Some(OtherProtocol::Fill(0)),
        _ => None,
    }
}

/// Whether the data consists of complete frames or starts with a request.
fn is_frame(bytes: &[u8]) -> bool {
    let Some(size) = be_u32(bytes, 0) else {
        return false;
    };
    if (8..=MAX_REQUEST).contains(&size) && bytes.get(4..).is_some_and(|body| header(body).is_some()) {
        return true;
    }
    let mut rest = bytes;
    while let Some(size) = be_u32(rest, 0).filter(|size| *size >= 4) {
        match rest.get(4..).and_then(|body| body.get(size as usize..)) {
            Some([]) => return true,
            Some(next) => rest = next,
            None => return false,
        }
    }
    false
}

/// Reads API key and version of a request header if all of its fields are plausible.
fn header(bytes: &[u8]) -> Option<(i16, i16)> {
    let field = |at| be_u16(bytes, at).map(u16::cast_signed);
    let (api_key, api_version) = (field(0)?, field(2)?);
    let correlation_id = be_u32(bytes, 4)?.cast_signed();
    let client_id = match field(8)? {
        -1 => [].as_slice(),
        length @ 0..=255 => {
            bytes.get(10..).map(|rest| rest.get(..usize::from(length.unsigned_abs())).unwrap_or(rest))?
        }
        _ => return None,
    };
    let (max_key, max_version) = *REQUEST_LIMITS;
    let plausible = (0..=max_key).contains(&api_key)
        && (0..=max_version + NEWER_VERSIONS).contains(&api_version)
        && correlation_id >= 0;
    let printable = client_id.iter().all(|byte| *byte >= b' ' && *byte != 0x7f);
    // Zeros would be a plausible header, too.
    let empty = bytes.iter().take(10).all(|byte| *byte == 0);
    (plausible && printable && !empty).then_some((api_key, api_version))
}

/// Recognizes a batch or message set. Base offset, length and magic are at the same offsets in all formats.
fn record_batch(bytes: &[u8]) -> Option<OtherProtocol> {
    let length = be_u32(bytes, 8)?;
    let magic = *bytes.get(16)?;
    let positive = bytes.first().is_some_and(|byte| *byte < 0x80);
    let plausible = match magic {
        2 => {
            // The rest of the header takes 49 bytes. Only seven attribute bits are defined.
            let attributes = be_u16(bytes, 21).unwrap_or(0);
            let last_offset_delta = be_u32(bytes, 23).unwrap_or(0);
            length >= 49
                && length <= i32::MAX.unsigned_abs()
                && attributes < 0x80
                && last_offset_delta <= i32::MAX.unsigned_abs()
        }
        // CRC, magic, attributes, lengths of key and value.
        0 | 1 => {
            length >= 14
                && ((length as usize) <= bytes.len().saturating_sub(12)
                    || length_by_contents(bytes, magic) == Some(length))
                && bytes.get(17).is_some_and(|attributes| *attributes < 16)
        }
        _ => false,
    };
    (positive && plausible).then_some(OtherProtocol::RecordBatch(magic))
}

/// The length of a message of format 0 or 1 according to those of its key and value. It confirms one whose end is missing.
fn length_by_contents(bytes: &[u8], magic: u8) -> Option<u32> {
    let after_field = |at: u32| {
        let length = be_u32(bytes, at as usize)?;
        at.checked_add(4)?.checked_add(if length == u32::MAX { 0 } else { length })
    };
    // Only format 1 has a timestamp before the key.
    let key = if magic == 0 { 18 } else { 26 };
    Some(after_field(after_field(key)?)? - 12)
}

/// Recognizes a frame whose size has the wrong byte order or offset.
fn misread(bytes: &[u8]) -> Option<OtherProtocol> {
    let first = be_u32(bytes, 0)?;
    // If the size is close to the length of the data, the frame is truncated rather than misread.
    let is_near = (first as usize) >= bytes.len() / 2 && (first as usize) <= bytes.len().saturating_mul(16);
    let is_exact = |size: u32, body: &[u8]| size >= 8 && size as usize == body.len();
    // A short part of a large request is more likely something else.
    let is_request = |size: u32, body: &[u8]| {
        !is_near && (8..=MAX_REQUEST).contains(&size) && size as usize / 1024 <= body.len() && header(body).is_some()
    };
    misread_as(bytes, first, is_exact).or_else(|| misread_as(bytes, first, is_request))
}

fn misread_as(bytes: &[u8], first: u32, fits: impl Fn(u32, &[u8]) -> bool) -> Option<OtherProtocol> {
    // Little-endian sizes are larger than the correct ones.
    if first.swap_bytes() < first && fits(first.swap_bytes(), bytes.get(4..)?) {
        return Some(OtherProtocol::LittleEndianSize(first.swap_bytes()));
    }
    for count in 1..=3 {
        if let Some(size) = be_u32(bytes, count)
            && fits(size, bytes.get(count + 4..)?)
        {
            return Some(OtherProtocol::ExtraBytes { extra: count, size });
        }
        let size = first >> (8 * count);
        if fits(size, bytes.get(4 - count..)?) {
            return Some(OtherProtocol::MissingBytes { missing: count, size });
        }
    }
    None
}

#[cfg(test)]
mod tests;
