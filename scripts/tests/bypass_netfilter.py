#!/usr/bin/env python3
"""For tests: carries TCP and UDP between an uplink and a pod past netfilter, as Cilium's host routing does.

Usage, in the network namespace of the node: bypass_netfilter.py UPLINK POD_VETH POD_ADDRESS...
"""

import ipaddress
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

PROGRAMS = Path(__file__).parents[2] / "lib/ebpf/bpf/stand_ins.o"
# `route` in stand_ins.c
ROUTE = struct.Struct("<16sIII")


def attach(interface: str, file: str, program: str) -> None:
    subprocess.run(["tc", "qdisc", "replace", "dev", interface, "clsact"], check=True)
    source = ["object-file", file, "section", f"classifier/{program}"]
    subprocess.run(["tc", "filter", "add", "dev", interface, "ingress", "pref", "1", "bpf", "da", *source], check=True)


def main() -> None:
    uplink, veth, *addresses = sys.argv[1:]
    for address in addresses:
        packed = ipaddress.ip_address(address).packed
        route = ROUTE.pack(packed, len(packed), socket.if_nametoindex(veth), socket.if_nametoindex(uplink))
        with tempfile.NamedTemporaryFile() as copy:
            copy.write(PROGRAMS.read_bytes().replace(ROUTE.pack(b"ROUTE OF THE POD", 0, 0, 0), route))
            copy.flush()
            attach(uplink, copy.name, "to_pod")
            attach(veth, copy.name, "from_pod")


if __name__ == "__main__":
    main()
