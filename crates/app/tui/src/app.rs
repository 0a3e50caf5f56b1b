//! One open document. It owns the [components](crate::components), and decides which of them gets an action.
//!
//! [`keys`] and [`mouse`] bring the user's input here, [`routing`] passes on what the components ask for, and
//! [`updating`] lets them take the results of their workers. No other module can change an `App`.

mod keys;
mod mouse;
mod routing;
mod updating;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use kafkascope_config::action::{Action, Motion};
use kafkascope_config::screen::{Arrangement, Background};
use kafkascope_index::Forgotten;
use ratatui::layout::Rect;

use crate::clock::Clock;
use crate::components::context::{Context, PastedPanes};
use crate::components::dialogs::Dialogs;
use crate::components::input::Input;
use crate::components::inspector::Inspector;
use crate::components::list::List;
use crate::components::mode::Mode;
use crate::components::request::{DialogRequest, Request, Requests, TablesRequest, notify};
use crate::components::tables::Tables;
use crate::document::{Contents, Document, FirstInput};
use crate::draw::layout::{Layout, Pane, Panes};
use crate::draw::theme::Theme;
use crate::event::Effect;
use crate::input::prompt::Question;
use crate::input::typeahead::Typeahead;
use crate::jobs::source::Source;
use crate::jobs::worker::Workers;
use crate::leave_request::{LeaveRequest, Typed};
use crate::panes::help::Help;
use crate::pasted::Pasted;
use crate::screen::{Notice, Screen};
use crate::{Index, Options};

/// What the user is told if the filter of the command line meets bytes without a capture.
const UNUSED_FILTER: &str = "the filter isn't applied, because filtering needs a capture";

/// An open document.
pub(crate) struct App {
    context: Context,
    list: List,
    inspector: Inspector,
    tables: Tables,
    dialogs: Dialogs,
    input: Input,
    typeahead: Typeahead,
    /// Shown until the next key.
    notice: Option<Notice>,
    has_mouse: bool,
    /// The user has pressed a key or used the mouse.
    is_touched: bool,
    /// A worker has panicked, so results may be missing for good.
    has_panicked: bool,
    workers: Workers,
    /// What the current update asks of the shell.
    effects: Vec<Effect>,
}

/// What the tables read of an [`App`]. A method would borrow the tables as well, so that they couldn't change.
macro_rules! around {
    ($app:ident) => {
        $crate::components::tables::Around {
            context: &$app.context,
            input: $app.input.progress(),
            list: &$app.list,
            inspector: &$app.inspector,
        }
    };
}
use around;

impl App {
    /// Creates the state for an input whose messages go into an empty index.
    pub(crate) fn new(
        options: &Options,
        theme: Theme,
        index: Arc<Index>,
        input: FirstInput,
        window: Rect,
        now: Instant,
    ) -> Self {
        let config = &options.config;
        let workers = Workers::new(Arc::clone(&index));
        let source = match &input {
            FirstInput::Open(Document { contents: Contents::Bytes(pasted), .. }) => Source::Pasted(Arc::clone(pasted)),
            _ => Source::Capture(Arc::clone(&index)),
        };
        let context = Context {
            index,
            forgotten: Forgotten::default(),
            source,
            decoding: options.decoding,
            subject: options.subject.clone(),
            keymap: config.keymap(),
            theme,
            window,
            panes: Panes::new(Layout { arrangement: config.arrangement, detail: config.detail, ..Layout::default() }),
            pasted: PastedPanes::default(),
            clock: Clock::at(now),
        };
        let mut app = Self {
            list: List::new(options, &context.source, &workers),
            inspector: Inspector::new(options, &context.source, &workers),
            tables: Tables::new(options, &context, &workers),
            dialogs: Dialogs::new(options, &workers),
            input: Input::start(input, options, &context, &workers),
            typeahead: Typeahead::default(),
            notice: None,
            has_mouse: config.mouse,
            is_touched: false,
            has_panicked: false,
            effects: vec![Effect::Watch(Arc::clone(&context.index))],
            workers,
            context,
        };
        if let Some(pasted) = app.context.source.pasted().cloned() {
            app.start_pasted(&pasted, options);
        } else {
            let requests = app.list.set_filter(options.filter.clone(), &app.context);
            app.handle(requests);
        }
        app
    }

    /// Starts at the first wrong byte, if there is one.
    fn start_pasted(&mut self, pasted: &Pasted<'_>, options: &Options) {
        if options.filter.is_some() {
            self.notice = Some(Notice::error(UNUSED_FILTER));
        }
        self.list.start_pasted(pasted);
        if pasted.first_malformed.is_some() {
            self.context.panes.focus(Pane::Hex);
        } else if pasted.len() == 1 {
            self.context.panes.focus(Pane::Tree);
        }
    }

    /// The components as the user sees them.
    pub(crate) fn screen(&self) -> Screen<'_> {
        Screen {
            context: &self.context,
            list: &self.list,
            inspector: &self.inspector,
            tables: &self.tables,
            mode: self.dialogs.mode(),
            selected_entry: self.dialogs.selected_entry(),
            input: self.input.progress(),
            saves: self.input.saves(),
            typeahead: &self.typeahead,
            notice: self.notice.as_ref(),
            has_panicked: self.has_panicked,
        }
    }

    /// Runs an action. What covers the list and its message may give the action a meaning of its own.
    fn act(&mut self, action: Action) {
        self.input.note_action(action);
        let requests = self
            .inspector
            .act_in_overlay(action, &self.context, &self.list, self.input.progress())
            .or_else(|| self.act_on_pasted(action))
            .or_else(|| self.tables.act(action, around!(self)))
            .or_else(|| self.inspector.act_on_packet(action, &self.context))
            .unwrap_or_else(|| self.act_as_usual(action));
        self.handle(requests);
    }

    /// Runs an action if pasted bytes are shown. Returns `None` if it's the same as for a capture.
    fn act_on_pasted(&mut self, action: Action) -> Option<Requests> {
        self.context.source.pasted()?;
        self.context.pasted.was_in_list |= self.context.has_focus(Pane::List) && self.context.source.len() > 1;
        match action {
            Action::Escape if self.screen().escape_closes_paste() => Some(self.act_as_usual(Action::Quit)),
            Action::Save if !self.inspector.panes().has_changed_copy() => {
                let key = self.context.first_key(Action::Copy).unwrap_or_else(|| "copy".to_owned());
                Some(notify(format!("saving messages needs a capture; {key} and a capital letter saves bytes or JSON")))
            }
            _ => self.context.refuse_without_capture(action),
        }
    }

    /// Gives an action to its component. Those for the window as a whole are carried out here.
    fn act_as_usual(&mut self, action: Action) -> Requests {
        let is_in_list = self.context.has_focus(Pane::List);
        let panes = &mut self.context.panes;
        match action {
            Action::Open if panes.focus != Pane::Tree => panes.focus(Pane::Tree),
            Action::Move(Motion::Right) | Action::ToggleAll if is_in_list => panes.focus(Pane::Tree),
            Action::Move(_) | Action::Toggle if is_in_list => return self.list.act(action, &self.context),
            Action::NextMessage
            | Action::PreviousMessage
            | Action::Sort
            | Action::Back
            | Action::Pair
            | Action::NextInConnection
            | Action::PreviousInConnection
            | Action::SetMark
            | Action::GoToMark
            | Action::Columns
            | Action::Clear
            | Action::Filter => return self.list.act(action, &self.context),
            Action::Move(_)
            | Action::Toggle
            | Action::ToggleAll
            | Action::Open
            | Action::View
            | Action::SelectRange
            | Action::NextBuffer
            | Action::Offsets
            | Action::Decimal
            | Action::Origin
            | Action::SideBySide
            | Action::Compare
            | Action::Set
            | Action::Repair
            | Action::Copy
            | Action::NextProblem
            | Action::PreviousProblem
            | Action::SearchNext
            | Action::SearchPrevious
            | Action::Include
            | Action::Exclude
            | Action::FieldColumn => return self.inspector.act(action, &self.context, &self.list),
            Action::Cancel => return self.cancel().unwrap_or_else(|| self.act_as_usual(Action::Quit)),
            Action::Stop
            | Action::Start
            | Action::Follow
            | Action::Pause
            | Action::Suspend
            | Action::Save
            | Action::Quit => return self.input.act(action, &self.context, &self.list),
            Action::Show(view) => return TablesRequest::Show(view).into(),
            Action::Packet => return TablesRequest::SwitchPacketAndMessage.into(),
            Action::GoTo if panes.focus == Pane::Hex => return DialogRequest::Ask(Question::Offset).into(),
            Action::GoTo => return DialogRequest::Ask(Question::Message).into(),
            Action::Search => return DialogRequest::Ask(Question::Search).into(),
            Action::Help => return Mode::Help(Help::new(self.screen().help_subject())).into(),
            Action::Escape => return self.escape(),
            Action::NextPane => panes.focus_next(true),
            Action::PreviousPane => panes.focus_next(false),
            Action::Page => panes.toggle_page(),
            Action::Zoom => panes.layout.zoomed = !panes.layout.zoomed,
            Action::Detail => panes.layout.detail = !panes.layout.detail,
            Action::CycleLayout => return notify(next_arrangement(panes)),
            Action::Narrower => return explain(panes.widen_tree(-40)),
            Action::Wider => return explain(panes.widen_tree(40)),
            Action::Taller => return explain(panes.heighten_list(50)),
            Action::Shorter => return explain(panes.heighten_list(-50)),
            Action::HexWidth => return self.next_hex_width(),
            Action::TimeFormat => return self.list.next_time_format(self.tables.shown()),
            Action::Theme => return self.switch_theme(None),
            Action::Mouse => return self.toggle_mouse(),
            Action::Redraw => self.effects.push(Effect::Clear),
        }
        Requests::none()
    }

    fn next_hex_width(&mut self) -> Requests {
        self.inspector.next_hex_width();
        self.divide_window();
        notify(self.inspector.describe_hex_width(&self.context))
    }

    /// Switches to the theme for a background, or else to the other one.
    fn switch_theme(&mut self, wanted: Option<Background>) -> Requests {
        let theme = &mut self.context.theme;
        if !theme.has_colors() {
            return notify("colors are off, so there is only one theme");
        }
        let other = if theme.background == Background::Dark { Background::Light } else { Background::Dark };
        theme.background = wanted.unwrap_or(other);
        let name = if theme.background == Background::Dark { "dark" } else { "light" };
        notify(format!("{name} theme; for a {name} terminal, put theme = \"{name}\" into the settings"))
    }

    fn toggle_mouse(&mut self) -> Requests {
        self.has_mouse = !self.has_mouse;
        self.effects.push(Effect::SetMouse(self.has_mouse));
        notify(if self.has_mouse { "mouse on" } else { "mouse off: select text as usual" })
    }

    pub(crate) fn context(&self) -> &Context {
        &self.context
    }

    pub(crate) fn has_mouse(&self) -> bool {
        self.has_mouse
    }

    pub(crate) fn has_decimal_offsets(&self) -> bool {
        self.inspector.offsets().is_decimal
    }

    /// Puts this UI of pasted bytes above another one, whose files must not be overwritten meanwhile.
    pub(crate) fn cover(&mut self, below: &App) {
        self.context.pasted.is_above = true;
        self.context.pasted.covers_live = below.screen().live_line().is_some();
        self.context.subject.inputs.clone_from(&below.context.subject.inputs);
    }

    /// Keeps the settings that the user has changed while pasted bytes covered this document.
    pub(crate) fn uncover(&mut self, above: &App) {
        self.has_mouse = above.has_mouse;
        self.context.theme = above.context.theme;
        self.inspector.set_decimal(above.has_decimal_offsets());
    }

    /// Takes the keys that were typed for this document, and what the previous one has left to say.
    pub(crate) fn take_over(&mut self, typed: VecDeque<Typed>, notice: Option<String>) {
        self.is_touched |= !typed.is_empty();
        self.typeahead.extend(typed);
        if let Some(notice) = notice {
            self.handle(notify(notice));
        }
    }

    /// Leaves the document as soon as nothing is lost by that.
    pub(crate) fn leave(&mut self, request: LeaveRequest) {
        self.handle(Request::Leave(request));
    }

    /// Takes the request to leave that nothing delays any more, with all keys that follow it.
    pub(crate) fn take_leave_request(&mut self) -> Option<LeaveRequest> {
        let mut request = self.input.take_granted_leave()?;
        request.typed.extend(self.typeahead.take_typed());
        Some(request)
    }

    /// What the user has to know when the document is replaced.
    pub(crate) fn what_ends_with_it(&self) -> Option<String> {
        if self.context.subject.proxy.is_some() {
            return Some("the proxy still forwards, but its traffic is no longer shown or saved".to_owned());
        }
        if let Some(recording) = &self.context.subject.recording {
            return Some(format!("the recording to {recording} has ended"));
        }
        (self.input.was_no_capture() && self.list.filter().text.is_some()).then(|| UNUSED_FILTER.to_owned())
    }

    /// Prepares for the end that a signal has asked for. Returns the files of the running and the waiting saves.
    pub(crate) fn finish_saves(&mut self) -> Vec<String> {
        self.typeahead.keep_only_saves();
        self.input.keep_outcomes();
        self.input.saves().target().into_iter().chain(self.typeahead.targets()).map(ToString::to_string).collect()
    }

    /// How the saves have ended since [`App::finish_saves`].
    pub(crate) fn take_save_outcomes(&mut self) -> Vec<Result<String, String>> {
        self.input.take_outcomes()
    }

    /// What is lost if the document is closed now.
    pub(crate) fn loss(&self) -> Option<String> {
        self.input.loss()
    }

    /// Whether a saved file lacks packets that the UI has missed.
    pub(crate) fn has_partial_save(&self) -> bool {
        self.input.saves().has_partial_file()
    }

    /// Ends the input. The work on it ends when the document is dropped.
    pub(crate) fn close(&mut self) -> Vec<Effect> {
        self.input.progress().close();
        self.take_effects()
    }
}

#[cfg(test)]
impl App {
    pub(crate) fn theme_mut(&mut self) -> &mut Theme {
        &mut self.context.theme
    }

    pub(crate) fn inspector_mut(&mut self) -> &mut Inspector {
        &mut self.inspector
    }
}

/// Arranges the panes in the next way, and returns its name.
fn next_arrangement(panes: &mut Panes) -> &'static str {
    panes.layout.zoomed = false;
    panes.layout.is_page = false;
    panes.layout.arrangement = panes.layout.next(panes.areas.window());
    panes.layout.arrangement.map_or("layout chosen by window size", Arrangement::name)
}

/// Says why something isn't possible.
fn explain(outcome: Result<(), &'static str>) -> Requests {
    outcome.err().map_or_else(Requests::none, notify)
}
