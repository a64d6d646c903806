//! `netguard proxy-config … --install` and `--remove`: connects the nginx or Apache of this host.
//!
//! Invariants: the files of the hook need nothing else of NetGuard; after a failure, they and NetGuard's
//! settings are as they were.

mod apache;
mod nginx;
mod saved_file;
mod web_server;

use super::{
    host::{Host, Place},
    service::{POLL_EVERY, Service},
    settings_file,
};
use anyhow::{Context as _, bail, ensure};
use netguard_access::Proxy;
use netguard_admin::{ProxyConfigArgs, ProxyKind};
use netguard_core::identity::Role;
use netguard_daemon::{drain::Drain, say};
use netguard_responder::{config::ResponderConfig, site_probe as probe};
use saved_file::{SavedFile, delete};
use serde_json::json;
use std::{io, time::Duration};
use tokio::time::{Instant, sleep};
use web_server::{Edit, WebServer};

/// Time for a reload or a restart on a busy host.
const PATIENCE: Duration = Duration::from_secs(20);

/// After a reload, former workers still query NetGuard, which would count their sites as connected. Those of nginx
/// run beside the new ones for a moment, and those of Apache serve kept connections, by default for five seconds.
const LAST_REQUESTS: Duration = Duration::from_secs(6);

/// After a reload, former workers accept connections for up to this time, and would answer the check with the former lines.
const LAST_CONNECTIONS: Duration = Duration::from_secs(1);

/// Errors: nothing was changed, or the message says what is left.
pub(crate) async fn change(args: &ProxyConfigArgs, place: &Place) -> anyhow::Result<()> {
    ensure!(rustix::process::geteuid().is_root(), "this command needs root: run it with sudo");
    let server = match args.proxy {
        ProxyKind::Server(Proxy::NginxLua) => nginx::find(args)?,
        ProxyKind::Server(Proxy::Apache) => apache::find(args)?,
        other => bail!(
            "this works with nginx and apache: print the lines with `netguard proxy-config {}`",
            other.name()
        ),
    };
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

    let responder = host.responder()?;
    // The responder keeps the files of blocks only after it has found their lines.
    let other_file = server.main_file.as_ref().filter(|file| {
        server.proxy == Proxy::NginxFiles
            && **file != responder.forward_auth.clone().unwrap_or_default().nginx_config
    });
    if responder.forward_auth.is_some() && other_file.is_none() {
        connect(server, &responder, signals).await?;
    } else {
        let file = host.file_with(Role::Responder, "forward_auth");
        let written = settings_file::get(&file, "forward_auth")?;
        let mut settings = written.as_object().cloned().unwrap_or_default();
        settings.extend(other_file.map(|file| ("nginx_config".to_owned(), json!(file))));
        let settings = json!(settings);
        if matches!(host.alone, Some(Service::Process { .. })) {
            bail!("add `forward_auth: {settings}` to {}, restart NetGuard, and repeat this", file.display());
        }
        let before = SavedFile::of(&file)?;
        if settings != written {
            settings_file::set(&file, "forward_auth", &settings)?;
        }
        let connecting = async {
            host.reload(Role::Responder).await?;
            connect(server, &host.responder()?, signals).await
        };
        if let Err(error) = connecting.await {
            before.restore()?;
            host.reload(Role::Responder).await?;
            return Err(error);
        }
        say!("Added `forward_auth` to {}, and restarted NetGuard.", file.display());
    }
    if server.proxy == Proxy::NginxFiles {
        // It is left if these lines have replaced the hook.
        server.script.as_deref().map(delete).transpose()?;
        say!(
            "Wrote {}, and included it in each site. nginx now refuses blocked visitors.",
            server.file.display()
        );
    } else {
        say!("Wrote {}. {name} now checks each visitor with NetGuard.", server.file.display());
    }
    if server.has_older_lines {
        say!(
            "Now delete NetGuard's lines with `auth_request` from your sites, and reload nginx. Until then, they can switch off a login."
        );
    }
    Ok(())
}

async fn connect(server: &WebServer, config: &ResponderConfig, signals: &Drain) -> anyhow::Result<()> {
    let settings = config.forward_auth.clone().unwrap_or_default();
    let responder = settings.listen;
    ensure!(
        server.proxy == Proxy::NginxFiles || settings.tls.is_none() && settings.header == "x-forwarded-for",
        "the hook works without `forward_auth.tls` and `forward_auth.header` only"
    );
    ensure!(
        wait_until(signals, || probe::is_open(responder)).await?,
        "NetGuard does not listen at {responder}: restart it"
    );
    let edits = server.edits(responder, &config.run_dir)?;
    let before: Vec<_> = edits.iter().map(|edit| SavedFile::of(&edit.path)).collect::<io::Result<_>>()?;
    let mut outcome = write_and_test(server, &edits);
    let needs_reload = outcome.is_ok();
    if needs_reload {
        outcome = reload_and_check(server, signals).await;
    }
    if outcome.is_err() {
        // A script has to stay until the server has unloaded the file that names it.
        let (script, others): (Vec<_>, _) =
            before.into_iter().partition(|it| Some(&it.path) == server.script.as_ref());
        others.into_iter().try_for_each(SavedFile::restore)?;
        if needs_reload {
            unload(server)
                .await
                .context("the files were taken back, but the web server cannot be reloaded")?;
            // The cause of the failure matters more than a responder that has ended meanwhile.
            let _ = probe::report_removal(responder);
        }
        script.into_iter().try_for_each(SavedFile::restore)?;
    }
    outcome.context("all was taken back")
}

fn write_and_test(server: &WebServer, edits: &[Edit]) -> anyhow::Result<()> {
    edits.iter().try_for_each(Edit::apply)?;
    server.test().map_err(|error| anyhow::anyhow!("{error}. {}", server.needed_module()))
}

async fn reload_and_check(server: &WebServer, signals: &Drain) -> anyhow::Result<()> {
    let working = server.sites.iter().find(|site| !site.is_failing());
    let is_broken = || working.is_some_and(probe::Site::is_failing);
    server.reload()?;
    sleep(LAST_CONNECTIONS).await;
    ensure!(
        wait_until(signals, || server.is_connected() || is_broken()).await?,
        "{}",
        server.why_unconnected()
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
    // Sites that were connected by hand go on with their queries.
    let is_loaded = || !server.has_older_lines && server.is_connected();
    let edits = server.removals()?;
    let deleted = edits.iter().find(|edit| edit.text.is_none()).map_or(&server.file, |edit| &edit.path);
    let file = deleted.display();
    if edits.is_empty() && !server.script.as_ref().is_some_and(|path| path.exists()) && !is_loaded() {
        say!("There is no {file}, so nothing was changed.");
        return Ok(());
    }
    let before: Vec<_> = edits.iter().map(|edit| SavedFile::of(&edit.path)).collect::<io::Result<_>>()?;
    let was_valid = server.test().is_ok();
    edits.iter().try_for_each(Edit::apply)?;
    if let Err(error) = server.test() {
        ensure!(
            was_valid,
            "{file} is deleted, but still loaded: repeat this once the configuration is mended. {error:#}"
        );
        before.into_iter().try_for_each(SavedFile::restore)?;
        return Err(error.context(format!("{file} stays, since other lines need it")));
    }
    if server.is_running() {
        unload(server).await?;
        ensure!(
            wait_until(signals, || !is_loaded()).await?,
            "{file} is deleted, but sites still query NetGuard: look for its lines in other files, and at the error log"
        );
    }
    // Without its script, a hook that was pasted into another file would fail all requests.
    if !server.has_pasted_hook {
        server.script.as_deref().map(delete).transpose()?;
    }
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
