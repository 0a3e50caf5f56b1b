use super::{MONOCHROME, TestUi, capture, production, with_ui};

impl TestUi {
    /// Moves the cursor of the tree to the first node with this name.
    fn select_node(&mut self, name: &str) {
        let view = self.message_mut().shown_mut().unwrap();
        let node = (0..10_000).find(|node| view.message.name(*node) == name).expect(name);
        view.select(node, 10);
    }

    /// The words below a heading of the list.
    fn below(&self, heading: &str, rows: usize) -> Vec<String> {
        let text = self.text();
        let mut lines = text.lines().skip_while(|line| !line.contains("No. "));
        let x = lines.next().and_then(|line| line.split_once(heading)).expect(&text).0.chars().count();
        lines.take(rows).map(|line| line.chars().skip(x).take_while(|it| *it != ' ').collect()).collect()
    }
}

#[test]
fn a_field_becomes_a_column_of_messages_and_exchanges() {
    with_ui(&capture("44-java-none.pcap"), (140, 40), MONOCHROME, |ui| {
        ui.press("f \"Produce\" enter g g I");
        assert_eq!(ui.notice(), "select a field in the tree first");
        ui.press("enter");
        ui.select_node("key_length");
        ui.press("I");
        assert!(ui.notice().contains("no value for a column"), "{}", ui.notice());
        ui.select_node("TimeoutMs");
        ui.press("I");
        assert_eq!(ui.below("timeoutMs", 2), ["30000", ""]);
        ui.select_node("TopicId");
        ui.press("I 2");
        assert_eq!([ui.below("timeoutMs", 1), ui.below("topic", 1)].concat(), ["30000", "codec-none"]);
        ui.press("C");
        ui.assert_shown(&["1  [x] timeoutMs", "2  [x] topic"]);
        ui.press("1 esc 1 enter");
        assert_eq!(ui.below("topic", 2), ["codec-none"; 2]);
        ui.select_node("TopicId");
        ui.press("I");
        ui.assert_shown(&["Latency  Summary", "removed the column topic"]);
    });
}

#[test]
fn a_response_has_the_group_of_its_request_and_no_column_has_a_password() {
    with_ui(&capture("44-java-sasl-plain.pcap"), (140, 40), MONOCHROME, |ui| {
        ui.press("f \"SaslAuthenticate\" enter g g enter");
        ui.select_node("Password");
        ui.press("I");
        assert_eq!(ui.notice(), "Password is a secret");
        ui.select_node("AuthBytes");
        ui.press("I");
        assert!(!ui.text().contains("throwaway"));
        ui.press("esc f \"SyncGroup\" enter g g enter");
        ui.select_node("GroupId");
        ui.press("I");
        let groups = ui.below("group", 2);
        assert!(!groups[0].is_empty() && groups[0] == groups[1], "{}", ui.text());
    });
}

#[test]
fn a_fetch_gets_its_group_when_that_becomes_a_column() {
    with_ui(&kafkascope_testing::capture_path("groups-and-peek"), (140, 40), MONOCHROME, |ui| {
        ui.press("f \"client_id=biller api in {SyncGroup, Fetch}\" enter g g enter");
        ui.select_node("GroupId");
        ui.press("I");
        ui.wait_for(|ui| ui.below("group", 4) == ["billing"; 4]);
    });
}

#[test]
fn a_narrow_list_has_clients_and_an_empty_one_says_why() {
    with_ui(&capture("44-java-none.pcap"), (80, 24), MONOCHROME, |ui| assert_eq!(ui.below("Client", 1), ["p-none"]));
    with_ui(&production(), (200, 24), MONOCHROME, |ui| {
        assert!(ui.below("Broker", 5).iter().all(|broker| broker.starts_with(':')), "{}", ui.text());
        ui.press("f \"topic=missing\" enter");
        ui.assert_shown(&["only known by id", ":topics kafka://127.0.0.1:9093"]);
        ui.press("f \"group=missing\" enter");
        assert!(!ui.text().contains("--topics"));
    });
}
