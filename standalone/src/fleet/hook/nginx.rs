//! Finds the nginx or OpenResty of this host.

use super::web_server::{HOOK_FILE, MAX_SITES, WebServer, closed_directory};
use anyhow::ensure;
use netguard_access::{
    Proxy,
    nginx::{BLOCKS_SNIPPET, Configuration, Conflict, Harm, Lines, SCRIPT, USUAL_FILE},
};
use netguard_admin::ProxyConfigArgs;
use netguard_responder::site_probe::Site;
use std::{collections::BTreeSet, env, path::Path};

/// The main file in the packages of OpenResty.
const OPENRESTY_FILE: &str = "/usr/local/openresty/nginx/conf/nginx.conf";

pub(super) fn find(args: &ProxyConfigArgs) -> anyhow::Result<WebServer> {
    let mut main_file = std::path::absolute(&args.nginx_config)?;
    if main_file == Path::new(USUAL_FILE) && !main_file.exists() && Path::new(OPENRESTY_FILE).exists() {
        main_file = OPENRESTY_FILE.into();
    }
    ensure!(
        main_file.exists(),
        "there is no {}: name the main file with --nginx-config; for a container, see docs/docker.md",
        main_file.display()
    );
    let configuration = Configuration::read(&main_file);
    let root = main_file.parent().unwrap_or(&main_file).to_owned();
    let hooks = configuration.directories_of_http().into_iter().map(|directory| directory.join(HOOK_FILE));
    let hook = hooks.min_by_key(|file| !file.exists());
    let pasted_hook = configuration.place_of_hook().filter(|place| {
        hook.as_ref().is_none_or(|file| place.rsplit_once(':').map(|(path, _)| Path::new(path)) != Some(file))
    });
    let snippet = root.join(BLOCKS_SNIPPET);

    let lines = if args.wants_files() { Lines::WithFiles } else { Lines::WithHook };
    let is_obstacle = |conflict: &Conflict| match conflict.harm {
        Harm::OtherHook => lines == Lines::WithHook,
        Harm::LostCapture => lines == Lines::WithFiles,
        harm => harm == Harm::LateAddress,
    };
    let conflict = configuration.conflicts(lines).into_iter().find(is_obstacle);
    let mut obstacle = pasted_hook
        .map(|place| format!("{place}: delete this hook of NetGuard, which was added by hand"))
        .or(conflict.as_ref().map(ToString::to_string));
    let (proxy, file, other_form) = if args.wants_files() {
        (Proxy::NginxFiles, snippet, hook)
    } else {
        obstacle = obstacle.or_else(|| closed_directory(&root));
        if hook.is_none() {
            obstacle = Some(format!(
                "the block `http` of {} includes no directory: create {root}/conf.d, and add `include \
                 {root}/conf.d/*.conf;` to that block",
                main_file.display(),
                root = root.display()
            ));
        }
        (Proxy::NginxLua, hook.unwrap_or_else(|| root.join("conf.d").join(HOOK_FILE)), Some(snippet))
    };
    let sites: BTreeSet<Site> = configuration.servers().iter().flat_map(Site::of_nginx).collect();
    Ok(WebServer {
        proxy,
        script: Some(root.join(SCRIPT)),
        root,
        main_file: Some(main_file),
        file,
        other_form,
        site_files: configuration.site_files(),
        sites: sites.into_iter().take(MAX_SITES).collect(),
        obstacle,
        has_older_lines: configuration.has_auth_request(),
        has_pasted_hook: pasted_hook.is_some(),
        program: program(configuration.is_of_openresty()),
    })
}

/// The packages of OpenResty put only `openresty` on the path, and a host can have both.
fn program(is_of_openresty: bool) -> &'static str {
    let path = env::var_os("PATH").unwrap_or_default();
    let exists = |name: &str| env::split_paths(&path).any(|directory| directory.join(name).is_file());
    if exists("openresty") && (is_of_openresty || !exists("nginx")) { "openresty" } else { "nginx" }
}
