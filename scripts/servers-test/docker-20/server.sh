# shellcheck shell=bash
# The same containers with Docker 20.10, and NetGuard from compose.yaml.
# shellcheck source=scripts/servers-test/docker-26/server.sh
. /test/docker-26/server.sh

compose() { (cd /srv/netguard && docker compose "$@" </dev/null); }
netguard() { compose exec -T host netguard "$@"; }
test_services() { compose run --rm --cap-add SYS_ADMIN host services --test --site shop.example; }

start_netguard() {
    local changes
    install -D docker-compose ~/.docker/cli-plugins/docker-compose
    install -D -m 644 compose.yaml /srv/netguard/compose.yaml
    mapfile -t changes < <(tail -n 3 Containerfile)
    tar -C image -c . | docker import "${changes[@]/#/--change=}" - "$(compose config --images)" >/dev/null
    compose up --detach
}

allow_reading() {
    sed -i "/- data:/a\\      - $(cut -d '`' -f 2 <<<"$1")" /srv/netguard/compose.yaml
    compose up --detach
}

# The other Docker host tests the bridge.
check_more() { :; }
