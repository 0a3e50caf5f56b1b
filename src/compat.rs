//! The paths by which other programs know the modules of the workspace. They are hidden from the documentation.

pub use kafkascope_protocol::{encode, paste, protocol, wire};
pub use kafkascope_traffic::{conversation, stream};

/// An index of all messages in a capture.
#[cfg(feature = "cli")]
pub mod index {
    pub use kafkascope_analysis::index::*;
    pub use kafkascope_traffic::conversation::Event;
}

/// Reads capture files and extracts TCP segments.
pub mod capture {
    pub use kafkascope_base::time::Time;
    pub use kafkascope_traffic::capture::*;

    /// Live capture from network interfaces.
    #[cfg(feature = "cli")]
    pub mod live {
        pub use kafkascope_io::live::*;
    }
}

/// Decodes messages.
pub mod dissect {
    pub use kafkascope_base::text::{display_bytes, display_text, is_unsafe};
    pub use kafkascope_protocol::dissect::*;
}

/// Identifies pasted bytes.
pub mod explain {
    pub use kafkascope_protocol::explain::*;
    pub use kafkascope_traffic::dumps::*;
}

/// Formats messages and decoded trees as text, JSON and pcapng.
pub mod output {
    pub use kafkascope_protocol::render::{json, regions, schema_text, tree_formatter};
    pub use kafkascope_traffic::pcapng;

    #[cfg(feature = "cli")]
    pub use {
        kafkascope_analysis::{summary, zone},
        kafkascope_report::{colors, hex_dump, list, ndjson, reference_page, tree_json},
    };

    /// Tables and wrapped text for terminals.
    pub mod table {
        pub use kafkascope_base::table::*;
        pub use kafkascope_base::text::sanitize;
    }

    /// Annotated trees as text.
    pub mod tree_text {
        use kafkascope_base::width::width;
        use kafkascope_protocol::dissect::NodeKind;
        use kafkascope_protocol::render::tree_formatter::TreeFormatter;
        pub use kafkascope_protocol::render::tree_text::*;

        #[cfg(feature = "cli")]
        pub use kafkascope_report::tree_text::heading;

        /// Characters of a note that [`write_line`] keeps if lines have no maximum width.
        pub const NOTE_WIDTH: usize = 75;
        /// Characters of a note that it keeps even if the line becomes too wide.
        const MIN_NOTE: usize = 16;

        /// Writes a node on one line, without indentation and newline. Unless `verbose` is set or the node is a fault,
        /// a long note is truncated.
        pub fn write_line(out: &mut String, formatter: &TreeFormatter<'_, '_>, index: usize, options: TreeOptions) {
            let note = write_node(out, formatter, index);
            if note.is_empty() {
                return;
            }
            out.push(' ');
            let is_fault =
                formatter.tree.nodes().get(index).is_some_and(|node| matches!(node.kind, NodeKind::Fault(_)));
            let used = width(out.rsplit('\n').next().unwrap_or_default());
            let limit = options.width.map_or(NOTE_WIDTH, |width| width.saturating_sub(used).max(MIN_NOTE));
            if options.verbose || is_fault || note.chars().count() <= limit {
                out.push_str(&note);
            } else {
                out.extend(note.chars().take(if options.width.is_some() { limit - 3 } else { limit }));
                out.push_str("...");
            }
        }
    }
}
