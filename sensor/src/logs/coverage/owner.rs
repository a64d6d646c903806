//! Names the local user, and the unit or container, behind a sign.

use super::sockets;
use crate::logs::source::name_of_user;
use netguard_core::sign::{Mark, Sign, SignKind};
use netguard_detect::packet::FiveTuple;
use std::{collections::VecDeque, fs, os::unix::fs::DirEntryExt as _, path::PathBuf};

/// The most control groups that are searched, the upper ones first.
const MAX_GROUPS: usize = 256;
/// The users that mail servers deliver as.
const MAIL_USERS: [&str; 7] = ["postfix", "Debian-exim", "exim", "mail", "smmsp", "opensmtpd", "root"];

/// Adds the owner of a flow to its sign, if the socket is still open and in this network namespace.
pub(crate) fn attribute(sign: &mut Sign, flow: &FiveTuple) {
    let owner = sockets::owner(flow.protocol.0, flow.destination, flow.destination_port);
    let user = owner.map(|(user, _)| name_of_user(user));
    // In a pod, the users of the node have no names.
    let may_deliver =
        user.as_deref().is_none_or(|user| MAIL_USERS.contains(&user) || user.parse::<u32>().is_ok());
    if sign.kind == SignKind::Mail && may_deliver && sockets::has_listener(flow.destination_port) {
        sign.set(Mark::Explained, true);
    }
    if let Some(user) = user {
        let group = owner.and_then(|(_, group)| group_name(group?)).map(|name| format!(" in {name}"));
        sign.owner = Sign::fit(&format!("user {user}{}", group.unwrap_or_default()), Sign::MAX_NAME);
    }
}

/// Returns the name of a control group, such as `nginx.service` or `docker-ID.scope`.
fn group_name(inode: u64) -> Option<String> {
    let roots = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"].map(PathBuf::from);
    let mut waiting: VecDeque<_> =
        roots.into_iter().filter(|root| root.join("cgroup.controllers").exists()).collect();
    for _ in 0..MAX_GROUPS {
        let entries = fs::read_dir(waiting.pop_front()?).into_iter().flatten().flatten();
        for group in entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())) {
            if group.ino() == inode {
                return group.file_name().into_string().ok();
            }
            waiting.push_back(group.path());
        }
    }
    None
}
