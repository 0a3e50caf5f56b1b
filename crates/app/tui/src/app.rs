//! One open document: its panes, its input and its workers, and what actions do to them.
//!
//! The modules below carry out the actions of one subject each. [`updating`] takes over what the workers have found, and
//! [`screen`] only reads.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use kafkascope_base::text::sanitize;
use kafkascope_config::action::{Action, Motion};
use kafkascope_config::keys::Keymap;
use kafkascope_config::screen::{Arrangement, Background};
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::{Forgotten, Step};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use ratatui::layout::Rect;

use self::changing::Changing;
pub(crate) use self::dialogs::Mode;
use self::drilling::Stop;
use self::pasted::PastedPanes;
use self::reading::Reading;
use self::renaming::Renaming;
use self::tabling::Scans;
use crate::clock::Clock;
use crate::document::{Contents, Document, FirstInput};
use crate::draw::layout::{Layout, Pane, Panes};
use crate::draw::theme::Theme;
use crate::event::Effect;
use crate::following::Following;
use crate::input::prompt::{History, Question};
use crate::input::seen::{Collector, SeenValues};
use crate::input::typeahead::Typeahead;
use crate::input_progress::InputProgress;
use crate::jobs::copying::{self, CopyJob, CopyReply};
use crate::jobs::decoders::Decoders;
use crate::jobs::filter::{self, ActiveFilter};
use crate::jobs::last_search::Search;
use crate::jobs::marking::Marking;
use crate::jobs::opening::Opening;
use crate::jobs::resent::Resent;
use crate::jobs::save::Saver;
use crate::jobs::sort::{self, SortBy, SortJob};
use crate::jobs::source::Source;
use crate::jobs::worker::{Worker, Workers};
use crate::leave_request::LeaveRequest;
use crate::navigation::Navigation;
use crate::panes::help::Help;
use crate::panes::list::ListPane;
use crate::panes::view::MessagePanes;
use crate::saving::Saves;
use crate::views::{Readiness, View, ViewKind, Views};
use crate::{Index, Options, Subject};

mod changing;
mod columns;
mod dialogs;
mod drilling;
mod escaping;
mod export;
mod filtering;
mod forgetting;
mod inspecting;
mod leaving;
mod live;
mod mouse;
mod navigation;
mod packet_panes;
mod pasted;
mod reading;
mod renaming;
mod screen;
mod searching;
mod sorting;
mod tabling;
mod typeahead;
mod updating;
mod viewing;

/// An open document.
#[allow(clippy::struct_excessive_bools, reason = "they are unrelated")]
pub(super) struct App {
    pub(super) index: Arc<Index>,
    /// The messages of that index, or else pasted bytes.
    source: Source,
    pasted: PastedPanes,
    opening: Opening,
    decoding: DecodeOptions<'static>,
    subject: Subject,
    keymap: Keymap,
    pub(super) theme: Theme,
    pub(super) panes: Panes,
    pub(super) list: ListPane,
    pub(super) message: MessagePanes<'static>,
    pub(super) input: InputProgress,
    following: Following,
    /// What the index no longer has, as far as the panes have dropped it too.
    forgotten: Forgotten,
    pub(super) navigation: Navigation,
    pub(super) views: Views,
    /// The places that `Enter` has led down from, the latest at the end.
    trail: Vec<Stop>,
    scans: Scans,
    pub(super) search: Search,
    marking: Marking,
    changing: Changing,
    pub(super) filter: ActiveFilter,
    seen: Seen,
    resent: Resent,
    pub(super) sorting: Sorting,
    pub(super) saves: Saves,
    copying: Worker<CopyJob, CopyReply>,
    reading: Reading,
    decoders: Decoders,
    history: History,
    pub(super) mode: Mode,
    pub(super) typeahead: Typeahead,
    /// Shown until the next key.
    pub(super) notice: Option<Notice>,
    pub(super) has_mouse: bool,
    /// The user has pressed a key or used the mouse.
    is_touched: bool,
    /// The last action was a request to suspend, which got a warning.
    has_warned_of_suspending: bool,
    /// A worker has panicked, so results may be missing for good.
    is_impaired: bool,
    renaming: Renaming,
    workers: Workers,
    window: Rect,
    /// The time of the current update.
    clock: Clock,
    /// What the current update asks of the shell.
    effects: Vec<Effect>,
    /// Set when the document can be left, until the update ends.
    leave_request: Option<LeaveRequest>,
}

/// Values that occur in the capture, as suggestions for filters.
pub(super) struct Seen {
    pub(super) worker: Worker<(), SeenValues>,
    values: SeenValues,
}

/// The order of the list, and rows that the user has selected.
pub(super) struct Sorting {
    pub(super) worker: Worker<SortJob, Vec<u64>>,
    by: Option<SortBy>,
    pub(super) rows: BTreeSet<u64>,
}

/// A short text in the bottom line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Notice {
    pub(super) text: String,
    is_error: bool,
}

impl App {
    /// Creates the state for an input whose messages go into an empty index.
    pub(super) fn new(
        options: &Options,
        theme: Theme,
        index: Arc<Index>,
        input: FirstInput,
        window: Rect,
        now: Instant,
    ) -> Self {
        let (config, decoding) = (&options.config, options.decoding);
        let workers = Workers::new(Arc::clone(&index));
        let source = match &input {
            FirstInput::Open(Document { contents: Contents::Bytes(pasted), .. }) => Source::Pasted(Arc::clone(pasted)),
            _ => Source::Capture(Arc::clone(&index)),
        };
        let filter =
            workers.add("filtering", move |index, filter, context| filter::filter(index, decoding, filter, context));
        let sorter = workers.add("sorting", |index, job, context| sort::sort(index, &job, context));
        let mut collector = Collector::default();
        let seen = workers.add("collecting suggestions", move |index, (), context| {
            context.reply(collector.update(index, || context.is_cancelled()));
        });
        let zone = options.zone.clone();
        let saver = workers.add("saving", move |index, job, context| {
            Saver { index, decoding, zone: zone.clone() }.run(&job, context);
        });
        let copying = source.worker(&workers, "copying", move |source, job, context| {
            copying::render(source, decoding, job, context);
        });
        let mut app = Self {
            pasted: PastedPanes::default(),
            opening: Opening::new(&options.input.hints, decoding, &workers),
            decoding,
            subject: options.subject.clone(),
            keymap: config.keymap.clone(),
            theme,
            panes: Panes::new(Layout { arrangement: config.arrangement, detail: config.detail, ..Layout::default() }),
            list: ListPane::new(config.columns.clone(), config.time, options.zone.clone()),
            message: MessagePanes::default(),
            input: InputProgress::new(Arc::clone(&index), &options.subject, options.input.clone(), &workers),
            following: Following::default(),
            forgotten: Forgotten::default(),
            navigation: Navigation::default(),
            views: Views::new(options, theme, Arc::clone(&index), &workers),
            trail: Vec::new(),
            scans: Scans::new(decoding, &workers),
            search: Search::new(&source, decoding, &workers),
            marking: Marking::new(&workers),
            changing: changing::worker(decoding, &workers),
            filter: ActiveFilter::new(filter),
            seen: Seen { worker: seen, values: SeenValues::default() },
            sorting: Sorting { worker: sorter, by: None, rows: BTreeSet::new() },
            resent: Resent::new(decoding, &workers),
            saves: Saves::new(saver),
            copying,
            reading: Reading::new(&source, decoding, &workers),
            decoders: Decoders::new(options, &source, &workers),
            history: History::default(),
            mode: Mode::Normal,
            typeahead: Typeahead::default(),
            notice: None,
            has_mouse: config.mouse,
            is_touched: false,
            has_warned_of_suspending: false,
            is_impaired: false,
            renaming: Renaming::default(),
            window,
            clock: Clock::at(now),
            effects: vec![Effect::Watch(Arc::clone(&index))],
            leave_request: None,
            workers,
            source,
            index,
        };
        app.message.hex.width = config.hex_width;
        app.start(input, options.filter.clone());
        app
    }

    fn start(&mut self, input: FirstInput, filter: Option<Filter>) {
        match input {
            FirstInput::Awaited(document) => self.opening.first.start(document),
            FirstInput::Open(Document { contents: Contents::Captures(captures), control, .. }) => {
                self.input.start(captures, control);
            }
            FirstInput::Open(Document { contents: Contents::Bytes(pasted), .. }) => {
                if filter.is_some() {
                    self.fail(leaving::UNUSED_FILTER);
                }
                return self.start_pasted(&pasted);
            }
        }
        self.set_filter(filter);
    }

    fn act(&mut self, action: Action) {
        self.has_warned_of_suspending &= action == Action::Suspend;
        if self.act_while_reading(action)
            || self.act_on_pasted(action)
            || self.act_on_view(action)
            || self.act_on_packet(action)
        {
            return;
        }
        match action {
            Action::Show(view) => self.show(view),
            Action::Move(motion) => self.motion(motion),
            Action::NextPane => self.panes.focus_next(true),
            Action::PreviousPane => self.panes.focus_next(false),
            Action::Open if self.panes.focus != Pane::Tree => self.panes.focus(Pane::Tree),
            Action::Toggle if self.panes.focus == Pane::List => self.toggle_row(),
            Action::ToggleAll if self.panes.focus == Pane::List => self.panes.focus(Pane::Tree),
            Action::Open => self.open_selected_node(),
            Action::View => self.view_value(),
            Action::SelectRange => self.toggle_range(),
            Action::SideBySide => self.show_exchange(),
            Action::Compare => self.compare_with_mark(),
            Action::Sort => self.sort(SortBy::next(self.sorting.by)),
            Action::Toggle => {
                if let Some(view) = self.message.shown_mut() {
                    view.tree.toggle(&view.message);
                }
            }
            Action::ToggleAll => {
                if let Some(view) = self.message.shown_mut() {
                    view.tree.toggle_all(&view.message);
                }
            }
            Action::Escape => self.escape(),
            Action::Back => self.back(),
            Action::GoTo if self.panes.focus == Pane::Hex => self.ask(Question::Offset, ""),
            Action::GoTo => self.ask(Question::Message, ""),
            Action::NextMessage => self.move_in_list(Motion::Down),
            Action::PreviousMessage => self.move_in_list(Motion::Up),
            Action::Packet => self.cross(),
            Action::Pair => self.go_to_counterpart(),
            Action::NextProblem => self.next_problem(Step::Forward),
            Action::PreviousProblem => self.next_problem(Step::Backward),
            Action::NextInConnection => self.next_in_connection(Step::Forward),
            Action::PreviousInConnection => self.next_in_connection(Step::Backward),
            Action::SetMark => self.mode = Mode::Mark { go: false },
            Action::GoToMark => self.mode = Mode::Mark { go: true },
            Action::Page => self.panes.toggle_page(),
            Action::Theme => self.switch_theme(None),
            Action::Set => self.ask_for_change(),
            Action::Zoom => self.panes.layout.zoomed = !self.panes.layout.zoomed,
            Action::CycleLayout => {
                self.panes.layout.zoomed = false;
                self.panes.layout.is_page = false;
                let next = self.panes.layout.next(self.panes.areas.window());
                self.panes.layout.arrangement = next;
                self.notify(next.map_or("layout chosen by window size", Arrangement::name));
            }
            Action::Narrower => self.report(|app| app.panes.widen_tree(-40)),
            Action::Wider => self.report(|app| app.panes.widen_tree(40)),
            Action::Taller => self.report(|app| app.panes.heighten_list(50)),
            Action::Shorter => self.report(|app| app.panes.heighten_list(-50)),
            Action::Detail => self.panes.layout.detail = !self.panes.layout.detail,
            Action::NextBuffer => self.switch_buffer(),
            Action::Repair => self.next_repair(),
            Action::HexWidth => self.next_hex_width(),
            Action::Offsets => {
                let is_packet = self.message.packet.is_some();
                self.message.hex.offsets = self.message.hex.offsets.next(is_packet);
                self.notify(self.message.hex.offsets.name(is_packet));
            }
            Action::TimeFormat => self.next_time_format(),
            Action::Columns => self.mode = Mode::ColumnMenu,
            Action::FieldColumn => self.toggle_selected_field(),
            Action::Mouse => self.toggle_mouse(),
            Action::Stop => self.set_capturing(false),
            Action::Start => self.set_capturing(true),
            Action::Follow => self.toggle_follow(),
            Action::Pause => self.toggle_pause(),
            Action::Help => self.mode = Mode::Help(Help::new(self.help_subject())),
            Action::Redraw => self.effects.push(Effect::Clear),
            Action::Suspend => self.suspend(),
            Action::Cancel if self.cancel() => {}
            Action::Cancel | Action::Quit => self.quit(),
            Action::Search => self.ask(Question::Search, ""),
            Action::SearchNext => self.search_next(true),
            Action::SearchPrevious => self.search_next(false),
            Action::Filter => {
                let text = self.filter.text.clone().unwrap_or_default();
                self.ask(Question::Filter, &text);
                self.seen.worker.start(());
            }
            Action::Include => self.filter_by_selection(false),
            Action::Exclude => self.filter_by_selection(true),
            Action::Copy => self.open_copy_menu(),
            Action::Save => self.open_save_menu(),
        }
    }

    /// Shows a text in the bottom line.
    fn notify(&mut self, text: impl Into<String>) {
        self.notice = Some(Notice { text: sanitize(&text.into()), is_error: false });
    }

    /// Shows an error in the bottom line.
    pub(super) fn fail(&mut self, text: impl Into<String>) {
        self.notice = Some(Notice { text: sanitize(&text.into()), is_error: true });
    }

    /// Explains why something isn't possible.
    fn report(&mut self, run: impl FnOnce(&mut Self) -> Result<(), &'static str>) {
        if let Err(reason) = run(self) {
            self.notify(reason);
        }
    }

    fn motion(&mut self, motion: Motion) {
        let (areas, hex) = (self.panes.areas, self.message.hex);
        match (self.panes.focus, self.message.shown_mut()) {
            (Pane::List, _) if motion == Motion::Right => self.panes.focus(Pane::Tree),
            (Pane::List, _) => self.move_in_list(motion),
            (Pane::Tree, Some(view)) => {
                view.tree.apply(&view.message, motion, areas.tree.height);
                view.sync_hex();
                self.message.remember_field();
            }
            (Pane::Hex, Some(view)) => {
                view.hex.apply(&view.message, motion, areas.hex, hex);
                view.sync_tree(areas.tree.height);
                self.message.remember_field();
            }
            (_, None) => {}
        }
    }

    fn move_in_list(&mut self, motion: Motion) {
        let (len, height) = (self.list.len(), self.list_height());
        self.list.scroll.apply(motion, len, height);
        self.follow_if_at_end(motion, (self.list.scroll.cursor + 1, len));
    }

    fn next_hex_width(&mut self) {
        self.message.hex.width = self.message.hex.width.next();
        self.divide_window();
        let (hex, area) = (self.message.hex, self.panes.areas.hex);
        let shown = match self.message.shown() {
            Some(view) if !area.is_empty() => Some(view.hex.bytes_per_row(&view.message, area, hex)),
            _ => None,
        };
        self.notify(hex.width.describe(shown));
    }

    fn next_time_format(&mut self) {
        let mut name = self.list.next_time_format();
        // Their rows have no previous message.
        if self.list.time == TimeFormat::Delta
            && matches!(self.views.shown, ViewKind::Traffic | ViewKind::Records | ViewKind::Packets)
        {
            name = self.list.next_time_format();
        }
        self.notify(name);
    }

    /// Switches to the theme for a background, or else to the other one.
    fn switch_theme(&mut self, wanted: Option<Background>) {
        if !self.theme.has_colors() {
            return self.notify("colors are off, so there is only one theme");
        }
        let other = if self.theme.background == Background::Dark { Background::Light } else { Background::Dark };
        self.theme.background = wanted.unwrap_or(other);
        let name = if self.theme.background == Background::Dark { "dark" } else { "light" };
        self.notify(format!("{name} theme; for a {name} terminal, put theme = \"{name}\" into the settings"));
    }

    fn toggle_mouse(&mut self) {
        self.has_mouse = !self.has_mouse;
        self.effects.push(Effect::SetMouse(self.has_mouse));
        self.notify(if self.has_mouse { "mouse on" } else { "mouse off: select text as usual" });
    }

    /// Stops the first work that is running, and returns whether there was any. Incomplete results are discarded,
    /// because they would look complete.
    fn cancel(&mut self) -> bool {
        if !self.cancel_awaited_work() {
            return self.cancel_save();
        }
        self.notify("cancelled");
        true
    }

    /// Like [`App::cancel`], for the work that keys can wait for.
    fn cancel_awaited_work(&mut self) -> bool {
        if self.saves.leave_request().is_some() {
            self.saves.cancel();
        } else if self.awaited().is_some() {
            self.opening.file.cancel();
            self.opening.paste.cancel();
            self.copying.cancel();
            self.changing.cancel();
        } else if self.search.worker.is_busy() {
            self.search.worker.cancel();
        } else if self.reading.worker.is_busy() {
            self.reading.worker.cancel();
        } else if self.sorting.worker.is_busy() {
            self.sort(None);
        } else if self.cancel_scan() {
        } else if self.is_filling() {
            self.set_filter(None);
        } else if !self.views.shown.is_list() && self.readiness().1 != Readiness::Complete {
            self.views.view_mut().into_iter().for_each(View::cancel);
            self.show(ViewKind::Messages);
        } else {
            return false;
        }
        true
    }

    /// Visible rows of the list.
    fn list_height(&self) -> u64 {
        self.panes.areas.list.height.saturating_sub(1).into()
    }
}
