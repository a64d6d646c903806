//! The kinds of alerts that are not detections: what each means, and what to do about it.

use crate::kind::Kind;

/// The daily notice of new entries in `suspects`.
pub const ACTIVITY_TO_REVIEW: &str = "activity_to_review";
pub const AGENT_GONE: &str = "agent_gone";
/// NetGuard 0.5.0 and earlier raised alerts of this kind, which may still be open.
pub(super) const BREAKER: &str = "breaker";
pub(super) const CONTENT_WITHDRAWN: &str = "content_withdrawn";
/// The condition of a responder that spares known peers from blocks.
pub const DECISIONS_WITHHELD: &str = "decisions.withheld";
pub(super) const ENFORCEMENT_OFF: &str = "enforcement_off";
pub(super) const ENROLMENT_REFUSED: &str = "enrolment_refused";
pub(super) const EVENTS_EXPIRING: &str = "events_expiring";
/// The condition of a responder on whose host packets may be delivered or forwarded without the firewall.
pub const FIREWALL_BYPASSED: &str = "firewall.bypassed";
pub const ENFORCEMENT_STOPPED: &str = "enforcement.stopped";
pub const IDENTITY_COPIED: &str = "identity.copied";
/// With one of these, a host does not count as enforcing, whichever revision it reports.
pub const DOUBTS_ABOUT_RULES: [&str; 2] = [ENFORCEMENT_STOPPED, IDENTITY_COPIED];
/// An identity is in use on another machine than the one that enrolled it.
pub const IDENTITY_MOVED: &str = "identity.moved";
pub const FIREWALL_CHANGED: &str = "firewall_changed";
pub(super) const HOST_LEFT: &str = "host_left";
pub(super) const MODEL_WITHDRAWN: &str = "model_withdrawn";
pub const NOT_EFFECTIVE: &str = "not_effective";
pub(super) const ROLLOUT_REVERTED: &str = "rollout_reverted";

/// A kind of fault in the protection itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Problem {
    /// The kind of its alerts. That of a condition is the name of the condition.
    pub kind: &'static str,
    pub meaning: &'static str,
    pub remedy: &'static str,
}

impl Problem {
    /// All problems that this version knows, in the order of the manual.
    pub const ALL: &[Self] = &[
        Self {
            kind: ACTIVITY_TO_REVIEW,
            meaning: "hosts have outgoing activity to review; most of it is ordinary",
            remedy: "when you have time, read `netguard suspects`, and mark what you know as expected",
        },
        Self {
            kind: AGENT_GONE,
            meaning: "a sensor, responder, decoy or coordinator has not been connected for 5 minutes",
            remedy: "check its service and its network; `netguard status` names all that are missing",
        },
        Self {
            kind: "backup.failing",
            meaning: "a coordinator cannot write its daily backup",
            remedy: "`netguard status` gives the reason; check the free space",
        },
        Self {
            kind: "block.ineffective",
            meaning: "a blocked attacker still gets answers on a host",
            remedy: "`netguard status` names the address, the port and what to check",
        },
        Self {
            kind: "capture.blind",
            meaning: "packets arrive faster than the sensor reads them, so it can miss attacks",
            remedy: "in `netguard.yaml`, increase `capture.workers`, or exclude bulk traffic with `capture.filter`",
        },
        Self {
            kind: "capture.no_interface",
            meaning: "the sensor captures on no interface, so it sees no packets",
            remedy: "check `ip link`, and `interfaces` in its settings",
        },
        Self {
            kind: "capture.pods_unseen",
            meaning: "the sensor cannot capture the connection attempts of pods, so their scans count as those of the node",
            remedy: "the sensor's log has the cause; restart the sensor, with CAP_NET_RAW",
        },
        Self {
            kind: "capture.paused",
            meaning: "an owner has paused the sensor, so it sees no packets",
            remedy: "`netguard capture` says until when; `netguard capture start` ends the pause",
        },
        Self {
            kind: "channel.failing",
            meaning: "a channel for alerts cannot be used, or does not accept messages",
            remedy: "`netguard alerts test CHANNEL` gives the reason",
        },
        Self {
            kind: "clock.off",
            meaning: "the clock of the host is wrong",
            remedy: "check its time synchronisation: `timedatectl set-ntp true`",
        },
        Self {
            kind: "cluster.split",
            meaning: "coordinators that a recovery has replaced are running, so hosts can miss decisions",
            remedy: "run `netguard status` on each of them, and the commands that it prints",
        },
        Self {
            kind: "cluster.went_back",
            meaning: "all coordinators were reset to an older state, so confirmed changes are gone",
            remedy: "check `netguard allowlist list`, `blocklist` and `people list`, and repeat the changes that are missing",
        },
        Self {
            kind: "connections.full",
            meaning: "a coordinator refuses agents, since it has as many connections as it may have",
            remedy: "raise the limit that `netguard status` names, or add two coordinators",
        },
        Self {
            kind: "console.failing",
            meaning: "the web console of a single host, or its assistant, cannot be started",
            remedy: "correct the address or file that `netguard status` names; after a change of `console` in the settings, restart",
        },
        Self {
            kind: CONTENT_WITHDRAWN,
            meaning: "a new rule pack, indicator set or model was taken back from the sensors",
            remedy: "`netguard packs show NAME` gives the reason; correct the file, and add it again",
        },
        Self {
            kind: "decisions.full",
            meaning: "the list of decisions is full, so new attackers are not stopped",
            remedy: "remove imported decisions with `netguard unblock --origin import`",
        },
        Self {
            kind: "decisions.nearly_full",
            meaning: "the list of decisions is nearly full",
            remedy: "remove imported decisions with `netguard unblock --origin import`, or import shorter lists",
        },
        Self {
            kind: DECISIONS_WITHHELD,
            meaning: "blocks would cut off many known peers of a host, which spares these peers for ten minutes",
            remedy: "if the blocks are wrong, remove them with `netguard unblock`; otherwise they take effect by themselves",
        },
        Self {
            kind: "decoy.listener_off",
            meaning: "a decoy cannot listen on a port",
            remedy: "stop the program that has the port, or give the decoy another one",
        },
        Self {
            kind: "decoy.records_failing",
            meaning: "a decoy writes no records of its sessions",
            remedy: "`netguard status` gives the reason; check the free space and the permissions",
        },
        Self {
            kind: "decoy.worker_failing",
            meaning: "a decoy cannot answer its clients, so it only counts their connections",
            remedy: "`netguard status` gives the reason",
        },
        Self {
            kind: "disk.short",
            meaning: "the disk of a coordinator is nearly full; when it is full, a coordinator of a fleet stops, and a single host keeps changes only in memory",
            remedy: "make space on the file system of its data directory",
        },
        Self {
            kind: "ebpf.failing",
            meaning: "the eBPF program is not in place, so only the firewall enforces decisions",
            remedy: "`netguard status` gives the reason and what to change",
        },
        Self {
            kind: ENFORCEMENT_STOPPED,
            meaning: "`panic` has switched enforcement off, so nothing is blocked on this host",
            remedy: "run `netguard resume` there",
        },
        Self {
            kind: ENFORCEMENT_OFF,
            meaning: "the policy has left the mode `enforce`, so new attackers are only reported",
            remedy: "`netguard policy history` says who changed it; `netguard policy rollback` takes that back",
        },
        Self {
            kind: ENROLMENT_REFUSED,
            meaning: "a host tried to enrol, and was refused",
            remedy: "if it is yours, give it a new token from `netguard token create`",
        },
        Self {
            kind: EVENTS_EXPIRING,
            meaning: "events are deleted soon that an output has not sent",
            remedy: "`netguard outputs` says why it does not send",
        },
        Self {
            kind: "evidence.ignored",
            meaning: "the evidence of a sensor is ignored, since it was malformed or about other networks",
            remedy: "`netguard sensors` gives the reason",
        },
        Self {
            kind: "evidence.invalid",
            meaning: "a sensor has sent evidence that the coordinator cannot read, so attacks can be missed",
            remedy: "run the same version on both; if it stays, report the warning in the coordinator's log as a bug",
        },
        Self {
            kind: "feed.empty",
            meaning: "a feed has no entries",
            remedy: "check whether its publisher still maintains it, or disable it",
        },
        Self {
            kind: "feed.failing",
            meaning: "a feed cannot be fetched or read, so its entries grow old",
            remedy: "`netguard feeds show NAME` gives the reason",
        },
        Self {
            kind: "feed.held",
            meaning: "a feed has changed more than is plausible, so its earlier entries stay in use",
            remedy: "check `netguard feeds show NAME`, then run `netguard feeds accept NAME`",
        },
        Self {
            kind: "feed.names_unseen",
            meaning: "a feed lists mostly names, URLs or fingerprints, and the sensor reads none",
            remedy: "set `application: on` in its settings",
        },
        Self {
            kind: "feed.not_blocking",
            meaning: "a feed does not block all that it lists",
            remedy: "`netguard feeds show NAME` gives the reason",
        },
        Self {
            kind: "feed.stale",
            meaning: "a feed has missed three fetches",
            remedy: "run `netguard feeds refresh NAME`",
        },
        Self {
            kind: "feed.unused",
            meaning: "a sensor cannot use the entries of a feed",
            remedy: "`netguard status` gives the reason",
        },
        Self {
            kind: FIREWALL_BYPASSED,
            meaning: "an eBPF program, a filter or a bridge handles packets before the firewall, so blocks may not stop them",
            remedy: "`netguard status` names it; block at a reverse proxy or in front of the host, or list it under `accept_bypass`",
        },
        Self {
            kind: FIREWALL_CHANGED,
            meaning: "another program changed the firewall, and the responder has not restored it",
            remedy: "check `netguard responders`, and the log of the responder",
        },
        Self {
            kind: "flow.emergency",
            meaning: "connections arrive faster than the sensor has memory for",
            remedy: "if there is no attack, raise `memory_limit` in `netguard.yaml`, for example to 512MiB",
        },
        Self {
            kind: "geoip.unreadable",
            meaning: "a database of countries and networks cannot be read",
            remedy: "check the files of `geoip` in the settings of a coordinator, or of `logs.geoip` in those of a sensor",
        },
        Self {
            kind: "heartbeat.failing",
            meaning: "the address of `heartbeat` cannot be called",
            remedy: "`netguard status` gives the reason",
        },
        Self {
            kind: "history.failing",
            meaning: "a coordinator cannot store events",
            remedy: "check its disk, and its log for the reason",
        },
        Self {
            kind: "kubernetes.too_many_endpoints",
            meaning: "traffic to some addresses of Services is not judged, since there are too many",
            remedy: "expose at most 8,192 pairs of address and port, with at most 16 `externalIPs` for each Service",
        },
        Self {
            kind: "kubernetes.unreachable",
            meaning: "a coordinator cannot read from the Kubernetes API server, so it knows no new pod or Service",
            remedy: "check the API server and the coordinators' ClusterRole; protection goes on with the last map of the cluster",
        },
        Self {
            kind: HOST_LEFT,
            meaning: "a host has removed itself from the fleet, so it is no longer watched or protected",
            remedy: "if no admin ran `netguard leave` there, an intruder has root on it; otherwise resolve this alert",
        },
        Self {
            kind: "host.unknown",
            meaning: "a host has a certificate of this fleet, but is not in the restored backup, so it is not protected",
            remedy: "run `netguard join -` there, and paste a token from `netguard token create`",
        },
        Self {
            kind: IDENTITY_COPIED,
            meaning: "two machines with copies of one disk take turns as this host, so both get new decisions late",
            remedy: "run `netguard status` on the copy, and the commands that it prints. This ends within a minute after them",
        },
        Self {
            kind: IDENTITY_MOVED,
            meaning: "the machine has other ids than when it joined, so it has moved or is a copy",
            remedy: "run `netguard join` there, which asks which of the two is true",
        },
        Self {
            kind: "log.behind",
            meaning: "the lines of a log are judged more slowly than they are written, so attacks in it are detected late",
            remedy: "`netguard status` names the log and the slow rule",
        },
        Self {
            kind: "log.cannot_block",
            meaning: "a rule matches lines of a log, but nothing proves their sources, so nobody is blocked for them",
            remedy: "`netguard status` names the rule, the reason and what to change",
        },
        Self {
            kind: "log.hides_clients",
            meaning: "a log names a proxy instead of its clients, so their attacks are not stopped",
            remedy: "`netguard status` names the log and the setting",
        },
        Self {
            kind: "log.not_read",
            meaning: "a service or a pack has no log that is read, so its attacks are not detected",
            remedy: "`netguard status` names it and what to change",
        },
        Self {
            kind: "log.not_understood",
            meaning: "the lines of a log are not understood, so attacks in it are not detected",
            remedy: "`netguard status` names the log and what to change",
        },
        Self {
            kind: "log.unreadable",
            meaning: "a log cannot be read, so attacks in it are not detected",
            remedy: "`netguard status` names the log and what to change",
        },
        Self {
            kind: "metrics.failing",
            meaning: "a port for metrics and health checks cannot be opened",
            remedy: "stop the program that has the port, or choose another one",
        },
        Self {
            kind: MODEL_WITHDRAWN,
            meaning: "the active model raises no alerts any more, since the fleet changed or its file is lost",
            remedy: "check `netguard detections` for an attack; `netguard models` says what happens next",
        },
        Self {
            kind: "memory.nearly-full",
            meaning: "a coordinator uses more than 90 % of its memory",
            remedy: "raise `budget.memory` in `netguard.yaml` or the limit of its container, or add two coordinators",
        },
        Self {
            kind: "models.failing",
            meaning: "samples cannot be stored, a training failed, or a sensor cannot use a model",
            remedy: "`netguard status` gives the reason; detection rules are not affected",
        },
        Self {
            kind: "networks.unconfirmed",
            meaning: "the sensor reports networks that no admin has accepted",
            remedy: "if they are right, run `netguard agents accept-networks HOST`",
        },
        Self {
            kind: NOT_EFFECTIVE,
            meaning: "a decision does not hold on a host",
            remedy: "`netguard responders` gives the reason",
        },
        Self {
            kind: "output.paused",
            meaning: "an output cannot send until a file, a credential or a setting is corrected",
            remedy: "`netguard status` gives the reason; its events wait",
        },
        Self {
            kind: "output.waiting",
            meaning: "the target of an output has accepted no events for 30 seconds",
            remedy: "check the target; `netguard outputs` gives the reason, and its events wait",
        },
        Self {
            kind: "pack.incomplete",
            meaning: "parsers or rules of a pack are off",
            remedy: "`netguard packs show NAME` lists them; correct the pack, and add it again",
        },
        Self {
            kind: "access.not_enforced",
            meaning: "an access rule is not in force on some host",
            remedy: "`netguard access` gives the reason and what to change",
        },
        Self {
            kind: "access.ranges_outdated",
            meaning: "the addresses of a country, an autonomous system or a list are missing or old",
            remedy: "`netguard access` gives the reason and what to change",
        },
        Self {
            kind: "allowlist.name_failing",
            meaning: "a DNS name on the allowlist has no usable address",
            remedy: "check its DNS record; its last addresses stay allowed for a day",
        },
        Self {
            kind: "site.busy",
            meaning: "a website gets more requests than its rate, so its visitors are challenged",
            remedy: "if that is no scraper, raise its `requests_per_second`",
        },
        Self {
            kind: "site.many_passes",
            meaning: "unusually many visitors solve the challenge, so a scraper may be solving it",
            remedy: "find their networks in the access log, and refuse them with an access rule",
        },
        Self {
            kind: "site.unprotected",
            meaning: "a website does not check its visitors with NetGuard, so `sites` have no effect there, nor do blocks behind a CDN",
            remedy: "on its host, run `sudo netguard proxy-config nginx --install`, or the same with `apache`; for other proxies, see docs/reverse-proxies.md, and for containers docs/docker.md",
        },
        Self {
            kind: "proxy.not_enforcing",
            meaning: "attackers come through a listed proxy that gets no decisions, so blocks do not stop them",
            remedy: "set `forward_auth` and point the proxy at it, or give the proxy a bouncer; or accept this with `logs.accept_unprotected: [proxies]`",
        },
        Self {
            kind: "proxy.unchecked",
            meaning: "the configuration of nginx cannot be read, so NetGuard's lines may switch off a login unnoticed",
            remedy: "`netguard status` names the file; set `forward_auth.nginx_config`",
        },
        Self {
            kind: "proxy.unsafe",
            meaning: "NetGuard's lines in a web server are outdated, cannot work, or conflict with a site, so visitors may pass who should not",
            remedy: "`netguard status` names the file, the line and what to change",
        },
        Self {
            kind: "records.failing",
            meaning: "the sensor cannot write its records, such as `eve.json`",
            remedy: "its log names the file or socket; check the free space and the permissions",
        },
        Self {
            kind: "relay.missing",
            meaning: "no relay is sending, so events wait and nobody is notified",
            remedy: "start `netguard-relay`",
        },
        Self {
            kind: ROLLOUT_REVERTED,
            meaning: "a large change harmed the first hosts, and was taken back",
            remedy: "`netguard rollouts` gives the reason; correct the change before you repeat it",
        },
        Self {
            kind: "rules.unloadable",
            meaning: "saved iptables rules would not load at the next boot",
            remedy: "`netguard status` names the file and what to change",
        },
        Self {
            kind: "sensor.quota",
            meaning: "a sensor has reached its quota of decisions, so further ones do not hold on other hosts",
            remedy: "if it is stolen, revoke it and run `netguard unblock --sensor HOST --yes`; otherwise raise `max_decisions_per_sensor` in the policy",
        },
        Self {
            kind: "service.balancer",
            meaning: "a load balancer hides the clients of a Kubernetes Service, so their attacks are not stopped",
            remedy: "`netguard status` prints the remedy, with the Helm values for its ingress controller",
        },
        Self {
            kind: "service.hides_clients",
            meaning: "the log of a Kubernetes Service names nodes instead of its clients, so their attacks are not stopped",
            remedy: "`netguard status` prints the remedy, with the Helm values for its ingress controller",
        },
        Self {
            kind: "service.no_log",
            meaning: "a Kubernetes Service has no access log that leads to blocks, so attacks inside TLS are not stopped",
            remedy: "`netguard status` prints the remedy, with the Helm values for its ingress controller",
        },
        Self {
            kind: "service.not_enforcing",
            meaning: "blocked clients still reach a Kubernetes Service through its load balancer",
            remedy: "`netguard status` prints the remedy, with the Helm values for its ingress controller",
        },
        Self {
            kind: "ssh.sessions_unseen",
            meaning: "SSH sessions are not recognised, so the address of a logged-in user can be blocked",
            remedy: "`netguard status` gives the reason; or exempt such addresses with `netguard allowlist add`",
        },
        Self {
            kind: "store_failed",
            meaning: "a single host has stopped, since it cannot write to its disk; nothing is detected, and blocks stay until they end",
            remedy: "make space on the disk, or replace it; then start `netguard` again",
        },
        Self {
            kind: "trusted.too_wide",
            meaning: "a trusted list of the policy contains a large part of the Internet, so attacks from there are ignored",
            remedy: "list only your own systems there, with `netguard policy set`",
        },
        Self {
            kind: "uplink.shedding",
            meaning: "the sensor drops evidence, proof last, since the coordinators accept less than it has or were away for long",
            remedy: "give the coordinators more processors, or add some; after an outage, raise `spool_size` in `netguard.yaml`",
        },
        Self {
            kind: "uplink.spool_failed",
            meaning: "the sensor cannot keep evidence on disk, so only its memory bridges an outage of the coordinators",
            remedy: "make space in its `data_dir`, and let it write to `spool` there; its log has the error",
        },
        Self {
            kind: "version.old",
            meaning: "the responder does not understand some items from newer coordinators, and does not enforce them",
            remedy: "upgrade it",
        },
    ];

    #[must_use]
    pub fn of_kind(kind: &str) -> Option<&'static Self> {
        Self::ALL.iter().find(|problem| problem.kind == kind)
    }

    /// Returns the meaning and the remedy of a condition.
    #[must_use]
    pub fn describe(kind: &str) -> String {
        match Self::of_kind(kind) {
            Some(Self { meaning, remedy, .. }) => format!("{meaning}: {remedy}"),
            None => format!("it reports {kind}: see its log"),
        }
    }
}

/// Returns whether alerts of this version can have this kind. Another one is a mistake, or that of a newer version.
#[must_use]
pub fn is_known_kind(kind: &str) -> bool {
    Kind::is_name(kind) || Problem::of_kind(kind).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_problem() {
        let manual = include_str!("../../../../docs/reference/alerts.md");
        let row =
            |Problem { kind, meaning, remedy }: &Problem| format!("| `{kind}` | {meaning} | {remedy} |\n");
        let rows = Problem::ALL.iter().map(row).collect::<String>();
        assert!(manual.contains(&rows), "docs/reference/alerts.md needs these rows:\n{rows}");
    }

    #[test]
    fn kinds_of_detections_rules_and_problems_are_known_and_misspelt_ones_are_not() {
        for kind in ["port_scan", "crowdsecurity/ssh-bf", "agent_gone", "capture.blind"] {
            assert!(is_known_kind(kind), "{kind}");
        }
        for kind in ["portscan", "agent-gone", ""] {
            assert!(!is_known_kind(kind), "{kind}");
        }
    }
}
