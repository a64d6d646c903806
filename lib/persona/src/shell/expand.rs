//! Turns words into arguments: quotes, variables, substitutions, splitting and globs.

use super::{
    arithmetic::{evaluate, integer},
    pattern::{Pattern, glob_to_regex},
    run::{ITEM, Jump, Run},
    syntax::unit,
};

// Marks in an expanded word. No byte has their values.
/// Separates two arguments.
const SPLIT: char = '\u{100}';
/// Begins or ends a quotation.
const QUOTE: char = '\u{101}';

/// Returns a glob in which quoted characters are escaped.
fn escaped(marked: &str) -> String {
    let escape = |text: &str| {
        ["\\", "*", "?", "["]
            .iter()
            .fold(text.to_owned(), |text, special| text.replace(special, &format!("\\{special}")))
    };
    marked
        .split(QUOTE)
        .enumerate()
        .map(|(index, text)| if index % 2 == 1 { escape(text) } else { text.to_owned() })
        .collect()
}

impl Run<'_, '_> {
    pub(super) fn fields(&mut self, words: &[&str]) -> Vec<String> {
        let mut fields = Vec::new();
        for word in words {
            if *word == "\"$@\"" && self.view.spend(0) && self.view.spend(self.scope.size()) {
                fields.extend(self.scope.arguments.clone());
                continue;
            }
            // The values after `export` and `local` are not split.
            let marked = self.marked(word, false, !matches!(words, ["export" | "local", ..]));
            for field in marked.split(SPLIT).filter(|field| !field.is_empty() && self.view.spend(ITEM)) {
                let is_glob = field
                    .split(QUOTE)
                    .step_by(2)
                    .any(|text| text.contains(['*', '?']) || (text.contains('[') && text.contains(']')));
                let names = if is_glob { self.matching(&escaped(field)) } else { Vec::new() };
                fields.extend(if names.is_empty() { vec![field.replace(QUOTE, "")] } else { names });
            }
        }
        fields
    }

    /// Expands a word without splitting it.
    pub(super) fn expand(&mut self, word: &str, quoted: bool) -> String {
        self.marked(word, quoted, false).replace(QUOTE, "")
    }

    pub(super) fn glob(&mut self, word: &str) -> String {
        escaped(&self.marked(word, false, false))
    }

    fn marked(&mut self, mut word: &str, quoted: bool, split: bool) -> String {
        let mut result = String::new();
        if !quoted
            && (word == "~" || word.starts_with("~/"))
            && self.view.spend(self.scope.variable("HOME").len())
        {
            (result, word) = (self.scope.variable("HOME").to_owned(), &word[1..]);
        }
        self.view.spend(ITEM + 8 * word.len());
        while !word.is_empty() && self.view.spend(0) {
            let name = word.strip_prefix('$').map_or(0, name_length);
            let Ok(length) = (if name > 0 { Ok(name + 1) } else { unit(word, quoted, 0) }) else {
                return result + word;
            };
            let piece = &word[..length];
            word = &word[length..];
            let quotation =
                match piece.as_bytes() {
                    b"\\\n" => continue,
                    [b'\\', next, ..] if !quoted || b"$`\"\\".contains(next) => piece[1..].to_owned(),
                    [b'\'', .., b'\''] => piece[1..length - 1].to_owned(),
                    [b'"', .., b'"'] => self.expand(&piece[1..length - 1], true),
                    [b'$' | b'`', _, ..] => {
                        self.nested(0, |run| {
                            let value = run.substitute(piece);
                            run.view.spend(4 * value.len());
                            result.extend(value.chars().map(|letter| {
                                if split && " \t\n".contains(letter) { SPLIT } else { letter }
                            }));
                            0
                        });
                        continue;
                    }
                    _ => {
                        result += piece;
                        continue;
                    }
                };
            result += &format!("{QUOTE}{quotation}{QUOTE}");
        }
        result
    }

    fn substitute(&mut self, piece: &str) -> String {
        let between = |start, end| piece.strip_prefix(start)?.strip_suffix(end);
        if let Some(expression) = between("$((", "))") {
            let expression = self.expand(expression, true);
            let value =
                evaluate(&expression, &|name| integer(self.scope.variable(name)).to_string(), self.view);
            return value.unwrap_or_else(|message| {
                (self.scope.status, self.jump) = (self.error(2, message.to_owned()), Some(Jump::Error));
                String::new()
            });
        }
        if let Some(script) = between("$(", ")").or(between("`", "`")) {
            let (output, status) = self.capture(|run| run.script(script));
            self.scope.status = status;
            return output.trim_end_matches('\n').replace('\0', "");
        }
        let inner = between("${", "}").unwrap_or(&piece[1..]);
        let (name, rest) = inner.split_at(name_length(inner));
        let value = self.parameter(name);
        let operators = ["##", "#", "%%", "%", ":-", "-", ":=", ":+", "//", "/", ":"];
        let (operator, word) = rest
            .split_at(operators.iter().find(|each| rest.starts_with(**each)).map_or(0, |each| each.len()));
        let (before, after) = match operator {
            "" if name == "#" && !word.is_empty() => return self.parameter(word).chars().count().to_string(),
            ":-" | "-" | ":=" if value.is_empty() => {
                let default = self.expand(word, false);
                if operator == ":=" {
                    self.set(name, &default, false);
                }
                return default;
            }
            ":+" if !value.is_empty() => return self.expand(word, false),
            ":" => {
                let (start, length) = word.split_once(':').unwrap_or((word, ""));
                return value
                    .chars()
                    .skip(start.parse().unwrap_or(0))
                    .take(length.parse().unwrap_or(usize::MAX))
                    .collect();
            }
            "/" | "//" => {
                let (old, new) = word.split_once('/').unwrap_or((word, ""));
                let pattern = Pattern::new(&glob_to_regex(&self.glob(old)), self.view);
                return pattern.replace(&value, &self.expand(new, false), operator == "//", self.view);
            }
            "#" => ("(?U)", "(.*)"),
            "##" => ("", "(.*)"),
            "%" => ("(.*)", ""),
            "%%" => ("(.*?)", ""),
            _ => return value,
        };
        let pattern =
            Pattern::new(&format!("^{before}{}{after}$", glob_to_regex(&self.glob(word))), self.view);
        pattern.replace(&value, "\\1", false, self.view)
    }

    fn parameter(&self, name: &str) -> String {
        let arguments = &self.scope.arguments;
        let value = match (name, name.parse::<usize>()) {
            (_, Ok(0)) => self.scope.name.clone(),
            (_, Ok(position)) => arguments.get(position - 1).cloned().unwrap_or_default(),
            ("@" | "*", _) => arguments.join(" "),
            ("#", _) => arguments.len().to_string(),
            ("?", _) => self.scope.status.to_string(),
            ("$", _) => self.view.render("{pid}"),
            ("HOSTNAME", _) => self.view.render("{host}"),
            ("RANDOM", _) => self
                .view
                .persona
                .number(&format!("{} {}", self.view.now, self.view.work.get()), 0, 32_767)
                .to_string(),
            _ => self.scope.variable(name).to_owned(),
        };
        self.view.spend(value.len() + arguments.len());
        value
    }

    /// Returns the existing files that a glob names.
    fn matching(&self, glob: &str) -> Vec<String> {
        let mut found = vec![String::new()];
        for (index, component) in glob.split('/').enumerate() {
            let pattern = component.contains(['*', '?', '[']).then(|| Pattern::glob(component, self.view));
            for parent in std::mem::take(&mut found)
                .iter()
                .take_while(|parent| self.view.spend(ITEM + parent.len() + component.len()))
            {
                let parent = if index == 0 { String::new() } else { format!("{parent}/") };
                let Some(pattern) = &pattern else {
                    found.push(parent + component);
                    continue;
                };
                let names = self
                    .path(&format!("{parent}."), true)
                    .map(|path| self.view.list(&path))
                    .unwrap_or_default();
                let visible =
                    names.iter().filter(|name| component.starts_with('.') || !name.starts_with('.'));
                found.extend(
                    visible
                        .filter(|name| pattern.matches(name, self.view))
                        .map(|name| format!("{parent}{name}")),
                );
            }
        }
        found.retain(|name| self.find(name, false).is_ok());
        found
    }
}

/// Returns the length of the parameter's name with which `text` begins.
fn name_length(text: &str) -> usize {
    match text.as_bytes() {
        [b'?' | b'$' | b'#' | b'@' | b'*' | b'!' | b'0'..=b'9', ..] => 1,
        bytes => bytes.iter().take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'_').count(),
    }
}
