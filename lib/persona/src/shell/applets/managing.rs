//! Commands that create, change and remove files.

use super::call::{Call, Outcome, base_name};
use crate::{
    files::{Content, Errno, MAX_PATH, MAX_SOURCE_BYTES, MISSING, Node},
    shell::run::Run,
};

const EXISTS: Errno = "File exists";

/// Applies a command to each of its files.
pub(super) fn each(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let input = if call.name == "tee" { run.read("-")? } else { String::new() };
    run.print(&input);
    for name in call.operands.iter().skip(usize::from(call.name.starts_with("ch"))) {
        let plain = |error| format!("{name}: {error}");
        let result = match (call.name, run.find(name, false).map(|(path, node)| (path, node.is_directory())))
        {
            ("mkdir", _) => make_directory(run, name, call.has("p"))
                .map_err(|error| format!("can't create directory '{name}': {error}")),
            ("tee", _) | ("touch", Err(_)) => run.save(name, &input, call.has("a")).map(drop).map_err(plain),
            ("touch" | "chown" | "chgrp", found) => found.map(drop).map_err(plain),
            ("rmdir", Err(error)) => Err(format!("'{name}': {error}")),
            ("rmdir", Ok((_, false))) => Err(format!("'{name}': Not a directory")),
            ("rmdir", Ok((path, _))) if !run.view.list(&path).is_empty() => {
                Err(format!("'{name}': Directory not empty"))
            }
            ("rm", Err(MISSING)) if call.has("f") => Ok(()),
            ("rm" | "unlink", Ok((_, true))) if !call.has("rR") => Err(format!("'{name}' is a directory")),
            (_, found) => found
                .and_then(|(path, _)| run.view.remove(&path))
                .map_err(|error| format!("can't remove '{name}': {error}")),
        };
        result.unwrap_or_else(|message| run.fail(format!("{}: {message}", call.name)));
    }
    Ok(0)
}

fn make_directory(run: &mut Run<'_, '_>, name: &str, parents: bool) -> Result<(), Errno> {
    for end in name.match_indices('/').map(|(end, _)| end + 1).filter(|_| parents).chain([name.len()]) {
        let path = run.path(&name[..end], true)?;
        match run.view.node(&path) {
            Ok(node) => (parents && node.is_directory()).then_some(()).ok_or(EXISTS)?,
            Err(_) => run.view.put(&path, Content::Directory, 0o755)?,
        }
    }
    Ok(())
}

pub(super) fn transfer(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let [sources @ .., target] = &call.operands[..] else { return Ok(1) };
    let (moves, into) =
        (call.name == "mv", run.find(target, true).is_ok_and(|(_, node)| node.is_directory()));
    for source in sources {
        let name = if into { format!("{target}/{}", base_name(source)) } else { target.to_string() };
        let refused = |error| format!("can't create '{name}': {error}");
        let to = run.path(&name, false).map_err(refused)?;
        if call.name == "ln" && run.view.node(&to).is_ok() && !call.has("f") {
            return Err(format!("{name}: {EXISTS}"));
        } else if call.has("s") && source.len() <= MAX_PATH {
            run.view.put(&to, Content::Link(source.to_string()), 0o777).map_err(refused)?;
            continue;
        }
        let verb = if moves { "rename" } else { "stat" };
        let (from, node) =
            run.find(source, !moves).map_err(|error| format!("can't {verb} '{source}': {error}"))?;
        if node.is_directory() && !moves && !call.has("rRa") {
            return Err(format!("omitting directory '{source}'"));
        } else if format!("{to}/").starts_with(&format!("{from}/")) {
            return Err(format!("'{source}' and '{name}' are the same file"));
        }
        let copy = |suffix: String| Some((run.view.node(&format!("{from}{suffix}")).ok()?.clone(), suffix));
        let nodes: Vec<_> = run.view.walk(&from).into_iter().filter_map(copy).collect();
        run.view.spend(nodes.iter().map(|(node, _)| node.written().len()).sum());
        if moves {
            run.view.remove(&from)?;
        }
        for (Node { content, mode, .. }, suffix) in nodes {
            let content =
                if matches!(content, Content::Device(_)) { Content::Written(Vec::new()) } else { content };
            run.view.put(&format!("{to}{suffix}"), content, mode).map_err(refused)?;
        }
    }
    Ok(0)
}

/// Applies an octal or symbolic mode.
fn changed_mode(old: u32, change: &str) -> Option<u32> {
    let apply = |mode: u32, clause: &str| {
        let (users, rights) = clause.split_once(['+', '-', '='])?;
        let bits = |text: &str, table: [(char, u32); 4]| {
            text.chars().try_fold(0, |all, letter| Some(all | table.iter().find(|row| row.0 == letter)?.1))
        };
        let mask = bits(&format!("{users:a<1}"), [('u', 0o4700), ('g', 0o2070), ('o', 0o7), ('a', 0o6777)])?;
        let rights = mask & bits(rights, [('r', 0o444), ('w', 0o222), ('x', 0o111), ('s', 0o6000)])?;
        let kept = if clause.contains('=') { mode & !mask } else { mode };
        Some(if clause.contains('-') { kept & !rights } else { kept | rights })
    };
    u32::from_str_radix(change, 8).ok().or_else(|| change.split(',').try_fold(old, apply))
}

pub(super) fn change_mode(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let mut words = call.words.iter().filter(|word| !matches!(**word, "-R" | "-f" | "-v"));
    let change = words.next().unwrap_or(&"");
    for name in words {
        match run.find(name, true) {
            Ok((path, node)) => {
                run.view.spend(20 * change.len());
                let mode = changed_mode(node.mode, change).ok_or(format!("invalid mode '{change}'"))?;
                run.view
                    .put(&path, node.content.clone(), mode)
                    .map_err(|error| format!("{name}: {error}"))?;
            }
            Err(error) => run.fail(format!("chmod: {name}: {error}")),
        }
    }
    Ok(0)
}

pub(super) fn copy_blocks(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let value = |key: &str| call.words.iter().find_map(|word| word.strip_prefix(key));
    let number = |key| {
        let shift = [('k', 10), ('K', 10), ('M', 20), ('G', 30)]
            .into_iter()
            .find(|(unit, _)| value(key).is_some_and(|text| text.ends_with(*unit)));
        value(key)?
            .trim_end_matches(char::is_alphabetic)
            .parse::<usize>()
            .ok()?
            .checked_mul(1 << shift.unwrap_or_default().1)
    };
    let (input, size) = (value("if=").unwrap_or("-"), number("bs=").unwrap_or(512).max(1));
    let mut content = run.read(input).map_err(|error| format!("can't open '{input}': {error}"))?;
    let [skip, length] = [("skip=", 0), ("count=", usize::MAX)]
        .map(|(key, default)| number(key).unwrap_or(default).saturating_mul(size));
    if run.find(input, true).is_ok_and(|(_, node)| matches!(node.content, Content::Device(_))) {
        content = content.chars().cycle().take(length.min(MAX_SOURCE_BYTES)).collect();
    }
    run.view.spend(content.len());
    let copied: String = content.chars().skip(skip).take(length).collect();
    match value("of=") {
        Some(output) => {
            _ = run.save(output, &copied, false).map_err(|error| format!("can't open '{output}': {error}"))?
        }
        None => run.print(&copied),
    }
    let records = format!("{}+{}", copied.chars().count() / size, (copied.chars().count() % size).min(1));
    run.note(&format!("{records} records in\n{records} records out"));
    Ok(0)
}

pub(super) fn temporary(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let random = run.view.persona.value(&format!("hex 6 {} {}", run.view.now, run.view.source.changes.bytes));
    let name = call.files(0, "/tmp/tmp.XXXXXX")[0].replace("XXXXXX", &random);
    run.line(&name);
    Ok(run.call(&[if call.has("d") { "mkdir" } else { "touch" }, &name]))
}

/// Reports an archive, and calls it damaged: nothing is unpacked. A new archive stays empty.
pub(super) fn unpack(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let mode = call.words.first().filter(|_| call.name == "tar").unwrap_or(&"-");
    let name = call.operand(usize::from(!mode.starts_with('-')));
    if mode.contains('c') {
        return Ok(run.call(&["touch", name]));
    }
    let (path, _) = run.find(name, true).map_err(|error| format!("can't open '{name}': {error}"))?;
    run.view.complete(&path);
    Err("short read".to_owned())
}
