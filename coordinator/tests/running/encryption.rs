//! Private keys and backups that are encrypted with a key of the operator.

use crate::cluster::{Cluster, TIMEOUT};
use netguard_client::encryption::{KEY_FILE_VARIABLE, OperatorKeys};
use netguard_proto::v1::SaveSnapshotRequest;
use netguard_testkit::programs::program;
use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
};

/// Runs `netguard-coordinator` with the operator's key in `key_file`, or without one.
fn run(arguments: &[&str], key_file: Option<&Path>) -> Output {
    let mut command = Command::new(program("coordinator"));
    command.args(arguments).env_remove(KEY_FILE_VARIABLE).env_remove("CREDENTIALS_DIRECTORY");
    if let Some(key_file) = key_file {
        command.env(KEY_FILE_VARIABLE, key_file);
    }
    command.output().unwrap()
}

fn errors(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Returns the text of every private key below a directory.
fn private_keys(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let keys = entries.flat_map(|path| {
        let is_key = path.file_name().unwrap().to_string_lossy().contains("key");
        match path.is_dir() {
            true => private_keys(&path),
            false if is_key => vec![std::fs::read_to_string(&path).unwrap()],
            false => Vec::new(),
        }
    });
    keys.collect()
}

fn operator_key(directory: &Path) -> PathBuf {
    let path = directory.join("operator");
    std::fs::write(&path, "4f1c5a0e8b7d4c9a9e2f3b6d7a8c1e0f\n").unwrap();
    path
}

#[test]
fn no_private_key_is_on_a_disk_in_clear_if_the_operator_provides_a_key() {
    let directory = tempfile::tempdir().unwrap();
    let key_file = operator_key(directory.path());
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let (data, owner, bob) = (path("data"), path("owner"), path("bob"));
    let init = ["init", "--cluster", "prod", "--data-dir", &data, "--admin-dir", &owner];
    let addresses = ["--advertise-agents", "127.0.0.1:7443", "--advertise-peers", "127.0.0.1:7444"];
    let made = run(&[&init[..], &addresses].concat(), Some(&key_file));
    assert!(made.status.success(), "{}", errors(&made));
    let keys: Vec<_> = [&data, &owner].into_iter().flat_map(|path| private_keys(Path::new(path))).collect();
    assert_eq!(keys.len(), 5, "two authorities, two identities of the coordinator, and the owner's");
    for key in keys {
        assert!(key.starts_with("-----BEGIN NETGUARD ENCRYPTED PRIVATE KEY-----"), "{key}");
    }

    let issue =
        ["issue-admin", "--data-dir", &data, "--role", "admin:viewer", "--name", "bob", "--out", &bob];
    let refused = run(&issue, None);
    assert!(!refused.status.success());
    assert!(errors(&refused).contains("is encrypted: provide the key"), "{}", errors(&refused));
    let issued = run(&issue, Some(&key_file));
    assert!(issued.status.success(), "{}", errors(&issued));
    assert!(private_keys(Path::new(&bob)).concat().contains("NETGUARD ENCRYPTED"));

    let carl = path("carl");
    let issue = [
        "issue-admin",
        "--data-dir",
        &data,
        "--role",
        "admin:viewer",
        "--name",
        "carl",
        "--out",
        &carl,
        "--unencrypted",
    ];
    let issued = run(&issue, Some(&key_file));
    assert!(issued.status.success(), "{}", errors(&issued));
    assert!(private_keys(Path::new(&carl)).concat().starts_with("-----BEGIN PRIVATE KEY-----"));

    // A bouncer is no program of NetGuard, and could not decrypt its key. The second command renews its certificate.
    let bouncer = path("bouncer");
    for _ in 0..2 {
        let issued = run(
            &["issue-bouncer", "--data-dir", &data, "--name", "web-1", "--out", &bouncer],
            Some(&key_file),
        );
        assert!(issued.status.success(), "{}", errors(&issued));
        assert!(private_keys(Path::new(&bouncer)).concat().starts_with("-----BEGIN PRIVATE KEY-----"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encrypted_backup_restores_a_cluster_only_with_its_key() {
    let cluster = Cluster::start().await;
    let key_file = operator_key(cluster.dir.path());
    let mut parts = cluster
        .owner()
        .await
        .save_snapshot(SaveSnapshotRequest { with_history: false })
        .await
        .unwrap()
        .into_inner();
    let mut backup = Vec::new();
    while let Some(part) = tokio::time::timeout(TIMEOUT, parts.message()).await.unwrap().unwrap() {
        backup.extend(part.data);
    }
    let file = cluster.dir.path().join("backup");
    std::fs::write(&file, OperatorKeys::read(&key_file).unwrap().encrypt(&backup).unwrap()).unwrap();
    let directory = cluster.stop().await;

    let restored = directory.path().join("restored");
    let (from, to) = (file.to_str().unwrap(), restored.to_str().unwrap());
    let recover = ["recover", "--from", from, "--data-dir", to];
    let addresses = ["--advertise-agents", "127.0.0.1:7443", "--advertise-peers", "127.0.0.1:7444"];
    let recover = [&recover[..], &addresses].concat();
    let refused = run(&recover, None);
    assert!(!refused.status.success());
    assert!(errors(&refused).contains("the backup is encrypted"), "{}", errors(&refused));
    assert!(!restored.join("node.json").exists());
    let recovered = run(&recover, Some(&key_file));
    assert!(recovered.status.success(), "{}", errors(&recovered));
    assert!(restored.join("node.json").exists());

    // An operator who has restored the wrong backup tries again. Each attempt keeps the files of the previous one.
    for kept in 1..=2 {
        let again = run(&recover, Some(&key_file));
        assert!(again.status.success(), "{}", errors(&again));
        let names = std::fs::read_dir(&restored).unwrap().map(|entry| entry.unwrap().file_name());
        assert_eq!(names.filter(|name| name.to_string_lossy().starts_with("before-")).count(), kept);
    }
}
