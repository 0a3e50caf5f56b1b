//! `malformed-response`: a server sends responses that don't match Kafka's message definitions.
//!
//! Records and the data of members are only passed on. A flaw in them is a note, and is left out if a request has one too.

use kafkascope_protocol::repair::{Reception, Region};

use super::malformed_request::{add, misfits};
use crate::prelude::*;

figures! {
    /// A flaw in what the broker itself has written.
    #[fills("Summary")]
    struct Malformed {
        mistake: String,
        /// How Apache Kafka's parser reads the message.
        reception: Option<String>,
    }

    /// A flaw in bytes whose author isn't in the capture.
    #[fills("Summary: passed on")]
    struct PassedOn {
        mistake: String,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let flawed_in_requests: Vec<Region> =
        misfits(cx, "malformed-request").map(|(_, misfit)| misfit.diagnosis.region).collect();
    for (broken, misfit) in misfits(cx, cx.rule) {
        let diagnosis = &misfit.diagnosis;
        let mistake = diagnosis.text();
        if diagnosis.region == Region::Message {
            let reception = diagnosis.reception.as_ref().map(Reception::text);
            add(cx, cases, broken, misfit, Malformed { mistake, reception });
        } else if !flawed_in_requests.contains(&diagnosis.region) {
            let case = add(cx, cases, broken, misfit, PassedOn { mistake });
            case.severity(Severity::Note);
            case.side = None;
        }
    }
}
