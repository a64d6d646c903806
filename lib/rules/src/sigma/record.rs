//! A line with all fields that rules can use.

use super::{
    audit::AuditRecord,
    check::Check,
    field::{Field, ProcessField, RequestField},
    log_source::LineKind,
    processes::ProcessEvent,
};
use crate::logs::LineInput;
use netguard_core::{
    escape,
    evidence::LogSummary,
    logs::{KnownLine, LoggedRequest, Login},
    net::parse_address,
};
use std::{borrow::Cow, net::IpAddr};

/// A line, with everything that is known about it.
#[derive(Debug)]
pub(super) struct Record<'a> {
    line: &'a LineInput<'a>,
    source: Option<IpAddr>,
    fields: Fields<'a>,
}

#[derive(Debug)]
enum Fields<'a> {
    Request(&'a LoggedRequest<'a>),
    Login(&'a Login<'a>),
    Audit(AuditRecord<'a>),
    /// An event about a process, and a file that it created.
    Process(&'a ProcessEvent, Option<&'a [u8]>),
    None,
}

impl<'a> Record<'a> {
    /// Creates a record. `source` is the address that a parser found. It is used if the reader of a known program
    /// found none.
    pub(super) fn new(line: &'a LineInput<'a>, source: Option<IpAddr>) -> Self {
        let (known, fields) = match line.known {
            Some(KnownLine::Request(request)) => (Some(request.source), Fields::Request(request)),
            Some(KnownLine::RefusedLogin(login) | KnownLine::AcceptedLogin(login)) => {
                (Some(login.source), Fields::Login(login))
            }
            Some(KnownLine::Other | KnownLine::NotUnderstood) | None => match AuditRecord::parse(line.text) {
                Some(record) => (address(record.get(b"addr")), Fields::Audit(record)),
                None => (None, Fields::None),
            },
        };
        Self { line, source: known.or(source), fields }
    }

    /// Creates a record for an event about a process, whose last record is `line`. `file` is a file that it
    /// created.
    pub(super) fn of_process(
        line: &'a LineInput<'a>,
        event: &'a ProcessEvent,
        file: Option<&'a [u8]>,
    ) -> Self {
        Self { line, source: None, fields: Fields::Process(event, file) }
    }

    /// Returns the audit record if the line is one.
    pub(super) fn audit(&self) -> Option<&AuditRecord<'a>> {
        match &self.fields {
            Fields::Audit(record) => Some(record),
            _ => None,
        }
    }

    pub(super) fn kind(&self) -> LineKind {
        match self.fields {
            Fields::Request(_) => LineKind::Request,
            Fields::Audit(_) => LineKind::Audit,
            Fields::Process(_, None) => LineKind::ProcessStart,
            Fields::Process(_, Some(_)) => LineKind::FileCreation,
            Fields::Login(_) | Fields::None => LineKind::Other,
        }
    }

    pub(super) fn source(&self) -> Option<IpAddr> {
        self.source
    }

    pub(super) fn program(&self) -> &'a str {
        self.line.program
    }

    /// Returns the value of a field, or an empty text if the line has none.
    pub(super) fn value(&self, field: &Field) -> Cow<'_, [u8]> {
        match (field, &self.fields) {
            (Field::Line, _) => Cow::Borrowed(self.line.text),
            (Field::Program, _) => Cow::Borrowed(self.line.program.as_bytes()),
            (Field::Source, _) => {
                self.source.map_or_else(Cow::default, |source| Cow::Owned(source.to_string().into_bytes()))
            }
            (Field::User, Fields::Login(login)) => Cow::Borrowed(login.user),
            (Field::User, Fields::Request(request)) => Cow::Borrowed(&request.user),
            (Field::Request(field), Fields::Request(request)) => request_value(*field, request),
            (Field::Audit(name), Fields::Audit(record)) => Cow::Borrowed(record.get(name.as_bytes())),
            (Field::Process(field), Fields::Process(event, file)) => {
                Cow::Borrowed(process_value(*field, event, *file))
            }
            (Field::User | Field::Request(_) | Field::Audit(_) | Field::Process(_), _) => Cow::default(),
        }
    }

    /// Whether a field meets a condition. Keywords are also searched in texts that are encoded in the line.
    pub(super) fn is_met(&self, field: &Field, check: &Check) -> bool {
        match (field, &self.fields) {
            (Field::Line, _) => {
                check.is_met(self.line.text) || self.decoded_texts().iter().any(|text| check.is_met(text))
            }
            // Rules use `query` for the text after the question mark, or for the whole target.
            (Field::Request(RequestField::Target), Fields::Request(request)) => {
                let query = behind_question_mark(&request.target);
                match check {
                    Check::HasValue(_) => check.is_met(query),
                    _ => check.is_met(&request.target) || check.is_met(query),
                }
            }
            _ => check.is_met(&self.value(field)),
        }
    }

    /// Returns the texts of fields that are encoded in the line.
    pub(super) fn decoded_texts(&self) -> Vec<&[u8]> {
        match &self.fields {
            Fields::Request(request) => [
                &request.method,
                &request.target,
                &request.protocol,
                &request.host,
                &request.referrer,
                &request.agent,
                &request.user,
                &request.forwarded_for,
            ]
            .into_iter()
            .filter(|field| matches!(field, Cow::Owned(_)))
            .map(|field| &**field)
            .collect(),
            Fields::Audit(record) => record.decoded().collect(),
            Fields::Process(event, file) => {
                ProcessField::ALL.map(|field| process_value(field, event, *file)).to_vec()
            }
            Fields::Login(_) | Fields::None => Vec::new(),
        }
    }

    /// Returns fields that describe the record for people. Queries, user names and arguments may be secret, so they
    /// are left out.
    pub(super) fn sample(&self) -> String {
        let mut sample = String::new();
        let mut add = |name: &str, value: &[u8]| {
            let start = value.get(..LogSummary::MAX_SAMPLE_BYTES).unwrap_or(value);
            if !start.is_empty() {
                let separator = if sample.is_empty() { "" } else { " " };
                sample.extend([separator, name, "=", &escape::one_line(&String::from_utf8_lossy(start))]);
            }
        };
        match &self.fields {
            Fields::Request(request) => {
                add("path", before_question_mark(&request.target));
                add("status", request.status.to_string().as_bytes());
                add("agent", &request.agent);
            }
            Fields::Audit(record) => {
                add("type", record.get(b"type"));
                add("program", record.get(b"exe"));
            }
            Fields::Process(event, file) => {
                add("program", &event.image);
                add("file", file.unwrap_or_default());
            }
            Fields::Login(_) | Fields::None => add("program", self.line.program.as_bytes()),
        }
        let mut end = sample.len().min(LogSummary::MAX_SAMPLE_BYTES);
        while !sample.is_char_boundary(end) {
            end -= 1;
        }
        sample.truncate(end);
        sample
    }
}

fn request_value<'a>(field: RequestField, request: &'a LoggedRequest<'_>) -> Cow<'a, [u8]> {
    let number = |number: u64| -> Cow<'a, [u8]> { Cow::Owned(number.to_string().into_bytes()) };
    let text: &[u8] = match field {
        RequestField::Method => &request.method,
        RequestField::Target => &request.target,
        RequestField::Path => before_question_mark(&request.target),
        RequestField::Protocol => &request.protocol,
        RequestField::Host => &request.host,
        RequestField::Referrer => &request.referrer,
        RequestField::Agent => &request.agent,
        RequestField::ForwardedFor => &request.forwarded_for,
        RequestField::Status if request.status == 0 => &[],
        RequestField::Status => return number(request.status.into()),
        RequestField::Bytes => return request.bytes.map_or_else(Cow::default, number),
    };
    Cow::Borrowed(text)
}

fn process_value<'a>(field: ProcessField, event: &'a ProcessEvent, file: Option<&'a [u8]>) -> &'a [u8] {
    match field {
        ProcessField::Image => &event.image,
        ProcessField::CommandLine => &event.command_line,
        ProcessField::Directory => &event.directory,
        ProcessField::User => &event.user,
        ProcessField::Login => &event.login,
        ProcessField::ParentImage => &event.parent_image,
        ProcessField::ParentCommandLine => &event.parent_command_line,
        ProcessField::File => file.unwrap_or_default(),
    }
}

fn address(text: &[u8]) -> Option<IpAddr> {
    std::str::from_utf8(text).ok().and_then(|text| parse_address(text).ok())
}

fn before_question_mark(target: &[u8]) -> &[u8] {
    target.split(|byte| *byte == b'?').next().unwrap_or_default()
}

fn behind_question_mark(target: &[u8]) -> &[u8] {
    target.splitn(2, |byte| *byte == b'?').nth(1).unwrap_or_default()
}
