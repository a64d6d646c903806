#!/usr/bin/env bash
# Unpacks the honeypots that `netguard-lab decoys` compares with, each with the libraries that it requires.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/peers/python.sh cowrie
scripts/peers/python.sh opencanary
