//! What `login` and `logout` do with the directory of an identity.

use netguard_client::{
    identity::Identity,
    testing::{self, Ca},
};
use std::{fs, path::Path};

async fn run(identity: &Path, words: &[&str]) -> (u8, String) {
    let line = [&["x", "--identity", identity.to_str().unwrap()], words].concat();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let code = crate::run(line, &mut out, &mut err).await;
    (code, String::from_utf8([out, err].concat()).unwrap())
}

#[tokio::test]
async fn only_the_identity_of_a_login_is_replaced_or_deleted() {
    let directory = tempfile::tempdir().unwrap();
    let identity = directory.path();
    Ca::new().identity(&testing::owner(400, 1_000)).store(identity).unwrap();
    let missing = identity.join("kubeconfig");
    let login = ["login", "--kubeconfig", missing.to_str().unwrap()];

    let (code, text) = run(identity, &login).await;
    assert!(code == 2 && text.contains("name another directory"), "{text}");
    assert_eq!(run(identity, &["logout"]).await, (0, "you were not logged in\n".to_owned()));

    fs::write(identity.join("kubernetes.json"), "{}").unwrap();
    let (code, text) = run(identity, &login).await;
    assert!(code == 2 && text.contains("failed to read kubeconfig"), "{text}");
    assert_eq!(run(identity, &["logout", "--preview"]).await.0, 2);
    assert!(Identity::load(identity).is_ok());

    assert_eq!(run(identity, &["logout"]).await, (0, "logged out\n".to_owned()));
    assert_eq!(fs::read_dir(identity).unwrap().count(), 0);
}
