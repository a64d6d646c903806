//! Prepares what the rules depend on: complete sets, and chains in only one variant of iptables.

use super::{
    ipset::{SetHeader, SetOptions, error},
    netlink_error, on_demand_set,
    rules::{DYNAMIC_SIZE, SEEN_ONCE_SIZE, SENT_SIZE},
    set_contents::SetContents,
    set_writes::replacement_name,
    sets::{Family, Set},
    tables::{Tables, Variant},
};
use crate::backend::BackendError;
use netguard_core::plan::Action;
use std::{
    collections::BTreeSet,
    io,
    time::{Duration, Instant},
};

/// Size of each set of connections that are kept open. There is one set for each IP version, and each can
/// have all connections.
const MANAGEMENT_SIZE: u32 = 4_096;
/// How long to wait for sets to be released after the rules that used them were deleted: nf_tables frees
/// rules with a delay.
pub(super) const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
const RELEASE_POLL: Duration = Duration::from_millis(10);

/// Removes our chains from iptables variants that this host does not use. Returns a message for each variant
/// that had any.
pub(super) async fn clean_other_variants(tables: Tables) -> Vec<String> {
    let mut left = Vec::new();
    for variant in Variant::ALL.into_iter().filter(|variant| *variant != tables.variant) {
        let other = Tables { variant };
        // A variant that is not installed has no chains.
        let has_chains =
            other.read_all(None).await.unwrap_or_default().iter().any(|one| one.saved.has_ours());
        if !has_chains {
            continue;
        }
        match other.remove_chains().await {
            Ok(_) => left.push(format!("our chains were in {} too", variant.name())),
            Err(error) => {
                tracing::warn!(
                    %error, variant = variant.name(),
                    "our chains in this variant could not be removed"
                );
            }
        }
    }
    left
}

/// Returns the sets other than those for decisions, with their options. Packets fill these:
/// * `proven`: sources that recently completed a handshake.
/// * `served`: these sources together with the services that sent them data.
/// * `sent` and `asked`: packets that were sent to throttled sources, by remote port and by local port.
/// * `greeted`: sources whose first datagram to a shielded service was just dropped.
/// * `known`: sources that repeated such a datagram.
/// * `syn`: sources of SYNs that were addressed to a shielded service before DNAT, until they are forwarded.
///
/// The responder fills `kept`: remote endpoints of connections that are never cut.
pub(super) fn auxiliary_sets(family: Family) -> [(String, SetOptions); 8] {
    // The kernel never enlarges a set that packets fill (ipset(8), `hashsize`), so it is created with its
    // final size. This takes 2 bytes per element.
    let options = |kind, timeout| SetOptions {
        kind,
        family,
        timeout,
        counters: false,
        max_elements: DYNAMIC_SIZE,
        hash_size: DYNAMIC_SIZE / 4,
        netmask: None,
    };
    let sent =
        || SetOptions { max_elements: SENT_SIZE, hash_size: SENT_SIZE / 4, ..options("hash:ip,port", 180) };
    let digit = family.digit();
    // One host can use all IPv6 addresses of a /64.
    let netmask = (family == Family::V6).then_some(64);
    [
        (
            management_set(family),
            SetOptions {
                max_elements: MANAGEMENT_SIZE,
                hash_size: MANAGEMENT_SIZE / 4,
                ..options("hash:ip,port", 0)
            },
        ),
        (format!("netguard-proven{digit}"), SetOptions { netmask, ..options("hash:ip", 3600) }),
        (format!("netguard-served{digit}"), options("hash:ip,port", 3600)),
        (format!("netguard-sent{digit}"), sent()),
        (format!("netguard-asked{digit}"), sent()),
        (format!("netguard-syn{digit}"), SetOptions { timeout: 1, ..sent() }),
        (format!("netguard-known{digit}"), SetOptions { netmask, ..options("hash:ip", 3600) }),
        (
            format!("netguard-greeted{digit}"),
            SetOptions {
                netmask,
                max_elements: SEEN_ONCE_SIZE,
                hash_size: SEEN_ONCE_SIZE / 4,
                ..options("hash:ip", 6)
            },
        ),
    ]
}

/// Repairs all our sets and keeps their elements. Returns what was wrong.
pub(super) async fn repair_sets(
    content: &mut SetContents,
    tables: Tables,
) -> Result<Vec<String>, BackendError> {
    let mut faults = Vec::new();
    let mut missing = Vec::new();
    let names: BTreeSet<String> = content.ipset.names().map_err(netlink_error)?.into_iter().collect();
    // Sets of floods that another process of the responder was holding off.
    let floods = names.iter().filter_map(|name| Set::on_demand_from_name(name));
    content.sets.extend(floods.filter(|set| !content.sets.contains(set)).collect::<Vec<_>>());
    for set in content.sets.clone() {
        // A process that was stopped while writing leaves this set behind.
        if names.contains(&replacement_name(set)) {
            content.ipset.destroy(&replacement_name(set)).map_err(netlink_error)?;
        }
        let options = content.set_options(set, 0);
        match content.ipset.read_header(&set.name()).map_err(netlink_error)? {
            None => {
                content.ipset.create(&set.name(), &options).map_err(netlink_error)?;
                missing.push(set.name());
            }
            Some(head) if has_options(&head, &options) => {}
            Some(head) if head.kind == options.kind && head.family == options.family.number() => {
                content.recreate(set).map_err(netlink_error)?;
                faults.push(format!("the set {} had other properties", set.name()));
            }
            Some(_) => {
                replace_set(content, tables, &set.name(), &options).await?;
                faults.push(format!("the set {} was of another type", set.name()));
            }
        }
    }
    for (name, options) in Tables::ip_versions().flat_map(auxiliary_sets) {
        match content.ipset.read_header(&name).map_err(netlink_error)? {
            None => {
                content.ipset.create(&name, &options).map_err(netlink_error)?;
                missing.push(name);
            }
            Some(head) if has_options(&head, &options) => {}
            Some(_) => {
                replace_set(content, tables, &name, &options).await?;
                faults.push(format!("the set {name} was of another type"));
            }
        }
    }
    if !missing.is_empty() {
        faults.push(format!("the sets {} were missing", missing.join(", ")));
    }
    Ok(faults)
}

/// Creates the missing sets for the floods and scoped blocks that `actions` add.
pub(super) fn create_on_demand_sets(
    actions: &[Action],
    content: &mut SetContents,
) -> Result<(), BackendError> {
    for action in actions {
        if let Action::Add { element, .. } | Action::Extend { element, .. } = action
            && let Some(set) = on_demand_set(element)
            && !content.sets.contains(&set)
        {
            let options = content.set_options(set, 0);
            content.ipset.create(&set.name(), &options).map_err(netlink_error)?;
            content.sets.push(set);
        }
    }
    Ok(())
}

/// Removes all on-demand sets except these. No rule may use them any more.
pub(super) async fn destroy_unused_sets(
    floods: &BTreeSet<Set>,
    content: &mut SetContents,
) -> Result<(), BackendError> {
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    for set in content.sets.clone().into_iter().filter(|set| set.is_on_demand() && !floods.contains(set)) {
        destroy_when_unused(content, &set.name(), deadline).await?;
        content.sets.retain(|known| *known != set);
        content.expiry_counts.remove(&set);
    }
    Ok(())
}

/// Returns the name of the set with connections that are kept open.
pub(super) fn management_set(family: Family) -> String {
    format!("netguard-kept{}", family.digit())
}

fn has_options(head: &SetHeader, options: &SetOptions) -> bool {
    head.kind == options.kind
        && head.family == options.family.number()
        && head.has_timeouts
        && head.counters == options.counters
        && head.max_elements == options.max_elements
}

/// Replaces a set by one of another type. The kernel does not destroy a set that a rule uses, so our rules
/// are removed until the caller builds them again.
async fn replace_set(
    content: &mut SetContents,
    tables: Tables,
    name: &str,
    options: &SetOptions,
) -> Result<(), BackendError> {
    tables.remove_chains().await?;
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    destroy_when_unused(content, name, deadline).await?;
    content.ipset.create(name, options).map_err(netlink_error)
}

/// Destroys a set that our rules do not use any more, and waits until the kernel releases it.
pub(super) async fn destroy_when_unused(
    content: &mut SetContents,
    name: &str,
    deadline: Instant,
) -> Result<(), BackendError> {
    while let Err(error) = content.ipset.destroy(name) {
        if !is_in_use(&error) || Instant::now() >= deadline {
            return Err(netlink_error(error));
        }
        tokio::time::sleep(RELEASE_POLL).await;
    }
    Ok(())
}

/// Empties all our sets. The set of connections that are kept open is emptied last, so that no rule cuts them
/// in between.
pub(super) fn empty_all(content: &mut SetContents) -> Result<(), BackendError> {
    let (kept, others): (Vec<_>, Vec<_>) = content
        .ipset
        .names()
        .map_err(netlink_error)?
        .into_iter()
        .partition(|name| Family::ALL.iter().any(|family| management_set(*family) == *name));
    for name in others.iter().chain(&kept) {
        content.ipset.empty(name).map_err(netlink_error)?;
    }
    Ok(())
}

/// Destroys all our sets after the rules were removed. `soon_free`: whether the kernel may free the rules
/// with a delay.
///
/// Errors: [`BackendError::InUse`] with the sets that rules or sets of other programs still use. All others
/// are destroyed.
pub(super) async fn destroy_all(content: &mut SetContents, soon_free: bool) -> Result<(), BackendError> {
    let deadline = Instant::now() + if soon_free { RELEASE_TIMEOUT } else { Duration::ZERO };
    let mut left = content.ipset.names().map_err(netlink_error)?;
    loop {
        let mut in_use = Vec::new();
        for name in left {
            match content.ipset.destroy(&name) {
                Ok(()) => {}
                Err(error) if is_in_use(&error) => in_use.push(name),
                Err(error) => return Err(netlink_error(error)),
            }
        }
        if in_use.is_empty() {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(BackendError::InUse { sets: in_use.join(", ") });
        }
        left = in_use;
        tokio::time::sleep(RELEASE_POLL).await;
    }
}

fn is_in_use(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(error::BUSY | error::REFERENCED))
}
