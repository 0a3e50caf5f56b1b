//! `open-transaction`: a transaction stays open for a long time.

use std::collections::HashMap;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind};

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector, Interest};
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "open-transaction",
    severity: Severity::Warning,
    area: Area::Producing,
    title: "A transaction that stays open for a long time",
    why: "Consumers with isolation.level=read_committed get no records after the first one of an open transaction, not \
          even those of other producers.",
    remedy: "Commit or abort transactions after each batch of work, also when it fails. A lower \
             {transaction.timeout.ms:lower} limits how long a producer that has crashed blocks consumers.",
    source: "https://kafka.apache.org/documentation/#producerconfigs_transaction.timeout.ms",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold =
    Threshold { name: "open-transaction.seconds", default: 10, about: "how long a transaction may take" };

/// Maximum number of connections to remember.
const MAX_CONNECTIONS: usize = 1 << 16;

#[derive(Debug)]
pub(super) struct OpenTransaction {
    /// By transactional id.
    cases: Cases<Symbol, Case>,
    /// The transactional ids that connections are used for.
    connections: HashMap<u64, Symbol>,
}

#[derive(Debug, Default)]
struct Case {
    open: Option<Transaction>,
    /// Number of connections that the client hasn't closed.
    connections: u64,
    /// Requests that end transactions were captured, and match the filter.
    has_ends: bool,
    /// A request to its coordinator was captured, so the end of a transaction would be too.
    has_coordinator: bool,
    longest: Option<Transaction>,
}

#[derive(Debug)]
struct Transaction {
    client: Client,
    /// The requests that began and ended it.
    ends: Cited,
}

impl OpenTransaction {
    pub(super) fn new() -> Self {
        Self { cases: Cases::default(), connections: HashMap::new() }
    }
}

impl<'p> Detector<'p> for OpenTransaction {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[
            ApiKey::PRODUCE,
            ApiKey::ADD_PARTITIONS_TO_TXN,
            ApiKey::ADD_OFFSETS_TO_TXN,
            ApiKey::END_TXN,
            ApiKey::INIT_PRODUCER_ID,
        ])
    }

    fn request(&mut self, request: &Observation<'p>) {
        let Some(transaction) = request.top().name(Field::Transaction) else { return };
        if self.connections.len() >= MAX_CONNECTIONS {
            self.connections.clear();
        }
        let case = self.cases.row(transaction).1;
        // Clients may use a connection for several transactional ids. It then counts for all but the last one forever.
        let last = self.connections.insert(request.connection, transaction);
        case.connections += u64::from(last != Some(transaction));
        case.has_coordinator |= request.key != Some(ApiKey::PRODUCE);
        if request.is_incomplete {
            // The end of the transaction may be missing, too.
            case.open = None;
        }
        // A new producer aborts the transaction of the last one.
        if let Some(ApiKey::END_TXN | ApiKey::INIT_PRODUCER_ID) = request.key {
            case.has_ends = true;
            if let Some(mut ended) = case.open.take() {
                ended.ends.add(request, None);
                if case.longest.as_ref().is_none_or(|longest| longest.ends.duration() < ended.ends.duration()) {
                    case.longest = Some(ended);
                }
            }
        } else if case.open.is_none() {
            let mut ends = Cited::default();
            ends.add(request, None);
            case.open = Some(Transaction { client: request.sender(), ends });
        }
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        let transaction = event.connection.and_then(|connection| self.connections.remove(&connection.0));
        // Producers connect again if a broker closes the connection.
        if let (Some(transaction), ConnectionEventKind::Closed { by: Some(Side::Request), .. }) =
            (transaction, event.kind)
        {
            let case = self.cases.row(transaction).1;
            case.connections = case.connections.saturating_sub(1);
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&SECONDS).saturating_mul(Time::SECOND);
        let (now, is_filtered) = (findings.now, findings.is_filtered);
        // Requests that end transactions don't match filters for topics.
        for (id, case) in
            findings.cases(&self.cases).filter(|(_, case)| case.has_ends || !is_filtered && case.has_coordinator)
        {
            let ended = case.longest.as_ref().map(|ended| (ended.ends.duration(), ended));
            let open = case.open.as_ref().and_then(|open| Some((now?.since(open.ends.times?.0), open)));
            let is_abandoned = open.is_some() && case.connections == 0;
            let longest = ended.filter(|_| !is_abandoned).into_iter().chain(open).max_by_key(|(duration, _)| *duration);
            let Some((duration, transaction)) = longest.filter(|(duration, _)| *duration >= min || is_abandoned) else {
                continue;
            };
            let mut draft = findings.draft(&INFO, &transaction.ends);
            let (client, id) = (draft.client(transaction.client), draft.name("transaction", *id));
            let duration = units::duration(duration);
            let what = if is_abandoned {
                "disconnected without ending a transaction that has been open"
            } else {
                "kept a transaction open"
            };
            draft.finish(format!("{client} {what} for {duration} (transactional id {id})"));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::findings::tests::{Link, Scenario, summaries, text};

    const LEDGER: Link = Link("ledger", 1, 1);

    /// Begins a transaction. Another client sends the last message of the capture.
    fn transaction(seconds: u64, end: impl Fn(&mut Scenario)) -> Vec<String> {
        let mut scenario = Scenario::new();
        scenario.exchange(LEDGER, ApiKey::ADD_OFFSETS_TO_TXN, 3, &[("transactionalId", text("transfer"))], &[]);
        scenario.wait(seconds * 1000);
        end(&mut scenario);
        scenario.exchange(Link("report", 2, 1), ApiKey::METADATA, 9, &[], &[]);
        summaries(&scenario.findings(), "open-transaction")
    }

    fn commit(scenario: &mut Scenario) {
        scenario.exchange(LEDGER, ApiKey::END_TXN, 3, &[("transactionalId", text("transfer"))], &[]);
        scenario.wait(60_000);
    }

    #[test]
    fn reports_transactions_that_take_long() {
        let expected = "ledger kept a transaction open for 20 s (transactional id transfer)";
        assert_eq!(transaction(20, commit), [expected]);
        assert_eq!(transaction(20, |_| {}), [expected]);
    }

    #[test]
    fn reports_producers_that_disappear() {
        let what = "disconnected without ending a transaction that has been open for 1 s";
        let expected = format!("ledger {what} (transactional id transfer)");
        assert_eq!(transaction(1, |scenario| scenario.close(LEDGER, Side::Request)), [expected]);
        assert!(transaction(1, |scenario| scenario.close(LEDGER, Side::Response)).is_empty());
    }

    #[test]
    fn ignores_short_transactions() {
        assert!(transaction(9, commit).is_empty());
        assert!(transaction(9, |_| {}).is_empty());
    }
}
