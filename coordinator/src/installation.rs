//! The id that distinguishes this cluster from all others at the targets of events and alerts.

use netguard_core::identity::Role;
use netguard_ledger::Ledger;
use sha2::{Digest as _, Sha256};

/// The name in the registry of the coordinator that created the cluster.
const FIRST_COORDINATOR: &str = "1";

/// Returns 16 hex digits, or an empty text before the cluster is initialised.
///
/// They are a digest of the cluster's name, the microsecond of its creation, and since version 5 its first random id. The
/// registry keeps that time for good, also after the first coordinator was removed or lost. `Ledger::id` would change with
/// each recovery, and the authorities with each rotation.
pub(crate) fn id(ledger: &Ledger) -> String {
    let Some(first) = ledger.agent(Role::Coordinator, FIRST_COORDINATOR) else { return String::new() };
    let digest = Sha256::new()
        .chain_update(first.enrolled_at.as_micros().to_be_bytes())
        .chain_update(ledger.cluster())
        .chain_update(ledger.first_id())
        .finalize();
    let number = digest.iter().take(8).fold(0, |number: u64, byte| (number << 8) | u64::from(*byte));
    format!("{number:016x}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{time::Timestamp, trace::TraceParent};
    use netguard_ledger::{Actor, Command, Request, RequestId};

    fn created_at(microseconds: u64) -> Ledger {
        let mut ledger = Ledger::new();
        let request = Request {
            id: RequestId(1),
            at: Timestamp::from_micros(microseconds),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command: Command::Initialise { cluster: "prod".to_owned(), never_block: Vec::new() },
        };
        ledger.apply(1, &request);
        ledger
    }

    #[test]
    fn clusters_of_the_same_name_differ_and_a_recovered_one_does_not() {
        let ledger = created_at(1_700_000_000_000_000);
        assert_eq!((id(&Ledger::new()).len(), id(&ledger).len()), (0, 16));
        assert_ne!(id(&ledger), id(&created_at(1_700_000_000_000_001)));
        let mut recovered = Ledger::from_bytes(&ledger.to_bytes().unwrap()).unwrap();
        recovered.start_new_incarnation(RequestId(2), "the disk was lost");
        assert_eq!(id(&recovered), id(&ledger));
    }
}
