//! Former paths of modules, which other programs may use.

/// Formats messages and decoded trees as text, JSON and pcapng.
#[cfg(feature = "cli")]
pub mod output {
    pub use crate::render::{json, regions, schema_text};
    pub use crate::report::{colors, hex_dump, list, ndjson, reference_page, tree_json};

    /// Writes pcapng files.
    pub mod pcapng {
        pub use crate::pcapng::*;
    }

    /// One-line summaries of messages.
    pub mod summary {
        pub use crate::summary::*;
    }

    /// Tables and wrapped text for terminals.
    pub mod table {
        pub use crate::report::table::*;
        pub use crate::text::sanitize;
    }

    /// Formats the nodes of a decoded tree.
    pub mod tree_formatter {
        pub use crate::render::tree_formatter::*;
        pub use crate::report::tree_text::title;
    }

    /// Annotated trees as text.
    pub mod tree_text {
        pub use crate::render::tree_text::*;
        pub use crate::report::tree_text::heading;
    }

    /// Time zones for display.
    pub mod zone {
        pub use crate::zone::*;
    }
}
