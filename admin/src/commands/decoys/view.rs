//! Decoys and their sessions as text.

use crate::{
    escape,
    moment::{ago, format_duration, format_utc},
    output::{View, pairs, table},
};
use netguard_proto::json::{
    ContentMeasures, Decoy, DecoySession, DecoySessions, DecoySummary, Decoys, FrequentSource,
};
use serde::Serialize;
use std::time::Duration;

/// The most bytes of a typed text in a row of sessions.
const MAX_CELL: usize = 40;
const NO_SESSIONS: &str = "No client has tried a login or a command.";

/// Decoys, and what clients did there in the last days.
#[derive(Serialize)]
pub(super) struct Overview {
    pub(super) decoys: Vec<Decoy>,
    pub(super) days: u64,
    pub(super) sessions: Vec<DecoySession>,
    pub(super) summary: DecoySummary,
}

impl View for Overview {
    fn text(&self, now: u64) -> String {
        let mut blocks: Vec<String> = self.decoys.iter().map(|decoy| describe(decoy, now)).collect();
        if self.decoys.iter().any(|decoy| !decoy.frequent_sources.is_empty()) {
            blocks.push(format!("Frequent sources: {}", FrequentSource::HINT));
        }
        if self.decoys.is_empty() {
            blocks.push(Decoys::FIRST.to_owned());
        }
        if !self.decoys.is_empty() || !self.sessions.is_empty() {
            blocks.push(format!("Last {} days: {}", self.days, self.summary.text(now)));
        }
        if !self.sessions.is_empty() {
            blocks.push(sessions_table(&self.sessions, now));
            blocks.push("More: `netguard decoys sessions [ID]`, `netguard decoys top`".to_owned());
        }
        blocks.join("\n\n")
    }
}

fn describe(decoy: &Decoy, now: u64) -> String {
    let sources = decoy.frequent_sources.iter().map(|it| {
        format!("{} ({}{})", it.address, it.connections, if it.gateway { ", gateway" } else { "" })
    });
    let mut facts = vec![("decoy", decoy.name.clone())];
    facts.extend(decoy.problems.iter().map(|problem| ("PROBLEM", problem.clone())));
    facts.extend(decoy.facts());
    facts.push(("frequent sources", sources.collect::<Vec<_>>().join(", ")));
    if decoy.listeners.is_empty() {
        return pairs(&facts);
    }
    let rows = decoy.listeners.iter().cloned().map(|it| {
        let (state, last) = (if it.open { "open" } else { "OFF" }, ago(it.last_contact_us, now));
        [it.protocol, it.endpoint, state.to_owned(), it.connections.to_string(), last, it.reason]
    });
    let listeners = table(["PROTOCOL", "LISTENER", "STATE", "CONNECTIONS", "LAST", "REASON"], rows);
    format!("{}\n\n{listeners}", pairs(&facts))
}

fn sessions_table(sessions: &[DecoySession], now: u64) -> String {
    let short = |text: String| {
        if text.len() > MAX_CELL { format!("{}…", escape::beginning(&text, MAX_CELL)) } else { text }
    };
    let rows = sessions.iter().cloned().map(|it| {
        let (began, count) = (ago(it.started_at_us, now), it.command_count.to_string());
        let (login, typed) = (short(it.main_login()), short(it.commands.join("; ")));
        [it.id, began, it.source, it.decoy, it.protocol, login, count, typed]
    });
    table(["SESSION", "BEGAN", "SOURCE", "DECOY", "PROTOCOL", "LOGIN", "COMMANDS", "TYPED"], rows)
}

impl View for DecoySessions {
    fn text(&self, now: u64) -> String {
        if self.sessions.is_empty() {
            return format!("{NO_SESSIONS} `netguard decoys` shows the listeners.");
        }
        sessions_table(&self.sessions, now)
    }
}

impl View for DecoySession {
    fn text(&self, _: u64) -> String {
        let length = format_duration(Duration::from_millis(self.duration_ms));
        let mut facts = vec![
            ("session", self.id.clone()),
            ("decoy", format!("{}, {} at {}", self.decoy, self.protocol, self.endpoint)),
            ("source", format!("{}, port {}", self.source, self.source_port)),
            ("began", format_utc(self.started_at_us).unwrap_or_default()),
            ("lasted", if self.open { format!("at least {length}") } else { length }),
            ("client", self.client.clone()),
            ("HASSH", self.fingerprint.clone()),
            ("content", self.content.unwrap_or_default().to_owned()),
        ];
        for login in &self.logins {
            let outcome = if login.accepted { "accepted" } else { "refused" };
            facts.push((outcome, format!("{} / {}", login.user, login.password)));
        }
        facts.extend(self.commands.iter().map(|command| ("command", command.clone())));
        if self.command_count as usize > self.commands.len() {
            facts.push(("commands", format!("{} in all: see the decoy's records", self.command_count)));
        }
        facts.extend(self.urls.iter().map(|url| ("URL", url.clone())));
        let files = self.files.iter();
        facts.extend(files.map(|it| ("file", format!("{}, {} bytes, {}", it.sha256, it.bytes, it.path))));
        pairs(&facts)
    }
}

impl View for DecoySummary {
    fn text(&self, _: u64) -> String {
        if self.total == 0 {
            return NO_SESSIONS.to_owned();
        }
        let mut blocks = vec![format!("sessions {}, sources {}", self.total, self.sources)];
        for (title, rows) in self.rankings().into_iter().filter(|(_, rows)| !rows.is_empty()) {
            let rows = rows.iter().cloned().map(|it| [it.sessions.to_string(), it.last_session, it.text]);
            blocks.push(table(["SESSIONS", "LATEST", &title.to_uppercase()], rows));
        }
        blocks.push(if self.measures.iter().any(|it| it.sessions > 0) {
            let header = ["CONTENT", "LOGINS", "MEDIAN SECONDS", "MEDIAN COMMANDS", "BELIEVABILITY"];
            table(header, self.measures.iter().map(ContentMeasures::cells))
        } else {
            ContentMeasures::HINT.to_owned()
        });
        blocks.join("\n\n")
    }
}
