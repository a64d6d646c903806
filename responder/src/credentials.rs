//! Reads what the responder needs to reach its cluster.
//!
//! Invariant: a responder that was enrolled starts whatever the state of these files, and enforces the decisions that it has stored.

use crate::config::ResponderConfig;
use anyhow::Context as _;
use netguard_client::endpoints::Endpoints;
use netguard_daemon::identity::{Identity, IdentityDir};

/// What the responder can do with its files.
#[derive(Debug)]
pub(crate) enum Credentials {
    Usable {
        identity: Box<Identity>,
        endpoints: Box<Endpoints>,
    },
    /// Describes what keeps it from connecting.
    Unusable(String),
}

impl Credentials {
    /// Errors: this host was never enrolled.
    pub(crate) fn read(config: &ResponderConfig) -> anyhow::Result<Self> {
        let stored = IdentityDir::at(config.data_dir.join("identity"));
        let read = || {
            let identity = Box::new(stored.load()?);
            config.check()?;
            let endpoints = Endpoints::new(config.coordinators.clone())?.remembering(stored.path());
            anyhow::Ok(Self::Usable { identity, endpoints: Box::new(endpoints) })
        };
        match read() {
            Err(error) if stored.exists() => Ok(Self::Unusable(format!(
                "{error:#}. The responder enforces the decisions that it has stored, and gets no new ones: `netguard status` prints the remedy"
            ))),
            read => {
                read.context("this host is not enrolled: run `netguard responder enroll --server HOST:7443`")
            }
        }
    }
}
