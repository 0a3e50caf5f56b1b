//! Limits the searches for repairs in a whole run.
//!
//! Messages are diagnosed on any thread, but their diagnoses mustn't depend on which one. So the thread that sees all
//! messages in order grants the searches, and marks the other messages.

use std::hash::BuildHasher;
use std::ptr;

use foldhash::quality::FixedState;
use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;

use super::{MAX_KNOWN, MAX_KNOWN_SIZE, Repairer, allowed_steps, without_correlation_id};
use crate::dissect::{
    ClientId, DecodeOptions, DecodeOutcome, Interest, Marks, MessageLayout, SecretAccess, Verdict, Visitor, dissect,
};
use crate::protocol::{Catalog, Side};
use crate::wire::frame::header_offset;

/// A sender that makes a mistake makes it in every such message, so a few show it.
const SEARCHES_PER_SERIES: u32 = 16;
/// The steps of all searches. They take a few seconds.
const TOTAL_STEPS: u64 = 1 << 26;
/// A live capture gets a new budget after this much capture time.
const PERIOD: i64 = 3600 * Time::SECOND;
/// Most messages are sound. Until one of an API isn't, only the first bytes of a run are checked, and then a sample.
const ALWAYS_CHECKED: u64 = 16 << 10;
const SAMPLE_RATE: u64 = 64;

/// Grants searches for repairs.
#[derive(Debug)]
pub struct RepairBudget<'p> {
    catalog: &'p Catalog,
    /// The size of all messages so far.
    bytes: u64,
    /// The APIs that have had a malformed message. All their messages are checked.
    suspects: HashSet<Option<i16>>,
    /// The period of capture time that `spent` is for.
    period: i64,
    spent: Spent,
    skipped: u64,
}

#[derive(Debug, Default)]
struct Spent {
    steps: u64,
    /// Hashes of the messages that were searched. A [`Repairer`] remembers as many results, so equal messages are free.
    searched: HashSet<u64>,
    series: HashMap<SeriesKey, Series>,
}

/// Malformed messages that probably have the same mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct SeriesKey {
    /// The address of the body's plan.
    plan: usize,
    /// The hash of the client id.
    client: u64,
    has_fault: bool,
    surplus_bytes: u32,
}

#[derive(Debug, Default)]
struct Series {
    searches: u32,
    /// Whether the decoder reads the values that the sender meant. It is found out when the first search is skipped.
    is_readable: Option<bool>,
}

impl<'p> RepairBudget<'p> {
    /// Creates the budget of a run.
    pub fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, bytes: 0, suspects: HashSet::default(), period: 0, spent: Spent::default(), skipped: 0 }
    }

    /// The number of malformed messages that got no search.
    pub fn skipped(&self) -> u64 {
        self.skipped
    }

    /// Takes the next message. If it is malformed and gets no search, returns the marks that it must be diagnosed with.
    #[inline]
    pub fn refuse(
        &mut self,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        client_id: ClientId<'_>,
        time: Time,
    ) -> Option<Marks> {
        self.bytes += frame.len() as u64;
        // Traffic is periodic, so the sample mustn't be.
        let is_sampled = || FixedState::default().hash_one(self.bytes).is_multiple_of(SAMPLE_RATE);
        let api = layout.body?.api_key;
        if !(self.suspects.contains(&api) || self.bytes <= ALWAYS_CHECKED || is_sampled()) {
            return None;
        }
        let outcome = self.misfit(layout, frame)?;
        self.suspects.insert(api);
        if time.period(PERIOD) > self.period {
            self.period = time.period(PERIOD);
            self.spent = Spent::default();
        }
        self.charge(layout, frame, client_id, outcome)
    }

    /// Returns what the decoder makes of a message, if a diagnosis would search it.
    fn misfit(&self, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<DecodeOutcome> {
        if layout.truncated > 0 || layout.marks.has(Marks::MISFRAMED) {
            return None;
        }
        let body = layout.body?;
        // Batches aren't searched, but the data that members of a group exchange is.
        let options = DecodeOptions::new(self.catalog);
        let mut checker = Checker { options: (!body.has_records() && !body.has_secrets()).then_some(options) };
        let outcome = dissect::<dyn Visitor<'p>>(layout, frame, &mut checker);
        (!outcome.is_exact()).then_some(outcome)
    }

    #[cold]
    fn charge(
        &mut self,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        client_id: ClientId<'_>,
        outcome: DecodeOutcome,
    ) -> Option<Marks> {
        let plan = ptr::from_ref(layout.body?).addr();
        let is_sealed = layout.marks.has(Marks::SEALED);
        // Whether a sealed request is searched mustn't show that it has the same secret as another one.
        let hash = (frame.len() <= MAX_KNOWN_SIZE && !is_sealed).then(|| {
            let start = header_offset(layout.has_size);
            FixedState::default().hash_one((plan, without_correlation_id(frame, start, layout.side == Side::Request)))
        });
        let Spent { steps, searched, series } = &mut self.spent;
        if hash.is_some_and(|hash| searched.contains(&hash)) {
            return None;
        }

        let client = FixedState::default().hash_one(client_id.get(false).ok());
        let key = SeriesKey { plan, client, has_fault: outcome.faults > 0, surplus_bytes: outcome.trailing };
        let has_room = *steps < TOTAL_STEPS && searched.len() < MAX_KNOWN;
        let series = if has_room { Some(series.entry(key).or_default()) } else { series.get_mut(&key) };
        let is_readable = match series {
            Some(series) if has_room && series.searches < SEARCHES_PER_SERIES => {
                series.searches += 1;
                *steps += allowed_steps(frame.len());
                searched.extend(hash);
                return None;
            }
            // This is one more search for each series that had any, so it at most doubles their number.
            Some(series) => *series.is_readable.get_or_insert_with(|| {
                let diagnosis = Repairer::default().diagnose(DecodeOptions::new(self.catalog), layout, frame);
                diagnosis.is_none_or(|diagnosis| diagnosis.misread_from.is_none())
            }),
            None => false,
        };
        let options = DecodeOptions::new(self.catalog).ignoring_batches();
        if outcome.faults > 0 || Verdict::of_message(options, layout, frame).is_malformed() {
            self.skipped += 1;
        }
        Some(layout.marks.with(Marks::UNSEARCHED, true).with(Marks::READABLE, is_readable))
    }
}

/// Passes over everything that fits.
struct Checker<'p> {
    options: Option<DecodeOptions<'p>>,
}

impl<'p> Visitor<'p> for Checker<'p> {
    fn secret_access(&self) -> SecretAccess {
        // It keeps nothing.
        SecretAccess::Internal
    }

    fn checks_only(&self) -> bool {
        true
    }

    fn interest(&self) -> Interest {
        Interest::None
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.options
    }
}

#[cfg(test)]
mod tests {
    use crate::protocol::ApiKey;
    use kafkascope_base::work;

    use super::*;

    /// A Heartbeat v0 request without its member id, or with a byte after it.
    fn heartbeat(generation: u32, end: &[u8]) -> Vec<u8> {
        let message = [b"\0\x0c\0\0\0\0\0\x01\0\x01c\0\x01g", &generation.to_be_bytes()[..], end].concat();
        [&(message.len() as u32).to_be_bytes()[..], &message].concat()
    }

    fn layout(catalog: &Catalog) -> MessageLayout<'_> {
        MessageLayout::new(catalog, catalog.api_plan(ApiKey::HEARTBEAT, Side::Request, 0).unwrap(), Side::Request)
    }

    #[test]
    fn a_series_gets_a_few_searches_and_equal_messages_are_free() {
        let catalog = Catalog::builtin();
        let mut budget = RepairBudget::new(&catalog);
        let mut is_searched = |generation, client: &[u8], seconds| {
            let time = Time::from_nanoseconds(seconds * Time::SECOND);
            budget.refuse(&layout(&catalog), &heartbeat(generation, b""), ClientId::new(client), time).is_none()
        };
        assert_eq!((0..1000).filter(|generation| is_searched(*generation, b"a", 0)).count(), 16);
        assert!(is_searched(3, b"a", 0), "an equal message");
        assert!(is_searched(500, b"b", 0), "another client");
        assert!(!is_searched(501, b"a", 3599));
        assert!(is_searched(501, b"a", 3600), "the next hour");
        assert_eq!(budget.skipped(), 985);
    }

    #[test]
    fn any_number_of_clients_takes_limited_work() {
        let catalog = Catalog::builtin();
        let (mut budget, layout) = (RepairBudget::new(&catalog), layout(&catalog));
        // The mistakes begin after the messages that are always checked.
        let searched = (0..20_000_u32).filter(|number| {
            let frame = heartbeat(*number, if *number < 1000 { b"\0\x01m" } else { b"" });
            budget.refuse(&layout, &frame, ClientId::new(number.to_string().as_bytes()), Time::default()).is_none()
                && *number >= 1000
        });
        assert!((MAX_KNOWN..MAX_KNOWN + 200).contains(&searched.count()));
    }

    #[test]
    fn values_stay_readable_if_they_were_in_the_series() {
        let catalog = Catalog::builtin();
        // A surplus byte shifts nothing. An int32 as the length of the member id does.
        for (end, is_readable) in [(&b"\0\x06member\0"[..], true), (b"\0\0\0\x06member", false)] {
            let (mut budget, layout) = (RepairBudget::new(&catalog), layout(&catalog));
            let mut refuse =
                |generation| budget.refuse(&layout, &heartbeat(generation, end), ClientId::new(b"c"), Time::default());
            let marks = (1..100).filter_map(&mut refuse).last().unwrap();
            assert_eq!(budget.skipped(), if is_readable { 0 } else { 83 }, "a harmless flaw isn't counted");
            work::take();
            let options = DecodeOptions::new(&catalog);
            let diagnosis =
                Repairer::default().diagnose(options, &MessageLayout { marks, ..layout }, &heartbeat(99, end));
            let diagnosis = diagnosis.unwrap();
            assert_eq!((work::take(), diagnosis.repairs.len()), (0, 0));
            assert_eq!(diagnosis.misread_from.is_none(), is_readable);
            assert!(diagnosis.conclusion().unwrap().contains("wasn't searched"));
        }
    }
}
