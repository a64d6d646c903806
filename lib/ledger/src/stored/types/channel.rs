//! The channels for alerts that admins have added.

use crate::StoredChannel;
use netguard_core::{
    alert::{AddedChannel, ChannelKind},
    event::Severity,
};

stored! { enum ChannelKind { Email, Slack, Teams, PagerDuty, Webhook } }

stored! {
    struct AddedChannel {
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

stored! { struct StoredChannel { settings: AddedChannel, added_by: String, version: u64 } }
