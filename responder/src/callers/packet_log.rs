//! Finds the users of calls with a log rule of nftables, where eBPF is not allowed (linux/netfilter/nfnetlink_log.h).
//!
//! Invariant: its table has no verdict, and so does no harm if it is left behind.

use crate::backend::{OWNERS_REMOVAL, program};
use netguard_core::net::Protocol;
use netguard_ebpf::{Call, Watched};
use netguard_netlink::{
    NETFILTER, Socket,
    message::{attribute, be16, be32, encode},
};
use std::{
    io,
    net::IpAddr,
    os::fd::{AsFd as _, AsRawFd, RawFd},
    process::Command,
};

/// Far from the low numbers that ulogd and Calico use.
const GROUP: u16 = 20_039;
const CONFIGURE: u16 = 4 << 8 | 1;
const COMMAND: u16 = 1;
const BIND: u8 = 1;
const PAYLOAD: u16 = 9;
const USER: u16 = 11;
/// The headers of UDP and DNS.
const QUESTION_OFFSET: usize = 20;

#[derive(Debug)]
pub(super) struct PacketLog(Socket);

impl PacketLog {
    pub(super) fn open() -> io::Result<Self> {
        let mut socket = Socket::open(NETFILTER)?;
        let request = [&[0, 0][..], &GROUP.to_be_bytes(), &encode(COMMAND, &[BIND])].concat();
        socket.exchange(CONFIGURE, 0, &request, &mut |_| {})?;
        Ok(Self(socket))
    }

    pub(super) async fn watch(watched: &Watched) -> anyhow::Result<()> {
        program("nft").run(&["-f", "-"], &script(watched)).await?;
        Ok(())
    }

    /// Returns the calls that wait. The rules limit their rate.
    pub(super) fn take(&mut self) -> Vec<Call> {
        let mut calls = Vec::new();
        // Further calls make up for lost ones.
        let _ = self.0.drain_answers(|_, message| calls.extend(message.get(4..).and_then(parse)));
        calls
    }
}

impl AsRawFd for PacketLog {
    fn as_raw_fd(&self) -> RawFd {
        self.0.as_fd().as_raw_fd()
    }
}

impl Drop for PacketLog {
    fn drop(&mut self) {
        // Without `nft` there is no table.
        let _ = Command::new("nft").arg(OWNERS_REMOVAL).output();
    }
}

fn script(watched: &Watched) -> String {
    let family = |address: &IpAddr| if address.is_ipv4() { "ip" } else { "ip6" };
    let mut matches: Vec<_> =
        watched.addresses.iter().map(|it| (format!("{} daddr {it}", family(it)), 20)).collect();
    if watched.queries {
        matches.push(("udp dport 53".to_owned(), 100));
    }
    if watched.all_peers {
        let beginnings = ["tcp flags & (syn | ack) == syn", "udp sport >= 32768 udp dport != 53"];
        matches.extend(beginnings.map(|beginning| (format!("oifname != \"lo\" {beginning}"), 200)));
    }
    let rule = |(matched, rate): &(String, u32)| {
        format!(
            "{matched} limit rate {rate}/second burst {rate} packets log group {GROUP} snaplen 320 queue-threshold 1\n"
        )
    };
    let rules: String = matches.iter().map(rule).collect();
    // The priority puts it ahead of outgoing blocks and of address translation.
    format!(
        "{OWNERS_REMOVAL}table inet netguard_owners {{\nchain output {{\ntype filter hook output priority -310;\n{rules}}}\n}}\n"
    )
}

fn parse(attributes: &[u8]) -> Option<Call> {
    let packet = attribute(attributes, PAYLOAD)?;
    let first = *packet.first()?;
    let (address, protocol, length) = match first >> 4 {
        4 => (
            IpAddr::from(*packet.get(16..)?.first_chunk::<4>()?),
            *packet.get(9)?,
            usize::from(first & 15) * 4,
        ),
        _ => (IpAddr::from(*packet.get(24..)?.first_chunk::<16>()?), *packet.get(6)?, 40),
    };
    let transport = packet.get(length..)?;
    let protocol = Protocol(protocol);
    let port = if matches!(protocol, Protocol::TCP | Protocol::UDP) { be16(transport.get(2..)?)? } else { 0 };
    let question = transport.get(QUESTION_OFFSET..).filter(|_| (protocol, port) == (Protocol::UDP, 53));
    Some(Call {
        peer: (address, port).into(),
        user: be32(attribute(attributes, USER)?)?,
        group: None,
        process: 0,
        program: String::new(),
        queried: question.map(Call::name_in).unwrap_or_default(),
    })
}
