//! `corrupt-batch`: record batches that can't be read.

use kafkascope_protocol::protocol::Side;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (subject, corrupt) in cx.appends.batches.corrupt.rows() {
        let Some((api, version, problem)) = &corrupt.first else { continue };
        let case = if let Some(broker) = subject.broker {
            let mut conditions = "type=response ".to_owned();
            subject.topic.into_iter().for_each(|topic| cx.names.condition(&mut conditions, "topic", topic));
            let case = cases.add(Subject::ALL.broker(broker), &corrupt.messages).also(*subject);
            case.filter(conditions + "fault").variant("fetched")
        } else {
            cases.add(*subject, &corrupt.messages).filter("fault")
        };
        case.side = Some(if subject.broker.is_some() { Side::Response } else { Side::Request });
        case.with("batches", corrupt.batches).with("is_one", corrupt.batches == 1).with("problem", problem.as_str());
        case.with("api", api.map(|api| cx.api(api))).with("version", i64::from(*version));
    }
}
