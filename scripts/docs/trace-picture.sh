#!/usr/bin/env bash
# Takes docs/images/trace.png: scripts/docs/trace-picture.sh [TRACE.json [PICTURE.png]]
# The trace is an answer of Jaeger's API, by default the one that the stage `scan` of `make kube-test` has kept. The Jaeger of
# the tests is built without web pages, so they come from conda-forge's build, which needs micromamba.
set -euo pipefail
cd "$(dirname "$0")/../.."
trace=${1:-target/kube-test/trace.json}
picture=${2:-docs/images/trace.png}
pages=$PWD/target/tools/jaeger-pages
[ -s "$trace" ] || { echo "$trace is missing: run the stage \`scan\` of scripts/kube-test/run.sh" >&2; exit 1; }
scripts/peers/browser.sh
[ -x "$pages/bin/jaeger-all-in-one" ] || micromamba create --yes --quiet --prefix "$pages" --channel conda-forge jaeger-all-in-one=1.31.0
# In a network namespace of its own, Jaeger's ports are free and the browser reaches no other host.
scripts/as-root.sh unshare --net python3 scripts/docs/trace_picture.py "$pages/bin/jaeger-all-in-one" "$trace" "$picture"
