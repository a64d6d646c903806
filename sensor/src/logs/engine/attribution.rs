//! Decides how much a line proves. That depends on who can have written it, and on whether packets show that its
//! source was connected.
//!
//! Clients choose much of a line's text, so a line proves nothing by itself. Packets prove that a source connected
//! to this host. If the line names the client's port, that very connection must exist. Local users can write false
//! lines, and they see the open connections of customers with their ports. So a line that any user can have written
//! counts only if it fits a recent connection that may be a login without success.

use crate::logs::{Author, Connection, Witness};
use netguard_core::time::Timestamp;
use netguard_detect::logs::Trust;
use std::{net::IpAddr, time::Duration};

/// Time that a client may take to log in. OpenSSH ends a login after two minutes.
const LOGIN_TIME: Duration = Duration::from_secs(150);

/// What a line proves about its source, and the connection that it belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Attribution {
    pub(super) trust: Trust,
    pub(super) connection: Option<Connection>,
}

impl Attribution {
    pub(super) const SHOWN: Self = Self { trust: Trust::Shown, connection: None };

    /// Judges a line that `author` wrote and that names a source, with or without its port.
    pub(super) fn of(
        author: &Author,
        (source, port): (IpAddr, Option<u16>),
        witness: &Witness,
        now: Timestamp,
    ) -> Self {
        let named = port.and_then(|port| witness.connection(source, port, now));
        match author {
            Author::Service => match (port, named) {
                (Some(_), None) => Self::SHOWN,
                (Some(_), connection) => Self { trust: Trust::Proven, connection },
                (None, _) if witness.has_connected(source, now) => {
                    Self { trust: Trust::Proven, connection: None }
                }
                (None, _) => Self::SHOWN,
            },
            Author::Anybody => {
                let is_login = |connection: &Connection| {
                    !connection.is_web() && !connection.is_accepted && connection.age <= LOGIN_TIME
                };
                let (trust, connection) = match port {
                    // Only sshd writes the port.
                    Some(_) => (Trust::Proven, named.filter(|it| it.is_ssh).filter(is_login)),
                    None => (Trust::Limited, witness.connections(source, now).find(is_login)),
                };
                if connection.is_some() { Self { trust, connection } } else { Self::SHOWN }
            }
            // Connections to other hosts are not visible here.
            Author::OtherHost { .. } => Self { trust: Trust::Limited, connection: None },
            Author::Datagram => Self::SHOWN,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::net::Protocol;
    use netguard_detect::packet::FiveTuple;

    const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);
    const LOGIN_PORT: u16 = 40_000;
    const WEB_PORT: u16 = 40_001;
    const ACCEPTED_PORT: u16 = 40_002;
    const MAIL_PORT: u16 = 40_003;

    fn source() -> IpAddr {
        [203, 0, 113, 7].into()
    }

    /// A source with connections to SSH, one of them logged in, and to a website.
    fn witness() -> Witness {
        let witness = Witness::new();
        for (source_port, destination_port) in
            [(LOGIN_PORT, 22), (WEB_PORT, 443), (ACCEPTED_PORT, 22), (MAIL_PORT, 993)]
        {
            let flow = FiveTuple {
                source: source(),
                destination: [192, 0, 2, 1].into(),
                protocol: Protocol::TCP,
                source_port,
                destination_port,
            };
            witness.on_handshake(&flow, NOW);
        }
        witness.on_accepted(source(), ACCEPTED_PORT);
        witness
    }

    fn trust(author: &Author, port: Option<u16>) -> Trust {
        Attribution::of(author, (source(), port), &witness(), NOW).trust
    }

    #[test]
    fn the_service_itself_proves_the_connection_that_it_names() {
        let of = |port| trust(&Author::Service, port);
        assert_eq!([of(Some(LOGIN_PORT)), of(None)], [Trust::Proven; 2]);
        assert_eq!(of(Some(50_000)), Trust::Shown, "no packet shows that connection");
        let stranger = ([198, 51, 100, 1].into(), None);
        assert_eq!(Attribution::of(&Author::Service, stranger, &witness(), NOW), Attribution::SHOWN);
    }

    #[test]
    fn a_local_user_cannot_frame_a_customer_with_open_connections() {
        let of = |port| trust(&Author::Anybody, port);
        assert_eq!([WEB_PORT, ACCEPTED_PORT, MAIL_PORT].map(|port| of(Some(port))), [Trust::Shown; 3]);
        assert_eq!(of(Some(LOGIN_PORT)), Trust::Proven, "a login that has not succeeded");
        assert_eq!(of(None), Trust::Limited);
        let later = NOW.saturating_add(LOGIN_TIME * 2);
        for port in [Some(LOGIN_PORT), None] {
            let late = Attribution::of(&Author::Anybody, (source(), port), &witness(), later);
            assert_eq!(late, Attribution::SHOWN, "no login takes so long");
        }
    }

    #[test]
    fn lines_of_other_hosts_limit_and_datagrams_are_only_shown() {
        let other = Author::OtherHost { name: "web-2".into(), address: [192, 0, 2, 2].into() };
        assert_eq!(trust(&other, None), Trust::Limited);
        assert_eq!(trust(&Author::Datagram, Some(LOGIN_PORT)), Trust::Shown);
    }
}
