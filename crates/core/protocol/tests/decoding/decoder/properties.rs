//! Properties of all messages in all versions, checked with minimal and random instances.

use kafkascope_protocol::protocol::Catalog;
use proptest::{prop_assert, prop_assert_eq};

use super::support::Subject;

#[test]
fn decodes_minimal_messages() {
    let catalog = Catalog::builtin();
    for subject in Subject::all(&catalog) {
        let (outcome, faults) = subject.check_tree(&subject.minimal(), 0).unwrap();
        assert!(outcome.is_exact(), "{}: {outcome:?} {faults:?}", subject.name());
    }
}

#[test]
fn decodes_and_reencodes_random_messages() {
    let catalog = Catalog::builtin();
    for subject in Subject::all(&catalog) {
        subject.check_random(8, |bytes| {
            let (outcome, faults) = subject.check_tree(bytes, 0)?;
            prop_assert!(outcome.is_exact(), "{:?} {:?}", outcome, faults);
            let encoded = subject.reencode(bytes);
            prop_assert_eq!(encoded.as_deref(), Some(bytes));
            Ok(())
        });
    }
}
