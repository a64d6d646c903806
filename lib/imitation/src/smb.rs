//! SMB 2 and 3 (MS-SMB2), up to the login as recorded from Samba 4.17. Guests reach a share.

mod information;
mod ntlm;
mod server_service;
mod share;

use crate::{
    dialogue::{Dialogue, Step},
    wire::{little, number_at, take_counted},
};
use netguard_persona::Visit;
use ntlm::Outcome;
use share::{Request, Share};
use time::{OffsetDateTime, macros::datetime};

const MAGIC: &[u8] = b"\xfeSMB\x40\0";
const HEADER: usize = 64;
const NEGOTIATE: usize = 0;
const SESSION_SETUP: usize = 1;
const LOGOFF: usize = 2;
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

/// The most requests in one message, and the most credits in one answer.
const MAX_CHAIN: usize = 8;
const MAX_CREDITS: usize = 128;
/// A longer write is taken as it arrives, since clients send up to 8 MiB at once.
const LONG_WRITE: usize = 64 << 10;

/// A write whose data is still arriving.
struct LongWrite {
    header: [u8; HEADER],
    handle: u32,
    offset: u64,
    length: usize,
    missing: usize,
}

/// A status and a body.
type Answer = (u32, Vec<u8>);

pub(crate) struct Smb {
    visit: Visit,
    has_dialect: bool,
    session: u64,
    /// After the login of a guest.
    share: Option<Box<Share>>,
    writing: Option<Box<LongWrite>>,
}

impl Smb {
    pub(crate) fn new(visit: Visit) -> Self {
        Self { visit, has_dialect: false, session: 0, share: None, writing: None }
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
        Some(frame(&[&self.reply(&[0; HEADER], answer)?]))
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
        let (status, flags, token) =
            match ntlm::answer(&self.visit, request.get(offset..offset + length)?, now)? {
                Outcome::Challenge(token) => {
                    self.session = rand::random::<u32>().into();
                    (MORE_PROCESSING, 0, token)
                }
                Outcome::Anonymous(token) => (SUCCESS, 0, token),
                Outcome::Guest(token) => (SUCCESS, 1, token),
                Outcome::Refused => return Some(error(LOGON_FAILURE)),
            };
        if status == SUCCESS {
            self.share.get_or_insert_with(|| Box::new(Share::new(self.visit.clone())));
        }
        Some((status, [[9, flags, 72, token.len()].map(little::<2>).concat(), token].concat()))
    }

    /// Answers a message, unless Samba would close the connection.
    fn answer(&mut self, request: &[u8], now: &[u8]) -> Option<Step> {
        if request.starts_with(b"\xffSMBr") && !self.has_dialect {
            return self.upgrade(request, now);
        }
        let (mut rest, mut answers) = (request, Vec::new());
        for _ in 0..MAX_CHAIN {
            let next = number_at(rest, 20, 4).filter(|next| *next > 0 && self.share.is_some());
            let mut answer = self.answer_one(rest.split_off(..next.unwrap_or(rest.len()))?, now)?;
            if next.is_none() {
                return Some(frame(&[&answers, &answer]));
            }
            let length = answer.len().next_multiple_of(8);
            answer.resize(length, 0);
            answer.get_mut(20..24)?.copy_from_slice(&little::<4>(length));
            answers.extend(answer);
        }
        None
    }

    /// Takes all that precedes the data of a long write, if the input begins with one.
    fn begin_write(&mut self, input: &mut &[u8]) -> Option<Step> {
        let (size, message) = input.split_first_chunk()?;
        let (request, size) = (Request(message), u32::from_be_bytes(*size) as usize);
        let (start, length) = (request.number(2, 2)?, request.number(4, 4)?);
        let is_long =
            number_at(message, 12, 2)? == share::WRITE && length > LONG_WRITE && start + length == size;
        let handle = self.share.as_ref().filter(|_| is_long)?.handle(request, 16)?;
        let write = LongWrite {
            header: *message.first_chunk()?,
            handle,
            offset: request.file_offset()?,
            length,
            missing: length,
        };
        (*input, self.writing) = (message.get(start..)?, Some(Box::new(write)));
        Some(Step::default())
    }

    fn continue_write(&mut self, input: &mut &[u8]) -> Option<Step> {
        let write = self.writing.as_mut()?;
        let data = input.split_off(..write.missing.min(input.len()))?;
        self.share.as_mut()?.files.write(write.handle, write.offset, data)?;
        (write.offset, write.missing) = (write.offset + data.len() as u64, write.missing - data.len());
        let Some(write) = self.writing.take_if(|write| write.missing == 0) else {
            return Some(Step::default());
        };
        Some(frame(&[&self.reply(&write.header, share::written(write.length))?]))
    }

    fn answer_one(&mut self, request: &[u8], now: &[u8]) -> Option<Vec<u8>> {
        let size = number_at(request, HEADER, 2).filter(|_| request.starts_with(MAGIC))?;
        let answer = match (number_at(request, 12, 2)?, self.has_dialect) {
            // The number of the message exceeds the credit of a new client.
            (NEGOTIATE, false) if number_at(request, 24, 4)? > 1 => return None,
            (NEGOTIATE, false) if size != 36 => None,
            (NEGOTIATE, false) => self.negotiate(request, now),
            (NEGOTIATE, true) | (_, false) => return None,
            (SESSION_SETUP, _) => self.set_up_session(request, now),
            (ECHO, _) => Some((SUCCESS, vec![4, 0, 0, 0])),
            (LOGOFF, _) if self.share.take().is_some() => Some((SUCCESS, vec![4, 0, 0, 0])),
            (command, _) if self.share.is_some() => self.share.as_mut()?.answer(command, Request(request)),
            _ => Some(error(if self.session == 0 { SESSION_DELETED } else { ACCESS_DENIED })),
        };
        self.reply(request, answer.unwrap_or_else(|| error(INVALID_PARAMETER)))
    }

    fn reply(&self, request: &[u8], (status, body): Answer) -> Option<Vec<u8>> {
        let (mut header, mut credits) = (*request.first_chunk::<HEADER>()?, 1);
        if let Some(share) = &self.share {
            header[36..40].copy_from_slice(&[share.tree, 0, 0, 0]);
            [credits] = little(number_at(request, 14, 2)?.clamp(1, MAX_CREDITS));
        }
        let (charge, command, priority, ids) =
            (&header[6..8], &header[12..14], header[16] & 0x74, &header[24..40]);
        let credit_and_flags = [credits, 0, 1 | priority, 0, 0, 0, 0, 0, 0, 0];
        let (status, session) = (status.to_le_bytes(), self.session.to_le_bytes());
        Some([MAGIC, charge, &status, command, &credit_and_flags, ids, &session, &[0; 16], &body].concat())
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
    let [low, middle, high] = little(message.len());
    Step::send([vec![0, high, middle, low], message].concat())
}

impl Dialogue for Smb {
    fn held_bytes(&self) -> usize {
        self.share.as_ref().map_or(0, |share| share.files.held_bytes())
    }

    fn step(&mut self, input: &mut &[u8], now: OffsetDateTime) -> Option<Step> {
        if self.writing.is_some() {
            return self.continue_write(input).or(Some(Step::last([])));
        }
        if let Some(step) = self.begin_write(input) {
            return Some(step);
        }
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
