"""Hosts with every kind of protection, and the probes for them. It runs in the network of the host outside the fleet."""

import contextlib
import http.client
import http.server
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

OUTSIDE = "10.2.0.25"
BLOCKED_NETWORK = "198.18.0.0/24"
BLOCKED = "198.18.0.66"
ALLOWED = "198.18.0.7"
DENIED_NETWORK = "198.19.1.0/24"
DENIED = "198.19.1.66"
VISITOR = "198.19.0.1"
OFFICE = "198.19.0.2"
# The access rule closes this port on the hosts of one group.
LIMITED_PORT = 8081
SETTINGS = "/etc/netguard/netguard.yaml"
# Only root can read this secret, as is usual on a host that is alone.
SECRET = f"umask 077; echo http://{OUTSIDE}:8000/hook >/etc/netguard/hook"
CHANNEL = "alerts: [{to: webhook, url_file: /etc/netguard/hook}]"
SITE = f"""server {{
    listen 80; listen {LIMITED_PORT}; root /var/www/html;
    set_real_ip_from {OUTSIDE}; real_ip_header X-Forwarded-For;
}}"""


def eventually(what: str, find_fault: Callable[[], str]) -> None:
    """Waits until a check returns an empty text."""
    deadline = time.monotonic() + 120
    while fault := find_fault():
        if time.monotonic() > deadline:
            raise SystemExit(f"FAILED: {what}: {fault}")
        time.sleep(0.5)


@dataclass(eq=False)
class Host:
    number: int
    pid: str
    has_decoy: bool = True
    has_proxy: bool = False
    # Whether a blocked address must not pass at any moment.
    is_watched: bool = False

    @property
    def name(self) -> str:
        return " abcd"[self.number]

    @property
    def address(self) -> str:
        return f"10.2.0.{self.number}"

    @property
    def friend(self) -> str:
        """Returns the address in its `never_block`, which is within the denied network."""
        return f"198.19.1.{10 + self.number}"

    @property
    def is_in_group(self) -> bool:
        return self.number != 2

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        command = ["nsenter", "--target", self.pid, "--all", "env", "-i", "bash", "-c", f". /test/shell.sh; {script}"]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def fault(self, script: str) -> str:
        done = self.attempt(script)
        return f"{self.name}: {script}\n{done.stdout}{done.stderr}" if done.returncode else ""

    def run(self, script: str) -> str:
        done = self.attempt(script)
        if done.returncode:
            log = self.attempt("journalctl --no-pager -n 60 -u 'netguard*'").stdout
            raise SystemExit(f"{log}FAILED on {self.name}: {script}\n{done.stdout}{done.stderr}")
        return done.stdout

    def append(self, file: str, line: str) -> None:
        self.run(f"echo '{line}' >>{file}")

    def install(self, package: str) -> None:
        self.run(f"dpkg -i target/package/{package}_*.deb")

    def token(self, role: str) -> str:
        return self.run(f"netguard token create --role {role} --uses 3").strip()

    def connect_proxy(self) -> None:
        self.run("netguard proxy-config nginx --install")
        self.has_proxy = True

    def add_rules(self) -> None:
        """Gives the fleet of this coordinator a block, an allowed address within it, and access rules."""
        rule = f"ports: [{LIMITED_PORT}], only: [{OFFICE}], group: web, mode: enforce"
        self.run(f"netguard block {BLOCKED_NETWORK} --ttl 1d; netguard allowlist add {ALLOWED}")
        self.run(f"netguard policy set 'groups.web={{labels: {{role: web}}}}' 'access.office={{{rule}}}'")
        self.run(f"netguard policy set 'access.denylist={{deny: [{DENIED_NETWORK}], mode: enforce}}'")
        self.label(self)

    def label(self, host: "Host") -> None:
        if host.is_in_group:
            self.run(f"netguard hosts label {host.name} role=web")

    def accepts(self, source: str, port: int = 80) -> bool:
        try:
            socket.create_connection((self.address, port), 0.2, (source, 0)).close()
        except OSError:
            return False
        return True

    def answer_through_proxy(self, client: str) -> int:
        connection = http.client.HTTPConnection(self.address, timeout=10, source_address=(OUTSIDE, 0))
        with contextlib.closing(connection):
            connection.request("GET", "/", headers={"X-Forwarded-For": client})
            return connection.getresponse().status

    def missing_protections(self) -> str:
        holds = {
            "block": not self.accepts(BLOCKED),
            "visitors": self.accepts(VISITOR) and self.answer_through_proxy(VISITOR) == 200,
            "allowlist": self.accepts(ALLOWED),
            "denylist": not self.accepts(DENIED),
            "never_block": self.accepts(self.friend),
            "access rule": self.accepts(OFFICE, LIMITED_PORT) and self.accepts(VISITOR, LIMITED_PORT) != self.is_in_group,
            "proxy": not self.has_proxy or self.answer_through_proxy(BLOCKED) == 403,
            "decoy": self.accepts(ALLOWED, 23) == self.has_decoy,
        }
        return ", ".join(name for name, is_held in holds.items() if not is_held)

    def check_protections(self) -> None:
        eventually(f"{self.name} lacks", self.missing_protections)
        self.is_watched = True

    def check(self) -> None:
        """Probes the host, and runs the commands that every host has."""
        self.check_protections()
        eventually("status", lambda: self.fault("netguard status"))
        self.run(f"netguard services; netguard explain {BLOCKED}; [[ $(netguard blocklist) == *198.18.0.* ]]")

    def check_separation(self) -> None:
        self.run("[ $(stat -c %U /proc/$(systemctl show -P MainPID netguard-sensor)) = netguard-sensor ]")
        readable = "find /var/lib/netguard/{,standalone/}coordinator/ca -readable 2>/dev/null || true"
        self.run(f"[ -z $(runuser -u netguard-sensor -- {readable}) ]")

    def check_notifying(self) -> None:
        self.run("eventually curl --fail --location http://127.0.0.1:7445/ui/")
        Channel.received.clear()
        eventually("the channel", lambda: self.fault("netguard alerts test webhook"))
        if not Channel.received.is_set():
            raise SystemExit("FAILED: the test message has not arrived")

    def power_off(self) -> None:
        self.is_watched = False
        self.attempt("systemctl kill --signal KILL 'netguard*.service'")
        self.run("systemctl stop 'netguard*.service'; nft flush ruleset; rm -rf /run/netguard/* /run/netguard-admin/*")

    def boot(self) -> None:
        self.run("systemd-tmpfiles --create netguard.conf; systemctl start --no-block multi-user.target")


class Channel(http.server.BaseHTTPRequestHandler):
    received = threading.Event()

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/hook":
            self.received.set()
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def prepare(pids: list[str]) -> list[Host]:
    hosts = [Host(number, pid) for number, pid in enumerate(pids, 1)]
    for address in [BLOCKED, ALLOWED, DENIED, VISITOR, OFFICE, *(host.friend for host in hosts)]:
        subprocess.run(["ip", "address", "add", address, "dev", "fleet"], check=True)
    for host in hosts:
        host.run(f"ip route add default via {OUTSIDE}; echo '{SITE}' >/etc/nginx/sites-enabled/default")
        host.run("systemctl start nginx")
    threading.Thread(target=http.server.ThreadingHTTPServer((OUTSIDE, 8000), Channel).serve_forever, daemon=True).start()
    return hosts


@contextlib.contextmanager
def step(what: str, hosts: list[Host]) -> Iterator[None]:
    """Fails if the blocked address gets through to a watched host during a step."""
    print(f"== {what}", flush=True)
    done = threading.Event()
    passed: set[str] = set()

    def watch(host: Host) -> None:
        while not done.wait(0.01):
            if host.is_watched and host.accepts(BLOCKED) and host.is_watched:
                passed.add(host.name)

    for host in hosts:
        threading.Thread(target=watch, args=(host,), daemon=True).start()
    yield
    done.set()
    if passed:
        raise SystemExit(f"FAILED: the blocked address has reached {sorted(passed)}")
