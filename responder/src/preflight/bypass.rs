//! Finds traffic that never reaches our hooks.

use super::{
    Note, Severity,
    data_paths::returns_packets,
    filters::Filter,
    names::join_names,
    outer_links::receives_from_outside,
    surroundings::{Surroundings, Xdp},
};

/// Reports what bypasses the hooks, or could.
pub(super) fn find_bypasses(surroundings: &Surroundings) -> Vec<Note> {
    let mut notes = Vec::new();
    let mut note = |what: &str, severity, text: String| {
        notes.push(Note { what: what.to_owned(), severity, text });
    };
    for flowtable in &surroundings.flowtables {
        let (what, place) = match flowtable.offload {
            true => ("hardware offload", "on the network hardware"),
            false => ("flowtable", "at ingress"),
        };
        note(
            what,
            Severity::Partly,
            format!(
                "flowtable {} forwards established flows {place} without the forward hook: a block stops new flows of a source \
                 at once, but open ones only when they end (`conntrack -D -s ADDRESS` ends them)",
                flowtable.name
            ),
        );
    }
    report_xdp(surroundings, &mut note);
    report_filters(surroundings, &mut note);
    let netdev: Vec<String> = surroundings
        .chains
        .iter()
        .filter(|chain| chain.family == "netdev")
        .map(|chain| format!("{} {}", chain.table, chain.name))
        .collect();
    if !netdev.is_empty() {
        let (severity, text) = if surroundings.netdev_forwards {
            (
                Severity::Partly,
                "have rules that send packets to another interface (fwd to) without passing our hooks",
            )
        } else {
            (
                Severity::Fine,
                "run at the interface, before our hooks, which do not see the packets that they drop",
            )
        };
        note("netdev chains", severity, format!("{} {text}", join_names(&netdev)));
    }
    let bypassing_kinds = ["macvlan", "macvtap", "ipvlan", "ipvtap", "openvswitch"];
    let bypassing: Vec<String> = surroundings
        .links
        .iter()
        .filter(|link| bypassing_kinds.contains(&link.kind.as_str()))
        .map(|link| format!("{} ({})", link.name, link.kind))
        .collect();
    if !bypassing.is_empty() {
        note(
            "virtual interfaces",
            Severity::Partly,
            format!(
                "{} pass packets to guests and containers without this host's firewall: enforce decisions inside them, \
                 or on the switch",
                join_names(&bypassing)
            ),
        );
    }
    for tool in &surroundings.missing_tools {
        note(
            tool.name,
            Severity::Partly,
            format!("not installed, so {} cannot be checked: `apt-get install {}`", tool.shows, tool.package),
        );
    }
    notes
}

fn report_xdp(surroundings: &Surroundings, note: &mut impl FnMut(&str, Severity, String)) {
    let with = |mode: fn(&Xdp) -> bool| -> Vec<String> {
        let found = surroundings.links.iter().filter(|link| link.xdp.as_ref().is_some_and(mode));
        found.map(|link| link.name.clone()).collect()
    };
    let offloaded = with(|xdp| *xdp == Xdp::Hardware);
    if !offloaded.is_empty() {
        note(
            "hardware offload",
            Severity::Partly,
            format!(
                "an XDP program runs on the network hardware of {}: packets that it forwards itself never reach this kernel",
                join_names(&offloaded)
            ),
        );
    }
    let seen = with(|xdp| *xdp != Xdp::Hardware);
    if !seen.is_empty() {
        note(
            "XDP",
            Severity::Partly,
            format!(
                "an XDP program handles the packets of {} before any firewall: those that it sends on itself (XDP_TX, \
                 XDP_REDIRECT) are not stopped, those that it passes to the kernel are",
                join_names(&seen)
            ),
        );
    }
}

fn report_filters(surroundings: &Surroundings, note: &mut impl FnMut(&str, Severity, String)) {
    let describe = |is_wanted: &dyn Fn(&Filter) -> bool| -> Vec<String> {
        let found = surroundings.filters.iter().filter(|filter| is_wanted(filter));
        let text = |filter: &Filter| {
            let to = match filter.redirects_to.as_slice() {
                [] => String::new(),
                devices => format!(" to {}", devices.join(" and ")),
            };
            format!("{} {} ({}){to}", filter.device, filter.direction.name(), filter.kind)
        };
        found.map(text).collect()
    };
    let offloaded = describe(&|filter| filter.in_hardware);
    if !offloaded.is_empty() {
        note(
            "hardware offload",
            Severity::Partly,
            format!(
                "traffic control filters run on the network hardware: {}; packets that they forward never reach this kernel \
                 (`ethtool -K DEVICE hw-tc-offload off` disables this)",
                join_names(&offloaded)
            ),
        );
    }
    let redirects = |filter: &Filter| {
        filter.redirects_to.iter().any(|device| !returns_packets(&surroundings.links, device))
    };
    let ahead = &surroundings.ebpf_interfaces;
    if !ahead.is_empty() {
        note(
            "eBPF",
            Severity::Fine,
            format!(
                "NetGuard's program enforces blocks and throttles at {}, ahead of other filters; flood filters act only in the firewall",
                join_names(ahead)
            ),
        );
    }
    let is_open = |filter: &Filter| !filter.in_hardware && !ahead.contains(&filter.device);
    let redirecting = describe(&|filter| is_open(filter) && redirects(filter));
    if !redirecting.is_empty() {
        note(
            "traffic control",
            Severity::Partly,
            format!("filters redirect packets before our hooks: {}", join_names(&redirecting)),
        );
    }
    // Programs at the links of containers get their packets from an interface that has NetGuard's.
    let is_behind = |filter: &Filter| {
        !ahead.is_empty()
            && surroundings
                .links
                .iter()
                .any(|link| link.name == filter.device && !receives_from_outside(link))
    };
    let programs =
        describe(&|filter| is_open(filter) && !is_behind(filter) && !redirects(filter) && filter.program);
    if !programs.is_empty() {
        note(
            "traffic control",
            Severity::Partly,
            format!(
                "BPF programs may redirect packets before our hooks (bpf_redirect): {}",
                join_names(&programs)
            ),
        );
    }
    let others = describe(&|filter| !filter.in_hardware && !redirects(filter) && !filter.program);
    if !others.is_empty() {
        note(
            "traffic control",
            Severity::Fine,
            format!("filters that only drop, mark, shape, copy or count packets: {}", join_names(&others)),
        );
    }
    if surroundings.unlisted_devices > 0 {
        note(
            "traffic control",
            Severity::Partly,
            format!("{} more interfaces have filters that were not checked", surroundings.unlisted_devices),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preflight::{
        filters::Direction,
        surroundings::{Flowtable, Link, Tool},
    };

    #[test]
    fn bypassing_traffic_is_reported_with_its_place() {
        let filter = |device: &str, kind: &str, in_hardware, to: &[&str]| Filter {
            device: device.into(),
            direction: Direction::Ingress,
            kind: kind.into(),
            in_hardware,
            redirects_to: to.iter().map(|device| (*device).to_owned()).collect(),
            program: kind == "bpf",
        };
        let link = |name: &str, kind: &str, xdp| Link {
            name: name.into(),
            kind: kind.into(),
            xdp,
            ..Link::default()
        };
        let surroundings = Surroundings {
            flowtables: vec![Flowtable { name: "fast".into(), offload: true }],
            links: vec![
                link("eth0", "", Some(Xdp::Hardware)),
                link("eth1", "", Some(Xdp::Native)),
                link("mv0", "macvlan", None),
            ],
            filters: vec![
                filter("eth0", "flower", true, &[]),
                filter("eth1", "u32", false, &["eth2"]),
                filter("eth2", "bpf", false, &[]),
                filter("eth3", "matchall", false, &[]),
            ],
            missing_tools: vec![Tool { name: "tc", package: "iproute2", shows: "filters" }],
            ..Surroundings::default()
        };
        let reported: Vec<String> = find_bypasses(&surroundings)
            .into_iter()
            .map(|note| format!("{} {:?} {}", note.what, note.severity, note.text))
            .collect();
        let expected = [
            ("hardware offload Partly", "flowtable fast"),
            ("hardware offload Partly", "eth0"),
            ("XDP Partly", "eth1"),
            ("hardware offload Partly", "eth0 ingress (flower)"),
            ("traffic control Partly", "eth1 ingress (u32) to eth2"),
            ("traffic control Partly", "eth2 ingress (bpf)"),
            ("traffic control Fine", "eth3 ingress (matchall)"),
            ("virtual interfaces Partly", "mv0 (macvlan)"),
            ("tc Partly", "apt-get install iproute2"),
        ];
        assert_eq!(reported.len(), expected.len(), "{reported:#?}");
        for (text, (start, fragment)) in reported.iter().zip(expected) {
            assert!(text.starts_with(start) && text.contains(fragment), "{text}");
        }
    }
}
