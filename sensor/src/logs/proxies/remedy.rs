//! Describes a source that hides the clients of a website, and what to do about it.
//!
//! Invariant: no remedy names a public address, since a stranger can pose as a proxy in order to be trusted.

use crate::logs::{LogFault, coverage::running_tunnels};
use netguard_core::net::{PublishedList, Publisher, is_public};
use std::net::IpAddr;

const LOG_CLIENTS: &str = "let the web server log its clients: see docs/reverse-proxies.md";

pub(in crate::logs) fn hidden_behind(proxy: IpAddr) -> LogFault {
    let cdn = PublishedList::with(proxy).filter(|list| list.publisher == Publisher::Cdn);
    let what = match cdn {
        Some(_) => "an edge of a CDN such as Cloudflare, ".to_owned(),
        None if proxy.is_loopback() => {
            format!("through a tunnel or a proxy on this host{}, ", name_tunnels(&running_tunnels()))
        }
        None => String::new(),
    };
    let why = format!("many clients come from {proxy}, {what}so nobody is blocked for their attacks");
    let trust = |front: &str| format!("run `netguard policy set 'trusted.fronts=[{front}]'`");
    let own = if proxy.is_ipv6() { format!("\"{proxy}\"") } else { proxy.to_string() };
    let remedy = match cdn {
        Some(list) => format!("if your site uses that CDN, {}, and {LOG_CLIENTS}", trust(list.name)),
        None if is_public(proxy) => format!(
            "if your site has a load balancer or a CDN, list the addresses that its provider gives you under the policy's \
             `trusted.fronts` or under `logs.proxies`, and {LOG_CLIENTS}. Otherwise an attacker poses as one: block it"
        ),
        None => format!(
            "make it name them by the PROXY protocol, or by an `X-Forwarded-For` that it sets itself. Then {} or list it under \
             `logs.proxies`, and {LOG_CLIENTS}{}",
            trust(&own),
            if proxy.is_loopback() {
                ""
            } else {
                ". If it is no proxy, add it to the policy's `block_inside`"
            }
        ),
    };
    LogFault { why, remedy }
}

fn name_tunnels(running: &[&str]) -> String {
    if running.is_empty() { String::new() } else { format!(" (running here: {})", running.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_inside_address_is_proposed_as_a_trusted_proxy() {
        for (address, is_proposed) in
            [("10.0.8.5", true), ("127.0.0.1", true), ("203.0.113.7", false), ("2001:db8::7", false)]
        {
            let LogFault { why, remedy } = hidden_behind(address.parse().unwrap());
            assert!(why.contains(address) && remedy.len() <= 400, "{why}: {remedy}");
            assert_eq!(remedy.contains(address), is_proposed, "{remedy}");
        }
    }
}
