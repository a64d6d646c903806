//! One of our hosts mines coins at an address that a feed lists.

use super::Demonstration;
use crate::fleet::{Binaries, admin_program::AdminProgram};
use anyhow::Context as _;
use serde_json::Value;
use std::{
    io::Write as _,
    net::{TcpListener, TcpStream},
};

const FEED: &str = "botnet-servers";
const MINING_LOGIN: &[u8] = br#"{"id":1,"method":"mining.subscribe","params":[]}"#;

impl Demonstration<'_> {
    /// Lists the client that all hosts serve, and lets one host call it. Returns the summary of the alert.
    pub(super) async fn call_listed_address(&mut self, binaries: &Binaries) -> anyhow::Result<String> {
        let (world, admin) = (self.world, AdminProgram::new(self.world, binaries)?);
        let (listed, file) = (world.innocent.address(), world.scratch().join("feed.txt"));
        std::fs::write(&file, format!("{listed}\n"))?;
        admin.add_feed(FEED, &file, world.hosts.len()).await?;
        println!();
        self.print(&format!(
            "FEED: `netguard-admin feeds add {FEED} FILE` lists the client {listed}. Serving it is no alert, but now host 2 is compromised, and mines coins there."
        ));
        let server = world.innocent.within(|| TcpListener::bind((listed, 4444)))??;
        let (host, address) =
            (world.hosts.get(1).context("the world has too few hosts")?, server.local_addr()?);
        let call_until_alerted = |listed: &Value| {
            let alerts: Vec<Value> = listed["alerts"]
                .as_array()?
                .iter()
                .filter(|it| it["kind"] == "compromised")
                .cloned()
                .collect();
            let has = |sign: &str| {
                alerts.iter().any(|it| it["summary"].as_str().is_some_and(|text| text.contains(sign)))
            };
            let is_complete = has(FEED) && has("mining pool");
            if !is_complete {
                host.within(|| {
                    TcpStream::connect(address)?.write_all(MINING_LOGIN).and_then(|()| server.accept())
                })
                .ok()?
                .ok()?;
            }
            is_complete.then_some(alerts)
        };
        let alerts = admin.wait_for(&["alerts"], call_until_alerted).await?;
        let summary =
            alerts.iter().filter_map(|alert| alert["summary"].as_str()).collect::<Vec<_>>().join("; ");
        self.print(&format!("ALERT: {summary}"));
        if alerts.iter().any(|alert| alert["host"] != "host-2") {
            self.record_failure(format!("only host-2 should have an alert that names the feed: {alerts:?}"));
        }
        Ok(summary)
    }
}
