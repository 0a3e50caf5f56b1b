//! The thread that reads a Windows console.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crossterm::event::{self, Event};

use super::burst::Burst;
use super::{Incoming, Sink, screen};

/// Nothing can interrupt crossterm's wait, so the thread checks this often whether it has to stop.
const LONGEST_WAIT: Duration = Duration::from_millis(100);

/// Reads keys until it is dropped. What the user types afterwards is left for the shell.
pub(super) struct Keyboard {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Keyboard {
    /// Starts the thread, which calls `on_closed` if the console goes away.
    pub(super) fn start(send: Sink, on_closed: impl FnOnce() + Send + 'static) -> io::Result<Self> {
        let stop = Arc::new(AtomicBool::new(false));
        let must_stop = stop.clone();
        let thread = thread::Builder::new().name("keyboard".to_owned()).spawn(move || {
            if read(&must_stop, &send).is_err() {
                on_closed();
            }
        })?;
        Ok(Self { stop, thread: Some(thread) })
    }
}

impl Drop for Keyboard {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn read(must_stop: &AtomicBool, send: &Sink) -> io::Result<()> {
    let mut burst = Burst::default();
    let mut area = screen::area();
    while !must_stop.load(Ordering::Relaxed) {
        if event::poll(burst.timeout(Instant::now()).unwrap_or(LONGEST_WAIT))? {
            match event::read()? {
                // The event has the size of the console's buffer, not of its window.
                Event::Resize(..) => send(Incoming::Resize(screen::area())),
                event => burst.push(&event, Instant::now()).into_iter().for_each(&**send),
            }
            continue;
        }
        burst.finish().into_iter().for_each(&**send);
        // crossterm only asks for changes of the size while it captures the mouse.
        let before = std::mem::replace(&mut area, screen::area());
        if area != before {
            send(Incoming::Resize(area));
        }
    }
    Ok(())
}
