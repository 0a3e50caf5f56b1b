//! `diff`: what differs between two captures.
//!
//! Each capture is reduced to a [`Snapshot`]: subjects with named facts. `matching` joins the subjects, `value` decides
//! whether two facts differ and by how much, and the formats only draw the result.
#![expect(clippy::cast_precision_loss, reason = "rates and shares are approximate")]

mod client;
mod cluster;
mod comparison;
mod fact;
mod findings;
mod json;
mod matching;
mod snapshot;
mod value;
mod wording;

use std::io;

use kafkascope_pages::diff::{DiffOptions, SIDES, page};

use self::comparison::Comparison;
pub use self::snapshot::Snapshot;

/// Compares two captures.
pub fn captures(snapshots: [&Snapshot; 2], options: &DiffOptions) -> io::Result<String> {
    let comparison = &Comparison::new(snapshots);
    let flows = || {
        SIDES.into_iter().zip(snapshots).filter_map(|(side, snapshot)| Some((side, snapshot.flows.clone()?))).collect()
    };
    options.draw(
        || page::Page { flows: flows(), ..wording::page(comparison, options) },
        || json::comparison(comparison, &options.names),
    )
}
