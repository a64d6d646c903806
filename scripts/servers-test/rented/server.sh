# shellcheck shell=bash
# A rented server: only the journal, ufw, ssh.socket with keys only, nginx with WordPress, and fail2ban.
set_up() {
    add_user
    echo 'PasswordAuthentication no' >/etc/ssh/sshd_config.d/keys.conf
    printf '[Socket]\nListenStream=\nListenStream=2200\n' | install -D -m 644 /dev/stdin /etc/systemd/system/ssh.socket.d/port.conf
    systemctl disable --quiet --now ssh.service
    systemctl enable --quiet --now ssh.socket
    printf '[sshd]\nport = 2200\n' >/etc/fail2ban/jail.local
    for port in 2200 80 443; do ufw allow $port/tcp; done >/dev/null
    ufw --force enable >/dev/null

    mariadb -e "CREATE DATABASE wordpress; GRANT ALL ON wordpress.* TO wordpress@localhost IDENTIFIED BY 'secret'"
    cat >/etc/wordpress/config-default.php <<'EOT'
<?php
define('DB_NAME', 'wordpress'); define('DB_USER', 'wordpress'); define('DB_PASSWORD', 'secret');
define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);
EOT
    cat >/etc/nginx/sites-enabled/default <<'EOT'
server {
    listen 80; listen [::]:80; listen 443 ssl; listen [::]:443 ssl;
    include snippets/snakeoil.conf;
    root /usr/share/wordpress;
    index index.php;
    location ~ \.php$ { include snippets/fastcgi-php.conf; fastcgi_pass unix:/run/php/php-fpm.sock; }
}
EOT
    systemctl restart nginx fail2ban
    curl -fskS -o /dev/null --resolve shop.example:443:127.0.0.1 'https://shop.example/wp-admin/install.php?step=2' \
        --data 'weblog_title=Shop&user_name=ann&admin_password=secret&admin_password2=secret&admin_email=ann@shop.example'
}

check_more() {
    systemctl is-active --quiet fail2ban || fail "fail2ban has stopped"
    connect_website 443 netguard proxy-config nginx --install
}

check_last() { remove_netguard nginx; }
