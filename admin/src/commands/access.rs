//! `access`: who may reach ports and websites.

use super::change;
use crate::{
    Failure,
    args::AccessCommand,
    cluster::{Cluster, Retry},
    output::{Output, View, table},
};
use netguard_access::Connection;
use netguard_core::escape::one_line;
use netguard_proto::v1::{
    AcceptRangesRequest, AccessOverview, GetAccessRequest, WebsiteConnection, preview_request::Change,
};

pub(super) async fn execute(
    command: Option<AccessCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        Some(AccessCommand::Accept { source }) => {
            change::make(Retry::Safe, Change::AcceptRanges(AcceptRangesRequest { source }), cluster, output)
                .await
        }
        None => output.show(&fetch(cluster).await?),
    }
}

pub(super) async fn fetch(cluster: &mut Cluster) -> Result<AccessOverview, Failure> {
    cluster.call(Retry::Safe, async |mut client| client.get_access(GetAccessRequest {}).await).await
}

impl View for AccessOverview {
    fn text(&self, _: u64) -> String {
        let rules = self.rules.iter().map(|it| {
            [
                it.name.clone(),
                it.mode.clone(),
                format!("{} of {}", it.applied, it.hosts),
                it.matched.to_string(),
                it.effect.clone(),
            ]
        });
        let sites = self.sites.iter().map(|site| {
            let it = site.counts.clone().unwrap_or_default();
            let [peak, requests, challenged, solved, limited] =
                [it.peak_per_second, it.requests, it.challenged, it.passes, it.limited]
                    .map(|it| it.to_string());
            [
                it.name,
                site.state.clone(),
                site.requests_per_second.map_or("none".to_owned(), |it| format!("{it}/s")),
                peak + "/s",
                requests,
                challenged,
                solved,
                limited,
            ]
        });
        let lists = self.lists.iter().map(|it| [it.name.clone(), it.ranges.to_string(), it.origin.clone()]);
        let sections = [
            (
                rules.len() + sites.len() == 0,
                "the policy has no access rules and no sites: `netguard access --help` has examples"
                    .to_owned(),
            ),
            (rules.len() > 0, table(["RULE", "MODE", "HOSTS", "MATCHED", "EFFECT"], rules)),
            (
                sites.len() > 0,
                table(
                    ["SITE", "STATE", "LIMIT", "PEAK", "REQUESTS", "CHALLENGED", "SOLVED", "LIMITED"],
                    sites,
                ),
            ),
            (!self.websites.is_empty(), websites_table(&self.websites)),
            (lists.len() > 0, table(["LIST", "RANGES", "FROM"], lists)),
            (!self.notes.is_empty(), self.notes.iter().map(|it| one_line(it)).collect::<Vec<_>>().join("\n")),
        ];
        sections
            .into_iter()
            .filter_map(|(is_shown, text)| is_shown.then_some(text))
            .collect::<Vec<_>>()
            .join("\n\n")
    }
}

/// Returns a table that says for each website whether it checks its visitors with NetGuard.
pub(super) fn websites_table(websites: &[WebsiteConnection]) -> String {
    let rows = websites.iter().map(|site| {
        let name = if site.name == Connection::ANY_SITE { "any" } else { &site.name };
        [name.to_owned(), site.state.replace('_', " "), site.hosts.join(", ")]
    });
    let table = table(["WEBSITE", "PROXY", "ON"], rows);
    if websites.iter().any(|site| site.name == Connection::ANY_SITE) {
        format!("{table}\n{}", Connection::ANY_SITE_NOTE)
    } else {
        table
    }
}
