//! What a login adds to the evidence about its source.

use netguard_core::{
    decision::Proof,
    evidence::{Distinct, EvidenceRecord, Fact},
    subject::Service,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginEvidence {
    /// A refusal that is the guess with this number, or the first of a day at a service that never accepted the source.
    Refused { guess: Option<u64>, is_first: bool },
    /// A first connection to a service, which ended without a login.
    Abandoned,
    /// The source has turned out to use or to check a service that was reported.
    Excused,
}

impl LoginEvidence {
    /// Adds the evidence to the record about its source. Without proof, only guesses count.
    pub fn add_to(self, record: &mut EvidenceRecord, service: Service, is_proven: bool) {
        let endpoint = Distinct::value_of_endpoint(service.address, service.port);
        if let Self::Refused { guess: Some(guess), .. } = self {
            record.count_object(if is_proven { Fact::Guess } else { Fact::UnprovenGuess }, guess);
            record.add_attacked(service.protocol, service.port);
        }
        match self {
            _ if !is_proven => {}
            Self::Refused { is_first, .. } => {
                record.proof = record.proof.max(Proof::Handshake);
                if is_first {
                    record.count_object(Fact::FirstRefusal, endpoint);
                    record.count_object(Fact::FirstFailedLogin, endpoint);
                }
            }
            Self::Abandoned => record.count_object(Fact::FirstFailedLogin, endpoint),
            Self::Excused => record.counters.add(Fact::ExcusedEndpoint, 1),
        }
    }
}
