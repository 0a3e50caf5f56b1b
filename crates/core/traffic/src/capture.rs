//! Reads capture files and extracts TCP segments.
//!
//! [`CaptureReader`] reads pcap, pcapng and snoop as a stream, without copying or allocating for each packet.
//! [`Captures`] merges several captures by time and decompresses them. [`Segments`] strips link layer, tunnels, IP
//! and TCP headers, and reassembles IP fragments. This module doesn't look at Kafka's messages.
//!
//! References: draft-ietf-opsawg-pcap (pcap), draft-ietf-opsawg-pcapng (pcapng), the link-layer header types of
//! tcpdump.org, RFC 791, RFC 8200, RFC 9293.

mod arrival;
mod background;
mod backlog;
mod banner;
mod built_in;
mod bytes;
mod captures;
mod clocks;
mod container;
mod copies;
mod counters;
mod description;
mod diagnosis;
pub mod drops;
mod error;
mod extras;
mod file;
mod fingerprint;
mod folders;
mod fragments;
mod generator;
mod ip;
mod layers;
mod limit;
mod links;
mod local_clients;
mod multipath;
mod names;
mod network;
mod notice;
mod outline;
mod outlook;
pub mod own_blocks;
pub(crate) mod own_comments;
mod packet;
mod pcap;
mod pcapng;
mod pipe;
mod positioned;
mod preview;
mod process;
mod quotes;
mod reader;
mod recover;
mod rewindable;
mod rewriting;
mod segment;
mod segments;
mod signals;
mod source;
mod stamps;
mod stream_copies;
mod stream_numbers;
mod tags;
mod tcp_options;
pub mod temporary;
mod trace;
mod tracer;
mod undecoded;
mod waiting;
mod window;

pub use arrival::Pace;
pub(crate) use backlog::{Backlog, Load};
pub use built_in::BuiltInCapture;
pub use bytes::ByteOrder;
pub use captures::{
    Captures, Damage, FindEnd, MAX_COPY, OpenError, OpenOptions, Opened, PipeFilter, Reread, open_input,
};
pub use clocks::Overlap;
pub use container::unpacked;
pub use counters::{PacketCounters, PayloadCounters};
pub use description::{Flow, InputDescription};
pub use error::{Alteration, CaptureError, OtherContent};
pub use extras::Extras;
pub(crate) use fingerprint::{Fingerprint, MIN_RANDOM, Viewpoint};
pub use folders::{expand_folders, is_capture, with_other_extension};
pub use generator::Generator;
pub use limit::{EndTime, StreamLimit};
pub use local_clients::{LocalClient, LocalClients, Owner};
pub(crate) use multipath::{Mapping, MultipathOption};
pub use names::{Interface, InterfaceId, Names};
pub(crate) use network::Network;
pub use notice::{Answer, Notice, NoticeKind};
pub use outline::TcpOutline;
pub use outlook::Outlook;
pub(crate) use outlook::TOLERANCE;
pub use packet::{Comments, CommentsAt, LinkType, Location, Packet, PacketDirection};
#[cfg(target_os = "linux")]
pub use pipe::enlarge_pipe;
pub use pipe::read_pipe;
pub use process::{Process, is_process_stamp, is_wrong_stamp};
pub(crate) use quotes::quoted_segment;
pub use reader::CaptureReader;
pub use rewriting::{DataKind, DatagramKey, IpFragment, PacketLayout};
pub use segment::{Segment, SkipReason};
pub use segments::{Segments, segment};
pub(crate) use signals::Signals;
pub use source::{Source, Spool};
pub(crate) use stamps::Stamps;
pub use stream_numbers::StreamNumbers;
pub(crate) use trace::{Step, trace};
pub(crate) use tracer::Header;
pub use undecoded::Busiest;
pub(crate) use undecoded::{Tally, undecoded_udp_port};
pub use waiting::Poll;

#[cfg(test)]
mod tests;
