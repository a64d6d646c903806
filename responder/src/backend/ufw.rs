//! The ufw backend: our iptables chains and kernel sets, which run before ufw's chains, and a hook in ufw
//! that restores them at boot.
//!
//! ufw only empties its own chains. `INPUT`, `FORWARD` and `OUTPUT` call ours before ufw's (which accept
//! `RELATED,ESTABLISHED`), so `ufw reload` opens no gap. ufw runs `before.init` before it loads any rule, and
//! our lines in it call `netguard-responder restore`: after a reboot, or if ufw manages the built-in chains
//! itself, all elements that have not expired are in force before ufw accepts anything.
//! docs/adr/0008-firewalld-and-ufw.md explains why we do not use `before.rules`.
//!
//! Invariants:
//! * ufw loads the operator's rules even if our hook fails.
//! * In `/etc/ufw`, only the lines between our marks are changed.
//! * On start, a host without an enabled ufw is an error. Later, our rules stay in force if ufw is disabled.

pub(crate) mod block;
mod configuration;
mod hook;

pub(crate) use configuration::is_enabled;

use super::{Backend, BackendError, Iptables, Survey, Treatment, persistent::Persistent};
use hook::Hook;
use netguard_core::time::Timestamp;
use std::path::Path;

/// The backend for a host that uses ufw.
#[derive(Debug)]
pub struct Ufw {
    chains: Persistent<Iptables>,
    hook: Hook,
    /// Whether ufw was enabled at the last check; `None` before the first one.
    was_enabled: Option<bool>,
}

impl Ufw {
    /// Stores the schedule in `state_dir`.
    #[must_use]
    pub fn new(treatment: Treatment, state_dir: &Path) -> Self {
        Self {
            chains: Persistent::new(Iptables::new(treatment), state_dir),
            hook: Hook::new(state_dir),
            was_enabled: None,
        }
    }

    /// Looks for ufw's files below `root` instead of `/`.
    #[must_use]
    pub fn at_root(mut self, root: &Path) -> Self {
        self.hook = self.hook.at_root(root);
        self
    }

    /// Lets the hook call this `netguard-responder` instead of the running program.
    #[must_use]
    pub fn with_responder(mut self, program: &Path) -> Self {
        self.hook = self.hook.with_responder(program);
        self
    }

    /// Removes our lines from ufw's files, and keeps the schedule for another backend.
    pub(crate) fn remove_hook(state_dir: &Path) -> Result<(), BackendError> {
        Hook::new(state_dir).remove()
    }

    fn check_enabled(&mut self) -> Result<(), BackendError> {
        let enabled = self.hook.ufw_is_enabled()?;
        match (self.was_enabled, enabled) {
            (None, false) => {
                return Err(BackendError::NotRunning { service: "ufw", start: "ufw enable" });
            }
            (Some(true), false) => {
                tracing::warn!(
                    "ufw was disabled: NetGuard's rules stay in force, the operator's rules do not"
                );
            }
            (Some(false), true) => tracing::info!("ufw is enabled again"),
            _ => {}
        }
        self.was_enabled = Some(enabled);
        Ok(())
    }
}

impl super::Layer for Ufw {
    type Inner = Persistent<Iptables>;

    fn inner(&self) -> &Self::Inner {
        &self.chains
    }

    fn inner_mut(&mut self) -> &mut Self::Inner {
        &mut self.chains
    }

    fn name(&self) -> &'static str {
        "ufw"
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        self.check_enabled()?;
        let hooked = self.hook.repair()?;
        let mut survey = Backend::survey(&mut self.chains, now).await?;
        survey.repaired.extend(hooked);
        Ok(survey)
    }

    async fn changed_by_others(&mut self) -> bool {
        Backend::changed_by_others(&mut self.chains).await || self.hook.changed()
    }

    /// Works without ufw.
    async fn flush(&mut self) -> Result<(), BackendError> {
        let removed = self.hook.remove();
        Backend::flush(&mut self.chains).await?;
        removed
    }
}
