//! The `.proto` files beside a schema. An `Any` can hold a message that the schema doesn't import.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::record_schemas::proto::{Definitions, message_names};
use foldhash::{HashMap, HashSet};
use kafkascope_base::small_file;

use super::RecordSchema;
use crate::protocol::Plan;

const MAX_FILES: usize = 1000;
const MAX_BYTES: usize = 16 << 20;
/// Of all compiled files. Each has its own copy of its imports.
const MAX_DECLARATIONS: usize = 500_000;

/// Nothing is read until a type is missing.
#[derive(Debug)]
pub(crate) struct ProtoFolder {
    path: PathBuf,
    index: OnceLock<Index>,
    declarations: AtomicUsize,
}

#[derive(Debug, Default)]
struct Index {
    files: Vec<(PathBuf, OnceLock<Option<RecordSchema>>)>,
    /// The file of each full name. `None` if different files have it, because the wrong one would give wrong values.
    messages: HashMap<Vec<u8>, Option<usize>>,
}

impl ProtoFolder {
    pub(crate) fn around(file: &Path) -> Self {
        let path = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        Self { path: path.to_owned(), index: OnceLock::new(), declarations: AtomicUsize::new(0) }
    }

    /// The schema that defines the message with a full name.
    pub(crate) fn schema_of(&self, name: &[u8]) -> Option<&RecordSchema> {
        let index = self.index.get_or_init(|| Index::read(&self.path).unwrap_or_default());
        let (path, schema) = index.files.get((*index.messages.get(name)?)?)?;
        schema.get_or_init(|| self.compile(path)).as_ref()
    }

    /// Whether a plan is that of one of its files.
    pub(crate) fn has(&self, plan: &Plan) -> bool {
        let files = self.index.get().into_iter().flat_map(|index| &index.files);
        files.filter_map(|(_, schema)| schema.get()?.as_ref()).any(|schema| std::ptr::eq(&raw const schema.plan, plan))
    }

    fn compile(&self, path: &Path) -> Option<RecordSchema> {
        if self.declarations.load(Ordering::Relaxed) >= MAX_DECLARATIONS {
            return None;
        }
        let all = Definitions::from_file(path).ok()?;
        let members = all.messages.iter().map(|it| it.fields.len()).chain(all.enums.iter().map(|it| it.values.len()));
        self.declarations.fetch_add(members.map(|count| count + 1).sum(), Ordering::Relaxed);
        RecordSchema::protobuf(&all, None).ok()
    }
}

impl Index {
    fn read(folder: &Path) -> Option<Self> {
        let paths = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
        let mut paths: Vec<_> =
            paths.filter(|it| it.extension().is_some_and(|it| it == "proto") && it.is_file()).collect();
        paths.sort();
        let (mut index, mut texts, mut size) = (Self::default(), HashSet::default(), 0);
        for path in paths.into_iter().take(MAX_FILES) {
            let Ok(text) = small_file::read_text(&path) else { continue };
            size += text.len();
            if size > MAX_BYTES {
                break;
            }
            let names = message_names(&text);
            if texts.insert(text) {
                for name in names {
                    size += name.len();
                    index
                        .messages
                        .entry(name.into())
                        .and_modify(|file| *file = None)
                        .or_insert(Some(index.files.len()));
                }
                index.files.push((path, OnceLock::new()));
            }
        }
        Some(index)
    }
}
