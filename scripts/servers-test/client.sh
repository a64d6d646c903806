#!/usr/bin/env bash
# Plays the ordinary clients and the attackers of a server: client.sh SERVER FUNCTION.
# shellcheck source=scripts/package-test/shell.sh
. /package-test/shell.sh
services=/test/$1/services
# An attacker who still gets answers after this number of seconds has passed.
patience=25

make_key() {
    ssh-keygen -q -t ed25519 -N '' -f /shared/key
    echo 0 >/shared/clients
}

# Sets `source` to an address in a new network, and `server` to that of the server.
new_client() {
    local number=$(($(</shared/clients) + 1))
    echo $number >/shared/clients
    if [ "$1" = 4 ]; then use_address "198.$((18 + number / 256)).$((number % 256)).7"; else use_address "2001:db8:$number::7"; fi
}

use_address() {
    source=$1 server=192.0.2.1
    [[ $source != *:* ]] || server='[2001:db8::1]'
    ip address replace "$source" dev lo
}

# request SCHEME PATH OPTION…: prints the last status, and curl's exit code.
request() {
    curl --silent --insecure --interface "$source" --resolve "shop.example:$port:$server" --connect-timeout 10 --max-time 40 \
        --output /dev/null --write-out '%{response_code} %{exitcode}\n' "$1://shop.example:$port$2" "${@:3}" || true
}

load_form() { form=$(curl -skm 40 --interface "$source" --resolve "shop.example:$port:$server" -c "/tmp/$source" "https://shop.example:$port/"); }

# attempt USER PASSWORD PAGE: uses the service once, and prints its answer.
attempt() {
    case $protocol in
    http | https) request "$protocol" "$3" ;;
    wordpress) request https /wp-login.php --cookie wordpress_test_cookie=1 --data "log=$1&pwd=$2" ;;
    roundcube)
        [ -n "${form:-}" ] || load_form
        request https '/?_task=login' --cookie "/tmp/$source" \
            --data "_token=$(sed -n 's/.*name="_token" value="\([^"]*\).*/\1/p' <<<"$form")&_task=login&_action=login&_user=$1&_pass=$2"
        ;;
    imaps) request imaps / --user "$1:$2" ;;
    smtp) request smtp / --ssl-reqd --user "$1:$2" --request NOOP ;;
    ftp) request ftp / --ssl-reqd --user "$1:$2" --connect-timeout 6 --max-time 12 ;;
    ssh)
        ssh -nq -b "$source" -p "$port" -i /shared/key -o BatchMode=yes -o ConnectTimeout=10 -o StrictHostKeyChecking=no \
            -o UserKnownHostsFile=/dev/null "$1@${server//[][]/}" echo welcome || echo refused
        ;;
    *) fail "there is no protocol $protocol" ;;
    esac
}

is_open() { [[ $(request http / --connect-timeout 2 --max-time 2.5 --verbose 2>&1) == *'Connected to'* ]]; }

# A user succeeds, and then makes a mistake. A passive port of FTP may be closed, and Roundcube refuses one of two
# simultaneous first logins, so these are repeated.
answer() {
    local first second
    [ "$protocol" != closed ] || { is_open && echo open || echo closed; return; }
    eventually is_open
    for _ in {1..12}; do
        first=$(attempt ann secret /)
        [[ $protocol:$first == @(ftp:*[1-9]|roundcube:401*) ]] || break
    done
    second=$(attempt anne secrte /missing)
    [[ $first != "$second" && $first =~ (welcome|\ 0)$ ]] || fail "$name at $port does not work: $first, $second"
    echo "$first, $second"
}

report_answer() {
    local answer
    answer=$(answer)
    echo "$name $protocol $port IPv$version: $answer"
}

attack() {
    local deadline pages=(/.env /.git/config /.aws/credentials /wp-config.php.bak) number=0 tasks=1
    [ "$protocol" != closed ] || return 0
    eventually is_open
    if [ "$protocol" = roundcube ]; then
        # Dovecot slows one connection to three guesses a minute, which are blocked only after some minutes. So a guesser
        # takes all workers of PHP, and the next one waits.
        exec 9>/tmp/workers
        flock 9
        tasks=5
        load_form
    fi
    deadline=$((SECONDS + patience))
    # Servers delay refused logins, so each attacker gets a number of attempts too.
    while ((SECONDS < deadline || number < 12)); do
        number=$((number + 1))
        for _ in $(seq $tasks); do
            attempt "$(tr -d '0-9-' </proc/sys/kernel/random/uuid)" "guess$number" "${pages[number % 4]}" >/dev/null &
        done
        wait
        is_open || { echo "$source $port" >>/shared/stopped && return; }
        # At this pace, no rule about floods applies.
        sleep 1
    done
    echo "$name $port $version" >>/shared/passed
}

# Runs a function for each service and IP version at once, each time from a new address.
for_each() {
    local jobs=() job
    while read -r name protocol port _; do
        for version in 4 6; do
            new_client $version
            "$1" </dev/null &
            jobs+=($!)
        done
    done <"$services"
    for job in "${jobs[@]}"; do wait "$job"; done
}

answers() { for_each report_answer | sort; }

attacks() {
    truncate --size 0 /shared/{stopped,passed}
    for_each attack
}

check_still_blocked() {
    local blocked
    read -r blocked port </shared/stopped
    new_client 4
    eventually is_open
    use_address "$blocked"
    ! is_open || fail "the block of $blocked has not outlasted the reboot"
}

attack_last() { :; }

# shellcheck source=/dev/null
[ ! -e "/test/$1/clients.sh" ] || . "/test/$1/clients.sh"
"$2"
