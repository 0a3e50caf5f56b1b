//! Invariants of all captures.

use std::path::Path;
use std::sync::OnceLock;

use kafkascope_protocol::protocol::Catalog;

use crate::indexing::{self, Input};
use crate::{locations, roundtrip, targets};

pub(crate) fn check(path: &Path) {
    static CATALOG: OnceLock<Catalog> = OnceLock::new();
    let catalog = CATALOG.get_or_init(Catalog::builtin);
    let file = std::fs::read(path).unwrap();
    targets::capture::run(&file);
    locations::check(catalog, path, &file);
    indexing::compare(catalog, &Input::Files(vec![path.to_owned()]));
    roundtrip::check(catalog, path);
}
