#!/usr/bin/env bash
# Compiles the eBPF programs, whose objects are committed. With Debian 12's clang-14, llvm-14 and libbpf-dev, the same
# sources give the same bytes. Afterwards run ebpf-kernel-test.sh, since older verifiers refuse more.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/../../lib/ebpf/bpf"

for source in *.c; do
    # -g describes the maps in BTF, which stripping keeps.
    clang-14 -target bpfel -mcpu=v2 -O2 -fno-strict-aliasing -g -fdebug-compilation-dir=. -Wall -Werror \
        -idirafter "/usr/include/$(uname -m)-linux-gnu" -c "$source" -o "${source%.c}.o"
    llvm-strip-14 --strip-debug "${source%.c}.o"
done
if llvm-objdump-14 -d filter.o callers.o | grep -E '\*\(u(8|16|32) \*\)\([^)]*\) = '; then
    echo "Linux 6.1 may refuse these stores: write 64 bits at a time" >&2
    exit 1
fi
sha256sum -- *.[cho] > SHA256SUMS
