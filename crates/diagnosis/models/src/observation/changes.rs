//! Reads the requests that change settings or ACLs, and their responses. One request can change many resources, and the
//! broker accepts or refuses each by itself.

use std::fmt::Write;

use kafkascope_protocol::dissect::{DecodeOptions, Member, Scope, Span, Value, Visitor, dissect};
use kafkascope_protocol::protocol::{Catalog, Plan};
use kafkascope_traffic::conversation::Message;

use super::Observation;
use super::item::{Item, ItemBuilder};
use super::symbols::{ResourceName, shown};

/// Once the settings of a resource take this many bytes, the others are only counted.
const MAX_TEXT: usize = 2048;
/// What stands for the value of a setting that may be a secret.
pub(super) const WITHHELD: &str = "(withheld)";

/// The part of a request or a response that is about one resource, or about one filter of ACLs. Texts are escaped.
#[derive(Debug, Clone, Default)]
pub(crate) struct Change {
    /// For settings, the type and name by which the response answers. ACLs are answered in their order.
    pub owner: Option<(i64, Box<[u8]>)>,
    /// What a request asks for: `TOPIC audit: SET retention.ms=3600000`.
    pub text: String,
    /// The topics, groups and transactional ids that it names.
    pub resources: Vec<ResourceName>,
    /// The code with which a response refuses it.
    pub error: Option<i64>,
}

/// Whether messages of this type have changes.
pub(super) fn are_in(plan: &Plan) -> bool {
    let api = plan.name.trim_end_matches("Request").trim_end_matches("Response");
    matches!(api, "AlterConfigs" | "IncrementalAlterConfigs" | "CreateAcls" | "DeleteAcls")
}

/// A malformed message has none, because a secret in it could be read as another field.
pub(super) fn read<'p>(
    catalog: &'p Catalog,
    message: &Message<'_, 'p>,
    observation: &Observation<'p>,
) -> Box<[Change]> {
    if !observation.is_whole() || observation.is_suspect {
        return Box::default();
    }
    let cluster = observation.cluster;
    let mut reader = BodyReader { catalog, builder: ItemBuilder::new(catalog) };
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
    let Some(body) = reader.builder.finish() else { return Box::default() };
    let mut changes = Vec::new();
    for (key, list) in body.children() {
        for (_, part) in list.children() {
            let text = match key {
                "resources" => settings(part),
                "creations" => new_acl(part),
                "filters" => acl_filter(part),
                _ => None,
            };
            let with_matches = || std::iter::once(part).chain(part.each("matchingAcls"));
            let has_owner = matches!(key, "resources" | "responses");
            changes.push(Change {
                owner: if has_owner { owner(part) } else { None },
                text: text.unwrap_or_default(),
                resources: with_matches().filter_map(|item| ResourceName::of(item, message, cluster)).collect(),
                error: with_matches().filter_map(|item| item.int("errorCode")).find(|code| *code != 0),
            });
        }
    }
    changes.into()
}

impl Change {
    /// Approximate size in memory.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + 2 * self.text.len() + 2 * size_of_val(&*self.resources)
    }
}

fn owner(part: &Item<'_>) -> Option<(i64, Box<[u8]>)> {
    Some((part.int("resourceType")?, part.text("resourceName")?.into()))
}

/// `TOPIC audit`, `PREFIXED GROUP billing-`, or `BROKER` for the defaults of all brokers.
fn resource(part: &Item<'_>) -> Option<String> {
    let pattern_type = part.code("resourcePatternType|patternTypeFilter");
    let prefixed = if pattern_type.as_deref() == Some("PREFIXED") { "PREFIXED " } else { "" };
    let kind = part.code("resourceType|resourceTypeFilter")?;
    Some(match part.text("resourceName|resourceNameFilter") {
        Some(name @ [_, ..]) => format!("{prefixed}{kind} {}", shown(name)),
        _ => format!("{prefixed}{kind}"),
    })
}

fn settings(part: &Item<'_>) -> Option<String> {
    let mut text = resource(part)?;
    let mut configs = part.each("configs");
    let mut separator = ": ";
    while text.len() < MAX_TEXT
        && let Some(config) = configs.next()
    {
        text.extend([separator, &setting(config)?]);
        separator = ", ";
    }
    if let more @ 1.. = configs.count() {
        // Writing to a string can't fail.
        let _ = write!(text, " and {more} more");
    }
    Some(text)
}

/// `SET retention.ms=3600000`. Only `IncrementalAlterConfigs` has operations.
fn setting(config: &Item<'_>) -> Option<String> {
    let name = shown(config.text("name")?);
    let operation = config.code("configOperation").map_or_default(|operation| operation + " ");
    Some(match config.get("value") {
        // The broker ignores the value.
        _ if operation == "DELETE " => format!("{operation}{name}"),
        Some(Item::Text(value)) => format!("{operation}{name}={}", shown(value)),
        Some(_) => format!("{operation}{name}={WITHHELD}"),
        None => format!("{operation}{name}=null"),
    })
}

/// `ALLOW User:alice READ on TOPIC audit`.
fn new_acl(acl: &Item<'_>) -> Option<String> {
    let permission = acl.code("permissionType")?;
    let principal = shown(acl.text("principal")?);
    let host = from_host(acl.text("host").filter(|host| *host != b"*"));
    Some(format!("{permission} {principal} {} on {}{host}", acl.code("operation")?, resource(acl)?))
}

/// `TOPIC audit User:alice READ`.
fn acl_filter(filter: &Item<'_>) -> Option<String> {
    let principal = filter.text("principalFilter").map_or_default(|name| format!(" {}", shown(name)));
    let permission = filter.code("permissionType").filter(|permission| permission != "ANY");
    let permission = permission.map_or_default(|permission| format!(" {permission}"));
    let host = from_host(filter.text("hostFilter").filter(|host| *host != b"*"));
    Some(format!("{}{permission}{principal} {}{host}", resource(filter)?, filter.code("operation")?))
}

fn from_host(host: Option<&[u8]>) -> String {
    host.map_or_default(|host| format!(" from {}", shown(host)))
}

struct BodyReader<'p> {
    catalog: &'p Catalog,
    builder: ItemBuilder<'p>,
}

impl<'p> Visitor<'p> for BodyReader<'p> {
    /// These options withhold secrets, even if the user has asked to see them in messages.
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions::new(self.catalog))
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Body(_) => self.builder.start(),
            _ => self.builder.enter(scope),
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        self.builder.leave(scope);
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        self.builder.value(member, value);
    }
}
