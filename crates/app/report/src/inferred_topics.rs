//! The inferred names of topics for folded traffic, which is made without the models.

use kafkascope_formats::grouping::fold::InferredTopics;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_pipeline::{self as pipeline, Input};
use kafkascope_protocol::dissect::DecodeOptions;

/// Reads all of the input, which takes about as long as its statistics.
pub fn infer<'p>(input: Input<'_, 'p>, decoding: DecodeOptions<'p>) -> InferredTopics {
    let mut analysis = Analysis::new(decoding, Needs { partitions: true, ..Needs::default() }, None);
    // Only writing could fail.
    if pipeline::run(input, &mut analysis).is_err() {
        return InferredTopics::default();
    }
    let names = &analysis.models().names;
    InferredTopics { names: names.inferred_names(), note: names.inference_note() }
}
