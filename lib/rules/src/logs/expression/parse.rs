//! Parses expressions in the language expr-lang, which `CrowdSec` uses.

use super::{
    Fault,
    token::{Token, tokens},
    tree::{Closure, MAX_DEPTH, Operator, Shape, Tree},
};

/// Words that cannot be names of variables.
const RESERVED: &[&str] =
    &["not", "in", "and", "or", "let", "if", "else", "matches", "contains", "startsWith", "endsWith"];
/// The precedence of `not` and `!`, comparable with [`Operator::rank`].
const RANK_OF_NOT: u16 = 50;
/// The precedence of a sign.
const RANK_OF_SIGN: u16 = 90;

/// Parses an expression.
///
/// Errors: the first error, with its position.
pub(super) fn parse(text: &str) -> Result<Tree, Fault> {
    let mut parser = Parser { tokens: tokens(text)?, position: 0, level: 0, closures: 0 };
    let tree = parser.expression()?;
    // A semicolon is allowed at the end.
    parser.take(";");
    match parser.peek() {
        Token::End => Ok(tree),
        _ => Err(parser.unexpected()),
    }
}

struct Parser {
    tokens: Vec<(Token, usize)>,
    position: usize,
    /// Number of nested operands at the current position.
    level: usize,
    /// Number of nested closures at the current position.
    closures: usize,
}

impl Parser {
    fn peek(&self) -> &Token {
        self.peek_at(0)
    }

    fn peek_at(&self, distance: usize) -> &Token {
        self.tokens.get(self.position + distance).map_or(&Token::End, |(token, _)| token)
    }

    fn at(&self) -> usize {
        let token = self.tokens.get(self.position).or_else(|| self.tokens.last());
        token.map_or(0, |(_, at)| *at)
    }

    fn is(&self, symbol: &str) -> bool {
        matches!(self.peek(), Token::Symbol(other) if *other == symbol)
    }

    fn is_word(&self, word: &str) -> bool {
        matches!(self.peek(), Token::Name(other) if other == word)
    }

    /// Skips a symbol, and returns whether it was there.
    fn take(&mut self, symbol: &str) -> bool {
        let is_there = self.is(symbol);
        self.position += usize::from(is_there);
        is_there
    }

    fn take_word(&mut self, word: &str) -> bool {
        let is_there = self.is_word(word);
        self.position += usize::from(is_there);
        is_there
    }

    fn require(&mut self, symbol: &str) -> Result<(), Fault> {
        match self.take(symbol) {
            true => Ok(()),
            false => Err(Fault::new(self.at(), format!("`{symbol}` is expected here"))),
        }
    }

    fn unexpected(&self) -> Fault {
        let what = match self.peek() {
            Token::End => "the expression ends too early".to_owned(),
            Token::Symbol(symbol) => format!("`{symbol}` is not expected here"),
            Token::Name(name) => format!("`{name}` is not expected here"),
            Token::Int(_) | Token::Float(_) => "a number is not expected here".to_owned(),
            Token::Text(_) => "a text is not expected here".to_owned(),
        };
        Fault::new(self.at(), what)
    }

    fn name(&mut self) -> Result<String, Fault> {
        let Token::Name(name) = self.peek() else { return Err(self.unexpected()) };
        let name = name.clone();
        self.position += 1;
        Ok(name)
    }

    /// Parses a whole expression.
    fn expression(&mut self) -> Result<Tree, Fault> {
        let at = self.at();
        if self.take_word("let") {
            let name = self.name()?;
            self.require("=")?;
            let value = Box::new(self.nested(Self::expression)?);
            self.require(";")?;
            let body = Box::new(self.nested(Self::expression)?);
            return Tree::new(at, Shape::Let { name, value, body });
        }
        if self.take_word("if") {
            return self.nested(|parser| parser.conditional(at));
        }
        let mut tree = self.operation(0)?;
        while self.take("?") {
            let yes = if self.is(":") { None } else { Some(self.nested(Self::expression)?) };
            self.require(":")?;
            let no = Box::new(self.nested(Self::expression)?);
            tree = match yes {
                Some(yes) => {
                    let (condition, yes) = (Box::new(tree), Box::new(yes));
                    Tree::new(at, Shape::Choice { condition, yes, no })?
                }
                // `a ?: b`
                None => Tree::new(at, Shape::Or(vec![tree, *no]))?,
            };
        }
        Ok(tree)
    }

    /// Parses the rest of an expression after `if`.
    fn conditional(&mut self, at: usize) -> Result<Tree, Fault> {
        let condition = Box::new(self.expression()?);
        let yes = Box::new(self.block()?);
        if !self.take_word("else") {
            return Err(Fault::new(self.at(), "`else` is expected here"));
        }
        let next = self.at();
        let no = match self.take_word("if") {
            true => self.nested(|parser| parser.conditional(next))?,
            false => self.block()?,
        };
        Tree::new(at, Shape::Choice { condition, yes, no: Box::new(no) })
    }

    fn block(&mut self) -> Result<Tree, Fault> {
        self.require("{")?;
        let tree = self.nested(Self::expression)?;
        self.require("}")?;
        Ok(tree)
    }

    /// Parses a nested part of an expression, up to the maximum depth.
    fn nested(&mut self, read: impl FnOnce(&mut Self) -> Result<Tree, Fault>) -> Result<Tree, Fault> {
        if self.level >= MAX_DEPTH {
            let what = format!("the expression is nested more than {MAX_DEPTH} deep");
            return Err(Fault::new(self.at(), what));
        }
        self.level += 1;
        let tree = read(self)?;
        self.level -= 1;
        Ok(tree)
    }

    /// Parses operands and all operators between them whose precedence is at least `rank`.
    fn operation(&mut self, rank: u16) -> Result<Tree, Fault> {
        let mut left = self.nested(Self::operand)?;
        loop {
            let at = self.at();
            if rank == 0 && self.take("|") {
                let function = self.name()?;
                left = self.call(at, function, Some(left))?;
                continue;
            }
            let is_negated = self.is_word("not");
            let operator = match self.peek_at(usize::from(is_negated)) {
                Token::Symbol(symbol) => Operator::from_symbol(symbol),
                Token::Name(word) => Operator::from_word(word),
                _ => None,
            };
            let Some(operator) = operator.filter(|operator| operator.rank() >= rank) else { return Ok(left) };
            if is_negated && !operator.can_be_negated() {
                return Err(self.unexpected());
            }
            self.position += 1 + usize::from(is_negated);
            let next_rank = operator.rank() + u16::from(operator != Operator::Power);
            let right = self.nested(|parser| parser.operation(next_rank))?;
            left = join(at, operator, left, right)?;
            if is_negated {
                left = Tree::new(at, Shape::Not(Box::new(left)))?;
            }
        }
    }

    /// Parses an operand, including signs and members.
    fn operand(&mut self) -> Result<Tree, Fault> {
        let at = self.at();
        if self.take("!") || self.take_word("not") {
            let tree = self.operation(RANK_OF_NOT)?;
            return Tree::new(at, Shape::Not(Box::new(tree)));
        }
        if self.take("-") {
            let tree = self.operation(RANK_OF_SIGN)?;
            return Tree::new(at, Shape::Negative(Box::new(tree)));
        }
        if self.take("+") {
            return self.operation(RANK_OF_SIGN);
        }
        let tree = self.atom()?;
        self.with_members(tree)
    }

    fn atom(&mut self) -> Result<Tree, Fault> {
        let at = self.at();
        if self.take("(") {
            let tree = self.expression()?;
            self.require(")")?;
            return Ok(tree);
        }
        if self.take("[") {
            let entries = self.until("]", Self::expression)?;
            return Tree::new(at, Shape::List(entries));
        }
        if self.take("{") {
            let entries = self.until("}", Self::entry)?;
            return Tree::new(at, Shape::Map(entries));
        }
        // In a closure, `.name` is short for `#.name`.
        if self.closures > 0 && (self.take("#") || self.is(".")) {
            return Tree::new(at, Shape::Entry);
        }
        let shape = match self.peek() {
            Token::Int(number) => Shape::Int(*number),
            Token::Float(number) => Shape::Float(*number),
            Token::Text(text) => Shape::Text(text.clone()),
            Token::Name(name) if !RESERVED.contains(&name.as_str()) => match name.as_str() {
                "nil" => Shape::Nil,
                "true" => Shape::Bool(true),
                "false" => Shape::Bool(false),
                _ => Shape::Name(name.clone()),
            },
            _ => return Err(self.unexpected()),
        };
        self.position += 1;
        match shape {
            Shape::Name(function) if self.is("(") => self.call(at, function, None),
            shape => Tree::new(at, shape),
        }
    }

    /// Parses entries with commas between them, up to the closing symbol.
    fn until<T>(
        &mut self,
        end: &str,
        mut entry: impl FnMut(&mut Self) -> Result<T, Fault>,
    ) -> Result<Vec<T>, Fault> {
        let mut entries = Vec::new();
        while !self.take(end) {
            if !entries.is_empty() {
                self.require(",")?;
                if self.take(end) {
                    break;
                }
            }
            entries.push(entry(self)?);
        }
        Ok(entries)
    }

    /// Parses `key: value`.
    fn entry(&mut self) -> Result<(Tree, Tree), Fault> {
        let at = self.at();
        let key = match self.peek() {
            Token::Name(key) | Token::Text(key) => Some(key.clone()),
            Token::Int(key) => Some(key.to_string()),
            _ => None,
        };
        let key = match key {
            Some(key) => {
                self.position += 1;
                Tree::new(at, Shape::Text(key))?
            }
            None if self.is("(") => self.atom()?,
            None => return Err(self.unexpected()),
        };
        self.require(":")?;
        Ok((key, self.expression()?))
    }

    /// Parses the arguments of a function. If the call follows a `|`, `first` is the value in front of that.
    fn call(&mut self, at: usize, function: String, first: Option<Tree>) -> Result<Tree, Fault> {
        self.require("(")?;
        let Some(closure) = Closure::named(&function) else {
            let others = self.until(")", Self::expression)?;
            let arguments = first.into_iter().chain(others).collect();
            return Tree::new(at, Shape::Call { function, arguments });
        };
        let list = match first {
            Some(list) => list,
            None => {
                let list = self.expression()?;
                if !self.is(")") {
                    self.require(",")?;
                }
                list
            }
        };
        let body = if self.is(")") { None } else { Some(Box::new(self.closure()?)) };
        self.take(",");
        self.require(")")?;
        Tree::new(at, Shape::Closure { closure, list: Box::new(list), body })
    }

    fn closure(&mut self) -> Result<Tree, Fault> {
        self.closures += 1;
        let tree = if self.is("{") { self.block()? } else { self.nested(Self::expression)? };
        self.closures -= 1;
        Ok(tree)
    }

    /// Parses `.name`, `?.name`, `.method(…)`, `[index]` and `[from:to]` after a value.
    fn with_members(&mut self, tree: Tree) -> Result<Tree, Fault> {
        let (start, mut tree, mut is_chain) = (tree.at, tree, false);
        loop {
            let at = self.at();
            let is_optional = self.take("?.");
            is_chain |= is_optional;
            if self.take("[") {
                tree = self.index(at, tree, is_optional)?;
            } else if is_optional || self.take(".") {
                let name = self.name()?;
                let of = Box::new(tree);
                let shape = if self.take("(") {
                    Shape::Method { of, name, arguments: self.until(")", Self::expression)? }
                } else {
                    let index = Box::new(Tree::new(at, Shape::Text(name))?);
                    Shape::Member { of, index, is_optional }
                };
                tree = Tree::new(start, shape)?;
            } else if is_chain {
                return Tree::new(start, Shape::Chain(Box::new(tree)));
            } else {
                return Ok(tree);
            }
        }
    }

    /// Parses an index or a slice after its opening bracket.
    fn index(&mut self, at: usize, of: Tree, is_optional: bool) -> Result<Tree, Fault> {
        let of = Box::new(of);
        let from = if self.is(":") { None } else { Some(Box::new(self.expression()?)) };
        let is_slice = self.take(":");
        let to = if self.is("]") { None } else { Some(Box::new(self.expression()?)) };
        self.require("]")?;
        match (from, to) {
            (Some(index), None) if !is_slice => Tree::new(at, Shape::Member { of, index, is_optional }),
            (from, to) if is_slice => Tree::new(at, Shape::Slice { of, from, to }),
            _ => Err(Fault::new(at, "one index or `from:to` is expected in the brackets")),
        }
    }
}

/// Joins two operands. A chain of `and` or `or` becomes one list, so that it does not count as nested.
fn join(at: usize, operator: Operator, left: Tree, right: Tree) -> Result<Tree, Fault> {
    let shape = match (operator, left.shape) {
        (Operator::And, Shape::And(mut parts)) => {
            parts.push(right);
            Shape::And(parts)
        }
        (Operator::Or, Shape::Or(mut parts)) => {
            parts.push(right);
            Shape::Or(parts)
        }
        (_, shape) => {
            let left = Tree::new(left.at, shape)?;
            match operator {
                Operator::And => Shape::And(vec![left, right]),
                Operator::Or => Shape::Or(vec![left, right]),
                _ => Shape::Binary(operator, Box::new(left), Box::new(right)),
            }
        }
    };
    Tree::new(at, shape)
}
