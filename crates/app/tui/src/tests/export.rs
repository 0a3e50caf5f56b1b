use std::fs;
use std::path::Path;
use std::sync::Arc;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_formats::tree_json;
use kafkascope_index::MessageBuffer;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::node_path;
use kafkascope_os::files::Replace;
use kafkascope_protocol::dissect::{DecodeOptions, Member, NodeKind, Value as FieldValue, value_of};
use kafkascope_protocol::protocol::{Catalog, Side, Type};
use kafkascope_traffic::conversation::MessageKind;
use serde_json::Value;

use super::{MONOCHROME, TestUi, capture, read, with_ui};
use crate::components::inspector::deliver;
use crate::components::mode::Mode;
use crate::input::prompt::Question;
use crate::jobs::target::Target;
use crate::message::copy::{COPY_MENU, Copied, MAX_CLIPBOARD};

impl TestUi {
    /// Selects a node of a message by its path.
    pub(super) fn select(&mut self, number: u64, path: &str) {
        self.jump(number);
        self.settle();
        let view = self.app.message().view.as_ref().unwrap();
        let count = view.message.tree.nodes().len() as u32;
        let node = (0..count).find(|node| node_path::path(&view.message, *node) == path).unwrap();
        self.message_mut().shown_mut().unwrap().select(node, 10);
    }

    fn clipboard(&mut self) -> String {
        match self.clipboard.take() {
            Some(content) => String::from_utf8(content).unwrap(),
            None => panic!("{:?}", self.app.screen().notice),
        }
    }

    fn copy(&mut self, form: &str) -> String {
        self.press(&format!("c {form}"));
        self.clipboard()
    }

    fn enter_file_name(&mut self, path: &Path) {
        self.press(&format!("ctrl-u \"{}\" enter", path.display()));
    }
}

#[test]
fn copies_fields_in_all_forms() {
    with_ui(&capture("tour.pcapng"), (100, 30), MONOCHROME, |ui| {
        ui.select(5, "topics[0].name");
        assert_eq!(ui.copy("h"), "06 6e 65 77 65 72");
        assert_eq!(ui.copy("v"), "newer");
        assert_eq!(ui.copy("p"), "topics[0].name");
        assert_eq!(ui.copy("j"), "\"newer\"");
        let elements = "0x06, 0x6e, 0x65, 0x77, 0x65, 0x72,";
        assert_eq!(ui.copy("r"), format!("let bytes: [u8; 6] = [\n    {elements}\n];\n"));
        assert_eq!(ui.copy("g"), format!("bytes := []byte{{\n\t{elements}\n}}\n"));
        assert_eq!(ui.copy("y"), format!("data = bytes([\n    {elements}\n])\n"));
        assert_eq!(ui.copy("c"), format!("static const unsigned char bytes[6] = {{\n    {elements}\n}};\n"));
        let message: Value = serde_json::from_str(&ui.copy("m")).unwrap();
        assert_eq!((&message["index"], &message["body"]["topics"][0]["name"]), (&5.into(), &"newer".into()));

        ui.select(5, "topics");
        assert_eq!(serde_json::from_str::<Value>(&ui.copy("j")).unwrap(), message["body"]["topics"]);
        ui.press("c v");
        assert!(ui.clipboard.is_none() && ui.notice().contains("no value of its own"), "{}", ui.notice());
        ui.select(5, "header.requestApiKey");
        assert_eq!(ui.copy("v"), "3");
        // The size isn't part of the message's JSON.
        ui.select(5, "frame.size");
        let node: Value = serde_json::from_str(&ui.copy("j")).unwrap();
        assert_eq!((&node["name"], &node["value"], &node["length"]), (&"size".into(), &48.into(), &4.into()));
        ui.press("c x esc");
        assert!(ui.clipboard.is_none() && matches!(ui.app.mode(), Mode::Normal));
    });
}

#[test]
fn saves_fields_and_asks_before_replacing_files() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("name with spaces.txt");
    with_ui(&capture("tour.pcapng"), (100, 30), MONOCHROME, |ui| {
        ui.select(5, "topics[0].name");
        ui.press("c V");
        let Mode::FileName(prompt, _) = ui.app.mode() else { panic!() };
        assert_eq!(prompt.parts(), ("message-5-Name.txt", ""));
        ui.enter_file_name(&path);
        assert_eq!(fs::read(&path).unwrap(), b"newer");
        assert_eq!(ui.notice(), format!("saved value of Name to {} (5 bytes)", path.display()));
        for (answer, expected) in [("n", "newer"), ("esc", "newer"), ("y", "06 6e 65 77 65 72")] {
            ui.press("c H");
            ui.enter_file_name(&path);
            assert!(matches!(ui.app.mode(), Mode::Replace(..)));
            ui.press(answer);
            assert_eq!(fs::read(&path).unwrap(), expected.as_bytes());
        }
        for (name, error) in [("", "is a folder"), ("no/such/x", "no such folder")] {
            ui.press("c H");
            ui.enter_file_name(&folder.path().join(name));
            assert!(ui.notice().contains(error), "{}", ui.notice());
        }
    });
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn only_a_capture_replaces_a_capture() {
    let folder = tempfile::tempdir().unwrap();
    let (path, before) = (folder.path().join("keep"), fs::read(capture("tour.pcapng")).unwrap());
    fs::write(&path, &before).unwrap();
    with_ui(&capture("tour.pcapng"), (100, 30), MONOCHROME, |ui| {
        for keys in ["c H", "s m n"] {
            ui.press(keys);
            ui.enter_file_name(&path);
            assert!(ui.notice().ends_with("keep is a capture; choose another name"), "{}", ui.notice());
        }
        assert!(fs::read(&path).unwrap() == before);
        ui.press("s m p");
        ui.enter_file_name(&path);
        ui.press("y");
        assert!(ui.notice().starts_with("saved 1 message"), "{}", ui.notice());
    });
    #[cfg(unix)]
    assert_eq!(std::os::unix::fs::MetadataExt::mode(&path.metadata().unwrap()) & 0o777, 0o600);
}

#[test]
fn never_replaces_files_without_asking() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("x");
    let target = Target::new(path.to_str().unwrap(), &[], Replace::Anything).unwrap();
    fs::write(&path, "theirs").unwrap();
    let error = target.write(b"ours").unwrap_err();
    assert!(error.contains("choose another name"), "{error}");
    assert_eq!(fs::read(&path).unwrap(), b"theirs");
}

#[test]
fn large_copies_are_saved_to_files() {
    with_ui(&capture("tour.pcapng"), (100, 30), MONOCHROME, |ui| {
        let copied =
            |length| Copied { what: "hex".to_owned(), file_name: "x.hex".to_owned(), content: vec![b'0'; length] };
        ui.app.handle(deliver(Ok(copied(MAX_CLIPBOARD)), false));
        ui.settle();
        assert_eq!(ui.clipboard().len(), MAX_CLIPBOARD);
        ui.app.handle(deliver(Ok(copied(MAX_CLIPBOARD + 1)), false));
        ui.settle();
        assert!(ui.clipboard.is_none());
        assert!(matches!(ui.app.mode(), Mode::FileName(prompt, _) if prompt.question == Question::LargeFile));
    });
}

/// Compares the JSON of fields with the JSON of trees.
#[test]
fn finds_fields_in_json() {
    let catalog = Catalog::builtin();
    let decoding = DecodeOptions::new(&catalog);
    let (mut found, mut missing) = (0, 0);
    for name in [
        "tour.pcapng",
        "39-java-0.9.0.1-gzip.pcap",
        "39-java-0.10.2.2-none.pcap",
        "44-java-admin-acls.pcap",
        "44-java-consumer-protocol.pcap",
        "44-franz-sasl-scram256.pcap",
        "28-zk.pcap",
    ] {
        let index = read(&catalog, &capture(name));
        let mut buffer = MessageBuffer::default();
        for number in 1..=index.len() {
            let message = index.message(number, &mut buffer).unwrap();
            let mut line = Vec::new();
            NdjsonWriter::new(decoding).message(&mut line, &message);
            let decoded = DecodedMessage::new(&message, decoding, &index, &Arc::default());
            // Parsing the JSON for every node of a long message would take too long.
            for (index, node) in kafkascope_testing::random_trials((0..).zip(decoded.tree.nodes()), 30) {
                let json = node_path::find_json(&decoded, index, &line);
                let path = node_path::path(&decoded, index);
                let NodeKind::Value(member) = node.kind else {
                    let is_scope = matches!(node.kind, NodeKind::Scope(_));
                    let is_nested = json.as_ref().is_none_or(|json| json.starts_with(['{', '[']) || json == "null");
                    assert!(!is_scope || is_nested, "{name} #{number} {path}: {json:?}");
                    continue;
                };
                let Some(json) = json else {
                    missing += 1;
                    continue;
                };
                found += 1;
                let mut tree = Vec::new();
                tree_json::write_subtree(&mut tree, &decoded.describer(), index as usize);
                let tree: Value = serde_json::from_slice(&tree).unwrap();
                // Keys and values of records are text if possible.
                let text = std::str::from_utf8(decoded.bytes(index)).ok().filter(|_| is_record_content(member));
                let expected = text.map_or(tree["value"].clone(), Value::from);
                assert_eq!(serde_json::from_str::<Value>(&json).unwrap(), expected, "{name} #{number} {path}");
            }
        }
    }
    assert!(found > 3000 && missing * 4 < found, "{found} found, {missing} missing");
}

fn is_record_content(member: Member<'_>) -> bool {
    member.ty() == Type::Raw && member.field().is_some_and(|field| field.path.starts_with("RecordBatch."))
}

#[test]
fn secrets_are_never_copied() {
    let mut secrets = 0;
    for name in ["44-java-sasl-plain.pcap", "39-sarama-sasl-v0-scram.pcap", "44-franz-sasl-scram256.pcap"] {
        with_ui(&capture(name), (100, 30), MONOCHROME, |ui| {
            for number in 1..=ui.app.list().messages().len() {
                ui.jump(number);
                ui.settle();
                let message = Arc::clone(&ui.app.message().view.as_ref().unwrap().message);
                let secret = (0..).zip(message.tree.nodes()).find_map(|(index, node)| {
                    let NodeKind::Value(member) = node.kind else { return None };
                    let bytes = message.tree.bytes(&message.frame, node.span);
                    match value_of(member.ty(), bytes).filter(|_| node.is_withheld)? {
                        FieldValue::String(secret) | FieldValue::Bytes(secret) => Some((index, secret?.to_vec())),
                        _ => None,
                    }
                });
                let Some((node, secret)) = secret.filter(|(_, secret)| secret.len() > 3) else { continue };
                secrets += 1;
                let end = &secret[secret.len() - 4..];
                let texts = [
                    String::from_utf8_lossy(end).into_owned(),
                    end.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" "),
                ];
                for selected in [node, 0] {
                    for (form, _) in COPY_MENU {
                        ui.message_mut().shown_mut().unwrap().select(selected, 10);
                        ui.press(&format!("c {form}"));
                        if let Some(content) = ui.clipboard.take() {
                            let copied = String::from_utf8(content).unwrap();
                            assert!("pjm".contains(form), "{name} #{number} {form}: {copied}");
                            assert!(texts.iter().all(|text| !copied.contains(text)), "{name} #{number}: {copied}");
                        }
                    }
                }
            }
        });
    }
    assert!(secrets >= 12, "{secrets}");
}

#[test]
fn saves_messages() {
    let folder = tempfile::tempdir().unwrap();
    let catalog = Catalog::builtin();
    let tour = read(&catalog, &capture("tour.pcapng"));
    let all = tour.len();
    with_ui(&capture("tour.pcapng"), (120, 30), MONOCHROME, |ui| {
        let mut save = |keys: &str, name: &str| {
            let path = folder.path().join(name);
            ui.press(keys);
            ui.enter_file_name(&path);
            let notice = ui.notice().replace(&path.display().to_string(), name);
            (path, notice)
        };
        let (path, notice) = save("s a p", "all.pcapng");
        assert_eq!(
            notice,
            format!(
                "saved {all} messages to all.pcapng in generated packets; withheld: 6 secrets; left out: packet comments, file comments"
            )
        );
        assert_eq!(read(&catalog, &path).len(), all);

        let (path, notice) = save("s a n", "all.ndjson");
        assert_eq!(notice, format!("saved {all} messages to all.ndjson"));
        let mut expected = Vec::new();
        let mut writer = NdjsonWriter::new(DecodeOptions::new(&catalog));
        let mut buffer = MessageBuffer::default();
        for number in 1..=all {
            writer.message(&mut expected, &tour.message(number, &mut buffer).unwrap());
        }
        assert!(fs::read(path).unwrap() == expected);

        // A response can't be decoded without its request.
        let (path, notice) = save(": 2 enter s m p", "one.pcapng");
        assert_eq!(
            notice,
            "saved 2 messages to one.pcapng in generated packets, including 1 that was added as context; left out: packet comments, file comments"
        );
        assert_eq!(read(&catalog, &path).len(), 2);
        let (path, _) = save("s m n", "one.ndjson");
        assert_eq!(fs::read_to_string(path).unwrap().lines().count(), 1);
        let (path, notice) = save("s e p", "exchange.pcapng");
        assert_eq!(
            notice,
            "saved 2 messages to exchange.pcapng in generated packets; left out: packet comments, file comments"
        );
        assert_eq!(read(&catalog, &path).len(), 2);
        let connection = tour.entry(2).unwrap().connection;
        let expected = (1..=all).filter(|number| tour.entry(*number).unwrap().connection == connection).count();
        let (path, _) = save("s c p", "connection.pcapng");
        assert_eq!(read(&catalog, &path).len(), expected as u64);

        let (path, _) = save("f \"metadata response\" enter s a p", "filtered.pcapng");
        let filtered = read(&catalog, &path);
        let is_response = |number: &u64| filtered.entry(*number).unwrap().side == Side::Response;
        assert_eq!((1..=filtered.len()).filter(is_response).count() as u64 * 2, filtered.len());
        assert!(filtered.len() > 4);
    });
}

/// A SASL token without a header can only be identified by the messages before it.
#[test]
fn saves_tokens_with_their_handshake() {
    let catalog = Catalog::builtin();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("token.pcapng");
    with_ui(&capture("39-sarama-sasl-v0-scram.pcap"), (120, 30), MONOCHROME, |ui| {
        let token = (1..=ui.app.list().messages().len()).find(|number| {
            ui.jump(*number);
            ui.settle();
            let message = &ui.app.message().view.as_ref().unwrap().message;
            message.title.0 == "SaslToken" && message.contains_secret(0)
        });
        assert!(token.is_some());
        ui.press("s m p");
        ui.enter_file_name(&path);
        assert!(ui.notice().contains("withheld: 1 secret"), "{}", ui.notice());
    });
    let index = read(&catalog, &path);
    let mut buffer = MessageBuffer::default();
    assert_eq!(index.message(index.len(), &mut buffer).unwrap().kind, MessageKind::SaslToken);
}

#[test]
fn json_is_saved_as_one_document() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("exchange.json");
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        // A letter that the menu doesn't have leaves it open.
        ui.press(r#": "280" enter s e x j"#);
        ui.assert_shown(&["save as: exchange-280.json "]);
        ui.enter_file_name(&path);
    });
    let messages: Vec<serde_json::Value> = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
    let numbers: Vec<_> = messages.iter().map(|message| message["index"].as_u64().unwrap()).collect();
    assert_eq!(numbers, [280, 284]);
}

#[test]
fn a_misleading_extension_is_pointed_out() {
    let folder = tempfile::tempdir().unwrap();
    with_ui(&capture("tour.pcapng"), (120, 40), MONOCHROME, |ui| {
        for (name, end) in [("a.csv", "a.csv (format: json)"), ("a.json", "a.json")] {
            ui.press("s m j");
            ui.enter_file_name(&folder.path().join(name));
            assert!(ui.notice().ends_with(end), "{}", ui.notice());
        }
    });
}
