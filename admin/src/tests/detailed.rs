//! Answers with a different value in each field, so that samples of the output show where each one goes.

mod alerts;
mod people;

pub(super) use alerts::{alerts, silences};
pub(super) use people::{api_token, changed_person, people};

use netguard_proto::v1::*;

/// Returns a time that has `seconds` more than 22:13:20.123456 on 14 November 2023.
pub(super) const fn at(seconds: u64) -> u64 {
    1_700_000_000_123_456 + seconds * 1_000_000
}

fn texts<const N: usize>(texts: [&str; N]) -> Vec<String> {
    texts.map(str::to_owned).into()
}

fn detected() -> Decision {
    let source = Prefix { address: vec![203, 0, 113, 0], length: 24 };
    let part = ScorePart {
        kind: "port_scan".into(),
        measured: 111,
        threshold: 15,
        weight: 90,
        sensors: 2,
        points_milli: 90_500,
    };
    let claim = |origin: Origin, reason: &str, kind: &str, until| Claim {
        origin: origin.into(),
        reason: reason.into(),
        kind: kind.into(),
        until,
    };
    Decision {
        id: (0..16).collect(),
        verb: Verb::Throttle.into(),
        target: Some(Target { of: Some(target::Of::Source(source)), signature: None }),
        origin: Origin::Detector.into(),
        kinds: texts(["port_scan", "brute_force"]),
        score: Some(Score { total_milli: 94_000, parts: vec![part] }),
        proof: Proof::Handshake.into(),
        sensors: texts(["web-1", "web-2"]),
        sample_flows: texts(["1:wCb3OG7yAFWelaUydu0D+125CLM="]),
        reason: "111 connection attempts to closed ports".into(),
        created_at: at(3),
        expires_at: at(4),
        revision: 12,
        traceparent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".into(),
        first_packet_at: at(1),
        threshold_at: at(2),
        held_by_rollout: 7,
        claims: vec![
            claim(Origin::Detector, "111 connection attempts to closed ports", "", at(4)),
            claim(Origin::Import, "daily list", "intel", at(5)),
        ],
        ..Decision::default()
    }
}

fn shield() -> Decision {
    let mut address = vec![0x20, 0x01, 0x0d, 0xb8];
    address.resize(15, 0);
    address.push(1);
    let signature =
        Signature { source_port: 53, shortest: 513, longest: 65_535, packets: Packets::Unasked.into() };
    let service = Service { address, protocol: 17, port: 4_500 };
    Decision {
        id: vec![0xff; 16],
        verb: Verb::Shield.into(),
        target: Some(Target { of: Some(target::Of::Service(service)), signature: Some(signature) }),
        origin: Origin::Feed.into(),
        proof: Proof::Decoy.into(),
        simulated: true,
        ..Decision::default()
    }
}

pub(super) fn status() -> Status {
    let coordinator = Coordinator {
        agents: None,
        id: 1,
        peer_address: "10.0.0.1:7444".into(),
        membership: "voter".into(),
        leader: true,
        live: true,
        matched: 900,
        agent_address: "10.0.0.1:7443".into(),
        clock_ahead_ms: -12,
        newest_version: 4,
        ..Coordinator::default()
    };
    let old = Coordinator { id: 2, live: true, ..Coordinator::default() };
    let condition = Condition { name: "clock.off".into(), what: "the clock is 15m ahead".into() };
    let journal = LogStatus { log: "journal".into(), state: LogState::Read.into(), ..LogStatus::default() };
    Status {
        more_logs_and_services: 0,
        evidence: None,
        limits: None,
        cluster: "prod".into(),
        version: "1.2.3".into(),
        revision: 12,
        mode: "enforce".into(),
        decisions: 20,
        simulated: 21,
        allowlist: 22,
        sensors: 23,
        sensors_connected: 23,
        responders: 24,
        responders_connected: 24,
        responders_effective: 24,
        leader: 1,
        term: 25,
        coordinators: vec![coordinator, old],
        answered_by: 2,
        rollouts: 26,
        sensors_gone: 27,
        responders_gone: 28,
        decoys: 29,
        decoys_connected: 29,
        conditions: vec![HostCondition { condition: Some(condition), hosts: 3, named: texts(["web-1"]) }],
        cluster_version: 4,
        logs: vec![HostLog { status: Some(journal), hosts: 23, named: texts(["web-1"]) }],
        ..Status::default()
    }
}

pub(super) fn decisions() -> ListDecisionsResponse {
    ListDecisionsResponse {
        decisions: vec![detected(), shield()],
        revision: 12,
        next_page: String::new(),
        stopped: vec![Stopped { decision_id: detected().id, packets: 17, bytes: 1_020 }],
        total: Some(2),
        ..ListDecisionsResponse::default()
    }
}

pub(super) fn explanation() -> Explanation {
    let host = |responder: &str, effective_at, why_not: &str| HostEffect {
        responder: responder.into(),
        effective: effective_at > 0,
        effective_at,
        why_not: why_not.into(),
        disconnected: false,
        packets: 17,
        bytes: 1_020,
    };
    let explained = ExplainedDecision {
        other_hosts: Vec::new(),
        decision: Some(detected()),
        active: true,
        hosts: vec![host("web-1", at(6), ""), host("web-2", 0, "set full")],
        techniques: texts(["T1046"]),
        because: "the policy's mode is `enforce`".into(),
        changed_at: Some(at(3)),
        trace_url: String::new(),
    };
    Explanation {
        decisions: vec![explained],
        notes: texts(["a note"]),
        revision: 13,
        ..Explanation::default()
    }
}

pub(super) fn written() -> WriteResponse {
    WriteResponse {
        revision: 12,
        log_index: 901,
        outcome: "done".into(),
        decisions: vec![detected()],
        ..WriteResponse::default()
    }
}

pub(super) fn allowlist() -> ListAllowlistResponse {
    let entry = AllowlistEntry {
        prefix: "198.51.100.0/24".into(),
        reason: "partner".into(),
        expires_at: at(2),
        added_by: "spiffe://prod/admin:owner/alice".into(),
        added_at: at(1),
        ..AllowlistEntry::default()
    };
    let computed = AllowlistEntry {
        prefix: "10.0.0.1".into(),
        reason: "coordinator 1".into(),
        never_block: true,
        ..AllowlistEntry::default()
    };
    ListAllowlistResponse { entries: vec![entry, computed], revision: 12, next_page: String::new() }
}

pub(super) fn agents(role: String) -> ListAgentsResponse {
    let report = Probe { probed_at: at(6), met: false, why: "no hook".into() };
    let agent = Agent {
        id: "web-1".into(),
        role,
        enrolled_at: at(1),
        connected: true,
        last_seen: at(2),
        coordinator: 3,
        version: "1.2.3".into(),
        address: "10.0.0.9:4000".into(),
        effective_revision: 11,
        effective_at: at(4),
        backend: "nftables".into(),
        entries: 30,
        not_effective: texts(["block 203.0.113.7: set full"]),
        digest_equal: true,
        acknowledged: 31,
        losses: [("ring.full".to_owned(), 32)].into(),
        certificate_expires_at: at(3),
        quarantined_until: at(5),
        quarantined_for: "malformed records".into(),
        probe: Some(report),
        conditions: texts(["clock.off"]),
        networks: texts(["10.0.0.0/24"]),
        unconfirmed_networks: texts(["172.16.0.0/12"]),
        explained: vec![Condition { name: "clock.off".into(), what: "the clock is 15m ahead".into() }],
        ..Agent::default()
    };
    ListAgentsResponse { agents: vec![agent], revision: 12, page: None }
}

pub(super) fn tokens() -> ListTokensResponse {
    let token = Token {
        id: "00000000000000ff".into(),
        role: "sensor".into(),
        name: "web-1".into(),
        created_at: at(1),
        expires_at: at(2),
        state: "used".into(),
        used_by: "sensor/web-1".into(),
        created_by: "spiffe://prod/admin:owner/alice".into(),
        ..Token::default()
    };
    ListTokensResponse { tokens: vec![token] }
}

pub(super) fn bouncers() -> ListBouncersResponse {
    let bouncer = Bouncer {
        ports: String::new(),
        name: "nginx".into(),
        created_by: "spiffe://prod/admin:owner/alice".into(),
        created_at: at(1),
        last_seen: at(2),
        address: "10.0.0.7".into(),
        version: "crowdsec-nginx-bouncer/v1.1.3".into(),
        key_fingerprint: Vec::new(),
    };
    ListBouncersResponse { bouncers: vec![bouncer] }
}

pub(super) fn outputs() -> ListOutputsResponse {
    let why = "the server answered 401 Unauthorized: check the credentials of this output".into();
    let output = Output {
        name: "search".into(),
        activity: Some(OutputActivity { state: output_activity::State::Paused.into(), why }),
        delivered: 40,
        waiting: 41,
        oldest_waiting: at(1),
        refused: 42,
        reported_at: at(2),
    };
    ListOutputsResponse { outputs: vec![output], relay: "relay-1".into() }
}

pub(super) fn refused_events() -> ListRefusedEventsResponse {
    let event = RefusedEvent { id: "41.2".into(), reason: "no field `x`".into(), at: at(1) };
    ListRefusedEventsResponse { events: vec![event] }
}

pub(super) fn rollouts() -> ListRolloutsResponse {
    let report = CanaryReport {
        rollout: 7,
        revision: 12,
        elements: 40,
        failing: 41,
        good_known: 42,
        good_hit: 43,
        active_before: 44,
        active_after: 45,
        healthy_for: 46_000_000,
        bad: "it would stop 43 of 42".into(),
        why_failing: "set full".into(),
    };
    let rollout = Rollout {
        id: 7,
        state: "reverted".into(),
        what: "block 10.0.0.0/12".into(),
        opened_by: "spiffe://prod/admin:owner/alice".into(),
        opened_at: at(1),
        canaries: texts(["web-1"]),
        decisions: 47,
        ended_at: at(2),
        why: "web-1 reports a problem".into(),
        reports: [("web-1".to_owned(), report)].into(),
    };
    ListRolloutsResponse { rollouts: vec![rollout], revision: 12 }
}

pub(super) fn detections() -> ListDetectionsResponse {
    let detection = Detection {
        subject: "account:alice".into(),
        kinds: texts(["acme/shared-password", "acme/new-country"]),
        score: 91,
        reason: "3 logins from different addresses within 10 min".into(),
        sensors: texts(["web-1", "web-2"]),
        seen_from: texts(["203.0.113.7", "203.0.113.8"]),
        first_packet_at: at(1),
        detected_at: at(2),
    };
    ListDetectionsResponse { detections: vec![detection] }
}

/// Returns the only entry, or none after it.
pub(super) fn audit(after: u64) -> ListAuditResponse {
    let entry = AuditEntry {
        number: 9,
        log_index: 901,
        at: at(1),
        actor: "spiffe://prod/admin:owner/alice".into(),
        action: "block".into(),
        subject: "203.0.113.7".into(),
        outcome: "done".into(),
        traceparent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".into(),
    };
    ListAuditResponse { entries: if after < 9 { vec![entry] } else { vec![] }, next: 9, matches: None }
}

pub(super) fn imported() -> ImportResponse {
    ImportResponse {
        revision: 12,
        made: 50,
        prolonged: 51,
        unchanged: 52,
        refused: vec![ImportRefusal { place: 0, why: "loopback".into() }],
        first_end: at(1),
        last_end: at(2),
        shortened: 53,
        max_ttl_seconds: 2_592_000,
        room: Some(54),
        without_room: 0,
    }
}

pub(super) fn allowed() -> ImportAllowlistResponse {
    ImportAllowlistResponse { revision: 12, added: 60, unchanged: 61, refused: vec![], lifted: 62 }
}

pub(super) fn preview() -> PreviewResponse {
    let list =
        |decisions: Vec<Decision>| Some(PreviewedDecisions { count: decisions.len() as u64, decisions });
    let conversations = flows().conversations;
    let affected =
        AffectedPeers { conversations, addresses: 3, has_more: true, since: at(3), silent: vec![3] };
    PreviewResponse {
        refused: String::new(),
        repeated: true,
        unchanged: true,
        outcome: "done".into(),
        notes: texts(["a note"]),
        made: list(vec![detected()]),
        ended: list(vec![]),
        staying: list(vec![]),
        ends_at: at(4),
        hosts: 12,
        canaries: texts(["web-1"]),
        affected: Some(affected),
        fingerprint: vec![0xf0, 0x0d],
        undo: Some(PreviewRequest {
            change: Some(preview_request::Change::Undo(UndoRequest::default())),
            after: Vec::new(),
        }),
        stopped: vec![],
    }
}

pub(super) fn flows() -> ListFlowsResponse {
    let volume = |first: u64| Conversation {
        flows: first,
        packets_to_server: first + 1,
        packets_to_client: first + 2,
        bytes_to_server: first + 3,
        bytes_to_client: first + 4,
        ..Conversation::default()
    };
    let conversation = Conversation {
        source: vec![203, 0, 113, 7],
        destination: vec![10, 0, 0, 1],
        destination_port: 22,
        protocol: 6,
        service: "ssh".into(),
        first: at(1),
        last: at(2),
        states: [("SF".to_owned(), 70)].into(),
        ..volume(71)
    };
    ListFlowsResponse {
        conversations: vec![SensorConversation { sensor: "web-1".into(), conversation: Some(conversation) }],
        rest: Some(volume(80)),
        other: Some(volume(90)),
        since: at(3),
        silent: vec![3],
    }
}

pub(super) fn contents() -> ListContentsResponse {
    let used = UsedContent {
        name: "shop".into(),
        version: 1,
        used_for: 3_600_000_000,
        problem: "line 3: there is no kind `web_rcee`".into(),
        wanted: 2,
    };
    let sensors = vec![
        SensorContent { sensor: "web-1".into(), used: Some(used), reads_content: true },
        SensorContent { sensor: "web-2".into(), used: None, reads_content: true },
    ];
    let active = ContentVersion {
        version: 1,
        sha256: vec![0xab; 32],
        size: 1_840,
        added_by: "spiffe://prod/admin:owner/alice".into(),
        added_at: at(1),
        state: "active".into(),
        why: "used by all canaries for 10 min".into(),
        sensors: 14,
    };
    let canary = ContentVersion {
        version: 2,
        sha256: vec![0xcd; 32],
        size: 1_841,
        added_by: "spiffe://prod/admin:operator/bob".into(),
        added_at: at(2),
        state: "canary".into(),
        why: String::new(),
        sensors: 3,
    };
    let shop = Content {
        more_sensors: 0,
        name: "shop".into(),
        content_type: "web-patterns".into(),
        versions: vec![active, canary],
        canaries: texts(["web-1"]),
        sensors,
        failing: 4,
        problems: texts(["off: shop.yaml:3: unknown field `sise`"]),
    };
    ListContentsResponse { contents: vec![shop], bytes: 3_681, max_bytes: 1 << 30 }
}
