#!/usr/bin/env bash
# Runs fuzz targets one after the other, each for a limited time, and reports the executions and the coverage of each:
# scripts/fuzz.sh [SECONDS] [TARGET…]. By default, all targets run for 60 seconds each.
#
# Findings are in fuzz/artifacts/TARGET. `cargo run -p netguard-fuzz --features targets --bin TARGET FILE` repeats one
# without libFuzzer. The corpora grow in FUZZ_CORPUS/TARGET (by default fuzz/corpus) and stay on this machine. The smallest
# inputs that add to the coverage are also in fuzz/seeds/TARGET, which is part of the repository: `make test` replays them.
# fuzz/dictionaries/TARGET.dict contains words that random changes do not produce.
#
# Needs rustup, which installs a nightly toolchain, and a C++ compiler. No sanitizer is used: no target runs unsafe
# code, and panics are found several times faster without one.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=60
if [[ "${1:-}" =~ ^[0-9]+$ ]]; then
    seconds=$1
    shift
fi
if ! rustc +nightly --version >/dev/null 2>&1; then
    rustup toolchain install nightly --profile minimal
fi
if ! cargo fuzz --version >/dev/null 2>&1; then
    cargo install cargo-fuzz --locked --version 0.13.2
fi
mapfile -t known < <(cargo fuzz list)
# A target that is not listed would never run.
for file in fuzz/fuzz_targets/*.rs; do
    if [[ " ${known[*]} " != *" $(basename "$file" .rs) "* ]]; then
        echo "$file is not a [[bin]] of fuzz/Cargo.toml: add it there" >&2
        exit 2
    fi
done
targets=("$@")
if [ ${#targets[@]} -eq 0 ]; then
    targets=("${known[@]}")
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
log=$scratch/log
report=target/fuzz-report.txt
corpora=$(realpath --canonicalize-missing "${FUZZ_CORPUS:-fuzz/corpus}")
# This profile builds faster than a release, and its stack traces have line numbers.
export CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16
export CARGO_PROFILE_RELEASE_DEBUG=line-tables-only CARGO_PROFILE_RELEASE_STRIP=none
# As TARGET DIRECTORY… -- OPTION…
run() { cargo +nightly fuzz run --features targets --sanitizer none "$@"; }

# Prints the last value of a counter in the log: `cov` counts edges of the control flow, and `ft` features, which include execution counts.
counter() { grep -oE "\b$1: [0-9]+" "$log" | tail -n 1 | grep -oE '[0-9]+$' || echo 0; }
statistic() { sed -nE "s/^stat::$1: +//p" "$log" | tail -n 1; }

# Keeps up to 1 KiB of a minimal set of inputs with the same coverage as all inputs of a target, the smallest ones first.
keep_seeds() {
    local target=$1 kept=$scratch/kept size=0 file bytes
    rm -rf "$kept"
    mkdir -p "$kept"
    run "$target" "$kept" "$corpora/$target" "fuzz/seeds/$target" -- -set_cover_merge=1 -max_len=65536 \
        >"$scratch/merge" 2>&1 || { tail -n 3 "$scratch/merge" >&2; return 0; }
    [ -n "$(ls -A "$kept")" ] || return 0
    # libFuzzer names inputs by their hash. Those with other names stay: it would not find their structure by itself.
    find "fuzz/seeds/$target" -type f -regextype posix-extended -regex '.*/[0-9a-f]{40}' -delete
    while read -r bytes file; do
        size=$((size + bytes))
        # At least one input is kept, even a large one.
        if [ "$size" -gt 1024 ] && [ -n "$(ls -A "fuzz/seeds/$target")" ]; then break; fi
        cp "$file" "fuzz/seeds/$target/"
    done < <(find "$kept" -type f -size +0 -printf '%s %p\n' | sort -n -k1,1 -k2)
}

found=()
mkdir -p target
printf '%-20s %12s %10s %8s %9s %7s\n' target executions 'per second' edges features inputs | tee "$report"
for target in "${targets[@]}"; do
    corpus="$corpora/$target"
    mkdir -p "$corpus" "fuzz/seeds/$target"
    # Frames have at most 64 KiB. An input that takes 5 s or 1 GiB of memory is a finding.
    options=(-max_total_time="$seconds" -timeout=5 -rss_limit_mb=1024 -max_len=65536 -print_final_stats=1)
    dictionary="$PWD/fuzz/dictionaries/$target.dict"
    if [ -f "$dictionary" ]; then
        options+=(-dict="$dictionary")
    fi
    has_finding=
    run "$target" "$corpus" "fuzz/seeds/$target" -- "${options[@]}" >"$log" 2>&1 || has_finding=1
    printf '%-20s %12s %10s %8s %9s %7s\n' "$target" "$(statistic number_of_executed_units)" \
        "$(statistic average_exec_per_sec)" "$(counter cov)" "$(counter ft)" "$(find "$corpus" -type f | wc -l)" |
        tee -a "$report"
    if [ -n "$has_finding" ]; then
        found+=("$target")
        # Print the cause of the finding and its file. The end of the log only has a stack trace of libFuzzer.
        grep -A 1 -E 'panicked at|ERROR: libFuzzer|Test unit written|^error' "$log" || tail -n 5 "$log"
    else
        keep_seeds "$target"
    fi
done
echo "written to $report"
if [ ${#found[@]} -gt 0 ]; then
    echo "findings: ${found[*]}; see fuzz/artifacts" >&2
    exit 1
fi
