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
        Some(SuspectCommand::Expect { peer, owner, reason }) => {
            ExpectPeerRequest { peer, owner: owner.unwrap_or_default(), host, reason, remove: false }
        }
        Some(SuspectCommand::Unexpect { peer, owner }) => ExpectPeerRequest {
            peer,
            owner: owner.unwrap_or_default(),
            host,
            reason: String::new(),
            remove: true,
        },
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
    let verdict = if suspect.may_be_compromised { "may be compromised" } else { "has activity to review" };
    let mut lines = vec![format!("{} {verdict} ({} points)", suspect.host, suspect.points)];
    let reasons = suspect.signs.iter().filter(|sign| sign.alerts).count();
    for (place, sign) in suspect.signs.iter().enumerate() {
        if reasons > 0 && place == reasons {
            lines.push("  Further activity to review:".to_owned());
        }
        lines.push(format!(
            "{:5}  {}: {} (reported {})",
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
    if suspect.may_be_compromised {
        lines.push(
            "  To find the program, run this on that host: sudo netguard suspects trace PEER".to_owned(),
        );
    } else if suspect.signs.iter().any(|sign| sign.first_day) {
        lines.push(format!("  If you know all entries of its first day, confirm them: netguard suspects expect first-day --host {}", suspect.host));
    }
    lines.iter().map(|line| one_line(line)).collect::<Vec<_>>().join("\n")
}

impl View for Suspects {
    fn text(&self, now: u64) -> String {
        let mut parts: Vec<_> = self.suspects.iter().map(|suspect| describe(suspect, now)).collect();
        if parts.is_empty() {
            let rest = if self.expected.is_empty() { "" } else { ", apart from what is expected" };
            parts.push(format!(
                "no indicators of compromise in the last week, and no activity to review{rest}"
            ));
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
