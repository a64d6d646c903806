//! `campaigns`: proven sources that act alike.

use super::locations;
use crate::{
    Failure,
    args::CampaignCommand,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, pairs, table},
};
use netguard_proto::{
    json::{Campaign, Campaigns, Technique},
    v1::ListCampaignsRequest,
};

pub(super) async fn execute(
    command: Option<CampaignCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = match command.unwrap_or(CampaignCommand::List { since: None }) {
        CampaignCommand::List { since } => {
            ListCampaignsRequest { since_seconds: since.unwrap_or(0), id: String::new() }
        }
        CampaignCommand::Show { id } => ListCampaignsRequest { since_seconds: 0, id },
    };
    let found =
        cluster.call(Retry::Safe, async |mut client| client.list_campaigns(request.clone()).await).await?;
    let found = Campaigns::from(found);
    found.notes.iter().for_each(|note| output.remark(note));
    match found.campaigns.as_slice() {
        [campaign] if !request.id.is_empty() => output.show(campaign),
        listed => output.show_list(&found, (listed.len() as u64) < found.total, "choose a shorter --since"),
    }
}

impl View for Campaigns {
    fn text(&self, now: u64) -> String {
        let rows = self.campaigns.iter().map(|it| {
            [
                it.id.clone(),
                it.source_count.to_string(),
                it.decisions.to_string(),
                ago(it.last_at_us, now),
                it.actor.clone(),
                it.main_traits(),
            ]
        });
        table(["ID", "SOURCES", "DECISIONS", "LAST", "ACTOR", "SHARED"], rows)
    }
}

impl View for Campaign {
    fn text(&self, now: u64) -> String {
        let facts = pairs(&[
            ("campaign", self.id.clone()),
            ("first", ago(self.first_at_us, now)),
            ("last", ago(self.last_at_us, now)),
            ("decisions", self.decisions.to_string()),
            ("kinds", self.kinds.join(", ")),
            ("techniques", self.techniques.iter().map(Technique::title).collect::<Vec<_>>().join("; ")),
            ("actor", self.actor.clone()),
        ]);
        let traits = self.traits.iter().map(|it| [it.kind.clone(), it.sources.to_string(), it.in_words()]);
        let sources = self.sources.iter().map(|it| {
            let place = it.location.clone().unwrap_or_default();
            let network = locations::network(&place);
            [
                it.source.clone(),
                it.decisions.to_string(),
                ago(it.last_at_us, now),
                place.country.unwrap_or_default(),
                network,
            ]
        });
        format!(
            "{facts}\n\n{}\n\n{} of {} sources\n{}",
            table(["TRAIT", "SOURCES", "SHARED"], traits),
            self.sources.len(),
            self.source_count,
            table(["SOURCE", "DECISIONS", "LAST", "COUNTRY", "NETWORK"], sources)
        )
    }
}
