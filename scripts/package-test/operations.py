"""Runs each operation on hosts with systemd, and probes each host after each: operations.py PID….

Every protection has to hold, unless the command has said that it would end. `make bad-days-test` tries other orders.
"""

import json
import random
import re
import shlex
import sys

from protected_hosts import CHANNEL, OUTSIDE, SECRET, SETTINGS, Host, eventually, prepare, step


def remedy(message: str) -> str:
    """Returns the last command that a message names."""
    return str(re.findall(r"`((?:netguard|systemctl) [^`]*)`", message)[-1])


def expect(text: str, message: str) -> None:
    if text not in message:
        raise SystemExit(f"FAILED: {text!r} is not in: {message}")


class Fleet:
    def __init__(self, hosts: list[Host]) -> None:
        self.random = random.Random(1)
        self.hosts = hosts
        self.coordinators: list[Host] = []
        self.members: list[Host] = []

    def pick(self, hosts: list[Host]) -> Host:
        host = self.random.choice(hosts)
        print(f"   on {host.name}", flush=True)
        return host

    def interrupted(self, host: Host, command: str) -> str:
        """Kills a command, perhaps with its machine, and repeats it. Returns all that it has printed."""
        first = host.attempt(f"timeout --signal KILL {self.random.uniform(0.1, 5):.1f} {command} 2>&1").stdout
        if self.random.random() < 0.5:
            was_protected = host.is_watched
            host.power_off()
            host.boot()
            if was_protected:
                host.run("eventually sh -c 'nft list ruleset | grep 198.18.0.'")
        return first + host.run(f"{command} 2>&1")

    def begin(self) -> None:
        first, *others, fresh = self.hosts
        for host in self.hosts:
            host.install("netguard_1.1")
            host.append(SETTINGS, f"never_block: [{host.friend}]\ndecoys: [telnet]\nlogs.proxies: [{OUTSIDE}]")
        first.run(SECRET)
        first.append(SETTINGS, CHANNEL)
        for host in [first, *others]:
            host.run("systemctl enable --now netguard")
            host.connect_proxy()
            host.add_rules()
            host.check()
        self.interrupted(first, "netguard init")
        self.coordinators.append(first)
        self.enter(fresh, "host")
        fresh.connect_proxy()

    def enter(self, host: Host, role: str) -> str:
        first = self.coordinators[0]
        option = "--coordinator" if role == "coordinator" else ""
        printed = self.interrupted(host, f"netguard join {first.token(role)} {option}")
        first.label(host)
        (self.coordinators if option else self.members).append(host)
        return printed

    def alone(self) -> list[Host]:
        if len(self.coordinators + self.members) == len(self.hosts):
            self.leave()
        return [host for host in self.hosts if host not in self.coordinators + self.members]

    def join(self) -> None:
        expect("access rules, policy, feeds, packs and users end", self.enter(self.pick(self.alone()), "host"))

    def join_as_coordinator(self) -> None:
        host = self.pick(self.alone())
        first = self.coordinators[0]
        host.run("nft 'add table inet own; add chain inet own out { type filter hook output priority 0; }'")
        host.run("nft add rule inet own out tcp dport 7444 drop")
        printed = host.fault(f"netguard join --coordinator --wait 10s {first.token('coordinator')}")
        expect("those of the fleet take their place", printed)
        expect("protected as an ordinary host", printed)
        host.run("nft delete table inet own")
        self.enter(host, "coordinator")

    def promote(self) -> None:
        if not self.members:
            self.join()
        host = self.pick(self.members)
        self.members.remove(host)
        self.enter(host, "coordinator")

    def promote_with_a_secret_of_root(self) -> None:
        host = self.pick(self.alone())
        host.run(f"{SECRET}; grep -q ^alerts: {SETTINGS} || echo '{CHANNEL}' >>{SETTINGS}")
        self.enter(host, "host")
        self.members.remove(host)
        expect("The relay keeps its right", self.enter(host, "coordinator"))

    def leave(self) -> None:
        if not self.members + self.coordinators[1:]:
            self.join()
        self.remove(self.pick(self.members + self.coordinators[1:]))

    def replace_first_coordinator(self) -> None:
        if len(self.coordinators) == 1:
            self.promote()
        self.remove(self.pick(self.coordinators[:1]))

    def remove(self, host: Host) -> None:
        host.is_watched = False
        printed = host.run("netguard leave 2>&1")
        expect("Leaving ends all protection", printed)
        (self.members if host in self.members else self.coordinators).remove(host)
        host.run(remedy(printed))
        host.add_rules()
        host.check()

    def stop(self) -> None:
        host = self.pick(self.hosts)
        host.run("systemctl stop netguard; ! pgrep -f '^(/usr/bin/)?netguard'")
        host.run(remedy(host.attempt("netguard status").stderr.split("The end of")[0]))

    def change_settings(self) -> None:
        host = self.pick(self.members or self.coordinators)
        for change in ["s/^decoys:/#was &/", "s/^#was //"]:
            host.run(f"sed -i '{change}' {SETTINGS}")
            host.run(remedy(host.run("netguard status | grep 'needs a restart'")))
            host.has_decoy = not host.has_decoy
            self.check()

    def mistype_settings(self) -> None:
        host = self.pick(self.coordinators + self.members)
        host.append(SETTINGS, "never_blok: []")
        expect("failed", host.fault("systemctl restart netguard"))
        expect("never_blok", host.fault("netguard status"))
        host.check_protections()
        host.power_off()
        host.boot()
        host.check_protections()
        host.run(f"sed -i /never_blok/d {SETTINGS}; systemctl restart netguard")

    def use_taken_ports(self) -> None:
        host = self.pick(self.members or self.coordinators)
        host.run(f"cp {SETTINGS} /root; sed -i 's/^forward_auth:.*/forward_auth: {{listen: 127.0.0.1:8081}}/' {SETTINGS}")
        expect("failed", host.fault("systemctl restart netguard"))
        host.check_protections()
        host.run("eventually sh -c 'netguard status 2>&1 | grep \"does not start with the new settings\"'")
        host.run(f"sed s/telnet/telnet,http/ /root/netguard.yaml >{SETTINGS}; systemctl restart netguard")
        host.run("eventually sh -c 'netguard status | grep \"a decoy cannot listen\"'")
        host.run(f"rm {SETTINGS} /var/lib/netguard/host.json")
        expect("is missing", host.fault("netguard status"))
        host.run(f"cp /root/netguard.yaml {SETTINGS}; systemctl restart netguard")

    def boot_without_leader(self) -> None:
        for host in self.hosts:
            host.power_off()
        for host in sorted(self.hosts, key=lambda host: (host in self.coordinators, self.random.random())):
            host.boot()
            host.check_protections()
            status = host.fault("netguard status")
            if re.search("openraft|tonic", status):
                raise SystemExit(f"FAILED: a message has an error of a library: {status}")

    def damage_files(self) -> None:
        """Empties a file of each role that protects, on a host that began alone, and runs the remedy."""
        first, host = self.coordinators[0], self.coordinators[1]
        for file in ["responder/identity/key.pem", "sensor/identity/cert.pem", "coordinator/raft/log.redb"]:
            host.power_off()
            host.run(f"truncate --size 0 /var/lib/netguard/standalone/{file}")
            host.boot()
            host.check_protections()
            host.run(f"eventually sh -c 'netguard status 2>&1 | grep \"{file}\"'")
            token = ""
            for command in json.loads(host.attempt("netguard status -o json").stdout)["remedy"]:
                place = first if command["on"] == "coordinator" else host
                token = place.run(f"{command['command']} <<<{shlex.quote(token)}")
            host.check()

    def restore(self) -> None:
        host = self.pick(self.coordinators)
        others = [other for other in self.coordinators if other != host]
        host.run("rm -f /root/backup; netguard snapshot save /root/backup")
        for other in others:
            other.run(remedy(host.fault("netguard restore /root/backup --yes")))
        self.interrupted(host, "netguard restore /root/backup --yes")
        for other in others:
            other.run(f"netguard join --coordinator {host.run(f'netguard hosts replace {other.name}').strip()}")

    def check(self) -> None:
        for host in self.hosts:
            host.check()
        for host in self.coordinators + self.members:
            host.check_separation()
        for host in self.coordinators:
            host.check_notifying()
        for host in self.members:
            host.run("eventually netguard doctor")
        # A rule for a group without a host is a problem too.
        if any(host.is_in_group for host in self.coordinators + self.members):
            eventually("the fleet", lambda: self.coordinators[0].fault("netguard status --check"))


def main() -> None:
    fleet = Fleet(prepare(sys.argv[1:]))
    operations = [
        fleet.begin,
        fleet.join_as_coordinator,
        fleet.promote,
        fleet.damage_files,
        fleet.restore,
        fleet.change_settings,
        fleet.mistype_settings,
        fleet.use_taken_ports,
        fleet.stop,
        fleet.boot_without_leader,
        fleet.leave,
        fleet.join,
        fleet.replace_first_coordinator,
        fleet.promote_with_a_secret_of_root,
    ]
    for operation in operations:
        with step(operation.__name__.replace("_", " "), fleet.hosts):
            operation()
            fleet.check()


if __name__ == "__main__":
    main()
