//! What DNS and ICMP say about connections.
//!
//! References: RFC 1035 (DNS), RFC 792 and 1191 (ICMP), RFC 4443 (`ICMPv6`).

use std::net::{IpAddr, SocketAddr};

use etherparse::ip_number;
use kafkascope_base::time::Time;
use simple_dns::rdata::RData;
use simple_dns::{PacketFlag, QTYPE, RCODE, TYPE};

use super::Packet;
use super::ip::Ip;
use super::layers::{Content, LayerParser};

/// A packet that isn't TCP, but may explain a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// Number of the packet.
    pub packet: u64,
    /// Its capture time.
    pub time: Time,
    /// What it says.
    pub kind: NoticeKind,
}

/// The contents of a [`Notice`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NoticeKind {
    /// A query for the addresses of a name, or its response.
    Lookup {
        /// Who asks.
        host: IpAddr,
        /// In lower case, and only with the characters of host names.
        name: Box<str>,
        /// It asks for IPv6 addresses.
        is_ipv6: bool,
        /// `None` in a query.
        answer: Option<Answer>,
    },
    /// A TCP segment wasn't delivered.
    Undeliverable {
        /// Who says so.
        reporter: IpAddr,
        /// Source and destination of the segment.
        ends: [SocketAddr; 2],
        /// Such as `host unreachable`.
        reason: &'static str,
    },
}

/// The first addresses of a name, sorted, or why there are none.
pub type Answer = Result<Vec<IpAddr>, &'static str>;

/// What resolvers offer for UDP at most (RFC 6891, section 6.2.5). It also limits the work for compressed names.
const MAX_DNS: usize = 4096;
const MAX_ADDRESSES: usize = 16;

impl Notice {
    /// `None` for any other packet, also for IP fragments.
    pub fn of(packet: &Packet<'_>) -> Option<Self> {
        let Ok(Content::Notice(ip)) = LayerParser::parse(packet, false) else { return None };
        let (&[kind, code, ..], body) = ip.payload.split_first_chunk::<8>()?;
        let kind = if ip.protocol == ip_number::UDP {
            NoticeKind::of_dns([ip.source, ip.destination], body)
        } else {
            undeliverable(&ip, (kind, code), body)
        };
        Some(Self { packet: packet.number, time: packet.time, kind: kind? })
    }
}

impl NoticeKind {
    /// Reads a DNS message, given its source and destination.
    pub fn of_dns([source, destination]: [IpAddr; 2], bytes: &[u8]) -> Option<Self> {
        let message = simple_dns::Packet::parse(bytes.get(..MAX_DNS).unwrap_or(bytes)).ok()?;
        let [question] = &message.questions[..] else { return None };
        let QTYPE::TYPE(kind @ (TYPE::A | TYPE::AAAA)) = question.qtype else { return None };
        let name = question.qname.as_bytes().collect::<Vec<_>>().join(&b'.').to_ascii_lowercase();
        let is_host = !name.is_empty() && name.iter().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(byte));
        let name = String::from_utf8(name).ok().filter(|_| is_host)?.into();
        let addresses = message.answers.iter().filter_map(|record| match &record.rdata {
            RData::A(it) => Some(IpAddr::from(it.address.to_be_bytes())),
            RData::AAAA(it) => Some(IpAddr::from(it.address.to_be_bytes())),
            _ => None,
        });
        let mut addresses: Vec<IpAddr> = addresses.take(MAX_ADDRESSES).collect();
        addresses.sort_unstable();
        let answer = message.has_flags(PacketFlag::RESPONSE).then(|| match message.rcode() {
            // The client asks again over TCP.
            _ if message.has_flags(PacketFlag::TRUNCATION) => Ok(addresses),
            RCODE::NoError if addresses.is_empty() => Err("no address"),
            RCODE::NoError => Ok(addresses),
            RCODE::NameError => Err("NXDOMAIN"),
            RCODE::ServerFailure => Err("SERVFAIL"),
            RCODE::Refused => Err("REFUSED"),
            _ => Err("an error"),
        });
        Some(Self::Lookup {
            host: if answer.is_some() { destination } else { source },
            name,
            is_ipv6: kind == TYPE::AAAA,
            answer,
        })
    }
}

/// `quoted` is the start of the packet that the error is about.
fn undeliverable(ip: &Ip<'_>, (kind, code): (u8, u8), quoted: &[u8]) -> Option<NoticeKind> {
    let reason = match (ip.protocol == ip_number::ICMP, kind, code) {
        (true, 3, 0) | (false, 1, 0) => "network unreachable",
        (true, 3, 1) | (false, 1, 3) => "host unreachable",
        (true, 3, 3) | (false, 1, 4) => "port unreachable",
        (true, 3, 4) | (false, 2, _) => "packet too big",
        (true, 3, 9 | 10 | 13) | (false, 1, 1 | 5 | 6) => "administratively prohibited",
        (true, 3, _) | (false, 1, _) => "destination unreachable",
        (true, 11, _) | (false, 3, _) => "time exceeded",
        _ => return None,
    };
    let is_tcp = |it: &Ip<'_>| it.protocol == ip_number::TCP && it.fragment.is_none_or(|fragment| fragment.offset == 0);
    let original = Ip::parse(quoted, 0, false, ()).ok().filter(is_tcp)?;
    let &[a, b, c, d] = original.payload.first_chunk()?;
    let ends = [(original.source, [a, b]), (original.destination, [c, d])]
        .map(|(host, port)| (host, u16::from_be_bytes(port)).into());
    Some(NoticeKind::Undeliverable { reporter: ip.source, ends, reason })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Laid out as in RFC 1035, section 4.1: the question, and an answer that points to its name.
    const RESPONSE: &[u8] = b"\x12\x34\x81\x80\0\x01\0\x01\0\0\0\0\x05Kafka\x04shop\0\0\x01\0\x01\
        \xc0\x0c\0\x01\0\x01\0\0\0\x3c\0\x04\x0a\0\0\x07";

    fn read(bytes: &[u8]) -> Option<NoticeKind> {
        NoticeKind::of_dns([[10, 0, 0, 53].into(), [10, 0, 0, 2].into()], bytes)
    }

    #[test]
    fn reads_an_answer() {
        let (host, answer) = ([10, 0, 0, 2].into(), Some(Ok(vec![[10, 0, 0, 7].into()])));
        assert_eq!(
            read(RESPONSE),
            Some(NoticeKind::Lookup { host, name: "kafka.shop".into(), is_ipv6: false, answer })
        );
    }

    #[test]
    fn damaged_messages_give_host_names_or_nothing() {
        let mut random = fastrand::Rng::with_seed(53);
        for _ in 0..50_000 {
            let mut bytes = RESPONSE.to_vec();
            bytes.extend((0..random.u8(..30)).map(|_| random.u8(..)));
            for _ in 0..random.u8(1..5) {
                bytes[random.usize(..RESPONSE.len())] = [random.u8(..), random.u8(..66), 0xc0][random.usize(..3)];
            }
            bytes.truncate(random.usize(..200));
            if let Some(NoticeKind::Lookup { name, .. }) = read(&bytes) {
                assert!(name.len() <= 255 && name.bytes().all(|byte| byte.is_ascii_graphic()), "{name:?}");
            }
        }
    }
}
