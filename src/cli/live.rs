//! `kafkascope live`: browses, prints and records the traffic of a network interface.

use anyhow::{anyhow, bail};
use kafkascope_base::text::sanitize;
use kafkascope_formats::EXPORT_FORMATS;
use kafkascope_live::LiveError;
use kafkascope_live::filter_syntax::starts_filter;

use super::args::{InterfaceArgs, LiveArgs};
use super::context::Context;
use super::exit::End;
use super::interface;
use super::session::Session;

pub(super) fn run(arguments: &LiveArgs, context: &Context) -> anyhow::Result<End> {
    if arguments.lists_interfaces() {
        let text: String = kafkascope_live::interfaces()?.iter().map(|line| sanitize(line) + "\n").collect();
        return context.output.print(&text);
    }
    let interface = chosen_interface(arguments)?;
    interface::capture(&interface, Session::prepare(&arguments.session, context)?, context).map_err(|error| {
        // Without `=`, the format of `--export` is taken for an interface or for part of the capture filter.
        let format = arguments.words.iter().find(|word| EXPORT_FORMATS.iter().any(|format| format.name == *word));
        match (format, error.downcast_ref()) {
            (Some(format), Some(LiveError::Failed { .. })) if arguments.session.export.is_some() => {
                anyhow!("{error}\ntip: to choose the format, write: --export={format}")
            }
            _ => error,
        }
    })
}

/// Takes the interface and the capture filter from the words, as tcpdump does.
fn chosen_interface(arguments: &LiveArgs) -> anyhow::Result<InterfaceArgs> {
    let mut chosen = arguments.interface.clone();
    let mut words = arguments.words.iter().cloned().peekable();
    if chosen.interface.is_none() {
        chosen.interface = words.next_if(|word| !(arguments.interface.is_elsewhere() && starts_filter(word)));
    }
    if words.peek().is_some() && chosen.capture_filter.replace(words.collect::<Vec<_>>().join(" ")).is_some() {
        bail!("there are two capture filters: --capture-filter, and the words after the interface");
    }
    Ok(chosen)
}
