//! Valkey, or Debian's Redis.

use super::{Arrivals, Counterpart, Place, count};
use crate::world::process::Process;
use serde_json::{Value, json};

const PORT: &str = "6379";

#[derive(Debug)]
pub(super) struct Valkey {
    place: Place,
    process: Process,
    /// The command line of its client.
    client: Vec<String>,
}

impl Valkey {
    pub(super) async fn start(place: Place) -> anyhow::Result<Self> {
        let (environment, directory, name) = match place.program("valkey-server/bin/valkey-server") {
            Ok(_) => ("LC_ALL=C".to_owned(), "valkey-server/bin", "valkey"),
            Err(_) => (place.libraries()?, "debian/usr/bin", "redis"),
        };
        let program = |role: &str| place.program(&format!("{directory}/{name}-{role}"));
        let (server, client) = (program("server")?, program("cli")?);
        let command = ["env", &environment, &server, "--bind", "127.0.0.1", "--port", PORT, "--save", ""];
        let process = place.start("valkey", &command, PORT.parse()?).await?;
        Ok(Self { place, process, client: vec![environment, client, "--raw".to_owned()] })
    }
}

impl Counterpart for Valkey {
    fn settings(&self) -> Value {
        json!({ "to": "valkey", "url": format!("valkey://127.0.0.1:{PORT}") })
    }

    /// Returns the keys, each of which is a decision.
    fn events(&self) -> anyhow::Result<Arrivals> {
        let client = self.client.iter().map(String::as_str);
        let keys =
            self.place.namespace.run("env", &client.chain(["KEYS", "netguard:*"]).collect::<Vec<_>>())?;
        Ok(count(
            keys.lines()
                .filter(|line| !line.is_empty() && !line.starts_with("netguard:marker:"))
                .map(str::to_owned),
        ))
    }

    fn check(&mut self) -> anyhow::Result<()> {
        self.process.check()
    }
}
