//! Opens the connection to a mail server, and encrypts it. The SMTP library would take no TLS settings but its own.
//!
//! Invariant: nothing that arrives before the TLS handshake is read as an answer after it.

use crate::{
    output::Outcome,
    starttls::request_tls,
    stream::{Connection, Connector, outcome_of_error},
    tls::is_plain_text,
};
use std::{io, time::Duration};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, join, split},
    time::timeout,
};

/// The library expects a greeting, which servers do not repeat after STARTTLS.
const GREETING: &[u8] = b"220 encrypted\r\n";

const NO_GREETING: &str =
    "the mail server sends no greeting: if this port expects TLS at once, as 465 does, use smtps://";
const NO_TLS: &str =
    "the mail server does not begin with TLS on this port: use smtp://, which switches to it";
const NO_STARTTLS: &str = "the mail server offers no STARTTLS: enable it there, or set `starttls: false` (in the console: \"Encryption\" under \"More settings\") to send without encryption";

/// When the connection becomes encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encryption {
    Always,
    AfterGreeting,
    None,
}

/// Returns a connection on which a greeting is read next. `patience` is the time limit for each step.
///
/// Errors: the outcome for the message.
pub(super) async fn open(
    connector: &Connector,
    encryption: Encryption,
    own_domain: &str,
    patience: Duration,
) -> Result<Box<dyn Connection>, Outcome> {
    let failed = |error: io::Error| outcome_of_error(&error);
    let connection = connector.connect_plain().await.map_err(failed)?;
    if encryption == Encryption::Always {
        return match connector.encrypt(connection).await {
            Err(error) if is_plain_text(&error) => Err(Outcome::Pause(NO_TLS.to_owned())),
            encrypted => encrypted.map_err(failed),
        };
    }
    let mut stream = BufReader::new(connection);
    timeout(patience, stream.fill_buf())
        .await
        .map_err(|_| failed(io::Error::other(NO_GREETING)))?
        .map_err(failed)?;
    if encryption == Encryption::None {
        return Ok(Box::new(stream));
    }
    let is_offered = timeout(patience, request_tls(&mut stream, own_domain)).await;
    if !is_offered.map_err(|late| failed(late.into()))?.map_err(failed)? {
        return Err(Outcome::Pause(NO_STARTTLS.to_owned()));
    }
    let (reader, writer) = split(connector.encrypt(stream.into_inner()).await.map_err(failed)?);
    Ok(Box::new(join(GREETING.chain(reader), writer)))
}
