//! The command `enroll` of sensors, responders, decoys, relays and consoles.

use super::JoinOptions;
use crate::remark;
use netguard_client::enrolment::enrol_client;
use netguard_core::identity::Role;
use std::path::Path;

/// The options of `enroll`, except the directory, whose default differs for each role.
#[derive(Debug, clap::Args)]
pub struct EnrolOptions {
    #[command(flatten)]
    joining: JoinOptions,
    /// The id to request for this host; the token may prescribe another [default: the host name]
    #[arg(long)]
    id: Option<String>,
}

impl EnrolOptions {
    /// Stores a new identity of `role` in `data_dir`, and prints its name.
    ///
    /// Errors: the directory has an identity already, or no coordinator has issued one.
    pub async fn run(&self, role: Role, data_dir: &Path) -> anyhow::Result<()> {
        let directory = data_dir.join("identity");
        let request = async |server: &str, credential| {
            enrol_client(server, credential, role, self.id.as_deref(), &directory).await
        };
        let identity = self.joining.enrol(&directory, request).await?;
        remark!("enrolled as {} in {}", identity.spiffe.uri, data_dir.display());
        Ok(())
    }
}
