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

/// Runs `proxy-config nginx` with options that change the host.
fn change(host: &Host<'_>, options: &[&str]) -> anyhow::Result<String> {
    let mut command = host.namespace.command(env!("CARGO_BIN_EXE_netguard"));
    command.args(["proxy-config", "nginx"]).args(options);
    command.arg("--nginx-config").arg(host.scratch.join("nginx.conf"));
    let output = command.arg("--data-dir").arg(host.scratch.join("data")).output()?;
    Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[tokio::test]
async fn old_lines_are_named_and_the_form_without_lua_keeps_the_password() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let scratch = world.scratch();
        let file = scratch.join("nginx.conf").display().to_string();
        let site = SITE
            .replace("master_process off", "error_log stderr")
            .replace("8081;", "8081; server_name shop.example;");
        let old_lines = "auth_request /.netguard; location = /.netguard { return 204; }";
        std::fs::write(scratch.join("server.conf"), old_lines)?;
        std::fs::write(&file, &site)?;
        let settings = format!("forward_auth: {{nginx_config: {file}}}\nrun_dir: {}/run", scratch.display());
        let host = Host::start(world, &settings).await?;
        let visitor_gets = async |address: &str, status: &str| {
            let through_cdn = ["-H", &format!("X-Forwarded-For: {address}")];
            repeat_until(&host, || {
                request(&world.innocent, host.namespace.address(), "/", &through_cdn) == status
            })
            .await
        };
        let _nginx = host.serve("nginx", &["-c"], &site)?;
        visitor_gets("198.51.100.8", "200").await?;
        host.wait_for(&["status"], &format!("{file}:3: NetGuard's old lines switch off this login"), true)
            .await?;

        host.admin(&["policy", "set", &format!("trusted.fronts=[{}]", world.innocent.address())])?;
        host.admin(&["block", "198.51.100.7"])?;
        let printed = host.admin(&["proxy-config", "nginx", "--nginx-config", &file])?;
        assert!(printed.contains("if (-f ") && printed.contains("enforce only blocks"), "{printed}");
        let real_ip =
            format!("real_ip_header X-Forwarded-For; set_real_ip_from {};", world.innocent.address());
        std::fs::write(scratch.join("server.conf"), real_ip)?;
        let before = std::fs::read_to_string(&file)?;
        let installed = change(&host, &["--install", "--form", "files"])?;
        assert!(installed.contains("now refuses blocked visitors"), "{installed}");
        visitor_gets("198.51.100.7", "403").await?;
        visitor_gets("198.51.100.8", "401").await?;
        host.wait_for(&["services"], "shop.example  blocks only", true).await?;
        host.wait_for(&["status"], "websites", false).await?;
        host.wait_for(&["status"], &file, false).await?;

        host.admin(&["policy", "set", "sites.shop.example={requests_per_second: 20}"])?;
        host.wait_for(&["status"], "shop.example (blocks only)", true).await?;

        assert!(change(&host, &["--remove"])?.contains("netguard-blocks.conf"));
        assert_eq!(std::fs::read_to_string(&file)?, before);
        visitor_gets("198.51.100.7", "401").await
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
        let change = |flag: &str| change(&host, &[flag]);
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
        std::fs::write(&hook, include_str!("nginx-hook-0.5.0.conf"))?;
        host.namespace.run("nginx", &["-c", &file, "-s", "reload"])?;
        visitor_gets("403").await?;
        host.wait_for(&["status"], "NetGuard's old hook", true).await?;
        let installed = change("--install")?;
        assert!(installed.contains("now checks each visitor"), "{installed}");
        visitor_gets("403").await?;
        // Only the files can show this, since that site has had no visitor.
        let services = host.wait_for(&["services"], "calm.example  connected", true).await?;
        assert!(services.contains("shop.example  connected"), "{services}");
        assert!(services.contains("some proxy on that host"), "{services}");
        host.wait_for(&["status"], "websites", false).await?;
        assert!(!std::fs::read_to_string(&hook)?.contains("_by_lua_block"));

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
        assert!(!scratch.join("netguard-hook.lua").exists());
        visitor_gets("401").await?;
        host.wait_for(&["status"], "shop.example (not connected)", true).await.map(drop)
    })
    .await
}
