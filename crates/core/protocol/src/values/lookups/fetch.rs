//! Gets a schema with everything that it refers to, and compiles it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use crate::record_schemas::proto::Definitions;
use crate::record_schemas::registry::{LookupError, Payload, Reference, Registered, Registry, SchemaType};
use kafkascope_base::text::{escaped, sanitize};

use super::Question;
use super::failure::{Failure, FailureKind};
use crate::values::schema::RecordSchema;

/// Maximum size of a schema with its references, in bytes.
const MAX_TEXT: usize = 16 << 20;
/// Maximum size of all schemas. Compiled, they take several times as much memory.
const MAX_TOTAL_TEXT: usize = 128 << 20;
/// Maximum number of schemas that one schema refers to, directly or not.
const MAX_REFERENCES: usize = 1000;
/// Maximum number of references of all schemas.
const MAX_TOTAL_REFERENCES: usize = 10_000;
/// Maximum length of a chain of references.
const MAX_CHAIN: usize = 100;

/// Keeps what schemas have in common.
#[derive(Debug)]
pub(super) struct Fetcher {
    registry: Arc<dyn Registry>,
    /// By subject and version.
    referenced: HashMap<(String, i32), Result<Arc<Registered>, LookupError>>,
    /// The same schema can be the answer for many topics.
    compiled: HashMap<(String, Vec<Reference>), Arc<RecordSchema>>,
    total_text: usize,
}

/// The references of one schema.
#[derive(Default)]
struct Closure {
    /// Each comes after those that it uses.
    schemas: Vec<(String, Arc<Registered>)>,
    seen: HashSet<Reference>,
    text: usize,
}

impl Fetcher {
    pub(super) fn new(registry: Arc<dyn Registry>) -> Self {
        Self { registry, referenced: HashMap::new(), compiled: HashMap::new(), total_text: 0 }
    }

    pub(super) fn fetch(&mut self, question: &Question) -> Result<Arc<RecordSchema>, Failure> {
        let query = &question.query;
        let subject = query.subject.as_str();
        let found = match query.id {
            _ if question.is_message => self.registry.message(subject),
            Some(id) => self.registry.schema(id, Some(subject).filter(|subject| !subject.is_empty())),
            None => self.registry.latest(subject),
        };
        match found.as_ref().map(|found| found.payload) {
            Ok(Payload::Encrypted) => {
                return Err(Failure::new(FailureKind::Encrypted, "a rule of the schema encrypts the data"));
            }
            Ok(Payload::Transformed) => {
                return Err(Failure::new(FailureKind::Transformed, "an encoding rule of the schema changes the data"));
            }
            Ok(Payload::Plain) | Err(_) => {}
        }
        found.and_then(|found| self.compile(found)).map_err(|error| {
            let kind = match error {
                LookupError::Missing => FailureKind::Missing,
                LookupError::Unusable(_) => FailureKind::Invalid,
                LookupError::Unavailable(_) => FailureKind::Unavailable,
            };
            Failure::new(kind, sanitize(&error.to_string()))
        })
    }

    fn compile(
        &mut self,
        Registered { ty, text, references, .. }: Registered,
    ) -> Result<Arc<RecordSchema>, LookupError> {
        let has_connect_types = || text.contains("io.debezium.") || text.contains("org.apache.kafka.connect.");
        if ty == SchemaType::Json && !has_connect_types() {
            return Ok(Arc::new(RecordSchema::json()));
        }
        let key = (text, references);
        if let Some(schema) = self.compiled.get(&key).filter(|schema| schema.ty == ty) {
            return Ok(Arc::clone(schema));
        }
        let (text, references) = &key;
        let mut closure = Closure::default();
        self.add_text(&mut closure, text)?;
        if ty != SchemaType::Json {
            self.add_references(&mut closure, references, 0)?;
        }
        let (language, compiled) = if ty == SchemaType::Json {
            ("JSON", Ok(RecordSchema::json_schema(text)))
        } else if ty == SchemaType::Avro {
            let texts: Vec<&str> = closure.schemas.iter().map(|(_, schema)| schema.text.as_str()).collect();
            ("Avro", RecordSchema::avro(text, &texts))
        } else {
            // The last one wins, which is the one that the main schema names itself.
            let files: HashMap<&String, &String> =
                closure.schemas.iter().map(|(name, file)| (name, &file.text)).collect();
            let mut import = |name: &str| Ok(files.get(&name.to_owned()).map(|text| (*text).clone()));
            let definitions = Definitions::from_text("schema", text, &mut import);
            ("Protobuf", definitions.and_then(|definitions| RecordSchema::protobuf(&definitions, None)))
        };
        let invalid = |error| LookupError::Unusable(format!("invalid {language} schema: {error}"));
        let schema = Arc::new(compiled.map_err(invalid)?);
        self.compiled.insert(key, Arc::clone(&schema));
        Ok(schema)
    }

    fn add_references(
        &mut self,
        closure: &mut Closure,
        references: &[Reference],
        depth: usize,
    ) -> Result<(), LookupError> {
        for reference in references {
            // This also ends cycles. The compiler then reports the name that isn't defined.
            if !closure.seen.insert(reference.clone()) {
                continue;
            }
            if closure.seen.len() > MAX_REFERENCES || depth >= MAX_CHAIN {
                return Err(too_large(&format!("{MAX_REFERENCES} references, or a chain of more than {MAX_CHAIN}")));
            }
            let schema = self.reference(reference).map_err(|error| {
                if let LookupError::Unavailable(_) = error {
                    error
                } else {
                    let (subject, version) = (escaped(&reference.subject), reference.version);
                    LookupError::Unusable(format!("reference to {subject} version {version}: {error}"))
                }
            })?;
            self.add_text(closure, &schema.text)?;
            self.add_references(closure, &schema.references, depth + 1)?;
            closure.schemas.push((reference.name.clone(), schema));
        }
        Ok(())
    }

    fn reference(&mut self, reference: &Reference) -> Result<Arc<Registered>, LookupError> {
        let key = (reference.subject.clone(), reference.version);
        if let Some(known) = self.referenced.get(&key) {
            return known.clone();
        }
        if self.referenced.len() >= MAX_TOTAL_REFERENCES {
            return Err(too_large(&format!("{MAX_TOTAL_REFERENCES} references in all schemas")));
        }
        let found = self.registry.reference(reference).map(Arc::new);
        let is_kept = match &found {
            Ok(schema) => schema.text.len() <= MAX_TEXT && self.total_text <= MAX_TOTAL_TEXT,
            Err(error) => !matches!(error, LookupError::Unavailable(_)),
        };
        if is_kept {
            self.referenced.insert(key, found.clone());
        }
        found
    }

    fn add_text(&mut self, closure: &mut Closure, text: &str) -> Result<(), LookupError> {
        closure.text += text.len();
        if closure.text > MAX_TEXT {
            return Err(too_large(&format!("{} MiB with its references", MAX_TEXT >> 20)));
        }
        self.total_text += text.len();
        if self.total_text > MAX_TOTAL_TEXT {
            return Err(too_large(&format!("{} MiB in all schemas", MAX_TOTAL_TEXT >> 20)));
        }
        Ok(())
    }
}

fn too_large(limit: &str) -> LookupError {
    LookupError::Unusable(format!("too large: more than {limit}, which is a limit of kafkascope"))
}
