//! What happens to a live source apart from its packets.

use std::time::Duration;

use kafkascope_live::{Listening, RelayState, Switch};

use crate::Subject;
use crate::jobs::worker::{Worker, Workers};

/// The interface, the proxy and the recording of `-w` at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SourceState {
    pub(crate) recording: RelayState,
    pub(crate) has_recording_failed: bool,
    /// Packets that have passed while the capture was stopped.
    pub(crate) discarded: u64,
    /// Packets for which the UI had no room. They are still counted when the index has ended.
    missed: u64,
    pub(crate) is_interface_down: bool,
}

/// Says that the state of a source has to be read again.
pub(super) struct Change {
    /// Asking the system can take too long for the UI thread.
    pub(super) is_interface_down: bool,
    /// The newest note of a proxy.
    pub(super) note: Option<String>,
}

/// Time between two looks at a source. None of its parts can wake the UI.
const INTERVAL: Duration = Duration::from_millis(250);

impl SourceState {
    pub(super) fn read(subject: &Subject, is_interface_down: bool) -> Self {
        let recording = if subject.recording.is_some() { subject.relay.state() } else { RelayState::Waiting };
        // A proxy's packets go on after their recording has failed.
        let has_proxy_failed = subject.proxy.as_ref().is_some_and(|proxy| proxy.notes.has_recording_failed());
        Self {
            has_recording_failed: has_proxy_failed || matches!(recording, RelayState::Failed(_)),
            recording,
            discarded: subject.switch.as_ref().map_or(0, Switch::discarded),
            missed: subject.relay.backlog().missed(),
            is_interface_down,
        }
    }

    pub(crate) fn is_recording(&self) -> bool {
        self.recording == RelayState::Running && !self.has_recording_failed
    }
}

/// Starts a worker that replies when the state of a source changes, and with the notes of a proxy.
pub(super) fn watch(subject: &Subject, workers: &Workers) -> Worker<(), Change> {
    let watched = subject.clone();
    let mut worker = workers.add("watching the source", move |_, (), context| {
        let mut known = None;
        while !context.is_cancelled() {
            let is_interface_down = watched.listening.as_ref().is_some_and(Listening::is_down);
            let state = Some(SourceState::read(&watched, is_interface_down));
            // The help has all notes.
            let note = watched.proxy.as_ref().and_then(|proxy| proxy.notes.take().pop());
            if state != known || note.is_some() {
                context.reply(Change { is_interface_down, note });
            }
            known = state;
            context.sleep(INTERVAL);
        }
    });
    // Files and pipes have none of these parts.
    if subject.switch.is_some() {
        worker.start(());
    }
    worker
}
