//! Tests Debian 12's nginx with its Lua module, as the Lua bouncer of CrowdSec uses it: over HTTPS, in stream mode and
//! in live mode. The program is `bouncer.lua`.

use crate::{
    bouncers::{add_bouncer, answer_of, block, unblock},
    cluster::{BouncerListener, Cluster, eventually},
};
use netguard_proto::{COORDINATOR_SERVER_NAME, v1::Verb};
use netguard_testkit::requirements::can_run;
use std::{
    fs,
    path::Path,
    process::{Child, Command, Stdio},
};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::UnixStream,
};

const MODULES: [&str; 2] = [
    "/usr/lib/nginx/modules/ngx_http_lua_module.so",
    // Where Debian has the JSON library depends on the architecture, its other files have a fixed place.
    "/usr/share/lua/5.1/cjson",
];

/// A website behind the bouncer. nginx is killed when this is dropped.
struct Website {
    nginx: Child,
    dir: TempDir,
}

impl Drop for Website {
    fn drop(&mut self) {
        let _ = self.nginx.kill();
        let _ = self.nginx.wait();
    }
}

impl Website {
    /// Starts nginx with a socket for each mode of the bouncer. Returns `None` if its modules are missing.
    async fn start(cluster: &Cluster) -> Option<Self> {
        let missing = MODULES.iter().find(|module| !Path::new(module).exists());
        let why = format!("{} is missing: run scripts/setup/install-tools.sh", missing.unwrap_or(&""));
        if !can_run(missing.is_none(), why) {
            return None;
        }
        let key = add_bouncer(cluster, "nginx").await;
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("ca.pem"), &cluster.owner.ca_pem).unwrap();
        fs::write(dir.path().join("bouncer.lua"), include_str!("bouncer.lua")).unwrap();
        let port = cluster.running.bouncers.unwrap().port();
        fs::write(dir.path().join("nginx.conf"), configuration(dir.path(), port, &key)).unwrap();
        let nginx = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "nginx", "-c"])
            .arg(dir.path().join("nginx.conf"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Some(Self { nginx, dir })
    }

    /// Returns status and body of the page that a visitor gets, or `None` while nginx starts.
    async fn visit(&self, mode: &str, visitor: &str) -> Option<(u16, String)> {
        let mut stream = UnixStream::connect(self.dir.path().join(mode)).await.ok()?;
        let request =
            format!("GET / HTTP/1.1\r\nHost: x\r\nX-Visitor: {visitor}\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.ok()?;
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await.ok()?;
        Some(answer_of(answer))
    }

    /// Waits until a visitor gets this status.
    async fn wait_for(&self, mode: &str, visitor: &str, status: u16) {
        eventually(
            &format!("{visitor} gets {status}: {}", self.dir.path().join("log").display()),
            || async { self.visit(mode, visitor).await.is_some_and(|(given, _)| given == status) },
        )
        .await;
    }
}

fn configuration(dir: &Path, port: u16, key: &str) -> String {
    let (here, [lua, _]) = (dir.display(), MODULES);
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|what| format!("{what}_temp_path {here}/{what};"))
        .join(" ");
    format!(
        r#"daemon off; master_process off; user root; pid {here}/pid; error_log {here}/log info;
        load_module /usr/lib/nginx/modules/ndk_http_module.so;
        load_module {lua};
        events {{}}
        http {{
            {temporary}
            access_log off;
            lua_package_path "{here}/?.lua;;";
            lua_shared_dict decisions 1m;
            lua_ssl_trusted_certificate {here}/ca.pem;
            lua_ssl_verify_depth 3;
            init_by_lua_block {{
                bouncer = require "bouncer"
                bouncer.port, bouncer.key, bouncer.server_name = {port}, "{key}", "{COORDINATOR_SERVER_NAME}"
                ngx.shared.decisions:set("startup", true)
            }}
            init_worker_by_lua_block {{
                local function update()
                    local done, why = pcall(bouncer.update)
                    if not done then ngx.log(ngx.ERR, why) end
                    ngx.timer.at(0.1, update)
                end
                ngx.timer.at(0, update)
            }}
            server {{
                listen unix:{here}/stream;
                location / {{
                    content_by_lua_block {{
                        local seconds = bouncer.remaining_seconds(ngx.var.http_x_visitor)
                        ngx.status = seconds and 403 or 200
                        ngx.print(seconds or "welcome")
                    }}
                }}
            }}
            server {{
                listen unix:{here}/live;
                location / {{
                    content_by_lua_block {{
                        ngx.status = bouncer.is_banned(ngx.var.http_x_visitor) and 403 or 200
                        ngx.print("live")
                    }}
                }}
            }}
            server {{
                listen unix:{here}/report;
                location / {{ content_by_lua_block {{ ngx.status = bouncer.report() ngx.print("report") }} }}
            }}
            server {{
                listen unix:{here}/forget;
                location / {{ content_by_lua_block {{ ngx.shared.decisions:flush_all() ngx.print("forgotten") }} }}
            }}
        }}"#
    )
}

async fn start_cluster() -> Cluster {
    Cluster::start_with_bouncer_listener(|_| BouncerListener::at("0.0.0.0:0")).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn debians_nginx_with_lua_reads_decisions_and_their_durations_over_https() {
    let cluster = start_cluster().await;
    for source in ["203.0.113.7", "198.51.100.0/24", "2001:db8::7"] {
        block(&cluster, source, Verb::Block).await;
    }
    let Some(website) = Website::start(&cluster).await else { return };
    for blocked in ["203.0.113.7", "198.51.100.9", "2001:db8::7"] {
        website.wait_for("stream", blocked, 403).await;
    }
    let (_, seconds) = website.visit("stream", "203.0.113.7").await.unwrap();
    assert!((14_000.0..=14_400.0).contains(&seconds.parse::<f64>().unwrap()), "{seconds}");
    assert_eq!(website.visit("stream", "203.0.113.8").await.unwrap(), (200, "welcome".to_owned()));
    unblock(&cluster, "203.0.113.7").await;
    website.wait_for("stream", "203.0.113.7", 200).await;
    assert_eq!(website.visit("report", "").await.unwrap().0, 201);

    // When its memory is full, the bouncer forgets whether it has started, and sends `startup=nil`.
    website.visit("forget", "").await.unwrap();
    block(&cluster, "203.0.113.9", Verb::Block).await;
    website.wait_for("stream", "203.0.113.9", 403).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn debians_nginx_with_lua_looks_each_visitor_up_in_live_mode() {
    let cluster = start_cluster().await;
    block(&cluster, "198.51.100.0/24", Verb::Block).await;
    let Some(website) = Website::start(&cluster).await else { return };
    website.wait_for("live", "198.51.100.9", 403).await;
    for visitor in ["203.0.113.7", "2001:db8::7"] {
        website.wait_for("live", visitor, 200).await;
        block(&cluster, visitor, Verb::Block).await;
        website.wait_for("live", visitor, 403).await;
        unblock(&cluster, visitor).await;
        website.wait_for("live", visitor, 200).await;
    }
}
