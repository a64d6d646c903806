# shellcheck shell=bash
# The order of the steps in a fleet's first month, for scripts/package-test/run.sh.
step() { on "$1" month-steps.sh "${@:2}"; }

# Checks that the first of these hosts counts all of them, and that each one stops a new guesser.
all_protected() {
    local host
    guessers=$((guessers + 1))
    step "$1" counts $#
    step "$outside" guess "$guessers"
    for host in "$@"; do step "$host" stops "$guessers"; done
}

# Runs the role of contrib/ over SSH.
play() {
    ANSIBLE_HOST_KEY_CHECKING=false ANSIBLE_PIPELINING=true LC_ALL=C.UTF-8 ANSIBLE_SSH_ARGS='-o UserKnownHostsFile=/dev/null' \
        nsenter --target "$outside" --net ansible-playbook contrib/ansible/site.yml --user root --private-key "$1/signer" \
        --inventory 10.2.0.1,10.2.0.2,10.2.0.13,10.2.0.4,10.2.0.5,10.2.0.6 \
        --extra-vars '{"netguard_coordinators": ["10.2.0.1", "10.2.0.2", "10.2.0.13"], "netguard_prune": true}' \
        --extra-vars "netguard_package=$(echo "$1"/../netguard_1.1_*.deb) netguard_fleet_directory=$1/fleet" </dev/null 2>&1 |
        tee "$1/played" | grep -E 'changed=|fatal|ERROR'
}

first_month() {
    local outside=$1 first=$2 second=$3 third=$4 web=$5 mail=$6 clone=$7 guessers=0 host shared=$PWD/target/package/shared
    local fleet=("${@:2:5}")
    for host in "${@:2}"; do step "$host" prepare; done

    echo "== status after panic, with a used honeytoken, and with a decoy"
    step "$web" panic
    step "$first" shows 'web-1*enforcement off'
    step "$web" resume
    step "$first" plant
    step "$outside" use_honeytoken
    step "$first" resolve_alert
    step "$first" token decoy
    step "$web" decoy

    echo "== a host is installed again"
    step "$web" purge
    step "$first" replace
    step "$web" reinstall
    all_protected "${fleet[@]}"

    echo "== a host is cloned, and the clone leaves"
    step "$web" copy_disk
    step "$clone" boot_copy
    step "$first" shows 'web-1*copy'
    step "$first" token host
    step "$clone" join_as_clone
    all_protected "${fleet[@]}" "$clone"
    step "$clone" leave
    all_protected "${fleet[@]}"

    echo "== a coordinator moves"
    step "$third" move
    all_protected "${fleet[@]}"

    echo "== two coordinators are lost, and return after a recovery"
    for host in "$second" "$third"; do step "$host" link down; done
    step "$first" recover
    for host in "$second" "$third"; do step "$host" link up; done
    for host in "$second" "$third"; do step "$host" shows 'a recovery has replaced'; done
    for host in "$second" "$third"; do
        step "$first" token coordinator
        step "$host" rejoin
    done
    all_protected "${fleet[@]}"

    echo "== all coordinators are lost, and a backup is restored"
    step "$first" save
    for host in "$first" "$second" "$third"; do step "$host" purge; done
    step "$web" lift "$guessers"
    step "$first" restore
    all_protected "$first" "$web" "$mail"

    echo "== Ansible adds three machines and applies a file, and then changes nothing"
    play "$shared"
    play "$shared"
    [ "$(grep -c 'changed=0' "$shared/played")" = 6 ] || { cat "$shared/played" && exit 1; }
    step "$first" is_as_declared
    all_protected "${fleet[@]}" "$clone"
}
