//! `netguard-sensor interfaces`: lists the interfaces of this host, how each can be captured, and why one cannot.

mod default_selection;
mod offloads;

pub use default_selection::default_selection;
pub(crate) use default_selection::reachable;
pub use offloads::Offload;

use crate::capture::{Interface, LiveError, LiveOptions, LiveSource, bridge_or_bond};
use clap::ValueEnum;
use netguard_detect::packet::LinkType;
use offloads::Ethtool;
use serde::Serialize;
use std::io;

/// Output format of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ListFormat {
    Table,
    /// One JSON array.
    Json,
}

/// One interface in the list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ListedInterface {
    pub name: String,
    pub up: bool,
    /// `ethernet`, `ip` (no header before the IP packet) or `loopback`.
    pub link: &'static str,
    /// Addresses with their prefix lengths.
    pub addresses: Vec<String>,
    /// How the interface would be captured, `ring` or `portable`; `None` if it cannot be.
    pub capture: Option<&'static str>,
    /// Receive offloads that are on: these change frames before the sensor sees them. `None` if the kernel does not
    /// report them.
    pub offloads: Option<Vec<Offload>>,
    /// What to know or to do before capturing on the interface.
    pub note: String,
}

/// Lists all interfaces of this network namespace. Opens each briefly to see whether it can be captured.
#[must_use]
pub fn list() -> Vec<ListedInterface> {
    let ethtool = Ethtool::open().ok();
    let mut listed: Vec<_> = pnet_datalink::interfaces()
        .into_iter()
        .map(|interface| {
            let opened = Interface::look_up(&interface.name).and_then(|found| {
                let source = LiveSource::open(&interface.name, &LiveOptions::default(), &[], None)?;
                Ok((found, source))
            });
            let offloads = ethtool.as_ref().and_then(|ethtool| ethtool.offloads(interface.index).ok());
            ListedInterface::of(&interface, opened, offloads)
        })
        .collect();
    listed.sort_by(|one, other| one.name.cmp(&other.name));
    listed
}

impl ListedInterface {
    fn of(
        interface: &pnet_datalink::NetworkInterface,
        opened: Result<(Interface, LiveSource), LiveError>,
        offloads: Option<Vec<Offload>>,
    ) -> Self {
        let (capture, link, mut notes) = match opened {
            Ok((found, source)) => {
                let capture = match source {
                    LiveSource::Ring(_) => "ring",
                    LiveSource::Portable(_) => "portable",
                };
                let link = if found.link == LinkType::RawIp { "ip" } else { "ethernet" };
                (Some(capture), link, Vec::new())
            }
            Err(error) => (None, "ethernet", vec![error.to_string()]),
        };
        let is_loopback = interface.is_loopback();
        if is_loopback {
            notes.push("carries only what this host sends to itself".to_owned());
        }
        let is_on = |offload| offloads.iter().flatten().any(|known| *known == offload);
        if !is_loopback && (is_on(Offload::Gro) || is_on(Offload::Lro)) {
            notes.push(format!(
                "segments may be joined into packets larger than on the wire: `ethtool -K {} gro off lro off` turns that off",
                interface.name
            ));
        }
        if capture == Some("portable") && is_on(Offload::Vlan) {
            notes.push(format!(
                "VLAN tags are removed before the sensor sees the frames: `ethtool -K {} rxvlan off` keeps them",
                interface.name
            ));
        }
        if let Some(master) = bridge_or_bond(&interface.name) {
            notes.push(format!(
                "belongs to {master}, which carries the same packets: a packet seen on both is counted once"
            ));
        }
        Self {
            name: interface.name.clone(),
            up: interface.is_up(),
            link: if is_loopback { "loopback" } else { link },
            addresses: interface.ips.iter().map(ToString::to_string).collect(),
            capture,
            offloads,
            note: notes.join("; "),
        }
    }
}

/// Writes the list in the chosen format.
///
/// Errors: the output cannot be written.
pub fn write(listed: &[ListedInterface], format: ListFormat, output: &mut impl io::Write) -> io::Result<()> {
    if format == ListFormat::Json {
        serde_json::to_writer(&mut *output, listed)?;
        return writeln!(output);
    }
    let head = ["INTERFACE", "STATE", "LINK", "CAPTURE", "ADDRESSES", "NOTE"].map(str::to_owned);
    let rows = listed.iter().map(|listed| {
        let addresses = listed.addresses.join(" ");
        [
            listed.name.clone(),
            if listed.up { "up" } else { "down" }.to_owned(),
            listed.link.to_owned(),
            listed.capture.unwrap_or("no").to_owned(),
            if addresses.is_empty() { "-".to_owned() } else { addresses },
            listed.note.clone(),
        ]
    });
    let rows: Vec<[String; 6]> = std::iter::once(head).chain(rows).collect();
    let mut widths = [0; 6];
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = cell.chars().count().max(*width);
        }
    }
    for row in &rows {
        let cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        writeln!(output, "{}", cells.join("  ").trim_end())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(name: &str, capture: Option<&'static str>, note: &str) -> ListedInterface {
        let addresses = vec!["192.0.2.1/24".to_owned(), "2001:db8::1/64".to_owned()];
        ListedInterface {
            name: name.to_owned(),
            up: true,
            link: "ethernet",
            addresses,
            capture,
            offloads: Some(vec![Offload::Gro, Offload::Vlan]),
            note: note.to_owned(),
        }
    }

    #[test]
    fn the_table_is_aligned_and_the_json_is_valid() {
        let all = [listed("eth0", Some("ring"), ""), listed("a-longer-name", None, "why not")];
        let mut text = Vec::new();
        write(&all, ListFormat::Table, &mut text).unwrap();
        assert_eq!(
            String::from_utf8(text).unwrap(),
            "INTERFACE      STATE  LINK      CAPTURE  ADDRESSES                    NOTE\n\
             eth0           up     ethernet  ring     192.0.2.1/24 2001:db8::1/64\n\
             a-longer-name  up     ethernet  no       192.0.2.1/24 2001:db8::1/64  why not\n"
        );
        let mut json = Vec::new();
        write(&all, ListFormat::Json, &mut json).unwrap();
        let read: serde_json::Value = serde_json::from_slice(&json).unwrap();
        assert_eq!(read[1]["note"], "why not");
        assert_eq!(read[0]["capture"], "ring");
        assert_eq!(read[0]["offloads"], serde_json::json!(["gro", "vlan"]));
    }
}
