//! What the clients and the parts of a cluster are called in a comparison.

use crate::diff::client::Client;
use crate::diff::comparison::Subject;
use crate::diff::matching::{Basis, stem};
use crate::wording::joined;

/// The name that the instances of a client share, without its numbers if these differ.
pub(super) fn of_client(instances: &[&Client]) -> String {
    let first = instances.first().map_or("", |client| &client.name);
    if instances.iter().all(|client| client.name == first) { first.to_owned() } else { stem(first) }
}

/// `topic orders`, `billing`, or `billing → invoices` for a client that was renamed.
pub(super) fn of_subject(subject: &Subject<'_>) -> String {
    match subject {
        Subject::Part(kind, name) => format!("{kind} {name}").trim_end().to_owned(),
        Subject::Client(_, [before, after]) => {
            let before = of_client(before);
            let after = of_client(after);
            if before == after { before } else { format!("{before} → {after}") }
        }
    }
}

/// The name of a subject, with the reasons to doubt its comparison.
pub(super) fn title(subject: &Subject<'_>) -> String {
    let name = of_subject(subject);
    let doubts = joined([guessed_match(subject).map(str::to_owned), subject.caveat()]);
    if doubts.is_empty() { name } else { format!("{name} ({doubts})") }
}

/// How the two sides of a subject were matched, unless they have the same name.
pub(super) fn guessed_match(subject: &Subject<'_>) -> Option<&'static str> {
    let Subject::Client(basis, _) = subject else { return None };
    match basis {
        Basis::Id => None,
        Basis::Stem => Some("matched by id without numbers"),
        Basis::Group => Some("matched by role: same group"),
        Basis::Topics => Some("matched by role: same topics"),
        Basis::Role => Some("matched by role: the only one of its kind"),
    }
}
