#!/usr/bin/env bash
# Runs one step of the README's fleet on one of its five hosts, or on the host outside it: first-day.sh STEP.
# shellcheck source=scripts/package-test/shell.sh
. /test/shell.sh
guesser=10.2.0.66

install_package() { run_documented 'apt install ./target' 's/_\*/_1.1_*/' >/dev/null; }
# Prints the first token, which is for hosts, or the second one.
token() { grep -o 'ngj1[^ ]*' /shared/init | sed -n "$1p"; }
# Runs a documented command twice: the second time must change nothing.
twice() {
    run_documented "$@"
    [[ $(run_documented "$@") == *'already protected'* ]] || fail "the repeated command has changed something"
    if dpkg --verify netguard | grep -v netguard.yaml | grep /etc/; then fail "a file of the package was changed"; fi
}
has_rule() { [[ $(nft list table inet netguard | sed -n '/set block/,/^\t}/p') == *"$guesser"* ]]; }
is_complete() { [[ $(netguard status) == *'3 of 3 live'*'5 of 5'* ]]; }

case $1 in
mail-server)
    systemd-run --quiet systemd-socket-activate --listen 0.0.0.0:25 --accept --inetd bash /test/smtp.sh
    ;;
init)
    say "the first host of a fleet"
    install_package
    [[ $(runuser -u nobody netguard init 2>&1) == *'needs root'* ]] || fail "a user without rights gets no clear refusal"
    twice 'netguard init .*--mail' 's|smtps://mail.example|smtp://10.2.0.25:25 --smtp-no-tls --enforce|' | tee /shared/init
    curl --fail --silent http://127.0.0.1:7445/ui/ --location >/dev/null || fail "the console shows no page"
    grep -q 'ops@example.org' /shared/mail || fail "there was no test message"
    ;;
coordinator)
    install_package
    # `script` provides the terminal at which the token is pasted.
    twice 'netguard join --coordinator$' "s|.*|echo $(token 2) \\| script -qec '&' /dev/null|"
    ;;
host)
    install -D -o nobody -m 600 /dev/null /var/log/caddy/shop.log
    sh /shared/install.sh --keys /shared/keys /shared/release
    twice 'netguard join$' "s|.*|echo $(token 1) \\| script -qec '&' /dev/null|"
    eventually has_open netguard-sensor /var/log/caddy/shop.log
    [ "$(stat -c %a /var/log/caddy/shop.log)" = 600 ] || fail "the log of Caddy has other rights"
    systemctl start dovecot
    ;;
guess)
    say "a guesser at Dovecot is blocked on all five hosts"
    ip address add $guesser/24 dev fleet
    for attempt in $(seq 30); do
        curl --silent --insecure --max-time 40 --interface $guesser --user "user$attempt:guess$attempt" imaps://10.2.0.5 &
    done
    wait
    ;;
blocked)
    eventually has_rule
    run_documented 'netguard status$' >/dev/null
    ;;
reported)
    eventually is_complete
    netguard status
    netguard-admin alerts test email
    ;;
*) fail "there is no step $1" ;;
esac
