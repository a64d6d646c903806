//! Converts the settings files of releases up to 0.5.0, once. Each original stays as `NAME.before-0.6.0`.

use super::host::Host;
use crate::{
    config::StandaloneConfig,
    sources::{FILE, Sources, with_decoys_as_section},
};
use anyhow::Context as _;
use netguard_client::replace;
use netguard_core::identity::Role;
use netguard_daemon::{config::layers, remark};
use serde_json::json;
use std::{
    fs,
    os::unix::fs::{MetadataExt as _, chown},
    path::Path,
};

const HOST_FILE: &str = "standalone.yaml";
const KEPT: &str = "yaml.before-0.6.0";
/// The former and the present names of settings in `responder.yaml`.
const RENAMED: [(&str, &str); 3] = [
    ("gate", "forward_auth"),
    ("good_after", "known_peer_after"),
    ("unreachable_lapse", "remove_after_disconnect"),
];

/// Converts the files in `/etc/netguard`.
pub(crate) fn convert() -> anyhow::Result<()> {
    let mut host = Host::at(None);
    let former = host.settings_dir.join(HOST_FILE);
    if former.exists() && host.has_read_former_file()? {
        merge(&former).with_context(|| {
            format!("{} is no longer read: move its settings into {FILE}, and delete it", former.display())
        })?;
    }
    rename_settings(&host.role_file(Role::Responder))
}

/// Says that a test, which changes nothing, leaves out the settings that are not converted yet.
pub(crate) fn announce() -> anyhow::Result<()> {
    let mut host = Host::at(None);
    let former = host.settings_dir.join(HOST_FILE);
    if former.exists() && host.has_read_former_file()? {
        remark!("{} is not tested: the next start moves its settings into {FILE}.", former.display());
    }
    Ok(())
}

impl Host {
    /// A host that was set up role by role has never read `standalone.yaml`, so its settings must not take effect now.
    fn has_read_former_file(&mut self) -> anyhow::Result<bool> {
        if self.load_record() {
            return Ok(self.record.sources.former_file.is_some());
        }
        Ok(!self.is_set_up_by_roles()?)
    }
}

/// Moves the settings of `former` into the `netguard.yaml` beside it, whose own settings take precedence.
fn merge(former: &Path) -> anyhow::Result<()> {
    // The package has written these defaults, which would hide the files of single roles.
    let installed = json!({ "backend": "auto", "interfaces": ["auto"], "enforce": false });
    let mut settings = with_decoys_as_section(layers::read::<StandaloneConfig>(former)?);
    settings.retain(|key, value| installed.get(key) != Some(value));
    if settings.is_empty() {
        // The directory may be read-only, and the file has no effect.
        let _ = fs::rename(former, former.with_extension(KEPT));
        return Ok(());
    }
    let file = former.with_file_name(FILE);
    layers::merge(&mut settings, Sources::of_file(file.clone()).read()?);
    rewrite(&file, &serde_norway::to_string(&settings)?, former)?;
    fs::rename(former, former.with_extension(KEPT))?;
    remark!(
        "The settings of {} are now in {}. The original ends with .{KEPT}.",
        former.display(),
        file.display()
    );
    Ok(())
}

fn rename_settings(file: &Path) -> anyhow::Result<()> {
    // The responder reports a file that it cannot read.
    let Ok(text) = fs::read_to_string(file) else { return Ok(()) };
    let rename = |line: &str| {
        let renamed = RENAMED.iter().find_map(|(former, present)| {
            Some(format!("{present}:{}", line.strip_prefix(former)?.strip_prefix(':')?))
        });
        renamed.unwrap_or_else(|| line.to_owned())
    };
    let converted: String = text.split_inclusive('\n').map(rename).collect();
    if converted != text {
        rewrite(file, &converted, file).with_context(|| format!("cannot convert {}", file.display()))?;
        remark!("The settings in {} have their present names now.", file.display());
    }
    Ok(())
}

/// Writes `file`, which nobody may read who could not read both it and `source`: settings can hold secrets.
fn rewrite(file: &Path, text: &str, source: &Path) -> anyhow::Result<()> {
    let source = source.metadata()?;
    let mut mode = source.mode() & 0o777;
    if let Ok(present) = file.metadata() {
        mode &= present.mode();
        let kept = file.with_extension(KEPT);
        // After an interruption, the first copy is the original.
        if !kept.exists() {
            fs::copy(file, kept)?;
        }
    }
    replace::file(file, text.as_bytes(), mode)?;
    Ok(chown(file, Some(source.uid()), Some(source.gid()))?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    #[test]
    fn both_files_become_one_with_the_same_settings_and_the_stricter_mode() {
        let directory = tempfile::tempdir().unwrap();
        let (former, file) = (directory.path().join(HOST_FILE), directory.path().join(FILE));
        let own = "# Ours\nhost_name: shop\nnever_block: [192.0.2.2]\n";
        fs::write(&file, own).unwrap();
        fs::write(
            &former,
            "backend: auto\nenforce: true\nhost_name: old\nnever_block: 192.0.2.1\ndecoys: [ftp]\n",
        )
        .unwrap();
        fs::set_permissions(&former, fs::Permissions::from_mode(0o600)).unwrap();

        merge(&former).unwrap();

        let expected = json!({
            "enforce": true,
            "host_name": "shop",
            "never_block": ["192.0.2.1", "192.0.2.2"],
            "decoys": { "listen": ["ftp"] },
        });
        assert_eq!(json!(Sources::of_file(file.clone()).read().unwrap()), expected);
        assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o600);
        assert_eq!(fs::read_to_string(file.with_extension(KEPT)).unwrap(), own);
        assert!(!former.exists() && former.with_extension(KEPT).exists());
    }

    #[test]
    fn a_file_as_the_package_installed_it_changes_no_other() {
        let directory = tempfile::tempdir().unwrap();
        let (former, file) = (directory.path().join(HOST_FILE), directory.path().join(FILE));
        fs::write(&file, "# Ours\n").unwrap();
        fs::write(&former, "interfaces: [\"auto\"]\nenforce: false\nbackend: auto\n").unwrap();
        merge(&former).unwrap();
        assert_eq!((former.exists(), &*fs::read_to_string(file).unwrap()), (false, "# Ours\n"));
    }

    #[test]
    fn only_the_names_of_renamed_settings_change() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("responder.yaml");
        fs::write(&file, "# The gate: ours\r\ngate:\r\n  header: gate\r\ngood_after: 7m\r\n").unwrap();
        rename_settings(&file).unwrap();
        let expected = "# The gate: ours\r\nforward_auth:\r\n  header: gate\r\nknown_peer_after: 7m\r\n";
        assert_eq!(fs::read_to_string(file).unwrap(), expected);
    }
}
