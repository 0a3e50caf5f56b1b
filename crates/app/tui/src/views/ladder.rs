//! The ladder: the messages of a group, or those of some clients.

mod arrows;

use std::time::Duration;

use kafkascope_config::action::{Action, CLIENT_HINTS, GROUP_HINTS, GROUPLESS_HINTS};
use kafkascope_index::Forgotten;
use kafkascope_protocol::dissect::DecodeOptions;

use super::pace::Pace;
use super::{Context, Readiness, View};
use crate::jobs::worker::{Worker, Workers};
use crate::ladder::{Ladder, LadderScope};
use crate::table::Table;
use crate::table::target::Target;

/// What to draw, and the messages that match the filter.
type Job = (LadderScope, Option<Vec<u64>>);

pub(crate) struct LadderView {
    worker: Worker<Job, (Option<Ladder>, Duration)>,
    pub(crate) scope: LadderScope,
    state: State,
    table: Table,
}

#[derive(Default)]
struct State {
    filter: Option<String>,
    /// By the number of listed messages, and whether those are all.
    pace: Pace<(u64, bool)>,
    ladder: Option<Ladder>,
    /// A newer message of the same scope, while the view follows live traffic.
    anchor: Option<u64>,
    has_caught_up: bool,
    /// The width that the table was filled for, and the lanes that don't fit into it.
    filled: Option<(u16, usize)>,
}

impl LadderView {
    pub(super) fn new(decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let worker = workers.add("drawing the ladder", move |index, (scope, listed): Job, context| {
            let start = context.now();
            let ladder = Ladder::new(index, decoding, &scope, listed.as_deref(), &|| context.is_cancelled());
            context.reply((ladder, context.now() - start));
        });
        Self { worker, scope: LadderScope::default(), state: State::default(), table: Table::default() }
    }

    pub(crate) fn set_scope(&mut self, scope: LadderScope) {
        if self.scope != scope {
            self.scope = scope;
            self.cancel();
        }
    }

    /// The message of the selected arrow, or the first in the selected fold.
    pub(crate) fn selected(&self) -> Option<u64> {
        match self.table.selected()?.target {
            Target::Message(number) | Target::Unfold(number) => Some(number),
            _ => None,
        }
    }

    /// Selects the arrow of a message if it is shown.
    pub(crate) fn select(&mut self, number: u64) {
        if self.table.len() > 0 {
            self.table.select_where(move |target| target.message() == Some(number));
        }
    }
}

impl View for LadderView {
    fn table(&self) -> &Table {
        &self.table
    }

    fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    fn update(&mut self, context: &Context<'_, '_>) {
        if self.state.filter != context.filter.text {
            self.cancel();
            self.state.filter.clone_from(&context.filter.text);
        }
        let (state, listed) = (&mut self.state, &context.list.messages);
        for (ladder, cost) in self.worker.replies() {
            if let Some(number) = ladder.as_ref().and_then(Ladder::selected).filter(|_| self.table.len() == 0) {
                self.table.select_where(move |target| target.message() == Some(number));
            }
            (state.ladder, state.filled, state.has_caught_up) = (ladder, None, true);
            state.pace.rest(cost, context.clock);
        }
        if let Some(ladder) = state.ladder.as_ref().filter(|_| state.filled.is_none_or(|(it, _)| it != context.size.0))
        {
            let (sheet, hidden) = arrows::sheet(ladder, context.size.0.into(), context.theme);
            self.table.replace(sheet);
            state.filled = Some((context.size.0, hidden));
        }
        let count = listed.subset.as_ref().map_or(listed.total, |subset| subset.len() as u64);
        let is_final = context.status.finished && !context.filter.worker.is_busy();
        if !self.worker.is_busy()
            && !context.filter.is_filling
            && state.pace.is_due((count, is_final), is_final, context.clock)
        {
            // A ladder only has the messages near the first of its scope, so that has to move along.
            let newest = state
                .ladder
                .as_ref()
                .filter(|it| it.is_limited && context.is_following)
                .and_then(|it| it.arrows.last());
            state.anchor = newest.map(|arrow| arrow.row.index).or(state.anchor);
            let messages = state.anchor.into_iter().chain(self.scope.messages.iter().copied()).collect();
            self.worker.start((LadderScope { messages, ..self.scope }, listed.subset.clone()));
        }
    }

    fn readiness(&self) -> Readiness {
        Readiness::of(self.state.has_caught_up, &self.table)
    }

    fn titles(&self, _: &Context<'_, '_>) -> Vec<String> {
        let title = self.state.ladder.as_ref().map_or_else(|| "ladder".to_owned(), arrows::title);
        let hidden = self.state.filled.map(|(_, hidden)| hidden).filter(|hidden| *hidden > 0);
        [title].into_iter().chain(hidden.map(|hidden| format!("{hidden} columns don't fit"))).collect()
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        if self.state.ladder.as_ref().is_some_and(|ladder| !ladder.has_group) {
            return &GROUPLESS_HINTS;
        }
        if self.scope.by_client { &CLIENT_HINTS } else { &GROUP_HINTS }
    }

    fn cancel(&mut self) {
        self.worker.cancel();
        self.table.clear();
        self.state = State::default();
    }

    fn rename(&mut self) {
        self.state.pace = Pace::default();
    }

    fn forget(&mut self, forgotten: Forgotten) {
        let selected = self.selected();
        let newest = self.state.ladder.as_ref().and_then(|ladder| ladder.arrows.last()).map(|arrow| arrow.row.index);
        let anchor =
            [selected, newest, self.state.anchor].into_iter().flatten().find(|number| *number > forgotten.messages);
        let filter = self.state.filter.take();
        self.cancel();
        self.state = State { filter, anchor, ..State::default() };
    }

    fn why_empty(&self, context: &Context<'_, '_>) -> Option<String> {
        let mut anchors = self.scope.messages.iter().chain(&self.state.anchor);
        let is_forgotten = anchors.all(|number| *number <= context.forgotten.messages);
        (is_forgotten && context.forgotten.messages > 0)
            .then(|| "the messages of this ladder are forgotten; select another one in the list".to_owned())
    }
}
