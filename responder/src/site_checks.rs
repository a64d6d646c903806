//! Finds out whether sites without Lua refuse blocked visitors. They send no queries, so each one is requested.
//!
//! Their answer shows that nginx has loaded the lines, and that it can read the files of blocks.

use crate::{block_files::State, forward_auth::ForwardAuth, site_probe::Site};
use netguard_access::Connection;
use std::{
    collections::BTreeMap,
    io,
    sync::mpsc::{self, Receiver, RecvTimeoutError, Sender, TryRecvError},
    thread,
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// Each request is a line in the site's log, so the pause doubles from the first to the second of these while a
/// site fails. After a success it is the third.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const PAUSE_AFTER_FAILURES: Duration = Duration::from_secs(30);
const PAUSE_AFTER_SUCCESS: Duration = Duration::from_secs(600);

/// A block `server`, or a container.
#[derive(Debug)]
pub(crate) struct Target {
    /// The sites that it serves.
    names: Vec<String>,
    listeners: Vec<Site>,
    /// As [`Site::check`] returns it.
    answer: Option<bool>,
    pause: Duration,
    due_at: Instant,
}

impl Target {
    pub(crate) fn new(names: Vec<String>, listeners: Vec<Site>) -> Self {
        Self { names, listeners, answer: None, pause: FIRST_PAUSE, due_at: Instant::now() }
    }

    fn check(&mut self) {
        let was_connected = self.answer == Some(true);
        self.answer = self.listeners.iter().find_map(Site::check);
        self.pause = match self.answer {
            Some(true) => PAUSE_AFTER_SUCCESS,
            _ if was_connected => FIRST_PAUSE,
            _ => (2 * self.pause).min(PAUSE_AFTER_FAILURES),
        };
        self.due_at = Instant::now() + self.pause;
    }

    fn description(&self) -> Option<String> {
        let address = self.listeners.first()?.address;
        Some(self.names.first().map_or_else(|| address.to_string(), |name| format!("{name} at {address}")))
    }
}

/// The thread that checks sites. It ends after this is dropped.
#[derive(Debug)]
pub(crate) struct SiteChecks {
    /// The first site that answers without NetGuard's check.
    pub(crate) unconnected: watch::Receiver<Option<String>>,
    _running: Sender<()>,
}

impl SiteChecks {
    pub(crate) fn start(
        targets: Vec<Target>,
        files: watch::Receiver<State>,
        answers: ForwardAuth,
    ) -> io::Result<Self> {
        let (running, stop) = mpsc::channel();
        let (report, unconnected) = watch::channel(None);
        thread::Builder::new()
            .name("site-checks".to_owned())
            .spawn(move || run(targets, &files, &answers, &report, &stop))?;
        Ok(Self { unconnected, _running: running })
    }
}

fn run(
    mut targets: Vec<Target>,
    files: &watch::Receiver<State>,
    answers: &ForwardAuth,
    report: &watch::Sender<Option<String>>,
    stop: &Receiver<()>,
) {
    let mut pause = Duration::ZERO;
    while stop.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
        // Without a lease no site would answer, and `status` has the reason for that already.
        if !files.borrow().has_lease {
            pause = (2 * pause).clamp(FIRST_PAUSE, PAUSE_AFTER_FAILURES);
            continue;
        }
        let is_wanted = || stop.try_recv() != Err(TryRecvError::Disconnected);
        let due = targets.iter_mut().filter(|target| target.due_at <= Instant::now());
        due.take_while(|_| is_wanted()).for_each(Target::check);
        // With the lock held, these answers cannot replace those about a newer configuration.
        let mut websites = answers.web().websites();
        if is_wanted() {
            websites.set_checked(by_name(&targets));
        }
        drop(websites);
        report.send_replace(targets.iter().find(|it| it.answer == Some(false)).and_then(Target::description));
        let Some(next) = targets.iter().map(|target| target.due_at).min() else { return };
        pause = next.saturating_duration_since(Instant::now());
    }
}

/// Returns for each site whether all its blocks `server` have answered the check.
fn by_name(targets: &[Target]) -> BTreeMap<String, bool> {
    let has_any = targets.iter().any(|target| target.answer == Some(true));
    let mut sites = BTreeMap::from([(Connection::ANY_SITE.to_owned(), has_any)]);
    for target in targets {
        for name in &target.names {
            *sites.entry(name.clone()).or_insert(true) &= target.answer == Some(true);
        }
    }
    sites
}
