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

rights() { stat -c '%a %U:%G' "$1" && getfacl --skip-base --absolute-names "$1"; }
deliver() { echo 'Subject: hello' | runuser -u ann /usr/lib/dovecot/dovecot-lda; }

# check_log MODE: Dovecot's log is read, and keeps its rights.
check_log() {
    eventually has_open netguard /var/log/dovecot.log
    [ "$1" = 600 ] || deliver || fail "dovecot-lda has exited with $?: $(rights /var/log/dovecot.log)"
    test_services >/dev/null || fail "Dovecot is not protected with a log of mode $1"
    prints "^$1 vmail:vmail\$" rights /var/log/dovecot.log || fail "the log has other rights: $(rights /var/log/dovecot.log)"
    echo "== mail: the log of Dovecot is read, and stays $(rights /var/log/dovecot.log)"
}

# Dovecot gets a log of its own, to which each delivery writes as a member of a group. It is closed to the sensor.
check_last() {
    useradd --system vmail
    usermod --append --groups vmail,mail,dovecot ann
    install -o vmail -g vmail -m 660 /dev/null /var/log/dovecot.log
    echo 'log_path = /var/log/dovecot.log' >>/etc/dovecot/conf.d/99-local.conf
    systemctl restart dovecot
    check_log 660
    echo '/var/log/dovecot.log {
        rotate 1
        create
    }' >/etc/logrotate.d/dovecot-log
    chmod 600 /var/log/dovecot.log
    logrotate --force /etc/logrotate.d/dovecot-log
    doveadm log reopen
    check_log 600
}
