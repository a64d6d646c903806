//! `grep`, and what commands of one line use of `sed` and `awk`.

use super::call::{Call, Outcome};
use crate::shell::{
    arithmetic::{evaluate, is_true},
    pattern::{Pattern, literal, posix_to_regex},
    run::{ITEM, Run},
};
use std::collections::BTreeMap;

/// Returns the values of `-e` or else the first operand, and the position of the first file.
fn expressions<'a>(call: &Call<'a>) -> (Vec<&'a str>, usize) {
    call.options.get(&'e').map_or((vec![call.operand(0)], 1), |given| (given.clone(), 0))
}

pub(super) fn grep(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (patterns, first) = expressions(call);
    let convert = |pattern: &str| match call.name == "fgrep" || call.has("F") {
        true => pattern.chars().take(4096).map(literal).collect(),
        false => posix_to_regex(pattern, call.name == "egrep" || call.has("E")),
    };
    let when = |option, text| if call.has(option) { text } else { "" };
    let (any, edge) =
        (patterns.into_iter().map(convert).collect::<Vec<_>>().join("|"), when("w", r"(?-u:\b)"));
    let pattern = Pattern::new(
        &format!("{}{edge}(?{}:{any}){edge}{}", when("x", "^"), when("i", "i"), when("x", "$")),
        run.view,
    );
    let (mut files, mut found) = (Vec::new(), false);
    for name in call.files(first, "-") {
        let below = run.path(name, true).ok().filter(|_| call.has("rR")).map(|path| run.view.walk(&path));
        files.extend(
            below
                .unwrap_or(vec![String::new()])
                .iter()
                .map(|suffix| format!("{}{suffix}", name.trim_end_matches('/'))),
        );
    }
    for file in &files {
        let content = run.read(file).unwrap_or_else(|error| {
            if error != crate::files::IS_DIRECTORY && !call.has("s") {
                run.fail(format!("grep: {file}: {error}"));
            }
            String::new()
        });
        let prefix = if files.len() > 1 && !call.has("h") { format!("{file}:") } else { String::new() };
        let lines = content
            .split_terminator('\n')
            .zip(1..)
            .filter(|(line, _)| pattern.matches(line, run.view) != call.has("v"));
        let lines: Vec<_> = lines.take(call.number("m").unwrap_or(usize::MAX)).collect();
        found |= !lines.is_empty();
        if call.has("c") || (call.has("l") && !lines.is_empty()) {
            run.line(if call.has("l") { file.clone() } else { format!("{prefix}{}", lines.len()) });
        }
        for (line, number) in lines.into_iter().filter(|_| !call.has("qcl")) {
            let matches = || {
                pattern
                    .find_all(line, run.view)
                    .filter_map(|found| line.get(found.get_match()?.range()).filter(|text| !text.is_empty()))
            };
            let shown: Vec<_> = if call.has("o") { matches().collect() } else { vec![line] };
            let number = if call.has("n") { format!("{number}:") } else { String::new() };
            shown.iter().for_each(|text| run.line(format!("{prefix}{number}{text}")));
        }
    }
    Ok(if run.failed { 2 } else { u8::from(!found) })
}

/// Removes and returns the text before a delimiter that is not escaped, and removes the delimiter.
fn until<'a>(text: &mut &'a str, delimiter: char) -> Result<&'a str, String> {
    let mut escaped = false;
    let split = text.split_once(|letter| {
        let ends = letter == delimiter && !escaped;
        escaped = letter == '\\' && !escaped;
        ends
    });
    split
        .inspect(|(_, rest)| *text = rest)
        .map(|(before, _)| before)
        .ok_or(format!("unmatched '{delimiter}'"))
}

/// Removes and returns the first characters of `text` that are in `set`.
fn leading<'a>(text: &mut &'a str, set: &str) -> &'a str {
    let start;
    (start, *text) = text.split_at(text.find(|letter| !set.contains(letter)).unwrap_or(text.len()));
    start
}

/// Removes and compiles the `/REGEX/` with which `text` may begin.
fn address(text: &mut &str, extended: bool, run: &Run<'_, '_>) -> Result<Option<Pattern>, String> {
    let regex = (leading(text, "/") == "/").then(|| until(text, '/')).transpose()?;
    Ok(regex.map(|regex| Pattern::new(&posix_to_regex(regex, extended), run.view)))
}

/// Knows `s`, `p`, `d` and `q`, for a range of lines or those that match.
pub(super) fn sed(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (scripts, first) = expressions(call);
    let (script, mut steps) = (scripts.join(";"), Vec::new());
    let mut rest = script.trim_start();
    while !rest.is_empty() && run.view.spend(10 * ITEM) {
        let (filter, range) = (address(&mut rest, call.has("Er"), run)?, leading(&mut rest, "0123456789,$"));
        let (negated, mut letters) = (leading(&mut rest, "! ").contains('!'), rest.chars());
        let (action, delimiter) = (letters.next().ok_or("missing command")?, letters.next().unwrap_or(';'));
        rest = letters.as_str();
        let substitution = match action {
            's' => {
                let pattern =
                    Pattern::new(&posix_to_regex(until(&mut rest, delimiter)?, call.has("Er")), run.view);
                Some((pattern, until(&mut rest, delimiter)?, leading(&mut rest, "gpiI")))
            }
            'p' | 'd' | 'q' => None,
            _ => return Err(format!("unsupported command {action}")),
        };
        steps.push((filter, range.split_once(',').unwrap_or((range, range)), negated, action, substitution));
        leading(&mut rest, "; \n");
    }
    for (file, content) in call.inputs(run, first) {
        let (last, mut output) = (content.lines().count(), String::new());
        let bound = |text: &str, default| if text == "$" { last } else { text.parse().unwrap_or(default) };
        'lines: for (line, number) in content.split_terminator('\n').zip(1..) {
            let (mut line, mut quits) = (line.to_owned(), false);
            for (filter, (low, high), negated, action, substitution) in &steps {
                run.view.spend(ITEM + script.len() + line.len()).then_some(()).ok_or("out of memory")?;
                let in_range = (bound(low, 1)..=bound(high, last)).contains(&number);
                match (action, substitution) {
                    _ if *negated
                        == (in_range && filter.iter().all(|filter| filter.matches(&line, run.view))) => {}
                    ('d', _) => continue 'lines,
                    ('q', _) => quits = true,
                    (_, Some((pattern, replacement, flags))) => {
                        let prints = flags.contains('p') && pattern.matches(&line, run.view);
                        line = pattern.replace(&line, replacement, flags.contains('g'), run.view);
                        output.extend(prints.then(|| format!("{line}\n")));
                    }
                    _ => output.extend([&line, "\n"]),
                }
            }
            output.extend((!call.has("n")).then(|| line + "\n"));
            if quits {
                break;
            }
        }
        if call.has("i") { _ = run.save(file, &output, false)? } else { run.print(output) }
    }
    Ok(0)
}

/// Splits `text` at a separator outside double quotes.
fn split(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut quoted = false;
    let pieces = text.split(move |letter| {
        quoted ^= letter == '"';
        letter == separator && !quoted
    });
    pieces.map(str::trim).filter(|piece| !piece.is_empty())
}

/// Knows conditions, `print`, `printf`, `exit` and assignments.
pub(super) fn awk(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (program, mut rules) = (call.operand(0), Vec::new());
    for rule in split(program, '}').take_while(|_| run.view.spend(10 * ITEM)) {
        let (mut condition, actions) = rule.split_once('{').unwrap_or((rule, "print"));
        rules.push((address(&mut condition, true, run)?, condition.trim(), actions));
    }
    let given = call.options.get(&'v').into_iter().flatten().filter_map(|word| word.split_once('='));
    let mut variables: BTreeMap<_, _> = given.map(|(name, value)| (name, value.to_owned())).collect();
    let content = call.input(run, 1);
    let lines = content.split_terminator('\n').zip(1..).map(|(line, number)| ("", line, number));
    let last = lines.clone().last().unwrap_or_default();
    for (phase, line, number) in [("BEGIN", "", 0)].into_iter().chain(lines).chain([("END", last.1, last.2)])
    {
        let separator = variables.get("FS").map(String::as_str).or(call.value("F")).unwrap_or(" ");
        run.view
            .spend(8 * (program.len() + line.len() + separator.len()))
            .then_some(())
            .ok_or("out of memory")?;
        let fields: Vec<_> = if separator == " " {
            line.split_ascii_whitespace().collect()
        } else {
            line.split(separator).collect()
        };
        let value = |expression: &str, variables: &BTreeMap<&str, String>, run: &Run<'_, '_>| {
            let variable = |name: &str| match (name, name.parse::<usize>()) {
                (_, Ok(0)) => line.to_owned(),
                (_, Ok(position)) => fields.get(position - 1).unwrap_or(&"").to_string(),
                ("NF", _) => fields.len().to_string(),
                ("NR", _) => number.to_string(),
                _ => variables.get(name).cloned().unwrap_or_default(),
            };
            evaluate(expression, &variable, run.view).or(Err("cmd. line:1: Unexpected token"))
        };
        for (filter, condition, actions) in &rules {
            let applies = match *condition {
                _ if !phase.is_empty() => *condition == phase,
                "" => filter.iter().all(|filter| filter.matches(line, run.view)),
                _ => is_true(&value(condition, &variables, run)?),
            };
            for action in split(actions, ';').filter(|_| applies) {
                let (name, rest) = action
                    .split_at(action.find(|letter: char| !letter.is_alphanumeric()).unwrap_or(action.len()));
                let expressions = match (name, rest.trim()) {
                    ("exit", _) => return Ok(0),
                    ("print", "") => "$0".to_owned(),
                    (_, "++") => format!("{name}+1"),
                    (_, rest) if rest.starts_with("+=") => format!("{name}+{}", &rest[2..]),
                    (_, rest) => rest.trim_start_matches('=').to_owned(),
                };
                let values = split(&expressions, ',')
                    .map(|each| value(each, &variables, run))
                    .collect::<Result<Vec<_>, _>>()?;
                match name {
                    "print" => run.line(values.join(" ")),
                    "printf" => {
                        _ = run.call(
                            &[name].into_iter().chain(values.iter().map(String::as_str)).collect::<Vec<_>>(),
                        )
                    }
                    _ => _ = variables.insert(name, values.concat()),
                }
            }
        }
    }
    Ok(0)
}
