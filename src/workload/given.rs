//! The values that the command line has written into a workload.
//!
//! A node of the YAML tree knows its source, so a value from the command line is recognized wherever its path has put it.

use super::problem::Span;
use super::yaml::{Content, Node};

/// A value that the command line has written into a workload.
#[derive(Debug)]
pub(super) struct Given {
    /// The keys above it, in lower case.
    pub(super) path: Vec<String>,
    pub(super) span: Span,
}

impl Given {
    /// All such values outside `compare`.
    pub(super) fn all_in(tree: &Node) -> Vec<Self> {
        let mut all = Vec::new();
        collect(tree, &mut Vec::new(), &mut all);
        all
    }

    /// Whether this is the directive or setting `name` of the target.
    pub(super) fn is_of_target(&self, name: &str) -> bool {
        matches!(self.path.as_slice(), [first, .., last] if first == "target" && last == name)
    }
}

fn collect(node: &Node, path: &mut Vec<String>, all: &mut Vec<Given>) {
    match &node.content {
        Content::Scalar(_) if node.span.source > 0 => all.push(Given {
            path: path.clone(),
            span: node.span,
        }),
        Content::Scalar(_) | Content::Nothing => {}
        Content::List(items) => items.iter().for_each(|item| collect(item, path, all)),
        Content::Map(entries) => {
            for (key, value) in entries {
                path.push(
                    super::directives::full_name(key.text().unwrap_or_default())
                        .to_ascii_lowercase(),
                );
                if path[..] != ["compare"] {
                    collect(value, path, all);
                }
                path.pop();
            }
        }
    }
}
