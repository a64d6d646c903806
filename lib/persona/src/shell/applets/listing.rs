//! Commands that list and describe files.

use super::call::{Call, Outcome, base_name};
use crate::{
    files::{Content, Node},
    persona::DAY,
    shell::{
        pattern::Pattern,
        run::{ITEM, Run},
    },
    template::date,
};

const TERMINAL_WIDTH: usize = 80;

/// Formats a size as the option `-h` does.
pub(super) fn human(bytes: usize) -> String {
    let unit = [(30, 'G'), (20, 'M'), (10, 'K')].into_iter().find(|(shift, _)| bytes >> shift > 0);
    unit.map_or(bytes.to_string(), |(shift, unit)| {
        format!("{:.1}{unit}", bytes as f64 / f64::from(1 << shift))
    })
}

fn kind(node: &Node) -> &'static str {
    match node.content {
        Content::Directory => "d",
        Content::Link(_) => "l",
        Content::Device(_) => "c",
        _ => "f",
    }
}

fn permissions(node: &Node) -> String {
    let letters = if node.mode & 0o1000 == 0 { "rwxrwxrwx" } else { "rwxrwxrwt" }.chars().zip(0..);
    kind(node).replace('f', "-")
        + &letters
            .map(|(letter, bit)| if node.mode & (0o400 >> bit) == 0 { '-' } else { letter })
            .collect::<String>()
}

/// Returns the space that files take on a disk with blocks of 4 KiB.
fn usage(run: &Run<'_, '_>, call: &Call<'_>, paths: impl Iterator<Item = String>) -> String {
    let stored = paths.filter(|path| run.view.node(path).is_ok_and(|node| kind(node) != "l"));
    let bytes: usize = stored.map(|path| run.view.size(&path).next_multiple_of(4096)).sum();
    if call.has("h") { human(bytes) } else { (bytes / 1024).to_string() }
}

fn details(run: &Run<'_, '_>, call: &Call<'_>, name: &str, path: &str) -> Option<String> {
    let (view, node) = (&run.view, run.view.node(path).ok().filter(|_| run.view.spend(1000))?);
    let directories = view
        .list(path)
        .into_iter()
        .filter(|name| view.node(&format!("{path}/{name}")).is_ok_and(Node::is_directory));
    let links = 1 + usize::from(node.is_directory()) + directories.count();
    let size = match node.content {
        Content::Device(minor) => format!("1, {minor:3}"),
        _ if call.has("h") => human(view.size(path)),
        _ => view.size(path).to_string(),
    };
    let time = date(
        if view.now.saturating_sub(node.modified) < 182 * DAY { "%b %e %H:%M" } else { "%b %e  %Y" },
        node.modified,
    );
    let owner = path
        .strip_prefix("/home/")
        .filter(|_| view.scene.common.contains_key(path))
        .and_then(|rest| rest.split('/').next());
    let target =
        if let Content::Link(target) = &node.content { format!(" -> {target}") } else { String::new() };
    Some(format!(
        "{} {links:4} {1:8} {1:8} {size:>9} {time} {name}{target}\n",
        permissions(node),
        owner.unwrap_or("root")
    ))
}

/// Prints names with their paths: in detail, in columns, or one a line.
fn show(run: &mut Run<'_, '_>, call: &Call<'_>, entries: &[(String, String)]) {
    if call.has("l") {
        return run.print(
            entries.iter().filter_map(|(name, path)| details(run, call, name, path)).collect::<String>(),
        );
    }
    let width = entries.iter().map(|(name, _)| name.len()).max().unwrap_or(0) + 2;
    let columns =
        if call.has("C") || (run.has_terminal() && !call.has("1#")) { TERMINAL_WIDTH / width } else { 1 };
    let rows = entries.len().div_ceil(columns.max(1));
    for row in 0..rows {
        run.line(
            entries[row..]
                .iter()
                .step_by(rows)
                .map(|(name, _)| format!("{name:width$}"))
                .collect::<String>()
                .trim_end(),
        );
    }
}

pub(super) fn list(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (mut files, mut directories) = (Vec::new(), Vec::new());
    for name in call.files(0, ".") {
        match run.find(name, !call.has("ld") || name.ends_with('/')) {
            Ok((path, node)) if node.is_directory() && !call.has("d") => {
                let below = if call.has("R") { run.view.walk(&path) } else { vec![String::new()] };
                directories.extend(
                    below.iter().map(|suffix| (format!("{name}{suffix}"), format!("{path}{suffix}"))),
                );
            }
            Ok((path, _)) => files.push((name.to_owned(), path)),
            Err(error) => run.fail(format!("ls: {name}: {error}")),
        }
    }
    directories.retain(|(_, path)| run.view.node(path).is_ok_and(Node::is_directory));
    directories.sort();
    files.sort();
    show(run, call, &files);
    for (index, (name, path)) in directories.iter().enumerate() {
        if call.operands.len() > 1 || call.has("R") {
            run.line(format!("{}{name}:", if index + files.len() > 0 { "\n" } else { "" }));
        }
        let names =
            [".", ".."].map(String::from).into_iter().filter(|_| call.has("a")).chain(run.view.list(path));
        let visible = names.filter(|name| call.has("aA") || !name.starts_with('.'));
        let entries: Vec<_> = visible
            .filter_map(|name| run.view.resolve(path, &name, false).ok().map(|path| (name, path)))
            .collect();
        if call.has("l") {
            run.line(format!("total {}", usage(run, call, entries.iter().map(|(_, path)| path.clone()))));
        }
        show(run, call, &entries);
    }
    Ok(0)
}

/// Knows `-name`, `-iname`, `-type`, `-perm` and `-maxdepth`. Several names are alternatives.
pub(super) fn find(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (roots, tests) =
        call.words.split_at(call.words.iter().take_while(|word| !word.starts_with(['-', '('])).count());
    let values = |test| tests.windows(2).filter(move |pair| pair[0] == test).map(|pair| pair[1]);
    let names: Vec<_> =
        values("-name").chain(values("-iname")).take(32).map(|glob| Pattern::glob(glob, run.view)).collect();
    let depth = values("-maxdepth").find_map(|depth| depth.parse().ok()).unwrap_or(usize::MAX);
    let mode = values("-perm")
        .next()
        .map_or(0, |mode| u32::from_str_radix(mode.trim_start_matches(['-', '/']), 8).unwrap_or(0o4000));
    let wanted = values("-type").next();
    for root in if roots.is_empty() { &["."] } else { roots } {
        let found = run.find(root, true).map(|(path, _)| path);
        let Ok(path) = found.map_err(|error| run.fail(format!("find: {root}: {error}"))) else { continue };
        for suffix in run.view.walk(&path).iter().filter(|suffix| suffix.matches('/').count() <= depth) {
            let (node, name) =
                (run.view.node(&format!("{path}{suffix}"))?, format!("{root}{suffix}").replace("//", "/"));
            let named = names.is_empty() || names.iter().any(|glob| glob.matches(base_name(&name), run.view));
            if named && node.mode & mode == mode && wanted.is_none_or(|wanted| wanted == kind(node)) {
                run.line(name);
            }
        }
    }
    Ok(0)
}

pub(super) fn describe(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    for name in call.files(0, ".") {
        let line = match (call.name, run.find(name, call.name == "realpath" || call.has("fL"))) {
            ("readlink", Ok((_, Node { content: Content::Link(target), .. }))) => target.clone(),
            ("readlink", found) if found.is_err() || !call.has("f") => return Ok(1),
            ("stat", Err(error)) => return Err(format!("can't stat '{name}': {error}")),
            (_, Err(error)) => return Err(format!("{name}: {error}")),
            ("du", Ok((path, _))) => format!(
                "{}\t{name}",
                usage(run, call, run.view.walk(&path).iter().map(|suffix| path.clone() + suffix))
            ),
            ("stat", Ok((path, node))) => {
                let format = call
                    .value("c")
                    .map_or_else(|| run.view.answer("(stat)").trim_end().to_owned(), str::to_owned);
                run.view.spend(4 * ITEM * (format.len() + 10)).then_some(()).ok_or("out of memory")?;
                let fields = [
                    ("%s", run.view.size(&path).to_string()),
                    ("%b", (run.view.size(&path).div_ceil(4096) * 8).to_string()),
                    ("%i", run.view.persona.number(&path, 100_000, 999_999).to_string()),
                    ("%F", if node.is_directory() { "directory" } else { "regular file" }.to_owned()),
                    ("%a", format!("{:o}", node.mode)),
                    ("%A", permissions(node)),
                    ("%U", "root".to_owned()),
                    ("%Y", node.modified.to_string()),
                    ("%y", date("%F %T.000000000 +0000", node.modified)),
                    ("%n", name.to_owned()),
                ];
                fields.iter().fold(format, |text, (field, value)| text.replace(field, value))
            }
            (_, Ok((path, _))) => format!("{path:/<1}"),
        };
        run.line(line);
    }
    Ok(0)
}
