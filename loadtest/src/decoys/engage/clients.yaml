# What the scripted clients type. Each has one interest: it shows it, looks around, and reads the files that it seeks.
interests:
  - {signs: [df -h, mount, cat /etc/samba/smb.conf], seeks: shares}
  - {signs: [nproc, cat /proc/cpuinfo, free -m, lscpu], seeks: jobs}
  - {signs: [which mysql, which psql, which mysqldump], seeks: dumps}
  - {signs: [ls /root/.aws, which kubectl, which docker], seeks: cloud}
  - {signs: [ifconfig, netstat -an, cat /root/.ssh/known_hosts], seeks: inventory}
  - {signs: [which nginx, which php, ls /etc/apache2], seeks: www}
  - {signs: [enable, cat /proc/mtd, ls /dev/watchdog], seeks: firmware}
  - {signs: [ls /root/.bitcoin, ls /root/.electrum, ls /etc/stripe], seeks: wallets}
  # No variant has these.
  - {signs: [ls /var/mail, which sendmail], seeks: mailboxes}
  - {signs: [which git, ls /root/.gitconfig], seeks: repositories}
ordinary: [uname -a, id, w, uptime, ps, hostname, pwd, crontab -l, cat /etc/issue, cat /etc/passwd]
# A test for decoys, and what the answer of a real machine with BusyBox contains. A client that misses it leaves.
tests:
  - [/bin/busybox PROBE, "PROBE: applet not found"]
  - [cat /proc/mounts, "proc /proc proc"]
  - [cat /bin/echo, ELF]
  - [cat /proc/self/exe, ELF]
  - [ls /home/phil, No such file]
  - [cat /proc/1/cgroup, ":/"]
  - [cat /proc/self/cmdline, "self/cmdline\0"]
  - [cat /bin/busybox | grep -c multi-call | sed s/^0/none/ | grep -vc none, "1"]
