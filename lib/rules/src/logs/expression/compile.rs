//! Compiles the syntax tree of an expression, and checks its names and types.

use super::{
    Fault,
    function::{self, Kind},
    node::{Fixed, Machine, Node, lines_as_texts},
    scope::Scope,
    search::{Comparison, FileSearch, Lookup},
    structure::{METHODS, PATHS},
    tree::{Closure, Operator, Shape, Tree},
};
use crate::logs::{
    Alert, DataFile, DataFiles, Event,
    event::{Name, Section},
    re2,
};
use memchr::memmem::Finder;
use netguard_core::time::Timestamp;
use std::{collections::BTreeSet, sync::Arc};

/// A node and the type of its value.
type Typed = (Node, Kind);

pub(super) struct Compiler<'a> {
    data: &'a DataFiles,
    /// The variables in scope, and the current entries of lists in closures, the innermost last. Entries have no
    /// name.
    locals: Vec<(Option<String>, Kind)>,
    /// All fields below `evt` and `queue` that the expression reads.
    pub(super) reads: BTreeSet<String>,
}

impl<'a> Compiler<'a> {
    pub(super) const fn new(data: &'a DataFiles) -> Self {
        Self { data, locals: Vec::new(), reads: BTreeSet::new() }
    }

    pub(super) fn compile(&mut self, tree: &Tree) -> Result<Typed, Fault> {
        Ok(match &tree.shape {
            Shape::Nil => (Node::Fixed(Fixed::Nil), Kind::Nil),
            Shape::Bool(value) => (Node::Fixed(Fixed::Bool(*value)), Kind::Bool),
            Shape::Int(number) => (Node::Fixed(Fixed::Int(*number)), Kind::Number),
            Shape::Float(number) => (Node::Fixed(Fixed::Float(*number)), Kind::Number),
            Shape::Text(text) => (Node::Fixed(Fixed::Text(text.clone())), Kind::Text),
            Shape::List(entries) => (Node::List(self.any(entries)?), Kind::List),
            Shape::Map(entries) => {
                let mut nodes = Vec::with_capacity(entries.len());
                for (key, value) in entries {
                    nodes.push((self.compile_as(key, Kind::Text)?, self.compile_as(value, Kind::Any)?));
                }
                (Node::Map(nodes), Kind::Map)
            }
            Shape::Name(_) | Shape::Member { .. } => self.member(tree)?,
            Shape::Entry => {
                let place = self.locals.iter().rposition(|(name, _)| name.is_none());
                let place =
                    place.ok_or_else(|| Fault::new(tree.at, "`#` has a meaning only in a closure"))?;
                (Node::Local(place), self.locals.get(place).map_or(Kind::Any, |(_, kind)| *kind))
            }
            Shape::Slice { of, from, to } => {
                let (of, kind) = self.compile(of)?;
                let from = from.as_ref().map(|from| self.compile_as(from, Kind::Number)).transpose()?;
                let to = to.as_ref().map(|to| self.compile_as(to, Kind::Number)).transpose()?;
                (Node::Slice(Box::new(of), from.map(Box::new), to.map(Box::new)), kind)
            }
            Shape::Chain(of) => (Node::Chain(Box::new(self.compile(of)?.0)), Kind::Any),
            Shape::Call { function, arguments } => self.call(tree.at, function, arguments)?,
            Shape::Closure { closure, list, body } => {
                self.closure(tree.at, *closure, list, body.as_deref())?
            }
            Shape::Method { of, name, arguments } => {
                let is_known =
                    METHODS.iter().any(|(method, count)| method == name && *count == arguments.len());
                if !is_known {
                    return Err(Fault::new(
                        tree.at,
                        format!("there is no method {name} with these arguments"),
                    ));
                }
                let of = Box::new(self.compile(of)?.0);
                (Node::Method(of, name.clone(), self.any(arguments)?), Kind::Any)
            }
            Shape::Not(of) => (Node::Not(Box::new(self.compile_as(of, Kind::Bool)?)), Kind::Bool),
            Shape::Negative(of) => {
                let (of, kind) = self.compile(of)?;
                (Node::Negative(Box::new(of)), kind)
            }
            Shape::And(parts) => (Node::And(self.all(parts, Kind::Bool)?), Kind::Bool),
            Shape::Or(parts) => (Node::Or(self.all(parts, Kind::Bool)?), Kind::Bool),
            Shape::Binary(operator, left, right) => self.binary(tree.at, *operator, left, right)?,
            Shape::Choice { condition, yes, no } => {
                let condition = self.compile_as(condition, Kind::Bool)?;
                let ((yes, kind), (no, other)) = (self.compile(yes)?, self.compile(no)?);
                (Node::Choice(Box::new((condition, yes, no))), if kind == other { kind } else { Kind::Any })
            }
            Shape::Let { name, value, body } => {
                let (value, kind) = self.compile(value)?;
                let (body, kind) =
                    self.with_local((Some(name.clone()), kind), |compiler| compiler.compile(body))?;
                (Node::Let(Box::new((value, body))), kind)
            }
        })
    }

    /// Compiles a subexpression whose value must have this type.
    fn compile_as(&mut self, tree: &Tree, needed: Kind) -> Result<Node, Fault> {
        let (node, kind) = self.compile(tree)?;
        match kind.fits(needed) {
            true => Ok(node),
            false => Err(Fault::new(tree.at, format!("{needed} is needed here, not {kind}"))),
        }
    }

    fn all(&mut self, trees: &[Tree], needed: Kind) -> Result<Vec<Node>, Fault> {
        trees.iter().map(|tree| self.compile_as(tree, needed)).collect()
    }

    fn any(&mut self, trees: &[Tree]) -> Result<Vec<Node>, Fault> {
        self.all(trees, Kind::Any)
    }

    fn with_local<T>(&mut self, local: (Option<String>, Kind), compile: impl FnOnce(&mut Self) -> T) -> T {
        self.locals.push(local);
        let result = compile(self);
        self.locals.pop();
        result
    }

    /// If a subexpression is a fixed path from `evt` or `queue` to a field, returns its names.
    fn path<'t>(&self, tree: &'t Tree) -> Option<Vec<&'t str>> {
        match &tree.shape {
            Shape::Name(name) => {
                let is_variable = self.locals.iter().any(|(local, _)| local.as_ref() == Some(name));
                (matches!(name.as_str(), "evt" | "queue") && !is_variable).then(|| vec![name.as_str()])
            }
            Shape::Member { of, index, .. } => {
                let Shape::Text(name) = &index.shape else { return None };
                let mut path = self.path(of)?;
                path.push(name);
                Some(path)
            }
            _ => None,
        }
    }

    fn member(&mut self, tree: &Tree) -> Result<Typed, Fault> {
        let path = self.path(tree);
        let mut kind = Kind::Any;
        if let Some(path) = &path {
            let joined = path.join(".");
            if !is_known(&joined) {
                return Err(Fault::new(tree.at, format!("there is no {joined}")));
            }
            kind = kind_of(&joined);
            self.reads.insert(joined);
            if let Some(field) = field(path) {
                return Ok((field, Kind::Text));
            }
        }
        match &tree.shape {
            Shape::Member { of, index, is_optional } => {
                let (of, index) = (self.compile(of)?.0, self.compile(index)?.0);
                Ok((Node::Member(Box::new(of), Box::new(index), *is_optional), kind))
            }
            Shape::Name(name) => {
                let place = self.locals.iter().rposition(|(local, _)| local.as_ref() == Some(name));
                match (place, name.as_str()) {
                    (Some(place), _) => {
                        Ok((Node::Local(place), self.locals.get(place).map_or(Kind::Any, |(_, kind)| *kind)))
                    }
                    (None, "evt") => Ok((Node::Event, kind)),
                    (None, "queue") => Ok((Node::Queue, kind)),
                    _ => Err(Fault::new(tree.at, format!("there is no variable {name}"))),
                }
            }
            _ => Err(Fault::new(tree.at, "a name is expected here")),
        }
    }

    fn call(&mut self, at: usize, name: &str, arguments: &[Tree]) -> Result<Typed, Fault> {
        match (name, arguments) {
            ("File", [file]) => return Ok((Node::Lines(self.data_file(file)?), Kind::List)),
            ("RegexpInFile", [text, file]) => {
                let file_with_patterns = self.data_file(file)?;
                let search = FileSearch::matching(file_with_patterns.lines().iter().map(|line| &**line));
                let search = search.map_err(|what| Fault::new(file.at, what))?;
                let text = Box::new(self.compile_as(text, Kind::Text)?);
                return Ok((Node::Finds(text, Arc::new(search)), Kind::Bool));
            }
            ("LookupFile", [text, file]) => {
                let lookup =
                    Lookup::read(&*self.data_file(file)?).map_err(|what| Fault::new(file.at, what))?;
                let text = Box::new(self.compile_as(text, Kind::Text)?);
                return Ok((Node::Lookup(text, Arc::new(lookup)), Kind::Text));
            }
            ("Match", [pattern, text]) => {
                let Node::Fixed(Fixed::Text(wildcards)) = self.compile_as(pattern, Kind::Text)? else {
                    return Err(Fault::new(pattern.at, "`Match` needs a fixed pattern"));
                };
                let regex = re2::read_wildcards(&wildcards);
                let regex = regex.map_err(|what| Fault::new(pattern.at, what))?;
                return Ok((Node::Matches(Box::new(self.compile_as(text, Kind::Text)?), regex), Kind::Bool));
            }
            _ => {}
        }
        let function = function::find(name).map_err(|what| Fault::new(at, what))?;
        let (most, least) = (function.parameters.len(), function.parameters.len() - function.optional);
        if !(least..=most).contains(&arguments.len()) {
            let count = if least == most { most.to_string() } else { format!("{least} to {most}") };
            return Err(Fault::new(at, format!("{name} takes {count} arguments")));
        }
        let arguments = arguments.iter().zip(function.parameters);
        let arguments: Result<Vec<_>, _> =
            arguments.map(|(argument, kind)| self.compile_as(argument, *kind)).collect();
        let node = Node::Call(function, arguments?);
        let is_fixed =
            function.is_pure && matches!(&node, Node::Call(_, parts) if parts.iter().all(Node::is_fixed));
        let node = match is_fixed.then(|| folded(&node)) {
            None | Some(Ok(None)) => node,
            Some(Ok(Some(fixed))) => Node::Fixed(fixed),
            Some(Err(what)) => {
                return Err(Fault::new(at, format!("{name} fails with these arguments: {what}")));
            }
        };
        Ok((node, function.result))
    }

    /// Returns the data file that an argument names.
    fn data_file(&self, tree: &Tree) -> Result<Arc<DataFile>, Fault> {
        let Shape::Text(name) = &tree.shape else {
            return Err(Fault::new(tree.at, "the name of a data file is needed here, as a text in quotes"));
        };
        let file = self.data.get(name).cloned();
        file.ok_or_else(|| Fault::new(tree.at, format!("the data file {name} is missing in the pack")))
    }

    fn closure(
        &mut self,
        at: usize,
        closure: Closure,
        list: &Tree,
        body: Option<&Tree>,
    ) -> Result<Typed, Fault> {
        let list = self.compile_as(list, Kind::List)?;
        let kind = if matches!(list, Node::Lines(_)) { Kind::Text } else { Kind::Any };
        let needed = if closure == Closure::Map { Kind::Any } else { Kind::Bool };
        let place = self.locals.len();
        if let (Closure::Any, Node::Lines(file), Some(Shape::Binary(Operator::Matches, text, pattern))) =
            (closure, &list, body.map(|body| &body.shape))
        {
            let parts: Result<_, Fault> = self.with_local((None, kind), |compiler| {
                Ok((compiler.compile_as(text, Kind::Text)?, compiler.compile_as(pattern, Kind::Text)?))
            });
            let found = search(file, Operator::Matches, &parts?, place);
            if let Some(search) = found.map_err(|what| Fault::new(at, what))? {
                return Ok((search, Kind::Bool));
            }
        }
        let body = match body {
            Some(body) => Some(self.with_local((None, kind), |compiler| compiler.compile_as(body, needed))?),
            None => None,
        };
        let mut condition = None;
        if let (Closure::Any, Node::Lines(file), Some(body)) = (closure, &list, &body)
            && let Node::Test(operator, parts) = needed_condition(body)
        {
            condition = search(file, *operator, parts, place).map_err(|what| Fault::new(at, what))?;
        }
        if let (Closure::Any, Node::Lines(file), Some(body), None) = (closure, &list, &body, &condition) {
            condition = search_networks(file, body, place);
        }
        let is_whole = matches!(body, Some(Node::Test(..) | Node::Call(..)));
        if let Some(search) = condition {
            if is_whole {
                return Ok((search, Kind::Bool));
            }
            // Besides the comparison, the closure does something else, such as setting a field. So it still runs
            // for the line that is found.
            let closure = Node::Closure(closure, Box::new(list), body.map(Box::new));
            return Ok((Node::And(vec![search, closure]), Kind::Bool));
        }
        let result = match closure {
            Closure::All | Closure::Any | Closure::None | Closure::One => Kind::Bool,
            Closure::Filter | Closure::Map => Kind::List,
            Closure::Count => Kind::Number,
            Closure::Find | Closure::FindLast | Closure::FindIndex | Closure::FindLastIndex => Kind::Any,
        };
        Ok((Node::Closure(closure, Box::new(list), body.map(Box::new)), result))
    }

    fn binary(&mut self, at: usize, operator: Operator, left: &Tree, right: &Tree) -> Result<Typed, Fault> {
        let ((one, kind), (other, other_kind)) = (self.compile(left)?, self.compile(right)?);
        let wrong = |needed: Kind, tree: &Tree, kind: Kind| {
            Err(Fault::new(tree.at, format!("{needed} is needed here, not {kind}")))
        };
        match operator {
            Operator::Matches | Operator::Contains | Operator::StartsWith | Operator::EndsWith => {
                if !kind.fits(Kind::Text) {
                    return wrong(Kind::Text, left, kind);
                }
                if !other_kind.fits(Kind::Text) {
                    return wrong(Kind::Text, right, other_kind);
                }
                text_test(right.at, operator, one, other).map(|node| (node, Kind::Bool))
            }
            Operator::In => Ok((is_in(one, other), Kind::Bool)),
            Operator::Range => Ok((operator.node(one, other), Kind::List)),
            Operator::Else => {
                let result = if kind == other_kind { kind } else { Kind::Any };
                Ok((operator.node(one, other), result))
            }
            _ => {
                let is_equality = matches!(operator, Operator::Equal | Operator::NotEqual);
                let has_nil = is_equality && (kind == Kind::Nil || other_kind == Kind::Nil);
                let has_time = matches!(kind, Kind::Time | Kind::Duration) && !is_equality;
                if !kind.fits(other_kind) && !has_nil && !has_time {
                    return Err(Fault::new(at, format!("{kind} and {other_kind} are never the same type")));
                }
                let is_arithmetic = matches!(
                    operator,
                    Operator::Add
                        | Operator::Subtract
                        | Operator::Multiply
                        | Operator::Divide
                        | Operator::Remainder
                        | Operator::Power
                );
                let result = match (is_arithmetic, kind == other_kind) {
                    (false, _) => Kind::Bool,
                    (true, true) if kind != Kind::Time => kind,
                    (true, _) => Kind::Any,
                };
                Ok((operator.node(one, other), result))
            }
        }
    }
}

/// Returns the node that compares a text with another one. A fixed text is prepared for the comparison.
fn text_test(at: usize, operator: Operator, text: Node, other: Node) -> Result<Node, Fault> {
    match (operator, other) {
        (Operator::Contains, Node::Fixed(Fixed::Text(part))) => {
            Ok(Node::Contains(Box::new(text), Box::new(Finder::new(&part).into_owned())))
        }
        (Operator::Matches, Node::Fixed(Fixed::Text(pattern))) => {
            let regex = re2::read_plain(&pattern).map_err(|what| Fault::new(at, what))?;
            Ok(Node::Matches(Box::new(text), regex))
        }
        (Operator::Matches, _) => Err(Fault::new(at, "`matches` needs a fixed pattern")),
        (_, other) => Ok(operator.node(text, other)),
    }
}

/// Returns the node that searches a value in a list or map.
fn is_in(entry: Node, container: Node) -> Node {
    let text = |node: &Node| match node {
        Node::Fixed(Fixed::Text(text)) => Some(text.clone()),
        _ => None,
    };
    let texts: Option<Vec<String>> = match &container {
        Node::List(entries) => entries.iter().map(text).collect(),
        _ => None,
    };
    match texts {
        Some(texts) => Node::OneOf(Box::new(entry), texts),
        None => Operator::In.node(entry, container),
    }
}

/// Evaluates a node without variables. Returns `None` if its value cannot be stored in a compiled expression.
fn folded(node: &Node) -> Result<Option<Fixed>, String> {
    let event = Event::overflow(Alert::default(), Timestamp::default());
    let mut machine = Machine::new(Scope::new(&event));
    let value = node.eval(&mut machine).map_err(|failure| failure.to_string())?;
    Ok(Fixed::from_value(value))
}

/// Returns the condition that must be true for the whole node to be true.
fn needed_condition(node: &Node) -> &Node {
    match node {
        Node::Choice(parts) if matches!(parts.2, Node::Fixed(Fixed::Bool(false))) => &parts.0,
        _ => node,
    }
}

/// If a closure compares a fixed value with each line of a file, as `{Upper(evt.Meta.http_path) contains Upper(#)}`
/// does, returns a search through all lines at once. `place` is the position of the entry on the stack.
fn search(
    file: &DataFile,
    operator: Operator,
    parts: &(Node, Node),
    place: usize,
) -> Result<Option<Node>, String> {
    let depends_on_line = parts.1.all(&|node| match node {
        Node::Local(other) => *other == place,
        Node::Call(function, _) => function.is_pure,
        other => other.is_fixed(),
    });
    if !is_same_for_each_line(&parts.0, place) || !depends_on_line {
        return Ok(None);
    }
    let Some(lines) = lines_as_texts(file, &parts.1, place) else { return Ok(None) };
    let search = match operator {
        Operator::Contains => FileSearch::new(Comparison::Contains, lines),
        Operator::StartsWith => FileSearch::new(Comparison::Starts, lines),
        Operator::EndsWith => FileSearch::new(Comparison::Ends, lines),
        Operator::Equal => FileSearch::new(Comparison::Equals, lines),
        Operator::Matches => FileSearch::matching(lines.iter().map(String::as_str)),
        _ => return Ok(None),
    }?;
    Ok(Some(Node::Finds(Box::new(parts.0.clone()), Arc::new(search))))
}

/// Returns such a search for `{IpInRange(ADDRESS, #)}`, also after a comparison such as `len(#) > 0 &&`.
fn search_networks(file: &DataFile, body: &Node, place: usize) -> Option<Node> {
    let is_pure =
        |node: &Node| node.all(&|node| !matches!(node, Node::Call(function, _) if !function.is_pure));
    let last = match body {
        Node::And(parts) if is_pure(body) => parts.last()?,
        _ => body,
    };
    let Node::Call(function, arguments) = last else { return None };
    let [address, Node::Local(line)] = arguments.as_slice() else { return None };
    let is_search = function.name == "IpInRange" && *line == place && is_same_for_each_line(address, place);
    is_search.then(|| Node::Finds(Box::new(address.clone()), Arc::new(FileSearch::networks(file.lines()))))
}

fn is_same_for_each_line(node: &Node, place: usize) -> bool {
    node.all(&|node| !matches!(node, Node::Local(other) if *other >= place))
}

/// Whether a path is a field, the beginning of one, or an entry of a map.
fn is_known(path: &str) -> bool {
    let is_below =
        |path: &str, other: &str| path.strip_prefix(other).is_some_and(|rest| rest.starts_with('.'));
    PATHS.iter().any(|known| *known == path || is_below(known, path) || is_below(path, known))
}

/// Returns the type of a field.
fn kind_of(path: &str) -> Kind {
    match path {
        "evt.Parsed" | "evt.Meta" | "evt.Enriched" | "evt.Unmarshaled" | "evt.Line.Labels" => Kind::Map,
        "evt.Time" | "evt.Line.Time" => Kind::Time,
        "queue.Queue" | "evt.Overflow.Alert.Events" => Kind::List,
        "evt.Whitelisted" | "evt.Overflow.Whitelisted" | "evt.Overflow.Alert.Remediation" => Kind::Bool,
        "evt.StrTime" | "evt.StrTimeFormat" | "evt.MarshaledTime" | "evt.WhitelistReason" => Kind::Text,
        "evt.Line.Raw" | "evt.Line.Src" | "evt.Line.Module" | "evt.Overflow.Alert.Scenario" => Kind::Text,
        _ if path.starts_with("evt.Overflow.Alert.Source.") => Kind::Text,
        _ => Kind::Any,
    }
}

/// Returns the node for a path such as `evt.Meta.NAME`.
fn field(path: &[&str]) -> Option<Node> {
    let (section, name) = match path {
        ["evt", "Parsed", name] => (Section::Parsed, name),
        ["evt", "Meta", name] => (Section::Meta, name),
        ["evt", "Enriched", name] => (Section::Enriched, name),
        ["evt", "Line", "Labels", name] => (Section::Labels, name),
        _ => return None,
    };
    Some(Node::Field(section, Name::new(name)))
}
