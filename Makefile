# Two commands for users: `make demo`, `make test`. Two for developers: `make verify` only reads, `make fix` changes.
SHELL := /bin/bash
.DEFAULT_GOAL := help
CARGO ?= cargo
CARGO_DENY_VERSION := 0.20.2
DEMO_ARGS ?= --enforce
SHOP_ARGS ?=
# Simulated clusters of `make simulate-test`.
SEEDS ?= 2000
# How long each fuzz target runs.
FUZZ_SECONDS ?= 60
# Samples of logs, rules and captures.
NETGUARD_DATA ?= ../shared/data
export CARGO_TERM_COLOR ?= never

.PHONY: help demo shop test peers-test logs-test relay-test simulate-test upgrade-test console-test screenshots verify fix package package-test image kube-test fuzz release release-test setup-test setup-deny

help:
	@echo "make demo    a fleet in network namespaces, real attacks, real blocks, and the mail about them (root or sudo)"
	@echo "make shop    a web shop with 200 buyers on three hosts, and attackers that are visible only in logs (root or sudo)"
	@echo "make test    everything the gate checks, with all the set-up it needs (root or sudo)"
	@echo "make peers-test  tests with Traefik, which Debian does not have: needs it or micromamba (root or sudo)"
	@echo "make logs-test  lost lines, speed and alerts beside Debian's CrowdSec, and attacks spread over hosts and minutes (root or sudo)"
	@echo "make relay-test  events and alerts in the systems that people use, also while relays, leaders and targets fail (root or sudo)"
	@echo "make console-test  the web console in a browser, with programs, a sign-in provider and a model (root or sudo)"
	@echo "make screenshots   takes pictures of all pages of the web console, and renews the one in README.md (root or sudo)"
	@echo "make simulate-test  SEEDS clusters (2,000) on a simulated network, disk and clock, and faults that have to be found"
	@echo "make upgrade-test  upgrades a fleet of the last release, built from the history, while it is attacked (root or sudo)"
	@echo "make package       a Debian package and a tarball in target/package"
	@echo "make package-test  installs it in a Debian of its own, and tries it there (root or sudo)"
	@echo "make verify  format, lints, docs, dependency policy, fuzz targets: changes nothing"
	@echo "make fuzz    each fuzz target for FUZZ_SECONDS, with what it executed and covered (needs rustup)"
	@echo "make fix     format and apply what the lints can apply"
	@echo "make release  packages, image, bill of materials, checksums and signature in target/dist"
	@echo "make release-test  builds a release twice in different directories, and compares the files"
	@echo "make image   one container image with all programs, each started once"
	@echo "make kube-test  the chart on a real Kubernetes control plane (root or sudo)"

demo:
	$(CARGO) build --locked --profile demo -p netguard-lab -p netguard-sensor -p netguard-coordinator -p netguard-responder \
		-p netguard-relay -p netguard-console -p netguard-admin
	scripts/install-tools.sh
	scripts/as-root.sh target/demo/netguard-lab demo $(DEMO_ARGS)

shop:
	$(CARGO) build --locked --profile demo -p netguard-lab -p netguard-sensor -p netguard-coordinator -p netguard-responder -p netguard-admin
	scripts/install-shop.sh
	scripts/as-root.sh target/demo/netguard-lab shop $(SHOP_ARGS)

test: setup-test verify
	scripts/chart.sh
	scripts/test.sh
	@cat target/not-checked 2>/dev/null || true

peers-test:
	scripts/install-traefik.sh
	scripts/test.sh --test gate -- --ignored traefik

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

screenshots:
	$(CARGO) build --locked --profile demo -p netguard-lab -p netguard-coordinator -p netguard-console -p netguard-sensor \
		-p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	scripts/peers/browser.sh
	scripts/as-root.sh target/demo/netguard-lab console --screenshots target/screenshots
	install -D -m 644 target/screenshots/now-light.png docs/images/console.png

simulate-test:
	$(CARGO) build --locked --release --bin netguard-lab
	target/release/netguard-lab simulate --seeds $(SEEDS) --json

upgrade-test: FROM ?= 0.2.0
upgrade-test:
	$(CARGO) build --locked --bins -p netguard-lab -p netguard-sensor -p netguard-coordinator -p netguard-responder -p netguard-admin
	scripts/install-tools.sh
	released=$$(scripts/released.sh $(FROM)) && scripts/as-root.sh target/debug/netguard-lab upgrade --from "$$released"

package:
	$(CARGO) build --locked --release --bins -p netguard -p netguard-admin -p netguard-console -p netguard-coordinator \
		-p netguard-relay -p netguard-responder -p netguard-sensor -p netguard-lab --no-default-features --features netguard-relay/kafka
	scripts/package.sh release

package-test:
	$(CARGO) build --locked --workspace --bins
	which debootstrap systemd-nspawn ip >/dev/null || \
		scripts/as-root.sh apt-get install -y -qq debootstrap systemd-container iproute2
	scripts/as-root.sh scripts/package-test.sh debug

verify: setup-deny
	$(CARGO) fmt --all --check
	$(CARGO) clippy --locked --workspace --all-targets --features netguard-fuzz/targets -- -D warnings
	@# With examples it takes the dependencies as clippy does, and checks none of them anew.
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --lib --examples --features netguard-fuzz/targets
	scripts/deny.sh

fix:
	$(CARGO) fmt --all
	$(CARGO) clippy --workspace --all-targets --features netguard-fuzz/targets --fix --allow-dirty --allow-staged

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
	scripts/install-tools.sh
	scripts/install-persistent.sh
	scripts/install-log-senders.sh
	scripts/install-helm.sh
	scripts/install-jaeger.sh
	scripts/install-shop.sh
	scripts/peers/relay.sh debian
	scripts/peers/browser.sh

setup-deny:
	@command -v cargo-deny >/dev/null || $(CARGO) install cargo-deny --locked --debug --version $(CARGO_DENY_VERSION)
