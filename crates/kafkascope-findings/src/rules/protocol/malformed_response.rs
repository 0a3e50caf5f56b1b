//! `malformed-response`: a server sends responses that don't match Kafka's message definitions.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for ((broker, api), malformed) in cx.clients.faults.responses.rows() {
        let (Some(fault), api) = (&malformed.fault, api.map(|api| cx.api(api))) else { continue };
        let case = cases.add(Subject::ALL.broker(*broker), &malformed.messages);
        case.filter(api.as_ref().map(|api| format!("api={api}")).unwrap_or_default() + " type=response fault");
        case.with("api", api).with("expected", fault.expected()).with("found", fault.found());
        case.with("field", if fault.path.is_empty() { &*fault.name } else { &*fault.path });
    }
}
