"""The visitors of the shop, for Locust: buyers, and two attackers.

Each visitor has an address of its own, so that firewalls can tell them apart. SHOP_HOSTS are the addresses of the hosts,
SHOP_FIRST_ADDRESS is that of the first visitor, and SHOP_REQUESTS the file in which each request is noted.
"""

import hashlib
import ipaddress
import itertools
import json
import os
import random
import re
import ssl
import time

import urllib3
from locust import HttpUser, between, constant, events, task
from requests import Response
from requests.adapters import HTTPAdapter
from urllib3.util.ssl_ import create_urllib3_context

urllib3.disable_warnings()
# One for all connections: to read the certificates of the system for each of them would take longer than everything else.
TLS = create_urllib3_context(cert_reqs=ssl.CERT_NONE)
TLS.check_hostname = False
HOSTS = os.environ["SHOP_HOSTS"].split(",")
FIRST_ADDRESS = ipaddress.ip_address(os.environ["SHOP_FIRST_ADDRESS"])
REQUESTS = open(os.environ["SHOP_REQUESTS"], "a", buffering=1, encoding="utf-8")
PRODUCTS = 560


@events.request.add_listener
def note(name, response_time, exception, start_time, **_):
    entry = {"at": start_time, "ms": response_time, "error": f"{name}: {exception}" if exception else None}
    REQUESTS.write(json.dumps(entry) + "\n")


class FromAddress(HTTPAdapter):
    """Opens connections from one address."""

    def __init__(self, address):
        self.address = address
        super().__init__()

    def init_poolmanager(self, *arguments, **options):
        super().init_poolmanager(*arguments, source_address=(self.address, 0), ssl_context=TLS, **options)


class Visitor(HttpUser):
    abstract = True
    host = "https://shop.example"
    numbers = itertools.count()

    def on_start(self):
        self.number = next(Visitor.numbers)
        self.client.verify = False
        self.client.mount("https://", FromAddress(str(FIRST_ADDRESS + self.number)))
        self.home = f"https://{HOSTS[self.number % len(HOSTS)]}"

    def get(self, path, name=None):
        return self.client.get(self.home + path, name=name or path, timeout=10)

    def post(self, path, **form):
        return self.client.post(self.home + path, name=path, data=form, timeout=10)


class Buyer(Visitor):
    """Looks around, sometimes mistypes the password, and buys something."""

    wait_time = between(2, 6)

    def on_start(self):
        super().on_start()
        # Buyers arrive one after the other.
        time.sleep(random.uniform(0, 5))
        self.client.headers.update({"User-Agent": "Mozilla/5.0", "Accept": "text/html"})
        self.client.hooks["response"].append(self.solve_challenge)
        self.name = f"buyer{self.number}"
        self.get("/")
        if self.number % 20 == 0:
            form = {"user": self.name, "password": "gardens"}
            with self.client.post(
                self.home + "/login", name="/login (mistyped)", data=form, timeout=10, catch_response=True
            ) as answer:
                if answer.status_code == 401:
                    answer.success()
        self.post("/login", user=self.name, password=f"{self.name}-likes-gardens")

    def solve_challenge(self, answer: Response, **_: object) -> Response:
        """Does what a browser does with the script of the challenge."""
        found = re.search(r'ticket="(\w+)"', answer.text) if answer.status_code == 429 else None
        if not found:
            return answer
        tag, number = bytes.fromhex(found[1])[-32:], 0
        while not hashlib.sha256(tag + number.to_bytes(4, "big")).digest().startswith(b"\0\0"):
            number += 1
            if number % 4096 == 0:
                time.sleep(0.001)  # The other buyers share this thread.
        self.client.cookies.set("netguard_pass", f"{found[1]}.{number}")
        again = answer.request.copy()
        again.headers.pop("Cookie", None)
        again.prepare_cookies(self.client.cookies)
        return answer.connection.send(again, timeout=10, verify=False)

    @task(6)
    def look(self):
        self.get(f"/product/{random.randint(1, PRODUCTS)}", "/product")

    @task(2)
    def search(self):
        self.get(f"/search?q={random.choice(['rose', 'bench', 'fern pot', 'union of lavender'])}", "/search")

    @task(2)
    def buy(self):
        self.post("/cart", product=random.randint(1, PRODUCTS))
        self.post("/checkout")


class StolenPasswords(Visitor):
    """Tries names and passwords of another shop, in turn on all hosts, so that each of them refuses only a few."""

    wait_time = constant(3)

    @task
    def log_in(self):
        host = HOSTS[self.number % len(HOSTS)]
        self.number += 1
        form = {"user": f"customer{self.number}@mail.example", "password": f"stolen-{self.number}"}
        self.client.post(f"https://{host}/login", name="/login", data=form, timeout=5)


class Scraper(Visitor):
    """Copies the catalogue, page after page."""

    wait_time = constant(0.05)

    @task
    def copy(self):
        self.number += 1
        self.get(f"/product/{self.number % PRODUCTS + 1}", "/product")
