//! The tree of each message in a capture.

use std::fmt::Write;
use std::io;

use kafkascope_base::text::escaped;
use kafkascope_base::units::exact_milliseconds;
use kafkascope_pipeline::{Input, Renderer, Summary};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, Marks, Tree, TreeMemory, dissect, fits_exactly};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::names::{host_name, interface_label, message_interfaces};
use kafkascope_query::zone::Zone;
use kafkascope_render::tree_formatter::{TreeFormatter, title};
use kafkascope_render::tree_text::{TreeOptions, TreeWriter};
use kafkascope_repair::{Repairer, misplaced_token};
use kafkascope_traffic::conversation::Message;

use crate::format::{Format, FormatOptions, write_text};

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
    let renderer = || TreeRenderer {
        preface,
        options,
        memory: TreeMemory::default(),
        writer: TreeWriter::default(),
        repairer: Repairer::default(),
    };
    write_text(input, renderer, out)
}

struct TreeRenderer<'s, 'p> {
    preface: Preface,
    options: &'s FormatOptions<'p>,
    memory: TreeMemory,
    writer: TreeWriter,
    repairer: Repairer,
}

impl<'p> Renderer<'p> for TreeRenderer<'_, 'p> {
    type Part = String;

    const SEARCHES_REPAIRS: bool = true;

    fn builds_trees(&self) -> bool {
        true
    }

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        text: &mut String,
        flush: &mut dyn FnMut(&mut String),
    ) -> FaultSummary {
        let FormatOptions { decoding, zone, width, verbose, .. } = self.options;
        heading(text, message, zone);
        // On a terminal, notes are wrapped to fit.
        let options = TreeOptions { verbose: *verbose, width: width.map(|width| width.max(40)) };
        let ((), faults) = with_formatter_in(&mut self.memory, message, *decoding, |formatter| {
            formatter.tree.count_problems(formatter.frame);
            (self.preface)(text, formatter, self.options);
            self.writer.write(text, formatter, options, flush);
            let diagnosis = self.repairer.diagnose_tree(formatter.tree, &message.layout, message.frame);
            text.extend(diagnosis.iter().flat_map(|it| it.lines(message.frame)).map(|line| line + "\n"));
        });
        text.push('\n');
        faults
    }
}

/// Decodes a message, and passes its tree to a function.
pub fn with_formatter<'p, T>(
    message: &Message<'_, 'p>,
    options: &FormatOptions<'p>,
    function: impl FnOnce(&TreeFormatter<'_, '_>) -> T,
) -> (T, FaultSummary) {
    with_formatter_in(&mut TreeMemory::default(), message, options.decoding, function)
}

/// Like [`with_formatter`], with memory that the next message can use again.
pub fn with_formatter_in<'p, T>(
    memory: &mut TreeMemory,
    message: &Message<'_, 'p>,
    decoding: DecodeOptions<'p>,
    function: impl FnOnce(&TreeFormatter<'_, '_>) -> T,
) -> (T, FaultSummary) {
    let catalog = decoding.catalog;
    let mut tree = Tree::reusing(std::mem::take(memory), decoding.with_topics(message.topics));
    dissect(&message.layout, message.frame, &mut tree);
    let result = function(&TreeFormatter::new(catalog, &tree, message, &title(catalog, message)));
    let faults = FaultSummary::of(tree.faults());
    *memory = tree.into_memory();
    (result, faults)
}

/// Writes the heading of a message's tree: number, time, endpoints, interfaces, latency and notes.
pub fn heading(out: &mut String, message: &Message<'_, '_>, zone: &Zone) {
    let (from, to) = match message.side() {
        Side::Request => (message.client, message.broker),
        Side::Response => (message.broker, message.client),
    };
    // Writing into a string cannot fail.
    let _ = write!(out, "#{} ", message.index);
    zone.write(out, message.time);
    for (separator, endpoint) in [(" ", from), (" -> ", to)] {
        let _ = write!(out, "{separator}{endpoint}");
        if let Some(name) = host_name(message.names, endpoint.ip()) {
            let _ = write!(out, " ({name})");
        }
    }
    let interfaces = message_interfaces(message, interface_label);
    if !interfaces.is_empty() {
        let _ = write!(out, " on {}", interfaces.join(", "));
    }
    if let Some(exchange) = message.request {
        let _ = write!(out, ", answers #{}", exchange.request);
        if let Some(latency) = exchange.latency() {
            let _ = write!(out, " after {} ms", exact_milliseconds(latency));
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
    if let (Some(correlation), Some(expected)) = (message.correlation(), message.expected_correlation) {
        let _ = write!(out, ", correlation id {correlation}, expected {expected}");
    }
    // A request that fits has no diagnosis to say this.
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
    out.push('\n');
}
