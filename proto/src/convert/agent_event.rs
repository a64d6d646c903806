//! The events that sensors and decoys send with their evidence.

use super::{
    ConvertError, address, address_bytes, at_most,
    decoy::{MAX_TYPED, check_listener, check_protocol, check_text, secret_digest},
    known_time,
    net::port,
    required,
};
use crate::v1::{self, agent_event::Of};
use netguard_core::{
    escape::beginning,
    event::{DecoyLogin, DecoyPortEvent, DecoySessionEvent, DroppedFile, Engagement, EventTarget},
    honeytoken::HoneytokenUse,
    net::Prefix,
};
use prost::Message as _;

/// Most events in one batch: together less than a quarter of the largest message.
pub const MAX_EVENTS: usize = 128;

/// Largest encoded event: 4 KiB of texts, with their digests, numbers and tags.
const MAX_EVENT_BYTES: usize = 5 << 10;

/// Something that an agent saw.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AgentEvent {
    Session(Box<DecoySessionEvent>),
    Port(DecoyPortEvent),
    Honeytoken(HoneytokenUse),
}

impl AgentEvent {
    /// Reads an encoded [`v1::AgentEvent`] of the agent with this name, and escapes its texts.
    ///
    /// Errors: it breaks a limit in `decoy.proto`, or only a newer version knows it.
    pub fn read(agent: &str, bytes: &[u8]) -> Result<Self, ConvertError> {
        at_most("event", bytes.len(), MAX_EVENT_BYTES)?;
        let wire = v1::AgentEvent::decode(bytes).map_err(|_| ConvertError::Malformed)?;
        Ok(match required("event.of", wire.of)? {
            Of::Session(wire) => Self::Session(Box::new(session(agent, wire)?)),
            Of::Port(mut wire) => {
                check_listener(&mut wire)?;
                let (decoy, port) = (agent.to_owned(), port("listener.port", wire.port)?);
                let v1::DecoyListener { protocol: service, open, reason, .. } = wire;
                Self::Port(DecoyPortEvent { decoy, service, port, open, reason })
            }
            Of::Honeytoken(mut wire) => {
                check_text("honeytoken.seen_in", &mut wire.seen_in, MAX_TYPED)?;
                let source = (!wire.source.is_empty()).then(|| address("honeytoken.source", &wire.source));
                Self::Honeytoken(HoneytokenUse {
                    digest: secret_digest("honeytoken.digest", &wire.digest)?,
                    source: source.transpose()?,
                    proven: wire.proven,
                    seen_in: wire.seen_in,
                    at: known_time("honeytoken.at", wire.at)?,
                })
            }
        })
    }
}

fn session(decoy: &str, mut wire: v1::DecoySession) -> Result<DecoySessionEvent, ConvertError> {
    at_most("session.logins", wire.logins.len(), 8)?;
    at_most("session.commands", wire.commands.len(), 32)?;
    at_most("session.urls", wire.urls.len(), 4)?;
    at_most("session.files", wire.files.len(), 4)?;
    check_protocol("session.protocol", &wire.protocol)?;
    check_hexadecimal("session.id", &wire.id, 12)?;
    wire.files.iter().try_for_each(|file| check_hexadecimal("session.files.sha256", &file.sha256, 64))?;
    (wire.logins.iter_mut().flat_map(|login| [&mut login.user, &mut login.password]))
        .chain([&mut wire.client, &mut wire.fingerprint])
        .chain(wire.commands.iter_mut().chain(&mut wire.urls))
        .chain(wire.files.iter_mut().map(|file| &mut file.path))
        .try_for_each(|text| check_text("a text of a session", text, MAX_TYPED))?;
    // Brute Force, Command and Scripting Interpreter, and Ingress Tool Transfer.
    let techniques = [
        (!wire.logins.is_empty()).then_some("T1110"),
        (wire.command_count > 0 && matches!(wire.protocol.as_str(), "ssh" | "telnet")).then_some("T1059"),
        (!wire.urls.is_empty() || !wire.files.is_empty()).then_some("T1105"),
    ];
    let login = |v1::DecoyLogin { user, password, accepted }| DecoyLogin { user, password, accepted };
    let file = |v1::DroppedFile { path, sha256, bytes }| DroppedFile { path, sha256, bytes };
    Ok(DecoySessionEvent {
        decoy: decoy.to_owned(),
        session: wire.id,
        service: wire.protocol,
        target: EventTarget::Source(Prefix::host(address("session.source", &wire.source)?)),
        source_port: port("session.source_port", wire.source_port)?,
        destination: address("session.destination", &wire.destination)?,
        port: port("session.destination_port", wire.destination_port)?,
        started_at: known_time("session.started_at", wire.started_at)?,
        duration_ms: wire.duration_ms,
        open: wire.open,
        client: wire.client,
        fingerprint: wire.fingerprint,
        logins: wire.logins.into_iter().map(login).collect(),
        commands: wire.commands,
        command_count: wire.command_count,
        urls: wire.urls,
        files: wire.files.into_iter().map(file).collect(),
        engagement: wire.engagement.map(|v1::Engagement { duration_ms, adaptive, tested, continued }| {
            Engagement { duration_ms, adaptive, tested, continued }
        }),
        techniques: techniques.into_iter().flatten().map(Into::into).collect(),
    })
}

fn check_hexadecimal(field: &'static str, text: &str, digits: usize) -> Result<(), ConvertError> {
    let is_valid = text.len() == digits && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_valid { Ok(()) } else { Err(ConvertError::Character { field }) }
}

impl From<DecoySessionEvent> for v1::DecoySession {
    fn from(event: DecoySessionEvent) -> Self {
        let login = |DecoyLogin { user, password, accepted }| v1::DecoyLogin { user, password, accepted };
        let file = |DroppedFile { path, sha256, bytes }| v1::DroppedFile { path, sha256, bytes };
        Self {
            id: event.session,
            protocol: event.service,
            source: match event.target {
                EventTarget::Source(source) => address_bytes(source.address()),
                _ => Vec::new(),
            },
            source_port: event.source_port.into(),
            destination: address_bytes(event.destination),
            destination_port: event.port.into(),
            started_at: event.started_at.as_micros(),
            duration_ms: event.duration_ms,
            open: event.open,
            client: event.client,
            fingerprint: event.fingerprint,
            logins: event.logins.into_iter().map(login).collect(),
            commands: event.commands,
            command_count: event.command_count,
            urls: event.urls,
            files: event.files.into_iter().map(file).collect(),
            engagement: event.engagement.map(|Engagement { duration_ms, adaptive, tested, continued }| {
                v1::Engagement { duration_ms, adaptive, tested, continued }
            }),
        }
    }
}

impl From<HoneytokenUse> for v1::AgentEvent {
    fn from(used: HoneytokenUse) -> Self {
        let wire = v1::HoneytokenUse {
            digest: used.digest.to_vec(),
            source: used.source.map(address_bytes).unwrap_or_default(),
            proven: used.proven,
            seen_in: beginning(&used.seen_in, MAX_TYPED).to_owned(),
            at: used.at.as_micros(),
        };
        Self { of: Some(Of::Honeytoken(wire)) }
    }
}
