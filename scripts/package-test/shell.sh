# Common functions of the scripts that scripts/package-test/run.sh runs on its hosts.
set -euo pipefail
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C DEBIAN_FRONTEND=noninteractive HOME=/root SYSTEMD_PAGER=
cd /checkout
architecture=$(dpkg --print-architecture)
printf '%s\n' "127.0.0.1 localhost $(hostname)" '10.0.0.1 c1.example' '10.0.0.2 c2.example' >/etc/hosts
# Answer all questions of apt with yes.
echo 'APT::Get::Assume-Yes "true"; Dpkg::Use-Pty "false"; quiet "2";' >/etc/apt/apt.conf.d/yes
say() { echo "== $*"; }
fail() {
    echo "FAILED: $*" >&2
    journalctl --no-pager --quiet --lines 60 --unit 'netguard*' >&2 || true
    cat /shared/client.log >&2 || true
    exit 1
}
# Repeats a command for a minute until it succeeds.
eventually() {
    for _ in $(seq 300); do
        if "$@" >/dev/null 2>&1; then return; fi
        sleep 0.2
    done
    fail "did not succeed within a minute: $*"
}
# Runs the one command of the documentation that matches an expression. The second argument is for sed, and inserts
# values that the documentation cannot contain, such as tokens.
run_documented() {
    local command
    command=$(grep -e "$1" /shared/commands | sort -u || true)
    [[ -n $command && $command != *$'\n'* ]] || fail "the documentation must have exactly one command that matches '$1': $command"
    echo "$command" >>/shared/executed
    command=$(sed -e "${2:-}" <<<"$command")
    echo "\$ $command" >&2
    bash -c "$command" || fail "$command"
}
# paste_token EXPRESSION TOKEN: runs a documented command at a terminal, and answers its prompt.
paste_token() { run_documented "$1" "s|.*|script -qec '&' /dev/null|" <<<"$2"; }
admin() { netguard-admin --server c1.example:7443 "$@"; }
# There is no pipe: grep would exit after the first match, and nft would fail.
blocked() { [[ $(nft list ruleset) == *203.0.113.7* ]]; }
# Succeeds if the responder exempts the SSH session of the second host from blocks.
session_kept() { [[ $(nft list set inet netguard management4) == *"10.0.0.2 . $(cat /shared/port)"* ]]; }
# Succeeds if a unit has a file open.
has_open() { [ -n "$(find "/proc/$(systemctl show -P MainPID "$1")/fd" -lname "$2")" ]; }
# Checks that a Telnet decoy greets on this port, from a worker that is not root and has no capability.
decoy_greets() {
    eventually timeout 5 bash -c "grep -qa Debian </dev/tcp/127.0.0.1/$1"
    local status
    status=$(grep -ls '^Name:.netguard-worker' /proc/[0-9]*/status || true)
    [ "$(grep -cE '^(Uid:.[1-9]|CapPrm:.0+$)' "$status")" = 2 ] || fail "the decoy's worker has rights: $(cat "$status")"
}
