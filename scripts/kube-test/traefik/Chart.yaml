apiVersion: v2
name: traefik
description: Stands in for Traefik's own chart in the test, with its labels, arguments and ports, and a subset of its values
version: 39.0.0
appVersion: v3.6.12
