//! The events that offsets show: consumers that seek, and leaders that have lost the end of their log.

use kafkascope_base::units;

use super::draft::Draft;
use crate::model::{Cut, Subject, Tally};
use crate::observation::{EventType, Place};
use crate::scene::{Again, Description};

pub(super) fn add_events(draft: &mut Draft<'_>, description: &Description<'_>) {
    for (place, account) in &description.partitions {
        for (instance, share) in account.readers.iter().flat_map(|reader| &reader.shares) {
            let consumer = Subject::of(*instance).place(*place);
            add_seeks(draft, consumer, &share.rewinds, EventType::Rewound, repeated_records(share.again));
            add_seeks(draft, consumer, &share.jumps, EventType::Jumped, "from a later offset");
        }
        for cut in account.truncation.iter().flat_map(|truncation| &truncation.cuts) {
            add_cut(draft, *place, cut);
        }
    }
}

/// A consumer that fetches from one offset again and again doesn't go to an earlier one, and a new member repeats nothing
/// itself. If two members have taken turns, the model doesn't know which of them had the records first.
fn repeated_records(again: Again) -> &'static str {
    if again.of_others == 0 {
        "the same offsets again"
    } else if again.own() == 0 {
        "what another client also fetched"
    } else {
        "offsets again, or what another client also fetched,"
    }
}

fn add_seeks(draft: &mut Draft<'_>, consumer: Subject, seeks: &Tally, kind: EventType, what: &str) {
    if seeks.count > 0 {
        let partition = consumer.name(&draft.models.names);
        draft.add_repeated(seeks, kind, consumer, &format!("fetched {what} in {partition}"));
    }
}

fn add_cut(draft: &mut Draft<'_>, place: Place, cut: &Cut) {
    let leader = if cut.before == cut.after { "the leader" } else { "the new leader" };
    let loss = match cut.records {
        1 => "the record acknowledged there is gone".to_owned(),
        count => format!("{} acknowledged from there on are gone", units::amount(count, "record")),
    };
    let text = format!("{leader} reused offset {}: {loss}", cut.offsets.start);
    draft.add(cut.response, EventType::Truncated, Subject::ALL.place(place), text).is_notable = true;
}
