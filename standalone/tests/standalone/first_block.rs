//! Runs the commands of docs/first-block.md, and compares what they print with the page.

use crate::one_host::{data_dir, eventually};
use anyhow::Context as _;
use netguard_testkit::requirements::has_root;
use netguard_world::{in_world, process::Process};
use std::path::Path;

const PAGE: &str = include_str!("../../../docs/first-block.md");

/// Returns the words of a text that are the same in every run: no numbers, ids, times or names of hosts.
fn lasting_words(text: &str) -> Vec<&str> {
    text.split_whitespace()
        .filter(|word| !word.contains(|sign: char| sign.is_ascii_digit() || sign == '…'))
        .collect()
}

/// Returns whether a line of the output has the words of a line of the page, in their order.
fn prints(output: &str, line: &str) -> bool {
    output.lines().any(|printed| {
        let mut words = printed.split_whitespace();
        lasting_words(line).iter().all(|expected| words.any(|word| word == *expected))
    })
}

#[tokio::test]
async fn the_commands_of_the_first_page_print_what_it_shows() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let (server, attacker) = (&world.hosts[0], &world.attackers[0]);
        let programs = Path::new(env!("CARGO_BIN_EXE_netguard")).parent().context("no directory")?.display();
        let (scratch, data) = (world.scratch().display(), data_dir(world));
        let environment = format!(
            "export PATH={programs}:$PATH TMPDIR={scratch} no_proxy='*' NETGUARD_DATA_DIR={}",
            data.display()
        );
        let page = PAGE
            .replace("192.0.2.1", &server.address().to_string())
            .replace("203.0.113.7", &attacker.address().to_string());
        let (mut started, mut checked) = (Vec::new(), 0);
        for block in page.split("```console\n").skip(1).filter_map(|rest| rest.split("```").next()) {
            let (first, shown) = block.split_once('\n').context("no command")?;
            let (prompt, command) = first.split_once("$ ").context("no prompt")?;
            let host = if prompt == "attacker" { attacker } else { server };
            let script = format!("{environment}; exec {} 2>&1", command.trim_start_matches("sudo "));
            if command.contains("netguard run") || command.contains("http.server") {
                let process = Process::start(
                    host,
                    world.scratch(),
                    &format!("terminal-{checked}"),
                    "sh",
                    &["-c", &script],
                )?;
                eventually(command, &process, || {
                    shown.lines().all(|line| prints(&process.output(), line)).then_some(())
                })
                .await?;
                started.push(process);
            } else {
                let mut output = String::new();
                let printed = eventually(command, &started[0], || {
                    output =
                        String::from_utf8(host.command("sh").args(["-c", &script]).output().ok()?.stdout)
                            .ok()?;
                    shown.lines().all(|line| prints(&output, line)).then_some(())
                })
                .await;
                printed.with_context(|| output)?;
            }
            checked += 1;
        }
        assert_eq!(checked, PAGE.matches("$ ").count());
        Ok(())
    })
    .await
}
