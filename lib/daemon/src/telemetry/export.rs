//! Sends spans to a collector, and logs when that fails and when it works again.
//!
//! Invariants: only the library's thread for batches waits for the collector. After a failure the client is built
//! anew, so that certificates which were renewed or corrected are read without a restart.

mod transport;

use super::destination::Destination;
use opentelemetry_sdk::{
    Resource,
    error::{OTelSdkError, OTelSdkResult},
    trace::{SpanData, SpanExporter},
};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::runtime::Handle;
use transport::Client;

/// The exporter of a process.
#[derive(Debug)]
pub(super) struct Exporter {
    service: &'static str,
    destination: Destination,
    resource: Resource,
    runtime: Handle,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    client: Option<Client>,
    /// The error that was logged last, while exports fail.
    failure: Option<String>,
    /// Spans that were lost since an export succeeded.
    lost_spans: usize,
}

impl Exporter {
    /// Connects only when there are spans. Call it inside the runtime.
    pub(super) fn new(service: &'static str, destination: Destination) -> Self {
        let resource = Resource::builder_empty().build();
        Self { service, destination, resource, runtime: Handle::current(), state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn send(&self, batch: Vec<SpanData>) -> anyhow::Result<()> {
        let kept = self.state().client.take();
        let client = match kept {
            Some(client) => client,
            None => Client::new(self.service, &self.destination, &self.resource, &self.runtime)?,
        };
        client.send(batch).await?;
        self.state().client = Some(client);
        Ok(())
    }

    fn log_success(&self) {
        let mut state = self.state();
        if state.failure.take().is_some() {
            let lost_spans = std::mem::take(&mut state.lost_spans);
            tracing::info!(collector = %self.destination.address(), lost_spans, "traces are exported again");
        }
    }

    fn log_failure(&self, error: &str, spans: usize) {
        let mut state = self.state();
        state.lost_spans = state.lost_spans.saturating_add(spans);
        if state.failure.as_deref() != Some(error) {
            tracing::warn!(
                collector = %self.destination.address(),
                protocol = ?self.destination.protocol,
                %error,
                "cannot export traces; protection goes on. Check the collector, and the variables OTEL_EXPORTER_OTLP_*"
            );
            state.failure = Some(error.to_owned());
        }
    }
}

impl SpanExporter for Exporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let spans = batch.len();
        match self.send(batch).await {
            Ok(()) => {
                self.log_success();
                Ok(())
            }
            Err(error) => {
                // The advice for certificates names the setting of other connections.
                let error = format!("{error:#}").replace("`tls.ca_file`", "OTEL_EXPORTER_OTLP_CERTIFICATE");
                self.log_failure(&error, spans);
                Err(OTelSdkError::InternalFailure(error))
            }
        }
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.resource = resource.clone();
    }
}

#[cfg(test)]
mod tests;
