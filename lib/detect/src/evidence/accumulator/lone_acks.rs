//! Detects bare acknowledgements to hosts that never answer, by which nmap finds hosts behind a firewall (`-PA`).
//!
//! The end of a connection that began before the sensor started looks the same. But a client uses another port for
//! each connection, while a scanner probes all hosts from one port.

use super::*;

/// Number of remembered source ports, at some 60 bytes each, and for how long: nmap waits for seconds between its
/// attempts.
const MAX_PORTS: usize = 4_096;
const RETENTION: Duration = Duration::from_secs(300);

/// Time of the last bare acknowledgement of each source and port.
#[derive(Debug)]
pub(super) struct LoneAcks(LaneTable<(IpAddr, u16), Timestamp, 1>);

impl LoneAcks {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Whether the source recently sent another one from this port. The first one proves nothing.
    pub(super) fn is_probe(&mut self, observation: &Observation) -> bool {
        let Observation { flow, at, .. } = *observation;
        let from = (flow.source, flow.source_port);
        if let Some(slot) = self.0.find(&from) {
            self.0.move_to(slot, 0);
            let last = self.0.get_mut(slot).map(|last| std::mem::replace(last, at));
            return last.is_some_and(|last| at.since(last) < RETENTION);
        }
        if self.0.len() >= MAX_PORTS {
            self.0.pop_oldest(0);
        }
        self.0.insert(from, at, 0);
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_source_ports_are_no_probe_and_memory_is_bounded() {
        let mut acks = LoneAcks::new(1);
        let mut is_probe = |host: u8, source_port: u16| {
            let flow = FiveTuple {
                source: IpAddr::from([198, 51, 100, 7]),
                destination: IpAddr::from([192, 0, 2, host]),
                protocol: Protocol::TCP,
                source_port,
                destination_port: 80,
            };
            let at = Timestamp::from_secs(1_000);
            acks.is_probe(&Observation {
                at,
                since: at,
                flow,
                event: FlowEvent::LoneAck,
                packets: 1,
                bytes: 40,
            })
        };
        assert_eq!((1..=100).filter(|host| is_probe(*host, 41_000)).count(), 99);
        assert_eq!((1..=100).filter(|host| is_probe(*host, 50_000 + u16::from(*host))).count(), 0);
        assert_eq!((1..=20_000).filter(|port| is_probe(1, *port)).count(), 0);
        assert_eq!(acks.0.len(), MAX_PORTS);
    }
}
