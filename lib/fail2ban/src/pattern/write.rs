//! Writes a syntax tree as a grok pattern, with the checks that replace its assertions.

use super::{
    parse::{LETTERS, SPACES, parse},
    tree::{Branches, Group, Node, split_optional_quote},
};
use anyhow::{Result, ensure};
use serde::Serialize;
use std::collections::BTreeMap;

/// Most assertions of a pattern. Each nests named patterns, of which sensors follow 32.
const MAX_ASSERTIONS: usize = 16;

/// The named patterns of a parser. Grok stores only what a named pattern matches.
#[derive(Debug, Serialize)]
pub(crate) struct Definitions(BTreeMap<String, String>);

impl Default for Definitions {
    fn default() -> Self {
        let classes = [("s", "", SPACES), ("S", "^", SPACES), ("w", "", LETTERS), ("W", "^", LETTERS)];
        Self(classes.map(|(name, negation, items)| (name.to_owned(), format!("[{negation}{items}]"))).into())
    }
}

impl Definitions {
    /// Returns a pattern that stores the match of another in a field.
    pub(super) fn capture(&mut self, pattern: &str, field: &str) -> String {
        let known = self.0.iter().find(|(_, known)| *known == pattern).map(|(name, _)| name.clone());
        let name = known.unwrap_or_else(|| format!("P{:03}", self.0.len()));
        self.0.insert(name.clone(), pattern.to_owned());
        format!("%{{{name}:jail_{field}}}")
    }
}

/// A reason to skip a line that has matched.
#[derive(Debug)]
pub(crate) struct Check {
    /// An expression, and a pattern that is searched in it first. That sets `jail_found` to `yes` or `no`.
    pub(crate) search: Option<(String, String)>,
    pub(crate) fails_if: String,
}

/// A translated pattern. It stores the fields `jail_address` and `jail_content`.
#[derive(Debug, Default)]
pub(crate) struct Pattern {
    pub(crate) grok: String,
    pub(crate) checks: Vec<Check>,
    pub(crate) has_address: bool,
    /// Whether it has assertions, and so matches more than the original until they are checked.
    pub(crate) is_relaxed: bool,
    /// A construct for which lines are skipped.
    pub(crate) unsupported: Option<&'static str>,
    /// Whether its checks skip every line.
    pub(crate) skips_all: bool,
}

/// The surroundings of a node. Fields are given as expressions.
#[derive(Clone, Default)]
struct Place {
    /// A field that is empty if the match did not pass the node. `None` if it has to be assumed that it did.
    passed: Option<String>,
    /// The text after the node, or after the loop around it.
    after: String,
    /// The field with the text of the outermost loop around the node.
    in_loop: Option<String>,
    is_optional: bool,
    flags: String,
}

struct Writer<'a> {
    root: &'a Node,
    definitions: &'a mut Definitions,
    pattern: Pattern,
    fields: usize,
    assertions: usize,
}

impl Pattern {
    pub(crate) fn new(text: &str, has_names: bool, definitions: &mut Definitions) -> Result<Self> {
        let mut branches = parse(text, has_names)?;
        branches.iter_mut().for_each(split_optional_quote);
        let is_anchored = branches.iter().all(|nodes| matches!(nodes.first(), Some(Node::Anchor("^"))));
        let root = Node::group(branches);
        let mut writer =
            Writer { root: &root, definitions, pattern: Self::default(), fields: 0, assertions: 0 };
        let body = writer.node(&root, &Place { after: field("rest"), ..Place::default() })?;
        // In the lines of sshd, sensors accept only matches from the beginning.
        let start = if is_anchored { "" } else { "^.*?" };
        let whole = format!("{start}{body}{}", writer.definitions.capture("(?s:.*)", "rest"));
        Ok(Self {
            grok: writer.definitions.capture(&whole, "match"),
            is_relaxed: writer.assertions > 0,
            ..writer.pattern
        })
    }
}

fn field(name: &str) -> String {
    format!("evt.Parsed.jail_{name}")
}

/// Writes nodes without fields and checks. With `anchors: false`, they match wherever their text stands.
pub(super) fn plain(nodes: &[Node], anchors: bool) -> String {
    let write = |node: &Node| match node {
        Node::Text(text) => text.clone(),
        Node::Anchor(anchor) if anchors => (*anchor).to_owned(),
        Node::Group(group, branches) => {
            let flags = if let Group::Flags(flags) = group { flags.as_str() } else { "" };
            let branches: Vec<_> = branches.iter().map(|nodes| plain(nodes, anchors)).collect();
            format!("(?{flags}:{})", branches.join("|"))
        }
        Node::Repeat(node, times) => plain(std::slice::from_ref(node), anchors) + times,
        Node::Backreference(_) => "(?:.*?)".to_owned(),
        _ => "(?:)".to_owned(),
    };
    nodes.iter().map(write).collect()
}

impl Writer<'_> {
    fn new_field(&mut self) -> String {
        self.fields += 1;
        self.fields.to_string()
    }

    fn fail_if(&mut self, place: &Place, condition: &str, search: Option<(String, String)>) {
        let passed = place.passed.as_ref().map(|passed| format!("{passed} != '' && ")).unwrap_or_default();
        self.pattern.checks.push(Check { search, fails_if: passed + condition });
    }

    fn refuse(&mut self, place: &Place, what: &'static str) {
        self.pattern.unsupported = Some(what);
        self.pattern.skips_all |= place.passed.is_none();
        self.fail_if(place, "true", None);
    }

    fn sequence(&mut self, nodes: &[Node], mut place: Place) -> Result<String> {
        let has_check = |node: &Node| node.find(&Node::needs_check).is_some();
        let is_marked = place.is_optional && nodes.iter().any(has_check) && nodes.iter().any(Node::consumes);
        let marker = is_marked.then(|| self.new_field());
        place.passed = marker.as_deref().map(field).or(place.passed);
        let (mut text, outer) = (String::new(), place.after.clone());
        let mut is_last = true;
        for node in nodes.iter().rev() {
            let looks_ahead = node.find(&|node| matches!(node, Node::Lookahead { .. })).is_some();
            if looks_ahead && place.in_loop.is_none() {
                let name = self.new_field();
                text = self.definitions.capture(&text, &name);
                place.after = format!("{} + {outer}", field(&name));
            } else if is_last && matches!(node, Node::Lookahead { .. }) {
                self.refuse(&place, "a lookahead at the end of a repeated group");
            }
            is_last &= !node.consumes();
            text.insert_str(0, &self.node(node, &place)?);
        }
        Ok(marker.map(|name| self.definitions.capture(&text, &name)).unwrap_or(text))
    }

    fn node(&mut self, node: &Node, place: &Place) -> Result<String> {
        self.assertions += usize::from(node.needs_check());
        ensure!(
            self.assertions <= MAX_ASSERTIONS,
            "it has more than {MAX_ASSERTIONS} lookaheads and backreferences"
        );
        match node {
            Node::Group(group, branches) => return self.group(group, branches, place),
            Node::Repeat(inner, times) => {
                let is_loop = !times.starts_with('?') && inner.find(&Node::needs_check).is_some();
                let name = (is_loop && place.in_loop.is_none()).then(|| self.new_field());
                let in_loop = name.as_deref().map(field).or(place.in_loop.clone());
                let text = self.node(inner, &Place { in_loop, is_optional: true, ..place.clone() })? + times;
                return Ok(name.map(|name| self.definitions.capture(&text, &name)).unwrap_or(text));
            }
            Node::Backreference(number) => return Ok(self.backreference(*number, place)),
            Node::Lookahead { is_negative, branches } => self.lookahead(*is_negative, branches, place),
            Node::Unsupported(what) => self.refuse(place, what),
            Node::Text(_) | Node::Anchor(_) => {}
        }
        Ok(plain(std::slice::from_ref(node), true))
    }

    fn group(&mut self, group: &Group, branches: &Branches, outer: &Place) -> Result<String> {
        let mut place = Place { is_optional: outer.is_optional || branches.len() > 1, ..outer.clone() };
        let flags = if let Group::Flags(flags) = group { flags.as_str() } else { "" };
        if !flags.is_empty() {
            place.flags += &format!("(?{flags})");
        }
        let branches: Result<Vec<_>> =
            branches.iter().map(|nodes| self.sequence(nodes, place.clone())).collect();
        let mut text = format!("(?{flags}:{})", branches?.join("|"));
        let Group::Capture { number, name } = group else { return Ok(text) };
        if self.root.find(&|node| matches!(node, Node::Backreference(to) if to == number)).is_some() {
            text = self.definitions.capture(&text, &format!("group_{number}"));
        }
        let own = Place { passed: outer.is_optional.then(|| field(name)), ..Place::default() };
        match name.as_str() {
            "ip4" | "ip6" => {
                self.pattern.has_address = true;
                return Ok(self.definitions.capture(&text, "address"));
            }
            "nofail" | "mlfgained" => self.fail_if(&own, "true", None),
            "cidr" => self.refuse(&own, "a prefix in place of an address"),
            "fid" => self.refuse(&own, "<F-ID> in place of an address"),
            "content" => {}
            _ => return Ok(text),
        }
        Ok(self.definitions.capture(&text, name))
    }

    fn backreference(&mut self, to: usize, place: &Place) -> String {
        let group = self
            .root
            .find(&|node| matches!(node, Node::Group(Group::Capture { number, .. }, _) if *number == to));
        let Some(group) = group.filter(|_| place.in_loop.is_none()) else {
            self.refuse(place, "a backreference in a repeated group, or to a lookahead");
            return "(?:.*)".to_owned();
        };
        let name = self.new_field();
        self.fail_if(place, &format!("{} != {}", field(&name), field(&format!("group_{to}"))), None);
        self.definitions.capture(&plain(std::slice::from_ref(group), false), &name)
    }

    fn lookahead(&mut self, is_negative: bool, branches: &Branches, place: &Place) {
        let inner = Node::group(branches.clone());
        // The check does not see the text before the lookahead, on which these anchors depend.
        let looks_back =
            branches.iter().any(|nodes| matches!(nodes.first(), Some(Node::Anchor("^" | r"\b" | r"\B"))));
        if looks_back || inner.find(&Node::needs_check).is_some() || place.in_loop.is_some() && !is_negative {
            return self.refuse(place, "a lookahead that cannot be checked");
        }
        let found = format!("{} == '{}'", field("found"), if is_negative { "yes" } else { "no" });
        // The positions of a loop's rounds are not known, so the text must begin nowhere in the loop.
        let (text, skipped, condition) = match &place.in_loop {
            Some(all) => (
                format!("{all} + {}", place.after),
                ".*?",
                format!("{found} && len({}) < len({all})", field("skipped")),
            ),
            None => (place.after.clone(), "", found),
        };
        let skipped = self.definitions.capture(skipped, "skipped");
        self.fail_if(
            place,
            &condition,
            Some((text, format!("^{skipped}{}{}", place.flags, plain(&[inner], true)))),
        );
    }
}
