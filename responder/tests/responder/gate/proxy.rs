//! Runs the reverse proxies with the lines of `netguard proxy-config`.

use crate::gate::BALANCER;
use netguard_access::Proxy;
use netguard_testkit::servers::proxies;
use std::{
    path::Path,
    process::{Child, Command, Stdio},
};

const REFERENCE: &str = include_str!("../../../../docs/reference/forward-auth.md");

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

pub(crate) fn start_with_old_lines(dir: &Path) -> Server {
    let (http, server) = include_str!("auth-request-0.5.0.txt").split_once("### In each").unwrap();
    std::fs::write(dir.join("index.html"), "OK").unwrap();
    let site = format!("{http} server {{ listen 8080; root {}; # {server} }}", dir.display());
    spawn(Proxy::NginxLua, dir, proxies::write("nginx", &proxies::whole_nginx(dir, &site), dir).unwrap())
}

pub(crate) fn spawn(proxy: Proxy, dir: &Path, arguments: Vec<String>) -> Server {
    spawn_with(&[], proxy, dir, arguments)
}

pub(crate) fn spawn_as_nobody(dir: &Path, arguments: Vec<String>) -> Server {
    spawn_with(
        &["--reuid", "nobody", "--regid", "nogroup", "--clear-groups"],
        Proxy::NginxFiles,
        dir,
        arguments,
    )
}

fn spawn_with(user: &[&str], proxy: Proxy, dir: &Path, arguments: Vec<String>) -> Server {
    let stderr = std::fs::File::create(dir.join("stderr")).unwrap();
    let child = Command::new("setpriv")
        .args(user)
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
    let (_, rest) = REFERENCE.split_once(&format!("# {}: in ", proxy.name())).unwrap();
    let documented = rest.split_once('\n').unwrap().1.split_once("```").unwrap().0;
    let from = |end: &str| {
        lines.split_once(end).map_or(lines.to_owned(), |(start, _)| format!("{start}{documented}"))
    };
    match proxy {
        Proxy::Caddy => from("http://:9450"),
        Proxy::Traefik => from("  services:"),
        _ if lines.contains("server_rewrite_by_lua_file") => format!("{lines}{documented}"),
        _ => {
            let (_, rest) = REFERENCE.split_once("-- nginx: below the line with socket:connect\n").unwrap();
            let handshake = rest.split_once("```").unwrap().0;
            lines.replace("    local var = ngx.var\n", &format!("{handshake}    local var = ngx.var\n"))
        }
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
