//! Whether payloads are parsed, which a group of the policy can change while the sensor runs.

use netguard_proto::v1::GroupSettings;
use tokio::sync::watch;

/// The setting `application` of this host, and that of its groups.
#[derive(Debug, Clone, Default)]
pub struct Payloads {
    pub(crate) own: bool,
    pub(crate) of_groups: Option<watch::Receiver<GroupSettings>>,
}

impl Payloads {
    pub(crate) fn are_parsed(&self) -> bool {
        self.of_groups.as_ref().and_then(|settings| settings.borrow().application).unwrap_or(self.own)
    }
}

impl PartialEq for Payloads {
    fn eq(&self, other: &Self) -> bool {
        self.are_parsed() == other.are_parsed()
    }
}

impl Eq for Payloads {}
