//! Posts alerts as JSON, signed like events.

use super::{Channel, Sent};
use crate::{alert::notice::Notice, output::Webhook};

#[tonic::async_trait]
impl Channel for Webhook {
    fn check(&self) -> anyhow::Result<()> {
        self.check_secrets()
    }

    async fn reach(&self) -> Result<(), String> {
        self.reach_server().await
    }

    async fn ping(&self) -> Result<(), String> {
        self.head().await.map(drop)
    }

    async fn send(&self, notice: &Notice) -> Sent {
        match serde_json::to_vec(notice) {
            Ok(body) => self.post(&notice.id, body).await.into(),
            Err(error) => Sent::Refused { why: error.to_string() },
        }
    }
}
