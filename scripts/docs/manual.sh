#!/usr/bin/env bash
# Copies the manual into a directory, with the files to which it links: scripts/docs/manual.sh DIRECTORY. It fails if a link leads nowhere.
set -euo pipefail
cd "$(dirname "$0")/../.."
manual=${1:?name a directory}
# Prints the files to which a page links.
links() { { grep -oP '\]\(\K(?!https?:|mailto:)[^)#]+' "$1" || true; } | sed "s#^#$(dirname "$1")/#"; }

while read -r file; do install -D -m 644 "$file" "$manual/${file#docs/}"; done < <(
    find docs -type f
    for page in ./*.md docs/*.md docs/*/*.md; do links "$page"; done | xargs realpath --relative-to=. | sort -u | xargs -I{} find {} -maxdepth 0 -type f
    printf '%s\n' README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md
)
# The copy has no directory docs/, so what was beside that directory is beside its pages.
sed -i -e 's#](docs/#](#g' -e 's#](\.\./#](#g' "$manual"/*.md
sed -i 's#](\.\./\.\./#](../#g' "$manual"/*/*.md
for page in "$manual"/*.md "$manual"/*/*.md; do links "$page"; done | xargs ls -d >/dev/null
