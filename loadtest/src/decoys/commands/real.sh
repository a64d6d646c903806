#!/bin/sh
# Runs a command in Debian's BusyBox: in a root that exists only in memory, with its own processes and without a network.
# Usage: real.sh EMPTY_DIRECTORY HOST_NAME COMMAND
set -eu
[ $$ = 1 ] || exec unshare --net --mount --pid --uts --ipc --fork --kill-child sh "$0" "$@"
mount -t tmpfs -o size=16m,mode=755 root "$1"
cd "$1"
mkdir -p bin dev/shm etc mnt proc root tmp var/run var/tmp var/spool/cron/crontabs
cp /bin/busybox bin/
cp /etc/issue /etc/os-release etc/
sed 's/:\*:/:x:/; s/bash$/sh/' /usr/share/base-passwd/passwd.master >etc/passwd
sed 's/:\*:/:x:/' /usr/share/base-passwd/group.master >etc/group
echo "$2" >etc/hostname
for device in null zero urandom; do
    : >dev/$device
    mount --bind /dev/$device dev/$device
done
mount -t proc -o ro proc proc
busybox hostname "$2"
busybox ip link set lo up
chroot . /bin/busybox --install -s /bin
env -i HOME=/root USER=root LOGNAME=root SHELL=/bin/sh PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    setpriv --groups=0 unshare --root=. --wd=/root sh -c "$3" </dev/null
