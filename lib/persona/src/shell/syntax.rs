//! The grammar of the shell. Words keep their quotes until they are expanded.

const MAX_DEPTH: usize = 16;
/// Longer operators precede their prefixes.
const OPERATORS: [&str; 18] =
    ["&&", "||", ";;", "<<-", "<<", ">>", ">&", "<&", "&>", ">|", "<", ">", ";", "&", "|", "(", ")", "\n"];
/// The tokens that end a list. The empty one is the end of the text.
const ENDS: [&str; 11] = ["", ")", "}", ";;", "then", "elif", "else", "fi", "do", "done", "esac"];

pub(super) type List<'a> = Vec<Pipeline<'a>>;
type Parsed<T> = Result<T, SyntaxError>;

pub(super) struct Pipeline<'a> {
    /// Whether the previous pipeline has to succeed (`&&`) or to fail (`||`).
    pub(super) after_success: Option<bool>,
    pub(super) negated: bool,
    pub(super) stages: Vec<Stage<'a>>,
}

pub(super) struct Stage<'a> {
    pub(super) command: Command<'a>,
    pub(super) redirections: Vec<Redirection<'a>>,
}

/// Descriptor, operator, and a word or here-document. The operator `<<'` stands for a document that is not expanded.
pub(super) type Redirection<'a> = (u8, &'a str, &'a str);

pub(super) enum Command<'a> {
    /// Words, and the number of their line.
    Simple(Vec<&'a str>, usize),
    Group(List<'a>),
    Subshell(List<'a>),
    /// Conditions with their branches, and the branch of `else`.
    If(Vec<(List<'a>, List<'a>)>, List<'a>),
    Loop {
        until: bool,
        condition: List<'a>,
        body: List<'a>,
    },
    For(&'a str, Vec<&'a str>, List<'a>),
    Case(&'a str, Vec<(Vec<&'a str>, List<'a>)>),
    /// A name, and the text of the body.
    Function(&'a str, &'a str),
}

pub(super) struct SyntaxError {
    pub(super) message: String,
    /// Whether further lines could complete the text.
    pub(super) unfinished: bool,
}

fn unexpected(token: &str, expected: &str) -> SyntaxError {
    let found = if token.is_empty() { "end of file".to_owned() } else { format!("\"{token}\"") };
    let expected = if expected.is_empty() { String::new() } else { format!(" (expecting \"{expected}\")") };
    SyntaxError { message: format!("unexpected {found}{expected}"), unfinished: token.is_empty() }
}

pub(super) fn parse(text: &str) -> Parsed<List<'_>> {
    let mut parser = Parser { token: "", rest: text, after_documents: None, line: 1, depth: 0 };
    parser.next()?;
    parser.list_until("")
}

/// Returns the length of the character, escape, quotation or substitution with which `text` begins.
pub(super) fn unit(text: &str, quoted: bool, depth: usize) -> Parsed<usize> {
    let characters = |count| text.chars().take(count).map(char::len_utf8).sum();
    let unterminated = || SyntaxError { message: "unterminated quoted string".to_owned(), unfinished: true };
    let (mut length, end) = match text.as_bytes() {
        _ if depth > MAX_DEPTH => return Err(unexpected("(", "")),
        [b'\\', ..] => return Ok(characters(2)),
        [b'\'', ..] if !quoted => return text[1..].find('\'').map(|end| end + 2).ok_or_else(unterminated),
        [b'"', ..] if !quoted => (1, '"'),
        [b'(', ..] if !quoted => (1, ')'),
        [b'`', ..] => (1, '`'),
        [b'$', b'(', ..] => (2, ')'),
        [b'$', b'{', ..] => (2, '}'),
        _ => return Ok(characters(1)),
    };
    while !text[length..].starts_with(end) {
        if length == text.len() {
            return Err(if end == ')' { unexpected("", ")") } else { unterminated() });
        }
        length += unit(&text[length..], end != ')', depth + 1)?;
    }
    Ok(length + 1)
}

struct Parser<'a> {
    token: &'a str,
    rest: &'a str,
    /// Where the text continues after this line and its here-documents.
    after_documents: Option<&'a str>,
    line: usize,
    depth: usize,
}

impl<'a> Parser<'a> {
    /// Returns the current token, and finds the next.
    fn next(&mut self) -> Parsed<&'a str> {
        if self.token == "\n" {
            let after = self.after_documents.take().filter(|after| after.len() < self.rest.len());
            (self.rest, self.line) = (after.unwrap_or(self.rest), self.line + 1);
        }
        while let Some(rest) = self.rest.strip_prefix([' ', '\t']).or(self.rest.strip_prefix("\\\n")) {
            self.rest = rest;
        }
        if self.rest.starts_with('#') {
            self.rest = self.rest.trim_start_matches(|letter| letter != '\n');
        }
        let (previous, rest) = (self.token, self.rest);
        let operator = OPERATORS.iter().find(|operator| rest.starts_with(**operator));
        let mut length = operator.map_or(0, |operator| operator.len());
        while operator.is_none()
            && rest.as_bytes().get(length).is_some_and(|byte| !b" \t\n;&|<>()".contains(byte))
        {
            length += unit(&rest[length..], false, 0)?;
        }
        (self.token, self.rest) = rest.split_at(length);
        Ok(previous)
    }

    fn accept(&mut self, token: &str) -> Parsed<bool> {
        Ok(self.token == token && self.next()? == token)
    }

    fn expect(&mut self, token: &str) -> Parsed<()> {
        if self.accept(token)? { Ok(()) } else { Err(unexpected(self.token, token)) }
    }

    fn skip_lines(&mut self) -> Parsed<&'a str> {
        while self.accept("\n")? {}
        Ok(self.token)
    }

    fn at_word(&self) -> bool {
        !self.token.is_empty() && !OPERATORS.contains(&self.token)
    }

    fn word(&mut self) -> Parsed<&'a str> {
        if self.at_word() {
            self.next()
        } else {
            Err(SyntaxError { unfinished: false, ..unexpected(self.token, "") })
        }
    }

    fn list_until(&mut self, end: &str) -> Parsed<List<'a>> {
        self.list().and_then(|list| self.expect(end).map(|()| list))
    }

    fn list(&mut self) -> Parsed<List<'a>> {
        let (mut list, mut after_success) = (Vec::new(), None);
        while !ENDS.contains(&self.skip_lines()?) || after_success.is_some() {
            let (negated, mut stages) = (self.accept("!")?, vec![self.stage()?]);
            while self.accept("|")? {
                stages.push(self.stage()?);
            }
            list.push(Pipeline { after_success, negated, stages });
            after_success = match self.token {
                "&&" | "||" => Some(self.next()? == "&&"),
                ";" | "&" | "\n" => self.next().map(|_| None)?,
                _ => break,
            };
        }
        Ok(list)
    }

    fn stage(&mut self) -> Parsed<Stage<'a>> {
        self.depth += 1;
        let mut redirections = Vec::new();
        let command = match self.skip_lines()? {
            token if self.depth > MAX_DEPTH || ENDS.contains(&token) => return Err(unexpected(token, "")),
            "(" | "{" | "if" | "while" | "until" | "for" | "case" => self.compound()?,
            _ => self.simple(&mut redirections)?,
        };
        self.redirections(&mut redirections)?;
        self.depth -= 1;
        Ok(Stage { command, redirections })
    }

    fn simple(&mut self, redirections: &mut Vec<Redirection<'a>>) -> Parsed<Command<'a>> {
        let mut words = Vec::new();
        while self.redirections(redirections).map(|()| self.at_word())? {
            words.push(self.next()?);
        }
        match words[..] {
            [] if redirections.is_empty() => Err(unexpected(self.token, "")),
            [name] | ["function", name] if self.accept("(")? => {
                let body = self.rest;
                self.expect(")").and_then(|()| self.stage())?;
                Ok(Command::Function(name, &body[..body.len() - self.rest.len() - self.token.len()]))
            }
            _ => Ok(Command::Simple(words, self.line)),
        }
    }

    fn compound(&mut self) -> Parsed<Command<'a>> {
        Ok(match self.next()? {
            "(" => Command::Subshell(self.list_until(")")?),
            "{" => Command::Group(self.list_until("}")?),
            "if" => {
                let mut branches = Vec::new();
                while branches.is_empty() || self.accept("elif")? {
                    branches.push((self.list_until("then")?, self.list()?));
                }
                self.accept("else")?;
                Command::If(branches, self.list_until("fi")?)
            }
            "for" => {
                let (name, listed) = (self.word()?, self.accept("in")?);
                let mut words = if listed { Vec::new() } else { vec!["$@"] };
                while listed && self.at_word() {
                    words.push(self.next()?);
                }
                self.accept(";").and_then(|_| self.list_until("do"))?;
                Command::For(name, words, self.list_until("done")?)
            }
            "case" => {
                let (word, mut branches) = (self.word()?, Vec::new());
                self.expect("in")?;
                while !ENDS.contains(&self.skip_lines()?) {
                    let mut patterns = Vec::new();
                    while self.accept("(")? || patterns.is_empty() || self.accept("|")? {
                        patterns.push(self.word()?);
                    }
                    branches.push((patterns, self.expect(")").and_then(|()| self.list())?));
                    self.accept(";;")?;
                }
                self.expect("esac").map(|()| Command::Case(word, branches))?
            }
            keyword => {
                let condition = self.list_until("do")?;
                Command::Loop { until: keyword == "until", condition, body: self.list_until("done")? }
            }
        })
    }

    fn redirections(&mut self, found: &mut Vec<Redirection<'a>>) -> Parsed<()> {
        loop {
            let descriptor = match self.token.as_bytes() {
                [digit @ b'0'..=b'9'] if self.rest.starts_with(['<', '>']) => {
                    self.next().map(|_| digit - b'0')?
                }
                [b'<', ..] => 0,
                [b'>', ..] | b"&>" => 1,
                _ => return Ok(()),
            };
            let (operator, rest, word) = (self.next()?, self.rest, self.word()?);
            if !operator.starts_with("<<") {
                found.push((descriptor, operator, word));
                continue;
            }
            let end = word.replace(['\'', '"', '\\'], "");
            let start = self.after_documents.unwrap_or_else(|| rest.split_once('\n').unwrap_or_default().1);
            let length = start
                .split_inclusive('\n')
                .take_while(|line| line.trim_matches(['\t', '\n']) != end)
                .map(str::len)
                .sum();
            if length == start.len() {
                return Err(unexpected("", ""));
            }
            self.after_documents = Some(start[length..].split_once('\n').unwrap_or_default().1);
            found.push((descriptor, if end == word { "<<" } else { "<<'" }, &start[..length]));
        }
    }
}
