//! Compares the checksums and lengths that the JSON states with those that are written.
//!
//! A stated one may be outdated, may be that of another compressor's output, or may have been edited to make a corrupt
//! batch. Nothing tells these apart, so all get a warning.

use super::Reconciler;
use crate::encode::batch::CODEC_BITS;
use crate::encode::json::batches::any_batch;
use crate::encode::json::members::int64;
use crate::encode::value::{Json, Object};
use crate::protocol::Field;
use crate::wire;
use crate::wire::batch::{LOG_OVERHEAD, batch_header, length_and_magic};

const DIFFERS: &str = "a crc or length differs from that of the records; these are always computed, so for a wrong \
    one, give the records field in base64";
const DIFFERS_IF_COMPRESSED: &str = "a compressed batch gets another crc or length than the JSON has, which also \
    happens without an edit, because compressors differ; these are always computed, so for exact bytes, give the \
    records field in base64";

impl Reconciler<'_> {
    /// Checks a records field of an object, whose batches have been reconciled.
    pub(super) fn check_computed(&mut self, field: &Field, object: &Object) {
        let Some(batches) = object.get(field.key()).and_then(Json::as_array) else { return };
        let stated_size = object.get(&format!("_{}SizeInBytes", field.key()));
        let states_header = |batch: &Json| batch.get("crc").is_some() || batch.get("batchLength").is_some();
        let warning = if batches.iter().any(is_compressed) { DIFFERS_IF_COMPRESSED } else { DIFFERS };
        // Encoding the batches a second time is only worth it if there is something to learn.
        if stated_size.is_none() && !batches.iter().any(states_header) || self.warnings.contains(warning) {
            return;
        }
        let mut size = 0;
        for batch in batches {
            // The converter reports this error, with its path.
            let Ok(encoded) = any_batch(batch) else { return };
            let (length, crc) = length_and_crc(&encoded).unzip();
            if differs(batch.get("batchLength"), length) || differs(batch.get("crc"), crc) {
                return self.warn(warning);
            }
            size += encoded.len();
        }
        if differs(stated_size, size.try_into().ok()) {
            self.warn(warning);
        }
    }
}

fn is_compressed(batch: &Json) -> bool {
    batch.get("attributes").and_then(int64).is_some_and(|attributes| attributes & i64::from(CODEC_BITS) != 0)
}

fn differs(stated: Option<&Json>, computed: Option<i64>) -> bool {
    stated.is_some_and(|stated| int64(stated) != computed)
}

/// Reads these two fields from a batch, or from a message of format 0 or 1.
fn length_and_crc(batch: &[u8]) -> Option<(i64, i64)> {
    let (length, magic) = wire::read(batch, length_and_magic)?;
    let crc = match magic {
        0 | 1 => wire::read(batch.get(LOG_OVERHEAD..)?, wire::uint32)?,
        _ => wire::read(batch, batch_header)?.crc,
    };
    Some((length.into(), crc.into()))
}
