//! What components ask of each other, and of the document that they belong to.

use std::sync::Arc;

use kafkascope_config::action::{Action, Motion, ViewKind};
use kafkascope_config::screen::Background;
use kafkascope_index::Step;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_query::filter::Filter;

use super::mode::Mode;
use crate::draw::layout::Pane;
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::input::typeahead::Deferred;
use crate::jobs::search::Extent;
use crate::jobs::target::Target;
use crate::leave_request::LeaveRequest;
use crate::message::pattern::Match;
use crate::panes::view::Destination;
use crate::saving::Save;

/// Requests in the order in which they are carried out. Each is finished, with all that it leads to, before the next.
#[derive(Default)]
#[must_use = "nothing happens unless the app gets them"]
pub(crate) struct Requests(Vec<Request>);

pub(crate) enum Request {
    List(ListRequest),
    Inspector(InspectorRequest),
    Tables(TablesRequest),
    Dialogs(DialogRequest),
    Input(InputRequest),

    /// Show a text in the bottom line.
    Notify(String),
    /// Show an error in the bottom line.
    Fail(String),
    ClearNotice,
    Focus(Pane),
    /// Dragging the mouse selects a range in this pane, until the button is released.
    DragSelectsIn(Pane),
    SetTheme(Background),
    Effect(Effect),

    /// Run an action as soon as the results that it depends on exist.
    Submit(Action),
    /// Do this before all keys that are waiting.
    Defer(Deferred),
    /// Defer something, and tell the user what the keys are waiting for.
    Wait(&'static str, Deferred),
    DropWaitingKeys,
    /// Stop the first work that is running.
    Cancel,

    /// Go to the message, time, packet or offset that was typed.
    GoTo {
        text: String,
        in_bytes: bool,
    },
    /// Go to a message. What the bottom line says matters more than what the list has to say about that.
    JumpKeepingNotice(u64),
    /// The user has moved the cursor of the list or of a table, which can start or stop following.
    CursorMoved {
        motion: Motion,
        is_at_last_row: bool,
    },
    /// Search whatever has the focus for the text that was typed.
    Search(String),
    /// Let the list change its filter so that, in a table, `Esc` undoes that before it leaves the view.
    UndoableFilter(ListRequest),
    /// The user has pressed a letter in the menu of what to save.
    ChooseWhatToSave(char),
    /// Leave the document as soon as nothing is lost by that.
    Leave(LeaveRequest),
}

pub(crate) enum ListRequest {
    /// Go to a message, and remember where the cursor was.
    Jump(u64),
    Move(Motion),
    ScrollToTop,
    Follow(bool),
    /// List the messages that have arrived.
    CountMessages,
    /// Restore the order of the capture, if the list is sorted.
    Unsort,
    /// List messages instead of exchanges.
    LeaveExchanges,
    /// Return to an earlier filter and message.
    Restore {
        filter: Option<Box<Filter>>,
        message: Option<u64>,
    },
    /// Apply a filter that the user has typed.
    EnterFilter(String),
    /// Apply a filter that the user didn't type.
    ReplaceFilter(String),
    /// List only those of the listed messages that match a filter.
    NarrowFilter(String),
    /// Ask which property of the selected message to add to the filter.
    AskForCondition {
        is_excluded: bool,
    },
    SetMark(char),
    GoToMark(char),
    /// The user has pressed a letter in the menu of columns.
    ToggleColumn(char),
    /// Add the column of a field, or remove it.
    ToggleField(String),
    /// Search for the last pattern, beginning with a part of the selected message.
    Search {
        in_start: Extent,
        forward: bool,
    },
    /// Go to the next message with a fault or an error code.
    FindProblem(Step),
}

pub(crate) enum InspectorRequest {
    /// Show a packet instead of the selected message, or that message again.
    ShowPacket(Option<u64>),
    SelectPacketByte {
        packet: u64,
        offset: u32,
    },
    /// What to select in a message as soon as that is shown.
    SetDestination(Option<(u64, Destination)>),
    /// Select the destination now, if its message is shown already.
    GoToDestination,
    /// Put the cursor on a match in the shown message.
    ShowMatch {
        searched: Arc<DecodedMessage<'static>>,
        found: Match,
    },
    /// Search for a new pattern, from the cursor on.
    SearchFromCursor,
    /// Decode the message again, because topics have got new names.
    DecodeAgain,
    /// Try a value or bytes in a copy of the message.
    Change(String),
    /// The user has pressed a letter in the menu of what to copy.
    Copy(char),
    /// Save the changed copy in the format with this letter.
    SaveChangedCopy(char),
    /// Compare the selected message with the one that has this mark.
    CompareWith(char),
    /// Show the request and the response of the selected exchange side by side.
    ShowExchange,
    /// Read the same field in the array element with this index.
    GoToElement(String),
    /// Close the viewer and the comparison.
    CloseOverlay,
}

#[derive(Clone, Copy)]
pub(crate) enum TablesRequest {
    Show(ViewKind),
    /// Go to a table of the overview, by the title of its first column.
    GoToTable(&'static str),
    /// The list has gone to this message.
    MessageSelected(u64),
    /// The list has lost this selected message, because the index has forgotten it.
    SelectionForgotten(u64),
    /// Go from the byte at the cursor to its packet, or from a packet to its message.
    SwitchPacketAndMessage,
    /// Select the record with this offset as soon as the view has all of them.
    SeekRecord(i64),
    /// Stop the work on all rows, because they are about to change.
    CancelScan,
    /// Undo whatever would keep new rows off the screen.
    UncoverNewest,
    /// Topics have got new names.
    RenameTopics,
    /// The user has pressed a letter in the menu of what to copy from a table.
    Copy(char),
    Save,
}

pub(crate) enum DialogRequest {
    Open(Box<Mode>),
    Ask(Question),
    /// Ask for a filter, and propose this one.
    EditFilter(String),
    /// Show an invalid filter for correction.
    CorrectFilter(String),
    /// Let the user recall a filter as if it had been typed.
    RememberFilter(String),
    AskFileName {
        save: Box<Save>,
        question: Question,
        proposal: String,
    },
}

pub(crate) enum InputRequest {
    /// Open a capture, a folder, a pipe or a file of bytes instead of what is shown, which stays if that fails.
    OpenFile(String),
    /// Show the bytes in pasted text above what is shown.
    OpenPaste(String),
    /// Take the names of topics from the broker at a URL that the user has typed.
    AskBroker(String),
    /// Save under the name that the user has entered, or ask whether to replace that file.
    SaveAs(Box<Save>, String),
    Save(Box<Save>, Target),
    /// Leave, although the captured packets are lost.
    LeaveUnsaved(LeaveRequest),
}

/// Asks to show a text in the bottom line.
pub(crate) fn notify(text: impl Into<String>) -> Requests {
    Request::Notify(text.into()).into()
}

/// Asks to show an error in the bottom line.
pub(crate) fn fail(text: impl Into<String>) -> Requests {
    Request::Fail(text.into()).into()
}

/// Says why an action that needs the selected message does nothing.
pub(crate) fn nothing_listed() -> Requests {
    notify("no messages are listed")
}

/// Asks for the name of the file to save to.
pub(crate) fn ask_file_name(save: Save, question: Question, proposal: impl Into<String>) -> Requests {
    DialogRequest::AskFileName { save: Box::new(save), question, proposal: proposal.into() }.into()
}

impl Requests {
    pub(crate) fn none() -> Self {
        Self::default()
    }

    pub(crate) fn push(&mut self, next: impl Into<Self>) {
        self.0.extend(next.into().0);
    }

    /// These requests, followed by others.
    pub(crate) fn and(mut self, next: impl Into<Self>) -> Self {
        self.push(next);
        self
    }

    /// Whether something couldn't be done yet, and asks to wait.
    pub(crate) fn has_wait(&self) -> bool {
        self.0.iter().any(|request| matches!(request, Request::Wait(..)))
    }
}

impl IntoIterator for Requests {
    type Item = Request;
    type IntoIter = std::vec::IntoIter<Request>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl From<Request> for Requests {
    fn from(request: Request) -> Self {
        Self(vec![request])
    }
}

/// Lets the contents of a variant of [`Request`] stand for that request.
macro_rules! stands_for_request {
    ($($contents:ty => $variant:path),+ $(,)?) => {$(
        impl From<$contents> for Requests {
            fn from(contents: $contents) -> Self {
                $variant(contents).into()
            }
        }
    )+};
}

stands_for_request! {
    ListRequest => Request::List,
    InspectorRequest => Request::Inspector,
    TablesRequest => Request::Tables,
    DialogRequest => Request::Dialogs,
    InputRequest => Request::Input,
    Effect => Request::Effect,
}

/// Asks to open a dialog.
impl From<Mode> for Requests {
    fn from(mode: Mode) -> Self {
        DialogRequest::Open(Box::new(mode)).into()
    }
}
