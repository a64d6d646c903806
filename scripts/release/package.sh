#!/usr/bin/env bash
# Creates packages from programs that are already built: scripts/release/package.sh [release|debug|static] [VERSION]. A Debian
# package and a tarball are written to target/package or NETGUARD_PACKAGE_DIR. With `static` there is also an rpm. The other
# programs are links to `netguard`. All formats are made of one tree of files, and the same sources and programs always
# result in the same packages. NETGUARD_LAB_BIN names another directory with the programs. NETGUARD_QUICK_PACKAGES is for
# tests: it compresses little, and makes no rpm.
set -euo pipefail
cd "$(dirname "$0")/../.."
profile=${1:-release}
version=${2:-$(sed -n '/^\[workspace.package\]/,/^\[/s/^version = "\(.*\)"/\1/p' Cargo.toml)}
name=netguard
[ "$profile" != static ] || name=netguard-static
built=${NETGUARD_LAB_BIN:-target/$profile}
if [ ! -x "$built/netguard" ]; then
    echo "scripts/release/package.sh: $built/netguard is missing: build it first, or use make package" >&2
    exit 1
fi
architecture=$(dpkg --print-architecture)
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
export SOURCE_DATE_EPOCH
out=$(realpath -m "${NETGUARD_PACKAGE_DIR:-target/package}")
mkdir -p "$out"
work=$(mktemp -d "$out/tree.XXXXXX")
trap 'rm -rf "$work"' EXIT
tree=$work/tree
share=$tree/usr/share
doc=$share/doc/netguard

umask 022
mkdir -p "$tree" && chmod 755 "$tree"
install -D -m 755 "$built/netguard" "$tree/usr/bin/netguard"
strip --strip-unneeded "$tree/usr/bin/netguard"
for role in admin console coordinator decoy relay responder sensor; do ln -s netguard "$tree/usr/bin/netguard-$role"; done
install -D -m 644 -t "$tree/usr/lib/systemd/system" packaging/systemd/*.{service,socket}
# This unit always starts at boot, because saved rules are loaded after it.
mkdir -p "$tree/usr/lib/systemd/system/multi-user.target.wants"
ln -s ../netguard-sets.service "$tree/usr/lib/systemd/system/multi-user.target.wants/netguard-sets.service"
install -D -m 755 -t "$share/netfilter-persistent/plugins.d" packaging/netfilter-persistent/12-netguard
install -D -m 644 -t "$tree/usr/lib/sysusers.d" packaging/sysusers.d/netguard.conf
install -D -m 644 -t "$tree/usr/lib/tmpfiles.d" packaging/tmpfiles.d/netguard.conf
install -D -m 644 -t "$tree/etc/netguard" packaging/etc/*.yaml
install -D -m 644 -t "$doc/examples" packaging/etc/*.yaml
install -m 644 relay/src/format/ecs/template.json "$doc/examples/elasticsearch-template.json"
install -D -m 644 -t "$share/netguard/alerts" packaging/alerts/*.yaml
install -D -m 644 -t "$share/netguard" packaging/snowflake.sql
install -D -m 644 -t "$share/netguard/dashboards" packaging/dashboards/*
scripts/docs/manual.sh "$doc"
# Messages name a page as docs/PAGE.md.
ln -s . "$doc/docs"
# The settings files of 0.4.0 name these pages.
for page in locations:access-rules capture:operations zeek:logs events-and-records:outputs; do
    ln -s "${page#*:}.md" "$doc/reference/${page%:*}.md"
done
install -D -m 644 -t "$doc/contrib/fail2ban" contrib/fail2ban/netguard*
install -D -m 644 -t "$doc/contrib/fail2ban/action.d" contrib/fail2ban/action.d/*
install -D -m 644 -t "$doc/contrib/fail2ban/jail.d" contrib/fail2ban/jail.d/*
install -m 644 install.sh packaging/release-keys "$doc"
install -D -m 644 LICENSE "$doc/copyright"
gzip -9n <CHANGELOG.md >"$doc/changelog.gz"
"$built/netguard" pages "$share"
find "$share/man" -type f -exec gzip -9n {} +

name+=_${version}_$architecture
tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -C "$tree" -c . |
    gzip -n >"$out/$name.tar.gz"

[ "$profile" != static ] || [ -n "${NETGUARD_QUICK_PACKAGES:-}" ] || scripts/release/rpm.sh "$tree" "$version" "$out"

# The oldest C library with all symbols that the programs need. Static programs need none.
libc=$(objdump -T "$tree/usr/bin/netguard" 2>/dev/null | grep -o 'GLIBC_2[0-9.]*' | sort -uV | tail -n 1 || true)
mkdir "$tree/DEBIAN"
sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" \
    -e "s/@SIZE@/$(find "$tree" -type f -printf '%s\n' | awk '{ sum += $1 } END { print int(sum / 1024) + 1 }')/" \
    -e "s/@LIBC@/${libc:+libc6 (>= ${libc#GLIBC_}), }/" packaging/debian/control.in >"$tree/DEBIAN/control"
install -m 644 packaging/debian/conffiles "$tree/DEBIAN/conffiles"
install -m 755 packaging/debian/{postinst,prerm,postrm} "$tree/DEBIAN"
(cd "$tree" && find . -type f ! -path './DEBIAN/*' ! -path './etc/*' -printf '%P\0' | sort -z | xargs -0 md5sum) \
    >"$work/md5sums"
install -m 644 "$work/md5sums" "$tree/DEBIAN/md5sums"
compression=(-Zxz)
[ "$profile" != debug ] && [ -z "${NETGUARD_QUICK_PACKAGES:-}" ] || compression=(-Zgzip -z1)
dpkg-deb --root-owner-group "${compression[@]}" --build "$tree" "$out/$name.deb" >/dev/null
ls -l "$out/$name".{deb,tar.gz} | awk '{ print $9, $5 }'
