//! What is searched: a message or a payload in it, with its other versions. The decoder confirms each repair.

use arrayvec::ArrayVec;
use kafkascope_base::text::spaced_hex;

use super::choice::Candidates;
use super::deviation::{Content, UNUSUAL};
use super::inspection::Payload;
use super::naming::{Naming, span};
use super::search::{Attempt, search};
use super::walk::{Step, Target, walk, write_length};
use super::{Kind, Mistake, Repair, fits};
use crate::dissect::{
    MessageLayout, NullVisitor, Visitor, cost, dissect_payload, has_unsupported_version, payload_plan,
};
use crate::protocol::{ApiKey, Catalog, Plan, Prefix, SchemaKind, Side};

/// Length of the version that a payload starts with.
const VERSION_LENGTH: usize = 2;

/// The repairs of the message itself.
pub(super) fn in_message<'p>(
    catalog: &'p Catalog,
    layout: &MessageLayout<'p>,
    naming: Naming<'_, '_, 'p>,
    fuel: &mut u64,
) -> Option<Candidates> {
    let (target, frame) = (naming.target, naming.target.bytes);
    let others = other_versions(catalog, target.body).flat_map(|body| {
        let own = if target.header.is_some() { catalog.header_for(body, layout.side) } else { None };
        let differs = own.map(|header| header.version) != target.header.map(|header| header.version);
        [Some(Target { header: own, body, ..target }), differs.then_some(Target { body, ..target })]
    });
    let reason =
        if is_version_refusal(layout, frame) { ", but UNSUPPORTED_VERSION must always be sent as v0" } else { "" };
    let mut found = repairs(Naming { reason, ..naming }, &others.flatten().collect::<Vec<_>>(), fuel)?;
    found.repairs.retain(|repair| repair.apply(catalog, layout, frame).is_some_and(|(it, frame)| fits(&it, &frame)));
    Some(found)
}

/// Whether a message is an ApiVersions response with the error `UNSUPPORTED_VERSION`.
pub(super) fn is_version_refusal(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    layout.side == Side::Response
        && layout.body.is_some_and(|plan| plan.api_key == Some(ApiKey::API_VERSIONS.0))
        && has_unsupported_version(frame, layout.has_size)
}

/// The repairs of data with a schema of its own.
pub(super) fn in_payload<'p>(
    catalog: &'p Catalog,
    payload: &Payload<'p>,
    naming: Naming<'_, '_, 'p>,
    fuel: &mut u64,
) -> Option<Candidates> {
    let Payload { plan, prefix, length, is_compact, .. } = *payload;
    let (start, end) = (prefix.end() as usize, (prefix.end() + length) as usize);
    let has_version = matches!(plan.prefix(), Prefix::Int16(_));
    if plan.kind != SchemaKind::Data || prefix.len == 0 || has_version && (length as usize) < VERSION_LENGTH {
        return Some(Candidates::default());
    }
    let bytes = naming.target.bytes.get(..end)?;
    let first = if has_version { start + VERSION_LENGTH } else { start };
    let target = Target { bytes, start: first, header: None, body: plan, is_request: true };
    let mut others = Vec::new();
    if has_version {
        others.extend(other_versions(catalog, plan).map(|body| Target { body, ..target }));
    }
    let mut found = repairs(Naming { target, path: &payload.path, ..naming }, &others, fuel)?;
    if has_version {
        found.repairs.extend(missing_version(catalog, payload, Target { start, ..target }, fuel));
        found.repairs.sort_by_key(|repair| repair.cost);
    }
    found.repairs.retain_mut(|repair| {
        if let Some(versions) = repair.versions.take() {
            repair.edits.insert(0, (start..first, versions.body.to_be_bytes().to_vec()));
        }
        let repaired = repair.edited(bytes).split_off(start);
        let mut own = Vec::new();
        write_length(&mut own, Content::Bytes.form(is_compact), Some(repaired.len()));
        repair.edits.insert(0, (prefix.start as usize..start, own));
        let plan = if has_version { payload_plan(catalog, &plan.name, &repaired) } else { Some(plan) };
        plan.is_some_and(|plan| dissect_payload::<dyn Visitor>(plan, &repaired, &mut NullVisitor).is_exact())
    });
    Some(found)
}

/// The repair of a payload that starts with its first field. Kafka's schema files don't list the version before that.
fn missing_version<'p>(
    catalog: &'p Catalog,
    payload: &Payload<'p>,
    target: Target<'_, 'p>,
    fuel: &mut u64,
) -> Option<Repair> {
    const PRIOR: u32 = 7;
    let mut plans = [payload.plan].into_iter().chain(other_versions(catalog, payload.plan));
    let (version, cost) = plans.find_map(|body| {
        let outcome = walk(&Target { body, ..target }, &[], (u32::MAX, fuel), None);
        outcome.fits.then_some((body.version, outcome.cost.saturating_add(PRIOR)))
    })?;
    let expected = version.to_be_bytes().to_vec();
    let place = target.start..target.start;
    let mistake = Mistake {
        kind: Kind::MissingField,
        path: payload.path.clone(),
        span: span(&place),
        text: format!("the version at the start of {} is missing", payload.path),
        label: format!("expected {} here", spaced_hex(&expected)),
        expected: Some(expected.clone()),
    };
    Some(Repair { mistakes: vec![mistake], edits: vec![(place, expected)], versions: None, cost, prior: PRIOR })
}

/// `None` if the search couldn't be completed.
fn repairs<'b, 'p>(naming: Naming<'_, 'b, 'p>, others: &[Target<'b, 'p>], fuel: &mut u64) -> Option<Candidates> {
    // Naming what was found mustn't fail for lack of steps.
    let reserve = *fuel / 4;
    *fuel -= reserve;
    let found = search(naming.target, others, fuel);
    *fuel += reserve;
    let steps = Attempt::new(naming.target, ArrayVec::new(), 0).trace(fuel).steps;
    let as_read = cost_as_read(naming.target, fuel);
    let repairs = Naming { steps: &steps, ..naming }.repairs(&found?, fuel);
    Some(Candidates { repairs, unrepaired: cost_without_repair(naming.target, &steps), as_read })
}

/// The cost of the values up to an unknown mistake, and of the bytes after it. It is shortly before the last step.
fn cost_without_repair(target: Target<'_, '_>, steps: &[Step<'_>]) -> u32 {
    const LAST_STEPS: usize = 32;
    let cost = |step: &Step<'_>| {
        let rest = target.bytes.get(step.offset..).unwrap_or_default();
        step.cost.saturating_add(cost::bytes(rest))
    };
    steps.iter().rev().take(LAST_STEPS).map(cost).min().unwrap_or(0)
}

/// The cost if the only mistake is that bytes follow the last field. `None` if the values can't be right.
fn cost_as_read(target: Target<'_, '_>, fuel: &mut u64) -> Option<u32> {
    let outcome = walk(&target, &[], (u32::MAX, fuel), None);
    let surplus = cost::surplus(target.bytes.get(outcome.end..)?).saturating_add(UNUSUAL);
    outcome.is_read.then(|| outcome.cost.saturating_add(surplus))
}

/// The other versions of a schema, the nearest first.
fn other_versions<'p>(catalog: &'p Catalog, plan: &'p Plan) -> impl Iterator<Item = &'p Plan> {
    let known = catalog.versions(&plan.name);
    let mut versions: Vec<i16> = (known.first..=known.last).filter(|version| *version != plan.version).collect();
    versions.sort_by_key(|version| version.abs_diff(plan.version));
    versions.into_iter().filter_map(|version| catalog.plan(&plan.name, version))
}
