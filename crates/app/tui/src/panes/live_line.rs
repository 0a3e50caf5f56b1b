//! The last line during a live capture: its state, and the keys that control it.

use kafkascope_base::units::counted;
use kafkascope_config::action::Action;
use kafkascope_config::keys::Keymap;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::buttons::{Buttons, Hint};
use crate::draw::text::Pen;
use crate::draw::theme::Theme;

/// What becomes of new packets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    Capturing,
    /// It goes on when the interface is up again.
    InterfaceDown,
    /// The user has stopped it, and can start it again.
    Stopped,
    /// Another program captures, so it can't be stopped from here.
    Piped,
    /// The UI has no room for them, while those that wait are still decoded.
    FullDisk,
    Ended,
    /// No more messages are shown, but the recording goes on.
    OnlyRecording,
}

/// What the list does with new messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Display {
    Following,
    /// This many messages have arrived since.
    NotFollowing(u64),
    /// This many messages aren't listed yet.
    Paused(u64),
}

/// The state of a live capture.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LiveLine {
    pub(crate) source: Source,
    pub(crate) display: Display,
}

impl LiveLine {
    /// The state in a few words.
    pub(crate) fn state(self) -> String {
        let source = match self.source {
            Source::Capturing | Source::Piped => "● capturing",
            Source::InterfaceDown => "■ interface down",
            Source::Stopped => "■ stopped",
            Source::FullDisk => "■ TMPDIR full",
            Source::Ended => "■ ended",
            Source::OnlyRecording => "● only recording",
        };
        let is_running = matches!(self.source, Source::Capturing | Source::Piped);
        match self.display {
            Display::Paused(0) => format!("{source}, paused"),
            Display::Paused(waiting) => {
                format!("{source}, paused, {} waiting", counted(waiting, "message", "messages"))
            }
            Display::NotFollowing(new @ 1..) if !is_running => format!("{source}, {new} new"),
            _ if !is_running => source.to_owned(),
            Display::Following => format!("{source}, following"),
            Display::NotFollowing(0) => format!("{source}, not following"),
            Display::NotFollowing(new) => format!("{source}, not following, {new} new"),
        }
    }

    /// The keys that change the state.
    pub(crate) fn hints(self) -> Vec<Hint> {
        let mut hints = match self.source {
            Source::Capturing | Source::InterfaceDown => vec![(Action::Stop, "stop")],
            Source::Stopped => vec![(Action::Start, "start again")],
            Source::Piped | Source::FullDisk | Source::Ended | Source::OnlyRecording => Vec::new(),
        };
        if matches!(self.display, Display::Paused(_)) {
            hints.extend([(Action::Pause, "resume"), (Action::Follow, "follow")]);
        } else if !matches!(self.source, Source::Ended | Source::OnlyRecording) {
            hints.extend([(Action::Pause, "pause"), (Action::Follow, "follow")]);
        }
        hints.push((Action::Save, "save"));
        hints
    }

    /// Draws the keys at the left, where they don't move while the state changes, and the state at the right.
    pub(crate) fn draw(self, buttons: &mut Buttons, keymap: &Keymap, area: Rect, buffer: &mut Buffer, theme: Theme) {
        buffer.set_style(area, theme.status_bar());
        let state = format!("{} ", self.state());
        let is_normal =
            matches!(self.source, Source::Capturing | Source::Piped) && !matches!(self.display, Display::Paused(_));
        let style = if is_normal { theme.heading() } else { theme.different() };
        let mut pen = Pen::new(buffer, area);
        pen.reserve(state.chars().count() as u16);
        pen.put_right(&state, style);
        pen.skip(1);
        buttons.draw_hints(&self.hints(), &[], keymap, &mut pen, theme);
    }
}
