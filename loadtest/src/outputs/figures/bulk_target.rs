//! A search engine that only counts documents, so that it needs few resources itself.

use netguard_testkit::servers::{
    Listener,
    web::{self, Request, Response},
};
use serde_json::json;
use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

const CREATED: &str = r#"{"create":{"status":201}}"#;

/// A target for `_bulk`. It keeps its count while it is stopped.
#[derive(Debug)]
pub(super) struct BulkTarget {
    address: SocketAddr,
    received: Arc<Received>,
    server: Option<Listener>,
}

#[derive(Debug, Default)]
struct Received {
    events: AtomicU64,
    last_document: Mutex<Vec<u8>>,
}

impl BulkTarget {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let received = Arc::default();
        let server = serve((Ipv4Addr::LOCALHOST, 0).into(), Arc::clone(&received)).await?;
        Ok(Self { address: server.address, received, server: Some(server) })
    }

    pub(super) fn port(&self) -> u16 {
        self.address.port()
    }

    /// Returns the number of documents that were created.
    pub(super) fn events(&self) -> u64 {
        self.received.events.load(Relaxed)
    }

    pub(super) fn last_document(&self) -> Vec<u8> {
        self.received.last_document.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Refuses connections until [`listen`](Self::listen).
    pub(super) fn stop(&mut self) {
        self.server = None;
    }

    pub(super) async fn listen(&mut self) -> anyhow::Result<()> {
        self.server = Some(serve(self.address, Arc::clone(&self.received)).await?);
        Ok(())
    }
}

async fn serve(address: SocketAddr, received: Arc<Received>) -> anyhow::Result<Listener> {
    // The version of this index template is higher than that of the relay's own, so the relay does not replace it.
    let template = json!({ "version": { "number": "8.0.0" },
        "index_templates": [{ "name": "netguard", "index_template": { "version": 1_000_000 } }] })
    .to_string();
    let answer = move |Request { line, body, .. }: Request| {
        if !line.starts_with("POST ") {
            return Response::new(200, template.clone());
        }
        // Each document follows a line with its action.
        let documents = body.iter().filter(|byte| **byte == b'\n').count() / 2;
        let last = body.trim_ascii_end().rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        last.clone_into(&mut received.last_document.lock().unwrap_or_else(PoisonError::into_inner));
        received.events.fetch_add(documents as u64, Relaxed);
        let items = vec![CREATED; documents].join(",");
        Response::new(200, format!("{{\"took\":1,\"errors\":false,\"items\":[{items}]}}"))
    };
    Ok(web::start(address, answer).await?)
}
