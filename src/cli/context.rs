//! What every command gets besides its own arguments.

use super::input::Input;
use super::output::Output;
use super::terminal::Terminal;

/// The options that commands have in common, [resolved](super::resolve) and checked.
pub(super) struct Context {
    pub(super) input: Input,
    pub(super) output: Output,
    pub(super) terminal: Terminal,
}
