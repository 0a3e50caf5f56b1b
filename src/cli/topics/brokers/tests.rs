use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Sender, channel};
use std::thread;

use kafkascope_protocol::dissect::uuid_text;
use serde_json::{Value, json};

use super::*;

/// Starts a broker. Each connection takes the topics that were sent for it, and is closed if there are none.
fn broker() -> (Address, Sender<&'static [&'static str]>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = Address { host: "127.0.0.1".into(), port: listener.local_addr().unwrap().port() };
    let (sender, answers) = channel::<&[&str]>();
    thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let Ok(names) = answers.try_recv() else { continue };
            let topic = |name: &&str| json!({ "name": name, "topicId": uuid_text(id(name)) });
            answer(&mut stream, "ApiVersions", 0, &json!({ "apiKeys": [{ "apiKey": 3, "maxVersion": 12 }] }));
            answer(&mut stream, "Metadata", 12, &json!({ "topics": names.iter().map(topic).collect::<Vec<_>>() }));
        }
    });
    (address, sender)
}

fn answer(stream: &mut TcpStream, api: &str, version: i16, body: &Value) {
    let mut size = [0; 4];
    stream.read_exact(&mut size).unwrap();
    let mut request = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut request).unwrap();
    let message = json!({ "header": { "correlationId": request[7] }, "body": body });
    stream.write_all(&crate::encode_response(api, version, &message).unwrap()).unwrap();
}

fn id(name: &str) -> [u8; 16] {
    [name.as_bytes()[0]; 16]
}

#[test]
fn an_unknown_id_of_live_traffic_is_asked_for_after_a_minute() {
    let (address, answers) = broker();
    let brokers = Brokers::default();
    answers.send(&["a"]).unwrap();
    brokers.ask(&address).unwrap();
    let mut names = TopicNames::default().receiving(brokers.late_names());
    let after = |seconds| brokers.state().brokers[0].last_asked + Duration::from_secs(seconds);

    answers.send(&["a", "b"]).unwrap();
    assert_eq!(brokers.follow(&names, true, after(600)), None);
    assert_eq!(names.name(id("b")), None);
    assert_eq!(brokers.follow(&names, true, after(59)), None);
    assert_eq!(brokers.follow(&names, false, after(600)), None);
    assert!(!names.has_late_names());
    assert_eq!(brokers.follow(&names, true, after(60)), None);
    names.take_late_names();
    assert_eq!(names.name(id("b")).as_deref(), Some("b"));

    // A failure is told once, and also starts a new minute.
    assert_eq!(names.name(id("c")), None);
    let earlier = after(0);
    assert!(brokers.follow(&names, true, after(60)).unwrap().ends_with("the capture goes on"));
    assert!(after(0) > earlier);
    assert_eq!(brokers.follow(&names, true, after(60)), None);
    answers.send(&["a", "b"]).unwrap();
    assert!(brokers.follow(&names, true, after(60)).unwrap().starts_with("1 topic is only known by id"));
}

#[test]
fn the_hint_has_only_an_address_that_a_host_can_have() {
    for (server, expected) in [
        ("[fd00::7%3]:9092", "'kafka://[fd00::7]:9092'"),
        ("[::ffff:10.0.0.7]:9092", "kafka://10.0.0.7:9092"),
        ("0.0.0.0:9092", "kafka://HOST:PORT"),
        ("10.0.0.7:0", "kafka://HOST:PORT"),
    ] {
        let names = TopicNames::default();
        names.note_broker(server.parse().unwrap());
        assert_eq!(crate::cli::topics::how_to_ask(&names), format!("for names, add --topics {expected}"));
    }
}
