//! Web pages: each is one file that loads nothing and can be read without JavaScript.
//!
//! The modules here turn results into plain data, and the templates in `templates/` draw it. They escape every value
//! unless it is marked `safe`, which only the output of another template is.
//!
//! The content security policy allows only one script and one style sheet, so pages can't have `style` attributes.

mod changes;
mod dissection;
mod edits;
pub mod guide;
mod listing;
pub mod messages;
pub mod reference;
pub mod schema_diff;
pub mod table;

use std::io;
use std::path::PathBuf;
use std::sync::LazyLock;

use askama::Template;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kafkascope_formats::escape;
use sha2::{Digest, Sha256};

pub use self::dissection::packet::render as packet_dissection;
pub use self::dissection::{Contents, Focus};

/// Size of all trees and grids of a page. With the rest, it stays under 5 MB.
pub const MAX_DISSECTIONS: usize = 3_500_000;

/// Explains the colors of trees and grids.
#[derive(Debug, Template)]
#[template(path = "legend.html", whitespace = "minimize")]
pub struct Legend;

/// What every page has.
struct Assets {
    style: String,
    script: String,
    /// Allows this style sheet and this script, and nothing else.
    policy: String,
}

static ASSETS: LazyLock<Assets> = LazyLock::new(|| {
    let style = compact(include_str!("../templates/page.css"));
    let script = compact(include_str!("../templates/page.js"));
    let [style_hash, script_hash] = [&style, &script].map(|text| BASE64_STANDARD.encode(Sha256::digest(text)));
    let policy = format!(
        "default-src 'none'; style-src 'sha256-{style_hash}'; script-src 'sha256-{script_hash}'; img-src data:; \
         base-uri 'none'"
    );
    Assets { style, script, policy }
});

/// Removes indentation, and gives lines the ends that browsers hash, whichever the checkout has.
fn compact(source: &str) -> String {
    source.lines().map(str::trim_start).collect::<Vec<_>>().join("\n")
}

#[derive(Template)]
#[template(path = "page.html")]
struct Page<'a> {
    assets: &'a Assets,
    title: &'a str,
    body: &'a str,
    version: &'a str,
}

/// Renders a whole page.
pub fn page(title: &str, body: &impl Template) -> io::Result<String> {
    let (body, version) = (&render(body)?, env!("CARGO_PKG_VERSION"));
    let page = render(&Page { assets: &ASSETS, title, body, version })?;
    // Markup is escaped by now, but text could still be hidden or reordered.
    Ok(page
        .lines()
        .fold(String::with_capacity(page.len()), |text, line| text + &escape::visible(line.trim_start()) + "\n"))
}

/// Renders a part of a page.
pub fn render(template: &impl Template) -> io::Result<String> {
    template.render().map_err(askama::Error::into_io_error)
}

/// What a page is about. Its readers don't know the command that made it.
#[derive(Debug)]
pub struct Subject {
    /// Of the captures, without their folders.
    pub name: String,
    /// Says which messages were selected, unless all were.
    pub selection: Option<String>,
}

impl Subject {
    /// `options` are those that select messages, as they were typed.
    pub fn new(files: &[PathBuf], options: &[String]) -> Self {
        let name = |path: &PathBuf| match path.file_name().filter(|name| *name != "-") {
            Some(name) => name.to_string_lossy().into_owned(),
            None => "standard input".to_owned(),
        };
        let name = match files {
            [first, _, _, ..] => format!("{} and {} more", name(first), files.len() - 1),
            _ => files.iter().map(name).collect::<Vec<_>>().join(" and "),
        };
        Self {
            name,
            selection: (!options.is_empty()).then(|| format!("Only messages selected by {}", options.join(" "))),
        }
    }
}

/// Shortens a text to `limit` characters and an ellipsis.
pub fn shortened(mut text: String, limit: usize) -> String {
    if let Some((end, _)) = text.char_indices().nth(limit) {
        text.replace_range(end.., "…");
    }
    text
}
