# shellcheck shell=bash
# A mail server: Postfix, Dovecot 2.4, rspamd and Roundcube behind firewalld, with logs that are rotated by date.
set_up() {
    add_user
    cat >/etc/dovecot/conf.d/99-local.conf <<'EOT'
service auth {
  unix_listener /var/spool/postfix/private/auth {
    mode = 0660
    user = postfix
  }
}
EOT
    postconf myhostname=shop.example inet_interfaces=all inet_protocols=all smtpd_sasl_type=dovecot smtpd_sasl_path=private/auth \
        smtpd_milters=inet:localhost:11332 milter_default_action=accept
    postconf -M 'submission/inet=submission inet n - y - - smtpd -o syslog_name=postfix/submission -o smtpd_sasl_auth_enable=yes'
    cat >/etc/nginx/sites-enabled/default <<'EOT'
server {
    listen 443 ssl; listen [::]:443 ssl;
    include snippets/snakeoil.conf;
    root /var/lib/roundcube/public_html;
    index index.php;
    location ~ \.php$ { include snippets/fastcgi-php.conf; fastcgi_pass unix:/run/php/php-fpm.sock; }
}
EOT
    sed -i 's/^#dateext/dateext/' /etc/logrotate.conf
    firewall-cmd --quiet --permanent --add-service={smtp,smtp-submission,imaps,https}
    firewall-cmd --quiet --reload
    systemctl restart dovecot postfix nginx
}

check_more() {
    logrotate --force /etc/logrotate.conf
    ls /var/log/mail.log-2* >/dev/null
    test_services >/dev/null || fail "services are not protected after a rotation"
}
