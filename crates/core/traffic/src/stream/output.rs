//! Delivers streams to the sink.
#![expect(clippy::inline_always, reason = "the outputs would be copied for each packet")]

use std::sync::Arc;

use kafkascope_base::time::Time;

use super::transport::{Watch, Watcher};
use super::{Connection, ConnectionId, Counters, Direction, End, Extent, Gap, GapCause, Limits, Origin, StreamSink};
use crate::capture::StreamNumbers;
use crate::decisions::{DecisionLog, Place};

/// The current packet, and where results go.
pub(super) struct Output<'a, S: ?Sized> {
    pub(super) sink: &'a mut S,
    pub(super) counters: &'a mut Counters,
    pub(super) limits: &'a Limits,
    /// Memory used by early segments of all streams.
    pub(super) buffered_bytes: &'a mut usize,
    pub(super) watcher: &'a mut Watcher,
    pub(super) packet: u64,
    pub(super) time: Time,
}

impl<S: StreamSink + ?Sized> Output<'_, S> {
    /// Returns the output of one stream. `packets` is the number of packets of the connection so far.
    pub(super) fn stream<'o>(
        &'o mut self,
        notifier: &'o mut ConnectionNotifier,
        direction: Direction,
        packets: u64,
    ) -> StreamOutput<'o, S> {
        StreamOutput {
            sink: self.sink,
            counters: self.counters,
            limits: self.limits,
            buffered_bytes: self.buffered_bytes,
            packet: self.packet,
            time: self.time,
            packets,
            notifier,
            direction,
        }
    }
}

/// Opens and closes a connection in the sink.
#[derive(Debug)]
pub(super) struct ConnectionNotifier {
    pub(super) connection: Connection,
    /// Wireshark's number, and where to note it once the connection has ours.
    pub(super) stream: u32,
    numbers: Arc<StreamNumbers>,
    is_numbered: bool,
    is_open: bool,
    /// The sink ignores the rest of the connection.
    is_refused: bool,
    pub(super) watch: Option<Box<Watch>>,
    /// The last packet whose time is in doubt.
    pub(super) last_untimed: Option<u64>,
    /// The recent work of the sink for this connection, in bytes.
    pub(super) load: u64,
    /// Discarded bytes that the sink hasn't been told of, because it doesn't know the connection yet.
    discarded: u64,
    /// Set once the connection was given up.
    pub(super) skipped: Option<Box<Skipped>>,
    /// It is turned off after the first duplicate, because some captures have every packet twice.
    pub(super) duplicate_log: DecisionLog,
}

/// A segment causes as much work as this many bytes.
const SEGMENT_LOAD: u64 = 4096;

/// What the sink didn't get of a connection that was given up, by [`Direction`].
#[derive(Debug, Default)]
pub(super) struct Skipped {
    pub(super) is_skipping: bool,
    /// It is a subflow of Multipath TCP, and given up for good.
    pub(super) is_subflow: bool,
    pub(super) bytes: [u64; 2],
    /// While bytes are skipped: the end offset of the gap that was already reported to the sink.
    told: [Option<u64>; 2],
}

impl ConnectionNotifier {
    pub(super) fn new(connection: Connection, stream: u32, numbers: Arc<StreamNumbers>) -> Self {
        Self {
            connection,
            stream,
            numbers,
            is_numbered: false,
            is_open: false,
            is_refused: false,
            watch: None,
            last_untimed: None,
            load: 0,
            discarded: 0,
            skipped: None,
            duplicate_log: DecisionLog::Off,
        }
    }

    fn log_duplicate(&mut self, packet: u64) {
        let log = std::mem::take(&mut self.duplicate_log);
        if log.is_on() {
            let decision = format_args!(
                "dropped bytes as duplicates, because earlier packets had their sequence numbers; \
                 later ones aren't logged"
            );
            log.write_at(Place::of(&self.connection, Some(packet)), decision);
        }
    }

    /// Whether the sink knows the connection.
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    pub(super) fn is_numbered(&self) -> bool {
        self.is_numbered
    }

    /// Assigns the next number, unless the connection has one.
    pub(super) fn assign_number(&mut self, counters: &mut Counters) {
        if !self.is_numbered {
            self.is_numbered = true;
            counters.connections += 1;
            self.connection.id = ConnectionId(counters.connections);
            self.numbers.add(counters.connections, self.stream);
        }
    }

    fn open<S: StreamSink + ?Sized>(&mut self, sink: &mut S, counters: &mut Counters) {
        if !self.is_open {
            self.assign_number(counters);
            self.is_open = true;
            counters.subflows += u64::from(self.skipped.as_ref().is_some_and(|skipped| skipped.is_subflow));
            sink.open(&self.connection);
            self.report_discarded(sink);
        }
    }

    fn report_discarded<S: StreamSink + ?Sized>(&mut self, sink: &mut S) {
        if self.is_open && !self.is_refused && self.discarded > 0 {
            sink.discard(self.connection.id, std::mem::take(&mut self.discarded));
        }
    }

    /// Leaves out all further bytes. A subflow only counts once it has data, because backup paths stay idle.
    pub(super) fn give_up_subflow(&mut self, counters: &mut Counters) {
        let skipped = self.skipped.get_or_insert_default();
        skipped.is_skipping = true;
        skipped.is_subflow = true;
        counters.subflows += u64::from(self.is_open);
    }

    pub(super) fn close<S: StreamSink + ?Sized>(&self, sink: &mut S, end: End) {
        if self.is_refused {
            sink.close_undecrypted(&self.connection, end);
        } else if self.is_open {
            sink.close(&self.connection, end);
        }
    }
}

/// The output of one stream.
pub(super) struct StreamOutput<'a, S: ?Sized> {
    sink: &'a mut S,
    pub(super) counters: &'a mut Counters,
    pub(super) limits: &'a Limits,
    pub(super) buffered_bytes: &'a mut usize,
    pub(super) packet: u64,
    pub(super) time: Time,
    /// Packets of the connection so far.
    pub(super) packets: u64,
    notifier: &'a mut ConnectionNotifier,
    direction: Direction,
}

impl<S: StreamSink + ?Sized> StreamOutput<'_, S> {
    #[inline(always)]
    pub(super) fn data(&mut self, bytes: &[u8], origin: Origin) {
        if bytes.is_empty() {
            return;
        }
        self.notifier.open(self.sink, self.counters);
        self.counters.delivered_bytes += bytes.len() as u64;
        if let Some(watch) = &mut self.notifier.watch {
            watch.data(self.direction, bytes, origin);
        }
        if self.notifier.skipped.is_some() && self.skip(origin.offset, bytes.len() as u64) {
            self.discard(bytes.len() as u64);
            return;
        }
        if !self.notifier.is_refused {
            self.notifier.load += bytes.len() as u64 + SEGMENT_LOAD;
            self.sink.data(&self.notifier.connection, self.direction, bytes, origin);
            self.notifier.is_refused = self.sink.refuses();
        }
    }

    /// Whether the time of a packet is in doubt. Buffered data shares the doubt of later packets.
    #[inline(always)]
    pub(super) fn is_untimed(&self, packet: u64) -> bool {
        self.notifier.last_untimed.is_some_and(|last| packet <= last)
    }

    /// Nanoseconds since the first packet of the connection.
    pub(super) fn age(&self) -> i64 {
        self.time.since(self.notifier.connection.opened)
    }

    /// Counts bytes that the stream already has.
    #[inline(always)]
    pub(super) fn count_duplicates(&mut self, bytes: u64) {
        if bytes > 0 {
            self.counters.retransmitted_bytes += bytes;
            self.notifier.log_duplicate(self.packet);
        }
    }

    pub(super) fn gap(&mut self, offset: u64, missing: u64, cause: GapCause) {
        if missing == 0 {
            return;
        }
        self.notifier.open(self.sink, self.counters);
        self.counters.gaps += 1;
        if let Some(watch) = &mut self.notifier.watch {
            watch.gap();
        }
        match cause {
            GapCause::Truncated => self.counters.truncated_bytes += missing,
            _ => self.counters.missing_bytes += missing,
        }
        if !self.skip(offset, missing) {
            self.pass_gap(offset, missing, Extent::Exact, cause);
        }
    }

    /// See [`StreamSink::discard`].
    #[cold]
    pub(super) fn discard(&mut self, bytes: u64) {
        self.notifier.discarded += bytes;
        self.notifier.report_discarded(self.sink);
    }

    /// Tells the sink now that a stream was given up at this offset, instead of with its next bytes.
    pub(super) fn interrupt(&mut self, offset: u64) {
        if !self.notifier.is_open {
            return;
        }
        let Some(skipped) = &mut self.notifier.skipped else { return };
        let Some(told) = skipped.told.get_mut(self.direction as usize) else { return };
        if told.is_none() {
            *told = Some(offset + 1);
            self.pass_gap(offset, 1, Extent::Unknown, GapCause::BufferLimit);
        }
    }

    /// Returns whether the next bytes are left out. The sink gets a gap where that begins, so that it doesn't wait for
    /// the rest of a message, and another one where it ends.
    #[cold]
    fn skip(&mut self, offset: u64, length: u64) -> bool {
        let Some(Skipped { is_skipping, bytes, told, .. }) = self.notifier.skipped.as_deref_mut() else { return false };
        let is_skipping = *is_skipping;
        let Some((bytes, told)) = bytes.iter_mut().zip(told).nth(self.direction as usize) else { return false };
        let gap = if is_skipping {
            *bytes += length;
            told.is_none().then(|| offset..*told.insert(offset + length))
        } else {
            told.take().map(|start| start..offset)
        };
        if let Some(gap) = gap.filter(|gap| !gap.is_empty()) {
            self.pass_gap(gap.start, gap.end - gap.start, Extent::Unknown, GapCause::BufferLimit);
        }
        is_skipping
    }

    fn pass_gap(&mut self, offset: u64, missing: u64, extent: Extent, cause: GapCause) {
        let gap = Gap { offset, missing, extent, cause, packet: self.packet, time: self.time };
        if !self.notifier.is_refused {
            self.sink.gap(&self.notifier.connection, self.direction, gap);
            self.notifier.is_refused = self.sink.refuses();
        }
    }
}
