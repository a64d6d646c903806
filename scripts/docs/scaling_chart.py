#!/usr/bin/env python3
"""Draws docs/images/scaling.svg: scaling_chart.py FILE… > FILE.svg, from outputs of `netguard-lab fleet --json`."""

import json
import math
import sys
from pathlib import Path
from typing import Any, Callable

Run = dict[str, Any]
WIDTH, HEIGHT, COLUMNS = 320, 200, 3
LEFT, RIGHT, TOP, BOTTOM = 30, 285, 55, 160
PANELS: dict[str, Callable[[Run], Any]] = {
    "One decision on all responders, ms": lambda run: run["single_decision_ms"]["max"],
    "Processor time for one decision, ms": lambda run: run["cpu_ms_per_decision"],
    "Idle coordinators, % of a core": lambda run: 100 * run["idle_cores"],
    "Peak memory of a coordinator, MiB": lambda run: max(one["peak_mib"] for one in run["coordinators"]),
    "All agents connected, s": lambda run: run["connect_seconds"],
    "Answer to status, ms": lambda run: run["status_ms"]["p50"],
}


def panel(title: str, points: list[tuple[int, float]]) -> str:
    """Returns one curve: hosts on a logarithmic axis, values on a linear one from zero."""
    fewest, most = points[0][0], points[-1][0]
    highest = max(value for _, value in points) or 1
    parts = [
        f'<text x="{WIDTH / 2}" y="24" font-size="13" font-weight="bold">{title}</text>',
        f'<path d="M{LEFT} {BOTTOM}H{RIGHT}" stroke="#999"/>',
        f'<text x="{WIDTH / 2}" y="{BOTTOM + 30}" fill="#666">hosts</text>',
    ]
    line = []
    for hosts, value in points:
        x = round(LEFT + (RIGHT - LEFT) * math.log(hosts / fewest, most / fewest))
        y = round(BOTTOM - (BOTTOM - TOP) * value / highest)
        line.append(f"{x},{y}")
        parts.append(f'<circle cx="{x}" cy="{y}" r="3" fill="#1f86c9"/>')
        parts.append(f'<text x="{x - 6}" y="{y - 9}">{value:,.{1 if value < 10 else 0}f}</text>')
        parts.append(f'<text x="{x}" y="{BOTTOM + 16}" fill="#666">{hosts:,}</text>')
    parts.append(f'<polyline points="{" ".join(line)}" fill="none" stroke="#1f86c9" stroke-width="2"/>')
    return "".join(parts)


def main() -> None:
    runs = [json.loads(Path(name).read_text().splitlines()[-1]) for name in sys.argv[1:]]
    if len({run["hosts"] for run in runs}) < 2 or not all(run["ok"] for run in runs):
        sys.exit("name the outputs of successful runs with at least two numbers of hosts")
    size = f"0 0 {COLUMNS * WIDTH} {math.ceil(len(PANELS) / COLUMNS) * HEIGHT}"
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="{size}" font-family="sans-serif" font-size="11">')
    print('<title>Three coordinators with a growing fleet</title><rect width="100%" height="100%" fill="#fff"/>')
    for index, (title, figure) in enumerate(PANELS.items()):
        row, column = divmod(index, COLUMNS)
        curve = panel(title, sorted((run["hosts"], figure(run)) for run in runs))
        print(f'<g transform="translate({column * WIDTH} {row * HEIGHT})" text-anchor="middle">{curve}</g>')
    print("</svg>")


if __name__ == "__main__":
    main()
