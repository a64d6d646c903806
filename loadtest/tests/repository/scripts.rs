//! Tests the messages of the repository's scripts when something is not available.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard_testkit::requirements::has_programs;
use std::{
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
    process::{Command, Output},
};

/// Runs scripts/gate/deny.sh with a `cargo` that fails with this message when the script checks advisories.
fn deny(directory: &Path, cargo_fails_with: &str, required: &str) -> Output {
    let cargo = directory.join("cargo");
    let script =
        format!("#!/bin/sh\ncase \"$*\" in *advisories*) echo '{cargo_fails_with}' >&2; exit 1 ;; esac\n");
    fs::write(&cargo, script).unwrap();
    fs::set_permissions(&cargo, fs::Permissions::from_mode(0o755)).unwrap();
    let path = format!("{}:{}", directory.display(), std::env::var("PATH").unwrap());
    let script =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/gate/deny.sh").canonicalize().unwrap();
    let mut command = Command::new(script);
    command.current_dir(directory).env("PATH", path).env("ADVISORIES", required).output().unwrap()
}

#[test]
fn unchecked_advisories_are_reported_and_can_be_required() {
    let directory = tempfile::tempdir().unwrap();
    let report = directory.path().join("target/not-checked");
    let unreachable = "[ERROR] failed to fetch advisory database https://github.com/RustSec/advisory-db";
    let passed = deny(directory.path(), unreachable, "");
    let warning = String::from_utf8(passed.stderr).unwrap();
    assert!(passed.status.success() && warning.starts_with("WARNING: known advisories"), "{warning}");
    assert_eq!(fs::read_to_string(&report).unwrap(), warning, "`make test` repeats the warning at its end");
    assert!(!deny(directory.path(), unreachable, "required").status.success());

    let found = deny(directory.path(), "error[vulnerability]: a hole", "");
    assert!(!found.status.success() && String::from_utf8(found.stdout).unwrap().contains("a hole"));
    assert!(fs::read_to_string(&report).unwrap().starts_with(&warning), "only the summary empties the list");
}

/// Runs a script of the repository in `directory` with these variables.
fn script(name: &str, directory: &Path, arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts").join(name).canonicalize().unwrap();
    let mut command = Command::new(script);
    command.current_dir(directory).args(arguments).env_remove("RELEASE_KEY").env_remove("RELEASE_KEY_FILE");
    command.envs(variables.iter().copied()).output().unwrap()
}

#[test]
fn a_release_is_signed_with_a_key_that_users_have_and_changes_are_noticed() {
    if !has_programs(&["ssh-keygen"]) {
        return;
    }
    let scratch = tempfile::tempdir().unwrap();
    let (scratch, files) = (scratch.path(), scratch.path().join("files"));
    fs::create_dir(&files).unwrap();
    fs::write(files.join("netguard.deb"), "a package").unwrap();
    let ssh_keygen = |arguments: &[&str]| {
        let sums = fs::File::open(files.join("SHA256SUMS")).unwrap();
        Command::new("ssh-keygen")
            .args(arguments)
            .current_dir(scratch)
            .stdin(sums)
            .output()
            .unwrap()
            .status
            .success()
    };

    let unsigned = script("release/sign.sh", scratch, &["files"], &[]);
    assert!(unsigned.status.success() && !files.join("SHA256SUMS.sig").exists(), "{unsigned:?}");
    assert!(ssh_keygen(&["-q", "-t", "ed25519", "-N", "", "-f", "key"]));
    let key = ("RELEASE_KEY_FILE", "key");
    let unknown = script("release/sign.sh", scratch, &["files"], &[key]);
    assert!(!unknown.status.success() && !files.join("SHA256SUMS.sig").exists(), "{unknown:?}");
    let advice = String::from_utf8(unknown.stderr).unwrap();
    fs::write(scratch.join("keys"), advice.lines().last().unwrap()).unwrap();

    let signed = script("release/sign.sh", scratch, &["files"], &[key, ("RELEASE_KEYS", "keys")]);
    assert!(signed.status.success(), "{signed:?}");
    let verify = "-Y verify -f keys -I netguard -n netguard-release -s files/SHA256SUMS.sig";
    let verify: Vec<_> = verify.split(' ').collect();
    assert!(ssh_keygen(&verify));
    fs::write(files.join("SHA256SUMS"), "0  netguard.deb\n").unwrap();
    assert!(!ssh_keygen(&verify), "the checksums were changed");
}

#[test]
fn an_image_of_the_same_files_is_the_same_at_any_time() {
    let scratch = tempfile::tempdir().unwrap();
    let archives = ["first", "second"].map(|name| {
        let files = scratch.path().join(name);
        fs::create_dir_all(files.join("usr/bin")).unwrap();
        fs::write(files.join("usr/bin/netguard"), "a program").unwrap();
        symlink("netguard", files.join("usr/bin/netguard-admin")).unwrap();
        let archive = format!("{name}.tar");
        let arguments = [name, "netguard/netguard:0.2.0", &archive];
        let written = script(
            "release/image-archive.sh",
            scratch.path(),
            &arguments,
            &[("SOURCE_DATE_EPOCH", "1700000000")],
        );
        assert!(written.status.success(), "{written:?}");
        fs::read(scratch.path().join(archive)).unwrap()
    });
    assert!(archives[0] == archives[1] && archives[0].len() > 10_000);
}

#[test]
fn a_missing_traefik_is_reported_with_what_can_install_it() {
    let directory = tempfile::tempdir().unwrap();
    let (scripts, programs) = (directory.path().join("scripts/setup"), directory.path().join("bin"));
    fs::create_dir_all(&scripts).unwrap();
    fs::create_dir(&programs).unwrap();
    for program in ["dirname", "mkdir"] {
        symlink(Path::new("/usr/bin").join(program), programs.join(program)).unwrap();
    }
    let script = scripts.join("install-traefik.sh");
    fs::write(&script, include_str!("../../../scripts/setup/install-traefik.sh")).unwrap();
    let output = Command::new("/bin/bash").arg(script).env("PATH", programs).output().unwrap();
    let message = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && message.contains("micromamba"), "{message}");
}

#[test]
fn what_was_skipped_is_printed_last_also_after_a_failure() {
    let scratch = tempfile::tempdir().unwrap();
    for name in ["first", "second"] {
        let command = format!("echo 'NOT RUN: {name}' >>target/not-checked; echo later; exit 3");
        let output = script("gate/summary.sh", scratch.path(), &["sh", "-c", &command], &[]);
        assert_eq!(output.status.code(), Some(3));
        assert!(output.stdout.ends_with(format!("s in all\nNOT RUN: {name}\n").as_bytes()), "{output:?}");
    }
}

#[test]
fn a_release_is_installed_only_if_its_signature_and_checksum_are_right() {
    if netguard_testkit::requirements::has_root() && has_programs(&["ssh-keygen", "curl", "rpmbuild"]) {
        let output = script("tests/install-test.sh", Path::new("/"), &[], &[]);
        assert!(output.status.success(), "{output:?}");
    }
}
