//! The headers of fixed length that switches put in front of a frame's payload. The parser of layers and the packet tree
//! both read them from this table.
//!
//! References: IEEE 802.1Q (VLAN tags and, from 802.1ah, the I-TAG), RFC 1042 (SNAP), and the fields that Wireshark
//! shows for Cisco's headers.

use etherparse::EtherType;

use crate::packet_tree::spec::Format::{Bytes, Decimal, Hex};
use crate::packet_tree::spec::{Spec, Summary, bits, ether_type, field, flag, packed};

/// A header of fixed length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag {
    Vlan,
    VirtualNetwork,
    Time,
    Snap,
    FabricPath,
    Backbone,
}

/// What follows a tag.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// The payload that the tag's last two bytes name.
    EtherType,
    /// A whole Ethernet frame.
    Frame,
}

/// What is known of a tag.
pub(crate) struct TagLayout {
    pub(crate) name: &'static str,
    /// Wireshark's name.
    pub(crate) field: &'static str,
    pub(crate) summary: Summary,
    pub(crate) fields: &'static [Spec],
    pub(super) next: Next,
    /// The bits of its first field that tell one network from another.
    network_mask: u32,
}

const VLAN: TagLayout = TagLayout {
    name: "VLAN",
    field: "vlan",
    summary: &[("ID ", "vlan.id")],
    fields: &[
        packed(
            "Tag",
            "",
            2,
            &[
                bits("Priority", "vlan.priority", 0xe000, Decimal),
                flag("Drop eligible", "vlan.dei", 0x1000),
                bits("ID", "vlan.id", 0x0fff, Decimal),
            ],
        ),
        ether_type("vlan.etype"),
    ],
    next: Next::EtherType,
    network_mask: 0x0fff,
};

const VN_TAG: TagLayout = TagLayout {
    name: "VN-Tag",
    field: "vntag",
    summary: &[("interface ", "vntag.src"), (" → ", "vntag.dst")],
    fields: &[
        packed(
            "Tag",
            "",
            4,
            &[
                flag("From the bridge", "vntag.dir", 0x8000_0000),
                flag("Pointer", "vntag.ptr", 0x4000_0000),
                bits("Destination", "vntag.dst", 0x3fff_0000, Decimal),
                flag("Looped", "vntag.looped", 0x8000),
                bits("Version", "vntag.version", 0x3000, Decimal),
                bits("Source", "vntag.src", 0x0fff, Decimal),
            ],
        ),
        ether_type("vntag.etype"),
    ],
    next: Next::EtherType,
    network_mask: 0,
};

const TIME_TAG: TagLayout = TagLayout {
    name: "Cisco time tag",
    field: "ttag",
    summary: &[("", "ttag.type")],
    fields: &[field("Timestamp", "", 6, Decimal), ether_type("ttag.type")],
    next: Next::EtherType,
    network_mask: 0,
};

const SNAP: TagLayout = TagLayout {
    name: "LLC/SNAP",
    field: "llc",
    summary: &[("", "llc.type")],
    fields: &[
        field("Destination SAP", "llc.dsap", 1, Hex),
        field("Source SAP", "llc.ssap", 1, Hex),
        field("Control", "llc.control", 1, Hex),
        field("Organization", "", 3, Bytes),
        ether_type("llc.type"),
    ],
    next: Next::EtherType,
    network_mask: 0,
};

const FABRIC_PATH: TagLayout = TagLayout {
    name: "FabricPath",
    field: "cfp",
    summary: &[("forwarding tag ", "cfp.ftag")],
    fields: &[packed(
        "Tag",
        "",
        2,
        &[bits("Forwarding tag", "cfp.ftag", 0xffc0, Decimal), bits("Time to live", "cfp.ttl", 0x003f, Decimal)],
    )],
    next: Next::Frame,
    network_mask: 0,
};

const BACKBONE: TagLayout = TagLayout {
    name: "802.1ah",
    field: "ieee8021ah",
    summary: &[("service ", "ieee8021ah.isid")],
    fields: &[packed(
        "Tag",
        "",
        4,
        &[
            bits("Priority", "ieee8021ah.priority", 0xe000_0000, Decimal),
            flag("Drop eligible", "ieee8021ah.drop", 0x1000_0000),
            flag("Use customer addresses", "ieee8021ah.nca", 0x0800_0000),
            bits("Service instance", "ieee8021ah.isid", 0x00ff_ffff, Decimal),
        ],
    )],
    next: Next::Frame,
    network_mask: 0x00ff_ffff,
};

impl Tag {
    /// The tag that an `EtherType` announces. SNAP has none: it follows a length.
    pub(super) fn of(ether_type: u16) -> Option<Self> {
        match EtherType(ether_type) {
            EtherType::VLAN_TAGGED_FRAME | EtherType::PROVIDER_BRIDGING | EtherType::VLAN_DOUBLE_TAGGED_FRAME => {
                Some(Self::Vlan)
            }
            EtherType(0x8926) => Some(Self::VirtualNetwork),
            EtherType(0x8988) => Some(Self::Time),
            EtherType(0x8903) => Some(Self::FabricPath),
            EtherType(0x88e7) => Some(Self::Backbone),
            _ => None,
        }
    }

    pub(crate) fn layout(self) -> &'static TagLayout {
        match self {
            Self::Vlan => &VLAN,
            Self::VirtualNetwork => &VN_TAG,
            Self::Time => &TIME_TAG,
            Self::Snap => &SNAP,
            Self::FabricPath => &FABRIC_PATH,
            Self::Backbone => &BACKBONE,
        }
    }
}

impl TagLayout {
    pub(super) fn length(&self) -> usize {
        self.fields.iter().map(|field| field.length).sum()
    }

    /// The network that the tag at the start of some bytes names, or 0.
    pub(super) fn network(&self, bytes: &[u8]) -> u32 {
        let first_field = bytes.iter().take(self.fields.first().map_or(0, |field| field.length));
        first_field.fold(0, |number, byte| number << 8 | u32::from(*byte)) & self.network_mask
    }
}
