//! `bouncers`: clients that read decisions with an API key.

use super::change;
use crate::{
    Failure,
    args::BouncerCommand,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Format, Output, View, table},
};
use netguard_proto::{
    json::{Bouncers, NewBouncer},
    v1::{AddBouncerRequest, ListBouncersRequest, RemoveBouncerRequest, preview_request::Change},
};

impl View for NewBouncer {
    /// Returns only the key, so that `$(netguard bouncers add …)` works.
    fn text(&self, _: u64) -> String {
        crate::escape::one_line(&self.key).into_owned()
    }
}

impl View for Bouncers {
    fn text(&self, now: u64) -> String {
        let rows = self.bouncers.iter().map(|bouncer| {
            [
                if bouncer.ports.is_empty() {
                    bouncer.name.clone()
                } else {
                    format!("{} (ports: {})", bouncer.name, bouncer.ports)
                },
                ago(bouncer.last_seen_us, now),
                bouncer.address.clone(),
                bouncer.version.clone(),
                ago(bouncer.created_at_us, now),
                bouncer.created_by.clone(),
            ]
        });
        table(["BOUNCER", "SEEN", "FROM", "VERSION", "CREATED", "BY"], rows)
    }
}

pub(super) async fn execute(
    command: BouncerCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        BouncerCommand::Add { name, ports } => {
            let request =
                AddBouncerRequest { name, ports: ports.unwrap_or_default(), key_sha256: Vec::new() };
            // A repeated request would be refused, and the key in the first answer lost.
            let added = cluster
                .call(Retry::Never, async |mut client| client.add_bouncer(request.clone()).await)
                .await?;
            if output.format == Format::Table {
                output.remark(&format!("API key of bouncer {}, which is shown only once:", added.name));
            }
            output.show(&NewBouncer::from(added))
        }
        BouncerCommand::List => {
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_bouncers(ListBouncersRequest {}).await)
                .await?;
            output.show(&Bouncers::from(listed))
        }
        BouncerCommand::Delete { name } => {
            let request = RemoveBouncerRequest { name };
            change::make(Retry::Safe, Change::RemoveBouncer(request), cluster, output).await
        }
    }
}
