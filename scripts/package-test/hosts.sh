# shellcheck shell=bash
# Boots and stops the hosts of `make package-test` and `make servers-test`.

# Each host has separate cgroups, because two systemds in one cgroup would end each other's processes.
cgroups=()
for tree in /sys/fs/cgroup{,/systemd,/unified}; do
    if [ -e "$tree/cgroup.procs" ]; then cgroups+=("$tree/netguard-$$"); fi
done
containers=()
stop() {
    # On this signal the hosts power off, which ends all their processes.
    kill -TERM "${containers[@]}" 2>/dev/null || true
    wait
    containers=()
    for cgroup in "${cgroups[@]}"; do [ ! -d "$cgroup" ] || find "$cgroup" -type d -delete; done
}
trap stop EXIT
# boot NAME LOG OPTION…: starts a host with these options of systemd-nspawn, and sets `leader` to the id of its first process.
boot() {
    mkdir -p "${cgroups[@]/%//$1}"
    (
        for cgroup in "${cgroups[@]}"; do echo "$BASHPID" >"$cgroup/$1/cgroup.procs"; done
        exec systemd-nspawn --machine="$1-$$" --private-network --register=no --keep-unit --link-journal=no --console=pipe \
            --boot "${@:3}"
    ) </dev/null >"$2" 2>&1 &
    containers+=($!)
    for _ in $(seq 900); do
        leader=$(awk '{ print $1 }' "/proc/$!/task/$!/children" 2>/dev/null)
        # The process may not have entered the container yet, but /checkout exists only there.
        if [ -n "$leader" ] &&
            nsenter --target "$leader" --all sh -c 'cd /checkout && systemctl is-system-running || true' 2>/dev/null |
            grep -qE 'running|degraded'; then
            nsenter --target "$leader" --uts hostname "$1"
            return
        fi
        sleep 0.2
    done
    echo "$0: systemd did not start in the container: see $2" >&2
    exit 1
}
on() { nsenter --target "$1" --all /usr/bin/env -i bash "/test/$2" "${@:3}"; }
