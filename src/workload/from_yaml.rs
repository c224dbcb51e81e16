//! Reads the YAML tree of a workload file into the types of [`syntax`](super::syntax).
//!
//! A problem in the file does not stop the reading: the problem is added to a list, the wrong value is missing in the
//! result, and the rest of the file is still read. The user therefore sees all problems of a file at once.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use schemars::JsonSchema;
use serde::de::value::Error;
use serde::de::{DeserializeOwned, IntoDeserializer};
pub(super) use serde_json::{Value, json};

pub(super) use super::json_schema::{Definitions, Property, join, object, one_of, schema_of, word};
pub(super) use super::problem::{ProblemList, Span};
pub(super) use super::yaml::{Content, Node};
use cachebench_support::words::{nearest, or_list, unknown};

/// A type that can be read from a YAML node and that describes itself in the JSON schema.
pub(super) trait FromYaml: Sized {
    /// The name of the type in the schema's `definitions`. If it is empty, the whole schema of the type is repeated at
    /// every use.
    const NAME: &'static str = "";

    /// Reads a value of this type from a YAML node. If the node is wrong, the result is none and `problems` says why.
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self>;

    /// Reads a value of this type from the YAML node that belongs to a key. A missing setting is reported at `parent`,
    /// the map that contains the key.
    fn from_yaml_in(node: &Node, _parent: Span, problems: &ProblemList) -> Option<Self> {
        Self::from_yaml(node, problems)
    }

    /// The JSON schema of the type.
    fn schema(definitions: &mut Definitions) -> Value;
}

impl Definitions {
    /// The JSON schema of type `T`, or a reference to its definition if the type has a name.
    pub(super) fn of<T: FromYaml>(&mut self) -> Value {
        let full = self.named(T::NAME, T::schema);
        super::short_forms::schema(T::NAME, full, self)
    }

    fn named(&mut self, name: &'static str, schema: fn(&mut Self) -> Value) -> Value {
        if name.is_empty() {
            return schema(self);
        }
        if !self.0.contains_key(name) {
            // This empty entry stands for the definition until it is complete. It prevents an endless recursion,
            // because a phase can contain phases.
            self.0.insert(name, Value::Null);
            let schema = schema(self);
            self.0.insert(name, schema);
        }
        json!({ "$ref": format!("#/definitions/{name}") })
    }
}

/// A type that can be parsed from the text of a YAML scalar.
pub(super) trait FromText: Sized {
    /// A description of the expected text for error messages, such as `a duration such as 1200ms or 30s`.
    const EXPECTED: &'static str;

    /// Parses `text`. The error is a message for the user.
    fn from_text(text: &str) -> Result<Self, String>;
}

/// The value of a setting in a workload file, with its position in the file.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Spanned<T> {
    /// The position of the setting, or none if the file does not contain it.
    span: Option<Span>,
    /// The value of the setting in the file, or its default if the setting is missing or wrong.
    value: Option<T>,
    /// Whether `value` is the default and not from the file.
    is_default: bool,
}

impl<T> Default for Spanned<T> {
    fn default() -> Self {
        Self::at(None, None)
    }
}

impl<T> Spanned<T> {
    /// The value of a setting that the file contains at the position `span`.
    pub(super) fn new(span: Span, value: T) -> Self {
        Self::at(Some(span), Some(value))
    }

    fn at(span: Option<Span>, value: Option<T>) -> Self {
        Self {
            span,
            value,
            is_default: false,
        }
    }

    /// Whether the file contains the setting, even with a wrong value or under a misspelt key.
    pub(super) fn is_written(&self) -> bool {
        self.span.is_some()
    }

    /// The value of the setting and its position, if the file contains the setting and the value is valid.
    pub(super) fn get(&self) -> Option<(&T, Span)> {
        let value = self.value.as_ref().filter(|_| !self.is_default);
        value.zip(self.span)
    }

    /// The value of the setting in the file, or else its default, or else the result of `other`.
    pub(super) fn value_or(&self, other: impl FnOnce() -> T) -> T
    where
        T: Clone,
    {
        self.value.clone().unwrap_or_else(other)
    }

    /// The position of the value, if the file contains the setting.
    pub(super) fn span(&self) -> Option<Span> {
        self.span
    }

    /// Reports `message` if the setting is missing. With an empty message, another rule reports the missing setting.
    pub(super) fn required(self, message: &str, fields: &Fields<'_>) -> Self {
        if !self.is_written() && !message.is_empty() {
            fields.problems.report(fields.parent, message);
        }
        self
    }
}

impl<T: Clone + Default> Spanned<T> {
    /// The value of the setting in the file, or else its default.
    pub(super) fn value(&self) -> T {
        self.value.clone().unwrap_or_default()
    }
}

/// A type of setting whose number can be limited to a range, such as a count or a size.
pub(super) trait Quantity {
    type Number: PartialOrd;

    fn number(&self) -> Self::Number;

    /// The number of a setting as a user writes it, for error messages.
    fn shown(number: &Self::Number) -> String;
}

/// A list or a map whose length can be limited.
pub(super) trait Items {
    /// The keywords of a JSON schema for the minimum and the maximum length.
    const LIMITS: [&'static str; 2];

    fn count(&self) -> usize;
}

impl<T> Items for Vec<T> {
    const LIMITS: [&'static str; 2] = ["minItems", "maxItems"];

    fn count(&self) -> usize {
        self.len()
    }
}

impl<V> Items for Entries<V> {
    const LIMITS: [&'static str; 2] = ["minProperties", "maxProperties"];

    fn count(&self) -> usize {
        self.0.len()
    }
}

/// The limits for the length of a list or map in a JSON schema.
pub(super) fn lengths<T: Items>(range: &RangeInclusive<usize>) -> Value {
    let [least, most] = T::LIMITS;
    json!({ least: range.start(), most: range.end() })
}

impl<T: Items> Spanned<T> {
    /// Reports a list or a map whose length is outside `range`, and removes it from the setting.
    pub(super) fn items(
        self,
        key: &str,
        range: &RangeInclusive<usize>,
        fields: &Fields<'_>,
    ) -> Self {
        let found = self.get().map(|(items, span)| (items.count(), span));
        let Some((found, span)) = found.filter(|(found, _)| !range.contains(found)) else {
            return self;
        };
        let message = if found < *range.start() {
            format!("`{key}` is empty; add at least one item, or remove `{key}`")
        } else {
            format!("`{key}` has {found} items; write at most {}", range.end())
        };
        fields.problems.report(span, message);
        Self {
            value: None,
            ..self
        }
    }
}

impl<T: Quantity> Spanned<T> {
    /// Reports a number outside `range`, and removes it from the setting.
    pub(super) fn within(
        self,
        key: &str,
        range: &RangeInclusive<T::Number>,
        fields: &Fields<'_>,
    ) -> Self {
        let found = self.get().map(|(value, span)| (value.number(), span));
        let Some((found, span)) = found.filter(|(found, _)| !range.contains(found)) else {
            return self;
        };
        let [found, least, most] = [&found, range.start(), range.end()].map(T::shown);
        let message = format!("`{key}` is {found}; it must be from {least} to {most}");
        fields.problems.report(span, message);
        Self {
            value: None,
            ..self
        }
    }
}

impl<T: FromYaml> Spanned<T> {
    /// Gives a setting without a value its default, which is written as in a workload file.
    pub(super) fn or(self, default: &Value) -> Self {
        if self.value.is_some() {
            return self;
        }
        Self {
            value: T::from_yaml(&Node::from(default), &ProblemList::default()),
            is_default: true,
            ..self
        }
    }
}

/// The entries of a map with arbitrary keys, such as server directives, in the order of the file.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Entries<V>(pub(super) Vec<(Spanned<String>, Spanned<V>)>);

impl<V> Default for Entries<V> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

/// The entries of a map with a fixed set of keys, such as the settings of a phase.
pub(super) struct Fields<'a> {
    entries: &'a [(Node, Node)],
    /// The position at which missing settings are reported.
    parent: Span,
    problems: &'a ProblemList,
    /// The keys that the user probably meant by misspelt keys. They are not reported as missing.
    misspelt: Vec<(&'static str, Span)>,
}

impl<'a> Fields<'a> {
    /// The entries of the YAML map in `node`. If the node is not a map, the error message says that `expected` was
    /// expected.
    pub(super) fn of(
        node: &'a Node,
        parent: Span,
        expected: &str,
        problems: &'a ProblemList,
    ) -> Option<Self> {
        let Content::Map(entries) = &node.content else {
            return unexpected(node, expected, problems);
        };
        Some(Self {
            entries,
            ..Self::none(parent, problems)
        })
    }

    /// An empty map, in which every setting has its default.
    pub(super) fn none(parent: Span, problems: &'a ProblemList) -> Self {
        Self {
            entries: &[],
            parent,
            problems,
            misspelt: Vec::new(),
        }
    }

    /// Reports all keys in the map that `known` does not contain.
    pub(super) fn report_unknown(&mut self, known: &[&'static str]) {
        for (key, found) in self
            .entries
            .iter()
            .filter_map(|(key, _)| Some((key, key.text()?)))
        {
            if !known.contains(&found) {
                if let Some((meant, advice)) = super::guesses::meant(found, known) {
                    self.problems
                        .report(key.span, format!("unknown key `{found}`; {advice}"));
                    self.misspelt.push((meant, key.span));
                    continue;
                }
                let is_digits =
                    !found.is_empty() && found.bytes().all(|byte| byte.is_ascii_digit());
                let message = match is_digits {
                    true => format!(
                        "unknown key `{found}`; between braces, a comma ends a value: write numbers without one, as in 10000 or 0.5"
                    ),
                    false => unknown("key", found, known),
                };
                self.problems.report(key.span, message);
                let meant = nearest(found, known).map(|known| (known, key.span));
                self.misspelt.extend(meant);
            }
        }
    }

    /// Reads the setting with the given key.
    pub(super) fn get<T: FromYaml>(&self, key: &str) -> Spanned<T> {
        let (node, span) = self.find(key);
        Spanned::at(
            span,
            node.and_then(|node| T::from_yaml(node, self.problems)),
        )
    }

    /// The node of the setting with the given key, and the position of the setting, which may be misspelt.
    fn find(&self, key: &str) -> (Option<&'a Node>, Option<Span>) {
        let mut entries = self.entries.iter();
        let node = entries.find(|(found, _)| found.text() == Some(key));
        let node = node.map(|(_, node)| node);
        let misspelt = self.misspelt.iter().find(|(meant, _)| *meant == key);
        let span = node.map(|node| node.span);
        (node, span.or(misspelt.map(|(_, span)| *span)))
    }

    /// The entries of the map whose keys `known` does not contain.
    pub(super) fn others<V: FromYaml>(&self, known: &[&'static str]) -> Entries<V> {
        let is_setting = |key: &Node| key.text().is_some_and(|key| known.contains(&key));
        let entries = self.entries.iter().filter(|(key, _)| !is_setting(key));
        Entries(
            entries
                .map(|entry| self::entry(entry, self.problems))
                .collect(),
        )
    }
}

/// Reports that a YAML node has the wrong form. `expected` describes the right form.
pub(super) fn unexpected<T>(node: &Node, expected: &str, problems: &ProblemList) -> Option<T> {
    report_unexpected(node, expected, problems);
    None
}

fn report_unexpected(node: &Node, expected: &str, problems: &ProblemList) {
    let found = node.described();
    problems.report(node.span, format!("expected {expected}; found {found}"));
}

/// Reads a YAML node that consists of one of several words, such as `mix`, or of a map from such a word to its
/// settings, as in `mix: { count: 5 }`. The result is the word with its settings; without settings it contains an empty
/// map. The word can be in upper case. `kind` is the name of such words in error messages, such as `phase`.
pub(super) fn variant<'a, 'k>(
    node: &'a Node,
    kind: &str,
    known: &[&'k str],
    problems: &ProblemList,
) -> Option<(&'k str, Cow<'a, Node>)> {
    let (key, content) = match &node.content {
        Content::Scalar(_) => (node, None),
        Content::Map(entries) => match entries.as_slice() {
            [(key, content)] => (key, Some(content)),
            several => {
                problems.report(node.span, not_one_key(kind, several, known));
                return None;
            }
        },
        Content::Nothing | Content::List(_) => {
            return unexpected(node, &format!("{} as the {kind}", or_list(known)), problems);
        }
    };
    let written = key.text()?;
    let Some(word) = known.iter().find(|word| word.eq_ignore_ascii_case(written)) else {
        problems.report(key.span, unknown(kind, written, known));
        return None;
    };
    let content = match content {
        Some(content) if content.content != Content::Nothing => Cow::Borrowed(content),
        nothing => {
            let span = nothing.map_or(node.span, |nothing| nothing.span);
            Cow::Owned(Node::new(span, Content::Map(Vec::new())))
        }
    };
    Some((word, content))
}

fn not_one_key(kind: &str, entries: &[(Node, Node)], known: &[&str]) -> String {
    let (count, known) = (entries.len(), or_list(known));
    match entries {
        [] => format!("expected {known} as the {kind}; found an empty map"),
        [(first, content), ..] if content.content == Content::Nothing => {
            let first = first.text().unwrap_or_default();
            format!(
                "found {count} keys at the same level, but the {kind} must have exactly one ({known}); indent the settings of \
                 `{first}` further than `{first}`"
            )
        }
        _ => format!(
            "found {count} keys, but the {kind} must have exactly one ({known}); keep only one"
        ),
    }
}

/// Reports settings that the workload file contains below a `word` that accepts none, such as `resp2`.
pub(super) fn no_settings(word: &str, content: &Node, problems: &ProblemList) -> Option<()> {
    if matches!(&content.content, Content::Map(entries) if entries.is_empty()) {
        return Some(());
    }
    problems.report(
        content.span,
        format!("`{word}` has no settings; write only `{word}`"),
    );
    None
}

impl<T: FromYaml> FromYaml for Spanned<T> {
    const NAME: &'static str = T::NAME;

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        Some(Self::at(Some(node.span), T::from_yaml(node, problems)))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        T::schema(definitions)
    }
}

impl<T: FromYaml> FromYaml for Box<T> {
    const NAME: &'static str = T::NAME;

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        T::from_yaml(node, problems).map(Self::new)
    }

    fn from_yaml_in(node: &Node, parent: Span, problems: &ProblemList) -> Option<Self> {
        T::from_yaml_in(node, parent, problems).map(Self::new)
    }

    fn schema(definitions: &mut Definitions) -> Value {
        T::schema(definitions)
    }
}

impl<T: FromYaml> FromYaml for Vec<T> {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let Content::List(items) = &node.content else {
            return unexpected(node, "a list, as in [first, second]", problems);
        };
        let items = items.iter().filter_map(|item| T::from_yaml(item, problems));
        Some(items.collect())
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({ "type": "array", "items": definitions.of::<T>() })
    }
}

impl<V: FromYaml> FromYaml for Entries<V> {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let Content::Map(entries) = &node.content else {
            return unexpected(node, "a map, as in { name: value }", problems);
        };
        Some(Self(
            entries
                .iter()
                .map(|entry| self::entry(entry, problems))
                .collect(),
        ))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({ "type": "object", "additionalProperties": definitions.of::<V>() })
    }
}

fn entry<V: FromYaml>(
    (key, value): &(Node, Node),
    problems: &ProblemList,
) -> (Spanned<String>, Spanned<V>) {
    let name = key.text().map(str::to_owned);
    let found = V::from_yaml(value, problems);
    (
        Spanned::at(Some(key.span), name),
        Spanned::at(Some(value.span), found),
    )
}

/// The key of a setting in a workload file: the name of its field in the Rust type, or the name after `as`.
macro_rules! key {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $key:literal) => {
        $key
    };
}
pub(super) use key;

/// Declares types for YAML maps with a fixed set of keys. `Type "name", "expected" { … }` gives the name in the JSON
/// schema and the description in error messages. A setting is `key: Type = default, in range, items range, missing
/// "message";`, where
///
/// - `as "key"` after the name gives a key that is not a valid field name,
/// - `in` gives the smallest and the largest allowed number,
/// - `items` gives the minimum and the maximum length of a list or map, and
/// - `missing` makes the setting required and gives the error message if it is absent.
///
/// With `..name: Type;` at the end, the field `name` contains all other keys of the map. Their values have this type.
macro_rules! settings {
    ($($(#[doc = $doc:literal])+ $type:ident $name:literal, $expected:literal {
        $($(#[doc = $about:literal])+ $field:ident $(as $key:literal)?: $of:ty $(= $default:tt)?
            $(, in $range:expr)? $(, items $items:expr)? $(, missing $missing:literal)?;)+
        $(..$others:ident: $of_others:ty;)?
    })+) => { $(
        $(#[doc = $doc])+
        #[derive(Debug, Clone)]
        pub(super) struct $type {
            $($(#[doc = $about])+ pub(super) $field: $crate::from_yaml::Spanned<$of>,)+
            $(pub(super) $others: $crate::from_yaml::Entries<$of_others>,)?
        }

        const _: () = {
            use $crate::from_yaml::*;

            const KEYS: &[&str] = &[$(key!($field $($key)?)),+];

            impl $type {
                fn of(fields: &Fields<'_>) -> Self {
                    Self {
                        $($field: {
                            let key = key!($field $($key)?);
                            fields.get(key)
                                $(.required($missing, fields))?
                                $(.within(key, &$range, fields))?
                                $(.items(key, &$items, fields))?
                                $(.or(&json!($default)))?
                        },)+
                        $($others: fields.others(KEYS),)?
                    }
                }
            }

            impl Default for $type {
                fn default() -> Self {
                    Self::of(&Fields::none(Span::default(), &ProblemList::default()))
                }
            }

            impl FromYaml for $type {
                const NAME: &'static str = $name;

                fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
                    Self::from_yaml_in(node, node.span, problems)
                }

                fn from_yaml_in(node: &Node, parent: Span, problems: &ProblemList) -> Option<Self> {
                    let in_full = $crate::short_forms::of_type($name, node);
                    let node = in_full.as_ref().unwrap_or(node);
                    let fields = Fields::of(node, parent, $expected, problems)?;
                    settings!(@unknown fields $($others)?);
                    Some(Self::of(&fields))
                }

                fn schema(definitions: &mut Definitions) -> Value {
                    let properties = vec![$(Property {
                        key: key!($field $($key)?),
                        about: &[$($about),+],
                        schema: definitions.of::<$of>(),
                        more: join([
                            json!({
                                $("default": $default,)?
                                $("minimum": $range.start(), "maximum": $range.end(),)?
                            }),
                            $(lengths::<$of>(&$items),)?
                        ]),
                        missing: &[$($missing)?],
                    }),+];
                    object(&[$($doc),+], properties, &settings!(@others definitions $($of_others)?))
                }
            }
        };
    )+ };
    (@unknown $fields:ident) => {
        let mut $fields = $fields;
        $fields.report_unknown(KEYS);
    };
    (@unknown $fields:ident $others:ident) => {};
    (@others $definitions:ident) => { json!(false) };
    (@others $definitions:ident $of_others:ty) => { $definitions.of::<$of_others>() };
}
pub(super) use settings;

/// Declares types that a workload file contains as a text, or as a map with more settings: `Type "name", "expected":
/// Text(A) | Map(B);`.
macro_rules! text_or_map {
    ($($(#[doc = $doc:literal])+ $type:ident $name:literal, $expected:literal: $text:ident($of_text:ty) | $map:ident($of_map:ty);)+) => { $(
        $(#[doc = $doc])+
        #[derive(Debug, Clone)]
        pub(super) enum $type {
            $text($of_text),
            $map($of_map),
        }

        const _: () = {
            use $crate::from_yaml::*;

            impl FromYaml for $type {
                const NAME: &'static str = $name;

                fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
                    match &node.content {
                        Content::Map(_) => <$of_map>::from_yaml(node, problems).map(Self::$map),
                        Content::Scalar(_) if $crate::short_forms::of_type(<$of_map>::NAME, node).is_some() => {
                            <$of_map>::from_yaml(node, problems).map(Self::$map)
                        }
                        Content::Scalar(_) => <$of_text>::from_yaml(node, problems).map(Self::$text),
                        _ => unexpected(node, $expected, problems),
                    }
                }

                fn schema(definitions: &mut Definitions) -> Value {
                    let either = [definitions.of::<$of_text>(), definitions.of::<$of_map>()];
                    json!({ "description": $expected, "anyOf": either })
                }
            }
        };
    )+ };
}
pub(super) use text_or_map;

/// Declares types that a workload file contains as one of several words, some of which have settings: `Type "name",
/// "kind" { "word" => Variant(A), }`. `kind` is the name of such words in error messages. If a literal follows, the
/// JSON schema also allows the words without their settings, and this literal describes that form.
macro_rules! choice {
    ($($(#[doc = $doc:literal])+ $type:ident $name:literal, $kind:literal $(, $alone:literal)? {
        $($(#[doc = $about:literal])+ $word:literal => $variant:ident $(($of:ty))?,)+
    })+) => { $(
        $(#[doc = $doc])+
        #[derive(Debug, Clone)]
        pub(super) enum $type {
            $($(#[doc = $about])+ $variant $(($of))?,)+
        }

        const _: () = {
            use $crate::from_yaml::*;

            impl FromYaml for $type {
                const NAME: &'static str = $name;

                fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
                    let (word, content) = variant(node, $kind, &[$($word),+], problems)?;
                    match word {
                        $($word => choice!(@read word, content, node.span, problems, $variant $($of)?),)+
                        _ => None,
                    }
                }

                fn schema(definitions: &mut Definitions) -> Value {
                    let words = vec![$(word($word, &[$($about),+], choice!(@schema definitions $($of)?))),+];
                    one_of(&[$($doc),+], words, &[$($word),+], &[$($alone)?])
                }
            }
        };
    )+ };
    (@read $word:ident, $content:ident, $parent:expr, $problems:ident, $variant:ident) => {
        no_settings($word, &$content, $problems).map(|()| Self::$variant)
    };
    (@read $word:ident, $content:ident, $parent:expr, $problems:ident, $variant:ident $of:ty) => {
        <$of>::from_yaml_in(&$content, $parent, $problems).map(Self::$variant)
    };
    (@schema $definitions:ident) => { None };
    (@schema $definitions:ident $of:ty) => { Some($definitions.of::<$of>()) };
}
pub(super) use choice;

/// Implements [`FromYaml`] for enums whose variants are single words, which serde and schemars know: `Type: "name",
/// "kind";`. `kind` is the name of such words in error messages.
macro_rules! plain_words {
    ($($type:ty: $name:literal, $kind:literal;)+) => { $(
        const _: () = {
            use $crate::from_yaml::*;

            impl FromYaml for $type {
                const NAME: &'static str = $name;

                fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
                    from_word(node, $kind, &[], problems)
                }

                fn schema(_: &mut Definitions) -> Value {
                    schema_of::<Self>()
                }
            }
        };
    )+ };
}
pub(super) use plain_words;

/// Reads an enum whose variants are single words, such as `resp2`. `others` are words that the setting accepts too, for
/// error messages.
pub(super) fn from_word<T: JsonSchema + DeserializeOwned>(
    node: &Node,
    kind: &str,
    others: &[&str],
    problems: &ProblemList,
) -> Option<T> {
    let schema = schema_of::<T>();
    let known = schema.get("oneOf")?.as_array()?.iter();
    let known = known.filter_map(|one| one.get("const")?.as_str());
    let known: Vec<&str> = known.chain(others.iter().copied()).collect();
    let (word, content) = variant(node, kind, &known, problems)?;
    no_settings(word, &content, problems)?;
    T::deserialize(IntoDeserializer::<Error>::into_deserializer(word)).ok()
}

/// Reads a type that is written as a text. If the YAML node is not a text, the error message says that `expected` was
/// expected.
pub(super) fn from_text<T: FromText>(
    node: &Node,
    expected: &str,
    problems: &ProblemList,
) -> Option<T> {
    let Some(text) = node.text() else {
        return unexpected(node, expected, problems);
    };
    let read = T::from_text(text.trim());
    read.map_err(|message| problems.report(node.span, message))
        .ok()
}
