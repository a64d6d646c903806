#!/usr/bin/env bash
# Runs the tests of lib/ebpf on Debian's kernel in an emulator. That of Debian 12 has a stricter verifier, and no tcx.
# Needs an amd64 machine with qemu-system-x86, busybox, cpio and iproute2.
#
# Usage: ebpf-kernel-test.sh TEST_PROGRAM, as `cargo test -p netguard-ebpf --no-run` names it.
# KERNEL_PACKAGE chooses another package than the current linux-image-*-cloud-amd64.
set -euo pipefail
tests=$(realpath "${1:?name the test program of netguard-ebpf}")
package=${KERNEL_PACKAGE:-$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image/ { print $2 }')}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

apt-get download "$package"
dpkg -x ./*.deb kernel
mkdir -p root/{bin,dev,modules,proc,run,sys,var/run}
cp "$tests" root/bin/tests
for program in busybox ip tc; do
    cp "$(PATH=$PATH:/usr/sbin command -v "$program")" root/bin
done
# ldd fails for a static busybox.
{ ldd root/bin/* || true; } | grep -oP '\s\K/\S+' | sort -u | xargs cp --parents -t root
for module in veth sch_ingress cls_bpf cls_u32; do
    find kernel -name "$module.ko*" -exec cp {} root/modules \;
done
cat > root/init <<'INIT'
#!/bin/busybox sh
export PATH=/bin CI=1
/bin/busybox --install -s /bin
rmdir /var/run && ln -s /run /var/run
mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t devtmpfs dev /dev
mount -t cgroup2 none /sys/fs/cgroup
for module in /modules/*; do insmod "$module"; done
ulimit -l 8192
uname -r
# The emulated host has neither Python nor the sources.
tests --color never --skip long:: --skip a_tunnel --skip the_objects
poweroff -f
INIT
chmod +x root/init
(cd root && find . | cpio --create --format newc --quiet) > initrd

qemu-system-x86_64 -accel tcg -m 1024 -nic none -display none -serial stdio -no-reboot -kernel kernel/boot/vmlinuz-* \
    -initrd initrd -append 'console=ttyS0 quiet panic=-1' < /dev/null | tee log
grep -q 'test result: ok' log
