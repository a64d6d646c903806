#!/bin/sh
# Installs a release of NetGuard, after checking its signature and checksum.
set -eu

usage() {
    cat <<'EOT'
Usage: sudo sh install.sh [OPTIONS] RELEASE

RELEASE is the URL or the directory that has SHA256SUMS and the packages.

  --keys FILE       trust the signers in this file, instead of NetGuard's maintainers
  --sha256 DIGEST   trust the SHA256SUMS with this checksum, instead of a signature
  --dry-run         download and check the package, but do not install it
EOT
}

fail() {
    printf 'install.sh: %s\nNothing was installed.\n' "$1" >&2
    exit "${2:-1}"
}

has() { command -v "$1" >/dev/null; }

sha256() { sha256sum <"$work/$1" | cut -d' ' -f1; }

maintainers() {
    cat <<'EOT'
# The keys of the maintainers follow in the copy that is part of a release.
EOT
}

# Copies a file of the release to a private directory, so that it cannot change between check and installation.
fetch() {
    case $release in
    http://* | https://*)
        if has curl; then
            curl --fail --silent --show-error --location --connect-timeout 20 --speed-time 60 --max-filesize 1000000000 \
                --output "$work/$1" "$release/$1"
        else
            has wget || fail "downloads need curl or wget: install one of them"
            wget --no-verbose --tries 2 --timeout 60 --output-document "$work/$1" "$release/$1"
        fi
        ;;
    *) cp -- "$release/$1" "$work/$1" ;;
    esac
}

check_list() {
    if [ -n "$digest" ]; then
        [ "$(sha256 SHA256SUMS)" = "$digest" ] || fail "SHA256SUMS does not have the checksum that --sha256 names"
        return
    fi
    otherwise="pass the result of \`sha256sum SHA256SUMS\` with --sha256"
    fetch SHA256SUMS.sig || fail "the release has no signature. If you have built it yourself, $otherwise"
    if [ -n "$keys" ]; then cat -- "$keys"; else maintainers; fi | tr -d '\r\357\273\277' >"$work/keys"
    grep -q '^[^#]' "$work/keys" || fail "no key of a signer is known: name the repository's packaging/release-keys with --keys"
    grep -qE '^[^# ]+ (.* )?(ssh-|ecdsa-|sk-)[^ ]+ AAAA' "$work/keys" ||
        fail "$keys is no list of signers: it needs lines such as \`netguard ssh-ed25519 AAAA…\`, in UTF-8"
    ssh-keygen -? 2>&1 | grep -q -e '-Y verify' ||
        fail "checking a signature needs ssh-keygen of OpenSSH 8.1 or later. Install it, or run this with --dry-run on another machine, and $otherwise"
    ssh-keygen -Y verify -f "$work/keys" -I netguard -n netguard-release -s "$work/SHA256SUMS.sig" <"$work/SHA256SUMS" >/dev/null ||
        fail "the signature of SHA256SUMS is not valid: the release is damaged, or is not from a signer that you trust"
    echo "The signature is valid. SHA256SUMS has the checksum $(sha256 SHA256SUMS)."
}

listed() { sed -n "s/^[0-9a-f]\{64\}  \($1\)\$/\1/p" "$work/SHA256SUMS" | sort -V | tail -n 1; }

choose_package() {
    version='[0-9][0-9A-Za-z.~+-]*'
    if has apt-get && has dpkg; then
        manager=apt-get package=
        # The programs of the usual package are faster, but need the C library of Debian 12 or Ubuntu 22.04.
        if dpkg --compare-versions "$(getconf GNU_LIBC_VERSION | cut -d' ' -f2)" ge 2.34; then
            package=$(listed "netguard_${version}_$(dpkg --print-architecture)\.deb")
        fi
        [ -n "$package" ] || package=$(listed "netguard-static_${version}_$(dpkg --print-architecture)\.deb")
    elif has dnf; then
        manager=dnf package=$(listed "netguard-$version\.$(uname -m)\.rpm")
    else
        fail "this system has neither apt nor dnf: use the release's program netguard-static_VERSION_ARCH, which needs no installation"
    fi
    [ -n "$package" ] || fail "the release has no package for $manager on $(uname -m)"
}

# Takes the whole line that sha256sum prints, too.
read_digest() {
    digest=$(printf '%s\n' "$1" | tr A-F a-f | grep -owE -m 1 '[0-9a-f]{64}') ||
        fail "--sha256 takes a checksum of 64 hexadecimal digits" 2
}

# Nothing runs before the last line, so a truncated copy of this file does nothing.
main() {
    release='' keys='' digest='' dry_run=''
    while [ $# -gt 0 ]; do
        case $1 in
        --keys | --sha256)
            [ -n "${2:-}" ] || fail "$1 needs a value" 2
            if [ "$1" = --keys ]; then keys=$2; else read_digest "$2"; fi
            shift
            ;;
        --dry-run) dry_run=yes ;;
        -h | --help) usage && return ;;
        -*) fail "there is no option $1: see --help" 2 ;;
        *)
            [ -z "$release" ] || fail "name only one release" 2
            # People copy the address of a release's page on GitHub.
            release=$(printf %s "${1%/}" | sed -e 's|/releases/tag/|/releases/download/|' -e 's|/releases/latest$|&/download|' -e '/^https\?:/s/ /%20/g')
            ;;
        esac
        shift
    done
    [ -n "$release" ] || { usage >&2 && exit 2; }
    [ -n "$dry_run" ] || [ "$(id -u)" -eq 0 ] || fail "installing needs root: run this with sudo"
    [ -z "$keys" ] || [ -r "$keys" ] || fail "cannot read the keys in $keys"
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    trap 'exit 1' HUP INT TERM

    fetch SHA256SUMS || fail "cannot get $release/SHA256SUMS: name the URL or directory that has this file"
    grep -qE '^[0-9a-f]{64} ' "$work/SHA256SUMS" || fail "$release/SHA256SUMS has no checksums: it may be a web page, or a proxy's message"
    check_list
    choose_package
    fetch "$package" || fail "cannot get $release/$package"
    grep -qxF "$(sha256 "$package")  $package" "$work/SHA256SUMS" || fail "$package is damaged: its checksum is not that in SHA256SUMS"
    echo "$package has the right checksum."
    [ -z "$dry_run" ] || return 0

    set --
    if [ $manager = apt-get ]; then
        # apt reads the package as a user of its own. An upgrade keeps the settings that you have changed.
        chmod 755 "$work" && chmod 644 "$work/$package"
        set -- -o Dpkg::Options::=--force-confold
    fi
    $manager install -y "$@" "$work/$package" </dev/null || { echo "install.sh: $manager has failed: see above" >&2 && exit 1; }
    cat <<'EOT'

NetGuard is installed. If it ran before, it was restarted. Otherwise start it with one of these:
  sudo systemctl enable --now netguard   # watch this host alone
  sudo netguard init                     # begin a fleet
  sudo netguard join                     # join a fleet
EOT
}

main "$@"
