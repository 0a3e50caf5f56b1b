//! `heartbeat-gap`: a consumer sends heartbeats too late.
//!
//! A member sent nothing to its coordinator for `percent` of its session timeout, and at least for half of it. It is an
//! error if the member was removed after a silence as long as the timeout. If the timeout isn't known, only a removal
//! after overdue heartbeats is reported. The capture must cover the silence, and the heartbeats must not possibly have
//! gone to another coordinator.

use kafkascope_models::model::{
    GroupClient, GroupProtocol, HeartbeatPause, MemberEvent, MemberHistory, MemberRemoval, Silence,
};

use super::common::sort_by_first_message;
use crate::prelude::*;

/// The default of `group.min.session.timeout.ms`, below which brokers accept no session timeout.
const MIN_SESSION_TIMEOUT: Duration = Duration::from_seconds(6);
/// After two heartbeat intervals, a whole heartbeat is missing.
const OVERDUE_INTERVALS: i64 = 2;

figures! {
    /// A member that was in time, but only just.
    #[fills("Summary")]
    struct Late { longest: Duration, timeout: Duration }

    #[fills("Summary: removed, broker-timeout", "Inference: expired")]
    struct Removed {
        longest: Duration,
        timeout: Option<Duration>,
        /// The number of removals, if there were several.
        removals: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (client, history) in cx.groups.member_histories() {
        let gaps = Gaps::of(history);
        let Some(silence) = gaps.longest else { continue };
        let Some(watched) = cx.coverage.confirm(silence, &cx.connections) else { continue };
        let min_silence = gaps.session_timeout.unwrap_or_default() / 100 * cx.threshold("percent").cast_signed();
        if silence.duration() >= min_silence && !may_have_been_elsewhere(cx, client, &gaps, silence) {
            report(cx, cases, client, &gaps, watched);
        }
    }
    sort_by_first_message(cases);
}

/// The long silences of one client in a group, and the removals that they explain.
#[derive(Default)]
struct Gaps {
    messages: Tally,
    longest: Option<Silence>,
    session_timeout: Option<Duration>,
    /// The longest silence ended at another coordinator.
    has_new_coordinator: bool,
    removals: u64,
    /// The session timeout is a setting of the broker, as in all protocols but the classic one.
    has_broker_timeout: bool,
}

impl Gaps {
    fn of(history: &MemberHistory) -> Self {
        let mut gaps = Self::default();
        for event in history.events() {
            match event {
                MemberEvent::Paused(pause) => gaps.add_pause(pause),
                MemberEvent::Removed(removal) if follows_silence(removal) => gaps.add_removal(removal),
                _ => {}
            }
        }
        gaps
    }

    fn add_pause(&mut self, pause: &HeartbeatPause) {
        self.messages.append(&pause.requests);
        if self.longest.is_none_or(|longest| pause.longest.duration() > longest.duration()) {
            self.longest = Some(pause.longest);
            self.session_timeout = Some(pause.session_timeout);
            self.has_new_coordinator = pause.has_new_coordinator;
        }
    }

    fn add_removal(&mut self, removal: &MemberRemoval) {
        self.removals += 1;
        // With a known timeout, the silence has already been added as a pause.
        if removal.session_timeout.is_some() {
            return;
        }
        self.messages.append(&removal.response);
        self.has_broker_timeout = !matches!(removal.protocol, GroupProtocol::Unknown | GroupProtocol::Classic);
        if let Some(silence) = removal.longest_silence
            && self.longest.is_none_or(|longest| silence.duration() >= longest.duration())
        {
            self.longest = Some(silence);
        }
    }
}

/// Whether a removed member had been silent for so long that its session may have timed out.
fn follows_silence(removal: &MemberRemoval) -> bool {
    let min_silence = match (removal.session_timeout, removal.heartbeat_interval) {
        (Some(timeout), _) => timeout,
        (None, Some(interval)) => interval * OVERDUE_INTERVALS,
        (None, None) => MIN_SESSION_TIMEOUT,
    };
    removal.longest_silence.map_or(Duration::ZERO, Silence::duration) >= min_silence
}

/// Whether the member may have been with another coordinator during its silence, or looking for one.
fn may_have_been_elsewhere(cx: &Context<'_>, client: GroupClient, gaps: &Gaps, silence: Silence) -> bool {
    let may_have_moved = cx.coverage.may_have_moved(silence, client.instance.host);
    if gaps.removals > 0 {
        // The removal confirms the silence, unless a restart of a broker made the group move.
        return may_have_moved && cx.connectivity.restarts.explains(&gaps.messages);
    }
    // A session that has outlasted its timeout was kept alive by something that the capture doesn't have.
    let has_outlasted_timeout = gaps.session_timeout.is_some_and(|timeout| silence.duration() > timeout);
    // A new coordinator starts all sessions anew.
    may_have_moved || has_outlasted_timeout || gaps.has_new_coordinator
}

fn report(cx: &Context<'_>, cases: &mut Cases, client: GroupClient, gaps: &Gaps, silence: Watched) {
    let longest = silence.duration();
    let case = if gaps.removals > 0 {
        report_removal(cases, client, gaps, silence)
    } else {
        let Some(timeout) = gaps.session_timeout else { return };
        cases.add_absence(client.subject(), &gaps.messages, silence, Late { longest, timeout })
    };
    case.extent(longest).situation("heartbeats are rare", has_rare_heartbeats(cx, client, gaps) == Some(true));
    // The cited messages are at the ends of the silences.
    case.may_begin_at(gaps.messages.first().map(|end| end - longest));
}

fn has_rare_heartbeats(cx: &Context<'_>, client: GroupClient, gaps: &Gaps) -> Option<bool> {
    let interval = cx.description.clients.get(&client.instance)?.number("heartbeat.interval.ms")?;
    Some(Duration::from_milliseconds(interval) > gaps.session_timeout? / 2)
}

fn report_removal<'c>(cases: &'c mut Cases, client: GroupClient, gaps: &Gaps, silence: Watched) -> &'c mut Case {
    let figures = Removed {
        longest: silence.duration(),
        timeout: gaps.session_timeout,
        removals: (gaps.removals > 1).then_some(gaps.removals),
    };
    let case = cases.add_absence(client.subject(), &gaps.messages, silence, figures);
    if gaps.has_broker_timeout {
        case.variant("broker-timeout");
    }
    // A known timeout is stated in the summary, and leaves nothing to infer.
    if gaps.session_timeout.is_none() {
        case.infer("expired");
    }
    case.severity(Severity::Error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::Member;
    use crate::tests::{Link, Scenario, summaries};
    use kafkascope_query::codes::UNKNOWN_MEMBER_ID;

    /// Pauses of 3 s, and a longer one.
    fn pause(milliseconds: u64, error: i64) -> Vec<crate::Finding> {
        let mut scenario = Scenario::new();
        let member = Member { link: Link("billing-1", 1, 1), id: "a" };
        member.join(&mut scenario, 1, "range");
        for _ in 0..3 {
            scenario.wait(3000);
            member.heartbeat(&mut scenario, 0);
        }
        scenario.wait(milliseconds);
        member.heartbeat(&mut scenario, error);
        // This commit fails because of the same pause.
        (0..3).for_each(|_| member.commit(&mut scenario, error));
        scenario.findings()
    }

    #[test]
    fn reports_pauses_before_members_are_removed() {
        let findings = pause(30_000, 0);
        let expected = "billing-1 sent no heartbeat to group billing for 30 s. The broker would have removed it \
                        after 45 s (session.timeout.ms).";
        assert_eq!(summaries(&findings, "heartbeat-gap"), [expected]);
        assert_eq!(findings[0].severity, Severity::Warning);
        assert_eq!(summaries(&pause(25_000, 0), "heartbeat-gap"), [""; 0]);
    }

    #[test]
    fn reports_removed_members_once() {
        let findings = pause(50_000, UNKNOWN_MEMBER_ID);
        let expected = "billing-1 was removed from group billing after its heartbeats stopped. It sent no \
                        heartbeat for 50 s. Its session.timeout.ms is 45 s.";
        assert_eq!(findings.iter().map(crate::tests::plain).collect::<Vec<_>>(), [expected]);
        assert_eq!(findings[0].severity, Severity::Error);
    }
}
