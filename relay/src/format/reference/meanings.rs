//! The descriptions of all fields of all formats.

use super::FieldMeaning;

/// Fields of a document for Elasticsearch and OpenSearch.
pub(super) const ECS: &[FieldMeaning] = &[
    ("@timestamp", "When it happened."),
    ("data_stream.dataset", "`netguard.` and the type of the event."),
    ("data_stream.namespace", "The setting `namespace`."),
    ("data_stream.type", "`logs`."),
    ("destination.address", "The address of the service that is attacked or shielded."),
    ("destination.ip", "The same, for queries by network."),
    ("destination.port", "The port of that service."),
    ("ecs.version", "The version of the schema."),
    ("event.action", "`block`, `throttle` or `shield` for a decision, else the type of the event."),
    ("event.category", "`network` and `intrusion_detection`, or `configuration` for a changed setting."),
    ("event.dataset", "`netguard.` and the type of the event."),
    ("event.id", "The event's id. Count by it and `labels.installation`."),
    ("event.kind", "`alert` for what was detected, else `event`."),
    ("event.module", "`netguard`."),
    ("event.reason", "The reason, in words."),
    ("event.risk_score", "The score, 0 to 100."),
    ("event.severity", "1 (informational), 4 (notice), 6 (warning), 8 (error) or 10 (critical)."),
    ("event.type", "`denied` for a block, `change` for a changed setting, else `info`."),
    ("host.name", "The host that the event is about."),
    ("labels.installation", "The id of the installation."),
    ("log.level", "The severity by its name."),
    ("message", "What happened, in one line."),
    ("netguard", "The fields of the [event](events.md) below `netguard`."),
    ("network.community_id", "A flow that led to the decision, in the format of Suricata and Zeek."),
    ("network.transport", "`tcp` or `udp`."),
    ("observer.name", "The sensors that reported it."),
    ("observer.product", "`NetGuard`."),
    ("observer.type", "`ids`."),
    ("observer.vendor", "`NetGuard`."),
    ("related.ip", "All addresses in the event."),
    ("rule.name", "What was detected; see [detection](detection.md)."),
    ("source.address", "The source: an address or a prefix."),
    ("source.ip", "The source, if it is a single address."),
    ("threat.framework", "`MITRE ATT&CK`."),
    ("threat.technique.id", "The techniques of what was detected."),
    ("threat.technique.name", "Their names."),
    ("threat.technique.subtechnique.id", "The sub-techniques."),
    ("threat.technique.subtechnique.name", "Their names."),
    ("trace.id", "The W3C trace from the packet to the event."),
];

/// Keys around the event for Splunk.
pub(super) const SPLUNK: &[FieldMeaning] = &[
    (
        "event",
        "The [event](events.md) with `event_id` and `severity`. Splunk makes fields of all that is in it.",
    ),
    ("host", "The host that the event is about, else `netguard`."),
    ("index", "The setting `index`."),
    ("source", "`netguard`."),
    ("sourcetype", "The setting `sourcetype`."),
    ("time", "When it happened, in seconds since 1970."),
];

/// Keys of the extension in CEF.
pub(super) const CEF: &[FieldMeaning] = &[
    ("act", "`block`, `throttle` or `shield`."),
    ("c6a2", "The source, if it has an IPv6 address."),
    ("c6a2Label", "`Source IPv6 Address`."),
    ("c6a3", "The service's address, if it is an IPv6 address."),
    ("c6a3Label", "`Destination IPv6 Address`."),
    ("cn1", "The score, 0 to 100."),
    ("cn1Label", "`score`."),
    ("cs1", "What was detected; see [detection](detection.md)."),
    ("cs1Label", "`kinds`."),
    ("cs2", "The target: an address, a prefix, a service, an account or a host."),
    ("cs2Label", "`target`."),
    ("deviceExternalId", "The id of the installation."),
    ("dpt", "The service's port."),
    ("dst", "The service's IPv4 address."),
    ("dvchost", "The host that the event is about."),
    ("externalId", "The event's id."),
    ("msg", "What happened, in one line."),
    ("proto", "`TCP` or `UDP`."),
    ("reason", "The reason, in words."),
    ("rt", "When it happened, in milliseconds since 1970."),
    ("src", "The source, if it has an IPv4 address."),
    ("suser", "Who made the request."),
];

/// Fields and attributes of an OTLP log record.
pub(super) const OTLP: &[FieldMeaning] = &[
    ("body", "What happened, in one line."),
    ("destination.address", "The service's address."),
    ("destination.port", "The service's port."),
    ("event.id", "The event's id. Receivers do not remove duplicates by it."),
    ("event_name", "`netguard.` and the type of the event."),
    ("host.name", "The host that the event is about."),
    ("log.record.uid", "The ids of the installation and of the event."),
    ("netguard.*", "The fields of the [event](events.md) below `netguard`, and `installation`."),
    ("network.transport", "`tcp` or `udp`."),
    ("severity_number", "9 (informational), 10 (notice), 13 (warning), 17 (error) or 18 (critical)."),
    ("severity_text", "The severity by its name."),
    ("source.address", "The source: an address or a prefix."),
    ("time_unix_nano", "When it happened."),
    ("trace_id", "The W3C trace from the packet to the event."),
];

/// Tags and fields of a point for InfluxDB.
pub(super) const INFLUXDB: &[FieldMeaning] = &[
    ("actor", "Field: who made the request."),
    ("after_commit_us", "Field: time from the decision until the kernel enforced it, in microseconds."),
    ("coordinator", "Tag: the coordinator that observed it."),
    ("host", "Tag: the host that the event is about."),
    ("id", "Field: the event's id."),
    ("installation", "Tag: the id of the installation."),
    ("kind", "Tag: what was detected first."),
    ("message", "Field: what happened, in one line."),
    ("reason", "Field: the reason, in words."),
    ("score", "Field: the score, 0 to 100."),
    ("severity", "Tag."),
    ("source", "Field: the source, an address or a prefix."),
    ("target", "Field: what the event is about."),
    (
        "time",
        "To the millisecond. The digits below come from the id, since points with the same tags and time replace each other.",
    ),
    ("type", "Tag: the type of the event."),
    ("verb", "Tag: `block`, `throttle` or `shield`."),
];

/// Records for Kafka.
pub(super) const KAFKA: &[FieldMeaning] = &[
    ("netguard.decisions: header event-id", "The id of the event that changed the decision."),
    ("netguard.decisions: header installation", "The id of the installation."),
    ("netguard.decisions: key", "The verb and the target, such as `block 203.0.113.7`."),
    ("netguard.decisions: value", "The [decision](events.md#decision), or nothing once it has ended."),
    ("netguard.events: header event-id", "The event's id. Remove duplicates by it and the installation."),
    ("netguard.events: header installation", "The id of the installation."),
    ("netguard.events: key", "The source, else the target, the host, or nothing."),
    ("netguard.events: value", "The [event](events.md) with `event_id` and `severity`."),
];

/// Keys in Valkey and Redis.
pub(super) const VALKEY: &[FieldMeaning] = &[
    ("netguard:blocked:TARGET", "The [decision](events.md#decision) that blocks an address or a prefix."),
    ("netguard:marker:INSTALLATION:OUTPUT", "A random value by which the relay notices lost keys."),
    (
        "netguard:shared:STATE:TARGET",
        "The decisions of all installations, while several have one on this target.",
    ),
    ("netguard:shielded:TARGET", "The decision that shields a service."),
    ("netguard:throttled:TARGET", "The decision that throttles an address or a prefix."),
];

/// Columns of Parquet files.
pub(super) const PARQUET: &[FieldMeaning] = &[
    ("id", "The event's id. Remove duplicates by it and `installation`."),
    ("at", "When it happened, in UTC."),
    ("type", "The type of the event."),
    ("severity", "The severity by its name."),
    ("message", "What happened, in one line."),
    ("source", "The source: an address or a prefix."),
    ("destination", "The service's address."),
    ("destination_port", "The service's port."),
    ("protocol", "`TCP` or `UDP`."),
    ("host", "The host that the event is about."),
    ("verb", "`block`, `throttle` or `shield`."),
    ("target", "What the event is about."),
    ("decision", "The decision's id."),
    ("origin", "Who decided: `detector`, `admin`, `feed`, `decoy` or `import`."),
    ("proof", "The strongest proof that the source address is not forged."),
    ("reason", "The reason, in words."),
    ("actor", "Who made the request."),
    ("kinds", "What was detected; see [detection](detection.md)."),
    ("sensors", "The sensors that reported it."),
    ("score", "The score, 0 to 100."),
    ("simulated", "Whether the decision is only shown, not enforced."),
    ("expires_at", "When the decision expires."),
    ("after_commit_us", "Time from the decision until the kernel enforced it, in microseconds."),
    ("coordinator", "The coordinator that observed it."),
    ("log_index", "The entry of the replicated log."),
    ("community_id", "A flow that led to the decision."),
    ("trace_id", "The W3C trace from the packet to the event."),
    ("event", "The whole [event](events.md) as JSON."),
    ("installation", "The id of the installation."),
];
