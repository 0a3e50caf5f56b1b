//! IPv4 and IPv6 headers.
//!
//! References: RFC 791 (IPv4), RFC 8200 (IPv6), RFC 4302 (authentication header).
#![expect(clippy::inline_always, reason = "a packet would be copied at each call")]

use std::net::IpAddr;

use etherparse::{
    IpAuthHeaderSlice, IpNumber, Ipv4HeaderSlice, Ipv6FragmentHeaderSlice, Ipv6HeaderSlice, Ipv6RawExtHeaderSlice,
    ip_number,
};

use super::SkipReason;
use super::tracer::{Header, Tracer};

/// Maximum length of a packet without a length in its header. Segmentation offload makes packets of some hundred
/// kilobytes.
const MAX_LENGTH_WITHOUT_HEADER: u32 = 1024 * 1024;

/// Addresses and payload of an IP packet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ip<'a> {
    pub(super) source: IpAddr,
    pub(super) destination: IpAddr,
    pub(super) hop_limit: u8,
    /// Identification of IPv4, or flow label of IPv6.
    pub(super) label: u32,
    /// Protocol of the payload.
    pub(super) protocol: IpNumber,
    pub(super) payload: &'a [u8],
    /// Payload bytes that weren't captured.
    pub(super) missing: u32,
    /// Set if the payload is a fragment.
    pub(super) fragment: Option<Fragment>,
}

/// Position of a fragment in its datagram.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fragment {
    pub(super) identification: u32,
    pub(super) offset: usize,
    /// More fragments follow.
    pub(super) more: bool,
}

impl<'a> Ip<'a> {
    /// Parses the headers. `truncated` is the number of bytes missing after `bytes`, which matters only if the
    /// header has no length.
    pub(super) fn parse(
        bytes: &'a [u8],
        truncated: u32,
        verify_checksum: bool,
        tracer: impl Tracer,
    ) -> Result<Self, SkipReason> {
        tracer.enter(Header::Ip, bytes);
        let mut ip = match bytes.first().map(|byte| byte >> 4) {
            Some(4) => Self::version_4(bytes, truncated, verify_checksum),
            Some(6) => Self::version_6(bytes, truncated),
            _ => Err(SkipReason::InvalidHeaders),
        }?;
        ip.skip_extensions(tracer)?;
        Ok(ip)
    }

    /// Parses an IPv4 header, without extension headers.
    #[inline(always)]
    pub(super) fn version_4(bytes: &'a [u8], truncated: u32, verify_checksum: bool) -> Result<Self, SkipReason> {
        let header = Ipv4HeaderSlice::from_slice(bytes).map_err(|_| SkipReason::InvalidHeaders)?;
        if verify_checksum && header.header_checksum() != header.to_header().calc_header_checksum() {
            return Err(SkipReason::Checksum);
        }
        let length = header.slice().len();
        let claimed = usize::from(header.total_len());
        if claimed != 0 && claimed < length {
            return Err(SkipReason::InvalidHeaders);
        }
        let rest = bytes.get(length..).unwrap_or_default();
        let (payload, missing) = limit(rest, claimed.saturating_sub(length), claimed == 0, truncated)?;
        let fragment = Fragment {
            identification: header.identification().into(),
            offset: usize::from(header.fragments_offset().value()) * 8,
            more: header.more_fragments(),
        };
        Ok(Self {
            source: header.source_addr().into(),
            destination: header.destination_addr().into(),
            hop_limit: header.ttl(),
            label: fragment.identification,
            protocol: header.protocol(),
            payload,
            missing,
            fragment: header.is_fragmenting_payload().then_some(fragment),
        })
    }

    /// Parses an IPv6 header, without extension headers.
    #[inline(always)]
    pub(super) fn version_6(bytes: &'a [u8], truncated: u32) -> Result<Self, SkipReason> {
        let header = Ipv6HeaderSlice::from_slice(bytes).map_err(|_| SkipReason::InvalidHeaders)?;
        let rest = bytes.get(header.slice().len()..).unwrap_or_default();
        let claimed = usize::from(header.payload_length());
        let (payload, missing) = limit(rest, claimed, claimed == 0, truncated)?;
        Ok(Self {
            source: header.source_addr().into(),
            destination: header.destination_addr().into(),
            hop_limit: header.hop_limit(),
            label: header.flow_label().value(),
            protocol: header.next_header(),
            payload,
            missing,
            fragment: None,
        })
    }

    /// Skips extension headers, up to a fragment header.
    pub(super) fn skip_extensions(&mut self, tracer: impl Tracer) -> Result<(), SkipReason> {
        while self.fragment.is_none() {
            let (next, length) = match (self.protocol, self.source) {
                (
                    ip_number::IPV6_HEADER_HOP_BY_HOP
                    | ip_number::IPV6_ROUTE_HEADER
                    | ip_number::IPV6_DESTINATION_OPTIONS,
                    IpAddr::V6(_),
                ) => {
                    tracer.enter(Header::Extension(self.protocol), self.payload);
                    let header =
                        Ipv6RawExtHeaderSlice::from_slice(self.payload).map_err(|_| SkipReason::InvalidHeaders)?;
                    (header.next_header(), header.slice().len())
                }
                (ip_number::IPV6_FRAGMENTATION_HEADER, IpAddr::V6(_)) => {
                    tracer.enter(Header::Extension(self.protocol), self.payload);
                    let header =
                        Ipv6FragmentHeaderSlice::from_slice(self.payload).map_err(|_| SkipReason::InvalidHeaders)?;
                    // A datagram may consist of a single fragment (RFC 6946).
                    self.fragment = header.is_fragmenting_payload().then(|| Fragment {
                        identification: header.identification(),
                        offset: usize::from(header.fragment_offset().value()) * 8,
                        more: header.more_fragments(),
                    });
                    (header.next_header(), header.slice().len())
                }
                (ip_number::AUTHENTICATION_HEADER, _) => {
                    tracer.enter(Header::Extension(self.protocol), self.payload);
                    let header = IpAuthHeaderSlice::from_slice(self.payload).map_err(|_| SkipReason::InvalidHeaders)?;
                    (header.next_header(), header.slice().len())
                }
                _ => break,
            };
            self.protocol = next;
            self.payload = self.payload.get(length..).unwrap_or_default();
        }
        Ok(())
    }
}

/// Limits the payload to the length in the header, and returns how many bytes are missing.
fn limit(bytes: &[u8], claimed: usize, is_unknown: bool, truncated: u32) -> Result<(&[u8], u32), SkipReason> {
    if is_unknown {
        // Captured before segmentation offload, which sets the length.
        return if truncated <= MAX_LENGTH_WITHOUT_HEADER {
            Ok((bytes, truncated))
        } else {
            Err(SkipReason::InvalidHeaders)
        };
    }
    Ok((bytes.get(..claimed).unwrap_or(bytes), claimed.saturating_sub(bytes.len()) as u32))
}
