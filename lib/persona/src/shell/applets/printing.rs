//! Commands whose output follows from their arguments.

use super::call::{Call, Outcome, base_name};
use crate::{
    shell::{
        arithmetic::{evaluate, integer, is_true},
        run::{MAX_OUTPUT, Run},
    },
    template::date,
};

/// Replaces escapes such as `\n`, `\x7f` and `\177`. For `echo`, a zero may precede three octal digits.
pub(super) fn unescape(mut text: &str, for_echo: bool) -> String {
    let mut result = String::new();
    while let Some((before, escape)) = text.split_once('\\') {
        let (start, radix, most) = match escape.as_bytes() {
            [b'x', ..] => (1, 16, 2),
            [b'0', ..] if for_echo => (0, 8, 4),
            _ => (0, 8, 3),
        };
        let end =
            start + escape[start..].chars().take(most).take_while(|digit| digit.is_digit(radix)).count();
        let named = escape.chars().next().and_then(|letter| "abefnrtv\\".find(letter));
        let (byte, length) = match u16::from_str_radix(&escape[start..end], radix) {
            Ok(number) => (number.to_le_bytes()[0], end),
            Err(_) => named.map_or((b'\\', 0), |index| (b"\x07\x08\x1b\x0c\n\r\t\x0b\\"[index], 1)),
        };
        result.extend(before.chars().chain([byte.into()]));
        text = &escape[length..];
    }
    result + text
}

pub(super) fn echo(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let is_option = |word: &&&str| word.len() > 1 && word.trim_end_matches(['n', 'e', 'E']) == "-";
    let (options, words) = call.words.split_at(call.words.iter().take_while(is_option).count());
    let options = options.concat();
    let text = words.join(" ") + if options.contains('n') { "" } else { "\n" };
    run.print(if options.contains('e') {
        unescape(text.split("\\c").next().unwrap_or_default(), true)
    } else {
        text
    });
    Ok(0)
}

pub(super) fn printf(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let [format, values @ ..] = call.words else {
        return Err("usage: printf FORMAT [ARGUMENT...]".to_owned());
    };
    let mut values = values.iter();
    while run.view.spend(format.len()) {
        let (mut rest, remaining) = (*format, values.len());
        while let Some((before, field)) = rest.split_once('%').filter(|_| run.view.spend(0)) {
            let end = field
                .find(|letter: char| letter.is_ascii_alphabetic() || letter == '%')
                .ok_or("invalid format")?;
            let (width, precision) = field[..end].split_once('.').unwrap_or((&field[..end], ""));
            let mut next = || *values.next().unwrap_or(&"");
            let value = match &field[end..=end] {
                "%" => "%".to_owned(),
                "d" | "i" | "u" => integer(next()).to_string(),
                "x" => format!("{:x}", integer(next())),
                "o" => format!("{:o}", integer(next())),
                "f" => {
                    format!("{:.*}", precision.parse().unwrap_or(6).min(20), next().parse().unwrap_or(0.0))
                }
                "b" => unescape(next(), true),
                _ => next().chars().take(precision.parse().unwrap_or(usize::MAX)).collect(),
            };
            let missing = width
                .trim_start_matches('-')
                .parse()
                .unwrap_or(0)
                .min(MAX_OUTPUT)
                .saturating_sub(value.len());
            let padding = if width.starts_with('0') { "0" } else { " " }.repeat(missing);
            run.print(
                unescape(before, false)
                    + &if width.starts_with('-') { value + &padding } else { padding + &value },
            );
            rest = &field[end + 1..];
        }
        run.print(unescape(rest, false));
        if [0, remaining].contains(&values.len()) {
            break;
        }
    }
    Ok(0)
}

pub(super) fn compute(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let first = call.operand(0);
    let text = match call.name {
        "pwd" => format!("{:/<1}", run.scope.directory),
        "basename" => base_name(first).strip_suffix(call.operand(1)).unwrap_or(base_name(first)).to_owned(),
        "dirname" => {
            format!("{:/<1}", first.trim_end_matches('/').rsplit_once('/').map_or(".", |(parent, _)| parent))
        }
        "expr" => evaluate(&call.words.join(" "), &str::to_owned, run.view)?,
        "date" if run.view.spend(100 * first.len()) => {
            let time = call.value("d").and_then(|time| time.strip_prefix('@')?.parse().ok());
            date(first.strip_prefix('+').unwrap_or("%a %b %e %T %Z %Y"), time.unwrap_or(run.view.now))
        }
        "yes" => {
            let line = call.files(0, "y").join(" ");
            format!("{line}\n").repeat(MAX_OUTPUT / (line.len() + 1)) + &line
        }
        _ => {
            let (start, step, last) =
                match call.operands.iter().map(|word| integer(word)).collect::<Vec<_>>()[..] {
                    [start, step, last] => (start, step, last),
                    [start, last] => (start, 1, last),
                    _ => (1, 1, integer(first)),
                };
            let numbers = (start..=last).step_by(step.try_into().unwrap_or(1).max(1));
            numbers.take(MAX_OUTPUT / 4).for_each(|number| run.line(number));
            return Ok(0);
        }
    };
    run.line(&text);
    Ok(u8::from(call.name == "expr" && !is_true(&text)))
}
