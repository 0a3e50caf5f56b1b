//! Searches for the mistake in a request or response.

use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout, NullVisitor, Tree, dissect};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::repair::Repairer;

use super::check_text;

/// The first three bytes select the API, the version and the side. The rest is the message without its size.
pub fn run(data: &[u8]) {
    let Some((&[api, version, side], message)) = data.split_first_chunk() else { return };
    let catalog = super::catalog();
    let key = catalog.apis()[usize::from(api) % catalog.apis().len()].key;
    let side = if side & 1 == 0 { Side::Request } else { Side::Response };
    let version = i16::from(version) % (catalog.api_versions(key, side).last.max(0) + 1);
    let Some(plan) = catalog.api_plan(key, side, version) else { return };
    let (layout, options) = (MessageLayout::new(catalog, plan, side), DecodeOptions::new(catalog));
    let frame = [&(message.len() as u32).to_be_bytes(), message].concat();
    let Some(diagnosis) = Repairer::default().diagnose(options, &layout, &frame) else {
        assert!(dissect(&layout, &frame, &mut NullVisitor).is_exact(), "a malformed message has no diagnosis");
        return;
    };
    for repair in &diagnosis.repairs {
        let (layout, repaired) = repair.apply(catalog, &layout, &frame).expect("a repair can be applied");
        assert!(dissect(&layout, &repaired, &mut NullVisitor).is_exact(), "doesn't fit: {}", repair.text());
    }
    // Other bytes in place of the withheld ones must give the same dump.
    let mut tree = Tree::with_options(options);
    dissect(&layout, &frame, &mut tree);
    let mut other = frame.clone();
    for span in tree.nodes().iter().filter(|node| node.is_withheld && node.span.buffer == 0).map(|node| node.span) {
        other[span.start as usize..span.end() as usize].iter_mut().for_each(|byte| *byte = !*byte);
    }
    assert_eq!(diagnosis.lines(&frame), diagnosis.lines(&other), "withheld bytes are shown");
    check_text(&diagnosis.lines(&frame).join("\n"));
}
