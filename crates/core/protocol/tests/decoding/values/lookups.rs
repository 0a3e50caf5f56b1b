//! Lookups in a registry that is remote, slow or wrong.

use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex};

use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::record_schemas::registry::{
    LookupError, Payload, Reference, Registered, Registry, SchemaId, SchemaType,
};
use kafkascope_protocol::values::{FailureKind, Lookups, Patience, Query};

use super::decode;

#[derive(Debug, Default)]
struct Fake {
    asked: Mutex<Vec<String>>,
    /// Answers wait until its sender is dropped.
    gate: Option<Mutex<Receiver<()>>>,
}

impl Fake {
    fn asked(&self) -> usize {
        self.asked.lock().unwrap().len()
    }
}

fn schema(text: &str, subject: Option<&str>) -> Registered {
    let reference = |name: &str| Reference { name: name.to_owned(), subject: name.to_owned(), version: 1 };
    Registered {
        ty: SchemaType::Avro,
        text: text.to_owned(),
        references: subject.map(reference).into_iter().collect(),
        payload: Payload::Plain,
    }
}

impl Registry for Fake {
    fn schema(&self, id: SchemaId, _: Option<&str>) -> Result<Registered, LookupError> {
        self.asked.lock().unwrap().push(id.to_string());
        if let Some(gate) = &self.gate {
            gate.lock().unwrap().recv().unwrap_err();
        }
        match id {
            SchemaId::Number(1) => Ok(schema(r#""int""#, None)),
            SchemaId::Number(2) => Ok(schema("{", None)),
            SchemaId::Number(3) => Err(LookupError::Unavailable("no answer".to_owned())),
            SchemaId::Number(4) => Ok(schema(r#""A""#, Some("A"))),
            SchemaId::Number(5) => Ok(schema(r#""int""#, Some("endless"))),
            SchemaId::Number(6) => Ok(schema(r#""int""#, Some("gone"))),
            SchemaId::Number(7) => Ok(schema(&" ".repeat((16 << 20) + 1), None)),
            _ => Err(LookupError::Missing),
        }
    }

    fn reference(&self, reference: &Reference) -> Result<Registered, LookupError> {
        self.asked.lock().unwrap().push(reference.subject.clone());
        match &*reference.subject {
            "A" => Ok(schema(r#"{"type": "record", "name": "A", "fields": [{"name": "b", "type": "B"}]}"#, Some("B"))),
            "B" => Ok(schema(r#"{"type": "record", "name": "B", "fields": [{"name": "a", "type": "A"}]}"#, Some("A"))),
            name if name.starts_with("endless") => Ok(schema(r#""int""#, Some(&format!("{name}+")))),
            _ => Err(LookupError::Missing),
        }
    }

    fn is_remote(&self) -> bool {
        true
    }
}

fn query(id: u64, is_guess: bool) -> Query {
    Query { id: Some(SchemaId::Number(id)), subject: arrayvec::ArrayString::new(), is_guess }
}

fn with_registry(fake: &Arc<Fake>) -> Decoders {
    let mut decoders = Decoders::default();
    decoders.set_registry(fake.clone());
    decoders
}

#[test]
fn failures_are_cached_and_counted() {
    for (id, reason) in [
        (2, "invalid Avro schema: invalid JSON"),
        (3, "no answer"),
        (4, "unknown type \"A\""),
        (5, "a chain of more than 100"),
        (6, "reference to gone version 1: not in the registry"),
        (7, "too large: more than 16 MiB"),
        (8, "not in the registry"),
    ] {
        let fake = Arc::default();
        let decoders = with_registry(&fake);
        let decoded = decode(&decoders, &[0, 0, 0, 0, id, 2]);
        let asked = fake.asked();
        assert_eq!(decode(&decoders, &[0, 0, 0, 0, id, 2]), decoded);
        assert!(decoded.json.is_none() && fake.asked() == asked && asked <= 101);
        assert!(decoded.note().contains(reason), "{id}");
        let [problem] = &*decoders.problems() else { panic!("{:?}", decoders.problems()) };
        assert!(problem.starts_with("2 keys or values not decoded: ") && problem.contains(reason), "{problem}");
    }
}

#[test]
fn only_patient_decoders_wait() {
    let (open, gate) = mpsc::channel();
    let fake = Arc::new(Fake { gate: Some(Mutex::new(gate)), ..Fake::default() });
    let (decoders, bytes) = (with_registry(&fake), [0, 0, 0, 0, 1, 14]);
    for patience in [Patience::None, Patience::Brief] {
        assert_eq!(
            decode(&decoders.with_patience(patience), &bytes).note(),
            "schema 1: the registry hasn't answered yet"
        );
    }
    assert_eq!(decoders.answered(), 0);
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| assert_eq!(decode(&decoders, &bytes).whole(), 7));
        }
        drop(open);
    });
    assert_eq!(decode(decoders.impatient(), &bytes).whole(), 7);
    assert_eq!((decoders.answered(), fake.asked()), (1, 1));
}

#[test]
fn wrong_guesses_are_limited() {
    let fake = Arc::<Fake>::default();
    let lookups = Lookups::new(fake.clone());
    for id in 100..400 {
        let expected = if id < 300 { FailureKind::WrongGuess } else { FailureKind::Unavailable };
        assert_eq!(lookups.get(&query(id, true), Patience::Full).unwrap_err().kind, expected);
    }
    assert_eq!(fake.asked(), 200);
    assert!(lookups.get(&query(1, false), Patience::Full).is_ok());
}

#[test]
fn queries_are_limited() {
    let (_open, gate) = mpsc::channel();
    let lookups = Lookups::new(Arc::new(Fake { gate: Some(Mutex::new(gate)), ..Fake::default() }));
    let kind = |id| lookups.get(&query(id, false), Patience::None).unwrap_err().kind;
    assert!((100..10_100).all(|id| kind(id) == FailureKind::Pending));
    assert_eq!(kind(1), FailureKind::Unavailable);
}

#[test]
fn eight_bytes_are_a_number() {
    let fake = Arc::default();
    // The second one is schema 1 and an int of three bytes.
    for number in [7_u64, 0x0180_8001, 1_790_258_255_665, 1 << 56] {
        for decoders in [Decoders::default(), with_registry(&fake)] {
            let decoded = decode(&decoders, &number.to_be_bytes());
            assert_eq!((decoded.json, decoded.note, decoders.problems()), (None, None, vec![]));
        }
    }
    assert_eq!(fake.asked(), 0);
}
