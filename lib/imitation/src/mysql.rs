//! The login of MySQL, as recorded from MariaDB 10.11. Every login is refused.

use crate::{
    dialogue::{Dialogue, MAX_LINE, Step},
    intent::{report_refused_login, report_user},
    wire::{little, number_at, take_counted, take_until, text},
};
use netguard_persona::Visit;
use time::OffsetDateTime;

const VERSION: &[u8] = b"\x0a5.5.5-10.11.19-MariaDB-0+deb12u1\0";
/// Capabilities, character set and status, between the two halves of the salt.
const CAPABILITIES: &[u8] = b"\0\xfe\xf7\x2d\x02\0\xff\x81\x15\0\0\0\0\0\0\x1d\0\0\0";
const PLUGIN: &[u8] = b"mysql_native_password";
/// Capabilities of clients.
const WITH_DATABASE: usize = 0x8;
const PROTOCOL_41: usize = 0x200;
const TLS: usize = 0x800;
const COUNTED_PROOF: usize = 0x8000;
const WITH_PLUGIN: usize = 0x8_0000;

pub(crate) struct Mysql {
    visit: Visit,
    connection: u32,
    salt: [u8; 20],
    /// The number of the next packet, in either direction.
    sequence: u8,
    capabilities: usize,
    user: String,
}

impl Mysql {
    pub(crate) fn new(visit: Visit, connection: u32) -> Self {
        let salt = std::array::from_fn(|_| rand::random_range(b'!'..=b'~'));
        Self { visit, connection, salt, sequence: 0, capabilities: PROTOCOL_41, user: String::new() }
    }

    fn packet(&mut self, fields: &[&[u8]]) -> Step {
        let payload = fields.concat();
        self.sequence += 1;
        Step::send([&little::<3>(payload.len())[..], &[self.sequence - 1], &payload].concat())
    }

    fn error(&mut self, code: u16, state: &str, message: &str) -> Step {
        let state = if self.capabilities & PROTOCOL_41 == 0 { "" } else { state };
        self.packet(&[b"\xff", &code.to_le_bytes(), state.as_bytes(), message.as_bytes()]).last_if(true)
    }

    /// Answers the client's first packet, unless it is malformed.
    fn handshake(&mut self, packet: &[u8]) -> Option<Step> {
        let is_modern = number_at(packet, 0, 4)? & PROTOCOL_41 != 0;
        let capabilities = number_at(packet, 0, if is_modern { 4 } else { 2 })?;
        let has = |capability| capabilities & capability != 0;
        let rest = &mut packet.get(if is_modern { 32 } else { 5 }..).filter(|_| !has(TLS))?;
        self.capabilities = capabilities;
        self.user = text(take_until(rest, 0).filter(|user| user.len() <= MAX_LINE)?);
        report_user(&self.visit, &self.user);
        let proof = if has(COUNTED_PROOF) { take_counted(rest, 1)? } else { take_until(rest, 0)? };
        if has(WITH_DATABASE) {
            take_until(rest, 0);
        }
        if has(WITH_PLUGIN) && take_until(rest, 0).is_some_and(|plugin| plugin != PLUGIN) {
            let salt = self.salt;
            return Some(self.packet(&[b"\xfe", PLUGIN, b"\0", &salt, b"\0"]));
        }
        self.refuse(proof)
    }

    /// Answers the proof of a password, unless it is malformed.
    fn refuse(&mut self, proof: &[u8]) -> Option<Step> {
        match proof.len() {
            0 => {}
            20 => report_refused_login(&self.visit, &self.user),
            _ => return None,
        }
        let (user, host) = (&self.user, self.visit.visitor().peer.ip().to_canonical());
        let used = if proof.is_empty() { "NO" } else { "YES" };
        let message = format!("Access denied for user '{user:.128}'@'{host}' (using password: {used})");
        Some(self.error(1045, "#28000", &message))
    }
}

impl Dialogue for Mysql {
    fn start(&mut self) -> Step {
        let (salt, connection) = (self.salt, self.connection.to_le_bytes());
        self.packet(&[VERSION, &connection, &salt[..8], CAPABILITIES, &salt[8..], b"\0", PLUGIN, b"\0"])
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        let header = input.split_off(..4)?;
        if header.last() != Some(&self.sequence) {
            return Some(self.error(1156, "#08S01", "Got packets out of order"));
        }
        let packet = input.split_off(..number_at(header, 0, 3)?)?;
        self.sequence += 1;
        let answer = if self.sequence == 2 { self.handshake(packet) } else { self.refuse(packet) };
        Some(answer.unwrap_or_else(|| self.error(1043, "#08S01", "Bad handshake")))
    }
}
