//! The way in for all that a user can name: files, compressed files, folders and pipes.

use std::fmt;
use std::fs::File;
use std::io::{Read, Seek};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::{
    BoxedReader, Captures, OpenError, Reread, cannot_open, cannot_spool, check_standard_input, is_standard_input,
};
use crate::capture::arrival::{Arrival, Waitable};
use crate::capture::file::CaptureFile;
use crate::capture::pipe::{self, Pipe};
use crate::capture::rewindable::Rewindable;
use crate::capture::{BuiltInCapture, CaptureError, Flow, InputDescription, expand_folders};
use crate::decisions::DecisionLog;

/// How [`open_input`] reads.
#[derive(Debug, Clone)]
pub struct OpenOptions {
    /// Waits at the end of files for more packets.
    pub follow: bool,
    /// Whether packets will be read again.
    pub reread: Reread,
    /// Setting it ends followed files and, on Unix, pipes. What has already arrived is still read, and a packet that is
    /// incomplete by then isn't damage. An input that hasn't delivered its header has no packets.
    pub stop: Arc<AtomicBool>,
    /// Applies to pipes and standard input.
    pub pipe_filter: Option<Arc<dyn PipeFilter>>,
}

/// Changes the bytes of a piped capture before they are read or copied to a temporary file.
pub trait PipeFilter: fmt::Debug + Send + Sync {
    /// `capture` is already decompressed.
    fn apply(&self, capture: Box<dyn Read + Send>) -> Box<dyn Read + Send>;
}

/// What an input has turned out to be.
pub enum Opened {
    /// Captures whose headers have been read.
    Captures(Box<Captures>),
    /// A single file or pipe that isn't followed, and isn't a capture.
    Other {
        /// Why it isn't a capture: an [`OpenError::Capture`].
        refusal: OpenError,
        /// All its bytes from the start, without decompression.
        bytes: Box<dyn Read + Send>,
    },
}

/// Opens files, folders and pipes as one input, and waits for their headers. `-` is standard input, of which nothing
/// may have been read.
///
/// # Errors
/// If one can't be opened, or is neither a capture nor an [`Opened::Other`].
pub fn open_input(paths: &[PathBuf], options: &OpenOptions) -> Result<Opened, OpenError> {
    let files = expand_folders(paths)?;
    check_standard_input(&files)?;
    let may_be_other = !options.follow && files.len() == 1 && files == paths;
    let mut captures = if options.follow { Captures::following(Arc::clone(&options.stop)) } else { Captures::new() };
    captures.log = DecisionLog::of_main_pass();
    captures.pipe_filter.clone_from(&options.pipe_filter);
    for path in &files {
        match captures.add_path(path, options)? {
            Addition::Accepted => {}
            Addition::Stopped(description) => captures.stopped_before_header.push(description),
            Addition::Refused(refusal, bytes) if may_be_other => {
                captures.log.write(format_args!("{refusal}"));
                return Ok(Opened::Other { refusal, bytes });
            }
            Addition::Refused(refusal, _) => return Err(refusal),
        }
    }
    Ok(Opened::Captures(Box::new(captures)))
}

impl InputDescription {
    /// What [`open_input`] would start with. This neither reads nor waits.
    pub fn before_opening(paths: &[PathBuf], follow: bool) -> Self {
        Self::merged(paths.iter().map(|path| {
            if is_standard_input(path) {
                let is_redirected = pipe::standard_input().is_ok_and(|file| pipe::is_regular(&file));
                Self::read_once(if is_redirected { Flow::Finite } else { Flow::Opening })
            } else if BuiltInCapture::at(path).is_some() {
                Self::FILE
            } else if !path.is_file() && !path.is_dir() {
                Self::read_once(Flow::Opening)
            } else if follow {
                Self::FOLLOWED_FILE
            } else {
                Self::FILE
            }
        }))
    }
}

/// A regular file of which nothing has been read yet.
fn unread(mut file: &File) -> Option<Arc<CaptureFile>> {
    file.stream_position().ok().filter(|position| *position == 0)?;
    CaptureFile::kept(Arc::new(file.try_clone().ok()?)).ok().map(Arc::new)
}

/// What became of one path.
enum Addition {
    Accepted,
    /// The request to stop came before its header.
    Stopped(InputDescription),
    /// It has these bytes, which aren't a capture.
    Refused(OpenError, BoxedReader),
}

impl Captures {
    fn add_path(&mut self, path: &Path, options: &OpenOptions) -> Result<Addition, OpenError> {
        let name = &path.display().to_string();
        if is_standard_input(path) {
            let file = pipe::standard_input().map_err(cannot_open(name))?;
            if pipe::is_regular(&file) {
                let arrival = Arrival::Redirected(unread(&file));
                return self.add_or_rewind(name, Box::new(file), arrival, options.reread);
            }
            return self.add_pipe(name, file, options);
        }
        if let Some(capture) = BuiltInCapture::at(path) {
            self.add_open_file(capture.name, capture.to_file().map_err(cannot_spool(name))?, options.reread)?;
            return Ok(Addition::Accepted);
        }
        let Some(file) = pipe::open(path, &options.stop).map_err(cannot_open(name))? else {
            return Ok(Addition::Stopped(InputDescription::read_once(Flow::Stream)));
        };
        if !file.metadata().map_err(cannot_open(name))?.is_file() {
            return self.add_pipe(name, file, options);
        }
        let mut bytes = file.try_clone().map_err(cannot_open(name))?;
        match self.add_opened(name, file, Some(path), options.reread) {
            Err(OpenError::Capture {
                error: CaptureError::Empty | CaptureError::FileHeaderTruncated { .. }, ..
            }) if options.follow && options.stop.load(Ordering::Relaxed) => {
                Ok(Addition::Stopped(InputDescription::FOLLOWED_FILE))
            }
            Err(refusal @ OpenError::Capture { .. }) => {
                // On Windows, reading at a position moves the cursor.
                bytes.rewind().map_err(cannot_open(name))?;
                Ok(Addition::Refused(refusal, Box::new(bytes)))
            }
            added => added.map(|()| Addition::Accepted),
        }
    }

    fn add_pipe(&mut self, name: &str, file: File, options: &OpenOptions) -> Result<Addition, OpenError> {
        let pipe = Pipe::new(file);
        let reader = pipe.reader(Some(Arc::clone(&options.stop)));
        Ok(match self.add_or_rewind(name, reader, Arrival::pipe(pipe.clone()), options.reread)? {
            Addition::Refused(..) if pipe.is_interrupted() => {
                Addition::Stopped(InputDescription::read_once(Flow::Stream))
            }
            addition => addition,
        })
    }

    /// Adds an input that can be read only once, without losing its first bytes if it isn't a capture.
    fn add_or_rewind(
        &mut self,
        name: &str,
        reader: BoxedReader,
        arrival: Arrival,
        reread: Reread,
    ) -> Result<Addition, OpenError> {
        let input = Rewindable::new(reader);
        match self.add_arriving(name, Box::new(input.clone()), arrival, reread) {
            Ok(()) => {
                input.forget();
                Ok(Addition::Accepted)
            }
            Err(refusal @ OpenError::Capture { .. }) => match input.rewind() {
                Some(bytes) => Ok(Addition::Refused(refusal, bytes)),
                None => Err(refusal),
            },
            Err(error) => Err(error),
        }
    }
}
