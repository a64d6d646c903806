//! Parses a strict subset of YAML: one document, without anchors, aliases, or keys that occur twice in one mapping.

use super::tree::{Content, Node, Position};
use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, StrInput, Tag};
use netguard_core::escape;
use serde_norway::Value;
use std::collections::BTreeSet;

/// Maximum nesting of brackets, and of indentation. It bounds the recursion of everything that reads the tree.
const MAX_DEPTH: usize = 32;

const SYNTAX_ADVICE: &str = "check the indentation, and if a value has brackets, colons or other signs, put it in quotes, as in \"[::1]:7445\"";

/// A problem, with its line (from 1) if that is known.
#[derive(Debug, PartialEq, Eq)]
pub struct Fault {
    pub line: Option<usize>,
    pub problem: String,
}

impl Fault {
    fn at(line: usize, problem: impl Into<String>) -> Self {
        Self { line: Some(line), problem: problem.into() }
    }
}

/// Returns the root of the only document in `text`.
pub(super) fn parse_tree(text: &str) -> Result<Node, Fault> {
    let options = granit_parser::options! {
        flow_nesting_limit: MAX_DEPTH,
        block_nesting_limit: MAX_DEPTH,
        emit_anchor_events: true,
        emit_unresolved_aliases: true,
        block_scalar_eof_without_line_feed: true,
    };
    let parser = Parser::new_from_str_with_options(text, options);
    let mut builder = Builder { parser, nodes: 0, last_key: None };
    let root = builder.next_node()?.filter(|root| !is_omitted(root)).ok_or_else(|| Fault {
        line: None,
        problem: "is empty; write at least one setting, or leave the file out".to_owned(),
    })?;
    if let Some(second) = builder.next_node()? {
        let problem = "has more than one document; remove everything from the second `---`";
        return Err(Fault::at(second.position.line, problem));
    }
    Ok(root)
}

/// Builds nodes from the parser's events.
struct Builder<'a> {
    parser: Parser<'a, StrInput<'a>>,
    nodes: usize,
    /// The setting that a syntax error most likely belongs to.
    last_key: Option<String>,
}

impl Builder<'_> {
    /// Returns the next node with its contents, or `None` at the end of a list, a section or the text.
    fn next_node(&mut self) -> Result<Option<Node>, Fault> {
        while let Some(event) = self.parser.next_event() {
            let (event, span) = event.map_err(|error| self.syntax_fault(&error))?;
            let line = span.start.line();
            if let Some(problem) = event.tag().and_then(problem_of_tag) {
                return Err(self.fault_in_setting(span.tag_span().unwrap_or(span).start.line(), problem));
            }
            let content = match event {
                Event::Scalar { value, style, tag, .. } => scalar(&value, &style, tag.as_deref()),
                Event::SequenceStart { .. } => Content::List(self.items()?),
                Event::MappingStart { .. } => Content::Section(self.entries()?),
                Event::SequenceEnd { .. } | Event::MappingEnd { .. } => break,
                Event::Anchor { .. } | Event::Alias { .. } | Event::UnresolvedAlias { .. } => {
                    let problem = "anchors and aliases are not allowed; repeat the value, or put a text that begins with `&` or `*` in quotes";
                    return Err(Fault::at(line, problem));
                }
                _ => continue,
            };
            self.nodes += 1;
            return Ok(Some(Node { position: Position { id: self.nodes, line }, content }));
        }
        Ok(None)
    }

    fn items(&mut self) -> Result<Vec<Node>, Fault> {
        let mut items = Vec::new();
        while let Some(item) = self.next_node()? {
            items.push(item);
        }
        Ok(items)
    }

    fn entries(&mut self) -> Result<Vec<(Node, Node)>, Fault> {
        let mut entries = Vec::new();
        let mut names = BTreeSet::new();
        while let Some(key) = self.next_node()? {
            if let Some(name) = key.text() {
                if !names.insert(name.to_owned()) {
                    let problem = format!("duplicate entry with key {name:?}; remove one of them");
                    return Err(Fault::at(key.position.line, problem));
                }
                self.last_key = Some(name.to_owned());
            }
            let Some(mut value) = self.next_node()? else { break };
            // The parser places an omitted value, and a text after `|`, on a later line.
            if value.text().is_some() {
                value.position.line = key.position.line;
            }
            entries.push((key, value));
        }
        Ok(entries)
    }

    fn syntax_fault(&self, error: &ScanError) -> Fault {
        let line = error.marker().line();
        match error.kind() {
            ErrorKind::RecursionLimitExceeded => {
                Fault::at(line, format!("is nested more than {MAX_DEPTH} levels deep"))
            }
            kind => self.fault_in_setting(line, &format!("{kind}; {SYNTAX_ADVICE}")),
        }
    }

    fn fault_in_setting(&self, line: usize, problem: &str) -> Fault {
        let Some(key) = &self.last_key else { return Fault::at(line, problem) };
        Fault::at(line, format!("{}: {problem}", escape::one_line(escape::beginning(key, 80))))
    }
}

/// Returns why a tag is refused.
fn problem_of_tag(tag: &Tag) -> Option<&'static str> {
    match tag.suffix() {
        _ if tag.is_yaml_core_schema() => None,
        // With `!unsafe`, Ansible marks a text that is no template of its own.
        "unsafe" => None,
        "vault" => Some("it is still encrypted by Ansible Vault; write the file from a template"),
        _ => Some("YAML takes a word that begins with `!` for a tag; put it in quotes, as in \"!eth0\""),
    }
}

/// Gives a single value its type by the core schema of YAML 1.2.
fn scalar(text: &str, style: &ScalarStyle, tag: Option<&Tag>) -> Content {
    let text = if style.is_omitted() { "" } else { text };
    let is_text = tag.map_or(!style.is_plain(), |tag| matches!(tag.suffix(), "str" | "unsafe"));
    let value = match text {
        _ if is_text => text.into(),
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "true" | "True" | "TRUE" => true.into(),
        "false" | "False" | "FALSE" => false.into(),
        _ => text.parse().map_or_else(|_| text.into(), Value::Number),
    };
    Content::Scalar(value, text.to_owned())
}

fn is_omitted(node: &Node) -> bool {
    matches!(&node.content, Content::Scalar(Value::Null, text) if text.is_empty())
}
