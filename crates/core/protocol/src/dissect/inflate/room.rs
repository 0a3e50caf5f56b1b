//! Lets threads share a budget for decompressed data. The size on the wire doesn't tell how much a message needs.
//!
//! The room belongs to the thread, so that it applies to every visitor, filter and format that runs on it.

use std::cell::Cell;

/// Waits until a thread may hold this many decompressed bytes of one message. Returns how many it may hold then.
type Reserve = Box<dyn Fn(usize) -> usize>;

thread_local! {
    static ROOM: Cell<usize> = const { Cell::new(usize::MAX) };
    static RESERVE: Cell<Option<Reserve>> = const { Cell::new(None) };
}

/// Runs `work`, whose decoders call `reserve` before they inflate more than `room` bytes of a message.
pub fn with_inflate_room<T>(room: usize, reserve: Reserve, work: impl FnOnce() -> T) -> T {
    RESERVE.set(Some(reserve));
    let result = with_room(room, work);
    RESERVE.set(None);
    result
}

/// Runs work that must never wait for room, because other threads may be waiting for it.
pub(in crate::dissect) fn without_waiting<T>(work: impl FnOnce() -> T) -> T {
    with_room(usize::MAX, work)
}

fn with_room<T>(room: usize, work: impl FnOnce() -> T) -> T {
    let outer_room = ROOM.replace(room);
    let result = work();
    ROOM.set(outer_room);
    result
}

/// Waits until this thread has room for `size` decompressed bytes.
#[inline]
pub(in crate::dissect) fn wait_for(size: usize) {
    if size > ROOM.get() {
        enlarge(size);
    }
}

#[cold]
fn enlarge(size: usize) {
    let Some(reserve) = RESERVE.take() else { return };
    ROOM.set(reserve(size));
    RESERVE.set(Some(reserve));
}
