# shellcheck shell=bash
# A Docker host with the default network, and NetGuard from the package.
# shellcheck source=scripts/servers-test/docker-26/containers.sh
. /test/docker-26/containers.sh

set_up() {
    systemctl disable --quiet --now nginx caddy ssh dovecot postfix
    add_user
    make_image
    start_containers
}

allow_reading() { netguard services --allow-reading; }

remedy() {
    case $1:$2 in
    *'give its network IPv6'*)
        echo '{"ipv6": true, "fixed-cidr-v6": "fd00:d0c::/64", "experimental": true, "ip6tables": true}' >/etc/docker/daemon.json
        ;;
    *'sudo netguard services --allow-reading'* | *'to the volumes of NetGuard'*) allow_reading "$2" ;;
    traefik:*--accesslog.format=json*) run_traefik traefik 8009 --accesslog.format=json ;;
    caddy:*'to each site in the Caddyfile'*) run_caddy caddy 8011 log ;;
    journald:*'--log-driver local'*) run_nginx journald nginx 'access_log /dev/stdout;' -p 8003:443 --log-driver local ;;
    *) fail "the remedy for $1 is unknown: $2" ;;
    esac
}

after_remedies() { systemctl restart docker; }

connect_container() {
    local lines
    printf '%s\n' 'forward_auth: {nginx_containers: ["127.0.0.1:8001"], nginx_config: off}' >>/etc/netguard/netguard.yaml
    systemctl restart netguard
    wait_for_netguard
    lines=$(netguard proxy-config nginx --form files -o json)
    jq -r '.snippets[0].lines' <<<"$lines" >/srv/settings/netguard-blocks.conf
    site='include /settings/netguard-blocks[.]conf;' \
        run_nginx nginx nginx "access_log /dev/stdout; $(jq -r '.snippets[2].lines' <<<"$lines")" -p 8001:443 \
        -v /run/netguard/blocked:/run/netguard/blocked:ro
}

check_more() { connect_website 8001 connect_container; }
