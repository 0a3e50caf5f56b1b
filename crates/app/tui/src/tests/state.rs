//! How tests reach the state of the components.

use std::sync::Arc;

use super::shell::TestUi;
use crate::Index;
use crate::app::App;
use crate::components::list::List;
use crate::components::mode::Mode;
use crate::components::request::ListRequest;
use crate::draw::layout::Panes;
use crate::input::typeahead::Typeahead;
use crate::input_progress::InputProgress;
use crate::panes::view::MessagePanes;
use crate::views::Views;

impl App {
    pub(super) fn index(&self) -> &Arc<Index> {
        &self.context().index
    }

    pub(super) fn panes(&self) -> &Panes {
        &self.context().panes
    }

    pub(super) fn list(&self) -> &List {
        self.screen().list
    }

    pub(super) fn message(&self) -> &MessagePanes<'static> {
        self.screen().inspector.panes()
    }

    pub(super) fn views(&self) -> &Views {
        self.screen().tables.views()
    }

    pub(super) fn mode(&self) -> &Mode {
        self.screen().mode
    }

    pub(super) fn input(&self) -> &InputProgress {
        self.screen().input
    }

    pub(super) fn typeahead(&self) -> &Typeahead {
        self.screen().typeahead
    }
}

impl TestUi {
    pub(super) fn message_mut(&mut self) -> &mut MessagePanes<'static> {
        self.app.inspector_mut().panes_mut()
    }

    pub(super) fn jump(&mut self, number: u64) {
        self.app.handle(ListRequest::Jump(number));
    }
}
