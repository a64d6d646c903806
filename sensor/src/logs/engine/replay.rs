//! Judges the lines of saved logs by their own clock, as if packets had proven each source.

use super::{EngineSettings, host::Host, pipeline::LinePipeline};
use crate::{
    content::LoadedContent,
    logs::{Author, Line, LogId, LogMetrics, Logs, NewLog, Positions, SavedLine, Witness},
};
use netguard_core::{
    evidence::{EvidenceRecord, MonitoredAddresses},
    net::Protocol,
    standing::Standing,
    time::Timestamp,
};
use netguard_daemon::metrics::DropCounters;
use netguard_detect::{logs::AccessFormat, packet::FiveTuple};
use netguard_evidence::{EvidenceQueue, WatchedInterfaces};
use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
    time::Duration,
};
use tokio::sync::watch;

/// Stands for the host that wrote the logs.
const HOST: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));

/// The part of a sensor that turns lines into evidence. It reads no clock, and writes no file.
#[derive(Debug)]
pub struct ReplaySensor {
    judge: LinePipeline,
    logs: Logs,
    witness: Arc<Witness>,
    /// The client's port in the last connection whose line named none.
    last_port: u16,
}

impl Default for ReplaySensor {
    fn default() -> Self {
        let (logs, witness) = (Logs::default(), Arc::new(Witness::new()));
        let monitored = MonitoredAddresses { addresses: [HOST].into(), networks: Vec::new() };
        let settings = EngineSettings {
            logs: logs.clone(),
            positions: Positions::in_memory(),
            queue: EvidenceQueue::new(DropCounters::unregistered()).0,
            witness: witness.clone(),
            watched: watch::channel(WatchedInterfaces { interfaces: Vec::new(), monitored }).1,
            geoip: Vec::new(),
            kept: None,
            content: watch::channel(LoadedContent::default()).1,
            host: None,
            zeek: None,
            dropped: DropCounters::unregistered(),
        };
        let host = Host { is_replay: true, tunnel_addresses: Vec::new, ..Host::new(&settings) };
        let judge = LinePipeline::on(host, settings);
        Self { judge, logs, witness, last_port: 0 }
    }
}

impl ReplaySensor {
    pub fn add_log(&mut self, name: &str, format: AccessFormat) -> LogId {
        // From a log that has the name of its file, the engine would learn successes that are still to come.
        let log = NewLog { name: &format!("`{name}`"), program: "", format };
        self.logs.register(log, &LogMetrics::new(DropCounters::unregistered())).id()
    }

    pub fn remove_log(&mut self, log: LogId) {
        self.logs.remove(log);
    }

    #[must_use]
    pub fn standing(&self, source: IpAddr, now: Timestamp) -> Standing {
        self.witness.logins.lock().standings.of(source, now)
    }

    /// Returns the number of requests so far that a connected web server would have refused itself.
    #[must_use]
    pub fn refusable(&self) -> u64 {
        self.witness.logins.lock().standings.refusable()
    }

    /// Returns the evidence in a line. Lines have to come in the order of their times.
    pub fn judge(&mut self, log: LogId, line: SavedLine) -> impl Iterator<Item = EvidenceRecord> + use<> {
        let SavedLine { at, program, process, text, visit, .. } = line;
        if let Some(visit) = visit {
            let is_known = visit
                .client_port
                .is_none_or(|port| self.witness.connection(visit.source, port, at).is_some());
            if visit.is_new || !is_known {
                self.last_port = self.last_port.wrapping_add(1);
                let flow = FiveTuple {
                    source: visit.source,
                    destination: HOST,
                    protocol: Protocol::TCP,
                    source_port: visit.client_port.unwrap_or(self.last_port),
                    destination_port: visit.port,
                };
                self.witness.on_handshake(&flow, at);
            }
        }
        // Equal times would mean that the line has none of its own.
        let read_at = at.saturating_add(Duration::from_micros(1));
        self.judge.replay_at(read_at);
        self.judge.judge(
            &[Line {
                text,
                at,
                read_at,
                log,
                program,
                author: Author::Service,
                process,
                has_own_source: false,
            }],
            0,
        );
        self.judge.judge_waiting(None);
        self.judge.take_evidence().into_iter().flatten()
    }
}
