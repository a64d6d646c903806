//! Commands that describe the machine. They read its files, so that both agree.

use super::{
    call::{Call, Outcome, base_name},
    listing::human,
};
use crate::shell::run::Run;

const CRONTAB: &str = "/var/spool/cron/crontabs/root";

pub(super) fn uname(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let fields = run.view.answer("(uname)");
    let wanted = |options: &str| call.has(options) || (call.options.is_empty() && options == "as");
    let chosen =
        fields.lines().filter_map(|line| line.split_once(' ')).filter(|(options, _)| wanted(options));
    run.line(chosen.map(|(_, value)| value).collect::<Vec<_>>().join(" "));
    Ok(0)
}

pub(super) fn identity(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let name = call.files(0, "root")[0];
    let mut field = |file, (column, key), wanted| {
        let content = run.read(file).unwrap_or_default();
        let row = content.lines().find(|row| row.split(':').nth(column) == Some(key));
        row.and_then(|row| row.split(':').nth(wanted))
            .map(str::to_owned)
            .ok_or(format!("unknown user {name}"))
    };
    let (uid, gid) = (field("/etc/passwd", (0, name), 2)?, field("/etc/passwd", (0, name), 3)?);
    let group = field("/etc/group", (2, &gid), 0)?;
    run.line(match (call.has("u"), call.has("gG"), call.has("n")) {
        (true, _, true) => name.to_owned(),
        (true, ..) => uid,
        (_, true, true) => group,
        (_, true, _) => gid,
        _ => format!("uid={uid}({name}) gid={gid}({group}) groups={gid}({group})"),
    });
    Ok(0)
}

pub(super) fn free(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let kibibytes = |name| run.view.render(&format!("{{memory.{name}}}")).parse::<usize>().unwrap_or(0);
    let [total, free, shared, buffers, cached, available] =
        ["total", "free", "shared", "buffers", "cached", "available"].map(kibibytes);
    let unit = if call.has("g") { 1 << 20 } else { 1 << (10 * u8::from(call.has("m"))) };
    let column = |size: usize| {
        format!(
            "{:>12}",
            if call.has("h") { human(size << 10) } else { ((size + unit / 2) / unit).to_string() }
        )
    };
    let row =
        [total, total.saturating_sub(free + buffers + cached), free, shared, buffers + cached, available]
            .map(column);
    run.print(run.view.answer("(free)").replace('*', &row.concat()));
    Ok(0)
}

/// Finds processes in the answer of `ps`. They survive every signal.
pub(super) fn signal(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let table = run.view.answer("ps");
    let rows = table
        .lines()
        .filter_map(|row| Some((row.get(..5)?.trim(), base_name(row.get(15..)?.split([' ', ':']).next()?))));
    let (processes, mut status) = (rows.rev().collect::<Vec<_>>(), 0);
    for target in &call.operands {
        let found: Vec<_> = processes
            .iter()
            .filter(|(pid, name)| pid == target || name == target)
            .map(|(pid, _)| *pid)
            .collect();
        match (call.name, found.is_empty()) {
            ("pidof", false) => run.line(found.join(" ")),
            (_, false) => {}
            ("kill", _) => status = run.error(1, format!("can't kill pid {target}: No such process")),
            ("killall", _) if !call.has("q") => run.fail(format!("killall: {target}: no process killed")),
            _ => status = 1,
        }
    }
    Ok(status)
}

pub(super) fn crontab(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    if call.has("l") {
        run.read(CRONTAB)
            .map(|table| run.print(table))
            .map_err(|error| format!("can't open 'root': {error}"))?;
    } else if call.has("r") {
        run.call(&["rm", "-f", CRONTAB]);
    } else {
        let table = call.input(run, 0);
        run.save(CRONTAB, &table, false).map(|path| run.view.complete(&path))?;
    }
    Ok(0)
}

/// Remembers a limit or mask, which has no effect, in a variable that no command can list.
pub(super) fn limit(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let name = format!("({} {})", call.name, call.options.keys().next_back().unwrap_or(&'f'));
    match (call.operand(0), run.scope.variable(&name).to_owned()) {
        ("", value) if !value.is_empty() => run.line(value),
        ("", _) if call.name == "umask" => run.line("0022"),
        ("", _) => run.line(if call.has("n") { "1024" } else { "unlimited" }),
        (mask, _) if call.name == "umask" => run.set(&name, &format!("{mask:0>4}"), false),
        (value, _) => run.set(&name, value, false),
    }
    Ok(0)
}
