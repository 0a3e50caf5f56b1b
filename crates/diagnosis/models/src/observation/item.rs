//! A body or a payload as a tree of values. It is for the messages that are rare, and nested in many ways.

use kafkascope_protocol::dissect::{Member, Scope, Value};
use kafkascope_protocol::protocol::{self, Catalog, Meaning};
use kafkascope_protocol::select::ResourceReader;

/// Values of one message or record.
pub(super) const MAX_VALUES: usize = 1 << 19;
/// The key under which a struct has its [`Item::Resource`]. No field has it.
const RESOURCE: &str = "(resource)";

#[derive(Debug)]
pub(super) enum Item<'p> {
    /// With the name of the code, if it has one.
    Int(i64, Option<&'p str>),
    Float(f64),
    Text(Box<[u8]>),
    /// A secret.
    Withheld,
    Id([u8; 16]),
    /// The topic, group or transactional id of a setting or an ACL.
    Resource(Meaning, Box<[u8]>),
    /// The fields of a struct that aren't null, or the elements of an array.
    List(Vec<(&'p str, Self)>),
}

impl Item<'_> {
    pub(super) fn children(&self) -> impl Iterator<Item = (&str, &Self)> {
        (if let Self::List(children) = self { &children[..] } else { &[] }).iter().map(|(key, item)| (*key, item))
    }

    /// The first field with one of these keys, which are separated by `|`.
    pub(super) fn get(&self, keys: &str) -> Option<&Self> {
        self.children().find(|(own, _)| keys.split('|').any(|key| key == *own)).map(|(_, item)| item)
    }

    pub(super) fn each(&self, keys: &str) -> impl Iterator<Item = &Self> {
        self.get(keys).into_iter().flat_map(Self::children).map(|(_, item)| item)
    }

    pub(super) fn int(&self, keys: &str) -> Option<i64> {
        if let Self::Int(value, _) = self.get(keys)? { Some(*value) } else { None }
    }

    /// The name of a code, or else its number.
    pub(super) fn code(&self, keys: &str) -> Option<String> {
        let Self::Int(value, name) = self.get(keys)? else { return None };
        Some(name.map_or_else(|| value.to_string(), str::to_owned))
    }

    pub(super) fn text(&self, keys: &str) -> Option<&[u8]> {
        if let Self::Text(text) = self.get(keys)? { Some(text) } else { None }
    }

    pub(super) fn id(&self, keys: &str) -> Option<[u8; 16]> {
        if let Self::Id(id) = self.get(keys)? { Some(*id) } else { None }
    }

    pub(super) fn resource(&self) -> Option<(Meaning, &[u8])> {
        if let Self::Resource(meaning, name) = self.get(RESOURCE)? { Some((*meaning, name)) } else { None }
    }
}

/// Makes an item of what a visitor gets between [`ItemBuilder::start`] and [`ItemBuilder::finish`].
pub(super) struct ItemBuilder<'p> {
    catalog: &'p Catalog,
    /// The contents of the open structs and arrays.
    open: Vec<Vec<(&'p str, Item<'p>)>>,
    values: usize,
    resources: ResourceReader,
}

impl<'p> ItemBuilder<'p> {
    pub(super) fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, open: Vec::new(), values: 0, resources: ResourceReader::default() }
    }

    pub(super) fn start(&mut self) {
        self.open = vec![Vec::new()];
        self.values = 0;
    }

    pub(super) fn finish(&mut self) -> Option<Item<'p>> {
        self.open.pop().map(Item::List)
    }

    pub(super) fn enter(&mut self, scope: Scope<'p>) {
        if matches!(scope, Scope::Struct(..) | Scope::Array(_, _, Some(_))) && !self.open.is_empty() {
            self.open.push(Vec::new());
        }
    }

    pub(super) fn leave(&mut self, scope: Scope<'p>) {
        if let Scope::Struct(member, _) | Scope::Array(member, _, Some(_)) = scope
            && let Some(children) = self.open.pop()
        {
            self.push(key(member), Item::List(children));
        }
    }

    pub(super) fn value(&mut self, member: Member<'p>, value: Value<'_>) {
        if self.open.is_empty() {
            return;
        }
        if let Some(resource) = member.field().and_then(|field| self.resources.read(field, value))
            && let Some(meaning) = resource.meaning
        {
            let item = Item::Resource(meaning, resource.name.into());
            self.push(RESOURCE, item);
        }
        let item = match value {
            Value::Int(value) => {
                let code = member.enumeration().and_then(|id| self.catalog.enumerations().get(id)?.code(value));
                Item::Int(value, code.map(|code| code.name.as_str()))
            }
            Value::Uint(value) => Item::Int(value.cast_signed(), None),
            Value::Bool(flag) => Item::Int(flag.into(), None),
            Value::Float(value) => Item::Float(value),
            Value::Uuid(id) => Item::Id(id),
            Value::String(Some(text)) => Item::Text(text.into()),
            Value::Withheld(_) => Item::Withheld,
            _ => return,
        };
        self.push(key(member), item);
    }

    fn push(&mut self, key: &'p str, item: Item<'p>) {
        self.values += 1;
        if let Some(parent) = self.open.last_mut().filter(|_| self.values <= MAX_VALUES) {
            parent.push((key, item));
        }
    }
}

fn key(member: Member<'_>) -> &str {
    member.field().map_or("", protocol::Field::key)
}
