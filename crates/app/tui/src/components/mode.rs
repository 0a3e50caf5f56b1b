//! The dialogs that can be open.

use crate::input::prompt::Prompt;
use crate::jobs::target::Target;
use crate::leave_request::LeaveRequest;
use crate::message::condition::Condition;
use crate::panes::help::Help;
use crate::panes::save_dialog::SaveDialog;
use crate::saving::Save;

/// What keys do. A dialog owns all that it is about, so closing it leaves nothing behind.
pub(crate) enum Mode {
    /// Their bindings apply.
    Normal,
    /// The next letter is the mark to set.
    SetMark,
    /// The next letter is the mark to go to.
    GoToMark,
    /// The next letter is the mark to compare with.
    Compare,
    Prompt(Prompt),
    Help(Help),
    CopyMenu,
    TableCopyMenu,
    ColumnMenu,
    /// Asks which condition to add to the filter, or to exclude.
    ConditionMenu {
        conditions: Vec<(char, Condition)>,
        is_excluded: bool,
    },
    SaveMenu,
    /// Asks for the format of the selected messages.
    Save(SaveDialog),
    /// Asks for the format of a changed copy.
    SaveChangedCopyMenu,
    /// Asks whether to lose a live capture.
    Leave(LeaveRequest),
    /// Asks for the name of a file.
    FileName(Prompt, Save),
    /// Asks whether to replace a file.
    Replace(Target, Save),
}
