#!/usr/bin/env bash
# Installs the large clients and servers that the long tests of ordinary behaviour use, if they are missing (Debian packages).
set -euo pipefail
missing=()
need() { PATH="$PATH:/usr/sbin:/sbin" command -v "$1" >/dev/null || missing+=("$2"); }
need ansible-playbook ansible-core
need mariadbd mariadb-server-core
need mariadb mariadb-client-core
need mvn maven
need vsftpd vsftpd
need smbd samba
need smbclient smbclient
need ssh-audit ssh-audit
# The package busybox has the same command, and no telnetd.
[[ $(busybox --list 2>/dev/null) == *telnetd* ]] || missing+=(busybox-static)
compgen -G "/usr/lib/postgresql/*/bin/pgbench" >/dev/null || missing+=(postgresql)
[ "${#missing[@]}" -eq 0 ] || "$(dirname "$0")/install-packages.sh" "${missing[@]}"
"$(dirname "$0")/unpack.sh" mail-servers
"$(dirname "$0")/install-wordpress.sh"
