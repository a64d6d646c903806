//! Determines which rules the current decisions need, and writes them.

use super::{
    Iptables, flood_set,
    rules::RulesetConfig,
    scoped_set,
    tables::{Listing, Tables},
};
use crate::backend::{
    BackendError, add_flood_sets, kernel,
    shielded::{shielded_after, written_elements},
};
use netguard_core::{net::Protocol, plan::Action, subject::Service};
use std::collections::BTreeSet;

impl Iptables {
    /// Describes what is missing or altered in our chains.
    pub(super) fn faults(&self, listings: &[Listing]) -> Vec<String> {
        listings
            .iter()
            .flat_map(|listing| listing.saved.faults(&self.config, listing.table, listing.family))
            .collect()
    }

    /// Writes our chains. If the kernel refuses `SYNPROXY`, writes them without it.
    pub(super) async fn write_rules(&mut self, tables: Tables) -> Result<(), BackendError> {
        match tables.write_chains(&self.config).await {
            Err(BackendError::Refused { why, .. }) if self.config.synproxy => {
                tracing::warn!(why, "the kernel does not support SYNPROXY");
                self.synproxy_error = Some(why);
                self.config.synproxy = false;
                tables.write_chains(&self.config).await
            }
            other => other,
        }
    }

    /// Whether a service behind this host is shielded and the kernel can answer for it.
    pub(super) fn needs_synproxy(&self, shielded: &BTreeSet<Service>) -> bool {
        self.synproxy_error.is_none()
            && shielded.iter().any(|service| {
                service.protocol == Protocol::TCP
                    && kernel::is_forwarding(service.address)
                    && !kernel::is_local(service.address)
            })
    }

    pub(super) fn ineffective_shield_reason(&self, service: Service) -> Option<String> {
        if service.protocol != Protocol::TCP {
            // Other protocols are shielded by the rules alone.
            return None;
        }
        // SYN cookies are needed in both cases: an address can be ours without being on an interface, and its
        // packets reach our TCP stack too.
        let cookies = kernel::ensure_syn_cookies();
        if kernel::is_local(service.address) {
            return cookies.err();
        }
        if kernel::is_forwarding(service.address) {
            return self.synproxy_error.as_ref().map(|why| {
                format!(
                    "the service is behind this host, and this kernel has no `SYNPROXY` to answer for it \
                     (load it with `modprobe -a ipt_SYNPROXY ip6t_SYNPROXY`): {why}"
                )
            });
        }
        // No packets of this service pass this host, so nothing is missing.
        None
    }

    /// Returns the configuration of the rules and the shielded services after `actions`.
    pub(super) fn config_after(&self, actions: &[Action]) -> (RulesetConfig, BTreeSet<Service>) {
        let mut config = RulesetConfig { services: self.services.clone(), ..self.config.clone() };
        for action in actions {
            if let Action::SetThrottle { per_minute } = *action {
                config.throttle_per_minute = per_minute;
            }
        }
        add_flood_sets(&mut config.floods, written_elements(actions), flood_set);
        config.scoped.extend(written_elements(actions).filter_map(scoped_set));
        let shielded = shielded_after(self.shielded.clone(), actions);
        if shielded != self.shielded {
            config.synproxy = self.needs_synproxy(&shielded);
        }
        (config, shielded)
    }

    /// Replaces the rules. If the kernel refuses the new ones, restores the previous ones.
    pub(super) async fn replace_rules(
        &mut self,
        tables: Tables,
        config: RulesetConfig,
    ) -> Result<(), BackendError> {
        let before = std::mem::replace(&mut self.config, config);
        if let Err(error) = self.write_rules(tables).await {
            self.config = before;
            // Some tables may already have the new rules.
            if let Err(error) = self.write_rules(tables).await {
                tracing::warn!(%error, "the previous rules could not be restored");
            }
            return Err(error);
        }
        // The next check reads the rules and finds them unchanged.
        self.generation = None;
        Ok(())
    }
}
