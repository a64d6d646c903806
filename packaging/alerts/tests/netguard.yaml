# promtool test rules netguard.yaml: no alert fires for a healthy cluster, and each problem fires only its own alert.
rule_files: [../netguard.yaml]
evaluation_interval: 15s
tests:
  - name: a healthy fleet
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_leader_changes_total{instance="c1"}', values: '2x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="0.01"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_clock_offset_seconds{instance="c1"}', values: '0.2x60' }
      - { series: 'netguard_clocks_agree{instance="c1"}', values: '1x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: NetGuardNoLeader
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '0x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardNoLeader"}', value: 1 }]
  - name: NetGuardCoordinatorIsolated
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_leader_known{instance="c2"}', values: '0x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_leader_changes_total{instance="c1"}', values: '2x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="0.01"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_clock_offset_seconds{instance="c1"}', values: '0.2x60' }
      - { series: 'netguard_clocks_agree{instance="c1"}', values: '1x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardCoordinatorIsolated"}', value: 1 }]
  - name: NetGuardClockOff
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_leader_changes_total{instance="c1"}', values: '2x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="0.01"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_clock_offset_seconds{instance="c1"}', values: '3600x60' }
      - { series: 'netguard_clocks_agree{instance="c1"}', values: '1x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardClockOff"}', value: 1 }]
  - name: NetGuardClocksDisagree
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_leader_changes_total{instance="c1"}', values: '2x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="0.01"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_clock_offset_seconds{instance="c1"}', values: '0.2x60' }
      - { series: 'netguard_clocks_agree{instance="c1"}', values: '0x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardClocksDisagree"}', value: 1 }]
  - name: NetGuardLeaderChanges
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_leader_changes_total{instance="c1"}', values: '2+1x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="0.01"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_clock_offset_seconds{instance="c1"}', values: '0.2x60' }
      - { series: 'netguard_clocks_agree{instance="c1"}', values: '1x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardLeaderChanges"}', value: 1 }]
  - name: NetGuardSlowDisk
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_leader_changes_total{instance="c1"}', values: '2x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="0.01"}', values: '0+1x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_raft_sync_seconds_bucket{instance="c1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_clock_offset_seconds{instance="c1"}', values: '0.2x60' }
      - { series: 'netguard_clocks_agree{instance="c1"}', values: '1x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardSlowDisk"}', value: 1 }]
  - name: NetGuardNoCoordinators
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x10 stale' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x10 stale' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x10 stale' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x10 stale' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x10 stale' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x10 stale' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x10 stale' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x10 stale' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x10 stale' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x10 stale' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x10 stale' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x10 stale' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x10 stale' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x10 stale' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x10 stale' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x10 stale' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x10 stale' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardNoCoordinators"}', value: 1 }]
  - name: NetGuardNoCoordinators, of one cluster among several
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{cluster="prod",instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_leader_known{cluster="test",instance="c1"}', values: '1x10 stale' }
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardNoCoordinators",cluster="test"}', value: 1 }]
  - name: NetGuardNoCoordinators, where none was ever seen
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardNoCoordinators"}', value: 1 }]
  - name: NetGuardCoordinatorDown
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '2x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardCoordinatorDown"}', value: 1 }]
  - name: NetGuardAgentSilent
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '0x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardAgentSilent"}', value: 1 }]
  - name: NetGuardCoverage
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '1x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardCoverage"}', value: 1 }]
  - name: NetGuardServiceUnprotected
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_alerts_open{instance="c1",kind="service.no_log"}', values: '1x60' }
      - { series: 'netguard_alerts_open{instance="c2",kind="service.no_log"}', values: '1x60' }
      - { series: 'netguard_alerts_open{instance="c1",kind="service.balancer"}', values: '0x60' }
      - { series: 'netguard_alerts_open{instance="c1",kind="feed.failing"}', values: '1x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardServiceUnprotected"}', value: 1 }]
  - name: NetGuardRulesBypassed
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '1x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardRulesBypassed"}', value: 1 }]
  - name: NetGuardLag
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardLag"}', value: 1 }]
  - name: NetGuardSensorBlind
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '1x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardSensorBlind"}', value: 1 }]
  - name: NetGuardEvidenceLost
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '0+5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardEvidenceLost"}', value: 1 }]
  - name: NetGuardJudgeOverloaded
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '4000x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardJudgeOverloaded"}', value: 1 }]
  - name: NetGuardDetectionStorm
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+400x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardDetectionStorm"}', value: 1 }]
  - name: NetGuardCapReached
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '600x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardCapReached"}', value: 1 }]
  - name: NetGuardBlocksWithheld
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '1x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardBlocksWithheld"}', value: 1 }]
  - name: NetGuardDisk
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '9x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '36000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardDisk"}', value: 1 }]
  - name: NetGuardCertificateExpires
    interval: 1m
    input_series:
      - { series: 'netguard_raft_leader_known{instance="c1"}', values: '1x60' }
      - { series: 'netguard_raft_members_live{instance="c1"}', values: '3x60' }
      - { series: 'netguard_raft_voters{instance="c1"}', values: '3x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c2",role="sensor"}', values: '2x60' }
      - { series: 'netguard_agents_enrolled{instance="c1",role="responder"}', values: '2x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c1"}', values: '1x60' }
      - { series: 'netguard_coordinator_sensors_connected{instance="c2"}', values: '1x60' }
      - { series: 'netguard_coordinator_responders_connected{instance="c1"}', values: '2x60' }
      - { series: 'netguard_coordinator_responders_effective{instance="c1"}', values: '2x60' }
      - { series: 'netguard_responder_probe{instance="h1",outcome="unmet"}', values: '0x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="0.05"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="5.0"}', values: '0+10x60' }
      - { series: 'netguard_responder_decision_to_effective_seconds_bucket{instance="h1",le="+Inf"}', values: '0+10x60' }
      - { series: 'netguard_sensor_blind{instance="h1",interface="eth0"}', values: '0x60' }
      - { series: 'netguard_dropped_total{instance="h1",stage="uplink",reason="retained_full"}', values: '5x60' }
      - { series: 'netguard_coordinator_judge_queue{instance="c1"}', values: '3x60' }
      - { series: 'netguard_coordinator_proposals_total{instance="c1",outcome="committed"}', values: '0+20x60' }
      - { series: 'netguard_new_decisions_last_minute{instance="c1"}', values: '20x60' }
      - { series: 'netguard_new_decisions_cap{instance="c1"}', values: '600x60' }
      - { series: 'netguard_responder_condition{instance="h1",condition="decisions.withheld"}', values: '0x60' }
      - { series: 'netguard_data_available_bytes{instance="c1"}', values: '50x60' }
      - { series: 'netguard_data_size_bytes{instance="c1"}', values: '100x60' }
      - { series: 'netguard_certificate_left_seconds{instance="h1"}', values: '20000x60' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="NetGuardCertificateExpires"}', value: 1 }]
