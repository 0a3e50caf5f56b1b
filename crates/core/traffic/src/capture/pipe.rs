//! Reads pipes so that a request to stop ends every wait. Outside of Unix, they are read to their end.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::arrival::Waitable;
use super::container::{Input, unpacked};

/// The size of an enlarged pipe: the default of `/proc/sys/fs/pipe-max-size`.
const CAPACITY: usize = 1 << 20;
/// Time between checks for a request to stop. Bytes that arrive end the wait at once.
const STOP_INTERVAL: Duration = Duration::from_millis(100);
/// A writer that got the same Ctrl-C has this long to flush its buffer.
const FLUSH_TIME: Duration = Duration::from_millis(100);
/// What is read after a request to stop, at most: a full pipe, and the buffer of its writer.
const MAX_REST: usize = CAPACITY + (64 << 10);

/// A pipe, socket or device.
#[derive(Debug)]
pub(super) struct Pipe {
    file: File,
    is_interrupted: AtomicBool,
}

impl Pipe {
    pub(super) fn new(file: File) -> Arc<Self> {
        #[cfg(target_os = "linux")]
        enlarge_pipe(&file);
        Arc::new(Self { file, is_interrupted: AtomicBool::new(false) })
    }

    /// Returns its bytes. They end soon after `stop` is set.
    pub(super) fn reader(self: &Arc<Self>, stop: Option<Arc<AtomicBool>>) -> Input {
        let stop = if cfg!(unix) { stop } else { None };
        Box::new(PipeReader { pipe: Arc::clone(self), stop, deadline: None, rest: MAX_REST })
    }
}

impl Waitable for Pipe {
    /// The writer may have ended it, because Ctrl-C reaches both.
    fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Ordering::Relaxed)
    }

    fn is_readable(&self, timeout: Duration) -> bool {
        wait(&self.file, timeout).unwrap_or(false)
    }
}

struct PipeReader {
    pipe: Arc<Pipe>,
    stop: Option<Arc<AtomicBool>>,
    /// The end of the [`FLUSH_TIME`], once it has begun.
    deadline: Option<Instant>,
    /// What is left of [`MAX_REST`].
    rest: usize,
}

impl Read for PipeReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut file = &self.pipe.file;
        let Some(stop) = &self.stop else { return file.read(buffer) };
        if buffer.is_empty() || self.pipe.is_interrupted() {
            return Ok(0);
        }
        let is_stopped = || stop.load(Ordering::Relaxed);
        let count = loop {
            if is_stopped() {
                let deadline = *self.deadline.get_or_insert_with(|| Instant::now() + FLUSH_TIME);
                let has_more = self.rest > 0 && wait(file, deadline.saturating_duration_since(Instant::now()))?;
                let count = if has_more { file.read(buffer)? } else { 0 };
                self.rest = self.rest.saturating_sub(count);
                break count;
            }
            if wait(file, STOP_INTERVAL)? {
                break file.read(buffer)?;
            }
        };
        if count == 0 && is_stopped() {
            self.pipe.is_interrupted.store(true, Ordering::Relaxed);
        }
        Ok(count)
    }
}

/// Waits for the writer of a named pipe, or of standard input for `-`, and returns its decompressed bytes. They end soon after
/// `stop` is set.
///
/// # Errors
/// If it can't be opened or read.
pub fn read_pipe(path: &Path, stop: &Arc<AtomicBool>) -> io::Result<Box<dyn Read + Send>> {
    let file = if path.as_os_str() == "-" { Some(standard_input()?) } else { open(path, stop)? };
    let Some(file) = file else { return Ok(Box::new(io::empty())) };
    Ok(unpacked(Pipe::new(file).reader(Some(Arc::clone(stop))))?.0)
}

/// Lets a pipe hold more than the default of 64 KiB, which can be a single packet. Does nothing for other files.
#[cfg(target_os = "linux")]
pub fn enlarge_pipe(pipe: &impl std::os::fd::AsFd) {
    // A small pipe is only slower.
    let _ = nix::fcntl::fcntl(pipe, nix::fcntl::FcntlArg::F_SETPIPE_SZ((CAPACITY as u32).cast_signed()));
}

/// Standard input without the buffer of [`io::stdin`], whose bytes waiting would overlook.
pub(super) fn standard_input() -> io::Result<File> {
    #[cfg(unix)]
    let copy = std::os::fd::AsFd::as_fd(&io::stdin()).try_clone_to_owned()?;
    #[cfg(windows)]
    let copy = std::os::windows::io::AsHandle::as_handle(&io::stdin()).try_clone_to_owned()?;
    Ok(copy.into())
}

/// Whether a file has an end that doesn't depend on another program.
pub(super) fn is_regular(file: &File) -> bool {
    // Windows calls everything a file that is no folder or link.
    cfg!(unix) && file.metadata().is_ok_and(|metadata| metadata.is_file())
}

/// Opens any file. Returns `None` if `stop` is set while a named pipe has no writer.
#[cfg(unix)]
pub(super) fn open(path: &Path, stop: &AtomicBool) -> io::Result<Option<File>> {
    use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};

    if !path.metadata()?.file_type().is_fifo() {
        return File::open(path).map(Some);
    }
    // Opened without blocking, a pipe that has no writer yet reads like one that has ended.
    let (sender, opened) = std::sync::mpsc::channel();
    let name = path.to_owned();
    std::thread::Builder::new().spawn(move || sender.send(File::open(name)))?;
    loop {
        if let Ok(file) = opened.recv_timeout(STOP_INTERVAL) {
            return file.map(Some);
        }
        if stop.load(Ordering::Relaxed) {
            // Any writer releases the thread. If this fails, the thread ends with the process.
            let _ = File::options().write(true).custom_flags(nix::fcntl::OFlag::O_NONBLOCK.bits()).open(path);
            return Ok(None);
        }
    }
}

#[cfg(not(unix))]
pub(super) fn open(path: &Path, _: &AtomicBool) -> io::Result<Option<File>> {
    File::open(path).map(Some)
}

/// Waits until a read wouldn't block. Returns false if the time is up first.
#[cfg(unix)]
fn wait(file: &File, timeout: Duration) -> io::Result<bool> {
    use std::os::fd::{AsFd, AsRawFd};

    use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
    use nix::sys::select::{FD_SETSIZE, FdSet, select};
    use nix::sys::time::{TimeVal, TimeValLike};

    let deadline = Instant::now() + timeout;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let milliseconds = u16::try_from(left.as_millis()).unwrap_or(u16::MAX);
        // On macOS, `poll` doesn't report the end of a named pipe. `select` does, but only takes low descriptors.
        let ready = if usize::try_from(file.as_raw_fd()).is_ok_and(|number| number < FD_SETSIZE) {
            let mut files = FdSet::new();
            files.insert(file.as_fd());
            select(None, &mut files, None, None, &mut TimeVal::milliseconds(milliseconds.into()))
        } else {
            poll(&mut [PollFd::new(file.as_fd(), PollFlags::POLLIN)], PollTimeout::from(milliseconds))
        };
        if ready != Err(nix::errno::Errno::EINTR) {
            return Ok(ready? > 0);
        }
    }
}

#[cfg(not(unix))]
fn wait(_: &File, _: Duration) -> io::Result<bool> {
    Err(io::ErrorKind::Unsupported.into())
}
