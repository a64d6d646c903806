//! nginx on a host, over HTTP and HTTPS, with its logs where Debian has them.

use crate::{
    fleet::path_to_string,
    world::{host_files::HostFiles, process::Process},
};
use anyhow::Context;
use std::{fs, time::Duration};

/// The access log of a host, in nginx's format `combined`.
pub const ACCESS_LOG: &str = "/var/log/nginx/access.log";
const START_DEADLINE: Duration = Duration::from_secs(120);

/// Starts nginx. `server` has the directives of its website, such as `location / { return 200; }`.
pub async fn start(host: &HostFiles, server: &str) -> anyhow::Result<Process> {
    start_with(host, "", "", server).await
}

/// Does the same, with modules to load, and further directives for the block `http`.
pub(crate) async fn start_with(
    host: &HostFiles,
    modules: &str,
    http: &str,
    server: &str,
) -> anyhow::Result<Process> {
    let directory = host.directory().join("nginx");
    fs::create_dir_all(&directory)?;
    fs::create_dir_all(host.path("/var/log/nginx"))?;
    let (certificate, key) = (directory.join("cert.pem"), directory.join("key.pem"));
    let certified = rcgen::generate_simple_self_signed(vec!["shop.example".to_owned()])
        .context("cannot create a certificate")?;
    fs::write(&certificate, certified.cert.pem())?;
    fs::write(&key, certified.signing_key.serialize_pem())?;
    let config = directory.join("nginx.conf");
    let (certificate, key) = (path_to_string(&certificate)?, path_to_string(&key)?);
    fs::write(&config, modules.to_owned() + &configuration(&certificate, &key, http, server))
        .with_context(|| format!("cannot write {}", config.display()))?;
    let arguments = ["-e", "stderr", "-c", &path_to_string(&config)?];
    let mut nginx = Process::start(host.namespace(), &directory, "nginx", "nginx", &arguments)?;
    nginx.wait_until(START_DEADLINE, "nginx listens", || host.namespace().listens(443)).await?;
    Ok(nginx)
}

fn configuration(certificate: &str, key: &str, http: &str, server: &str) -> String {
    format!(
        "user www-data;
worker_processes 1;
worker_rlimit_nofile 8192;
daemon off;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events {{ worker_connections 4096; }}
http {{
    access_log {ACCESS_LOG};
    client_body_temp_path /run/nginx-body;
    proxy_temp_path /run/nginx-proxy;
    fastcgi_temp_path /run/nginx-fastcgi;
    uwsgi_temp_path /run/nginx-uwsgi;
    scgi_temp_path /run/nginx-scgi;
    server_tokens off;
    {http}
    server {{
        listen 80;
        listen 443 ssl;
        ssl_certificate {certificate};
        ssl_certificate_key {key};
        {server}
    }}
}}
"
    )
}
