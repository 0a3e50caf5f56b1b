//! The page of `schema diff`.

use std::io;

use askama::Template;
use kafkascope_protocol::protocol::VersionNote;

use super::listing::Listing;
use super::{MAX_DISSECTIONS, page, render};

/// The differences between two messages, or between two sets of messages.
#[derive(Debug)]
pub struct SchemaDiff {
    pub title: String,
    /// For sets: how many messages differ, and which are only on one side.
    pub totals: Vec<String>,
    pub messages: Vec<MessageDiff>,
}

/// The differences between two revisions of a message.
#[derive(Debug, Default)]
pub struct MessageDiff {
    pub title: String,
    /// `+`, `-` or `~`, the path, and the change.
    pub entries: Vec<(char, String, String)>,
    /// Sentences on the whole message, such as the effect on the wire.
    pub remarks: Vec<String>,
    /// The history between two versions.
    pub notes: Vec<VersionNote>,
    /// The old and the new schema.
    pub texts: (String, String),
}

#[derive(Template)]
#[template(path = "schema_diff.html", whitespace = "minimize")]
struct Body<'a> {
    diff: &'a SchemaDiff,
    /// One for each message. Empty if the page has no room for it.
    listings: Vec<String>,
}

impl SchemaDiff {
    /// Renders the page. Of the messages in sets, it only has the lines around changes.
    pub fn page(&self) -> io::Result<String> {
        let (mut listings, mut room) = (Vec::new(), MAX_DISSECTIONS);
        for MessageDiff { texts: (old, new), .. } in &self.messages {
            // The template's line breaks would show in the listing.
            let listing = render(&Listing::new(old, new, self.totals.is_empty()))?;
            let listing: String = listing.lines().map(str::trim_start).collect();
            let listing = if listing.len() <= room { listing } else { String::new() };
            room -= listing.len();
            listings.push(listing);
        }
        page(&self.title, &Body { diff: self, listings })
    }
}
