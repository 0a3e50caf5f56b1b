//! Layout selection: header versions, API versions newer than the schemas, responses without a request.

use std::sync::OnceLock;

use kafkascope_base::work;

use super::decode::dissect;
use super::{DecodeOutcome, Member, MessageLayout, Part, SecretAccess, Span, Value, Visitor};
use crate::protocol::{ApiKey, Catalog, Plan, Side};
use crate::wire::frame::response_body_offset;

/// `UNSUPPORTED_VERSION`: brokers respond with this error, encoded as version 0, to ApiVersions requests of an
/// unsupported version (KIP-511).
pub const UNSUPPORTED_VERSION: i16 = 35;

/// The layout of a message whose API and version are known.
#[derive(Debug, Clone, Copy)]
pub struct LayoutMatch<'p> {
    /// Header and body layout.
    pub layout: MessageLayout<'p>,
    /// Version of the layout if the message's own version is newer than any known one.
    pub assumed_version: Option<i16>,
}

/// Chooses the layout of a request.
#[inline]
pub fn fit_request<'p>(
    catalog: &'p Catalog,
    key: ApiKey,
    version: i16,
    frame: &[u8],
    sized: bool,
    missing: u32,
) -> LayoutMatch<'p> {
    fit(catalog, unknown_layout(Side::Request, sized, missing), key, version, frame, &mut DecodeBudget::unlimited())
}

/// Chooses the layout of a response to a request of this API and version.
#[inline]
pub fn fit_response<'p>(
    catalog: &'p Catalog,
    key: ApiKey,
    version: i16,
    frame: &[u8],
    sized: bool,
    missing: u32,
) -> LayoutMatch<'p> {
    fit(catalog, unknown_layout(Side::Response, sized, missing), key, version, frame, &mut DecodeBudget::unlimited())
}

fn unknown_layout<'p>(side: Side, has_size: bool, truncated: u32) -> MessageLayout<'p> {
    MessageLayout { has_size, truncated, ..MessageLayout::unknown(side) }
}

#[expect(clippy::inline_always, reason = "layouts are large, and would be copied several times")]
#[inline(always)]
fn fit<'p>(
    catalog: &'p Catalog,
    frame: MessageLayout<'p>,
    key: ApiKey,
    version: i16,
    bytes: &[u8],
    budget: &mut DecodeBudget,
) -> LayoutMatch<'p> {
    let side = frame.side;
    let is_fallback =
        side == Side::Response && key == ApiKey::API_VERSIONS && has_unsupported_version(bytes, frame.has_size);
    let version = if is_fallback { 0 } else { version };
    let with = |plan| MessageLayout { header: catalog.header_for(plan, side), body: Some(plan), ..frame };
    if let Some(plan) = catalog.api_plan(key, side, version) {
        return LayoutMatch { layout: with(plan), assumed_version: None };
    }
    let known = catalog.api_versions(key, side);
    if version > known.last {
        for older in (known.first..=known.last).rev() {
            let Some(plan) = catalog.api_plan(key, side, older) else { continue };
            if budget.check(&with(plan), bytes).is_some_and(DecodeOutcome::is_exact) {
                return LayoutMatch { layout: with(plan), assumed_version: Some(older) };
            }
        }
    }
    // For an unknown API or version, only the common prefix of all header versions can be decoded.
    let header_version = match side {
        // Version 0 is only for ControlledShutdown, and lacks the client id.
        Side::Request => 1,
        Side::Response => 0,
    };
    let header = catalog.header(side, header_version);
    LayoutMatch { layout: MessageLayout { header, ..frame }, assumed_version: None }
}

/// Whether an ApiVersions response has the error [`UNSUPPORTED_VERSION`].
///
/// In all its versions, the header has no tagged fields, and the body starts with the error code.
#[inline]
pub(crate) fn has_unsupported_version(frame: &[u8], has_size: bool) -> bool {
    let body = frame.get(response_body_offset(has_size)..).unwrap_or_default();
    body.starts_with(&UNSUPPORTED_VERSION.to_be_bytes())
}

/// Decodes a frame as a message of this API and version. Returns `None` if there is no layout or the budget is
/// exhausted.
pub fn check_frame(
    catalog: &Catalog,
    (side, key, version): (Side, ApiKey, i16),
    frame: &[u8],
    missing: u32,
    budget: &mut DecodeBudget,
) -> Option<DecodeOutcome> {
    let fit = fit(catalog, unknown_layout(side, true, missing), key, version, frame, budget);
    if fit.layout.body.is_some() { budget.check(&fit.layout, frame) } else { None }
}

/// Layouts of all known responses, to identify responses without a request. Built on first use.
#[derive(Debug)]
pub struct ResponseLayouts<'p> {
    catalog: &'p Catalog,
    /// Sorted by API key and version.
    all: OnceLock<Vec<ResponseLayout<'p>>>,
}

#[derive(Debug)]
struct ResponseLayout<'p> {
    header: Option<&'p Plan>,
    body: &'p Plan,
    /// Accepts exactly the same bytes as the previous version.
    is_unchanged: bool,
}

impl<'p> ResponseLayouts<'p> {
    /// Creates the layouts of a catalog.
    pub fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, all: OnceLock::new() }
    }

    /// The catalog that the layouts are from.
    pub fn catalog(&self) -> &'p Catalog {
        self.catalog
    }

    fn all(&self) -> &[ResponseLayout<'p>] {
        self.all.get_or_init(|| {
            let mut all: Vec<ResponseLayout<'_>> = Vec::new();
            for api in self.catalog.apis() {
                let versions = self.catalog.api_versions(api.key, Side::Response);
                for version in versions.first..=versions.last {
                    let Some(body) = self.catalog.api_plan(api.key, Side::Response, version) else { continue };
                    let header = self.catalog.header_for(body, Side::Response);
                    let is_unchanged = all.last().is_some_and(|last| {
                        last.header.map(|header| header.version) == header.map(|header| header.version)
                            && last.body.api_key == body.api_key
                            && last.body.decodes_like(body)
                    });
                    all.push(ResponseLayout { header, body, is_unchanged });
                }
            }
            all
        })
    }

    /// Returns header and body of all responses. Of consecutive versions with the same layout, only the newest.
    pub fn distinct(&self) -> impl Iterator<Item = (Option<&'p Plan>, &'p Plan)> {
        let all = self.all();
        let next_is_same = all.iter().skip(1).map(|next| next.is_unchanged).chain([false]);
        let distinct = all.iter().zip(next_is_same).filter(|(_, is_same)| !is_same);
        distinct.map(|(layout, _)| (layout.header, layout.body))
    }

    /// Returns the responses that match the complete frame, by API key and version.
    pub fn fitting(&self, frame: &[u8], sized: bool, budget: &mut DecodeBudget) -> impl Iterator<Item = &'p Plan> {
        let body_size = frame.len().saturating_sub(response_body_offset(sized));
        let mut fits = false;
        let fitting = self.all().iter().filter(move |layout| {
            let ResponseLayout { header, body, is_unchanged } = **layout;
            if !is_unchanged {
                let layout = MessageLayout { header, body: Some(body), ..unknown_layout(Side::Response, sized, 0) };
                fits = body.top().min_size as usize <= body_size
                    && budget.check(&layout, frame).is_some_and(DecodeOutcome::is_exact);
            }
            fits
        });
        fitting.map(|layout| layout.body)
    }
}

/// Whether a frame was decoded with the right layout: no faults and nothing left over, except for the few bytes that
/// old librdkafka clients send after ApiVersions v0.
pub fn is_convincing(key: ApiKey, outcome: DecodeOutcome) -> bool {
    /// These clients send the count of an empty array.
    const LIBRDKAFKA_SURPLUS: u32 = 4;
    let spare = if key == ApiKey::API_VERSIONS { LIBRDKAFKA_SURPLUS } else { 0 };
    outcome.faults == 0 && outcome.undecoded == 0 && outcome.trailing <= spare
}

/// Number of values that may be decoded to identify messages. Detection tries many layouts at many offsets; this keeps
/// the total work linear in the input.
#[derive(Debug, Clone, Copy)]
pub struct DecodeBudget {
    values_left: u64,
}

/// Budget per received byte. Captures that contain only responses need about half of it.
pub const VALUES_PER_BYTE: u64 = 64;
/// Initial budget of a stream, so that its first few bytes can be identified.
const FIRST_VALUES: u64 = 4096;
/// Fixed cost per frame.
const VALUES_PER_FRAME: u64 = 4;

impl Default for DecodeBudget {
    fn default() -> Self {
        Self { values_left: FIRST_VALUES }
    }
}

impl DecodeBudget {
    pub(crate) fn unlimited() -> Self {
        Self { values_left: u64::MAX }
    }

    /// Adds the budget for received bytes.
    pub fn earn(&mut self, bytes: usize) {
        self.values_left = self.values_left.saturating_add(bytes as u64 * VALUES_PER_BYTE);
    }

    /// Charges for decoding a number of values, or for similar work.
    #[inline]
    pub fn spend(&mut self, values: u64) {
        self.values_left = self.values_left.saturating_sub(values);
        work::add(values as usize);
    }

    /// Whether nothing can be decoded until more bytes are received.
    pub fn is_spent(&self) -> bool {
        self.values_left <= VALUES_PER_FRAME
    }

    /// Decodes a frame up to its first fault. Returns `None` if the budget is exhausted.
    pub fn check(&mut self, layout: &MessageLayout<'_>, frame: &[u8]) -> Option<DecodeOutcome> {
        if self.is_spent() {
            return None;
        }
        self.spend(VALUES_PER_FRAME);
        let outcome = dissect(layout, frame, self);
        (self.values_left > 0).then_some(outcome)
    }
}

impl Visitor<'_> for DecodeBudget {
    fn secret_access(&self) -> SecretAccess {
        // It only counts values, and the policy must not change which messages are found.
        SecretAccess::Internal
    }

    #[inline]
    fn checks_only(&self) -> bool {
        true
    }

    #[inline]
    fn value(&mut self, _: Member<'_>, _: Value<'_>, _: Span) {
        self.spend(1);
    }

    #[inline]
    fn part(&mut self, _: Part<'_>, _: Span) {
        self.spend(1);
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.values_left == 0
    }
}
