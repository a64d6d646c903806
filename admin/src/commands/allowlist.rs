//! `allowlist`: the addresses that must never be blocked.

use super::{
    allowlist_file::{self, AddOptions},
    change,
    request::parse_prefix,
};
use crate::{
    Failure,
    args::AllowlistCommand,
    cluster::{Cluster, Retry},
    escape,
    moment::{ago, cluster_now, time_after, time_left},
    output::{Output, View, table, terminal},
};
use netguard_core::net::dns_name;
use netguard_intel::Indicator;
use netguard_proto::{
    json::{Allowlist, AllowlistCheck, AllowlistEntry},
    v1::{
        self, CheckAllowlistRequest, ListAllowlistRequest, RemoveAllowlistRequest, preview_request::Change,
    },
};

/// Entries per request.
const PAGE_SIZE: u32 = 5_000;

impl View for Allowlist {
    fn text(&self, now: u64) -> String {
        let mut entries: Vec<&AllowlistEntry> = self.entries.iter().collect();
        if terminal::width().is_some() {
            entries.sort_by_key(|entry| entry.never_block);
        }
        let rows = entries.into_iter().map(|entry| {
            [
                entry.prefix.clone(),
                if entry.never_block { "never-block" } else { "operator" }.to_owned(),
                if entry.expires_at_us == 0 {
                    "no expiry".to_owned()
                } else {
                    time_left(entry.expires_at_us, now)
                },
                ago(entry.added_at_us, now),
                entry.added_by.clone(),
                entry.reason.clone(),
            ]
        });
        table(["PREFIX", "LIST", "LEFT", "ADDED", "BY", "REASON"], rows)
    }
}

impl View for AllowlistCheck {
    fn text(&self, _: u64) -> String {
        let because = escape::one_line(&self.because);
        match (self.allowed, because.is_empty()) {
            (true, _) => format!("{} is never blocked: {because}", self.prefix),
            (false, true) => format!("{} can be blocked: no entry of the allowlist overlaps it", self.prefix),
            (false, false) => format!("{} can be blocked: {because}", self.prefix),
        }
    }
}

pub(super) async fn execute(
    command: AllowlistCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        AllowlistCommand::Add { from: Some(file), format, column, reason, ttl, wide, .. } => {
            allowlist_file::add(&file, format, &AddOptions { column, reason, ttl, wide }, cluster, output)
                .await
        }
        AllowlistCommand::Add { prefix, reason, ttl, wide, .. } => {
            let is_url = |text: &&String| matches!(Indicator::parse(text), Some(Indicator::Url(_)));
            if let Some(name) = prefix.iter().find(is_url) {
                return Err(Failure::usage(format!(
                    "{name:?} is not an address, prefix or DNS name. To except it from a feed, use `netguard feeds set FEED --except`"
                )));
            }
            prefix.iter().try_for_each(|prefix| check_entry(prefix))?;
            let expires_at = match ttl {
                Some(ttl) => time_after(cluster_now(cluster).await?, ttl),
                None => 0,
            };
            for prefix in prefix {
                let entry = v1::AllowlistEntry {
                    prefix,
                    reason: reason.clone(),
                    expires_at,
                    wide,
                    ..Default::default()
                };
                change::make(Retry::Safe, Change::AddAllowlist(entry), cluster, output).await?;
            }
            Ok(())
        }
        AllowlistCommand::Remove { prefix } => {
            check_entry(&prefix)?;
            let request = RemoveAllowlistRequest { prefix };
            change::make(Retry::Safe, Change::RemoveAllowlist(request), cluster, output).await
        }
        AllowlistCommand::List => output.show(&fetch(cluster).await?),
        AllowlistCommand::Check { prefix } => {
            check_entry(&prefix)?;
            let request = CheckAllowlistRequest { prefix: prefix.clone() };
            let checked = cluster
                .call(Retry::Safe, async |mut client| client.check_allowlist(request.clone()).await)
                .await?;
            output.show(&AllowlistCheck::new(prefix, checked))
        }
    }
}

/// Errors: the text is neither a prefix nor a DNS name.
pub(super) fn check_entry(text: &str) -> Result<(), Failure> {
    if dns_name(text).is_some() { Ok(()) } else { parse_prefix(text).map(drop) }
}

pub(super) async fn fetch(cluster: &mut Cluster) -> Result<Allowlist, Failure> {
    let mut list = Allowlist::default();
    let mut request = ListAllowlistRequest { limit: PAGE_SIZE, page: String::new() };
    loop {
        let page = cluster
            .call(Retry::Safe, async |mut client| client.list_allowlist(request.clone()).await)
            .await?;
        list.entries.extend(page.entries.into_iter().map(AllowlistEntry::from));
        list.revision = page.revision;
        if page.next_page.is_empty() || page.next_page == request.page {
            return Ok(list);
        }
        request.page = page.next_page;
    }
}
