//! Bytes without a capture: what was found in them, ready to be listed.

pub(crate) mod notes;

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_base::text::sanitize;
use kafkascope_base::units::{self, counted};
use kafkascope_inspect::pasted;
use kafkascope_inspect::pasted::{FindError, Found, Hints, Item};
use kafkascope_protocol::dissect::{DecodeOptions, FaultKind, Tree, Verdict};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::row::{Cell, Row, RowBuilder};
use kafkascope_report::pasted::violations;
use kafkascope_traffic::capture::{CaptureError, Names, OpenError, OtherContent};
use kafkascope_traffic::conversation::{Envelope, Message, MessageKind};
use kafkascope_traffic::stream::ConnectionId;

use self::notes::Note;

/// Later items aren't listed.
const MAX_ITEMS: usize = 100_000;

/// What was found in pasted text, or in a file that isn't a capture.
#[derive(Debug)]
pub struct Pasted<'p> {
    pub(crate) name: String,
    entries: Vec<Entry<'p>>,
    /// About the input as a whole, the most important first.
    notes: Vec<Note>,
    /// There are no batches or payloads on their own.
    has_only_messages: bool,
    /// The number of the first item that is malformed.
    pub(crate) first_malformed: Option<u64>,
}

/// An item of the list. Items are numbered from 1.
#[derive(Debug)]
pub(crate) struct Entry<'p> {
    pub(crate) item: Box<Item<'p>>,
    pub(crate) row: Row,
    /// Only requests and responses have one.
    pub(crate) exchange: Option<ExchangeId>,
    /// The number of its request or response.
    pub(crate) counterpart: Option<u64>,
    pub(crate) flaw: Option<Flaw>,
    /// How it was read.
    notes: Vec<Note>,
}

/// What a request and its response have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ExchangeId {
    connection: ConnectionId,
    pub(crate) correlation: i32,
    api: Option<ApiKey>,
}

/// What is wrong with an item.
#[derive(Debug)]
pub(crate) enum Flaw {
    Malformed {
        /// The first wrong byte, unless it is in decompressed data.
        offset: Option<u32>,
        text: String,
    },
    /// Its end is missing.
    Truncated,
}

impl<'p> Pasted<'p> {
    /// Examines input as `explain` does.
    ///
    /// # Errors
    /// If nothing in it is recognized, or `cancelled` is set.
    pub fn find(
        name: &str,
        input: Vec<u8>,
        hints: &Hints,
        decoding: DecodeOptions<'p>,
        cancelled: &Arc<AtomicBool>,
    ) -> anyhow::Result<Self> {
        let mut collector = Collector::new(decoding, cancelled);
        match pasted::find(input, hints, decoding, violations, &mut |found| collector.add(found)) {
            Err(FindError::Receiver(_)) if collector.has_overflowed => {
                let text = format!("only the first {MAX_ITEMS} messages are listed; `kafkascope explain` prints all");
                collector.notes.push(Note::warning(&text));
            }
            outcome => outcome?,
        }
        let Collector { entries, mut notes, has_explanation, first_unrecognized, .. } = collector;
        if entries.is_empty() && !has_explanation {
            anyhow::bail!(first_unrecognized.unwrap_or_else(|| "no bytes were found".to_owned()));
        }
        notes.sort_by_key(|note| !note.is_warning);
        let first_malformed = entries.iter().find(|entry| entry.row.is_faulty).map(|entry| entry.row.index);
        let has_only_messages = entries.iter().all(|entry| entry.row.side.is_some());
        Ok(Self { name: sanitize(name), entries, notes, has_only_messages, first_malformed })
    }

    /// Like [`Pasted::find`], for input that was expected to be a capture.
    ///
    /// # Errors
    /// The refusal, unless the input is clearly something else than a damaged capture.
    pub(crate) fn instead_of_capture(
        name: &str,
        input: Vec<u8>,
        refusal: &OpenError,
        hints: &Hints,
        decoding: DecodeOptions<'p>,
        cancelled: &Arc<AtomicBool>,
    ) -> anyhow::Result<Self> {
        let OpenError::Capture { error, .. } = refusal else { anyhow::bail!("{refusal}") };
        if !pasted::is_recognized(&input, error, hints, decoding) {
            // This refusal has recognized something, such as messages in a compressed file, and says how to go on.
            if matches!(error, CaptureError::NotACapture(OtherContent::Explainable(_))) {
                anyhow::bail!("{refusal}");
            }
            anyhow::bail!("{refusal} (nor was a Kafka message recognized in it)");
        }
        Self::find(name, input, hints, decoding, cancelled)
    }

    /// How many items there are, in words.
    pub(crate) fn count_text(&self) -> String {
        if self.has_only_messages {
            counted(self.len(), "message", "messages")
        } else {
            counted(self.len(), "item", "items")
        }
    }

    pub(crate) fn len(&self) -> u64 {
        self.entries.len() as u64
    }

    pub(crate) fn get(&self, number: u64) -> Option<&Entry<'p>> {
        self.entries.get(usize::try_from(number).ok()?.checked_sub(1)?)
    }
}

impl Entry<'_> {
    /// Whether it is malformed or truncated, or reports an error.
    pub(crate) fn has_problem(&self) -> bool {
        [Cell::Notes, Cell::Errors].iter().any(|cell| !self.row.get(*cell).is_empty())
    }
}

/// Turns what is found into entries and notes.
struct Collector<'a, 'p> {
    decoding: DecodeOptions<'p>,
    cancelled: &'a Arc<AtomicBool>,
    rows: RowBuilder<'p>,
    entries: Vec<Entry<'p>>,
    notes: Vec<Note>,
    /// How the dump that is being examined was read.
    dump: Option<Note>,
    /// Which request the next item answers.
    pairing: Option<Note>,
    /// The numbers of requests without a response.
    unanswered: HashMap<ExchangeId, u64>,
    has_explanation: bool,
    /// There are more than [`MAX_ITEMS`].
    has_overflowed: bool,
    first_unrecognized: Option<String>,
}

impl<'a, 'p> Collector<'a, 'p> {
    fn new(decoding: DecodeOptions<'p>, cancelled: &'a Arc<AtomicBool>) -> Self {
        Self {
            decoding,
            cancelled,
            rows: RowBuilder::with_options(decoding).with_short_members(),
            entries: Vec::new(),
            notes: Vec::new(),
            dump: None,
            pairing: None,
            unanswered: HashMap::new(),
            has_explanation: false,
            has_overflowed: false,
            first_unrecognized: None,
        }
    }

    /// Fails in order to end the search.
    fn add(&mut self, found: Found<'p>) -> io::Result<()> {
        self.has_overflowed = self.entries.len() == MAX_ITEMS && matches!(found, Found::Item(_));
        if self.has_overflowed || self.cancelled.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::Interrupted.into());
        }
        match found {
            Found::Item(item) => self.add_item(item),
            Found::Dump(text) => self.dump = Some(Note::plain(&text)),
            Found::Pairing(text) => self.pairing = Some(Note::plain(&text)),
            Found::Note(text) => self.notes.push(Note::plain(&text)),
            Found::Limit(text) | Found::Violation(text) => self.notes.push(Note::warning(&text)),
            Found::Explanation(text) => {
                self.has_explanation = true;
                self.notes.extend(text.lines().map(Note::plain));
            }
            Found::Unrecognized(text) => {
                self.pairing = None;
                self.notes.push(Note::warning(&text));
                self.first_unrecognized.get_or_insert(text);
            }
        }
        Ok(())
    }

    fn add_item(&mut self, item: Box<Item<'p>>) {
        let number = self.entries.len() as u64 + 1;
        let flaw = self.flaw(&item);
        let message = item.as_message();
        let row = self.row(number, &item, message.as_ref(), flaw.as_ref());
        let exchange = message.and_then(|(envelope, _)| match envelope.kind {
            MessageKind::Api { key, correlation: Some(correlation), .. } => {
                Some(ExchangeId { connection: envelope.connection, correlation, api: key })
            }
            _ => None,
        });
        let mut counterpart = None;
        match (exchange, row.side) {
            (Some(exchange), Some(Side::Request)) => _ = self.unanswered.insert(exchange, number),
            (Some(exchange), _) => counterpart = self.unanswered.remove(&exchange),
            (None, _) => {}
        }
        if let Some(request) = counterpart.and_then(|request| self.entries.get_mut(request as usize - 1)) {
            request.counterpart = Some(number);
        }
        let notes = self.pairing.take().into_iter().chain(self.dump.clone()).collect();
        self.entries.push(Entry { item, row, exchange, counterpart, flaw, notes });
    }

    /// The likeliest mistake, or else the decoder's first fault.
    fn flaw(&self, item: &Item<'p>) -> Option<Flaw> {
        let diagnosis = item.diagnosis().filter(|diagnosis| diagnosis.verdict != Verdict::HarmlessFlaw);
        let has_repair = diagnosis.is_some_and(|diagnosis| !diagnosis.repairs.is_empty());
        if !has_repair && item.is_shorter_than_its_size() {
            return Some(Flaw::Truncated);
        }
        let (span, text) = if let Some(diagnosis) = diagnosis {
            let label = if diagnosis.sure_repair().is_some() { "mistake" } else { "fault" };
            (diagnosis.first().span, format!("{label}: {}", diagnosis.text_with_correction()))
        } else {
            let mut tree = Tree::with_options(self.decoding.impatient()).with_cancel(Arc::clone(self.cancelled));
            item.dissect(&mut tree);
            let fault = tree.faults().iter().find(|fault| !fault.kind.is_limit())?;
            if matches!(fault.kind, FaultKind::Truncated { .. } | FaultKind::NotPrinted { .. }) {
                return Some(Flaw::Truncated);
            }
            (fault.span, format!("fault: {}", fault.text_in(&item.bytes)))
        };
        // Bytes that are missing at the end have no place of their own.
        let last = (item.bytes.len() as u32).saturating_sub(1);
        Some(Flaw::Malformed { offset: (span.buffer == 0).then_some(span.start.min(last)), text })
    }

    /// A row without time, addresses and latency.
    fn row(
        &mut self,
        number: u64,
        item: &Item<'p>,
        message: Option<&(Envelope<'p>, Vec<u8>)>,
        flaw: Option<&Flaw>,
    ) -> Row {
        let mut known = Row::default();
        if let Some((envelope, frame)) = message {
            let (topics, names) = (&item.topics().cloned().unwrap_or_default(), &Names::default());
            let envelope = Envelope { request: None, ..*envelope };
            known = self.rows.row(&Message {
                envelope,
                client_id: None,
                frame,
                unmasked: None,
                packets: &[],
                chunks: &[],
                topics,
                names,
            });
        } else {
            let (name, kind) = item.title(self.decoding.catalog);
            known.set(Cell::Api, |text| text.push_str(&name));
            if !kind.eq_ignore_ascii_case(&name) {
                known.set(Cell::Summary, |text| text.push_str(&kind));
            }
        }
        let mut row = Row::default();
        row.index = number;
        row.side = known.side;
        row.is_faulty = matches!(flaw, Some(Flaw::Malformed { .. }));
        for cell in [Cell::Api, Cell::Version, Cell::Correlation] {
            row.set(cell, |text| text.push_str(known.get(cell)));
        }
        row.set(Cell::Size, |text| units::short_bytes(text, item.bytes.len() as u64));
        for cell in [Cell::Errors, Cell::Summary] {
            row.set(cell, |text| text.push_str(known.get(cell)));
        }
        if item.is_guessed() {
            row.add_note("guessed");
        }
        match flaw {
            Some(Flaw::Malformed { offset: Some(offset), .. }) => row.add_note(&format!("fault at 0x{offset:04x}")),
            Some(Flaw::Malformed { offset: None, .. }) => row.add_note("fault in decompressed data"),
            Some(Flaw::Truncated) => row.add_note("truncated"),
            None => {}
        }
        row
    }
}
