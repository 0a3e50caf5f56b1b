//! Extracts TCP segments from packets, reassembling IP fragments.

use kafkascope_base::time::Time;

use super::fragments::FragmentBuffer;
use super::ip::{Fragment, Ip};
use super::layers::{Content, LayerParser};
use super::outline::flags_and_window;
use super::{Location, Packet, Segment, SkipReason, Spool};

#[cfg(test)]
mod tests;

/// Returns the TCP segment of a single packet. Fragments aren't reassembled, and checksums aren't verified: network
/// cards fill them in after the capture.
///
/// # Errors
/// If the packet has none, see [`SkipReason`].
pub fn segment<'a>(packet: &Packet<'a>) -> Result<Segment<'a>, SkipReason> {
    match LayerParser::parse(packet, false)? {
        Content::Segment(segment, _) => Ok(segment),
        Content::Notice(_) => Err(SkipReason::NotTcp),
        Content::Fragment(..) => Err(SkipReason::Fragment),
    }
}

/// Extracts TCP segments from packets and reassembles IP fragments.
#[derive(Default)]
pub struct Segments {
    fragments: FragmentBuffer,
    /// The last reassembled datagram.
    datagram: Vec<u8>,
    /// Where reassembled datagrams are stored, and the index of that source.
    spool: Option<(Spool, u16)>,
    verify_checksums: bool,
    /// See [`Segments::take_reassembled`].
    reassembled: Option<[u8; 4]>,
}

impl Segments {
    /// Skips packets with a wrong TCP or IPv4 header checksum. Truncated packets aren't checked.
    pub(crate) fn verify_checksums(&mut self) {
        self.verify_checksums = true;
    }

    /// Stores reassembled datagrams, so that they can be read again. `source` becomes the source of their [`Location`].
    pub fn keep(&mut self, spool: Spool, source: u16) {
        self.spool = Some((spool, source));
    }

    /// As [`segment`], but the packet that completes a fragmented datagram has the segment of the whole datagram.
    ///
    /// # Errors
    /// If the packet has none, see [`SkipReason`].
    pub fn segment<'a>(&'a mut self, packet: &Packet<'a>) -> Result<Segment<'a>, SkipReason> {
        if self.verify_checksums {
            return self.parse_layers(packet);
        }
        LayerParser::parse_common(packet, || self.parse_layers(packet))
    }

    #[inline(never)]
    fn parse_layers<'a>(&'a mut self, packet: &Packet<'a>) -> Result<Segment<'a>, SkipReason> {
        let origin = (packet.time, packet.place);
        let (mut parser, mut ip, mut place) = match LayerParser::parse(packet, self.verify_checksums)? {
            Content::Segment(segment, _) => return Ok(segment),
            Content::Notice(_) => return Err(SkipReason::NotTcp),
            Content::Fragment(parser, ip, fragment) => {
                let (ip, place) = self.reassemble(&ip, fragment, origin)?;
                (parser.without_data(), ip, place)
            }
        };
        // A datagram may contain a tunnel with another fragment. The parser limits the depth.
        loop {
            let datagram = std::mem::take(&mut self.datagram);
            match parser.parse_datagram(ip, &datagram, place)? {
                Content::Notice(_) => return Err(SkipReason::NotTcp),
                Content::Fragment(inner, inner_ip, fragment) => {
                    (ip, place) = self.reassemble(&inner_ip, fragment, origin)?;
                    parser = inner.without_data();
                }
                Content::Segment(_, inner) => {
                    self.reassembled = Some(flags_and_window(inner.payload));
                    self.datagram = datagram;
                    break;
                }
            }
        }
        match parser.parse_datagram(ip, &self.datagram, place)? {
            Content::Segment(segment, _) => Ok(segment),
            Content::Notice(_) => Err(SkipReason::NotTcp),
            Content::Fragment(..) => Err(SkipReason::Fragment),
        }
    }

    /// Adds a fragment. Once the datagram is complete, returns its headers and position; its payload is in
    /// `self.datagram`.
    fn reassemble(
        &mut self,
        ip: &Ip<'_>,
        fragment: Fragment,
        (time, origin): (Time, Location),
    ) -> Result<(Ip<'static>, Location), SkipReason> {
        if !FragmentBuffer::accepts(ip.protocol) {
            return Err(SkipReason::NotTcp);
        }
        let (protocol, bytes) = self.fragments.add(ip, fragment, time).ok_or(SkipReason::Fragment)?;
        self.datagram.clear();
        self.datagram.extend_from_slice(bytes);
        let place = Spool::store(&mut self.spool, bytes);
        let ip = Ip { protocol, payload: &[], missing: 0, fragment: None, ..*ip };
        Ok((ip, place.derived_from(origin)))
    }

    /// The segment that was reassembled since the last call, if any: the bytes of its header with flags and window.
    pub(crate) fn take_reassembled(&mut self) -> Option<[u8; 4]> {
        self.reassembled.take()
    }

    /// Drops incomplete datagrams at the end of the capture.
    pub fn finish(&mut self) {
        self.fragments.finish();
    }

    /// Number of fragments whose datagram was never complete.
    pub(crate) fn lost_fragments(&self) -> u64 {
        self.fragments.lost()
    }
}
