//! A host: a sensor and a responder that were enrolled with tokens, and if needed a web server and an sshd.

use super::{
    Binaries, Telemetry,
    admin_client::AdminClient,
    coordinators::{agents_address, write_config},
    path_to_string,
};
use crate::world::{
    World,
    clock::FakeClock,
    host_files::HostFiles,
    namespace::{INTERFACE, Namespace},
    process::Process,
    tools,
};
use anyhow::Context;
use serde::Serialize;
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
    time::Duration,
};

/// Time limit for shutting down an agent, as in its systemd unit.
const STOP_DEADLINE: Duration = Duration::from_secs(30);

/// The address at which the sensor of a host serves its metrics and health.
pub const SENSOR_METRICS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 9444);

/// The role of an agent on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Sensor,
    Responder,
}

/// A host and the processes that run on it.
#[derive(Debug)]
pub struct Host {
    pub number: usize,
    /// Commands in this namespace see the host's own files.
    pub namespace: Namespace,
    pub files: HostFiles,
    pub sensor: Process,
    pub responder: Process,
    services: Vec<Process>,
}

#[derive(Debug, Serialize)]
pub(crate) struct SensorConfig {
    pub(crate) coordinators: Vec<String>,
    pub(crate) interfaces: Vec<String>,
    pub(crate) data_dir: String,
    pub(crate) metrics: String,
    /// Earlier releases do not know this section.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) logs: Option<serde_json::Value>,
    pub(crate) telemetry: Telemetry,
}

#[derive(Debug, Serialize)]
pub(crate) struct ResponderConfig {
    pub(crate) coordinators: Vec<String>,
    pub(crate) backend: String,
    pub(crate) data_dir: String,
    /// Each host has its own directory, since all hosts share the machine's file system.
    pub(crate) run_dir: String,
    pub(crate) metrics: String,
    pub(crate) telemetry: Telemetry,
}

impl Host {
    /// Enrols and starts a sensor and a responder. [`Self::start_services`] starts the other services.
    pub(super) async fn start(
        world: &World,
        files: HostFiles,
        number: usize,
        binaries: &Binaries,
        admin: &AdminClient,
        telemetry: &Telemetry,
    ) -> anyhow::Result<Self> {
        let name = format!("host-{number}");
        let scratch = world.scratch();
        let namespace = files.namespace().clone();
        // Each host starts with another coordinator, so that all three have agents.
        let mut coordinators: Vec<_> = world.coordinators.iter().map(agents_address).collect();
        let first = number % coordinators.len();
        coordinators.rotate_left(first);

        let data_dir = path_to_string(&scratch.join(format!("{name}-sensor")))?;
        let config = SensorConfig {
            coordinators: coordinators.clone(),
            interfaces: vec![INTERFACE.into()],
            data_dir: data_dir.clone(),
            metrics: SENSOR_METRICS.to_string(),
            logs: None,
            telemetry: telemetry.clone(),
        };
        let file = write_config(scratch, &format!("{name}-sensor"), &config)?;
        let program = binaries.path("netguard-sensor")?;
        enroll(&namespace, &program, &coordinators, admin, "sensor", &name, &data_dir).await?;
        let sensor = Process::start(
            &namespace,
            scratch,
            &format!("{name}-sensor"),
            &program,
            &["run", "--config", &file],
        )?;

        let data_dir = path_to_string(&scratch.join(format!("{name}-responder")))?;
        let config = ResponderConfig {
            coordinators: coordinators.clone(),
            backend: "nftables".into(),
            data_dir: data_dir.clone(),
            run_dir: path_to_string(&scratch.join(format!("{name}-responder-run")))?,
            metrics: "127.0.0.1:9445".into(),
            telemetry: telemetry.clone(),
        };
        let file = write_config(scratch, &format!("{name}-responder"), &config)?;
        let program = binaries.path("netguard-responder")?;
        enroll(&namespace, &program, &coordinators, admin, "responder", &name, &data_dir).await?;
        let responder = Process::start(
            &namespace,
            scratch,
            &format!("{name}-responder"),
            &program,
            &["run", "--config", &file],
        )?;
        Ok(Self { number, namespace, files, sensor, responder, services: Vec::new() })
    }

    /// Starts a web server and an sshd.
    pub(super) fn start_services(&mut self, scratch: &Path) -> anyhow::Result<()> {
        let lab = path_to_string(&std::env::current_exe()?)?;
        let name = format!("host-{}", self.number);
        let web = Process::start(&self.namespace, scratch, &format!("{name}-http"), &lab, &["serve-http"])?;
        self.services.push(web);
        // Its messages go to its log file.
        self.start_sshd(scratch, &["-e"])
    }

    /// Starts a journal, and an sshd that writes to it, as on a host with systemd.
    pub async fn start_ssh_with_journal(&mut self, scratch: &Path) -> anyhow::Result<()> {
        self.files.start_journal().await?;
        self.start_sshd(scratch, &[])
    }

    fn start_sshd(&mut self, scratch: &Path, options: &[&str]) -> anyhow::Result<()> {
        let name = format!("host-{}", self.number);
        let config = write_sshd_config(&self.namespace, scratch, &name)?;
        let sshd = path_to_string(&tools::find("sshd").context("sshd is missing")?)?;
        let arguments = [&["-D", "-f", &config], options].concat();
        let ssh = Process::start(&self.namespace, scratch, &format!("{name}-sshd"), &sshd, &arguments)?;
        self.services.push(ssh);
        Ok(())
    }

    /// Shuts down the sensor or the responder, and starts it again from other binaries.
    pub async fn replace(&mut self, role: Role, scratch: &Path, binaries: &Binaries) -> anyhow::Result<()> {
        self.restart(role, scratch, binaries, &[]).await
    }

    /// Shuts down the sensor or the responder, and starts it again with a wall clock of its own.
    pub async fn restart_with_clock(
        &mut self,
        clock: &FakeClock,
        role: Role,
        scratch: &Path,
        binaries: &Binaries,
    ) -> anyhow::Result<()> {
        let environment: Vec<_> = clock.environment().collect();
        self.restart(role, scratch, binaries, &environment).await
    }

    /// Shuts down the sensor, and starts it again with this section `logs` in its configuration.
    pub async fn restart_sensor_with_logs(
        &mut self,
        scratch: &Path,
        binaries: &Binaries,
        logs: Option<serde_json::Value>,
    ) -> anyhow::Result<()> {
        let path = scratch.join(format!("{}.yaml", self.sensor.name()));
        let mut config: serde_json::Map<String, serde_json::Value> =
            serde_norway::from_str(&std::fs::read_to_string(&path)?)?;
        match logs {
            Some(logs) => config.insert("logs".to_owned(), logs),
            None => config.remove("logs"),
        };
        write_config(scratch, self.sensor.name(), &config)?;
        self.restart(Role::Sensor, scratch, binaries, &[]).await
    }

    /// Shuts down the responder, and starts it again with these further settings.
    pub(crate) async fn restart_responder_with(
        &mut self,
        scratch: &Path,
        binaries: &Binaries,
        settings: serde_json::Value,
    ) -> anyhow::Result<()> {
        let path = scratch.join(format!("{}.yaml", self.responder.name()));
        let mut config: serde_json::Map<String, serde_json::Value> =
            serde_norway::from_str(&std::fs::read_to_string(path)?)?;
        config.extend(settings.as_object().cloned().unwrap_or_default());
        write_config(scratch, self.responder.name(), &config)?;
        self.restart(Role::Responder, scratch, binaries, &[]).await
    }

    async fn restart(
        &mut self,
        role: Role,
        scratch: &Path,
        binaries: &Binaries,
        environment: &[&str],
    ) -> anyhow::Result<()> {
        let (process, program) = match role {
            Role::Sensor => (&mut self.sensor, "netguard-sensor"),
            Role::Responder => (&mut self.responder, "netguard-responder"),
        };
        process.terminate(STOP_DEADLINE).await?;
        let (name, program) = (process.name().to_owned(), binaries.path(program)?);
        let file = path_to_string(&scratch.join(format!("{name}.yaml")))?;
        let command = [program.as_str(), "run", "--config", &file];
        let arguments: Vec<_> = environment.iter().copied().chain(command).collect();
        *process = Process::start(&self.namespace, scratch, &name, "env", &arguments)?;
        Ok(())
    }

    pub(super) fn check(&mut self) -> anyhow::Result<()> {
        self.sensor.check()?;
        self.responder.check()?;
        self.files.check()?;
        self.services.iter_mut().try_for_each(Process::check)
    }

    pub(super) fn into_processes(self) -> Vec<Process> {
        // The services are stopped first, since they do not depend on the agents.
        self.services.into_iter().chain([self.sensor, self.responder]).collect()
    }
}

/// Enrols an agent with a new token.
pub(crate) async fn enroll(
    namespace: &Namespace,
    program: &str,
    coordinators: &[String],
    admin: &AdminClient,
    role: &str,
    name: &str,
    data_dir: &str,
) -> anyhow::Result<()> {
    let server = coordinators.first().context("the list of coordinators is empty")?;
    let token = admin.token(role, name).await?;
    namespace
        .run(program, &["enroll", "--server", server, "--token", &token, "--data-dir", data_dir])
        .with_context(|| format!("{name} cannot enrol as {role}"))?;
    Ok(())
}

/// The file below the lab's directory with the keys by which people may log in, as the user [`LOGIN_USER`]. Without
/// it, no login can succeed.
pub(crate) const AUTHORIZED_KEYS: &str = "authorized-keys";
/// A user that every machine has, and that can do nothing after the login.
pub(crate) const LOGIN_USER: &str = "nobody";

/// Writes a configuration for sshd with a host key of its own. No password is right: the attack only tries root,
/// and root may not log in, whatever the password is.
fn write_sshd_config(namespace: &Namespace, scratch: &Path, name: &str) -> anyhow::Result<String> {
    let key = path_to_string(&scratch.join(format!("{name}-ssh-host-key")))?;
    namespace.run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-f", &key])?;
    let keys = path_to_string(&scratch.join(AUTHORIZED_KEYS))?;
    let mut config = format!(
        "Port 22\nHostKey {key}\nPidFile {key}.pid\nAuthorizedKeysFile {keys}\nStrictModes no\nUsePAM no\n\
         PasswordAuthentication yes\n\
         KbdInteractiveAuthentication no\nPermitRootLogin no\nMaxStartups 200\nUseDNS no\nLogLevel VERBOSE\n"
    );
    let path = path_to_string(&scratch.join(format!("{name}-sshd_config")))?;
    let sshd = path_to_string(&tools::find("sshd").context("sshd is missing")?)?;
    // From version 9.8 on, OpenSSH itself refuses sources that fail often. Here NetGuard must be the one that
    // blocks them.
    std::fs::write(&path, format!("{config}PerSourcePenalties no\n"))?;
    if namespace.run(&sshd, &["-t", "-f", &path]).is_err() {
        config.push('\n');
        std::fs::write(&path, config)?;
        namespace.run(&sshd, &["-t", "-f", &path]).context("sshd rejects the lab's configuration")?;
    }
    Ok(path)
}
