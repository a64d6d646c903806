//! `proxy-config`: prints the lines that connect a reverse proxy.

use super::controller_config;
use crate::{
    Failure,
    args::{NginxForm, ProxyConfigArgs, ProxyKind},
    cluster::Cluster,
    output::{Output, View},
};
use netguard_access::{
    Controller, Proxy,
    nginx::{Configuration, Lines},
};
use netguard_core::escape::one_line;
use serde::Serialize;

const BLOCKS_ONLY: &str = "These lines need no module, and enforce only blocks. On NetGuard's host, \
    `sudo netguard proxy-config nginx --install --form files` adds them; for a container, see docs/docker.md. Rate \
    limits and access rules need the Lua module: install libnginx-mod-http-lua, and use `--form lua`.";
const HTACCESS: &str = "these lines load mod_lua. All who can write a `.htaccess` can then run programs as Apache's \
    user, unless `AllowOverride` and `AllowOverrideList` are `None` everywhere. `--install` checks that";
const NEEDS_LISTENER: &str = "No host answers proxies yet. To add `forward_auth` to its settings, see \
    \"Connect another proxy\" in docs/reverse-proxies.md, or for a container docs/docker.md.";

#[derive(Serialize)]
struct ProxyConfig {
    snippets: Vec<Snippet>,
    warnings: Vec<String>,
}

#[derive(Serialize)]
struct Snippet {
    place: String,
    lines: String,
}

impl View for ProxyConfig {
    fn text(&self, _: u64) -> String {
        self.snippets
            .iter()
            .map(|it| format!("### {}\n{}", it.place, it.lines))
            .collect::<Vec<_>>()
            .join("\n")
    }
}

pub(super) async fn print(
    args: &ProxyConfigArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let controller = match args.proxy {
        ProxyKind::Server(proxy) if !args.wants_kubernetes() => {
            return print_lines(proxy, args, cluster, output).await;
        }
        ProxyKind::Server(Proxy::Traefik) => Controller::Traefik,
        ProxyKind::Server(_) => {
            return Err(Failure::usage("there are Kubernetes objects for traefik, envoy-gateway and istio"));
        }
        ProxyKind::Controller(controller) => controller,
    };
    controller_config::print(controller, args, cluster, output).await
}

async fn print_lines(
    proxy: Proxy,
    args: &ProxyConfigArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let (proxy, warnings) = match proxy {
        Proxy::NginxLua => choose_for_nginx(args),
        Proxy::Apache => (Proxy::Apache, vec![HTACCESS.to_owned()]),
        other => (other, Vec::new()),
    };
    if !proxy.can_reach(&args.responder) {
        return Err(Failure::usage("these lines need an IP address with its port as --responder"));
    }
    let access = super::access::fetch(cluster).await?;
    let snippets = proxy.snippets(&args.responder, &access.fronts);
    let snippets = snippets.into_iter().map(|it| Snippet { place: it.place, lines: it.lines }).collect();
    let shown = ProxyConfig { snippets, warnings };
    output.show(&shown)?;
    // They come last, so that they stay on the screen.
    for warning in &shown.warnings {
        output.remark(&format!("Warning: {}", one_line(warning)));
    }
    if proxy == Proxy::NginxFiles {
        output.remark(BLOCKS_ONLY);
    }
    // Only a host with `forward_auth` reports websites.
    if access.websites.iter().all(|site| site.hosts.is_empty()) {
        output.remark(NEEDS_LISTENER);
    }
    Ok(())
}

/// Returns the form, and a warning for each directive with which it would not be safe.
fn choose_for_nginx(args: &ProxyConfigArgs) -> (Proxy, Vec<String>) {
    let configuration = Configuration::read(&args.nginx_config);
    // Another address is for an nginx elsewhere, about which these files say nothing.
    let prefers_lua = configuration.loads_lua() && args.responder.starts_with("127.");
    let (proxy, lines) = if args.form.map_or(prefers_lua, |form| form == NginxForm::Lua) {
        (Proxy::NginxLua, Lines::WithHook)
    } else {
        (Proxy::NginxFiles, Lines::WithFiles)
    };
    (proxy, configuration.conflicts(lines).iter().map(ToString::to_string).collect())
}
