//! The negotiation of versions with ApiVersions (KIP-35, KIP-511, KIP-1242).
//!
//! A client may only use the versions that the broker has offered on that connection, and has to repeat a refused
//! ApiVersions request in a lower version. A broker has to offer valid ranges, and to serve what it offers.
//! [`Negotiation`] checks the messages of one connection. [`Closes`] finds brokers that close connections instead of
//! answering, which takes several connections to tell.

use std::ops::Range;

use kafkascope_base::bounded::Recent;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Span;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::UNSUPPORTED_VERSION;

use super::charge::{API_KEY, API_VERSION, Charge};
use super::figures::version_negotiation::{
    AfterRefusal, Closed, HalfTarget, InvalidRange, InvalidSoftware, ListedTwice, NoApis, TooNew, Unadvertised,
    Unserved, Versions,
};
use super::order::Fatal;
use super::{Harm, Rule, Violations};
use crate::model::{Citation, Nodes, Peers, Progress};
use crate::observation::{Fact, Field, Observation, Offer, Step};

const fn rule(variant: &'static str, harm: Harm) -> Rule {
    Rule { finding: "version-negotiation", variant, harm }
}

const UNADVERTISED: Rule = rule("", Harm::IfRefused);
const NOT_REPEATED: Rule = rule("retry", Harm::Known);
const NOT_LOWERED: Rule = rule("same", Harm::Known);
const SOFTWARE: Rule = rule("software", Harm::Known);
const TARGET: Rule = rule("target", Harm::Known);
const RANGE: Rule = rule("range", Harm::IfRefused);
/// Clients still find the versions that both sides have.
const NEGATIVE: Rule = rule("range", Harm::None);
const DUPLICATE: Rule = rule("duplicate", Harm::None);
const EMPTY: Rule = rule("empty", Harm::IfRefused);
const IGNORED: Rule = rule("ignored", Harm::None);
const REFUSED: Rule = rule("refused", Harm::Known);
const CLOSED: Rule = rule("closed", Harm::Known);
const SILENT: Rule = rule("silent", Harm::Known);

/// In other APIs, and for static members and transactions, `UNSUPPORTED_VERSION` also means that a feature is off.
const WITHOUT_FEATURES: &[ApiKey] = &[
    ApiKey::PRODUCE,
    ApiKey::METADATA,
    ApiKey::OFFSET_FETCH,
    ApiKey::FIND_COORDINATOR,
    ApiKey::JOIN_GROUP,
    ApiKey::HEARTBEAT,
    ApiKey::LEAVE_GROUP,
    ApiKey::SYNC_GROUP,
    ApiKey::SASL_HANDSHAKE,
    ApiKey::SASL_AUTHENTICATE,
];
/// A longer list isn't kept for its connection.
const MAX_OFFERS: usize = 256;
/// One close can be that of a restart or a limit.
const MIN_CLOSES: u8 = 3;
/// How often a client must have got through with a lower version of ApiVersions after a close. Once can be chance.
const MIN_FALLBACKS: u8 = 2;
const MAX_REMEMBERED_CLOSES: usize = 4096;
/// All API keys and versions are far below the end of this range.
const PLAUSIBLE_NUMBERS: Range<i16> = 0..256;

/// What was negotiated on one connection. Other connections prove nothing: there may be another broker behind the
/// address by now.
#[derive(Debug, Default)]
pub(super) struct Negotiation {
    /// The offered versions, sorted by API. The list is empty if they aren't known.
    offers: Vec<Offer>,
    /// The charge against the response with the offers, in case the broker closes connections at one of them.
    charge_if_closed: Option<Box<Charge>>,
    /// The version of ApiVersions that got `UNSUPPORTED_VERSION`, until the client asks again or is served anyway.
    refused_version: Option<i16>,
    /// The last ApiVersions response, with or without an error.
    last_response: Option<Citation>,
}

/// Whether the start of a frame can be meant as a request header.
pub(super) fn has_header(request: &Observation<'_>) -> bool {
    let Some(ApiKey(key)) = request.key else { return false };
    PLAUSIBLE_NUMBERS.contains(&key) && PLAUSIBLE_NUMBERS.contains(&request.version)
}

/// The duties of the client.
impl Negotiation {
    /// Checks a request. Returns a further charge that only holds if the broker refuses the request.
    #[inline]
    pub(super) fn request(&mut self, request: &Observation<'_>, violations: &mut Violations) -> Option<Box<Charge>> {
        if !has_header(request) {
            return None;
        }
        let api = request.key?;
        if api == ApiKey::API_VERSIONS {
            self.check_version_is_lowered(request, violations);
            check_software(request, violations);
            check_target(request, violations);
            self.refused_version = None;
            return None;
        }
        self.check_version_is_offered(api, request, violations);

        // The client goes on without having learned the broker's versions.
        let refused = self.refused_version?;
        let charge = Charge::new(NOT_REPEATED, request).at(API_VERSION).describe(AfterRefusal { refused });
        Some(Box::new(charge.contradicts(self.last_response.clone())))
    }

    fn check_version_is_lowered(&self, request: &Observation<'_>, violations: &mut Violations) {
        // There is no version below 0 to fall back to.
        let Some(refused @ 1..) = self.refused_version else { return };
        if request.version >= refused {
            let violation = violations.add_at(NOT_LOWERED, request, API_VERSION);
            violation.describe(AfterRefusal { refused }).contradicts(self.last_response.clone());
        }
    }

    #[inline]
    fn check_version_is_offered(&self, api: ApiKey, request: &Observation<'_>, violations: &mut Violations) {
        let offer = self.offer(api);
        let wrong_field = match offer {
            // An inverted range is the broker's fault.
            Some(offer) if offer.includes(request.version) || offer.is_inverted() => return,
            Some(_) => API_VERSION,
            None if self.offers.is_empty() => return,
            None => API_KEY,
        };
        let violation = violations.add_at(UNADVERTISED, request, wrong_field);
        violation.describe(Unadvertised { versions: offer.map(Offer::versions) });
        violation.contradicts(self.last_response.clone());
    }

    #[inline]
    fn offer(&self, api: ApiKey) -> Option<&Offer> {
        // Brokers list most APIs, so the first ones are at the positions of their keys.
        if let Ok(position) = usize::try_from(api.0)
            && let Some(offer) = self.offers.get(position)
            && offer.api == api
        {
            return Some(offer);
        }
        let position = self.offers.binary_search_by_key(&api, |offer| offer.api).ok()?;
        self.offers.get(position)
    }
}

fn check_software(request: &Observation<'_>, violations: &mut Violations) {
    let Some(step) = request.step() else { return };
    for (text, field) in step.software.iter().zip(["clientSoftwareName", "clientSoftwareVersion"]) {
        if let Some(text) = text
            && !is_valid_software(&text.bytes)
        {
            let violation = violations.add_at(SOFTWARE, request, (field, text.span));
            violation.describe(InvalidSoftware { field, found: text.shown() });
            return;
        }
    }
}

/// A client names both the cluster and the node that it wants to reach, or neither (KIP-1242).
fn check_target(request: &Observation<'_>, violations: &mut Violations) {
    let Some(step) = request.step() else { return };
    let (sent, missing, span) = match (step.cluster_id, step.node_id) {
        (Some(span), None) => ("clusterId", "nodeId", span),
        (None, Some(span)) => ("nodeId", "clusterId", span),
        _ => return,
    };
    violations.add_at(TARGET, request, (sent, span)).describe(HalfTarget { sent, missing });
}

/// Brokers accept letters and digits, with `-` and `.` between them.
fn is_valid_software(text: &[u8]) -> bool {
    text.first().is_some_and(u8::is_ascii_alphanumeric)
        && text.last().is_some_and(u8::is_ascii_alphanumeric)
        && text.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(byte))
}

/// The duties of the broker.
impl Negotiation {
    /// Replaces the offers with those of an ApiVersions response, and checks them.
    #[inline]
    pub(super) fn response(&mut self, response: &Observation<'_>, violations: &mut Violations) {
        if response.key != Some(ApiKey::API_VERSIONS) {
            return;
        }
        self.offers = Vec::new();
        self.charge_if_closed = None;
        self.last_response = Some(Citation::of(response));
        if let Some(step) = response.step()
            && !response.has(Field::Error)
        {
            self.learn_offers(response, step, violations);
        }
    }

    fn learn_offers(&mut self, response: &Observation<'_>, step: &Step, violations: &mut Violations) {
        let mut offers = step.offers.clone();
        offers.sort_by_key(|offer| (offer.api, offer.element));
        if offers.is_empty() {
            violations.add(EMPTY, response, None).describe(NoApis {});
        }
        if let Some((rule, offer)) = worst_invalid_range(&offers) {
            let violation = violations.add_at(rule, response, offer.field());
            violation.describe(InvalidRange { offered: offer.api, versions: offer.versions() });
        }
        let duplicate = offers.chunk_by(|one, other| one.api == other.api).find_map(|same_api| same_api.get(1));
        if let Some(offer) = duplicate {
            // It isn't known which entry the client believes, so its requests aren't held against this list.
            violations.add_at(DUPLICATE, response, offer.field()).describe(ListedTwice { offered: offer.api });
        } else if offers.len() <= MAX_OFFERS {
            self.offers = offers;
            self.charge_if_closed = Some(Box::new(Charge::new(CLOSED, response)));
        }
    }

    /// Checks that the broker serves the versions that it offers.
    #[inline]
    pub(super) fn exchange(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        closes: &mut Closes,
        violations: &mut Violations,
    ) {
        let Some(api) = request.key else { return };
        let refusal = response.error_among(&[UNSUPPORTED_VERSION]);
        if api == ApiKey::API_VERSIONS {
            closes.check_fallback(request, response, violations);
            self.follow_api_versions(request, response, refusal, violations);
        } else if let Some(refusal) = refusal {
            self.check_refusal(api, request, response, refusal, violations);
        } else if self.refused_version.is_some() && Progress::of(Some(api)) > Progress::Greeted {
            // The client has guessed versions that work.
            self.refused_version = None;
        }
    }

    /// Holds the outcome of an ApiVersions request against what its response offers for ApiVersions itself.
    fn follow_api_versions<'p>(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'p>,
        refusal: Option<&Fact<'p>>,
        violations: &mut Violations,
    ) {
        let asked = request.version;
        self.refused_version = refusal.is_some().then_some(asked);
        let Some(offer) = offer_for_api_versions(response) else { return };
        let refuses_offered_version = refusal.is_some() && offer.includes(asked);
        let serves_unknown_version = !response.has(Field::Error) && asked > offer.max && !offer.is_inverted();
        if refuses_offered_version {
            violations.add(REFUSED, response, refusal).describe(Unserved { asked, versions: offer.versions() });
            // The client isn't at fault if it believes that offer, and asks in the same version again.
            self.refused_version = None;
        } else if serves_unknown_version {
            let violation = violations.add_at(IGNORED, response, offer.field());
            violation.describe(TooNew { versions: offer.versions() }).contradicts(Citation::of(request));
        }
    }

    /// Checks an `UNSUPPORTED_VERSION` for any other API.
    fn check_refusal<'p>(
        &self,
        api: ApiKey,
        request: &Observation<'_>,
        response: &Observation<'p>,
        refusal: &Fact<'p>,
        violations: &mut Violations,
    ) {
        let Some(offer) = self.offer(api) else { return };
        let may_need_feature =
            !WITHOUT_FEATURES.contains(&api) || request.has(Field::Instance) || request.has(Field::Transaction);
        let may_have_reason = may_need_feature || request.is_removed || !is_intact(request) || !is_intact(response);
        if offer.includes(request.version) && !may_have_reason {
            let violation = violations.add(REFUSED, response, Some(refusal));
            violation.describe(Unserved { asked: request.version, versions: offer.versions() });
            violation.contradicts(self.last_response.clone());
        }
    }
}

/// The first offer with an inverted range or, failing that, with a negative version, and the rule that it breaks.
fn worst_invalid_range(offers: &[Offer]) -> Option<(Rule, &Offer)> {
    if let Some(inverted) = offers.iter().find(|offer| offer.is_inverted() && offer.max >= 0) {
        return Some((RANGE, inverted));
    }
    let negative = offers.iter().find(|offer| offer.min < 0 || offer.max < 0)?;
    Some((NEGATIVE, negative))
}

/// Even a response with `UNSUPPORTED_VERSION` has this offer, so that the client knows how to ask again (KIP-511).
fn offer_for_api_versions<'r>(response: &'r Observation<'_>) -> Option<&'r Offer> {
    response.step()?.offers.iter().find(|offer| offer.api == ApiKey::API_VERSIONS)
}

fn is_intact(message: &Observation<'_>) -> bool {
    message.is_decoded && !message.is_incomplete && message.fault.is_none()
}

impl Offer {
    fn includes(&self, version: i16) -> bool {
        (self.min..=self.max).contains(&version)
    }

    fn is_inverted(&self) -> bool {
        self.min > self.max
    }

    /// The path and the position of the field to cite.
    fn field(&self) -> (String, Span) {
        (format!("apiKeys[{}].maxVersion", self.element), self.span)
    }

    fn versions(&self) -> Versions {
        Versions { min: self.min, max: self.max }
    }
}

/// The requests at which brokers have closed connections.
#[derive(Debug, Default)]
pub(super) struct Closes {
    at_offered_version: Recent<RequestKind, RepeatedCloses, MAX_REMEMBERED_CLOSES>,
    at_api_versions: Recent<Peers, Fallbacks, MAX_REMEMBERED_CLOSES>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct RequestKind {
    peers: Peers,
    api: ApiKey,
    version: i16,
}

#[derive(Debug, Clone, Copy, Default)]
struct RepeatedCloses {
    count: u8,
    last_request: Time,
}

/// A client that is disconnected at ApiVersions, and then gets through with a lower version.
#[derive(Debug)]
struct Fallbacks {
    /// The version at which it was last disconnected, until it gets an answer.
    closed_at: Option<i16>,
    /// Number of fallbacks in a row.
    count: u8,
}

impl Closes {
    /// Adds a connection that a broker has closed. It only has a `negotiation` if no login can have been missing.
    pub(super) fn add(
        &mut self,
        fatal: &Fatal,
        opened: Time,
        negotiation: Option<&Negotiation>,
        nodes: &Nodes,
        violations: &mut Violations,
    ) {
        let Fatal { request, peers, api, version, is_harmless } = *fatal;
        if !is_harmless {
            return;
        }
        if api == ApiKey::API_VERSIONS {
            let count = self.at_api_versions.get(&peers).map_or(0, |fallbacks| fallbacks.count);
            self.at_api_versions.insert(peers, Fallbacks { closed_at: Some(version), count });
            return;
        }
        let Some(negotiation) = negotiation else { return };
        let Some(offer) = negotiation.offer(api) else { return };
        let Some(server) = nodes.server(peers.broker) else { return };
        let is_served_otherwise = server.max_answered_version(api) >= Some(version);
        if !offer.includes(version) || is_served_otherwise {
            return;
        }
        let closes = self.count_close(RequestKind { peers, api, version }, opened, request.time);
        if closes >= MIN_CLOSES
            && let Some(charge) = negotiation.charge_if_closed.as_deref()
        {
            let figures =
                Closed { offered: api, asked: version, versions: offer.versions(), closes: MIN_CLOSES.into() };
            charge.clone().at(offer.field()).describe(figures).contradicts(Citation::at(request, api)).file(violations);
        }
    }

    /// Returns the number of closes so far. Connections that were open together count once, as one restart ends them all.
    fn count_close(&mut self, kind: RequestKind, opened: Time, requested: Time) -> u8 {
        let mut closes = self.at_offered_version.get(&kind).copied().unwrap_or_default();
        if opened > closes.last_request {
            closes.count = closes.count.saturating_add(1);
        }
        closes.last_request = requested;
        self.at_offered_version.insert(kind, closes);
        closes.count
    }

    /// Takes an answered ApiVersions request. It may show that the broker closed the previous connection over a version
    /// that it doesn't know, where it should have answered with `UNSUPPORTED_VERSION`.
    fn check_fallback(&mut self, request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
        let Some(fallbacks) = self.at_api_versions.get_mut(&Peers::of(request)) else { return };
        let Some(closed_at) = fallbacks.closed_at.take() else { return };
        let lower_version_works = request.version < closed_at && !response.has(Field::Error);
        match offer_for_api_versions(response) {
            Some(offer) if lower_version_works && offer.max < closed_at => {
                fallbacks.count = fallbacks.count.saturating_add(1);
                if fallbacks.count >= MIN_FALLBACKS {
                    let violation = violations.add_at(SILENT, response, offer.field());
                    violation.describe(Unserved { asked: closed_at, versions: offer.versions() });
                }
            }
            _ => fallbacks.count = 0,
        }
    }

    pub(super) fn has_forgotten(&self) -> bool {
        self.at_offered_version.has_forgotten || self.at_api_versions.has_forgotten
    }
}
