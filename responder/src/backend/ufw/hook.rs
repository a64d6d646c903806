//! Manages our lines in ufw's `before.init`.
//!
//! ufw runs this file only if it is executable, which is not the case in Debian's package. We make it
//! executable, note its previous mode, and restore that when we remove our lines.

use super::{block, configuration};
use crate::backend::BackendError;
use netguard_daemon::replace;
use std::{
    fs, io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

const BEFORE_INIT: &str = "etc/ufw/before.init";
/// The first line of a file that we create.
const SHEBANG: &str = "#!/bin/sh\n";
/// The note if the file did not exist before, instead of its mode.
const NEW: &str = "new file";
/// Time limit for our command: ufw waits for it, and the boot waits for ufw.
const HOOK_SECONDS: u32 = 30;

/// The hook, and the state of ufw's files when they were last checked.
#[derive(Debug)]
pub(super) struct Hook {
    root: PathBuf,
    responder: Option<PathBuf>,
    state_dir: PathBuf,
    checked: Option<FileStates>,
}

/// Inode, modification time and mode of both files. They show whether a file was written.
type FileStates = [Option<(u64, i64, i64, u32)>; 2];

impl Hook {
    pub(super) fn new(state_dir: &Path) -> Self {
        let responder = std::env::current_exe().ok();
        Self { root: "/".into(), responder, state_dir: state_dir.to_owned(), checked: None }
    }

    pub(super) fn at_root(mut self, root: &Path) -> Self {
        root.clone_into(&mut self.root);
        self
    }

    pub(super) fn with_responder(mut self, program: &Path) -> Self {
        self.responder = Some(program.to_owned());
        self
    }

    /// Errors: ufw is not installed.
    pub(super) fn ufw_is_enabled(&self) -> Result<bool, BackendError> {
        configuration::is_enabled(&self.root).map_err(|source| match source.kind() {
            io::ErrorKind::NotFound => BackendError::ProgramMissing { program: "ufw", package: "ufw" },
            _ => BackendError::File { path: self.root.join(configuration::PATH), source },
        })
    }

    /// Adds our lines if they are missing or altered. Returns a message if they were.
    pub(super) fn repair(&mut self) -> Result<Option<String>, BackendError> {
        let path = self.path();
        let (text, mode) = self.read()?;
        let unexpected = |why| BackendError::UnexpectedContent { path: path.clone(), why };
        let note = match (block::note(text.as_deref().unwrap_or_default()).map_err(unexpected)?, mode) {
            (Some(note), _) => note.to_owned(),
            (None, Some(mode)) => format!("mode {mode:o}"),
            (None, None) => NEW.to_owned(),
        };
        let before = text.as_deref().unwrap_or(SHEBANG);
        let after = block::insert(before, &note, &self.commands(), |line| !line.starts_with('#'))
            .map_err(unexpected)?;
        let executable = mode.unwrap_or(0o640) | 0o100;
        let repaired = (text.as_deref() != Some(&after) || mode != Some(executable)).then(|| {
            replace::foreign_file(&path, after.as_bytes(), executable)
                .map(|()| format!("our lines in {} were missing or altered", path.display()))
                .map_err(|source| BackendError::File { path: path.clone(), source })
        });
        let repaired = repaired.transpose();
        self.checked = Some(self.file_states());
        repaired
    }

    /// Removes our lines, and restores the file's previous mode.
    pub(super) fn remove(&mut self) -> Result<(), BackendError> {
        let path = self.path();
        let (Some(text), Some(mode)) = self.read()? else { return Ok(()) };
        let unexpected = |why| BackendError::UnexpectedContent { path: path.clone(), why };
        let Some(note) = block::note(&text).map_err(unexpected)? else { return Ok(()) };
        let Some(rest) = block::remove(&text).map_err(unexpected)? else { return Ok(()) };
        let done = if note == NEW && rest == SHEBANG {
            fs::remove_file(&path)
        } else {
            let before = note.strip_prefix("mode ").and_then(|octal| u32::from_str_radix(octal, 8).ok());
            replace::foreign_file(&path, rest.as_bytes(), before.unwrap_or(mode) & 0o777)
        };
        self.checked = None;
        done.map_err(|source| BackendError::File { path, source })
    }

    /// Whether `before.init` or ufw's configuration was written since the last [`Self::repair`].
    pub(super) fn changed(&self) -> bool {
        self.checked.is_some_and(|seen| seen != self.file_states())
    }

    fn path(&self) -> PathBuf {
        self.root.join(BEFORE_INIT)
    }

    fn file_states(&self) -> FileStates {
        [BEFORE_INIT, configuration::PATH].map(|file| {
            let found = fs::metadata(self.root.join(file)).ok()?;
            Some((found.ino(), found.mtime(), found.mtime_nsec(), found.mode()))
        })
    }

    /// Returns the text and the permissions of the file, or `None` for both if it does not exist.
    fn read(&self) -> Result<(Option<String>, Option<u32>), BackendError> {
        let path = self.path();
        let at = |source| BackendError::File { path: path.clone(), source };
        match fs::read_to_string(&path) {
            Ok(text) => {
                let mode = fs::metadata(&path).map_err(at)?.permissions().mode() & 0o7777;
                Ok((Some(text), Some(mode)))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok((None, None)),
            Err(error) => Err(at(error)),
        }
    }

    /// Returns the commands that ufw runs. A missing, failing or hanging responder does not prevent ufw from
    /// loading its rules.
    fn commands(&self) -> String {
        let responder = self.responder.as_deref().unwrap_or(Path::new("netguard-responder"));
        // `netguard` contains all programs, and has to be given the name of one.
        let role = if responder.ends_with("netguard") { " responder" } else { "" };
        let (responder, state_dir) = (shell_quoted(responder), shell_quoted(&self.state_dir));
        format!(
            "# Written by netguard-responder; `netguard-responder flush` removes it.\n\
             if [ \"$1\" = start ] && [ -x {responder} ]; then\n    \
             timeout {HOOK_SECONDS} {responder}{role} restore --backend ufw --data-dir {state_dir} || true\n\
             fi\n"
        )
    }
}

/// Quotes the path as one word for a shell.
fn shell_quoted(path: &Path) -> String {
    format!("'{}'", path.to_string_lossy().replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hook(root: &Path) -> Hook {
        fs::create_dir_all(root.join("etc/ufw")).unwrap();
        Hook::new(Path::new("/var/lib/it's here")).at_root(root).with_responder(Path::new("/usr/bin/ng"))
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o7777
    }

    #[test]
    fn removing_the_hook_restores_the_operators_text_and_mode() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join(BEFORE_INIT);
        let mut hook = hook(root.path());
        for (text, permissions) in
            [(None, 0o640), (Some("#!/bin/sh\nset -e\nexit 0"), 0o640), (Some("#!/bin/sh\nx\n"), 0o755)]
        {
            if let Some(text) = text {
                fs::write(&path, text).unwrap();
                fs::set_permissions(&path, fs::Permissions::from_mode(permissions)).unwrap();
            }
            assert!(hook.repair().unwrap().is_some());
            assert_eq!((hook.repair().unwrap(), hook.changed()), (None, false));
            assert_eq!(mode(&path), permissions | 0o100);
            let script = fs::read_to_string(&path).unwrap();
            assert!(
                script.contains(r"restore --backend ufw --data-dir '/var/lib/it'\''s here' || true"),
                "{script}"
            );
            // Lines that the operator adds are kept when ours are removed.
            fs::write(&path, format!("{script}\n# mine\n")).unwrap();
            assert!(hook.changed());
            assert_eq!(hook.repair().unwrap(), None);
            hook.remove().unwrap();
            let rest = fs::read_to_string(&path).unwrap();
            assert_eq!(rest, format!("{}\n# mine\n", text.unwrap_or(SHEBANG)));
            if text.is_some() {
                assert_eq!(mode(&path), permissions);
            }
            fs::remove_file(&path).unwrap();
            hook.repair().unwrap();
            hook.remove().unwrap();
            hook.remove().unwrap();
            assert!(!path.exists());
        }
    }

    #[test]
    fn unpaired_marks_are_an_error_and_stay_unchanged() {
        let root = tempfile::tempdir().unwrap();
        let mut hook = hook(root.path());
        let broken = "#!/bin/sh\n# BEGIN netguard mode 640\n";
        fs::write(root.path().join(BEFORE_INIT), broken).unwrap();
        let error = hook.repair().unwrap_err().to_string();
        assert!(error.contains("before.init") && error.contains("by hand"), "{error}");
        assert!(hook.remove().is_err());
        assert_eq!(fs::read_to_string(root.path().join(BEFORE_INIT)).unwrap(), broken);
    }

    #[test]
    fn a_host_without_ufw_is_reported() {
        let root = tempfile::tempdir().unwrap();
        assert!(matches!(
            hook(root.path()).ufw_is_enabled(),
            Err(BackendError::ProgramMissing { program: "ufw", .. })
        ));
    }

    #[test]
    fn the_program_with_all_roles_is_called_as_the_responder() {
        let commands = Hook::new(Path::new("/data")).with_responder(Path::new("/bin/netguard")).commands();
        assert!(commands.contains("'/bin/netguard' responder restore --backend ufw"), "{commands}");
    }
}
