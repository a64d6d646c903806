#!/usr/bin/env bash
# Installs PHP, and unpacks Debian's WordPress into target/tools/wordpress. Installing that package would add Apache.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ $(php -m 2>/dev/null) == *mysqli* ]] || scripts/setup/install-packages.sh php-cli php-mysql
place=$PWD/target/tools/wordpress
[ -e "$place/wp-login.php" ] && exit 0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
download() { (cd "$work" && apt-get download -qq wordpress); }
download || { scripts/as-root.sh apt-get update -qq && download; }
dpkg-deb -x "$work"/wordpress_*.deb "$work"
mkdir -p target/tools
mv -T "$work/usr/share/wordpress" "$place"
