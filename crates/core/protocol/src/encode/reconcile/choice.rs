//! Chooses the schema and version for the fields of a payload that don't name them.

use super::Reconciler;
use super::fields::{fields, find_spelled, outline_struct};
use super::payloads::{SCHEMA, Source, VERSION, is_encodable};
use crate::encode::error::invalid;
use crate::encode::json::members::{Converted, number};
use crate::encode::keys::shortened;
use crate::encode::value::{Json, Object};
use crate::protocol::{Catalog, FieldRole, PayloadCondition, Plan, Struct};
use crate::wire;

/// What the structs around a payload say about its group.
#[derive(Debug, Clone, Default)]
pub(super) struct Group {
    protocol_type: Option<String>,
    assignor: Option<String>,
}

impl Group {
    /// Adds what the fields of a struct say.
    pub(super) fn learn(&mut self, plan: &Plan, of: &Struct, object: &Object) {
        for field in fields(plan, of) {
            let fact = match field.role {
                FieldRole::ProtocolType => &mut self.protocol_type,
                FieldRole::Assignor => &mut self.assignor,
                _ => continue,
            };
            *fact = object.get(field.key()).and_then(Json::as_str).map(shortened);
        }
    }

    fn allows(&self, condition: PayloadCondition) -> bool {
        match condition {
            PayloadCondition::Always => true,
            PayloadCondition::ProtocolType(name) => self.protocol_type.as_deref().is_none_or(|own| own == name),
            PayloadCondition::Assignor(name) => self.assignor.as_deref().is_none_or(|own| own == name),
        }
    }
}

impl<'c> Reconciler<'c> {
    pub(super) fn choose_plan(&mut self, source: Source<'_>, form: &Object) -> Converted<&'c Plan> {
        let name = self.choose_schema(source, form)?;
        let known = self.catalog.versions(name);
        let version = match number(form, VERSION)? {
            Some(stated) => stated,
            None => self.choose_version(name, form),
        };
        let unknown = || invalid(format!("{name} has versions {} to {}", known.first, known.last)).inside(VERSION);
        self.catalog.plan(name, version).ok_or_else(unknown)
    }

    fn choose_schema(&self, source: Source<'_>, form: &Object) -> Converted<&'static str> {
        let mut names = self.possible_schemas(source);
        let has_known_bytes = |name: &&str| plans(self.catalog, name).any(is_encodable);
        if !names.iter().all(has_known_bytes) {
            return Err(invalid("SASL tokens and metrics can only be given as bytes, in a base64 string"));
        }
        // With the schema that fits best, a misspelled key gets the error that names the right one.
        let misfit = |name: &&str| plans(self.catalog, name).map(|plan| unknown_keys(plan, form)).min();
        let least = names.iter().filter_map(misfit).min();
        names.retain(|name| misfit(name) == least);
        if let [only] = names[..] {
            return Ok(only);
        }
        let mut reason = format!("add \"{SCHEMA}\": \"NAME:VERSION\" to these fields, or give their bytes instead");
        for newest in names.iter().filter_map(|name| plans(self.catalog, name).last()) {
            let mut option = format!(". {}:{} has ", newest.name, newest.version);
            outline_struct(&mut option, newest, newest.top());
            reason.push_str(&option);
        }
        Err(invalid(reason))
    }

    fn possible_schemas(&self, source: Source<'_>) -> Vec<&'static str> {
        match source {
            Source::Field { field, .. } => {
                let candidates = self.catalog.payloads(&field.path).iter();
                let allowed = candidates.filter(|candidate| self.group.allows(candidate.condition));
                let mut names: Vec<_> = allowed.map(|candidate| candidate.schema).collect();
                names.dedup();
                names
            }
            Source::Key { is_control: true } => vec!["ControlRecordTypeSchema"],
            Source::Value { is_control: true, key } => {
                let code = wire::read(key, wire::batch::control_key);
                code.and_then(|code| self.catalog.control_schema(code)).into_iter().collect()
            }
            Source::Key { .. } | Source::Value { .. } => Vec::new(),
        }
    }

    /// The oldest version with all stated fields, because it adds the fewest that weren't stated.
    fn choose_version(&mut self, name: &str, form: &Object) -> i16 {
        let newest = self.catalog.versions(name).last;
        let fitting = plans(self.catalog, name).find(|plan| unknown_keys(plan, form) == 0);
        let version = fitting.map_or(newest, |plan| plan.version);
        if version != newest {
            self.warn(format!("writing {name} v{version}, the oldest with these fields; add \"{VERSION}\" to choose"));
        }
        version
    }
}

/// All versions of a schema, oldest first.
fn plans<'a>(catalog: &'a Catalog, name: &'a str) -> impl Iterator<Item = &'a Plan> {
    let known = catalog.versions(name);
    (known.first..=known.last).filter_map(move |version| catalog.plan(name, version))
}

fn unknown_keys(plan: &Plan, form: &Object) -> usize {
    let names = form.keys().filter(|key| !key.starts_with('_') && *key != VERSION);
    names.filter(|name| find_spelled(plan, plan.top(), name).is_none()).count()
}
