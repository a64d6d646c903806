//! Sends malformed messages to a server, and collects its answers in a form that can be compared.

use anyhow::Context as _;
use netguard_imitation::Protocol;
use regex::bytes::Regex;
use socket2::{Domain, Socket, Type};
use std::{
    io::{ErrorKind, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    time::{Duration, Instant},
};

const MESSAGES: &str = include_str!("messages.txt");
/// The time after which silence is the answer.
const PATIENCE: Duration = Duration::from_secs(2);
/// What differs between two real hosts, or is compared elsewhere. Only the group of each pattern is kept.
const VARIABLE: [&str; 6] = [
    r"(Date: )[^\r]*",
    r"(realm=)[^\r]*",
    r"(nginx/)[0-9.]+",
    // The salt of MySQL, the time of SMB, and the packet with the algorithms of SSH.
    r"(\xfemysql_native_password\x00).{20}",
    r"(\xfeSMB.{60}\x41\x00.{38}).{8}",
    r"^\x00\x00...(\x14).{16}(?:\x00\x00..[ -~]*){10}\x00{5}.{4,19}",
];

/// Connects from the address with this number, and reads the greeting.
fn connect(protocol: Protocol, source: u8) -> anyhow::Result<(TcpStream, Vec<u8>)> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from(([127, 0, 1, source], 0)).into())?;
    socket.connect(&SocketAddr::from(([127, 0, 0, 1], protocol.default_port())).into())?;
    socket.set_read_timeout(Some(netguard_testkit::waiting::TIMEOUT))?;
    let is_complete = |greeting: &[u8]| match protocol {
        Protocol::Ssh | Protocol::Ftp => greeting.ends_with(b"\n"),
        Protocol::Telnet => greeting.ends_with(b": "),
        Protocol::Mysql => greeting.first().is_some_and(|length| greeting.len() == usize::from(*length) + 4),
        _ => true,
    };
    let (mut stream, mut greeting, mut byte) = (TcpStream::from(socket), Vec::new(), [0]);
    while !is_complete(&greeting) {
        stream.read_exact(&mut byte).with_context(|| format!("no greeting of {}", protocol.name()))?;
        greeting.extend(byte);
    }
    Ok((stream, greeting))
}

/// Returns the HASSH of the SSH server in this thread's namespace.
pub(super) fn hassh() -> anyhow::Result<String> {
    let (mut stream, mut received) = connect(Protocol::Ssh, 1)?;
    // OpenCanary sends its algorithms first only to this client.
    stream.write_all(b"SSH-2.0-libssh_0.10.6\r\n")?;
    loop {
        let mut byte = [0];
        stream.read_exact(&mut byte).context("no algorithms of SSH")?;
        received.extend(byte);
        if let Some((hassh, _)) = netguard_imitation::hassh(&received) {
            return Ok(hassh);
        }
    }
}

/// Returns each message of a protocol with the answer of the server in this thread's namespace.
pub(super) fn answers(protocol: Protocol) -> anyhow::Result<Vec<(&'static str, String)>> {
    let masks = VARIABLE.iter().map(|pattern| Regex::new(&format!("(?s-u){pattern}")));
    let (masks, mut waiting) = (masks.collect::<Result<Vec<_>, _>>()?, Vec::new());
    for line in MESSAGES.lines() {
        let Some(message) = line.strip_prefix(&format!("{} ", protocol.name())) else { continue };
        let (mut stream, _) = connect(protocol, u8::try_from(waiting.len() + 1)?)?;
        // A server may close the connection before the end of a message.
        let _ = stream.write_all(&decode(message).with_context(|| format!("cannot read `{line}`"))?);
        waiting.push((line, stream));
    }
    let deadline = Instant::now() + PATIENCE;
    let collect = |(line, mut stream): (_, TcpStream)| {
        let remaining = deadline.saturating_duration_since(Instant::now());
        stream.set_read_timeout(Some(remaining.max(Duration::from_millis(1))))?;
        let mut answer = Vec::new();
        let is_open =
            stream.read_to_end(&mut answer).is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        let answer = masks.iter().fold(answer, |answer, mask| mask.replace_all(&answer, b"$1").into_owned());
        Ok((line, format!("{} ({})", answer.escape_ascii(), if is_open { "open" } else { "closed" })))
    };
    waiting.into_iter().map(collect).collect()
}

/// Reads the notation that the file of messages describes.
fn decode(message: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for piece in message.replace('~', "\r\n").split('<') {
        let (code, text) = piece.split_once('>').unwrap_or(("", piece));
        let (digits, count) = code.split_once('*').unwrap_or((code, "1"));
        let coded =
            (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok());
        bytes.extend(coded.collect::<Option<Vec<_>>>()?.repeat(count.parse().ok()?));
        bytes.extend(text.bytes());
    }
    Some(bytes)
}
