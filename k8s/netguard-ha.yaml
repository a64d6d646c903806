---
# Source: netguard/templates/namespaces.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
---
# Source: netguard/templates/namespaces.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: agents
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    # Agents use the host's network, which only this profile permits. Their pods drop all other rights that they do
    # not need.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/warn: privileged
---
# Source: netguard/templates/console/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: console
    - ports:
        - port: metrics
  egress:
    - ports:
        - port: 7443
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
---
# Source: netguard/templates/coordinator/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
  policyTypes: [Ingress, Egress]
  ingress:
    # Agents use the networks of their nodes, which no selector matches. The listener accepts only certificates of
    # this cluster.
    - ports:
        - port: agents
    - ports:
        - port: peers
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
    - ports:
        - port: health
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
    # DNS, and the API server, whose address no selector matches either.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 443
        - port: 6443
---
# Source: netguard/templates/quotas.yaml
apiVersion: v1
kind: ResourceQuota
metadata:
  name: netguard-coordinators
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  # This quota allows the priority class, and limits nothing.
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
      - scopeName: PriorityClass
        operator: In
        values: [system-cluster-critical]
---
# Source: netguard/templates/quotas.yaml
apiVersion: v1
kind: ResourceQuota
metadata:
  name: netguard-agents
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: agents
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  # This quota allows the priority class, and limits nothing.
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
      - scopeName: PriorityClass
        operator: In
        values: [system-node-critical]
---
# Source: netguard/templates/console/console.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
---
# Source: netguard/templates/coordinator/services.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  # Only one at a time, so that the others are always a majority.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
automountServiceAccountToken: false
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
automountServiceAccountToken: false
---
# Source: netguard/templates/console/console.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
automountServiceAccountToken: false
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
data:
  responder.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    backend: nftables
    data_dir: /var/lib/netguard/responder
    run_dir: /run/netguard
    telemetry:
      log: "info"
      log_format: json
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
data:
  sensor.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    interfaces: ["e*"]
    data_dir: /var/lib/netguard/sensor
    telemetry:
      log: "info"
      log_format: json
---
# Source: netguard/templates/console/console.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
data:
  console.yaml: |
    coordinators: ["netguard.netguard-system.svc:7443"]
    data_dir: /var/lib/netguard/console
    listen: "0.0.0.0:7445"
    metrics: "0.0.0.0:9448"
    telemetry:
      log: "info"
      log_format: json
---
# Source: netguard/templates/coordinator/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
data:
  coordinator.yaml: |
    data_dir: /var/lib/netguard/coordinator
    listen:
      agents: "0.0.0.0:7443"
      peers: "0.0.0.0:7444"
      health: "0.0.0.0:9443"
    kubernetes:
      cluster: "netguard"
      stateful_set: netguard
      published: netguard-ca
      publish_in: [netguard-agents]
      server: netguard.netguard-system.svc:7443
      accounts:
        netguard-system/netguard: coordinator
        netguard-system/netguard-settings: admin:owner
        netguard-system/netguard-test: admin:viewer
        netguard-system/netguard-relay: relay
        netguard-system/netguard-console: console
        netguard-agents/netguard-sensor: sensor
        netguard-agents/netguard-responder: responder
    feeds:
      sources: []
    telemetry:
      log: "info"
      log_format: json
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-cluster
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    grafana_dashboard: "1"
data:
  cluster.json: "{\n \"uid\": \"netguard-cluster\",\n \"title\": \"NetGuard: coordinators\",\n \"description\": \"Consensus, evaluation of evidence, and transfer of decisions to responders.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Voters\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_voters{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Live coordinators\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 4,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_members_live{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Term\",\n   \"description\": \"Increases with each election\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_term{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Revision\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_ledger_revision{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"stat\",\n   \"title\": \"Calls refused in the last hour\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_calls_refused_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Leader\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_raft_leader{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Applied log entries\",\n   \"description\": \"If the lines differ, a coordinator is behind\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_raft_applied_index{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Evidence waiting for evaluation\",\n   \"description\": \"At most 4,096 batches\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_coordinator_judge_queue{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Evidence batches\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance) (rate(netguard_coordinator_batches_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Pushed to responders\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_coordinator_push_deltas_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"deltas\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_coordinator_push_snapshots_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"snapshots\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Dropped\",\n   \"description\": \"Per second, by stage and reason\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (stage, reason) (rate(netguard_dropped_total{cluster=~\\\"$cluster\\\"}[5m])) \u003e 0\",\n     \"legendFormat\": \"{{stage}} {{reason}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 12,\n   \"type\": \"timeseries\",\n   \"title\": \"Memory\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 28,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"bytes\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_process_resident_memory_bytes{cluster=~\\\"$cluster\\\"} and on (instance) netguard_raft_term\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 13,\n   \"type\": \"timeseries\",\n   \"title\": \"Free disk space for data\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 28,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"percentunit\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_data_available_bytes{cluster=~\\\"$cluster\\\"} / netguard_data_size_bytes\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-detections
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    grafana_dashboard: "1"
data:
  detections.json: "{\n \"uid\": \"netguard-detections\",\n \"title\": \"NetGuard: detections\",\n \"description\": \"Detections, and the resulting decisions.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"New decisions in the last minute\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_new_decisions_last_minute{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Limit of new decisions per minute\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 6,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_new_decisions_cap{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Warnings in the last hour\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_coordinator_warnings_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Refused proposals in the last hour\",\n   \"description\": \"Because of the allowlist, the never-block list or the policy\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 18,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_coordinator_proposals_total{cluster=~\\\"$cluster\\\",outcome=~\\\"refused|never_block\\\"}[1h]))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"timeseries\",\n   \"title\": \"Proposals by outcome\",\n   \"description\": \"In 5 minutes\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (outcome) (increase(netguard_coordinator_proposals_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{outcome}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Decisions by verb and origin\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max by (verb, origin, simulated) (netguard_decisions{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"{{verb}} {{origin}} simulated={{simulated}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Evidence records judged\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance) (rate(netguard_coordinator_records_judged_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Sources and services in memory\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_coordinator_judge_subjects{cluster=~\\\"$cluster\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Warnings about suspicious sources\",\n   \"description\": \"Per second\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_coordinator_warnings_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"warnings\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Quarantined sensors\",\n   \"description\": \"In an hour, because of invalid evidence records\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_coordinator_sensor_quarantines_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"quarantined\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-enforcement
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    grafana_dashboard: "1"
data:
  enforcement.json: "{\n \"uid\": \"netguard-enforcement\",\n \"title\": \"NetGuard: enforcement\",\n \"description\": \"Decisions in the kernels, and the traffic that they stop.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Decisions that are not effective on all hosts\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_not_effective{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Hosts on which packets bypass the rules\",\n   \"description\": \"netguard-responder preflight on the host shows the reason\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 6,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_probe{cluster=~\\\"$cluster\\\",outcome=\\\"unmet\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Withheld blocks\",\n   \"description\": \"Most blocks that one host withholds from its known peers\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_responder_withheld{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Withheld to protect known peers\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 18,\n    \"y\": 0,\n    \"w\": 6,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_withheld{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"timeseries\",\n   \"title\": \"Packets that matched the rules\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (verb) (deriv(netguard_responder_packets{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{verb}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Traffic stopped\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"Bps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_responder_stopped_bytes_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"stopped\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"From decision to kernel\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.5, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p50\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p99\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Firewall transactions\",\n   \"description\": \"From the plan to the verification\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.5, sum by (le) (rate(netguard_responder_apply_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p50\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le) (rate(netguard_responder_apply_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p99\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Firewall changes by other programs\",\n   \"description\": \"Per hour; each change is repaired\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"topk(5, increase(netguard_responder_drift_total{cluster=~\\\"$cluster\\\"}[1h]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Failed and reverted\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_responder_transactions_total{cluster=~\\\"$cluster\\\",outcome=\\\"failed\\\"}[5m]))\",\n     \"legendFormat\": \"failed\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(increase(netguard_responder_rollbacks_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"reverted\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Requests checked for proxies\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"reqps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (answer) (rate(netguard_responder_gate_requests_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"{{answer}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-fleet
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    grafana_dashboard: "1"
data:
  fleet.json: "{\n \"uid\": \"netguard-fleet\",\n \"title\": \"NetGuard: fleet\",\n \"description\": \"The current protection of every host.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Hosts on which all decisions are effective\",\n   \"description\": \"netguard-admin responders lists the others\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"percentunit\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_responders_effective{cluster=~\\\"$cluster\\\"}) / max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"responder\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Sensors connected\",\n   \"description\": \"netguard-admin sensors lists the others\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 4,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"percentunit\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_sensors_connected{cluster=~\\\"$cluster\\\"}) / max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"sensor\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"description\": \"1: there is a leader\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_raft_leader_known{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Decisions in force\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(sum by (instance) (netguard_decisions{cluster=~\\\"$cluster\\\",simulated=\\\"false\\\"}))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"stat\",\n   \"title\": \"Only simulated\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(sum by (instance) (netguard_decisions{cluster=~\\\"$cluster\\\",simulated=\\\"true\\\"}))\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Sensors\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"sensor\\\"})\",\n     \"legendFormat\": \"enrolled\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_sensors_connected{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"connected\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Responders\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"max(netguard_agents_enrolled{cluster=~\\\"$cluster\\\",role=\\\"responder\\\"})\",\n     \"legendFormat\": \"enrolled\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_responders_connected{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"connected\"\n    },\n    {\n     \"refId\": \"C\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_coordinator_responders_effective{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"effective\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Packets stopped\",\n   \"description\": \"By decisions, on all hosts\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(rate(netguard_responder_stopped_packets_total{cluster=~\\\"$cluster\\\"}[5m]))\",\n     \"legendFormat\": \"stopped\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"From decision to kernel\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.5, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p50\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le) (rate(netguard_responder_decision_to_effective_seconds_bucket{cluster=~\\\"$cluster\\\"}[5m])))\",\n     \"legendFormat\": \"p99\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Versions\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"count by (service, version) (netguard_build_info{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"{{service}} {{version}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Hours until certificates expire\",\n   \"description\": \"The five that expire first\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 20,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"s\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"bottomk(5, netguard_certificate_left_seconds{cluster=~\\\"$cluster\\\"})\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: netguard-dashboard-host
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
    grafana_dashboard: "1"
data:
  host.json: "{\n \"uid\": \"netguard-host\",\n \"title\": \"NetGuard: one host\",\n \"description\": \"Sensor and responder of the selected hosts.\",\n \"tags\": [\n  \"netguard\"\n ],\n \"schemaVersion\": 39,\n \"version\": 1,\n \"editable\": true,\n \"refresh\": \"30s\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\": \"now\"\n },\n \"links\": [\n  {\n   \"type\": \"dashboards\",\n   \"tags\": [\n    \"netguard\"\n   ],\n   \"title\": \"NetGuard\",\n   \"asDropdown\": true,\n   \"keepTime\": true\n  }\n ],\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"source\",\n    \"label\": \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\": \"cluster\",\n    \"label\": \"Cluster\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info, cluster)\",\n    \"includeAll\": true,\n    \"allValue\": \".*\",\n    \"current\": {\n     \"text\": \"All\",\n     \"value\": \"$__all\"\n    },\n    \"refresh\": 2\n   },\n   {\n    \"name\": \"instance\",\n    \"label\": \"Host\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\": \"${source}\"\n    },\n    \"query\": \"label_values(netguard_build_info{cluster=~\\\"$cluster\\\"}, instance)\",\n    \"multi\": true,\n    \"includeAll\": false,\n    \"refresh\": 2\n   }\n  ]\n },\n \"panels\": [\n  {\n   \"id\": 1,\n   \"type\": \"stat\",\n   \"title\": \"Interfaces watched\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_sensor_interfaces{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 2,\n   \"type\": \"stat\",\n   \"title\": \"Interfaces selected but not watched\",\n   \"description\": \"netguard-sensor interfaces shows the reason\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 4,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_sensor_interfaces_unwatched{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 3,\n   \"type\": \"stat\",\n   \"title\": \"Sensor connected\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"min(netguard_sensor_connected{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 4,\n   \"type\": \"stat\",\n   \"title\": \"Responder connected\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"red\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"min(netguard_responder_connected{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 5,\n   \"type\": \"stat\",\n   \"title\": \"Decisions that are not effective\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 0,\n    \"w\": 4,\n    \"h\": 4\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\": \"green\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum(netguard_responder_not_effective{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"})\",\n     \"legendFormat\": \"\",\n     \"instant\": true\n    }\n   ],\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"id\": 6,\n   \"type\": \"timeseries\",\n   \"title\": \"Frames\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance, interface) (rate(netguard_sensor_frames_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}} {{interface}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 7,\n   \"type\": \"timeseries\",\n   \"title\": \"Traffic\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 4,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"Bps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance, interface) (rate(netguard_sensor_captured_bytes_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}} {{interface}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 8,\n   \"type\": \"timeseries\",\n   \"title\": \"Dropped or excluded\",\n   \"description\": \"Per second. capture.kernel counts packets that the sensor did not see\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance, stage, reason) (rate(netguard_dropped_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m])) \u003e 0\",\n     \"legendFormat\": \"{{instance}} {{stage}} {{reason}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 9,\n   \"type\": \"timeseries\",\n   \"title\": \"Flows\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 12,\n    \"y\": 12,\n    \"w\": 12,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_sensor_flows{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    },\n    {\n     \"refId\": \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_sensor_flow_emergency{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}} emergency\"\n    }\n   ]\n  },\n  {\n   \"id\": 10,\n   \"type\": \"timeseries\",\n   \"title\": \"Entries in the firewall\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 0,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"short\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_responder_elements{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 11,\n   \"type\": \"timeseries\",\n   \"title\": \"Packets stopped\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 8,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"pps\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"sum by (instance) (rate(netguard_responder_stopped_packets_total{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}[5m]))\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"id\": 12,\n   \"type\": \"timeseries\",\n   \"title\": \"Memory\",\n   \"description\": \"\",\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${source}\"\n   },\n   \"gridPos\": {\n    \"x\": 16,\n    \"y\": 20,\n    \"w\": 8,\n    \"h\": 8\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\": \"bytes\"\n    },\n    \"overrides\": []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\": \"${source}\"\n     },\n     \"expr\": \"netguard_process_resident_memory_bytes{cluster=~\\\"$cluster\\\",instance=~\\\"$instance\\\"}\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ]\n  }\n ]\n}\n"
---
# Source: netguard/templates/coordinator/access.yaml
# In the whole cluster, coordinators check the tokens of pods, and keep a map of addresses and names.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [""]
    resources: [namespaces, nodes, pods, services]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # A pod that scans gets an Event.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: netguard/templates/coordinator/login.yaml
# For `netguard login`, coordinators read a user's request, ask for that user's role, and answer only their own requests.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-signer
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [get]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests/approval, certificatesigningrequests/status]
    verbs: [patch]
  - apiGroups: [certificates.k8s.io]
    resources: [signers]
    resourceNames: [netguard.io/netguard-system.netguard]
    verbs: [approve, sign]
---
# Source: netguard/templates/coordinator/login.yaml
# Bind it with a ClusterRoleBinding to the users and groups that are to be operators of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-operator
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [netguard-system.netguard]
    verbs: [operate]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get, create]
---
# Source: netguard/templates/coordinator/login.yaml
# Bind it with a ClusterRoleBinding to the users and groups that are to be owners of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-owner
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [netguard-system.netguard]
    verbs: [own]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get, create]
---
# Source: netguard/templates/coordinator/login.yaml
# Bind it with a ClusterRoleBinding to the users and groups that are to be viewers of NetGuard.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: netguard-netguard-system-viewer
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  - apiGroups: [netguard.io]
    resources: [fleets]
    resourceNames: [netguard-system.netguard]
    verbs: [view]
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get]
  # A WebSocket begins with GET, and newer API servers also require `create` for it.
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames: ["netguard-0","netguard-1","netguard-2","netguard-3","netguard-4"]
    verbs: [get, create]
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netguard-netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netguard-netguard-system
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/coordinator/login.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: netguard-netguard-system-signer
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: netguard-netguard-system-signer
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netguard-coordinator
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  # The CA certificate is published in a ConfigMap. `create` cannot be limited to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get, patch]
  # A coordinator that is stopped reads here whether its pod will be started again.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [netguard]
    verbs: [get]
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netguard-coordinator
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
rules:
  # The CA certificate is published in a ConfigMap. `create` cannot be limited to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [netguard-ca]
    verbs: [get, patch]
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netguard-coordinator
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netguard-coordinator
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/coordinator/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netguard-coordinator
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: netguard-coordinator
subjects:
  - kind: ServiceAccount
    name: netguard
    namespace: netguard-system
---
# Source: netguard/templates/console/network.yaml
apiVersion: v1
kind: Service
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
  ports:
    - name: https
      port: 7445
      targetPort: console
---
# Source: netguard/templates/coordinator/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
  ports:
    - name: agents
      port: 7443
      targetPort: agents
---
# Source: netguard/templates/coordinator/services.yaml
# Each coordinator has a name even before it is ready, because the coordinators need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: netguard-peers
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
  ports:
    - name: agents
      port: 7443
      targetPort: agents
    - name: peers
      port: 7444
      targetPort: peers
---
# Source: netguard/templates/agents/responder.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: responder
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 20%
  template:
    metadata:
      labels:
        app.kubernetes.io/component: responder
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: 1623580e1e56dff28f76d641eaae88e13274897d4b5d6c381994385c4062a2b7
    spec:
      serviceAccountName: netguard-responder
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 15
      securityContext:
        # Only root can use an added capability. All others are dropped.
        runAsUser: 0
        seccompProfile:
          type: RuntimeDefault
        seLinuxOptions:
          type: spc_t
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      initContainers:
        - name: enroll
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-responder, enroll]
          args:
            - --data-dir=/var/lib/netguard/responder
            - --server=netguard.netguard-system.svc:7443
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
            - --wait=10m
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/responder
            - name: identity
              mountPath: /var/lib/netguard/responder/identity
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
      containers:
        - name: responder
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-responder]
          args: [run, --config=/etc/netguard/responder.yaml]
          env:
            - {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: NETGUARD_RESPONDER_METRICS
              value: "$(HOST_IP):9445"
          ports:
            - name: metrics
              containerPort: 9445
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, BPF]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/responder
            - name: identity
              mountPath: /var/lib/netguard/responder/identity
            - name: run
              mountPath: /run/netguard
            - name: config
              mountPath: /etc/netguard/responder.yaml
              subPath: responder.yaml
              readOnly: true
            # The sessions of users who are logged in to the node by SSH. Their addresses are never blocked there.
            - name: sessions
              mountPath: /run/systemd/sessions
              readOnly: true
            # The control groups of the node, to name the unit or container behind suspicious traffic.
            - name: cgroup
              mountPath: /host/cgroup
              readOnly: true
      volumes:
        - name: data
          hostPath:
            path: /var/lib/netguard/responder
            type: DirectoryOrCreate
        # The key is deleted with the pod. The next pod enrols again under the name of the node.
        - name: identity
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-responder
        - name: sessions
          hostPath:
            path: /run/systemd/sessions
        - name: cgroup
          hostPath:
            path: /sys/fs/cgroup
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
---
# Source: netguard/templates/agents/sensor.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: sensor
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 20%
  template:
    metadata:
      labels:
        app.kubernetes.io/component: sensor
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: 0206d75af663500f8f582ee88b371b64cb38ac6e595bb6b0d3d01454ba8dfafa
    spec:
      serviceAccountName: netguard-sensor
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 15
      securityContext:
        # Only root can use an added capability. All others are dropped.
        runAsUser: 0
        seccompProfile:
          type: RuntimeDefault
        seLinuxOptions:
          type: spc_t
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      initContainers:
        - name: enroll
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-sensor, enroll]
          args:
            - --data-dir=/var/lib/netguard/sensor
            - --server=netguard.netguard-system.svc:7443
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
            - --wait=10m
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/sensor
            - name: identity
              mountPath: /var/lib/netguard/sensor/identity
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
      containers:
        - name: sensor
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-sensor]
          args: [run, --config=/etc/netguard/sensor.yaml]
          env:
            - {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: NETGUARD_SENSOR_METRICS
              value: "$(HOST_IP):9444"
          ports:
            - name: metrics
              containerPort: 9444
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_RAW]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/sensor
            - name: identity
              mountPath: /var/lib/netguard/sensor/identity
            - name: run
              mountPath: /run/netguard
            - name: config
              mountPath: /etc/netguard/sensor.yaml
              subPath: sensor.yaml
              readOnly: true
            - name: pod-logs
              mountPath: "/var/log/pods"
              readOnly: true
            - name: pod-networks
              mountPath: "/var/lib/cni/results"
              readOnly: true
      volumes:
        - name: pod-logs
          hostPath:
            path: "/var/log/pods"
            type: DirectoryOrCreate
        - name: pod-networks
          hostPath:
            path: "/var/lib/cni/results"
            type: DirectoryOrCreate
        - name: data
          hostPath:
            path: /var/lib/netguard/sensor
            type: DirectoryOrCreate
        # The key is deleted with the pod. The next pod enrols again under the name of the node.
        - name: identity
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-sensor
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
---
# Source: netguard/templates/console/console.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
  template:
    metadata:
      labels:
        app.kubernetes.io/component: console
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: b730fc5af71d17f22aba45ab18a443de6c48975dfe2a0e3b7ce847722e9d79bd
    spec:
      serviceAccountName: netguard-console
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: console
                  app.kubernetes.io/instance: netguard
                  app.kubernetes.io/name: netguard
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: console
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-console]
          # The console enrols when it starts.
          args:
            - run
            - --config=/etc/netguard/console.yaml
            - --service-account-token=/var/run/secrets/netguard/token
            - --ca=/etc/netguard/cluster/ca.pem
          ports:
            - name: console
              containerPort: 7445
            - name: metrics
              containerPort: 9448
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # It answers until the ingress controllers know that it stops.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard/console
            - name: config
              mountPath: /etc/netguard/console.yaml
              subPath: console.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
            - name: cluster
              mountPath: /etc/netguard/cluster
              readOnly: true
      volumes:
        # The key is deleted with the pod. The next pod enrols again.
        - name: data
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: netguard-console
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
        - name: cluster
          configMap:
            name: netguard-ca
---
# Source: netguard/templates/coordinator/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  serviceName: netguard-peers
  replicas: 5
  # After a power failure, a majority must have started before any coordinator becomes ready.
  podManagementPolicy: Parallel
  # A coordinator that has left the cluster must not return with its old disk.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Delete
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
  template:
    metadata:
      labels:
        app.kubernetes.io/component: coordinator
        app.kubernetes.io/instance: netguard
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: netguard
        app.kubernetes.io/part-of: netguard
        app.kubernetes.io/version: 0.6.0
        helm.sh/chart: netguard-0.6.0
      annotations:
        checksum/config: 48bb95f2fd7643d83db22a34cc4acc2bd78719ea008f190ffaaadb49231a7bec
    spec:
      serviceAccountName: netguard
      priorityClassName: system-cluster-critical
      # Leaving the cluster takes up to 45 s, and stopping up to 10 s.
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
        # With Always, every start would make the private keys readable for the group.
        fsGroupChangePolicy: OnRootMismatch
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: netguard
              app.kubernetes.io/instance: netguard
              app.kubernetes.io/component: coordinator
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/component: coordinator
                app.kubernetes.io/instance: netguard
                app.kubernetes.io/name: netguard
            topologyKey: kubernetes.io/hostname
      containers:
        - name: coordinator
          image: netguard.invalid/netguard:0.6.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/netguard-coordinator]
          args: [run, --config=/etc/netguard/coordinator.yaml]
          env:
            - {name: NETGUARD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NETGUARD_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NETGUARD_POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
            - {name: NETGUARD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NETGUARD_ADVERTISE_AGENTS
              value: $(POD_NAME).netguard-peers.netguard-system.svc:7443
            - name: NETGUARD_ADVERTISE_PEERS
              value: $(POD_NAME).netguard-peers.netguard-system.svc:7444
            # This is for `kubectl exec … netguard-admin`.
            - name: NETGUARD_IDENTITY
              value: /var/lib/netguard/coordinator/owner
          ports:
            - name: agents
              containerPort: 7443
            - name: peers
              containerPort: 7444
            - name: health
              containerPort: 9443
          # A coordinator answers after it has joined, and it may have to wait for the first pod.
          startupProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/netguard-coordinator, leave, --config=/etc/netguard/coordinator.yaml]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/netguard
            - name: config
              mountPath: /etc/netguard/coordinator.yaml
              subPath: coordinator.yaml
              readOnly: true
            - name: credentials
              mountPath: /var/run/secrets/netguard
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: netguard
        - name: credentials
          projected:
            sources:
              - serviceAccountToken:
                  audience: netguard
                  expirationSeconds: 600
                  path: token
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-coordinator
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: coordinator
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: coordinator
  podMetricsEndpoints:
    - port: health
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-console
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: console
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: console
  podMetricsEndpoints:
    - port: metrics
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-sensor
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: sensor
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: sensor
  podMetricsEndpoints:
    - port: metrics
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: netguard-responder
  namespace: netguard-agents
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: responder
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: netguard
      app.kubernetes.io/instance: netguard
      app.kubernetes.io/component: responder
  podMetricsEndpoints:
    - port: metrics
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: node
---
# Source: netguard/templates/monitoring/files.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: netguard-netguard
  namespace: netguard-system
  labels:
    app.kubernetes.io/name: netguard
    app.kubernetes.io/instance: netguard
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: netguard
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: netguard-0.6.0
spec:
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
