//! TCP reassembly: turns segments into connections and ordered byte streams.
//!
//! [`Reassembler`] takes segments in capture order and passes the data of both sides to a [`StreamSink`]. Segments
//! that arrive in order aren't copied. Early segments are buffered until the bytes before them arrive, or are given
//! up and reported as a [`Gap`].
//!
//! Where RFC 9293 doesn't help a passive observer, these rules apply:
//!
//! - **The first copy wins.** Bytes received before are dropped and counted as retransmitted; if they differ from
//!   bytes that are still buffered, that is counted as a conflict. Keep-alives are handled as retransmissions, so
//!   their garbage byte does no harm.
//! - **Missing bytes are given up** once the receiver has acknowledged them (or was never seen), and 256 packets of
//!   the connection or 2 s of capture time have passed; when buffers exceed the [`Limits`], oldest first; and when
//!   the connection closes. An acknowledgment isn't enough: captures of several queues may contain it, and the
//!   answer, before the data. In a stream, time also passes without packets (see `silence`).
//! - **A stream without SYN** starts with its first bytes. It is buffered for 8 packets of the connection, 200 ms or
//!   64 kB, or until live input pauses, in case segments are out of order; lower sequence numbers are dropped later.
//!   A single byte doesn't start a stream: it is probably a keep-alive. If neither SYN was captured, both streams are
//!   delivered together, in packet order.
//! - **A segment more than 16 MiB away** from the expected sequence number is dropped. If the next one continues it,
//!   more than a window was lost, and the stream continues there after a gap.
//! - **A SYN with another sequence number** on known ports is a new connection, which closes the old one. Of two SYN-ACKs for
//!   the same SYN, the one counts that the following segments continue.
//! - **A SYN that is repeated after a RST** continues the attempt to connect, unless the last one was 4 s or more before.
//!   If it is accepted, what came between the SYNs is forgotten.
//! - **A RST** closes a connection 2 s of capture time or 32 packets later, since earlier data may still arrive. It
//!   is ignored if its sequence number is too old (RFC 5961, section 3.2) or its sender continues.
//! - **Closed connections** are remembered so that late retransmissions don't reopen them, as are connections with
//!   only a SYN: the latest 65,536 of both.
//! - **A SYN without an answer** is reported ([`StreamSink::unreachable`]) when it is refused, or after 2 s: at the
//!   next SYN of the connection, or when the connection is forgotten. If only one direction was captured, later packets
//!   show that there was an answer.
//! - **A side without packets** counts as not captured, unless the other side keeps repeating its first bytes and
//!   acknowledges nothing new. Then it is silent.
//! - **Connections** are numbered once both sides have sent a SYN, or at the first data, so scans get no numbers.
//!   The sink learns of them when there is data or a gap ([`StreamSink::open`]).
//! - **Captured bytes that aren't delivered** are reported once ([`StreamSink::discard`]): those before the start of a
//!   stream, in a gap that was given up, far away, after the end, or of a connection that was given up.
//! - **A subflow of Multipath TCP** is given up once it is known not to carry all data of its connection.
//! - **A connection before and after NAT** is one connection, with the endpoints that its client sees.
//! - **At the limit of connections** ([`Limits::connections`]), an idle one is closed.

mod captured;
mod flow;
mod half;
mod limits;
mod output;
mod silence;
mod sink;
mod spans;
mod table;
mod tls;
mod trace;
mod transport;

pub use limits::{Counters, Limits};
pub(crate) use silence::{MAX_SILENCE, Silence};
pub use sink::{
    Close, Connection, ConnectionId, Direction, End, Extent, FirstClose, Gap, GapCause, Mark, Origin, StreamSink,
    TcpNumbers,
};
pub use spans::Spans;
pub use table::Reassembler;
pub(crate) use tls::TlsDecryptor;
pub(crate) use tls::body_length;
#[cfg(test)]
pub(crate) use tls::starts_record;
pub use tls::{
    Alert, Certificate, Counters as TlsCounters, Handshake, KeyLog, OpenHellos, Searches, Stage, Suite, Tls,
    TlsVersion, WithoutHellos, tls_record_length, tls_records_in,
};
pub use trace::{Anchor, Notes, TlsTrace, Trace, Traced};
pub use transport::{Obstacle, ObstacleKind, Peer, Sent, Stall, Start, Transport, Unheard, Usage, Waits};

#[cfg(test)]
mod tests;
