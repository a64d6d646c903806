//! Finds the identity and the coordinators that the command line does not name.

use crate::{args::Connection, login};
use netguard_client::{
    known_coordinators::KnownCoordinators,
    operator::{HOST_IDENTITIES, identity_directory},
};
use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

const LOCAL_SERVER: &str = "127.0.0.1:7443";

/// Fills in the identity and the servers. Named servers get no others beside them: a monitoring system that checks one
/// coordinator must not get the answer of another one.
pub(crate) fn complete(connection: &mut Connection) {
    let mut identity = identity_directory(connection.identity.as_deref());
    if login::exists(&identity) {
        // Kubernetes knows the coordinators.
        connection.identity = Some(identity);
        return;
    }
    let mut servers = vec![LOCAL_SERVER.to_owned()];
    if connection.identity.is_none() && HOST_IDENTITIES.map(Path::new).contains(&identity.as_path()) {
        let data_dir = connection.data_dir.as_deref();
        match from_local_coordinator(data_dir) {
            Some(local) => (identity, servers) = local,
            None => identity = for_data_dir(identity, data_dir),
        }
    }
    servers.extend(KnownCoordinators::beside_identity(&identity).addresses());
    if connection.server.is_empty() {
        for server in servers {
            if !connection.server.contains(&server) {
                connection.server.push(server);
            }
        }
    }
    connection.identity = Some(identity);
}

/// Replaces the identity of the usual single host if `data_dir` names another host on the same machine.
fn for_data_dir(identity: PathBuf, data_dir: Option<&Path>) -> PathBuf {
    let [_, single_host] = HOST_IDENTITIES.map(Path::new);
    match data_dir {
        Some(named) if identity == single_host && !identity.starts_with(named) => named.join("admin"),
        _ => identity,
    }
}

/// Returns the command for a role such as `sensor` if this program is `netguard`, which contains them all.
pub(crate) fn own_role(role: &str) -> Option<Command> {
    let mut command = Command::new(env::current_exe().ok().filter(|own| own.ends_with("netguard"))?);
    command.arg(role);
    Some(command)
}

/// Requests both from the coordinator's role, which alone reads its settings and its keys.
fn from_local_coordinator(data_dir: Option<&Path>) -> Option<(PathBuf, Vec<String>)> {
    let mut command = own_role("coordinator")?;
    let place = data_dir.map(|directory| ("NETGUARD_DATA_DIR", directory));
    let output = command.arg("root-identity").envs(place).stderr(Stdio::inherit()).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    let mut lines = text.lines().map(str::to_owned);
    Some((lines.next()?.into(), lines.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_in_another_directory_does_not_use_the_identity_of_the_usual_single_host() {
        let [fleet, single_host] = HOST_IDENTITIES;
        for (identity, data_dir, expected) in [
            (single_host, Some("/srv/netguard"), "/srv/netguard/admin"),
            (single_host, Some("/var/lib/netguard"), single_host),
            (single_host, None, single_host),
            (fleet, Some("/srv/netguard"), fleet),
        ] {
            assert_eq!(for_data_dir(identity.into(), data_dir.map(Path::new)), Path::new(expected));
        }
    }
}
