//! `unlike-peers`: a client differs from the other members of its group, or from the other instances of its producer.
//!
//! The scene compares families of at least three clients. One stands out if it lacks a setting or software version on
//! which two thirds agree, or if one of its median times is ten times the usual one and at least 200 ms.
//! The first difference is reported.

use crate::advice::setting;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Unlike {
        what: &'static str,
        own: String,
        usual: String,
        /// Number of clients with the usual value.
        peers: usize,
        /// Number of further differences.
        more: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for client in cx.description.clients.values() {
        let Some((first, others)) = client.differences.split_first() else { continue };
        let name_in_library = client.library.and_then(|library| setting(first.what, library));
        let figures = Unlike {
            what: name_in_library.unwrap_or(first.what),
            own: first.own.clone(),
            usual: first.usual.clone(),
            peers: first.peers,
            more: unless_zero(others.len() as u64),
        };
        cases.add(Subject::of(client.instance), &client.activity.tally(), figures);
    }
}
