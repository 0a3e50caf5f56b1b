//! What a pcapng file has besides packets. Any of it may be private, so a redacted slice leaves it out and says so.

/// A kind of blocks or options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extra {
    PacketComments,
    /// Flags, hashes, verdicts, ids of processes and custom options.
    PacketOptions,
    FileComments,
    /// The options of sections and interfaces, such as names, addresses, capture filters and the operating system.
    HostDetails,
    HostNames,
    Statistics,
    Keys,
    /// Journal entries, Apple's processes, custom blocks and all unknown ones.
    OtherBlocks,
}

const NAMES: [(Extra, &str); 8] = [
    (Extra::PacketComments, "packet comments"),
    (Extra::PacketOptions, "packet options"),
    (Extra::FileComments, "file comments"),
    (Extra::HostDetails, "host and interface details"),
    (Extra::HostNames, "host names"),
    (Extra::Statistics, "capture statistics"),
    (Extra::Keys, "decryption keys"),
    (Extra::OtherBlocks, "other pcapng blocks"),
];

/// The kinds of blocks and options that were seen, apart from those that a slice has too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extras(pub(super) u8);

impl Extras {
    /// Their names, such as `packet comments`.
    pub fn names(self) -> Vec<&'static str> {
        NAMES.iter().filter(|(extra, _)| self.has(*extra)).map(|(_, name)| *name).collect()
    }

    /// For a file that has kept those.
    #[must_use]
    pub fn without_packet_comments(self) -> Self {
        Self(self.0 & !(1 << Extra::PacketComments as u8))
    }

    pub(super) fn has(self, extra: Extra) -> bool {
        self.0 & (1 << extra as u8) != 0
    }

    pub(super) fn add(&mut self, extra: Extra) {
        self.0 |= 1 << extra as u8;
    }
}
