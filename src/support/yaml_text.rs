//! Writes a tree of settings as YAML that people can read and edit.

/// A map or a list is written on one line if that line is at most this long.
const WIDTH: usize = 110;

/// A value in a workload.
#[derive(Debug, Clone)]
pub enum Yaml {
    /// A string or a number, already quoted where YAML needs that.
    Scalar(String),
    List(Vec<Yaml>),
    Map(Map),
    /// A line of its own in a list or a map: a comment, or an empty line if there is no text.
    Comment(Option<String>),
    /// The value of a setting in a map, with a comment at the end of its first line.
    Remarked(Box<Yaml>, String),
}

/// Settings in the order in which they were added.
#[derive(Debug, Clone, Default)]
pub struct Map {
    entries: Vec<(String, Yaml)>,
    /// Whether each setting gets a line, however short the map is.
    is_block: bool,
}

impl Map {
    pub fn of(key: &str, value: impl Into<Yaml>) -> Self {
        Self::default().with(key, value)
    }

    /// An empty map in which each setting gets a line.
    pub fn block() -> Self {
        Self {
            entries: Vec::new(),
            is_block: true,
        }
    }

    pub fn with(mut self, key: &str, value: impl Into<Yaml>) -> Self {
        // In quotes, a name such as `true` stays a text for other readers of YAML.
        let key = match ["true", "false", "yes", "no", "on", "off"].contains(&key) {
            true => quoted(key),
            false => quoted_if_needed(key),
        };
        self.entries.push((key, value.into()));
        self
    }

    /// Adds the setting if it has a value.
    pub fn maybe(self, key: &str, value: Option<impl Into<Yaml>>) -> Self {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// Adds a comment for each line of `text`.
    pub fn comment(self, text: &str) -> Self {
        (text.lines()).fold(self, |map, line| map.with("", Yaml::comment(line)))
    }

    pub fn empty_line(self) -> Self {
        self.with("", Yaml::Comment(None))
    }

    /// Adds all settings of `other`.
    pub fn and(mut self, other: Self) -> Self {
        self.entries.extend(other.entries);
        self
    }

    /// The map, unless it is empty.
    pub fn if_any(self) -> Option<Self> {
        (!self.entries.is_empty()).then_some(self)
    }

    /// A file with these settings, without a final line break.
    pub fn text(&self) -> String {
        self.lines(0).join("\n")
    }

    fn lines(&self, indent: usize) -> Vec<String> {
        let entry = |(key, value): &(String, Yaml)| {
            let (value, remark) = match value {
                Yaml::Comment(_) => return value.lines(indent),
                Yaml::Remarked(value, remark) => (&**value, format!("  # {remark}")),
                value => (value, String::new()),
            };
            match value.on_one_line(indent + key.len()) {
                Some(line) => vec![format!("{key}: {line}{remark}")],
                None => {
                    let below = value.lines(indent + 2).into_iter();
                    let below = below.map(|line| format!("  {line}"));
                    [format!("{key}:{remark}")]
                        .into_iter()
                        .chain(below)
                        .collect()
                }
            }
        };
        self.entries.iter().flat_map(entry).collect()
    }
}

impl Yaml {
    pub fn comment(line: &str) -> Self {
        Self::Comment(Some(line.to_owned()))
    }

    pub fn remarked(value: impl Into<Self>, remark: &str) -> Self {
        Self::Remarked(Box::new(value.into()), remark.to_owned())
    }

    /// The value in YAML's flow style, such as `{ a: 1 }`; `None` if it contains a comment or a map in block style.
    fn flow(&self) -> Option<String> {
        match self {
            Self::Scalar(text) => Some(text.clone()),
            Self::List(items) => {
                let items: Option<Vec<String>> = items.iter().map(Self::flow).collect();
                Some(format!("[{}]", items?.join(", ")))
            }
            Self::Map(map) if !map.is_block => {
                let entry =
                    |(key, value): &(String, Self)| Some(format!("{key}: {}", value.flow()?));
                let entries: Option<Vec<String>> = map.entries.iter().map(entry).collect();
                Some(format!("{{ {} }}", entries?.join(", ")))
            }
            Self::Map(_) | Self::Comment(_) | Self::Remarked(..) => None,
        }
    }

    fn on_one_line(&self, column: usize) -> Option<String> {
        let fits = |line: &String| matches!(self, Self::Scalar(_)) || column + line.len() <= WIDTH;
        self.flow().filter(fits)
    }

    fn lines(&self, indent: usize) -> Vec<String> {
        let item = |item: &Self| {
            let lines = match item.on_one_line(indent) {
                Some(line) => vec![line],
                None => item.lines(indent + 2),
            };
            let first = match item {
                Self::Comment(_) => "",
                _ => "- ",
            };
            let marks = std::iter::once(first).chain(std::iter::repeat("  "));
            marks.zip(lines).map(|(mark, line)| format!("{mark}{line}"))
        };
        match self {
            Self::Scalar(text) => vec![text.clone()],
            Self::List(items) => items.iter().flat_map(item).collect(),
            Self::Map(map) => map.lines(indent),
            Self::Comment(None) => vec![String::new()],
            Self::Comment(Some(text)) => vec![format!("# {text}").trim_end().to_owned()],
            Self::Remarked(value, _) => value.lines(indent),
        }
    }
}

fn quoted(text: &str) -> String {
    match text.contains(char::is_control) {
        true => serde_json::Value::from(text).to_string(),
        false => format!("'{}'", text.replace('\'', "''")),
    }
}

fn quoted_if_needed(text: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "_-./%".contains(letter);
    let is_word = text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.chars().all(is_plain)
        && !text.eq_ignore_ascii_case("null");
    if is_word {
        text.to_owned()
    } else {
        quoted(text)
    }
}

impl From<&str> for Yaml {
    fn from(text: &str) -> Self {
        Self::Scalar(quoted_if_needed(text))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_keep_a_map_or_a_list_off_one_line() {
        let expect = vec![Yaml::comment("why"), "a.errors == 0".into()];
        let map = Map::block()
            .comment("first\n\nthird")
            .with("short", Map::of("null", "a: b").with("true", 1))
            .empty_line()
            .with("size", Yaml::remarked("2mb", "for keys"))
            .with(
                "space",
                Yaml::remarked(Map::block().with("new", "1/s"), "misses"),
            )
            .with("expect", expect);
        let lines = [
            "# first",
            "#",
            "# third",
            "short: { 'null': 'a: b', 'true': 1 }",
            "",
            "size: 2mb  # for keys",
            "space:  # misses",
            "  new: 1/s",
            "expect:",
            "  # why",
            "  - 'a.errors == 0'",
        ];
        assert_eq!(map.text(), lines.join("\n"));
    }
}
