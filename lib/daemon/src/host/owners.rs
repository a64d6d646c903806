//! Turns the kernel's numbers of users and control groups into names.

use netguard_core::sign::{Owner, Sign};
use std::{
    collections::VecDeque,
    fs,
    os::{fd::AsRawFd as _, unix::fs::DirEntryExt as _},
    path::{Path, PathBuf},
    sync::LazyLock,
};

/// Where control groups are mounted. A container gets the host's under `/host`, since it sees only its own group.
const MOUNTS: [&str; 2] = ["/host/cgroup", "/sys/fs/cgroup"];
/// The most control groups that are searched, the upper ones first.
const MAX_GROUPS: usize = 1_024;
const CONTAINER_ID_DIGITS: usize = 64;
const SHORT_ID_DIGITS: usize = 12;

/// Returns the name of a user, or its number.
#[must_use]
pub fn name_of_user(id: u32) -> String {
    let id = id.to_string();
    let users = fs::read_to_string("/etc/passwd").unwrap_or_default();
    let name = users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == id).then(|| name.to_owned())
    });
    name.unwrap_or(id)
}

/// Returns the directory of the highest group of cgroup v2. The first call opens it, so that later ones need fewer rights.
pub fn root_group() -> Option<PathBuf> {
    static ROOT: LazyLock<Option<fs::File>> = LazyLock::new(|| {
        // `ip netns exec` replaces /sys, but not for the shell that has started it.
        let of_parent = format!("/proc/{}/root/sys/fs/cgroup", std::os::unix::process::parent_id());
        let mut roots = MOUNTS
            .into_iter()
            .chain([of_parent.as_str()])
            .flat_map(|mount| ["", "unified"].map(|name| Path::new(mount).join(name)));
        fs::File::open(roots.find(|root| root.join("cgroup.controllers").exists())?).ok()
    });
    Some(format!("/proc/self/fd/{}", ROOT.as_ref()?.as_raw_fd()).into())
}

/// Names a user and the unit or container of a control group.
#[must_use]
pub fn owner_of(user: u32, group: Option<u64>) -> Owner {
    let path = group.and_then(path_of_group).unwrap_or_default();
    let (user, unit) = match unit_in(&path.to_string_lossy()) {
        // A container has its own names for users.
        Some(Unit::Container(id)) => (user.to_string(), format!("container:{}", container_name(id))),
        Some(Unit::Systemd(name)) => (name_of_user(user), name.to_owned()),
        None => (name_of_user(user), String::new()),
    };
    Owner {
        user: Sign::fit(&user, Sign::MAX_NAME),
        unit: Sign::fit(&unit, Sign::MAX_NAME),
        program: String::new(),
    }
}

fn path_of_group(inode: u64) -> Option<PathBuf> {
    let mut waiting = VecDeque::from([root_group()?]);
    for _ in 0..MAX_GROUPS {
        let entries = fs::read_dir(waiting.pop_front()?).into_iter().flatten().flatten();
        for group in entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())) {
            if group.ino() == inode {
                return Some(group.path());
            }
            waiting.push_back(group.path());
        }
    }
    None
}

#[derive(Debug, PartialEq, Eq)]
enum Unit<'a> {
    Container(&'a str),
    Systemd(&'a str),
}

/// Returns the highest unit in the path of a control group. Its processes can choose the names below it.
fn unit_in(path: &str) -> Option<Unit<'_>> {
    let is_id =
        |word: &&str| word.len() == CONTAINER_ID_DIGITS && word.bytes().all(|it| it.is_ascii_hexdigit());
    path.split('/').find_map(|name| {
        let is_unit = name.ends_with(".service") || name.ends_with(".scope");
        name.split(['-', '.']).find(is_id).map(Unit::Container).or(is_unit.then_some(Unit::Systemd(name)))
    })
}

/// Returns Docker's name of a container, or the beginning of its id.
fn container_name(id: &str) -> String {
    let settings = fs::read(format!("/var/lib/docker/containers/{id}/config.v2.json")).unwrap_or_default();
    let settings: serde_json::Value = serde_json::from_slice(&settings).unwrap_or_default();
    let name = settings.get("Name").and_then(|name| name.as_str()?.strip_prefix('/'));
    name.or(id.get(..SHORT_ID_DIGITS)).unwrap_or(id).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_unit_or_container_is_the_owner() {
        let id = "ab".repeat(32);
        for path in
            ["system.slice/docker-#.scope/nginx.service", "docker/#", "kubepods.slice/cri-containerd-#.scope"]
        {
            assert_eq!(unit_in(&path.replace('#', &id)), Some(Unit::Container(&id)));
        }
        let imitation = "user.slice/user-7.slice/user@7.service/app.slice/nginx.service";
        assert_eq!(unit_in(imitation), Some(Unit::Systemd("user@7.service")));
    }
}
