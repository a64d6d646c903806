//! Names the addresses that attack and are not blocked, each with its remedy.

use netguard_core::{
    alert::{Alert, AlertId},
    kind::Kind,
    net::{Prefix, is_public},
    policy::Policy,
    time::Timestamp,
};
use netguard_ledger::Ledger;
use std::{collections::BTreeMap, fmt::Display};

/// Describes the sources of the open `member_attack` alerts, except those about which the policy has decided since.
pub(super) fn spared_attackers(ledger: &Ledger, now: Timestamp) -> Vec<String> {
    let is_open = |alert: &&Alert| alert.kind == Kind::MemberAttack.name() && alert.is_open(now);
    let mut sources: BTreeMap<Prefix, AlertId> = BTreeMap::new();
    for alert in ledger.alerts().iter().filter(is_open) {
        let named = alert.named_sources.iter().filter_map(|source| source.parse().ok());
        sources.extend(named.map(|source| (source, alert.id)));
    }
    let describe = |(source, alert)| {
        let host = ledger.hosts_within(source).next().map(|(_, name)| name);
        describe(source, host, alert, ledger.policy())
    };
    sources.into_iter().filter_map(describe).collect()
}

fn describe(source: Prefix, host: Option<&str>, alert: AlertId, policy: &Policy) -> Option<String> {
    let trusted = &policy.trusted;
    if [&trusted.proxies, &trusted.fronts].into_iter().any(|list| policy.ranges.overlaps(list, source)) {
        return None;
    }
    if let Some(host) = host {
        return Some(format!(
            "attacks come from your host {host} ({source}), which is never blocked: see `netguard alerts show {alert}`, and \
             find the program or pod that sends them. If it passes them on as a node, set `externalTrafficPolicy: Local` in the \
             Service. Then run `netguard alerts resolve {alert}`"
        ));
    }
    // A stranger can pose as a proxy in order to be trusted.
    if is_public(source.address()) {
        return Some(format!(
            "attacks come from {source}, which is not blocked since many visitors of a website come from it. If the site has a load \
             balancer or a CDN, list the addresses that its provider gives you under the policy's `trusted.fronts`. Otherwise run \
             `netguard block {source}` and `netguard alerts resolve {alert}`"
        ));
    }
    (!policy.blocks_inside(source.address())).then(|| {
        format!(
            "attacks come from {source}, which is not blocked since it may be a load balancer or a tunnel. If it is one, let \
             it name its clients as docs/reverse-proxies.md says, and run `{}`. Otherwise run `{}`",
            command_to_add("trusted.fronts", &trusted.fronts, source),
            command_to_add("block_inside", &policy.block_inside, source),
        )
    })
}

/// Returns the command that adds a source to a list of the policy, and keeps its other members.
fn command_to_add(setting: &str, members: &[impl Display], source: Prefix) -> String {
    let members: Vec<_> = members.iter().map(ToString::to_string).chain([source.to_string()]).collect();
    // YAML would take an address that ends with a colon for a key.
    let quoted =
        |member: &String| if member.contains(':') { format!("\"{member}\"") } else { member.clone() };
    let members: Vec<_> = members.iter().map(quoted).collect();
    format!("netguard policy set '{setting}=[{}]'", members.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_remedy_keeps_the_other_members_of_its_list_and_ends_the_problem() {
        let source: Prefix = "10.0.8.5".parse().unwrap();
        let problem = |policy: &Policy, host| describe(source, host, AlertId(3), policy);
        let mut policy = Policy::default();
        policy.trusted.fronts = vec!["2001:db8::/32".parse().unwrap()];
        let text = problem(&policy, None).unwrap();
        assert!(text.contains(r#"policy set 'trusted.fronts=["2001:db8::/32", 10.0.8.5]'"#), "{text}");
        assert!(text.contains("policy set 'block_inside=[10.0.8.5]'"), "{text}");

        let blocking = Policy { block_inside: vec![source], ..policy.clone() };
        assert_eq!(problem(&blocking, None), None);
        assert!(problem(&blocking, Some("node-1")).unwrap().contains("your host node-1 (10.0.8.5)"));
        policy.trusted.fronts.push("10.0.8.5".parse().unwrap());
        assert_eq!(problem(&policy, None), None);
    }

    #[test]
    fn no_remedy_trusts_a_public_address() {
        let text = describe("203.0.113.7".parse().unwrap(), None, AlertId(3), &Policy::default()).unwrap();
        assert!(text.contains("block 203.0.113.7") && !text.contains("policy set"), "{text}");
    }
}
