//! Link types with headers of variable length, and advice for those that aren't supported.
//!
//! References: `LINKTYPE_PKTAP` and `LINKTYPE_NFLOG` of tcpdump.org.

use std::ops::Range;

use super::bytes::{ByteOrder, padded};
use super::{LinkType, SkipReason};

/// Strips Apple's PKTAP header, version 1 or 2. Returns the link type of the frame after it.
pub(super) fn pktap(bytes: &[u8]) -> Result<(LinkType, &[u8]), SkipReason> {
    const PACKET: u32 = 1;

    let [first, second, third, ..] = ByteOrder::Little.words::<10>(bytes).ok_or(SkipReason::InvalidHeaders)?;
    let (length, min_length, link) = match second {
        _ if is_pktap_version_2(bytes) => (first & 0xff, 40, second >> 16),
        PACKET => (first, 108, third),
        _ => return Err(SkipReason::NotTcp),
    };
    let frame = bytes.get(length as usize..).filter(|_| length >= min_length);
    u16::try_from(link).ok().map(LinkType).zip(frame).ok_or(SkipReason::InvalidHeaders)
}

/// Where the PKTAP header at the start of some bytes has the ids, names and UUIDs of the process and of the one that it
/// acts for. The offsets are those of `struct pktap_header` and `struct pktap_v2_hdr` in XNU's `pktap.h`.
pub(super) fn pktap_processes(bytes: &[u8]) -> Vec<Range<usize>> {
    let Ok((_, frame)) = pktap(bytes) else { return Vec::new() };
    let length = bytes.len() - frame.len();
    // In version 2, these are the only fields of variable length, besides the name of the interface.
    if is_pktap_version_2(bytes) { vec![28..36, 40..length] } else { vec![52..76, 84..108, 124..length] }
}

/// Both versions have their flags at the same offset.
pub(super) fn is_pktap_version_2(header: &[u8]) -> bool {
    const VERSION_2: u32 = 0x0008_0000;
    ByteOrder::Little.words::<10>(header).is_some_and(|[.., flags]| flags & VERSION_2 != 0)
}

/// Finds the IP packet among the attributes of a message from Linux's packet filter.
pub(super) fn nflog(bytes: &[u8]) -> Result<&[u8], SkipReason> {
    const FAMILY_BRIDGE: u8 = 7;
    const FAMILY_NETDEV: u8 = 5;
    const FAMILY_ARP: u8 = 3;
    const PAYLOAD: u16 = 9;

    let Some((&[family, 0, _, _], mut rest)) = bytes.split_first_chunk() else {
        return Err(SkipReason::InvalidHeaders);
    };
    // Attributes have the byte order of the capturing host. The type of the first one is a small number.
    let order = if rest.get(2) == Some(&0) { ByteOrder::Big } else { ByteOrder::Little };
    while let Some((&[length_0, length_1, type_0, type_1], value)) = rest.split_first_chunk() {
        let length = order.u16([length_0, length_1]).checked_sub(4).ok_or(SkipReason::InvalidHeaders)?.into();
        if order.u16([type_0, type_1]) == PAYLOAD {
            let is_ip = matches!(value.first().map(|byte| byte >> 4), Some(4 | 6));
            if !is_ip && matches!(family, FAMILY_ARP | FAMILY_BRIDGE | FAMILY_NETDEV) {
                break;
            }
            // The snap length may have cut it.
            return Ok(value.get(..length).unwrap_or(value));
        }
        rest = value.get(padded(length)..).ok_or(SkipReason::InvalidHeaders)?;
    }
    Err(SkipReason::NotTcp)
}

/// Whether a frame is 802.11 data with IP inside. pktmon of Windows labels such frames as Ethernet.
pub(super) fn is_wifi(frame: &[u8]) -> bool {
    const DATA: u8 = 0x08;
    const QOS_DATA: u8 = 0x88;
    let header = match frame.first() {
        Some(&DATA) => 24,
        Some(&QOS_DATA) => 26,
        _ => return false,
    };
    let ether_type = frame.get(header..).and_then(|llc| llc.strip_prefix(b"\xaa\xaa\x03\0\0\0"));
    matches!(ether_type, Some([0x08, 0x00, ..] | [0x86, 0xdd, ..]))
}

impl LinkType {
    /// What an unsupported link type is, and how to get packets that can be read.
    pub fn advice(self) -> &'static str {
        match self {
            Self::IEEE802_11 => {
                "802.11; remove its header with: editcap -L -C 32 -T rawip IN OUT, or -C 34 for QoS frames"
            }
            Self(119 | 127 | 163 | 192) => "802.11 with radio headers; capture without monitor mode",
            Self(197) => "ERF; convert with: editcap -F pcap -T ether IN OUT",
            Self(252) => "PDUs exported by Wireshark; open the original capture, with --keylog for TLS",
            _ => "if IP follows a header of N bytes, remove that with: editcap -L -C N -T rawip IN OUT",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_payload_after_any_attributes_and_never_in_a_cut_header() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..200 {
            let mut logged = vec![2, 0, 0, 0];
            for _ in 0..random.u8(..6) {
                let length = random.u8(..30);
                logged.extend([length + 4, 0, random.u8(1..9), 0]);
                logged.extend((0..length.next_multiple_of(4)).map(|_| random.u8(..)));
            }
            logged.extend([7, 0, 9, 0]);
            assert!((0..logged.len()).all(|end| nflog(&logged[..end]).is_err()));
            logged.extend(b"Eip\0");
            assert_eq!(nflog(&logged), Ok(&b"Eip"[..]));

            let (length, link) = (random.u8(..), random.u8(..));
            let tapped = [&[length, 0, 0, 0, 1, 0, 0, 0, link][..], &[0; 191]].concat();
            let expected = (108..=200).contains(&length).then(|| (LinkType(link.into()), &tapped[length.into()..]));
            assert_eq!(pktap(&tapped).ok(), expected);
        }
        assert_eq!(nflog(&[2, 0, 0, 0, 0, 0, 1, 0]), Err(SkipReason::InvalidHeaders));
    }
}
