//! `heartbeat-gap`: a consumer sends heartbeats too late.

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Table;
use crate::findings::codes::UNKNOWN_MEMBER_ID;
use crate::findings::finding::{Cited, Findings};
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::observation::{Client, Field, Observation};
use crate::findings::symbols::Symbol;
use crate::findings::{Cases, Detector, Interest};

static INFO: Info = Info {
    name: "heartbeat-gap",
    severity: Severity::Warning,
    area: Area::Groups,
    title: "Heartbeats come late, or too late",
    why: "The broker removes members that send no heartbeat for session.timeout.ms. The group rebalances, and the \
          records that the consumer was processing are processed again.",
    remedy: "Look for what stops the whole process: garbage collection, CPU limits, a blocked event loop, a suspended \
             machine. Keep heartbeat.interval.ms below a third of session.timeout.ms, and raise the latter if the \
             pauses can't be avoided.",
    source: "https://kafka.apache.org/documentation/#consumerconfigs_session.timeout.ms",
    thresholds: &[&PERCENT],
};

// Heartbeats are due after a third, so more than half means that one came late or was lost.
static PERCENT: Threshold = Threshold {
    name: "heartbeat-gap.percent",
    default: 60,
    about: "time without a heartbeat, in percent of the session timeout",
};
/// Shorter gaps are never cited, whatever the threshold.
const MIN_PERCENT: i64 = 50;

#[derive(Debug, Default)]
pub(super) struct HeartbeatGap {
    /// By member id.
    sessions: Table<Symbol, Session>,
    cases: Cases<(Symbol, Client), Gaps>,
    has_heartbeats: bool,
}

#[derive(Debug, Default)]
struct Session {
    /// In nanoseconds.
    timeout: i64,
    /// When the broker last heard from the member. `None` if that isn't known.
    last: Option<Time>,
    /// The last gap was longer than the timeout.
    is_expired: bool,
}

#[derive(Debug, Default)]
struct Gaps {
    cited: Cited,
    longest: i64,
    timeout: i64,
    removals: u64,
}

impl<'p> Detector<'p> for HeartbeatGap {
    fn info(&self) -> &'static Info {
        &INFO
    }

    // All of these prolong the session.
    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::JOIN_GROUP, ApiKey::SYNC_GROUP, ApiKey::HEARTBEAT, ApiKey::OFFSET_COMMIT])
    }

    fn request(&mut self, request: &Observation<'p>) {
        self.has_heartbeats |= request.key == Some(ApiKey::HEARTBEAT);
        let top = request.top();
        let Some(member) = top.get(Field::Member) else { return };
        let Some(session) = member.name().and_then(|member| self.sessions.find(&member)) else { return };
        let Some(last) = session.last.replace(request.time) else { return };
        let gap = request.time.since(last);
        // Earlier heartbeats may be in the missing bytes.
        if request.is_incomplete || gap.saturating_mul(100) < session.timeout.saturating_mul(MIN_PERCENT) {
            return;
        }
        session.is_expired = gap >= session.timeout;
        if let Some(group) = top.name(Field::Group) {
            let gaps = self.cases.row((group, request.sender())).1;
            gaps.cited.add(request, Some(member));
            if gap > gaps.longest {
                (gaps.longest, gaps.timeout) = (gap, session.timeout);
            }
        }
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        let Some(request) = request else { return };
        let top = request.top();
        if let Some(timeout) = top.int(Field::SessionTimeout)
            && let Some(member) = response.top().name(Field::Member)
        {
            self.sessions.row(member).1.timeout = timeout.saturating_mul(Time::MILLISECOND);
        }
        let member = top.name(Field::Member).or(response.top().name(Field::Member));
        let Some(session) = member.and_then(|member| self.sessions.find(&member)) else { return };
        session.last = Some(response.time);
        if response.rows_with(Field::Error).any(|(_, error)| error.int() == UNKNOWN_MEMBER_ID) {
            session.last = None;
            if std::mem::take(&mut session.is_expired)
                && let Some(group) = top.name(Field::Group)
            {
                self.cases.row((group, request.sender())).1.removals += 1;
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        // The filter may hide them.
        if findings.is_filtered && !self.has_heartbeats {
            return;
        }
        let percent = findings.threshold(&PERCENT);
        for ((group, client), gaps) in findings.cases(&self.cases) {
            if gaps.longest.saturating_mul(100) < gaps.timeout.saturating_mul(percent) {
                continue;
            }
            if gaps.removals > 0 {
                findings.explain(*group, *client);
            }
            let mut draft = findings.draft(&INFO, &gaps.cited);
            let client = draft.client(*client);
            let group = draft.name("group", *group);
            let longest = units::duration(gaps.longest);
            let timeout = units::duration(gaps.timeout);
            let summary = if gaps.removals > 0 {
                draft.severity(Severity::Error);
                let (times, up_to) = match gaps.removals {
                    1 => (String::new(), ""),
                    count => (format!(" {count} times"), "up to "),
                };
                format!(
                    "{client} was removed from group {group}{times} because it sent no heartbeat for {up_to}{longest} \
                     (session.timeout.ms is {timeout})"
                )
            } else {
                format!(
                    "{client} sent no heartbeat to group {group} for {longest}; after {timeout} (session.timeout.ms) \
                     it would have been removed"
                )
            };
            draft.finish(summary);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::findings::groups::tests::Member;
    use crate::findings::tests::{Link, Scenario, summaries};

    /// Pauses of 3 s, and a longer one.
    fn pause(milliseconds: u64, error: i64) -> Vec<crate::findings::Finding> {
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
        let expected = "billing-1 sent no heartbeat to group billing for 30 s; after 45 s (session.timeout.ms) it \
                        would have been removed";
        assert_eq!(summaries(&findings, "heartbeat-gap"), [expected]);
        assert_eq!(findings[0].severity, Severity::Warning);
        assert!(pause(25_000, 0).is_empty());
    }

    #[test]
    fn reports_removed_members_once() {
        let findings = pause(50_000, UNKNOWN_MEMBER_ID);
        let expected = "billing-1 was removed from group billing because it sent no heartbeat for 50 s \
                        (session.timeout.ms is 45 s)";
        assert_eq!(findings.iter().map(|finding| &*finding.summary).collect::<Vec<_>>(), [expected]);
        assert_eq!(findings[0].severity, Severity::Error);
    }
}
