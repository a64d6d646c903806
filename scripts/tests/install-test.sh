#!/usr/bin/env bash
# Tests the formats of a release and install.sh, with a stand-in for the program, a server on loopback, and package
# managers that only record what they get. Needs root. `make package-test` runs install.sh with the real apt.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$work"' EXIT
fail() { echo "FAILED: $*" >&2; exit 1; }
mkdir "$work"/{built,bin,served}

# It stands in for `netguard pages DIRECTORY` too.
cc -x c -o "$work/built/netguard" - <<'EOT'
#include <sys/stat.h>
#include <unistd.h>
int main(int count, char **arguments) { return count < 3 || chdir(arguments[2]) || mkdir("man", 0755); }
EOT
NETGUARD_LAB_BIN=$work/built NETGUARD_PACKAGE_DIR=$work/good scripts/release/package.sh static 9.9.9
architecture=$(dpkg --print-architecture)
deb=netguard_9.9.9_$architecture.deb static=netguard-static_9.9.9_$architecture.deb rpm=netguard-9.9.9-1.$(uname -m).rpm
cp "$work/good/$static" "$work/good/$deb"
query() { rpm --dbpath "$work/database" -qp "$work/good/$rpm" "$@"; }
diff <(dpkg-deb -c "$work/good/$static" | awk '!/^d/ { print $1, substr($6, 2) }' | sort) \
    <(query --queryformat '[%{FILEMODES:perms} %{FILENAMES}\n]' | grep -v ^d | sort) || fail "the rpm has other files"
diff <(query --configfiles | sort) <(sort packaging/debian/conffiles) || fail "an upgrade of the rpm overwrites settings"
query --queryformat '%{POSTIN}\n%{PREUN}\n%{POSTUN}\n' | sh -n

for signer in maintainer stranger; do
    ssh-keygen -q -t ed25519 -N '' -f "$work/$signer"
    echo "netguard $(cat "$work/$signer.pub")" >"$work/$signer.keys"
done
sign() { RELEASE_KEY='' RELEASE_KEY_FILE=$work/$1 RELEASE_KEYS=$work/$1.keys scripts/release/sign.sh "$2"; }
sign maintainer "$work/good"
coproc { exec python3 -u -m http.server --bind 127.0.0.1 --directory "$work/served" 0 2>/dev/null; }
server=$!
read -r _ _ _ _ _ port _ <&"${COPROC[0]}"
release=$work/served/release

for program in cat chmod cp curl cut dpkg grep id mktemp rm sed sha256sum sort ssh-keygen tail tr uname; do
    ln -s "$(command -v $program)" "$work/bin"
done
stand_in() { printf '#!/bin/sh\n%s\n' "$2" >"$work/bin/$1" && chmod +x "$work/bin/$1"; }
for manager in apt-get dnf; do stand_in $manager "for file; do :; done; echo \"$manager \${file##*/}\" >$work/installed"; done
stand_in getconf 'echo glibc 2.36'

expect() { # INSTALLED MESSAGE CHANGE…
    rm -rf "$release" && cp -r "$work/good" "$release" && : >"$work/installed"
    "${@:3}"
    local output code=0
    output=$(no_proxy='*' PATH=$work/bin /bin/sh install.sh --keys "$work/maintainer.keys" "http://127.0.0.1:$port/release/" 2>&1) || code=$?
    [[ $(cat "$work/installed") == "$1" && $output == *"$2"* && $code == $((${#1} == 0)) ]] || fail "after ${*:3}: $output"
}
expect "apt-get $deb" 'sudo netguard init' true
expect '' 'is damaged' truncate -s -1 "$release/$deb"
expect '' 'cannot get' rm "$release/$deb"
expect '' 'is not valid' sed -i 1d "$release/SHA256SUMS"
expect '' 'is not valid' sign stranger "$release"
expect '' 'has no signature' rm "$release/SHA256SUMS.sig"
expect '' 'has no checksums' sed -i 's/^/<p>/' "$release/SHA256SUMS"
expect "apt-get $static" 'is installed' stand_in getconf 'echo glibc 2.31'
expect "dnf $rpm" 'is installed' rm "$work/bin/apt-get"
echo "the packages and install.sh are fine"
