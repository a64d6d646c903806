#!/usr/bin/env bash
# Makes the second host a coordinator, installed from the tarball.
. /test/shell.sh

say "a second coordinator joins, installed without dpkg"
cd target/package
run_documented 'tar -C' "s/VERSION_ARCH/1.1_$architecture/"
run_documented systemd-sysusers
paste_token 'coordinator join' "$(cat /shared/token)"
run_documented 'enable --now netguard-coordinator$'
