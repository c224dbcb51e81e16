//! Opens a file or the standard input, and reads a whole text up to a limit.

use std::io::{self, Read, Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::sync::{LazyLock, Mutex};

use tempfile::SpooledTempFile;
use thiserror::Error;

use super::encoding::{EncodingError, decode};
use crate::threads::locked;

/// A longer standard input is kept in a temporary file.
const STDIN_IN_MEMORY_BYTES: usize = 16 << 20;
/// An endless standard input must not fill the disk.
const STDIN_BYTES_MAX: u64 = 8 << 30;

/// What was read from the standard input so far.
static STDIN_COPY: LazyLock<Mutex<SpooledTempFile>> =
    LazyLock::new(|| Mutex::new(SpooledTempFile::new(STDIN_IN_MEMORY_BYTES)));

/// Why a text file cannot be read. Each message names the file and says what to do.
#[derive(Debug, Error)]
pub enum TextError {
    #[error("cannot read {name}: {reason}; give the path of a readable file")]
    Io { name: String, reason: io::Error },
    #[error(
        "{name} is larger than {limit} bytes, the limit for {kind}; check that it is the right file, or remove lines from it"
    )]
    TooLarge {
        name: String,
        limit: usize,
        kind: &'static str,
    },
    #[error("{name}: {reason}")]
    Encoding { name: String, reason: EncodingError },
}

/// Whether a path on the command line stands for the standard input.
pub fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Opens the file at `path`, or the standard input for `-`. Like a file, the standard input can be read from its start several times.
pub fn open(path: &Path) -> io::Result<Box<dyn Read + Send>> {
    Ok(match is_stdin(path) {
        true => Box::new(Stdin { position: 0 }),
        false => Box::new(super::opened::open_file(path)?),
    })
}

struct Stdin {
    position: u64,
}

impl Read for Stdin {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= STDIN_BYTES_MAX {
            let what = format!("stdin has {STDIN_BYTES_MAX} bytes or more, so save it to a file");
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, what));
        }
        let mut copy = locked(&STDIN_COPY);
        copy.seek(SeekFrom::Start(self.position))?;
        let mut read = copy.read(buffer)?;
        if read == 0 {
            read = io::stdin().read(buffer)?;
            copy.write_all(buffer.get(..read).unwrap_or_default())?;
        }
        self.position += read as u64;
        Ok(read)
    }
}

/// Reads and [decodes](decode) the file at `path`, or the standard input for `-`. It may have `limit` bytes. `kind` says in messages what
/// the file should be, such as "a price list".
pub fn read_text(path: &Path, limit: usize, kind: &'static str) -> Result<String, TextError> {
    let mut bytes = Vec::new();
    let result = open(path).and_then(|file| file.take(limit as u64 + 1).read_to_end(&mut bytes));
    let name = match is_stdin(path) {
        true => "stdin".to_owned(),
        false => path.display().to_string(),
    };
    if let Err(reason) = result {
        return Err(TextError::Io { name, reason });
    }
    if bytes.len() > limit {
        return Err(TextError::TooLarge { name, limit, kind });
    }
    match decode(&bytes) {
        Ok(text) => Ok(text.into_owned()),
        Err(reason) => Err(TextError::Encoding { name, reason }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_may_have_as_many_bytes_as_the_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "größe").unwrap();
        assert_eq!(read_text(file.path(), 7, "a list").unwrap(), "größe");
        let error = read_text(file.path(), 6, "a list").unwrap_err();
        assert!(matches!(error, TextError::TooLarge { limit: 6, .. }));
    }

    #[test]
    fn an_endless_file_is_refused() {
        let error = read_text(Path::new("/dev/zero"), 1000, "a list").unwrap_err();
        assert!(matches!(error, TextError::TooLarge { .. }), "{error}");
    }
}
