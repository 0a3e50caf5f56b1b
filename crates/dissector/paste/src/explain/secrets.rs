//! Applies the policy for secrets to the chosen reading of pasted bytes.
//!
//! If there is evidence of a secret that this reading would show as other fields, the bytes are withheld. They are then
//! described only by what they or the user state, because a comparison of layouts would depend on the secret.

use kafkascope_protocol::dissect::{
    Circumstances, MessageLayout, RequestHead, ResponseLayouts, SecretEvidence, find_broker_token, fits_exactly,
    fits_response_of_log, is_bare_token, is_masked_response, is_response_with_secret, is_token,
    resembles_response_with_secret,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::wire::frame::{SIZE_LENGTH, frame_size};
use kafkascope_protocol::wire::kerberos;
use kafkascope_traffic::other_protocols::{OtherProtocol, identify_protocol};

use super::ranking::{Kind, Ranked};
use super::readings::{Basis, Form, Framing, Reading, requests, responses, responses_of};
use super::score::score;
use super::{Explained, Finding, Hint, conclude, rank};

/// The bytes of one message, and what is known about them.
pub(super) struct Policy<'a, 'p> {
    pub(super) layouts: &'a ResponseLayouts<'p>,
    pub(super) bytes: &'a [u8],
    pub(super) hint: &'a Hint,
    pub(super) framings: &'a [Framing],
    /// The best reading, if there is one.
    pub(super) winner: Option<&'a Ranked<'p>>,
    pub(super) show_secrets: bool,
}

impl<'p> Policy<'_, 'p> {
    /// Returns the chosen reading, unless it would show a secret.
    pub(super) fn apply(&self, chosen: Explained<'p>) -> Explained<'p> {
        let Self { layouts, bytes, hint, framings, winner, show_secrets } = *self;
        let kind = winner.map(Kind::of);
        let catalog = layouts.catalog();
        // A checksum proves where the fields are, so what else the bytes resemble is no evidence.
        if kind == Some(Kind::FlawlessWithChecksum)
            && matches!(chosen.finding, Finding::Message { .. } | Finding::Records)
        {
            return chosen;
        }
        if let Some(explained) = explain_secret(catalog, bytes, hint, framings, kind)
            && (!show_secrets || matches!(explained.finding, Finding::Payload(_)))
        {
            return explained;
        }
        // Within a kind, the form of a token or a password says more than counts do.
        if let Some(explained) = explain_response_with_secret(layouts, bytes, hint, framings) {
            return explained;
        }
        if show_secrets {
            return chosen;
        }
        withhold_misread_response(layouts, bytes, hint, framings, &chosen).unwrap_or(chosen)
    }
}

/// Explains a SASL token, or a request that has to be sealed. `None` for all other bytes. `kind` is the
/// evidence for their best reading.
fn explain_secret<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    hint: &Hint,
    framings: &[Framing],
    kind: Option<Kind>,
) -> Option<Explained<'p>> {
    if matches!(hint, Hint::ResponseOf(..)) {
        return None;
    }
    if let Some(explained) = explain_kerberos_token(catalog, bytes) {
        return Some(explained);
    }
    let Some(mut reading) = stated_request(catalog, bytes, framings) else {
        return explain_kerberos_response(catalog, bytes, hint, framings)
            .or_else(|| explain_token(catalog, bytes, kind));
    };
    let (frame, truncated) = (bytes.get(reading.start..)?, reading.missing().unwrap_or(0));
    let Finding::Message { fit, .. } = &mut reading.finding else { return None };
    let captured = MessageLayout { truncated, ..fit.layout };
    SecretEvidence::in_request(catalog, &captured, frame, Circumstances::default())?.seal(&mut fit.layout);
    let stated = Some(fit.layout).filter(|layout| layout.body.is_some());
    Some(Explained { stated, ..conclude(catalog, bytes, hint, &rank(catalog, bytes, [reading])) })
}

/// Explains bytes that are exactly a response with a secret. Other layouts may fit as well, but would show it.
fn explain_response_with_secret<'p>(
    layouts: &ResponseLayouts<'p>,
    bytes: &[u8],
    hint: &Hint,
    framings: &[Framing],
) -> Option<Explained<'p>> {
    let catalog = layouts.catalog();
    if *hint != Hint::None || stated_request(catalog, bytes, framings).is_some_and(|reading| !is_produce(&reading)) {
        return None;
    }
    let has_secret = |reading: &Reading<'p>| {
        let (Finding::Message { fit, .. }, Some(frame)) = (reading.finding, bytes.get(reading.start..)) else {
            return false;
        };
        is_response_with_secret(catalog, &fit.layout, frame)
    };
    let readings = possible_framings(bytes, framings).flat_map(|framing| responses(layouts, bytes, *framing));
    let ranked = rank(catalog, bytes, readings.filter(has_secret));
    (!ranked.is_empty()).then(|| conclude(catalog, bytes, hint, &ranked))
}

/// Replaces an explanation that would show the secret of a response as other fields. `None` if it may stay.
fn withhold_misread_response<'p>(
    layouts: &ResponseLayouts<'p>,
    bytes: &[u8],
    hint: &Hint,
    framings: &[Framing],
    explained: &Explained<'p>,
) -> Option<Explained<'p>> {
    let catalog = layouts.catalog();
    let sealed = match *hint {
        Hint::ResponseOf(key, version) => seal_other_response(catalog, bytes, (key, version), framings, explained)?,
        Hint::Request => seal_supposed_request(layouts, bytes, framings)?,
        Hint::None if may_show_secret(catalog, bytes, framings, explained) => {
            return Some(damaged_response(catalog, bytes));
        }
        _ => return None,
    };
    let Finding::Message { fit, .. } = sealed.finding else { return None };
    let stated = Some(fit.layout).filter(|layout| layout.body.is_some());
    Some(Explained { stated, ..conclude(catalog, bytes, hint, &rank(catalog, bytes, [sealed])) })
}

/// The reading as a request, if the bytes are rather a response with a secret.
fn seal_supposed_request<'p>(layouts: &ResponseLayouts<'p>, bytes: &[u8], framings: &[Framing]) -> Option<Reading<'p>> {
    if !is_response_of_log(layouts.catalog(), bytes) {
        explain_response_with_secret(layouts, bytes, &Hint::None, framings)?;
    }
    let mut reading = requests(layouts.catalog(), bytes, *framings.first()?).into_iter().next()?;
    let Finding::Message { fit, .. } = &mut reading.finding else { return None };
    // The secret may be in the place of the client id.
    SecretEvidence::FalseHeader.seal(&mut fit.layout);
    Some(reading)
}

/// Whether the bytes are exactly a response for the metadata log, with or without its size.
fn is_response_of_log(catalog: &Catalog, bytes: &[u8]) -> bool {
    [0, SIZE_LENGTH]
        .into_iter()
        .filter_map(|start| bytes.get(start..))
        .any(|message| fits_response_of_log(catalog, message))
}

/// The reading that the hint or a request states, if there is evidence that the bytes answer another request.
fn seal_other_response<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    (key, version): (ApiKey, Option<i16>),
    framings: &[Framing],
    explained: &Explained<'p>,
) -> Option<Reading<'p>> {
    // Without a version, one that fits has to be contradicted. Otherwise the newest is taken, whatever the secret is.
    let best = match explained.finding {
        Finding::Message { version, fit, .. } if fits_exactly(&fit.layout, bytes.get(explained.start..)?) => {
            Some(version)
        }
        _ => None,
    };
    // If it fits as stated, other starts don't matter.
    let fitting_start = match explained.finding {
        Finding::Message { fit, .. } if best.is_some() && (version.is_none() || version == best) => {
            fit.layout.header.map(|_| (explained.start, fit.layout.has_size))
        }
        _ => None,
    };
    let is_relevant = |framing: &&Framing| fitting_start.is_none_or(|(start, has_size)| framing.is_at(start, has_size));
    possible_framings(bytes, framings).filter(is_relevant).find_map(|framing| {
        let mut reading = responses_of(catalog, bytes, *framing, key, version.or(best)).into_iter().next()?;
        let frame = bytes.get(reading.start..)?;
        let Finding::Message { fit, .. } = &mut reading.finding else { return None };
        SecretEvidence::in_response(catalog, &fit.layout, frame)?.seal(&mut fit.layout);
        Some(reading)
    })
}

/// Whether the bytes resemble a response with a secret, and the guess is neither such a response nor better than that.
fn may_show_secret(catalog: &Catalog, bytes: &[u8], framings: &[Framing], guess: &Explained<'_>) -> bool {
    // A large correlation id passes for the API and the version of a request.
    let is_request = matches!(guess.finding, Finding::Message { fit, .. } if fit.layout.side == Side::Request);
    if is_request && is_response_of_log(catalog, bytes) {
        return true;
    }
    if !resembles_response_with_secret(bytes) || matches!(identify_protocol(bytes), Some(OtherProtocol::RecordBatch(_)))
    {
        return false;
    }
    if stated_request(catalog, bytes, framings).is_some_and(|reading| !is_produce(&reading) || !guess.guessed) {
        return false;
    }
    let reading =
        Reading { start: guess.start, form: Form::Unsized, finding: guess.finding, prior: 0, basis: Basis::Guess };
    let has_token = find_broker_token(bytes).is_some();
    match guess.finding {
        Finding::Message { fit, .. } => {
            let is_exact = bytes.get(guess.start..).is_some_and(|frame| fits_exactly(&fit.layout, frame));
            // In a malformed message of an API with secrets, all text is withheld.
            let has_secrets = fit.layout.body.is_some_and(Plan::has_secrets);
            if is_exact { has_token || score(catalog, &reading, bytes).has_binary_text } else { !has_secrets }
        }
        Finding::Payload(plan) => !plan.has_secrets() && (has_token || !score(catalog, &reading, bytes).is_exact),
        Finding::Response(_) => true,
        // These show no bytes, or are no response.
        Finding::Unknown | Finding::Records => false,
    }
}

fn damaged_response<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Explained<'p> {
    const REMARK: &str =
        "this may be a damaged response with a secret; to decode it, use --response-of API[:VERSION] or --show-secrets";
    // Without a size that matches, it is unknown where the header is.
    let has_size = starts_with_size(bytes);
    let header = if has_size { catalog.header(Side::Response, 0) } else { None };
    let mut layout = MessageLayout { header, has_size, ..MessageLayout::unknown(Side::Response) };
    layout.context.may_hold_secrets = true;
    let reason = "the bytes resemble a response with a secret".to_owned();
    Explained { guessed: true, reason, ..Explained::whole(bytes, Finding::Response(layout), vec![REMARK.to_owned()]) }
}

/// Explains a response whose body a slice has masked. Its asterisks would fit some API as numbers.
pub(super) fn explain_masked_response<'p>(catalog: &'p Catalog, bytes: &[u8], hint: &Hint) -> Option<Explained<'p>> {
    const REMARK: &str = "the body of this response is masked, as in a slice, so its API and fields are unknown";
    if *hint == Hint::Request || !starts_with_size(bytes) || !is_masked_response(bytes) {
        return None;
    }
    let layout = MessageLayout { header: catalog.header(Side::Response, 0), ..MessageLayout::unknown(Side::Response) };
    let reason = "only asterisks follow a size and a correlation id".to_owned();
    Some(Explained {
        guessed: true,
        reason,
        ..Explained::whole(bytes, Finding::Response(layout), vec![REMARK.to_owned()])
    })
}

/// The request that the bytes say they are, if they have a plausible header.
fn stated_request<'p>(catalog: &'p Catalog, bytes: &[u8], framings: &[Framing]) -> Option<Reading<'p>> {
    let mut stated = framings.iter().filter_map(|framing| requests(catalog, bytes, *framing).into_iter().next());
    stated.find(|reading| has_plausible_header(reading, bytes))
}

/// A response with a small correlation id starts like a Produce request, and its first name may pass for a client id.
fn is_produce(reading: &Reading<'_>) -> bool {
    matches!(reading.finding, Finding::Message { key: ApiKey::PRODUCE, .. })
}

/// A size that matches is no correlation id.
fn possible_framings<'f>(bytes: &[u8], framings: &'f [Framing]) -> impl Iterator<Item = &'f Framing> + use<'f> {
    let has_size = starts_with_size(bytes) && framings.iter().any(|framing| framing.form == Form::Complete);
    framings.iter().filter(move |framing| !has_size || framing.form != Form::Unsized)
}

fn starts_with_size(bytes: &[u8]) -> bool {
    frame_size(bytes).is_some_and(|size| size as usize + 4 == bytes.len())
}

/// Whether a reading has a client id, or else the right size and a known API. Responses start like API key 0.
fn has_plausible_header(reading: &Reading<'_>, bytes: &[u8]) -> bool {
    let Finding::Message { key, fit, .. } = reading.finding else { return false };
    let message = bytes.get(reading.start + if fit.layout.has_size { 4 } else { 0 }..).unwrap_or_default();
    let head = RequestHead::read(message).filter(RequestHead::has_text_client_id);
    let has_client_id = head.is_some_and(|head| head.client_id.is_some_and(|id| !id.is_empty()));
    let is_known = key.0 > 0 && fit.layout.body.is_some() && matches!(reading.form, Form::Complete | Form::Unsized);
    (has_client_id || is_known) && !is_bare_token(bytes)
}

/// Explains bytes that are exactly a token of Kerberos, with or without a size.
fn explain_kerberos_token<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Option<Explained<'p>> {
    let start = if starts_with_size(bytes) { SIZE_LENGTH } else { 0 };
    let plan = catalog.token_plan(kerberos::MECHANISM, bytes.get(start..)?)?;
    let remark = "this is a Kerberos token of the SASL mechanism GSSAPI".to_owned();
    let reason = "the bytes have the structure of a Kerberos token".to_owned();
    Some(Explained { start, reason, ..Explained::whole(bytes, Finding::Payload(plan), vec![remark]) })
}

/// Explains bytes that are exactly a `SaslAuthenticate` response with a Kerberos token. Clients send such tokens too,
/// so it would otherwise pass for a request with a damaged header.
fn explain_kerberos_response<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    hint: &Hint,
    framings: &[Framing],
) -> Option<Explained<'p>> {
    /// A size, a header, an error code, an empty error message and a length take at most this many bytes.
    const MAX_OFFSET: usize = 16;
    let has_token = (0..=MAX_OFFSET).any(|start| bytes.get(start..).is_some_and(kerberos::starts_like_token));
    if *hint != Hint::None || !has_token {
        return None;
    }
    let is_exact = |reading: &Reading<'p>| match (reading.finding, bytes.get(reading.start..)) {
        (Finding::Message { fit, .. }, Some(frame)) => fits_exactly(&fit.layout, frame),
        _ => false,
    };
    let readings =
        framings.iter().flat_map(|framing| responses_of(catalog, bytes, *framing, ApiKey::SASL_AUTHENTICATE, None));
    let ranked = rank(catalog, bytes, readings.filter(is_exact));
    (!ranked.is_empty()).then(|| conclude(catalog, bytes, hint, &ranked))
}

fn explain_token<'p>(catalog: &'p Catalog, bytes: &[u8], kind: Option<Kind>) -> Option<Explained<'p>> {
    /// A token may follow the remains of a header.
    const MAX_HEADER: usize = 64;
    let is_kerberos = [0, SIZE_LENGTH].iter().any(|start| bytes.get(*start..).is_some_and(kerberos::starts_like_token));
    // An error code and a text with its length resemble the user and the password of PLAIN. But a token doesn't start
    // with four zeros, neither with its size nor without it.
    let is_text_of_message = kind == Some(Kind::FlawlessWithName) && bytes.starts_with(&[0; 4]) && !is_token(bytes);
    let remark = if is_kerberos {
        "this starts like a Kerberos token, but isn't exactly one of a known kind; to see the bytes, use --show-secrets"
    } else if is_bare_token(bytes) && !is_text_of_message || matches!(find_broker_token(bytes), Some(0..=4)) {
        "this looks like a SASL token; to decode it, use --as sasl-plain, sasl-scram or sasl-oauthbearer"
    } else if matches!(identify_protocol(bytes), Some(OtherProtocol::RecordBatch(_))) {
        return None;
    } else if (0..MAX_HEADER).any(|start| bytes.get(start..).is_some_and(is_token)) {
        "this looks like a SASL token after a damaged request header; to see the bytes, use --show-secrets"
    } else {
        return None;
    };
    let plan = catalog.plan("SaslToken", 0)?;
    let whole = Explained::whole(bytes, Finding::Payload(plan), vec![remark.to_owned()]);
    let reason = "the bytes have the form of a SASL token".to_owned();
    Some(Explained { start: if starts_with_size(bytes) { 4 } else { 0 }, guessed: true, reason, ..whole })
}
