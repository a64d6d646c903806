//! Runs the reverse proxies with the lines of `netguard-admin proxy-config`.

use crate::gate::BALANCER;
use netguard_access::Proxy;
use netguard_testkit::servers::proxies;
use std::{
    path::Path,
    process::{Child, Command, Stdio},
};

/// Starts a proxy on port 8080. `elsewhere` is the address of a responder on another host.
pub(crate) fn start(proxy: Proxy, dir: &Path, elsewhere: Option<&str>) -> Server {
    let responder = match elsewhere {
        Some(_) if proxy == Proxy::Caddy => "127.0.0.1:9450",
        address => address.unwrap_or(Proxy::USUAL_RESPONDER),
    };
    let snippets = proxy.snippets(responder, &[BALANCER.to_owned()]).into_iter();
    let snippets: Vec<_> = snippets
        .map(|it| match elsewhere {
            Some(address) => with_tls(proxy, &it.lines)
                .replace("gate.example.org:9446", address)
                .replace("/etc/ssl", dir.to_str().unwrap()),
            None => it.lines,
        })
        .collect();
    spawn(proxy, dir, proxies::configure(proxy.name(), &snippets, None, dir).unwrap())
}

pub(crate) fn spawn(proxy: Proxy, dir: &Path, arguments: Vec<String>) -> Server {
    let stderr = std::fs::File::create(dir.join("stderr")).unwrap();
    let child = Command::new("setpriv")
        .args(["--pdeathsig", "KILL"])
        .arg(proxies::program(proxy.name()))
        .args(arguments)
        .env("HOME", dir)
        .stdin(Stdio::null())
        .stdout(stderr.try_clone().unwrap())
        .stderr(stderr)
        .spawn()
        .unwrap();
    Server(child)
}

/// Changes lines as the reference says.
fn with_tls(proxy: Proxy, lines: &str) -> String {
    let (_, rest) = include_str!("../../../../docs/reference/forward-auth.md")
        .split_once(&format!("# {}: in place of", proxy.name()))
        .unwrap();
    let documented = rest.split_once('\n').unwrap().1.split_once("```").unwrap().0;
    let from = |end: &str| {
        lines.split_once(end).map_or(lines.to_owned(), |(start, _)| format!("{start}{documented}"))
    };
    match proxy {
        Proxy::Caddy => from("http://:9450"),
        Proxy::Traefik => from("  services:"),
        _ => lines.replace("proxy_pass http://netguard/nginx;", documented),
    }
}

/// A proxy that is killed at the end of the test.
pub(crate) struct Server(Child);

impl Server {
    pub(crate) fn is_running(&mut self) -> bool {
        self.0.try_wait().unwrap().is_none()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
