#!/usr/bin/env bash
# Runs servers on their usual ports for `netguard-lab decoys`: counterparts.sh real|cowrie|opencanary HOST_NAME.
# It writes to the current directory, and needs root and a network namespace without a route.
set -euo pipefail
if [ -n "$(ip -4 route; ip -6 route show default)" ]; then
    echo "this network namespace has a route: start the servers with netguard-lab decoys" >&2
    exit 2
fi
tools=$(dirname "$0")/../../target/tools/console
host_name=$2

certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$host_name" -keyout tls.key -out tls.pem
}

# The algorithms are those that the decoy has. Debian's default also has UMAC and sntrup761, a longer RSA key, and no SHA-1.
serve_ssh() {
    ssh-keygen -q -N '' -t ecdsa -f ecdsa
    ssh-keygen -q -N '' -t ed25519 -f ed25519
    ssh-keygen -q -N '' -t rsa -b 2048 -f rsa
    mkdir /run/sshd
    cat >sshd.conf <<END
KexAlgorithms curve25519-sha256,curve25519-sha256@libssh.org,diffie-hellman-group14-sha256,diffie-hellman-group16-sha512,\
diffie-hellman-group18-sha512,ecdh-sha2-nistp521,ecdh-sha2-nistp384,ecdh-sha2-nistp256,diffie-hellman-group-exchange-sha256
Ciphers chacha20-poly1305@openssh.com,aes256-gcm@openssh.com,aes128-gcm@openssh.com,aes256-ctr,aes192-ctr,aes128-ctr
MACs hmac-sha2-512-etm@openssh.com,hmac-sha2-256-etm@openssh.com,hmac-sha2-512,hmac-sha2-256
HostKey $PWD/rsa
HostKeyAlgorithms +ssh-rsa
KbdInteractiveAuthentication no
MaxStartups 200
UsePAM yes
DenyUsers *
END
    /usr/sbin/sshd -D -e -f sshd.conf -h "$PWD/ecdsa" -h "$PWD/ed25519"
}

serve_ftp() {
    mkdir -p /run/vsftpd/empty
    printf '%s\n' listen=YES anonymous_enable=NO local_enable=YES pam_service_name=vsftpd max_per_ip=0 >vsftpd.conf
    vsftpd vsftpd.conf
}

serve_web() {
    certificate
    touch /run/web-users
    cat >nginx.conf <<END
daemon off;
events {}
http {
    access_log off;
    server {
        listen 80;
        listen 443 ssl;
        ssl_protocols TLSv1.2 TLSv1.3;
        ssl_certificate tls.pem;
        ssl_certificate_key tls.key;
        auth_basic Restricted;
        auth_basic_user_file /run/web-users;
    }
}
END
    nginx -e stderr -c "$PWD/nginx.conf"
}

# Without an account for all hosts, the server would refuse a client before its greeting.
serve_mysql() {
    local options=(--no-defaults --datadir=/run/mysql --user=root --skip-name-resolve --innodb-log-file-size=4M)
    mariadb-install-db "${options[@]}" --skip-test-db
    echo "CREATE USER backup IDENTIFIED BY '$(openssl rand -hex 16)';" >init.sql
    mariadbd "${options[@]}" --socket=/run/mysql.sock --init-file="$PWD/init.sql" --character-set-server=utf8mb4
}

serve_smb() {
    mkdir /run/samba /var/lib/samba/private /var/log/samba
    printf '%s\n' '[global]' 'server role = standalone server' 'smb ports = 445' 'load printers = no' \
        'restrict anonymous = 2' >smb.conf
    smbd --foreground --no-process-group --configfile="$PWD/smb.conf"
}

case $1 in
real)
    # All servers end with the first process of their namespace, and leave no files on the host.
    [ $$ = 1 ] || exec unshare --pid --kill-child --mount-proc --uts "$0" "$@"
    hostname "$host_name"
    for directory in /run /var/log /var/lib/nginx /var/lib/samba /var/cache/samba; do
        mount -t tmpfs -o mode=755 tmpfs "$directory"
    done
    busybox telnetd -F &
    serve_ssh &
    serve_ftp &
    serve_web &
    serve_mysql &
    serve_smb &
    wait -n
    ;;
cowrie)
    mkdir -p var/log/cowrie var/lib/cowrie/{downloads,tty}
    printf '%s\n' '[honeypot]' "hostname = $host_name" '[ssh]' 'listen_endpoints = tcp:22' \
        '[telnet]' 'enabled = true' 'listen_endpoints = tcp:23' >cowrie.cfg
    # Cowrie does not run as root.
    chown -R nobody .
    echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
    exec setpriv --reuid=nobody --regid=nogroup --clear-groups "$tools/cowrie/bin/twistd" --nodaemon --pidfile= cowrie
    ;;
opencanary)
    certificate
    sed -E -e 's/("(ssh|telnet|https?|mysql)\.enabled": )false/\1true/' -e 's|/etc/ssl/opencanary/opencanary|tls|' \
        -e 's|/var/tmp/opencanary.log|events.log|' -e '1a "ssh.key_path": ".",' \
        "$tools"/opencanary/lib/*/site-packages/opencanary/data/settings.json >opencanary.conf
    exec "$tools/opencanary/bin/twistd" --nodaemon --pidfile= --python "$tools/opencanary/bin/opencanary.tac"
    ;;
esac
