//! The tree of each message in a capture.

use std::fmt::Write;
use std::io;
use std::num::NonZeroUsize;
use std::ops::Range;

use kafkascope_base::text::escaped;
use kafkascope_base::units::{exact_milliseconds, integer, write_endpoint};
use kafkascope_pipeline::{Input, Renderer, Rows, Summary};
use kafkascope_protocol::dissect::{FaultSummary, Marks, TreeMemory, fits_exactly};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::repair::{Repairer, misplaced_token};
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_query::names::{host_name, interface_label, message_interfaces};
use kafkascope_query::row::INFERRED_TOPIC;
use kafkascope_query::zone::Zone;
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, TreeWriter};
use kafkascope_traffic::conversation::Message;

use crate::format::{Format, FormatOptions, write_text};
use crate::message_trees::{Flush, NodeFormat, with_tree};

/// An annotated tree for each message.
pub static FORMAT: Format = Format {
    name: "text",
    about: "An annotated tree for each message",
    write: |input, options, out| write(input, |_, _, _| {}, options, out),
    has_exchanges: false,
};

/// Writes something between the heading of a message and its tree.
pub type Preface = fn(&mut String, &TreeFormatter<'_, '_>, &FormatOptions<'_>);

/// Writes the tree of each message after its preface.
pub fn write<'p>(
    input: Input<'_, 'p>,
    preface: Preface,
    options: &FormatOptions<'p>,
    out: &mut dyn io::Write,
) -> io::Result<Summary> {
    // On a terminal, notes are wrapped to fit.
    let tree_options = TreeOptions { verbose: options.verbose, width: options.width.map(|width| width.max(40)) };
    let jobs = input.jobs();
    let renderer = || TreeRenderer {
        preface,
        options,
        jobs,
        introduction: String::new(),
        memory: TreeMemory::default(),
        writer: TreeWriter::new(tree_options),
        repairer: Repairer::default(),
    };
    write_text(input, renderer, out)
}

struct TreeRenderer<'s, 'p> {
    preface: Preface,
    options: &'s FormatOptions<'p>,
    jobs: NonZeroUsize,
    /// The heading and the preface of the current message.
    introduction: String,
    memory: TreeMemory,
    writer: TreeWriter,
    repairer: Repairer,
}

impl<'p> Renderer<'p> for TreeRenderer<'_, 'p> {
    type Part = Vec<u8>;

    const SEARCHES_REPAIRS: bool = true;
    const BUILDS_TREES: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Vec<u8>,
        flush: &mut dyn FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        let FormatOptions { decoding, zone, .. } = self.options;
        self.introduction.clear();
        heading(&mut self.introduction, message, zone);
        let ((), faults) = with_tree(&mut self.memory, message, *decoding, |formatter| {
            formatter.tree.count_problems(formatter.frame);
            (self.preface)(&mut self.introduction, formatter, self.options);
            part.extend_from_slice(self.introduction.as_bytes());
            self.writer.write_all(part, formatter, self.jobs, flush);
            let diagnosis = self.repairer.diagnose_tree(formatter.tree, &message.layout, message.frame);
            for line in diagnosis.iter().flat_map(|diagnosis| diagnosis.lines(message.frame)) {
                part.extend_from_slice(line.as_bytes());
                part.push(b'\n');
            }
        });
        part.push(b'\n');
        faults
    }
}

impl NodeFormat for TreeWriter {
    fn write_nodes(
        &mut self,
        out: &mut Vec<u8>,
        formatter: &TreeFormatter<'_, '_>,
        nodes: Range<usize>,
        flush: Flush<'_>,
    ) {
        self.write(out, formatter, nodes, flush);
    }
}

/// Decodes a message, and passes its tree to a function.
pub fn with_formatter<'p, T>(
    message: &Message<'_, 'p>,
    options: &FormatOptions<'p>,
    function: impl FnOnce(&TreeFormatter<'_, '_>) -> T,
) -> (T, FaultSummary) {
    with_tree(&mut TreeMemory::default(), message, options.decoding, function)
}

/// Writes the heading of a message's tree: number, time, endpoints, interfaces, latency and notes.
pub fn heading(out: &mut String, message: &Message<'_, '_>, zone: &Zone) {
    let (from, to) = match message.side() {
        Side::Request => (message.client, message.broker),
        Side::Response => (message.broker, message.client),
    };
    out.push('#');
    integer(out, message.index);
    out.push(' ');
    zone.write(out, message.time);
    for (separator, endpoint) in [(" ", from), (" -> ", to)] {
        out.push_str(separator);
        write_endpoint(out, endpoint);
        if let Some(name) = host_name(message.names, endpoint.ip()) {
            // Writing into a string cannot fail.
            let _ = write!(out, " ({name})");
        }
    }
    let interfaces = message_interfaces(message, interface_label);
    if !interfaces.is_empty() {
        let _ = write!(out, " on {}", interfaces.join(", "));
    }
    if let Some(exchange) = message.request {
        out.push_str(", answers #");
        integer(out, exchange.request);
        if let Some(latency) = exchange.latency() {
            out.extend([" after ", &exact_milliseconds(latency), " ms"]);
        }
        if exchange.is_out_of_order {
            out.push_str(", out of order");
        }
    }
    if let Some(time) = message.proxy_time() {
        let _ = write!(out, ", {} ms in the proxy", exact_milliseconds(time));
    }
    if message.is_forwarded() {
        out.push_str(", forwarded");
    }
    if message.topics.may_infer() && message.has_inferred_topic(&mut TopicIdReader::default()) {
        out.extend([", ", INFERRED_TOPIC]);
    }
    if let (Some(correlation), Some(expected)) = (message.correlation(), message.expected_correlation) {
        let _ = write!(out, ", correlation id {correlation}, expected {expected}");
    }
    // A message that fits has no diagnosis to say this.
    if message.layout.marks.has(Marks::SEALED)
        && fits_exactly(&message.layout, message.frame)
        && let Some(clause) = misplaced_token(&message.layout, message.frame)
    {
        let _ = write!(out, ", {clause}");
    }
    let mechanism = message.layout.context.mechanism;
    if !mechanism.is_empty() {
        let _ = write!(out, ", SASL {}", escaped(&mechanism));
    }
    if message.layout.marks.has(Marks::MASKED_ECHO) {
        out.extend([", ", kafkascope_render::tree_formatter::ECHO_NOTE]);
    }
    out.push('\n');
}
