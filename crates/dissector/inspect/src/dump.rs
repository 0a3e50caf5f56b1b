//! The bytes of messages: with offsets and text like `tshark -x`, or with their regions above a tree.

use std::io::{self, Write};

use kafkascope_base::units::byte_count;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::escape;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::hex_dump::{legend_of, ruler, write_annotated_hex, write_dump, write_numbered_hex};
use kafkascope_pipeline::{Input, Summary};
use kafkascope_protocol::dissect::{BUFFER_PREFIX, Marks, NodeKind, Scope};
use kafkascope_render::regions::{Region, RegionRun, region_of};
use kafkascope_render::tree_formatter::{ECHO_NOTE, TreeFormatter};

use super::privacy::{Contents, Privacy};
use super::reader;

/// Bytes that are printed above a tree: this many of the frame, and as many of all its decompressed data.
const MAX_ABOVE_TREE: usize = 512;

/// Writes each message below a heading: its frame, and then its decompressed data. Secrets are masked.
pub fn write<'p>(input: Input<'_, 'p>, options: &FormatOptions<'p>, out: &mut dyn Write) -> io::Result<Summary> {
    let mut separator = "";
    reader::read(input, options, &mut |captured| {
        let message = captured.decode(options);
        let privacy = Privacy::new(&message.describer(), Contents::Shown);
        for buffer in 0..message.buffers() {
            let (number, bytes) = (message.number, message.buffer(buffer));
            let size = byte_count(bytes.len() as u64);
            let about = match (buffer, captured.envelope.layout.cut()) {
                (0, Some(cut)) => format!("{}, truncated after {size} by {}", message.label(), cut.found()),
                (0, None) if captured.envelope.layout.marks.has(Marks::MASKED_ECHO) => {
                    format!("{}, {size}, {ECHO_NOTE}", message.label())
                }
                (0, None) => format!("{}, {size}", message.label()),
                _ => format!("decompressed buffer {BUFFER_PREFIX}{buffer}, {size}"),
            };
            writeln!(out, "{separator}#{number} {}", escape::visible(&about))?;
            separator = "\n";
            let is_withheld = |at| message.node_at(buffer, at).is_none_or(|leaf| privacy.is_hidden(leaf as usize));
            write_dump(out, bytes, is_withheld)?;
        }
        out.flush()
    })
}

/// Writes the bytes of a tree with their regions, as `layout` does, in at most `width` columns. Secrets are masked.
pub fn write_above_tree(out: &mut String, formatter: &TreeFormatter<'_, '_>, colors: Colors, width: usize) {
    let privacy = Privacy::new(formatter, Contents::Shown);
    let frame = Excerpt::new(formatter, &privacy, 0, MAX_ABOVE_TREE);
    let mut omitted = formatter.frame.len() - frame.bytes.len();
    let mut excerpts = vec![(None, frame)];
    let mut room = MAX_ABOVE_TREE;
    for (number, buffer) in (1..).zip(formatter.tree.buffers()) {
        let length = buffer.len().min(room);
        if length > 0 {
            let title = format!("decompressed buffer {BUFFER_PREFIX}{number}, {}", byte_count(buffer.len() as u64));
            excerpts.push((Some(title), Excerpt::new(formatter, &privacy, number, length)));
        }
        omitted += buffer.len() - length;
        room -= length;
    }

    let push_line = |out: &mut String, line: &str| out.extend([line, "\n"]);
    push_line(out, &colors.dim(ruler()));
    for (title, excerpt) in &excerpts {
        if let Some(title) = title {
            push_line(out, &colors.heading(title));
        }
        match &excerpt.regions {
            Some(regions) => write_annotated_hex(out, &excerpt.bytes, regions, colors),
            None => write_numbered_hex(out, &excerpt.bytes),
        }
    }
    if omitted > 0 {
        let text = format!("{} not shown; the terminal UI has all", byte_count(omitted as u64));
        push_line(out, &colors.dim(text));
    }
    let runs = || excerpts.iter().flat_map(|(_, excerpt)| excerpt.regions.iter().flatten());
    if runs().next().is_some() {
        let used = Region::ALL.into_iter().filter(|region| runs().any(|run| run.region == *region));
        for line in legend_of(used, width, colors) {
            push_line(out, &line);
        }
    }
    out.push('\n');
}

/// The start of a frame or of decompressed data.
struct Excerpt {
    /// Those that are withheld are `None`.
    bytes: Vec<Option<u8>>,
    /// `None` if some bytes have no region, as those of a payload on its own.
    regions: Option<Vec<RegionRun>>,
}

impl Excerpt {
    /// Takes at most `length` bytes of a buffer of a tree.
    fn new(formatter: &TreeFormatter<'_, '_>, privacy: &Privacy, buffer: u32, length: usize) -> Self {
        let tree = formatter.tree;
        let is_framing = |child: usize| {
            let kind = tree.nodes().get(child).map(|node| node.kind);
            matches!(kind, Some(NodeKind::Scope(Scope::Frame | Scope::Header(..) | Scope::Batch(..))))
        };
        let mut has_regions = tree.children(0).any(is_framing);
        let mut bytes = Vec::new();
        let mut runs: Vec<RegionRun> = Vec::new();
        // The leaves cover their buffer in order.
        let leaves = tree.nodes().iter().enumerate().filter(|(_, node)| node.is_leaf() && node.span.buffer == buffer);
        for (index, leaf) in leaves {
            let start = bytes.len();
            if start == length {
                break;
            }
            let is_hidden = privacy.is_hidden(index);
            let own = tree.bytes(formatter.frame, leaf.span).iter().take(length - start);
            bytes.extend(own.map(|byte| if is_hidden { None } else { Some(*byte) }));
            let len = (bytes.len() - start) as u32;
            match (region_of(tree, index), runs.last_mut()) {
                _ if len == 0 => {}
                (None, _) => has_regions = false,
                (Some(region), Some(last)) if last.region == region => last.len += len,
                (Some(region), _) => runs.push(RegionRun { start: start as u32, len, region }),
            }
        }
        Self { bytes, regions: has_regions.then_some(runs) }
    }
}
