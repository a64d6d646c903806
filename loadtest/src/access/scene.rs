//! The fleet of the trials, with a website behind a proxy on each host.

use crate::{
    firewalls::{Firewall, FirewallManager},
    fleet::{Binaries, Fleet, Telemetry, admin_program::AdminProgram, path_to_string},
    web::swarm,
    world::{World, namespace::Namespace, process::Process},
};
use anyhow::Context;
use netguard_testkit::{
    servers::proxies,
    waiting::{self, TIMEOUT},
};
use serde_json::json;
use std::{
    fs,
    net::Ipv4Addr,
    path::PathBuf,
    time::{Duration, Instant},
};
use tokio::net::TcpSocket;

pub(super) const HOSTS: [(&str, &str); 4] =
    [("nftables", "nginx"), ("iptables-nft", "caddy"), ("firewalld", "traefik"), ("ufw", "haproxy")];
pub(super) const HOME: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
pub(super) const ABROAD: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 1);
pub(super) const FRONT: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 250);

pub(super) struct Scene<'a> {
    pub(super) world: &'a World,
    pub(super) binaries: &'a Binaries,
    pub(super) admin: AdminProgram,
    pub(super) fleet: Fleet,
    servers: Vec<Process>,
    managers: Vec<FirewallManager>,
}

pub(super) fn database_file(world: &World) -> PathBuf {
    world.scratch().join("location.db")
}

/// Writes a database of locations in which Germany has this IPv4 network, and the United States have the rest.
pub(super) fn write_database(world: &World, german: &str) -> anyhow::Result<PathBuf> {
    let networks = [
        ("192.0.0.0/5".parse()?, "US", 64497, ""),
        (german.parse()?, "DE", 64496, ""),
        ("2001:db8::/32".parse()?, "DE", 64496, ""),
    ];
    let path = database_file(world);
    netguard_client::replace::file(&path, &netguard_intel::made_up::database(&networks), 0o644)?;
    Ok(path)
}

/// Waits for a condition, and returns the seconds that this took.
pub(super) async fn until(condition: &str, mut holds: impl AsyncFnMut() -> bool) -> anyhow::Result<f64> {
    let began = Instant::now();
    tokio::time::timeout(TIMEOUT / 2, waiting::until(condition, async || holds().await.then_some(())))
        .await
        .with_context(|| format!("gave up waiting until {condition}"))?;
    Ok(crate::figures::round(began.elapsed().as_secs_f64()))
}

impl<'a> Scene<'a> {
    pub(super) async fn start(world: &'a World, binaries: &'a Binaries, log: &str) -> anyhow::Result<Self> {
        let settings = json!({ "geoip": [write_database(world, "192.0.2.0/24")?] });
        let fleet = Fleet::start_with_coordinator_settings(
            world,
            binaries,
            &Telemetry::with_log_filter(log),
            &settings,
        )
        .await?;
        let mut scene = Self {
            world,
            binaries,
            admin: AdminProgram::new(world, binaries)?,
            fleet,
            servers: Vec::new(),
            managers: Vec::new(),
        };
        ["192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24"]
            .iter()
            .try_for_each(|it| world.route_to(it, &world.innocent))?;
        scene.set(&format!("trusted.fronts=[{FRONT}, cloudflare]"))?;
        scene.shell("mkdir www && cd www && echo '<title>Shop</title>Welcome' >index.html && echo '<feed/>' >news.atom && seq 50000 >large && git init -q code &&
             git -C code -c user.name=lab -c user.email=lab@example.org commit -q --allow-empty -m first && git -C code update-server-info")?;
        for (index, (firewall, proxy)) in HOSTS.into_iter().enumerate() {
            scene.equip(index, firewall, proxy).await.with_context(|| format!("{firewall} and {proxy}"))?;
        }
        scene.fleet.wait_until_ready().await?;
        Ok(scene)
    }

    async fn equip(&mut self, index: usize, firewall: &str, proxy: &str) -> anyhow::Result<()> {
        let (host, scratch, directory) =
            (&mut self.fleet.hosts[index], self.world.scratch(), self.world.scratch().join(proxy));
        let (firewall, network, dir) = (
            Firewall::named(&[firewall.to_owned()])?[0],
            &self.world.hosts[index],
            path_to_string(&directory)?,
        );
        fs::create_dir(&directory)?;
        if proxy == "nginx" {
            fs::write(directory.join("access.log"), "")?;
            host.restart_sensor_with_logs(
                scratch,
                self.binaries,
                Some(json!({ "files": [{ "path": directory.join("access.log"), "program": proxy }] })),
            )
            .await?;
        }
        let (namespace, manager) = firewall.prepare(self.world, &host.namespace).await?;
        match firewall.name {
            "firewalld" => {
                drop(namespace.run("firewall-cmd", &["--add-port=22/tcp", "--add-port=8080/tcp"])?)
            }
            "ufw" => drop(namespace.run("ufw", &["allow", "22,8080/tcp"])?),
            _ => {}
        }
        if let Some(manager) = manager {
            // The manager has mounts of its own. Without the host's id there, the responder would take itself for a clone.
            let id = path_to_string(&host.files.directory().join("machine-id"))?;
            namespace
                .run("sh", &["-c", "[ ! -e /etc/machine-id ] || mount --bind \"$0\" /etc/machine-id", &id])?;
            self.managers.push(manager);
        }
        host.namespace = namespace;
        host.restart_responder_with(
            scratch,
            self.binaries,
            json!({ "backend": firewall.config_value, "forward_auth": { "challenge": "on" } }),
        )
        .await?;
        // The website also stands in for sshd.
        fs::write(directory.join("site.conf"), format!("daemon off; master_process off; user root; pid {dir}/site.pid; error_log stderr; events {{}}
                 http {{ access_log {dir}/../site.log; client_header_timeout 1h;
                 server {{ listen 127.0.0.1:8001; listen 22; root {dir}/../www; location /form {{ return 200; }} }} }}"))?;
        self.servers.push(Process::start(
            network,
            &directory,
            "site",
            "nginx",
            &["-c", &format!("{dir}/site.conf")],
        )?);
        let mut command = network.command(&path_to_string(&proxies::program(proxy))?);
        command.env("HOME", &directory).args(proxies::configure(
            proxy,
            &self.admin.proxy_config(proxy)?,
            Some("127.0.0.1:8001"),
            &directory,
        )?);
        // While a browser starts on the same cores, the scraper has more connections open than nginx allows by default.
        let file = directory.join("proxy.yaml");
        fs::write(
            &file,
            fs::read_to_string(&file)?.replace("events {}", "events { worker_connections 4096; }"),
        )?;
        self.servers.push(Process::spawn(command, &directory, proxy)?);
        until("the website answers", async || self.get(HOME, network, "/", "").await.contains("Welcome"))
            .await
            .map(drop)
    }

    /// Changes a setting of the policy, and returns the answer.
    pub(super) fn set(&self, setting: &str) -> anyhow::Result<String> {
        Ok(self.admin.run(&["policy", "set", setting])?.to_string())
    }

    /// Waits until a command prints a text.
    pub(super) async fn shows(&self, command: &[&str], text: &str) -> anyhow::Result<f64> {
        let printed = || format!("{:?}", self.admin.run(command).map(|it| it.to_string()));
        until(text, async || printed().contains(text)).await.with_context(printed)
    }

    /// Runs a script as a visitor, in the directory of the lab.
    pub(super) fn shell(&self, script: &str) -> anyhow::Result<String> {
        self.world.innocent.run(
            "env",
            &[
                "-i",
                "-C",
                &path_to_string(self.world.scratch())?,
                "HOME=.",
                "PATH=/usr/bin",
                "nice",
                "sh",
                "-c",
                script,
            ],
        )
    }

    pub(super) fn socket(&self) -> anyhow::Result<TcpSocket> {
        Ok(self.world.innocent.within(TcpSocket::new_v4)??)
    }

    /// Returns the answer of a host's proxy, or an empty text.
    pub(super) async fn get(&self, from: Ipv4Addr, host: &Namespace, target: &str, headers: &str) -> String {
        let Ok(socket) = self.socket() else { return String::new() };
        swarm::get(socket, from, (host.address(), proxies::PORT).into(), target, headers)
            .await
            .unwrap_or_default()
    }

    /// Returns the number of hosts that answer the first SYN to a port.
    pub(super) async fn reached(&self, from: Ipv4Addr, port: u16) -> usize {
        let attempts = self.world.hosts.iter().filter_map(|host| {
            Some(swarm::connect(
                self.socket().ok()?,
                from,
                (host.address(), port).into(),
                Duration::from_millis(500),
            ))
        });
        tokio::task::JoinSet::from_iter(attempts).join_all().await.iter().flatten().count()
    }

    /// Opens a page in a browser with a new profile.
    pub(super) fn open(&self, browser: &str, url: &str) -> anyhow::Result<Process> {
        let home = tempfile::tempdir_in(self.world.scratch())?.keep();
        fs::write(
            home.join("user.js"),
            format!("user_pref('javascript.enabled', {});", browser == "firefox"),
        )?;
        let program: &[&str] = if browser == "chromium" {
            &["chromium", "--no-sandbox", "--disable-gpu", "--remote-debugging-port=0", "--user-data-dir=."]
        } else {
            &["firefox-esr", "--profile", "."]
        };
        let mut command = self.world.innocent.command("env");
        command
            .args(["-i", "PATH=/usr/bin", &format!("HOME={}", home.display())])
            // A visitor's browser does not take the processor of the server.
            .args(["nice", "-n", "10"])
            .args(program)
            .args(["--headless", url]);
        Process::spawn(command, &home, browser)
    }

    /// Lets a browser open the website of a host, and returns the seconds from its start until its request has arrived there.
    pub(super) async fn browse(&self, browser: &str, host: &Namespace) -> anyhow::Result<f64> {
        let target = format!("/?{}", uuid::Uuid::new_v4());
        let _open = self.open(browser, &format!("http://{}:{}{target}", host.address(), proxies::PORT))?;
        until(&format!("{browser} gets the page"), async || {
            fs::read_to_string(self.world.scratch().join("site.log"))
                .is_ok_and(|log| log.contains(&format!("GET {target}")))
        })
        .await
    }
}
