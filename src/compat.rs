//! The paths by which other programs know the modules of the workspace. They are hidden from the documentation.
//!
//! The lists have the names that other programs may use. Don't extend them: new items belong in `api`.
//! `SchemaValue::readable` is kept for such programs too, which is why `protocol` writes keys and values as JSON
//! itself.

pub use kafkascope_paste::notation as paste;
pub use kafkascope_protocol::repair;
pub use kafkascope_protocol::{protocol, wire};
pub use kafkascope_traffic::{conversation, stream};

/// Encodes messages.
pub mod encode {
    pub use kafkascope_protocol::encode::{
        Collector, Datum, EncodeError, EncodedMessage, Header, Instance, LegacyMessage, PathStep, PayloadJson,
        RandomOptions, Record, RecordBatch, Tagged, encode, example_frame, exported_message, frame,
        frame_from_instances, frame_from_json, from_json, minimal, minimal_frame, payload, precision, prefix, random,
        random_frame, tagged_example_frame, uvarint, varlong,
    };
    pub use kafkascope_render::json_import::message_from_json;
}

/// An index of all messages in a capture.
#[cfg(feature = "cli")]
pub mod index {
    pub use kafkascope_index::{
        Entry, IndexError, Indexer, MessageBuffer, MessageIndex, Notifier, Status, Step, Wanted, histogram, matching,
        scan,
    };
    pub use kafkascope_traffic::conversation::Event;

    /// Finds the records of an index.
    pub mod records {
        use std::sync::atomic::AtomicBool;

        pub use kafkascope_index::records::*;
        use kafkascope_protocol::dissect::DecodeOptions;
        use kafkascope_query::filter::Filter;

        /// Finds the records that `kafkascope records` prints for a filter, including those that arrive later.
        pub fn follow<'p>(
            index: &super::MessageIndex<'p>,
            decoding: DecodeOptions<'p>,
            filter: Option<Filter>,
            cancelled: &AtomicBool,
            listener: &dyn Fn(Update),
        ) {
            let batch_outcomes = kafkascope_models::batch_outcomes::new;
            let follower = kafkascope_index::matching::Follower::polling(cancelled);
            kafkascope_index::records::follow(index, decoding, filter, batch_outcomes, follower, listener);
        }
    }
}

/// Reads capture files and extracts TCP segments.
pub mod capture {
    pub use kafkascope_base::time::Time;
    #[cfg(target_os = "linux")]
    pub use kafkascope_traffic::capture::enlarge_pipe;
    pub use kafkascope_traffic::capture::{
        Alteration, Answer, ByteOrder, CaptureError, CaptureReader, Captures, Comments, CommentsAt, Damage, Interface,
        InterfaceId, LinkType, Location, Names, Notice, NoticeKind, OpenError, Overlap, Packet, PacketCounters, Reread,
        Segment, Segments, SkipReason, Source, Spool, segment,
    };

    /// Live capture from network interfaces.
    #[cfg(feature = "cli")]
    pub mod live {
        #[cfg(unix)]
        pub use kafkascope_live::stop_all;
        pub use kafkascope_live::{
            DEFAULT_BUFFER, DEFAULT_FILTER, DEFAULT_SNAP_LENGTH, EXIT_FAILED, EXIT_NAMESPACE, EXIT_NOT_PERMITTED,
            EXIT_UNAVAILABLE, Feed, Keeper, Kept, Live, LiveError, LiveOptions, Process, Recorder, RecordingError,
            Remote, Ring, Stop, interfaces, is_other_source,
        };
    }
}

/// Decodes messages.
pub mod dissect {
    pub use kafkascope_base::text::{display_bytes, display_text, is_unsafe};
    pub use kafkascope_protocol::dissect::{
        BatchInfo, Carrier, Children, ClientId, Codec, Contradiction, DecodeBudget, DecodeContext, DecodeOptions,
        DecodeOutcome, Decoded, DecodedValue, DecoderError, Decoders, Evidence, Fault, FaultKind, FaultSummary, Format,
        InflateError, Inflated, Interest, LayoutMatch, LookAhead, MAX_TOPICS, Marks, Member, MessageLayout, Nesting,
        Node, NodeKind, NullVisitor, Part, PayloadVersion, PlainRecord, Reading, RecordsOverview, RequestHead,
        ResponseLayouts, SchemaValue, Scope, ShortName, Span, Topic, TopicId, TopicList, TopicNames, Tree,
        VALUES_PER_BYTE, Value, ValueFault, ValueProblem, Visitor, WireType, Withheld, check_frame, dissect,
        dissect_payload, dissect_records, dissect_value, fit_request, fit_response, inflate, is_client_id,
        is_convincing, jwt_json, leading_ints, newest_matching_plan, payload_plan, payload_version, producer_ids,
        sasl_name, short_name, topic_name, uuid_of, uuid_text, validate, value_of,
    };
}

/// Identifies pasted bytes.
pub mod explain {
    pub use kafkascope_paste::dumps::{Conversations, DumpedMessage, conversations};
    pub use kafkascope_paste::explain::{
        Candidate, Explained, Finding, Hint, HintError, Messages, api_and_version, explain,
    };
}

/// Formats messages and decoded trees as text, JSON and pcapng.
pub mod output {
    pub use kafkascope_render::{json, regions, schema_text, tree_formatter};
    pub use kafkascope_traffic::pcapng;
    #[cfg(feature = "cli")]
    pub use {
        kafkascope_formats::{colors, hex_dump, list, ndjson, tree_json},
        kafkascope_pages::reference_page,
        kafkascope_query::{summary, zone},
    };

    /// Tables and wrapped text for terminals.
    pub mod table {
        pub use kafkascope_base::table::{Align, Table, columns, truncate, wrap};
        pub use kafkascope_base::text::sanitize;
    }

    /// Annotated trees as text.
    pub mod tree_text {
        use kafkascope_base::width::width;
        #[cfg(feature = "cli")]
        pub use kafkascope_formats::tree_text::heading;
        use kafkascope_protocol::dissect::NodeKind;
        use kafkascope_render::tree_formatter::TreeFormatter;
        pub use kafkascope_render::tree_text::{TreeOptions, write_node, write_span, write_tree, write_tree_with};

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
