//! MQTT 3.1, 3.1.1 and 5: the credentials in CONNECT, and the result in CONNACK.

use super::{
    ApplicationProtocol, Fields, Login,
    login::user_name,
    parser::{NextStep, ParseResult, ParserContext},
    reader::Reader,
};
use crate::logins::Credential;
use std::hash::BuildHasher;

const CONNACK: u8 = 0x20;
const HAS_USER: u8 = 0x80;
const HAS_PASSWORD: u8 = 0x40;
const HAS_WILL: u8 = 0x04;
/// Maximum length of CONNECT, with its will.
const MAX_CONNECT: usize = 16_384;
/// Passwords from this length on are signed tokens, which a device computes anew for each connection.
const TOKEN: usize = 32;
/// "Bad user name or password" and "not authorized", before and since version 5.
const REFUSALS: [u8; 4] = [4, 5, 0x86, 0x87];

#[derive(Debug, Default)]
pub(super) struct Mqtt {
    login: Option<Login>,
}

impl Mqtt {
    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        let mut reader = Reader::new(data);
        let (Some(kind), Some(length)) = (reader.u8(), variable_length(&mut reader)) else {
            return ParseResult::need_more(0);
        };
        if length > MAX_CONNECT {
            out.abandon();
            return ParseResult::flow_done();
        }
        let Some(packet) = reader.take(length) else { return ParseResult::need_more(0) };
        if from_initiator {
            self.login = read_connect(Reader::new(packet), out);
            return ParseResult { consumed: data.len(), next: NextStep::DirectionDone };
        }
        if let (CONNACK, [_, code, ..], Some(login)) = (kind, packet, self.login.take())
            && (*code == 0 || REFUSALS.contains(code))
        {
            out.emit(Fields::Login(Login { success: *code == 0, ..login }));
        }
        ParseResult::flow_done()
    }

    pub(super) fn gap(&mut self, _: bool, _: &[u8], out: &mut ParserContext<'_>) -> NextStep {
        out.abandon();
        NextStep::FlowDone
    }

    pub(super) fn end(&mut self, _: &mut ParserContext<'_>) {}
}

/// Returns `None` for a client without credentials.
fn read_connect(mut reader: Reader<'_>, out: &ParserContext<'_>) -> Option<Login> {
    let _protocol = reader.vector16()?;
    let [version, flags, _, _] = reader.array()?;
    let skip_properties = |reader: &mut Reader<'_>| {
        // Bridges set the highest bit.
        let length = if version & 0x7f >= 5 { variable_length(reader)? } else { 0 };
        reader.take(length).map(|_| ())
    };
    skip_properties(&mut reader)?;
    let _client = reader.vector16()?;
    if flags & HAS_WILL != 0 {
        skip_properties(&mut reader)?;
        let (_topic, _message) = (reader.vector16()?, reader.vector16()?);
    }
    let mut field = |flag: u8| if flags & flag == 0 { Some(&[][..]) } else { reader.vector16() };
    let (user, password) = (field(HAS_USER)?, field(HAS_PASSWORD)?);
    (flags & (HAS_USER | HAS_PASSWORD) != 0).then(|| Login {
        service: ApplicationProtocol::Mqtt,
        user: user_name(user),
        success: false,
        password: if password.len() < TOKEN {
            Credential::Plain(out.digests.hash_one(password))
        } else {
            Credential::Hidden
        },
        is_proven_by_nonce: false,
    })
}

/// Reads a number of up to four bytes, with seven bits in each. A longer one exceeds every limit.
fn variable_length(reader: &mut Reader<'_>) -> Option<usize> {
    let mut length = 0;
    for shift in [0, 7, 14, 21] {
        let byte = reader.u8()?;
        length |= usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(length);
        }
    }
    Some(usize::MAX)
}
