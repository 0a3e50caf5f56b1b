//! Reads the input as what a terminal sends.

use kafkascope_tui::describe_input;

/// On its own, this key ends a paste.
const CTRL_C: u8 = 3;

/// The input is keys, clicks and pastes.
pub fn run(data: &[u8]) {
    let events = describe_input([data].into_iter());
    assert!(events.len() <= data.len(), "{events:?}");
    if !data.contains(&CTRL_C) {
        assert_eq!(describe_input(data.chunks(1)), events);
    }
}
