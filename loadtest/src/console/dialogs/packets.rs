//! Blocks and access rules that are made in dialogs drop packets in a real firewall, and release them again.

use super::desk::{DEADLINE, Desk};
use crate::world::{World, namespace::Namespace};
use anyhow::ensure;
use netguard_testkit::waiting::Wait;
use socket2::{Domain, Socket, Type};
use std::{
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

/// A client with a public address, since rules by country spare private ones, and its country.
pub(super) const FOREIGNER: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 200);
pub(super) const COUNTRY: &str = "NL";

/// The time after which a connection counts as dropped.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);
const WEB: u16 = 80;
const SSH: u16 = 22;

pub(super) async fn check(desk: &Desk<'_>, world: &World, host: &Namespace) -> anyhow::Result<()> {
    world.route_to(&format!("{FOREIGNER}/32"), &world.innocent)?;
    let reaches = async |from: Ipv4Addr, port: u16, is_expected: bool| {
        let (wait, target) = (Wait::at_most(DEADLINE), (host.address(), port).into());
        while world.innocent.within(|| connects(from, target))?? != is_expected {
            ensure!(wait.pause().await, "that {from} reaches port {port} is not {is_expected}");
        }
        Ok(())
    };
    let client = world.innocent.address();
    let address = client.to_string();
    reaches(client, WEB, true).await?;
    desk.make("block", &[("what", &address), ("as", "web")], ("Block", "blocked")).await?;
    reaches(client, WEB, false).await?;
    reaches(client, SSH, true).await?;
    desk.undo().await?;
    reaches(client, WEB, true).await?;

    let (changed, source) = ("changed the policy to version", format!("country:{COUNTRY}"));
    // The previews of a rule and of a block name a client that they would refuse.
    world.innocent.within(|| begin_ssh(FOREIGNER, (host.address(), SSH).into()))??;
    let rule = [("what", "staff"), ("sources", "192.0.2.0/24"), ("ports", "22")];
    desk.make("add-rule", &rule, ("Add the access rule staff", changed)).await?;
    desk.wait_for_preview(
        "set-rule-mode&what=staff&as=enforce",
        &format!("{FOREIGNER} ({COUNTRY}, port 22)"),
    )
    .await?;
    desk.wait_for_preview("block&what=198.51.100.192/26", &FOREIGNER.to_string()).await?;
    desk.make("remove-rule&what=staff", &[], ("Remove the access rule", changed)).await?;

    // A rule by country may not close the ports of websites, since certificates are renewed there.
    for (name, sources, port, refused, other) in
        [("office", &address, WEB, client, FOREIGNER), ("abroad", &source, SSH, FOREIGNER, client)]
    {
        let rule = [("what", name), ("effect", "deny"), ("sources", sources), ("ports", &port.to_string())];
        desk.make("add-rule", &rule, (&format!("Add the access rule {name}"), changed)).await?;
        desk.make(
            &format!("set-rule-mode&what={name}"),
            &[("as", "enforce")],
            ("Enforce the access rule", changed),
        )
        .await?;
        reaches(refused, port, false).await?;
        reaches(other, port, true).await?;
        desk.make(&format!("remove-rule&what={name}"), &[], ("Remove the access rule", changed)).await?;
        reaches(refused, port, true).await?;
    }
    Ok(())
}

fn socket_at(address: Ipv4Addr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from((address, 0)).into())?;
    Ok(socket)
}

fn connects(from: Ipv4Addr, to: SocketAddr) -> io::Result<bool> {
    Ok(socket_at(from)?.connect_timeout(&to.into(), CONNECT_TIMEOUT).is_ok())
}

/// Reads the server's banner and its list of algorithms, which is more than a scan gets.
fn begin_ssh(from: Ipv4Addr, to: SocketAddr) -> io::Result<()> {
    let mut socket = socket_at(from)?;
    socket.connect_timeout(&to.into(), DEADLINE)?;
    socket.set_read_timeout(Some(DEADLINE))?;
    socket.write_all(b"SSH-2.0-OpenSSH_9.2\r\n")?;
    socket.read_exact(&mut [0; 512])
}
