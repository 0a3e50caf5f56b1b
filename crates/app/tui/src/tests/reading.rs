//! Reading values: what tree elements contain.

use kafkascope_inspect::contents::{Piece, contents};

use super::{MONOCHROME, capture, with_ui};

#[test]
fn elements_show_what_they_contain() {
    with_ui(&capture("tour.pcapng"), (190, 50), MONOCHROME, |ui| {
        for (number, name, expected) in [
            (4, "ApiKeys[0]", "Produce 0-11"),
            (22, "Topics[2]", "nonesuch: UNKNOWN_TOPIC_OR_PARTITION"),
            (280, "records[0]", "key-36 = value 36 md dlo  si aaamecocneeteetrr daippsigg letrtr e  di"),
            (280, "records[2]", "key-38 = \"\""),
            (280, "records[3]", "value 39 u  lolr ii ammme  nnsseteuus diippcigg  itrr  e ddi"),
            (280, "headers[1]", "ümläut = <00 01 ff>"),
            (280, "TopicData[0]", "id of txn PartitionData=1 element"),
        ] {
            ui.jump(number);
            ui.settle();
            let message = &ui.app.message().view.as_ref().unwrap().message;
            let nodes = 0..message.tree.nodes().len() as u32;
            let node = nodes.into_iter().find(|node| message.name(*node) == name).unwrap();
            let pieces = contents(message, node, false);
            let text: String = pieces.iter().map(Piece::text).collect();
            assert_eq!(text, expected, "#{number} {name}");
        }
    });
}

#[test]
fn values_are_read_in_a_viewer() {
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        ui.press(": \"280\" enter v");
        let text = ui.text();
        assert!(text.contains("#280 records[0] value, 60 bytes") && text.contains("76 61 6c 75 65 20 33 36"), "{text}");
        ui.press("J / \"DAII\" enter");
        assert!(ui.notice().starts_with("DAII not found"), "{}", ui.notice());
        ui.press("/ \"daii\" enter");
        assert_eq!(ui.notice(), "match 1 of 1");
        assert!(ui.text().contains("#280 records[1] value"), "{}", ui.text());
        // The value stays selected in the tree.
        ui.press("esc tab");
        assert!(ui.text().contains("value bytes = 60 bytes \"value 37 "), "{}", ui.text());
        ui.press("enter");
        assert!(ui.text().contains("#280 records[1] value"), "{}", ui.text());
    });
}

/// #293 has the password `throw-away`.
#[test]
fn secrets_cannot_be_read_or_compared() {
    with_ui(&capture("tour.pcapng"), (160, 40), MONOCHROME, |ui| {
        ui.press(": \"293\" enter enter * G k v");
        assert!(ui.notice().ends_with("is a secret"), "{}", ui.notice());
        ui.press("r");
        let text = ui.text();
        assert!(text.contains("<withheld: 9 bytes>") && !text.contains("thro"), "{text}");
    });
}

#[test]
fn requests_are_shown_next_to_their_responses() {
    with_ui(&capture("tour.pcapng"), (160, 40), MONOCHROME, |ui| {
        ui.press(": \"148\" enter r");
        let text = ui.text();
        let is_row = |left: &str, right: &str| {
            text.lines().any(|line| line.find(left).is_some_and(|at| line.rfind(right).is_some_and(|other| other > at)))
        };
        assert!(is_row("Topics[0] id of kip848", "Responses[0] id of kip848"), "{text}");
        assert!(is_row("Partitions[3] Partition=3", "Partitions[3] PartitionIndex=3"), "{text}");
        // One key folds both.
        ui.press("j j space");
        assert!(!ui.text().contains("kip848"), "{}", ui.text());
    });
}

/// Both end a transaction: the first aborts with epoch 5, the second commits with epoch 6.
#[test]
fn differences_between_messages_are_found() {
    with_ui(&capture("tour.pcapng"), (160, 40), MONOCHROME, |ui| {
        ui.press(": \"277\" enter m a : \"285\" enter =");
        assert_eq!(ui.notice(), "3 differences");
        for field in ["correlation_id int32 = 21", "ProducerEpoch int16 = 6", "Committed bool = true"] {
            let text = ui.text();
            let line = text.lines().find(|line| line.contains(field)).unwrap();
            assert!(line.contains(" <> "), "{line}");
        }
        ui.press("n n n n");
        assert_eq!(ui.notice(), "no more differences");
        ui.press("esc =");
        assert_eq!(ui.notice(), "3 differences");
    });
}

#[test]
fn exchanges_are_followed_and_their_values_read() {
    with_ui(&capture("tour.pcapng"), (160, 40), MONOCHROME, |ui| {
        // #39 and #40: an election that wasn't needed, and the broker's explanation.
        ui.press(": \"37\" enter r J");
        let text = ui.text();
        assert!(text.contains("► #39 ") && text.contains("─ #40 "), "{text}");
        ui.press("* G k v");
        assert!(ui.text().contains("Leader election not needed for topic partition."), "{}", ui.text());
        ui.press("esc K esc");
        assert_eq!(ui.app.list().selected(), Some(37));
    });
}
