//! The syntax tree of an expression.

use super::Fault;

/// Deepest nesting of an expression. Those of `CrowdSec`'s hub have up to 15 levels. Each level takes some KiB of
/// stack.
pub(super) const MAX_DEPTH: usize = 80;

#[derive(Debug)]
pub(super) struct Tree {
    /// Offset in the text.
    pub(super) at: usize,
    pub(super) shape: Shape,
    depth: usize,
}

#[derive(Debug)]
pub(super) enum Shape {
    Nil,
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(String),
    List(Vec<Tree>),
    Map(Vec<(Tree, Tree)>),
    /// `evt`, `queue` or a variable.
    Name(String),
    /// `#`, the current entry in a closure.
    Entry,
    /// `of.name` or `of[index]`.
    Member {
        of: Box<Tree>,
        index: Box<Tree>,
        is_optional: bool,
    },
    Slice {
        of: Box<Tree>,
        from: Option<Box<Tree>>,
        to: Option<Box<Tree>>,
    },
    /// Members of which at least one is optional. If that one is missing, the whole chain is nil.
    Chain(Box<Tree>),
    Call {
        function: String,
        arguments: Vec<Tree>,
    },
    /// A function whose last argument is evaluated for each entry of the first one.
    Closure {
        closure: Closure,
        list: Box<Tree>,
        body: Option<Box<Tree>>,
    },
    Method {
        of: Box<Tree>,
        name: String,
        arguments: Vec<Tree>,
    },
    Not(Box<Tree>),
    Negative(Box<Tree>),
    And(Vec<Tree>),
    Or(Vec<Tree>),
    Binary(Operator, Box<Tree>, Box<Tree>),
    Choice {
        condition: Box<Tree>,
        yes: Box<Tree>,
        no: Box<Tree>,
    },
    Let {
        name: String,
        value: Box<Tree>,
        body: Box<Tree>,
    },
}

/// The functions that evaluate an expression for each entry of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Closure {
    All,
    Any,
    None,
    One,
    Filter,
    Map,
    Count,
    Find,
    FindIndex,
    FindLast,
    FindLastIndex,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    In,
    Matches,
    Contains,
    StartsWith,
    EndsWith,
    Range,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    Power,
    /// `??`
    Else,
}

impl Tree {
    /// Creates a tree.
    ///
    /// Errors: it is too deep.
    pub(super) fn new(at: usize, shape: Shape) -> Result<Self, Fault> {
        let depth = 1 + shape.parts().iter().map(|part| part.depth).max().unwrap_or_default();
        match depth > MAX_DEPTH {
            true => Err(Fault::new(at, format!("the expression is nested more than {MAX_DEPTH} deep"))),
            false => Ok(Self { at, shape, depth }),
        }
    }
}

impl Shape {
    fn parts(&self) -> Vec<&Tree> {
        match self {
            Self::Nil | Self::Bool(_) | Self::Int(_) | Self::Float(_) | Self::Text(_) => Vec::new(),
            Self::Name(_) | Self::Entry => Vec::new(),
            Self::List(parts) | Self::And(parts) | Self::Or(parts) => parts.iter().collect(),
            Self::Call { arguments, .. } => arguments.iter().collect(),
            Self::Map(entries) => entries.iter().flat_map(|(key, value)| [key, value]).collect(),
            Self::Member { of, index, .. } => vec![&**of, &**index],
            Self::Slice { of, from, to } => {
                [Some(&**of), from.as_deref(), to.as_deref()].into_iter().flatten().collect()
            }
            Self::Closure { list, body, .. } => {
                [Some(&**list), body.as_deref()].into_iter().flatten().collect()
            }
            Self::Method { of, arguments, .. } => std::iter::once(&**of).chain(arguments).collect(),
            Self::Chain(part) | Self::Not(part) | Self::Negative(part) => vec![&**part],
            Self::Binary(_, left, right) => vec![&**left, &**right],
            Self::Choice { condition, yes, no } => vec![&**condition, &**yes, &**no],
            Self::Let { value, body, .. } => vec![&**value, &**body],
        }
    }
}

impl Closure {
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "all" => Self::All,
            "any" => Self::Any,
            "none" => Self::None,
            "one" => Self::One,
            "filter" => Self::Filter,
            "map" => Self::Map,
            "count" => Self::Count,
            "find" => Self::Find,
            "findIndex" => Self::FindIndex,
            "findLast" => Self::FindLast,
            "findLastIndex" => Self::FindLastIndex,
            _ => return None,
        })
    }
}

impl Operator {
    pub(super) fn from_symbol(symbol: &str) -> Option<Self> {
        Some(match symbol {
            "||" => Self::Or,
            "&&" => Self::And,
            "==" => Self::Equal,
            "!=" => Self::NotEqual,
            "<" => Self::Less,
            "<=" => Self::LessOrEqual,
            ">" => Self::Greater,
            ">=" => Self::GreaterOrEqual,
            ".." => Self::Range,
            "+" => Self::Add,
            "-" => Self::Subtract,
            "*" => Self::Multiply,
            "/" => Self::Divide,
            "%" => Self::Remainder,
            "**" | "^" => Self::Power,
            "??" => Self::Else,
            _ => return None,
        })
    }

    pub(super) fn from_word(word: &str) -> Option<Self> {
        Some(match word {
            "or" => Self::Or,
            "and" => Self::And,
            "in" => Self::In,
            "matches" => Self::Matches,
            "contains" => Self::Contains,
            "startsWith" => Self::StartsWith,
            "endsWith" => Self::EndsWith,
            _ => return None,
        })
    }

    /// Returns the precedence. Operators with the same one are grouped from the left, except powers.
    pub(super) const fn rank(self) -> u16 {
        match self {
            Self::Or => 10,
            Self::And => 15,
            Self::Equal
            | Self::NotEqual
            | Self::Less
            | Self::LessOrEqual
            | Self::Greater
            | Self::GreaterOrEqual => 20,
            Self::In | Self::Matches | Self::Contains | Self::StartsWith | Self::EndsWith => 20,
            Self::Range => 25,
            Self::Add | Self::Subtract => 30,
            Self::Multiply | Self::Divide | Self::Remainder => 60,
            Self::Power => 100,
            Self::Else => 500,
        }
    }

    /// Whether `not` can be in front of the operator, as in `not in`.
    pub(super) const fn can_be_negated(self) -> bool {
        matches!(self, Self::In | Self::Matches | Self::Contains | Self::StartsWith | Self::EndsWith)
    }
}
