//! The program `netguard-admin`, as an operator uses it.

use super::{Binaries, coordinators::agents_address, path_to_string};
use crate::world::{World, namespace::Namespace};
use anyhow::{Context, ensure};
use netguard_testkit::waiting::Wait;
use serde_json::Value;
use std::{path::Path, time::Duration};

/// Time limit for a condition, such as that sensors use new rules.
const DEADLINE: Duration = Duration::from_secs(300);

/// The program with the rights of an owner, in the control namespace.
#[derive(Debug)]
pub struct AdminProgram {
    control: Namespace,
    program: String,
    /// The arguments before the command.
    connection: Vec<String>,
}

impl AdminProgram {
    pub fn new(world: &World, binaries: &Binaries) -> anyhow::Result<Self> {
        Self::at(&world.coordinators, world, binaries)
    }

    /// Uses only some of the coordinators.
    pub fn at(coordinators: &[Namespace], world: &World, binaries: &Binaries) -> anyhow::Result<Self> {
        let servers: Vec<_> = coordinators.iter().map(agents_address).collect();
        let owner = path_to_string(&world.scratch().join("owner"))?;
        let connection = ["--server", &servers.join(","), "--identity", &owner, "-o", "json"];
        Ok(Self {
            control: world.control.clone(),
            program: binaries.path("netguard-admin")?,
            connection: connection.map(str::to_owned).into(),
        })
    }

    /// Runs a command and returns the JSON that it prints.
    pub fn run(&self, command: &[&str]) -> anyhow::Result<Value> {
        parse(&self.print(command)?, command)
    }

    /// Runs a command and returns the JSON in each line that it prints.
    pub fn run_lines(&self, command: &[&str]) -> anyhow::Result<Vec<Value>> {
        self.print(command)?.lines().map(|line| parse(line, command)).collect()
    }

    /// Repeats a command until `find` returns something for its JSON. A command that fails is repeated too.
    pub async fn wait_for<T>(
        &self,
        command: &[&str],
        find: impl Fn(&Value) -> Option<T>,
    ) -> anyhow::Result<T> {
        let wait = Wait::at_most(DEADLINE);
        loop {
            let shown = self.run(command);
            if let Some(found) = shown.as_ref().ok().and_then(&find) {
                return Ok(found);
            }
            ensure!(
                wait.pause().await,
                "after {DEADLINE:?}, `{}` still prints {}",
                command.join(" "),
                shown?
            );
        }
    }

    /// Uploads a list that may have private addresses, and waits until this number of sensors uses it.
    pub async fn add_feed(&self, name: &str, file: &Path, sensors: usize) -> anyhow::Result<()> {
        self.run(&["feeds", "add", name, &path_to_string(file)?, "--allow-reserved", "--confidence", "90"])?;
        self.wait_for(&["feeds", "show", name], |feed| (feed["sensors"] == sensors).then_some(())).await
    }

    /// Returns the lines that `proxy-config` prints for each place, for nginx those with Lua.
    pub(crate) fn proxy_config(&self, proxy: &str) -> anyhow::Result<Vec<String>> {
        let printed = self.run(&["proxy-config", proxy, "--form", "lua"])?;
        Ok(printed["snippets"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|it| it["lines"].as_str())
            .map(str::to_owned)
            .collect())
    }

    fn print(&self, command: &[&str]) -> anyhow::Result<String> {
        let connection = self.connection.iter().map(String::as_str);
        let arguments: Vec<&str> = connection.chain(command.iter().copied()).collect();
        self.control.run(&self.program, &arguments)
    }

    /// Gives a directory of log rules to this number of sensors, which are all, and waits until they use it.
    pub async fn add_rules(&self, name: &str, directory: &Path, sensors: usize) -> anyhow::Result<()> {
        self.run(&["content", "add", &path_to_string(directory)?, "--name", name, "--type", "log-rules"])?;
        let wait = Wait::at_most(DEADLINE);
        loop {
            // Some sensors try new rules first. Nobody has to wait for that here.
            let promoted = self.run(&["content", "promote", name]);
            let shown = self.run(&["content", "show", name])?;
            let listed =
                shown.get("sensors").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
            let version = |sensor: &&Value| sensor.get("version").and_then(Value::as_u64) > Some(0);
            if listed.iter().filter(version).count() >= sensors {
                return Ok(());
            }
            ensure!(
                wait.pause().await,
                "not all sensors use the rules {name} after {DEADLINE:?}: {shown}, {promoted:?}"
            );
        }
    }
}

fn parse(printed: &str, command: &[&str]) -> anyhow::Result<Value> {
    serde_json::from_str(printed).with_context(|| format!("{} printed no JSON", command.join(" ")))
}
