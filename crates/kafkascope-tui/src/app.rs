//! The state of the UI, and what keys do to it.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::thread::{Scope, ScopedJoinHandle};
use std::time::Duration;

use drilling::Stop;
use kafkascope_base::text::sanitize;
use kafkascope_config::action::{Action, Motion};
use kafkascope_config::keys::{Key, Keymap, Pressed};
use kafkascope_config::screen::Arrangement;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::matching::Matches as FilterReply;
use kafkascope_index::{Forgotten, MessageIndex, Status, Step};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_report::message::decoded::DecodedMessage;
use leaving::Leaving;
use pasted::PastedPanes;
use reading::Reading;
use recording::Recording;
use renaming::Renaming;
use tabling::Scans;
use typeahead::Typeahead;

use self::rate::Rate;
use super::draw::layout::{Layout, Pane, Panes};
use super::draw::theme::Theme;
use super::input::command::Command;
use super::input::piped::PipedInput;
use super::input::prompt::{Input, Prompt, Question};
use super::input::seen::{Collector, SeenValues};
use super::jobs::filter::{self, ActiveFilter};
use super::jobs::opening::Opening;
use super::jobs::save::{Export, Saver};
use super::jobs::search::{self, Search};
use super::jobs::selected;
use super::jobs::sort::{self, SortBy, SortJob};
use super::jobs::source::Source;
use super::jobs::target::Target;
use super::jobs::worker::{Threads, Worker};
use super::jobs::{self, rows};
use super::message::condition::Condition;
use super::message::dissection::packet::Packet;
use super::message::pattern::Pattern;
use super::panes::buttons::{Buttons, unbound_hint};
use super::panes::help::Help;
use super::panes::list::ListPane;
use super::panes::save_dialog::SaveDialog;
use super::panes::view::MessagePanes;
use super::table::scan::{Reader, Snapshot};
use super::views::{Readiness, View, ViewKind, Views};
use super::{Options, Subject};

mod columns;
mod draw;
mod drilling;
mod emptiness;
mod export;
mod filtering;
mod forgetting;
mod leaving;
mod mouse;
mod navigation;
mod packet_panes;
mod pasted;
pub(crate) mod rate;
mod reading;
mod recording;
mod renaming;
mod searching;
mod sorting;
mod status_bar;
mod tabling;
mod typeahead;
mod updating;
mod viewing;

/// The UI.
pub(super) struct App<'b, 'p> {
    pub(super) index: &'b MessageIndex<'p>,
    /// The messages of that index, or else pasted bytes.
    source: Source<'b, 'p>,
    pub(super) pasted: PastedPanes,
    pub(super) opening: Opening<'p>,
    decoding: DecodeOptions<'p>,
    pub(super) subject: Subject,
    keymap: Keymap,
    theme: Theme,
    pub(super) panes: Panes,
    pub(super) list: ListPane,
    pub(super) message: MessagePanes<'p>,
    pub(super) capture: CaptureState,
    navigation: Navigation,
    pub(super) views: Views,
    /// The places that `Enter` has led down from, the latest at the end.
    trail: Vec<Stop>,
    pub(super) scans: Scans,
    pub(super) search: Search,
    pub(super) filter: ActiveFilter,
    pub(super) seen: Seen,
    pub(super) resent: Resent,
    pub(super) sorting: Sorting,
    pub(super) export: Export,
    pub(super) reading: Reading<'p>,
    decoders: Decoders<'p>,
    /// Answers to questions, the latest at the end.
    answers: Vec<(Question, String)>,
    pub(super) mode: Mode,
    pub(super) typeahead: Typeahead,
    /// Shown until the next key.
    pub(super) notice: Option<Notice>,
    /// For the terminal to carry out.
    pub(super) request: Option<Request>,
    pub(super) has_mouse: bool,
    leaving: Leaving,
    recording: Recording,
    renaming: Renaming,
    buttons: Buttons,
}

/// Progress of reading the capture.
#[derive(Debug, Default)]
pub(super) struct CaptureState {
    /// The status that is shown. It doesn't change while paused.
    status: Status,
    /// Nothing more is read. Unlike the status, this is also current while paused.
    has_ended: bool,
    /// What the index no longer has, as far as the UI has dropped it too.
    forgotten: Forgotten,
    /// For input of unknown length.
    rate: Option<Rate>,
    pub(super) piped: PipedInput,
    /// The newest message is always selected.
    follow: bool,
    pub(super) paused: bool,
}

/// Messages to return to.
#[derive(Debug, Default)]
struct Navigation {
    marks: HashMap<char, u64>,
    /// Where jumps started.
    history: Vec<u64>,
    /// The last selected message. None may be selected now because of a filter.
    last: Option<u64>,
    /// The other message of an exchange: the selected message, the number of messages when it was searched, and the
    /// result.
    counterpart: Option<(u64, u64, Option<u64>)>,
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

/// Requests with batches that were sent before. They are looked for in the background.
pub(super) struct Resent {
    pub(super) worker: Worker<Filter, FilterReply>,
    has_started: bool,
    requests: HashSet<u64>,
}

/// Workers that decode the messages that are about to be shown.
struct Decoders<'p> {
    rows: Worker<rows::Job, Vec<rows::ListedRow>>,
    message: Worker<u64, Result<Box<DecodedMessage<'p>>, String>>,
    packet: Worker<u64, Result<Packet, String>>,
    /// Time to wait for them before drawing.
    timeout: Duration,
}

/// What keys do.
pub(super) enum Mode {
    /// Their bindings apply.
    Normal,
    /// The next letter sets a mark or goes to it.
    Mark {
        go: bool,
    },
    /// The next letter is the mark to compare with.
    Compare,
    Prompt(Prompt),
    Help(Help),
    CopyMenu,
    TableCopyMenu,
    ColumnMenu,
    /// Asks which condition to add to the filter, or (true) to exclude.
    ConditionMenu(Vec<(char, Condition)>, bool),
    SaveMenu,
    /// Asks for the format of the selected messages.
    Save(SaveDialog),
    /// Asks whether to lose a live capture.
    Leave,
    /// Asks whether to replace a file.
    Replace(Target),
}

/// A short text in the bottom line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Notice {
    pub(super) text: String,
    is_error: bool,
}

/// What the terminal has to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Request {
    Quit,
    Suspend,
    Redraw,
    Mouse(bool),
    Copy(Vec<u8>),
}

/// Answers that are remembered.
const MAX_ANSWERS: usize = 200;
const DECODE_TIMEOUT: Duration = Duration::from_millis(8);

impl<'b, 'p> App<'b, 'p> {
    /// Creates the UI and starts its worker threads.
    pub(super) fn new(
        options: &Options<'p>,
        theme: Theme,
        index: &'b MessageIndex<'p>,
        scope: &'b Scope<'b, '_>,
    ) -> (Self, Vec<ScopedJoinHandle<'b, ()>>) {
        let (config, decoding) = (&options.config, options.decoding);
        let mut threads = Threads::new(scope, index.notifier());
        let mut rows = rows::Builder::new(decoding, options.zone.clone());
        let source = options.pasted.clone().map_or(Source::Capture(index), Source::Pasted);
        let rows = threads.spawn_with(source.clone(), move |source, job: rows::Job, context| match source {
            Source::Capture(index) => rows::decode(index, &mut rows, job, context),
            Source::Pasted(pasted) => context.reply(jobs::pasted::rows(pasted, &job.0)),
        });
        let message = threads.spawn_with(source.clone(), move |source, number, context| {
            selected::decode(source, decoding, number, context);
        });
        let packet = threads.spawn(move |number, context| context.reply(selected::packet(index, decoding, number)));
        let search = threads.spawn_with(source.clone(), move |source, job, context| match source {
            Source::Capture(index) => search::search(index, decoding, &job, context),
            Source::Pasted(pasted) => jobs::pasted::search(pasted, decoding, &job, context),
        });
        let counter = threads.spawn_with(source.clone(), move |source, job, context| match source {
            Source::Capture(index) => search::count(index, decoding, &job, context),
            Source::Pasted(pasted) => jobs::pasted::count(pasted, decoding, &job, context),
        });
        let filter = threads.spawn(move |filter, context| {
            filter::filter(index, decoding, filter, context);
        });
        let compare = threads.spawn_with(source.clone(), move |source, job: reading::CompareJob, context| {
            context.reply(reading::compare(source, decoding, job, &context.cancelled));
        });
        let resent = threads.spawn(move |resent, context| {
            filter::filter(index, decoding, resent, context);
        });
        let sorter = threads.spawn(move |job, context| sort::sort(index, &job, context));
        let mut collector = Collector::default();
        let seen = threads.spawn(move |(), context| {
            context.reply(collector.update(index, || context.is_cancelled()));
        });
        let saver = Saver { index, decoding, zone: options.zone.clone() };
        let export = threads.spawn(move |job, context| saver.run(&job, context));
        let scans = threads.spawn(move |(rows, task): (Snapshot, _), context| {
            context.reply(rows.run(&task, Reader { index, decoding, go_on: &|_| !context.is_cancelled() }));
        });
        let views = Views::new((options, theme), index, &mut threads);
        let mut app = Self {
            index,
            source,
            pasted: PastedPanes::default(),
            opening: Opening::new(options.input.hints.clone(), decoding, &mut threads),
            decoding,
            subject: options.subject.clone(),
            keymap: config.keymap.clone(),
            theme,
            panes: Panes::new(Layout { arrangement: config.arrangement, detail: config.detail, ..Layout::default() }),
            list: ListPane::new(config.columns.clone(), config.time, options.zone.clone()),
            message: MessagePanes::default(),
            capture: CaptureState { follow: options.follow, ..CaptureState::default() },
            navigation: Navigation::default(),
            views,
            trail: Vec::new(),
            scans: Scans::new(scans),
            search: Search { worker: search, pattern: None, progress: 0, counter, count: None },
            filter: ActiveFilter {
                worker: filter,
                parsed: None,
                text: None,
                progress: 0,
                is_filling: false,
                anchor: None,
                again: None,
            },
            seen: Seen { worker: seen, values: SeenValues::default() },
            sorting: Sorting { worker: sorter, by: None, rows: BTreeSet::new() },
            resent: Resent { worker: resent, has_started: false, requests: HashSet::new() },
            export: Export { worker: export, progress: None, pending: None },
            reading: Reading::new(compare),
            decoders: Decoders { rows, message, packet, timeout: DECODE_TIMEOUT },
            answers: Vec::new(),
            mode: Mode::Normal,
            typeahead: Typeahead::default(),
            notice: None,
            request: None,
            has_mouse: config.mouse,
            leaving: Leaving::default(),
            recording: Recording::default(),
            renaming: Renaming::default(),
            buttons: Buttons::default(),
        };
        app.message.hex.width = config.hex_width;
        app.set_filter(options.filter.clone());
        if let Some(pasted) = &options.pasted {
            app.start_pasted(pasted);
        }
        (app, threads.handles)
    }

    fn press(&mut self, key: Key) {
        self.notice = None;
        match std::mem::replace(&mut self.mode, Mode::Normal) {
            Mode::Normal => match self.keymap.press(key) {
                Pressed::Action(action) => _ = self.submit(action),
                // Esc has only cancelled a sequence of keys.
                Pressed::Unbound if !self.keymap.is_bound(key, Action::Escape) => {
                    self.notify(unbound_hint(&key.to_string(), &self.keymap));
                }
                Pressed::Unbound | Pressed::Pending => {}
            },
            Mode::Help(mut help) => {
                if help.press(key, &mut self.keymap) {
                    self.mode = Mode::Help(help);
                }
            }
            Mode::Prompt(mut prompt) => match prompt.press(key) {
                Input::Edited => {
                    self.mode = Mode::Prompt(prompt);
                    self.suggest();
                }
                Input::Entered(text) => {
                    self.remember(prompt.question, &text);
                    self.answer(prompt.question, text);
                }
                Input::Cancelled => self.leaving.on_success = false,
            },
            mode => {
                let letter = key.letter();
                match (mode, letter) {
                    (Mode::Mark { go }, Some(letter)) => self.mark(letter, go),
                    (Mode::Compare, Some(letter)) => self.compare_with(letter),
                    (Mode::CopyMenu, Some(letter)) => self.copy(letter),
                    (Mode::ColumnMenu, Some(letter)) => self.toggle_column(letter),
                    (Mode::TableCopyMenu, Some(letter)) => self.copy_from_table(letter),
                    (Mode::ConditionMenu(conditions, is_excluded), Some(letter)) => {
                        if let Some((_, condition)) = conditions.iter().find(|(key, _)| *key == letter) {
                            self.add_condition(condition, is_excluded);
                        }
                    }
                    (Mode::SaveMenu, Some(letter)) => self.select_messages(letter),
                    (Mode::Save(dialog), Some(letter)) => self.select_format(dialog, letter),
                    (Mode::Replace(target), Some('y' | 'Y')) => self.save(target),
                    (Mode::Replace(_), _) => {
                        self.leaving.on_success = false;
                        self.notify("not saved");
                    }
                    (Mode::Leave, _) => self.confirm_leaving(key),
                    _ => {}
                }
            }
        }
    }

    /// Adds pasted text to the open prompt, or else opens the bytes in it.
    fn insert(&mut self, text: &str) {
        if let Mode::Prompt(prompt) = &mut self.mode {
            prompt.paste(text);
            self.suggest();
        } else if matches!(self.mode, Mode::Normal) {
            self.open_paste(text);
        }
    }

    fn act(&mut self, action: Action) {
        self.recording.has_warned &= action == Action::Suspend;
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
            Action::NextPane => self.panes.focus(self.panes.focus.next()),
            Action::PreviousPane => self.panes.focus(self.panes.focus.next().next()),
            Action::Open if self.panes.focus != Pane::Tree => self.panes.focus(Pane::Tree),
            Action::Toggle if self.panes.focus == Pane::List => self.toggle_row(),
            Action::ToggleAll if self.panes.focus == Pane::List => self.panes.focus(Pane::Tree),
            Action::Open if self.message.shown().is_some_and(|view| view.tree.is_leaf(&view.message)) => {
                self.act(Action::View);
            }
            Action::View => self.view_value(),
            Action::SelectRange => self.toggle_range(),
            Action::SideBySide => self.show_exchange(),
            Action::Compare => self.compare_with_mark(),
            Action::Sort => self.sort(SortBy::next(self.sorting.by)),
            Action::Open | Action::Toggle => {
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
            Action::Zoom => self.panes.layout.zoomed = !self.panes.layout.zoomed,
            Action::CycleLayout => {
                self.panes.layout.zoomed = false;
                let next = self.panes.layout.next(self.panes.areas.window());
                self.panes.layout.arrangement = next;
                self.notify(next.map_or("layout chosen by window size", Arrangement::name));
            }
            Action::Narrower => self.report(|app| app.panes.widen_tree(-40)),
            Action::Wider => self.report(|app| app.panes.widen_tree(40)),
            Action::Taller => self.report(|app| app.panes.heighten_list(50)),
            Action::Shorter => self.report(|app| app.panes.heighten_list(-50)),
            Action::Detail => self.panes.layout.detail = !self.panes.layout.detail,
            Action::NextBuffer => self.next_buffer(),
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
            Action::Pause => {
                self.capture.paused = !self.capture.paused;
                self.notify(if self.capture.paused { "paused; new messages are kept" } else { "resumed" });
            }
            Action::Help => self.mode = Mode::Help(Help::new(self.help_subject())),
            Action::Redraw => self.request = Some(Request::Redraw),
            Action::Suspend => self.suspend(),
            Action::Cancel if self.cancel() => {}
            Action::Cancel | Action::Quit => self.leave(),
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

    fn ask(&mut self, question: Question, proposal: &str) {
        let earlier = self.answers.iter().filter(|(answered, _)| *answered == question);
        let history = earlier.map(|(_, answer)| answer.clone()).collect();
        self.mode = Mode::Prompt(Prompt::new(question, proposal, history));
        self.suggest();
    }

    /// Keeps an answer, so that the user can recall it.
    fn remember(&mut self, question: Question, answer: &str) {
        if !answer.is_empty() {
            self.answers.retain(|(answered, known)| *answered != question || known != answer);
            self.answers.push((question, answer.to_owned()));
            self.answers.drain(..self.answers.len().saturating_sub(MAX_ANSWERS));
        }
    }

    fn answer(&mut self, question: Question, text: String) {
        match question {
            Question::Message | Question::Offset | Question::Element => self.run_command(question, text.trim()),
            Question::Search if text.is_empty() && self.is_in_table() => self.search_table(None, true),
            Question::Search if text.is_empty() => self.search_next(true),
            Question::Search => match Pattern::parse(&text, self.panes.focus == Pane::Hex) {
                Ok(pattern) if self.reading.viewer.is_some() => {
                    let found = self.reading.viewer.as_mut().map(|viewer| viewer.search(&text, &pattern));
                    match found {
                        Some(Err(error)) => self.fail(error),
                        found => self.notify(found.and_then(Result::ok).unwrap_or_default()),
                    }
                }
                Ok(pattern) if self.is_in_table() => self.search_table(Some((text, pattern)), true),
                Ok(pattern) => {
                    self.search.pattern = Some((text, pattern));
                    self.search_first();
                }
                Err(error) => self.fail(error),
            },
            Question::Filter => self.filter_in_place(|app| app.enter_filter(text.trim())),
            Question::File | Question::LargeFile => match self.target(text.trim()) {
                Ok(target) if target.exists => self.mode = Mode::Replace(target),
                Ok(target) => self.save(target),
                Err(error) => self.fail(error),
            },
        }
    }

    /// Does what was typed after `:`.
    fn run_command(&mut self, question: Question, text: &str) {
        if text.is_empty() {
            return;
        }
        let in_bytes = question == Question::Offset;
        match Command::parse(text, in_bytes) {
            Ok(Command::Run(action)) => _ = self.submit(action),
            Ok(Command::Answer(action, answer)) => self.submit_with_answer(action, answer),
            Ok(Command::Table(heading)) => {
                self.reading.close();
                self.show(ViewKind::Overview);
                self.views.reports.go_to_table(heading);
            }
            Ok(Command::OpenFile(path)) => self.open_file(path),
            Ok(Command::Place) if question == Question::Element => self.go_to_element(text),
            Ok(Command::Place) => {
                self.reading.close();
                self.submit_place(text.to_owned(), in_bytes);
            }
            Err(error) => self.fail(error),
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

    /// Leaving the last row stops following, and going to the end starts it again. Rows count from 1.
    fn follow_if_at_end(&mut self, motion: Motion, (row, len): (u64, u64)) {
        let is_end = matches!(motion, Motion::Last | Motion::LineEnd) && !self.capture.status.finished;
        self.capture.follow = row >= len && (self.capture.follow || is_end);
    }

    fn next_hex_width(&mut self) {
        self.message.hex.width = self.message.hex.width.next();
        self.resize(self.panes.areas.window());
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

    fn toggle_mouse(&mut self) {
        self.has_mouse = !self.has_mouse;
        self.request = Some(Request::Mouse(self.has_mouse));
        self.notify(if self.has_mouse { "mouse on" } else { "mouse off: select text as usual" });
    }

    fn toggle_follow(&mut self) {
        let follow = !self.capture.follow || self.capture.paused || self.capture.has_ended;
        if follow {
            self.capture.paused = false;
            self.update_status();
            self.move_in_list(Motion::Last);
        } else {
            self.capture.follow = false;
        }
        self.notify(match (follow, self.capture.follow && !self.capture.has_ended) {
            (true, true) => "following the newest message",
            (true, false) if self.is_recording() => "end of what the display has read",
            (true, false) => "end of the capture",
            (false, _) => "not following",
        });
    }

    /// Undoes the first of these that applies. Popups and prompts handle the key themselves.
    fn escape(&mut self) {
        if self.search.worker.is_busy() {
            self.cancel();
        } else if self.export.worker.is_busy() {
            self.export.worker.cancel();
            self.notify("cancelled");
        } else if let Some(view) = self.message.shown_mut().filter(|view| view.hex.anchor.is_some()) {
            view.hex.anchor = None;
        } else if self.panes.layout.zoomed {
            self.panes.layout.zoomed = false;
        } else if self.panes.focus != Pane::List && !(self.views.shown.is_list() && self.trail.is_empty()) {
            self.panes.focus(Pane::List);
        } else if !self.sorting.rows.is_empty() {
            self.sorting.rows.clear();
        } else if self.sorting.by.is_some() {
            self.sort(None);
        } else if self.ascend() {
        } else if self.filter.text.is_some() {
            self.set_filter(None);
        } else if self.views.shown == ViewKind::Exchanges && self.panes.focus == Pane::List {
            self.show(ViewKind::Messages);
        } else if self.panes.focus != Pane::List {
            self.panes.focus(Pane::List);
        } else {
            // The pattern stays for the next match.
            self.search.counter.cancel();
            self.search.count = None;
        }
    }

    /// Stops the first work that is running, and returns whether there was any. Incomplete results are discarded,
    /// because they would look complete.
    fn cancel(&mut self) -> bool {
        if self.search.worker.is_busy() {
            self.search.worker.cancel();
        } else if self.opening.worker.is_busy() {
            self.opening.worker.cancel();
        } else if self.reading.worker.is_busy() {
            self.reading.worker.cancel();
        } else if self.sorting.worker.is_busy() {
            self.sort(None);
        } else if self.cancel_scan() {
        } else if self.is_filtering() {
            self.set_filter(None);
        } else if !self.views.shown.is_list() && self.readiness().1 != Readiness::Complete {
            self.views.view().into_iter().for_each(View::cancel);
            self.show(ViewKind::Messages);
        } else if self.export.worker.is_busy() {
            self.export.worker.cancel();
        } else {
            return false;
        }
        self.notify("cancelled");
        true
    }

    /// Starts to select bytes at the cursor, or clears the selection.
    fn toggle_range(&mut self) {
        let Some(view) = self.message.shown_mut() else { return };
        view.hex.anchor = view.hex.anchor.xor(Some(view.hex.cursor));
        self.capture.follow = false;
        self.panes.focus(Pane::Hex);
    }

    fn next_buffer(&mut self) {
        let Some(view) = self.message.shown_mut() else { return };
        if view.message.buffers() == 1 {
            self.notify("this message has no compressed data");
            return;
        }
        view.hex.next_buffer(&view.message);
        view.sync_tree(self.panes.areas.tree.height);
    }

    /// Visible rows of the list.
    fn list_height(&self) -> u64 {
        self.panes.areas.list.height.saturating_sub(1).into()
    }
}
