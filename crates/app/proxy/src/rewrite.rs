//! The only changes to what the proxy forwards: the addresses of brokers, and the versions of the APIs that have them.
//!
//! Responses are edited at the decoder's spans instead of being encoded again, so unknown tags survive.

use std::collections::HashMap;
use std::io::{self, Write};
use std::ops::Range;

use kafkascope_protocol::dissect::{
    Interest, Member, Part, Scope, SecretAccess, Span, Value, Visitor, dissect, fit_response,
};
use kafkascope_protocol::encode::uvarint;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Field, Side, Type};

use super::address::Address;

/// The structs that have the address of a broker, and their field with its id. Host and port are `Host` and `Port`.
/// Other addresses, such as those of controllers in `DescribeQuorum`, aren't ones that clients connect to.
const ENDPOINTS: [(&str, &str); 8] = [
    ("MetadataResponse.Brokers", "NodeId"),
    ("FindCoordinatorResponse", "NodeId"),
    ("FindCoordinatorResponse.Coordinators", "NodeId"),
    ("DescribeClusterResponse.Brokers", "BrokerId"),
    ("ProduceResponse.NodeEndpoints", "NodeId"),
    ("FetchResponse.NodeEndpoints", "NodeId"),
    ("ShareFetchResponse.NodeEndpoints", "NodeId"),
    ("ShareAcknowledgeResponse.NodeEndpoints", "NodeId"),
];
/// Says whether the endpoints are those of controllers, which may have the ids of brokers (KIP-919).
const ENDPOINT_TYPE: (&str, i64) = ("DescribeClusterResponse.EndpointType", 2);
/// The struct with the versions of an API.
const VERSIONS: &str = "ApiVersionsResponse.ApiKeys";

/// A broker or controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Node {
    pub(super) id: u32,
    pub(super) is_controller: bool,
}

/// Bytes of a frame, and what replaces them.
pub(super) type Edit = (Range<usize>, Vec<u8>);

/// What is to be done with a response.
#[derive(Debug, Default)]
pub(super) struct Rewritten {
    /// In the order of the frame.
    pub(super) edits: Vec<Edit>,
    /// For the user.
    pub(super) notes: Vec<String>,
}

impl Rewritten {
    /// Writes the frame with the changes.
    pub(super) fn write(&self, frame: &[u8], out: &mut impl Write) -> io::Result<()> {
        let mut done = 0;
        for (old, new) in &self.edits {
            out.write_all(frame.get(done..old.start).unwrap_or_default())?;
            out.write_all(new)?;
            done = old.end;
        }
        out.write_all(frame.get(done..).unwrap_or_default())
    }
}

/// Finds what has to change in responses.
#[derive(Debug)]
pub(super) struct Rewriter {
    catalog: &'static Catalog,
    apis: Vec<AddressApi>,
}

/// An API whose responses have addresses.
#[derive(Debug)]
struct AddressApi {
    key: ApiKey,
    name: &'static str,
    /// The first version that has them.
    first: i16,
    /// The last version whose layout is known.
    last: i16,
}

impl Rewriter {
    pub(super) fn new(catalog: &'static Catalog) -> Self {
        let mut names: Vec<&str> = ENDPOINTS.iter().filter_map(|(path, _)| path.split("Response").next()).collect();
        names.dedup();
        let apis = names.into_iter().filter_map(|name| {
            let key = catalog.api_by_name(name)?.key;
            let versions = catalog.api_versions(key, Side::Response);
            let is_host = |field: &Field| role(field) == Some(Role::Host);
            let has_host = |version: &i16| {
                catalog.api_plan(key, Side::Response, *version).is_some_and(|plan| plan.fields().iter().any(is_host))
            };
            Some(AddressApi { key, name, first: (versions.first..=versions.last).find(has_host)?, last: versions.last })
        });
        Self { catalog, apis: apis.collect() }
    }

    pub(super) fn catalog(&self) -> &'static Catalog {
        self.catalog
    }

    /// Whether the response to a request may have to change.
    pub(super) fn applies_to(&self, key: ApiKey, version: i16) -> bool {
        key == ApiKey::API_VERSIONS || self.api(key).is_some_and(|api| version >= api.first)
    }

    /// Finds the changes to a response. `local` returns the address that replaces that of a node.
    ///
    /// # Errors
    /// If `local` fails. The response must not be forwarded then, or the client would bypass the proxy.
    pub(super) fn rewrite(
        &self,
        (key, version): (ApiKey, i16),
        frame: &[u8],
        mut local: impl FnMut(Node, Address) -> Result<Address, String>,
    ) -> Result<Rewritten, String> {
        let layout = fit_response(self.catalog, key, version, frame, true, 0).layout;
        let mut finder = Finder::default();
        let outcome = dissect::<dyn Visitor>(&layout, frame, &mut finder);
        let mut rewritten = Rewritten::default();
        if let Some(api) = self.api(key).filter(|_| outcome.undecoded > 0 || outcome.faults > 0) {
            let text = "can't be decoded completely; the client may bypass the proxy with addresses from it";
            rewritten.notes.push(format!("a {} v{version} response {text}", api.name));
        }
        self.cap_versions(&finder.versions, &mut rewritten);
        // The new sizes of tagged fields, by the position of the old ones.
        let mut tag_sizes = HashMap::new();
        for Endpoint { id, host, port, tag_size } in finder.endpoints {
            // Errors have the node -1.
            let (Ok(id), Ok(number @ 1..)) = (u32::try_from(id), u16::try_from(port.0)) else { continue };
            let node = Node { id, is_controller: finder.has_controllers };
            let local = local(node, Address { host: host.0, port: number })?;
            let text = string(&local.host, host.2);
            if let Some((size, at)) = tag_size {
                let size = tag_sizes.entry(range(at)).or_insert(size);
                *size = *size + text.len() as u32 - host.1.len;
            }
            rewritten.edits.push((range(host.1), text));
            rewritten.edits.push((range(port.1), i32::from(local.port).to_be_bytes().into()));
        }
        for (at, size) in tag_sizes {
            let mut bytes = Vec::new();
            uvarint(&mut bytes, size);
            rewritten.edits.push((at, bytes));
        }
        let growth = |size: usize, (old, new): &Edit| size + new.len() - old.len();
        let size = rewritten.edits.iter().fold(frame.len(), growth);
        if size != frame.len() {
            rewritten.edits.push((0..4, (size as u32 - 4).to_be_bytes().into()));
        }
        rewritten.edits.sort_by_key(|(old, _)| old.start);
        Ok(rewritten)
    }

    /// In newer versions, addresses may be anywhere.
    fn cap_versions(&self, versions: &[(ApiKey, i64, Span)], rewritten: &mut Rewritten) {
        let mut capped = Vec::new();
        for (key, offered, at) in versions {
            if let Some(AddressApi { name, last, .. }) = self.api(*key).filter(|api| *offered > api.last.into()) {
                rewritten.edits.push((range(*at), last.to_be_bytes().into()));
                capped.push(format!("{name} v{last} instead of v{offered}"));
            }
        }
        if !capped.is_empty() {
            capped.truncate(self.apis.len());
            let why = "kafkascope doesn't know where newer versions have the addresses of brokers";
            rewritten.notes.push(format!("clients are offered at most {}: {why}", capped.join(", ")));
        }
    }

    fn api(&self, key: ApiKey) -> Option<&AddressApi> {
        self.apis.iter().find(|api| api.key == key)
    }
}

fn range(span: Span) -> Range<usize> {
    span.start as usize..span.end() as usize
}

/// Encodes a string of this type.
fn string(text: &str, ty: Type) -> Vec<u8> {
    let mut bytes = Vec::new();
    if ty == Type::CompactString {
        uvarint(&mut bytes, text.len() as u32 + 1);
    } else {
        bytes.extend((text.len() as u16).to_be_bytes());
    }
    bytes.extend(text.as_bytes());
    bytes
}

/// What a field is to the proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Id,
    Host,
    Port,
    EndpointType,
    ApiKey,
    MaxVersion,
}

fn role(field: &Field) -> Option<Role> {
    let (parent, name) = field.path.rsplit_once('.')?;
    match (ENDPOINTS.iter().find(|(path, _)| *path == parent), name) {
        (Some((_, id)), _) if *id == name => Some(Role::Id),
        (Some(_), "Host") => Some(Role::Host),
        (Some(_), "Port") => Some(Role::Port),
        (None, "ApiKey") if parent == VERSIONS => Some(Role::ApiKey),
        (None, "MaxVersion") if parent == VERSIONS => Some(Role::MaxVersion),
        _ => (*field.path == *ENDPOINT_TYPE.0).then_some(Role::EndpointType),
    }
}

/// An address in a response.
#[derive(Debug)]
struct Endpoint {
    id: i64,
    host: (String, Span, Type),
    port: (i64, Span),
    /// The size of the tagged field that it is in.
    tag_size: Option<(u32, Span)>,
}

/// Collects addresses and versions, and passes over everything else.
#[derive(Debug, Default)]
struct Finder {
    endpoints: Vec<Endpoint>,
    has_controllers: bool,
    versions: Vec<(ApiKey, i64, Span)>,
    /// Number of open scopes that have nothing of interest.
    skipping: u32,
    /// The latest id of a node or API, and the host after it.
    id: i64,
    host: Option<(String, Span, Type)>,
    /// The latest size of a tagged field, and that of the tagged array that is open.
    last_tag_size: Option<(u32, Span)>,
    tag_size: Option<(u32, Span)>,
}

impl Visitor<'_> for Finder {
    fn secret_access(&self) -> SecretAccess {
        // The proxy must replace every address, or the client would bypass it.
        SecretAccess::Internal
    }

    fn enter(&mut self, scope: Scope<'_>, _: u32) {
        match scope {
            _ if self.skipping > 0 => self.skipping += 1,
            Scope::Array(Member::Field(field), ..)
                if &*field.path == VERSIONS || ENDPOINTS.iter().any(|(path, _)| *path == &*field.path) =>
            {
                self.tag_size = self.last_tag_size.filter(|_| field.tag.is_some());
            }
            Scope::Message | Scope::Body(_) | Scope::Struct(Member::Element(..), _) => {}
            _ => self.skipping = 1,
        }
    }

    fn leave(&mut self, _: Scope<'_>, _: u32) {
        self.skipping = self.skipping.saturating_sub(1);
    }

    fn interest(&self) -> Interest {
        if self.skipping > 0 { Interest::None } else { Interest::All }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if let Part::TagSize(size) = part {
            self.last_tag_size = Some((size, span));
        }
    }

    fn value(&mut self, member: Member<'_>, value: Value<'_>, span: Span) {
        match (member.field().filter(|_| self.skipping == 0).and_then(role), value) {
            (Some(Role::Id | Role::ApiKey), Value::Int(id)) => (self.id, self.host) = (id, None),
            (Some(Role::Host), Value::String(Some(host @ [_, ..]))) => {
                self.host = Some((String::from_utf8_lossy(host).into_owned(), span, member.ty()));
            }
            (Some(Role::Port), Value::Int(port)) => {
                let (id, tag_size) = (self.id, self.tag_size);
                self.endpoints.extend(self.host.take().map(|host| Endpoint { id, host, port: (port, span), tag_size }));
            }
            (Some(Role::EndpointType), Value::Int(ty)) => self.has_controllers = ty == ENDPOINT_TYPE.1,
            (Some(Role::MaxVersion), Value::Int(version)) => {
                self.versions.push((ApiKey(self.id as i16), version, span));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
