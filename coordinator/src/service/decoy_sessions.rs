//! Lists the sessions at decoys, ranks what was tried in them, and measures engagement and believability.

use super::{
    Service,
    error::ServiceError,
    past_query::{BEFORE_FIRST_EVENT, time},
    text::{self, given},
};
use crate::{caller::Caller, single_host};
use netguard_core::net::Prefix;
use netguard_proto::{
    convert,
    v1::{self, DecoySession},
};
use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
};

/// The most rows of each list.
const MAX_ROWS: u32 = 500;
/// The most bytes of the sessions and of each ranking, so that an answer stays below the 4 MiB that both sides accept.
const MAX_SESSION_BYTES: usize = 2 << 20;
const MAX_RANKING_BYTES: usize = 256 << 10;

/// A session with the name of its decoy.
type Found<'a> = (&'a str, &'a DecoySession);

impl Service {
    pub(crate) async fn list_decoy_sessions(
        &self,
        caller: &Caller,
        request: v1::ListDecoySessionsRequest,
    ) -> Result<v1::ListDecoySessionsResponse, ServiceError> {
        let redaction = self.redaction(caller);
        let v1::ListDecoySessionsRequest { id, decoy, source, period, limit, top } = request;
        let source = given(source).map(|source| text::parse_prefix(&source)).transpose()?;
        let (decoy, wanted) = (single_host::resolve(&self.ledger(), decoy), period.unwrap_or_default());
        self.query_past(move |past| {
            let (period, kept) = (past.period(&wanted)?, &past.intel.sessions);
            let is_selected = |&(name, it): &Found<'_>| {
                let has_source =
                    |prefix: Prefix| convert::address("source", &it.source).is_ok_and(|it| prefix.contains(it));
                // An open end has no limit, since the clock of a decoy may differ.
                (it.started_at >= period.start || (wanted.since, wanted.seconds) == (0, 0))
                    && (it.started_at < period.end || wanted.until == 0)
                    && (id.is_empty() || it.id == id)
                    && (decoy.is_empty() || name == decoy)
                    && source.is_none_or(has_source)
            };
            let selected = kept.iter().filter(is_selected);
            let shown: Vec<_> = selected.map(|(name, it)| (name, redaction.session(it))).collect();
            let mut answer = summarise(shown.iter().map(|(name, it)| (*name, &**it)).collect(), limit, top);
            if id.is_empty() {
                answer.notes = past.notes(&period);
                answer.notes.retain(|note| note != BEFORE_FIRST_EVENT);
                answer.notes.extend(kept.dropped_until.filter(|at| *at >= period.start).map(|at| {
                    format!("there are too many sessions, so those before {} are not counted: `netguard events --type decoy_session` has them", time(at))
                }));
            } else if answer.total == 0 {
                let id = text::escape_input(&id);
                return Err(ServiceError::not_found(format!(
                    "there is no recent session `{id}` with a login or a command: search `netguard events`, or the decoy's records"
                )));
            }
            Ok(answer)
        })
        .await
    }
}

fn summarise(mut found: Vec<Found<'_>>, limit: u32, top: u32) -> v1::ListDecoySessionsResponse {
    let [limit, top] = [limit, top].map(|rows| rows.min(MAX_ROWS) as usize);
    found.sort_by_key(|(_, session)| Reverse(session.started_at));
    let listed = |&(decoy, session): &Found<'_>| v1::ListedSession {
        decoy: decoy.to_owned(),
        session: Some(session.clone()),
    };
    v1::ListDecoySessionsResponse {
        sessions: within(MAX_SESSION_BYTES, found.iter().take(limit).map(listed)),
        total: found.len() as u64,
        sources: found.iter().map(|(_, it)| &it.source).collect::<HashSet<_>>().len() as u64,
        users: rank(&found, top, |it| it.logins.iter().map(|login| &login.user)),
        passwords: rank(&found, top, |it| it.logins.iter().map(|login| &login.password)),
        commands: rank(&found, top, |it| &it.commands),
        clients: rank(&found, top, |it| [&it.client]),
        fingerprints: rank(&found, top, |it| [&it.fingerprint]),
        urls: rank(&found, top, |it| &it.urls),
        files: rank(&found, top, |it| it.files.iter().map(|file| &file.sha256)),
        adaptive_content: Some(measure(&found, Some(true))),
        static_content: Some(measure(&found, Some(false))),
        notes: Vec::new(),
    }
}

/// Returns the texts that most sessions have. `found` has the newest first.
fn rank<'a, Texts: IntoIterator<Item = &'a String>>(
    found: &[Found<'a>],
    top: usize,
    texts: impl Fn(&'a DecoySession) -> Texts,
) -> Vec<v1::TriedText> {
    // For each text: its number of sessions, the id of the newest, and the place of the last one that was counted.
    let mut counts: HashMap<&str, (u64, &str, usize)> = HashMap::new();
    for (place, (_, session)) in found.iter().enumerate().filter(|_| top > 0) {
        for text in texts(session).into_iter().filter(|text| !text.is_empty()) {
            let (sessions, _, counted) = counts.entry(text).or_insert((1, &session.id, place));
            *sessions += u64::from(std::mem::replace(counted, place) != place);
        }
    }
    let mut rows: Vec<_> =
        counts.into_iter().map(|(text, (count, id, _))| (Reverse(count), text, id)).collect();
    rows.sort_unstable();
    let rows = rows.into_iter().take(top);
    let rows = rows.map(|(count, text, id)| v1::TriedText {
        text: text.into(),
        sessions: count.0,
        last_session: id.into(),
    });
    within(MAX_RANKING_BYTES, rows)
}

fn within<Row: prost::Message>(mut bytes: usize, rows: impl Iterator<Item = Row>) -> Vec<Row> {
    let rows = rows.map_while(|row| {
        bytes = bytes.checked_sub(row.encoded_len())?;
        Some(row)
    });
    rows.collect()
}

/// Leaves out open sessions, which would count as short. `adaptive` selects one kind of content.
pub(super) fn measure(found: &[Found<'_>], adaptive: Option<bool>) -> v1::ContentMeasures {
    let ended = found.iter().filter(|(_, session)| !session.open);
    let cases = ended.filter_map(|(_, it)| Some((it.engagement?, it.command_count)));
    let cases: Vec<_> =
        cases.filter(|(it, _)| adaptive.is_none_or(|adaptive| it.adaptive == adaptive)).collect();
    let median = |mut values: Vec<u64>| {
        values.sort_unstable();
        values.get(values.len() / 2).copied().unwrap_or_default()
    };
    v1::ContentMeasures {
        sessions: cases.len() as u64,
        median_ms: median(cases.iter().map(|(it, _)| it.duration_ms).collect()),
        median_commands: median(cases.iter().map(|(_, commands)| u64::from(*commands)).collect()),
        tested: cases.iter().filter(|(it, _)| it.tested).count() as u64,
        continued: cases.iter().filter(|(it, _)| it.tested && it.continued).count() as u64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_sessions_fit_into_an_answer() {
        let session =
            |number| DecoySession { commands: vec![format!("{number:1500}"); 16], ..Default::default() };
        let sessions: Vec<_> = (0..600).map(session).collect();
        let answer = summarise(sessions.iter().map(|it| ("a", it)).collect(), u32::MAX, u32::MAX);
        assert!((2 << 20..3 << 20).contains(&prost::Message::encoded_len(&answer)) && answer.total == 600);
    }

    #[test]
    fn a_text_counts_once_a_session_and_only_ended_sessions_are_measured() {
        let session = |number: u64, commands: &[&str], adaptive, tested, continued| DecoySession {
            id: number.to_string(),
            started_at: number,
            open: number == 5,
            commands: commands.iter().map(ToString::to_string).collect(),
            command_count: commands.len().try_into().unwrap(),
            engagement: Some(v1::Engagement { duration_ms: number * number, adaptive, tested, continued }),
            ..DecoySession::default()
        };
        let sessions = [
            session(1, &["ls", "ls", "ls", "ls", "id"], true, true, true),
            session(3, &["id", "w"], true, true, false),
            session(2, &["id"], true, false, false),
            session(4, &["w"], false, true, false),
            session(5, &[], true, true, false),
        ];
        let answer = summarise(sessions.iter().map(|it| ("a", it)).collect(), 1, 2);
        let ranked: Vec<_> =
            answer.commands.iter().map(|it| (&*it.text, it.sessions, &*it.last_session)).collect();
        assert_eq!(ranked, [("id", 3, "3"), ("w", 2, "4")]);
        assert_eq!((answer.total, answer.sessions.len(), answer.clients.len()), (5, 1, 0));
        let measures = [answer.adaptive_content, answer.static_content].map(Option::unwrap);
        let measures =
            measures.map(|it| [it.sessions, it.median_ms, it.median_commands, it.tested, it.continued]);
        assert_eq!(measures, [[3, 4, 2, 2, 1], [1, 16, 1, 1, 0]]);
    }
}
