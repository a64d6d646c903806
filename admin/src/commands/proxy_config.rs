//! `proxy-config`: prints the lines that connect a reverse proxy.

use crate::{
    Failure,
    args::{NginxForm, ProxyConfigArgs},
    cluster::Cluster,
    output::{Output, View},
};
use netguard_access::{
    Proxy,
    nginx::{Configuration, Lines},
};
use netguard_core::escape::one_line;
use serde::Serialize;

const PREFER_LUA: &str = "These lines use `auth_request`, which is not safe for every site. The Lua form is, \
    and `--form lua` prints it. For an nginx outside of containers, install libnginx-mod-http-lua and run \
    `sudo netguard proxy-config nginx --install` on its host.";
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
    let (proxy, warnings) = match args.proxy {
        Proxy::NginxLua => choose_for_nginx(args),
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
    if proxy == Proxy::NginxAuthRequest {
        output.remark(PREFER_LUA);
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
    // Another address is for an nginx elsewhere, about which these files say nothing. A script that renews the lines of
    // `auth_request` has to get that form again.
    let prefers_lua =
        configuration.loads_lua() && args.responder.starts_with("127.") && !configuration.has_auth_request();
    if args.form.map_or(prefers_lua, |form| form == NginxForm::Lua) {
        return (
            Proxy::NginxLua,
            configuration.conflicts(Lines::WithHook).iter().map(ToString::to_string).collect(),
        );
    }
    let conflicts = configuration.conflicts(Lines::InEachServer);
    let unchecked = configuration.failure().map(|why| {
        format!(
            "nginx's configuration could not be checked ({why}): name its main file with --nginx-config, or look for \
             `satisfy any` and `auth_request` in the output of `nginx -T` before you add these lines"
        )
    });
    let warnings = conflicts.iter().map(|conflict| format!("if every `server` gets these lines: {conflict}"));
    (Proxy::NginxAuthRequest, warnings.chain(unchecked).collect())
}
