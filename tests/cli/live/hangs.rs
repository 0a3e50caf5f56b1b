//! A broker that stops answering is reported while it is silent.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use kafkascope_testing::calls::Call;
use serde_json::Value;

use super::{Running, can_capture};
use crate::unanswered::{counted, unanswered};

/// Both ends of a connection.
pub(crate) struct Talk {
    pub(crate) client: TcpStream,
    broker: TcpStream,
}

impl Talk {
    /// Connects to an address whose connections arrive at a listener.
    pub(crate) fn through(address: impl std::net::ToSocketAddrs, listener: &TcpListener) -> Self {
        let client = TcpStream::connect(address).unwrap();
        client.set_nodelay(true).unwrap();
        Self { client, broker: listener.accept().unwrap().0 }
    }

    pub(crate) fn to(listener: &TcpListener) -> Self {
        Self::through(listener.local_addr().unwrap(), listener)
    }

    pub(crate) fn ask(&mut self, call: Call, correlation: i32) {
        let mut request = call.request(correlation);
        self.client.write_all(&request).unwrap();
        self.broker.read_exact(&mut request).unwrap();
    }

    pub(crate) fn answer(&mut self, call: Call, correlation: i32) {
        let mut response = call.response(correlation);
        self.broker.write_all(&response).unwrap();
        self.client.read_exact(&mut response).unwrap();
    }

    pub(crate) fn exchange(&mut self, correlation: i32) {
        self.ask(Call::PLAIN, correlation);
        self.answer(Call::PLAIN, correlation);
    }
}

/// A listener, and the capture filter for it.
pub(crate) fn broker() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let filter = format!("tcp port {}", listener.local_addr().unwrap().port());
    (listener, filter)
}

#[test]
fn waiting_requests_are_reported_once_and_a_recording_has_the_same() {
    if !can_capture() {
        return;
    }
    let ((listener, filter), folder) = (broker(), tempfile::tempdir().unwrap());
    let [checked, listed] = ["checked", "listed"].map(|name| folder.path().join(name));
    let check = Running::start(&[&filter, "--check"], &checked);
    let exchanges = Running::start(&[&filter, "--exchanges", "--export", "-f", "api=Metadata"], &listed);
    let row = || {
        let row: Value = serde_json::from_str(&exchanges.line()).unwrap();
        ["request", "response"].map(|half| row[half]["correlationId"].as_i64())
    };
    let [mut frozen, mut polling, mut joining] = [(); 3].map(|()| Talk::to(&listener));
    polling.ask(Call::Fetch { max_wait: 600_000 }, 7);
    joining.ask(Call::Join, 8);
    frozen.exchange(1);
    frozen.ask(Call::PLAIN, 2);
    frozen.ask(Call::PLAIN, 3);
    assert_eq!([row(), row(), row()], [[Some(1), Some(1)], [Some(2), None], [Some(3), None]]);

    let warning = std::iter::repeat_with(|| check.line()).find(|line| line.starts_with("warning")).unwrap();
    assert_eq!(warning, "warning: \"shop\" got no response to 2 requests [unanswered-requests]");
    let (_, rest) = check.end();
    let rest = crate::words(&rest.join(" "));
    assert!(rest.contains("The client is still waiting.") && !rest.contains("warning:"), "{rest}");
    assert_eq!(unanswered(checked.to_str().unwrap()), [2, 3]);
    assert_eq!(counted(checked.to_str().unwrap()), 2);

    frozen.answer(Call::PLAIN, 2);
    let late: Value = serde_json::from_str(&exchanges.line()).unwrap();
    assert!(late["request"].is_null() && late["response"]["correlationId"] == 2, "{late}");
    assert!(late["response"]["latency"].is_number() || late["response"]["latencyMs"].is_number(), "{late}");
    frozen.answer(Call::PLAIN, 3);
    assert_eq!(row(), [None, Some(3)]);
    assert_eq!(exchanges.end().1, Vec::<String>::new());
    assert_eq!(unanswered(listed.to_str().unwrap()), [0_i64; 0]);
}

#[test]
fn a_full_window_is_an_effect_of_the_silence() {
    if !can_capture() {
        return;
    }
    let ((listener, filter), folder) = (broker(), tempfile::tempdir().unwrap());
    let check = Running::start(&[&filter, "--check"], &folder.path().join("checked"));
    let [mut busy, mut quiet] = [(); 2].map(|()| Talk::to(&listener));
    busy.exchange(1);
    quiet.exchange(1);
    quiet.ask(Call::PLAIN, 2);
    let requests: Vec<u8> = (2..500_000).flat_map(|correlation| Call::PLAIN.request(correlation)).collect();
    busy.client.set_nonblocking(true).unwrap();
    assert_eq!(busy.client.write_all(&requests).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);

    let mut report = String::new();
    while !report.contains("[stalled-receiver]") {
        report += &(check.line() + " ");
    }
    let report = crate::words(&(report + &check.end().1.join(" ")));
    assert!(report.contains("got no response"), "{report}");
    assert!(!report.contains("warning: the receive buffer"), "{report}");
    assert!(!report.contains("as a result of stalled-receiver"), "{report}");
}
