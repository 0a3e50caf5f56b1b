//! `malformed-response`: a server sends responses that don't match Kafka's message definitions.

use kafkascope_protocol::repair::Region;

use super::malformed_request::{add, misfits};
use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let authors: Vec<Region> = misfits(cx, "malformed-request").map(|(.., misfit)| misfit.diagnosis.region).collect();
    for (key, violation, misfit) in misfits(cx, cx.rule) {
        let region = misfit.diagnosis.region;
        if region == Region::Message {
            add(cx, cases, key, violation, misfit);
        } else if !authors.contains(&region) {
            // Who wrote these bytes isn't in the capture.
            add(cx, cases, key, violation, misfit).severity(Severity::Note).side = None;
        }
    }
}
