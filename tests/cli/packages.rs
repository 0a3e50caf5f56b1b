//! What the published crates and archives must contain.

use std::fs;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use kafkascope_testing::project_path;

#[test]
fn every_crate_has_the_licenses() {
    let folders_in =
        |path: PathBuf| path.read_dir().unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());
    for folder in folders_in(project_path("crates")).flat_map(folders_in) {
        for name in ["LICENSE-APACHE", "LICENSE-MIT"] {
            let license = fs::read(project_path(name)).unwrap();
            assert!(fs::read(folder.join(name)).is_ok_and(|it| it == license), "{} lacks {name}", folder.display());
        }
    }
}

/// For root, tar restores the owners and modes of an archive's entries, also those of the folder `.`.
#[test]
fn archives_have_only_files_that_belong_to_root() {
    let folder = tempfile::TempDir::new().unwrap();
    let [program, license, archive] = ["kafkascope", "LICENSE", "all.tar.gz"].map(|name| folder.path().join(name));
    for (file, mode) in [(&program, 0o4777), (&license, 0o666)] {
        fs::write(file, "x").unwrap();
        // Anyone but root is another owner already.
        _ = std::os::unix::fs::chown(file, Some(1001), Some(1001));
        fs::set_permissions(file, fs::Permissions::from_mode(mode)).unwrap();
    }
    let pack = |files: &[&Path]| {
        Command::new("python3").arg(project_path(".ci/archive.py")).arg(&archive).args(files).output()
    };
    let Ok(packed) = pack(&[&program, &license]) else { return kafkascope_testing::skip("python3 is not installed") };
    assert!(packed.status.success());

    let mut unpacked = Vec::new();
    flate2::read::GzDecoder::new(fs::File::open(&archive).unwrap()).read_to_end(&mut unpacked).unwrap();
    // The name, mode, user and group in each ustar header of a file or folder.
    let headers = unpacked.chunks(512).filter(|block| block[257..].starts_with(b"ustar") && block[156] != b'x');
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end_matches('\0').to_owned();
    let entries =
        headers.map(|header| [0..100, 100..108, 108..116, 116..124].map(|field| text(&header[field])).join(" "));
    assert_eq!(entries.collect::<Vec<_>>(), ["kafkascope 0000755 0000000 0000000", "LICENSE 0000644 0000000 0000000"]);
    assert!(!pack(&[folder.path()]).unwrap().status.success());
}
