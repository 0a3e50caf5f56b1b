use super::*;

#[test]
fn responses_that_differ_only_in_correlation_id_are_learned_once() {
    let catalog = Catalog::builtin();
    let plan = catalog.plan("MetadataResponse", 12).unwrap();
    let mut learner = TopicLearner::default();
    // Size, correlation id, body.
    let mut is_new =
        |correlation: u8, body: &[u8]| learner.is_new(plan, &[&[0, 0, 0, 9, 0, 0, 0, correlation], body].concat());
    assert!(is_new(1, b"orders"));
    assert!(!is_new(2, b"orders"));
    assert!(is_new(3, b"parcel"));
    assert!(!is_new(4, b"parcel"));
}
