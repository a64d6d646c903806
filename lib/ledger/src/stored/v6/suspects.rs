//! The signs of hosts, their peers, and what is expected.

use crate::stored::{Map, v3::Timestamp};
use netguard_core::sign;
use netguard_suspects as suspects;
use std::net::IpAddr;

stored! {
    pub enum SignKind for sign::SignKind {
        Beacon, FailedCalls, LongConnection, Scan, Guessing, Flood, Mail, Mining, DnsTunnel, IcmpTunnel, Exfiltration,
        Anomaly, Intel, GuessedLogin, Model,
    }
    without { ManyPeers, Honeytoken }
}

stored! {
    pub struct Sign for sign::Sign {
        first_at: Timestamp,
        last_at: Timestamp,
        kind: SignKind,
        peer: String,
        name: String,
        text: String,
        marks: u32,
        owner: String,
        hours: Vec<u32>,
        pauses_ms: Vec<u32>,
    }
    without { port = 0 }
}

stored! { pub struct Report for suspects::Report { sensor: String, address: IpAddr, signs: Vec<Sign>, sensors: u64 } }
stored! {
    pub(crate) struct Suspect for suspects::Suspect { signs: Vec<Sign>, detected_at: Option<Timestamp> }
    without {
        watched_since = netguard_core::time::Timestamp::default(),
        habits = Vec::<suspects::Habit>::new(),
        callers = Vec::<suspects::Caller>::new(),
        callers_problem = String::new(),
    }
}
stored! { pub(crate) struct Peer for suspects::Peer { first_at: Timestamp, last_at: Timestamp, hosts: Vec<String> } }
stored! { pub(crate) struct Expected for suspects::Expected { reason: String, by: String, at: Timestamp } }

stored! {
    pub(crate) struct Suspects for suspects::Suspects {
        hosts: Map<String, Suspect>,
        peers: Map<String, Peer>,
        expected: Map<(String, String), Expected>,
        sensors: u64,
    }
    without { since = netguard_core::time::Timestamp::default() }
}
