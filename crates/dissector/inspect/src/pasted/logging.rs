//! Logs how pasted input is read, for `--debug`. No line quotes the input.

use kafkascope_base::units::plural;
use kafkascope_paste::explain::{Explained, Finding};
use kafkascope_paste::notation::{PasteFormat, PastedBytes};
use kafkascope_traffic::decisions::DecisionLog;

/// Logs the notation of each part, with the rule of [`kafkascope_paste::notation`] that selects it.
pub(super) fn notations(log: DecisionLog, parts: &[PastedBytes]) {
    if !log.is_on() {
        return;
    }
    for (number, PastedBytes { format, bytes, .. }) in (1..).zip(parts) {
        let reason = match format {
            PasteFormat::Raw => "it isn't text",
            PasteFormat::Dump => "its lines start with offsets that match the bytes before them",
            PasteFormat::WordDump => "its lines have groups of four or more digits after offsets without a colon",
            PasteFormat::HexArray => "it is a list of numbers that are written like hex",
            PasteFormat::DecimalArray => "it is a list of numbers, and none is written like hex",
            PasteFormat::Escapes => "it has backslash escapes, or is a literal of bytes",
            PasteFormat::Base64 => "it has characters that only base64 has",
            PasteFormat::Hex => "it has hex digits, and fits no more specific notation",
        };
        let subject = if parts.len() > 1 { format!("part {number}") } else { "the input".to_owned() };
        let size = plural(bytes.len() as u64, "byte(s)");
        log.write(format_args!("{subject} is read as {format} ({size}), because {reason}"));
    }
}

/// Logs what some bytes were identified as. `prefix` says which bytes these are, unless they are all.
pub(super) fn finding(log: DecisionLog, prefix: &str, explained: &Explained<'_>) {
    if !log.is_on() {
        return;
    }
    let name = match explained.finding {
        Finding::Message { fit, .. } => match fit.layout.body {
            Some(plan) => format!("{} v{}", plan.name, plan.version),
            None => format!("a {} without a known schema", fit.layout.side.as_str()),
        },
        Finding::Payload(plan) => format!("{} v{}", plan.name, plan.version),
        Finding::Records => "record batches".to_owned(),
        Finding::Response(_) => "a response of an unknown API".to_owned(),
        Finding::Unknown => return log.write(format_args!("{prefix}not decoded, because {}", explained.reason)),
    };
    let verb = if explained.guessed { "guessed to be" } else { "identified as" };
    log.write(format_args!("{prefix}{verb} {name}, because {}", explained.reason));
}
