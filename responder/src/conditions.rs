//! Conditions on a host that need an operator's attention but do not stop the responder.

use crate::sessions_seen::SessionsSeen;
use netguard_access::apache;
use netguard_core::{
    alert::{DECISIONS_WITHHELD, ENFORCEMENT_STOPPED, FIREWALL_BYPASSED, IDENTITY_MOVED, Problem},
    escape::{beginning, one_line},
    known_peers::{GRACE, PeerGuard},
};
use netguard_proto::convert::Condition;
use std::path::Path;

/// SSH sessions cannot be distinguished from connections that only guess passwords.
const SESSIONS_NOT_RECOGNISED: &str = "ssh.sessions_unseen";
/// This host's wall clock is wrong.
pub(crate) const CLOCK_OFF: &str = "clock.off";
/// Coordinators send items that this version of the responder does not understand.
const VERSION_OLD: &str = "version.old";
/// Saved iptables rules use sets of ours that nothing creates at boot, so the host would start without any
/// rules.
const RULES_UNLOADABLE: &str = "rules.unloadable";
/// The eBPF program does not run where it should.
const EBPF_FAILING: &str = "ebpf.failing";
/// NetGuard's lines are outdated, cannot work, or conflict with a site's own directives.
const PROXY_UNSAFE: &str = "proxy.unsafe";
/// It is unknown whether they do.
const PROXY_UNCHECKED: &str = "proxy.unchecked";

/// Longest text with paths in a condition, in bytes. Coordinators accept 1,024 for the whole.
const MAX_QUOTED: usize = 700;

/// The names of all conditions, as in metrics and events.
pub(crate) const CONDITIONS: [&str; 11] = [
    DECISIONS_WITHHELD,
    ENFORCEMENT_STOPPED,
    IDENTITY_MOVED,
    SESSIONS_NOT_RECOGNISED,
    CLOCK_OFF,
    VERSION_OLD,
    RULES_UNLOADABLE,
    FIREWALL_BYPASSED,
    EBPF_FAILING,
    PROXY_UNSAFE,
    PROXY_UNCHECKED,
];

fn condition(name: &str, what: String) -> Condition {
    Condition { name: name.to_owned(), what }
}

/// Returns the condition that this host's wall clock is wrong; `apart` says by how much.
pub(crate) fn clock_off(apart: &str) -> Condition {
    let what = format!(
        "the host's clock is {apart}; decisions still end by the cluster's time: check the host's time synchronisation, \
         `timedatectl set-ntp true`"
    );
    condition(CLOCK_OFF, what)
}

/// Returns the condition that newer coordinators send items that are not enforced here.
pub(crate) fn version_old(left_out: u64) -> Condition {
    let what = format!(
        "this responder does not understand {left_out} items from newer coordinators, and does not enforce them: \
         upgrade it"
    );
    condition(VERSION_OLD, what)
}

/// Returns a condition if no SSH session can be recognised on this host.
pub(crate) fn sessions_unseen(seen: &SessionsSeen) -> Option<Condition> {
    let SessionsSeen::None(why) = seen else { return None };
    let what = format!(
        "SSH sessions are not recognised, so the address of a logged-in user can be blocked: {why}; or exempt \
         such addresses with `netguard allowlist add`"
    );
    Some(condition(SESSIONS_NOT_RECOGNISED, what))
}

/// Returns a condition while blocks are withheld from known peers.
pub(crate) fn decisions_withheld(guard: &PeerGuard) -> Option<Condition> {
    let mut withheld = guard.withheld();
    let first = withheld.next()?;
    let mut what = format!(
        "blocks would cut off {}, so these peers are spared for up to {} min: if the blocks are wrong, run \
         `netguard unblock {}`",
        first.affected,
        GRACE.as_secs() / 60,
        first.block.source
    );
    let more = withheld.count();
    if more > 0 {
        what += &format!(", and the same for {more} more that `netguard blocklist` shows");
    }
    Some(condition(DECISIONS_WITHHELD, what))
}

/// Returns the condition that saved rules will not load at boot.
pub(crate) fn rules_unloadable(why: String) -> Condition {
    condition(RULES_UNLOADABLE, why)
}

/// Returns the condition that the eBPF program does not run where it should.
pub(crate) fn ebpf_failing(why: String) -> Condition {
    condition(EBPF_FAILING, why)
}

/// Returns the condition that packets may be delivered or forwarded without the firewall.
pub(crate) fn firewall_bypassed(why: String) -> Condition {
    condition(FIREWALL_BYPASSED, why)
}

/// Returns the conditions that `panic` has stopped enforcement, and that the identity is from another machine.
pub(crate) fn of_host(is_stopped: bool, is_copy: bool) -> impl Iterator<Item = Condition> {
    [is_stopped.then_some(ENFORCEMENT_STOPPED), is_copy.then_some(IDENTITY_MOVED)]
        .into_iter()
        .flatten()
        .map(|name| condition(name, Problem::describe(name)))
}

/// Returns the condition that names the first of these problems of a web server.
pub(crate) fn proxy_unsafe(problems: &[String]) -> Option<Condition> {
    let (first, others) = problems.split_first()?;
    let mut what = beginning(&one_line(first), MAX_QUOTED).to_owned();
    if !others.is_empty() {
        what += &format!(" (the first of {} conflicts; the next is shown once it is mended)", problems.len());
    }
    Some(condition(PROXY_UNSAFE, what))
}

/// Returns a condition if Apache has the hook of 0.5.0. It reads files, and so blocks the thread.
pub(crate) fn apache_outdated() -> Option<Condition> {
    let script = apache::DIRECTORIES.map(Path::new).into_iter().find_map(apache::outdated_script)?;
    proxy_unsafe(&[format!(
        "{}: NetGuard's old hook can let `.htaccess` run programs, and delays each request while NetGuard hangs: \
         run `sudo netguard proxy-config apache --install`",
        script.display()
    )])
}

/// Returns the condition that the configuration of nginx is unknown.
pub(crate) fn nginx_unchecked(why: &str) -> Condition {
    let what = format!(
        "nginx's configuration cannot be checked ({}): make it readable, or name its main file as \
         `forward_auth.nginx_config`; or look for NetGuard's old lines yourself, as \
         docs/reverse-proxies.md says, and set that to `off`",
        beginning(&one_line(why), MAX_QUOTED)
    );
    condition(PROXY_UNCHECKED, what)
}
