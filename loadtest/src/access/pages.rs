//! Browsers follow a link to a challenged page, whose images are at a subdomain.

use super::scene::{Scene, until};
use crate::world::process::Process;
use anyhow::ensure;
use netguard_testkit::servers::proxies;
use serde_json::{Value, json};
use std::fs;

const IMAGES: usize = 80;
/// Browsers resolve all names below `localhost` themselves.
const SITE: &str = "shop.localhost";
const LINKING_SITE: &str = "http://search.localhost:8091/";

pub(super) async fn run(scene: &Scene<'_>) -> anyhow::Result<Value> {
    let host = &scene.world.hosts[0];
    let directory = tempfile::tempdir()?;
    let path = directory.path();
    for (page, folder) in [("plain", "costly"), ("strict", "files")] {
        let images =
            (0..IMAGES).map(|number| format!("<img src='//static.{SITE}:8091/{folder}/{number}.gif'>"));
        fs::write(path.join(page), Vec::from_iter(images).concat())?;
    }
    // The visitor's own machine stands in for the DNS, so that its requests come from its address.
    let relay = format!(
        "server {{ listen 8091; access_log off; location / {{ proxy_set_header Host $host; proxy_pass http://{}:8091; }} }}",
        host.address()
    );
    let sites = format!(
        r#"{hook} default_type text/html; server {{ listen 8091;
        location = / {{ return 200 '<script>location = "//www.{SITE}:8091/costly/$args"</script>'; }}
        location ~ \.gif$ {{ empty_gif; }} location /costly/ {{ alias {files}/; }}
        add_header Content-Security-Policy $policy always; }}
        map $uri $policy {{ /costly/strict "default-src 'self'; img-src *"; }}"#,
        hook = proxies::nginx_lines(&scene.admin.proxy_config("nginx")?, path)?.0,
        files = path.display(),
    );
    let mut servers = Vec::new();
    for (name, namespace, http) in [("relay", &scene.world.innocent, relay), ("sites", host, sites)] {
        let own = path.join(name);
        fs::create_dir(&own)?;
        let mut command = namespace.command("nginx");
        command.args(proxies::write("nginx", &proxies::whole_nginx(&own, &http), &own)?);
        servers.push(Process::spawn(command, &own, name)?);
    }
    scene.set(&format!("sites.*.{SITE}={{requests_per_second: 2, always: [/costly/]}}"))?;
    let is_challenged =
        format!("curl -s -A Mozilla/5.0 -H 'Accept: text/html' www.{SITE}:8091/costly/ | grep 'One moment'");
    until("the host knows the site", async || scene.shell(&is_challenged).is_ok()).await?;

    let mut figures = json!({});
    let log = path.join("sites/access.log");
    let read_log = || fs::read_to_string(&log).unwrap_or_default();
    for (browser, page) in [("chromium", "plain"), ("firefox", "plain"), ("chromium", "strict")] {
        fs::write(&log, "")?;
        let _open = scene.open(browser, &format!("{LINKING_SITE}?{page}"))?;
        until("the browser is challenged", async || read_log().contains("\" 429 ")).await?;
        let seconds =
            until("all images are requested", async || read_log().matches(".gif ").count() >= IMAGES).await?;
        let lines = read_log();
        ensure!(lines.matches("\" 429 ").count() == 1, "{browser} was refused again:\n{lines}");
        let has_referrer = lines.lines().any(|line| {
            line.contains("GET /costly/") && line.contains("\" 200 ") && line.contains(LINKING_SITE)
        });
        ensure!(has_referrer || page == "strict", "{browser} has lost the referrer:\n{lines}");
        figures[format!("{browser} at a {page} page")] =
            json!({ "images": IMAGES, "seconds": seconds, "referrer_kept": has_referrer });
    }
    scene.set(&format!("sites.*.{SITE}=null"))?;
    Ok(figures)
}
