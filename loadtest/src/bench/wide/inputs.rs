//! Writes the files that the tasks read, and gives the host a history of thirty days.

use crate::{
    bench::single_host::{SingleHost, listed_address},
    logs::ordinary_lines,
    made_up::{month, past::NODE},
};
use anyhow::{Context as _, ensure};
use netguard_coordinator::history::write_history;
use std::{
    fs::{self, File},
    io::{BufWriter, Write as _},
    path::{Path, PathBuf},
};

/// The lines of generated logs in each second.
const LINES_PER_SECOND: u32 = 20;

pub(super) async fn write(host: &mut SingleHost, size: u32) -> anyhow::Result<()> {
    host.write_list("list", 0..size)?;
    host.write_list("feed", size..size * 2)?;
    host.write_list("allowed", size * 2..size * 2 + size / 100)?;
    write_lines(&host.path("gitea.log"), (0..size).map(refusal_of_gitea))?;
    write_jails(&host.path("fail2ban"), size.div_ceil(2_000))?;

    // The first start creates the coordinator.
    host.start().await?;
    host.stop().await?;
    let coordinator = host.data_dir().join("coordinator");
    fs::remove_dir_all(coordinator.join("history"))?;
    let (mut copy, mut written) = (BufWriter::new(File::create(host.path("events.json"))?), Ok(()));
    let events = month::history(size * 10)?.inspect(|record| {
        if written.is_ok() {
            written = writeln!(copy, "{}", record.to_json());
        }
    });
    write_history(&coordinator, NODE, events)?;
    Ok(written.and(copy.flush())?)
}

fn write_lines(path: &Path, mut lines: impl Iterator<Item = impl AsRef<str>>) -> anyhow::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    lines.try_for_each(|line| writeln!(file, "{}", line.as_ref().trim_end()))?;
    Ok(file.flush()?)
}

/// Returns the time of day of a generated line.
fn time_of(number: u32) -> String {
    let second = number / LINES_PER_SECOND;
    format!("{:02}:{:02}:{:02}", second / 3_600, second / 60 % 60, second % 60)
}

/// Repeats each of these logs up to a number of lines, or generates one. Returns the names of the files.
pub(super) fn write_web_logs(host: &SingleHost, lines: u32, real: &[PathBuf]) -> anyhow::Result<Vec<String>> {
    let repeat = |(number, real): (usize, &PathBuf)| {
        let text = fs::read_to_string(real).with_context(|| format!("cannot read {}", real.display()))?;
        ensure!(!text.is_empty(), "{} is empty", real.display());
        let name = format!("web-{number}.log");
        // `replay` takes each step back in time for a later day.
        write_lines(&host.path(&name), text.lines().cycle().take(lines as usize)).map(|()| name)
    };
    if !real.is_empty() {
        return (1..).zip(real).map(repeat).collect();
    }
    let line = |number| {
        let mut line = String::new();
        ordinary_lines::write(
            &mut line,
            number..number + 1,
            &format!("05/Jan/2027:{} +0000", time_of(number)),
        );
        line
    };
    write_lines(&host.path("web.log"), (0..lines).map(line)).map(|()| vec!["web.log".to_owned()])
}

/// Each source is refused ten times.
fn refusal_of_gitea(number: u32) -> String {
    let (time, source) = (time_of(number), listed_address(number / 10));
    format!(
        "2027/01/05 {time} .../web/auth/auth.go:310:SignInPost() [W] Failed authentication attempt for user{number} from \
         {source}:40000: user does not exist"
    )
}

fn write_jails(directory: &Path, count: u32) -> anyhow::Result<()> {
    fs::create_dir_all(directory.join("filter.d"))?;
    for number in 0..count {
        let filter = format!("[Definition]\nfailregex = ^shop{number} refused <HOST>$\n");
        fs::write(directory.join(format!("filter.d/shop{number}.conf")), filter)?;
    }
    let jail = |number| {
        format!("[shop{number}]\nenabled = true\nfilter = shop{number}\nlogpath = /var/log/shop{number}.log")
    };
    write_lines(&directory.join("jail.conf"), (0..count).map(jail))
}
