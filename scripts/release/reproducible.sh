# shellcheck shell=bash
# Keeps the directories of this machine out of the programs, so that a commit gives the same bytes everywhere.
if [[ ${RUSTFLAGS:-} != *"--remap-path-prefix=$PWD=/netguard"* ]]; then
    for directory in "$PWD=/netguard" "$(realpath "${CARGO_HOME:-$HOME/.cargo}")=/cargo" \
        "$(rustc --print sysroot)/lib/rustlib/src/rust=/rustc/$(rustc -vV | sed -n 's/^commit-hash: //p')"; do
        RUSTFLAGS="${RUSTFLAGS:-} --remap-path-prefix=$directory"
        CFLAGS="${CFLAGS:-} -ffile-prefix-map=$directory"
    done
    export RUSTFLAGS CFLAGS CXXFLAGS="$CFLAGS" CARGO_INCREMENTAL=0
fi
