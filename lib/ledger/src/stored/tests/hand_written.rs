//! The sample values of the formats that are written by hand.

use super::samples::{Numbers, Sample};
use crate::stored::{
    in_version::Checked,
    standard::Map,
    types::{
        decision::{DecisionFields, SimulatedFlag, with_cause_from_reason},
        kind::KindNumber,
        policy::TrustedPrefix,
    },
};
use netguard_core::{
    decision::{Decision, SimulationCause},
    kind::Kind,
    net::{AddressSet, Prefix, PrefixMap},
    policy::Source,
    subject::SubjectName,
};

impl Sample for Prefix {
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
        let texts = [format!("192.0.{}.0/24", numbers.next()), format!("2001:db8::{}", numbers.next())];
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }
}

impl<V: Sample> Sample for PrefixMap<V> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        Map::<Prefix, V>::samples(version, numbers).into_iter().map(PrefixMap::from).collect()
    }
}

impl Sample for AddressSet {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self> {
        vec![Prefix::samples(version, numbers).into_iter().collect()]
    }
}

impl Sample for TrustedPrefix {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Source> {
        Prefix::samples(version, numbers).into_iter().map(Source::Prefix).collect()
    }
}

/// The built-in kinds of version 3, and since version 4 a rule of a pack. Further kinds are stored by name, so they
/// do not change the format.
impl Sample for Kind {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self> {
        if version == 3 {
            return KindNumber::samples(version, numbers);
        }
        let rule = Self::from_name(&format!("acme/rule-{}", numbers.next()));
        let first = Self::BUILT_IN.iter().filter(|kind| Checked::new(*kind, 3).is_ok());
        first.chain([&rule]).cloned().collect()
    }
}

impl Sample for SubjectName {
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
        vec![Self::new(&format!("é{}", numbers.next())).unwrap()]
    }
}

impl Sample for Decision {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self> {
        let samples = DecisionFields::samples(version, numbers);
        if version > 3 {
            return samples;
        }
        // The digest of version 3 contains the name that the field has there.
        let name = numbers.names.iter_mut().rfind(|name| **name == "simulated_because").unwrap();
        *name = "simulated";
        samples.into_iter().map(with_cause_from_reason).collect()
    }
}

impl Sample for SimulatedFlag {
    fn samples(_: u16, _: &mut Numbers) -> Vec<Self::Domain> {
        vec![None, Some(SimulationCause::Policy)]
    }
}
