//! Writes the Events that `kubectl describe pod` shows.

use crate::{
    map::Pod,
    request::{ApiError, answer},
};
use futures_util::future::BoxFuture;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::{
    Client,
    runtime::events::{Event, EventType, Recorder, Reporter},
};
use netguard_core::escape::beginning;
use std::fmt;

/// The longest note that the API server accepts, in bytes.
const MAX_NOTE: usize = 1_024;

/// Writes Events about pods. A repeated one only increases the count of the first.
#[derive(Clone)]
pub struct PodEvents(Recorder);

impl fmt::Debug for PodEvents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PodEvents")
    }
}

impl PodEvents {
    #[must_use]
    pub fn new(client: Client) -> Self {
        Self(Recorder::new(client, Reporter { controller: "netguard".to_owned(), instance: None }))
    }

    /// Warns that a pod has scanned.
    ///
    /// Errors: see [`ApiError`].
    pub fn warn_of_scan(
        &self,
        pod: &Pod,
        is_blocked: bool,
        note: String,
    ) -> BoxFuture<'_, Result<(), ApiError>> {
        let (reason, action) =
            if is_blocked { ("NetworkScanBlocked", "Block") } else { ("NetworkScan", "Alert") };
        let event = Event {
            type_: EventType::Warning,
            reason: reason.to_owned(),
            note: Some(beginning(&note, MAX_NOTE).to_owned()),
            action: action.to_owned(),
            secondary: None,
        };
        let regarding = ObjectReference {
            api_version: Some("v1".to_owned()),
            kind: Some("Pod".to_owned()),
            namespace: Some(pod.name.namespace.clone()),
            name: Some(pod.name.name.clone()),
            uid: Some(pod.uid.clone()),
            ..ObjectReference::default()
        };
        Box::pin(async move { answer(self.0.publish(&event, &regarding)).await })
    }
}
