//! Puts the lines of `netguard-admin proxy-config`, unchanged, into whole configurations of real reverse proxies.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The port at which the proxies listen.
pub const PORT: u16 = 8080;

/// Returns the program that scripts/install-traefik.sh has installed, or else that of the system.
#[must_use]
pub fn program(proxy: &str) -> PathBuf {
    let installed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/tools").join(proxy);
    if installed.is_file() { installed } else { proxy.into() }
}

/// Writes the files of a proxy for the website at `backend`, or for a page that says `OK`. Returns the arguments of its program.
pub fn configure(
    proxy: &str,
    snippets: &[String],
    backend: Option<&str>,
    directory: &Path,
) -> io::Result<Vec<String>> {
    let (dir, file) = (directory.display(), directory.join("proxy.yaml"));
    let serve = |start: &str, own: &str| {
        backend.map_or_else(|| own.to_owned(), |address| format!("{start}{address}"))
    };
    let (options, text) = match (proxy, snippets) {
        ("nginx", [http, server]) => {
            fs::write(directory.join("index.html"), "OK")?;
            let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
                .map(|kind| format!("{kind}_temp_path {dir}/{kind};\n"))
                .concat();
            let site = serve("proxy_pass http://", &format!("root {dir}"));
            ("-c", format!("daemon off; master_process off; user root; pid {dir}/nginx.pid; error_log stderr; events {{}}
                 http {{ access_log {dir}/access.log; {temporary}{http} server {{ listen {PORT};\n{server}location / {{ {site}; }} }} }}"))
        }
        ("caddy", [once, site]) => (
            "run --adapter caddyfile --config",
            format!(
                "{{\nadmin off\nauto_https off\n}}\n{once}:{PORT} {{\n{site}{}\n}}\n",
                serve("reverse_proxy ", "respond OK")
            ),
        ),
        ("haproxy", [script, global, frontend]) => {
            fs::write(directory.join("netguard.lua"), script)?;
            let global = global.replace("/etc/haproxy", &dir.to_string());
            let site =
                serve("server site ", "http-request return status 200 content-type text/plain string OK");
            (
                "-db -f",
                format!(
                    "global\ntune.bufsize 65536\nmaxconn 2000\n{global}listen site\nmode http\nbind :{PORT}
                 timeout connect 5s\ntimeout client 10s\ntimeout server 10s\n{frontend}{site}\n"
                ),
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
            (
                "--configFile",
                format!(
                    "{fixed}  web:\n    address: ':{PORT}'\n{entry_point}providers: {{file: {{directory: {dir}/dynamic}}}}\n\
                 global: {{checkNewVersion: false, sendAnonymousUsage: false}}\n"
                ),
            )
        }
        _ => return Err(io::Error::other(format!("no place for the lines of {proxy}"))),
    };
    fs::write(&file, text)?;
    Ok(options.split(' ').map(str::to_owned).chain([file.display().to_string()]).collect())
}
