//! Gives up capabilities (capabilities(7)).

use rustix::thread::{
    CapabilitySet, CapabilitySets, capabilities, clear_ambient_capability_set,
    remove_capability_from_bounding_set, set_capabilities,
};
use std::{env, io, os::unix::process::CommandExt as _, process::Command};

/// The capabilities by which root can access files of other users.
pub(super) const FILE_ACCESS: CapabilitySet = CapabilitySet::DAC_OVERRIDE
    .union(CapabilitySet::DAC_READ_SEARCH)
    .union(CapabilitySet::CHOWN)
    .union(CapabilitySet::FOWNER);

/// Calls `check` without the capabilities for files of other users, and returns its result.
///
/// Errors: the kernel does not let this thread change its capabilities.
pub(super) fn without_file_access<T>(check: impl FnOnce() -> T) -> io::Result<T> {
    let before = capabilities(None)?;
    if !before.effective.intersects(FILE_ACCESS) {
        return Ok(check());
    }
    let effective = before.effective.difference(FILE_ACCESS);
    set_capabilities(None, CapabilitySets { effective, ..before })?;
    let result = check();
    set_capabilities(None, before)?;
    Ok(result)
}

/// Gives up all capabilities of this thread except these, and returns those that are left.
///
/// Errors: the kernel does not let this thread change its capabilities.
pub(super) fn keep(wanted: CapabilitySet) -> io::Result<CapabilitySet> {
    let before = capabilities(None)?;
    let left = before.permitted.intersection(wanted);
    // Programs that root starts get all capabilities in the bounding set. It can only be changed with CAP_SETPCAP.
    // Services lack that, but their service manager has reduced the set already.
    for number in 0..u64::BITS {
        let capability = CapabilitySet::from_bits_retain(1 << number);
        if !left.contains(capability) && remove_capability_from_bounding_set(capability).is_err() {
            break;
        }
    }
    if left == before.permitted {
        // Services without capabilities may be forbidden to change them, so nothing is changed without need.
        return Ok(left);
    }
    let inheritable = before.inheritable.intersection(left);
    set_capabilities(None, CapabilitySets { effective: left, permitted: left, inheritable })?;
    Ok(left)
}

/// Returns the capabilities of this thread.
pub(super) fn own() -> CapabilitySet {
    capabilities(None).map_or(CapabilitySet::all(), |own| own.permitted)
}

/// Returns whether this process may give up capabilities. Services without privileged system calls may not.
#[must_use]
pub fn can_be_changed() -> bool {
    capabilities(None).and_then(|own| set_capabilities(None, own)).is_ok()
}

/// Starts this program again in the same process, without the capabilities that its service manager gave it. The
/// program then finds `value` in the environment variable `name`. Only for a process that has no other threads yet.
/// Returns only if that fails, with the reason.
pub fn start_again_without(name: &str, value: &str) -> io::Error {
    // Unless root starts it, a program only gets the capabilities in this set.
    if let Err(error) = clear_ambient_capability_set() {
        return error.into();
    }
    let mut arguments = env::args_os();
    let called = arguments.next().unwrap_or_default();
    Command::new("/proc/self/exe").arg0(called).args(arguments).env(name, value).exec()
}

/// Returns the names of capabilities, such as `CAP_NET_RAW`.
pub(super) fn names(set: CapabilitySet) -> String {
    let names: Vec<_> = set.iter_names().map(|(name, _)| format!("CAP_{name}")).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(" ") }
}
