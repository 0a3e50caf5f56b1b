//! Reads capture files of all supported formats.
#![expect(clippy::inline_always, reason = "a packet would be copied at each call")]

use std::io::{self, Read};

use kafkascope_base::time::Time;

use super::file::Lost;
use super::outlook::{self, Lookout, Position};
use super::packet::PacketRange;
use super::pcap::{self, Pcap};
use super::pcapng::{self, PcapNg};
use super::window::Window;
use super::{Alteration, CaptureError, Comments, Location, Names, Packet, banner, diagnosis, recover};

/// Reads the packets of a pcap, pcapng or snoop file. The format is detected from the first bytes. Files that
/// were joined with `cat` are read one after the other.
///
/// The input is read as a stream, so pipes are supported, and memory use is bounded. The reader has a large buffer;
/// there is no need for a `BufReader`.
///
/// After damage, reading continues with the next valid record or block: see [`CaptureReader::next`].
pub struct CaptureReader<R> {
    window: Window<R>,
    /// Set while the current file isn't pcapng.
    pcap: Option<Pcap>,
    /// It lasts from one such file to the next, as it does through sections.
    pcapng: PcapNg,
    /// Packets that earlier snoop files have dropped.
    earlier_drops: u64,
    lookout: Lookout,
    /// Reading beyond the next packet can't block.
    pub(super) may_read_ahead: bool,
    /// The number of the last packet, or of a later block that Wireshark numbers too.
    last_number: u64,
    /// Length of the packet returned last, which is still in the window.
    done: usize,
    /// The next packet, if it has been located but not returned yet.
    next: Option<PacketRange>,
    /// Key logs before the next packet, or before the one returned last.
    secrets: Vec<u8>,
    is_finished: bool,
    damage: DamageCounters,
    /// The name of the capture, if decisions about it are logged.
    logged_name: Option<Box<str>>,
}

/// Damaged regions that are reported one by one.
const MAX_REPORTS: u64 = 20;

#[derive(Default)]
struct DamageCounters {
    reported: u64,
    /// Regions beyond [`MAX_REPORTS`], and their total length.
    others: u64,
    other_bytes: u64,
}

impl<R: Read> CaptureReader<R> {
    /// Reads the file header.
    ///
    /// # Errors
    /// If the input isn't a capture, is truncated within its header, or can't be read.
    pub fn new(reader: R) -> Result<Self, CaptureError> {
        let mut window = Window::new(reader);
        let io = |source| CaptureError::Io { offset: 0, source };
        banner::skip_before_header(&mut window).map_err(io)?;
        let (pcap, pcapng) = if let Some(pcap) = Pcap::open(&mut window)? {
            (Some(pcap), PcapNg::default())
        } else if let Some(pcapng) = PcapNg::open(&mut window).map_err(|error| {
            // Its magic number survives conversion to UTF-8.
            diagnosis::altered_header(window.around(diagnosis::PREFIX)).map_or(error, CaptureError::Altered)
        })? {
            (None, pcapng)
        } else {
            return Err(diagnosis::not_a_capture(window.fill(diagnosis::PREFIX).map_err(io)?));
        };
        Ok(Self {
            window,
            pcap,
            pcapng,
            earlier_drops: 0,
            lookout: Lookout::default(),
            may_read_ahead: false,
            last_number: 0,
            done: 0,
            next: None,
            secrets: Vec::new(),
            is_finished: false,
            damage: DamageCounters::default(),
            logged_name: None,
        })
    }

    /// Stores host and interface names of the file in `names`. `capture` is the name of the file itself.
    #[must_use]
    pub(crate) fn with_names(mut self, names: Names, capture: &str) -> Self {
        names.add_capture(capture);
        self.pcapng.use_names(names, capture);
        self
    }

    /// Logs its format, and from now on where it resumes after damage.
    pub(super) fn log_as(&mut self, name: &str) {
        let format = self.pcap.as_ref().map_or("pcapng", Pcap::format_name);
        log::debug!("{name}: read as {format}, because of the magic number in its header");
        self.logged_name = Some(name.into());
    }

    /// Logs that the bytes from `start` up to the window were skipped.
    fn log_resumption(&self, start: u64, reason: &str) {
        if let Some(name) = &self.logged_name {
            let (end, packet) = (self.window.offset(), self.last_number + 1);
            log::debug!(
                "{name}: skipped from byte {start} and resumed at byte {end} with packet {packet}, because {reason}"
            );
        }
    }

    /// The comments on the file as a whole.
    pub fn comments(&self) -> &[String] {
        &self.pcapng.comments
    }

    pub(super) fn input(&mut self) -> &mut R {
        self.window.input()
    }

    /// Frees the buffers, and replaces the input by `placeholder`. Call this before the first packet is returned, or
    /// after the last one. What is known about the file stays available.
    pub(super) fn suspend(&mut self, placeholder: R) {
        self.window.release(placeholder);
        if !self.is_finished {
            self.secrets = Vec::new();
        }
    }

    /// Continues after [`CaptureReader::suspend`], with the same input from its start.
    pub(super) fn resume(&mut self, input: R) -> Result<(), CaptureError> {
        // Another reader fills the buffers, so that names aren't added twice and damage isn't reported twice.
        let mut again = Self::new(input)?;
        while self.next.is_some()
            && let Err(error) = again.peek_time()
        {
            if !error.is_recoverable() {
                return Err(error);
            }
        }
        let position = |reader: &Self| (reader.offset(), reader.next.as_ref().map(|next| (next.total, next.time)));
        if position(&again) != position(self) {
            return Err(CaptureError::Io { offset: self.offset(), source: io::Error::other(Lost::Changed) });
        }
        self.window = again.window;
        self.secrets = again.secrets;
        Ok(())
    }

    /// Returns the next packet, or None at the end.
    ///
    /// # Errors
    /// Once for each damaged region, with its position and length; regions after the first twenty are summed up in one
    /// error at the end. Unless the input itself can't be read, more packets may follow: call again.
    ///
    /// Reading continues with the next pcapng block of a known type whose two lengths agree. In pcap, it takes two
    /// plausible records in a row, or one that ends exactly at the end of the file.
    #[expect(clippy::should_implement_trait, reason = "a packet borrows from the reader, which Iterator can't express")]
    #[inline(always)]
    pub fn next(&mut self) -> Result<Option<Packet<'_>>, CaptureError> {
        let next = if self.next.is_some() { self.next.take() } else { self.locate()? };
        let Some(range) = next else { return Ok(None) };
        self.last_number += 1;
        self.done = range.total;
        let is_irregular = (self.lookout.needs_a_look(self.last_number, range.time) || range.is_time_invalid)
            && self.look_ahead(&range);
        let options_offset = self.window.offset() + range.options.start as u64;
        let place = Location::new(0, self.window.offset() + range.data.start as u64).from_interface(range.interface_id);
        let bytes = self.window.bytes();
        let data = bytes.get(range.data).unwrap_or_default();
        let options = bytes.get(range.options).unwrap_or_default();
        let mut comments = Comments::new(options, range.order, options_offset);
        if !options.is_empty() {
            comments.process = self.pcapng.process(&comments);
        }
        Ok(Some(Packet {
            number: self.last_number,
            time: range.time,
            interface: range.interface,
            link: range.link,
            data,
            place,
            original_length: range.original_length.max(data.len() as u32),
            secrets: &self.secrets,
            comments,
            outlook: is_irregular.then_some(&self.lookout.outlook),
        }))
    }

    /// Prepares the outlook for the packet at the start of the window. Returns whether it has anything to show.
    #[inline(never)]
    fn look_ahead(&mut self, range: &PacketRange) -> bool {
        let end = range.total + outlook::BYTES;
        if self.may_read_ahead {
            self.window.fill_ahead(end);
        }
        let bytes = self.window.bytes();
        let peek = |bytes| {
            let range = self.pcap.as_ref().map_or_else(|| self.pcapng.peek(bytes), |pcap| pcap.peek(bytes))?;
            Some((range, bytes))
        };
        let packets_from = |offset: u64| {
            let start = offset.saturating_sub(self.window.offset()) as usize;
            let first = bytes.get(start..end.min(bytes.len())).and_then(peek);
            std::iter::successors(first, move |(range, bytes)| peek(bytes.get(range.total..)?))
        };
        let at = Position { number: self.last_number, time: range.time, end: self.offset() };
        self.lookout.look(at, packets_from);
        self.lookout.outlook.has_invalid_fraction = range.is_time_invalid;
        range.is_time_invalid || self.lookout.is_irregular(self.last_number)
    }

    /// Returns the time of the next packet, or None at the end: to read several captures in order of time.
    ///
    /// # Errors
    /// As [`CaptureReader::next`].
    pub fn peek_time(&mut self) -> Result<Option<Time>, CaptureError> {
        if self.next.is_none() {
            self.next = self.locate()?;
        }
        Ok(self.next.as_ref().map(|next| next.time))
    }

    /// Finds the next packet.
    #[inline(always)]
    fn locate(&mut self) -> Result<Option<PacketRange>, CaptureError> {
        if self.done > 0 {
            self.window.consume(std::mem::take(&mut self.done));
            // Not after damage: key logs before it belong to the packet after it.
            self.secrets.clear();
            if let Some(pcap) = &mut self.pcap
                && let Some(next) = pcap.next_buffered(self.window.bytes())
            {
                return Ok(Some(next));
            }
        }
        self.read_next()
    }

    /// Reads the input up to the end of the next packet.
    #[inline(never)]
    fn read_next(&mut self) -> Result<Option<PacketRange>, CaptureError> {
        while !self.is_finished {
            let next = match &mut self.pcap {
                Some(pcap) => pcap.next(&mut self.window, self.last_number + 1),
                None => self.pcapng.next(&mut self.window, &mut self.last_number, &mut self.secrets),
            };
            match next {
                Ok(Some(next)) => return Ok(Some(next)),
                Ok(None) if self.window.bytes().is_empty() => self.is_finished = true,
                Ok(None) => self.begin_joined_file()?,
                Err(error) => self.recover(error)?,
            }
        }
        if self.damage.others > 0 {
            let DamageCounters { others, other_bytes, .. } = std::mem::take(&mut self.damage);
            return Err(CaptureError::More { regions: others, bytes: other_bytes });
        }
        Ok(None)
    }

    /// Goes on with the file whose header is at the start of the window.
    #[cold]
    fn begin_joined_file(&mut self) -> Result<(), CaptureError> {
        if let Some(name) = &self.logged_name {
            let offset = self.window.offset();
            log::debug!("{name}: read as another file from byte {offset} on, because a file header starts there");
        }
        self.earlier_drops = self.earlier_drops.saturating_add(self.pcap.take().map_or(0, |pcap| pcap.drops()));
        // A section header is left to the reader of pcapng.
        self.pcap = Pcap::open(&mut self.window).inspect_err(|_| self.is_finished = true)?;
        Ok(())
    }

    /// Skips damage at the start of the window. Returns it as an error unless enough were reported.
    #[cold]
    fn recover(&mut self, error: CaptureError) -> Result<(), CaptureError> {
        self.is_finished = true;
        if !error.is_recoverable() {
            return Err(error);
        }
        let start = self.window.offset();
        let io = |source| CaptureError::Io { offset: start, source };
        if banner::skip_message(&mut self.window).map_err(io)? {
            self.log_resumption(start, "the bytes between are a message of tcpdump, dumpcap or kubectl");
            self.is_finished = false;
            return Ok(());
        }
        let cause = if self.damage.reported == 0 { self.cause_of_damage().map_err(io)? } else { None };
        self.pcapng.skip_damage();
        let found = recover::find_next(&mut self.window, |bytes| match &self.pcap {
            _ if pcap::starts_file(bytes) => true,
            Some(pcap) => pcap.is_start(bytes) || pcapng::starts_section(bytes),
            None => self.pcapng.is_start(bytes),
        });
        let bytes = self.window.offset() - start;
        let is_found = found.map_err(|source| CaptureError::Io { offset: start + bytes, source })?;
        self.is_finished = !is_found;
        if is_found {
            let reason = match self.pcap {
                Some(_) => "a plausible record starts there, and another one or the end of the file follows it",
                None => "a block of a known type starts there, and its two lengths agree",
            };
            self.log_resumption(start, reason);
        }
        let error = match error {
            // Nothing follows, so the file is truncated. Otherwise, the length is wrong.
            CaptureError::Truncated { .. } if !is_found && cause.is_none() => return Err(error),
            CaptureError::Truncated { block: Some(block), needed, .. } => {
                CaptureError::BlockLength { offset: start, block, length: needed as u32 }
            }
            CaptureError::Truncated { packet, .. } => CaptureError::Record { offset: start, packet },
            error => error,
        };
        if self.damage.reported >= MAX_REPORTS {
            self.damage.others += 1;
            self.damage.other_bytes += bytes;
            return Ok(());
        }
        self.damage.reported += 1;
        let skipped = CaptureError::Skipped { damage: Box::new(error), bytes };
        let Some(cause) = cause else { return Err(skipped) };
        // More positions would only bury the remedy.
        self.damage.reported = MAX_REPORTS;
        Err(CaptureError::Explained { damage: Box::new(skipped), cause })
    }

    fn cause_of_damage(&mut self) -> io::Result<Option<Alteration>> {
        let bytes = self.window.fill(recover::LOOK_AHEAD)?;
        if self.last_number == 1 && self.pcap.as_ref().is_some_and(|pcap| pcap.has_longer_headers(bytes)) {
            return Ok(Some(Alteration::RecordHeaders));
        }
        Ok(diagnosis::cause_of_damage(self.window.around(recover::LOOK_AHEAD)))
    }

    /// Whether the next packet, or the end, can be returned without reading more input.
    pub(crate) fn is_ready(&self) -> bool {
        self.is_finished || self.next.is_some() || self.missing_bytes() == Some(0)
    }

    /// Whether the next packet certainly hasn't been read whole. After damage, that isn't known.
    pub(super) fn lacks_next_packet(&self) -> bool {
        /// More than the longest packet of an interface. A longer one is probably damage, which has to be reported.
        const MAX_AWAITED: usize = 1 << 20;
        if self.is_ready() {
            return false;
        }
        let bytes = self.window.bytes().get(self.done..).unwrap_or_default();
        let needed = match &self.pcap {
            Some(pcap) => pcap.needed_for_packet(bytes),
            None => self.pcapng.needed_for_packet(bytes),
        };
        needed.is_some_and(|needed| bytes.len() < needed && needed <= MAX_AWAITED)
    }

    /// Reads what has arrived before the next packet, without waiting for more.
    pub(super) fn read_buffered(&mut self) {
        if self.pcap.is_some() || self.next.is_some() || self.is_finished {
            return;
        }
        if self.done > 0 {
            self.window.consume(std::mem::take(&mut self.done));
            self.secrets.clear();
        }
        self.pcapng.read_buffered(&mut self.window, &mut self.last_number, &mut self.secrets);
    }

    /// The time until which the capture has gone on after the packet that was returned last, if it says so.
    pub(super) fn clock(&self) -> Option<Time> {
        if self.next.is_some() { None } else { self.pcapng.clock_after(self.last_number) }
    }

    /// Adds nanoseconds to the times in blocks without a packet.
    pub(super) fn shift_times(&mut self, shift: i64) {
        self.pcapng.shift = shift;
    }

    /// Reads once. Returns whether there were more bytes.
    pub(super) fn read_more(&mut self) -> bool {
        let known = self.window.bytes().len();
        self.window.fill(known + 1).is_ok_and(|bytes| bytes.len() > known)
    }

    /// How much of the next packet hasn't been read yet. `None` until its length is known.
    pub(super) fn missing_bytes(&self) -> Option<usize> {
        let bytes = self.window.bytes().get(self.done..).unwrap_or_default();
        let length = match &self.pcap {
            Some(pcap) => pcap.record_length(bytes),
            None => self.pcapng.packet_length(bytes),
        };
        Some(length?.saturating_sub(bytes.len()))
    }

    /// Key logs after the last packet; empty until the end is reached.
    pub fn last_secrets(&self) -> &[u8] {
        if self.is_finished && self.next.is_none() && self.done == 0 { &self.secrets } else { &[] }
    }

    /// Whether the format can contain key logs.
    pub fn may_have_secrets(&self) -> bool {
        self.pcap.is_none()
    }

    /// Packets dropped during the capture by the interface or the system, as far as the file has been read. pcap files
    /// don't contain this.
    pub fn drops(&self) -> u64 {
        let of_snoop = self.pcap.as_ref().map_or(0, Pcap::drops).saturating_add(self.earlier_drops);
        of_snoop.saturating_add(self.pcapng.drops())
    }

    /// Number of bytes processed, for a progress bar.
    pub fn offset(&self) -> u64 {
        self.window.offset() + self.done as u64
    }
}
