//! A web console that people reach from outside the world: its port was opened before the lab entered the world.

use super::{
    Binaries, Telemetry,
    admin_client::{AdminClient, request_id},
    coordinators::{agents_address, write_config},
    path_to_string,
    relays::token,
};
use crate::world::{World, process::Process};
use anyhow::{Context, bail};
use netguard_proto::{REQUEST_ID_METADATA, SIGN_IN_LINK_PATH, v1::SetPersonRequest};
use rustix::io::{FdFlags, fcntl_setfd};
use serde_json::{Value, json};
use std::{
    io,
    net::{Ipv4Addr, TcpListener},
    os::fd::AsRawFd as _,
};
use tonic::{Request, metadata::MetadataValue};

/// The port of a console, and any other one if it is taken.
const PORTS: [u16; 2] = [netguard_console::config::PORT, 0];

/// Opens the port of a console on the loopback address. It has to be called before the lab enters its world.
///
/// Errors: there is no free port.
pub fn open_port() -> io::Result<TcpListener> {
    let [usual, any] = PORTS.map(|port| (Ipv4Addr::LOCALHOST, port));
    TcpListener::bind(usual).or_else(|_| TcpListener::bind(any))
}

/// A running console. Dropping it ends the process.
#[derive(Debug)]
pub struct Console {
    /// The address that people open.
    pub url: String,
    process: Process,
}

impl Console {
    /// Enrols and starts a console in the control namespace. It answers on `port`.
    ///
    /// Errors: the program is missing or does not start.
    pub async fn start(
        world: &World,
        binaries: &Binaries,
        admin: &AdminClient,
        port: TcpListener,
        log: &str,
    ) -> anyhow::Result<Self> {
        Self::start_with(world, binaries, admin, port, log, "console", json!({})).await
    }

    /// Starts a console with a name of its own. `settings` is an object with further keys of `console.yaml`.
    ///
    /// Errors: the program is missing or does not start.
    pub async fn start_with(
        world: &World,
        binaries: &Binaries,
        admin: &AdminClient,
        port: TcpListener,
        log: &str,
        name: &str,
        settings: Value,
    ) -> anyhow::Result<Self> {
        let program = binaries.path("netguard-console")?;
        let coordinators: Vec<_> = world.coordinators.iter().map(agents_address).collect();
        let server = coordinators.first().context("the world has no coordinators")?;
        let data_dir = path_to_string(&world.scratch().join(name))?;
        let token = token(admin, "console", name).await?;
        let enrol = ["enroll", "--server", server, "--token", &token, "--data-dir", &data_dir];
        world.control.run(&program, &enrol).context("the console cannot enrol")?;
        let Value::Object(mut config) = settings else { bail!("the settings of {name} are no object") };
        config.insert("coordinators".to_owned(), coordinators.into());
        config.insert("data_dir".to_owned(), data_dir.into());
        config.entry("metrics").or_insert_with(|| "127.0.0.1:0".into());
        config.insert("telemetry".to_owned(), serde_json::to_value(Telemetry::with_log_filter(log))?);
        let config = write_config(world.scratch(), name, &config)?;

        let url = format!("http://{}", port.local_addr()?);
        // The process inherits the port. No other one is started before the lab closes its own copy.
        fcntl_setfd(&port, FdFlags::empty())?;
        let mut command = world.control.command(&program);
        command.args(["run", "--config", &config]);
        command.env("LISTEN_FDS", "1").env("LISTEN_FDS_FIRST_FD", port.as_raw_fd().to_string());
        let process = Process::spawn(command, world.scratch(), name)?;
        drop(port);
        Ok(Self { url, process })
    }

    /// Adds an owner, and returns the link with which this person signs in.
    pub async fn add_owner(&self, admin: &AdminClient, name: &str) -> anyhow::Result<String> {
        self.add_person(admin, name, "owner").await
    }

    /// Adds a person with the role `viewer`, `operator` or `owner`, and returns the link with which this person signs in.
    pub async fn add_person(&self, admin: &AdminClient, name: &str, role: &str) -> anyhow::Result<String> {
        let person = SetPersonRequest { name: name.to_owned(), ..SetPersonRequest::default() };
        let add = SetPersonRequest { add: true, role: format!("admin:{role}"), ..person.clone() };
        let id = request_id();
        admin
            .call("people add", |mut client| {
                // A busy cluster may do it and answer too late, so the request is recognised when it comes again.
                let mut request = Request::new(add.clone());
                request.metadata_mut().insert_bin(REQUEST_ID_METADATA, MetadataValue::from_bytes(&id));
                async move { client.set_person(request).await }
            })
            .await?;
        let linked = admin
            .call("people link", |mut client| {
                let request = SetPersonRequest { link: true, ..person.clone() };
                async move { client.set_person(request).await }
            })
            .await?;
        Ok(format!("{}{SIGN_IN_LINK_PATH}{}", self.url, linked.link))
    }

    #[must_use]
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Fails if the console has ended.
    pub fn check(&mut self) -> anyhow::Result<()> {
        self.process.check()
    }
}
