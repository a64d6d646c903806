#!/usr/bin/env bash
# Renews the built-in lists of CDNs and crawlers from their publishers: scripts/release/renew-lists.sh [NETGUARD]. Run it before
# each release, and read the differences before you commit them. The URLs are those of the catalogue of that program.
# With --check, it fetches nothing, and fails if a list is older than 30 days at the last commit.
set -euo pipefail
cd "$(dirname "$0")/../.."
lists=lib/core/src/net/published
fail() { echo "renew-lists: $*" >&2 && exit 1; }
if [ "${1:-}" = --check ]; then
    oldest=$(head -qn1 $lists/*.txt | sort -n | sed -n 1p)
    ((oldest + 30 * 86400 >= $(git log -1 --format=%ct))) || fail "the built-in lists are old: run scripts/release/renew-lists.sh"
    exit
fi

catalogue=$("${1:-target/debug/netguard}" feeds catalogue -o json)
new=$(mktemp -d)
trap 'rm -rf "$new"' EXIT
for file in "$lists"/*.txt; do
    name=$(basename "$file" .txt)
    date +%s >"$new/$name.txt"
    for url in $(jq -r --arg name "$name" '.feeds[] | select(.name == $name) | .urls[]' <<<"$catalogue"); do
        curl --fail --silent --show-error --location --max-time 60 "$url" | tr -d '\134' |
            grep -oE '(([0-9]+\.){3}[0-9]+|[0-9a-f]{4}:[0-9a-f:]+)/[0-9]+' || fail "$url has no networks"
    done | sort --version-sort --unique >>"$new/$name.txt"
    (($(wc -l <"$new/$name.txt") * 2 > $(wc -l <"$file"))) || fail "half of $name is gone, so nothing was changed"
done
cp "$new"/*.txt $lists
git --no-pager diff --stat $lists
