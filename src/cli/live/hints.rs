//! Advice for arguments of `live` that were taken for an interface or a capture filter, but meant something else.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use kafkascope_formats::EXPORT_FORMATS;
use kafkascope_live::{LiveError, LiveOptions};
use kafkascope_protocol::protocol::Catalog;

use crate::cli::args::LiveArgs;
use crate::cli::foreign_options::quoted;
use crate::cli::stray_words;

/// Adds advice to an error about the interface or the filter. Only libpcap knows whether these are valid.
pub(super) fn explain(
    mut error: LiveError,
    arguments: &LiveArgs,
    options: &LiveOptions,
    catalog: &Catalog,
) -> LiveError {
    if let LiveError::Failed { message, .. } = &mut error
        && let Some(hint) = hint(message, arguments, options, catalog)
    {
        *message = format!("{}\ntip: {hint}", message.trim_end_matches('.'));
    }
    error
}

fn hint(message: &str, arguments: &LiveArgs, options: &LiveOptions, catalog: &Catalog) -> Option<String> {
    let (refused, advice) = if message.contains("no such interface") {
        if Path::new(&options.interface).is_file() {
            return Some(format!("to read a capture, use: kafkascope open {}", quoted(&options.interface)));
        }
        (&options.interface, "for an interface and a capture filter, write: any")
    } else if message.contains("filter") || message.contains("syntax error") {
        (&options.filter, "as a capture filter, write:")
    } else {
        return None;
    };
    let is_format = |word: &&str| EXPORT_FORMATS.iter().any(|format| format.name == *word);
    if arguments.session.export.is_some()
        && let Some(format) = refused.split(' ').find(is_format)
    {
        return Some(format!("to choose the format, write: --export={format}"));
    }
    match filter_for(refused) {
        Some(filter) => Some(format!("{advice} {filter}")),
        None => stray_words::tip_for_live(refused, catalog),
    }
}

/// The capture filter for a bare port or address.
fn filter_for(word: &str) -> Option<String> {
    if let Ok(port) = word.strip_prefix(':').unwrap_or(word).parse::<u16>() {
        return Some(format!("port {port}"));
    }
    if let Ok(address) = word.parse::<IpAddr>() {
        return Some(format!("host {address}"));
    }
    if let Ok(address) = word.parse::<SocketAddr>() {
        return Some(format!("host {} and port {}", address.ip(), address.port()));
    }
    let (host, port) = word.split_once(':').filter(|(host, _)| !host.contains(' '))?;
    Some(format!("host {host} and port {}", port.parse::<u16>().ok()?))
}
