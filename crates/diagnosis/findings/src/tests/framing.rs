//! Streams that get out of step.

use kafkascope_protocol::protocol::{ApiKey, Side};

use super::scenario::{Link, Scenario, check_file, summaries};
use crate::Severity;

const LINK: Link = Link("shop", 1, 1);

/// An exchange, and then other bytes, which the capture may lack.
pub(super) fn stray(side: Side, bytes: &[u8], is_missed: bool) -> Scenario {
    let mut scenario = Scenario::new();
    scenario.exchange(LINK, ApiKey::HEARTBEAT, 4, &[], &[]);
    scenario.missed_if(is_missed, |scenario| scenario.segment(LINK, side, 0x18, bytes));
    scenario
}

/// The broker has logged "Invalid receive (size = -1431655766)" for both connections.
#[test]
fn a_repeated_part_of_a_payload() {
    let first = &check_file("stray-payload")[0];
    assert_eq!((first.info.name, first.severity, first.side), ("lost-framing", Severity::Error, Some(Side::Request)));
    assert_eq!(first.packets.iter().map(|mark| mark.packet).collect::<Vec<_>>(), [21, 49]);
}

#[test]
fn any_stray_bytes_between_requests() {
    let like_a_size = |size: u32| [&size.to_be_bytes()[..], &[0xaa; 40]].concat();
    for bytes in [vec![0; 9], b"{\"order\": 7}".to_vec(), like_a_size(40), like_a_size(5000)] {
        let mut scenario = stray(Side::Request, &bytes, false);
        scenario.close(LINK, Side::Response);
        let expected = "shop sent stray bytes between its requests on 1 connection. The bytes after a request \
                        (Heartbeat) aren't the start of a frame. The broker closed the connection.";
        assert_eq!(summaries(&scenario.findings(), "lost-framing"), [expected], "{bytes:?}");
    }
}

#[test]
fn stray_bytes_between_responses_are_the_brokers() {
    let findings = stray(Side::Response, &[0xaa; 20], false).findings();
    assert_eq!((findings[0].info.name, findings[0].side), ("lost-framing", Some(Side::Response)));
}

#[test]
fn a_broker_that_goes_on_got_other_bytes() {
    let mut scenario = stray(Side::Request, &[0xaa; 20], false);
    for _ in 0..3 {
        scenario.exchange(LINK, ApiKey::HEARTBEAT, 4, &[], &[]);
    }
    let findings = scenario.findings();
    assert_eq!((findings[0].info.name, findings[0].severity), ("lost-framing", Severity::Note));
}

#[test]
fn a_private_api_is_a_frame() {
    let request = b"\0\0\0\x0f\x27\x10\0\0\0\0\0\x02\0\x04shop\0";
    assert_eq!(summaries(&stray(Side::Request, request, false).findings(), "lost-framing"), [""; 0]);
}
