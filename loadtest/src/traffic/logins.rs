//! Logins as they appear on the wire: the message sizes were measured with OpenSSH 9, and the packets of
//! MySQL are real ones.

use super::{
    Traffic,
    connection::{Connection, Side},
    frame::Endpoint,
};
use std::{net::IpAddr, time::Duration};

pub(crate) const BANNER: &str = "SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u3\r\n";
pub(crate) const CLIENT_BANNER: &str = "SSH-2.0-OpenSSH_9.6p1 Ubuntu-3ubuntu13\r\n";

/// An SSH session: wrong passwords before the correct one, or a key, followed by data. A client that is not
/// accepted gives up.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SshSession {
    pub(crate) wrong_passwords: usize,
    pub(crate) uses_key: bool,
    pub(crate) is_accepted: bool,
    pub(crate) uploaded_bytes: usize,
    pub(crate) downloaded_bytes: usize,
    /// Average pause between two blocks of data.
    pub(crate) pause: Duration,
}

impl SshSession {
    /// Returns a session with a key, for a command or a copy.
    pub(crate) const fn with_key(uploaded: usize, downloaded: usize) -> Self {
        let pause = Duration::from_millis(30);
        Self {
            wrong_passwords: 0,
            uses_key: true,
            is_accepted: true,
            uploaded_bytes: uploaded,
            downloaded_bytes: downloaded,
            pause,
        }
    }

    pub(crate) fn run(&self, traffic: &mut Traffic, from: IpAddr, to: IpAddr) {
        const SCREEN: usize = 65_536;
        let client = traffic.client_endpoint(from);
        let mut connection = Connection::open(traffic, client, Endpoint { address: to, port: 22 });
        connection.send_messages(traffic, &[(Side::Client, CLIENT_BANNER), (Side::Server, BANNER)]);
        let send_all = |connection: &mut Connection, traffic: &mut Traffic, sizes: &[(Side, usize)]| {
            sizes.iter().for_each(|(side, size)| connection.send_noise(traffic, *side, *size));
        };
        use Side::{Client, Server};
        send_all(
            &mut connection,
            traffic,
            &[(Client, 1_432), (Server, 1_088), (Client, 48), (Server, 524), (Client, 16)],
        );
        // The service request, and the list of authentication methods.
        send_all(&mut connection, traffic, &[(Client, 44), (Server, 44), (Client, 60), (Server, 76)]);
        for _ in 0..self.wrong_passwords {
            let typing = traffic.random_interval(Duration::from_secs(4));
            connection.wait(traffic, typing);
            send_all(&mut connection, traffic, &[(Client, 76)]);
            connection.wait(traffic, Duration::from_secs(2));
            send_all(&mut connection, traffic, &[(Server, 76)]);
        }
        if !self.is_accepted {
            return connection.close(traffic, Side::Client);
        }
        if self.uses_key {
            send_all(&mut connection, traffic, &[(Client, 140), (Server, 100), (Client, 308)]);
        } else {
            let typing = traffic.random_interval(Duration::from_secs(4));
            connection.wait(traffic, typing);
            send_all(&mut connection, traffic, &[(Client, 76)]);
        }
        send_all(
            &mut connection,
            traffic,
            &[(Server, 28), (Client, 112), (Server, 500), (Client, 176), (Server, 108)],
        );
        let (mut remaining_upload, mut remaining_download) = (self.uploaded_bytes, self.downloaded_bytes);
        while remaining_upload + remaining_download > 0 {
            let (upload, download) = (remaining_upload.min(SCREEN), remaining_download.min(SCREEN));
            send_all(&mut connection, traffic, &[(Client, upload), (Server, download)]);
            (remaining_upload, remaining_download) =
                (remaining_upload - upload, remaining_download - download);
            let pause = traffic.random_interval(self.pause);
            connection.wait(traffic, pause);
        }
        connection.close(traffic, Side::Client);
    }
}

/// The steps of a session, each with the bytes of some requests and of their answers.
pub(crate) type Steps = &'static [&'static [(usize, usize)]];

/// The negotiation and the TLS handshake of RDP and of SQL Server, and a login to PostgreSQL up to the proof of the password.
pub(crate) const RDP_HANDSHAKE: [(usize, usize); 3] = [(47, 19), (121, 859), (326, 59)];
pub(crate) const SQL_SERVER_HANDSHAKE: [(usize, usize); 3] = [(94, 43), (180, 900), (174, 59)];
pub(crate) const POSTGRESQL_SCRAM: [(usize, usize); 2] = [(58, 24), (55, 93)];

/// Runs a session of which only the sizes can be seen.
pub(crate) fn run_steps(traffic: &mut Traffic, from: IpAddr, to: Endpoint, steps: Steps) {
    let client = traffic.client_endpoint(from);
    let mut connection = Connection::open(traffic, client, to);
    for (request, answer) in steps.iter().copied().flatten() {
        connection.send_noise(traffic, Side::Client, *request);
        connection.send_noise(traffic, Side::Server, *answer);
    }
    connection.end_in_any_way(traffic);
}

/// MySQL's greeting and one login. If the password is correct, a query follows, otherwise error 1045 and the
/// end.
pub(crate) fn mysql_login(traffic: &mut Traffic, mut connection: Connection, is_accepted: bool) {
    const GREETING: &[u8] = b"\x5b\0\0\0\x0a8.0.37-0ubuntu0.22.04.3\0\x12\x34\0\0aB3dE6gH\0\xff\xff\xff\x02\0\xff\xdf\x15\0\0\0\0\0\0\0\0\0\0jK7mN0pQ2sT5\0mysql_native\0\0\0\0\0\0\0";
    const LOGIN: &[u8] = b"\x4b\0\0\x01\x85\xa6\xff\x01\0\0\0\x01\x2d\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0shop\0\x14ABCDEFGHIJKLMNOPQRSTmysql_native\0\0";
    const REFUSED: &[u8] =
        b"\x45\0\0\x02\xff\x15\x04#28000Access denied for user 'shop'@'10.20.0.30' (using password)";
    connection.send_message(traffic, Side::Server, GREETING);
    connection.send_message(traffic, Side::Client, LOGIN);
    if is_accepted {
        connection.send_message(traffic, Side::Server, b"\x07\0\0\x02\0\0\0\x02\0\0\0");
        connection.send_message(traffic, Side::Client, b"\x0c\0\0\0\x03SHOW STATUS");
        connection.send_noise(traffic, Side::Server, 9_000);
        connection.send_message(traffic, Side::Client, b"\x01\0\0\0\x01");
        connection.close(traffic, Side::Client);
    } else {
        connection.send_message(traffic, Side::Server, REFUSED);
        connection.close(traffic, Side::Server);
    }
}
