//! Sessions at decoys, and what they have in common. Attackers chose most of their texts.

use super::{
    decoys::{format_address, format_endpoint},
    format_iso,
};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct DecoySessions from found: v1::ListDecoySessionsResponse {
        /// The newest first.
        pub sessions: Vec<DecoySession> = found.sessions.into_iter().map(Into::into).collect(),
        /// Their number before the list was cut.
        pub total: u64,
        /// What the answer lacks, a sentence each.
        pub notes: Vec<String>,
    }
}

shown! {
    /// One connection to a decoy. Its client chose `client`, `logins`, `commands`, `urls` and the paths of `files`.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct DecoySession from wire: v1::ListedSession where {
        let session = wire.session.unwrap_or_default();
        let login = |v1::DecoyLogin { user, password, accepted }| DecoyLogin { user, password, accepted };
        let file = |v1::DroppedFile { path, sha256, bytes }| DroppedFile { path, sha256, bytes };
    } {
        pub id: String = session.id,
        pub decoy: String,
        pub protocol: String = session.protocol,
        pub source: String = format_address(&session.source),
        pub source_port: u32 = session.source_port,
        /// The address and port of the listener.
        pub endpoint: String = format_endpoint(&session.destination, session.destination_port),
        pub started_at: Option<String> = format_iso(session.started_at),
        pub started_at_us: u64 = session.started_at,
        pub duration_ms: u64 = session.duration_ms,
        /// Whether no end was reported yet.
        pub open: bool = session.open,
        /// An SSH banner, a user agent or a workstation.
        pub client: String = session.client,
        /// The HASSH of an SSH client.
        pub fingerprint: String = session.fingerprint,
        /// The first 8.
        pub logins: Vec<DecoyLogin> = session.logins.into_iter().map(login).collect(),
        /// The first 32 commands or requests, and the number of all.
        pub commands: Vec<String> = session.commands,
        pub command_count: u32 = session.command_count,
        /// What it tried to download. Nothing was fetched.
        pub urls: Vec<String> = session.urls,
        pub files: Vec<DroppedFile> = session.files.into_iter().map(file).collect(),
        /// After an accepted login: `adaptive` or `static`.
        pub content: Option<&'static str> = session.engagement.map(|it| if it.adaptive { "adaptive" } else { "static" }),
    }
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DecoyLogin {
    pub user: String,
    /// From the fleet's own networks only a digest.
    pub password: String,
    pub accepted: bool,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DroppedFile {
    pub path: String,
    pub sha256: String,
    pub bytes: u64,
}

shown! {
    /// What the sessions of a period have in common.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct DecoySummary from found: v1::ListDecoySessionsResponse where {
        let row = |v1::TriedText { text, sessions, last_session }| TriedText { text, sessions, last_session };
        let rows = |rows: Vec<v1::TriedText>| rows.into_iter().map(row).collect();
    } {
        pub total: u64,
        pub sources: u64,
        pub users: Vec<TriedText> = rows(found.users),
        pub passwords: Vec<TriedText> = rows(found.passwords),
        pub commands: Vec<TriedText> = rows(found.commands),
        pub clients: Vec<TriedText> = rows(found.clients),
        pub fingerprints: Vec<TriedText> = rows(found.fingerprints),
        pub urls: Vec<TriedText> = rows(found.urls),
        /// The SHA-256 digests of dropped files.
        pub files: Vec<TriedText> = rows(found.files),
        /// For adaptive and for static content.
        pub measures: [ContentMeasures; 2] = [
            ContentMeasures::new("adaptive", found.adaptive_content),
            ContentMeasures::new("static", found.static_content),
        ],
        /// What the answer lacks, a sentence each.
        pub notes: Vec<String>,
    }
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TriedText {
    pub text: String,
    /// The number of sessions that have it, and the id of the newest.
    pub sessions: u64,
    pub last_session: String,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ContentMeasures {
    /// `adaptive` or `static`.
    pub content: &'static str,
    /// Ended sessions with an accepted login, and their medians after it.
    pub sessions: u64,
    pub median_seconds: Option<f64>,
    pub median_commands: Option<u64>,
    /// Those that tested for a decoy, those that went on after that, and their share from 0 to 1.
    pub tested: u64,
    pub continued: u64,
    pub believability: Option<f64>,
}

impl DecoySession {
    /// Returns the accepted login, or else the last one, as `user / password`.
    #[must_use]
    pub fn main_login(&self) -> String {
        match self.logins.iter().max_by_key(|login| login.accepted) {
            Some(login) if !login.password.is_empty() => format!("{} / {}", login.user, login.password),
            login => login.map(|login| login.user.clone()).unwrap_or_default(),
        }
    }
}

impl DecoySummary {
    /// Returns the rankings with their titles.
    #[must_use]
    pub fn rankings(&self) -> [(&'static str, &[TriedText]); 7] {
        [
            ("Users", &self.users),
            ("Passwords", &self.passwords),
            ("Commands", &self.commands),
            ("Clients", &self.clients),
            ("Fingerprints (HASSH)", &self.fingerprints),
            ("URLs (never fetched)", &self.urls),
            ("Dropped files (SHA-256)", &self.files),
        ]
    }
}

impl ContentMeasures {
    /// Why there may be none.
    pub const HINT: &str = "Engagement and believability need sessions with an accepted login. A block ends a session after its first \
        password, unless `open_to_blocked` is set.";

    #[allow(clippy::cast_precision_loss, reason = "the numbers are small, and only shown")]
    fn new(content: &'static str, measures: Option<v1::ContentMeasures>) -> Self {
        let v1::ContentMeasures { sessions, median_ms, median_commands, tested, continued } =
            measures.unwrap_or_default();
        let (median_seconds, median_commands) =
            (sessions > 0).then_some((median_ms as f64 / 1e3, median_commands)).unzip();
        let believability = (tested > 0).then(|| continued as f64 / tested as f64);
        Self { content, sessions, median_seconds, median_commands, tested, continued, believability }
    }

    /// Returns content, sessions, median seconds, median commands and believability for a table.
    #[must_use]
    pub fn cells(&self) -> [String; 5] {
        let share = |share: f64| format!("{:.0} % ({} of {})", share * 100.0, self.continued, self.tested);
        let cells = [
            Some(self.content.to_owned()),
            Some(self.sessions.to_string()),
            self.median_seconds.map(|seconds| format!("{seconds:.1}")),
            self.median_commands.map(|commands| commands.to_string()),
            self.believability.map(share),
        ];
        cells.map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
    }
}
