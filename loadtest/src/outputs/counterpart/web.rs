//! Servers of the lab in place of Splunk's HTTP Event Collector and of a webhook.

use super::{Arrivals, Counterpart, Place, quoted_after};
use netguard_testkit::servers::{
    Listener,
    web::{self, Request, Response},
};
use serde_json::{Value, json};
use std::{
    fs,
    net::Ipv4Addr,
    os::unix::fs::PermissionsExt as _,
    sync::{Arc, Mutex, PoisonError},
};

#[derive(Debug)]
pub(super) struct Web {
    settings: Value,
    received: Arc<Mutex<Arrivals>>,
    _server: Listener,
}

impl Web {
    pub(super) async fn webhook() -> anyhow::Result<Self> {
        let (server, received) = serve("").await?;
        Ok(Self { settings: json!({ "to": "webhook", "url": server.url() }), received, _server: server })
    }

    pub(super) async fn splunk(place: &Place) -> anyhow::Result<Self> {
        let (server, received) = serve(r#"{"text":"Success","code":0}"#).await?;
        let token = place.write("token", "lab")?;
        fs::set_permissions(&token, fs::Permissions::from_mode(0o600))?;
        let settings = json!({ "to": "splunk", "url": server.url(), "token_file": token });
        Ok(Self { settings, received, _server: server })
    }
}

/// Counts the events in each request.
async fn serve(answer: &'static str) -> anyhow::Result<(Listener, Arc<Mutex<Arrivals>>)> {
    let received: Arc<Mutex<Arrivals>> = Arc::default();
    let counted = Arc::clone(&received);
    let server = web::start((Ipv4Addr::LOCALHOST, 0), move |Request { body, .. }| {
        let mut all = counted.lock().unwrap_or_else(PoisonError::into_inner);
        for (id, count) in quoted_after(&String::from_utf8_lossy(&body), "\"event_id\":\"") {
            *all.entry(id).or_default() += count;
        }
        Response::new(200, answer)
    });
    Ok((server.await?, received))
}

impl Counterpart for Web {
    fn settings(&self) -> Value {
        self.settings.clone()
    }

    fn events(&self) -> anyhow::Result<Arrivals> {
        Ok(self.received.lock().unwrap_or_else(PoisonError::into_inner).clone())
    }

    fn check(&mut self) -> anyhow::Result<()> {
        Ok(())
    }
}
