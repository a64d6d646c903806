//! Splits the language of nft(8) into tokens.

/// The signs that end a word.
const SIGNS: [char; 5] = ['{', '}', ',', ';', '='];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A keyword, a name, a number or an address.
    Word(&'a str),
    /// A text, without its quotes.
    Text(&'a str),
    /// One of [`SIGNS`].
    Sign(char),
    LineEnd,
}

/// Returns the tokens of a text with the numbers of their lines, from 1. Comments are left out.
#[derive(Debug)]
pub(super) struct Tokens<'a> {
    rest: &'a str,
    line: u32,
    line_end: char,
}

impl<'a> Tokens<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        // Only files from old Macs end lines with CR alone, and then all lines.
        let line_end = if text.contains('\n') { '\n' } else { '\r' };
        Self { rest: text, line: 1, line_end }
    }

    /// Removes and returns the text before the first character that ends it.
    fn take_until(&mut self, is_end: impl Fn(char) -> bool) -> &'a str {
        let end = self.rest.find(is_end).unwrap_or(self.rest.len());
        let (taken, rest) = self.rest.split_at_checked(end).unwrap_or((self.rest, ""));
        self.rest = rest;
        taken
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = (u32, Token<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let line_end = self.line_end;
        loop {
            let text: &'a str = self.rest;
            let mut characters = text.chars();
            let first = characters.next()?;
            let (line, after_first) = (self.line, characters.as_str());
            let token = match first {
                _ if first == line_end => {
                    self.rest = after_first;
                    self.line = line.saturating_add(1);
                    Token::LineEnd
                }
                '#' => {
                    self.take_until(|c| c == line_end);
                    continue;
                }
                '"' => {
                    self.rest = after_first;
                    let quoted = self.take_until(|c| c == '"' || c == line_end);
                    self.rest = self.rest.strip_prefix('"').unwrap_or(self.rest);
                    Token::Text(quoted)
                }
                _ if is_blank(first) => {
                    self.rest = after_first;
                    continue;
                }
                _ if SIGNS.contains(&first) => {
                    self.rest = after_first;
                    Token::Sign(first)
                }
                _ => {
                    let ends_word = |c: char| {
                        c == line_end || is_blank(c) || matches!(c, '#' | '"') || SIGNS.contains(&c)
                    };
                    Token::Word(self.take_until(ends_word))
                }
            };
            return Some((line, token));
        }
    }
}

/// Returns whether a character only separates words. A backslash continues a line, and scripts put commands of `nft`
/// between apostrophes.
fn is_blank(c: char) -> bool {
    c.is_whitespace() || matches!(c, '\\' | '\'' | '\0' | '\u{feff}' | '\u{200b}')
}
