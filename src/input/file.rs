//! Reads a whole text file, or the standard input, up to a limit.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use thiserror::Error;

use super::encoding::decode;

/// Why a text file cannot be read. Each message names the file and says what to do.
#[derive(Debug, Error)]
pub(crate) enum TextError {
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
    #[error("{name} is not a text file; give {kind}, saved as text")]
    Binary { name: String, kind: &'static str },
}

/// Whether a path on the command line stands for the standard input.
pub(crate) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Reads and [decodes](decode) the file at `path`, or the standard input for `-`. It may have `limit` bytes. `kind` says in messages what
/// the file should be, such as "a price list".
pub(crate) fn read_text(
    path: &Path,
    limit: usize,
    kind: &'static str,
) -> Result<String, TextError> {
    let mut bytes = Vec::new();
    let mut read = |source: &mut dyn Read| source.take(limit as u64 + 1).read_to_end(&mut bytes);
    let (name, result) = match is_stdin(path) {
        true => ("stdin".to_owned(), read(&mut io::stdin())),
        false => (
            path.display().to_string(),
            File::open(path).and_then(|mut file| read(&mut file)),
        ),
    };
    if let Err(reason) = result {
        return Err(TextError::Io { name, reason });
    }
    if bytes.len() > limit {
        return Err(TextError::TooLarge { name, limit, kind });
    }
    match decode(&bytes) {
        Ok(text) => Ok(text.into_owned()),
        Err(_) => Err(TextError::Binary { name, kind }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_may_have_as_many_bytes_as_the_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"gr\xf6\xdfe").unwrap();
        assert_eq!(read_text(file.path(), 5, "a list").unwrap(), "größe");
        let error = read_text(file.path(), 4, "a list").unwrap_err();
        assert!(matches!(error, TextError::TooLarge { limit: 4, .. }));
    }

    #[test]
    fn an_endless_file_is_refused() {
        let error = read_text(Path::new("/dev/zero"), 1000, "a list").unwrap_err();
        assert!(matches!(error, TextError::TooLarge { .. }), "{error}");
    }
}
