//! Gives the coordinators a copy of the alert channels and their credentials, for backups.

use netguard_client::coordinators::Coordinators;
use netguard_proto::v1::{ChannelBackup, relay_service_client::RelayServiceClient};
use serde_json::Value;
use std::{fs::File, io::Read as _, time::Duration};
use tokio::time::{sleep, timeout};

/// Coordinators keep the copy in memory until their next backup, so it is sent again.
const EVERY: Duration = Duration::from_secs(300);
const TIMEOUT: Duration = Duration::from_secs(10);

/// Larger files are bundles of public certificates, and are left out.
const MAX_FILE_BYTES: usize = 32 << 10;

pub(crate) async fn keep_sending(alerts: Value, coordinators: Coordinators) {
    loop {
        let alerts = alerts.clone();
        let sent = async {
            let channels = tokio::task::spawn_blocking(move || with_files(alerts)).await?;
            let (_, channel) = coordinators.connect().await?;
            anyhow::Ok(timeout(TIMEOUT, RelayServiceClient::new(channel).store_channels(channels)).await??)
        };
        let sent = sent
            .await
            .inspect_err(|error| tracing::debug!("the channels are not in the next backup: {error:#}"));
        sleep(if sent.is_ok() { EVERY } else { TIMEOUT }).await;
    }
}

/// Reads the files that the setting `alerts` names.
pub(crate) fn with_files(mut alerts: Value) -> ChannelBackup {
    let read = |path: &mut String| {
        let mut content = Vec::new();
        File::open(&path).ok()?.take(MAX_FILE_BYTES as u64).read_to_end(&mut content).ok()?;
        (content.len() < MAX_FILE_BYTES).then(|| (path.clone(), content))
    };
    let files = paths_in(&mut alerts).into_iter().filter_map(read).collect();
    ChannelBackup { alerts: alerts.to_string(), files, ..ChannelBackup::default() }
}

/// Returns the values of all settings that name a file.
pub fn paths_in(settings: &mut Value) -> Vec<&mut String> {
    match settings {
        Value::Array(items) => items.iter_mut().flat_map(paths_in).collect(),
        Value::Object(fields) => fields
            .iter_mut()
            .flat_map(|(key, value)| match value {
                Value::String(path) => Vec::from_iter(key.ends_with("file").then_some(path)),
                other if key.ends_with("_files") => other
                    .as_object_mut()
                    .into_iter()
                    .flat_map(|files| files.values_mut())
                    .filter_map(text)
                    .collect(),
                other => paths_in(other),
            })
            .collect(),
        _ => Vec::new(),
    }
}

const fn text(value: &mut Value) -> Option<&mut String> {
    if let Value::String(text) = value { Some(text) } else { None }
}
