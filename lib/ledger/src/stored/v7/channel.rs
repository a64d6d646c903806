//! Added channels for alerts as version 7 stores them.

use crate as ledger;
use crate::stored::v4::Severity;
use netguard_core::alert;

stored! { pub enum ChannelKind for alert::ChannelKind { Email, Slack, Teams, PagerDuty, Webhook } }

stored! {
    pub struct AddedChannel for alert::AddedChannel {
        name: String,
        kind: ChannelKind,
        address: String,
        secret: String,
        recipients: Vec<String>,
        from: String,
        user: String,
        without_tls: bool,
        severity: Option<Severity>,
    }
}

stored! { pub struct StoredChannel for ledger::StoredChannel { settings: AddedChannel, added_by: String, version: u64 } }
