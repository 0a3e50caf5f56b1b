//! Starts the threads that the program can't do without.
//!
//! The system may refuse a thread, because of `ulimit -u`, `ulimit -v` or the limits of a container. That is no bug, so
//! it isn't reported as a panic. Few callers could pass an error on, so it unwinds with a [`Refused`], which the command
//! line and the terminal UI report like any other error.

use std::panic::AssertUnwindSafe;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{Builder, JoinHandle, Scope, ScopedJoinHandle};
use std::{io, panic};

/// The system has refused to start a thread.
#[derive(Debug, thiserror::Error)]
#[error("cannot start a thread: {0}; lower --jobs, or raise the limits on processes and memory")]
pub struct Refused(pub io::Error);

impl Refused {
    /// Ends the work of this thread, up to the nearest [`catch`].
    pub fn unwind(self) -> ! {
        panic::resume_unwind(Box::new(self))
    }
}

impl From<Refused> for io::Error {
    fn from(refused: Refused) -> Self {
        Self::other(refused)
    }
}

/// Like [`std::thread::spawn`].
pub fn spawn<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    Builder::new().spawn(work).unwrap_or_else(|error| Refused(error).unwind())
}

/// Like [`Scope::spawn`].
pub fn spawn_scoped<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    work: impl FnOnce() -> T + Send + 'scope,
) -> ScopedJoinHandle<'scope, T> {
    Builder::new().spawn_scoped(scope, work).unwrap_or_else(|error| Refused(error).unwind())
}

/// Runs work that may need threads. Panics pass through.
pub fn catch<T>(work: impl FnOnce() -> T) -> Result<T, Refused> {
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|cause| match cause.downcast() {
        Ok(refused) => *refused,
        Err(cause) => panic::resume_unwind(cause),
    })
}

/// Locks a mutex whose holders can't leave the value inconsistent, even if they panic.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
