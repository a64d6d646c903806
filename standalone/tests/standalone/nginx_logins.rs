//! A real nginx whose site admits its office, or a password.

use crate::{
    outcomes::{repeat_until, request},
    unprotected::Host,
};
use netguard_testkit::requirements::has_root;
use netguard_world::in_world;

const SITE: &str = "daemon off; master_process off; pid SCRATCH/nginx.pid; events {}
http { access_log off; include http[.]conf; server { listen 8081; include server[.]conf;
    location / { satisfy any; allow 192.0.2.1; deny all; auth_basic x; auth_basic_user_file /dev/null; empty_gif; }
} }";

#[tokio::test]
async fn a_password_that_the_lines_switch_off_is_named_and_the_remedy_restores_it() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let file = world.scratch().join("nginx.conf").display().to_string();
        let host = Host::start(world, &format!("forward_auth: {{nginx_config: {file}}}")).await?;
        let print = ["proxy-config", "nginx", "--nginx-config", &file];
        let stranger_gets = async |status: &str, site: &str| {
            let _nginx = host.serve("nginx", &["-c"], site)?;
            repeat_until(&host, || request(&world.innocent, host.namespace.address(), "/", &[]) == status)
                .await
        };
        assert!(host.admin(&print)?.contains("could not be checked"));
        stranger_gets("401", SITE).await?;

        let printed = host.admin(&print)?;
        let (lines, warning) = printed.split_once("Warning: ").expect("there is a warning");
        assert!(
            warning.contains(&format!("{file}:3: ")) && warning.contains("add `auth_request off;`"),
            "{warning}"
        );
        host.wait_for(&print, "No host answers proxies yet", false).await?;
        assert!(!lines.contains("real_ip_header"), "without fronts, the site keeps its own header");
        for (name, part) in ["http.conf", "server.conf"].into_iter().zip(lines.split("\n\n")) {
            std::fs::write(world.scratch().join(name), part)?;
        }
        stranger_gets("200", SITE).await?;
        host.wait_for(&["status"], &format!("{file}:3: "), true).await?;

        stranger_gets("401", &SITE.replace("satisfy any;", "satisfy any; auth_request off;")).await?;
        host.wait_for(&["status"], &file, false).await?;
        assert!(!host.admin(&print)?.contains("Warning: "));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_hook_is_installed_or_taken_back_and_each_site_is_reported() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let scratch = world.scratch();
        let file = scratch.join("nginx.conf").display().to_string();
        let hook = scratch.join("conf.d/netguard-hook.conf");
        let host = Host::start(world, &format!("forward_auth: {{nginx_config: {file}}}")).await?;
        let change = |flag: &str| {
            let mut command = host.namespace.command(env!("CARGO_BIN_EXE_netguard"));
            let output = command
                .args(["proxy-config", "nginx", flag, "--nginx-config", &file, "--data-dir"])
                .arg(scratch.join("data"))
                .output()?;
            anyhow::Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
        };
        let visitor_gets = async |status: &str| {
            let through_cdn = ["-H", "X-Forwarded-For: 198.51.100.7"];
            repeat_until(&host, || {
                request(&world.innocent, host.namespace.address(), "/", &through_cdn) == status
            })
            .await
        };
        std::fs::create_dir(scratch.join("conf.d"))?;
        let site = SITE
            .replace("master_process off", "error_log stderr")
            .replace("http[.]", "conf.d/*.")
            .replace("8081;", "8081; server_name shop.example calm.example;");
        let _nginx = host.serve("nginx", &["-c"], &site)?;
        visitor_gets("401").await?;
        host.admin(&["policy", "set", &format!("trusted.fronts=[{}]", world.innocent.address())])?;
        host.admin(&["block", "198.51.100.7"])?;
        host.wait_for(&["status"], "shop.example (not connected)", true).await?;
        host.wait_for(&["explain", "198.51.100.7"], "shop.example (not connected)", true).await?;

        let refusal = change("--install")?;
        assert!(refusal.contains("apt install libnginx-mod-http-lua") && !hook.exists(), "{refusal}");
        let modules = "load_module modules/ndk_http_module.so; load_module modules/ngx_http_lua_module.so;";
        std::fs::write(&file, modules.to_owned() + &std::fs::read_to_string(&file)?)?;
        let installed = change("--install")?;
        assert!(installed.contains("now checks each visitor"), "{installed}");
        visitor_gets("403").await?;
        // Only the files can show this, since that site has had no visitor.
        let services = host.wait_for(&["services"], "calm.example  connected", true).await?;
        assert!(services.contains("shop.example  connected"), "{services}");
        assert!(services.contains("as soon as one proxy"), "{services}");
        host.wait_for(&["status"], "websites", false).await?;

        host.admin(&[
            "policy",
            "set",
            "access.other={sites: [other.example], deny: [192.0.2.9], mode: enforce}",
        ])?;
        assert!(host.wait_for(&["access"], "other.example  not yet seen", true).await?.contains("0 of 1"));
        host.wait_for(&["explain", "192.0.2.9"], "is not known to hold at other.example", true).await?;

        // The lines are removed by hand. A report that names the new site was made after the request.
        let lines = std::fs::read(&hook)?;
        std::fs::write(&hook, "")?;
        host.wait_for(&["status"], "shop.example (not connected)", true).await?;
        let for_shop = ["-H", "X-Forwarded-For: 198.51.100.7", "-H", "Host: shop.example"];
        assert_eq!(request(&world.innocent, host.namespace.address(), "/", &for_shop), "403", "not reloaded");
        let without_lines = std::fs::read_to_string(&file)?;
        std::fs::write(&file, without_lines.replace("calm.example", "new.example"))?;
        let status = host.wait_for(&["status"], "new.example (not connected)", true).await?;
        assert!(status.contains("shop.example (not connected)"), "{status}");
        std::fs::write(&hook, lines)?;

        assert!(change("--remove")?.contains("Deleted") && !hook.exists());
        visitor_gets("401").await?;
        host.wait_for(&["status"], "shop.example (not connected)", true).await.map(drop)
    })
    .await
}
