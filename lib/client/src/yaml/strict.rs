//! Parses a strict subset of YAML: one document, without anchors, aliases, or keys that occur twice in one mapping.

use super::{
    dotted_keys,
    forms::Reader,
    setting_line::{block_text_column, key_on},
    tree,
};
use netguard_core::escape;
use serde::de::DeserializeOwned;
use serde_norway::Value;

/// Maximum nesting of brackets. The parser's time grows with the square of the depth.
const MAX_DEPTH: usize = 32;

const SYNTAX_ADVICE: &str = "check the indentation, and if a value has brackets, colons or other signs, put it in quotes, as in \"[::1]:7445\"";

/// A problem, with its line (from 1) if that is known.
#[derive(Debug, PartialEq, Eq)]
pub struct Fault {
    pub line: Option<usize>,
    pub problem: String,
}

/// Reads `text` into `T`.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, Fault> {
    // Editors on Windows put a byte order mark at the start, which has no meaning in UTF-8.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let shape = parse_shape(text)?;
    let mut root = tree::build(text, &shape, None).map_err(|error| to_fault(&error, text))?;
    dotted_keys::expand(&mut root).and_then(|()| T::deserialize(Reader::new(&root))).map_err(|mismatch| {
        match tree::build(text, &shape, Some((mismatch.position.unwrap_or(0), &mismatch.message))) {
            Err(error) => to_fault(&error, text),
            Ok(_) => Fault { line: None, problem: mismatch.message },
        }
    })
}

fn parse_shape(text: &str) -> Result<Value, Fault> {
    if text.lines().all(|line| {
        let line = line.trim();
        line.is_empty() || line.starts_with('#') || line == "---"
    }) {
        return Err(Fault {
            line: None,
            problem: "is empty; write at least one setting, or leave the file out".to_owned(),
        });
    }
    check_syntax(text)?;
    // Parsed as `Value` first, whose mappings refuse a repeated key at every depth. A `BTreeMap` would silently
    // overwrite it.
    serde_norway::from_str(text).map_err(|error| {
        let Fault { line, problem } = to_fault(&error, text);
        match line.and_then(|line| key_on(text, line)).filter(|_| !problem.contains("duplicate")) {
            Some(key) => {
                let key = escape::one_line(escape::beginning(key, 80));
                Fault { line, problem: format!("{key}: {problem}; {SYNTAX_ADVICE}") }
            }
            None => Fault { line, problem },
        }
    })
}

fn to_fault(error: &serde_norway::Error, text: &str) -> Fault {
    let mut problem = error.to_string();
    let line = error.location().map(|location| location.line()).map(|line| {
        let repeated =
            problem.split_once("duplicate entry with key ").map(|(_, rest)| rest.split(" at ").next());
        repeated
            .flatten()
            .and_then(|key| find_repeated_key(text, line, key.trim_matches('"')))
            .unwrap_or(line)
    });
    // The location is already shown before the text.
    if let Some(end) = problem.rfind(" at line ") {
        problem.truncate(end);
    }
    for (pattern, advice) in [
        ("unknown field", "check the spelling and the indentation"),
        ("duplicate", "remove one of them"),
        ("missing field", "add it"),
        ("more than one document", "remove everything from the second `---`"),
    ] {
        if problem.contains(pattern) {
            problem = format!("{problem}; {advice}");
            break;
        }
    }
    Fault { line, problem }
}

/// Finds the second occurrence of `key` in the mapping that starts on `line`, which is the only line that the
/// parser reports.
fn find_repeated_key(text: &str, line: usize, key: &str) -> Option<usize> {
    let indentations = text.lines().enumerate().skip(line.saturating_sub(1)).filter_map(|(index, line)| {
        let rest = line.trim_start_matches([' ', '-']);
        let after = rest.trim_start_matches(['"', '\'']).strip_prefix(key)?;
        let is_key = after.trim_start_matches(['"', '\'', ' ']).starts_with(':');
        is_key.then_some((index + 1, line.len() - rest.len()))
    });
    let mut seen = Vec::new();
    for (line, indentation) in indentations {
        if seen.contains(&indentation) {
            return Some(line);
        }
        seen.push(indentation);
    }
    None
}

/// Finds what the parser accepts and a configuration may not contain: anchors, aliases, and tabs as indentation.
///
/// It recognises quotes, comments, and block scalars below a key. A word that starts with `&` or `*` in another text is
/// refused too: it is better to quote such a text than to accept a document that expands without limit.
fn check_syntax(text: &str) -> Result<(), Fault> {
    let mut quote: Option<char> = None;
    let mut depth = 0_usize;
    let mut block_column = None;
    for (index, line) in text.lines().enumerate() {
        let spaces = line.len() - line.trim_start_matches(' ').len();
        if block_column.is_some_and(|column| spaces > column || line.trim().is_empty()) {
            continue;
        }
        let is_outermost = quote.is_none() && depth == 0;
        let fault = |problem: String| Err(Fault { line: Some(index + 1), problem });
        let indentation = line.len() - line.trim_start_matches([' ', '\t']).len();
        if quote.is_none()
            && line.get(..indentation).is_some_and(|indent| indent.contains('\t'))
            && !line.trim().is_empty()
        {
            return fault("is indented with a tab; YAML takes spaces only".to_owned());
        }
        let mut previous = ' ';
        let mut escaped = false;
        let mut characters = line.chars().peekable();
        while let Some(character) = characters.next() {
            let starts_token = matches!(previous, ' ' | '\t' | '[' | '{' | ',');
            match quote {
                Some('"') if escaped => escaped = false,
                Some('"') if character == '\\' => escaped = true,
                // Two of these quotes stand for one in the text.
                Some('\'') if character == '\'' && characters.peek() == Some(&'\'') => {
                    characters.next();
                }
                Some(open) if character == open => quote = None,
                Some(_) => {}
                None if character == '#' && matches!(previous, ' ' | '\t') => break,
                None if matches!(character, '"' | '\'') && (starts_token || previous == ':') => {
                    quote = Some(character)
                }
                None if matches!(character, '&' | '*')
                    && starts_token
                    && characters.peek().is_some_and(|next| !next.is_whitespace()) =>
                {
                    let word: String = std::iter::once(character)
                        .chain(characters.clone().take_while(|next| !next.is_whitespace()).take(32))
                        .collect();
                    return fault(format!(
                        "anchors and aliases are not allowed (`{}`); repeat the value, or put the text in quotes",
                        word.escape_debug()
                    ));
                }
                None if matches!(character, '[' | '{') => {
                    depth += 1;
                    if depth > MAX_DEPTH {
                        return fault(format!("is nested more than {MAX_DEPTH} levels deep"));
                    }
                }
                None if matches!(character, ']' | '}') => depth = depth.saturating_sub(1),
                None => {}
            }
            previous = character;
        }
        block_column = block_text_column(line).filter(|_| is_outermost && quote.is_none() && depth == 0);
    }
    Ok(())
}
