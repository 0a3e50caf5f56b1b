//! Collects a file and everything that it imports.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use foldhash::{HashMap, HashMapExt as _};

use super::descriptor::{self, File, path};
use super::{MAX_BYTES, MAX_DECLARATIONS, MAX_FILES, MAX_NAME, built_in, text, truncate};

/// Returns the text of an import, or `None` if there is no such file.
pub(super) type Import<'a> = &'a mut dyn FnMut(&str) -> Result<Option<String>, String>;

/// A file with its links to others.
pub(super) struct Unit {
    pub file: Cow<'static, File>,
    pub origin: Origin,
    /// For each import, the index of its unit, unless it is missing.
    pub imports: Vec<Option<usize>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Text,
    Descriptor,
    BuiltIn,
}

/// The content of one input: a file and, in a descriptor set, the files before it.
pub(super) struct Input {
    main: File,
    others: Vec<File>,
    origin: Origin,
}

impl Input {
    pub(super) fn main(&self) -> &File {
        &self.main
    }
}

/// Reads `.proto` text, or descriptors in base64.
pub(super) fn read_text(name: &str, text: &str) -> Result<Input, String> {
    if text.len() > MAX_BYTES {
        return Err(format!("{name}: larger than {} MiB", MAX_BYTES >> 20));
    }
    // Every statement has a character that isn't base64, but a comment may not.
    let is_base64 = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/= \t\r\n".contains(&byte));
    if is_base64 && !text.trim_start().starts_with("//") {
        let digits: String = text.trim_end().trim_end_matches('=').split_ascii_whitespace().collect();
        if !digits.is_empty() {
            let input = STANDARD_NO_PAD.decode(digits).ok().and_then(|bytes| read_descriptors(name, &bytes));
            return input.ok_or_else(|| format!("{name}: neither .proto text nor a file descriptor in base64"));
        }
    }
    Ok(Input { main: text::parse(name, text)?, others: Vec::new(), origin: Origin::Text })
}

/// Reads a `FileDescriptorProto` or a `FileDescriptorSet`.
pub(super) fn read_descriptors(name: &str, bytes: &[u8]) -> Option<Input> {
    let mut others = descriptor::decode(bytes)?;
    let mut main = others.pop()?;
    if main.name.is_empty() {
        name.clone_into(&mut main.name);
    }
    Some(Input { main, others, origin: Origin::Descriptor })
}

/// Loads the imports of an input of `size` bytes. The main file is the first unit.
pub(super) fn with_imports(input: Input, size: usize, import: Import) -> Result<Vec<Unit>, String> {
    let mut loader = Loader { units: Vec::new(), known: HashMap::new(), size, declarations: 0 };
    loader.add_input(input)?;
    // Each path is loaded once, which also ends cycles.
    let mut next = 0;
    while let Some(unit) = loader.units.get(next) {
        let mut imports = Vec::new();
        for (position, name) in (0..).zip(unit.file.imports.clone()) {
            imports.push(loader.load(&name, import).map_err(|failure| match (failure, loader.units.get(next)) {
                (Failure::OfImport(cause), Some(unit)) => {
                    let cause = format!("cannot import \"{}\": {cause}", truncate(&name, MAX_NAME));
                    unit.file.error(&[path::IMPORT, position], &cause)
                }
                (Failure::OfImport(error) | Failure::InFile(error), _) => error,
            })?);
        }
        if let Some(unit) = loader.units.get_mut(next) {
            unit.imports = imports;
        }
        next += 1;
    }
    for name in built_in::ALWAYS {
        let index = loader.known.get(name).copied().flatten();
        if index.and_then(|index| loader.units.get(index)).is_none_or(|unit| unit.origin != Origin::BuiltIn) {
            loader.add_built_in(name)?;
        }
    }
    Ok(loader.units)
}

struct Loader {
    units: Vec<Unit>,
    /// The unit for each path, or `None` if the file is missing.
    known: HashMap<String, Option<usize>>,
    size: usize,
    declarations: usize,
}

enum Failure {
    /// A cause to report at the import statement.
    OfImport(String),
    /// A complete error.
    InFile(String),
}

impl Loader {
    fn load(&mut self, name: &str, import: Import) -> Result<Option<usize>, Failure> {
        if let Some(&known) = self.known.get(name) {
            return Ok(known);
        }
        if name.len() > MAX_NAME {
            return Err(Failure::OfImport(format!("the path is longer than {MAX_NAME} bytes")));
        }
        if self.known.len() >= MAX_FILES {
            return Err(Failure::OfImport(format!("more than {MAX_FILES} files")));
        }
        let index = if let Some(text) = import(name).map_err(Failure::OfImport)? {
            self.size += text.len();
            if self.size > MAX_BYTES {
                return Err(Failure::OfImport(format!("the files have more than {} MiB in total", MAX_BYTES >> 20)));
            }
            let mut input = read_text(name, &text).map_err(Failure::InFile)?;
            // Registries give all descriptors the same name.
            name.clone_into(&mut input.main.name);
            Some(self.add_input(input).map_err(Failure::InFile)?)
        } else {
            self.add_built_in(name).map_err(Failure::InFile)?
        };
        self.known.insert(name.to_owned(), index);
        Ok(index)
    }

    /// Returns the index of the input's main file.
    fn add_input(&mut self, input: Input) -> Result<usize, String> {
        let index = self.units.len();
        self.add(input.main, input.origin)?;
        for file in input.others {
            // Concatenated sets repeat their common imports.
            if self.known.get(&file.name).is_none_or(Option::is_none) {
                self.add(file, input.origin)?;
            }
        }
        Ok(index)
    }

    fn add(&mut self, file: File, origin: Origin) -> Result<(), String> {
        self.declarations += file.count_declarations();
        if self.declarations > MAX_DECLARATIONS {
            return Err(file.error(&[], &format!("more than {MAX_DECLARATIONS} declarations, including imported ones")));
        }
        if self.known.len() >= MAX_FILES {
            return Err(file.error(&[], &format!("more than {MAX_FILES} files")));
        }
        self.known.insert(file.name.clone(), Some(self.units.len()));
        self.units.push(Unit { file: Cow::Owned(file), origin, imports: Vec::new() });
        Ok(())
    }

    fn add_built_in(&mut self, name: &str) -> Result<Option<usize>, String> {
        let Some(file) = built_in::file(name)? else { return Ok(None) };
        self.units.push(Unit { file: Cow::Borrowed(file), origin: Origin::BuiltIn, imports: Vec::new() });
        Ok(Some(self.units.len() - 1))
    }
}
