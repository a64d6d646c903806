//! SSH, with OpenSSH's clients and with one that exceeds the limits.

use crate::decoy::{Decoy, NO_ACTS, assert_contains};
use netguard_imitation::{Protocol, hassh};
use netguard_testkit::{requirements::has_programs, waiting::eventually};
use russh::client::{Config, Handle, Handler, connect_stream};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Runs a script in which `ssh` and `scp` reach the decoy as `nas`, and type the password `honey`.
async fn run(script: &str) -> Option<(Decoy, String)> {
    const SETUP: &str = r#"
        printf '%s\n' 'HostName 127.0.0.1' "Port $PORT" 'User root' 'StrictHostKeyChecking no' \
            'UserKnownHostsFile /dev/null' 'IdentityFile none' 'LogLevel error' >config
        printf '#!/bin/sh\necho honey\n' >password; chmod +x password
        export SSH_ASKPASS=./password SSH_ASKPASS_REQUIRE=force
        ssh() { command ssh -F config "$@"; }
        scp() { command scp -F config "$@"; }
    "#;
    let decoy = has_programs(&["ssh", "scp", "ssh-keygen"]).then(Decoy::new)?;
    let output = decoy.run(Protocol::Ssh, &format!("{SETUP}{script}")).await;
    Some((decoy, output))
}

#[tokio::test]
async fn a_client_that_only_offers_keys_commits_no_act() {
    let script = "ssh-keygen -qN '' -t ed25519 -f a; ssh-keygen -qN '' -t rsa -b 1024 -f b
                  ssh-keygen -lf a; ssh-keygen -lf b; ssh -v -o BatchMode=yes -i a -i b nas";
    let Some((decoy, output)) = run(script).await else { return };
    assert_contains(&output, "Permission denied (publickey,password).");
    assert!(!output.contains("Server accepts key"));
    assert_eq!(decoy.acts(), NO_ACTS);
    let fingerprints = output.lines().take(2).map(|line| line.split(' ').nth(1).unwrap());
    for text in fingerprints.chain(["SSH-2.0-OpenSSH", ";none,zlib@openssh.com"]) {
        assert!(decoy.has_seen(text), "{text}");
    }
}

#[tokio::test]
async fn ssh_runs_commands_and_shells() {
    let script = r"ssh -C nas /bin/busybox ABC 2>errors; echo $? $(cat errors)
                   printf 'hostname\nfalse' | ssh -T nas; echo $?
                   printf 'hostnamx\177e\rexit 3\r' | ssh -tt nas; echo $?";
    let Some((decoy, output)) = run(script).await else { return };
    for expected in
        ["127 ABC: applet not found\nnas01\n1\n", "hostnamx\x08 \x08e\r\nnas01\r\n", "exit 3\r\n3\n"]
    {
        assert_contains(&output, expected);
    }
    let login = "login root:honey";
    assert_eq!(
        decoy.acts(),
        [login, "/bin/busybox ABC", login, "hostname", "false", login, "hostname", "exit 3"]
    );
}

#[tokio::test]
async fn files_arrive_by_standard_input_and_scp() {
    let script = "head -c 100000 /dev/urandom >a
                  ssh nas 'cat >/tmp/b' <a; scp -Op a nas:/tmp; scp -O a nas:/tmp/c";
    let Some((decoy, _)) = run(script).await else { return };
    let files: Vec<_> = decoy.acts().into_iter().filter(|act| act.starts_with("file")).collect();
    assert_eq!(files, ["file /tmp/b 100000", "file /tmp/a 100000", "file /tmp/c 100000"]);
}

#[tokio::test]
async fn a_large_upload_leaves_its_digest_with_sftp_and_both_kinds_of_scp() {
    let script = "head -c 3000000 /dev/urandom >a; sha256sum a; scp -O a nas:/tmp/b; scp a nas:/tmp/c
                  printf '%s\\n' 'mkdir d' 'put a d' 'rename d/a d/e' 'chmod 700 d/e' 'ls -l d' 'get /etc/passwd' |
                  sftp -F config -o HostKeyAlgorithms=rsa-sha2-256 nas; cat passwd";
    let Some((decoy, output)) = run(script).await else { return };
    let files: Vec<_> = decoy.acts().into_iter().filter(|act| act.starts_with("file")).collect();
    assert_eq!(
        files,
        ["/tmp/b", "/tmp/c", "/root/d/a"].map(|path| format!("file {path} 3000000 {}", &output[..64])),
        "{output}"
    );
    assert_contains(&output, "-rwx------");
    assert_contains(&output, "root:x:0:0");
}

#[tokio::test]
async fn forwarding_is_refused_and_reported() {
    let target = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = target.local_addr().unwrap();
    let script =
        format!("ssh -W {address} nas; ssh -N -o ExitOnForwardFailure=yes -R {address}:{address} nas");
    let Some((decoy, output)) = run(&script).await else { return };
    assert_contains(&output, "stdio forwarding failed");
    assert_contains(&output, "remote port forwarding failed");
    assert_eq!(decoy.acts(), ["login root:honey", &format!("forward {address}")].repeat(2));
    target.set_nonblocking(true).unwrap();
    assert!(target.accept().is_err());
}

#[tokio::test]
async fn the_server_has_the_hassh_of_openssh_with_the_same_algorithms() {
    let (mut client, mut answer) = (Decoy::new().connect(Protocol::Ssh), Vec::new());
    client.write_all(b"SSH-2.0-x\r\n").await.unwrap();
    client.shutdown().await.unwrap();
    client.read_to_end(&mut answer).await.unwrap();
    assert_eq!(hassh(&answer).unwrap().0, "27a47f642345315220a754d758ce5530");
}

struct Trusting;

impl Handler for Trusting {
    type Error = russh::Error;

    async fn check_server_key(
        &mut self,
        _: &russh::keys::PublicKeyOrCertificate,
    ) -> Result<bool, Self::Error> {
        Ok(true)
    }
}

async fn connect(decoy: &Decoy, change: fn(&mut Config)) -> Handle<Trusting> {
    let mut config = Config::default();
    change(&mut config);
    connect_stream(config.into(), decoy.connect_with_buffer(Protocol::Ssh, 1 << 20), Trusting).await.unwrap()
}

async fn log_in(decoy: &Decoy, change: fn(&mut Config)) -> Handle<Trusting> {
    let mut client = connect(decoy, change).await;
    assert!(client.authenticate_password("root", "honey").await.unwrap().success());
    client
}

#[tokio::test(start_paused = true)]
async fn a_password_is_reported_before_its_refusal_and_a_huge_one_ends_the_session() {
    let (decoy, began) = (Decoy::new(), tokio::time::Instant::now());
    let mut client = connect(&decoy, |_| {}).await;
    let reported = async {
        eventually("the login is reported", || !decoy.acts().is_empty()).await;
        began.elapsed().as_secs()
    };
    let (result, seconds) = tokio::join!(client.authenticate_password("root", "x"), reported);
    assert!(!result.unwrap().success() && seconds == 0 && began.elapsed().as_secs() > 0);

    let _ = client.authenticate_password("root", "x".repeat(20_000)).await;
    eventually("the session ends", || client.is_closed()).await;
    assert_eq!(decoy.acts(), ["login root:x"]);
}

#[tokio::test(start_paused = true)]
async fn a_session_has_many_channels_but_ten_at_a_time() {
    let client = log_in(&Decoy::new(), |_| {}).await;
    for _ in 0..30 {
        let mut channel = client.channel_open_session().await.unwrap();
        channel.exec(true, "id").await.unwrap();
        while channel.wait().await.is_some() {}
    }
    let mut channels = Vec::new();
    while let Ok(channel) = client.channel_open_session().await {
        channels.push(channel);
    }
    assert_eq!(channels.len(), 10);
}

#[tokio::test(start_paused = true)]
async fn output_that_a_client_does_not_take_ends_its_session() {
    let decoy = Decoy::new();
    let client = log_in(&decoy, |config| config.window_size = 0).await;
    let channel = client.channel_open_session().await.unwrap();
    channel.request_shell(true).await.unwrap();
    for _ in 0..20 {
        let _ = channel.data(&b"yes\n"[..]).await;
    }
    eventually("the session ends", || client.is_closed()).await;
    assert!((8..12).contains(&decoy.acts().len()), "{:?}", decoy.acts());
}

#[tokio::test(start_paused = true)]
async fn a_packet_that_decompresses_beyond_the_limit_ends_the_session() {
    let client = log_in(&Decoy::new(), |config| {
        config.preferred.compression = vec![russh::compression::ZLIB_LEGACY].into();
    })
    .await;
    let mut channel = client.channel_open_session().await.unwrap();
    channel.set_env(true, "A", "a".repeat(200_000)).await.unwrap();
    assert!(matches!(channel.wait().await, Some(russh::ChannelMsg::Success)));
    channel.set_env(true, "A", "a".repeat(300_000)).await.unwrap();
    eventually("the session ends", || client.is_closed()).await;
}
