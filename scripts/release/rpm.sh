#!/usr/bin/env bash
# Makes an rpm of the files that scripts/release/package.sh has laid out: scripts/release/rpm.sh TREE VERSION DIRECTORY. Its description
# and its scripts are those of the Debian package.
set -euo pipefail
cd "$(dirname "$0")/../.."
tree=$1 version=$2 out=$3
scripts/setup/install-tools.sh rpmbuild
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
script() { sed -e '/^#!/d' -e 's/%/%%/g' -e 's/deb-systemd-invoke/systemctl/' "packaging/debian/$1"; }
# rpm passes the number of versions that are installed afterwards, where dpkg names the action.
cat >"$work/netguard.spec" <<EOT
Name: netguard
Version: $version
Release: 1
Summary: $(sed -n 's/^Description: //p' packaging/debian/control.in)
License: Apache-2.0
AutoReqProv: no
Requires: ca-certificates, nftables, systemd
Requires(post): systemd
Recommends: iproute

%description
$(sed -n 's/^ \.\?//p' packaging/debian/control.in)

%post
if [ "\$1" -gt 1 ]; then set -- configure earlier; else set -- configure ""; fi
$(script postinst)

%preun
[ "\$1" -eq 0 ] || exit 0
set -- remove
# The plugin "unshare" of rpm runs this script in a network namespace of its own, where there are no rules to remove.
on_host() { if [ -d /run/systemd/system ] && command -v nsenter >/dev/null; then nsenter --target 1 --net "\$@"; else "\$@"; fi; }
$(script prerm | sed -E 's/netguard(-responder uninstall| proxy-config)/on_host &/')
# rpm has no purge, at which the Debian package disables its units.
rm -f /etc/systemd/system/*.wants/netguard.service /etc/systemd/system/*.wants/netguard-*.service

%postun
set -- remove
$(script postrm)

%files
%defattr(-,root,root,-)
$(find "$tree" -type d \( -path "$tree/*/netguard*" -printf '%%dir /%P\n' -o -true \) -o \
    -path "$tree/etc/*" -printf '%%config(noreplace) /%P\n' -o -printf '/%P\n' | sort)
EOT
# rpmbuild removes the directory that it has packed.
cp -a "$tree" "$work/tree"
rpmbuild -bb --quiet --buildroot "$work/tree" --dbpath "$work/database" --define "_topdir $work" --define "_rpmdir $out" \
    --define '_build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' --define '_binary_payload w6.xzdio' \
    --define '_buildhost netguard' --define '_build_id_links none' --define 'use_source_date_epoch_as_buildtime 1' \
    --define 'clamp_mtime_to_source_date_epoch 1' "$work/netguard.spec"
