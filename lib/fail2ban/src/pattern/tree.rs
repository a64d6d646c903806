//! The syntax tree of a regular expression.

/// Alternatives, each a sequence.
pub(super) type Branches = Vec<Vec<Node>>;

#[derive(Debug, Clone)]
pub(super) enum Node {
    /// One or more characters, in the syntax of grok.
    Text(String),
    /// A position, such as `^`.
    Anchor(&'static str),
    Group(Group, Branches),
    /// A node with its quantifier.
    Repeat(Box<Node>, String),
    Lookahead {
        is_negative: bool,
        branches: Branches,
    },
    /// The text of the group with this number, again.
    Backreference(usize),
    /// An assertion that cannot be checked, by its name for people.
    Unsupported(&'static str),
}

#[derive(Debug, Clone)]
pub(super) enum Group {
    /// A group that captures nothing. The flags may be empty.
    Flags(String),
    Capture {
        number: usize,
        name: String,
    },
}

impl Node {
    pub(super) const fn group(branches: Branches) -> Self {
        Self::Group(Group::Flags(String::new()), branches)
    }

    /// Returns the first node that passes the test: this one, or one within it but outside of lookaheads.
    pub(super) fn find(&self, test: &dyn Fn(&Self) -> bool) -> Option<&Self> {
        match self {
            _ if test(self) => Some(self),
            Self::Group(_, branches) => branches.iter().flatten().find_map(|node| node.find(test)),
            Self::Repeat(node, _) => node.find(test),
            _ => None,
        }
    }

    pub(super) const fn needs_check(&self) -> bool {
        matches!(self, Self::Lookahead { .. } | Self::Backreference(_) | Self::Unsupported(_))
    }

    /// Whether each match has at least one character.
    pub(super) fn consumes(&self) -> bool {
        match self {
            Self::Text(_) => true,
            Self::Group(_, branches) => branches.iter().all(|nodes| nodes.iter().any(Self::consumes)),
            Self::Repeat(node, times) => {
                !times.starts_with(['*', '?']) && !times.starts_with("{0") && node.consumes()
            }
            _ => false,
        }
    }
}

/// Writes `("?)…\1` as `"…"|…`. Otherwise the first try would take the closing quote for part of the text.
pub(super) fn split_optional_quote(nodes: &mut Vec<Node>) {
    let found = nodes.iter().enumerate().find_map(|(start, node)| {
        let Node::Group(Group::Capture { number, .. }, branches) = node else { return None };
        let [branch] = branches.as_slice() else { return None };
        let [Node::Repeat(quote, times)] = branch.as_slice() else { return None };
        let refers = |node: &Node| matches!(node, Node::Backreference(to) if to == number);
        let end = nodes.iter().position(refers)?;
        let is_quote = times == "?" && matches!(&**quote, Node::Text(text) if text == "\"" || text == "'");
        let (inner, quote) =
            (nodes.get(start + 1..end).filter(|_| is_quote)?, std::slice::from_ref(&**quote));
        Some((start..=end, vec![[quote, inner, quote].concat(), inner.to_vec()]))
    });
    if let Some((range, branches)) = found {
        nodes.splice(range, [Node::group(branches)]);
    }
}
