//! Limits the rate of decisions that are mainly based on a single sensor. The ledger limits their number.
//!
//! A compromised sensor could use up the cluster's cap of new decisions, which would leave all others unprotected.
//! Invariant: decisions based on a single sensor use at most half of the cap, so that the other half remains for all
//! others. Each [`Budget`] is counted by itself.

use netguard_core::{
    decision::{Budget, SimulationCause, Target},
    policy::Policy,
    time::Timestamp,
};
use netguard_judge::Proposal;
use std::collections::HashMap;

const MINUTE_SECONDS: u64 = 60;

/// The decisions of the current minute that are based on a single sensor.
#[derive(Debug, Default)]
pub(super) struct SingleSensorLimit {
    minute: u64,
    /// There are at most two entries for each sensor with evidence in this minute.
    counts: HashMap<(String, Budget), u32>,
}

impl SingleSensorLimit {
    /// Counts a proposal that is based on a single sensor. Returns the cause to simulate it if the sensor has reached
    /// its limit. Each of the cluster's `judges` gets an equal part of the limit. If the cluster has only one sensor,
    /// there is no limit.
    pub(super) fn check(
        &mut self,
        proposal: &Proposal,
        policy: &Policy,
        (sensors, judges): (usize, usize),
        now: Timestamp,
    ) -> Option<SimulationCause> {
        let only = proposal.sensors.first().filter(|_| proposal.sensors.len() == 1);
        let (Some(sensor), Target::Source(_) | Target::SourceAt(_, _), false) =
            (proposal.witness.as_ref().or(only), proposal.target, proposal.is_simulated())
        else {
            return None;
        };
        if sensors <= 1 {
            return None;
        }
        let minute = now.as_secs() / MINUTE_SECONDS;
        if self.minute != minute {
            (self.minute, self.counts) = (minute, HashMap::new());
        }
        let judges = u32::try_from(judges).unwrap_or(u32::MAX).max(1);
        let limit = (policy.max_new_decisions_per_minute / 2 / judges).max(1);
        let count =
            self.counts.entry((sensor.clone(), Budget::of(proposal.verb, proposal.proof))).or_default();
        if *count >= limit {
            return Some(SimulationCause::SingleSensor { sensor: sensor.clone(), limit });
        }
        *count += 1;
        None
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use netguard_core::{
        decision::{Proof, Verb},
        kind::Kind,
        net::Prefix,
        trace::TraceParent,
    };
    use std::time::Duration;

    const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

    pub(in super::super) fn proposal(source: u32, sensors: &[&str]) -> Proposal {
        Proposal {
            verb: Verb::Block,
            target: Target::Source(Prefix::host(std::net::Ipv4Addr::from(source).into())),
            kinds: vec![Kind::PortScan],
            score: Default::default(),
            proof: Proof::Handshake,
            sensors: sensors.iter().map(|sensor| (*sensor).to_owned()).collect(),
            sample_flows: Vec::new(),
            reason: "tried 20 ports".to_owned(),
            ttl: Duration::from_secs(600),
            simulated_because: None,
            trace: TraceParent::default(),
            batches: Vec::new(),
            first_packet_at: NOW,
            threshold_at: NOW,
            service: None,
            behaviour: None,
            served_by: Vec::new(),
            witness: None,
        }
    }

    /// Returns how many of 1,000 proposals are enforced.
    fn enforced_count(
        limit: &mut SingleSensorLimit,
        sensors: &[&str],
        fleet: (usize, usize),
        now: Timestamp,
    ) -> usize {
        let is_enforced =
            |source: &u32| limit.check(&proposal(*source, sensors), &Policy::default(), fleet, now).is_none();
        (0..1_000).filter(is_enforced).count()
    }

    #[test]
    fn a_single_sensor_gets_at_most_half_of_the_cap() {
        let mut limit = SingleSensorLimit::default();
        let later = NOW.saturating_add(Duration::from_secs(60));
        assert_eq!(
            enforced_count(&mut limit, &["a"], (9, 3), NOW),
            100,
            "half of 600 a minute, at one of three judges"
        );
        assert_eq!(enforced_count(&mut limit, &["b"], (9, 3), NOW), 100, "each sensor has its own limit");
        assert_eq!(enforced_count(&mut limit, &["a", "b"], (9, 3), NOW), 1_000, "two sensors agree");
        assert_eq!(enforced_count(&mut limit, &["a"], (9, 3), later), 100);
        assert_eq!(enforced_count(&mut limit, &["a"], (1, 1), later), 1_000, "there is no other sensor");
    }

    #[test]
    fn forged_packets_leave_a_sensor_its_limit_for_proven_sources() {
        let mut limit = SingleSensorLimit::default();
        for source in 0..1_000 {
            let forged = Proposal { verb: Verb::Throttle, proof: Proof::None, ..proposal(source, &["a"]) };
            limit.check(&forged, &Policy::default(), (2, 1), NOW);
        }
        assert_eq!(enforced_count(&mut limit, &["a"], (2, 1), NOW), 300);
    }

    #[test]
    fn other_sensors_that_saw_a_source_do_not_lift_the_limit() {
        let mut limit = SingleSensorLimit::default();
        enforced_count(&mut limit, &["b"], (2, 1), NOW);
        let seen_by_both = Proposal { witness: Some("b".into()), ..proposal(1, &["a", "b"]) };
        assert!(limit.check(&seen_by_both, &Policy::default(), (2, 1), NOW).is_some());
    }

    #[test]
    fn the_cause_names_the_sensor_and_its_limit() {
        let mut limit = SingleSensorLimit::default();
        enforced_count(&mut limit, &["a"], (2, 1), NOW);
        let cause = limit.check(&proposal(1, &["a"]), &Policy::default(), (2, 1), NOW);
        assert_eq!(cause, Some(SimulationCause::SingleSensor { sensor: "a".into(), limit: 300 }));
    }
}
