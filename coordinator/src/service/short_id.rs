//! Finds a decision by the last digits of its id, as `blocklist` shows them. The ids of an import differ only there.

use super::{Service, error::ServiceError};
use netguard_proto::json::SHORT_ID_DIGITS;
use std::collections::BTreeSet;

impl Service {
    /// Returns the complete id if `what` is a short one, and otherwise `what`.
    pub(crate) async fn complete_id(&self, what: &str) -> Result<String, ServiceError> {
        let Some(end) = u128::from_str_radix(what, 16).ok().filter(|_| what.len() == SHORT_ID_DIGITS) else {
            return Ok(what.to_owned());
        };
        let found = self.search(move |ledger| {
            let all = ledger.decisions().chain(ledger.ended_decisions().map(|ended| &ended.decision));
            all.map(|decision| decision.id)
                .filter(|id| id.0 % (1 << (4 * SHORT_ID_DIGITS)) == end)
                .collect::<BTreeSet<_>>()
        });
        match Vec::from_iter(found.await?).as_slice() {
            [id] => Ok(id.to_string()),
            [] => Err(ServiceError::not_found(format!("no decision has an id that ends in {what}"))),
            _ => Err(ServiceError::invalid(format!(
                "several ids end in {what}: `netguard -o json blocklist` shows the complete ones"
            ))),
        }
    }
}
