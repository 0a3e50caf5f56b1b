//! What the UI knows of the recording of `-w`, which runs without it, and stopping a capture.

use kafkascope_live::{RelayState, Switch};

use super::{App, Request};

/// The recording when the UI last looked.
#[derive(Debug, Default)]
pub(super) struct Recording {
    pub(super) state: RelayState,
    /// Packets that the UI was too slow for.
    pub(super) skipped: u64,
    /// The last action was a request to suspend, which got a warning.
    pub(super) has_warned: bool,
}

impl App<'_, '_> {
    /// Looks at the recording. It can end or fail when the index no longer changes.
    pub(super) fn update_recording(&mut self) {
        let Some(recording) = &self.subject.recording else { return };
        let state = recording.relay.state();
        self.recording.skipped = recording.relay.skipped();
        if state == self.recording.state {
            return;
        }
        if let RelayState::Failed(reason) = &state {
            self.fail(reason.clone());
        }
        self.recording.state = state;
    }

    pub(super) fn has_recording_failed(&self) -> bool {
        // A proxy's packets go on after their recording has failed.
        matches!(self.recording.state, RelayState::Failed(_))
            || self.subject.proxy.as_ref().is_some_and(|proxy| proxy.notes.has_recording_failed())
    }

    pub(super) fn is_recording(&self) -> bool {
        self.recording.state == RelayState::Running && !self.has_recording_failed()
    }

    /// Whether the UI's own copy of the input is incomplete or couldn't be created. A recording goes on without it.
    pub(super) fn lacks_copy(&self) -> bool {
        let status = &self.capture.status;
        self.index.is_out_of_space() || self.subject.recording.is_some() && status.finished && !status.opened
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.subject.switch.as_ref().is_some_and(Switch::is_stopped)
    }

    /// Stops a live capture and its recording, or starts them again.
    pub(super) fn set_capturing(&mut self, is_wanted: bool) {
        let Some(switch) = &self.subject.switch else {
            return self.notify("only the captures of `live` and `proxy` can be stopped and started");
        };
        if self.capture.has_ended && !self.is_recording() {
            return self.notify("the capture has ended");
        }
        if is_wanted {
            switch.start();
            self.notify("capturing");
        } else {
            switch.stop();
            self.notify("stopped; new packets are neither shown nor saved");
        }
    }

    /// A suspended process saves nothing, so with a recording the user has to ask twice.
    pub(super) fn suspend(&mut self) {
        if self.is_recording() && !self.recording.has_warned {
            self.recording.has_warned = true;
            return self.fail("nothing is recorded while suspended; press the key again to suspend anyway");
        }
        self.recording.has_warned = false;
        self.request = Some(Request::Suspend);
    }
}
