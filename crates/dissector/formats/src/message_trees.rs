//! Builds the trees of one message after the other, and writes the nodes of large ones on all cores.

use std::convert::Infallible;
use std::num::NonZeroUsize;
use std::ops::Range;

use kafkascope_pipeline::{Budget, fill_in_order};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, Tree, TreeMemory};
use kafkascope_render::field_tree::fill_tree;
use kafkascope_render::tree_formatter::{TreeFormatter, title};
use kafkascope_traffic::conversation::Message;

/// Nodes of a large tree that a thread writes at once.
const SLICE: usize = 4096;

/// Takes the text so far, if that is large.
pub(crate) type Flush<'f> = &'f mut dyn FnMut(&mut Vec<u8>);

/// Appends the nodes of a tree in some format.
pub(crate) trait NodeFormat: Clone + Sync {
    /// Any range of nodes gets the same text that it has in that of the whole tree.
    fn write_nodes(
        &mut self,
        out: &mut Vec<u8>,
        formatter: &TreeFormatter<'_, '_>,
        nodes: Range<usize>,
        flush: Flush<'_>,
    );

    /// Appends all nodes. The other threads have nothing else to do while a large message is rendered.
    fn write_all(
        &mut self,
        out: &mut Vec<u8>,
        formatter: &TreeFormatter<'_, '_>,
        jobs: NonZeroUsize,
        flush: Flush<'_>,
    ) {
        let count = formatter.tree.nodes().len();
        let is_on_worker = formatter.frame.len() <= Budget::TREES.max_parallel_size;
        if is_on_worker || count <= SLICE || jobs == NonZeroUsize::MIN {
            return self.write_nodes(out, formatter, 0..count, flush);
        }
        let slices = (0..count).step_by(SLICE).map(|first| first..count.min(first + SLICE));
        let write_slice = |nodes: &Range<usize>, text: &mut Vec<u8>| {
            text.clear();
            self.clone().write_nodes(text, formatter, nodes.clone(), &mut |_| {});
        };
        let Ok(()) = fill_in_order::<_, _, _, Infallible>(
            jobs,
            slices,
            || write_slice,
            |text| {
                out.extend_from_slice(text);
                flush(out);
                Ok(())
            },
        );
    }
}

/// Decodes a message, and passes its tree to a function. The next message can use the memory again.
pub(crate) fn with_tree<'p, T>(
    memory: &mut TreeMemory,
    message: &Message<'_, 'p>,
    decoding: DecodeOptions<'p>,
    function: impl FnOnce(&TreeFormatter<'_, '_>) -> T,
) -> (T, FaultSummary) {
    let catalog = decoding.catalog;
    let mut tree = Tree::reusing(std::mem::take(memory), decoding.with_topics(message.topics));
    fill_tree(&mut tree, &message.layout, message.frame);
    let result = function(&TreeFormatter::new(catalog, &tree, message, &title(catalog, message)));
    let faults = FaultSummary::of(tree.faults());
    *memory = tree.into_memory();
    (result, faults)
}
