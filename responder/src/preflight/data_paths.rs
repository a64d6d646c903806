//! Finds the data paths that can deliver or forward received packets without the firewall.

use super::{Direction, Interfaces, Link, names::join_names, outer_links::receives_from_outside};
use crate::ebpf_mode::EbpfMode;
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// Kinds of interfaces whose packets have passed another interface of this host before.
const STACKED: [&str; 7] = ["bond", "bridge", "dummy", "ifb", "team", "vlan", "vrf"];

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

/// A way past the firewall.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct DataPath {
    /// The name by which `accept_bypass` accepts it.
    name: String,
    what: String,
    /// The interfaces at which the eBPF program gets ahead of it. Empty if it cannot.
    entrances: BTreeSet<u32>,
}

/// The ways past the firewall of this host, and the interfaces at which they begin.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct DataPaths {
    /// The names of the interfaces that receive packets of other hosts, by index.
    pub(crate) names: BTreeMap<u32, String>,
    /// Those of them that are the first to see a packet.
    outermost: BTreeSet<u32>,
    paths: BTreeSet<DataPath>,
}

impl DataPaths {
    /// Errors: the kernel does not answer.
    pub(crate) fn read() -> io::Result<Self> {
        Ok(Self::find(&Interfaces::read()?))
    }

    fn find(Interfaces { links, filters, .. }: &Interfaces) -> Self {
        let plugins = plugins(links);
        let mut found = Self::default();
        let mut with_programs = BTreeSet::new();
        for link in links.iter().filter(|link| receives_from_outside(link)) {
            let name = &link.name;
            found.names.insert(link.index, name.clone());
            if !STACKED.contains(&link.kind.as_str()) {
                found.outermost.insert(link.index);
            }
            // A plugin has programs on most interfaces, and is named in their place.
            let owner = plugins.first().map_or_else(|| name.clone(), |plugin| plugin.name.to_lowercase());
            let unknown = |program| format!("{program} on {name} may redirect packets (its code is unknown)");
            if link.xdp.is_some() {
                found.add(&owner, unknown("an XDP program"), None);
            }
            for filter in filters.iter().filter(|it| it.device == *name && it.direction == Direction::Ingress)
            {
                let entrance = (!filter.in_hardware).then_some(link.index);
                for device in filter.redirects_to.iter().filter(|device| !returns_packets(links, device)) {
                    found.add(name, format!("a filter redirects packets from {name} to {device}"), entrance);
                }
                if filter.program && (plugins.is_empty() || filter.in_hardware) {
                    found.add(&owner, unknown("an eBPF filter"), entrance);
                } else if filter.program {
                    with_programs.insert(link.index);
                }
            }
        }
        // The programs of a plugin are not found while it starts, or if this process may not list them.
        let entrances = if with_programs.is_empty() { found.outermost.clone() } else { with_programs };
        for plugin in plugins {
            let what = format!("{} may forward the traffic of Services and pods by eBPF", plugin.name);
            found.add(&plugin.name.to_lowercase(), what, entrances.clone());
        }
        found
    }

    fn add(&mut self, name: &str, what: String, entrances: impl IntoIterator<Item = u32>) {
        self.paths.insert(DataPath {
            name: name.to_owned(),
            what,
            entrances: entrances.into_iter().collect(),
        });
    }

    /// Returns the indexes of the interfaces that need the eBPF program.
    pub(crate) fn interfaces_for(&self, mode: EbpfMode) -> BTreeSet<u32> {
        let entrances = self.paths.iter().flat_map(|path| &path.entrances);
        match mode {
            EbpfMode::Auto => entrances.copied().collect(),
            EbpfMode::On => entrances.chain(&self.outermost).copied().collect(),
            EbpfMode::Off => BTreeSet::new(),
        }
    }

    /// Describes, with the remedy, the data paths that are not accepted and that `decisions` miss if they are enforced
    /// at the interfaces `covered`. Returns `None` if there are none.
    pub(crate) fn describe(
        &self,
        decisions: &str,
        covered: &BTreeSet<u32>,
        accepted: &[String],
    ) -> Option<String> {
        let (mut names, paths): (Vec<String>, Vec<String>) = self
            .paths
            .iter()
            .filter(|path| path.entrances.is_empty() || !path.entrances.is_subset(covered))
            .filter(|path| !accepted.iter().any(|accepted| accepted.eq_ignore_ascii_case(&path.name)))
            .map(|path| (path.name.clone(), path.what.clone()))
            .unzip();
        names.dedup();
        (!names.is_empty()).then(|| {
            format!(
                "{decisions} do not stop packets that bypass the firewall: {}; block such traffic at a reverse proxy or in \
                 front of this host, or accept this with `accept_bypass: [{}]`",
                join_names(&paths),
                join_names(&names)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preflight::{Filter, Xdp};

    fn describe(interfaces: &Interfaces, accepted: &[String]) -> Option<String> {
        DataPaths::find(interfaces).describe("blocks", &BTreeSet::new(), accepted)
    }

    fn link(name: &str, kind: &str) -> Link {
        Link { name: name.into(), kind: kind.into(), ..Link::default() }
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
    fn the_program_goes_where_a_plugin_receives_packets_and_does_not_cover_xdp() {
        let kinds =
            [("eth0", ""), ("bond0", "bond"), ("lo", ""), ("cilium_host", "veth"), ("lxc1", "netkit")];
        let links =
            kinds.into_iter().zip(1..).map(|((name, kind), index)| Link { index, ..link(name, kind) });
        let mut interfaces = Interfaces { links: links.collect(), ..Interfaces::default() };
        assert_eq!(DataPaths::find(&interfaces).interfaces_for(EbpfMode::Auto), [1].into());

        interfaces.filters =
            ["bond0", "cilium_host", "lxc1"].map(|it| filter(it, Direction::Ingress, &[], true)).into();
        let paths = DataPaths::find(&interfaces);
        let chosen = [EbpfMode::Auto, EbpfMode::On, EbpfMode::Off].map(|mode| paths.interfaces_for(mode));
        assert_eq!(chosen, [[2].into(), [1, 2].into(), BTreeSet::new()]);
        assert_eq!(paths.describe("blocks", &[2].into(), &[]), None);

        interfaces.links[0].xdp = Some(Xdp::Native);
        let text = DataPaths::find(&interfaces).describe("blocks", &[1, 2].into(), &[]).unwrap();
        assert!(text.contains("an XDP program on eth0") && text.contains("[cilium]"), "{text}");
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
