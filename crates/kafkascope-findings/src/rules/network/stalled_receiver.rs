//! `stalled-receiver`: a broker or client doesn't read from its socket.

use crate::prelude::*;

/// Many consumers only read while they poll, so their windows may stay closed this many times as long.
const CLIENT_FACTOR: i64 = 10;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let (min, mut receivers) = (cx.milliseconds(), Ordered::<Subject, (Tally, i64, u64)>::default());
    for ((host, broker), connections) in &cx.survey.paths {
        for (connection, it) in transports(connections) {
            let sides = [(Subject::ALL.broker(*broker), &it.server.sent), (Subject::ALL.host(*host), &it.client.sent)];
            for (receiver, sent) in sides {
                if let Some((start, duration)) = sent.longest_zero_window.filter(|(_, duration)| *duration >= min) {
                    let (tally, longest, packets) = receivers.entry(receiver).or_default();
                    tally.add_packets(connection.peers(), [start]);
                    tally.extend_to(start.time.after(duration));
                    (*longest, *packets) = (duration.max(*longest), *packets + sent.zero_windows);
                }
            }
        }
    }
    for (receiver, (tally, longest, packets)) in receivers {
        let client = receiver.host.map(|host| Instance { id: tally.common(|peers| peers.instance.id), host });
        let case = cases.add(client.map_or(receiver, Subject::of), &tally).variant_if(client.is_some(), "client");
        case.with("longest", Duration(longest)).with("packets", packets).extent(longest);
        case.severity_if(client.is_some() && longest < min.saturating_mul(CLIENT_FACTOR), Severity::Note);
    }
}
