//! Reads the text form: the elements of sets, and those that `add element` adds.

use super::{
    CONCATENATION, ENDING, OTHER_VERDICT,
    tokens::{Token, Tokens},
    verdict,
};
use crate::{
    UnreadableList,
    formats::set_exceptions::check_name,
    lists::{FOREVER, List, durations::parse_duration},
    reader::Purpose,
};
use std::collections::BTreeMap;

/// Number of tokens that are kept of a statement or an element: more than those that are read here have.
const MAX_TOKENS: usize = 64;

pub(in crate::formats) fn read(text: &str, purpose: Purpose) -> Result<List, UnreadableList> {
    let mut reader = Reader { purpose, ..Reader::default() };
    for (line, token) in Tokens::new(text) {
        reader.process(line, token)?;
    }
    // The end of the file may be missing.
    reader.close_block()?;
    reader.close_block()?;
    match reader {
        Reader { has_set: true, list, .. } => Ok(list),
        Reader { has_variable: true, .. } => Err(UnreadableList::OnlyVariables),
        Reader { .. } => Err(UnreadableList::FormatMismatch("nftables set")),
    }
}

#[derive(Debug, Default)]
struct Reader<'a> {
    purpose: Purpose,
    list: List,
    has_set: bool,
    has_variable: bool,
    /// The current statement, or the current element, up to this token.
    tokens: Vec<Token<'a>>,
    /// The line of its first token.
    line: u32,
    /// The set whose block is open.
    set: Option<Set<'a>>,
    /// The list of elements that is open: the index of its first entry, and the name of their set if it is outside the
    /// block of the set.
    elements: Option<(usize, Option<&'a str>)>,
    /// The timeouts of the sets whose elements can expire, by name.
    timeouts: BTreeMap<&'a str, u64>,
}

#[derive(Debug)]
struct Set<'a> {
    name: &'a str,
    first_entry: usize,
    timeout: Option<u64>,
    /// Whether its elements can expire.
    can_expire: bool,
}

impl<'a> Reader<'a> {
    fn process(&mut self, line: u32, token: Token<'a>) -> Result<(), UnreadableList> {
        match token {
            Token::Word(_) | Token::Text(_) => {
                if self.tokens.is_empty() {
                    self.line = line;
                }
                if self.tokens.len() < MAX_TOKENS {
                    self.tokens.push(token);
                }
            }
            Token::Sign('}') => self.close_block()?,
            Token::Sign(',') if self.elements.is_some() => self.end_element()?,
            Token::Sign('{') if self.elements.is_none() => self.open_block(),
            Token::Sign(';') | Token::LineEnd if self.elements.is_none() => self.end_statement(),
            Token::Sign(_) | Token::LineEnd => {}
        }
        Ok(())
    }

    /// Processes the statement before a brace. A script may begin it with `nft`.
    fn open_block(&mut self) {
        let words = words(&self.tokens);
        let statement = words.strip_prefix(&["sudo"]).unwrap_or(words.as_slice());
        let statement = statement.strip_prefix(&["nft"]).unwrap_or(statement);
        let first_entry = self.list.entries.len();
        match statement {
            ["elements", ..] => self.elements = Some((first_entry, None)),
            ["add" | "create", "element", .., name] => self.elements = Some((first_entry, Some(*name))),
            ["set" | "map", name] | ["add" | "create", "set" | "map", .., name] => {
                self.set = Some(Set { name, first_entry, timeout: None, can_expire: false });
            }
            ["define", ..] => self.has_variable = true,
            _ => {}
        }
        self.has_set |= self.elements.is_some() || self.set.is_some();
        self.tokens.clear();
    }

    /// Processes a statement that ends without a block: a setting of the open set.
    fn end_statement(&mut self) {
        if let Some(set) = &mut self.set {
            match words(&self.tokens).as_slice() {
                ["timeout", duration] => set.timeout = parse_duration(duration, 1),
                ["flags", flags @ ..] => set.can_expire |= flags.contains(&"timeout"),
                ["elements", variable] => self.list.reject(self.line, variable, VARIABLE),
                _ => {}
            }
        }
        self.tokens.clear();
    }

    /// Processes a closing brace: that of a list of elements, of a set, or of anything else.
    fn close_block(&mut self) -> Result<(), UnreadableList> {
        if self.elements.is_some() {
            self.end_element()?;
        } else {
            self.end_statement();
        }
        let (name, first_entry, timeout) = match (self.elements.take(), self.set.take()) {
            (Some((first_entry, Some(name))), _) => (name, first_entry, self.timeouts.get(name).copied()),
            // The settings of the set may follow its elements.
            (Some((_, None)), set) => {
                self.set = set;
                return Ok(());
            }
            (None, Some(Set { name, first_entry, timeout, can_expire })) => {
                let timeout = timeout.or(can_expire.then_some(FOREVER));
                if let Some(timeout) = timeout {
                    self.timeouts.insert(name, timeout);
                }
                (name, first_entry, timeout)
            }
            (None, None) => return Ok(()),
        };
        check_name(&mut self.list, first_entry, name, self.purpose);
        for entry in self.list.entries.iter_mut().skip(first_entry) {
            entry.ttl_seconds = entry.ttl_seconds.or(timeout);
        }
        Ok(())
    }

    fn end_element(&mut self) -> Result<(), UnreadableList> {
        let (list, line) = (&mut self.list, self.line);
        if let Some((Token::Word(source) | Token::Text(source), options)) = self.tokens.split_first() {
            match read_options(source, options, verdict(self.purpose)) {
                Ok((ttl, comment)) => list.push(line, source, ttl, comment)?,
                Err(why) => list.reject(line, source, why),
            }
        }
        self.tokens.clear();
        Ok(())
    }
}

const VARIABLE: &str = "a variable: use what `nft list set` prints, which contains its addresses";

/// Returns the remaining time and the comment of an element.
///
/// Errors: why it cannot be blocked.
fn read_options<'a>(
    source: &str,
    options: &[Token<'a>],
    verdict: &str,
) -> Result<(Option<u64>, Option<&'a str>), &'static str> {
    let after = |name| {
        let place = options.iter().position(|option| *option == Token::Word(name))?;
        match options.get(place + 1)? {
            Token::Word(value) | Token::Text(value) => Some(*value),
            Token::Sign(_) | Token::LineEnd => None,
        }
    };
    if source.starts_with('$') {
        return Err(VARIABLE);
    }
    if after(".").is_some() {
        return Err(CONCATENATION);
    }
    if after(":").is_some_and(|value| value != verdict) {
        return Err(OTHER_VERDICT);
    }
    let ttl = match after("expires").or_else(|| after("timeout")) {
        Some(duration) => Some(parse_duration(duration, 1).ok_or(ENDING)?),
        None => None,
    };
    Ok((ttl, after("comment")))
}

/// Returns the words of a statement without its texts.
fn words<'a>(tokens: &[Token<'a>]) -> Vec<&'a str> {
    let word = |token: &Token<'a>| if let Token::Word(word) = token { Some(*word) } else { None };
    tokens.iter().filter_map(word).collect()
}
