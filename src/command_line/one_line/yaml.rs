//! Writes a tree of settings as YAML that people can read and edit.

/// A map or a list is written on one line if that line is at most this long.
const WIDTH: usize = 110;

/// A value in a workload.
#[derive(Debug, Clone)]
pub(super) enum Yaml {
    /// A value as it stands in the file, with its quotes if it needs any.
    Scalar(String),
    List(Vec<Yaml>),
    Map(Map),
}

/// Settings in the order in which they were added.
#[derive(Debug, Clone, Default)]
pub(super) struct Map(Vec<(String, Yaml)>);

impl Map {
    pub(super) fn of(key: &str, value: impl Into<Yaml>) -> Self {
        Self::default().with(key, value)
    }

    pub(super) fn with(mut self, key: &str, value: impl Into<Yaml>) -> Self {
        self.0.push((key.to_owned(), value.into()));
        self
    }

    /// Adds the setting if it has a value.
    pub(super) fn maybe(self, key: &str, value: Option<impl Into<Yaml>>) -> Self {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// Adds all settings of `other`.
    pub(super) fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }

    /// The map, unless it is empty.
    pub(super) fn if_any(self) -> Option<Self> {
        (!self.0.is_empty()).then_some(self)
    }

    /// The lines of a file with these settings.
    pub(super) fn lines(&self, indent: usize) -> Vec<String> {
        let entry = |(key, value): &(String, Yaml)| match value.on_one_line(indent + key.len()) {
            Some(line) => vec![format!("{key}: {line}")],
            None => {
                let below = value.lines(indent + 2).into_iter();
                let below = below.map(|line| format!("  {line}"));
                [format!("{key}:")].into_iter().chain(below).collect()
            }
        };
        self.0.iter().flat_map(entry).collect()
    }
}

impl Yaml {
    fn flow(&self) -> String {
        match self {
            Self::Scalar(text) => text.clone(),
            Self::List(items) => {
                let items: Vec<String> = items.iter().map(Self::flow).collect();
                format!("[{}]", items.join(", "))
            }
            Self::Map(Map(entries)) => {
                let entry = |(key, value): &(String, Self)| format!("{key}: {}", value.flow());
                let entries: Vec<String> = entries.iter().map(entry).collect();
                format!("{{ {} }}", entries.join(", "))
            }
        }
    }

    fn on_one_line(&self, column: usize) -> Option<String> {
        let line = self.flow();
        (matches!(self, Self::Scalar(_)) || column + line.len() <= WIDTH).then_some(line)
    }

    fn lines(&self, indent: usize) -> Vec<String> {
        let item = |item: &Self| {
            let lines = match item.on_one_line(indent) {
                Some(line) => vec![line],
                None => item.lines(indent + 2),
            };
            let marks = std::iter::once("- ").chain(std::iter::repeat("  "));
            marks.zip(lines).map(|(mark, line)| format!("{mark}{line}"))
        };
        match self {
            Self::Scalar(text) => vec![text.clone()],
            Self::List(items) => items.iter().flat_map(item).collect(),
            Self::Map(map) => map.lines(indent),
        }
    }
}

impl From<&str> for Yaml {
    fn from(text: &str) -> Self {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "_-./%".contains(letter);
        let is_word = text.starts_with(|first: char| first.is_ascii_alphanumeric())
            && text.chars().all(is_plain)
            && !text.eq_ignore_ascii_case("null");
        Self::Scalar(if is_word {
            text.to_owned()
        } else if text.contains(char::is_control) {
            serde_json::Value::from(text).to_string()
        } else {
            format!("'{}'", text.replace('\'', "''"))
        })
    }
}

impl From<String> for Yaml {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<u64> for Yaml {
    fn from(number: u64) -> Self {
        Self::Scalar(number.to_string())
    }
}

impl From<Map> for Yaml {
    fn from(map: Map) -> Self {
        Self::Map(map)
    }
}

impl<T: Into<Self>> From<Vec<T>> for Yaml {
    fn from(items: Vec<T>) -> Self {
        Self::List(items.into_iter().map(Into::into).collect())
    }
}
