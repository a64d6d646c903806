//! Runs the conformance suite with the in-memory backend.

use netguard_responder::{backend::Memory, conformance};

#[tokio::test]
async fn memory_conforms() {
    conformance::suite(&mut Memory::default()).await;
}
