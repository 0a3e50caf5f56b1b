//! `open-transaction`: a transaction stays open for a long time.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let now = cx.coverage.end.unwrap_or_default();
    for (name, id) in cx.producers.transactions.ids.rows().filter(|(_, id)| id.has_coordinator) {
        let is_abandoned = id.open.is_some() && id.connections == 0;
        let all = id.longest.iter().filter(|_| !is_abandoned).chain(&id.open);
        let Some(transaction) = all.max_by_key(|transaction| transaction.duration(now)) else { continue };
        let (open, has_timed_out) = transaction.duration(now);
        if open >= cx.seconds() || is_abandoned {
            let case = cases.add(Subject::of(transaction.instance).transaction(*name), &transaction.requests);
            case.variant_if(is_abandoned, "abandoned")
                .with("open", Duration(open))
                .with("has_timed_out", has_timed_out);
            case.tally.extend_to(transaction.requests.first().unwrap_or(now).after(open));
            case.topics.extend(&transaction.topics);
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, summaries, text};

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
