//! `/ui/counts`: the numbers that the script shows beside the entries of the menu.

use crate::{
    parts::{attackers, short_count},
    problem::Problem,
    queries::{first_hosts, newest_attackers},
    session::Visitor,
};
use http::{HeaderName, header::CONTENT_TYPE};
use netguard_proto::v1::ListAlertsRequest;
use serde_json::json;

/// Alerts that are read, the most severe first.
const MAX_ALERTS: u32 = 100;

/// Answers with the count and its meaning for the address of each entry.
pub(super) async fn show(visitor: Visitor) -> Result<([(HeaderName, &'static str); 1], String), Problem> {
    let open = ListAlertsRequest { limit: MAX_ALERTS, ..ListAlertsRequest::default() };
    let ((in_force, _), alerts, (_, hosts)) = tokio::try_join!(
        visitor.decisions(newest_attackers(1)),
        visitor.alerts(open),
        visitor.hosts(first_hosts(0))
    )?;
    let waiting = alerts
        .alerts
        .iter()
        .filter(|it| it.state == "open" && it.silenced_by.is_none() && !it.needs_nobody());
    let counts = json!({
        "/ui/decisions": [short_count(attackers(&in_force)), "now"],
        "/ui/alerts": [short_count(waiting.count() as u64), "open"],
        "/ui/hosts": [short_count(hosts.attention.into()), "to check"],
    });
    Ok(([(CONTENT_TYPE, "application/json")], counts.to_string()))
}
