//! Gives each role its own user when a host enters a fleet, with those rights of `netguard.service` that its settings need.

use super::{
    host::{Host, ROLES},
    service::{UNIT, systemctl},
};
use anyhow::Context as _;
use netguard_core::identity::Role;
use netguard_daemon::{config::layers::Written, ownership::create_private_dir, remark};
use netguard_sensor::logs::is_served_log;
use serde_json::Value;
use std::{
    fs,
    net::SocketAddr,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

const HEAD: &str = "# Written by NetGuard.\n[Service]\n";
const INHERITED: &str = "inherited.conf";
const CARRIED_OVER: &str = "carried-over.conf";
pub(super) const ALLOW_READING: &str = "allow-reading.conf";
/// Only root reads the logs of containers.
const CONTAINERS: [&str; 3] = ["/var/lib/docker", "/var/lib/containers/storage", "/var/log/pods"];
/// The roles that an ordinary host does not get.
const OF_COORDINATORS: [Role; 3] = [Role::Coordinator, Role::Relay, Role::Console];
/// The places besides its data in which `netguard.service` writes.
const WRITTEN: [(Role, &str); 2] = [(Role::Sensor, "/var/log/netguard"), (Role::Relay, "/srv/netguard")];

pub(super) fn user_of(role: Role) -> String {
    if role == Role::Responder { "root".to_owned() } else { format!("netguard-{role}") }
}

pub(super) fn change_owner(owner: &str, path: &Path) -> anyhow::Result<()> {
    let output =
        Command::new("chown").args(["-R", "-h", owner]).arg(path).output().context("cannot run chown")?;
    anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(())
}

fn drop_in(unit: &str, name: &str) -> PathBuf {
    format!("/etc/systemd/system/{unit}.service.d/{name}").into()
}

/// Adds lines to a unit, and returns their file.
pub(super) fn write_drop_in(unit: &str, name: &str, lines: &str) -> anyhow::Result<PathBuf> {
    let file = drop_in(unit, name);
    fs::create_dir_all(file.parent().unwrap_or(&file))
        .and_then(|()| fs::write(&file, format!("{HEAD}{lines}")))
        .and_then(|()| fs::set_permissions(&file, fs::Permissions::from_mode(0o644)))
        .with_context(|| format!("cannot write {}", file.display()))?;
    Ok(file)
}

fn capability(name: &str) -> String {
    format!("AmbientCapabilities=CAP_{name}\nCapabilityBoundingSet=CAP_{name}\nSystemCallFilter=capset\n")
}

/// Returns the lines that let a role read every file, except for the keys of the others.
pub(super) fn reading(host: &Host, role: Role) -> anyhow::Result<String> {
    let mut lines = capability("DAC_READ_SEARCH");
    if !host.is_alone() {
        let others: anyhow::Result<Vec<_>> =
            ROLES.into_iter().filter(|other| *other != role).map(|other| host.directory(other)).collect();
        let admins =
            ["/run/netguard-admin".into(), "/etc/netguard/admin".into(), host.record.data_dir.join("admin")];
        lines.extend(
            others?.iter().chain(&admins).map(|path| format!("InaccessiblePaths=\"-{}\"\n", path.display())),
        );
    }
    Ok(lines)
}

pub(super) fn separate(host: &Host) -> anyhow::Result<()> {
    create_private_dir(&host.record.data_dir)?;
    let overrides = overrides()?;
    for (role, share) in host.shares()? {
        let directory = host.directory(role)?;
        let owner = format!("{}:", user_of(role));
        create_private_dir(&directory)?;
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o700))?;
        change_owner(&owner, &directory)?;
        for (_, path) in WRITTEN.iter().filter(|(writer, path)| *writer == role && Path::new(path).exists()) {
            change_owner(&user_of(role), Path::new(path))?;
        }
        let may_run = matches!(role, Role::Sensor | Role::Decoy)
            || OF_COORDINATORS.contains(&role) && host.roles()?.contains(&Role::Coordinator);
        let rights = if may_run { needed_rights(host, role, share, &overrides)? } else { String::new() };
        carry_over(host, role, &rights)?;
    }
    inherit()?;
    fs::set_permissions(&host.record.data_dir, fs::Permissions::from_mode(0o711))?;
    systemctl(&["daemon-reload"]).map(drop)
}

/// Makes up for what [`separate`] has left out on an ordinary host, before that becomes a coordinator.
pub(super) fn extend_for_coordinator(host: &Host) -> anyhow::Result<()> {
    let overrides = overrides()?;
    for (role, share) in host.shares()? {
        if OF_COORDINATORS.contains(&role) && drop_in(&format!("netguard-{role}"), CARRIED_OVER).exists() {
            carry_over(host, role, &needed_rights(host, role, share, &overrides)?)?;
        }
    }
    systemctl(&["daemon-reload"]).map(drop)
}

fn carry_over(host: &Host, role: Role, rights: &str) -> anyhow::Result<()> {
    let lines = format!("ReadWritePaths=\"{}\"\n{rights}", host.directory(role)?.display());
    write_drop_in(&format!("netguard-{role}"), CARRIED_OVER, &lines).map(drop)
}

/// Passes on to the roles what admins have added to `netguard.service`.
pub(super) fn inherit() -> anyhow::Result<()> {
    let overrides = overrides()?;
    let mut has_changed = false;
    for role in ROLES {
        let unit = format!("netguard-{role}");
        let lines: String = overrides
            .lines()
            .filter(|line| is_carried_over(line, role))
            .flat_map(|line| [line, "\n"])
            .collect();
        if fs::read_to_string(drop_in(&unit, INHERITED)).unwrap_or_default().trim_start_matches(HEAD) != lines
        {
            write_drop_in(&unit, INHERITED, &lines)?;
            has_changed = true;
        }
    }
    if has_changed { systemctl(&["daemon-reload"]).map(drop) } else { Ok(()) }
}

/// Gives the directories back to root, for a host that is alone again.
pub(super) fn unite(host: &Host) -> anyhow::Result<()> {
    for role in ROLES {
        let file = drop_in(&format!("netguard-{role}"), CARRIED_OVER);
        if file.exists() {
            change_owner("root:", &host.directory(role)?)?;
            for (_, path) in
                WRITTEN.iter().filter(|(writer, path)| *writer == role && Path::new(path).exists())
            {
                change_owner("root", Path::new(path))?;
            }
            fs::remove_file(file)?;
        }
    }
    systemctl(&["daemon-reload"]).map(drop)
}

/// Returns what admins have added to `netguard.service`.
fn overrides() -> anyhow::Result<String> {
    let files = systemctl(&["show", "--value", "--property=DropInPaths", UNIT])?;
    let texts = files.split_whitespace().filter_map(|file| fs::read_to_string(file).ok());
    Ok(Vec::from_iter(texts).join("\n").replace("\\\n", " "))
}

/// Variables may have credentials, which the roles that face attackers must not get.
fn is_carried_over(line: &str, role: Role) -> bool {
    let is_one_of = |keys: &[&str]| keys.iter().any(|key| line.trim_start().starts_with(key));
    is_one_of(&["ReadWritePaths", "BindReadOnlyPaths", "LoadCredential"])
        || is_one_of(&["SupplementaryGroups"]) && role != Role::Decoy
        || is_one_of(&["ProtectHome", "ProtectProc"]) && role == Role::Sensor
        || is_one_of(&["Environment"])
            && (line.contains("NETGUARD_KEY_FILE")
                || matches!(role, Role::Coordinator | Role::Relay | Role::Console))
}

fn needed_rights(host: &Host, role: Role, mut share: Written, overrides: &str) -> anyhow::Result<String> {
    share.remove("data_dir");
    let positions = fs::read_to_string(host.directory(role)?.join("log-positions.json")).unwrap_or_default();
    let json = Value::from(share).to_string() + positions.as_str();
    let mut lines = String::new();
    if json
        .split('"')
        .filter_map(|text| text.parse::<SocketAddr>().ok())
        .any(|address| (1..1_024).contains(&address.port()))
    {
        lines += &capability("NET_BIND_SERVICE");
    }
    let mut paths: Vec<&Path> = json.split('"').map(Path::new).filter(|path| path.is_absolute()).collect();
    let writable = overrides
        .lines()
        .filter_map(|line| line.strip_prefix("ReadWritePaths="))
        .flat_map(str::split_whitespace);
    let mut needed = writable
        .map(|place| Path::new(place.trim_start_matches('-')))
        .find(|place| paths.iter().any(|path| path.starts_with(place)));
    lines.extend(needed.map(|_| capability("DAC_OVERRIDE")));
    if role == Role::Sensor && host.identity(role)?.is_some() {
        paths.retain(|path| !is_served_log(path));
        paths.extend(CONTAINERS.map(Path::new).into_iter().filter(|path| path.exists()));
        needed = needed.or(drop_in(UNIT, ALLOW_READING).exists().then_some(Path::new("hidden logs")));
    }
    if let Some(path) = needed.or_else(|| paths.into_iter().find(|path| !can_read(role, path))) {
        let file = drop_in(&format!("netguard-{role}"), CARRIED_OVER);
        remark!(
            "The {role} keeps its right to read files of root, since it uses {}: see {}.",
            path.display(),
            file.display()
        );
        lines += &reading(host, role)?;
    }
    Ok(lines)
}

fn can_read(role: Role, path: &Path) -> bool {
    let user = user_of(role);
    // A pattern stands for its directory.
    let existing = path.ancestors().find(|path| path.exists()).unwrap_or(path);
    let mut test = Command::new("setpriv");
    test.args(["--reuid", &user, "--regid", &user, "--init-groups", "test", "-r"]).arg(existing);
    test.status().is_ok_and(|status| status.success())
}
