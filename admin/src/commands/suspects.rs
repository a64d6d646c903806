//! `suspects`: our own hosts that show signs of a compromise.

use super::change;
use crate::{
    Failure,
    args::SuspectCommand,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, table},
};
use netguard_core::escape::one_line;
use netguard_proto::v1::{
    ExpectPeerRequest, ListSuspectsRequest, Suspect, Suspects, preview_request::Change,
};

const BARS: [char; 9] = ['·', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

pub(super) async fn execute(
    host: String,
    command: Option<SuspectCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = match command {
        Some(SuspectCommand::Expect { peer, reason }) => {
            ExpectPeerRequest { peer, host, reason, remove: false }
        }
        Some(SuspectCommand::Unexpect { peer }) => {
            ExpectPeerRequest { peer, host, reason: String::new(), remove: true }
        }
        None => {
            let request = ListSuspectsRequest { host };
            let found = cluster
                .call(Retry::Safe, async |mut client| client.list_suspects(request.clone()).await)
                .await?;
            found.notes.iter().for_each(|note| output.remark(note));
            return output.show_list(&found, (found.suspects.len() as u64) < found.total, "name a --host");
        }
    };
    change::make(Retry::Safe, Change::ExpectPeer(request), cluster, output).await
}

fn bars(values: &[u32]) -> String {
    let most = values.iter().copied().max().unwrap_or(0).max(1) as usize;
    values.iter().filter_map(|value| BARS.get((*value as usize * 8).div_ceil(most))).collect()
}

fn describe(suspect: &Suspect, now: u64) -> String {
    let verdict = if suspect.may_be_compromised { "may be compromised" } else { "has only weak signs" };
    let mut lines = vec![format!("{} {verdict} ({} points)", suspect.host, suspect.points)];
    for sign in &suspect.signs {
        lines.push(format!(
            "{:5}  {}: {} ({})",
            sign.points,
            sign.kind,
            sign.text,
            ago(sign.last_at_us, now)
        ));
        let pictures = [("last 24h", &sign.hours), ("pauses", &sign.pauses_ms)]
            .into_iter()
            .filter(|(_, it)| !it.is_empty());
        let pictures: Vec<_> = pictures.map(|(label, values)| format!("{label} {}", bars(values))).collect();
        lines.extend(
            [sign.details(now), pictures.join("  ")]
                .iter()
                .filter(|it| !it.is_empty())
                .map(|it| format!("       {it}")),
        );
    }
    lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n")
}

impl View for Suspects {
    fn text(&self, now: u64) -> String {
        let mut parts: Vec<_> = self.suspects.iter().map(|suspect| describe(suspect, now)).collect();
        if parts.is_empty() {
            parts.push("no signs of a compromise in the last 24 hours".to_owned());
        }
        if !self.expected.is_empty() {
            let rows = self.expected.iter().map(|it| {
                let host = if it.host.is_empty() { "(all)" } else { &it.host };
                [it.peer.clone(), host.to_owned(), ago(it.at_us, now), it.reason.clone()]
            });
            parts.push(table(["EXPECTED", "HOST", "SINCE", "REASON"], rows));
        }
        parts.join("\n\n")
    }
}
