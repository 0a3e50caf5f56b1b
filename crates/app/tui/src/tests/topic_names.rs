//! `:topics kafka://HOST:PORT`.

use std::time::Instant;

use kafkascope_protocol::dissect::{LateNames, TopicNames};
use kafkascope_traffic::topic_sources::described;

use super::*;
use crate::TopicBrokers;

const URL: &str = "kafka://broker:9092";
const FILTER: &str = "f \"topic=events.*.created\" enter";

/// Only the broker at [`URL`] answers.
#[derive(Debug, Default)]
struct Cluster(LateNames);

impl TopicBrokers for Cluster {
    fn late_names(&self) -> &LateNames {
        &self.0
    }

    fn has_answered(&self) -> bool {
        false
    }

    fn has_client_settings(&self) -> bool {
        true
    }

    fn add(&self, url: &str, _: &TopicNames) -> Result<String, String> {
        if url != URL {
            return Err("connection refused".to_owned());
        }
        let text = kafkascope_testing::read(&root().join("tests/data/topics/described.txt.gz"));
        self.0.add(&described(text.as_slice()).unwrap());
        Ok("it has named topics".to_owned())
    }

    fn follow(&self, _: &TopicNames, _: bool, _: Instant) -> Option<String> {
        None
    }
}

fn with_cluster() -> Options {
    let mut options = options();
    options.input.brokers = Some(Arc::new(Cluster::default()));
    options
}

#[test]
fn names_of_a_broker_apply_to_a_file_that_was_read() {
    let mut ui = start_ui(&with_cluster(), &production(), (200, 40));
    ui.press(FILTER);
    ui.press(": \"topics kafka://other:1\" enter");
    assert_eq!((ui.notice(), ui.app.list().len()), ("connection refused", 0));
    ui.press(&format!(": \"topics {URL}\" enter"));
    assert_eq!(ui.notice(), "it has named topics");
    assert!(ui.app.list().len() > 0);
}

#[test]
fn beside_a_login_no_address_from_the_capture_is_suggested() {
    let mut ui = start_ui(&with_cluster(), &production(), (200, 40));
    for filter in [FILTER, "f \"produce request\" enter j j j"] {
        ui.press(filter);
        assert!(!ui.text().contains("kafka://127"), "{}", ui.text());
    }
    ui.press(FILTER);
    ui.assert_shown(&[":topics kafka://HOST:PORT"]);
}

#[test]
fn names_of_a_broker_apply_to_quiet_live_traffic_and_stay() {
    with_live_ui(&with_cluster(), (&production(), 100), (200, 40), |ui, traffic| {
        ui.press(FILTER);
        assert_eq!(ui.app.list().len(), 0);
        ui.press(&format!(": \"topics {URL}\" enter"));
        let before = ui.app.list().len();
        assert!(before > 0);
        drop(traffic);
        ui.wait_for(|ui| ui.app.index().status().finished);
        assert!(ui.app.list().len() > before);
        assert_eq!(ui.app.index().len(), read(catalog(), &production()).len());
    });
}

/// A consumer fetches by id, and commits for `reviews`.
fn fetch_by_id() -> PathBuf {
    kafkascope_testing::capture_path("fetch-by-id")
}

#[test]
fn a_filter_finds_and_marks_a_topic_whose_name_is_inferred() {
    let mut ui = start_ui(&options(), &fetch_by_id(), (240, 40));
    ui.press("f \"topic=reviews Fetch\" enter");
    assert!(ui.app.list().len() > 0);
    ui.assert_shown(&["reviews[", "topic name inferred", "hsc-rcUFQMifJXXwXbEwqQ is reviews"]);
}

#[test]
fn a_filter_on_live_traffic_finds_it_too() {
    with_live_ui(&options(), (&fetch_by_id(), 5), (240, 40), |ui, traffic| {
        ui.press("f \"topic=reviews Fetch\" enter");
        drop(traffic);
        ui.wait_for(|ui| ui.app.index().status().finished && ui.app.list().len() > 0);
        ui.assert_shown(&["topic name inferred"]);
    });
}

#[test]
fn a_filter_finds_the_fetches_of_a_group() {
    let mut ui = start_ui(&options(), &kafkascope_testing::capture_path("groups-and-peek"), (240, 40));
    ui.press("f \"client_id=biller Fetch\" enter");
    let fetches = ui.app.list().len();
    assert!(fetches > 2);
    ui.press("esc f \"group=billing Fetch\" enter");
    assert_eq!(ui.app.list().len(), fetches);
    ui.assert_shown(&["group=billing"]);
}
