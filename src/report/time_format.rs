//! The time column of the message list.

use arrayvec::ArrayString;
use kafkascope_analysis::zone::Zone;
use kafkascope_base::time::Time;
use kafkascope_base::units::seconds;

/// How the time column is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum TimeFormat {
    /// Time of day
    Absolute,
    /// Since the first packet
    #[default]
    Relative,
    /// Since the previous message
    Delta,
}

impl TimeFormat {
    /// Formats the time of a message. `start` is the time of the first packet, `previous` that of the previous message.
    #[inline]
    pub(crate) fn text(self, time: Time, start: Time, previous: Option<Time>, zone: &Zone) -> ArrayString<24> {
        match self {
            Self::Absolute => {
                let mut text = String::new();
                zone.write_time_of_day(&mut text, time);
                ArrayString::from(&text).unwrap_or_default()
            }
            Self::Relative => seconds(time.since(start)),
            Self::Delta => previous.map_or_else(ArrayString::new, |previous| seconds(time.since(previous))),
        }
    }
}
