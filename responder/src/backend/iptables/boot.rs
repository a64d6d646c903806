//! Creates sets that saved rules refer to, before a host loads these rules at boot.

use super::{
    Family,
    ipset::{IpSet, SetOptions, error},
    netlink_error,
    prerequisites::auxiliary_sets,
    saved_files::{self, SetReference},
    set_contents::{MAX_ELEMENTS, SetContents},
    sets::Set,
};
use crate::backend::BackendError;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// Directories in which systemd finds units that start with the system.
const UNIT_DIRECTORIES: [&str; 3] = ["etc/systemd/system", "usr/lib/systemd/system", "lib/systemd/system"];
const UNIT: &str = "multi-user.target.wants/netguard-sets.service";
/// Plugins that netfilter-persistent runs before it loads rules: ours, and the one that loads saved sets.
const PLUGINS: [&str; 2] = ["12-netguard", "10-ipset"];

/// Creates, empty, every missing NetGuard set that saved rules refer to. Returns their names. Searches the
/// usual places below `root`, and `more_files`.
///
/// Errors: one of `more_files` cannot be read, or the kernel does not support ipset.
pub fn restore_sets(root: &Path, more_files: &[PathBuf]) -> Result<Vec<String>, BackendError> {
    let mut named = BTreeMap::new();
    for path in more_files {
        saved_files::read(path, &mut named)
            .map_err(|source| BackendError::File { path: path.clone(), source })?;
    }
    for path in saved_files::find(root) {
        if let Err(error) = saved_files::read(&path, &mut named) {
            tracing::warn!(
                file = %path.display(), %error,
                "saved rules cannot be read: they may need sets of NetGuard"
            );
        }
    }
    named.retain(|_, set| set.is_needed);
    if named.is_empty() {
        return Ok(Vec::new());
    }
    let mut content = SetContents::new(IpSet::open().map_err(netlink_error)?, MAX_ELEMENTS, &Family::ALL);
    let existing = content.ipset.names().map_err(netlink_error)?;
    let mut created = Vec::new();
    for (name, set) in named.into_iter().filter(|(name, _)| !existing.contains(name)) {
        let options = options_for(&content, &name, &set);
        match content.ipset.create(&name, &options) {
            Ok(()) => created.push(name),
            // Another program created it in the meantime.
            Err(error) if error.raw_os_error() == Some(error::SET_EXISTS) => {}
            Err(error) => return Err(netlink_error(error)),
        }
    }
    Ok(created)
}

/// Whether the host with this root directory creates our sets at boot before it loads saved rules.
pub(crate) fn restores_sets_at_boot(root: &Path) -> bool {
    UNIT_DIRECTORIES.iter().any(|place| root.join(place).join(UNIT).symlink_metadata().is_ok())
        || PLUGINS
            .iter()
            .any(|plugin| root.join("usr/share/netfilter-persistent/plugins.d").join(plugin).exists())
}

/// Returns the first saved file with rules that refer to our sets.
pub(crate) fn file_needing_our_sets(root: &Path) -> Option<PathBuf> {
    saved_files::find(root).into_iter().find(|path| {
        let mut named = BTreeMap::new();
        saved_files::read(path, &mut named).is_ok() && named.values().any(|set| set.is_needed)
    })
}

/// Returns the options for creating a missing set. Uses the options with which it was saved, so that `ipset
/// restore` accepts the existing set; otherwise this version's options; otherwise, for a set of another
/// version, options that fit the rule that uses it.
fn options_for(content: &SetContents, name: &str, named: &SetReference) -> SetOptions {
    let known = || {
        let set = Set::all().find(|set| set.name() == name).or_else(|| Set::on_demand_from_name(name));
        set.map(|set| content.set_options(set, 0)).or_else(|| {
            Family::ALL
                .into_iter()
                .flat_map(auxiliary_sets)
                .find(|(known, _)| known == name)
                .map(|(_, options)| options)
        })
    };
    named.saved_options.as_deref().and_then(parse_saved_options).or_else(known).unwrap_or_else(|| {
        SetOptions {
            kind: if named.has_ports { "hash:ip,port" } else { "hash:ip" },
            family: if name
                .strip_prefix(super::access::SET_PREFIX)
                .map_or(name.contains('6') && !name.contains('4'), |rest| rest.starts_with('6'))
            {
                Family::V6
            } else {
                Family::V4
            },
            timeout: 0,
            counters: false,
            max_elements: 65_536,
            hash_size: 1_024,
            netmask: None,
        }
    })
}

/// Parses the options that `ipset save` prints after the set's name. Ignores those that do not distinguish
/// sets, such as `bucketsize`.
fn parse_saved_options(words: &[String]) -> Option<SetOptions> {
    let kind = ["hash:ip", "hash:net", "hash:ip,port"]
        .into_iter()
        .find(|kind| words.first().is_some_and(|word| word == kind))?;
    let value = |option: &str| words.iter().skip_while(|word| *word != option).nth(1);
    let number = |option| value(option).and_then(|word| word.parse().ok());
    Some(SetOptions {
        kind,
        family: Family::of(value("family").is_none_or(|family| family != "inet6")),
        timeout: number("timeout")?,
        counters: words.iter().any(|word| word == "counters"),
        max_elements: number("maxelem").unwrap_or(65_536),
        hash_size: number("hashsize").unwrap_or(1_024),
        netmask: value("netmask").and_then(|word| word.parse().ok()),
    })
}
