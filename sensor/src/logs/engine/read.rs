//! The first step: turns a line into an attempt, with the reader of its program or the catalogue of applications.
//!
//! Invariant: a reader states only what the line says, and knows nothing about connections or earlier evidence.

mod copies;
mod message_starts;
mod packs;

pub(super) use copies::Copies;
pub(super) use packs::Packs;

use super::{
    attempt::{Attempt, Origin},
    line_time,
};
use crate::logs::{Line, Log, Symbol, local_clock, readers::LogReaders};
use message_starts::MessageStarts;
use netguard_applications::{Application, Attempt as ApplicationAttempt, catalogue};
use netguard_core::{
    logs::{ApplicationProtocol, KnownLine, LoginMethod, Program},
    time::Timestamp,
};
use std::{collections::BTreeMap, sync::Arc};

/// Reads the lines of one log.
#[derive(Debug, Default)]
pub(super) struct LineReader {
    built_in: LogReaders,
    /// The program of the last line and its reader. Most lines are from the same program as the one before.
    last: Option<(Symbol, Writer)>,
    /// The login in the last line of an application, from which its attempt borrows the account.
    login: Option<ApplicationAttempt>,
    /// By the name of the application, since several may write to the journal at one moment.
    starts: BTreeMap<&'static str, MessageStarts>,
}

/// How the lines of a program are read.
#[derive(Debug, Clone, Copy)]
enum Writer {
    BuiltIn {
        program: Program,
        is_web: bool,
    },
    Application(&'static Application),
    /// Only packs and jails may know it.
    Unknown,
}

impl Writer {
    fn named(name: &str) -> Self {
        match Program::from_name(name.as_bytes()) {
            Some(program) => Self::BuiltIn { program, is_web: program.is_web() },
            None => catalogue().of_program(name).map_or(Self::Unknown, Self::Application),
        }
    }
}

impl LineReader {
    /// Reads a line. In a replay, `replayed_at` takes the place of the time in a request.
    pub(super) fn read<'a>(
        &'a mut self,
        line: &'a Line,
        log: &'a Arc<Log>,
        replayed_at: Option<Timestamp>,
    ) -> Attempt<'a> {
        let mut attempt = Attempt {
            line,
            log,
            known: None,
            written_at: line.at,
            is_web: false,
            forgeable: None,
            stated: Origin::Named,
        };
        let writer = self.writer(&line.program);
        // In a container, an application may share its output with a server such as sshd.
        let application = match writer {
            Writer::Application(application) => Some(application),
            Writer::BuiltIn { .. } | Writer::Unknown => log.application(),
        };
        self.login = application.and_then(|application| application.log.read(&line.text));
        if let Some(application) = application.filter(|application| application.is_steerable()) {
            let refused = self.login.as_ref().filter(|login| !login.is_accepted).map(|login| login.source);
            let starts = self.starts.entry(&application.name).or_default();
            attempt.stated = match starts.is_genuine(line, refused) {
                true if application.believes_headers() => Origin::MaybeHeader,
                true => Origin::Named,
                false => Origin::Steerable,
            };
        }
        if let Some((application, login)) = application.zip(self.login.as_ref()) {
            attempt.written_at = time_of_login(login, line);
            attempt.is_web = application.protocol == ApplicationProtocol::Http;
            attempt.known = Some(application.known_line(login));
        } else if let Writer::BuiltIn { program, is_web } = writer {
            let reader = self.built_in.of(program, log.format());
            let mut known = reader.read(&line.text);
            attempt.written_at = correct_time(&mut known, line, replayed_at);
            attempt.forgeable = reader.forgeable().filter(|_| !line.has_own_source);
            attempt.is_web = is_web;
            attempt.known = Some(known);
        }
        attempt
    }

    fn writer(&mut self, program: &Symbol) -> Writer {
        match &self.last {
            Some((last, writer)) if last == program => *writer,
            _ => self.last.insert((program.clone(), Writer::named(program))).1,
        }
    }
}

/// Returns when the line of a built-in reader was written. Gives a replayed request the time of the replay.
fn correct_time(known: &mut KnownLine<'_>, line: &Line, replayed_at: Option<Timestamp>) -> Timestamp {
    match known {
        KnownLine::Request(request) => {
            request.at = replayed_at.or(request.at);
            request.at.unwrap_or(line.at)
        }
        KnownLine::AcceptedLogin(login) | KnownLine::RefusedLogin(login)
            if matches!(login.method, LoginMethod::Account(_)) =>
        {
            line_time::written_at(line)
        }
        _ => line.at,
    }
}

/// Returns when an application wrote a login. The journal and container runtimes know that better than the line.
fn time_of_login(login: &ApplicationAttempt, line: &Line) -> Timestamp {
    let own = login.time.filter(|_| line.at == line.read_at);
    match own.and_then(|time| time.at(line.read_at, local_clock().offset)) {
        Some(at) => line_time::in_own_zone(at, line.read_at),
        None => line.at,
    }
}
