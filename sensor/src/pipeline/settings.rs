//! Settings and limits of a pipeline.

use super::ChecksumPolicy;
use crate::{
    learning::{MAX_INITIATORS, max_initiators},
    logs::Witness,
    pods::PodTraffic,
    standing::BlockedSources,
};
use netguard_core::net::Prefix;
use netguard_detect::{
    application::{ApplicationLimits, SipExchanges},
    baseline::BaselineLimits,
    evidence::{EvidenceLimits, MonitoredNetworks},
    flow::FlowLimits,
    fragments::FragmentLimits,
    logins::SharedLogins,
    memory::MemoryLimit,
    outbound::OutboundLimits,
};
use std::sync::Arc;

#[derive(Debug, Clone)]
pub struct PipelineSettings {
    pub monitored: MonitoredNetworks,
    /// Seed of the hashes: random for a live sensor, fixed for a replay.
    pub seed: u64,
    pub flows: FlowLimits,
    pub fragments: FragmentLimits,
    pub evidence: EvidenceLimits,
    pub checksums: ChecksumPolicy,
    /// Whether flow events are kept until they are taken.
    pub flow_events: bool,
    /// Limits of the application parsers; `None` if payloads are not parsed.
    pub application: Option<ApplicationLimits>,
    /// Whether transactions are kept until they are taken, also those that are no evidence.
    pub transactions: bool,
    /// Limits of the tables for outbound activity of monitored hosts.
    pub outbound: OutboundLimits,
    /// Adds to a sign what this host knows about the socket of its flow.
    pub attribute: Option<fn(&mut netguard_core::sign::Sign, &netguard_detect::packet::FiveTuple)>,
    /// Limits of the baselines of monitored hosts; `None` if none are learned.
    pub baselines: Option<BaselineLimits>,
    /// Initiators that are measured in one minute, while models are on.
    pub max_initiators: usize,
    /// Endpoints of trusted tunnels: packets in a tunnel are evidence only if both of its ends are among these. See
    /// [`netguard_detect::flow::FlowTable::with_trusted_tunnels`].
    pub trusted_tunnels: Vec<Prefix>,
    /// Where connections to this host are noted, if its logs are read.
    pub witness: Option<Arc<Witness>>,
    pub blocked: BlockedSources,
    pub pods: Arc<PodTraffic>,
    /// What the pipelines of one sensor know of logins together; `None` for a single pipeline. The history of a witness has priority.
    pub shared: Option<(SharedLogins, SipExchanges)>,
}

impl PipelineSettings {
    /// Returns settings for a capture file: all addresses are monitored, and the result is the same every time.
    #[must_use]
    pub fn replay() -> Self {
        Self::live(MonitoredNetworks::Any, 0)
    }

    /// Returns settings for a file, as a sensor has them on the hosts that are `own`. If none are, all addresses are monitored.
    #[must_use]
    pub fn for_file(own: &[Prefix], parses_payloads: bool) -> Self {
        let monitored = match own {
            [] => MonitoredNetworks::Any,
            _ if own.iter().all(|it| it.is_host()) => {
                MonitoredNetworks::Known(netguard_core::evidence::MonitoredAddresses {
                    addresses: own.iter().map(|it| it.address()).collect(),
                    networks: Vec::new(),
                })
            }
            _ => MonitoredNetworks::Logged(own.to_vec()),
        };
        Self { application: parses_payloads.then(ApplicationLimits::default), ..Self::live(monitored, 0) }
    }

    #[must_use]
    pub fn live(monitored: MonitoredNetworks, seed: u64) -> Self {
        Self {
            monitored,
            seed,
            flows: FlowLimits::default(),
            fragments: FragmentLimits::default(),
            evidence: EvidenceLimits::default(),
            checksums: ChecksumPolicy::default(),
            flow_events: false,
            application: None,
            transactions: true,
            outbound: OutboundLimits::default(),
            attribute: None,
            baselines: None,
            max_initiators: MAX_INITIATORS,
            trusted_tunnels: Vec::new(),
            witness: None,
            blocked: BlockedSources::default(),
            pods: Arc::default(),
            shared: None,
        }
    }

    /// Returns settings whose tables fit into the memory limit, together with everything else in a sensor.
    #[must_use]
    pub fn for_memory_limit(limit: MemoryLimit, monitored: MonitoredNetworks, seed: u64) -> Self {
        let flows = FlowLimits {
            max_flows: limit.max_flows(),
            max_embryonic: limit.max_embryonic(),
            ..FlowLimits::default()
        };
        let (fragments, evidence) = (limit.fragments(), limit.evidence());
        let (outbound, baselines) = (limit.outbound(), Some(limit.baselines()));
        let max_initiators = max_initiators(limit);
        Self {
            flows,
            fragments,
            evidence,
            outbound,
            baselines,
            max_initiators,
            attribute: Some(crate::logs::attribute),
            ..Self::live(monitored, seed)
        }
    }

    /// Divides the limits among this number of pipelines.
    #[must_use]
    pub fn divided_among(mut self, pipelines: usize) -> Self {
        self.shared = Some((SharedLogins::new(self.seed), SipExchanges::new(self.seed)));
        let share = |bound: &mut usize| *bound = bound.div_ceil(pipelines.max(1));
        share(&mut self.max_initiators);
        share(&mut self.flows.max_flows);
        share(&mut self.flows.max_embryonic);
        share(&mut self.fragments.max_datagrams);
        share(&mut self.fragments.max_bytes);
        share(&mut self.evidence.max_fresh_sources);
        share(&mut self.evidence.max_known_sources);
        share(&mut self.evidence.max_services);
        share(&mut self.evidence.max_records);
        if let Some(limits) = &mut self.application {
            share(&mut limits.max_dissected);
            share(&mut limits.max_flows);
            share(&mut limits.max_buffered);
            share(&mut limits.max_neighbours);
        }
        share(&mut self.outbound.max_called_services);
        share(&mut self.outbound.max_domains);
        share(&mut self.outbound.max_ping_pairs);
        share(&mut self.outbound.max_named_addresses);
        if let Some(limits) = &mut self.baselines {
            share(&mut limits.max_series);
            share(&mut limits.max_outgoing);
            share(&mut limits.max_receivers);
        }
        self
    }
}
