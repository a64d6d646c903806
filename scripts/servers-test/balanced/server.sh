# shellcheck shell=bash
# A website with nginx's default log, behind a load balancer about which nobody has told NetGuard.
balancer=10.0.8.5

set_up() {
    echo "ann:$(openssl passwd -6 secret)" >/etc/nginx/passwords
    cat >/etc/nginx/sites-enabled/default <<'EOT'
server {
    listen 80; listen [::]:80; listen 443 ssl; listen [::]:443 ssl;
    include snippets/snakeoil.conf;
    root /var/www/html;
    index index.nginx-debian.html;
    location /admin { auth_basic Shop; auth_basic_user_file passwords; }
}
EOT
    systemctl restart nginx
}

# The problem with the site's log has an alert too, which is not counted.
alerts_about_attacks() {
    netguard alerts list --all -o json | jq --arg balancer $balancer \
        '[.alerts[] | select(.kind | test("^(log|site)[.]") | not) | select(tojson | contains($balancer))] | length'
}

names_balancer() { netguard status | grep -F $balancer | grep -E 'trusted_proxies|logs\.proxies'; }

check_last() {
    local decisions
    check_blocks
    decisions=$(netguard blocklist $balancer --since 1h)
    [[ $decisions != *10.0.* ]] || fail "there is a decision about the balancer: $decisions"
    eventually names_balancer
    eventually prints '^[1-9]' alerts_about_attacks
    netguard alerts list --all
    prints '^1$' alerts_about_attacks || fail "more than one alert names the balancer"
    names_balancer
}
