//! Writes the problems, logs and packs of a status as messages.

use crate::{
    conditions::HostCondition,
    content::IncompletePack,
    service::{host_logs::HostLog, to_u32},
};
use netguard_proto::v1;

impl From<HostCondition> for v1::HostCondition {
    fn from(found: HostCondition) -> Self {
        Self { condition: Some(found.condition.into()), hosts: found.hosts, named: found.named }
    }
}

impl From<HostLog> for v1::HostLog {
    fn from(log: HostLog) -> Self {
        Self { status: Some(log.status.into()), hosts: log.hosts, named: log.named }
    }
}

impl From<IncompletePack> for v1::IncompletePack {
    fn from(pack: IncompletePack) -> Self {
        Self { name: pack.name, off: to_u32(pack.off), example: pack.example }
    }
}
