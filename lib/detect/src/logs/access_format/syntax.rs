//! Splits a format from the configuration of nginx or Apache into fields and the text between them.

use super::fields::{Field, Shape, of_apache, of_nginx};

/// Longest format in bytes. Those of nginx and Apache themselves have about 100.
const MAX_LENGTH: usize = 4_096;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Token {
    Literal(String),
    Field { name: String, field: Field, shape: Shape },
}

/// A format without its directive and its quotes.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Written {
    pub(super) tokens: Vec<Token>,
    /// Whether the web server escapes quotes in fields.
    pub(super) is_escaped: bool,
}

/// Splits a format. Returns `None` if it is too long.
pub(super) fn split(text: &str) -> Option<Written> {
    if text.len() > MAX_LENGTH {
        return None;
    }
    let text = text.trim().trim_end_matches(';').trim_end();
    // `log_format main escape=json '…' '…'` and `LogFormat "…" main`.
    let arguments = text.strip_prefix("log_format").map(|rest| skip_word(rest.trim_start()));
    let arguments = arguments.or_else(|| text.strip_prefix("LogFormat")).map(str::trim_start);
    let is_directive = arguments.is_some();
    let mut text = arguments.unwrap_or(text);
    let mut is_escaped = true;
    if let Some(rest) = text.strip_prefix("escape=") {
        is_escaped = !rest.starts_with("none");
        text = skip_word(rest);
    }
    let text = unquoted(text, is_directive);
    let is_nginx =
        text.split('$').skip(1).any(|name| name.starts_with(|first: char| first == '{' || is_name(first)));
    Some(Written { tokens: if is_nginx { split_nginx(&text) } else { split_apache(&text) }, is_escaped })
}

fn skip_word(text: &str) -> &str {
    text.find(char::is_whitespace).map_or("", |end| text.get(end..).unwrap_or_default().trim_start())
}

/// Joins the quoted strings of a configuration file, and decodes their escapes. A format may begin with a quote of
/// its own. So without a directive, the text counts as quoted only if it is a single string, or begins with `'`.
fn unquoted(text: &str, is_directive: bool) -> String {
    let (mut joined, mut rest, mut strings) = (String::new(), text, 0);
    while let Some(quote) = rest.chars().next().filter(|first| matches!(first, '\'' | '"')) {
        let (string, after) = quoted(rest.get(1..).unwrap_or_default(), Some(quote));
        joined.push_str(&string);
        strings += 1;
        rest = after.trim_start();
    }
    let is_whole = rest.is_empty() && strings == 1 || text.starts_with('\'') || is_directive;
    if strings > 0 && is_whole { joined } else { quoted(text, None).0 }
}

/// Returns the text up to a quote, with decoded escapes, and the text after the quote.
fn quoted(text: &str, quote: Option<char>) -> (String, &str) {
    let (mut plain, mut characters) = (String::new(), text.char_indices());
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => match characters.next() {
                Some((_, 't')) => plain.push('\t'),
                Some((_, 'n')) => plain.push('\n'),
                Some((_, escaped)) => plain.push(escaped),
                None => plain.push('\\'),
            },
            _ if quote == Some(character) => return (plain, text.get(at + 1..).unwrap_or_default()),
            _ => plain.push(character),
        }
    }
    (plain, "")
}

fn is_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

fn split_nginx(text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let mut parts = text.split('$');
    push_literal(&mut tokens, parts.next().unwrap_or_default());
    for part in parts {
        let (name, rest) = match part.strip_prefix('{').and_then(|braced| braced.split_once('}')) {
            Some((name, rest)) => (name, rest),
            None => part.split_at(part.find(|character| !is_name(character)).unwrap_or(part.len())),
        };
        if name.is_empty() {
            push_literal(&mut tokens, "$");
        } else {
            let (field, shape) = of_nginx(&name.to_ascii_lowercase());
            tokens.push(Token::Field { name: format!("${name}"), field, shape });
        }
        push_literal(&mut tokens, rest);
    }
    tokens
}

fn split_apache(text: &str) -> Vec<Token> {
    let (mut tokens, mut rest) = (Vec::new(), text);
    while let Some((before, after)) = rest.split_once('%') {
        push_literal(&mut tokens, before);
        // For other responses than these, `%!200,304{Referer}i` writes `-`. With `>`, as in `%>s`, the value of the
        // last request counts.
        let directive = after.trim_start_matches(|modifier: char| {
            modifier.is_ascii_digit() || matches!(modifier, '!' | ',' | '<' | '>')
        });
        let (argument, directive) =
            directive.strip_prefix('{').and_then(|braced| braced.split_once('}')).unwrap_or(("", directive));
        // Names such as `%^FB`, `%{…}^ti` and `%{…}^to` have more than one character.
        let length = match directive.strip_prefix('^') {
            Some(name) => 1 + name.chars().take(2).map(char::len_utf8).sum::<usize>(),
            None => directive.chars().next().map_or(0, char::len_utf8),
        };
        let (name, after) = directive.split_at(length);
        if matches!(name, "%" | "") {
            push_literal(&mut tokens, "%");
        } else {
            let (field, shape) = of_apache(name, argument);
            let name =
                if argument.is_empty() { format!("%{name}") } else { format!("%{{{argument}}}{name}") };
            tokens.push(Token::Field { name, field, shape });
        }
        rest = after;
    }
    push_literal(&mut tokens, rest);
    tokens
}

fn push_literal(tokens: &mut Vec<Token>, text: &str) {
    match tokens.last_mut() {
        _ if text.is_empty() => {}
        Some(Token::Literal(literal)) => literal.push_str(text),
        _ => tokens.push(Token::Literal(text.to_owned())),
    }
}
