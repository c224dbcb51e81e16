//! What a command line says about a workload: its options as edits, and the server that it names.

/// What an edit changes. Edits are applied in this order, and their lists are compared in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Setting {
    Capacity,
    Policy,
    MemoryLike,
    Masters,
    Keys,
    KeySize,
    Type,
    Elements,
    Ttl,
    Values,
    Zipf,
    Writes,
    Speed,
    /// Targets to compare. A single one is [`Changes::target`].
    Targets,
    Clients,
    Pipeline,
    Duration,
    Rate,
    Repeat,
    Seed,
    KeyPrefix,
    /// Any setting, by its path, as `--set` gives it. It comes last, so it wins over the options.
    Path,
}

/// One option of a command line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// What errors and warnings call it, such as `--policy` or `--set keys.count`.
    pub option: String,
    pub setting: Setting,
    /// Texts in YAML; several are compared.
    pub values: Vec<String>,
    /// Empty unless the setting is given by its path.
    pub path: String,
    /// Whether the user has not typed it, so that any other edit replaces it without a warning.
    pub is_default: bool,
}

impl Edit {
    pub fn new(option: &str, setting: Setting, values: Vec<String>) -> Self {
        Self {
            option: option.to_owned(),
            setting,
            values,
            path: String::new(),
            is_default: false,
        }
    }

    /// A value that applies unless another edit gives the setting.
    pub fn default(option: &str, setting: Setting, value: &str) -> Self {
        Self {
            is_default: true,
            ..Self::new(option, setting, vec![value.to_owned()])
        }
    }

    /// An edit of the setting at `path`. An empty `value` removes the setting.
    pub fn at(option: &str, path: &str, value: &str) -> Self {
        Self {
            path: path.to_owned(),
            ..Self::new(option, Setting::Path, vec![value.to_owned()])
        }
    }

    /// The edit for a `text` of the form `PATH=VALUE`. Without a path, applying it reports that.
    pub fn set(option: &str, text: &str) -> Self {
        let parts = text.split_once('=');
        match parts.map(|(path, value)| (path.trim(), value.trim())) {
            Some((path, value)) if !path.is_empty() => {
                Self::at(&format!("{option} {path}"), path, value)
            }
            _ => Self::at(&format!("{option} {text}"), "", ""),
        }
    }

    pub(super) fn is_removal(&self) -> bool {
        !self.path.is_empty() && self.values == [""]
    }
}

/// All that a command line says about a workload.
#[derive(Debug, Clone, Default)]
pub struct Changes {
    pub edits: Vec<Edit>,
    /// The server that receives the load, instead of the one in the file.
    /// It is no edit, because it can contain a password, and it gets settings from the target in the tree.
    pub target: Option<String>,
    /// The permissions on a server that is given as `target`, such as `flush`.
    pub allow: Vec<String>,
    /// Whether the TLS settings of the workload's target are for every server, as the options of `bench` are.
    pub shares_tls: bool,
    /// Whether the workload is only simulated. It then needs no permissions, because no server is contacted.
    pub is_simulated: bool,
}

impl Changes {
    /// Puts an `edit` in the place of those for the same setting, without a warning.
    #[must_use]
    pub fn replacing(mut self, edit: Option<Edit>) -> Self {
        if let Some(edit) = edit {
            self.edits
                .retain(|old| (old.setting, &old.path) != (edit.setting, &edit.path));
            self.edits.push(edit);
        }
        self
    }

    /// Removes the entry `name` from `compare`, if there is one.
    pub fn compare_no(&mut self, name: &str) {
        self.edits
            .push(Edit::at(name, &format!("compare.{name}"), ""));
    }
}
