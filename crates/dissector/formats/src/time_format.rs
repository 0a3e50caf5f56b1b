//! Times in lists and on time axes.

use arrayvec::ArrayString;
use kafkascope_base::time::Time;
use kafkascope_base::units::seconds;
use kafkascope_query::zone::Zone;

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
    pub fn text(self, time: Time, start: Time, previous: Option<Time>, zone: &Zone) -> ArrayString<24> {
        match self {
            Self::Absolute => {
                let mut text = String::new();
                zone.write_time_of_day(&mut text, time);
                ArrayString::from(&text).unwrap_or_default()
            }
            Self::Relative => seconds(time.since(start)),
            Self::Delta => {
                let delta = previous.and_then(|previous| time.duration_since(previous));
                delta.map_or_else(ArrayString::new, |delta| seconds(delta.nanoseconds()))
            }
        }
    }
}

/// Formats a date and time without the digits after the milliseconds.
pub fn with_milliseconds(time: Time, zone: &Zone) -> String {
    let mut text = String::new();
    zone.write(&mut text, time);
    text.split_once('.').map_or_else(
        || text.clone(),
        |(seconds, rest)| format!("{seconds}.{}{}", rest.get(..3).unwrap_or(rest), rest.get(9..).unwrap_or("")),
    )
}

/// In milliseconds.
const DAY: i64 = 86_400_000;

/// Formats a time as precisely as times `step` nanoseconds apart need it.
pub fn interval_label(time: Time, step: i64, zone: &Zone) -> String {
    let mut text = String::new();
    zone.write(&mut text, time);
    let range = match step / Time::MILLISECOND {
        ..100 => 11..23,
        100..1000 => 11..21,
        1000..3_600_000 => 11..19,
        3_600_000..DAY => 5..16,
        _ => 0..10,
    };
    text.get(range).unwrap_or_default().replace('T', " ")
}
