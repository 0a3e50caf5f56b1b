//! Actions that keys can be bound to. One table has their keys, their names in the settings, and their help.
//!
//! To add an action, add it to [`Action`] and [`TOPICS`], and run it in `App::act` (`app.rs`). The help then lists it,
//! and `KAFKASCOPE_BLESS=1 cargo test` adds it to the table in `docs/reference/keys.md`.

/// Something that a key does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Move(Motion),
    Show(ViewKind),
    NextPane,
    PreviousPane,
    Open,
    View,
    SideBySide,
    Compare,
    Toggle,
    ToggleAll,
    SelectRange,
    Escape,
    Back,
    GoTo,
    NextMessage,
    PreviousMessage,
    Pair,
    Packet,
    NextProblem,
    PreviousProblem,
    NextInConnection,
    PreviousInConnection,
    SetMark,
    GoToMark,
    Search,
    SearchNext,
    SearchPrevious,
    Filter,
    Include,
    Exclude,
    Page,
    Zoom,
    CycleLayout,
    Narrower,
    Wider,
    Taller,
    Shorter,
    Detail,
    NextBuffer,
    Repair,
    Set,
    Theme,
    HexWidth,
    Offsets,
    Decimal,
    Origin,
    TimeFormat,
    Columns,
    FieldColumn,
    Mouse,
    Follow,
    Pause,
    Stop,
    Start,
    Clear,
    Sort,
    Copy,
    Save,
    Help,
    Redraw,
    Suspend,
    Cancel,
    Quit,
}

impl Action {
    /// Its name in the settings and after `:`.
    pub fn name(self) -> &'static str {
        all().find(|entry| entry.action == self).map_or("", |entry| entry.name)
    }

    /// What it does, in one line.
    pub fn help(self) -> &'static str {
        all().find(|entry| entry.action == self).map_or("", |entry| entry.help)
    }

    /// Whether the action is newer than the first settings files, which may have bound its default keys to others.
    pub(crate) fn yields_keys(self) -> bool {
        matches!(
            self,
            Self::SelectRange
                | Self::Repair
                | Self::Page
                | Self::Packet
                | Self::FieldColumn
                | Self::Stop
                | Self::Start
                | Self::Show(
                    ViewKind::Traffic | ViewKind::Records | ViewKind::Events | ViewKind::Packets | ViewKind::Folded
                )
        )
    }

    /// Whether the action is about the selected message or the panes that show it.
    pub fn needs_message(self) -> bool {
        !matches!(
            self,
            Self::Show(_)
                | Self::Filter
                | Self::Follow
                | Self::Pause
                | Self::Stop
                | Self::Start
                | Self::Clear
                | Self::TimeFormat
                | Self::Decimal
                | Self::Theme
                | Self::Mouse
                | Self::Help
                | Self::Redraw
                | Self::Suspend
                | Self::Cancel
                | Self::Quit
        )
    }
}

/// What the upper part of the window shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ViewKind {
    #[default]
    Messages,
    Exchanges,
    Folded,
    Overview,
    Findings,
    Ladder,
    Connections,
    Traffic,
    Records,
    Events,
    Packets,
}

impl ViewKind {
    /// All views with their names, in the order of their keys.
    pub const ALL: [(Self, &'static str); 11] = [
        (Self::Messages, "messages"),
        (Self::Exchanges, "exchanges"),
        (Self::Overview, "overview"),
        (Self::Findings, "findings"),
        (Self::Ladder, "ladder"),
        (Self::Connections, "connections"),
        (Self::Traffic, "traffic"),
        (Self::Records, "records"),
        (Self::Events, "events"),
        (Self::Packets, "packets"),
        (Self::Folded, "folded"),
    ];

    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(view, _)| *view == self).map_or("", |(_, name)| name)
    }

    /// Whether it lists messages above the tree and the bytes.
    pub fn is_list(self) -> bool {
        matches!(self, Self::Messages | Self::Exchanges)
    }
}

/// A movement in the focused pane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Motion {
    Up,
    Down,
    Left,
    Right,
    PageUp,
    PageDown,
    HalfPageUp,
    HalfPageDown,
    First,
    Last,
    LineStart,
    LineEnd,
}

/// An action and its default keys.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    pub action: Action,
    /// Name in the settings.
    pub name: &'static str,
    /// In the format of [`Keys`](super::keys::Keys).
    pub keys: &'static [&'static str],
    pub help: &'static str,
}

const fn entry(action: Action, name: &'static str, keys: &'static [&'static str], help: &'static str) -> Entry {
    Entry { action, name, keys, help }
}

use Action::{Move, Show};

/// All actions by topic, in the order of the help.
pub const TOPICS: [(&str, &[Entry]); 9] = [
    (
        "Movement",
        &[
            entry(Move(Motion::Up), "up", &["up", "k"], "Up"),
            entry(Move(Motion::Down), "down", &["down", "j"], "Down"),
            entry(Move(Motion::Left), "left", &["left", "h"], "Left; in the tree: fold, or go to the parent"),
            entry(
                Move(Motion::Right),
                "right",
                &["right", "l"],
                "Right; in the tree: unfold, or go to the first child",
            ),
            entry(Move(Motion::PageUp), "page-up", &["pageup", "ctrl-b"], "Page up"),
            entry(Move(Motion::PageDown), "page-down", &["pagedown", "ctrl-f"], "Page down"),
            entry(Move(Motion::HalfPageUp), "half-page-up", &["ctrl-u"], "Half a page up"),
            entry(Move(Motion::HalfPageDown), "half-page-down", &["ctrl-d"], "Half a page down"),
            entry(Move(Motion::First), "first", &["g g", "ctrl-home"], "Go to the beginning"),
            entry(Move(Motion::Last), "last", &["G", "ctrl-end"], "Go to the end"),
            entry(
                Move(Motion::LineStart),
                "line-start",
                &["home", "0"],
                "Go to the beginning, or to the first byte of the row",
            ),
            entry(Move(Motion::LineEnd), "line-end", &["end", "$"], "Go to the end, or to the last byte of the row"),
            entry(Action::NextPane, "next-pane", &["tab"], "Next pane: list, tree, bytes"),
            entry(Action::PreviousPane, "previous-pane", &["shift-tab"], "Previous pane"),
            entry(Action::GoTo, "go-to", &[":"], "Run any action by name, or go to a message, time or offset"),
            entry(Action::Back, "back", &["ctrl-o"], "Go back to where you were before a jump"),
        ],
    ),
    (
        "Views",
        &[
            entry(Show(ViewKind::Messages), "messages", &["1"], "Messages"),
            entry(Show(ViewKind::Exchanges), "exchanges", &["2"], "Requests with their responses"),
            entry(Show(ViewKind::Overview), "overview", &["3"], "Flows, clients, APIs, topics, groups, errors"),
            entry(Show(ViewKind::Findings), "findings", &["4"], "Problems and the messages that prove them"),
            entry(Show(ViewKind::Ladder), "ladder", &["5"], "Sequence diagram; press again for a client or its group"),
            entry(Show(ViewKind::Connections), "connections", &["6"], "TCP and TLS of connections; failed attempts"),
            entry(Show(ViewKind::Traffic), "traffic", &["7"], "Requests, bytes, latency and errors over time"),
            entry(Show(ViewKind::Records), "records", &["8"], "One line per record"),
            entry(Show(ViewKind::Events), "events", &["9"], "What changed when: leaders, brokers, topics, errors"),
            entry(Show(ViewKind::Packets), "packets", &["Z"], "All packets, with their headers and bytes"),
            entry(Show(ViewKind::Folded), "folded", &["u"], "A few lines per client; press again for all exchanges"),
        ],
    ),
    (
        "Messages",
        &[
            entry(Action::Pair, "pair", &["p"], "Go from a request to its response, or back"),
            entry(Action::Packet, "packet", &["z"], "Go from a byte or a row to its packet, or back"),
            entry(Action::SideBySide, "side-by-side", &["r"], "Show request and response side by side"),
            entry(Action::Compare, "compare", &["="], "Compare with a marked message"),
            entry(Action::NextProblem, "next-fault", &["e"], "Next fault, row with !, or error that isn't routine"),
            entry(Action::PreviousProblem, "previous-fault", &["E"], "Previous fault or error code"),
            entry(Action::NextInConnection, "next-in-connection", &["]"], "Next message of the connection"),
            entry(Action::PreviousInConnection, "previous-in-connection", &["["], "Previous message of the connection"),
            entry(Action::NextMessage, "next-message", &["J", "shift-down"], "Next message, from any pane"),
            entry(Action::PreviousMessage, "previous-message", &["K", "shift-up"], "Previous message, from any pane"),
            entry(Action::SetMark, "set-mark", &["m"], "Mark the message with a letter"),
            entry(Action::GoToMark, "go-to-mark", &["'"], "Go to the message marked with a letter"),
            entry(Action::Sort, "sort", &["S"], "Sort by latency, delay or size, or by the next column"),
        ],
    ),
    (
        "Tree and bytes",
        &[
            entry(Action::Open, "open", &["enter"], "Open the row; in the tree: unfold or read"),
            entry(Action::View, "view", &["v"], "Read a long value: text or JSON, and its bytes"),
            entry(Action::Toggle, "toggle", &["space"], "Fold or unfold; in the list: select several rows"),
            entry(Action::ToggleAll, "toggle-all", &["*"], "Fold or unfold everything below"),
            entry(Action::SelectRange, "select-range", &["V"], "Select a range of bytes, or of time in the traffic"),
            entry(Action::NextBuffer, "next-buffer", &["b"], "Go from a batch to its decompressed bytes, or back"),
            entry(Action::Repair, "repair", &["R"], "Show a malformed message repaired, or as it was sent"),
            entry(Action::Set, "set", &[], "Try another value, or other bytes, in a copy of the message"),
        ],
    ),
    (
        "Search",
        &[
            entry(Action::Search, "search", &["/"], "Search for text, hex bytes (6b 65 79) or /regex/"),
            entry(Action::SearchNext, "search-next", &["n"], "Next match; in the list: next message with one"),
            entry(Action::SearchPrevious, "search-previous", &["N"], "Previous match"),
            entry(Action::Filter, "filter", &["f"], "List only messages that match a filter"),
            entry(Action::Include, "include", &["a"], "Add the selected value to the filter"),
            entry(Action::Exclude, "exclude", &["A"], "Exclude the selected value"),
        ],
    ),
    (
        "Display",
        &[
            entry(Action::Page, "page", &["L"], "Hide the list for tree and bytes at full height, or show it"),
            entry(Action::Zoom, "zoom", &["\\"], "Show only this pane, or all again"),
            entry(Action::CycleLayout, "layout", &["|"], "Change how the panes are arranged"),
            entry(Action::Narrower, "narrower", &["<"], "Make the tree narrower"),
            entry(Action::Wider, "wider", &[">"], "Make the tree wider"),
            entry(Action::Taller, "taller", &["+"], "Make the list taller; in the traffic: zoom in"),
            entry(Action::Shorter, "shorter", &["-"], "Make the list shorter; in the traffic: zoom out"),
            entry(Action::Detail, "detail", &["i"], "Show or hide details of the field or the byte"),
            entry(Action::HexWidth, "hex-width", &["w"], "Bytes per row: 8, 16, 32, or as many as fit"),
            entry(Action::Offsets, "offsets", &["o"], "Offsets in the frame, the TCP stream or the file"),
            entry(Action::Decimal, "decimal", &[], "Offsets in decimal, or in hexadecimal again"),
            entry(Action::Origin, "origin", &[], "Count offsets from the cursor, or from the start again"),
            entry(Action::TimeFormat, "time-format", &["t"], "Time since the start, since the previous row, or of day"),
            entry(Action::Columns, "columns", &["C"], "Choose the columns of the list"),
            entry(Action::FieldColumn, "field-column", &["I"], "Show the selected field as a column, or remove it"),
            entry(Action::Theme, "theme", &[], "Switch between the dark and the light theme"),
            entry(Action::Mouse, "mouse", &["M"], "Turn the mouse off to select text, or on again"),
        ],
    ),
    (
        "Live capture",
        &[
            entry(Action::Stop, "stop", &["x", "ctrl-e"], "Stop capturing; new packets are discarded"),
            entry(Action::Start, "start", &["X", "ctrl-r"], "Start capturing again; the messages stay"),
            entry(Action::Pause, "pause", &["P"], "Pause or resume the display; new messages are kept"),
            entry(Action::Follow, "follow", &["F"], "Follow the newest message, or stop following"),
            entry(Action::Clear, "clear", &[], "Hide the messages so far, or bring them back"),
        ],
    ),
    (
        "Copy and save",
        &[
            entry(Action::Copy, "copy", &["c"], "Copy a field, a range of bytes, a row or a table"),
            entry(Action::Save, "save", &["s"], "Save messages or a table: pcapng, JSON, CSV, Parquet"),
        ],
    ),
    (
        "General",
        &[
            entry(Action::Help, "help", &["?", "f1"], "Show this help"),
            entry(Action::Escape, "escape", &["esc"], "Go back; undo a change, search, selection, sort or filter"),
            entry(Action::Redraw, "redraw", &["ctrl-l"], "Redraw the terminal"),
            entry(Action::Suspend, "suspend", &["ctrl-z"], "Suspend to the shell"),
            entry(Action::Cancel, "cancel", &["ctrl-c"], "Stop a search or other work; quit if there is none"),
            entry(Action::Quit, "quit", &["q"], "Quit"),
        ],
    ),
];

/// What people come to do, and the actions that it takes. The help lists them.
pub const TASKS: [(&str, &[(Action, &str)]); 20] = [
    ("Find what went wrong", &[(Show(ViewKind::Findings), "findings"), (Action::NextProblem, "next error or fault")]),
    ("See what repeats", &[(Show(ViewKind::Folded), "fold the exchanges"), (Action::Open, "those of a line")]),
    ("Read a message", &[(Action::Open, "its fields"), (Action::NextPane, "its bytes"), (Action::Detail, "details")]),
    (
        "Inspect bytes",
        &[(Action::GoTo, "go to 0x2a"), (Action::Detail, "read as int, varint"), (Action::SelectRange, "select")],
    ),
    ("Count as a decoder does", &[(Action::Decimal, "offsets in decimal"), (Action::Origin, "from this byte")]),
    ("Try a change", &[(Action::Set, "a value or bytes"), (Action::Escape, "the original")]),
    (
        "Read records",
        &[(Show(ViewKind::Records), "all records"), (Action::View, "value"), (Action::NextMessage, "next one")],
    ),
    (
        "Find a spike",
        &[(Show(ViewKind::Traffic), "traffic"), (Action::Taller, "zoom in"), (Action::Open, "its messages")],
    ),
    ("See the response", &[(Action::Pair, "go to it"), (Action::SideBySide, "side by side")]),
    (
        "List fewer messages",
        &[(Action::Filter, "filter"), (Action::Include, "by this value"), (Action::Escape, "all again")],
    ),
    ("Find text or bytes", &[(Action::Search, "search"), (Action::SearchNext, "next match")]),
    ("Go to a number or time", &[(Action::GoTo, "go to"), (Action::Back, "back")]),
    ("Find slow requests", &[(Show(ViewKind::Exchanges), "exchanges"), (Action::Sort, "sort by latency")]),
    ("See clients and topics", &[(Show(ViewKind::Overview), "overview"), (Action::Open, "describe one")]),
    ("Follow a rebalance", &[(Show(ViewKind::Ladder), "ladder"), (Move(Motion::Right), "next generation")]),
    ("Check TCP and TLS", &[(Show(ViewKind::Connections), "connections"), (Action::Packet, "packets of this one")]),
    ("Compare two messages", &[(Action::SetMark, "and a letter mark one"), (Action::Compare, "compare with it")]),
    ("Copy or save", &[(Action::Copy, "a field"), (Action::Save, "messages as a capture, JSON or table")]),
    (
        "Get more room",
        &[(Action::Page, "hide the list"), (Action::Zoom, "only this pane"), (Action::Wider, "wider tree")],
    ),
    ("Change the colors", &[(Action::Theme, "dark or light")]),
];

/// The keys of a pane, the most useful first. The bottom line has the first ones, and the help starts with all of them.
type Hints<const N: usize> = [(Action, &'static str); N];

/// They end the bottom line of every pane.
pub const GENERAL_HINTS: Hints<3> = [(Action::GoTo, "more"), (Action::Help, "help"), (Action::Quit, "quit")];
pub const LIST_HINTS: Hints<13> = [
    (Action::Open, "open"),
    (Action::Filter, "filter"),
    (Action::Search, "search"),
    (Action::NextProblem, "next error"),
    (Action::SideBySide, "side by side"),
    (Action::NextPane, "pane"),
    (Action::Save, "save"),
    (Action::Page, "hide list"),
    (Action::SearchNext, "next match"),
    (Action::Pair, "pair"),
    (Action::Sort, "sort"),
    (Action::Toggle, "select"),
    (Action::Escape, "back"),
];
pub const TREE_HINTS: Hints<16> = [
    (Action::Open, "unfold"),
    (Action::Detail, "details"),
    (Action::NextPane, "bytes"),
    (Action::Escape, "list"),
    (Action::Search, "search"),
    (Action::Page, "hide list"),
    (Action::Copy, "copy"),
    (Action::Set, "try a value"),
    (Action::View, "view"),
    (Action::ToggleAll, "unfold all"),
    (Action::NextProblem, "next error"),
    (Action::NextMessage, "next message"),
    (Action::NextBuffer, "decompressed"),
    (Action::Zoom, "zoom"),
    (Action::Include, "filter by value"),
    (Action::Packet, "packet"),
];
pub const BYTES_HINTS: Hints<14> = [
    (Action::Detail, "read as int, varint…"),
    (Action::Search, "search"),
    (Action::Escape, "list"),
    (Action::SelectRange, "select"),
    (Action::Copy, "copy"),
    (Action::Decimal, "offsets"),
    (Action::Set, "try bytes"),
    (Action::Origin, "count from here"),
    (Action::Packet, "packet"),
    (Action::Page, "hide list"),
    (Action::Zoom, "zoom"),
    (Action::Offsets, "frame, stream or file"),
    (Action::NextBuffer, "decompressed"),
    (Action::HexWidth, "width"),
];
/// While a range of bytes is selected.
pub const RANGE_HINTS: Hints<5> = [
    (Action::Move(Motion::Right), "extend"),
    (Action::Copy, "copy"),
    (Action::Escape, "clear"),
    (Action::Detail, "read as int, varint…"),
    (Action::Set, "replace"),
];
/// For all tables. Each view adds keys of its own.
pub const TABLE_HINTS: Hints<6> = [
    (Action::Filter, "filter"),
    (Action::Search, "search"),
    (Action::Escape, "back"),
    (Action::Sort, "sort"),
    (Action::Copy, "copy"),
    (Action::Save, "save"),
];
pub const TRAFFIC_HINTS: Hints<6> = [
    (Action::Open, "messages"),
    (Action::Taller, "zoom in"),
    (Action::Shorter, "zoom out"),
    (Action::SelectRange, "select range"),
    (Action::Move(Motion::Right), "next traffic"),
    (Action::NextProblem, "next error"),
];
/// The last is left out without replication.
pub const RECORDS_HINTS: Hints<3> =
    [(Action::Open, "its bytes"), (Action::View, "value"), (Action::Toggle, "replication")];
pub const PACKETS_HINTS: Hints<3> =
    [(Action::Open, "headers"), (Action::NextProblem, "next !"), (Action::Packet, "its message")];
pub const OVERVIEW_HINTS: Hints<2> = [(Action::Open, "open"), (Action::Move(Motion::Right), "next table")];
pub const FOLDED_HINTS: Hints<3> = [
    (Action::Open, "its exchanges"),
    (Action::Move(Motion::Right), "next client"),
    (Show(ViewKind::Folded), "unfold all"),
];
pub const EVENTS_HINTS: Hints<2> = [(Action::Open, "evidence"), (Action::NextProblem, "next !")];
pub const FINDINGS_HINTS: Hints<2> = [(Action::Open, "evidence"), (Action::Packet, "packets")];
pub const CONNECTIONS_HINTS: Hints<2> = [(Action::Open, "messages"), (Action::Packet, "packets")];
/// While a message that proves a finding is shown.
pub const EVIDENCE_HINTS: Hints<4> = [
    (Action::Open, "next evidence"),
    (Action::NextPane, "message"),
    (Action::Packet, "packet"),
    (Action::Show(ViewKind::Ladder), "ladder"),
];
/// For the ladder of a client.
pub const CLIENT_HINTS: Hints<2> = [(Action::Open, "open"), (Action::Show(ViewKind::Ladder), "its group")];
/// For the ladder of a client that takes part in no group.
pub const GROUPLESS_HINTS: Hints<1> = [(Action::Open, "open")];
/// For the ladder of a group.
pub const GROUP_HINTS: Hints<3> = [
    (Action::Open, "open"),
    (Action::Move(Motion::Right), "next generation"),
    (Action::Show(ViewKind::Ladder), "only this client"),
];

pub fn all() -> impl Iterator<Item = &'static Entry> {
    TOPICS.iter().flat_map(|(_, entries)| *entries)
}
