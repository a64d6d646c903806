//! Commands that read files or their input, and print them in another form.

use super::{
    call::{Call, Outcome},
    printing::unescape,
};
use crate::shell::{
    arithmetic::integer,
    run::{MAX_OUTPUT, Run, bytes, text},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use data_encoding::HEXLOWER;
use sha2::Digest;

pub(super) fn convert(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    for (file, content) in call.inputs(run, 0) {
        let (lines, sum) = (content.split_terminator('\n'), |digest: &[u8]| {
            format!("{}  {file}\n", HEXLOWER.encode(digest))
        });
        run.print(match call.name {
            "tac" => lines.rev().flat_map(|line| [line, "\n"]).collect(),
            "rev" => lines.flat_map(|line| line.chars().rev().chain(['\n'])).collect(),
            "md5sum" => sum(&<md5::Md5 as md5::Digest>::digest(bytes(&content))),
            "sha256sum" => sum(&sha2::Sha256::digest(bytes(&content))),
            "sha512sum" => sum(&sha2::Sha512::digest(bytes(&content))),
            "base64" if call.has("d") || call.words.contains(&"--decode") => text(
                &BASE64_STANDARD.decode(content.replace(['\n', '\r', ' '], "")).or(Err("truncated input"))?,
            ),
            "base64" => match (BASE64_STANDARD.encode(bytes(&content)), call.number("w").unwrap_or(76)) {
                (encoded, 0) => encoded,
                (encoded, width) => encoded
                    .as_bytes()
                    .chunks(width)
                    .flat_map(|row| row.iter().chain(b"\n"))
                    .map(|byte| char::from(*byte))
                    .collect(),
            },
            _ if call.has("n") => {
                lines.zip(1..).map(|(line, number)| format!("{number:6}\t{line}\n")).collect()
            }
            _ => content,
        });
    }
    Ok(0)
}

pub(super) fn dump(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let mut content = bytes(&call.input(run, 0));
    content.truncate(call.number("nNl").unwrap_or(usize::MAX).min(MAX_OUTPUT / 4));
    run.view.spend(50 * content.len());
    for (row, offset) in content.chunks(if call.has("p") { 30 } else { 16 }).zip((0..).step_by(16)) {
        let groups = |bytes: &[u8], size| {
            bytes.chunks(size).map(|group| HEXLOWER.encode(group)).collect::<Vec<_>>().join(" ")
        };
        let shown: String =
            row.iter().map(|byte| if (32..127).contains(byte) { char::from(*byte) } else { '.' }).collect();
        let swapped: Vec<_> = row.chunks(2).flat_map(|pair| [*pair.get(1).unwrap_or(&0), pair[0]]).collect();
        let (left, right) = row.split_at(row.len().min(8));
        run.line(match call.name {
            "xxd" if call.has("p") => HEXLOWER.encode(row),
            "xxd" => format!("{offset:08x}: {:41}{shown}", groups(row, 2)),
            "od" if call.has("A") => format!(" {}", groups(row, 1)),
            "od" => format!("{offset:07o} {}", groups(row, 1)),
            _ if call.has("C") => {
                format!("{offset:08x}  {:25}{:25}|{shown}|", groups(left, 1), groups(right, 1))
            }
            _ => format!("{offset:07x} {:39}", groups(&swapped, 2)),
        });
    }
    match call.name {
        "hexdump" if !content.is_empty() => {
            run.line(format!("{:01$x}", content.len(), 7 + usize::from(call.has("C"))))
        }
        "od" if !call.has("A") => run.line(format!("{:07o}", content.len())),
        _ => {}
    }
    Ok(0)
}

pub(super) fn ends(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (count, inputs) = (call.number("cn#").unwrap_or(10), call.inputs(run, 0));
    let bytewise = call.has("c");
    for (index, (file, content)) in inputs.iter().enumerate() {
        if call.operands.len() > 1 {
            run.line(format!("{}==> {file} <==", "\n".repeat(index.min(1))));
        }
        let items = content.split_inclusive(|letter| bytewise || letter == '\n');
        let kept: String = match call.value("cn") {
            _ if call.name == "head" => items.take(count).collect(),
            Some(start) if start.starts_with('+') => items.skip(count.saturating_sub(1)).collect(),
            _ => items.clone().skip(items.count().saturating_sub(count)).collect(),
        };
        run.print(kept);
    }
    if inputs.is_empty() && call.name == "tail" { Err("no files".to_owned()) } else { Ok(0) }
}

pub(super) fn count(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let measure = |text: &str| {
        [text.matches('\n').count(), text.split_ascii_whitespace().count(), text.chars().count()]
    };
    let mut rows: Vec<_> =
        call.inputs(run, 0).iter().map(|(file, content)| (*file, measure(content))).collect();
    if call.operands.len() > 1 {
        rows.push(("total", [0, 1, 2].map(|column| rows.iter().map(|row| row.1[column]).sum())));
    }
    let width = if call.options.len() == 1 && call.operands.len() < 2 { 0 } else { 9 };
    for (file, counts) in rows {
        let chosen = counts
            .iter()
            .zip(["l", "w", "cm"])
            .filter(|(_, option)| call.options.is_empty() || call.has(option));
        let columns = chosen
            .map(|(count, _)| format!("{count:width$}"))
            .chain(call.operands.first().map(|_| file.to_owned()));
        run.line(columns.collect::<Vec<_>>().join(" "));
    }
    Ok(0)
}

pub(super) fn order(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let content = call.input(run, 0);
    let mut lines: Vec<_> = content.split_terminator('\n').collect();
    if call.name == "sort" && run.view.spend(200 * lines.len()) {
        let column = call.value("k").and_then(|key| usize::try_from(integer(key)).ok()?.checked_sub(1));
        let separator = call.value("t").and_then(|text| text.chars().next()).unwrap_or(' ');
        lines.sort_by_cached_key(|line| {
            let key = column.map_or(Some(*line), |column| {
                line.split(separator).filter(|field| !field.is_empty()).nth(column)
            });
            (key.filter(|_| call.has("n")).map(integer), key, *line)
        });
    }
    if call.has("r") {
        lines.reverse();
    }
    for equal in lines.chunk_by(|left, right| left == right && (call.name == "uniq" || call.has("u"))) {
        if equal.len() > 1 || !call.has("d") {
            run.line(if call.has("c") {
                format!("{:7} {}", equal.len(), equal[0])
            } else {
                equal[0].to_owned()
            });
        }
    }
    Ok(0)
}

pub(super) fn cut(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let list = call.value("fcb").ok_or("expected a list of bytes, characters, or fields")?;
    let bounds = list.split(',').take(16).map(|range| range.split_once('-').unwrap_or((range, range)));
    let ranges: Vec<_> =
        bounds.map(|(low, high)| low.parse().unwrap_or(1)..=high.parse().unwrap_or(u32::MAX)).collect();
    let delimiter =
        if call.has("f") { call.value("d").and_then(|text| text.get(..1)).unwrap_or("\t") } else { "" };
    let content = call.input(run, 0);
    run.view.spend(4 * content.len());
    for line in content.split_terminator('\n') {
        // Splitting at the empty text begins with an empty field, which gets the position 0.
        let fields = line.split(delimiter).zip(u32::from(call.has("f"))..);
        let chosen = fields.filter(|(_, position)| ranges.iter().any(|range| range.contains(position)));
        let chosen = chosen.map(|(field, _)| field).collect::<Vec<_>>().join(delimiter);
        run.line(if line.contains(delimiter) { &chosen } else { line });
    }
    Ok(0)
}

pub(super) fn translate(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let classes = [
        ("lower", "a-z"),
        ("upper", "A-Z"),
        ("digit", "0-9"),
        ("alpha", "A-Za-z"),
        ("alnum", "0-9A-Za-z"),
        ("space", "\t-\r "),
    ];
    let [from, to] = [0, 1].map(|index| {
        let named = |set: String, (name, ranges)| set.replace(&format!("[:{name}:]"), ranges);
        let (written, mut set) =
            (bytes(&classes.into_iter().fold(unescape(call.operand(index), false), named)), Vec::new());
        let mut rest = &written[..];
        while let [low, b'-', high, after @ ..] | [low @ high, after @ ..] = rest
            && set.len() < 256
        {
            set.extend(*low..=*high);
            rest = after;
        }
        set
    });
    let (mut positions, complement) = ([None; 256], call.has("c"));
    from.iter().enumerate().for_each(|(position, byte)| positions[usize::from(*byte)] = Some(position));
    let position = |byte: u8| positions[usize::from(byte)].xor(complement.then_some(usize::MAX));
    let (delete, squeeze, mut output) = (call.has("d"), call.has("s"), Vec::new());
    for byte in bytes(&run.read("-")?) {
        let new = position(byte).and_then(|position| to.get(position).or(to.last())).unwrap_or(&byte);
        if position(byte).is_none() || !(delete || (squeeze && output.last() == Some(new))) {
            output.push(*new);
        }
    }
    run.print(text(&output));
    Ok(0)
}
