//! Puts the lines of `netguard proxy-config`, unchanged, into whole configurations of real reverse proxies.

use std::{
    fs, io,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// The port at which the proxies listen.
pub const PORT: u16 = 8080;

/// The lines that load the Lua module of nginx.
pub const LUA_MODULES: &str =
    "load_module modules/ndk_http_module.so; load_module modules/ngx_http_lua_module.so;";

/// The main file of each proxy. Traefik needs its extension.
pub const FILE: &str = "proxy.yaml";

/// Returns the program that scripts/setup/install-traefik.sh has installed, or else that of the system.
#[must_use]
pub fn program(proxy: &str) -> PathBuf {
    let installed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/tools").join(proxy);
    if installed.is_file() { installed } else { proxy.replace("apache", "apache2").into() }
}

/// Writes the files of a proxy for the website at `backend`, or for a page that says `OK`. Returns the arguments of its program.
pub fn configure(
    proxy: &str,
    snippets: &[String],
    backend: Option<&str>,
    directory: &Path,
) -> io::Result<Vec<String>> {
    let dir = directory.display();
    fs::write(directory.join("index.html"), "OK")?;
    let serve = |start: &str, own: &str| {
        backend.map_or_else(|| own.to_owned(), |address| format!("{start}{address}"))
    };
    let text = match (proxy, snippets) {
        ("nginx", _) => {
            let (http, server) = nginx_lines(snippets, directory)?;
            let site = serve("proxy_pass http://", &format!("root {dir}"));
            whole_nginx(
                directory,
                &format!("{http} server {{ listen {PORT};\n{server}location / {{ {site}; }} }}"),
            )
        }
        ("apache", _) => {
            fs::set_permissions(directory, fs::Permissions::from_mode(0o755))?;
            let site = backend.map(|address| format!("ProxyPass / http://{address}/")).unwrap_or_default();
            let mut snippets = snippets.iter().map(String::as_str);
            fs::write(directory.join("netguard-hook.lua"), snippets.next().unwrap_or_default())?;
            whole_apache(
                directory,
                &snippets.collect::<String>().replace("/etc/apache2", &dir.to_string()),
                &site,
            )
        }
        ("caddy", [once, site, global]) => format!(
            "{{\nadmin off\nauto_https off\n{global}}}\n{once}:{PORT} {{\n{site}{}\n}}\n",
            serve("reverse_proxy ", "respond OK")
        ),
        ("haproxy", [script, global, frontend @ ..]) => {
            fs::write(directory.join("netguard.lua"), script)?;
            let global = global.replace("/etc/haproxy", &dir.to_string());
            let frontend = frontend.concat();
            let site =
                serve("server site ", "http-request return status 200 content-type text/plain string OK");
            format!(
                "global\ntune.bufsize 65536\nmaxconn 2000\n{global}listen site\nmode http\nbind :{PORT}
                 timeout connect 5s\ntimeout client 10s\ntimeout server 10s\n{frontend}{site}\n"
            )
        }
        ("traefik", [fixed, entry_point, dynamic]) => {
            let (service, url) =
                (backend.map_or("ping@internal", |_| "site"), serve("http://", "http://unused"));
            fs::create_dir_all(directory.join("dynamic"))?;
            fs::write(directory.join("dynamic/netguard.yaml"), dynamic)?;
            fs::write(
                directory.join("dynamic/site.yaml"),
                format!(
                    "http: {{routers: {{site: {{rule: 'PathPrefix(`/`)', service: {service}}}}},
                     services: {{site: {{loadBalancer: {{servers: [{{url: '{url}'}}]}}}}}}}}"
                ),
            )?;
            format!(
                "{fixed}  web:\n    address: ':{PORT}'\n{entry_point}providers: {{file: {{directory: {dir}/dynamic}}}}\n\
                 global: {{checkNewVersion: false, sendAnonymousUsage: false}}\n"
            )
        }
        _ => return Err(io::Error::other(format!("no place for the lines of {proxy}"))),
    };
    write(proxy, &text, directory)
}

/// Writes the file that is the first of nginx's snippets. Returns the lines for the blocks `http` and `server`.
pub fn nginx_lines(snippets: &[String], directory: &Path) -> io::Result<(String, String)> {
    let [text, directive, real_ip @ ..] = snippets else { return Ok(Default::default()) };
    let directive = directive.replace("/etc/nginx", &directory.to_string_lossy());
    if directive.starts_with("include ") {
        fs::write(directory.join("netguard-blocks.conf"), text)?;
        return Ok((real_ip.concat(), directive));
    }
    fs::write(directory.join("netguard-hook.lua"), text)?;
    Ok((directive + &real_ip.concat(), String::new()))
}

/// Returns the main file of an nginx with Lua, around the content of its block `http`.
#[must_use]
pub fn whole_nginx(directory: &Path, http: &str) -> String {
    let dir = directory.display();
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|kind| format!("{kind}_temp_path {dir}/{kind};\n"))
        .concat();
    format!(
        "{LUA_MODULES}
         daemon off; master_process off; user root; pid {dir}/nginx.pid; error_log stderr; events {{}}
         http {{ access_log {dir}/access.log; {temporary}{http} }}"
    )
}

/// Returns the main file of an Apache with one virtual host.
#[must_use]
pub fn whole_apache(directory: &Path, global: &str, site: &str) -> String {
    const MODULES: &str = "mpm_event auth_basic authn_core authn_file authz_core authz_host authz_user dir proxy proxy_http remoteip rewrite";
    let dir = directory.display();
    let modules: String = MODULES
        .split(' ')
        .flat_map(|name| ["LoadModule ", name, "_module /usr/lib/apache2/modules/mod_", name, ".so\n"])
        .collect();
    format!(
        "{modules}ServerName www\nServerRoot {dir}\nDefaultRuntimeDir {dir}\nPidFile apache.pid\nErrorLog error.log
         User nobody\nGroup nogroup\nListen {PORT}\n{global}\n<VirtualHost *:{PORT}>\nDocumentRoot {dir}\n{site}\n</VirtualHost>\n"
    )
}

/// Writes the main file of a proxy, and returns the arguments of its program.
pub fn write(proxy: &str, text: &str, directory: &Path) -> io::Result<Vec<String>> {
    let options = match proxy {
        "nginx" => "-c",
        "apache" => "-X -f",
        "caddy" => "run --adapter caddyfile --config",
        "haproxy" => "-db -f",
        _ => "--configFile",
    };
    let file = directory.join(FILE);
    fs::write(&file, text)?;
    Ok(options.split(' ').map(str::to_owned).chain([file.display().to_string()]).collect())
}
