//! Reconciles the bytes of a payload with its decoded form, such as `metadata` with `_metadata`.
//!
//! The decoder chose the schema with the help of other messages. Without them, any schema that is possible in this place
//! may confirm that the decoded form is unchanged. To be encoded itself, it needs [one schema](super::choice).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_base::suggest::did_you_mean;

use super::Reconciler;
use super::decoded::{explains, has_keys_of};
use super::fields::{fields, find_field};
use crate::dissect::{Codec, DecodeOptions, RequestHead, fit_request, inflate, metadata_type, payload_plan};
use crate::encode::error::{EncodeError, invalid, mismatch};
use crate::encode::json::frame::body;
use crate::encode::json::members::{Converted, bytes, content, integer, number, wrong};
use crate::encode::keys::{check_keys, is_spelling, respell};
use crate::encode::message::{encode_message, normalize};
use crate::encode::value::{Json, Object};
use crate::encode::write::{encode_prefix, prefix};
use crate::protocol::{Catalog, Field, FieldRole, PayloadSchema, Plan, SchemaKind, Side, Struct, TopicFormat};
use crate::wire;

/// The key with the name and version of a decoded form's schema.
pub(super) const SCHEMA: &str = "_schema";
/// The key with the version of a payload.
pub(super) const VERSION: &str = "version";

/// Each level copies the bytes of the inner ones. Kafka has three: group metadata, subscription and user data.
const MAX_DEPTH: u32 = 8;

/// Where a payload is.
#[derive(Debug, Clone, Copy)]
pub(super) enum Source<'a> {
    Field { field: &'a Field, codec: Codec },
    Key { is_control: bool },
    Value { is_control: bool, key: &'a [u8] },
}

impl<'a> Source<'a> {
    pub(super) fn of_field(plan: &Plan, of: &Struct, field: &'a Field, object: &Object) -> Self {
        let codec_field = fields(plan, of).find(|other| other.role == FieldRole::Codec);
        let code = codec_field.and_then(|codec_field| integer(object.get(codec_field.key())?)).unwrap_or(0);
        Self::Field { field, codec: Codec(u8::try_from(code).unwrap_or(u8::MAX)) }
    }

    /// The side of the message in this place, if it is in an envelope.
    fn enclosed_side(self, catalog: &Catalog) -> Option<Side> {
        let Self::Field { field, .. } = self else { return None };
        match catalog.payloads(&field.path).first()?.schema {
            PayloadSchema::REQUEST => Some(Side::Request),
            PayloadSchema::RESPONSE => Some(Side::Response),
            _ => None,
        }
    }

    /// The schemas with which the decoder may have read these bytes.
    fn plans<'c>(self, catalog: &'c Catalog, raw: &[u8]) -> Vec<&'c Plan> {
        let record_plan = |module, kind, record_type: Option<i16>| {
            let schema = catalog.record_schema(module, kind, record_type?)?;
            payload_plan(catalog, &schema.name, raw)
        };
        let in_topic = |format| match (self, format) {
            (Self::Key { .. }, TopicFormat::Coordinator(module)) => {
                record_plan(module, SchemaKind::CoordinatorKey, wire::read(raw, wire::int16))
            }
            (Self::Value { key, .. }, TopicFormat::Coordinator(module)) => {
                record_plan(module, SchemaKind::CoordinatorValue, wire::read(key, wire::int16))
            }
            (Self::Value { .. }, TopicFormat::Metadata(module)) => {
                record_plan(module, SchemaKind::Metadata, metadata_type(raw))
            }
            _ => None,
        };
        match self {
            Self::Field { field, .. } => {
                let candidates = catalog.payloads(&field.path).iter();
                candidates.flat_map(|candidate| field_plans(catalog, candidate.schema, raw)).collect()
            }
            Self::Key { is_control: true } => catalog.plan("ControlRecordTypeSchema", 0).into_iter().collect(),
            Self::Value { is_control: true, key } => {
                let name = wire::read(key, wire::batch::control_key).and_then(|code| catalog.control_schema(code));
                name.and_then(|name| payload_plan(catalog, name, raw)).into_iter().collect()
            }
            Self::Key { .. } | Self::Value { .. } => catalog.topic_formats().filter_map(in_topic).collect(),
        }
    }
}

fn field_plans<'c>(catalog: &'c Catalog, schema: &str, raw: &[u8]) -> Vec<&'c Plan> {
    match schema {
        PayloadSchema::REQUEST => {
            let Some(head) = RequestHead::read(raw) else { return Vec::new() };
            fit_request(catalog, head.key, head.version, raw, false, 0).layout.body.into_iter().collect()
        }
        PayloadSchema::RESPONSE => {
            let mut plans = Vec::new();
            for api in catalog.apis() {
                let known = catalog.api_versions(api.key, Side::Response);
                for version in known.first..=known.last {
                    plans.extend(catalog.api_plan(api.key, Side::Response, version));
                }
            }
            plans
        }
        PayloadSchema::TOKEN => catalog.token_plans().collect(),
        name => payload_plan(catalog, name, raw).into_iter().collect(),
    }
}

impl Reconciler<'_> {
    /// Reconciles the member `key` with its decoded form.
    pub(super) fn payload(&mut self, source: Source<'_>, key: &str, object: &mut Object) -> Converted<()> {
        let form_key = format!("_{key}");
        let (raw, bytes_key) = match source {
            Source::Field { .. } if object.get(key) == Some(&Json::Null) => (None, key.to_owned()),
            Source::Field { .. } => (bytes(object, key)?, key.to_owned()),
            Source::Key { .. } | Source::Value { .. } => (content(object, key)?, format!("{key}Base64")),
        };
        let stated_key = [key, &bytes_key].into_iter().find(|key| object.contains_key(key));
        match (object.get_mut(&form_key), stated_key) {
            (Some(Json::Object(form)), Some(stated_key)) => {
                let confirmed = self.nested(|inner| inner.confirm(source, stated_key, raw.unwrap_or_default(), form));
                confirmed.map_err(|error| error.inside(&form_key))
            }
            (Some(form), None) => {
                let encoded = self.encode_payload(source, form).map_err(|error| error.inside(&form_key))?;
                object.insert(&bytes_key, encoded);
                Ok(())
            }
            _ => wrong(&form_key, "an object"),
        }
    }

    /// Encodes the fields of a payload, and returns its bytes in base64.
    pub(super) fn encode_payload(&mut self, source: Source<'_>, form: &mut Json) -> Converted<Json> {
        let encoded = self.nested(|inner| inner.encode_form(source, form))?;
        Ok(Json::text(STANDARD.encode(encoded)))
    }

    fn nested<T>(&mut self, work: impl FnOnce(&mut Self) -> Converted<T>) -> Converted<T> {
        if self.depth == MAX_DEPTH {
            return Err(invalid("nested too deeply"));
        }
        self.depth += 1;
        let result = work(self);
        self.depth -= 1;
        result
    }

    /// Checks that a decoded form says the same as the bytes in the member `key`.
    fn confirm(&mut self, source: Source<'_>, key: &str, mut raw: Vec<u8>, form: &mut Object) -> Converted<()> {
        if form.contains_key(SCHEMA) {
            return Err(invalid(format!("to encode these fields, delete {key}")));
        }
        if let Source::Field { codec, .. } = source
            && codec != Codec::NONE
        {
            let compressed = std::mem::take(&mut raw);
            let limit = DecodeOptions::new(self.catalog).inflate_limit(compressed.len() as u32);
            // Like the decoder, go on with what precedes any damage.
            let _ = inflate(codec, 2, &compressed, limit, &mut raw);
        }
        let mut plans = source.plans(self.catalog, &raw);
        plans.retain(|plan| has_keys_of(plan, form));
        let decode = |plan: &Plan| (self.payload_json)(self.catalog, plan, plan.kind.side(), &raw);
        let Some(plan) = plans.iter().find(|plan| explains(plan, &decode(plan), form)) else {
            return Err(contradiction(key, &plans));
        };
        if !is_encodable(plan) {
            return Ok(());
        }
        // The payload may contain further ones.
        let was_explanation = std::mem::replace(&mut self.is_explanation, true);
        let result = if plan.kind.side().is_some() {
            self.part(plan, form, "body")
        } else {
            self.structure(plan, plan.top(), form)
        };
        self.is_explanation = was_explanation;
        result
    }

    /// Encodes the contents of an envelope, which have no size.
    fn encode_enclosed(&mut self, side: Side, message: &mut Object) -> Converted<Vec<u8>> {
        normalize(message)?;
        message.insert_if_missing("type", Json::text(side.as_str()));
        let encoded = encode_message(self, message)?;
        if encoded.side != side {
            return Err(invalid(format!("this field of an envelope has a {}", side.as_str())).inside("type"));
        }
        Ok(encoded.frame.get(size_of::<i32>()..).unwrap_or_default().to_vec())
    }

    fn encode_form(&mut self, source: Source<'_>, json: &mut Json) -> Converted<Vec<u8>> {
        let Json::Object(form) = &mut *json else { return mismatch("an object") };
        respell(form, &|key| is_spelling(key, VERSION).then_some(VERSION))?;
        let plan = match (form.get(SCHEMA), source.enclosed_side(self.catalog)) {
            (Some(name), _) => named_plan(self.catalog, name).map_err(|error| error.inside(SCHEMA))?,
            (None, Some(side)) => return self.encode_enclosed(side, form),
            (None, None) => self.choose_plan(source, form)?,
        };
        form.remove(SCHEMA);
        if let Some(side) = plan.kind.side() {
            check_keys(form, &["header", "body", "_trailing"])?;
            return self.encode_message(plan, side, plan.version, form);
        }
        let trailing = bytes(form, "_trailing")?.unwrap_or_default();
        form.remove("_trailing");
        place_version(plan, form)?;
        self.structure(plan, plan.top(), form)?;
        let values = body(self.catalog, plan, Some(json))?;
        Ok([encode_prefix(plan, &prefix(plan))?, values, trailing].concat())
    }
}

/// Kafka Streams, Connect and KRaft have the version as their first field. In other payloads, it precedes the fields.
fn place_version(plan: &Plan, form: &mut Object) -> Converted<()> {
    if plan.untagged(plan.top()).first().is_some_and(|field| field.key() == VERSION) {
        form.insert_if_missing(VERSION, Json::integer(plan.version));
    }
    if find_field(plan, plan.top(), VERSION).is_some() {
        return Ok(());
    }
    if number::<i16>(form, VERSION)?.is_some_and(|stated| stated != plan.version) {
        return Err(invalid(format!("contradicts {SCHEMA}")).inside(VERSION));
    }
    form.remove(VERSION);
    Ok(())
}

fn named_plan<'c>(catalog: &'c Catalog, json: &Json) -> Converted<&'c Plan> {
    let Some((name, version)) = json.as_str().and_then(|text| text.split_once(':')) else {
        return mismatch("NAME:VERSION");
    };
    if catalog.schema(name).is_none() {
        return Err(invalid(format!("unknown schema{}", did_you_mean(name, catalog.names()))));
    }
    let known = catalog.versions(name);
    match version.parse().ok().and_then(|version| catalog.plan(name, version)) {
        Some(plan) if is_encodable(plan) => Ok(plan),
        Some(_) => Err(invalid(format!("{name} can only be given as bytes"))),
        None => Err(invalid(format!("{name} has versions {} to {}", known.first, known.last))),
    }
}

/// The JSON of tokens and metrics doesn't determine their bytes.
pub(super) fn is_encodable(plan: &Plan) -> bool {
    !matches!(plan.kind, SchemaKind::Token | SchemaKind::Protobuf | SchemaKind::Layout)
}

fn contradiction(key: &str, plans: &[&Plan]) -> EncodeError {
    if plans.iter().any(|plan| !is_encodable(plan)) {
        return invalid(format!("contradicts {key}, and can't be encoded; delete it, and edit {key}"));
    }
    let schema = match plans {
        [plan] => format!("{}:{}", plan.name, plan.version),
        _ => "NAME:VERSION".to_owned(),
    };
    invalid(format!("contradicts {key}; either delete it, or delete {key} and add \"{SCHEMA}\": \"{schema}\" to it"))
}
