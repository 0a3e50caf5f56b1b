//! The running save, and what was saved of the input.

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use kafkascope_query::filter::Filter;

use crate::clock::Clock;
use crate::input_progress::InputProgress;
use crate::jobs::messages::MessageList;
use crate::jobs::save::{Content, Covered, SaveFormat, SaveJob, SaveReply, Selection};
use crate::jobs::target::Target;
use crate::jobs::worker::Worker;
use crate::leave_request::LeaveRequest;

/// A save that lacks only its file. The dialog that asks for the name owns it.
pub(crate) enum Save {
    Content(Content),
    /// The messages that are listed when the name is entered.
    Listed(SaveFormat),
    /// The whole capture up to its end, before the user leaves it.
    Last(SaveFormat, LeaveRequest),
}

pub(crate) struct Saves {
    worker: Worker<SaveJob, SaveReply>,
    running: Option<Running>,
    /// What each saved file has of the input.
    saved: HashMap<PathBuf, Option<Covered>>,
    /// The outcomes since a signal has taken the screen away.
    unseen: Option<Vec<Result<String, String>>>,
    has_partial_file: bool,
}

struct Running {
    target: Target,
    stage: Stage,
    covers: Option<Covered>,
    /// Packets that the UI has missed could belong to it.
    is_open_ended: bool,
    progress: Progress,
    then: Option<LeaveRequest>,
}

/// A last save writes the messages so far, ends the input, and writes again if more have arrived. In this order, the
/// capture goes on if the file can't be written or the user cancels.
enum Stage {
    /// All other saves have one pass.
    Only,
    /// The input is ended after this pass.
    FirstPass(SaveFormat),
    /// The input is delivering its last packets.
    Draining {
        format: SaveFormat,
        outcome: String,
        since: Instant,
    },
    LastPass,
}

/// How many messages or rows of a save are written.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Progress {
    pub(crate) done: u64,
    pub(crate) all: u64,
}

/// The part of the input that no file has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unsaved {
    All,
    /// This many messages have arrived since the latest save.
    Messages(u64),
    /// This many packets have, but no message.
    Packets(u64),
}

/// How a save has ended, in a sentence.
pub(crate) enum Finished {
    Saved(String, Option<LeaveRequest>),
    Failed(String),
}

/// An input that neither ends nor delivers anything for this long is blocked. A remote capture may take 13 s to end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

impl Save {
    /// The format of the file, if it has messages.
    pub(crate) fn format(&self) -> Option<SaveFormat> {
        match self {
            Self::Content(Content::Messages(_, format)) | Self::Listed(format) | Self::Last(format, _) => Some(*format),
            Self::Content(Content::Copied(_) | Content::Table(_)) => None,
        }
    }
}

impl Saves {
    pub(crate) fn new(worker: Worker<SaveJob, SaveReply>) -> Self {
        Self { worker, running: None, saved: HashMap::new(), unseen: None, has_partial_file: false }
    }

    /// Starts a save. None may be running. `filter` has chosen the `listed` messages.
    pub(crate) fn start(
        &mut self,
        save: Save,
        target: Target,
        listed: &MessageList,
        filter: Option<&Filter>,
        input: &InputProgress,
    ) {
        let (content, stage, then) = match save {
            Save::Content(content) => (content, Stage::Only, None),
            Save::Listed(format) => {
                let selection = Selection::Listed(listed.in_capture_order(), filter.cloned().map(Box::new));
                (Content::Messages(selection, format), Stage::Only, None)
            }
            Save::Last(format, then) => (everything(format, input), Stage::FirstPass(format), Some(then)),
        };
        self.write(content, target, stage, then, input);
    }

    fn write(
        &mut self,
        content: Content,
        target: Target,
        stage: Stage,
        then: Option<LeaveRequest>,
        input: &InputProgress,
    ) {
        let covers = content.covers(&input.index);
        let is_open_ended = content.is_open_ended();
        self.worker.start(SaveJob { content, target: target.clone() });
        self.running = Some(Running { target, stage, covers, is_open_ended, progress: Progress::default(), then });
    }

    /// Takes the replies of the worker, and goes on to the next stage.
    pub(crate) fn update(&mut self, input: &InputProgress, clock: &Clock) -> Option<Finished> {
        let finished = self.advance(input, clock)?;
        let Some(unseen) = &mut self.unseen else { return Some(finished) };
        unseen.push(match finished {
            Finished::Saved(outcome, _) => Ok(outcome),
            Finished::Failed(error) => Err(error),
        });
        None
    }

    /// From now on, outcomes are kept for the end of the program, and nothing follows a save.
    pub(crate) fn keep_outcomes(&mut self) {
        self.unseen.get_or_insert_default();
        if let Some(running) = &mut self.running {
            running.then = None;
        }
    }

    pub(crate) fn take_outcomes(&mut self) -> Vec<Result<String, String>> {
        self.unseen.take().unwrap_or_default()
    }

    fn advance(&mut self, input: &InputProgress, clock: &Clock) -> Option<Finished> {
        let mut running = self.running.take()?;
        for reply in self.worker.replies() {
            match reply {
                SaveReply::Progress(done, all) => running.progress = Progress { done, all },
                SaveReply::Done(Err(error)) => return Some(Finished::Failed(error)),
                SaveReply::Done(Ok(outcome)) => {
                    self.saved.insert(running.target.real_path(), running.covers);
                    let Stage::FirstPass(format) = running.stage else {
                        return Some(self.finish(running, outcome, input));
                    };
                    input.drain();
                    running.stage = Stage::Draining { format, outcome, since: clock.now() };
                }
            }
        }
        match running.stage {
            Stage::Draining { format, ref outcome, since } if is_drained(input, since, clock) => {
                if self.has_all(input) {
                    let outcome = outcome.clone();
                    return Some(self.finish(running, outcome, input));
                }
                running.target.make_room_for(input.index.copy_size());
                self.write(everything(format, input), running.target.again(), Stage::LastPass, running.then, input);
            }
            Stage::Only | Stage::FirstPass(_) | Stage::LastPass if !self.worker.is_busy() => {
                return Some(Finished::Failed(format!("not saved to {} because of an internal error", running.target)));
            }
            _ => self.running = Some(running),
        }
        None
    }

    fn finish(&mut self, running: Running, mut outcome: String, input: &InputProgress) -> Finished {
        if running.has_drained_input() && !input.has_ended() {
            outcome.push_str("; the input didn't end in time, so its last packets may be missing");
        }
        if running.is_open_ended && input.backlog().missed() > 0 {
            outcome.push_str("; it lacks the packets for which there was no room");
            self.has_partial_file = true;
        }
        Finished::Saved(outcome, running.then)
    }

    /// Whether a file lacks packets for which there was no room.
    pub(crate) fn has_partial_file(&self) -> bool {
        self.has_partial_file
    }

    /// Whether all that is worth keeping of the input so far is in a file.
    pub(crate) fn has_all(&self, input: &InputProgress) -> bool {
        let (messages, packets) = (input.index.len(), input.index.packet_count());
        let is_all =
            |covered: Covered| messages <= covered.messages && covered.packets.is_none_or(|saved| packets <= saved);
        !input.has_evidence() || self.saved.iter().any(|(path, covers)| covers.is_some_and(is_all) && path.exists())
    }

    /// What would be lost without another save.
    pub(crate) fn unsaved(&self, input: &InputProgress) -> Option<Unsaved> {
        if self.has_all(input) {
            return None;
        }
        let files = self.saved.iter().filter(|(path, _)| path.exists()).filter_map(|(_, covers)| *covers);
        let Some(latest) = files.max_by_key(|covered| (covered.messages, covered.packets)) else {
            return Some(Unsaved::All);
        };
        if let newer @ 1.. = input.index.len().saturating_sub(latest.messages) {
            return Some(Unsaved::Messages(newer));
        }
        Some(Unsaved::Packets(input.index.packet_count().saturating_sub(latest.packets?)))
    }

    /// The file that is being written.
    pub(crate) fn target(&self) -> Option<&Target> {
        self.running.as_ref().map(|running| &running.target)
    }

    pub(crate) fn progress(&self) -> Option<Progress> {
        self.running.as_ref().map(|running| running.progress)
    }

    /// What follows the running save.
    pub(crate) fn leave_request(&self) -> Option<&LeaveRequest> {
        self.running.as_ref()?.then.as_ref()
    }

    /// Lets a request to leave wait for the running save. Returns it if none is running.
    pub(crate) fn delay(&mut self, leave_request: LeaveRequest) -> Option<LeaveRequest> {
        let Some(running) = &mut self.running else { return Some(leave_request) };
        running.then = Some(leave_request);
        None
    }

    /// Drops only the request to leave, if its last save has ended the input already. Returns whether there was one.
    pub(crate) fn withdraw_after_drain(&mut self) -> bool {
        self.running.as_mut().is_some_and(|running| running.has_drained_input() && running.then.take().is_some())
    }

    /// Stops the running save together with what was to follow it. Returns its file.
    pub(crate) fn cancel(&mut self) -> Option<Target> {
        self.worker.cancel();
        self.running.take().map(|running| running.target)
    }
}

impl Running {
    fn has_drained_input(&self) -> bool {
        matches!(self.stage, Stage::Draining { .. } | Stage::LastPass)
    }
}

fn everything(format: SaveFormat, input: &InputProgress) -> Content {
    Content::Messages(Selection::Listed(MessageList::all(&input.index), None), format)
}

fn is_drained(input: &InputProgress, since: Instant, clock: &Clock) -> bool {
    let silent_since = input.last_change().map_or(since, |change| change.max(since));
    input.has_ended() || input.backlog().waiting == 0 && clock.has_reached(silent_since + DRAIN_TIMEOUT)
}
