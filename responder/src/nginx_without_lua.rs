//! Keeps the files of blocks and checks the sites, for as long as an nginx has the lines that need no Lua.

use crate::{
    block_files::BlockFiles,
    forward_auth::ForwardAuth,
    site_checks::{SiteChecks, Target},
    site_probe::Site,
};
use netguard_access::{Connection, nginx::Configuration};
use std::{collections::BTreeMap, io, net::SocketAddr, path::PathBuf};

#[derive(Debug)]
pub(crate) struct NginxWithoutLua {
    run_dir: PathBuf,
    containers: Vec<SocketAddr>,
    answers: ForwardAuth,
    checks: Option<SiteChecks>,
    files: Option<BlockFiles>,
    failure: Option<io::Error>,
}

impl NginxWithoutLua {
    pub(crate) const fn new(run_dir: PathBuf, containers: Vec<SocketAddr>, answers: ForwardAuth) -> Self {
        Self { run_dir, containers, answers, checks: None, files: None, failure: None }
    }

    /// Takes a new reading of nginx's files.
    pub(crate) fn follow(&mut self, configuration: &Configuration) {
        self.checks = None;
        // An editor can leave the files unreadable for a moment, while nginx goes on with the lines.
        let may_have_lines = self.files.is_some() && configuration.failure().is_some();
        if configuration.reads_block_files() || may_have_lines || !self.containers.is_empty() {
            self.failure = self.start(configuration).err();
        } else {
            self.files = None;
            self.answers.web().websites().set_checked(BTreeMap::new());
        }
    }

    fn start(&mut self, configuration: &Configuration) -> io::Result<()> {
        let files = match self.files.take() {
            Some(files) => files,
            None => BlockFiles::start(&self.run_dir, self.answers.clone())?,
        };
        let state = self.files.insert(files).state.clone();
        let servers =
            configuration.servers().into_iter().filter(|it| it.connection == Connection::BlocksOnly);
        let of_host =
            servers.take(Connection::MAX_SITES).map(|it| Target::new(it.names.clone(), Site::of_nginx(&it)));
        let of_containers = self
            .containers
            .iter()
            .map(|address| Target::new(Vec::new(), Vec::from_iter(Site::new(&address.to_string(), None))));
        self.checks =
            Some(SiteChecks::start(of_host.chain(of_containers).collect(), state, self.answers.clone())?);
        Ok(())
    }

    /// Returns why blocked visitors can pass, with the remedy.
    pub(crate) fn problem(&self) -> Option<String> {
        if let Some(error) = &self.failure {
            return Some(format!(
                "no thread can be started for nginx without Lua ({error}): restart NetGuard"
            ));
        }
        let of_files = self.files.as_ref()?.state.borrow().problem.clone();
        of_files.or_else(|| {
            let site = self.checks.as_ref()?.unconnected.borrow().clone()?;
            Some(format!(
                "{site} does not refuse blocked visitors: make NetGuard's `include` the first line of its `server`, \
                 and reload nginx. Its user or container has to reach {}",
                self.run_dir.join(netguard_access::nginx::block_files::DIRECTORY).display()
            ))
        })
    }
}
