//! Runs the reverse proxies with the configurations in docs/reverse-proxies.md.

use crate::gate::BALANCER;
use std::{
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Proxy {
    Nginx,
    Caddy,
    Traefik,
    Haproxy,
}

impl Proxy {
    pub(crate) fn program(self) -> PathBuf {
        match self {
            Self::Nginx => "nginx".into(),
            Self::Caddy => "caddy".into(),
            Self::Haproxy => "haproxy".into(),
            // The program installed by scripts/install-traefik.sh, or the system's.
            Self::Traefik => {
                let installed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools/traefik");
                if installed.exists() { installed } else { "traefik".into() }
            }
        }
    }

    /// Returns a text on the page that the proxy serves.
    pub(crate) const fn page(self) -> &'static str {
        if matches!(self, Self::Traefik) { "OK" } else { "hello" }
    }

    /// Returns the status of every request while the gate cannot be reached.
    pub(crate) const fn without_gate(self) -> &'static str {
        match self {
            Self::Nginx | Self::Haproxy => "200",
            Self::Caddy => "502",
            Self::Traefik => "500",
        }
    }

    /// Returns the documented configuration, with the port and the directories of the test. `elsewhere` is
    /// the address of a gate on another host.
    fn configuration(self, dir: &Path, elsewhere: Option<&str>) -> String {
        let text = match self {
            Self::Nginx => {
                let server = documented("```nginx\n");
                let server = match elsewhere {
                    None => server,
                    Some(gate) => {
                        server.replace("server 127.0.0.1:9446;", &format!("server {gate};")).replace(
                            "        proxy_pass http://netguard/nginx;\n",
                            &documented(
                                "# nginx: these in place of proxy_pass, and the responder's address in upstream\n",
                            ),
                        )
                    }
                };
                let server = server
                    .replace("listen 443 ssl;", "listen 8080;")
                    .replace("proxy_pass http://your-service;", &format!("root {}/www;", dir.display()));
                let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
                    .map(|kind| format!("{kind}_temp_path {}/{kind};\n", dir.display()))
                    .join("");
                format!(
                    "daemon off; master_process off; user root; pid {dir}/nginx.pid; error_log {dir}/error.log;\n\
                     events {{}}\nhttp {{ access_log off;\n{temporary}{server}\n}}\n",
                    dir = dir.display(),
                )
            }
            Self::Caddy => {
                let site = documented("# Caddy\nexample.org");
                let site = match elsewhere {
                    None => site,
                    Some(_) => {
                        let (_, service) = site.split_once("    reverse_proxy").unwrap();
                        let gate = documented("# Caddy\n    forward_auth ");
                        format!(" {{\n    forward_auth {gate}    reverse_proxy{service}")
                    }
                };
                let site = site.replace("reverse_proxy your-service", "respond hello");
                format!("{{\n    admin off\n    auto_https off\n}}\n:8080{site}")
            }
            Self::Haproxy => {
                let script = dir.join("netguard.lua");
                std::fs::write(&script, documented("```lua\n-- HAProxy: ").split_once('\n').unwrap().1)
                    .unwrap();
                format!(
                    "global\n    tune.bufsize 65536\n    lua-load {}\ndefaults\n    mode http\n    timeout connect 5s\n    timeout client 10s\n    \
                     timeout server 10s\nfrontend site\n    bind :8080\n{}    http-request return status 200 \
                     content-type text/plain string hello\n",
                    script.display(),
                    documented("# HAProxy: in the frontend\n"),
                )
            }
            Self::Traefik => {
                let middleware = documented("# Traefik\nhttp:");
                let middleware = match elsewhere {
                    None => middleware.replace("{address:", "{forwardBody: true, address:"),
                    Some(_) => middleware.replace(
                        "{address: \"http://127.0.0.1:9446/\", trustForwardHeader: true}\n",
                        &documented("# Traefik\n      forwardAuth: "),
                    ),
                };
                format!(
                    "http:{middleware}  routers:\n    site: {{rule: \"PathPrefix(`/`)\", middlewares: [netguard], service: ping@internal}}\n"
                )
            }
        };
        let gate = elsewhere.unwrap_or_default();
        text.replace("/etc/ssl/gate-ca.pem", &dir.join("gate-ca.pem").display().to_string())
            .replace("gate.example.org:9446", gate)
            .replace("192.0.2.10", BALANCER)
    }

    /// Starts the proxy on port 8080.
    pub(crate) fn start(self, dir: &Path, elsewhere: Option<&str>) -> Server {
        std::fs::create_dir(dir.join("www")).unwrap();
        std::fs::write(dir.join("www/index.html"), "hello").unwrap();
        let configuration = dir.join("configuration.yaml");
        std::fs::write(&configuration, self.configuration(dir, elsewhere)).unwrap();
        let path = configuration.display();
        let arguments = match self {
            Self::Nginx => format!("-c {path}"),
            Self::Caddy => format!("run --adapter caddyfile --config {path}"),
            Self::Haproxy => format!("-db -f {path}"),
            Self::Traefik => {
                let entry_points = documented("\nentryPoints:\n").replace(":80", ":8080");
                let text = format!(
                    "entryPoints:\n{}providers: {{file: {{filename: {path}}}}}\nping: {{manualRouting: true}}\n\
                     global: {{checkNewVersion: false, sendAnonymousUsage: false}}\n",
                    entry_points.replace("192.0.2.10", BALANCER),
                );
                std::fs::write(dir.join("static.yaml"), text).unwrap();
                format!("--configFile={}/static.yaml", dir.display())
            }
        };
        let stderr = std::fs::File::create(dir.join("stderr")).unwrap();
        let child = Command::new("setpriv")
            .args(["--pdeathsig", "KILL"])
            .arg(self.program())
            .args(arguments.split(' '))
            .env("HOME", dir)
            .stdin(Stdio::null())
            .stdout(stderr.try_clone().unwrap())
            .stderr(stderr)
            .spawn()
            .unwrap();
        Server(child)
    }
}

/// Returns the text after `begins` in docs/reverse-proxies.md, up to the end of its code block.
fn documented(begins: &str) -> String {
    let (_, rest) = include_str!("../../../../docs/reverse-proxies.md").split_once(begins).unwrap();
    rest.split_once("```").unwrap().0.to_owned()
}

/// A proxy that is killed at the end of the test.
pub(crate) struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
