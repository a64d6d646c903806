//! Keeps root away from paths that another user controls.

use super::ROOT;
use rustix::process::geteuid;
use std::{
    collections::BTreeSet,
    env,
    fs::{self, File},
    io,
    os::{fd::AsRawFd as _, unix::fs::MetadataExt as _},
    path::{Component, Path, PathBuf},
};

/// Number of links after which Linux gives up too.
const MAX_LINKS: usize = 40;

/// Resolves a path, and shows `check` each entry on the way that exists, also the links and what they lead through.
fn walk(path: &Path, mut check: impl FnMut(&Path, &fs::Metadata) -> io::Result<()>) -> io::Result<PathBuf> {
    let (mut resolved, mut rest, mut links) = (PathBuf::new(), std::path::absolute(path)?, 0);
    loop {
        let mut components = rest.components();
        match components.next() {
            None => return Ok(resolved),
            Some(Component::ParentDir) => {
                resolved.pop();
            }
            Some(component) => resolved.push(component),
        }
        rest = components.as_path().to_owned();
        let Ok(entry) = fs::symlink_metadata(&resolved) else { continue };
        check(&resolved, &entry)?;
        if entry.is_symlink() {
            links += 1;
            if links > MAX_LINKS {
                return Err(rustix::io::Errno::LOOP.into());
            }
            rest = fs::read_link(&resolved)?.join(rest);
            resolved.pop();
        }
    }
}

/// Checks for root that the links of other users in a path lead only to what these users own. Returns the resolved path
/// if another user could change it.
pub(super) fn check_links(path: &Path) -> io::Result<Option<PathBuf>> {
    if !geteuid().is_root() {
        return Ok(None);
    }
    let mut is_shared = false;
    let resolved = walk(path, |path, entry| {
        let user = entry.uid();
        is_shared |= user != ROOT;
        if entry.is_symlink()
            && !is_trusted(user, "SUDO_UID")
            && !fs::metadata(path).is_ok_and(|target| target.uid() == user)
        {
            return Err(io::Error::other(format!(
                "{} is a link of user {user} to something that this user does not own, so root does not follow it: remove the link",
                path.display()
            )));
        }
        Ok(())
    })?;
    Ok(is_shared.then_some(resolved))
}

/// Checks for root that no link of another user leads out of a daemon's directory, before root works in it.
///
/// Errors: the first such link.
pub fn check_links_below(directory: &Path) -> io::Result<()> {
    let mut remaining = vec![directory.to_owned()];
    let mut seen = BTreeSet::new();
    while let Some(path) = remaining.pop() {
        if check_links(&path)?.is_some_and(|resolved| seen.insert(resolved)) {
            let entries = fs::read_dir(&path).into_iter().flatten().flatten();
            remaining.extend(
                entries.filter(|it| !it.file_type().is_ok_and(|kind| kind.is_file())).map(|it| it.path()),
            );
        }
    }
    Ok(())
}

/// Returns whether a user or group is root's, or that of the person who has called sudo and so can become root anyway.
fn is_trusted(id: u32, variable: &str) -> bool {
    id == ROOT || env::var(variable).is_ok_and(|caller| caller == id.to_string())
}

/// Calls `work` with a path to a directory that stays the same, even if another user replaces it by a link meanwhile.
///
/// Errors: the path has such a link already.
pub fn pinned<T>(directory: &Path, work: impl FnOnce(&Path) -> T) -> io::Result<T> {
    let Some(checked) = check_links(directory)? else { return Ok(work(directory)) };
    let open = File::open(&checked)?;
    let handle = PathBuf::from(format!("/proc/self/fd/{}", open.as_raw_fd()));
    match fs::read_link(&handle) {
        Ok(opened) if opened == checked => Ok(work(&handle)),
        Ok(_) => Err(io::Error::other("it was replaced while it was opened".to_owned())),
        // An image is being built, without /proc and without other users' programs.
        Err(_) => Ok(work(directory)),
    }
}

/// Checks that no other user can change a directory from which root takes settings, or the way to it.
///
/// Errors: the entry that others can change, with what to do.
pub fn check_only_root_writes(directory: &Path) -> io::Result<()> {
    let itself = directory.canonicalize().ok();
    let checked = walk(directory, |path, entry| {
        let others = if is_trusted(entry.gid(), "SUDO_GID") { 0o002 } else { 0o022 };
        // In a directory such as /tmp, others can add entries, but replace none of root's.
        let is_sticky = entry.mode() & 0o1000 != 0 && itself.as_deref() != Some(path);
        if is_trusted(entry.uid(), "SUDO_UID")
            && (entry.is_symlink() || is_sticky || entry.mode() & others == 0)
        {
            return Ok(());
        }
        Err(io::Error::other(format!(
            "other users can change {}, and root would run what they put there: choose a directory that only root can write, such as one in /var/lib",
            path.display()
        )))
    });
    checked.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        identity::IdentityDir,
        ownership::{create_anew, create_private_dir},
    };
    use netguard_testkit::requirements::has_root;
    use std::os::unix::fs::{PermissionsExt as _, lchown, symlink};

    const DAEMON: Option<u32> = Some(54_321);

    #[test]
    fn root_follows_no_link_of_another_user() {
        if !has_root() {
            return;
        }
        let scratch = tempfile::tempdir().unwrap();
        let [own, moved, website] = ["own", "moved", "website"].map(|name| scratch.path().join(name));
        for directory in [&own, &website] {
            fs::create_dir(directory).unwrap();
        }
        fs::write(website.join("key.pem"), "the website's").unwrap();
        lchown(&own, DAEMON, None).unwrap();
        let replaced_meanwhile = |path: &Path| {
            fs::rename(&own, &moved).unwrap();
            symlink("website", &own).unwrap();
            lchown(&own, DAEMON, None).unwrap();
            create_anew(&path.join("key.pem"), 0o600).unwrap();
        };
        pinned(&own, replaced_meanwhile).unwrap();
        assert!(moved.join("key.pem").exists());

        check_links_below(&moved).unwrap();
        symlink(&website, moved.join("raft")).unwrap();
        lchown(moved.join("raft"), DAEMON, None).unwrap();
        assert!(check_links_below(&moved).is_err());
        assert!(IdentityDir::at(&own).remove().is_err());
        assert!(create_private_dir(&own.join("below")).is_err());
        assert!(create_anew(&own.join("key.pem"), 0o600).is_err());
        assert_eq!(fs::read_to_string(website.join("key.pem")).unwrap(), "the website's");

        // Admins move data to another disk in this way.
        lchown(&own, Some(ROOT), None).unwrap();
        create_private_dir(&own.join("below")).unwrap();
    }

    #[test]
    fn settings_come_from_no_directory_that_others_can_change() {
        if !has_root() {
            return;
        }
        let scratch = tempfile::tempdir().unwrap();
        for (owner, mode, expected) in [
            (None, 0o755, [true, true]),
            (None, 0o1777, [false, true]),
            (None, 0o777, [false, false]),
            (DAEMON, 0o700, [false, false]),
        ] {
            lchown(&scratch, owner, None).unwrap();
            fs::set_permissions(&scratch, fs::Permissions::from_mode(mode)).unwrap();
            let accepted =
                ["", "below"].map(|name| check_only_root_writes(&scratch.path().join(name)).is_ok());
            assert_eq!(accepted, expected, "{mode:o}");
        }
    }
}
