//! `unanswered-requests`: `count` requests of a client get no response, or one gets none in five seconds.
//!
//! It counts the requests that [are unanswered](Unanswered::is_unanswered), if the capture has everything that the broker sent
//! during the wait. It is a note if brokers have only cut off the requests that were under way, as any restart does.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kafkascope_base::units;
use kafkascope_models::model::{LastWait, Requests, Trouble};
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::{MAX_DUE, MIN_TIMEOUT, Unanswered};

use crate::defaults::is_below_timeout;
use crate::prelude::*;

/// One request is enough if it has waited this long.
const LONG_WAIT: Duration = Duration::from_nanoseconds(MAX_DUE);
/// No working broker refuses a smaller request for its size: that is the default of `batch.size` in Java.
const SMALL_REQUEST: u64 = 16 * 1024;

figures! {
    #[fills("Summary")]
    struct NoResponse {
        apis: Details<String>,
        /// The size of the largest request, if it may be the reason.
        largest: Option<String>,
        longest: Option<Duration>,
        /// The number of requests for each reason that has ended a wait.
        closed_by_broker: Option<u64>,
        closed_by_client: Option<u64>,
        abandoned: Option<u64>,
        skipped: Option<u64>,
        retransmitted: Option<u64>,
        still_waiting: Option<u64>,
        waiting_now: Option<u64>,
        /// That reason, if it is the same for all.
        all_closed_by_broker: bool,
        all_closed_by_client: bool,
        all_abandoned: bool,
        all_skipped: bool,
        all_still_waiting: bool,
        all_waiting_now: bool,
        were_arriving: bool,
    }
}

/// What has ended the wait for a response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    ClosedByClient,
    ClosedByBroker,
    /// The client went on with another connection.
    Abandoned,
    Skipped,
    /// The capture ended while TCP repeated the request. The client may have given up before.
    Retransmitted,
    EndOfCapture,
    /// The traffic is live, and the wait goes on.
    None,
}

/// The wait for the last responses on one connection.
struct Wait {
    reason: Reason,
    end: Time,
    watched: Watched,
}

/// The unanswered requests of one client.
#[derive(Default)]
struct OfClient {
    requests: Requests,
    /// The number of requests for each reason.
    reasons: BTreeMap<Reason, u64>,
    /// How many of them healthy clients and brokers don't leave behind, and how many of those the broker has cut off.
    notable: u64,
    notable_cut_off: u64,
    longest_wait: Duration,
    /// The latest of the waits.
    watched: Option<Watched>,
    closings: HashMap<SocketAddr, Closings>,
}

/// How often one broker has cut off requests of a client. Connections that were open together count once.
#[derive(Default)]
struct Closings {
    count: u64,
    last: Option<Time>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let last_stops = last_stops(cx);
    let mut clients = Ordered::<Instance, OfClient>::default();
    for (connection, trouble) in troubled_connections(cx) {
        let unanswered = clients.entry(connection.instance()).or_default();
        unanswered.add_skipped(cx, connection, trouble);
        // A broker that stops closes its connections, so the capture has missed the end of one that seems to stay open.
        let has_missed_end = connection.closed.is_none()
            && last_stops.get(&connection.broker).is_some_and(|stop| *stop > connection.last);
        if !has_missed_end {
            unanswered.add_last_wait(cx, connection, trouble.last_wait());
        }
    }

    let min_count = cx.threshold("count").max(1);
    let crashed: HashSet<_> =
        cx.connectivity.outages.iter().filter(|outage| outage.is_abrupt()).map(|outage| outage.broker).collect();
    for (client, unanswered) in clients {
        let Some(watched) = unanswered.watched else { continue };
        if unanswered.notable >= min_count || unanswered.has_long_wait() {
            let case = report(cx, cases, client, &unanswered, watched);
            if unanswered.may_be_due_to_restarts(min_count, &crashed) {
                case.severity(Severity::Note);
            }
        }
    }
}

/// The connections with trouble in the order in which they were closed, and then the open ones. Servers that speak another
/// protocol are left to `not-kafka`.
fn troubled_connections<'a>(cx: &Context<'a>) -> Vec<(&'a Connection, &'a Trouble)> {
    let of_kafka = cx.connectivity.connections().filter(|connection| connection.other_server.is_none());
    let mut troubled: Vec<_> = of_kafka.filter_map(|connection| Some((connection, connection.trouble()?))).collect();
    troubled.sort_by_key(|(connection, _)| (connection.closed.is_none(), connection.closed.map(|(time, _)| time)));
    troubled
}

/// When each broker last stopped and began to refuse connections.
fn last_stops(cx: &Context<'_>) -> HashMap<SocketAddr, Time> {
    let mut stops = HashMap::default();
    // A broker that fell silent first couldn't close anything.
    for outage in cx.connectivity.outages.iter().filter(|outage| outage.is_refused && !outage.fell_silent) {
        let last = stops.entry(outage.broker).or_insert(outage.lost);
        *last = outage.lost.max(*last);
    }
    stops
}

impl Wait {
    fn on(cx: &Context<'_>, connection: &Connection, wait: &LastWait) -> Option<Self> {
        let start = wait.unanswered.tally.first()?;
        let (reason, end) = match wait.end? {
            (Unanswered::Closed { is_by_client: true, .. }, closed) => (Reason::ClosedByClient, closed),
            (Unanswered::Closed { .. }, noticed) => {
                (Reason::ClosedByBroker, connection.closed.map_or(noticed, |(closed, _)| closed).max(start))
            }
            _ if let Some((closed, Some(Side::Response))) = connection.closed => {
                (Reason::ClosedByBroker, closed.max(start))
            }
            _ if let Some(time) = cx.connectivity.abandoned(connection) => (Reason::Abandoned, time),
            (Unanswered::EndOfCapture(_), end) if connection.may_hide_close() => (Reason::Retransmitted, end),
            (Unanswered::EndOfCapture(_), end) => (Reason::EndOfCapture, end),
            (_, now) => (Reason::None, now),
        };
        let watched = cx.coverage.sent_by(Side::Response, connection, (start, end))?;
        let is_proven = watched.end() >= end || watched.duration() >= LONG_WAIT;
        is_proven.then_some(Self { reason, end, watched })
    }

    /// Whether it is more than the ordinary end of a connection.
    fn is_notable(&self, cx: &Context<'_>, connection: &Connection, due: &Requests) -> bool {
        let Some(start) = due.tally.first() else { return false };
        match self.reason {
            // Requests that cross the broker's FIN were never processed. But one that was still being sent may be the reason for
            // it, although its last bytes came later.
            Reason::ClosedByBroker => connection.closed.is_none_or(|(closed, _)| closed >= start) || due.unfinished > 0,
            Reason::ClosedByClient if may_have_abandoned(cx, connection.instance(), due, self.end) => {
                self.watched.duration() >= LONG_WAIT
            }
            Reason::ClosedByClient => self.watched.duration() >= Duration::from_nanoseconds(MIN_TIMEOUT),
            _ => true,
        }
    }
}

/// A client drops its lookups when another broker has answered, and all of its requests when it stops.
fn may_have_abandoned(cx: &Context<'_>, client: Instance, requests: &Requests, closed: Time) -> bool {
    let are_lookups = requests.apis.iter().all(|api| Progress::of(Some(*api)) < Progress::Working);
    let goes_on = cx.clients.instances.get(&client).is_some_and(|activity| activity.last_time() > Some(closed));
    are_lookups || !goes_on
}

impl OfClient {
    fn add_skipped(&mut self, cx: &Context<'_>, connection: &Connection, trouble: &Trouble) {
        // This needs both directions, because missing requests would also make responses seem to be out of turn.
        if let Some(first) = trouble.skipped().tally.first()
            && let Some(watched) = cx.coverage.exchanged(connection, (first, connection.last))
        {
            self.add(trouble.skipped(), Reason::Skipped, watched);
            self.notable += trouble.skipped().tally.count;
        }
    }

    fn add_last_wait(&mut self, cx: &Context<'_>, connection: &Connection, last: &LastWait) {
        let Some(wait) = Wait::on(cx, connection, last) else { return };
        self.add(&last.unanswered, wait.reason, wait.watched);
        if !wait.is_notable(cx, connection, &last.due) {
            return;
        }
        self.notable += last.unanswered.tally.count;
        self.longest_wait = self.longest_wait.max(wait.watched.duration());
        if wait.reason == Reason::ClosedByBroker {
            self.notable_cut_off += last.unanswered.tally.count;
            let closings = self.closings.entry(connection.broker).or_default();
            if closings.last.is_none_or(|last| last < connection.opened()) {
                closings.count += 1;
            }
            closings.last = Some(wait.end);
        }
    }

    fn add(&mut self, requests: &Requests, reason: Reason, watched: Watched) {
        self.requests.append(requests);
        *self.reasons.entry(reason).or_default() += requests.tally.count;
        self.watched = Some(watched);
    }

    fn count(&self, reason: Reason) -> Option<u64> {
        self.reasons.get(&reason).copied()
    }

    fn all_have(&self, reason: Reason) -> bool {
        self.count(reason) == Some(self.requests.tally.count)
    }

    fn closed_by_broker(&self) -> u64 {
        self.count(Reason::ClosedByBroker).unwrap_or(0)
    }

    fn has_long_wait(&self) -> bool {
        self.longest_wait >= LONG_WAIT
    }

    fn not_closed_by_broker(&self) -> u64 {
        self.requests.tally.count - self.closed_by_broker()
    }

    /// Any orderly restart of a broker cuts off the requests that are under way, and clients send them again.
    fn may_be_due_to_restarts(&self, min_count: u64, crashed: &HashSet<SocketAddr>) -> bool {
        !self.has_long_wait()
            && self.notable - self.notable_cut_off < min_count
            && self.closings.iter().all(|(broker, closings)| closings.count < min_count && !crashed.contains(broker))
    }
}

fn report<'c>(
    cx: &Context<'_>,
    cases: &'c mut Cases,
    client: Instance,
    unanswered: &OfClient,
    watched: Watched,
) -> &'c mut Case {
    let requests = &unanswered.requests;
    let is_closed_by_broker = unanswered.closed_by_broker() > unanswered.not_closed_by_broker();
    let were_arriving = unanswered.all_have(Reason::ClosedByBroker) && requests.unfinished == requests.tally.count;
    let may_be_too_large = is_closed_by_broker && requests.largest > SMALL_REQUEST;
    let mut apis: Vec<String> = requests.apis.iter().map(|api| cx.api(*api)).collect();
    if requests.has_tokens {
        apis.push("SaslToken".to_owned());
    }
    let is_wait_known = unanswered.count(Reason::Retransmitted).is_none();
    let figures = NoResponse {
        apis: apis.iter().cloned().collect(),
        largest: may_be_too_large.then(|| units::text(units::bytes, requests.largest)),
        longest: (unanswered.has_long_wait() && is_wait_known).then_some(unanswered.longest_wait),
        closed_by_broker: unanswered.count(Reason::ClosedByBroker),
        closed_by_client: unanswered.count(Reason::ClosedByClient),
        abandoned: unanswered.count(Reason::Abandoned),
        skipped: unanswered.count(Reason::Skipped),
        retransmitted: unanswered.count(Reason::Retransmitted),
        still_waiting: unanswered.count(Reason::EndOfCapture),
        waiting_now: unanswered.count(Reason::None),
        all_waiting_now: unanswered.all_have(Reason::None),
        all_closed_by_broker: unanswered.all_have(Reason::ClosedByBroker),
        all_closed_by_client: unanswered.all_have(Reason::ClosedByClient),
        all_abandoned: unanswered.all_have(Reason::Abandoned),
        all_skipped: unanswered.all_have(Reason::Skipped),
        all_still_waiting: unanswered.all_have(Reason::EndOfCapture),
        were_arriving,
    };
    let case = cases.add_absence(Subject::of(client), &requests.tally, watched, figures);
    case.filter_list(["type=request api in {", ", ", "}"], apis.into_iter());
    if is_closed_by_broker {
        // A request that fits into the socket's buffer is sent whole, even if it is too large.
        let are_too_large = if may_be_too_large { seen(were_arriving) } else { Some(false) };
        case.variant("closed").situation("the requests are too large", are_too_large);
    }
    let has_given_up = unanswered.count(Reason::ClosedByClient).or(unanswered.count(Reason::Abandoned)).is_some();
    case.situation("the broker skipped them", unanswered.all_have(Reason::Skipped));
    case.situation(
        "it gave up early",
        if has_given_up { is_below_timeout(unanswered.longest_wait) } else { Some(false) },
    );
    case
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, check_file, int, summaries};

    #[test]
    fn recognizes_timeouts() {
        let findings = check_file("resent-batches.pcap");
        let expected = "orders got no response to 4 requests. It had sent Produce requests. The client stopped waiting \
                        and closed the connection.";
        assert_eq!(summaries(&findings, "unanswered-requests"), [expected]);
    }

    /// Sends three requests without responses, and closes the connection.
    fn close(api: ApiKey, version: i16, by: Side) -> Vec<String> {
        let mut scenario = Scenario::new();
        let link = Link("shop", 1, 1);
        scenario.exchange(link, ApiKey::METADATA, 7, &[], &[]);
        for _ in 0..3 {
            scenario.request(link, api, version, &[]);
        }
        scenario.wait(100);
        scenario.close(link, by);
        summaries(&scenario.findings(), "unanswered-requests")
    }

    #[test]
    fn its_filter_selects_bare_tokens() {
        let findings = check_file("kerberos-no-handshake.pcap");
        let finding = findings.iter().find(|finding| finding.info.name == "unanswered-requests").unwrap();
        assert!(finding.filter.ends_with("api in {SaslToken}"), "{}", finding.filter);
    }

    #[test]
    fn a_small_write_is_not_too_large() {
        let mut scenario = Scenario::new();
        for port in 1..=3 {
            scenario.exchange(Link("shop", port, 1), ApiKey::METADATA, 7, &[], &[]);
            scenario.request(Link("shop", port, 1), ApiKey::PRODUCE, 7, &[("acks", int(1))]);
            scenario.close(Link("shop", port, 1), Side::Response);
            scenario.wait(100);
        }
        let finding = scenario.findings().into_iter().find(|finding| finding.info.name == "unanswered-requests");
        std::assert_matches!(&finding.unwrap().advice[..], [step] if step.contains("the broker's log"));
    }

    #[test]
    fn counts_the_requests_of_each_reason() {
        let mut scenario = Scenario::new();
        for (port, by) in [(1, Side::Response), (2, Side::Response), (3, Side::Request)] {
            scenario.exchange(Link("shop", port, 1), ApiKey::METADATA, 7, &[], &[]);
            scenario.request(Link("shop", port, 1), ApiKey::METADATA, 7, &[]);
            scenario.wait(6000);
            scenario.close(Link("shop", port, 1), by);
        }
        let summary = summaries(&scenario.findings(), "unanswered-requests").concat();
        let reasons = "The broker closed the connection on 2 requests. The client closed the connection on 1 request.";
        assert!(summary.contains(reasons), "{summary}");
    }

    #[test]
    fn ignores_clients_that_stop() {
        let expected = "shop got no response to 3 requests. It had sent Metadata requests. The broker closed the \
                        connection instead of answering.";
        assert_eq!(close(ApiKey::METADATA, 7, Side::Response), [expected]);
        assert_eq!(close(ApiKey::METADATA, 7, Side::Request), [""; 0]);
        assert_eq!(close(ApiKey::FETCH, 11, Side::Response), [""; 0]);
    }
}
