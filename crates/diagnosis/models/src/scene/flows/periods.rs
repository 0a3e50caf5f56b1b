//! Periods of a capture, and rates over them.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

/// A start and an end.
pub(super) type Period = (Time, Time);

/// The shortest period that contains two others.
pub(super) fn hull((start, end): Period, (other_start, other_end): Period) -> Period {
    (start.min(other_start), end.max(other_end))
}

/// A duration below a second counts as a second, so that a single burst has no enormous rate.
#[expect(clippy::cast_precision_loss, reason = "rates are approximate")]
pub(super) fn per_second(count: u64, duration: Duration) -> f64 {
    count as f64 * Duration::SECOND.nanoseconds() as f64 / duration.max(Duration::SECOND).nanoseconds() as f64
}
