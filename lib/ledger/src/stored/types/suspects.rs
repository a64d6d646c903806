//! The indicators of compromise of hosts, with their peers, baselines and owners.

use crate::stored::standard::Map;
use netguard_core::{
    sign::{Owner, Sign, SignKind},
    time::Timestamp,
};
use netguard_suspects::{Caller, CallerReport, Expected, Habit, Peer, Report, Suspect, Suspects};
use std::net::IpAddr;

stored! {
    enum SignKind {
        Beacon,
        FailedCalls,
        LongConnection,
        Scan,
        Guessing,
        Flood,
        Mail,
        Mining,
        DnsTunnel,
        IcmpTunnel,
        Exfiltration,
        Anomaly,
        Intel,
        GuessedLogin,
        Model,
        #[since(7)]
        ManyPeers,
        #[since(7)]
        Honeytoken,
    }
}

stored! {
    struct Sign {
        first_at: Timestamp,
        last_at: Timestamp,
        kind: SignKind,
        peer: String,
        #[since(7, absent = 0)]
        port: u16,
        name: String,
        text: String,
        marks: u32,
        owner: String,
        hours: Vec<u32>,
        pauses_ms: Vec<u32>,
    }
}

stored! { struct Report { sensor: String, address: IpAddr, signs: Vec<Sign>, sensors: u64 } }

stored! {
    struct Suspect {
        signs: Vec<Sign>,
        detected_at: Option<Timestamp>,
        #[since(7, absent = Timestamp::default())]
        watched_since: Timestamp,
        #[since(7, absent = Vec::new())]
        habits: Vec<Habit>,
        #[since(7, absent = Vec::new())]
        callers: Vec<Caller>,
        #[since(7, absent = String::new())]
        callers_problem: String,
    }
}

stored! { struct Peer { first_at: Timestamp, last_at: Timestamp, hosts: Vec<String> } }
stored! { struct Expected { reason: String, by: String, at: Timestamp } }

stored! {
    struct Suspects {
        hosts: Map<String, Suspect>,
        peers: Map<String, Peer>,
        expected: Map<(String, String), Expected>,
        sensors: u64,
        #[since(7, absent = Timestamp::default())]
        since: Timestamp,
    }
}

stored! { struct Owner { user: String, unit: String, program: String } }
stored! { struct CallerReport { host: String, callers: Vec<(String, Owner)>, problem: String } }
stored! { struct Caller { called: String, owner: Owner, first_at: Timestamp, last_at: Timestamp } }
stored! { struct Habit { key: u64, first_at: Timestamp, listed_at: Timestamp, last_at: Timestamp } }
