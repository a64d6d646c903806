//! Finds the data paths that can deliver or forward received packets without the firewall.

use super::{Direction, Filter, Interfaces, Link, bypass::join_names};
use std::{collections::BTreeSet, time::Duration};
use tokio::{sync::watch, task::spawn_blocking, time::sleep};

/// Interval between two checks. A network plugin may start after the responder.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// Beginnings of the names that network plugins give to the host's end of a container's link. It receives only what
/// the container sends.
const CONTAINER_LINKS: [&str; 6] = ["veth", "cali", "lxc", "eni", "azv", "gke"];

/// A network plugin that handles packets by eBPF. Its programs may be attached by tcx, which only `bpf(2)` lists.
#[derive(Debug)]
pub(super) struct Plugin {
    pub(super) name: &'static str,
    /// An interface that only this plugin creates, in that mode.
    interface: &'static str,
}

const PLUGINS: [Plugin; 2] =
    [Plugin { name: "Cilium", interface: "cilium_host" }, Plugin { name: "Calico", interface: "bpfin.cali" }];

/// Returns the plugins that handle packets by eBPF on this host.
pub(super) fn plugins(links: &[Link]) -> Vec<&'static Plugin> {
    PLUGINS.iter().filter(|plugin| links.iter().any(|link| link.name == plugin.interface)).collect()
}

/// Whether packets that are redirected to this device continue on their way afterwards, as in traffic shaping.
pub(super) fn returns_packets(links: &[Link], device: &str) -> bool {
    links.iter().any(|link| link.name == device && link.kind == "ifb")
}

/// Returns each data path with the name by which `accept_bypass` accepts it, and what it does.
fn find(links: &[Link], filters: &[Filter]) -> BTreeSet<(String, String)> {
    let plugins = plugins(links);
    let describe = |plugin: &&Plugin| {
        let what = format!("{} may forward the traffic of Services and pods by eBPF", plugin.name);
        (plugin.name.to_lowercase(), what)
    };
    let mut found: BTreeSet<(String, String)> = plugins.iter().map(describe).collect();
    let is_of_container =
        |link: &Link| link.kind == "veth" && CONTAINER_LINKS.iter().any(|start| link.name.starts_with(start));
    for link in links.iter().filter(|link| link.name != "lo" && !is_of_container(link)) {
        let name = &link.name;
        let mut add = |what: String| found.insert((name.clone(), what));
        let mut programs = Vec::from_iter(link.xdp.map(|_| "an XDP program"));
        for filter in filters.iter().filter(|filter| filter.device == *name) {
            if filter.direction == Direction::Ingress {
                programs.extend(filter.program.then_some("an eBPF filter"));
                for device in filter.redirects_to.iter().filter(|device| !returns_packets(links, device)) {
                    add(format!("a filter redirects packets from {name} to {device}"));
                }
            }
        }
        // A plugin has programs on most interfaces, and is named in their place.
        for program in programs.into_iter().filter(|_| plugins.is_empty()) {
            add(format!("{program} on {name} may redirect packets (its code is unknown)"));
        }
    }
    found
}

/// Describes the data paths that are not accepted, with the remedy. Returns `None` if there are none.
fn describe(interfaces: &Interfaces, accepted: &[String]) -> Option<String> {
    let mut found = find(&interfaces.links, &interfaces.filters);
    found.retain(|(name, _)| !accepted.iter().any(|accepted| accepted.eq_ignore_ascii_case(name)));
    let (mut names, paths): (Vec<String>, Vec<String>) = found.into_iter().unzip();
    names.dedup();
    (!names.is_empty()).then(|| {
        format!(
            "blocks do not stop packets that bypass the firewall: {}; block such traffic at a reverse proxy or in front \
             of this host, or accept this with `accept_bypass: [{}]`",
            join_names(&paths),
            join_names(&names)
        )
    })
}

/// Checks the data paths at once and then regularly, and publishes their description.
pub(crate) async fn watch_data_paths(accepted: Vec<String>, found: watch::Sender<Option<String>>) {
    loop {
        match spawn_blocking(Interfaces::read).await {
            Ok(Ok(interfaces)) => drop(found.send_replace(describe(&interfaces, &accepted))),
            Ok(Err(error)) => tracing::debug!(%error, "the network interfaces could not be read"),
            Err(_) => return,
        }
        sleep(CHECK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preflight::Xdp;

    fn link(name: &str, kind: &str) -> Link {
        Link { name: name.into(), kind: kind.into(), xdp: None }
    }

    fn filter(device: &str, direction: Direction, to: &[&str], program: bool) -> Filter {
        let redirects_to = to.iter().map(|device| (*device).to_owned()).collect();
        Filter {
            device: device.into(),
            direction,
            kind: "u32".into(),
            in_hardware: false,
            redirects_to,
            program,
        }
    }

    #[test]
    fn shaping_policing_and_programs_at_containers_are_no_bypass() {
        let links = vec![link("eth0", ""), link("ifb0", "ifb"), link("eni12", "veth"), link("cali1", "veth")];
        let filters = vec![
            filter("eth0", Direction::Ingress, &["ifb0"], false),
            filter("eth0", Direction::Ingress, &[], false),
            filter("eth0", Direction::Egress, &[], true),
            filter("eni12", Direction::Ingress, &[], true),
        ];
        assert_eq!(describe(&Interfaces { links, filters, unlisted_devices: 0 }, &[]), None);
    }

    #[test]
    fn each_data_path_is_named_until_it_is_accepted() {
        let program = || vec![filter("eth0", Direction::Ingress, &[], true)];
        let redirect = vec![filter("eth0", Direction::Ingress, &["pod0"], false)];
        for (other, filters, name, what) in [
            (link("cilium_host", "veth"), program(), "cilium", "Cilium may forward"),
            (link("bpfin.cali", "veth"), vec![], "calico", "Calico may forward"),
            (link("pod0", "veth"), program(), "eth0", "an eBPF filter on eth0 may redirect"),
            (link("pod0", "veth"), redirect, "eth0", "from eth0 to pod0"),
            (Link { xdp: Some(Xdp::Native), ..link("eth1", "") }, vec![], "eth1", "an XDP program on eth1"),
        ] {
            let interfaces =
                Interfaces { links: vec![link("eth0", "veth"), other], filters, unlisted_devices: 0 };
            let text = describe(&interfaces, &[]).unwrap();
            assert!(text.contains(what) && text.contains(&format!("accept_bypass: [{name}]")), "{text}");
            assert_eq!(describe(&interfaces, &[name.to_owned()]), None);
        }
    }
}
