//! `single-records`: a producer sends every record in a request of its own.
//!
//! It has sent a broker a long burst of at least `per-second` requests per second, nearly all with one small record. This
//! is only a note unless the producer mostly waits for their responses.

use std::net::SocketAddr;

use super::bursts;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct SingleRecords {
        broker: SocketAddr,
        /// The number of requests with one record, unless that is all of them.
        singles: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (peers, burst) in bursts::fast(cx) {
        if bursts::has_single_records(burst) {
            let singles = (burst.singles < burst.requests.count).then_some(burst.singles);
            bursts::report(cx, cases, peers.instance, burst, SingleRecords { broker: peers.broker, singles });
        }
    }
}
