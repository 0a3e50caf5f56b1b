//! Says why a reading has won, for `--debug`. The words never depend on the values in the bytes.

use kafkascope_protocol::protocol::Catalog;

use super::{Candidate, Finding, Hint, Ranked};

/// The reason for a finding that wasn't compared with others.
pub(super) fn without_ranking(finding: &Finding<'_>) -> String {
    let reason = match finding {
        Finding::Unknown => "no schema has enough evidence, or the bytes look like something else",
        Finding::Message { .. } | Finding::Payload(_) | Finding::Records | Finding::Response(_) => "--as says so",
    };
    reason.to_owned()
}

/// The reason for the first of the ranked readings.
pub(super) fn of_winner(catalog: &Catalog, hint: &Hint, ranked: &[Ranked<'_>]) -> String {
    let [(winner, score), others @ ..] = ranked else { return without_ranking(&Finding::Unknown) };
    let source = match hint {
        _ if matches!(winner.finding, Finding::Records) => {
            return "the bytes start like a batch, and no message is more likely".to_owned();
        }
        _ if winner.is_request() => "its header names that API",
        Hint::None => "of all schemas it has the strongest evidence",
        _ => "an option or the request before it names that",
    };
    // How well other layouts fit would tell something about a secret.
    if winner.may_hold_secrets() {
        return source.to_owned();
    }
    let checksum = if score.has_checksum { ", with a valid checksum" } else { "" };
    let fit = match (score.is_exact, score.is_sound) {
        (true, _) => "and it fits every byte",
        (false, true) => "and it fits as far as the bytes go",
        (false, false) => "although some bytes contradict it",
    };
    // One schema may have been tried with several framings.
    let name_of = |reading| Candidate::new(catalog, reading).name;
    let Some((second, second_score)) = others.iter().find(|(other, _)| name_of(other) != name_of(winner)) else {
        return format!("{source}, {fit}{checksum}");
    };
    let second_fit = if second_score.is_exact { "fits too" } else { "doesn't fit exactly" };
    format!("{source}, {fit}{checksum}; the next best is {}, which {second_fit}", name_of(second))
}
