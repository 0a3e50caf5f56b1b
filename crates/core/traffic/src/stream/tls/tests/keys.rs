//! Key logs.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::time::{Duration, SystemTime};

use super::*;

fn random(number: u64) -> [u8; 32] {
    let mut random = [0; 32];
    random[..8].copy_from_slice(&number.to_be_bytes());
    random
}

/// The line of a connection with a number.
fn line(number: u64) -> String {
    format!("CLIENT_RANDOM {number:016x}{:048} {}\n", 0, "5a".repeat(48))
}

#[test]
fn drops_oldest_secrets_at_limit() {
    let mut keys = KeyLog::default();
    for number in 0..keylog::MAX_CONNECTIONS as u64 + 3 {
        keys.add(line(number).as_bytes());
    }
    assert_eq!((keys.dropped(), keys.invalid_lines()), (3, 0));
    assert!(!keys.knows(&random(2)) && keys.knows(&random(3)));
    assert!(keys.knows(&random(keylog::MAX_CONNECTIONS as u64 + 2)));
}

#[test]
fn limits_checks_of_growing_files() {
    // An attempt that was held up until the next interval shows nothing, and is repeated.
    let (mut keys, _file) = loop {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut keys = KeyLog::default();
        let start = std::time::Instant::now();
        keys.follow(file.path());
        for _ in 0..100 {
            keys.check_files(false);
        }
        std::fs::write(file.path(), line(1)).unwrap();
        keys.check_files(false);
        if start.elapsed() < std::time::Duration::from_millis(100) {
            break (keys, file);
        }
    };
    assert_eq!(keys.learned(), 0);
    keys.check_files(true);
    assert_eq!(keys.learned(), 1);
}

/// Complete lines are read once.
#[test]
fn follows_growing_file() {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    let mut keys = KeyLog::default();
    keys.follow(file.path());
    write!(file, "no secret\n{}", line(1)).unwrap();
    keys.check_files(true);
    assert!(keys.knows(&random(1)));
    assert_eq!((keys.learned(), keys.invalid_lines()), (1, 1));
    let second = line(2);
    let (start, rest) = second.split_at(100);
    write!(file, "{start}").unwrap();
    keys.check_files(true);
    assert!(!keys.knows(&random(2)));
    write!(file, "{rest}{}", line(3)).unwrap();
    keys.check_files(true);
    assert!(keys.knows(&random(2)) && keys.knows(&random(3)));
    // The invalid line was read once, and no partial line was used.
    assert_eq!((keys.learned(), keys.invalid_lines()), (3, 1));
}

#[test]
fn rereads_truncated_or_replaced_file() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path();
    let later = |seconds: u64| {
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000 + seconds);
        OpenOptions::new().append(true).open(path).unwrap().set_modified(time).unwrap();
    };
    let mut keys = KeyLog::default();
    std::fs::write(path, line(1) + &line(2)).unwrap();
    later(0);
    keys.follow(path);
    // Truncated, overwritten with the same length, and replaced by a longer file.
    std::fs::write(path, line(3)).unwrap();
    later(1);
    keys.check_files(true);
    assert!(keys.knows(&random(3)));
    std::fs::write(path, line(4)).unwrap();
    later(2);
    keys.check_files(true);
    assert!(keys.knows(&random(4)));
    let other = path.with_extension("other");
    write!(File::create(&other).unwrap(), "{}{}{}", line(5), line(6), line(7)).unwrap();
    std::fs::rename(other, path).unwrap();
    later(3);
    keys.check_files(true);
    assert!((1..=7).all(|number| keys.knows(&random(number))));
    // Removed for a while.
    std::fs::remove_file(path).unwrap();
    keys.check_files(true);
    std::fs::write(path, line(8)).unwrap();
    keys.check_files(true);
    assert_eq!((keys.learned(), keys.invalid_lines()), (8, 0));
}

#[test]
fn rereads_replaced_file_with_long_line() {
    for length in [1024, 1500, 4096, 5000] {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut keys = KeyLog::default();
        std::fs::write(file.path(), "x".repeat(length) + "\n").unwrap();
        keys.follow(file.path());
        std::fs::write(file.path(), line(1) + &"y".repeat(length) + "\n").unwrap();
        keys.check_files(true);
        assert!(keys.knows(&random(1)), "{length}");
    }
}

#[test]
fn reads_growing_files_in_any_encoding() {
    // The comment is longer than the bytes that are kept between two reads.
    let comment = format!("# {}\n", "ü😀".repeat(180));
    for bytes in kafkascope_testing::variants(&(line(1) + &comment + &line(2))) {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let (mut followed, mut piped) = (KeyLog::default(), KeyLog::default());
        followed.follow(file.path());
        for byte in &bytes {
            file.write_all(&[*byte]).unwrap();
            followed.check_files(true);
        }
        piped.add(&bytes);
        for keys in [followed, piped] {
            assert!(keys.knows(&random(1)) && keys.knows(&random(2)));
            assert_eq!((keys.learned(), keys.invalid_lines()), (2, 0));
        }
    }
}

#[test]
fn restores_the_length_of_ecaptures_secrets() {
    for length in [32, 48] {
        for zeros in [0, 65 - length] {
            let logged = "5a".repeat(length - 1) + &"00".repeat(zeros);
            let mut keys = KeyLog::default();
            keys.add(format!("CLIENT_TRAFFIC_SECRET_0 {:064} {logged}", 0).as_bytes());
            let secret = keys.secret(&random(0), keylog::Label::Client).unwrap();
            assert_eq!(secret[..], [vec![0x5a; length - 1], vec![0]].concat());
        }
    }
}
