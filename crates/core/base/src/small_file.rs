//! Reads small files in one piece.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::sync::mpsc::channel;
use std::thread;
use std::time::Duration;

use crate::threads::Refused;

/// Time in which a pipe or device has to deliver a small file.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reads a settings file, a key log or the like.
///
/// # Errors
/// When the file can't be read or has more than `limit` bytes, or when it is a pipe or device that doesn't end soon.
pub fn read(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let about = fs::metadata(path)?;
    // Files of /proc have no size, and some of them block.
    if about.is_file() && about.len() > 0 {
        return read_up_to(path, limit);
    }
    let (sender, content) = channel();
    let path = path.to_owned();
    thread::Builder::new().spawn(move || sender.send(read_up_to(&path, limit))).map_err(Refused)?;
    content.recv_timeout(TIMEOUT).unwrap_or_else(|_| {
        let text = format!("it isn't a regular file, and didn't end within {} s", TIMEOUT.as_secs());
        Err(io::Error::new(io::ErrorKind::TimedOut, text))
    })
}

fn read_up_to(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        let text = format!("larger than {} MiB", limit >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
    }
    Ok(bytes)
}

/// [Reads](read) a text file of at most 16 MiB.
pub fn read_text(path: &Path) -> io::Result<String> {
    crate::saved_text::decode(&read(path, 16 << 20)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

#[cfg(test)]
mod tests {
    use tempfile::tempdir;

    use super::*;

    #[test]
    fn limits_the_size_of_small_files() {
        let folder = tempdir().unwrap();
        let path = folder.path().join("small");
        fs::write(&path, vec![b'x'; 3 << 20]).unwrap();
        assert_eq!(read(&path, 3 << 20).unwrap().len(), 3 << 20);
        assert_eq!(read(&path, 2 << 20).unwrap_err().to_string(), "larger than 2 MiB");
        fs::write(&path, b"\xff").unwrap();
        assert_eq!(
            read_text(&path).unwrap_err().to_string(),
            "line 1 isn't valid UTF-8 or UTF-16; save the file as UTF-8"
        );
        fs::write(&path, b"").unwrap();
        assert_eq!(read_text(&path).unwrap(), "");
    }

    #[cfg(unix)]
    #[test]
    fn special_files_end() {
        let folder = tempdir().unwrap();
        let fifo = |name: &str| {
            let path = folder.path().join(name);
            assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
            path
        };
        let error = read(Path::new("/dev/zero"), 1 << 20).unwrap_err().to_string();
        assert_eq!(error, "larger than 1 MiB");
        assert_eq!(read_text(Path::new("/dev/null")).unwrap(), "");
        assert!(read(folder.path(), 1).is_err());
        let error = read(&fifo("nobody writes"), 1 << 20).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut, "{error}");
        let path = fifo("fifo");
        let writer = thread::spawn({
            let path = path.clone();
            move || fs::write(path, "piped").unwrap()
        });
        assert_eq!(read_text(&path).unwrap(), "piped");
        writer.join().unwrap();
    }
}
