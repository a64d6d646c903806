//! The real clients of all protocols but SSH.

use crate::decoy::{Decoy, NO_ACTS, assert_contains, persona};
use netguard_imitation::{Protocol, Servers};
use netguard_persona::Observation;
use netguard_testkit::requirements::has_programs;

#[tokio::test]
async fn telnet_reaches_the_shell() {
    if !has_programs(&["telnet"]) {
        return;
    }
    let decoy = Decoy::new();
    // The client would end with its input, so that stays open.
    let script =
        r"mkfifo keys; exec 3<>keys; printf 'root\nhoney\nhostname\nexit\n' >&3; telnet 127.0.0.1 $PORT <&3";
    let output = decoy.run(Protocol::Telnet, script).await.replace('\r', "");
    assert_contains(&output, "nas01 login: root\nPassword: \n");
    assert_contains(&output, "hostname\nnas01\n");
    assert_eq!(decoy.acts(), ["login root:honey", "hostname", "exit"]);
}

#[tokio::test]
async fn ftp_logs_in_and_gets_no_data_connection() {
    if !has_programs(&["tnftp"]) {
        return;
    }
    let decoy = Decoy::new();
    assert_contains(&decoy.run(Protocol::Ftp, "echo bye | tnftp -nv 127.0.0.1 $PORT").await, "221 Goodbye.");
    assert_eq!(decoy.acts(), NO_ACTS);

    let output = decoy.run(Protocol::Ftp, r"printf 'user a honey\nls\n' | tnftp -nv 127.0.0.1 $PORT").await;
    assert_contains(&output, "230 Login successful.");
    assert_contains(&output, "425 Failed to establish connection.");
    assert_eq!(decoy.acts()[0], "login a:honey");
}

#[tokio::test]
async fn curl_verifies_a_given_certificate_and_logs_in() {
    if !has_programs(&["curl"]) {
        return;
    }
    let [own, other] =
        [(); 2].map(|()| rcgen::generate_simple_self_signed(["nas.example".to_owned()]).unwrap());
    let with_key =
        |key: &rcgen::KeyPair| Servers::new(&persona(1), Some((own.cert.pem(), key.serialize_pem())));
    assert!(with_key(&other.signing_key).is_err());
    let mut decoy = Decoy::new();
    decoy.servers = with_key(&own.signing_key).unwrap();
    std::fs::write(decoy.home().join("own.pem"), own.cert.pem()).unwrap();

    let curl = "curl -sSi --cacert own.pem --resolve nas.example:$PORT:127.0.0.1 https://nas.example:$PORT";
    assert_contains(&decoy.run(Protocol::Https, curl).await, "401 Unauthorized");
    assert_contains(&decoy.run(Protocol::Https, &format!("{curl} --tls-max 1.2 -u a:honey")).await, "200 OK");
    assert_eq!(decoy.acts(), ["login a:honey"]);
    assert!(decoy.observed().contains(&Observation::ServerName { name: "nas.example".to_owned() }));
}

#[tokio::test]
async fn keys_and_certificate_survive_a_restart_and_differ_between_hosts() {
    if !has_programs(&["openssl", "ssh-keyscan"]) {
        return;
    }
    let certificate = "openssl s_client -connect 127.0.0.1:$PORT 2>log | openssl x509 | tee own.pem; \
                       openssl verify -no_check_time -check_ss_sig -CAfile own.pem own.pem";
    let keys = "ssh-keyscan -T 180 -p $PORT 127.0.0.1 2>log | cut -d ' ' -f 2- | sort";
    for (protocol, script, expected) in
        [(Protocol::Https, certificate, "own.pem: OK"), (Protocol::Ssh, keys, "=\nssh-ed25519")]
    {
        let (mut decoy, mut outputs) = (Decoy::new(), Vec::new());
        for secret in [1, 1, 2] {
            decoy.servers = Servers::new(&persona(secret), None).unwrap();
            outputs.push(decoy.run(protocol, script).await);
        }
        assert_contains(&outputs[0], expected);
        assert!(outputs[0] == outputs[1] && outputs[1] != outputs[2], "{outputs:?}");
        assert_eq!(decoy.acts(), NO_ACTS);
    }
}

#[tokio::test]
async fn mbpoll_reads_registers_and_only_its_write_is_an_act() {
    if !has_programs(&["mbpoll"]) {
        return;
    }
    let decoy = Decoy::new();
    for (arguments, expected) in
        [("-c 3", "[3]:"), ("-t 3", "[1]:"), ("-r 5000", "Illegal data address"), ("7", "Illegal function")]
    {
        let script = format!("mbpoll -1 -o 10 -p $PORT 127.0.0.1 {arguments}");
        assert_contains(&decoy.run(Protocol::Modbus, &script).await, expected);
    }
    assert_eq!(decoy.acts(), ["unit 1 function 6 [00, 00, 00, 07]"]);
}

mod long {
    use super::*;

    #[tokio::test]
    async fn mariadb_is_refused_and_only_a_password_is_an_act() {
        if !has_programs(&["mariadb"]) {
            return;
        }
        let decoy = Decoy::new();
        for plugin in ["mysql_native_password", "caching_sha2_password"] {
            for (password, used) in [("", "NO"), ("-px", "YES")] {
                let script = format!(
                    "mariadb --no-defaults -h 127.0.0.1 -P $PORT --default-auth={plugin} -u a {password} shop"
                );
                let expected = format!(
                    "ERROR 1045 (28000): Access denied for user 'a'@'192.0.2.7' (using password: {used})"
                );
                assert_contains(&decoy.run(Protocol::Mysql, &script).await, &expected);
            }
        }
        assert_eq!(decoy.acts(), ["login a:"; 2]);
    }

    #[tokio::test]
    async fn a_guest_lists_and_reads_the_share_without_an_act_and_an_upload_is_one() {
        if !has_programs(&["smbclient"]) {
            return;
        }
        let (decoy, client) = (Decoy::new(), "smbclient -p $PORT --use-kerberos=off -N");
        assert_contains(&decoy.run(Protocol::Smb, &format!("{client} -gL 127.0.0.1")).await, "Disk|data|");
        let browse = format!("{client} //127.0.0.1/data -c 'recurse; prompt; mget *'; cat */*");
        assert_contains(&decoy.run(Protocol::Smb, &browse).await, "target = ");
        assert_eq!(decoy.acts(), [""; 0]);

        let upload = format!(
            "head -c 3000000 /dev/urandom >a; sha256sum a; echo >Thumbs.db
            {client} //127.0.0.1/data -c 'put Thumbs.db; put a; rename a b; del Thumbs.db; ls'"
        );
        let output = decoy.run(Protocol::Smb, &upload).await;
        assert!(!output.contains("NT_STATUS"), "{output}");
        assert_eq!(
            decoy.acts(),
            ["file /srv/Thumbs.db 1", &format!("file /srv/a 3000000 {}", &output[..64]), "write /srv/a"]
        );
    }

    #[tokio::test]
    async fn smbclient_is_refused_and_only_a_password_is_an_act() {
        if !has_programs(&["smbclient"]) {
            return;
        }
        let decoy = Decoy::new();
        for dialect in ["", "-m SMB2_02", "--option=clientminprotocol=NT1"] {
            for (login, status) in [
                ("-N", "BAD_NETWORK_NAME"),
                ("-U guest%", "BAD_NETWORK_NAME"),
                ("-U CORP/a%x", "LOGON_FAILURE"),
            ] {
                let script = format!(
                    "smbclient //127.0.0.1/other -p $PORT -n DESK --use-kerberos=off {dialect} {login}"
                );
                assert_contains(&decoy.run(Protocol::Smb, &script).await, status);
            }
        }
        assert_eq!(decoy.acts(), ["login CORP\\a:"; 3]);
        assert!(decoy.observed().contains(&Observation::Client { version: "DESK".to_owned() }));
    }
}
