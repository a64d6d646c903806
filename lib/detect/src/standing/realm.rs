//! Groups the services that have the same accounts.

use netguard_core::logs::AccountService;
use serde::{Deserialize, Serialize};

/// Services that have the same accounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Realm {
    Ssh,
    Mail,
    Ftp,
    Mysql,
    Postgresql,
    /// HTTP Basic and tokens. Websites make no users.
    Web,
}

impl From<AccountService> for Realm {
    fn from(service: AccountService) -> Self {
        match service {
            AccountService::Smtp | AccountService::Mailbox => Self::Mail,
            AccountService::Ftp => Self::Ftp,
            AccountService::Mysql => Self::Mysql,
            AccountService::Postgresql => Self::Postgresql,
        }
    }
}
