//! Writes the commands of other tools, which have placeholders such as `__rand_int__`, as command templates.

use std::fmt::Write as _;

use cachebench_model::command_table::Command as Known;
use cachebench_model::limits;
use cachebench_support::input::BadInput;
use cachebench_support::yaml_text::Map;

/// A part of an argument.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Piece {
    Bytes(Vec<u8>),
    /// A number from the range of the keys, which is drawn for each occurrence.
    Number,
    /// Such a number that is the same wherever a request has this name.
    Named(&'static str),
    /// The first number of the request once more.
    First,
    /// A placeholder of a command template, such as `{value}`.
    Placeholder(String),
}

impl Piece {
    pub(super) fn text(text: &str) -> Self {
        Self::Bytes(text.into())
    }

    pub(super) fn value() -> Self {
        Self::Placeholder("{value}".to_owned())
    }
}

/// The arguments of a command, beginning with its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Command(pub(super) Vec<Vec<Piece>>);

/// Placeholders of another tool, each with what it stands for.
pub(super) type Placeholders = [(&'static str, Vec<Piece>)];

/// Splits `word` at its `placeholders`.
pub(super) fn pieces(word: &[u8], placeholders: &Placeholders) -> Vec<Piece> {
    let (mut pieces, mut rest) = (Vec::new(), word);
    let mut push = |piece: Piece| match (pieces.last_mut(), piece) {
        (_, Piece::Bytes(more)) if more.is_empty() => {}
        (Some(Piece::Bytes(bytes)), Piece::Bytes(more)) => bytes.extend(more),
        (_, piece) => pieces.push(piece),
    };
    while let Some((first, behind)) = rest.split_first() {
        let mut known = placeholders.iter();
        match known.find_map(|(name, meant)| Some((meant, rest.strip_prefix(name.as_bytes())?))) {
            Some((meant, behind)) => {
                meant.iter().cloned().for_each(&mut push);
                rest = behind;
            }
            None => {
                push(Piece::Bytes(vec![*first]));
                rest = behind;
            }
        }
    }
    pieces
}

impl Command {
    /// The command in `line`, whose arguments contain neither spaces nor quotes.
    pub(super) fn of_line(line: &str, placeholders: &Placeholders) -> Self {
        let words = line.split(' ');
        Self(
            words
                .map(|word| pieces(word.as_bytes(), placeholders))
                .collect(),
        )
    }

    /// The name of the command in lower case.
    pub(super) fn name(&self) -> String {
        match self.0.first().map(Vec::as_slice) {
            Some([Piece::Bytes(name)]) => String::from_utf8_lossy(name).to_lowercase(),
            _ => String::new(),
        }
    }

    /// A name for the results of the command, with only the characters that names can have.
    pub(super) fn label(&self) -> String {
        let name = self.name();
        let name = name.chars().take(30);
        let name = name.map(|one| {
            if one.is_ascii_alphanumeric() {
                one
            } else {
                '_'
            }
        });
        let name: String = name.collect();
        match name.starts_with(|first: char| first.is_ascii_alphabetic()) {
            true => name,
            false => "command".to_owned(),
        }
    }

    /// The number of its arguments that are generated values.
    pub(super) fn values(&self) -> u64 {
        let value = Piece::value();
        self.0
            .iter()
            .flatten()
            .filter(|piece| **piece == value)
            .count() as u64
    }

    pub(super) fn has_numbers(&self) -> bool {
        let mut pieces = self.0.iter().flatten();
        pieces.any(|piece| matches!(piece, Piece::Number | Piece::Named(_)))
    }

    /// The indices of the arguments that are keys.
    fn keys(&self) -> Vec<usize> {
        let sample = |piece: &Piece| match piece {
            Piece::Bytes(bytes) => bytes.clone(),
            _ => vec![b'0'],
        };
        let sample = |word: &Vec<Piece>| word.iter().flat_map(sample).collect();
        let words: Vec<Vec<u8>> = self.0.iter().map(sample).collect();
        let mut keys = Vec::new();
        if let Some(known) = Known::of(&words) {
            known.find_keys(&words, &mut keys);
        }
        keys
    }
}

/// Writes the templates of one workload.
pub(super) struct Templates {
    /// The texts before and after the number in the names of the workload's keys.
    name: Option<(String, String)>,
    /// What pads a number with zeros in a placeholder, such as `:012`.
    padding: &'static str,
}

/// The texts around the number in `word`, if it can be the name of a key space.
fn around_number(word: &[Piece]) -> Option<(String, String)> {
    let at = (word.iter()).position(|piece| matches!(piece, Piece::Number | Piece::Named(_)))?;
    let is_plain = |byte: &u8| byte.is_ascii_graphic() && !b"{}".contains(byte);
    let text = |pieces: &[Piece]| match pieces {
        [] => Some(String::new()),
        [Piece::Bytes(bytes)] if bytes.len() < 1000 && bytes.iter().all(is_plain) => {
            String::from_utf8(bytes.clone()).ok()
        }
        _ => None,
    };
    Some((text(word.get(..at)?)?, text(word.get(at + 1..)?)?))
}

impl Templates {
    /// The first key with a number in `commands` gives the keys of the workload their names.
    pub(super) fn new<'a>(
        mut commands: impl Iterator<Item = &'a Command>,
        padding: &'static str,
    ) -> Self {
        let name = commands.find_map(|command| {
            let mut keys = command.keys().into_iter();
            keys.find_map(|key| around_number(command.0.get(key)?))
        });
        Self { name, padding }
    }

    /// The setting `keys` of the workload.
    pub(super) fn keys(&self, count: u64) -> Map {
        let name = self.name.as_ref();
        let name = name.map(|(before, after)| format!("{before}{{i{}}}{after}", self.padding));
        Map::default().maybe("name", name).with("count", count)
    }

    /// The templates of the `commands` of one request.
    ///
    /// # Errors
    ///
    /// When the commands repeat more than one number.
    pub(super) fn of(&self, commands: &[Command]) -> Result<Vec<String>, BadInput> {
        if let [command] = commands
            && let Some(template) = self.with_several_keys(command)
        {
            return Ok(vec![template]);
        }
        let mut first = FirstNumber::of(commands)?;
        let template = |command: &Command| {
            let keys = command.keys();
            let words = command.0.iter().enumerate();
            let words = words.map(|(at, word)| self.word(word, keys.contains(&at), &mut first));
            words.collect::<Vec<_>>().join(" ")
        };
        Ok(commands.iter().map(template).collect())
    }

    /// The template of a command such as MGET or MSET whose keys all belong to the workload.
    fn with_several_keys(&self, command: &Command) -> Option<String> {
        let (name, arguments) = command.0.split_first()?;
        let keys = command.keys();
        let is_own = |word: &Vec<Piece>| word.contains(&Piece::Number) && self.is_own_key(word);
        let is_pair = |pair: &[Vec<Piece>]| match pair {
            [key, value] => is_own(key) && *value == [Piece::value()],
            _ => false,
        };
        let placeholder = if keys.len() == arguments.len() && arguments.iter().all(is_own) {
            "keys"
        } else if keys.len() * 2 == arguments.len() && arguments.chunks(2).all(is_pair) {
            "pairs"
        } else {
            return None;
        };
        let name = self.word(name, false, &mut FirstNumber::Taken);
        let is_several = (2..=limits::KEYS_PER_REQUEST).contains(&(keys.len() as u64));
        is_several.then(|| format!("{name} {{{placeholder}:{}}}", keys.len()))
    }

    fn is_own_key(&self, word: &[Piece]) -> bool {
        self.name.is_some() && around_number(word) == self.name
    }

    fn word(&self, word: &[Piece], is_key: bool, first: &mut FirstNumber) -> String {
        let mut text = String::new();
        for piece in word {
            match piece {
                Piece::Bytes(bytes) => escape(bytes, &mut text),
                Piece::Placeholder(placeholder) => text.push_str(placeholder),
                Piece::First => text.push_str("{i}"),
                Piece::Number | Piece::Named(_) => {
                    let is_first = first.take(piece);
                    if is_first && is_key && self.is_own_key(word) {
                        return "{key}".to_owned();
                    }
                    let name = if is_first { "i" } else { "draw" };
                    let _ = write!(text, "{{{name}{}}}", self.padding);
                }
            }
        }
        match text.is_empty() || text.contains([' ', '\\', '\'']) {
            true => format!("\"{text}\""),
            false => text,
        }
    }
}

/// Which number of a request is that of its key. Only this one can be repeated in a template.
enum FirstNumber {
    Next,
    Named(&'static str),
    Taken,
}

impl FirstNumber {
    fn of(commands: &[Command]) -> Result<Self, BadInput> {
        let pieces = commands.iter().flat_map(|command| &command.0).flatten();
        let names = pieces.filter_map(|piece| match piece {
            Piece::Named(name) => Some(*name),
            _ => None,
        });
        let is_repeated = |name: &&str| names.clone().filter(|other| other == name).count() > 1;
        let mut repeated = names.clone().filter(is_repeated);
        let Some(first) = repeated.next() else {
            return Ok(Self::Next);
        };
        match repeated.find(|name| *name != first) {
            None => Ok(Self::Named(first)),
            Some(second) => Err(BadInput(format!(
                "{first} and {second} both occur several times, but only one number of a request can be repeated; use {first} for both, \
                 or __rand_int__ instead of {second}"
            ))),
        }
    }

    /// Whether `piece` is the number of the key.
    fn take(&mut self, piece: &Piece) -> bool {
        match self {
            Self::Next => {
                *self = Self::Taken;
                true
            }
            Self::Named(name) => *piece == Piece::Named(name),
            Self::Taken => false,
        }
    }
}

/// Appends `bytes` as they are written within double quotes.
fn escape(bytes: &[u8], text: &mut String) {
    for byte in bytes {
        let letter = char::from(*byte);
        match letter {
            '{' | '}' => text.extend([letter, letter]),
            '"' | '\\' => text.extend(['\\', letter]),
            ' '..='~' => text.push(letter),
            _ => {
                let _ = write!(text, "\\x{byte:02x}");
            }
        }
    }
}
