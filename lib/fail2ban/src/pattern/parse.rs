//! Parses a regular expression of Python, with the tags of fail2ban.

use super::tree::{Branches, Group, Node};
use anyhow::{Context as _, Result, bail, ensure};

/// Longest expression in bytes, and deepest nesting. Lists of user agents have some thousand bytes.
const MAX_BYTES: usize = 32 << 10;
const MAX_DEPTH: usize = 40;

/// Python's `\s`, and its `\w` for the Latin, Greek, Cyrillic and Han scripts. All scripts would make patterns too large.
pub(super) const SPACES: &str =
    r"\t-\r\x1c-\x20\x85\xa0\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}";
pub(super) const LETTERS: &str =
    r"\w\xc0-\xd6\xd8-\xf6\xf8-\x{2c1}\x{38e}-\x{3f5}\x{3f7}-\x{481}\x{4e00}-\x{9fff}";

struct Parser<'a> {
    rest: &'a str,
    /// Whether `<HOST>` matches host names too.
    has_names: bool,
    /// The names of the groups that capture, in their order.
    groups: Vec<String>,
    global_flags: String,
}

pub(super) fn parse(text: &str, has_names: bool) -> Result<Branches> {
    ensure!(text.len() <= MAX_BYTES, "it is longer than {} KiB", MAX_BYTES >> 10);
    let mut parser = Parser { rest: text, has_names, groups: Vec::new(), global_flags: String::new() };
    let branches = parser.branches(0)?;
    Ok(with_flags(parser.global_flags, branches))
}

fn with_flags(flags: String, branches: Branches) -> Branches {
    if flags.is_empty() { branches } else { vec![vec![Node::Group(Group::Flags(flags), branches)]] }
}

fn unsupported(what: &'static str, node: Node) -> Node {
    Node::group(vec![vec![Node::Unsupported(what), node]])
}

fn literal(character: char) -> String {
    if r"\.+*?()|[]{}^$%".contains(character) { format!("\\{character}") } else { character.into() }
}

impl<'a> Parser<'a> {
    fn skip(&mut self, start: &str) -> bool {
        self.rest.strip_prefix(start).map(|rest| self.rest = rest).is_some()
    }

    fn next(&mut self) -> Result<char> {
        let mut characters = self.rest.chars();
        let first = characters.next().context("a bracket or an escape is not finished")?;
        self.rest = characters.as_str();
        Ok(first)
    }

    /// Takes a text of allowed characters between `start` and `end`, if one follows.
    fn between(&mut self, start: &str, is_allowed: fn(char) -> bool, end: char) -> Option<&'a str> {
        let inner = self.rest.strip_prefix(start)?;
        let after = inner.trim_start_matches(|character| character != end && is_allowed(character));
        self.rest = after.strip_prefix(end)?;
        inner.strip_suffix(after)
    }

    fn flags(&mut self, start: &str, end: char) -> Option<String> {
        self.between(start, |flag| "imsu-".contains(flag), end).map(|flags| flags.replace('u', ""))
    }

    /// Parses up to the end of a group, or at depth 0 up to the end of the text.
    fn branches(&mut self, depth: usize) -> Result<Branches> {
        ensure!(depth <= MAX_DEPTH, "its groups are nested more than {MAX_DEPTH} deep");
        let flags = self.flags("(?", ')').unwrap_or_default();
        let (mut branches, mut nodes) = (Vec::new(), Vec::new());
        while depth > 0 || !self.rest.is_empty() {
            if self.skip(")") || self.between("</F-", is_in_tag, '>').is_some() {
                ensure!(depth > 0, "a group is closed that was not opened");
                break;
            } else if self.skip("|") {
                branches.push(std::mem::take(&mut nodes));
            } else if let Some(flags) = self.flags("(?", ')') {
                self.global_flags.push_str(&flags);
            } else if self.between("(?#", |_| true, ')').is_none() {
                let node = self.atom(depth + 1)?;
                nodes.push(self.repeated(node));
            }
        }
        branches.push(nodes);
        Ok(with_flags(flags, branches))
    }

    fn repeated(&mut self, node: Node) -> Node {
        let times = if let Some(sign) = ["*", "+", "?"].into_iter().find(|sign| self.skip(sign)) {
            sign.to_owned()
        } else if !self.rest.starts_with("{}")
            && let Some(range) = self.between("{", |c| c.is_ascii_digit() || c == ',', '}')
        {
            format!("{{{}{range}}}", if range.starts_with(',') { "0" } else { "" })
        } else {
            return node;
        };
        let node = Node::Repeat(Box::new(node), if self.skip("?") { times + "?" } else { times });
        if self.skip("+") { unsupported("a possessive quantifier", node) } else { node }
    }

    fn atom(&mut self, depth: usize) -> Result<Node> {
        let before = self.rest;
        if let Some(tag) = self.between("<", is_in_tag, '>')
            && let Some(node) = self.tag(tag, depth)?
        {
            return Ok(node);
        }
        self.rest = before;
        Ok(match self.next()? {
            '(' => self.group(depth)?,
            '[' => Node::Text(self.class()?),
            '\\' => self.escape()?,
            '.' => Node::Text(".".into()),
            '^' => Node::Anchor("^"),
            // The text that is searched ends with a line feed.
            '$' => Node::Anchor("(?m:$)"),
            '*' | '+' | '?' => bail!("it has an unknown flag, or a quantifier that repeats nothing"),
            other => Node::Text(literal(other)),
        })
    }

    fn tag(&mut self, tag: &str, depth: usize) -> Result<Option<Node>> {
        let name = tag.strip_prefix("F-").and_then(|name| name.strip_suffix('/')).unwrap_or(tag);
        let meaning = match name {
            "HOST" if self.has_names => "<ADDR>|<DNS>",
            "HOST" | "ADDR" => r"\[?(?:<IP4>|<IP6>)\]?",
            "SUBNET" => r"\[?(?:<IP4>|<IP6>)(?:/<CIDR>)?\]?",
            "IP4" => r"(?:::fffff?f?:)?<F-IP4>\d{1,3}(?:\.\d{1,3}){3}</F-IP4>",
            "IP6" => r"<F-IP6>(?i:(?:::|[\da-f]{1,4}:{1,2}){1,7}(?::|[\da-f]{1,4}))</F-IP6>",
            "DNS" => r"([-.^\w]*\w)",
            "CIDR" => r"<F-CIDR>\d+</F-CIDR>",
            "ID" if name != tag => r"<F-ID>\S+</F-ID>",
            "PORT" if name != tag => r"(\w+)",
            _ => {
                let name = tag.strip_prefix("F-").map(|name| if name == "ID" { "fid" } else { name });
                return name.map(|name| self.capture(&name.to_lowercase(), depth)).transpose();
            }
        };
        let rest = std::mem::replace(&mut self.rest, meaning);
        let branches = self.branches(0)?;
        self.rest = rest;
        Ok(Some(Node::group(branches)))
    }

    fn capture(&mut self, name: &str, depth: usize) -> Result<Node> {
        self.groups.push(name.to_owned());
        let group = Group::Capture { number: self.groups.len(), name: name.to_owned() };
        Ok(Node::Group(group, self.branches(depth)?))
    }

    fn group(&mut self, depth: usize) -> Result<Node> {
        Ok(if let Some(flags) = self.flags("?", ':') {
            Node::Group(Group::Flags(flags), self.branches(depth)?)
        } else if let Some(name) = self.between("?P<", |_| true, '>') {
            self.capture(name, depth)?
        } else if let Some(name) = self.between("?P=", |_| true, ')') {
            let place = self.groups.iter().position(|group| group == name);
            Node::Backreference(place.with_context(|| format!("it has no group `{name}`"))? + 1)
        } else if let Some(start) = ["?=", "?!"].into_iter().find(|start| self.skip(start)) {
            Node::Lookahead { is_negative: start == "?!", branches: self.branches(depth)? }
        } else if self.skip("?<=") || self.skip("?<!") {
            self.branches(depth)?;
            Node::Unsupported("a lookbehind")
        } else if self.skip("?>") {
            unsupported("an atomic group", Node::group(self.branches(depth)?))
        } else if self.between("?(", |_| true, ')').is_some() {
            let mut branches = self.branches(depth)?;
            branches.resize(2, Vec::new());
            unsupported("a conditional group", Node::group(branches))
        } else {
            self.capture("", depth)?
        })
    }

    fn escape(&mut self) -> Result<Node> {
        Ok(match self.next()? {
            'A' => Node::Anchor(r"\A"),
            'Z' => Node::Anchor(r"\z"),
            'b' => Node::Anchor(r"\b"),
            'B' => Node::Anchor(r"\B"),
            digit @ '1'..='9' if !self.rest.starts_with(|next: char| next.is_ascii_digit()) => {
                Node::Backreference(digit as usize - '0' as usize)
            }
            class @ ('s' | 'S' | 'w' | 'W') => Node::Text(format!("%{{{class}}}")),
            other => Node::Text(self.escaped(other)?),
        })
    }

    /// Returns an escape that means the same within brackets and outside.
    fn escaped(&mut self, letter: char) -> Result<String> {
        let digits = match letter {
            'x' => 2,
            'u' => 4,
            'U' => 8,
            _ if "dDSWafnrtv".contains(letter) || !letter.is_ascii_alphanumeric() => {
                return Ok(format!("\\{letter}"));
            }
            _ => bail!("`\\{letter}` is not supported"),
        };
        Ok(format!("\\x{{{}}}", (0..digits).map(|_| self.next()).collect::<Result<String>>()?))
    }

    fn class(&mut self) -> Result<String> {
        let (negation, mut items) = (if self.skip("^") { "^" } else { "" }, String::new());
        while items.is_empty() || !self.skip("]") {
            items += &match self.next()? {
                '\\' if self.skip("s") => SPACES.to_owned(),
                '\\' if self.skip("w") => LETTERS.to_owned(),
                '\\' => self.next().and_then(|letter| self.escaped(letter))?,
                other => literal(other),
            };
        }
        Ok(format!("[{negation}{items}]"))
    }
}

const fn is_in_tag(character: char) -> bool {
    matches!(character, 'A'..='Z' | '0'..='9' | '_' | '-' | '/')
}
