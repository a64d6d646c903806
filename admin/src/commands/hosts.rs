//! `hosts remove`, `rename`, `replace` and `label`.

use super::{change, preview, tokens};
use crate::{
    Failure,
    args::HostCommand,
    cluster::{Cluster, Retry},
    output::{Format, Output},
};
use netguard_proto::{
    json::NewToken,
    v1::{self, preview_request::Change},
};

pub(super) async fn execute(
    command: HostCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let change = match command {
        HostCommand::Remove { name } => Change::RemoveHost(v1::RemoveHostRequest { name }),
        HostCommand::Rename { name, to } => Change::RenameHost(v1::RenameHostRequest { name, to }),
        HostCommand::Label { name, labels, coordinator } => Change::LabelHost(v1::LabelHostRequest {
            name,
            labels: labels.into_iter().collect(),
            ahead: false,
            coordinator: coordinator.unwrap_or_default(),
        }),
        HostCommand::Replace { name, ttl, agents_only } => {
            return replace(
                v1::ReplaceHostRequest { name, ttl_seconds: ttl.unwrap_or_default(), agents_only },
                cluster,
                output,
            )
            .await;
        }
    };
    change::make(Retry::Safe, change, cluster, output).await
}

async fn replace(
    request: v1::ReplaceHostRequest,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    if output.is_preview {
        return preview::show(Change::ReplaceHost(request), cluster, output).await;
    }
    let created = NewToken::from(
        cluster.call(Retry::Never, async |mut client| client.replace_host(request.clone()).await).await?,
    );
    if output.format == Format::Table {
        output.remark(&format!("The present {} stays a member until this token is used.", request.name));
        tokens::introduce(&created, output);
    }
    output.show(&created)
}
