//! Splits the text of an expression into tokens.

use super::Fault;

/// Most tokens of an expression. The largest one of `CrowdSec`'s hub has 300.
const MAX_TOKENS: usize = 20_000;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Token {
    Int(i64),
    Float(f64),
    Text(String),
    /// A name, or an operator such as `contains`.
    Name(String),
    Symbol(&'static str),
    End,
}

/// All symbols. A longer one comes before its own beginning.
const SYMBOLS: &[&str] = &[
    "?.", "??", "..", "==", "!=", "<=", ">=", "&&", "||", "**", "?", ":", ".", "!", "<", ">", "|", "*", "+",
    "-", "/", "%", "^", ",", ";", "(", ")", "[", "]", "{", "}", "#", "=",
];

/// Returns the tokens with their offsets in the text. The last one is [`Token::End`].
pub(super) fn tokens(text: &str) -> Result<Vec<(Token, usize)>, Fault> {
    let mut tokens = Vec::new();
    let mut rest = text;
    loop {
        rest = skip_blanks(rest);
        let at = text.len() - rest.len();
        let Some(first) = rest.chars().next() else {
            tokens.push((Token::End, at));
            return Ok(tokens);
        };
        if tokens.len() >= MAX_TOKENS {
            return Err(Fault::new(at, format!("the expression has more than {MAX_TOKENS} parts")));
        }
        let second = rest.as_bytes().get(1);
        let read = match first {
            '\'' | '"' => quoted(rest, first),
            '`' => raw(rest),
            '0'..='9' => number(rest),
            '.' if second.is_some_and(u8::is_ascii_digit) => number(rest),
            _ if first.is_alphabetic() || matches!(first, '_' | '$') => Ok(name(rest)),
            _ => symbol(rest, first),
        };
        let (token, after) = read.map_err(|what| Fault::new(at, what))?;
        tokens.push((token, at));
        rest = after;
    }
}

/// Skips blanks and comments.
fn skip_blanks(text: &str) -> &str {
    let mut rest = text.trim_start();
    loop {
        let after = match (rest.strip_prefix("//"), rest.strip_prefix("/*")) {
            (Some(comment), _) => comment.split_once('\n').map_or("", |(_, after)| after),
            (_, Some(comment)) => comment.split_once("*/").map_or("", |(_, after)| after),
            _ => return rest,
        };
        rest = after.trim_start();
    }
}

fn name(text: &str) -> (Token, &str) {
    let is_part = |char: char| char.is_alphanumeric() || matches!(char, '_' | '$');
    let end = text.find(|char: char| !is_part(char)).unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    (Token::Name(name.to_owned()), rest)
}

fn symbol(text: &str, first: char) -> Result<(Token, &str), String> {
    let found = SYMBOLS.iter().find_map(|&symbol| Some((Token::Symbol(symbol), text.strip_prefix(symbol)?)));
    found.ok_or_else(|| format!("{first:?} has no meaning here"))
}

fn raw(text: &str) -> Result<(Token, &str), String> {
    let inner = text.strip_prefix('`').and_then(|inner| inner.split_once('`'));
    let (inner, rest) = inner.ok_or("a text has no closing quote")?;
    Ok((Token::Text(inner.to_owned()), rest))
}

fn quoted(text: &str, quote: char) -> Result<(Token, &str), String> {
    let mut value = String::new();
    let mut chars = text.char_indices().skip(1);
    while let Some((at, char)) = chars.next() {
        match char {
            '\\' => value.push(escaped(&mut chars)?),
            _ if char == quote => {
                return Ok((Token::Text(value), text.get(at + 1..).unwrap_or_default()));
            }
            _ => value.push(char),
        }
    }
    Err("a text has no closing quote".to_owned())
}

/// Parses an escape sequence after its backslash.
fn escaped(chars: &mut impl Iterator<Item = (usize, char)>) -> Result<char, String> {
    let kind = chars.next().map(|(_, kind)| kind).unwrap_or_default();
    let mut code = |digits: u32, radix: u32, first: u32| {
        let add = |code: u32, _: u32| Some(code * radix + chars.next()?.1.to_digit(radix)?);
        (0..digits).try_fold(first, add).and_then(char::from_u32)
    };
    let character = match kind {
        'a' => Some('\x07'),
        'b' => Some('\x08'),
        'f' => Some('\x0c'),
        'n' => Some('\n'),
        'r' => Some('\r'),
        't' => Some('\t'),
        'v' => Some('\x0b'),
        '\\' | '\'' | '"' | '`' => Some(kind),
        'x' => code(2, 16, 0),
        'u' => code(4, 16, 0),
        'U' => code(8, 16, 0),
        '0'..='3' => code(2, 8, kind.to_digit(8).unwrap_or_default()),
        _ => None,
    };
    character
        .ok_or_else(|| format!("`\\{kind}` in a text has no meaning: write `\\\\{kind}` for a backslash"))
}

fn number(text: &str) -> Result<(Token, &str), String> {
    let radix = match text.get(..2) {
        Some("0x" | "0X") => 16,
        Some("0o" | "0O") => 8,
        Some("0b" | "0B") => 2,
        _ => return decimal(text),
    };
    let digits = text.get(2..).unwrap_or_default();
    let end = digits.find(|char: char| !char.is_ascii_alphanumeric() && char != '_').unwrap_or(digits.len());
    let (digits, rest) = digits.split_at(end);
    let number = i64::from_str_radix(&digits.replace('_', ""), radix);
    Ok((Token::Int(number.map_err(|_| "a number is invalid or too large")?), rest))
}

fn decimal(text: &str) -> Result<(Token, &str), String> {
    let bytes = text.as_bytes();
    let is_digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
    let skip_digits = |from: usize| {
        let others = |byte: &u8| !byte.is_ascii_digit() && *byte != b'_';
        bytes.iter().skip(from).position(others).map_or(bytes.len(), |length| from + length)
    };
    let mut end = skip_digits(0);
    if bytes.get(end) == Some(&b'.') && is_digit(end + 1) {
        end = skip_digits(end + 1);
    }
    if matches!(bytes.get(end), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        if is_digit(end + 1 + sign) {
            end = skip_digits(end + 1 + sign);
        }
    }
    let (digits, rest) = text.split_at(end);
    let digits = digits.replace('_', "");
    let token = match digits.contains(['.', 'e', 'E']) {
        true => digits.parse().ok().map(Token::Float),
        false => digits.parse().ok().map(Token::Int),
    };
    Ok((token.ok_or("a number is invalid or too large")?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<Token> {
        tokens(text).unwrap().into_iter().map(|(token, _)| token).collect()
    }

    #[test]
    fn texts_and_numbers_are_read_in_all_forms() {
        let text = |text: &str| Token::Text(text.to_owned());
        for (written, expected) in [
            (r"'a\'\\d\n'", text("a'\\d\n")),
            (r#""\x41\u00e9\101""#, text("A\u{e9}A")),
            (r"`\d'`", text("\\d'")),
            ("1_000", Token::Int(1_000)),
            ("0x2A", Token::Int(42)),
            ("0b101", Token::Int(5)),
            (".5", Token::Float(0.5)),
            ("20.0", Token::Float(20.0)),
            ("1e3", Token::Float(1_000.0)),
        ] {
            assert_eq!(read(written), [expected, Token::End], "{written}");
        }
    }

    #[test]
    fn symbols_are_as_long_as_possible() {
        let symbols = |written: &str| -> Vec<&str> {
            let symbol = |token| if let Token::Symbol(symbol) = token { Some(symbol) } else { None };
            read(written).into_iter().filter_map(symbol).collect()
        };
        assert_eq!(symbols("a?.b??c"), ["?.", "??"]);
        assert_eq!(symbols("0..9"), [".."]);
        assert_eq!(symbols("x[-1:] // ] \n/* [ */!=#"), ["[", "-", ":", "]", "!=", "#"]);
    }

    #[test]
    fn an_invalid_token_is_refused_with_its_position() {
        for (written, at) in [("a 'b", 2), (r"'\d'", 0), ("a @ b", 2), ("99999999999999999999", 0), ("0x", 0)]
        {
            assert_eq!(tokens(written).unwrap_err().at, at, "{written}");
        }
    }
}
