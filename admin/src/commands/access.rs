//! `access` and `proxy-config`: who may reach ports and websites.

use super::change;
use crate::{
    Failure,
    args::AccessCommand,
    cluster::{Cluster, Retry},
    output::{Output, View, table},
};
use netguard_access::{Proxy, nginx};
use netguard_core::escape::one_line;
use netguard_proto::v1::{AcceptRangesRequest, AccessOverview, GetAccessRequest, preview_request::Change};
use serde::Serialize;
use std::path::Path;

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

async fn fetch(cluster: &mut Cluster) -> Result<AccessOverview, Failure> {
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
                "the policy has no access rules and no sites: `netguard-admin access --help` has examples"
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

#[derive(Serialize)]
struct ProxyConfig {
    snippets: Vec<Snippet>,
    warnings: Vec<String>,
}

#[derive(Serialize)]
struct Snippet {
    place: String,
    lines: String,
}

impl View for ProxyConfig {
    fn text(&self, _: u64) -> String {
        self.snippets
            .iter()
            .map(|it| format!("### {}\n{}", it.place, it.lines))
            .collect::<Vec<_>>()
            .join("\n")
    }
}

pub(super) async fn proxy_config(
    proxy: Proxy,
    responder: &str,
    nginx_config: &Path,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let snippets = proxy.snippets(responder, &fetch(cluster).await?.fronts);
    let shown = ProxyConfig {
        snippets: snippets.into_iter().map(|it| Snippet { place: it.place, lines: it.lines }).collect(),
        warnings: if proxy == Proxy::Nginx { check_nginx(nginx_config) } else { Vec::new() },
    };
    output.show(&shown)?;
    // They come last, so that they stay on the screen.
    for warning in &shown.warnings {
        output.remark(&format!("Warning: {}", one_line(warning)));
    }
    Ok(())
}

/// Returns a warning for each directive with which the lines would not be safe.
fn check_nginx(file: &Path) -> Vec<String> {
    let configuration = nginx::Configuration::read(file);
    let conflicts = configuration.conflicts(nginx::Lines::InEachServer);
    let unchecked = configuration.failure().map(|why| {
        format!(
            "nginx's configuration could not be checked ({why}): name its main file with --nginx-config, or look for \
             `satisfy any` and `auth_request` in the output of `nginx -T` before you add these lines"
        )
    });
    conflicts
        .iter()
        .map(|conflict| format!("if every `server` gets these lines: {conflict}"))
        .chain(unchecked)
        .collect()
}
