//! What all reports say about messages that they couldn't count.

use kafkascope_base::units;
use kafkascope_models::model::Coverage;
use kafkascope_pipeline::Summary;

/// Said in place of results if a filter matches nothing else than the second legs of proxies.
pub(crate) const ONLY_FORWARDED: &str =
    "The filter matches only copies that a proxy has forwarded, which don't count; select the proxy's address instead";

/// What makes a capture incomplete.
pub(crate) fn losses(summary: &Summary, coverage: &Coverage) -> Vec<String> {
    let mut losses = summary.missing();
    let undecoded = coverage.selected.undecoded;
    // Otherwise it would only repeat the number of truncated messages.
    if undecoded > 0 && undecoded != summary.messages.truncated {
        losses.push(units::counted(undecoded, "message not fully decoded", "messages not fully decoded"));
    }
    losses
}
