//! The servers of one persona.

use crate::{
    dialogue::Dialogue,
    driver::{Stream, drive},
    fairness::TimeShares,
    ftp::Ftp,
    http::Http,
    modbus::Modbus,
    mysql::Mysql,
    protocol::Protocol,
    smb::Smb,
    ssh,
    telnet::Telnet,
    tls,
};
use netguard_persona::{Persona, Visit};
use std::{
    fmt, io,
    pin::{Pin, pin},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

type Session = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The keys and settings of all protocols.
#[derive(Clone)]
pub struct Servers {
    ssh: Arc<russh::server::Config>,
    tls: Arc<rustls::ServerConfig>,
    time_shares: Arc<TimeShares>,
    /// The number of the next connection, which MySQL sends in its greeting.
    mysql_connection: Arc<AtomicU32>,
}

impl Servers {
    /// Derives the keys of a persona. `certificate` is a chain and its key in PEM, and replaces the self-signed one.
    ///
    /// Errors: the certificate is unreadable, or does not belong to its key.
    pub fn new(persona: &Persona, certificate: Option<(String, String)>) -> anyhow::Result<Self> {
        Ok(Self {
            ssh: Arc::new(ssh::config(persona)?),
            tls: Arc::new(tls::config(persona, certificate)?),
            time_shares: Arc::new(TimeShares::new()),
            mysql_connection: Arc::new(rand::random_range(1_000..60_000_u32).into()),
        })
    }

    /// Answers a client until either side ends the connection. The caller enforces deadlines, by ending the stream.
    pub fn serve(&self, protocol: Protocol, stream: impl Stream, visit: Visit) -> Session {
        self.clone().session(protocol, Box::new(stream), visit)
    }

    fn session(self, protocol: Protocol, stream: Box<dyn Stream>, visit: Visit) -> Session {
        Box::pin(async move {
            let source = visit.visitor().source;
            // Every error is the client's, and only ends its session.
            let _ = self.time_shares.run(source, pin!(self.answer(protocol, stream, visit))).await;
        })
    }

    async fn answer(&self, protocol: Protocol, mut stream: Box<dyn Stream>, visit: Visit) -> io::Result<()> {
        let dialogue: Box<dyn Dialogue> = match protocol {
            Protocol::Ssh => return ssh::serve(self.ssh.clone(), stream, visit).await,
            Protocol::Https => return tls::serve(self.tls.clone(), stream, visit).await,
            Protocol::Telnet => Box::new(Telnet::new(visit)),
            Protocol::Ftp => Box::new(Ftp::new(visit)),
            Protocol::Http => Box::new(Http::new(visit, false)),
            Protocol::Mysql => {
                Box::new(Mysql::new(visit, self.mysql_connection.fetch_add(1, Ordering::Relaxed)))
            }
            Protocol::Smb => Box::new(Smb::new(visit)),
            Protocol::Modbus => Box::new(Modbus(visit)),
        };
        drive(&mut *stream, dialogue).await
    }
}

impl fmt::Debug for Servers {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Servers").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_persona::{Machine, SourceMemory, Visitor};
    use std::time::Duration;
    use tokio::{io::AsyncWriteExt as _, task::JoinSet, time::timeout};

    /// The limit is that of the process, so this cannot run beside the tests with clients.
    #[tokio::test(start_paused = true)]
    async fn only_large_sessions_count_towards_their_limit() {
        let machine = Machine::new(Persona::new([1; 32], 1_750_000_000, None));
        let servers = Servers::new(machine.persona(), None).unwrap();
        let peer = "192.0.2.7:1".parse().unwrap();
        let visitor =
            Visitor { source: 7, peer, local: peer, adaptive: false, memory: SourceMemory::default() };
        let large =
            [(Protocol::Ssh, &b"SSH-2.0-x\n"[..]), (Protocol::Https, b"\x16"), (Protocol::Smb, &[1; 20_000])];
        let silent = Protocol::ALL.map(|protocol| (protocol, &[][..]));
        let (mut clients, mut sessions) = (Vec::new(), JoinSet::new());
        for (protocol, input) in [large.repeat(400), silent.repeat(100)].concat() {
            let (mut client, server) = tokio::io::duplex(1 << 16);
            client.write_all(input).await.unwrap();
            clients.push(client);
            sessions.spawn(servers.serve(protocol, server, machine.visit(visitor.clone(), Box::new(drop))));
        }
        // The paused clock advances only when all sessions wait.
        while let Ok(Some(_)) = timeout(Duration::from_secs(1), sessions.join_next()).await {}
        assert_eq!(sessions.len(), 1024 + 800);
    }
}
