//! Checks whether the rules that an operator saved will load at the next boot, although they use sets of NetGuard.

use super::{Note, Severity, note};
use crate::backend::iptables;
use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// Explains how to create the sets that saved rules need at boot.
const PREPARE_BOOT: &str = "NetGuard's package has netguard-sets.service, which creates the sets that they need; without \
                            it, run `netguard responder restore-sets` before the rules are loaded";

/// Checks whether rules that an operator saves while NetGuard is running will load at the next boot.
pub(super) fn check(root: &Path) -> Note {
    let (severity, text) = if iptables::restores_sets_at_boot(root) {
        (Severity::Fine, "rules saved while NetGuard is running will load at boot".to_owned())
    } else if let Some(why) = unloadable_reason(root) {
        (Severity::Partly, why)
    } else {
        let why = format!("rules saved from now on (`iptables-save`) will not load at boot: {PREPARE_BOOT}");
        (Severity::Partly, why)
    };
    note("saved rules", severity, text)
}

/// Returns why the saved rules will not load if nothing creates our sets at boot; `None` if they do not use them.
fn unloadable_reason(root: &Path) -> Option<String> {
    let path = iptables::file_needing_our_sets(root)?;
    Some(format!(
        "the rules in {} use sets of NetGuard and will not load at boot: {PREPARE_BOOT}",
        path.display()
    ))
}

/// The saved rules of a running host. They may be large, and are read again only after a file has changed.
#[derive(Debug, Default)]
pub(crate) struct SavedRules {
    /// The files, and when each was changed.
    files: Vec<(PathBuf, Option<SystemTime>)>,
    unloadable_reason: Option<String>,
}

impl SavedRules {
    /// Returns why the host with this root directory will start without its own rules, or `None` if they will load.
    pub(crate) fn unloadable_reason(&mut self, root: &Path) -> Option<&str> {
        if iptables::restores_sets_at_boot(root) {
            return None;
        }
        let with_time = |path: PathBuf| {
            let modified = fs::metadata(&path).and_then(|metadata| metadata.modified()).ok();
            (path, modified)
        };
        let files: Vec<_> = iptables::find_saved(root).into_iter().map(with_time).collect();
        if files != self.files {
            self.unloadable_reason = unloadable_reason(root);
            self.files = files;
        }
        self.unloadable_reason.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs::File, time::Duration};

    #[test]
    fn saved_rules_are_read_again_only_after_they_have_changed() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("etc/iptables/rules.v4");
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let save = |text: &str, second: u64| {
            fs::write(&path, text).unwrap();
            let modified = SystemTime::UNIX_EPOCH + Duration::from_secs(second);
            File::options().write(true).open(&path).unwrap().set_modified(modified).unwrap();
        };
        let mut saved = SavedRules::default();
        assert_eq!(saved.unloadable_reason(root.path()), None);
        save("-A INPUT -m set --match-set netguard-block4 src -j DROP\n", 1);
        assert!(saved.unloadable_reason(root.path()).is_some_and(|why| why.contains("rules.v4")));
        save("", 1);
        assert!(saved.unloadable_reason(root.path()).is_some(), "the file was read again");
        save("", 2);
        assert_eq!(saved.unloadable_reason(root.path()), None);
    }
}
