//! `/ui/alerts?id=…`: one alert, what to do about it, and who was notified.

use super::{has_ended, place, severity_badge, state_badges};
use crate::{
    change::{Act, Change},
    parts::{DECISIONS, Moment, Place, Range, actor, alert_title, count, explain_link, page, prose},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::alert;
use netguard_core::pod::PodName;
use netguard_proto::json::{Alert, AlertDetails};

/// By how much the period of an alert's decisions is widened at both ends, in microseconds.
const MARGIN: u64 = 60_000_000;

pub(super) async fn show(visitor: &Visitor, id: u64) -> Result<Html, Problem> {
    let AlertDetails { alert, channels } = visitor.alert(id).await?;
    let alert = alert.ok_or(Problem::NotFound)?;
    let (now, problem) = (visitor.now, alert::Problem::of_kind(&alert.kind));
    let explained = match alert.named_sources.first().filter(|_| alert.kind == "model") {
        Some(source) => visitor.explain(source).await.ok(),
        None => None,
    };
    let main = html! {
        h1 #title data-part { (text(&alert_title(&alert))) }
        section #alert data-part {
            p { (severity_badge(&alert)) " " (state_badges(&alert, &html! { " " span.quiet { (handling(&alert, now)) } })) }
            dl {
                dt { "Latest report" } dd { (prose(&alert.summary)) }
                @if let Some(problem) = problem { dt { "What to do" } dd { (prose(problem.remedy)) } }
                @if let (Some(host), "compromised") = (&alert.host, alert.kind.as_str()) {
                    @if let Some(pod) = PodName::parse(host) {
                        dt { "Namespace" } dd { (text(&pod.namespace)) }
                        dt { "Workload" } dd { (text(&pod.workload)) }
                        dt { "Pod" } dd { (text(&pod.name)) }
                    } @else {
                        dt { "What to do" } dd { a href=(crate::parts::link("/ui/suspects", &[("host", host)])) { "Look at all indicators of this host" } }
                    }
                }
                @if crate::parts::is_of_honeytoken(&alert) {
                    dt { "What to do" } dd { "Find out who could read that place, and change the real secrets that are stored with it." }
                }
                @if alert.kind == "intel" { dt { "Earlier matches" } dd { a href="/ui/intel#matches" { "on the page Feeds" } } }
                dt { "Where" } dd { (place(&alert)) }
                dt { "Kind" } dd { code { (text(&alert.kind)) } }
                dt { "First" } dd { (now.clock(alert.first_at_us)) }
                dt { "Last" } dd { (now.clock(alert.last_at_us)) ", " (now.since(alert.last_at_us)) }
            }
            @if !has_ended(&alert) && !netguard_core::kind::Kind::is_name(&alert.kind) { (crate::parts::where_settings_are()) }
            @if visitor.may_operate() && !has_ended(&alert) { (actions(&alert)) }
        }
        section #points data-part {
            @if let Some(explained) = explained {
                div.head { h2 { "What is known now about " (text(&explained.query)) } a href="/ui/models" { "Models" } }
                ul.lines { @for note in explained.plain_notes() { li.capital { (prose(note)) } } }
                @if !explained.scores.is_empty() {
                    details {
                        summary { "Scores now" }
                        ul.lines { @for note in explained.score_notes() { li.capital { (prose(note)) } } }
                    }
                }
                p.hint { "Unusual is not always hostile, so a model never blocks. Your verdict counts on the page Quality." }
            }
        }
        div.columns {
            @if alert.sources > 0 { (attackers(&alert)) }
            section #notified data-part {
                div.head { h2 { "Who was notified" } a href="/ui/alerts#channels" { "Channels" } }
                @if channels.is_empty() { p.empty { "Nobody." } }
                ul.lines {
                    @for notice in &channels {
                        li {
                            (text(&notice.channel)) ": "
                            @if notice.delivered { "notified " (now.since(notice.first_at_us)) } @else { strong.bad { "not delivered yet" } }
                            @if notice.end_delivered { ", also that it is over" }
                        }
                    }
                }
            }
        }
    };
    Ok(page(visitor, Place::Alerts, "Alert", "alerts", &main))
}

/// Says who takes care of an alert, or how it ended.
fn handling(alert: &Alert, now: Moment) -> Html {
    html! {
        @match (alert.state.as_str(), &alert.acknowledged_by, &alert.resolved_by) {
            ("acknowledged", Some(person), _) => {
                "by " (actor(person))
                @if alert.acknowledged_until_us > 0 { " until " (now.clock(alert.acknowledged_until_us)) }
            }
            ("resolved", _, Some(person)) => {
                "by " (actor(person)) @if let Some(verdict) = &alert.verdict { " as " (text(verdict)) }
            }
            ("over", ..) => { "since " (now.clock(alert.ended_at_us)) }
            _ => {}
        }
    }
}

fn attackers(alert: &Alert) -> Html {
    let since = alert.first_at_us.saturating_sub(MARGIN).max(1);
    let period = Range::Between { since, until: alert.last_at_us.saturating_add(MARGIN) };
    let only = [("kind", alert.kind.as_str()), ("host", alert.host.as_deref().unwrap_or_default())];
    let others = alert.sources.saturating_sub(alert.named_sources.len() as u64);
    html! {
        section #sources data-part {
            div.head { h2 { @if alert.kind == "model" { "Sources" } @else { "Attackers" } } a href=(period.link(DECISIONS, &only)) { "List" } }
            ul.lines {
                @for source in &alert.named_sources { li { a href=(explain_link(source)) { (text(source)) } } }
                @if others > 0 { li.quiet { "and " (count(others)) " more" } }
            }
        }
    }
}

/// Returns links to previews of what the person can do about an alert.
fn actions(alert: &Alert) -> Html {
    let preview = |act| Change::new(act, alert.id.to_string()).preview_link();
    let silence = Change::new(Act::Silence, &alert.kind).with("host", alert.host.clone().unwrap_or_default());
    html! {
        p.actions {
            @if alert.state == "open" { a.button.primary href=(preview(Act::Acknowledge)) { "Acknowledge …" } }
            a.button href=(preview(Act::Resolve)) { "Resolve …" }
            a.button href=(silence.preview_link()) { "Silence …" }
        }
    }
}
