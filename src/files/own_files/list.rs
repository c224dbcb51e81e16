//! The hidden file in which a folder lists what cachebench wrote into it and into its `plots/`.
//!
//! A list that is missing, damaged or not writable is no error. Pages, plots and tables are then known by their
//! signatures, and all other files are kept with a warning.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3;

use super::PLOTS_FOLDER;

/// The name does not end in `.json`, because `cachebench trend` reads all such files.
pub(super) const LIST_FILE: &str = ".cachebench-files";
/// Enough for 100,000 files.
const LIST_BYTES_MAX: u64 = 16 << 20;
/// The beginning of a file has a hash of its own, because older lists have only that one.
const BEGIN_BYTES: u64 = 2 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checksum {
    bytes: u64,
    xxh3: u64,
    rest_xxh3: Option<u64>,
}

impl Checksum {
    fn of(path: &Path) -> Option<Self> {
        let bytes = path.metadata().ok().filter(|found| found.is_file())?.len();
        let file = File::open(path).ok()?;
        let xxh3 = hash((&file).take(BEGIN_BYTES)).ok()?;
        let rest_xxh3 = if bytes > BEGIN_BYTES {
            Some(hash(&file).ok()?)
        } else {
            None
        };
        Some(Self {
            bytes,
            xxh3,
            rest_xxh3,
        })
    }

    pub(super) fn proves_equal(path: &Path, other: &Path) -> bool {
        Self::of(path).is_some_and(|sum| Self::of(other) == Some(sum))
    }
}

fn hash(mut content: impl Read) -> io::Result<u64> {
    let mut hasher = Xxh3::new();
    let mut buffer = vec![0; 64 << 10];
    loop {
        match content.read(&mut buffer)? {
            0 => return Ok(hasher.digest()),
            bytes => hasher.update(&buffer[..bytes]),
        }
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
        let listed = self.files.get(&name_of(path))?.checksum;
        Some(Checksum::of(path).is_some_and(|found| {
            found.bytes == listed.bytes
                && found.xxh3 == listed.xxh3
                && (listed.rest_xxh3.is_none() || found.rest_xxh3 == listed.rest_xxh3)
        }))
    }

    pub(super) fn page_of(&self, path: &Path) -> Option<&str> {
        self.files.get(&name_of(path))?.page.as_deref()
    }

    pub(super) fn add(&mut self, path: &Path) {
        if self.locked.is_some()
            && let Some(checksum) = Checksum::of(path)
        {
            self.files.insert(
                name_of(path),
                ListedFile {
                    checksum,
                    page: None,
                },
            );
        }
    }

    /// Notes that `path` belongs to the report with the HTML file `page`. A listed file is not read again.
    pub(super) fn assign(&mut self, path: &Path, page: &str) {
        if !self.files.contains_key(&name_of(path)) {
            self.add(path);
        }
        if let Some(file) = self.files.get_mut(&name_of(path)) {
            file.page = Some(page.to_owned());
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
