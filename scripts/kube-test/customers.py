#!/usr/bin/env python3
"""Sends the requests of all customers until it is stopped: customers.py LIST LOG AUTHORITY.

LIST has a line `SOURCE SCHEME ADDRESS:PORT` for each customer, and may change at any time. LOG gets a line for each request,
which begins with the same three fields, and goes on with `served` or `lost`.
"""

import asyncio
import contextlib
import random
import ssl
import sys
import time
from pathlib import Path

HOST = "shop.example"
# The pauses vary, because a client with a fixed period looks like a health check.
PAUSE_SECONDS = (0.5, 1.5)
TIMEOUT_SECONDS = 10


async def fetch_status(customer: str, tls: ssl.SSLContext) -> str:
    source, scheme, target = customer.split()
    address, port = target.split(":")
    reader, writer = await asyncio.open_connection(address, int(port), local_addr=(source, 0))
    with contextlib.closing(writer):
        if scheme == "https":
            await writer.start_tls(tls, server_hostname=HOST)
        writer.write(f"GET / HTTP/1.1\r\nHost: {HOST}\r\nUser-Agent: customer\r\n\r\n".encode())
        head = await reader.readuntil(b"\r\n\r\n")
        status = head.decode().splitlines()[0]
        if status.endswith("200 OK"):
            await reader.readuntil(b"welcome\n")
        return status


async def visit_repeatedly(customer: str, log: Path, tls: ssl.SSLContext) -> None:
    while True:
        began = time.strftime("%T")
        try:
            answer = await asyncio.wait_for(fetch_status(customer, tls), TIMEOUT_SECONDS)
        except (OSError, EOFError) as error:
            answer = repr(error)
        result = "served" if answer == "HTTP/1.1 200 OK" else "lost"
        with log.open("a") as file:
            print(customer, result, began, answer, file=file)
        await asyncio.sleep(random.uniform(*PAUSE_SECONDS))


async def main() -> None:
    customers, log, authority = map(Path, sys.argv[1:])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(authority)
    visits: dict[str, asyncio.Task[None]] = {}
    async with asyncio.TaskGroup() as tasks:
        while True:
            listed = set(customers.read_text().splitlines())
            for customer in listed - visits.keys():
                visits[customer] = tasks.create_task(visit_repeatedly(customer, log, tls))
            for customer in visits.keys() - listed:
                visits.pop(customer).cancel()
            await asyncio.sleep(1)


if __name__ == "__main__":
    asyncio.run(main())
