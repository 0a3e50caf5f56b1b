//! Brokers that freeze and thaw, in drawn sessions, and processes that are found after their first messages.

use fastrand::Rng;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::calls::Call;
use kafkascope_traffic::capture::{ByteOrder, LinkType, LocalClient, Owner, Process, own_blocks};
use kafkascope_traffic::pcapng::{self, GeneratedTcp, Resolution};

use super::simulation::for_each_seed;
use super::*;

/// Clients of one broker, in front of the UI. Times are in milliseconds.
struct Cluster {
    ui: TestUi,
    feed: Feed,
    clients: Vec<Client>,
    now: i64,
    messages: u64,
}

struct Client {
    tcp: GeneratedTcp,
    /// The requests without a response, each with its message number and time.
    waiting: Vec<(Call, u64, i64)>,
}

fn at(milliseconds: i64) -> Time {
    Time::from_nanoseconds((1_700_000_000_000 + milliseconds) * Time::MILLISECOND)
}

fn addresses(client: u16) -> (std::net::SocketAddr, std::net::SocketAddr) {
    (([10, 0, 0, 1], 50_000 + client).into(), ([10, 0, 0, 2], 9092).into())
}

impl Cluster {
    fn new(clients: u16) -> Self {
        let (feed, mut bytes) = (Feed::default(), Vec::new());
        pcapng::section_header(&mut bytes, None, None);
        pcapng::interface(&mut bytes, LinkType::RAW, Resolution::Nanoseconds);
        feed.write(&std::mem::take(&mut bytes));
        let ui = TestUi::start(&options(), feed.open(Captures::new()), (170, 40), MONOCHROME);
        let connect = |number| {
            let (client, broker) = addresses(number);
            let mut tcp = GeneratedTcp::new(client, broker, number.into());
            tcp.handshake(&mut bytes, at(0));
            Client { tcp, waiting: Vec::new() }
        };
        let clients = (0..clients).map(connect).collect();
        feed.write(&bytes);
        Self { ui, feed, clients, now: 0, messages: 0 }
    }

    fn send(&mut self, client: usize, side: Side, frame: &[u8]) {
        let mut bytes = Vec::new();
        (self.now, self.messages) = (self.now + 1, self.messages + 1);
        self.clients[client].tcp.data(&mut bytes, side, frame, at(self.now));
        self.feed.write(&bytes);
    }

    fn ask(&mut self, client: usize, call: Call) {
        self.send(client, Side::Request, &call.request(self.messages as i32 + 1));
        self.clients[client].waiting.push((call, self.messages, self.now));
    }

    fn thaw(&mut self) {
        for client in 0..self.clients.len() {
            for (call, number, _) in std::mem::take(&mut self.clients[client].waiting) {
                self.send(client, Side::Response, &call.response(number as i32));
            }
        }
    }

    /// Lets time pass without packets, as a local capture does.
    fn wait(&mut self, milliseconds: i64) {
        self.now += milliseconds;
        self.feed.write(&own_blocks::clock(at(self.now), ByteOrder::Little));
        self.ui.wait(Duration::from_secs(2));
        self.ui.settle();
    }

    fn overdue(&self) -> Vec<u64> {
        let is_overdue = |client: &&Client| match client.waiting.first() {
            None | Some((Call::Join, ..)) => false,
            Some((Call::Fetch { max_wait }, _, sent)) => self.now - sent >= i64::from(*max_wait) + 5000,
            Some((Call::Metadata { .. }, _, sent)) => self.now - sent >= 5000,
        };
        let waiting = self.clients.iter().filter(is_overdue).flat_map(|client| &client.waiting);
        let mut numbers: Vec<u64> = waiting.map(|(_, number, _)| *number).collect();
        numbers.sort_unstable();
        numbers
    }

    fn listed(&self) -> Vec<u64> {
        let messages = self.ui.app.list().messages();
        (0..messages.len()).filter_map(|row| messages.number(row)).collect()
    }
}

#[test]
fn the_filter_the_findings_and_a_save_follow_a_broker_that_freezes() {
    for_each_seed(4, |seed, log| {
        let (mut random, mut cluster) = (Rng::with_seed(seed), Cluster::new(3));
        cluster.ui.order = random.fork();
        cluster.ask(0, Call::PLAIN);
        cluster.thaw();
        cluster.wait(300);
        cluster.ui.press(r#"f "unanswered" enter"#);
        for _ in 0..12 {
            if random.u8(..4) == 0 {
                cluster.thaw();
            }
            for _ in 0..random.u8(..3) {
                let calls = [Call::PLAIN, Call::PLAIN, Call::Fetch { max_wait: 4000 }, Call::Join];
                cluster.ask(random.usize(..3), random.choice(calls).unwrap());
            }
            cluster.wait(random.i64(300..4000));
            log.push(format!("{} ms, {} messages", cluster.now, cluster.messages));
            assert_eq!(cluster.listed(), cluster.overdue(), "{}", cluster.ui.text());
        }
        cluster.ask(0, Call::PLAIN);
        cluster.thaw();
        (0..3).for_each(|client| cluster.ask(client, Call::PLAIN));
        cluster.ui.press("esc");
        cluster.ui.press("4");
        cluster.wait(6000);
        cluster.ui.assert_shown(&["got no response to 3 requests"]);

        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("frozen.pcapng");
        cluster.ui.press(&format!(r#"1 s a p "{}" enter"#, path.display()));
        let saved = read(catalog(), &path);
        assert_eq!((1..=saved.len()).filter(|it| saved.is_unanswered(*it)).collect::<Vec<_>>(), cluster.overdue());

        cluster.ui.press("4");
        cluster.thaw();
        cluster.wait(300);
        assert!(!cluster.ui.text().contains("got no response"), "{}", cluster.ui.text());
        cluster.feed.drain();
    });
}

#[test]
fn a_waiting_request_shows_its_age_and_is_sorted_by_it() {
    let mut cluster = Cluster::new(2);
    cluster.ask(0, Call::PLAIN);
    cluster.thaw();
    cluster.ask(0, Call::PLAIN);
    cluster.wait(1000);
    cluster.ask(1, Call::PLAIN);
    cluster.ui.press("2");
    cluster.wait(2000);
    cluster.ui.assert_shown(&["≥3.0 s", "≥2.0 s", "response pending"]);
    cluster.wait(2500);
    cluster.ui.assert_shown(&["≥5.5 s", "no answer yet", "≥4.5 s", "response pending"]);
    cluster.ui.press("1 S");
    assert_eq!(cluster.listed(), [3, 4, 1, 2]);
    cluster.ui.assert_shown(&["≥5.5 s", "no response"]);
    cluster.thaw();
    cluster.wait(300);
    let text = cluster.ui.text();
    assert!(!text.contains('≥') && !text.contains("no response"), "{text}");
    cluster.feed.drain();
}

#[test]
fn a_process_that_is_found_later_gets_the_earlier_messages() {
    let mut cluster = Cluster::new(2);
    (0..2).for_each(|client| cluster.ask(client, Call::PLAIN));
    cluster.thaw();
    cluster.wait(300);
    cluster.ui.press(r#"f "process=java" enter"#);
    assert_eq!(cluster.listed(), [0; 0]);
    let ((client, server), owner) = (addresses(1), Owner::Known(Process::local(4711, "java").unwrap().into()));
    let found = LocalClient { client, server, since: at(0), seen: at(20), owner };
    cluster.feed.write(&own_blocks::local_clients(&[found], ByteOrder::Little));
    cluster.wait(300);
    assert_eq!(cluster.listed(), [2, 4]);
    cluster.feed.drain();
}
