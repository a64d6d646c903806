//! Determines which rules the current decisions need, and writes them.

use super::{
    Iptables, flood_set,
    rules::RulesetConfig,
    scoped_set,
    sets::Set,
    tables::{Listing, Tables},
};
use crate::backend::{
    BackendError, add_flood_sets, kernel,
    shielded::{has_forwarded_tcp_service, shielded_after, written_elements},
};
use netguard_core::{plan::Action, subject::Service};
use std::collections::BTreeSet;

impl Iptables {
    /// Describes what is missing or altered in our chains.
    pub(super) fn faults(&self, listings: &[Listing]) -> Vec<String> {
        listings
            .iter()
            .flat_map(|listing| listing.saved.faults(&self.config, listing.table, listing.family))
            .collect()
    }

    /// Writes our chains. If the kernel refuses them, leaves out `SYNPROXY`, and then the rules before DNAT.
    pub(super) async fn write_rules(&mut self, tables: Tables) -> Result<(), BackendError> {
        let mut written = tables.write_chains(&self.config).await;
        if let Err(BackendError::Refused { why, .. }) = &written
            && self.config.synproxy
        {
            tracing::warn!(why, "the kernel does not support SYNPROXY");
            self.synproxy_error = Some(why.clone());
            self.config.synproxy = false;
            written = tables.write_chains(&self.config).await;
        }
        if let Err(BackendError::Refused { why, .. }) = &written
            && self.config.filters_early
        {
            let without = RulesetConfig { filters_early: false, ..self.config.clone() };
            tables.write_chains(&without).await?;
            self.early_error = Some(why.clone());
            self.config = without;
            return Ok(());
        }
        written
    }

    /// Whether a service behind this host is shielded and the kernel can answer for it.
    pub(super) fn needs_synproxy(&self, shielded: &BTreeSet<Service>) -> bool {
        self.synproxy_error.is_none() && has_forwarded_tcp_service(shielded)
    }

    /// Whether this host may translate the destination of a shield, and the kernel can filter before that.
    pub(super) fn needs_early_filter(&self, shielded: &BTreeSet<Service>, floods: &BTreeSet<Set>) -> bool {
        let has_shields = !shielded.is_empty() || !floods.is_empty();
        has_shields && self.early_error.is_none() && kernel::forwards()
    }

    /// Returns why the shield of a service would miss packets whose destination is translated.
    pub(super) fn early_filter_fault(&self, service: Service) -> Option<String> {
        let why = self.early_error.as_ref().filter(|_| kernel::is_forwarding(service.address))?;
        Some(format!(
            "it misses published ports and NodePorts, since the kernel has refused the rules in the table raw \
             (load it with `modprobe -a iptable_raw ip6table_raw`): {why}"
        ))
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
        config.filters_early = self.needs_early_filter(&shielded, &config.floods);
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
