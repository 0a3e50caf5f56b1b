//! The input of a document: opening it, controlling a live one, saving it, and leaving it without a loss.

mod leaving;
mod saving;

use std::sync::Arc;

use kafkascope_base::user_info::{user_info, without_user_info};
use kafkascope_config::action::{Action, Motion};

pub(crate) use self::saving::Savable;
use super::context::Context;
use super::list::List;
use super::request::{InputRequest, ListRequest, Request, Requests, TablesRequest, fail, notify};
use crate::Options;
use crate::document::{Contents, Document, FirstInput};
use crate::event::Effect;
use crate::input_progress::{InputProgress, News};
use crate::jobs::opening::Opening;
use crate::jobs::save::Saver;
use crate::jobs::target::typed_path;
use crate::jobs::topic_names::TopicAsking;
use crate::jobs::worker::Workers;
use crate::leave_request::{LeaveRequest, Next};
use crate::saving::Saves;

/// What saving and leaving wait for while a stream has messages behind missing bytes.
const LATEST_PACKETS: &str = "the latest packets";

pub(crate) struct Input {
    progress: InputProgress,
    opening: Opening,
    topic_asking: TopicAsking,
    saves: Saves,
    /// Set when the document can be left, until the update ends.
    granted_leave: Option<LeaveRequest>,
    /// The last action was a request to suspend, which got a warning.
    has_warned_of_suspending: bool,
}

impl Input {
    /// Starts to fill the empty index of the context.
    pub(crate) fn start(first: FirstInput, options: &Options, context: &Context, workers: &Workers) -> Self {
        let decoding = options.decoding;
        let zone = options.zone.clone();
        let saver = workers.add("saving", move |index, job, context| {
            Saver { index, decoding, zone: zone.clone() }.run(&job, context);
        });
        let mut opening = Opening::new(&options.input, decoding, workers);
        let mut progress =
            InputProgress::new(Arc::clone(&context.index), &options.subject, options.input.clone(), workers);
        let is_pasted = matches!(first, FirstInput::Open(Document { contents: Contents::Bytes(_), .. }));
        let brokers = if is_pasted { None } else { options.input.brokers.clone() };
        let topic_asking = TopicAsking::new(brokers, workers);
        match first {
            FirstInput::Awaited(document) => opening.first.start(document),
            FirstInput::Open(Document { contents: Contents::Captures(captures), control, .. }) => {
                progress.start(captures, control);
            }
            FirstInput::Open(Document { contents: Contents::Bytes(_), .. }) => progress.start_empty(),
        }
        Self {
            progress,
            opening,
            topic_asking,
            saves: Saves::new(saver),
            granted_leave: None,
            has_warned_of_suspending: false,
        }
    }

    pub(crate) fn act(&mut self, action: Action, context: &Context, list: &List) -> Requests {
        match action {
            Action::Stop => self.set_capturing(false, context),
            Action::Start => self.set_capturing(true, context),
            Action::Follow => self.toggle_follow(list),
            Action::Pause => self.toggle_pause(),
            Action::Suspend => self.suspend(),
            Action::Save => self.open_save_menu(context, list),
            Action::Quit => Request::Leave(LeaveRequest::to(Next::Nothing)).into(),
            _ => Requests::none(),
        }
    }

    pub(crate) fn handle(&mut self, request: InputRequest, context: &Context, list: &List) -> Requests {
        match request {
            InputRequest::OpenFile(name) => self.open_file(&name),
            InputRequest::OpenPaste(text) => {
                self.opening.paste.start(text);
                notify("reading the pasted text…")
            }
            InputRequest::AskBroker(url) => self.topic_asking.ask(url),
            InputRequest::SaveAs(save, name) => self.save_as(*save, &name, context, list),
            InputRequest::Save(save, target) => self.save(*save, target, context, list),
            InputRequest::LeaveUnsaved(request) => self.grant(request),
        }
    }

    /// Looks at how far the input has got.
    pub(crate) fn update(&mut self, context: &Context) -> Requests {
        let News { error, needs_repaint } = self.progress.update(&context.clock);
        let mut requests = self.topic_asking.update().and(error.map_or_else(Requests::none, fail));
        if needs_repaint {
            requests.push(Effect::Clear);
        }
        requests
    }

    pub(crate) fn progress(&self) -> &InputProgress {
        &self.progress
    }

    pub(crate) fn saves(&self) -> &Saves {
        &self.saves
    }

    fn open_file(&mut self, name: &str) -> Requests {
        let path = typed_path(name);
        if name.is_empty() {
            return fail("give the name of a file to open");
        }
        if user_info(&path.to_string_lossy()).is_some() {
            return fail(format!("cannot open {}: no such file", without_user_info(name)));
        }
        if name == "-" || is_device(&path) {
            return fail(format!("cannot open {name}: it isn't a file, a folder or a named pipe"));
        }
        self.opening.file.start(path);
        notify(format!("opening {name}…"))
    }

    pub(crate) fn take_opened(&mut self) -> Requests {
        let mut requests = Requests::none();
        match self.opening.first.result() {
            Some(Ok(Document { contents: Contents::Captures(captures), control, .. })) => {
                self.progress.start(captures, control);
            }
            Some(Ok(bytes)) => requests.push(Request::Leave(LeaveRequest::to(Next::Instead(Box::new(bytes))))),
            Some(Err(error)) => self.progress.start(Err(error), None),
            None => {}
        }
        match self.opening.take_next() {
            Some(Ok(next)) => requests.and(Request::ClearNotice).and(Request::Leave(LeaveRequest::to(next))),
            // The waiting keys were meant for the other document.
            Some(Err(error)) => requests.and(Request::DropWaitingKeys).and(fail(error)),
            None => requests,
        }
    }

    /// What is being opened instead of this document, or above it.
    pub(crate) fn being_opened(&self) -> Option<&'static str> {
        if self.opening.file.is_busy() {
            return Some("the file");
        }
        self.is_reading_paste().then_some("the pasted bytes")
    }

    pub(crate) fn is_reading_paste(&self) -> bool {
        self.opening.paste.is_busy()
    }

    pub(crate) fn cancel_opening(&mut self) {
        self.opening.file.cancel();
        self.opening.paste.cancel();
    }

    fn toggle_follow(&mut self, list: &List) -> Requests {
        let has_ended = self.progress.has_ended();
        if list.following().is_on() && !self.progress.is_paused() && !has_ended {
            return notify("not following").and(ListRequest::Follow(false));
        }
        self.progress.set_paused(false);
        let mut requests = Requests::from(ListRequest::CountMessages);
        if !has_ended {
            requests.push(ListRequest::Unsort);
            requests.push(TablesRequest::UncoverNewest);
        }
        let notice = match has_ended {
            false => "following the newest message",
            true if self.progress.source().is_recording() => "end of what the display has read",
            true => "end of the capture",
        };
        requests.and(ListRequest::Move(Motion::Last)).and(ListRequest::Follow(!has_ended)).and(notify(notice))
    }

    fn toggle_pause(&mut self) -> Requests {
        self.progress.set_paused(!self.progress.is_paused());
        notify(if self.progress.is_paused() { "paused; new messages are kept" } else { "resumed" })
    }

    /// Stops a live capture and its recording, or starts them again.
    fn set_capturing(&self, is_wanted: bool, context: &Context) -> Requests {
        let Some(switch) = &context.subject.switch else {
            return notify("only the captures of `live` and `proxy` can be stopped and started");
        };
        if self.progress.has_ended() && !self.progress.source().is_recording() {
            return notify("the capture has ended");
        }
        if is_wanted {
            switch.start();
            notify("capturing")
        } else {
            switch.stop();
            notify("stopped; new packets are neither shown nor saved")
        }
    }

    /// A suspended process saves nothing, so with a recording the user has to ask twice.
    fn suspend(&mut self) -> Requests {
        if self.progress.source().is_recording() && !self.has_warned_of_suspending {
            self.has_warned_of_suspending = true;
            return fail("nothing is recorded while suspended; press the key again to suspend anyway");
        }
        self.has_warned_of_suspending = false;
        Effect::Suspend.into()
    }

    /// Any other action between the two requests to suspend makes the warning necessary again.
    pub(crate) fn note_action(&mut self, action: Action) {
        self.has_warned_of_suspending &= action == Action::Suspend;
    }
}

/// Reading a terminal would take the keys from the UI.
#[cfg(unix)]
fn is_device(path: &std::path::Path) -> bool {
    use std::os::unix::fs::FileTypeExt;
    path.metadata().is_ok_and(|about| about.file_type().is_char_device())
}

#[cfg(not(unix))]
fn is_device(_: &std::path::Path) -> bool {
    false
}
