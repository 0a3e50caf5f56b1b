//! `kafkascope live`: captures messages from a network interface.

use kafkascope_base::text::sanitize;
use kafkascope_io::live::{self, DEFAULT_FILTER, Live, LiveOptions, Stop};
use kafkascope_tui::Subject;

use super::args::{Common, LiveArgs};
use super::common::{self, End};
use super::session::{Control, Session};

pub(super) fn run(arguments: &LiveArgs, common: &Common) -> anyhow::Result<End> {
    let mut words = arguments.words.iter();
    let Some(interface) = arguments.interface.as_ref().or_else(|| words.next()) else {
        return list_interfaces(common);
    };
    let has_filter = words.len() > 0;
    let filter = words.map(String::as_str).collect::<Vec<_>>().join(" ");
    let options = LiveOptions {
        interface: interface.clone(),
        filter: if has_filter { filter } else { DEFAULT_FILTER.to_owned() },
        snap_length: arguments.snaplen,
        buffer: arguments.buffer,
        promiscuous: arguments.promiscuous,
        packets: arguments.session.packets,
        bytes: arguments.session.size,
    };
    let session = Session::prepare(&arguments.session, common)?;
    let recording = session.recording();
    let start = || {
        let mut live = Live::start(&options)?;
        if let Some(recording) = &recording {
            live.record(recording.start()?);
        }
        let stop = live.stop();
        Ok((live.into_feed(), stop))
    };
    session.run(Subject { name: interface.clone(), ..Subject::default() }, start)
}

impl Control for Stop {
    fn drain(&self) {
        self.drain();
    }

    fn stop(&self) {
        self.stop();
    }

    fn drops(&self) -> Option<String> {
        self.drops()
    }
}

/// Lists the interfaces that can be captured from.
fn list_interfaces(common: &Common) -> anyhow::Result<End> {
    let text: String = live::interfaces()?.iter().map(|line| sanitize(line) + "\n").collect();
    common::print(&text, common)
}
