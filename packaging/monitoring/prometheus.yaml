# For the profile `monitoring` of compose.yaml.
global:
  scrape_interval: 15s
rule_files: [/etc/netguard-alerts/*.yaml]
scrape_configs:
  - job_name: netguard
    static_configs:
      # Coordinator, sensor, responder and console. If you use them, add the decoy (9447) and the relay (9449).
      - targets: ["127.0.0.1:9443", "127.0.0.1:9444", "127.0.0.1:9445", "127.0.0.1:9448"]
