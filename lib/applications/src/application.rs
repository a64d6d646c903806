//! One application, as its file describes it.

use crate::{
    lines::{Attempt, OwnLog},
    list::list,
    recognition::Recognition,
    requests::RequestRule,
    samples::{self, Sample},
};
use netguard_core::logs::{
    ApplicationLogin, ApplicationProtocol, KnownLine, Login, LoginMessage, LoginMethod, Program,
};
use serde::Deserialize;
use std::{
    fmt,
    sync::atomic::{AtomicBool, Ordering},
};

/// Largest file in bytes. The built-in ones have a few thousand.
pub(crate) const MAX_FILE_BYTES: usize = 64 << 10;
/// Longest name, which is also that of a program (RFC 5424, section 6).
const MAX_NAME: usize = 48;
/// Longest title or step. Both are sent to the coordinators, and shown in one line.
const MAX_TEXT: usize = 300;
/// The values of `program` that mean something else.
const RESERVED: [&str; 4] = ["any", "none", "syslog", "zeek"];

/// What is wrong with a file, and where.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidFile(pub(crate) String);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Application {
    /// Its name as the `program` of a log.
    pub name: String,
    pub title: String,
    /// Where its lines and requests were taken from.
    pub source: Option<String>,
    #[serde(default)]
    pub recognise: Recognition,
    /// Its usual ports, beginning with the most common one.
    #[serde(default, deserialize_with = "list")]
    pub ports: Vec<u16>,
    #[serde(default)]
    pub protocol: ApplicationProtocol,
    #[serde(default)]
    pub log: OwnLog,
    /// What makes it log its clients, if it does not by default.
    pub step: Option<String>,
    /// What makes it log the clients of a proxy.
    pub proxy_step: Option<String>,
    #[serde(default, deserialize_with = "list")]
    pub(crate) requests: Vec<RequestRule>,
    #[serde(default, deserialize_with = "list")]
    pub(crate) samples: Vec<Sample>,
    #[serde(skip)]
    is_found: AtomicBool,
}

impl Application {
    /// Parses a file, compiles its patterns, and runs its samples.
    ///
    /// Errors: the first fault.
    pub fn parse(text: &str) -> Result<Self, InvalidFile> {
        let application = Self::parse_unchecked(text)?;
        for pattern in application.log.rules().flat_map(|rule| rule.patterns()) {
            pattern.check().map_err(|cause| InvalidFile(format!("`{}`: {cause}", pattern.source())))?;
        }
        samples::run(&application).map_err(InvalidFile)?;
        Ok(application)
    }

    /// Parses a file whose patterns and samples a test checks.
    pub(crate) fn parse_unchecked(text: &str) -> Result<Self, InvalidFile> {
        if text.len() > MAX_FILE_BYTES {
            return Err(InvalidFile(format!("a file has up to {} KiB", MAX_FILE_BYTES >> 10)));
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let application: Self =
            serde_norway::from_str(text).map_err(|error| InvalidFile(error.to_string()))?;
        application.check_values().map_err(InvalidFile)?;
        Ok(application)
    }

    fn check_values(&self) -> Result<(), String> {
        let Self { name, log, .. } = self;
        let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
        if !(1..=MAX_NAME).contains(&name.len()) || !name.bytes().all(is_plain) {
            return Err(format!("`name` has up to {MAX_NAME} characters of a-z, 0-9 and `-`"));
        }
        let is_taken = |name: &&String| {
            RESERVED.contains(&name.as_str()) || Program::from_name(name.as_bytes()).is_some()
        };
        if let Some(name) = log.journal.iter().chain([name]).find(is_taken) {
            return Err(format!("{name} is the name of a built-in reader: choose another one"));
        }
        if !log.journal.iter().all(|name| !name.is_empty() && name.bytes().all(|it| it.is_ascii_graphic())) {
            return Err("`log.journal` takes identifiers without spaces".to_owned());
        }
        let mut texts = [&self.title].into_iter().chain(&self.step).chain(&self.proxy_step);
        if texts.any(|text| text.len() > MAX_TEXT || text.trim_end().contains(char::is_control)) {
            return Err(format!(
                "`title`, `step` and `proxy_step` are single lines of up to {MAX_TEXT} bytes"
            ));
        }
        let mut paths =
            [&log.files, &log.access_files, &log.volumes, &self.recognise.paths].into_iter().flatten();
        match paths.find(|path| !path.starts_with('/') || path.split('/').any(|name| name == "..")) {
            Some(path) => Err(format!("{path} has to be an absolute path without `..`")),
            None => Ok(()),
        }
    }

    /// Returns a login from its log in the form that all readers give.
    #[must_use]
    pub fn known_line<'a>(&'static self, attempt: &'a Attempt) -> KnownLine<'a> {
        let login = Login {
            source: attempt.source,
            port: attempt.port,
            user: &attempt.account,
            is_known_user: attempt.is_accepted,
            session: None,
            page: &[],
            method: LoginMethod::Application(ApplicationLogin {
                name: &self.name,
                ports: &self.ports,
                protocol: self.protocol,
                is_steerable: self.is_steerable(),
                shows_accepted_accounts: self.log.shows_accepted_accounts(),
            }),
            message: if attempt.is_passed_on { LoginMessage::PassedOn } else { LoginMessage::Result },
            attempts: 1,
        };
        if attempt.is_accepted { KnownLine::AcceptedLogin(login) } else { KnownLine::RefusedLogin(login) }
    }

    /// Whether a client may be able to choose the address in a line of its log.
    #[must_use]
    pub fn is_steerable(&self) -> bool {
        self.log.unescaped || self.believes_headers()
    }

    /// Whether it may take the address from a header of any client.
    #[must_use]
    pub fn believes_headers(&self) -> bool {
        self.protocol == ApplicationProtocol::Http && !self.log.checks_proxies
    }

    #[must_use]
    pub fn has_unit(&self, unit: &str) -> bool {
        self.recognise.has_unit(unit)
    }

    /// Whether its own log can show refusals.
    #[must_use]
    pub fn logs_refusals(&self) -> bool {
        !self.log.refused.is_empty()
    }

    /// Whether an access log can show all its refusals. It cannot if they show only to a client that follows a redirect.
    #[must_use]
    pub fn has_refused_requests(&self) -> bool {
        self.requests.iter().any(RequestRule::counts)
            && !self.requests.iter().any(RequestRule::needs_redirect)
    }

    /// Records that this host has the application, so that its `local` rules for requests apply from now on.
    pub fn mark_found(&self) {
        self.is_found.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_found(&self) -> bool {
        self.is_found.load(Ordering::Relaxed)
    }
}

impl PartialEq for Application {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Application {}

impl fmt::Debug for Application {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}
