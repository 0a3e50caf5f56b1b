//! What the published crates must contain.

use std::fs;

use crate::support::project_path;

#[test]
fn every_crate_has_the_licenses() {
    for folder in fs::read_dir(project_path("crates")).unwrap().map(|it| it.unwrap().path()).filter(|it| it.is_dir()) {
        for name in ["LICENSE-APACHE", "LICENSE-MIT"] {
            let license = fs::read(project_path(name)).unwrap();
            assert!(fs::read(folder.join(name)).is_ok_and(|it| it == license), "{} lacks {name}", folder.display());
        }
    }
}
