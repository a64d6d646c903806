# For users: `make run`, `make demo`, `make test`. For developers: `make check` and `make verify` only read, `make fix` changes.
SHELL := /bin/bash
.DEFAULT_GOAL := help
CARGO ?= cargo
RUN_ARGS ?=
DEMO_ARGS ?= --enforce
SHOP_ARGS ?=
# `--stay 3600` keeps the made-up fleet running after the pictures.
SCREENSHOTS_ARGS ?=
# Simulated clusters of `make simulate-test`.
SEEDS ?= 2000
# Simulated hosts of `make fleet-test`.
HOSTS ?= 10000
# How long each fuzz target runs.
FUZZ_SECONDS ?= 60
# Samples of logs, rules and captures.
NETGUARD_DATA ?= ../shared/data
export CARGO_TERM_COLOR ?= never
# One build for `run`, `demo`, `shop` and `screenshots`: they select the same crates, so that these get the same features.
DEMO_PROGRAMS ?= target/demo
BUILD_DEMO = $(CARGO) build --locked --profile demo --no-default-features -p netguard -p netguard-lab -p netguard-admin \
	-p netguard-console -p netguard-coordinator -p netguard-decoy -p netguard-relay -p netguard-responder -p netguard-sensor
# Kafka's library needs Rust 1.95.
KAFKA = $(shell printf '1.95\n%s\n' "$$(rustc -V | cut -d' ' -f2)" | sort -CV && echo netguard-relay/kafka)
LINTED = --locked --workspace --features "netguard-fuzz/targets $(KAFKA)"
TIMED := scripts/timed.sh

.PHONY: help run demo shop check test test-long peers-test logs-test relay-test intel-test decoys-test learn-test simulate-test fleet-test upgrade-test console-test screenshots verify fix package package-test image kube-test fuzz release release-test setup-test go-tools

help:
	@echo "make run     watches this host without enforcing, and prints the link to its web console (root or sudo)"
	@echo "make demo    a fleet in network namespaces, real attacks, real blocks, and the mail about them (root or sudo)"
	@echo "make shop    a web shop with 200 buyers on three hosts, and attackers that are visible only in logs (root or sudo)"
	@echo "make check   format, lints and the tests without root, for the crates that changed"
	@echo "make test    the quick tests, with the Debian packages that they need (root or sudo)"
	@echo "make test-long  the other tests, with the tools that are built from Go (root or sudo)"
	@echo "make peers-test  tests with Traefik, which Debian does not have: needs it or micromamba (root or sudo)"
	@echo "make logs-test  lost lines, speed and alerts beside Debian's CrowdSec, and attacks spread over hosts and minutes (root or sudo)"
	@echo "make relay-test  events and alerts in the systems that people use, also while relays, leaders and targets fail (root or sudo)"
	@echo "make console-test  the web console in a browser, with programs, a sign-in provider, a model and a million events (root or sudo)"
	@echo "make intel-test  feeds, matching, TAXII and campaigns at full size, beside ipset, real clients and DBSCAN (root or sudo)"
	@echo "make decoys-test  decoys beside the real servers, Cowrie and OpenCanary, and under a million connections (root or sudo)"
	@echo "make learn-test  learned models beside those of scikit-learn and PyOD, and what they add to rules"
	@echo "make screenshots   takes pictures of all pages of the web console with a made-up week, and renews the one in README.md (root or sudo)"
	@echo "make simulate-test  SEEDS clusters (2,000) on a simulated network, disk and clock, and faults that have to be found"
	@echo "make fleet-test  HOSTS simulated hosts (10,000) on three coordinators: load, overload, attacks and failures (root or sudo)"
	@echo "make upgrade-test  upgrades a fleet of the last release, built from the history, while it is attacked (root or sudo)"
	@echo "make package       a Debian package and a tarball in target/package"
	@echo "make package-test  installs it in a Debian of its own, and tries it there (root or sudo)"
	@echo "make verify  format, lints, docs, dependency policy, fuzz targets: changes nothing"
	@echo "make fuzz    each fuzz target for FUZZ_SECONDS, with what it executed and covered (needs rustup)"
	@echo "make fix     format and apply what the lints can apply"
	@echo "make release  packages, image, bill of materials, checksums and signature in target/dist"
	@echo "make release-test  builds a release twice in different directories, and compares the files"
	@echo "make image   one container image with all programs, each started once"
	@echo "make kube-test  the chart on two real Kubernetes nodes in namespaces: needs micromamba (root or sudo)"

run:
	@PATH="$$PATH:/usr/sbin:/sbin" command -v nft >/dev/null || scripts/install-packages.sh nftables
	$(BUILD_DEMO) --bin netguard
	scripts/as-root.sh $(DEMO_PROGRAMS)/netguard run --sign-in me $(RUN_ARGS)

demo:
	scripts/install-tools.sh
	$(BUILD_DEMO)
	scripts/as-root.sh $(DEMO_PROGRAMS)/netguard-lab demo $(DEMO_ARGS)

shop:
	$(BUILD_DEMO)
	scripts/install-shop.sh
	scripts/as-root.sh $(DEMO_PROGRAMS)/netguard-lab shop $(SHOP_ARGS)

check:
	scripts/check.sh

test: setup-test
	scripts/test.sh --skip long::

test-long: setup-test go-tools
	$(TIMED) "tools of the long tests" sh -c 'scripts/install-shop.sh && scripts/install-clients.sh && scripts/peers/browser.sh && \
		scripts/peers/intel.sh'
	$(TIMED) chart scripts/chart.sh
	scripts/test.sh long::
	scripts/test.sh --ignored a_first_week_ends
	scripts/test.sh --ignored a_thousand_hosts
	@# Debian has no Traefik, but micromamba can install it.
	@if command -v traefik micromamba >/dev/null; then $(MAKE) --no-print-directory peers-test; \
		else echo "NOT RUN: the tests with Traefik need it, or micromamba"; fi

peers-test:
	scripts/install-traefik.sh
	scripts/test.sh --ignored traefik

logs-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-sensor -p netguard-coordinator -p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	scripts/install-crowdsec.sh
	scripts/install-shop.sh
	@failed=; for command in "logs rotate" "logs fleet" "logs latency" "logs hub --data $(NETGUARD_DATA)" "logs compare" \
		"bench capture --logs --rounds 9 --lasting 2s" "shop --without-attackers --quiet-seconds 600"; do \
		echo "netguard-lab $$command"; \
		scripts/as-root.sh target/release/netguard-lab $$command --json || failed="$$failed, $$command"; \
	done; [ -z "$$failed" ] || { echo "failed:$${failed#,}"; exit 1; }

relay-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-coordinator -p netguard-relay -p netguard-sensor \
		-p netguard-responder -p netguard-admin --features netguard-relay/kafka
	scripts/install-tools.sh
	scripts/peers/relay.sh
	[ ! -d target/tools/relay/ntfy ] || scripts/test.sh --ignored real_ntfy
	@failed=; for command in "outputs --to all" "outputs --to all --faults --seeds 50" "outputs" "alerts"; do \
		echo "netguard-lab $$command"; \
		scripts/as-root.sh target/release/netguard-lab $$command --json || failed="$$failed, $$command"; \
	done; [ -z "$$failed" ] || { echo "failed:$${failed#,}"; exit 1; }

console-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-coordinator -p netguard-console -p netguard-sensor \
		-p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	@set -e; for peer in browser oidc mcp openapi; do scripts/peers/$$peer.sh; done
	target/release/netguard-lab console --routes
	scripts/as-root.sh target/release/netguard-lab console --json
	scripts/as-root.sh target/release/netguard-lab report --events 1000000 --json

intel-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-coordinator -p netguard-console -p netguard-relay \
		-p netguard-sensor -p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	scripts/peers/intel.sh
	scripts/as-root.sh target/release/netguard-lab intel --data $(NETGUARD_DATA) --json

decoys-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-coordinator -p netguard-decoy -p netguard-sensor \
		-p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	scripts/install-clients.sh
	scripts/peers/decoys.sh
	scripts/as-root.sh target/release/netguard-lab decoys --data $(NETGUARD_DATA) --json

learn-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-admin
	target/release/netguard-lab learn --data $(NETGUARD_DATA) --peers --json
	target/release/netguard-lab evaluate --data $(NETGUARD_DATA) --with rules,intel,model --json

screenshots:
	$(BUILD_DEMO)
	scripts/install-tools.sh
	scripts/peers/browser.sh
	scripts/as-root.sh $(DEMO_PROGRAMS)/netguard-lab console --screenshots target/screenshots $(SCREENSHOTS_ARGS)
	install -D -m 644 target/screenshots/now-light.png docs/images/console.png

simulate-test:
	$(CARGO) build --locked --release --bin netguard-lab
	target/release/netguard-lab simulate --seeds $(SEEDS) --json

fleet-test:
	$(CARGO) build --locked --release --bins -p netguard-lab -p netguard-sensor -p netguard-coordinator -p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	scripts/as-root.sh scripts/fleet-test.sh target/release/netguard-lab $(HOSTS)

upgrade-test: FROM ?= 0.2.0
upgrade-test:
	$(CARGO) build --locked --bins -p netguard-lab -p netguard-sensor -p netguard-coordinator -p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	released=$$(scripts/released.sh $(FROM)) && scripts/as-root.sh target/debug/netguard-lab upgrade --from "$$released"

package:
	$(CARGO) build --locked --release --bins -p netguard -p netguard-admin -p netguard-console -p netguard-coordinator \
		-p netguard-decoy -p netguard-relay -p netguard-responder -p netguard-sensor --features netguard-relay/kafka
	scripts/package.sh release

package-test:
	$(CARGO) build --locked --workspace --bins
	which debootstrap systemd-nspawn ip >/dev/null || \
		scripts/as-root.sh apt-get install -y -qq debootstrap systemd-container iproute2
	scripts/as-root.sh scripts/package-test.sh debug

verify:
	$(TIMED) format $(CARGO) fmt --all --check
	$(TIMED) "lints of scripts" scripts/lint-scripts.sh
	$(TIMED) clippy $(CARGO) clippy $(LINTED) --all-targets -- -D warnings
	@# With examples it takes the dependencies as clippy does, and checks none of them anew.
	RUSTDOCFLAGS="-D warnings" $(TIMED) rustdoc $(CARGO) doc $(LINTED) --no-deps --lib --examples
	$(TIMED) "installing cargo-deny" scripts/install-deny.sh
	PATH="$$PATH:$(CURDIR)/target/tools/deny/bin" $(TIMED) "dependency policy" scripts/deny.sh

fix:
	$(CARGO) fmt --all
	$(CARGO) clippy $(LINTED) --all-targets --fix --allow-dirty --allow-staged

fuzz:
	scripts/fuzz.sh $(FUZZ_SECONDS)

image:
	scripts/image.sh

release:
	scripts/release.sh

release-test:
	scripts/release-test.sh

kube-test:
	scripts/kube-test.sh

setup-test:
	$(TIMED) "Debian's packages" sh -c 'scripts/install-tools.sh && scripts/install-persistent.sh && \
		scripts/install-log-senders.sh && scripts/peers/relay.sh debian'

go-tools:
	$(TIMED) "Helm and Jaeger" sh -c 'scripts/install-helm.sh && scripts/install-jaeger.sh'
