//! Advice for arguments that were taken for an interface or a capture filter, but meant something else.

use std::path::Path;

use kafkascope_live::filter_syntax::filter_for;
use kafkascope_live::{FailureCause, LiveError, LiveOptions};

use crate::cli::foreign_options::quoted;
use crate::cli::input::Input;
use crate::cli::stray_words;

/// Adds advice to an error about the interface or the filter. Only libpcap knows whether these are valid.
pub(super) fn explain(mut error: LiveError, options: &LiveOptions, input: &Input) -> LiveError {
    if let LiveError::Failed { message, cause, .. } = &mut error
        && let Some(hint) = hint(*cause, options, input)
    {
        *message = format!("{}\ntip: {hint}", message.trim_end_matches('.'));
    }
    error
}

fn hint(cause: FailureCause, options: &LiveOptions, input: &Input) -> Option<String> {
    // Only `live` has no -i in its input. It takes both from its words.
    let is_from_words = input.interface.is_none();
    if cause == FailureCause::NoVlanSupport {
        return Some("name an interface, or write `ether proto 0x8100` to get all packets with a tag".to_owned());
    }
    let (refused, advice) = if cause == FailureCause::NoInterface {
        if Path::new(&options.interface).is_file() {
            let usage = if is_from_words { "use: kafkascope open" } else { "leave out -i before" };
            return Some(format!("to read a capture, {usage} {}", quoted(&options.interface)));
        }
        let advice = if is_from_words { "write: any" } else { "use -i any, and as --capture-filter:" };
        (&options.interface, format!("for an interface and a capture filter, {advice}"))
    } else if cause == FailureCause::Filter {
        (&options.filter, "as a capture filter, write:".to_owned())
    } else {
        return None;
    };
    match filter_for(refused) {
        Some(filter) => Some(format!("{advice} {filter}")),
        None => stray_words::tip_for_live(refused, input.catalog),
    }
}
