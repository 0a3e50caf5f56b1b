//! Who closes a connection, and connections that fail.

use super::*;

/// How connections ended; the first FIN or RST; whether the responder sent data.
type Ends = Vec<(Close, Option<(Direction, i64, bool)>, bool)>;

impl Capture {
    /// Time of the first FIN or RST in milliseconds, which is also its packet number.
    fn ends(&mut self) -> Ends {
        self.end();
        let first =
            |first: FirstClose| (first.by, first.time.since(Time::default()) / Time::MILLISECOND, first.is_reset);
        self.sink.1.iter().map(|end| (end.how, end.first.map(first), end.is_answered)).collect()
    }

    fn exchange() -> Self {
        let mut capture = Self::new();
        capture.handshake().client(".", 101, "ab").broker(".", 201, "cd");
        capture
    }
}

#[test]
fn reports_who_closes_first() {
    use Direction::{Backward, Forward};
    let ends = |act: &dyn Fn(&mut Capture)| {
        let mut capture = Capture::exchange();
        act(&mut capture);
        let ends = capture.ends();
        assert_eq!(ends.len(), 1);
        (ends[0].0, ends[0].1)
    };
    let both = ends(&|capture| {
        capture.broker("F", 203, "").client("F", 103, "");
    });
    assert_eq!(both, (Close::Finished, Some((Backward, 6, false))));
    // The last data arrives after the FIN.
    let late = ends(&|capture| {
        capture.client("F", 105, "").broker("F", 203, "").client(".", 103, "ef");
    });
    assert_eq!(late, (Close::Finished, Some((Forward, 6, false))));
    let half = ends(&|capture| {
        capture.client("F", 103, "").broker(".", 203, "ef");
    });
    assert_eq!(half, (Close::EndOfCapture, Some((Forward, 6, false))));
    let reset = ends(&|capture| {
        capture.broker("R", 203, "").client("F", 103, "");
    });
    assert_eq!(reset, (Close::Reset, Some((Backward, 6, true))));
    let reset_later = ends(&|capture| {
        capture.broker("F", 203, "").client("R", 103, "");
    });
    assert_eq!(reset_later, (Close::Reset, Some((Backward, 6, false))));
    assert_eq!(ends(&|_| ()), (Close::EndOfCapture, None));
}

#[test]
fn the_side_that_ends_its_tls_session_has_closed() {
    let closer = |record: &str| {
        let mut capture = Capture::exchange();
        capture.client(".", 103, record).broker("F", 203, "").client("F", 103 + record.len() as u32, "");
        capture.ends()[0].1.map(|(by, ..)| by)
    };
    let record =
        |kind: char, length: u8| format!("{kind}\x03\x03\0{}{}", char::from(length), "x".repeat(length.into()));
    // An alert of TLS 1.2, one of TLS 1.3, and data.
    assert_eq!(closer(&record('\x15', 26)), Some(Direction::Forward));
    assert_eq!(closer(&record('\x17', 19)), Some(Direction::Forward));
    assert_eq!(closer(&record('\x17', 60)), Some(Direction::Backward));
}

#[test]
fn reports_whether_the_responder_sent_data() {
    assert!(Capture::exchange().ends()[0].2);
    let mut capture = Capture::new();
    capture.handshake().client(".", 101, "GET").broker("F", 201, "");
    assert!(!capture.ends()[0].2);
}

#[test]
fn reports_refused_connections() {
    let mut capture = Capture::new();
    capture.client("S", 100, "");
    capture.send(false, "R", 0, Some(101), "", 0);
    assert_eq!(capture.log(), ["50000 refused"]);
    // The client tries again at once, and from another port.
    capture.client("S", 100, "").other_client(50_001).client("S", 100, "");
    capture.send(false, "R", 0, Some(101), "", 0);
    // A port that is open.
    capture.other_client(50_002).client("S", 100, "");
    capture.send(false, "S", 200, Some(101), "", 0);
    capture.client("R", 101, "").pass(5 * Time::SECOND);
    assert_eq!(capture.end(), ["50001 refused"]);
}

#[test]
fn reports_unanswered_connections_once() {
    let mut capture = Capture::new();
    capture.client("S", 100, "").pass(Time::SECOND).client("S", 100, "");
    assert_eq!(capture.log(), [""; 0]);
    capture.pass(2 * Time::SECOND).client("S", 100, "");
    assert_eq!(capture.log(), ["50000 unanswered"]);
    capture.pass(4 * Time::SECOND).client("S", 100, "");
    // One SYN, followed by other traffic.
    capture.other_client(50_001).client("S", 100, "").pass(3 * Time::SECOND);
    // Only the client's packets were captured.
    capture.other_client(50_002).client("S", 100, "");
    capture.send(true, ".", 101, Some(201), "", 0);
    capture.pass(3 * Time::SECOND);
    // Too late to tell.
    capture.other_client(50_003).client("S", 100, "");
    assert_eq!(capture.end(), ["50001 unanswered"]);
}

#[test]
fn reports_unanswered_connections_before_they_are_forgotten() {
    let mut capture = Capture::new();
    capture.client("S", 100, "").pass(3 * Time::SECOND);
    for address in 0..1 << 16 {
        capture.client.set_ip(std::net::Ipv4Addr::from_bits(address).into());
        capture.client("S", 100, "");
    }
    assert_eq!(capture.log()[0], "50000 unanswered");
}
