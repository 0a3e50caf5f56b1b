//! `dns-failure`: lookups of an advertised or bootstrap name fail.

use kafkascope_models::model::Peers;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for lookup in &cx.survey.lookups {
        let (run, instance, mut tally) = (lookup.run, Instance { id: None, host: lookup.host }, Tally::default());
        let Err(reason) = run.answer else { continue };
        // The broker has no address.
        tally.add_packets(Peers { instance, broker: (lookup.host, 0).into() }, [run.first, run.last]);
        let case = cases
            .add(Subject::ALL.host(lookup.host), &tally)
            .count(run.count)
            .variant_if(!lookup.is_advertised, "bootstrap");
        case.with("name", lookup.name).with("reason", reason).with("is_advertised", lookup.is_advertised);
        case.with("has_recovered", lookup.has_recovered).severity_if(lookup.has_recovered, Severity::Warning);
        let has_others = !lookup.is_advertised && cx.survey.progress(lookup.host, None) == Progress::Working;
        case.severity_if(has_others || lookup.has_recovered && tally.duration() < Time::SECOND, Severity::Note);
    }
}
