//! The alert about an attack is acknowledged and resolved.

use super::desk::{DEADLINE, Desk};
use anyhow::ensure;
use netguard_proto::v1::ListAlertsRequest;
use netguard_testkit::waiting::Wait;
use std::net::Ipv4Addr;

pub(super) async fn check(desk: &Desk<'_>, attacker: Ipv4Addr) -> anyhow::Result<()> {
    let wait = Wait::at_most(DEADLINE);
    let id = loop {
        let listed = desk.admin.call("alerts", |mut client| async move {
            let source = attacker.to_string();
            client.list_alerts(ListAlertsRequest { source, ..ListAlertsRequest::default() }).await
        });
        if let Some(alert) = listed.await?.alerts.first() {
            break alert.id;
        }
        ensure!(wait.pause().await, "no open alert is about {attacker}");
    };
    let (label, did) = (format!("Acknowledge alert {id}"), format!("acknowledged alert {id}"));
    desk.make(&format!("acknowledge&what={id}"), &[], (&label, &did)).await?;
    let (label, did) =
        (format!("Resolve alert {id} as real, but harmless"), format!("resolved alert {id} as harmless"));
    desk.make(&format!("resolve&what={id}"), &[("as", "harmless")], (&label, &did)).await
}
