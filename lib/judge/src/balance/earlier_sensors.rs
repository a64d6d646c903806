//! Makes entries of what sensors up to 0.4.0 report.

use netguard_core::{
    balance::{Class, Entry},
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
};

/// These sensors repeat their objects and report no logins, so the cheaper of the fitting classes are chosen.
const CLASSES: [(Fact, Class); 5] = [
    (Fact::StrangerName, Class::Name),
    (Fact::StrangerProbe, Class::Application),
    (Fact::MissingScript, Class::DeadLink),
    (Fact::StrangerMinute, Class::QuickKeys),
    (Fact::Guess, Class::Password),
];

/// Iterates over the entries of a record. Failures need proof.
pub(crate) fn entries_of(record: &EvidenceRecord) -> impl Iterator<Item = Entry> {
    let service = record.attacked.filter(|_| record.entries.is_empty());
    let earlier = service.into_iter().flat_map(|service| translate(record, service.port));
    record
        .entries
        .iter()
        .copied()
        .chain(earlier)
        .filter(|entry| record.proof >= Proof::Handshake || !entry.class.is_failure())
}

fn translate(record: &EvidenceRecord, port: u16) -> Vec<Entry> {
    let mut entries = Vec::new();
    for (fact, objects) in &record.objects {
        let Some((_, class)) = CLASSES.into_iter().find(|(known, _)| known == fact) else { continue };
        for value in objects.exact_values() {
            // Accounts are numbered from 1.
            let object = (value & 0x7fff_ffff) as u32 + 1;
            entries.push(Entry { class, port, object, count: 1 });
        }
    }
    entries
}
