use super::{MONOCHROME, TestUi, capture, with_ui};
use crate::components::mode::Mode;

impl TestUi {
    fn filter(&self) -> &str {
        self.app.list().filter().text.as_deref().unwrap_or_default()
    }
}

#[test]
fn lists_both_halves_of_exchanges() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        for (filter, condition) in [("api == Metadata", "Metadata"), ("error", ""), ("latency > 1ms", "")] {
            ui.press(&format!("f \"{filter}\" enter"));
            let listed = ui.app.list().messages().subset.clone().unwrap();
            assert!(!listed.is_empty() && ui.text().contains(condition), "{filter}");
            for number in &listed {
                let other = ui.app.index().counterpart(*number);
                assert!(other.is_none_or(|other| listed.contains(&other)), "{filter}: #{number}");
            }
            ui.press(&format!("f \"not ({filter})\" enter").replace("not (error)", "-error"));
            let others = ui.app.list().messages().subset.as_ref().unwrap();
            assert!(others.iter().all(|number| !listed.contains(number)), "{filter}");
            assert_eq!(others.len() + listed.len(), ui.app.index().len() as usize, "{filter}");
        }
    });
}

#[test]
fn says_which_messages_were_not_searched() {
    with_ui(&capture("44-snaplen96-java.pcap"), (160, 40), MONOCHROME, |ui| {
        // It has one Produce request and one Fetch response.
        ui.press("f \"not records.key=k\" enter");
        assert!(ui.text().contains("2 messages not fully searched"), "{}", ui.text());
        ui.press("f \"not topic=k\" enter");
        assert!(!ui.text().contains("not fully searched"), "{}", ui.text());
    });
}

#[test]
fn invalid_filters_are_explained() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.press("f \"api == Fetsh \"");
        assert!(ui.text().contains("unknown API"), "{}", ui.text());
        ui.press("enter");
        assert!(matches!(ui.app.mode(), Mode::Prompt(_)) && ui.notice().contains("unknown API"));
        assert_eq!(ui.app.list().messages().len(), ui.app.index().len());
        ui.press("ctrl-u \"api == fet\" tab enter");
        assert_eq!(ui.filter(), "api == Fetch");
        ui.press("f \"topic == ord\" tab tab");
        assert!(ui.text().contains("filter: topic == "), "{}", ui.text());
        ui.press("esc f up enter");
        assert!(ui.text().contains("filter: api == Fetsh") && ui.filter() == "api == Fetch", "{}", ui.text());
    });
}

#[test]
fn adds_selected_values() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        for (number, path, condition) in [
            (5, "topics[0].name", "topic == \"newer\""),
            (5, "header.requestApiKey", "api == Metadata"),
            (5, "header.requestApiVersion", "version == "),
            (5, "allowAutoTopicCreation", "allowAutoTopicCreation == "),
        ] {
            ui.select(number, path);
            ui.press("tab a");
            assert!(ui.filter().starts_with(condition), "{path}: {}", ui.filter());
            assert!(ui.app.list().messages().contains(number), "{path}");
            ui.press("A");
            assert!(ui.app.list().messages().len() == 0, "{path}: {}", ui.filter());
            ui.press("esc esc");
            assert_eq!(ui.filter(), "");
        }
        ui.press("A");
        assert!(ui.text().contains("Exclude messages with"), "{}", ui.text());
        ui.press("a a i");
        assert!(ui.filter().starts_with("api != Metadata client_id == \""), "{}", ui.filter());
    });
}

#[test]
fn keys_wait_for_the_exchanges_of_all_matches() {
    for seed in 0..16 {
        with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
            ui.order = fastrand::Rng::with_seed(seed);
            ui.press_with(r#"f "latency>100ms" enter 2 S"#, TestUi::draw);
            ui.settle();
            assert!(ui.notice().starts_with("sorted by latency"), "seed {seed}: {}", ui.notice());
        });
    }
}
