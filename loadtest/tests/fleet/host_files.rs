//! Hosts of the lab have files of their own, with a real journal.

use anyhow::{Context as _, ensure};
use netguard_lab::world::{host_files::HostFiles, in_world_with_hosts};
use netguard_testkit::requirements::has_root;
use std::path::Path;

#[tokio::test]
async fn a_host_has_its_own_logs_and_journal_and_the_machine_sees_none_of_them() {
    if !has_root() {
        return;
    }
    in_world_with_hosts(2, async |world| {
        let mut hosts = Vec::new();
        for (number, namespace) in world.hosts.iter().enumerate() {
            let mut files =
                HostFiles::create(namespace, world.scratch().join(format!("files-{number}"))).await?;
            files.start_journal().await?;
            hosts.push(files);
        }
        let (one, other) = (hosts.first().context("no host")?, hosts.last().context("no host")?);
        let name = format!("lab-{}", std::process::id());
        one.namespace().run("logger", &["-t", &name, "a message of the first host"])?;
        one.namespace().run("journalctl", &["--sync"])?;
        let read = |host: &HostFiles| {
            host.namespace().run("journalctl", &["--quiet", "--output=cat", "--identifier", &name])
        };
        ensure!(read(one)? == "a message of the first host\n", "{}", read(one)?);
        // Without any entry, journalctl fails or prints nothing, depending on its version.
        ensure!(read(other).unwrap_or_default().is_empty(), "the other host has the message too");

        one.namespace().run("touch", &[&format!("/var/log/{name}")])?;
        ensure!(one.path(&format!("/var/log/{name}")).exists(), "the lab does not find the host's file");
        ensure!(!Path::new("/var/log").join(&name).exists(), "the file is on the machine");
        Ok(())
    })
    .await
    .unwrap();
}
