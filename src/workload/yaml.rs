//! Parses YAML text into a tree whose nodes know their position. Only this file uses the YAML crate.
//!
//! Scalars keep their text. The setting that contains a scalar decides what `10`, `yes` or `2mb` means, and a directive
//! reaches the server exactly as the file contains it.

use std::collections::{BTreeMap, HashSet};

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, StrInput, Tag};
use serde_json::Value;

use super::problem::{Problem, Span};
use cachebench_model::limits;
use cachebench_support::words;
use cachebench_support::yaml_text::{Map, Yaml};

/// A YAML value and its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Node {
    pub(super) span: Span,
    pub(super) content: Content,
}

/// The value of a YAML node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Content {
    /// The node has no value, or the value is `null` or `~`.
    Nothing,
    /// A text, without quotes and escapes.
    Scalar(String),
    /// A list of values.
    List(Vec<Node>),
    /// A map in the order of the file. Its keys are scalars, and none occurs twice.
    Map(Vec<(Node, Node)>),
}

impl Node {
    pub(super) fn new(span: Span, content: Content) -> Self {
        Self { span, content }
    }

    /// A YAML node that consists of a text.
    pub(super) fn scalar(span: Span, text: impl Into<String>) -> Self {
        Self::new(span, Content::Scalar(text.into()))
    }

    /// A YAML node without a value.
    pub(super) fn empty(span: Span) -> Self {
        Self::new(span, Content::Nothing)
    }

    /// The keys and values of a map. Other nodes have none.
    pub(super) fn entries(&self) -> &[(Self, Self)] {
        match &self.content {
            Content::Map(entries) => entries,
            _ => &[],
        }
    }

    /// The positions of all texts in this tree, without the keys of its maps.
    pub(super) fn value_spans(&self) -> Vec<Span> {
        match &self.content {
            Content::Nothing => Vec::new(),
            Content::Scalar(_) => vec![self.span],
            Content::List(items) => items.iter().flat_map(Self::value_spans).collect(),
            Content::Map(entries) => entries
                .iter()
                .flat_map(|(_, value)| value.value_spans())
                .collect(),
        }
    }

    /// A description of the node's value for error messages, such as `a list`.
    pub(super) fn described(&self) -> String {
        match &self.content {
            Content::Nothing => "no value".to_owned(),
            Content::Scalar(text) => {
                // Any text file is valid YAML, with all its lines as one scalar.
                let shown = cachebench_support::words::abridged(
                    &cachebench_support::mask::message(text),
                    120,
                );
                format!("the text `{shown}`")
            }
            Content::List(_) => "a list".to_owned(),
            Content::Map(_) => "a map".to_owned(),
        }
    }

    /// Returns the number of nodes in this tree, and the number of nested lists and maps.
    fn size(&self) -> (usize, usize) {
        let sizes: Vec<_> = match &self.content {
            Content::Nothing | Content::Scalar(_) => return (1, 0),
            Content::List(items) => items.iter().map(Self::size).collect(),
            Content::Map(entries) => entries
                .iter()
                .flat_map(|(key, value)| [key.size(), value.size()])
                .collect(),
        };
        let nodes: usize = sizes.iter().map(|(nodes, _)| nodes).sum();
        let height = sizes.iter().map(|(_, height)| *height).max();
        (nodes + 1, height.unwrap_or(0) + 1)
    }

    /// The length of all texts in this tree.
    fn bytes(&self) -> usize {
        match &self.content {
            Content::Nothing => 0,
            Content::Scalar(text) => text.len(),
            Content::List(items) => items.iter().map(Self::bytes).sum(),
            Content::Map(entries) => entries
                .iter()
                .map(|(key, value)| key.bytes() + value.bytes())
                .sum(),
        }
    }

    /// The text of the node, if it is a scalar.
    pub(super) fn text(&self) -> Option<&str> {
        match &self.content {
            Content::Scalar(text) => Some(text),
            _ => None,
        }
    }
}

impl From<&Value> for Node {
    /// The YAML node for a JSON value, as if a workload file contained the value. It has no position.
    fn from(value: &Value) -> Self {
        let scalar = |text: &str| Self::scalar(Span::default(), text);
        let content = match value {
            Value::String(text) => return scalar(text),
            Value::Array(items) => Content::List(items.iter().map(Self::from).collect()),
            Value::Object(entries) => {
                let entries = entries.iter();
                Content::Map(
                    entries
                        .map(|(key, value)| (scalar(key), value.into()))
                        .collect(),
                )
            }
            other => return scalar(&other.to_string()),
        };
        Self::new(Span::default(), content)
    }
}

/// The text of a workload file with this `tree`. Each key space, phase and entry of `compare` gets a line of its own.
pub(super) fn write(tree: &Node) -> String {
    fn value(node: &Node, is_block: bool) -> Yaml {
        match &node.content {
            Content::Nothing => Yaml::Scalar("~".to_owned()),
            Content::Scalar(text) => text.as_str().into(),
            Content::List(items) => {
                Yaml::List(items.iter().map(|item| value(item, is_block)).collect())
            }
            Content::Map(entries) => map(entries, is_block, &[]).into(),
        }
    }
    fn map(entries: &[(Node, Node)], is_block: bool, blocks: &[&str]) -> Map {
        let empty = if is_block && !entries.is_empty() {
            Map::block()
        } else {
            Map::default()
        };
        entries.iter().fold(empty, |map, (key, node)| {
            let key = key.text().unwrap_or_default();
            map.with(key, value(node, blocks.contains(&key)))
        })
    }
    let Content::Map(mut entries) = tree.content.clone() else {
        return String::new();
    };
    // Options add their settings at the end, but a reader looks for them before the phases.
    let first = [
        "name", "question", "answer", "labels", "seed", "target", "capacity", "policy",
    ];
    entries.sort_by_key(|(key, _)| {
        first
            .iter()
            .position(|name| key.text() == Some(name))
            .unwrap_or(first.len())
    });
    map(&entries, true, &["keys", "phases", "compare"]).text()
}

/// Parses a YAML text. `source` is the index of the text in the list of all sources, for the positions of the nodes.
///
/// # Errors
///
/// Invalid YAML, a repeated key, and a document that exceeds the [`limits`].
pub(super) fn read(text: &str, source: usize) -> Result<Node, Problem> {
    if text.len() > limits::FILE_BYTES {
        let message = format!(
            "the text has {} bytes, but the maximum is {}; split the workload into several files",
            text.len(),
            limits::FILE_BYTES
        );
        let start = Span {
            source,
            ..Span::default()
        };
        return Err(Problem {
            span: start,
            message,
        });
    }
    let reader = Reader {
        text,
        events: Parser::new_from_str(text),
        source,
        anchors: BTreeMap::new(),
        nodes: 0,
        copied_bytes: 0,
    };
    reader.document()
}

/// Builds the tree from the parser's events, each of which starts or ends a value.
struct Reader<'a> {
    text: &'a str,
    events: Parser<'a, StrInput<'a>>,
    source: usize,
    /// The complete values that have an anchor, by the number that the parser gives to the anchor.
    anchors: BTreeMap<usize, Node>,
    /// The number of nodes so far. The nodes of an anchor count again for each of its aliases.
    nodes: usize,
    /// The length of all texts that were copied for anchors and aliases so far.
    copied_bytes: usize,
}

type Start<'a> = (Event<'a>, granit_parser::Span);

impl<'a> Reader<'a> {
    fn document(mut self) -> Result<Node, Problem> {
        let document = match self.next()? {
            Some(start) => self.node(start, 0)?,
            None => Node::empty(self.span(&granit_parser::Span::default())),
        };
        match self.next()? {
            None => Ok(document),
            // Templates of Helm and other tools end with `---`.
            Some((Event::Scalar { value, style, .. }, _))
                if scalar(&value, style) == Content::Nothing && matches!(self.next(), Ok(None)) =>
            {
                Ok(document)
            }
            Some((_, place)) => Err(invalid(
                self.span(&place),
                "a second YAML document starts here, but a workload has only one; move the second one to a file of its own, and \
                remove the line `---`",
            )),
        }
    }

    /// The next event that starts or ends a value, or none at the end of the text.
    fn next(&mut self) -> Result<Option<Start<'a>>, Problem> {
        while let Some(event) = self.events.next_event() {
            let (event, place) = event.map_err(|error| self.syntax_error(&error))?;
            let is_end = matches!(event, Event::SequenceEnd { .. } | Event::MappingEnd { .. });
            if event.is_node() || is_end {
                return Ok(Some((event, place)));
            }
        }
        Ok(None)
    }

    /// Reads the node that `start` begins. `depth` is the number of lists and maps around it.
    fn node(&mut self, (event, place): Start<'a>, depth: usize) -> Result<Node, Problem> {
        let span = self.span(&place);
        self.count(1, depth, span)?;
        if event.tag().is_some_and(Tag::is_custom) {
            let message = "tags such as `!include` have no meaning here; remove the tag";
            return Err(invalid(span, message));
        }
        let content = match &event {
            Event::Alias { anchor_id, .. } => return self.repeated(*anchor_id, depth, span),
            Event::Scalar { value, style, .. } => scalar(value, *style),
            Event::SequenceStart { .. } => Content::List(self.items(depth + 1)?),
            Event::MappingStart { .. } => Content::Map(self.entries(depth + 1)?),
            _ => Content::Nothing,
        };
        let node = Node { span, content };
        if let Some(anchor) = event.anchor_id() {
            self.count_copy(&node, span)?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    /// Returns a copy of the value that an alias stands for.
    fn repeated(&mut self, anchor: usize, depth: usize, alias: Span) -> Result<Node, Problem> {
        let Some(node) = self.anchors.get(&anchor).cloned() else {
            return Err(invalid(
                alias,
                "this alias is inside the value that it repeats; write the value without an alias",
            ));
        };
        let (nodes, height) = node.size();
        self.count(nodes, depth + height, alias)?;
        self.count_copy(&node, alias)?;
        Ok(node)
    }

    fn items(&mut self, depth: usize) -> Result<Vec<Node>, Problem> {
        let mut items = Vec::new();
        while let Some(start) = self.next()?
            && !matches!(start.0, Event::SequenceEnd { .. })
        {
            items.push(self.node(start, depth)?);
        }
        Ok(items)
    }

    fn entries(&mut self, depth: usize) -> Result<Vec<(Node, Node)>, Problem> {
        let (mut entries, mut merged) = (Vec::new(), Vec::new());
        let mut known = HashSet::new();
        while let Some(start) = self.next()?
            && !matches!(start.0, Event::MappingEnd { .. })
        {
            let key = self.key(start, depth)?;
            let is_merge = key.text() == Some(MERGE);
            if !is_merge && !known.insert(key.text().map(str::to_owned)) {
                let name = key.text().unwrap_or_default();
                let message =
                    format!("the key `{name}` occurs twice in the same map; remove one of the two");
                return Err(invalid(key.span, &message));
            }
            let Some(start) = self.next()? else { break };
            let value = self.node(start, depth)?;
            if is_merge {
                merged.extend(merged_entries(value)?);
            } else {
                entries.push((key, value));
            }
        }
        merged.retain(|(key, _): &(Node, Node)| known.insert(key.text().map(str::to_owned)));
        entries.append(&mut merged);
        Ok(entries)
    }

    fn key(&mut self, start: Start<'a>, depth: usize) -> Result<Node, Problem> {
        let span = self.span(&start.1);
        if matches!(start.0, Event::Scalar { .. } | Event::Alias { .. }) {
            let key = self.node(start, depth)?;
            if key.text().is_some() {
                return Ok(key);
            }
        }
        let message = "a key must be a text such as `count`; write one before the colon, in quotes if it begins with { or [";
        Err(invalid(span, message))
    }

    /// Adds to the number of nodes, and checks it and the nesting depth against the limits.
    fn count(&mut self, nodes: usize, depth: usize, span: Span) -> Result<(), Problem> {
        self.nodes += nodes;
        if self.nodes <= limits::NODES && depth <= limits::DEPTH {
            return Ok(());
        }
        Err(invalid(span, TOO_COMPLEX))
    }

    /// Adds the texts of a copied value to the copied bytes, and checks them against the limit.
    fn count_copy(&mut self, node: &Node, span: Span) -> Result<(), Problem> {
        self.copied_bytes += node.bytes();
        if self.copied_bytes <= limits::ALIASED_BYTES {
            return Ok(());
        }
        let message = format!(
            "the aliases up to here repeat more than {} of text; use fewer aliases, or shorter values",
            words::bytes(limits::ALIASED_BYTES as u64)
        );
        Err(invalid(span, &message))
    }

    fn span(&self, place: &granit_parser::Span) -> Span {
        let bytes = place.byte_range().unwrap_or_default();
        Span {
            source: self.source,
            start: bytes.start,
            length: bytes.len(),
        }
    }

    fn syntax_error(&self, error: &ScanError) -> Problem {
        let span = self.span(&granit_parser::Span::empty(*error.marker()));
        if let Some(start) = no_break_space_before(self.text, span.start) {
            let message = "a no-break space, as in text copied from a web page, does not separate words; write a normal space here";
            return invalid(
                Span {
                    start,
                    length: 2,
                    ..span
                },
                message,
            );
        }
        let message = match error.kind() {
            _ if has_bare_placeholder(self.text, span.start) => {
                "between braces or brackets, a text with a placeholder needs quotes, as in { name: \"user:{i}\" }"
            }
            ErrorKind::RecursionLimitExceeded => TOO_COMPLEX,
            ErrorKind::ExpectedFlowMappingSeparator => {
                "a map in braces is not complete here; write a comma between its entries and } at its end"
            }
            ErrorKind::ExpectedFlowSequenceSeparator => {
                "a list in brackets is not complete here; write a comma between its items and ] at its end"
            }
            ErrorKind::TabNotAllowed
            | ErrorKind::TabInBlockIndentation
            | ErrorKind::TabInIndentation
            | ErrorKind::TabInPlainScalar
            | ErrorKind::TabAtBlockScalarStart => "tabs are not allowed here; write spaces instead",
            ErrorKind::UnknownAnchor => {
                "`*` stands before the name of a value to repeat, but no earlier value is marked with this name; mark the \
                value, as in &name 100b, or put the text with `*` in quotes"
            }
            ErrorKind::ExpectedBlockMappingKey => {
                "expected a key at this indentation; indent the line like the other keys of its map"
            }
            ErrorKind::MappingValueNotAllowed => {
                "a colon is not allowed here; check the indentation, or write the text in quotes"
            }
            other => {
                let message =
                    format!("{other}; check the quotes, brackets and indentation up to here");
                return invalid(span, &message);
            }
        };
        invalid(span, message)
    }
}

/// The key whose value is a map, or a list of maps, with entries that the map around it takes over. Its own entries
/// have priority. See <https://yaml.org/type/merge.html>.
const MERGE: &str = "<<";

const TOO_COMPLEX: &str = "the workload has too many values, or lists and maps that are nested too deeply; split it into \
    several files, or use fewer levels of brackets and indentation";

fn merged_entries(value: Node) -> Result<Vec<(Node, Node)>, Problem> {
    match value.content {
        Content::Map(entries) => Ok(entries),
        Content::List(maps) => {
            let maps: Result<Vec<_>, _> = maps.into_iter().map(merged_entries).collect();
            Ok(maps?.into_iter().flatten().collect())
        }
        _ => Err(invalid(
            value.span,
            "`<<` needs a map; write an alias of one, as in `<<: *name`",
        )),
    }
}

/// Whether the line around `position` has a placeholder such as `{i}` after an opening brace or bracket, and no quotes.
fn has_bare_placeholder(text: &str, position: usize) -> bool {
    let before = text.get(..position).unwrap_or_default();
    let start = before.rfind('\n').map_or(0, |end| end + 1);
    let line = text.get(start..).and_then(|rest| rest.lines().next());
    let line = line.filter(|line| !line.contains(['"', '\'', '#']));
    let inside = line.and_then(|line| line.split_once(['{', '[']));
    inside.is_some_and(|(_, rest)| ["{i}", "{i:", "{key}"].iter().any(|one| rest.contains(one)))
}

/// Returns the position of the last no-break space before the error at `position`, in the same line or the one before.
fn no_break_space_before(text: &str, position: usize) -> Option<usize> {
    let before = text.get(..position)?;
    let mut line_ends = before.rmatch_indices('\n');
    let start = line_ends.nth(1).map_or(0, |(end, _)| end);
    let found = before.get(start..)?.rfind('\u{a0}')?;
    Some(start + found)
}

fn scalar(text: &str, style: ScalarStyle) -> Content {
    let is_null = matches!(text, "" | "~" | "null" | "Null" | "NULL");
    if is_null && matches!(style, ScalarStyle::Plain { .. }) {
        Content::Nothing
    } else {
        Content::Scalar(text.to_owned())
    }
}

fn invalid(span: Span, message: &str) -> Problem {
    Problem {
        span,
        message: format!("invalid YAML: {message}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(text: &str) -> Vec<String> {
        match read(text, 0).unwrap().content {
            Content::Map(entries) => entries
                .iter()
                .map(|(key, value)| {
                    format!("{}={}", key.text().unwrap(), value.text().unwrap_or("?"))
                })
                .collect(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn scalars_stay_as_written() {
        let text = "a: 0x10\nb: yes\nc: 1_000\nd: 1e3\ne: \"x\\n\"\nf: 2mb\ng:\nh: .5\ni: -0\n";
        assert_eq!(
            texts(text),
            [
                "a=0x10", "b=yes", "c=1_000", "d=1e3", "e=x\n", "f=2mb", "g=?", "h=.5", "i=-0"
            ]
        );
    }

    #[test]
    fn an_alias_has_the_text_and_the_position_of_its_anchor() {
        let text = "a: &x 12\nb: *x\n";
        assert_eq!(texts(text), ["a=12", "b=12"]);
        let Content::Map(entries) = read(text, 0).unwrap().content else {
            panic!()
        };
        assert_eq!(
            entries[1].1.span,
            Span {
                source: 0,
                start: 6,
                length: 2
            }
        );
    }

    #[test]
    fn merged_entries_give_way_to_those_of_the_map() {
        let text = "x: &x { a: 1, b: 2 }\ny: &y { b: 3, c: 4 }\nz: { <<: [*x, *y], a: 5 }\n";
        let Content::Map(mut entries) = read(text, 0).unwrap().content else {
            panic!()
        };
        let Some((_, merged)) = entries.pop() else {
            panic!()
        };
        let Content::Map(merged) = merged.content else {
            panic!()
        };
        let merged: Vec<_> = merged
            .iter()
            .map(|(key, value)| (key.text().unwrap(), value.text().unwrap()))
            .collect();
        assert_eq!(merged, [("a", "5"), ("b", "2"), ("c", "4")]);
    }

    #[test]
    fn errors_are_at_their_exact_position() {
        for (text, start, part) in [
            ("a: {{b}}", 4, "a key must be"),
            (": x", 0, "a key must be"),
            ("a: 1\na: [", 5, "occurs twice"),
            ("a: &a [*a]", 7, "inside the value"),
            ("a: !include b", 12, "tags"),
            ("a: { <<: b }", 9, "needs a map"),
            ("a: [b", 3, "bracket"),
            ("a: { b: c:{i} }", 9, "needs quotes"),
            ("a:\u{a0}b\nc: 1\n", 2, "no-break space"),
        ] {
            let problem = read(text, 0).unwrap_err();
            assert!(
                problem.message.contains(part),
                "{text}: {}",
                problem.message
            );
            assert_eq!(problem.span.start, start, "{text}");
        }
    }

    #[test]
    fn aliases_count_with_the_length_of_their_texts() {
        let long = "x".repeat(limits::ALIASED_BYTES / 128);
        let text = |aliases| format!("a: &a [{long}]\nb: [{}]", "*a,".repeat(aliases));
        assert!(read(&text(127), 0).is_ok());
        let message = read(&text(128), 0).unwrap_err().message;
        assert!(message.contains("repeat more than 16mb"), "{message}");
    }

    #[test]
    fn bombs_do_not_go_off() {
        let mut bomb = "a0: &a0 [x, x, x, x, x, x, x, x, x]\n".to_owned();
        for level in 1..12 {
            let below = format!("*a{}", level - 1);
            bomb += &format!("a{level}: &a{level} [{}]\n", [below.as_str(); 9].join(", "));
        }
        assert!(read(&bomb, 0).is_err());
        assert!(read(&"[".repeat(100_000), 0).is_err());
        assert!(read(&"- ".repeat(100_000), 0).is_err());
        assert!(read(&"a".repeat(limits::FILE_BYTES + 1), 0).is_err());
        assert!(read(&"- 1\n".repeat(limits::NODES + 1), 0).is_err());
    }
}
