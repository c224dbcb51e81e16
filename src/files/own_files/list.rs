//! The hidden file in which a folder lists what cachebench wrote into it and into its `plots/`.
//!
//! A list that is missing, damaged or not writable is no error. Files are then known by their
//! signatures, like those of earlier releases, and the others are kept with a warning.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::PLOTS_FOLDER;

/// The name does not end in `.json`, because `cachebench trend` reads all such files.
pub(super) const LIST_FILE: &str = ".cachebench-files";
/// Enough for 100,000 files.
const LIST_BYTES_MAX: u64 = 16 << 20;
/// Covers usual pages and plots. In larger tables and logs, an edit almost always changes the size.
const HASHED_BYTES_MAX: u64 = 2 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checksum {
    bytes: u64,
    xxh3: u64,
}

impl Checksum {
    fn of(path: &Path) -> Option<Self> {
        let bytes = path.metadata().ok().filter(|found| found.is_file())?.len();
        let mut begin = Vec::new();
        File::open(path)
            .ok()?
            .take(HASHED_BYTES_MAX)
            .read_to_end(&mut begin)
            .ok()?;
        Some(Self {
            bytes,
            xxh3: xxhash_rust::xxh3::xxh3_64(&begin),
        })
    }

    pub(super) fn proves_equal(path: &Path, other: &Path) -> bool {
        Self::of(path)
            .is_some_and(|sum| sum.bytes <= HASHED_BYTES_MAX && Self::of(other) == Some(sum))
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct ListedFile {
    checksum: Checksum,
    /// The HTML file of the report to which the file belongs.
    page: Option<String>,
}

/// The list stays locked until it is dropped, because commands may share a folder.
pub(super) struct FileList {
    folder: PathBuf,
    locked: Option<File>,
    files: BTreeMap<String, ListedFile>,
}

impl FileList {
    /// Opens the list in which `path` belongs.
    pub(super) fn open(path: &Path) -> Self {
        Self::read(path, false)
    }

    pub(super) fn open_or_create(path: &Path) -> Self {
        Self::read(path, true)
    }

    fn read(path: &Path, creates: bool) -> Self {
        let folder = folder_of(path).to_owned();
        let mut options = File::options();
        options
            .read(true)
            .write(true)
            .create(creates)
            .custom_flags(libc::O_NOFOLLOW);
        let locked = options.open(folder.join(LIST_FILE)).ok();
        let locked = locked.filter(|file| file.metadata().is_ok_and(|found| found.is_file()));
        let mut json = Vec::new();
        if let Some(file) = &locked {
            let _ = file.lock();
            let _ = file.take(LIST_BYTES_MAX).read_to_end(&mut json);
        }
        Self {
            folder,
            locked,
            files: serde_json::from_slice(&json).unwrap_or_default(),
        }
    }

    /// Returns `None` for a file that is not listed.
    pub(super) fn is_unchanged(&self, path: &Path) -> Option<bool> {
        Some(Some(self.files.get(&name_of(path))?.checksum) == Checksum::of(path))
    }

    pub(super) fn page_of(&self, path: &Path) -> Option<&str> {
        self.files.get(&name_of(path))?.page.as_deref()
    }

    pub(super) fn add(&mut self, path: &Path, page: Option<&str>) {
        if self.locked.is_some()
            && let Some(checksum) = Checksum::of(path)
        {
            let page = page.map(str::to_owned);
            self.files
                .insert(name_of(path), ListedFile { checksum, page });
        }
    }

    pub(super) fn save(&mut self) {
        self.files.retain(|name, _| self.folder.join(name).exists());
        if let (Some(file), Ok(json)) = (&self.locked, serde_json::to_vec(&self.files)) {
            let _ = file
                .write_all_at(&json, 0)
                .and_then(|()| file.set_len(json.len() as u64));
        }
    }

    /// All files that could be listed, in order. The names in a list never choose a path to remove.
    pub(super) fn files_in_folder(&self) -> Vec<PathBuf> {
        let mut paths = std::collections::BTreeSet::new();
        for folder in [self.folder.clone(), self.folder.join(PLOTS_FOLDER)] {
            // An empty path is no folder to the system.
            let entries = folder.join(".").read_dir().into_iter().flatten().flatten();
            paths.extend(entries.map(|entry| folder.join(entry.file_name())));
        }
        paths
            .into_iter()
            .filter(|path| folder_of(path) == self.folder)
            .collect()
    }
}

/// The folder of the list for `path`.
fn folder_of(path: &Path) -> &Path {
    let parent = path.parent().unwrap_or(path);
    let is_picture = path
        .extension()
        .is_some_and(|extension| extension == "svg" || extension == "png");
    // A report may itself be in a folder named like the one for plots.
    let is_plot = is_picture && parent.ends_with(PLOTS_FOLDER) && !parent.join(LIST_FILE).exists();
    parent.parent().filter(|_| is_plot).unwrap_or(parent)
}

/// The name of `path` in its list, such as `plots/errors.svg`.
pub(super) fn name_of(path: &Path) -> String {
    path.strip_prefix(folder_of(path))
        .unwrap_or(path)
        .to_string_lossy()
        .into_owned()
}
