//! `netguard services --test`: connects to each service like a stranger, first freely and then while blocked.

use super::{Format, Host, dialogue, load, namespace::Namespace};
use anyhow::Context as _;
use netguard_admin::Columns;
use netguard_core::{
    escape::one_line,
    identity::Role,
    logs::{Protection, ServiceKind},
    time::Timestamp,
};
use netguard_daemon::{remark, say};
use netguard_proto::json::ListeningService;
use netguard_responder::local::while_test_clients_are_blocked;
use netguard_sensor::logs::{ServicesFile, TestTarget};
use serde::Serialize;
use serde_json::json;
use std::{
    collections::BTreeSet,
    io::ErrorKind,
    net::{IpAddr, SocketAddr},
    time::{Duration, Instant, SystemTime},
};

/// Time within which the sensor lists the services, or finds a log and reports its line.
const PATIENCE: Duration = Duration::from_secs(20);
const POLL_EVERY: Duration = Duration::from_millis(50);
const HEADER: [&str; 6] = ["PORT", "SERVICE", "OVER", "ADDRESS SEEN", "BLOCK HOLDS", "REMARK"];
/// Most addresses of one IP version at which a port is tried.
const MAX_ADDRESSES: usize = 8;

/// The test of one port over one IP version.
#[derive(Debug, Serialize)]
struct Trial<'a> {
    #[serde(skip)]
    target: &'a TestTarget,
    name: &'a str,
    port: u16,
    client: IpAddr,
    /// The address that has answered.
    address: Option<IpAddr>,
    /// Whether a log named the client, and whether its block held. `None` if that was not tested.
    seen: Option<bool>,
    blocked: Option<bool>,
    remark: String,
}

/// Errors: the test cannot be made, or has failed for a service that is not accepted as unprotected.
pub(super) async fn run(host: &Host, sites: &[String], format: Format) -> anyhow::Result<()> {
    host.check_enforcement()?;
    let responder = host.directory(Role::Responder)?;
    let mut servers = own_addresses();
    let namespace = Namespace::create(&servers)?;
    let began = Timestamp::from(SystemTime::now());
    let file = wait_for(host, Instant::now() + PATIENCE, |file| file.checked_at >= began).await?;
    anyhow::ensure!(file.checked_at >= began, "the sensor of this host does not work: see `netguard status`");
    servers.retain(|address| file.addresses.contains(address));
    anyhow::ensure!(
        !servers.is_empty(),
        "the sensor watches no interface with an address: check `interfaces`"
    );
    let mut trials = Vec::new();
    for target in &file.targets {
        let clients =
            target.clients.iter().filter(|client| servers.iter().any(|it| it.is_ipv6() == client.is_ipv6()));
        trials.extend(clients.map(|client| Trial::new(target, *client)));
    }
    namespace.for_each(&mut trials, |trial| trial.request(&servers, sites))?;
    while_test_clients_are_blocked(&responder, || {
        namespace.for_each(&mut trials, Trial::connect_while_blocked)
    })
    .await
    .context("the test's address could not be blocked")??;
    let after = conclude(host, &mut trials, began, format).await?;
    drop(namespace);
    let missed: Vec<_> = trials.iter().filter(|it| it.seen == Some(false)).map(|it| it.client).collect();
    if !missed.is_empty()
        && let Err(error) = ServicesFile::report_missed(&host.directory(Role::Sensor)?, &missed)
    {
        remark!("`netguard status` will not show what has failed: {error}");
    }
    let failed = trials.iter().filter(|trial| trial.has_failed()).count();
    let untested = untested(&after);
    match format {
        Format::Json => say!("{:#}", json!({"tests": trials, "not_tested": untested, "ok": failed == 0})),
        Format::Table => {
            if trials.is_empty() {
                say!("Nothing was tested, since this host has no service that the test can reach.");
            }
            untested.iter().for_each(|what| say!("Not tested: {}.", one_line(what)));
        }
    }
    anyhow::ensure!(failed == 0, "{failed} of {} tests have failed", trials.len());
    Ok(())
}

/// Waits until logs have named the clients, and prints each row of the table when it is known. Returns the sensor's last file.
async fn conclude(
    host: &Host,
    trials: &mut [Trial<'_>],
    began: Timestamp,
    format: Format,
) -> anyhow::Result<ServicesFile> {
    let mut columns = Columns::default();
    trials.iter().for_each(|trial| columns.widen(&trial.cells()));
    if format == Format::Table && !trials.is_empty() {
        say!("{}", columns.rows([HEADER.map(str::to_owned)]));
    }
    let is_named = |file: &ServicesFile, trial: &Trial<'_>| file.tested.get(&trial.client) >= Some(&began);
    let is_known = |file: &ServicesFile, trial: &Trial<'_>| trial.seen.is_none() || is_named(file, trial);
    let (deadline, mut open) = (Instant::now() + PATIENCE, Vec::from_iter(trials));
    loop {
        let file =
            wait_for(host, deadline, |file| open.is_empty() || open.iter().any(|it| is_known(file, it)))
                .await?;
        let is_late = Instant::now() >= deadline;
        for trial in open.extract_if(.., |trial| is_late || is_known(&file, trial)) {
            trial.conclude(is_named(&file, trial), &file);
            if format == Format::Table {
                say!("{}", columns.rows([trial.cells()]));
            }
        }
        if open.is_empty() {
            return Ok(file);
        }
    }
}

/// Returns the sensor's file as soon as a condition holds, or as it is at the deadline.
async fn wait_for(
    host: &Host,
    deadline: Instant,
    is_done: impl Fn(&ServicesFile) -> bool,
) -> anyhow::Result<ServicesFile> {
    loop {
        let file = load(host);
        if file.as_ref().is_ok_and(&is_done) || Instant::now() >= deadline {
            return file;
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}

/// Returns the addresses of this host that a router could lead to.
fn own_addresses() -> Vec<IpAddr> {
    let own: BTreeSet<IpAddr> =
        pnet_datalink::interfaces().iter().flat_map(|it| &it.ips).map(|it| it.ip()).collect();
    let is_local = |address: &IpAddr| {
        address.is_loopback() || matches!(address, IpAddr::V6(it) if it.is_unicast_link_local())
    };
    own.into_iter().filter(|address| !is_local(address)).collect()
}

fn untested(file: &ServicesFile) -> Vec<String> {
    let is_target = |port: &u32| file.targets.iter().any(|target| u32::from(target.port) == *port);
    let mut untested = Vec::new();
    for service in file.services().into_iter().map(ListeningService::from) {
        let is_tested = service.protocol == "tcp" && service.ports.iter().all(is_target);
        if !is_tested && service.state != Protection::ScansAndFloodsOnly {
            untested.push(format!("{} at {}: {}", service.title(), service.port_list(), service.why));
        }
    }
    if file.targets.iter().any(|target| target.kind == Some(ServiceKind::Web)) {
        untested.push("visitors who come through a CDN or a load balancer".to_owned());
    }
    untested
}

impl<'a> Trial<'a> {
    fn new(target: &'a TestTarget, client: IpAddr) -> Self {
        Self {
            target,
            name: &target.name,
            port: target.port,
            client,
            address: None,
            seen: None,
            blocked: None,
            remark: String::new(),
        }
    }

    fn request(&mut self, servers: &[IpAddr], sites: &[String]) {
        let mut servers =
            servers.iter().filter(|it| it.is_ipv6() == self.client.is_ipv6()).take(MAX_ADDRESSES);
        let connect = |server: &IpAddr| {
            Some((*server, dialogue::connect(self.client, SocketAddr::new(*server, self.port)).ok()?))
        };
        let Some((server, stream)) = servers.find_map(connect) else {
            return "it does not listen there, or your firewall refuses the test"
                .clone_into(&mut self.remark);
        };
        self.address = Some(server);
        let mut sent = dialogue::fail_once(stream, self.target, sites.first().map(String::as_str));
        // Each web server may know another one of the names.
        for site in sites.iter().skip(1).filter(|_| self.target.kind == Some(ServiceKind::Web)) {
            let stream = dialogue::connect(self.client, SocketAddr::new(server, self.port));
            sent = sent.or(stream.and_then(|stream| dialogue::fail_once(stream, self.target, Some(site))));
        }
        match (sent, self.target.kind) {
            (_, None) => "only packets or its own logins show its attackers, which the test cannot check"
                .clone_into(&mut self.remark),
            (Ok(()), _) => self.seen = Some(false),
            (Err(error), _) if error.kind() == ErrorKind::WouldBlock => {
                "it has not answered".clone_into(&mut self.remark)
            }
            (Err(error), Some(ServiceKind::Web)) => {
                self.remark = format!("name one of its sites with --site ({error})")
            }
            (Err(error), _) => self.remark = format!("it has not answered ({error})"),
        }
    }

    fn connect_while_blocked(&mut self) {
        self.blocked = self
            .address
            .map(|server| dialogue::connect(self.client, SocketAddr::new(server, self.port)).is_err());
    }

    fn conclude(&mut self, is_named: bool, file: &ServicesFile) {
        self.seen = self.seen.map(|_| is_named);
        let target = file.targets.iter().find(|it| it.port == self.port).unwrap_or(self.target);
        let [over_ipv4, over_ipv6] = &target.remedies;
        if self.blocked == Some(false) {
            "packets bypass the firewall: run `netguard doctor`".clone_into(&mut self.remark);
        } else if self.seen == Some(false) && target.is_accepted {
            "accepted as unprotected".clone_into(&mut self.remark);
        } else if self.seen == Some(false) {
            self.remark.clone_from(if self.client.is_ipv6() { over_ipv6 } else { over_ipv4 });
        }
    }

    fn has_failed(&self) -> bool {
        self.blocked == Some(false) || self.seen == Some(false) && !self.target.is_accepted
    }

    fn cells(&self) -> [String; 6] {
        let word =
            |result: Option<bool>| result.map_or("not tested", |is_good| if is_good { "yes" } else { "NO" });
        let version = if self.client.is_ipv6() { "IPv6" } else { "IPv4" };
        [&self.port.to_string(), self.name, version, word(self.seen), word(self.blocked), &self.remark]
            .map(str::to_owned)
    }
}
