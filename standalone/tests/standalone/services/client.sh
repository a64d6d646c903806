#!/usr/bin/env bash
# Logs in to a server of servers.sh from a source address, in a network namespace.
# usage: client.sh HOST SOURCE SERVICE succeed|mistype|retry|guess|break-in USER...
set -euo pipefail
host=$1 source=$2 service=$3 action=$4
shift 4
url=$host
if [[ $host == *:* ]]; then
    url=[$host]
else
    ip address replace "$source/32" dev "$INTERFACE"
    ip route replace "$host" dev "$INTERFACE" src "$source"
fi

# say PORT LINE...: sends a password without TLS, whatever the server offers, as bots do.
say() {
    exec 3<>"/dev/tcp/$host/$1"
    for line in "${@:2}"; do
        while read -r -u 3 answer && [[ $answer == ???-* ]]; do :; done
        printf '%s\r\n' "$line" >&3
    done
    cat <&3
}

login() {
    local curl=(curl --silent --show-error --insecure --noproxy '*')
    local mail=(--ssl-reqd --mail-from ann@mail.example --mail-rcpt "$2@far.example" --upload-file /dev/null)
    case $service in
        imap | imaps | pop3s) "${curl[@]}" --user "$1:$2" "$service://$url/" ;;
        postfix) "${curl[@]}" --user "$1:$2" "${mail[@]}" "smtp://$url:25/pc" ;;
        exim) "${curl[@]}" --user "$1:$2" "${mail[@]}" "smtp://$url:587/pc" ;;
        postfix-relay) "${curl[@]}" "${mail[@]}" "smtp://$url:25/pc" ;;
        exim-relay) "${curl[@]}" "${mail[@]}" "smtp://$url:587/pc" ;;
        imap-bot) say 143 "a LOGIN $1 $2" 'b LOGOUT' ;;
        postfix-bot) say 25 'EHLO pc' "AUTH PLAIN $(printf '\0%s' "$@" | base64)" QUIT ;;
        exim-bot) say 587 'EHLO pc' "AUTH PLAIN $(printf '\0%s' "$@" | base64)" QUIT ;;
        vsftpd-bot) say 21 "USER $1" "PASS $2" QUIT ;;
        mariadb-bot) mariadb --no-defaults --skip-ssl --host "$host" --user "$1" --password="$2" --execute 'SELECT 1' ;;
        vsftpd) "${curl[@]}" --user "$1:$2" --ssl-reqd --head "ftp://$url/" ;;
        mariadb) mariadb --no-defaults --ssl --host "$host" --user "$1" --password="$2" --execute 'SELECT 1' ;;
        postgresql) psql --no-psqlrc "host=$host user=$1 password=$2 dbname=postgres sslmode=require" -c 'SELECT 1' ;;
    esac
}

case $action in
    succeed) for user in "$@"; do until login "$user" right; do sleep 0.2; done; done ;;
    mistype) for user in "$@"; do (login "$user" wrong) || true; done ;;
    break-in) for password in guess{1..5} right; do login "$1" "$password" || true; done ;;
    retry)
        for _ in {1..8}; do login "$1" old & done
        wait
        ;;
    guess) while true; do
        for _ in {1..4}; do login "$1" "guess$RANDOM" & done
        wait
        sleep 0.1
    done ;;
esac
