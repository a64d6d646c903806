# shellcheck shell=bash
# Debian's servers in containers, with the names, log formats and volumes of popular images. No registry is needed.

make_image() {
    mkdir -p /srv/image/{run/sshd,tmp,var/{log/nginx,lib/{nginx,dovecot},mail},home} /srv/settings /srv/www
    cp -a /etc /bin /sbin /lib* /srv/image
    cp -a /home/ann /srv/image/home
    chmod 1777 /srv/image/{tmp,var/mail}
    tar -C /srv/image -c . | docker import --change "ENV PATH=$PATH" - base >/dev/null
    echo welcome >/srv/www/index.html
}

# run NAME IMAGE SCRIPT OPTION…
run() {
    docker tag base "$2"
    docker rm --force "$1" &>/dev/null || true
    printf '#!/bin/bash\n%s\n' "$3" | install /dev/stdin "/srv/settings/$1.sh"
    docker run --detach --restart always --stop-timeout 0 --name "$1" -v /usr:/usr:ro -v /srv/settings:/settings:ro \
        -v /srv/www:/www:ro -v "/srv/settings/$1.sh:/init:ro" "${@:4}" "$2" /init >/dev/null
}

# run_nginx NAME IMAGE SETTINGS OPTION…: `pipe` is what the output goes through, and `site` replaces the files.
run_nginx() {
    echo "daemon off; master_process off; events {} http { $3
        server { listen 443 ssl; listen [::]:443 ssl; include /etc/nginx/snippets/snakeoil.conf; set \$server app; root /www; ${site:-} } }" \
        >"/srv/settings/$1.conf"
    run "$1" "$2" "mkdir -p /data/logs /config/log/nginx; echo starting; nginx -e stderr -c /settings/$1.conf ${pipe:-}" "${@:4}"
}

run_traefik() {
    cat >/srv/settings/routes.yaml <<'EOT'
http: { routers: { site: { rule: "Path(`/`)", service: ping@internal, tls: {} } } }
EOT
    run "$1" traefik:v3 "exec /traefik --global.checknewversion=false --entrypoints.web.address=:443 --ping.manualrouting \
        --providers.file.filename=/settings/routes.yaml $3" -p "$2:443" -v /checkout/traefik:/traefik:ro
}

run_caddy() {
    printf '%s\n' ':443 {' "tls ${certificate:?} ${key:?}" 'root * /www' file_server "${3:-}" '}' >"/srv/settings/$1.conf"
    run "$1" caddy:2 "exec caddy run --adapter caddyfile --config /settings/$1.conf" -p "$2:443"
}

# shellcheck disable=SC2016 # nginx expands these variables.
start_containers() {
    local output='access_log /dev/stdout;' in_config='access_log /config/log/nginx/access.log;'
    local npm='[$time_local] $upstream_cache_status $upstream_status $status - $request_method $scheme $host "$request_uri" [Client $remote_addr] [Length $body_bytes_sent] [Gzip $gzip_ratio] [Sent-to $server] "$http_user_agent" "$http_referer"'
    local vhost='$host $remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent" "$upstream_addr"'
    run_nginx nginx nginx "$output" -p 8001:443
    # This is the port of Portainer, and NetGuard's usual one for health checks.
    run_nginx local nginx "$output" -p 9443:443 --log-driver local
    run_nginx journald nginx "$output" -p 8003:443 --log-driver journald
    run_nginx npm jc21/nginx-proxy-manager "log_format proxy '$npm'; access_log /data/logs/proxy-host-1_access.log proxy;" \
        -p 8004:443 -v npm_data:/data
    run_nginx swag linuxserver/swag "$in_config" -p 8005:443 -v /opt/swag:/config
    run_nginx home linuxserver/swag "$in_config" -p 8006:443 -v /home/ann/swag:/config
    pipe="| sed -u 's/^/\x1b[0;33;1mnginx.1     | \x1b[0m/'" \
        run_nginx nginx-proxy nginxproxy/nginx-proxy "log_format vhost '$vhost'; access_log /dev/stdout vhost;" -p 8007:443
    run_traefik traefik-json 8008 --accesslog.format=json
    run_traefik traefik 8009 --accesslog
    run_caddy caddy-log 8010 log
    run_caddy caddy 8011
    # Only its lines show what `shop` is. The server behind it publishes no port, and needs no notice.
    run_nginx app nginx "$output"
    site='location / { proxy_pass https://app; }' run_nginx shop acme/shop "$output" -p 8012:443 --link app
    run_nginx on-host nginx "$output" --network host
    run gitea gitea/gitea 'exec /usr/sbin/sshd -D -e -o PasswordAuthentication=no -o UsePAM=no' -p 222:22
    printf '%s\n' 'module(load="imuxsock")' 'mail.* /var/log/mail/mail.log' >/srv/settings/rsyslog.conf
    run mailserver mailserver/docker-mailserver \
        'rm -rf /run/dovecot; rsyslogd -iNONE -f /settings/rsyslog.conf; dovecot; exec tail -Fn 0 /var/log/mail/mail.log' \
        -p 993:993 -v /opt/mail-logs:/var/log/mail
}
