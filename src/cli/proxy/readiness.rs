//! Says whether the proxy has reached a broker, and whether a client has reached the proxy.

use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use kafkascope_base::threads;
use kafkascope_os::notes::Notes;
use kafkascope_proxy::Proxy;
use kafkascope_proxy::address::Address;
use kafkascope_proxy::probe::Status;

/// Time for the first attempt, after which the user learns that it takes longer.
const FIRST_ATTEMPT: Duration = Duration::from_secs(3);
/// Time after which a missing client is worth a hint.
const CLIENT_PATIENCE: Duration = Duration::from_secs(20);

/// Attempts to reach a broker. They end when this is dropped.
pub(super) struct Readiness {
    statuses: Receiver<Status>,
    started: Instant,
    /// The broker that has answered, or why none has.
    pub(super) broker: Result<Address, String>,
}

impl Readiness {
    /// Makes the first attempt. Here and later, a wrong certificate or listener is an error.
    pub(super) fn check(proxy: &Proxy) -> anyhow::Result<Self> {
        let names: Vec<String> = proxy.brokers().iter().take(3).map(Address::to_string).collect();
        let broker = Err(format!("{}: no answer", names.join(",")));
        let mut readiness = Self { statuses: proxy.probe()?, started: Instant::now(), broker };
        readiness.next(FIRST_ATTEMPT)?;
        Ok(readiness)
    }

    /// Waits until a broker has answered, or this time has passed since the start.
    pub(super) fn wait(&mut self, limit: Duration) -> anyhow::Result<()> {
        while self.broker.is_err() && self.next(limit)? {}
        Ok(())
    }

    /// Returns false if no attempt has ended in time.
    fn next(&mut self, limit: Duration) -> anyhow::Result<bool> {
        self.broker = match self.statuses.recv_timeout(limit.saturating_sub(self.started.elapsed())) {
            Ok(Status::Up(address)) => Ok(address),
            Ok(Status::Down(why)) => Err(why),
            Ok(Status::Wrong(why)) => bail!("cannot connect to {why}"),
            Err(_) => return Ok(false),
        };
        Ok(true)
    }

    /// What the user has to know while no broker has answered.
    pub(super) fn waiting(&self) -> Option<String> {
        self.broker.as_ref().err().map(|why| format!("no broker is up yet, but the proxy keeps trying: {why}"))
    }
}

/// Adds a note if no client comes for a while.
pub(super) fn expect_client(proxy: &Proxy, notes: Arc<Notes>, remedy: String) {
    let proxy = proxy.clone();
    threads::spawn(move || {
        thread::sleep(CLIENT_PATIENCE);
        if !proxy.has_had_client() {
            notes.add(&format!("no client has connected yet; {remedy}"));
        }
    });
}
