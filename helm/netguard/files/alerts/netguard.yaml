# Alert rules for Prometheus. Alerts with `severity: page` need attention at once, those with `severity: ticket` can wait until
# the next working day.
#
# If one Prometheus monitors several clusters, add a label `cluster` to each scrape. Without it, all count as one cluster.
groups:
  - name: netguard
    rules:
      - alert: NetGuardNoLeader
        expr: max by (cluster) (netguard_raft_leader_known) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The coordinators have no leader
          description: >-
            No new decisions are made. Existing rules stay in the kernels. Start the coordinators that are down: a majority of
            them is needed (netguard-admin coordinators status).

      - alert: NetGuardCoordinatorIsolated
        expr: >-
          min by (cluster, instance) (netguard_raft_leader_known) == 0
          and on (cluster) max by (cluster) (netguard_raft_leader_known) == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The coordinator {{ $labels.instance }} has no connection to the others
          description: >-
            It redirects its agents to another coordinator, and reports that it is not ready. Check the network between the
            coordinators: each must reach port 7444 of the others.

      - alert: NetGuardClockOff
        expr: netguard_clock_offset_seconds > 5
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The clock of the coordinator {{ $labels.instance }} is off by {{ $value | humanizeDuration }}
          description: >-
            Decisions still end in time, because the clocks of the majority count. Repair the time synchronisation of that host:
            the certificates that it checks or issues depend on its clock.

      - alert: NetGuardClocksDisagree
        expr: max by (cluster) (netguard_clocks_agree) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The clocks of the coordinators differ, and no majority of them agrees
          description: >-
            Decisions still end in time, but the displayed times may be wrong. netguard-admin coordinators status shows each clock.
            Repair the time synchronisation of the coordinators' hosts.

      - alert: NetGuardLeaderChanges
        expr: max by (cluster) (increase(netguard_raft_leader_changes_total[15m])) > 4
        labels: { severity: ticket }
        annotations:
          summary: The coordinators changed their leader {{ $value | humanize }} times in 15 minutes
          description: >-
            Each change delays decisions by about a second. The usual reason is a slow disk or network: check
            netguard_raft_sync_seconds, or increase raft.heartbeat and raft.election in coordinator.yaml.

      - alert: NetGuardSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, le) (rate(netguard_raft_sync_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: The disk of the coordinator {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync
          description: >-
            A decision takes effect only after a majority has written it to disk. Use disks that sync within some milliseconds
            for the coordinators.

      - alert: NetGuardNoCoordinators
        # The alert fires for a cluster if its last coordinator was seen less than a day ago. If no coordinator of any cluster was
        # seen for a day, it fires without a cluster.
        expr: >-
          max by (cluster) (present_over_time(netguard_raft_leader_known[1d]))
          unless max by (cluster) (netguard_raft_leader_known)
          or absent(present_over_time(netguard_raft_leader_known[1d]))
        for: 2m
        labels: { severity: page }
        annotations:
          summary: Prometheus receives no metrics of any coordinator
          description: >-
            All coordinators are down, or Prometheus cannot reach them (port 9443). Without coordinators, no new decisions are
            made, and no other alert about the cluster can fire. Existing rules stay in the kernels. Start the coordinators with
            their disks.
      - alert: NetGuardCoordinatorDown
        expr: max by (cluster) (netguard_raft_members_live) < max by (cluster) (netguard_raft_voters)
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A coordinator is down
          description: The others continue, but may have no majority if another one fails. netguard-admin coordinators status shows which one is down.

      - alert: NetGuardAgentSilent
        expr: >-
          max by (cluster) (netguard_agents_enrolled{role="sensor"})
          - sum by (cluster) (netguard_coordinator_sensors_connected) > 0
          or max by (cluster) (netguard_agents_enrolled{role="responder"})
          - sum by (cluster) (netguard_coordinator_responders_connected) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} enrolled agents are not connected'
          description: >-
            netguard-admin sensors and netguard-admin responders list them. A host that is switched off is not counted any more
            after its certificate has expired.

      - alert: NetGuardCoverage
        expr: >-
          sum by (cluster) (netguard_coordinator_responders_effective)
          < max by (cluster) (netguard_agents_enrolled{role="responder"})
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Decisions are only effective on {{ $value }} hosts
          description: netguard-admin responders shows on which hosts they are not effective, and why.

      - alert: NetGuardServiceUnprotected
        expr: max by (cluster, kind) (netguard_alerts_open{kind=~"(service|log)[.].*"}) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Attackers of a service are not blocked ({{ $labels.kind }})
          description: netguard-admin status names the service or the log, and prints the remedy.

      - alert: NetGuardRulesBypassed
        expr: netguard_responder_probe{outcome="unmet"} == 1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: Packets bypass the rules on {{ $labels.instance }}
          description: Another rule accepts them earlier. netguard-responder preflight on that host shows which.

      - alert: NetGuardLag
        expr: >-
          histogram_quantile(0.99, sum by (cluster, le)
          (rate(netguard_responder_decision_to_effective_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Decisions take {{ $value | humanizeDuration }} to reach the kernels
          description: >-
            About 50 milliseconds are usual. Check for busy hosts, clocks that differ, and other programs that hold the lock of
            the firewall.

      - alert: NetGuardSensorBlind
        expr: max by (cluster, instance) (netguard_sensor_blind) == 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The sensor on {{ $labels.instance }} loses packets
          description: >-
            It misses more than one frame in a thousand. Give it more threads (capture.workers), or exclude traffic that need
            not be watched (capture.filter).

      - alert: NetGuardEvidenceLost
        expr: sum by (cluster, instance, stage, reason) (increase(netguard_dropped_total{stage=~"uplink|judging"}[10m])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Evidence is lost at {{ $labels.instance }} ({{ $labels.stage }}, {{ $labels.reason }})
          description: Coordinators are slow, or could not be reached for minutes. Check netguard-admin status.

      - alert: NetGuardJudgeOverloaded
        # A quarter of the queue's capacity. Normally the queue is empty within milliseconds.
        expr: netguard_coordinator_judge_queue > 1024
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The coordinator {{ $labels.instance }} cannot evaluate evidence fast enough
          description: >-
            {{ $value }} batches are waiting. Decisions are late, and evidence will be lost soon. Add a coordinator or a processor.

      - alert: NetGuardDetectionStorm
        expr: >-
          sum by (cluster) (rate(netguard_coordinator_proposals_total{outcome="committed"}[5m])) * 60
          > 0.5 * max by (cluster) (netguard_new_decisions_cap)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $value | humanize }} decisions per minute'
          description: >-
            This is a large attack, or ordinary traffic that resembles one. netguard-admin blocklist and explain show which.
            netguard-admin policy apply --mode simulate stops the enforcement of automatic decisions.

      - alert: NetGuardCapReached
        expr: max by (cluster) (netguard_new_decisions_last_minute) >= max by (cluster) (netguard_new_decisions_cap)
        labels: { severity: page }
        annotations:
          summary: New automatic decisions are only simulated, because there are too many
          description: >-
            {{ $value }} decisions were made within a minute, which is the limit of the policy (max_new_decisions_per_minute).
            Further ones are only simulated.

      - alert: NetGuardBlocksWithheld
        expr: netguard_responder_condition{condition="decisions.withheld"} == 1
        labels: { severity: page }
        annotations:
          summary: Blocks would cut off many known peers of {{ $labels.instance }}, which spares them for ten minutes
          description: netguard-admin status names the blocks. If they are wrong, netguard-admin unblock lifts them.

      - alert: NetGuardDisk
        expr: netguard_data_available_bytes < 0.1 * netguard_data_size_bytes
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value | humanize1024 }}B of disk space are left for the data of {{ $labels.instance }}'
          description: A coordinator with a full disk stops serving until there is free space.

      - alert: NetGuardCertificateExpires
        # Certificates of agents are valid for 24 h and are renewed when 10 to 14 h are left.
        expr: netguard_certificate_left_seconds < 8 * 3600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: It should have been renewed by now. The log shows the reason, which is often the host's clock.
