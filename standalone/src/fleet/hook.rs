//! `netguard proxy-config … --install` and `--remove`: connects the nginx or Apache of this host.
//!
//! Invariants: the files of the hook need nothing else of NetGuard; after a failure, they and NetGuard's
//! settings are as they were.

mod probe;
mod saved_file;
mod web_server;

use super::{
    host::{Host, Place},
    service::{POLL_EVERY, Service},
    settings_file,
};
use anyhow::{Context as _, bail, ensure};
use netguard_admin::ProxyConfigArgs;
use netguard_core::identity::Role;
use netguard_daemon::{drain::Drain, replace, say};
use netguard_responder::forward_auth::ForwardAuthConfig;
use saved_file::{SavedFile, delete};
use serde_json::json;
use std::{io, path::Path, time::Duration};
use tokio::time::{Instant, sleep};
use web_server::WebServer;

/// Time for a reload or a restart on a busy host.
const PATIENCE: Duration = Duration::from_secs(20);

/// After a reload, former workers still query NetGuard, which would count their sites as connected. Those of nginx
/// run beside the new ones for a moment, and those of Apache serve kept connections, by default for five seconds.
const LAST_REQUESTS: Duration = Duration::from_secs(6);

/// Errors: nothing was changed, or the message says what is left.
pub(crate) async fn change(args: &ProxyConfigArgs, place: &Place) -> anyhow::Result<()> {
    ensure!(rustix::process::geteuid().is_root(), "this command needs root: run it with sudo");
    let server = WebServer::find(args)?;
    // A signal then ends the waiting, and not the process before it has taken its changes back.
    let signals = Drain::on_signals()?;
    if args.remove {
        remove(&server, place, &signals).await
    } else {
        install(&server, &mut Host::find(place, None)?, &signals).await
    }
}

async fn install(server: &WebServer, host: &mut Host, signals: &Drain) -> anyhow::Result<()> {
    let name = server.proxy.name();
    host.require_roles()?;
    server.test().context("its configuration has an error already, so nothing was changed")?;
    if let Some(obstacle) = &server.obstacle {
        bail!("nothing was changed: {obstacle}");
    }
    ensure!(
        server.is_running(),
        "this host's own {name} does not listen at the ports of its sites: start it, and repeat this. For one in a container, see docs/docker.md"
    );

    if let Some(config) = host.responder()?.forward_auth {
        connect(server, &config, signals).await?;
    } else {
        let file = host.file_with(Role::Responder, "forward_auth");
        if matches!(host.alone, Some(Service::Process { .. })) {
            bail!("add `forward_auth: {{}}` to {}, restart NetGuard, and repeat this", file.display());
        }
        let before = SavedFile::of(&file)?;
        if settings_file::get(&file, "forward_auth")?.is_null() {
            settings_file::set(&file, "forward_auth", &json!({}))?;
        }
        let connecting = async {
            host.reload(Role::Responder).await?;
            connect(server, &host.responder()?.forward_auth.unwrap_or_default(), signals).await
        };
        if let Err(error) = connecting.await {
            before.restore()?;
            host.reload(Role::Responder).await?;
            return Err(error);
        }
        say!("Added `forward_auth` to {}, and restarted NetGuard.", file.display());
    }
    say!("Wrote {}. {name} now checks each visitor with NetGuard.", server.file.display());
    if server.has_older_lines {
        say!(
            "Now delete NetGuard's lines with `auth_request` from your sites, and reload nginx. Until then, requests count twice."
        );
    }
    Ok(())
}

async fn connect(server: &WebServer, config: &ForwardAuthConfig, signals: &Drain) -> anyhow::Result<()> {
    ensure!(
        config.tls.is_none() && config.header == "x-forwarded-for",
        "the hook works without `forward_auth.tls` and `forward_auth.header` only"
    );
    let responder = config.listen;
    ensure!(
        wait_until(signals, || probe::is_open(responder)).await?,
        "NetGuard does not listen at {responder}: restart it"
    );
    let files = server.files(responder);
    let before: Vec<_> = files.iter().map(|(path, _)| SavedFile::of(path)).collect::<io::Result<_>>()?;
    let mut outcome = write_and_test(server, &files);
    let mut needs_reload = outcome.is_ok();
    if needs_reload {
        outcome = reload_and_check(server, signals).await;
    }
    if outcome.is_err() {
        // A script has to stay until the server has unloaded the file that names it.
        for saved in before.into_iter().rev() {
            saved.restore()?;
            if std::mem::take(&mut needs_reload) {
                unload(server)
                    .await
                    .context("the file was taken back, but the web server cannot be reloaded")?;
                // The cause of the failure matters more than a responder that has ended meanwhile.
                let _ = probe::report_removal(responder);
            }
        }
    }
    outcome.context("all was taken back")
}

fn write_and_test(server: &WebServer, files: &[(&Path, String)]) -> anyhow::Result<()> {
    for (path, text) in files {
        replace::file(path, text.as_bytes(), 0o644)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    server.test().map_err(|error| anyhow::anyhow!("{error}. {}", server.needed_module()))
}

async fn reload_and_check(server: &WebServer, signals: &Drain) -> anyhow::Result<()> {
    let working = server.sites.iter().find(|site| !site.is_failing());
    let is_broken = || working.is_some_and(probe::Site::is_failing);
    server.reload()?;
    let library = if server.script.is_some() {
        "run `sudo apt install lua-socket` if that is missing, and "
    } else {
        ""
    };
    ensure!(
        wait_until(signals, || server.is_connected() || is_broken()).await?,
        "no site has queried NetGuard: {library}see the web server's error log. With SELinux, run `setsebool -P httpd_can_network_connect on`"
    );
    ensure!(!is_broken(), "a site has answered 500 with the hook: see the web server's error log");
    Ok(())
}

async fn unload(server: &WebServer) -> anyhow::Result<()> {
    server.reload()?;
    sleep(LAST_REQUESTS).await;
    Ok(())
}

async fn remove(server: &WebServer, place: &Place, signals: &Drain) -> anyhow::Result<()> {
    let file = server.file.display();
    // Sites that were connected by hand go on with their queries.
    let is_loaded = || !server.has_older_lines && server.is_connected();
    if !server.script.iter().chain([&server.file]).any(|path| path.exists()) && !is_loaded() {
        say!("There is no {file}, so nothing was changed.");
        return Ok(());
    }
    let before = SavedFile::of(&server.file)?;
    let was_valid = server.test().is_ok();
    delete(&server.file)?;
    if let Err(error) = server.test() {
        ensure!(
            was_valid,
            "{file} is deleted, but still loaded: repeat this once the configuration is mended. {error:#}"
        );
        before.restore()?;
        return Err(error.context(format!("{file} stays, since other lines need it")));
    }
    if server.is_running() {
        unload(server).await?;
        ensure!(
            wait_until(signals, || !is_loaded()).await?,
            "{file} is deleted, but sites still query NetGuard: look for its lines in other files, and at the error log"
        );
    }
    server.script.as_deref().map(delete).transpose()?;
    if let Some(config) =
        Host::find(place, None).and_then(|host| host.responder()).ok().and_then(|it| it.forward_auth)
    {
        // A responder that does not run has nothing to forget.
        let _ = probe::report_removal(config.listen);
    }
    say!("Deleted {file}. {} no longer checks visitors with it.", server.proxy.name());
    Ok(())
}

/// Returns whether the condition has come about in time.
async fn wait_until(signals: &Drain, holds: impl Fn() -> bool) -> anyhow::Result<bool> {
    let began = Instant::now();
    while !holds() {
        // Each attempt is a line in the site's log, so the pauses grow.
        tokio::select! {
            () = signals.started() => bail!("the command was interrupted"),
            () = sleep(POLL_EVERY + began.elapsed() / 4) => {}
        }
        if began.elapsed() > PATIENCE {
            return Ok(false);
        }
    }
    Ok(true)
}
