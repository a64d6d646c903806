apiVersion: v2
name: netguard
description: Detects network attacks on the nodes of a cluster, and blocks their sources on all of them.
type: application
version: 0.6.0
appVersion: 0.6.0
# From version 1.30 on, the token of a pod contains the name of its node, under which agents are enrolled.
kubeVersion: ">=1.30.0-0"
keywords: [security, network, intrusion-detection, firewall, ddos]
