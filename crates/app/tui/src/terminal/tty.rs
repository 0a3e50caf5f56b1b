//! The thread that reads a Unix terminal.
//!
//! crossterm's reader can't be stopped after a sequence that it doesn't know, and spins on a closed terminal.

use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal, PipeReader, PipeWriter, Read, Write, stdin};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use kafkascope_base::threads::Refused;

use nix::errno::Errno;
use nix::libc::{O_NOCTTY, O_NONBLOCK};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::select::{FD_SETSIZE, FdSet, select};
use nix::sys::time::{TimeVal, TimeValLike};
use nix::unistd::ttyname;

use super::Sink;
use super::sequences::Decoder;

/// A closed terminal is at its end however often it is read. A single end can be Ctrl-D, if another program of the
/// pipeline has turned raw mode off.
const MAX_EMPTY_READS: usize = 1000;
/// Time for the thread to stop. It only needs that long if a read blocks.
const STOP_TIMEOUT: Duration = Duration::from_millis(500);

/// Reads keys until it is dropped. What the user types afterwards is left for the shell.
pub(super) struct Keyboard {
    stop: PipeWriter,
    stopped: Receiver<()>,
}

impl Keyboard {
    /// Starts the thread, which calls `on_closed` if the terminal goes away.
    pub(super) fn start(send: Sink, on_closed: impl FnOnce() + Send + 'static) -> io::Result<Self> {
        let terminal = open()?;
        let (stop_request, stop) = io::pipe()?;
        let (has_stopped, stopped) = channel();
        let listen = move || {
            let outcome = read(&terminal, &stop_request, &send);
            let _ = has_stopped.send(());
            if outcome.is_err() {
                on_closed();
            }
        };
        thread::Builder::new().name("keyboard".to_owned()).spawn(listen).map_err(Refused)?;
        Ok(Self { stop, stopped })
    }
}

impl Drop for Keyboard {
    fn drop(&mut self) {
        let _ = self.stop.write_all(&[0]);
        let _ = self.stopped.recv_timeout(STOP_TIMEOUT);
    }
}

/// Opens the terminal that crossterm makes raw.
///
/// Reads shouldn't block, because another program may take the input first. The terminal is opened again for that,
/// since standard input shares its flags with standard output and with the shell.
fn open() -> io::Result<File> {
    let open_path = |path: &Path| File::options().read(true).custom_flags(O_NONBLOCK | O_NOCTTY).open(path);
    if !stdin().is_terminal() {
        return open_path(Path::new("/dev/tty"));
    }
    if let Ok(path) = ttyname(stdin())
        && let Ok(terminal) = open_path(&path)
    {
        return Ok(terminal);
    }
    // After `su`, the device belongs to another user.
    stdin().as_fd().try_clone_to_owned().map(File::from)
}

/// Sends events until `stop` is readable. Fails if the terminal is gone.
fn read(mut terminal: &File, stop: &PipeReader, send: &Sink) -> io::Result<()> {
    let mut decoder = Decoder::for_terminal(&std::env::var("TERM").unwrap_or_default());
    let mut block = [0; 4096];
    let mut empty_reads = 0;
    while empty_reads < MAX_EMPTY_READS {
        let [has_input, must_stop] = match wait([terminal.as_fd(), stop.as_fd()], decoder.timeout()) {
            Err(Errno::EINTR | Errno::EAGAIN) => continue,
            readable => readable?,
        };
        if must_stop {
            return Ok(());
        }
        if !has_input {
            decoder.expire().into_iter().for_each(&**send);
            continue;
        }
        match terminal.read(&mut block) {
            Ok(0) => empty_reads += 1,
            Ok(count) => {
                empty_reads = 0;
                decoder.decode(block.get(..count).unwrap_or_default()).into_iter().for_each(&**send);
            }
            Err(error) if matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::WouldBlock) => {}
            Err(error) => return Err(error),
        }
    }
    Err(ErrorKind::UnexpectedEof.into())
}

/// Waits until a file is readable or closed, and returns which ones are.
fn wait(files: [BorrowedFd<'_>; 2], timeout: Option<Duration>) -> nix::Result<[bool; 2]> {
    let milliseconds = timeout.map(|timeout| u16::try_from(timeout.as_millis()).unwrap_or(u16::MAX));
    // On macOS, `poll` can't watch /dev/tty, so it only gets the descriptors that are too large for `select`.
    if files.iter().any(|file| usize::try_from(file.as_raw_fd()).is_ok_and(|number| number >= FD_SETSIZE)) {
        let mut polled = files.map(|file| PollFd::new(file, PollFlags::POLLIN));
        poll(&mut polled, PollTimeout::from(milliseconds))?;
        return Ok(polled.map(|file| file.any().unwrap_or(true)));
    }
    let mut readable = FdSet::new();
    for file in files {
        readable.insert(file);
    }
    let mut timeout = milliseconds.map(|milliseconds| TimeVal::milliseconds(milliseconds.into()));
    select(None, &mut readable, None, None, timeout.as_mut())?;
    Ok(files.map(|file| readable.contains(file)))
}
