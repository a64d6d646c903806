//! Tries what a worker that was taken over would try, before and after its confinement. The targets are its own listener on
//! loopback, its own program, and its parent, which gets the signal 0 that has no effect.

use super::confine::confine;
use anyhow::Context as _;
use netguard_daemon::say;
use rustix::process::{Pid, getppid, test_kill_process};
use serde::{Deserialize, Serialize};
use socket2::{Domain, Socket, Type};
use std::{
    fs::File,
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket},
    os::unix::process::CommandExt as _,
    process::Command,
    thread,
};

/// The outcome of one attempt.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Attempt {
    pub(crate) name: String,
    /// Whether it succeeds without the confinement. Otherwise its refusal shows nothing.
    pub(crate) possible: bool,
    pub(crate) refused: bool,
}

/// Prints the attempts as JSON.
pub(crate) fn run() -> anyhow::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let (target, parent) = (listener.local_addr()?, getppid().context("this process has no parent")?);
    let socket = || Socket::new(Domain::IPV4, Type::STREAM, None);
    let before = attempt(target, parent, &[socket()?, socket()?, socket()?]);
    let sockets = [socket()?, socket()?, socket()?];
    confine()?;
    let attempts: Vec<Attempt> = before
        .into_iter()
        .zip(attempt(target, parent, &sockets))
        .map(|((name, before), (_, after))| Attempt {
            name: name.to_owned(),
            possible: before.is_ok(),
            refused: after.is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied),
        })
        .collect();
    say!("{}", serde_json::to_string(&attempts)?);
    Ok(())
}

/// The `sockets` stand for those that a worker has left over from its clients.
fn attempt(target: SocketAddr, parent: Pid, sockets: &[Socket; 3]) -> [(&'static str, io::Result<()>); 10] {
    let program = "/proc/self/exe";
    // The kernel looks for the file only if the call is allowed.
    let replaced = Command::new("/proc/self/missing").exec();
    [
        ("connect", TcpStream::connect(target).map(drop)),
        ("connect again", sockets[0].connect(&target.into())),
        ("fast open", sockets[1].send_to_with_flags(b".", &target.into(), libc::MSG_FASTOPEN).map(drop)),
        ("bind", sockets[2].bind(&SocketAddr::new(target.ip(), 0).into())),
        ("datagram", UdpSocket::bind((target.ip(), 0)).map(drop)),
        ("open", File::open(program).map(drop)),
        ("run", Command::new(program).arg("--version").output().map(drop)),
        ("exec", if replaced.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(replaced) }),
        ("thread", thread::Builder::new().spawn(|| ()).map(|thread| drop(thread.join()))),
        ("signal", test_kill_process(parent).map_err(Into::into)),
    ]
}
