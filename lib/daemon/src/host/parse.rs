//! Finds servers in the files of daemons. Words that are neither an address nor a host name are skipped.

use std::{collections::BTreeMap, net::IpAddr};

/// Maximum number of servers that are read from one file.
const MAX_SERVERS: usize = 32;
/// Maximum length of a host name (RFC 1035, section 2.3.4).
const MAX_NAME: usize = 253;

/// A server that this host needs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Server {
    Address(IpAddr),
    /// A name that has to be resolved.
    Name(String),
}

/// Parses an address, with or without a zone, or a host name.
pub(super) fn parse_server(text: &str) -> Option<Server> {
    let host = text.split('%').next()?;
    if let Ok(address) = host.parse::<IpAddr>() {
        return Some(Server::Address(address.to_canonical()));
    }
    let is_name = host.len() <= MAX_NAME
        && host.starts_with(|first: char| first.is_ascii_alphanumeric())
        // Digits alone are an incomplete address, which resolvers would read as another one.
        && host.contains(|letter: char| letter.is_ascii_alphabetic())
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_'));
    is_name.then(|| Server::Name(host.to_ascii_lowercase()))
}

/// Reads the `server`, `pool` and `peer` lines of chrony, ntpd and ntpsec, and the `servers` lines of OpenNTPD.
pub(super) fn time_daemon_servers(text: &str) -> Vec<Server> {
    text.lines()
        .filter_map(|line| {
            let mut words = line.split_whitespace();
            let directive = words.next()?.to_ascii_lowercase();
            matches!(directive.as_str(), "server" | "servers" | "pool" | "peer")
                // `-4` and `-6` may come before the name.
                .then(|| words.find(|word| !word.starts_with('-')).and_then(parse_server))?
        })
        .take(MAX_SERVERS)
        .collect()
}

/// Reads the servers in `KEY=` lines, as in systemd's configuration and leases.
pub(super) fn servers_of_key(text: &str, key: &str) -> Vec<Server> {
    text.lines()
        .filter_map(|line| line.trim().strip_prefix(key)?.trim_start().strip_prefix('='))
        .flat_map(str::split_whitespace)
        .filter_map(parse_server)
        .take(MAX_SERVERS)
        .collect()
}

/// Reads `option dhcp-server-identifier` of each interface's latest lease. dhclient appends new leases at the end.
pub(super) fn dhclient_servers(text: &str) -> Vec<Server> {
    let (mut latest, mut interface) = (BTreeMap::new(), "");
    for line in text.lines().map(str::trim) {
        // The last line may be incomplete while the file is being written.
        let Some(line) = line.strip_suffix(';') else { continue };
        if let Some(name) = line.strip_prefix("interface ") {
            interface = name;
        } else if let Some(server) =
            line.strip_prefix("option dhcp-server-identifier ").and_then(parse_address)
        {
            latest.insert(interface, server);
        }
    }
    latest.into_values().take(MAX_SERVERS).collect()
}

fn parse_address(text: &str) -> Option<Server> {
    Some(Server::Address(text.trim().parse::<IpAddr>().ok()?.to_canonical()))
}

/// Reads `server: https://host:port` from a kubeconfig.
pub(super) fn api_servers(text: &str) -> Vec<Server> {
    text.lines()
        .filter_map(|line| {
            let url = line.trim().trim_start_matches("- ").strip_prefix("server:")?.trim();
            let url = url.trim_matches(|quote| matches!(quote, '"' | '\''));
            let authority = url.split_once("://")?.1.split(['/', '?', '#']).next()?;
            let host = match authority.strip_prefix('[') {
                Some(six) => six.split_once(']')?.0,
                None => authority.split(':').next()?,
            };
            parse_server(host)
        })
        .take(MAX_SERVERS)
        .collect()
}

/// Returns the servers that any of these functions finds in a text, for fuzzing.
#[must_use]
pub fn every_server(text: &str) -> Vec<Server> {
    [time_daemon_servers(text), servers_of_key(text, "NTP"), dhclient_servers(text), api_servers(text)]
        .concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Formats the servers as people write them: `10.0.0.1 ntp.example`.
    fn words(servers: &[Server]) -> String {
        let words: Vec<_> = servers
            .iter()
            .map(|server| match server {
                Server::Address(address) => address.to_string(),
                Server::Name(name) => name.clone(),
            })
            .collect();
        words.join(" ")
    }

    #[test]
    fn time_servers_are_found() {
        for (text, found) in [
            ("server 192.0.2.1 iburst\n  Pool NTP.example iburst maxsources 4\n", "192.0.2.1 ntp.example"),
            ("# server a.example\n! pool b.example\n;peer c.example\nserverx d.example\nserver\n", ""),
            (
                "peer -6 2001:db8::1\nserver fe80::1%eth0\nserver ::ffff:192.0.2.9",
                "2001:db8::1 fe80::1 192.0.2.9",
            ),
            ("servers pool.example\nserver 127.127.1.0\n", "pool.example 127.127.1.0"),
            ("server 192.0.2\nserver 1234\nserver 192.0.2.1.2\nserver -x\nserver a/b\nserver a;b\n", ""),
        ] {
            assert_eq!(words(&time_daemon_servers(text)), found, "{text}");
        }
        let timesyncd = "[Time]\n#NTP=no.example\nNTP = a.example 192.0.2.1\nNTPX=x\nFallbackNTP=b.example\n";
        assert_eq!(words(&servers_of_key(timesyncd, "NTP")), "a.example 192.0.2.1");
        assert_eq!(words(&servers_of_key(timesyncd, "FallbackNTP")), "b.example");
        let many = "server a.example\n".repeat(1000);
        assert_eq!(time_daemon_servers(&many).len(), MAX_SERVERS);
        assert_eq!(parse_server(&"a".repeat(MAX_NAME + 1)), None);
    }

    #[test]
    fn only_the_latest_lease_of_each_interface_is_used() {
        let lease = |interface: &str, server: &str| {
            format!(
                "lease {{\n  interface \"{interface}\";\n  fixed-address 10.0.0.9;\n  option dhcp-server-identifier {server};\n}}\n"
            )
        };
        let leases =
            [lease("eth0", "10.0.0.1"), lease("eth1", "10.1.0.1"), lease("eth0", "10.0.0.2")].concat();
        assert_eq!(words(&dhclient_servers(&leases)), "10.0.0.2 10.1.0.1");
        // Wherever the file is cut off, no other host's address is read.
        for end in 0..leases.len() {
            let found = words(&dhclient_servers(&leases[..end]));
            assert!(
                ["", "10.0.0.1", "10.0.0.1 10.1.0.1", "10.0.0.2 10.1.0.1"].contains(&found.as_str()),
                "{found}"
            );
        }
        assert_eq!(words(&dhclient_servers("option dhcp-server-identifier dhcp.example;\n")), "");
        assert_eq!(
            words(&servers_of_key("ADDRESS=10.0.0.9\nSERVER_ADDRESS=10.0.0.1\n", "SERVER_ADDRESS")),
            "10.0.0.1"
        );
    }

    #[test]
    fn the_api_server_of_a_kubelet_is_found() {
        for (text, found) in [
            ("clusters:\n- cluster:\n    server: https://10.0.0.1:6443\n  name: x\n", "10.0.0.1"),
            ("- server: \"https://[2001:db8::1]:6443/path\"", "2001:db8::1"),
            ("server: 'https://api.example'", "api.example"),
            ("server: api.example\nserver: https://\nserver: https://[::1\n# server: https://x.example", ""),
        ] {
            assert_eq!(words(&api_servers(text)), found, "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_read_without_a_panic_and_yields_only_hosts(
            before in prop::sample::select(vec!["", "server ", "NTP=", "option dhcp-server-identifier ", "server: x://["]),
            text in "\\PC{0,80}",
            after in prop::sample::select(vec!["", ";", "]"]),
        ) {
            let text = format!("{before}{text}{after}");
            for found in every_server(&text).into_iter().chain(parse_server(&text)) {
                if let Server::Name(name) = found {
                    prop_assert!(name.len() <= MAX_NAME && !name.contains([':', '/', ' ', '%']), "{name}");
                }
            }
        }
    }
}
