//! What `/proc` says about the sockets of processes. Of a process itself, only `stat` is read, which has no arguments.

use std::cmp::Reverse;

use kafkascope_traffic::capture;
use procfs::process::{FDTarget, Process, all_processes};
use rustix::fs::{Dir, readlinkat};

/// Processes whose numbers of descriptors differ by less are equally cheap to search.
const FEW_DESCRIPTORS: usize = 512;

/// The id of each process that we may look into, with its number of descriptors. Small and new ones come first.
pub(super) fn processes() -> Vec<(i32, usize)> {
    let all = all_processes().into_iter().flatten().flatten();
    let mut counted: Vec<_> = all.filter_map(|process| Some((process.pid, process.fd_count().ok()?))).collect();
    counted.retain(|(_, count)| *count > 0);
    counted.sort_unstable_by_key(|&(pid, count)| (count / FEW_DESCRIPTORS, Reverse(pid)));
    counted
}

/// The number and inode of each socket of a process. [`Process::fd`] takes four system calls for each descriptor, and this one.
pub(super) fn sockets(process: &Process) -> impl Iterator<Item = (i32, u64)> {
    let folder = process.open_relative("fd").ok();
    let entries = folder.as_ref().and_then(|folder| Dir::read_from(folder).ok());
    entries.into_iter().flatten().map_while(Result::ok).filter_map(move |entry| {
        let link = readlinkat(folder.as_ref()?, entry.file_name(), Vec::new()).ok()?;
        let inode = link.to_str().ok()?.strip_prefix("socket:[")?.strip_suffix(']')?;
        Some((entry.file_name().to_str().ok()?.parse().ok()?, inode.parse().ok()?))
    })
}

/// The process that has opened a socket. Its children may have inherited that.
pub(super) fn opener(process: &Process, descriptor: i32, inode: u64) -> Option<capture::Process> {
    let has_socket = |parent: &Process| {
        parent.fd_from_fd(descriptor).is_ok_and(|found| matches!(found.target, FDTarget::Socket(own) if own == inode))
    };
    let mut stat = process.stat().ok()?;
    while let Some(parent) = Process::new(stat.ppid).ok().filter(has_socket) {
        stat = parent.stat().ok()?;
    }
    capture::Process::local(stat.pid.try_into().ok()?, &stat.comm)
}
