//! FTP, as recorded from vsftpd 3.0.3 up to the login. There are no data connections.

use crate::{
    dialogue::{Dialogue, Step},
    intent::{is_other_protocol, log_in},
    wire::{take_line, text},
};
use netguard_persona::{Observation, Visit};
use std::{mem, time::Duration};
use time::OffsetDateTime;

const MAX_COMMAND: usize = 4096;
const MAX_ATTEMPTS: u8 = 3;
const FEATURES: &str =
    "211-Features:\r\n EPRT\r\n EPSV\r\n MDTM\r\n PASV\r\n REST STREAM\r\n SIZE\r\n TVFS\r\n211 End";
const WRITES: &str = "STOR STOU APPE DELE MKD RMD RNFR RNTO SITE";
/// Commands, and their answers after a login.
const ANSWERS: [(&str, &str); 13] = [
    (WRITES, "550 Permission denied."),
    ("USER", "530 Can't change to another user."),
    ("PASS", "230 Already logged in."),
    ("FEAT", FEATURES),
    ("OPTS", "501 Option not understood."),
    ("QUIT", "221 Goodbye."),
    ("SYST", "215 UNIX Type: L8"),
    ("NOOP", "200 NOOP ok."),
    ("PWD XPWD", "257 \"/\" is the current directory"),
    ("CWD CDUP", "550 Failed to change directory."),
    ("TYPE", "200 Switching to Binary mode."),
    ("PORT EPRT", "200 PORT command successful. Consider using PASV."),
    ("PASV EPSV LIST NLST RETR", "425 Failed to establish connection."),
];

pub(crate) struct Ftp {
    visit: Visit,
    user: String,
    attempts: u8,
    is_logged_in: bool,
    /// Whether the client speaks another protocol, so that its lines are no commands. `None` before the first line.
    is_misdirected: Option<bool>,
}

impl Ftp {
    pub(crate) fn new(visit: Visit) -> Self {
        Self { visit, user: String::new(), attempts: 0, is_logged_in: false, is_misdirected: None }
    }

    fn check_password(&mut self, password: &str) -> Step {
        let user = mem::take(&mut self.user);
        // Clients make up the password of these users by themselves.
        let is_anonymous = lists("anonymous ftp", &user);
        if self.is_misdirected == Some(false) && !is_anonymous && log_in(&self.visit, &user, password) {
            self.is_logged_in = true;
            return Step::send("230 Login successful.\r\n");
        }
        self.attempts += 1;
        let delay = Duration::from_millis(rand::random_range(2_600..3_600));
        Step { delayed: Some((delay, "530 Login incorrect.\r\n".to_owned())), ..Step::default() }
            .last_if(self.attempts == MAX_ATTEMPTS)
    }
}

fn lists(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

impl Dialogue for Ftp {
    fn start(&mut self) -> Step {
        Step::send("220 (vsFTPd 3.0.3)\r\n")
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        let content = match take_line(input, MAX_COMMAND)? {
            Ok([]) => return Some(Step::default()),
            Ok(line) => text(line).trim_end_matches('\r').to_owned(),
            Err(_) => return Some(Step::last("500 Input line too long.\r\n")),
        };
        let is_misdirected = *self.is_misdirected.get_or_insert_with(|| is_other_protocol(&content));
        let (verb, argument) = content.split_once(' ').unwrap_or((&content, ""));
        let verb = verb.to_ascii_uppercase();
        let known = ANSWERS.iter().find(|(verbs, _)| lists(verbs, &verb)).map(|(_, answer)| *answer);
        // The rest of these lines may be a password.
        let line = match known {
            _ if lists("PASS ACCT AUTH SITE", &verb) => verb.clone(),
            None => "unknown command".to_owned(),
            Some(_) => content.clone(),
        };
        let harmless = is_misdirected || !(self.is_logged_in || lists(WRITES, &verb));
        self.visit.report(Observation::Request { line, content: content.clone(), harmless });
        let answer = match (verb.as_str(), self.is_logged_in) {
            ("OPTS", _) if argument.eq_ignore_ascii_case("UTF8 ON") => "200 Always in UTF8 mode.",
            ("TYPE", true) if argument.starts_with(['A', 'a']) => "200 Switching to ASCII mode.",
            ("CWD", true) if lists("/ . ..", argument) => "250 Directory successfully changed.",
            ("FEAT" | "OPTS" | "QUIT", _) | (_, true) => known.unwrap_or("500 Unknown command."),
            ("USER", _) => {
                argument.clone_into(&mut self.user);
                "331 Please specify the password."
            }
            ("PASS", _) if self.user.is_empty() => "503 Login with USER first.",
            ("PASS", _) => return Some(self.check_password(argument)),
            _ => "530 Please login with USER and PASS.",
        };
        Some(Step::send(format!("{answer}\r\n")).last_if(verb == "QUIT"))
    }
}
