//! Every view and every completion must be the same for [twins](kafkascope_testing::twins), which differ only in a secret.

use kafkascope_config::action::ViewKind;
use kafkascope_query::filter::FIELDS;
use kafkascope_testing::twins::{self, requests, responses};

use super::*;
use crate::input::completion::Completion;
use crate::input::seen::Collector;

/// Runs `outputs` with the capture of each twin, and compares the results one by one.
fn assert_same(responses: &[responses::Twins], outputs: impl Fn(&Path) -> Vec<String>) {
    let requests: Vec<_> = requests::mistakes(0).into_iter().step_by(25).collect();
    let [one, other] = twins::captures(&requests, responses).map(|bytes| {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("twin.pcapng");
        fs::write(&path, bytes).unwrap();
        outputs(&path)
    });
    assert!(!one.is_empty() && one.len() == other.len());
    for (one, other) in one.iter().zip(&other) {
        assert!(one == other, "{one}\n{other}");
    }
}

#[test]
fn twins_have_the_same_completions() {
    assert_same(&responses::comparable(4), |path| {
        let seen = Collector::default().update(&read(catalog(), path), || false);
        assert!(seen.of("topic").any(|topic| topic == "orders"));
        let words = |name: &str| Completion::new(&format!("{name}="), catalog(), &seen).words.join(" ");
        FIELDS.iter().map(|field| words(field.name)).collect()
    });
}

#[test]
fn twins_look_the_same_in_every_view() {
    let responses = responses::comparable(1);
    assert_same(&responses, |path| {
        // The window is high enough for the rows of all messages.
        with_ui(path, (160, 600), MONOCHROME, |ui| {
            let show = |(view, name): &(ViewKind, &str)| {
                ui.press(":");
                ui.enter(name);
                assert_eq!(ui.app.views().shown, *view);
                ui.text()
            };
            ViewKind::ALL.iter().map(show).collect()
        })
    });
}

#[test]
fn twins_have_the_same_trees_and_bytes() {
    let responses: Vec<_> = responses::comparable(1).into_iter().step_by(4).collect();
    assert_same(&responses, |path| {
        with_ui(path, (140, 60), MONOCHROME, |ui| {
            ui.press("g g");
            let next = |_| {
                ui.press("j");
                ui.text()
            };
            (0..read(catalog(), path).len()).map(next).collect()
        })
    });
}
