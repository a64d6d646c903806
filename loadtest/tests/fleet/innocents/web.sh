# shellcheck shell=bash
# Clients of nginx, which serves a site and, below /dav/, the files of ann, with and without TLS.

serve() {
    local log=$PWD/access.log
    [ "$LOGS" = no ] || log=/var/log/nginx/access.log
    mkdir -p site files "$(dirname "$log")"
    echo welcome >site/index.html
    # The pictures of this page are gone, and it names more servers than it uses.
    { printf '<link rel=preconnect href="%s">' "https://$HOST" "http://$HOST:8080"
      printf '<img src="/pictures/%s.png">' {1..60}; echo gallery; } >site/gallery.html
    certificate site
    rclone serve webdav files --addr 127.0.0.1:8081 --baseurl /dav --user ann --pass right >webdav.log 2>&1 &
    # The format of nginx.org's packages.
    local format="\$remote_addr - \$remote_user [\$time_local] \"\$request\" \$status \$body_bytes_sent"
    format+=" \"\$http_referer\" \"\$http_user_agent\" \"\$http_x_forwarded_for\""
    start_nginx server "log_format main '$format'; access_log $log main;
        ssl_certificate $PWD/site.crt; ssl_certificate_key $PWD/site.key;
        server { listen 80; listen 8080; listen 443 ssl; root $PWD/site;
            location /dav/ { proxy_pass http://127.0.0.1:8081; proxy_set_header Host \$http_host; } }"
    eventually listens 8081
}

# start_nginx NAME SETTINGS
start_nginx() {
    local paths
    paths=$(printf "%s_temp_path $PWD/$1-temporary; " client_body proxy fastcgi uwsgi scgi)
    echo "user root; pid $PWD/$1.pid; events { worker_connections 1024; } http { $paths $2 }" >"$1.conf"
    nginx -e "$PWD/$1-errors.log" -c "$PWD/$1.conf"
}

# dav SCHEME PASSWORD ARGUMENTS…
dav() {
    rclone --no-check-certificate --webdav-url "$1://$HOST/dav/" --webdav-user ann --webdav-pass "$(rclone obscure "$2")" "${@:3}"
}

# Files of developers have the names that scanners look for. rclone requests each before it exists.
rclone_dotfiles() {
    for file in .env .git/config .git/HEAD .aws/credentials .ssh/id_rsa .htpasswd wp-config.php backup.sql phpinfo.php; do
        mkdir -p "$(dirname "own-$1/$file")"
        echo text >"own-$1/$file"
    done
    dav "$1" right copy --no-traverse "own-$1" ":webdav:$1"
    dav "$1" right check --download "own-$1" ":webdav:$1"
}
rclone_dotfiles_without_tls() { rclone_dotfiles http; }
rclone_dotfiles_with_tls() { rclone_dotfiles https; }

rclone_old_password() {
    for folder in {1..12}; do fails_with 401 dav "$1" old lsf ":webdav:folder-$folder"; done
}
rclone_old_password_without_tls() { rclone_old_password http; }
rclone_old_password_with_tls() { rclone_old_password https; }

haproxy_tcp_check() { check_health tcp '' 80 L4OK; }
haproxy_http_check() { check_health http 'option httpchk GET /' 80 L7OK; }
haproxy_ssl_hello_check() { check_health hello 'option ssl-hello-chk' 443 L6OK; }
haproxy_backend_down() { check_health down '' 8090 L4CON; }

# Thirty visitors use the proxy on port 8000, and then one who looks for files outside the site.
visit_through_proxy() {
    eventually listens 8000
    ip route add local 203.0.113.0/24 dev lo
    for visitor in {1..30}; do
        curl -sf --interface "203.0.113.$visitor" -A "Mozilla/5.0 Firefox/1$visitor.0" http://127.0.0.1:8000/ | grep welcome
    done
    for page in {a..g}; do
        fails_with 404 curl -sSf --interface 203.0.113.200 "http://127.0.0.1:8000/view-$page?file=../../../../etc/passwd"
    done
}

haproxy_as_proxy() {
    printf '%s\n' 'listen site' 'mode http' 'timeout connect 5s' 'timeout client 30s' 'timeout server 30s' \
        'bind 127.0.0.1:8000' 'option forwardfor' "server host $HOST:80" >proxy.cfg
    haproxy -db -f proxy.cfg &
    visit_through_proxy
}

nginx_as_proxy() {
    start_nginx proxy "access_log off; server { listen 8000;
        location / { proxy_pass http://$HOST; proxy_set_header X-Forwarded-For \$proxy_add_x_forwarded_for; } }"
    visit_through_proxy
}

# wrk_with NAME OPTIONS…: each connection pauses between its requests, which limits the load.
wrk_with() {
    echo 'function delay() return 200 end' >"$1.lua"
    wrk -t 1 -d 3s --timeout 10s -s "$1.lua" "${@:2}" "http://$HOST/" | tee "$1.out"
    has_lines 1 ' [1-9][0-9]* requests in' "$1.out"
    if grep Non-2xx "$1.out"; then return 1; fi
}
wrk_with_many_connections() { wrk_with many -c 150; }
wrk_with_a_connection_for_each_request() { wrk_with close -c 30 -H 'Connection: close'; }

chromium_with_missing_pictures() {
    for scheme in http https; do
        chromium --headless --no-sandbox --disable-gpu --disable-background-networking --ignore-certificate-errors \
            --host-resolver-rules="MAP * ~NOTFOUND, EXCLUDE $HOST" --user-data-dir="$PWD/chromium" \
            --dump-dom "$scheme://$HOST/gallery.html" | grep -c 'pictures/60.png.*gallery'
    done
}

attack() {
    seq -f 'wrong-%g' 40 >passwords
    hydra -I -l ann -P passwords -t 2 "http-get://$HOST/dav/"
}
