"""Upgrades each kind of host that 0.5.0 had, while a blocked address keeps trying: upgrade.py PID…."""

import sys

from protected_hosts import CHANNEL, OUTSIDE, SECRET, SETTINGS, Host, prepare, step

OLD = "netguard-static_0.5.0"
NEW = "netguard_1.1"


def set_up(grown: Host, coordinator: Host, member: Host, single: Host) -> None:
    # Hosts that began before 0.5.0 have their settings in standalone.yaml, or in the files of their roles.
    for host, file in [(grown, SETTINGS), (single, "/etc/netguard/standalone.yaml")]:
        host.install(OLD)
        host.run(SECRET)
        host.append(file, f"never_block: [{host.friend}]\ndecoys: [telnet]\n{CHANNEL}")
        host.run("systemctl enable --now netguard")
        host.add_rules()
    single.connect_proxy()
    grown.run("netguard init")
    for host, role, option in [(coordinator, "coordinator", "--coordinator"), (member, "host", "")]:
        host.has_decoy = False
        host.install(OLD)
        host.append("/etc/netguard/responder.yaml", f"never_block: [{host.friend}]")
        host.run(f"netguard join {grown.token(role)} {option}")
        grown.label(host)


def main() -> None:
    hosts = prepare(sys.argv[1:])
    grown, coordinator, member, single = hosts
    with step("a single host, a grown one, a coordinator and a member run 0.5.0", hosts):
        set_up(*hosts)
        for host in hosts:
            host.check_protections()
    for host in [grown, member]:
        with step(f"{host.name} is upgraded, and goes back", hosts):
            for package in [NEW, OLD]:
                host.install(package)
                host.check_protections()
                host.run("eventually netguard status")
    for host in hosts:
        with step(f"{host.name} is upgraded", hosts):
            host.install(NEW)
            host.check()
    with step("standalone.yaml is converted, and the firewall is still chosen automatically", hosts):
        single.run(f"grep -q {single.friend} {SETTINGS} && test ! -e /etc/netguard/standalone.yaml")
        single.run("! journalctl -u netguard | grep 'selected explicitly'")
    with step("the same file and the same service change each of them", hosts):
        grown.run("eventually netguard coordinators upgrade")
        for host in hosts:
            if host in [coordinator, member]:
                host.append(SETTINGS, "never_block: [192.0.2.1]\ndecoys: [telnet]")
            host.run("systemctl restart netguard")
            host.has_decoy = True
            host.connect_proxy()
            host.check()
        for host in [grown, coordinator, member]:
            host.check_separation()
        single.check_notifying()
    with step("outputs that differ between coordinators are a problem", hosts):
        for host in [grown, coordinator]:
            host.append(SETTINGS, f"outputs: [{{to: webhook, name: {host.name}, url_env: HOOK}}]")
            override = f"[Service]\nEnvironment=HOOK=http://{OUTSIDE}:8000/events"
            host.run(f"install -D <(echo '{override}') -m 644 /etc/systemd/system/netguard.service.d/override.conf")
            host.run("systemctl daemon-reload; systemctl restart netguard")
        grown.run("eventually netguard outputs test a; eventually sh -c 'netguard status | grep \"has other outputs\"'")
    with step("the console and the channel outlive the first coordinator", hosts):
        grown.is_watched = False
        grown.run("netguard leave")
        coordinator.check_notifying()
        coordinator.run(f"netguard allowlist | grep '{grown.friend}.*former coordinator'")


if __name__ == "__main__":
    main()
