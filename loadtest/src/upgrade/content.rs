//! Creates one object of every kind that a cluster stores, with commands of the earlier release.

use crate::{
    fleet::{Binaries, coordinators::agents_address, path_to_string},
    world::World,
};

/// A policy that uses every setting.
const POLICY: &str = include_str!("../../../scripts/stored-data/policy.yaml");

const COMMANDS: &str = "
    admin policy apply policy.yaml
    admin policy set throttle_per_minute=40 kinds.port_scan.ttl_seconds=86400
    admin block 198.51.100.1 --ttl 1d --reason 'seen in the mail log'
    admin block 198.51.100.2 --ttl 1d --throttle
    admin block 2001:db8:1::/48 --ttl 1d --reason 'spam network'
    admin block 198.51.100.4 --ttl 1d
    admin unblock 198.51.100.4 --reason 'a mistake'
    admin allowlist add 198.51.100.128/25 --reason 'our partner'
    admin allowlist add 2001:db8:2::1 --ttl 1d --reason 'a notebook'
    printf '203.0.113.%s\\n' 1 2 3 4 5 | admin import - --duration 1d --reason 'a list'
    admin token create --role sensor --ttl 1d --name web-17
    admin bouncers add nginx-1
    admin bouncers add nginx-2
    admin bouncers delete nginx-2
    admin admins revoke alice --role admin:operator --reason 'notebook stolen'
    admin block 192.88.99.0/24 --ttl 1d --canary --reason 'tried on canaries'
    until admin -o json rollouts | grep --quiet '\"state\": \"all\"'; do sleep 0.2; done
    admin people add carol --role owner --ttl 1d
    admin api-tokens create scripts --person carol
    admin alerts silence --kind host_sweep --for 1d --reason 'an inventory'
    echo 'patterns: [{name: coupon, kind: web_scan, path: {starts_with: /cart}}]' | admin packs add - --name shop
    until admin -o json packs list | grep --quiet '\"state\": \"active\"'; do sleep 0.2; done
";

pub(super) fn create(world: &World, programs: &Binaries) -> anyhow::Result<()> {
    let policy = world.scratch().join("policy.yaml");
    std::fs::write(&policy, POLICY)?;
    let servers: Vec<_> = world.coordinators.iter().map(agents_address).collect();
    let script = format!(
        "set -euo pipefail\ncd '{}'\nadmin() {{ '{}' --server '{}' --identity owner \"$@\"; }}\n{COMMANDS}",
        path_to_string(world.scratch())?,
        programs.path("netguard-admin")?,
        servers.join(","),
    );
    world.control.run("bash", &["-c", &script])?;
    Ok(())
}
