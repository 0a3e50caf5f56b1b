//! Turns pipes and live captures into files, for commands that have to know the whole capture before its first message.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::input::Input;
use super::{Captures, OpenError, Reread, cannot_spool};
use crate::capture::arrival::{Arrival, CopyEnd, Pace};
use crate::capture::file::CaptureFile;
use crate::capture::source::{Source, Spool};
use crate::capture::stream_copies::StreamCopies;

/// The bytes of all copies together, for a command that can do without them.
pub const MAX_COPY: u64 = 1 << 30;
/// Each copy takes a thread and a descriptor. More streams are the files of a followed folder.
const MAX_STREAMS: usize = 64;

/// Reads streams while they are copied. If that reaches a limit, it returns how many packets it has read.
pub type FindEnd<'f> = &'f dyn Fn(Captures) -> Option<u64>;

/// One of the captures.
struct Part {
    name: String,
    arrival: Arrival,
    content: Content,
}

enum Content {
    File(Arc<CaptureFile>),
    /// Its number among the copies.
    Stream(usize),
    Copy(Source),
}

impl Captures {
    /// Reads the streams among unread captures to their end, and replaces them with temporary copies, which can be read ahead.
    ///
    /// If they have more than `max_size` bytes, or the disk can't take them, they stay streams and lose nothing. But packets
    /// that are read again need the copy: it then has no other limit than the disk, and ends there with an error.
    ///
    /// # Errors
    /// If a capture can't be opened again.
    pub fn into_copies(
        mut self,
        reread: Reread,
        max_size: u64,
        find_end: Option<FindEnd<'_>>,
    ) -> Result<Self, OpenError> {
        let streams = self.inputs.iter().filter(|input| input.complete_file().is_none()).count();
        if !self.may_wait() || streams > MAX_STREAMS {
            return Ok(self);
        }
        let spools = match (0..streams).map(|_| Spool::new()).collect::<io::Result<Vec<_>>>() {
            Ok(spools) => spools,
            Err(_) if reread == Reread::No => return Ok(self),
            Err(error) => return Err(cannot_spool("the input")(error)),
        };
        let max_size = (reread == Reread::No).then(|| max_size / streams.max(1) as u64);
        let (mut copies, mut spools) = (StreamCopies::default(), spools.into_iter());
        let inputs = std::mem::take(&mut self.inputs).into_iter();
        let start = |input| Part::start(input, &mut copies, &mut spools, max_size);
        let mut parts = inputs.map(start).collect::<Result<Vec<_>, _>>()?;

        let last_packet = match find_end {
            Some(find_end) if streams > 0 => self.packet_at_limit(find_end, &parts, &copies),
            _ => None,
        };
        let refusal = if last_packet.is_some() { None } else { copies.wait() };
        if refusal.is_some() && reread == Reread::No {
            return self.reading_on(parts, copies);
        }
        for part in &mut parts {
            part.close(&mut copies, refusal.as_ref(), last_packet.is_some());
        }
        if let Some(packets) = last_packet {
            cut_after(packets, &parts)?;
        }
        let stopped_before_header = self.stopped_before_header;
        Self { stopped_before_header, log: self.log, ..Self::new() }.with_parts(&parts, reread)
    }

    /// Reads the copies while they grow, and returns the number of the packet that reaches a limit.
    fn packet_at_limit(&self, find_end: FindEnd<'_>, parts: &[Part], copies: &StreamCopies) -> Option<u64> {
        // A copy without room for a header can't be watched.
        let streams = self.watching(parts, copies).ok()?;
        let packet = find_end(streams)?;
        // The end of a full copy cuts messages, and those must not complete a count.
        if copies.is_watch_cut() { None } else { Some(packet) }
    }

    /// The captures for a first look, which holds up no stream.
    fn watching(&self, parts: &[Part], copies: &StreamCopies) -> Result<Self, OpenError> {
        let mut captures = Self { limit: self.limit.clone(), ..Self::new() };
        for part in parts {
            if let Content::Stream(number) = part.content {
                // Messages that wait for later packets have to count when the stream stalls.
                let ((reader, pipe), pace) = (copies.watch(number), Pace::default());
                captures.add_once(&part.name, pace.timing(reader), Reread::No)?;
                pace.start();
                captures.set_arrival(Arrival::Pipe { pipe, pace, waited: Duration::ZERO });
            } else {
                captures = captures.with_parts(std::slice::from_ref(part), Reread::No)?;
            }
        }
        Ok(captures)
    }

    /// Returns the streams as streams again. Each begins with the bytes in its full copy.
    fn reading_on(self, parts: Vec<Part>, mut copies: StreamCopies) -> Result<Self, OpenError> {
        let Self { stopped_before_header, limit, stop_following, system_buffer, log, .. } = self;
        let mut captures = Self { stopped_before_header, limit, stop_following, system_buffer, log, ..Self::new() };
        captures.rings = Some(copies.rings());
        for part in parts {
            if let Content::Stream(number) = part.content {
                captures.add_once(&part.name, copies.read_on(number), Reread::No)?;
                captures.set_arrival(part.arrival);
            } else {
                captures = captures.with_parts(&[part], Reread::No)?;
            }
        }
        Ok(captures)
    }

    /// Adds files, and copies that are closed.
    fn with_parts(mut self, parts: &[Part], reread: Reread) -> Result<Self, OpenError> {
        for Part { name, arrival, content } in parts {
            match content {
                Content::File(file) => self.add_regular(name, Arc::clone(file), reread)?,
                Content::Copy(copy) => self.add_copy(copy)?,
                Content::Stream(_) => continue,
            }
            self.set_arrival(arrival.clone());
        }
        Ok(self)
    }

    fn add_copy(&mut self, copy: &Source) -> Result<(), OpenError> {
        let file = copy.file().map_err(cannot_spool(copy.name()))?;
        let (reader, _) = self.read_from_start(copy.name(), &file)?;
        self.length = self.length.map(|length| length.saturating_add(file.first_state().length));
        self.add(copy.clone(), reader, Some(file))
    }
}

impl Part {
    /// Starts to copy an input, unless it is a complete file.
    fn start(
        mut input: Input,
        copies: &mut StreamCopies,
        spools: &mut impl Iterator<Item = Spool>,
        max_size: Option<u64>,
    ) -> Result<Self, OpenError> {
        let name = input.source.name().to_owned();
        if let Some(file) = input.complete_file() {
            let is_named = matches!(input.arrival, Arrival::File);
            let arrival = if is_named { Arrival::File } else { Arrival::Copied(CopyEnd::Complete) };
            return Ok(Self { name, arrival, content: Content::File(file) });
        }
        let stream = input.take_stream().map_err(cannot_spool(&name))?;
        let spool = spools.next().map_or_else(Spool::new, Ok).map_err(cannot_spool(&name))?;
        let number = copies.add(&name, stream, spool, max_size);
        if max_size.is_some() && matches!(input.arrival, Arrival::Live) {
            copies.keep_going(number);
        }
        Ok(Self { name, arrival: input.arrival, content: Content::Stream(number) })
    }

    /// Replaces a stream with its copy. `refusal` is why the copies are full. What comes after a limit doesn't matter.
    fn close(&mut self, copies: &mut StreamCopies, refusal: Option<&Arc<io::Error>>, is_at_limit: bool) {
        let Content::Stream(number) = self.content else { return };
        let Some((copy, failure)) = copies.close(number) else { return };
        let end = match failure.or_else(|| refusal.cloned()) {
            _ if is_at_limit => CopyEnd::Complete,
            // That is how decompression reports the interruption.
            Some(error) if error.kind() != io::ErrorKind::UnexpectedEof || !self.arrival.is_interrupted() => {
                CopyEnd::Failed(error)
            }
            _ if self.arrival.is_interrupted() => CopyEnd::Interrupted,
            _ if matches!(self.arrival, Arrival::FollowedFile) => CopyEnd::Followed,
            _ => CopyEnd::Complete,
        };
        (self.arrival, self.content) = (Arrival::Copied(end), Content::Copy(copy));
    }
}

/// Shortens the copies to the first packets of all captures.
fn cut_after(packets: u64, parts: &[Part]) -> Result<(), OpenError> {
    let mut captures = Captures::new().with_parts(parts, Reread::No)?;
    while captures.packets < packets && !matches!(captures.next(), Ok(None)) {}
    for (input, part) in captures.inputs.iter().zip(parts) {
        if let Content::Copy(copy) = &part.content {
            let shorten = || copy.file()?.descriptor()?.set_len(input.reader.offset());
            shorten().map_err(cannot_spool(&part.name))?;
        }
    }
    Ok(())
}
