//! Reads the first bytes that a monitored host sends in a connection, of which a default capture has about 190.

use memchr::memmem;

/// The first requests of the Stratum protocols of Bitcoin and Ethereum.
const MINING_METHODS: [&str; 4] =
    ["\"mining.subscribe", "\"mining.authorize", "\"mining.configure", "\"eth_submitLog"];
/// The beginnings of the paths that load balancers and monitors request.
const CHECKED_PATHS: [&str; 6] = ["/metrics", "/health", "/ready", "/live", "/-/", "/server-status"];
/// The bytes that are searched.
const MAX_BYTES: usize = 512;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FirstPayload<'a> {
    MiningLogin,
    /// A health check, or SSH.
    Routine,
    /// The server's name in TLS or HTTP.
    Name(&'a [u8]),
    Other,
}

impl<'a> FirstPayload<'a> {
    /// Reads any bytes.
    #[must_use]
    pub fn read(payload: &'a [u8]) -> Self {
        let payload = payload.get(..MAX_BYTES).unwrap_or(payload);
        let count = |text: &str| memmem::find_iter(payload, text).count();
        let path = payload.strip_prefix(b"GET ").or(payload.strip_prefix(b"HEAD ")).unwrap_or_default();
        let name = match payload {
            // Monero's method and its parameter are both named `login`.
            [b'{', ..]
                if MINING_METHODS.iter().any(|it| count(it) > 0)
                    || count("\"login\"") == 2 && count("\"pass\"") == 1 =>
            {
                return Self::MiningLogin;
            }
            [22, 3, _, _, _, 1, ..] => server_name(payload),
            _ if payload.starts_with(b"SSH-")
                || payload.starts_with(b"OPTIONS ")
                || CHECKED_PATHS.iter().any(|it| path.starts_with(it.as_bytes())) =>
            {
                return Self::Routine;
            }
            [b'A'..=b'Z', ..] => host(payload),
            _ => None,
        };
        name.filter(|name| super::is_name(name)).map_or(Self::Other, Self::Name)
    }
}

/// Whether the first bytes of a connection send a form to a login page.
pub(super) fn is_web_login(payload: &[u8]) -> bool {
    let target = payload.strip_prefix(b"POST ").and_then(|rest| rest.split(|byte| *byte == b' ').next());
    target.is_some_and(|target| {
        ["login", "xmlrpc"].iter().any(|word| memmem::find(target, word.as_bytes()).is_some())
    })
}

fn host(request: &[u8]) -> Option<&[u8]> {
    let mut lines = request.split(|byte| *byte == b'\n').filter_map(|line| line.split_at_checked(5));
    lines
        .find(|(name, _)| name.eq_ignore_ascii_case(b"host:"))
        .map(|(_, value)| super::without_port(value.trim_ascii()))
}

/// Returns as much of the name in a ClientHello as was captured (RFC 8446 section 4.1.2, RFC 6066 section 3).
fn server_name(hello: &[u8]) -> Option<&[u8]> {
    const SESSION_ID: usize = 43;
    let byte = |at: usize| hello.get(at).copied().map(usize::from);
    let word = |at: usize| Some(byte(at)? << 8 | byte(at + 1)?);
    let ciphers = SESSION_ID + 1 + byte(SESSION_ID)?;
    let compression = ciphers + 2 + word(ciphers)?;
    let mut extension = compression + 1 + byte(compression)? + 2;
    while word(extension)? != 0 {
        extension += 4 + word(extension + 2)?;
    }
    let name = hello.get(extension + 9..)?;
    name.get(..word(extension + 7)?).or(Some(name))
}
