//! Sends a request that fails, and that a server therefore logs.

use netguard_core::logs::{AccountService, ServiceKind};
use netguard_responder::any_certificate;
use netguard_sensor::logs::TestTarget;
use rustls::{StreamOwned, pki_types::ServerName};
use socket2::{Domain, Socket, Type};
use std::{
    io::{self, BufRead as _, BufReader, Read, Write},
    net::{IpAddr, SocketAddr, TcpStream},
    time::Duration,
};

/// The kernel of this host answers at once or never. It would repeat the SYN after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(600);
/// Mail servers look up the client's name before they greet, and delay a refusal.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(25);
/// Most bytes that are read of all answers.
const MAX_BYTES: u64 = 64 << 10;
/// The ports of mail and FTP that begin with TLS.
const TLS_PORTS: [u16; 4] = [465, 990, 993, 995];

/// Checks the name of a website, which becomes part of a request.
pub(super) fn site(name: &str) -> Result<String, &'static str> {
    ServerName::try_from(name).map(|_| name.to_owned()).map_err(|_| "it is no name such as shop.example")
}

pub(super) fn connect(client: IpAddr, server: SocketAddr) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::for_address(server), Type::STREAM, None)?;
    socket.bind(&SocketAddr::new(client, 0).into())?;
    socket.connect_timeout(&server.into(), CONNECT_TIMEOUT)?;
    socket.set_read_timeout(Some(ANSWER_TIMEOUT))?;
    Ok(socket.into())
}

/// Errors: the server has not got as far as a request.
pub(super) fn fail_once(mut stream: TcpStream, target: &TestTarget, site: Option<&str>) -> io::Result<()> {
    let Some(kind) = target.kind else { return Ok(()) };
    let client = stream.local_addr()?.ip();
    let server = stream.peer_addr()?;
    let host = site.map_or_else(|| server.to_string(), str::to_owned);
    let tries_tls =
        if kind == ServiceKind::Web { target.inner != 80 } else { TLS_PORTS.contains(&target.inner) };
    if !tries_tls {
        return talk(stream, kind, &host);
    }
    let name = site.and_then(|site| ServerName::try_from(site.to_owned()).ok()).unwrap_or(server.ip().into());
    let mut tls = any_certificate::client(name).map_err(io::Error::other)?;
    let Err(error) = tls.complete_io(&mut stream) else {
        return talk(StreamOwned::new(tls, stream), kind, &host);
    };
    match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        // The answer was no TLS.
        Some(rustls::Error::InvalidMessage(_)) => talk(connect(client, server)?, kind, &host),
        _ => Err(error),
    }
}

fn talk(mut stream: impl Read + Write, kind: ServiceKind, host: &str) -> io::Result<()> {
    if kind == ServiceKind::Web {
        let request = format!(
            "GET /netguard-test HTTP/1.1\r\nHost: {host}\r\nUser-Agent: netguard-test\r\nConnection: close\r\n\r\n"
        );
        stream.write_all(request.as_bytes())?;
        // Servers also log the requests that they close without an answer.
        let _ = io::copy(&mut stream.take(MAX_BYTES), &mut io::sink());
        return Ok(());
    }
    let mut stream = BufReader::new(stream.take(MAX_BYTES));
    let greeting = answer(&mut stream)?;
    let commands: &[&str] = match kind {
        ServiceKind::Account(AccountService::Smtp) => {
            &["EHLO netguard-test.invalid", "MAIL FROM:<>", "RCPT TO:<nobody@netguard-test.invalid>", "QUIT"]
        }
        ServiceKind::Account(_) if greeting.starts_with(b"*") => &["a LOGIN netguard-test wrong", "b LOGOUT"],
        ServiceKind::Account(_) => &["USER netguard-test", "PASS wrong", "QUIT"],
        ServiceKind::Ssh | ServiceKind::Web => &["SSH-2.0-netguard-test"],
    };
    for command in commands {
        let sent = stream.get_mut().get_mut().write_all(format!("{command}\r\n").as_bytes());
        // A server may end the connection at any refusal. The answer of SSH is no line.
        if sent.is_err()
            || stream.fill_buf().is_err()
            || kind == ServiceKind::Ssh
            || answer(&mut stream).is_err()
        {
            break;
        }
    }
    Ok(())
}

/// Returns the last line of an answer. SMTP and FTP have a hyphen behind the code of the others.
fn answer(stream: &mut BufReader<impl Read>) -> io::Result<Vec<u8>> {
    loop {
        let mut line = Vec::new();
        if stream.read_until(b'\n', &mut line)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if !matches!(line[..], [b'0'..=b'9', _, _, b'-', ..]) {
            return Ok(line);
        }
    }
}
