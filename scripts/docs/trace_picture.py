"""Shows a saved trace in Jaeger's pages, and takes a screenshot. trace-picture.sh runs it."""

import json
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

JAEGER = "http://127.0.0.1:16686"
START_SECONDS = 60
# The font of these icons is on the internet.
WITHOUT_ICONS = b"<style>.anticon { visibility: hidden }</style>"

program, trace_file, picture = sys.argv[1:]
trace = Path(trace_file).read_bytes()
trace_id = json.loads(trace)["data"][0]["traceID"]


def fetch(path: str) -> tuple[str, bytes]:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(JAEGER + path) as answer:
        return answer.headers["Content-Type"], answer.read()


class Pages(BaseHTTPRequestHandler):
    """Answers the request for the trace, and passes all others to Jaeger."""

    def do_GET(self) -> None:
        kind, body = ("application/json", trace) if self.path.startswith("/api/traces/") else fetch(self.path)
        if kind.startswith("text/html"):
            body += WITHOUT_ICONS
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


def wait_for_jaeger() -> None:
    deadline = time.monotonic() + START_SECONDS
    while True:
        try:
            fetch("/")
            return
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
jaeger = subprocess.Popen([program, "--log-level=error"], stderr=subprocess.DEVNULL)
try:
    wait_for_jaeger()
    server = ThreadingHTTPServer(("127.0.0.1", 0), Pages)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    # Jaeger opens the details of the spans that it finds.
    page = f"http://127.0.0.1:{server.server_port}/trace/{trace_id}?uiFind=responder.apply"
    with tempfile.TemporaryDirectory() as profile:
        options = ["--headless", "--no-sandbox", "--no-proxy-server", "--hide-scrollbars", f"--user-data-dir={profile}"]
        view = ["--window-size=1400,740", "--virtual-time-budget=10000", f"--screenshot={picture}"]
        subprocess.run(["chromium", *options, *view, page], check=True, stderr=subprocess.DEVNULL)
finally:
    jaeger.terminate()
    jaeger.wait()
