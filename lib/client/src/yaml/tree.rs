//! A YAML document whose values keep their lines and the text that was written.

use serde_norway::Value;

/// A key or a value.
pub(super) struct Node {
    pub(super) position: Position,
    pub(super) content: Content,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    /// Distinguishes the nodes of a document.
    pub(super) id: usize,
    /// From 1.
    pub(super) line: usize,
}

pub(super) enum Content {
    /// A single value as YAML understands it, and as it was written: a name such as `1.10` is not the number 1.1.
    Scalar(Value, String),
    List(Vec<Node>),
    Section(Vec<(Node, Node)>),
}

impl Node {
    /// Returns the text of a single value.
    pub(super) fn text(&self) -> Option<&str> {
        match &self.content {
            Content::Scalar(_, text) => Some(text),
            Content::List(_) | Content::Section(_) => None,
        }
    }

    /// Returns the path from this node to another, such as `.alerts[0].starttls`. A key has the path of its section.
    pub(super) fn path_to(&self, position: Position) -> Option<String> {
        if self.position == position {
            return Some(String::new());
        }
        match &self.content {
            Content::Scalar(..) => None,
            Content::List(items) => items
                .iter()
                .enumerate()
                .find_map(|(index, item)| Some(format!("[{index}]{}", item.path_to(position)?))),
            Content::Section(entries) => entries.iter().find_map(|(key, value)| {
                if key.path_to(position).is_some() {
                    return Some(String::new());
                }
                let rest = value.path_to(position)?;
                Some(format!(".{}{rest}", key.text().unwrap_or("?")))
            }),
        }
    }

    /// Returns the line and the value of one step of a path: a key, or an index with its closing bracket.
    pub(super) fn child(&self, step: &str) -> Option<(usize, &Self)> {
        match &self.content {
            Content::Scalar(..) => None,
            Content::List(items) => {
                let index: usize = step.strip_suffix(']')?.parse().ok()?;
                items.get(index).map(|item| (item.position.line, item))
            }
            Content::Section(entries) => {
                let (key, value) = entries.iter().find(|(key, _)| key.text() == Some(step))?;
                Some((key.position.line, value))
            }
        }
    }
}
