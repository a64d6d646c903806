fleet:
  file: |
    allowlist:
      - { prefix: 192.0.2.77, reason: office }
  prune: true
  secret: fleet-keys
