//! Tips for arguments that were taken for captures, but are the values of options or the addresses of brokers.

use std::path::{Path, PathBuf, is_separator};

use kafkascope_pipeline::Numbers;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_proxy::address::Address;
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::capture::{OpenError, with_other_extension};

use super::foreign_options::quoted;
use super::tour;

/// The options that a stray word may belong to.
#[derive(Clone, Copy)]
pub(super) struct Options<'l> {
    /// The command is mostly used to write a file, but has no `-o`.
    pub(super) lacks_output: bool,
    /// The values of `stats --by`.
    pub(super) by: &'l [String],
}

/// The tip for an error about one of the `files` that doesn't exist. `filter` is the text of `--filter`.
pub(super) fn tip(
    files: &[PathBuf],
    filter: Option<&str>,
    options: Options<'_>,
    catalog: &Catalog,
    error: &anyhow::Error,
) -> Option<String> {
    let names = files.iter().filter(|path| !path.exists()).filter_map(|path| path.to_str());
    let missing: Vec<&str> = names.filter(|name| !["-", tour::PATH].contains(name)).collect();
    let first = *missing.first()?;
    if !matches!(error.downcast_ref(), Some(OpenError::File { name, .. }) if name == first) {
        return None;
    }
    if first.split(',').all(|part| part.parse::<Numbers>().is_ok()) {
        return Some(format!("to select messages by number, use: -m {first}"));
    }
    if let Some(broker) = broker_address(first) {
        return Some(format!(
            "to see your client's traffic with this broker, use: kafkascope proxy {}\n\
             tip: to capture from a network interface, choose one with: kafkascope live",
            quoted(&broker)
        ));
    }
    if looks_like_path(first) {
        if options.lacks_output && matches!(files, [_, .., last] if last == Path::new(first)) {
            return Some(format!("to write to this file, use: -o {}", quoted(first)));
        }
        let meant = with_other_extension(Path::new(first))?;
        return Some(format!("a similar file exists: {}", quoted(meant.to_str()?)));
    }
    if missing.iter().any(|word| looks_like_path(word)) {
        return None;
    }
    if first == "any" || Path::new("/sys/class/net").join(first).is_symlink() {
        return Some(format!("to capture from this interface, use: -i {}", quoted(first)));
    }
    if !options.by.is_empty() && filter.is_none() && !missing.iter().any(|word| has_operator(word)) {
        let typed = options.by.iter().map(String::as_str).chain(missing).filter(|field| !field.is_empty());
        return Some(format!("to group by several fields, use: --by {}", quoted(&typed.collect::<Vec<_>>().join(","))));
    }
    let whole = filter.into_iter().chain(missing).collect::<Vec<_>>().join(" ");
    let parsed = Filter::parse(&whole, catalog, &Zone::default()).ok()?;
    // Any word is a valid search for text, but more likely the name of a file.
    if parsed.searches_text() {
        return None;
    }
    let advice = if filter.is_some() { "a filter of several words needs quotes" } else { "to select messages, use" };
    Some(format!("{advice}: -f {}", quoted(&whole)))
}

/// The tip for words that were taken for an interface or a capture filter, if they are a filter of messages.
pub(super) fn tip_for_live(words: &str, catalog: &Catalog) -> Option<String> {
    let is_filter = has_operator(words) && Filter::parse(words, catalog, &Zone::default()).is_ok();
    is_filter.then(|| format!("to select messages, use: -f {}", quoted(words)))
}

/// The first address in a word such as `kafka-1:9092,kafka-2:9092`. A time of day is none.
fn broker_address(word: &str) -> Option<String> {
    let (host, port) = word.rsplit_once(':')?;
    if port.parse::<u16>().is_err() || host.parse::<u64>().is_ok() {
        return None;
    }
    Some(Address::parse_list(word).ok()?.first()?.to_string())
}

fn has_operator(text: &str) -> bool {
    text.contains(['=', '<', '>'])
}

/// A condition can have dots and slashes too: `records.key=a/b`.
fn looks_like_path(word: &str) -> bool {
    !has_operator(word) && word.contains(|letter| letter == '.' || is_separator(letter))
}
