//! Merges repeated fields: Protocol Buffers allow other fields between the elements of an array, JSON doesn't.

use std::collections::HashMap;

/// Merges the arrays of each field into the first one.
///
/// `start` is the output offset of the object's first entry. `entries` has the field number of each entry (0 for bytes
/// that aren't a field) and its output offset.
pub(super) fn merge_repeated(out: &mut Vec<u8>, start: usize, entries: &[(u32, usize)]) {
    if are_unique(entries) {
        return;
    }
    let mut first = HashMap::new();
    let mut order: Vec<(usize, usize)> = Vec::with_capacity(entries.len());
    for (index, (number, _)) in entries.iter().enumerate() {
        let group = if *number == 0 { index } else { *first.entry(*number).or_insert(index) };
        order.push((group, index));
    }
    order.sort_unstable();
    let mut merged: Vec<u8> = Vec::with_capacity(out.len() - start);
    for (group, index) in order {
        let offset = |index: usize| entries.get(index).map_or(out.len(), |(_, offset)| *offset);
        let entry = out.get(offset(index)..offset(index + 1)).unwrap_or_default();
        let elements = entry.iter().position(|byte| *byte == b'[').and_then(|bracket| entry.get(bracket + 1..));
        match elements.filter(|_| group != index) {
            None => merged.extend_from_slice(entry),
            // `"key":[1],` and `2],`
            Some(elements) => {
                merged.truncate(merged.len().saturating_sub(2));
                if !merged.ends_with(b"[") && elements != b"]," {
                    merged.push(b',');
                }
                merged.extend_from_slice(elements);
            }
        }
    }
    out.truncate(start);
    out.append(&mut merged);
}

/// Returns true if no field occurs twice. May return false for large field numbers that don't.
fn are_unique(entries: &[(u32, usize)]) -> bool {
    let mut seen = 0u64;
    entries.iter().all(|(number, _)| {
        let bit = 1u64.checked_shl(*number).unwrap_or(0);
        let is_new = bit != 0 && seen & bit == 0;
        seen |= bit;
        is_new
    })
}
