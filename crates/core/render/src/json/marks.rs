//! The members beside `header` and `body` that say why values may be missing or wrong. `export` and the library write
//! the same ones, and the encoder refuses a message because of them.
//!
//! Each function appends to an open object, and ends with a comma.

use kafkascope_protocol::dissect::{Cut, Fault, FaultKind, InflateError};
use kafkascope_protocol::repair::Diagnosis;

use super::{close_bracket, member, number};

/// Appends how the API and version were determined, unless they are certain.
#[inline]
pub fn write_assumptions(out: &mut Vec<u8>, assumed_version: Option<i16>, inferred: bool) {
    if let Some(version) = assumed_version {
        number(out, b"\"assumedVersion\":", version.unsigned_abs().into());
    }
    if inferred {
        out.extend_from_slice(b"\"guessed\":true,");
    }
}

/// Appends `"gap":…,` if bytes are missing.
#[inline]
pub fn write_gap(out: &mut Vec<u8>, missing: u64) {
    if missing > 0 {
        number(out, b"\"gap\":", missing);
    }
}

/// Appends `"cutBy":…,` if a message is incomplete.
#[inline]
pub fn write_cut(out: &mut Vec<u8>, cut: Option<Cut>) {
    if let Some(cut) = cut {
        member(out, b"\"cutBy\":", cut.name());
        out.push(b',');
    }
}

/// Appends `"_unreadableFrom":…,` if a mistake has shifted the values from that offset on.
pub fn write_unreadable(out: &mut Vec<u8>, diagnosis: Option<&Diagnosis>) {
    if let Some(offset) = diagnosis.and_then(Diagnosis::unreadable_from) {
        number(out, b"\"_unreadableFrom\":", offset.into());
    }
}

/// Appends `"faults":[…],`, and `"leftOut":[…],` if a limit was reached.
pub fn write_faults(out: &mut Vec<u8>, faults: &[Fault]) {
    out.extend_from_slice(b"\"faults\":[");
    for fault in faults.iter().filter(|fault| !fault.kind.is_limit()) {
        write_location(out, fault);
        member(out, b",\"expected\":", &fault.expected());
        member(out, b",\"found\":", &fault.found());
        member(out, b",\"cause\":", &fault.cause());
        out.extend_from_slice(b"},");
    }
    close_bracket(out, b']');
    out.push(b',');
    let mut omissions = faults.iter().filter_map(|fault| Some((fault, left_out(fault)?))).peekable();
    if omissions.peek().is_none() {
        return;
    }
    out.extend_from_slice(b"\"leftOut\":[");
    for (fault, what) in omissions {
        write_location(out, fault);
        member(out, b",\"what\":", &what);
        out.extend_from_slice(b"},");
    }
    close_bracket(out, b']');
    out.push(b',');
}

/// What is missing because of a limit.
fn left_out(fault: &Fault) -> Option<String> {
    match fault.kind {
        FaultKind::Inflate { error: InflateError::Limit(_), inflated, .. } => {
            Some(format!("everything after {inflated} decompressed bytes"))
        }
        _ => fault.left_out(),
    }
}

/// Opens an object with the location of a fault: `{"offset":…,"length":…,"path":…`.
fn write_location(out: &mut Vec<u8>, fault: &Fault) {
    out.push(b'{');
    number(out, b"\"offset\":", fault.span.start.into());
    number(out, b"\"length\":", fault.span.len.into());
    if fault.span.buffer > 0 {
        number(out, b"\"buffer\":", fault.span.buffer.into());
    }
    member(out, b"\"path\":", &fault.path);
}
