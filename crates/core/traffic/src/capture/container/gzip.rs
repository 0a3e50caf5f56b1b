//! Reads gzip files with decoders that are used again.
//!
//! A decoder's 47 kB are aligned, and glibc 2.36 doesn't reuse such a block for the next one if a small allocation
//! lies beside it. With a new decoder for each file, memory would grow by that much for each file of a folder.

use std::io::{self, BufRead, Read};
use std::mem;
use std::sync::{Mutex, MutexGuard, PoisonError};

use flate2::bufread::GzDecoder;

type Compressed = Box<dyn BufRead + Send>;

/// Enough for nested formats and for a second reader.
const MAX_SPARE: usize = 4;

/// Decoders without an input.
static SPARE: Mutex<Vec<GzDecoder<Compressed>>> = Mutex::new(Vec::new());

/// Decodes all members of a gzip file. flate2's `MultiGzDecoder` does that too, but can't be given another input.
pub(super) struct GzipMembers {
    /// None after the end or an error.
    decoder: Option<GzDecoder<Compressed>>,
}

impl GzipMembers {
    pub(super) fn new(input: Compressed) -> Self {
        let spare = spare_decoders().pop();
        let mut decoder = spare.unwrap_or_else(|| GzDecoder::new(no_input()));
        decoder.reset(input);
        Self { decoder: Some(decoder) }
    }

    fn finish(&mut self) {
        let Some(mut decoder) = self.decoder.take() else { return };
        decoder.reset(no_input());
        let mut spare = spare_decoders();
        if spare.len() < MAX_SPARE {
            spare.push(decoder);
        }
    }
}

impl Read for GzipMembers {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        let Some(decoder) = self.decoder.as_mut() else { return Ok(0) };
        let result = read_members(decoder, buffer);
        let is_over = match &result {
            Ok(count) => *count == 0,
            Err(error) => error.kind() != io::ErrorKind::Interrupted,
        };
        if is_over {
            self.finish();
        }
        result
    }
}

impl Drop for GzipMembers {
    fn drop(&mut self) {
        self.finish();
    }
}

/// Continues with the next member at the end of one.
fn read_members(decoder: &mut GzDecoder<Compressed>, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        let count = decoder.read(buffer)?;
        if count > 0 || decoder.get_mut().fill_buf()?.is_empty() {
            return Ok(count);
        }
        let rest = mem::replace(decoder.get_mut(), no_input());
        decoder.reset(rest);
    }
}

fn no_input() -> Compressed {
    Box::new(io::empty())
}

fn spare_decoders() -> MutexGuard<'static, Vec<GzDecoder<Compressed>>> {
    SPARE.lock().unwrap_or_else(PoisonError::into_inner)
}
