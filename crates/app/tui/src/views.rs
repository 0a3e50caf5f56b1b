//! The views besides the list of messages. Each is a [`View`] that fills a [`Table`], so all have the same keys. They
//! cover the listed messages, so a filter applies to them.

mod answers;
mod connections;
mod description;
mod events;
mod facts;
pub(super) mod findings;
mod folded;
pub(super) mod ladder;
mod overview;
mod pace;
pub(super) mod packets;
pub(super) mod records;
mod reports;
mod traffic;
mod writer;

use std::sync::Arc;

pub(super) use kafkascope_config::action::ViewKind;
use kafkascope_config::action::{Action, Motion};
use kafkascope_index::{Forgotten, MessageIndex, Status};

use self::facts::Examiner;
use self::folded::FoldedView;
use self::ladder::LadderView;
use self::packets::Packets;
use self::records::Records;
use self::reports::Reports;
use self::traffic::Traffic;
use super::clock::Clock;
use super::components::request::Requests;
use super::draw::theme::Theme;
use super::input_progress::InputProgress;
use super::jobs::filter::ActiveFilter;
use super::jobs::worker::Workers;
use super::panes::list::ListPane;
use super::table::Table;
use super::table::scan::{Reader, Snapshot};
use super::table::sheet::Line;
use super::table::target::Target;
use super::{Index, Options};

/// Fills a table. Moving, searching, sorting, copying and saving are the table's job.
pub(super) trait View {
    fn table(&self) -> &Table;

    fn table_mut(&mut self) -> &mut Table;

    /// Takes what its workers have found, and starts the work that is due. Only the shown view is updated.
    fn update(&mut self, context: &Context<'_, '_>);

    fn readiness(&self) -> Readiness;

    /// What it is about, then its progress and what is missing.
    fn titles(&self, context: &Context<'_, '_>) -> Vec<String>;

    /// Its own keys for the bottom line, the most useful first.
    fn hints(&self) -> &'static [(Action, &'static str)];

    /// Stops its work. What is incomplete is discarded, because it would look complete.
    fn cancel(&mut self);

    /// Topics have got new names.
    fn rename(&mut self) {}

    /// The index has forgotten its oldest messages and packets. The view must drop all that it has of them.
    fn forget(&mut self, forgotten: Forgotten);

    /// Runs an action that has a meaning of its own in this view. Returns `None` for all others.
    fn act(&mut self, _: Action, _: &Context<'_, '_>) -> Option<Requests> {
        None
    }

    /// What is selected.
    fn target(&self, _: &Context<'_, '_>) -> Option<Target> {
        self.table().selected().map(|row| row.target.clone())
    }

    /// The selected row, from 1, and the number of rows.
    fn place(&self) -> (u64, u64) {
        self.table().place()
    }

    /// Why there are no rows, if there are messages.
    fn why_empty(&self, _: &Context<'_, '_>) -> Option<String> {
        None
    }

    /// Whether new rows come last, so that the cursor can follow them.
    fn is_chronological(&self) -> bool {
        true
    }
}

/// What views know of the rest of the UI.
pub(super) struct Context<'a, 'p> {
    pub(super) index: &'a MessageIndex<'p>,
    pub(super) list: &'a ListPane,
    pub(super) filter: &'a ActiveFilter,
    /// It doesn't change while the display is paused.
    pub(super) status: &'a Status,
    pub(super) forgotten: Forgotten,
    pub(super) input: &'a InputProgress,
    pub(super) clock: &'a Clock,
    /// The newest row is always selected.
    pub(super) is_following: bool,
    pub(super) theme: Theme,
    /// The width of the table, and its lines with the headings.
    pub(super) size: (u16, u16),
}

/// A title and lines for the space below the table, if a row has more to say.
pub(super) fn details(target: &Target, width: usize, theme: Theme) -> Option<(String, Vec<Line>)> {
    match target {
        Target::Finding(finding) => Some(findings::details(finding, width, theme)),
        Target::Connection(table, row) => Some(connections::details(table, *row, width, theme)),
        _ => None,
    }
}

/// The views, and which of them is shown.
pub(super) struct Views {
    pub(super) shown: ViewKind,
    pub(super) reports: Reports,
    folded: FoldedView,
    pub(super) ladder: LadderView,
    pub(super) traffic: Traffic,
    pub(super) records: Records,
    pub(super) packets: Packets,
    /// The row whose message is shown below the table, and which of its messages that is.
    pub(super) opened: Option<(Target, usize)>,
}

/// How much of a view has been computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Readiness {
    /// There is no row to select yet.
    Nothing,
    Partial,
    /// It has covered all messages, although more may have arrived since.
    Complete,
}

impl Readiness {
    fn of(has_caught_up: bool, table: &Table) -> Self {
        match table.len() {
            _ if has_caught_up => Self::Complete,
            0 => Self::Nothing,
            _ => Self::Partial,
        }
    }
}

impl Views {
    pub(super) fn new(options: &Options, theme: Theme, index: Arc<Index>, workers: &Workers) -> Self {
        let (decoding, zone, thresholds) = (options.decoding, options.zone.clone(), options.config.thresholds.clone());
        let examiner = Examiner { index, decoding, zone, thresholds, theme, has_keys: options.subject.has_keys };
        let [records, packets] = ["reading records", "reading packets"].map(|name| {
            Table::with_loader(workers.add(name, move |index, (rows, positions): (Snapshot, Vec<u64>), context| {
                context.reply(rows.read(&positions, Reader { index, decoding, go_on: &|_| true }));
            }))
        });
        Self {
            shown: ViewKind::default(),
            reports: Reports::new(&examiner, workers),
            folded: FoldedView::new(decoding, workers),
            ladder: LadderView::new(decoding, workers),
            traffic: Traffic::new(workers),
            records: Records::new(records, decoding, workers),
            packets: Packets::new(packets, workers),
            opened: None,
        }
    }

    /// The shown view, unless it is a list of messages.
    pub(super) fn view(&self) -> Option<&dyn View> {
        Some(match self.shown {
            ViewKind::Messages | ViewKind::Exchanges => return None,
            ViewKind::Overview | ViewKind::Findings | ViewKind::Connections | ViewKind::Events => &self.reports,
            ViewKind::Folded => &self.folded,
            ViewKind::Ladder => &self.ladder,
            ViewKind::Traffic => &self.traffic,
            ViewKind::Records => &self.records,
            ViewKind::Packets => &self.packets,
        })
    }

    pub(super) fn view_mut(&mut self) -> Option<&mut dyn View> {
        Some(match self.shown {
            ViewKind::Messages | ViewKind::Exchanges => return None,
            ViewKind::Overview | ViewKind::Findings | ViewKind::Connections | ViewKind::Events => &mut self.reports,
            ViewKind::Folded => &mut self.folded,
            ViewKind::Ladder => &mut self.ladder,
            ViewKind::Traffic => &mut self.traffic,
            ViewKind::Records => &mut self.records,
            ViewKind::Packets => &mut self.packets,
        })
    }

    pub(super) fn table(&self) -> Option<&Table> {
        self.view().map(View::table)
    }

    pub(super) fn table_mut(&mut self) -> Option<&mut Table> {
        self.view_mut().map(View::table_mut)
    }

    /// Updates the shown view, and the count of findings.
    pub(super) fn update(&mut self, context: &Context<'_, '_>) {
        let is_report =
            matches!(self.shown, ViewKind::Overview | ViewKind::Findings | ViewKind::Connections | ViewKind::Events);
        if !is_report || context.filter.text.is_some() {
            self.reports.check(context);
        }
        if self.shown != ViewKind::Records {
            self.records.update_hidden(context);
        }
        let is_row_opened = self.opened.is_some();
        let Some(view) = self.view_mut() else { return };
        view.table_mut().is_row_opened = is_row_opened;
        view.update(context);
        if context.is_following && view.is_chronological() && view.table().sorted_by().is_none() {
            view.table_mut().apply(Motion::Last);
        }
    }

    /// Topics have got new names.
    pub(super) fn rename(&mut self) {
        self.all().into_iter().for_each(View::rename);
    }

    /// The index has forgotten its oldest messages and packets.
    pub(super) fn forget(&mut self, forgotten: Forgotten) {
        for view in self.all() {
            view.forget(forgotten);
        }
    }

    fn all(&mut self) -> [&mut dyn View; 6] {
        [&mut self.reports, &mut self.folded, &mut self.ladder, &mut self.traffic, &mut self.records, &mut self.packets]
    }
}
