//! Explains how the bytes were read, in complete sentences.

use std::collections::BTreeSet;

use kafkascope_protocol::dissect::{LayoutMatch, Marks, PayloadVersion, payload_version};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::wire;
use kafkascope_traffic::other_protocols;
use kafkascope_traffic::other_protocols::OtherProtocol;

use super::ranking::Certainty;
use super::readings::{Basis, Form, Reading};
use super::{Finding, Hint, Ranked};

/// A possible reading of the bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// Message type and version, as in `MetadataResponse v12`.
    pub name: String,
    /// Command line option that selects it.
    pub option: String,
}

impl Candidate {
    pub(super) fn new(catalog: &Catalog, reading: &Reading<'_>) -> Self {
        let versioned = |plan: &Plan| format!("{} v{}", plan.name, plan.version);
        match reading.finding {
            Finding::Message { key, version, fit: LayoutMatch { layout, .. } } => {
                let api = catalog.api(key).map_or("unknown", |api| &api.name);
                let name = layout.body.map_or_else(|| format!("API {} {}", key.0, layout.side.as_str()), versioned);
                let option = match layout.side {
                    Side::Request => "--request".to_owned(),
                    Side::Response => format!("--response-of {api}:{version}"),
                };
                Self { name, option }
            }
            Finding::Payload(plan) => {
                Self { name: versioned(plan), option: format!("--as {}:{}", plan.name, plan.version) }
            }
            Finding::Records | Finding::Response(_) | Finding::Unknown => {
                Self { name: "record batches".to_owned(), option: "--as record-batch".to_owned() }
            }
        }
    }
}

/// Describes a guess: "probably" if the evidence is strong and nothing else is likely, otherwise "could be".
pub(super) fn guess(candidates: &[Candidate], hint: &Hint, is_ambiguous: bool, certainty: Certainty) -> String {
    match candidates {
        _ if is_ambiguous => format!("could be one of many responses, such as {}", names(candidates)),
        [best] => {
            let how = if certainty == Certainty::Unsure { "could be" } else { "probably" };
            let advice = "; if not, use --response-of API[:VERSION], --request or --as NAME";
            format!("{how} {}{}", best.name, if *hint == Hint::None { advice } else { "" })
        }
        [best, last] => format!("could be {} or {}", best.name, name(last)),
        [best, others @ .., last] => format!("could be {}, {} or {}", best.name, names(others), name(last)),
        [] => String::new(),
    }
}

/// Lists the bodies that bytes fit, if none of them is proved.
pub(super) fn unproved_body(candidates: &[Candidate]) -> String {
    format!("it could be a body without a header, such as {}", names(candidates))
}

fn name(candidate: &Candidate) -> String {
    format!("{} ({})", candidate.name, candidate.option)
}

fn names(candidates: &[Candidate]) -> String {
    candidates.iter().map(name).collect::<Vec<_>>().join(", ")
}

/// Explains everything about the reading that the user may not expect.
pub(super) fn remarks(catalog: &Catalog, bytes: &[u8], (reading, score): &Ranked<'_>) -> Vec<String> {
    let restored = match reading.basis {
        Basis::LostByte => Some("a byte of the header is missing: with one more zero there, the request fits exactly"),
        Basis::SwappedHeader => {
            Some("the API key and the version are swapped: with the key first, the request fits exactly")
        }
        _ => None,
    };
    if let Some(remark) = restored {
        return vec![remark.to_owned()];
    }
    let form = match reading.form {
        _ if reading.basis == Basis::Body => Some("fits exactly as a body without a header".to_owned()),
        _ if matches!(reading.finding, Finding::Records) => {
            Some("read as record batches, because the bytes start like one".to_owned())
        }
        Form::DoubledSize => {
            Some("the size occurs twice: the first one counts the second as part of the frame".to_owned())
        }
        Form::Misread(protocol @ OtherProtocol::MissingBytes { .. }) => Some(format!(
            "this looks like {protocol}; the sender may also have written a size of fewer than four bytes"
        )),
        Form::Misread(protocol) => Some(format!("this looks like {protocol}")),
        Form::Truncated(missing) => Some(truncated(reading, bytes, missing)),
        Form::Unsized if !score.is_exact && score.is_sound && reading.has_schema() => {
            Some("the end of the message is missing".to_owned())
        }
        Form::Complete | Form::WrongSize | Form::Unsized => None,
    };
    let is_exact = score.is_exact;
    let Finding::Message { key, version, fit } = reading.finding else {
        return form.into_iter().chain(stated_version(reading, bytes)).collect();
    };
    let layout = version_remark(catalog, key, version, &fit, is_exact);
    let is_header_certain = reading.form != Form::Unsized || score.is_exact;
    let header = if is_header_certain { header_remark(catalog, &fit, is_exact) } else { None };
    form.into_iter().chain(layout).chain(header).collect()
}

/// Says that a whole request has no size. Logs often leave it out, but so do new encoders.
pub(super) fn missing_size(bytes: &[u8], (reading, score): &Ranked<'_>) -> Option<String> {
    if !reading.is_request() || reading.form != Form::Unsized || !reading.has_header() || !score.is_exact {
        return None;
    }
    let size = bytes.len() - reading.start;
    Some(format!("the request has no size; on the wire, it must start with {size} as an int32"))
}

/// Names the other way to read four bytes that can be both a size and a correlation id.
pub(super) fn ambiguous_size(winner: &Reading<'_>) -> &'static str {
    if winner.form == Form::Unsized {
        "the first four bytes are read as the correlation id; they also match as a size, but then the rest doesn't fit"
    } else {
        "the first four bytes are read as the size; if they are the correlation id instead, the rest fits exactly"
    }
}

/// Names the versions that fit exactly, if the one that the user or a request has named doesn't.
pub(super) fn other_versions((winner, score): &Ranked<'_>, ranked: &[Ranked<'_>]) -> Option<String> {
    if score.is_exact {
        return None;
    }
    let fitting = ranked.iter().filter(|(other, _)| other.basis == Basis::OtherVersion && other.has_framing_of(winner));
    let versions: BTreeSet<i16> = fitting.filter_map(|(other, _)| other.version()).collect();
    let (first, last) = (*versions.first()?, *versions.last()?);
    let others = match versions.len() {
        1 => format!("version {first}"),
        2 => format!("version {first} or {last}"),
        count if count == usize::from(last.abs_diff(first)) + 1 => format!("version {first} to {last}"),
        _ => format!("version {}", versions.iter().map(i16::to_string).collect::<Vec<_>>().join(" or ")),
    };
    Some(format!("doesn't fit version {}, but would fit exactly as {others}", winner.version()?))
}

/// Explains a payload that is read in another version than it states.
fn stated_version(reading: &Reading<'_>, bytes: &[u8]) -> Option<String> {
    let Finding::Payload(plan) = reading.finding else { return None };
    let PayloadVersion::Version(stated) = payload_version(plan, bytes) else { return None };
    (stated != i64::from(plan.version))
        .then(|| format!("the data says version {stated}, but is decoded as version {}", plan.version))
}

fn how_it_fits(is_exact: bool) -> &'static str {
    if is_exact { "fits exactly" } else { "decodes best" }
}

fn truncated(reading: &Reading<'_>, bytes: &[u8], missing: u32) -> String {
    let available = bytes.len() - reading.start - 4;
    let size = available + missing as usize;
    let name = match reading.finding {
        Finding::Message { fit: LayoutMatch { layout, .. }, .. } => layout.body.map(|plan| (&plan.name, plan.version)),
        _ => None,
    };
    let name = name.map_or_else(|| "message".to_owned(), |(name, version)| format!("{name} v{version}"));
    format!("decoded as a truncated {name}: the size is {size}, but only {available} bytes follow")
}

/// Explains a response header of the wrong version.
fn header_remark(catalog: &Catalog, fit: &LayoutMatch<'_>, is_exact: bool) -> Option<String> {
    let version = |header: Option<&Plan>| header.map(|header| header.version);
    let expected = version(catalog.header_for(fit.layout.body?, fit.layout.side));
    let remark = match version(fit.layout.header) {
        found if found == expected => return None,
        None => "as a body without a header",
        Some(0) => "without the tagged-field byte in the header: the sender used response header version 0",
        Some(_) => "with a tagged-field byte in the header: the sender used response header version 1",
    };
    Some(format!("{} {remark}", how_it_fits(is_exact)))
}

/// Explains an unknown API or version.
fn version_remark(
    catalog: &Catalog,
    key: ApiKey,
    version: i16,
    fit: &LayoutMatch<'_>,
    is_exact: bool,
) -> Option<String> {
    let Some(api) = catalog.api(key) else {
        return Some(format!(
            "unknown API key {}, so the body is not decoded; use --schemas DIR to add schemas",
            key.0
        ));
    };
    let known = catalog.api_versions(key, fit.layout.side);
    match (fit.assumed_version, fit.layout.body) {
        (Some(assumed), _) if known.contains(version) => {
            let verb = if is_exact { "matches" } else { "starts like" };
            Some(format!("the header says version {version}, but the body {verb} version {assumed}"))
        }
        (Some(assumed), _) => Some(format!(
            "{} version {version} is newer than the known versions ({known}); decoded as version {assumed}, which \
             matches all bytes",
            api.name
        )),
        (None, None) if fit.layout.marks.has(Marks::SEALED) => Some(format!(
            "unknown {} version {version}; the body may hold a secret, so comparing it with the known versions \
             ({known}) needs --show-secrets",
            api.name
        )),
        (None, None) => Some(format!(
            "unknown {} version {version}; none of the known versions ({known}) matches all bytes",
            api.name
        )),
        (None, Some(_)) => None,
    }
}

/// Explains bytes that match nothing.
pub(super) fn unknown(bytes: &[u8]) -> Option<String> {
    let size = wire::read(bytes, wire::int32)?;
    // A small size and a correlation id read like the header of a Produce request.
    let is_size =
        matches!(other_protocols::identify_protocol(bytes), Some(OtherProtocol::MissingSize { api_key: 0, .. }));
    if let Some(problem) = other_protocols::explain_size(size, bytes).filter(|_| !is_size) {
        return Some(problem);
    }
    let (size, available) = (usize::try_from(size).ok()?, bytes.len() - 4);
    let why = match size {
        _ if size == available => return None,
        _ if size > available => "the frame is truncated",
        _ => "there is more data after it",
    };
    Some(format!(
        "the first four bytes may be a frame size of {size}, but {available} bytes follow: either {why}, or they are \
         not a size"
    ))
}
