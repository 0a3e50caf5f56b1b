//! What keys do in the view of traffic over time.

use std::iter::successors;

use kafkascope_analysis::index::{Entry, Step, Wanted};
use kafkascope_config::action::{Action, Motion};

use super::App;
use crate::input::place::message_at;
use crate::views::ViewKind;

impl App<'_, '_> {
    /// Runs an action if it has a meaning of its own in this view.
    pub(super) fn act_on_traffic(&mut self, action: Action) -> bool {
        let traffic = &mut self.views.traffic;
        match action {
            Action::Move(Motion::Right) => self.next_interval(Step::Forward, false),
            Action::Move(Motion::Left) => self.next_interval(Step::Backward, false),
            Action::NextProblem => self.next_interval(Step::Forward, true),
            Action::PreviousProblem => self.next_interval(Step::Backward, true),
            Action::Move(motion) => {
                traffic.apply(motion);
                let position = traffic.position();
                self.follow_if_at_end(motion, position);
            }
            Action::Taller | Action::Shorter => self.report(|app| app.views.traffic.zoom(action == Action::Taller)),
            Action::SelectRange | Action::Toggle => {
                traffic.toggle_range();
                self.capture.follow = false;
            }
            Action::Escape if traffic.has_range() => traffic.toggle_range(),
            Action::Escape => return traffic.unzoom(),
            Action::Open => {
                let Some(filter) = traffic.selected_filter(self.list.time, &self.list.zone) else { return true };
                self.capture.follow = false;
                self.show(ViewKind::Messages);
                self.narrow_filter(&filter);
                // The list starts at its top, not at the message that was selected before.
                (self.filter.anchor, self.list.scroll) = Default::default();
            }
            _ => return false,
        }
        true
    }

    /// Goes to the next interval with a listed message, or with one that has an error.
    fn next_interval(&mut self, step: Step, with_error: bool) {
        let Some((start, end)) = self.views.traffic.selected_times() else { return };
        let is_forward = step == Step::Forward;
        let after = message_at(self.index, if is_forward { end } else { start }).unwrap_or(self.index.len() + 1);
        let is_beyond = |entry: &Entry| if is_forward { entry.time >= end } else { entry.time < start };
        let (index, listed, from) = (self.index, &self.list.messages, after - u64::from(is_forward));
        let found = if with_error {
            let is_wanted = |entry: &Entry| is_beyond(entry) && entry.has_errors && listed.contains(entry.index);
            index.find_next(from, step, Wanted::Problem, is_wanted).and_then(|number| index.entry(number))
        } else {
            let numbers = successors(listed.next(from, step), |number| listed.next(*number, step));
            numbers.filter_map(|number| index.entry(number)).find(is_beyond)
        };
        if let Some(entry) = found {
            self.views.traffic.select(entry.time);
            self.capture.follow = false;
        } else {
            let what = if with_error { "errors" } else { "traffic" };
            self.notify(format!("no {} {what}", if is_forward { "more" } else { "earlier" }));
        }
    }
}
