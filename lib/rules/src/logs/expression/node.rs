//! Compiled expressions, and their evaluation.

use super::{
    function::{Arguments, Function},
    operator::{compute, is_test, test},
    scope::Scope,
    search::{FileSearch, Lookup},
    structure,
    tree::{Closure, Operator},
    value::{Failure, List, Map, Outcome, Structure, Value, length},
};
use crate::logs::{
    Alert, DataFile, Event,
    event::{Name, Section},
    re2::LazyRegex,
};
use memchr::memmem::Finder;
use netguard_core::time::Timestamp;
use std::{borrow::Cow, sync::Arc};

/// Most entries of lists for which the closures of one expression are evaluated.
const MAX_STEPS: u32 = 250_000;
/// Most bytes of all texts, lists and maps that one evaluation creates. A list that contains another list twice
/// counts its size twice.
const MAX_CREATED_BYTES: usize = 64 << 20;
/// Most bytes of all texts that one evaluation reads, which takes it less than a second. A closure may read a long line
/// for each entry of a list.
const MAX_READ_BYTES: usize = 256 << 20;

#[derive(Debug, Clone)]
pub(super) enum Node {
    Fixed(Fixed),
    /// A field of the event.
    Field(Section, Name),
    Event,
    Queue,
    /// A variable, or the current entry in a closure, by its position on the stack.
    Local(usize),
    /// The lines of a data file.
    Lines(Arc<DataFile>),
    /// A member of a value. The flag says whether the value may be missing.
    Member(Box<Self>, Box<Self>, bool),
    Slice(Box<Self>, Option<Box<Self>>, Option<Box<Self>>),
    Chain(Box<Self>),
    List(Vec<Self>),
    Map(Vec<(Self, Self)>),
    Call(&'static Function, Vec<Self>),
    Method(Box<Self>, String, Vec<Self>),
    Closure(Closure, Box<Self>, Option<Box<Self>>),
    Negative(Box<Self>),
    Compute(Operator, Box<(Self, Self)>),
    Choice(Box<(Self, Self, Self)>),
    Let(Box<(Self, Self)>),
    Lookup(Box<Self>, Arc<Lookup>),
    /// From here on: nodes that result in true or false, see [`Self::is_test`].
    Not(Box<Self>),
    And(Vec<Self>),
    Or(Vec<Self>),
    Test(Operator, Box<(Self, Self)>),
    /// Whether a text is one of these.
    OneOf(Box<Self>, Vec<String>),
    /// Whether a text contains a fixed one.
    Contains(Box<Self>, Box<Finder<'static>>),
    Matches(Box<Self>, LazyRegex),
    /// Whether a comparison is true for at least one line of a data file.
    Finds(Box<Self>, Arc<FileSearch>),
}

/// A constant value.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Fixed {
    Nil,
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(String),
    Duration(i64),
}

/// The state of an evaluation.
pub(super) struct Machine<'a> {
    scope: Scope<'a>,
    locals: Vec<Value<'a>>,
    steps: u32,
    /// Number of bytes of the texts, lists and maps that were created.
    created_bytes: usize,
    /// Number of bytes of the texts that were read.
    read_bytes: usize,
}

impl<'a> Machine<'a> {
    pub(super) const fn new(scope: Scope<'a>) -> Self {
        Self { scope, locals: Vec::new(), steps: 0, created_bytes: 0, read_bytes: 0 }
    }

    /// Adds the size of a value.
    fn count(&mut self, value: &Value<'a>) -> Result<(), Failure> {
        self.created_bytes = self.created_bytes.saturating_add(value.own_bytes());
        self.count_read(if let Value::Text(text) = value { text.len() } else { 0 })
    }

    fn count_read(&mut self, bytes: usize) -> Result<(), Failure> {
        self.read_bytes = self.read_bytes.saturating_add(bytes);
        if self.created_bytes > MAX_CREATED_BYTES || self.read_bytes > MAX_READ_BYTES {
            Err(Failure::Limit)
        } else {
            Ok(())
        }
    }
}

impl Fixed {
    fn value(&self) -> Value<'_> {
        match self {
            Self::Nil => Value::Nil,
            Self::Bool(value) => Value::Bool(*value),
            Self::Int(number) => Value::Int(*number),
            Self::Float(number) => Value::Float(*number),
            Self::Text(text) => Value::from(text.as_str()),
            Self::Duration(micros) => Value::Duration(*micros),
        }
    }

    /// Returns the value as a constant, if that is possible.
    pub(super) fn from_value(value: Value<'_>) -> Option<Self> {
        Some(match value {
            Value::Nil => Self::Nil,
            Value::Bool(value) => Self::Bool(value),
            Value::Int(number) => Self::Int(number),
            Value::Float(number) => Self::Float(number),
            Value::Text(text) => Self::Text(text.into_owned()),
            Value::Duration(micros) => Self::Duration(micros),
            Value::Time(_) | Value::List(_) | Value::Map(_) | Value::Structure(_) => return None,
        })
    }
}

impl Node {
    const fn is_test(&self) -> bool {
        matches!(
            self,
            Self::Not(_)
                | Self::And(_)
                | Self::Or(_)
                | Self::Test(..)
                | Self::OneOf(..)
                | Self::Contains(..)
                | Self::Matches(..)
                | Self::Finds(..)
        )
    }

    pub(super) fn eval<'a>(&'a self, machine: &mut Machine<'a>) -> Outcome<'a> {
        if self.is_test() {
            return self.truth(machine).map(Value::Bool);
        }
        let value = self.value(machine)?;
        machine.count(&value)?;
        Ok(value)
    }

    fn value<'a>(&'a self, machine: &mut Machine<'a>) -> Outcome<'a> {
        match self {
            Self::Fixed(fixed) => Ok(fixed.value()),
            Self::Field(..) => Ok(Value::from(self.plain_text(machine).unwrap_or_default())),
            Self::Event => Ok(Value::Structure(Structure::Event(machine.scope.event))),
            Self::Queue => Ok(Value::Structure(Structure::Queue(machine.scope.queue))),
            Self::Local(place) => machine.locals.get(*place).cloned().ok_or(Failure::Missing),
            Self::Lines(file) => Ok(Value::List(List::Lines(file.lines()))),
            Self::Member(of, index, is_optional) => match of.eval(machine)? {
                Value::Nil if *is_optional => Err(Failure::Chain),
                of => of.at(&index.eval(machine)?),
            },
            Self::Slice(of, from, to) => {
                let of = of.eval(machine)?;
                let from = from.as_ref().map_or(Ok(0), |from| from.eval(machine)?.int())?;
                let to = to.as_ref().map(|to| to.eval(machine)?.int()).transpose()?;
                of.slice(from, to)
            }
            Self::Chain(of) => match of.eval(machine) {
                Err(Failure::Chain) => Ok(Value::Nil),
                outcome => outcome,
            },
            Self::List(entries) => {
                let entries: Result<Vec<_>, _> = entries.iter().map(|entry| entry.eval(machine)).collect();
                Ok(Value::List(List::Values(entries?)))
            }
            Self::Map(entries) => {
                let mut values = Vec::with_capacity(entries.len());
                for (key, value) in entries {
                    values.push((key.text(machine)?, value.eval(machine)?));
                }
                Ok(Value::Map(Map::Literal(values)))
            }
            Self::Method(of, name, arguments) => {
                let of = of.eval(machine)?;
                let arguments: Result<Vec<_>, _> =
                    arguments.iter().map(|argument| argument.eval(machine)).collect();
                structure::call(&of, name, &arguments?)
            }
            _ => self.other_value(machine),
        }
    }

    fn other_value<'a>(&'a self, machine: &mut Machine<'a>) -> Outcome<'a> {
        match self {
            Self::Call(function, arguments) => {
                let mut values = Arguments::default();
                for argument in arguments {
                    values.push(argument.eval(machine)?)?;
                }
                (function.call)(&mut values, &machine.scope)
            }
            Self::Closure(closure, list, body) => {
                let list = list.eval(machine)?.into_list()?;
                machine.run(*closure, list, body.as_deref())
            }
            Self::Negative(of) => match of.eval(machine)? {
                Value::Int(number) => Ok(Value::Int(number.wrapping_neg())),
                Value::Float(number) => Ok(Value::Float(-number)),
                Value::Duration(micros) => Ok(Value::Duration(micros.saturating_neg())),
                _ => Err(Failure::Type),
            },
            Self::Compute(Operator::Else, parts) => match parts.0.eval(machine)? {
                Value::Nil => parts.1.eval(machine),
                value => Ok(value),
            },
            Self::Compute(operator, parts) => {
                let (left, right) = (parts.0.eval(machine)?, parts.1.eval(machine)?);
                compute(*operator, left, right)
            }
            Self::Choice(parts) => match parts.0.truth(machine)? {
                true => parts.1.eval(machine),
                false => parts.2.eval(machine),
            },
            Self::Let(parts) => {
                let value = parts.0.eval(machine)?;
                machine.with_local(value, |machine| parts.1.eval(machine))
            }
            Self::Lookup(of, lookup) => Ok(lookup.find(&of.text(machine)?)),
            _ => Err(Failure::Type),
        }
    }

    pub(super) fn truth<'a>(&'a self, machine: &mut Machine<'a>) -> Result<bool, Failure> {
        Ok(match self {
            Self::Not(of) => !of.truth(machine)?,
            Self::And(parts) => {
                for part in parts {
                    if !part.truth(machine)? {
                        return Ok(false);
                    }
                }
                true
            }
            Self::Or(parts) => {
                for part in parts {
                    if part.truth(machine)? {
                        return Ok(true);
                    }
                }
                false
            }
            Self::Test(operator, parts) => {
                if let Some((left, right)) = parts.0.plain_text(machine).zip(parts.1.plain_text(machine)) {
                    machine.count_read(left.len() + right.len())?;
                    return test(*operator, &Value::from(left), &Value::from(right));
                }
                let (left, right) = (parts.0.eval(machine)?, parts.1.eval(machine)?);
                test(*operator, &left, &right)?
            }
            Self::OneOf(of, texts) if matches!(**of, Self::Field(..)) => {
                let text = of.text(machine)?;
                texts.iter().any(|other| *other == *text)
            }
            Self::OneOf(of, texts) => match of.eval(machine)? {
                Value::Text(text) => texts.iter().any(|other| *other == *text),
                _ => false,
            },
            Self::Contains(of, part) => part.find(of.text(machine)?.as_bytes()).is_some(),
            Self::Matches(of, regex) => regex.is_match(&of.text(machine)?),
            Self::Finds(of, search) => search.finds(&of.text(machine)?),
            _ => self.eval(machine)?.truth()?,
        })
    }

    #[inline]
    fn text<'a>(&'a self, machine: &mut Machine<'a>) -> Result<Cow<'a, str>, Failure> {
        match self.plain_text(machine) {
            Some(text) => machine.count_read(text.len()).map(|()| text.into()),
            None => self.eval(machine)?.into_text(),
        }
    }

    /// Returns the text of a field or a constant. Most operands are one, and a [`Value`] takes longer to copy than to compare.
    #[inline]
    fn plain_text<'a>(&'a self, machine: &Machine<'a>) -> Option<&'a str> {
        match self {
            Self::Field(section, name) => {
                Some(machine.scope.event.get(*section, name.digest()).unwrap_or_default())
            }
            Self::Fixed(Fixed::Text(text)) => Some(text),
            _ => None,
        }
    }

    /// Whether the node is a constant.
    pub(super) const fn is_fixed(&self) -> bool {
        matches!(self, Self::Fixed(_))
    }

    /// Whether this node, with everything below it, reads no other field than this one.
    pub(super) fn reads_only(&self, section: Section, name: &Name) -> bool {
        match self {
            Self::Field(other, field) => *other == section && field == name,
            Self::Call(function, _) => function.is_pure,
            Self::Fixed(_) | Self::List(_) | Self::Compute(..) | Self::Choice(_) => true,
            _ => self.is_test(),
        }
    }

    /// Returns the nodes directly below this one.
    fn parts(&self) -> Vec<&Self> {
        match self {
            Self::Fixed(_)
            | Self::Field(..)
            | Self::Event
            | Self::Queue
            | Self::Local(_)
            | Self::Lines(_) => Vec::new(),
            Self::Member(of, index, _) => vec![&**of, &**index],
            Self::Slice(of, from, to) => {
                [Some(&**of), from.as_deref(), to.as_deref()].into_iter().flatten().collect()
            }
            Self::Closure(_, list, body) => [Some(&**list), body.as_deref()].into_iter().flatten().collect(),
            Self::Map(entries) => entries.iter().flat_map(|(key, value)| [key, value]).collect(),
            Self::List(parts) | Self::And(parts) | Self::Or(parts) | Self::Call(_, parts) => {
                parts.iter().collect()
            }
            Self::Method(of, _, arguments) => std::iter::once(&**of).chain(arguments).collect(),
            Self::Compute(_, parts) | Self::Test(_, parts) | Self::Let(parts) => vec![&parts.0, &parts.1],
            Self::Choice(parts) => vec![&parts.0, &parts.1, &parts.2],
            Self::Chain(of)
            | Self::Negative(of)
            | Self::Not(of)
            | Self::Lookup(of, _)
            | Self::OneOf(of, _)
            | Self::Contains(of, _)
            | Self::Matches(of, _)
            | Self::Finds(of, _) => vec![&**of],
        }
    }

    /// Whether a condition is true for this node and for all nodes below it.
    pub(super) fn all(&self, condition: &dyn Fn(&Self) -> bool) -> bool {
        condition(self) && self.parts().into_iter().all(|part| part.all(condition))
    }

    /// If the node can only be true for certain texts in a field, returns these texts. `None` means that every text
    /// is possible.
    pub(super) fn required(&self, section: Section, name: &Name) -> Option<Vec<String>> {
        let is_field =
            |node: &Self| matches!(node, Self::Field(of, other) if *of == section && other == name);
        match self {
            Self::Test(Operator::Equal, parts) => match (&parts.0, &parts.1) {
                (field, Self::Fixed(Fixed::Text(text))) | (Self::Fixed(Fixed::Text(text)), field)
                    if is_field(field) =>
                {
                    Some(vec![text.clone()])
                }
                _ => None,
            },
            Self::OneOf(field, texts) if is_field(field) => Some(texts.clone()),
            Self::And(parts) => {
                let required = parts.iter().filter_map(|part| part.required(section, name));
                required.min_by_key(Vec::len)
            }
            Self::Or(parts) => {
                let required: Option<Vec<_>> =
                    parts.iter().map(|part| part.required(section, name)).collect();
                required.map(|texts| texts.concat())
            }
            Self::Choice(parts) if matches!(parts.2, Self::Fixed(Fixed::Bool(false))) => {
                parts.0.required(section, name).or_else(|| parts.1.required(section, name))
            }
            Self::Let(parts) => parts.1.required(section, name),
            _ => None,
        }
    }
}

impl<'a> Machine<'a> {
    /// Evaluates something while one more value is on the stack.
    fn with_local<T>(&mut self, value: Value<'a>, eval: impl FnOnce(&mut Self) -> T) -> T {
        self.locals.push(value);
        let result = eval(self);
        self.locals.pop();
        result
    }

    /// Evaluates the body of a closure for an entry. Without a body, returns the entry itself.
    fn entry(&mut self, entry: Value<'a>, body: Option<&'a Node>) -> Outcome<'a> {
        self.steps += 1;
        if self.steps > MAX_STEPS {
            return Err(Failure::Limit);
        }
        match body {
            Some(body) => self.with_local(entry, |machine| body.eval(machine)),
            None => Ok(entry),
        }
    }

    fn run(&mut self, closure: Closure, list: List<'a>, body: Option<&'a Node>) -> Outcome<'a> {
        let mut found = Vec::new();
        let backwards = matches!(closure, Closure::FindLast | Closure::FindLastIndex);
        for step in 0..list.len() {
            let index = if backwards { list.len() - 1 - step } else { step };
            let Some(entry) = list.get(index) else { break };
            let value = self.entry(entry.clone(), body)?;
            if closure == Closure::Map {
                found.push(value);
                continue;
            }
            let is_true = value.truth()?;
            match closure {
                Closure::All if !is_true => return Ok(Value::Bool(false)),
                Closure::Any | Closure::None if is_true => return Ok(Value::Bool(closure == Closure::Any)),
                Closure::Find | Closure::FindLast if is_true => return Ok(entry),
                Closure::FindIndex | Closure::FindLastIndex if is_true => return Ok(length(index)),
                Closure::Filter | Closure::Count | Closure::One if is_true => found.push(entry),
                _ => {}
            }
        }
        Ok(match closure {
            Closure::All | Closure::None => Value::Bool(true),
            Closure::Any => Value::Bool(false),
            Closure::One => Value::Bool(found.len() == 1),
            Closure::Count => length(found.len()),
            Closure::Map | Closure::Filter => Value::List(List::Values(found)),
            Closure::Find | Closure::FindLast | Closure::FindIndex | Closure::FindLastIndex => Value::Nil,
        })
    }
}

/// Evaluates a node for each line of a file. The line is on the stack at `place`. Returns `None` if a result is not
/// a text.
pub(super) fn lines_as_texts(file: &DataFile, node: &Node, place: usize) -> Option<Vec<String>> {
    let event = Event::overflow(Alert::default(), Timestamp::default());
    let text = |line: &Arc<str>| {
        let mut machine = Machine::new(Scope::new(&event));
        machine.locals.resize_with(place, Value::default);
        machine.locals.push(Value::from(&**line));
        node.text(&mut machine).map(Cow::into_owned).ok()
    };
    file.lines().iter().map(text).collect()
}

impl Operator {
    /// Returns the node that applies the operator.
    pub(super) fn node(self, left: Node, right: Node) -> Node {
        let parts = Box::new((left, right));
        if is_test(self) { Node::Test(self, parts) } else { Node::Compute(self, parts) }
    }
}
