#!/usr/bin/env bash
# Writes the checksums of all files in a directory to SHA256SUMS, and signs them: scripts/release/sign.sh DIRECTORY. The key of the
# maintainers is an SSH key, in the file RELEASE_KEY_FILE or in the variable RELEASE_KEY. Without one, nothing is signed.
# packaging/release-keys has the public keys, with which SECURITY.md says how to check a release.
set -euo pipefail
fail() { echo "scripts/release/sign.sh: $1" >&2; exit 1; }
[ $# -eq 1 ] || fail "name the directory with the files"
public=$(realpath --canonicalize-existing "${RELEASE_KEYS:-$(dirname "$0")/../../packaging/release-keys}")
key=${RELEASE_KEY_FILE:+$(realpath --canonicalize-existing "$RELEASE_KEY_FILE")}
cd "$1"
rm -f SHA256SUMS SHA256SUMS.sig
[ -n "$(find . -type f -print -quit)" ] || fail "$1 has no files"
find . -type f -printf '%P\0' | sort -z | xargs -0 sha256sum >"$(dirname "$PWD")/.sums"
mv "$(dirname "$PWD")/.sums" SHA256SUMS
if [ -n "${RELEASE_KEY:-}" ]; then
    key=$(mktemp)
    trap 'rm -f "$key"' EXIT
    printf '%s\n' "${RELEASE_KEY//$'\r'/}" >"$key"
fi
if [ -z "$key" ]; then
    echo "NOT SIGNED: set RELEASE_KEY_FILE or RELEASE_KEY to the maintainers' SSH key" >&2
    exit
fi
command -v ssh-keygen >/dev/null || fail "ssh-keygen is missing: install openssh-client"
ssh-keygen -q -Y sign -f "$key" -n netguard-release SHA256SUMS ||
    fail "cannot sign, see above: the key must be a private SSH key, including its line breaks"
if ! ssh-keygen -q -Y verify -f <(tr -d '\r\357\273\277' <"$public") -I netguard -n netguard-release -s SHA256SUMS.sig \
    <SHA256SUMS >/dev/null; then
    rm -f SHA256SUMS.sig
    echo "users could not check this signature: add this line to packaging/release-keys, and publish it before the release:" >&2
    echo "netguard namespaces=\"netguard-release\" $(ssh-keygen -y -f "$key")" >&2
    exit 1
fi
