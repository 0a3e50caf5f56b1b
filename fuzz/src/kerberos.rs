//! Decodes the input as a token of the SASL mechanism GSSAPI.

use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect_payload};

use super::frame::{self, Way};

/// Checks that a token that is opened has no fault, and that its withheld bytes have no effect on how it is read.
pub fn run(token: &[u8]) {
    let catalog = super::catalog();
    let Some(plan) = catalog.token_plan("GSSAPI", token) else { return };
    frame::check_decoded(super::decoding(catalog), &Way::Payload(plan), token);

    let leaves = |token: &[u8]| {
        let mut tree = Tree::with_options(DecodeOptions::new(catalog));
        assert!(dissect_payload(plan, token, &mut tree).is_exact());
        let leaves = tree.nodes().iter().filter(|node| node.is_leaf());
        leaves.map(|leaf| (leaf.span, leaf.is_withheld)).collect::<Vec<_>>()
    };
    let original = leaves(token);
    let mut masked = token.to_vec();
    for (span, _) in original.iter().filter(|(_, is_withheld)| *is_withheld) {
        masked[span.start as usize..span.end() as usize].fill(b'*');
    }
    assert_eq!(leaves(&masked), original);
}
