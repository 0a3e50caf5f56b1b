//! The hook through which the parser of a packet's layers reports each header.

use etherparse::IpNumber;

use super::LinkType;
use super::tags::Tag;

/// Observes each header before it is validated. The implementation for `()` compiles to nothing.
pub(super) trait Tracer: Copy {
    fn enter(self, header: Header, bytes: &[u8]);
}

impl Tracer for () {
    fn enter(self, _: Header, _: &[u8]) {}
}

/// What the parser expects at a place in a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Header {
    /// Ethernet or a Linux cooked header.
    Link(LinkType),
    Loopback,
    Nflog,
    Pktap,
    Tag(Tag),
    Mpls,
    Pppoe,
    Ppp,
    Ip,
    Extension(IpNumber),
    /// The payload of a fragment.
    Fragment,
    /// The payload of a whole datagram.
    Protocol(IpNumber),
    Vxlan,
    Geneve,
    Erspan2,
    Erspan3,
    Dns,
}
