#!/usr/bin/env python3
"""Draws docs/images/host.svg: host_chart.py FILE > FILE.svg, from the output of `netguard-lab bench host --json`."""

import json
import math
import sys
from pathlib import Path
from typing import Any, Callable

Cost = dict[str, Any]
WIDTH, HEIGHT, COLUMNS = 320, 130, 3
LEFT, LONGEST_BAR = 85, 175
NAMES = {"netguard": "NetGuard", "fail2ban": "fail2ban", "crowdsec": "CrowdSec"}
PANELS: dict[str, Callable[[Cost], Any]] = {
    "At rest: % of a core, with the kernel": lambda cost: cost["at_rest"]["cpu_percent"] + cost["kernel_cpu_percent"],
    "At rest: wake-ups a second": lambda cost: cost["at_rest"]["wake_ups_per_second"],
    "At rest: MiB without mapped files": lambda cost: cost["at_rest"]["anonymous_mib"],
    "200 requests a second: µs for each": lambda cost: cost["under_requests"]["further_micros_per_request"]["median"],
    "200 requests a second: wake-ups": lambda cost: cost["under_requests"]["wake_ups_per_second"],
    "Large downloads: % more CPU time": lambda cost: cost["further_cpu_percent"]["downloads"]["median"],
}


def panel(title: str, values: dict[str, float]) -> str:
    """Returns a bar for each tool, on a linear axis from zero."""
    highest = max(abs(value) for value in values.values()) or 1
    parts = [f'<text x="15" y="24" font-size="13" font-weight="bold">{title}</text>']
    for row, (tool, value) in enumerate(values.items()):
        top = 38 + 26 * row
        length = round(LONGEST_BAR * max(value, 0) / highest)
        colour = "#1f86c9" if tool == "netguard" else "#999"
        parts.append(f'<text x="15" y="{top + 13}">{NAMES[tool]}</text>')
        parts.append(f'<rect x="{LEFT}" y="{top}" width="{length}" height="18" fill="{colour}"/>')
        parts.append(f'<text x="{LEFT + length + 6}" y="{top + 13}">{value:,.{2 if highest < 2 else 0}f}</text>')
    return "".join(parts)


def main() -> None:
    run = json.loads(Path(sys.argv[1]).read_text().splitlines()[-1])
    if not run["ok"]:
        sys.exit(f"the run has failed: {run['failures']}")
    size = f"0 0 {COLUMNS * WIDTH} {math.ceil(len(PANELS) / COLUMNS) * HEIGHT}"
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="{size}" font-family="sans-serif" font-size="12">')
    print('<title>What a host pays; less is better</title><rect width="100%" height="100%" fill="#fff"/>')
    for index, (title, figure) in enumerate(PANELS.items()):
        row, column = divmod(index, COLUMNS)
        bars = panel(title, {cost["protection"]: figure(cost) for cost in run["costs"]})
        print(f'<g transform="translate({column * WIDTH} {row * HEIGHT})">{bars}</g>')
    print("</svg>")


if __name__ == "__main__":
    main()
