//! Which messages are acts.

use crate::decoy::{Decoy, NO_ACTS, assert_contains, exchange};
use netguard_imitation::Protocol;
use netguard_persona::Observation;
use netguard_testkit::waiting::eventually;
use tokio::{io::AsyncWriteExt as _, time::Instant};

async fn acts_of_requests(requests: &[(&str, &str)]) -> Vec<String> {
    let decoy = Decoy::new();
    for (line, header) in requests {
        let request = format!("{line} HTTP/1.1\r\nHost: nas\r\n{header}\r\n\r\n");
        assert_contains(&exchange(decoy.connect(Protocol::Http), request).await.0, "Server: nginx");
    }
    decoy.acts()
}

#[tokio::test(start_paused = true)]
async fn browsers_crawlers_and_requests_of_foreign_pages_are_no_acts() {
    let long = format!("Cookie: {}\r\nReferer: http://other.example/", "a".repeat(9000));
    let requests = [
        ("GET /", ""),
        ("HEAD /?utm_source=mail", ""),
        ("GET /robots.txt", ""),
        ("GET /favicon.ico", "Referer: http://nas/"),
        ("GET /apple-touch-icon-120x120.png", ""),
        ("OPTIONS /images/", ""),
        ("PROPFIND /data", ""),
        ("GET /", "User-Agent: Mozilla/5.0\r\nAccept-Language: en\r\nAuthorization: Basic YTpi"),
        ("GET /", "Authorization: Basic Og=="),
        ("GET /.env", "Referer: http://nas.other.example/nas"),
        ("GET /%zz", "Referer: http://other.example/"),
        ("GET /.env", &long),
        ("POST /login", "Origin: null"),
        ("GET /.env", "Sec-Fetch-Site: cross-site"),
    ];
    assert_eq!(acts_of_requests(&requests).await, NO_ACTS);
}

#[tokio::test(start_paused = true)]
async fn other_requests_and_credentials_are_acts_and_the_request_comes_first() {
    let requests = [
        ("GET /.env", "Referer: http://nas/"),
        ("POST /", ""),
        ("GET /apple-touch-icon/../../etc/passwd", ""),
        ("POST /admin", "Authorization: Basic YTpi"),
        ("GET /", "Origin: null\r\nAuthorization: bearer k1"),
        ("GET /", "X-API-Key: k2"),
    ];
    assert_eq!(
        acts_of_requests(&requests).await.join(", "),
        "POST /, POST /admin, login a:b, login :k1, login :k2"
    );
}

#[tokio::test(start_paused = true)]
async fn a_client_at_the_port_of_another_protocol_commits_no_act() {
    let lines = "\r\nroot\r\nhoney\r\nroot\r\nhoney\r\nUSER root\r\nPASS honey\r\nDELE x\r\n";
    let starts = [
        (Protocol::Http, "POST /x HTTP/1.1\r\nHost: nas\r\n"),
        (Protocol::Https, "\x16\x03\x01\x02\0\x01\x15abc"),
        (Protocol::Ssh, "SSH-2.0-OpenSSH_9.2"),
    ];
    let decoy = Decoy::new();
    for (own, start) in starts {
        for protocol in Protocol::ALL.into_iter().filter(|protocol| *protocol != own) {
            exchange(decoy.connect(protocol), format!("{start}{lines}")).await;
            assert_eq!(decoy.acts(), NO_ACTS, "{own:?} at {protocol:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_name_without_a_password_is_reported_and_is_no_act() {
    let mysql = [&b"\x27\0\0\x01\0\x82"[..], &[0; 30], b"alice\0\0"].concat();
    for (protocol, input, answer) in [
        (Protocol::Telnet, &b"\r\n\r\n\r\0quit\r\0alice\r\n\r\n"[..], "Login incorrect"),
        (
            Protocol::Ftp,
            b"AUTH TLS\r\nFEAT\r\nSYST\r\nUSER anonymous\r\nPASS a@\r\nUSER alice\r\nQUIT\r\n",
            "221",
        ),
        (Protocol::Http, b"GET / HTTP/1.0\r\nAuthorization: Basic YWxpY2U6\r\n\r\n", "401"),
        (Protocol::Mysql, &mysql, "'alice'@'192.0.2.7' (using password: NO)"),
    ] {
        let decoy = Decoy::new();
        assert_contains(&exchange(decoy.connect(protocol), input).await.0, answer);
        assert_eq!((decoy.acts(), decoy.has_seen("alice")), (vec![], true), "{protocol:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_password_is_in_the_line_of_a_request() {
    for (protocol, input) in [
        (Protocol::Telnet, "s3cret\r\n"),
        (
            Protocol::Ftp,
            "pass s3cret\r\ns3cret\r\nUSER a\r\nPASS honey\r\nPASS s3cret\r\nSITE PSWD s3cret\r\n",
        ),
        (Protocol::Http, "GET http://a:s3cret@nas/login?password=s3cret HTTP/1.0\r\n\r\n"),
        (Protocol::Http, "POST / HTTP/1.0\r\nContent-Length: 6\r\n\r\ns3cret"),
    ] {
        let decoy = Decoy::new();
        exchange(decoy.connect(protocol), input).await;
        assert!(decoy.has_seen("s3cret"), "{input}");
        for observation in decoy.observed() {
            let Observation::Request { line, .. } = observation else { continue };
            assert!(!line.to_lowercase().contains("s3cret"), "{line}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_password_is_reported_before_the_delay_of_its_refusal() {
    for (protocol, input) in [(Protocol::Telnet, "a\r\nb\r\n"), (Protocol::Ftp, "USER a\r\nPASS b\r\n")] {
        let (decoy, began) = (Decoy::new(), Instant::now());
        let mut client = decoy.connect(protocol);
        client.write_all(input.as_bytes()).await.unwrap();

        eventually("the login is reported", || decoy.acts() == ["login a:b"]).await;
        assert_eq!(began.elapsed().as_secs(), 0);
        assert_contains(&exchange(client, "").await.0, "Login incorrect");
        assert!(began.elapsed().as_secs() >= 2);
    }
}

#[tokio::test(start_paused = true)]
async fn modbus_identifies_itself_without_an_act() {
    let decoy = Decoy::new();
    let (answer, _) = exchange(decoy.connect(Protocol::Modbus), b"\0\x01\0\0\0\x05\x01\x2b\x0e\x01\0").await;
    assert_contains(&answer, "\x03\0\x12Schneider Electric\x01\x0cBMX P34 2020\x02\x04v2.");
    assert_eq!(decoy.acts(), NO_ACTS);
}
