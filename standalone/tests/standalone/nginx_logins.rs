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
