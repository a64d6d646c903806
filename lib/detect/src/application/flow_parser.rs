//! Chooses the parser of a flow's protocol, and passes calls on to it.

use super::{
    ApplicationProtocol,
    dialog::LineProtocol,
    dns::DnsStream,
    ftp::Ftp,
    http::HttpParser,
    identify::ServiceIdentifier,
    imap::Imap,
    mqtt::Mqtt,
    mysql::Mysql,
    parser::{NextStep, ParseResult, ParserContext},
    pop3::Pop3,
    sip::SipStream,
    smtp::Smtp,
    ssh::SshParser,
    telnet::Telnet,
    tls::TlsParser,
};

/// The parser of a flow: one variant for each protocol that is read beyond its first bytes.
#[derive(Debug)]
pub(super) enum Parser {
    Identify(ServiceIdentifier),
    Http(Box<HttpParser>),
    Tls(TlsParser),
    Dns(DnsStream),
    Ssh(Box<SshParser>),
    Ftp(Ftp),
    Smtp(Smtp),
    Pop3(Pop3),
    Imap(Imap),
    Telnet(Telnet),
    Mysql(Mysql),
    Mqtt(Box<Mqtt>),
    Sip(SipStream),
}

macro_rules! each {
    ($parser:expr, $name:ident => $do:expr) => {
        match $parser {
            Parser::Identify($name) => $do,
            Parser::Http($name) => $do,
            Parser::Tls($name) => $do,
            Parser::Dns($name) => $do,
            Parser::Ssh($name) => $do,
            Parser::Ftp($name) => $do,
            Parser::Smtp($name) => $do,
            Parser::Pop3($name) => $do,
            Parser::Imap($name) => $do,
            Parser::Telnet($name) => $do,
            Parser::Mysql($name) => $do,
            Parser::Mqtt($name) => $do,
            Parser::Sip($name) => $do,
        }
    };
}

impl Parser {
    /// Returns the parser for a protocol, if its content is parsed.
    pub(super) fn for_protocol(service: ApplicationProtocol) -> Option<Self> {
        Some(match service {
            ApplicationProtocol::Http => Self::Http(Box::default()),
            ApplicationProtocol::Tls => Self::Tls(TlsParser::new()),
            ApplicationProtocol::Dns => Self::Dns(DnsStream),
            ApplicationProtocol::Ssh => Self::Ssh(Box::default()),
            ApplicationProtocol::Ftp => Self::Ftp(Ftp::default()),
            ApplicationProtocol::Smtp => Self::Smtp(Smtp::default()),
            ApplicationProtocol::Pop3 => Self::Pop3(Pop3::default()),
            ApplicationProtocol::Imap => Self::Imap(Imap::default()),
            ApplicationProtocol::Telnet => Self::Telnet(Telnet::default()),
            ApplicationProtocol::Mysql => Self::Mysql(Mysql::default()),
            ApplicationProtocol::Mqtt => Self::Mqtt(Box::default()),
            ApplicationProtocol::Sip => Self::Sip(SipStream::default()),
            _ => return None,
        })
    }

    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        each!(self, parser => parser.read(from_initiator, data, out))
    }

    /// Handles missing bytes. `pending` is the data of this direction that was not consumed, which is discarded
    /// afterwards.
    pub(super) fn gap(
        &mut self,
        from_initiator: bool,
        pending: &[u8],
        out: &mut ParserContext<'_>,
    ) -> NextStep {
        each!(self, parser => parser.gap(from_initiator, pending, out))
    }

    /// Reports what is known, since the flow is over.
    pub(super) fn end(&mut self, out: &mut ParserContext<'_>) {
        each!(self, parser => parser.end(out));
    }
}
