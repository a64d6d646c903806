//! `/ui/allowlist`: what is never blocked, why, and how to end that.

use crate::{
    change::{Act, Change},
    parts::{Column, Place, actor, explain_link, head, link, page, table},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::extract::Query;
use maud::{Html, html};
use netguard_proto::{json::AllowlistEntry, v1::ListAllowlistRequest};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// Entries on a page.
const PAGE: u32 = 250;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Selection {
    /// Where the page begins, as the page before it says.
    page: String,
}

pub(super) async fn show(
    visitor: Visitor,
    Query(Selection { page: start }): Query<Selection>,
) -> Result<Html, Problem> {
    let (entries, next) = visitor.allowlist(ListAllowlistRequest { limit: PAGE, page: start }).await?;
    let (computed, added): (Vec<_>, Vec<_>) = entries.iter().partition(|entry| entry.never_block);
    let main = html! {
        (head(&html! { "Allowlist" }, &html! {
            @if visitor.may_operate() { a.button.primary href=(Change::new(Act::Allow, "").preview_link()) { "Add an address …" } }
        }))
        section #allowlist data-part {
            h2 { "Added by users" }
            @if added.is_empty() { p.empty { "None on this page." } } @else { (by_people(&visitor, &added)) }
        }
        section #computed data-part {
            @if !computed.is_empty() { h2 { "Needed by NetGuard" } (by_cluster(&computed)) }
        }
        @if !next.is_empty() {
            p { a.button rel="next" href=(link("/ui/allowlist", &[("page", &next)])) { "Next page" } }
        }
    };
    Ok(page(&visitor, Place::Allowlist, "Allowlist", "allowlist", &main))
}

fn by_people(visitor: &Visitor, entries: &[&AllowlistEntry]) -> Html {
    let mut columns = vec![
        Column::new("Address or prefix", "", ""),
        Column::new("Why", "", "grows"),
        Column::new("Added by", "", "wide"),
        Column::new("Ends", "", ""),
    ];
    columns.extend(visitor.may_operate().then_some(Column::new("Change", "", "")));
    let rows = html! {
        @for entry in entries {
            tr {
                th scope="row" { a href=(explain_link(&entry.prefix)) { (text(&entry.prefix)) } }
                td.grows { (text(&entry.reason)) }
                td.wide { (actor(&entry.added_by)) @if entry.added_at_us > 0 { ", " (visitor.now.since(entry.added_at_us)) } }
                td { (visitor.now.until(entry.expires_at_us)) }
                @if visitor.may_operate() {
                    td {
                        a.button href=(Change::new(Act::Disallow, &entry.prefix).preview_link()) {
                            "Remove" span.hidden { " " (text(&entry.prefix)) } " …"
                        }
                    }
                }
            }
        }
    };
    table(&html! { "No host blocks these, whatever they do." }, &columns, None, &rows)
}

/// Lists what the cluster computes again and again, such as the addresses of coordinators. An address that several of them name
/// has one row.
fn by_cluster(entries: &[&AllowlistEntry]) -> Html {
    const COLUMNS: [Column; 3] = [
        Column::new("Address or prefix", "", ""),
        Column::new("Why", "", "grows"),
        Column::new("Named by", "", ""),
    ];
    let mut grouped: BTreeMap<&str, (BTreeSet<&str>, Vec<&str>)> = BTreeMap::new();
    for entry in entries {
        let (reasons, owners) = grouped.entry(entry.prefix.as_str()).or_default();
        reasons.insert(entry.reason.as_str());
        owners.push(entry.added_by.as_str());
    }
    let rows = html! {
        @for (prefix, (reasons, owners)) in grouped {
            tr {
                th scope="row" { a href=(explain_link(prefix)) { (text(prefix)) } }
                td.grows { (text(&Vec::from_iter(reasons).join("; "))) }
                td.quiet { @if let [owner] = owners.as_slice() { (text(owner)) } @else { "the coordinators" } }
            }
        }
    };
    table(&html! { "NetGuard keeps these up to date, and they cannot be removed." }, &COLUMNS, None, &rows)
}

#[cfg(test)]
mod tests {
    use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE, session};
    use netguard_proto::v1;

    #[tokio::test]
    async fn an_exemption_can_be_ended_but_not_one_that_the_cluster_needs() {
        let fake = FakeCoordinator::start().await;
        fake.answer("ListAllowlist", |request: v1::ListAllowlistRequest| {
            let entry = |prefix: &str, never_block| v1::AllowlistEntry {
                prefix: prefix.into(),
                reason: HOSTILE.into(),
                added_by: HOSTILE.into(),
                added_at: AT,
                never_block,
                ..v1::AllowlistEntry::default()
            };
            let entries =
                vec![entry("198.51.100.0/24", false), entry("10.0.0.1", true), entry("10.0.0.1", true)];
            let next_page = if request.page.is_empty() { "p2".to_owned() } else { String::new() };
            Ok(v1::ListAllowlistResponse { entries, next_page, revision: 5 })
        });
        let browser = Browser::open(&fake).await;
        let page = browser.get("/ui/allowlist").await;
        assert!(page.body.contains("act=disallow&amp;what=198.51.100.0%2F24"), "{}", page.body);
        assert!(!page.body.contains("what=10.0.0.1\">Remove"), "{}", page.body);
        assert_eq!(page.text().matches("10.0.0.1").count(), 1, "{}", page.text());
        assert!(page.body.contains("/ui/allowlist?page=p2"), "{}", page.body);
        assert!(!page.body.contains("<script>alert"), "{}", page.body);
        assert!(!browser.get("/ui/allowlist?page=p2").await.text().contains("Next page"));
        fake.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:viewer")));
        assert!(!browser.get("/ui/allowlist").await.body.contains("/ui/preview"));
    }
}
