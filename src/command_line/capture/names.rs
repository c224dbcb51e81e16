//! The names of keys in the logs of a capture.

use std::fs::File;
use std::path::Path;

use anyhow::Context as _;

use super::files;
use crate::command_line::terminal;
use cachebench_files::own_files;
use cachebench_sizing::sample::capture::Capture;
use cachebench_support::words::readable_words;
use cachebench_traces::reduce::lines::{LineReducer, StoredNames};
use cachebench_traces::reduce::{Hashing, KeyedHash, NameHasher};

/// All logs of one capture share the secret, which ends with the process.
pub(super) fn hasher(keeps_names: bool) -> anyhow::Result<NameHasher> {
    let hashing = if keeps_names {
        Hashing::Nothing
    } else {
        Hashing::Ids
    };
    Ok(NameHasher::new(KeyedHash::random()?, hashing))
}

/// Says what a log will contain.
pub(super) fn contents(hasher: &NameHasher) -> &'static str {
    if hasher.hashes_names() {
        "The log has only the sizes of values, and the IDs in key names are hashed."
    } else {
        "The log has only the sizes of values, but the real names of keys."
    }
}

/// Finds the words that stay readable in the `logs`, and lists them. They include those in the patterns of the `sample`.
pub(super) fn learn<'a>(
    hasher: &NameHasher,
    logs: impl IntoIterator<Item = &'a LineReducer>,
    sample: Option<&'a Capture>,
) -> StoredNames {
    let keys = sample.into_iter().flat_map(|capture| {
        capture
            .sample
            .sampled
            .iter()
            .chain(&capture.shared_integers)
    });
    let names = StoredNames::learn(hasher, logs, keys.map(|key| key.pattern.as_str()));
    if !names.words.is_empty() {
        terminal::note(&readable_words(&names.words));
    }
    names
}

/// Replaces the hashes of the readable words in the log at `path` by those words. A log that went to a pipe keeps its hashes. After an
/// error, the caller can still save the sample of keys, and `capture` then exits with 1.
pub(super) fn restore(names: &StoredNames, path: &Path) -> anyhow::Result<()> {
    if names.words.is_empty() || files::is_stream(path) {
        return Ok(());
    }
    let log = File::options().read(true).write(true).open(path);
    log.and_then(|log| names.restore_in(&log))
        .inspect_err(|_| own_files::command::note_unwritten(path))
        .with_context(|| {
            format!(
                "cannot complete {}; capture again with another --out",
                path.display()
            )
        })?;
    own_files::after_overwriting(path);
    Ok(())
}
