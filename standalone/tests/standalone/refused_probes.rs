//! A real nginx with the hook refuses probes itself, also behind a CDN, and answers all else as it does without the hook.

use crate::{
    outcomes::{repeat_until, request},
    unprotected::Host,
};
use netguard_access::Proxy;
use netguard_testkit::{requirements::has_root, servers::proxies};
use netguard_world::in_world;

/// A code host with a search, which leaks its settings.
const SITE: &str = "load_module modules/ndk_http_module.so; load_module modules/ngx_http_lua_module.so;
daemon off; error_log stderr; pid SCRATCH/nginx.pid; user root; events {}
http {
    log_format main '$remote_addr - $remote_user [$time_local] \"$request\" $status $body_bytes_sent \"$http_referer\" \"$http_user_agent\" \"$http_x_forwarded_for\"';
    access_log SCRATCH/access.log main;
    HOOK
    server { listen 8081; location ~ ^/(\\.env|logo\\.png|search|ann/.*)$ { empty_gif; } location / { return 404; } }
}";
const FIREFOX: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

#[tokio::test]
async fn the_first_probe_fails_and_neither_visitors_nor_the_readers_of_a_foreign_page_lose_anything()
-> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let log = world.scratch().join("access.log");
        std::fs::write(&log, "")?;
        let settings = format!(
            "forward_auth: {{nginx_config: off}}\nlogs: {{files: [{{path: '{}', program: nginx}}]}}",
            log.display()
        );
        let host = Host::start(world, &settings).await?;
        let lines = Vec::from_iter(
            Proxy::NginxLua.snippets("127.0.0.1:9446", &[]).into_iter().take(2).map(|it| it.lines),
        );
        let (hook, _) = proxies::nginx_lines(&lines, world.scratch())?;
        let _nginx = host.serve("nginx", &["-c"], &SITE.replace("HOOK", &hook))?;
        host.admin(&["policy", "set", &format!("trusted.fronts=[{}]", world.innocent.address())])?;
        let get = |client: &str, target: &str, headers: &[&str]| {
            let named = format!("X-Forwarded-For: {client}");
            let headers = headers.iter().copied().chain([named.as_str()]).flat_map(|header| ["-H", header]);
            request(
                &world.innocent,
                host.namespace.address(),
                target,
                &Vec::from_iter(headers.chain(["-A", FIREFOX])),
            )
        };
        let is_blocked = |client: &str| {
            host.admin(&["blocklist"]).is_ok_and(|listed| listed.contains(&format!("{client} ")))
        };
        // Each try comes from another network, so that it is the first of its client.
        let mut scanners = (1..).map(|number| format!("198.18.{}.{}", number % 250, 1 + number / 250));
        let mut first_probe = || get(&scanners.next().unwrap_or_default(), "/.env", &[]);
        repeat_until(&host, || first_probe() == "403").await?;

        let ordinary = [
            "/search?q=%3Cscript%3Ealert(1)%3C/script%3E",
            "/ann/shop/src/branch/main/.env",
            "/ann/shop/raw/main/scripts/setup.php",
        ];
        for (number, target) in ordinary.into_iter().enumerate() {
            assert_eq!(get(&format!("198.51.100.{}", number + 1), target, &[]), "200", "{target}");
        }
        let (reader, imitator) = ("203.0.113.7", "203.0.113.8");
        for name in ["a", "b", "c", "d", "e", "f"] {
            assert_eq!(get(reader, &format!("/{name}/.env"), &["Sec-Fetch-Site: cross-site"]), "403");
            assert_eq!(get(reader, &format!("/{name}.php"), &["Sec-Fetch-Site: cross-site"]), "404");
        }
        // The lines of the reader are judged before these.
        repeat_until(&host, || get(imitator, "/.git/config", &[]) == "403" && is_blocked(imitator)).await?;
        assert_eq!((get(reader, "/logo.png", &[]).as_str(), is_blocked(reader)), ("200", false));

        host.admin(&["policy", "set", "mode=simulate"])?;
        repeat_until(&host, || first_probe() == "200").await
    })
    .await
}
