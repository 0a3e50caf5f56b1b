//! The batches that differ from those that a consumer got before. If it stops at one, that is the likely reason.

use std::ops::Range;

use kafkascope_base::units;

use crate::model::common::Offset;
use crate::observation::{Batch, Facet, Observation, Reference, Shape};

const MAX_KEPT: usize = 4;
/// Fewer records don't show which values and sizes are usual.
const MIN_RECORDS: u64 = 8;
/// An outlier is this many times as large as all before it, and has at least this many bytes.
const OUTLIER_FACTOR: u32 = 10;
const MIN_OUTLIER_SIZE: u32 = 16 << 10;

#[derive(Debug, Default)]
pub(crate) struct Landmarks {
    /// The combined shape of all batches so far.
    pub seen: Shape,
    /// The number of records in these batches, and the offset after them.
    records: u64,
    end: Offset,
    pub latest: Vec<Landmark>,
    /// The shape of the first batch in the latest response.
    pub head: Shape,
}

/// A batch that is unlike all batches before it.
#[derive(Debug, Clone)]
pub struct Landmark {
    pub offsets: Range<Offset>,
    pub response: Reference,
    shape: Shape,
    /// The combined shape of the batches before it.
    before: Shape,
    pub records_before: u64,
}

/// What a batch has, and what the earlier ones had instead, each as the object of a sentence.
#[derive(Debug)]
pub struct Contrast {
    pub own: String,
    pub usual: String,
}

impl Landmarks {
    pub(super) fn add(&mut self, response: &Observation<'_>, batches: &[Batch], fetch_offset: Offset) {
        let head = batches.iter().find(|batch| Offset::new(batch.end()) > fetch_offset).or(batches.first());
        self.head = head.map_or_default(|batch| batch.shape);
        for batch in batches {
            let end = Offset::new(batch.end());
            if end <= self.end || batch.control.is_some() {
                continue;
            }
            // Nearly every batch is like an earlier one.
            let combined = self.seen.and(batch.shape);
            if combined != self.seen {
                self.keep_if_different(Landmark {
                    offsets: Offset::new(batch.offset)..end,
                    response: response.reference(),
                    shape: batch.shape,
                    before: self.seen,
                    records_before: self.records,
                });
                self.seen = combined;
            }
            self.records += u64::from(batch.records);
            self.end = end;
        }
    }

    fn keep_if_different(&mut self, landmark: Landmark) {
        if landmark.difference().is_none() {
            return;
        }
        if self.latest.len() == MAX_KEPT {
            self.latest.remove(0);
        }
        self.latest.push(landmark);
    }
}

impl Landmark {
    /// Its compression codec, if there were earlier records and none of them had it.
    pub fn new_codec(&self) -> Option<&'static str> {
        if self.records_before == 0 {
            return None;
        }
        self.novelty().names(Facet::Codec).find(|codec| *codec != "none")
    }

    /// The first respect in which it differs from the earlier batches.
    pub fn difference(&self) -> Option<Contrast> {
        if self.records_before < MIN_RECORDS {
            return self.different_encoding();
        }
        self.different_size()
            .or_else(|| self.different_encoding())
            .or_else(|| self.different_values())
            .or_else(|| self.first_compaction())
    }

    /// The traits that no earlier batch had.
    fn novelty(&self) -> Shape {
        self.shape.without(self.before)
    }

    fn contrast(&self, facet: Facet) -> Option<Contrast> {
        Some(Contrast { own: self.novelty().phrase(facet)?, usual: self.before.phrase(facet)? })
    }

    fn different_size(&self) -> Option<Contrast> {
        let Self { shape, before, .. } = self;
        let size = |bytes: u32| units::text(units::bytes, bytes.into());
        if is_outlier(shape.largest_record, before.largest_record) {
            let bound = if before.has_unmeasured { "about" } else { "at most" };
            return Some(Contrast {
                own: format!("a record of {}", size(shape.largest_record)),
                usual: format!("{bound} {}", size(before.largest_record)),
            });
        }
        if shape.has_unmeasured && is_outlier(shape.largest_batch, before.largest_batch) {
            return Some(Contrast {
                own: size(shape.largest_batch),
                usual: format!("batches of at most {}", size(before.largest_batch)),
            });
        }
        None
    }

    fn different_encoding(&self) -> Option<Contrast> {
        if self.new_codec().is_some()
            && let Some(contrast) = self.contrast(Facet::Codec)
        {
            return Some(contrast);
        }
        self.contrast(Facet::Format)
    }

    fn different_values(&self) -> Option<Contrast> {
        let mut contrast = self.contrast(Facet::Values)?;
        if self.before.has_unjudged {
            // Tombstones are too rare for a sample to show that there were none.
            if self.novelty().names(Facet::Values).all(|kind| matches!(kind, "null" | "empty")) {
                return None;
            }
            contrast.usual.push_str(" in a sample");
        }
        Some(contrast)
    }

    fn first_compaction(&self) -> Option<Contrast> {
        Some(Contrast { own: self.novelty().phrase(Facet::Compaction)?, usual: "none".to_owned() })
    }
}

fn is_outlier(size: u32, largest_before: u32) -> bool {
    largest_before > 0 && size >= MIN_OUTLIER_SIZE && size >= largest_before.saturating_mul(OUTLIER_FACTOR)
}
