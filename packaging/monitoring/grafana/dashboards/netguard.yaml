apiVersion: 1
providers:
  - {name: NetGuard, folder: NetGuard, type: file, options: {path: /etc/netguard-dashboards}}
