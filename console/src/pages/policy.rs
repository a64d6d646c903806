//! `/ui/policy`: what holds, with the buttons that change it, and the earlier versions.

mod cards;
mod kinds;

use crate::{
    change::{
        Act, Change,
        policy::{Settings, settings_changed},
    },
    parts::{Column, Place, actor, head, link, page, setting_changes, table},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::extract::Query;
use maud::{Html, html};
use netguard_core::escape;
use netguard_proto::v1::PolicyDocument;
use serde::Deserialize;

/// Versions that coordinators store.
const STORED_VERSIONS: u64 = 16;
/// Changed settings that the list of versions names for each.
const MAX_NAMED: usize = 3;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Selection {
    /// The version to show with its changes. 0: the settings that hold.
    version: u64,
}

pub(super) async fn show(
    visitor: Visitor,
    Query(Selection { version }): Query<Selection>,
) -> Result<Html, Problem> {
    let current = visitor.policy(0).await?;
    let main = if version == 0 {
        settings(&visitor, &current).await
    } else {
        one_version(&visitor, version, &current).await?
    };
    Ok(page(&visitor, Place::Policy, "Policy", "policy", &main))
}

async fn settings(visitor: &Visitor, current: &PolicyDocument) -> Html {
    let settings = Settings::of(current);
    let (kinds, versions) =
        tokio::join!(kinds::card(visitor, current, &settings), versions(visitor, current));
    html! {
        (head(&html! { "Policy" }, &Html::default()))
        (cards::all(visitor, &settings))
        (kinds)
        section #policy data-part {
            div.head {
                h2 { "All settings" }
                @if visitor.is_owner() { a.button href=(Change::new(Act::EditPolicy, "").preview_link()) { "Edit the YAML …" } }
            }
            (yaml(current))
            (versions)
        }
    }
}

async fn one_version(visitor: &Visitor, version: u64, current: &PolicyDocument) -> Result<Html, Problem> {
    let shown = visitor.policy(version).await?;
    // The oldest version that is stored has none before it.
    let before = if version > 1 { visitor.policy(version - 1).await.ok() } else { None };
    let restore = Change::new(Act::RestorePolicy, version.to_string()).preview_link();
    let is_earlier = version != current.version;
    let controls = html! { @if is_earlier && visitor.is_owner() { a.button href=(restore) { "Go back to version " (version) " …" } } };
    Ok(html! {
        (head(&html! { "Policy, version " (version) }, &controls))
        section #version data-part {
            p.quiet { (author(visitor, &shown)) ". " @if is_earlier { "It does not hold any more." } }
            @if let Some(before) = &before { h2 { "What it changed" } (setting_changes(&settings_changed(&before.yaml, &shown.yaml))) }
            @if is_earlier { h2 { "What has changed since" } (setting_changes(&settings_changed(&shown.yaml, &current.yaml))) }
            (yaml(&shown))
        }
    })
}

fn yaml(policy: &PolicyDocument) -> Html {
    html! { details { summary { "As YAML" } pre tabindex="0" { (escape::lines(&policy.yaml)) } } }
}

fn author(visitor: &Visitor, policy: &PolicyDocument) -> Html {
    html! {
        @if policy.applied_at == 0 { "The defaults" }
        @else { (visitor.now.minute(policy.applied_at)) ", by " (actor(&policy.applied_by)) }
    }
}

/// Lists the stored versions, newest first, each with its date, its author and what it changed.
async fn versions(visitor: &Visitor, current: &PolicyDocument) -> Html {
    const COLUMNS: [Column; 3] =
        [Column::new("Version", "", ""), Column::new("Applied", "", ""), Column::new("Changed", "", "grows")];
    let mut all = vec![current.clone()];
    for version in (current.version.saturating_sub(STORED_VERSIONS - 1).max(1)..current.version).rev() {
        let Ok(earlier) = visitor.policy(version).await else { break };
        all.push(earlier);
    }
    let rows = html! {
        @for (place, it) in all.iter().enumerate() {
            @let changed = all.get(place + 1).map(|before| settings_changed(&before.yaml, &it.yaml)).unwrap_or_default();
            @let names: Vec<_> = changed.iter().take(MAX_NAMED).map(|change| change.setting.as_str()).collect();
            tr {
                th scope="row" { a href=(link("/ui/policy", &[("version", &it.version.to_string())])) { "Version " (it.version) } }
                td { (author(visitor, it)) }
                td.grows { (text(&names.join(", "))) @if changed.len() > MAX_NAMED { " and " (changed.len() - MAX_NAMED) " more" } }
            }
        }
    };
    table(&html! { "Versions, newest first" }, &COLUMNS, None, &rows)
}

#[cfg(test)]
mod tests;
