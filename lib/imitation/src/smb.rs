//! SMB 2 and 3 (MS-SMB2) up to the login, as recorded from Samba 4.17. An anonymous session reaches no share.

mod ntlm;

use crate::{
    dialogue::{Dialogue, Step},
    wire::{little, number_at, take_counted},
};
use netguard_persona::Visit;
use ntlm::Outcome;
use time::{OffsetDateTime, macros::datetime};

const MAGIC: &[u8] = b"\xfeSMB\x40\0";
const HEADER: usize = 64;
const NEGOTIATE: usize = 0;
const SESSION_SETUP: usize = 1;
const ECHO: usize = 13;
const SUCCESS: u32 = 0;
const INVALID_PARAMETER: u32 = 0xc000_000d;
const MORE_PROCESSING: u32 = 0xc000_0016;
const ACCESS_DENIED: u32 = 0xc000_0022;
const LOGON_FAILURE: u32 = 0xc000_006d;
const NOT_SUPPORTED: u32 = 0xc000_00bb;
const SESSION_DELETED: u32 = 0xc000_0203;
const MULTI_CHANNEL: usize = 0x08;
const ENCRYPTION: usize = 0x40;
/// The dialect after which a client negotiates again, with SMB 2.
const ANY_DIALECT: u16 = 0x2ff;
const DIALECTS: [u16; 5] = [0x311, 0x302, 0x300, 0x210, 0x202];

/// A status and a body.
type Answer = (u32, Vec<u8>);

pub(crate) struct Smb {
    visit: Visit,
    has_dialect: bool,
    session: u64,
}

impl Smb {
    pub(crate) fn new(visit: Visit) -> Self {
        Self { visit, has_dialect: false, session: 0 }
    }

    /// Answers the negotiation of SMB 1, which succeeds only if it offers SMB 2.
    fn upgrade(&mut self, request: &[u8], now: &[u8]) -> Option<Step> {
        let names = request.get(35..)?.get(..number_at(request, 33, 2)?)?;
        if !names.ends_with(&[0]) {
            return Some(frame(&[b"\xffSMBr\x01\0\x57\0\x80\x03\0", request.get(12..32)?, &[0; 3]]));
        }
        let offers = |name: &str| names.split(|byte| *byte == 0).any(|offered| offered == name.as_bytes());
        let dialects = [("\x02SMB 2.???", ANY_DIALECT), ("\x02SMB 2.002", 0x202)];
        let Some((_, dialect)) = dialects.into_iter().find(|(name, _)| offers(name)) else {
            let flags = little::<2>(number_at(request, 10, 2)? & 0x8000 | 0x4003);
            let refusal = [b"\xffSMBr\0\0\0\0\x88", &flags[..], request.get(12..32)?, b"\x01\xff\xff\0\0"];
            return Some(frame(&refusal).last_if(true));
        };
        let answer = self.agree(dialect, &[], 0, now);
        self.reply(&[0; HEADER], answer)
    }

    fn negotiate(&mut self, request: &[u8], now: &[u8]) -> Option<Answer> {
        let count = number_at(request, HEADER + 2, 2).filter(|count| *count > 0)?;
        let offered = request.get(HEADER + 36..)?.as_chunks().0.get(..count)?;
        let Some(dialect) = DIALECTS.into_iter().find(|dialect| offered.contains(&dialect.to_le_bytes()))
        else {
            return Some(error(NOT_SUPPORTED));
        };
        let contexts = if dialect == 0x311 { contexts(request)? } else { Vec::new() };
        let capabilities = number_at(request, HEADER + 8, 4)?;
        Some(self.agree(dialect, &contexts, capabilities, now))
    }

    fn agree(&mut self, dialect: u16, contexts: &[Vec<u8>], requested: usize, now: &[u8]) -> Answer {
        self.has_dialect = dialect != ANY_DIALECT;
        let (capabilities, size) = match dialect {
            0x202 => (1, 64 << 10),
            0x300 | 0x302 => (7 | requested & (MULTI_CHANNEL | ENCRYPTION), 8 << 20),
            0x311 => (7 | requested & MULTI_CHANNEL, 8 << 20),
            _ => (7, 8 << 20),
        };
        let mut body = [65, 1, dialect.into(), contexts.len()].map(little::<2>).concat();
        body.extend(self.visit.persona().host_name().bytes().take(15));
        body.resize(24, 0);
        body.extend([capabilities, size, size, size].map(little::<4>).concat());
        let offsets = [128, ntlm::OFFER.len(), if contexts.is_empty() { 0 } else { 208 }, 0];
        body.extend([now, &[0; 8], &offsets.map(little::<2>).concat(), ntlm::OFFER].concat());
        for context in contexts {
            body.resize(body.len().next_multiple_of(8), 0);
            body.extend(context);
        }
        (SUCCESS, body)
    }

    fn set_up_session(&mut self, request: &[u8], now: &[u8]) -> Option<Answer> {
        let (offset, length) = (number_at(request, HEADER + 12, 2)?, number_at(request, HEADER + 14, 2)?);
        let (status, token) = match ntlm::answer(&self.visit, request.get(offset..offset + length)?, now)? {
            Outcome::Challenge(token) => {
                self.session = rand::random::<u32>().into();
                (MORE_PROCESSING, token)
            }
            Outcome::Anonymous(token) => (SUCCESS, token),
            Outcome::Refused => return Some(error(LOGON_FAILURE)),
        };
        Some((status, [[9, 0, 72, token.len()].map(little::<2>).concat(), token].concat()))
    }

    /// Answers a message, unless Samba would close the connection.
    fn answer(&mut self, request: &[u8], now: &[u8]) -> Option<Step> {
        if request.starts_with(b"\xffSMBr") && !self.has_dialect {
            return self.upgrade(request, now);
        }
        let size = number_at(request, HEADER, 2).filter(|_| request.starts_with(MAGIC))?;
        let answer = match (number_at(request, 12, 2)?, self.has_dialect) {
            // The number of the message exceeds the credit of a new client.
            (NEGOTIATE, false) if number_at(request, 24, 4)? > 1 => return None,
            (NEGOTIATE, false) if size != 36 => None,
            (NEGOTIATE, false) => self.negotiate(request, now),
            (NEGOTIATE, true) | (_, false) => return None,
            (SESSION_SETUP, _) => self.set_up_session(request, now),
            (ECHO, _) => Some((SUCCESS, vec![4, 0, 0, 0])),
            _ => Some(error(if self.session == 0 { SESSION_DELETED } else { ACCESS_DENIED })),
        };
        self.reply(request, answer.unwrap_or_else(|| error(INVALID_PARAMETER)))
    }

    fn reply(&self, request: &[u8], (status, body): Answer) -> Option<Step> {
        let header = request.first_chunk::<HEADER>()?;
        let (charge, command, priority, ids) =
            (&header[6..8], &header[12..14], header[16] & 0x70, &header[24..40]);
        let credit_and_flags = [1, 0, 1 | priority, 0, 0, 0, 0, 0, 0, 0];
        let (status, session) = (status.to_le_bytes(), self.session.to_le_bytes());
        Some(frame(&[MAGIC, charge, &status, command, &credit_and_flags, ids, &session, &[0; 16], &body]))
    }
}

/// Answers the contexts of SMB 3.1.1: integrity, which is required, and the client's first cipher and signature.
fn contexts(request: &[u8]) -> Option<Vec<Vec<u8>>> {
    let (mut rest, mut answers) = (request.get(number_at(request, HEADER + 28, 4)?..)?, Vec::new());
    for _ in 0..number_at(request, HEADER + 32, 2)?.min(16) {
        match *rest.first_chunk()? {
            [1, 0] => answers
                .push([&b"\x01\0\x26\0\0\0\0\0\x01\0\x20\0\x01\0"[..], &rand::random::<[u8; 32]>()].concat()),
            [kind @ (2 | 8), 0] => {
                answers.push([&[kind, 0, 4, 0, 0, 0, 0, 0, 1, 0], rest.get(10..12)?].concat())
            }
            _ => {}
        }
        rest = rest.get(8 + number_at(rest, 2, 2)?.next_multiple_of(8)..).unwrap_or_default();
    }
    answers.iter().any(|answer| answer.starts_with(&[1])).then_some(answers)
}

fn error(status: u32) -> Answer {
    (status, vec![9, 0, 0, 0, 0, 0, 0, 0, 0])
}

fn frame(fields: &[&[u8]]) -> Step {
    let message = fields.concat();
    let [low, high] = little(message.len());
    Step::send([vec![0, 0, high, low], message].concat())
}

impl Dialogue for Smb {
    fn step(&mut self, input: &mut &[u8], now: OffsetDateTime) -> Option<Step> {
        let (kind, request) = (input.split_off_first()?, take_counted(input, 3)?);
        let ticks = (now - datetime!(1601-01-01 0:00 UTC)).whole_microseconds() * 10;
        let answer = match kind {
            0 => self.answer(request, &ticks.to_le_bytes()[..8]),
            // On port 139, clients first request a NetBIOS session.
            0x81 if request.len() >= 68 => Some(Step::send([0x82, 0, 0, 0])),
            0x81 => Some(Step::last([0x83, 0, 0, 1, 0x82])),
            _ => None,
        };
        Some(answer.unwrap_or_else(|| Step::last([])))
    }
}
