//! The signs of hosts, with their habits and owners.

use crate::stored::{
    Map,
    v3::Timestamp,
    v6::{Expected, Peer},
};
use netguard_core::sign;
use netguard_suspects as suspects;
use std::net::IpAddr;

stored! {
    pub enum SignKind for sign::SignKind {
        Beacon, FailedCalls, LongConnection, Scan, Guessing, Flood, Mail, Mining, DnsTunnel, IcmpTunnel, Exfiltration,
        Anomaly, Intel, GuessedLogin, Model, ManyPeers, Honeytoken,
    }
}

stored! {
    pub struct Sign for sign::Sign {
        first_at: Timestamp,
        last_at: Timestamp,
        kind: SignKind,
        peer: String,
        port: u16,
        name: String,
        text: String,
        marks: u32,
        owner: String,
        hours: Vec<u32>,
        pauses_ms: Vec<u32>,
    }
}

stored! { pub struct Report for suspects::Report { sensor: String, address: IpAddr, signs: Vec<Sign>, sensors: u64 } }
stored! { pub struct Owner for sign::Owner { user: String, unit: String, program: String } }
stored! { pub struct CallerReport for suspects::CallerReport { host: String, callers: Vec<(String, Owner)>, problem: String } }
stored! { pub(crate) struct Caller for suspects::Caller { called: String, owner: Owner, first_at: Timestamp, last_at: Timestamp } }
stored! { pub(crate) struct Habit for suspects::Habit { key: u64, first_at: Timestamp, listed_at: Timestamp, last_at: Timestamp } }

stored! {
    pub(crate) struct Suspect for suspects::Suspect {
        signs: Vec<Sign>,
        detected_at: Option<Timestamp>,
        watched_since: Timestamp,
        habits: Vec<Habit>,
        callers: Vec<Caller>,
        callers_problem: String,
    }
}

stored! {
    pub(crate) struct Suspects for suspects::Suspects {
        hosts: Map<String, Suspect>,
        peers: Map<String, Peer>,
        expected: Map<(String, String), Expected>,
        sensors: u64,
        since: Timestamp,
    }
}
