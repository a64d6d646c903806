#!/usr/bin/env bash
# Runs fuzz targets one after the other, each for a limited time, and reports the executions and the coverage of each:
# scripts/tests/fuzz.sh [SECONDS] [TARGET…]. By default, all targets run for 60 seconds each.
#
# Findings are in fuzz/artifacts/TARGET. `cargo run -p netguard-fuzz --features targets --bin TARGET FILE` repeats one
# without libFuzzer. The corpora grow in FUZZ_CORPUS/TARGET (by default fuzz/corpus) and stay on this machine. A few inputs
# that cover the most features are also in fuzz/seeds/TARGET, which is part of the repository: `make test-system` replays them.
# fuzz/dictionaries/TARGET.dict contains words that random changes do not produce.
#
# Needs rustup, which installs a nightly toolchain, and a C++ compiler. No sanitizer is used: no target runs unsafe
# code, and panics are found several times faster without one.
set -euo pipefail
cd "$(dirname "$0")/../.."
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

# Replaces the generated seeds of a target with up to 8 inputs that cover the most features, and prints their share of all.
keep_seeds() {
    local target=$1 seeds=fuzz/seeds/$1 corpus=$corpora/$1 features=$scratch/features
    # libFuzzer names inputs by their hash. Those with other names stay: it would not find their structure by itself.
    local generated=(find "$seeds" -type f -regextype posix-extended -regex '.*/[0-9a-f]{40}')
    "${generated[@]}" -exec cp -t "$corpus" {} + || return 0
    rm -rf "$features" "$scratch/merged"
    mkdir "$scratch/merged"
    # The merge is only run for its control file, which lists the features of each input.
    run "$target" "$scratch/merged" "$corpus" -- -set_cover_merge=1 -merge_control_file="$features" -max_len=65536 \
        >"$scratch/merge" 2>&1 || { tail -n 3 "$scratch/merge" >&2; return 0; }
    awk -v max_inputs=8 -v max_bytes=1500 -v chosen="$scratch/chosen" -f scripts/tests/fuzz-seeds.awk "$features" || return 0
    "${generated[@]}" -delete
    xargs --arg-file="$scratch/chosen" --delimiter='\n' cp -t "$seeds"
}

found=()
mkdir -p target
print_row() { printf '%-20s %12s %10s %8s %9s %7s %13s\n' "$@" | tee -a "$report"; }
rm -f "$report"
print_row target executions 'per second' edges features inputs 'seeds cover'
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
    share=
    [ -n "$has_finding" ] || share=$(keep_seeds "$target")
    print_row "$target" "$(statistic number_of_executed_units)" "$(statistic average_exec_per_sec)" "$(counter cov)" \
        "$(counter ft)" "$(find "$corpus" -type f | wc -l)" "${share:--}"
    if [ -n "$has_finding" ]; then
        found+=("$target")
        # Print the cause of the finding and its file. The end of the log only has a stack trace of libFuzzer.
        grep -A 1 -E 'panicked at|ERROR: libFuzzer|Test unit written|^error' "$log" || tail -n 5 "$log"
    fi
done
echo "written to $report"
if [ ${#found[@]} -gt 0 ]; then
    echo "findings: ${found[*]}; see fuzz/artifacts" >&2
    exit 1
fi
