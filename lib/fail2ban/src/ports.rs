//! The services that the bans of a jail close.

use crate::{installation::Installation, jail::Jail};
use anyhow::{Context as _, Result, ensure};
use netguard_core::decision::Ports;
use std::collections::BTreeSet;

/// Most services of a jail. Each current ban becomes one block for each of them.
const MAX_SERVICES: usize = 8;
/// Parts of the names of actions that ignore `port`.
const OF_ALL_PORTS: [&str; 3] = ["allports", "route", "shorewall"];
/// Usual names, which small systems have no /etc/services for.
const NAMES: [(&str, u16); 4] = [
    ("http https www", 80),
    ("smtp smtps ssmtp submission submissions imap imap2 imap3 imaps pop3 pop3s sieve", 25),
    ("ssh sftp", 22),
    ("ftp", 21),
];

/// Returns the names of the services, or none for all ports.
///
/// Errors: why `port` cannot be kept.
pub(crate) fn ports_of(jail: Jail<'_>, from: &dyn Installation) -> Result<Vec<String>> {
    let action = jail
        .get("action")
        .ok()
        .filter(|action| !action.is_empty())
        .map_or_else(|| jail.get("banaction"), Ok)?;
    let listed = match port_option(&action) {
        Some(own) => own.to_lowercase(),
        None => jail.get("port")?.to_lowercase(),
    };
    let is_of_ufw = action.starts_with("ufw") && !action.contains("application");
    let words = || action.split(|sign: char| !sign.is_alphanumeric());
    if is_of_ufw
        || words().any(|word| OF_ALL_PORTS.contains(&word))
        || ["0:65535", "1:65535", "all", "any", "anyport"].contains(&listed.as_str())
    {
        return Ok(Vec::new());
    }
    let mut ports = BTreeSet::new();
    for word in listed.split([',', ' ', '\n', '"']).filter(|word| !word.is_empty()) {
        let range = word
            .split_once([':', '-'])
            .and_then(|(first, last)| Some(first.parse().ok()?..=last.parse().ok()?));
        let range = range.or_else(|| number(word, from).map(|port| port..=port));
        ports.extend(
            range
                .with_context(|| format!("`{word}` is no known port"))?
                .filter(|port| *port > 0)
                .map(Ports::around),
        );
        ensure!(ports.len() <= MAX_SERVICES, "it has more than {MAX_SERVICES} services");
    }
    Ok(ports.iter().map(ToString::to_string).collect())
}

/// Returns the option `port` of the first action, as in `iptables[port="http,https"]`.
fn port_option(action: &str) -> Option<&str> {
    let (_, value) = action.lines().next()?.split_once("port=")?;
    match value.strip_prefix(['"', '\'']) {
        Some(quoted) => quoted.split(['"', '\'']).next(),
        None => value.split([',', ']']).next(),
    }
}

fn number(name: &str, from: &dyn Installation) -> Option<u16> {
    let usual = NAMES.iter().find(|(names, _)| names.split(' ').any(|known| known == name));
    name.parse().ok().or(usual.map(|(_, port)| *port)).or_else(|| {
        let services = String::from_utf8(from.read("/etc/services".as_ref()).ok()??).ok()?;
        let mut rows = services.lines().filter_map(|row| row.split('#').next());
        let row = rows.find(|row| row.split_whitespace().any(|word| word == name))?;
        row.split_whitespace().nth(1)?.split('/').next()?.parse().ok()
    })
}
