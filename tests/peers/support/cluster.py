"""One province as three `mpss serve` processes, with simulators and an HTTP client."""

import contextlib
import functools
import hashlib
import hmac
import http.client
import itertools
import json
import tempfile
import time
from pathlib import Path

from support import development
from support.checks import TIMEOUT, CheckFailed, until
from support.processes import FIRST_PORT, Process, reserve_network, toml_lines

# HMAC key of requests that are sent with `signed=True`.
BANK_KEY = bytes(range(32))
# Responses after which the same request is sent again.
RETRYABLE = (429, 503, 504)
MEMBERS = (1, 2, 3)


class Cluster:
    """Province 44. `settings` maps dotted keys to values, or is a function of (cluster, node number) that does.

    `nodes` holds the public `host:port` of the three nodes; `sp` and `sms` hold those of the simulators.
    """

    def __init__(self, mpss, parent, settings=None, sms=True):
        self.binary, self.directory = mpss, Path(tempfile.mkdtemp(prefix="cluster-", dir=parent))
        self.settings = settings if callable(settings) else lambda *_: settings or {}
        self.host, self.processes, self.request_ids = f"{reserve_network()}.1", {}, itertools.count(1)
        self.nodes = [self.address(number) for number in MEMBERS]
        try:
            self.sp, self.sms = self.start_simulator("sp"), self.start_simulator("sms") if sms else None
            for number in MEMBERS:
                self.start(number)
            for number in MEMBERS:
                self.wait_ready(number)
        except BaseException:
            self.__exit__()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()

    def address(self, number, listener="public"):
        return f"{self.host}:{FIRST_PORT + 10 * number + ('public', 'peer', 'raft').index(listener)}"

    def data_dir(self, number):
        return self.directory / f"node-{number}"

    def start_simulator(self, kind):
        ready = self.directory / f"{kind}.json"
        self.processes[kind] = Process([self.binary, "simulate", kind, "--ready-file", ready], self.directory / f"{kind}.log")
        return self.processes[kind].read_ready_file(ready)["url"].removeprefix("http://")

    def start(self, number):
        """Writes the node's configuration and starts it. A node that is not an initial member waits to be added."""
        settings = {
            "node.province": "44",
            "node.number": number,
            "node.data_dir": str(self.data_dir(number)),
            **{f"listen.{listener}": self.address(number, listener) for listener in ("public", "peer", "raft")},
            "password.peppers.1": "5a" * 32,
            "auth.mode": "development",
            **{f"http.{caller}_requests_per_second": 0 for caller in ("address", "channel", "user")},
            "http.subscriber_requests_per_second": 0,
            "http.address_failures_max": 0,
            "http.request_timeout_ms": 60_000,
            "replication.segment_bytes": 8 << 20,
            # A busy machine must not cause an election in the middle of a test.
            "replication.heartbeat_ms": 300,
            "replication.election_min_ms": 3_000,
            "replication.election_max_ms": 6_000,
        }
        if self.sms:
            settings["outbox.sms_url"] = f"http://{self.sms}/messages"
        for member in MEMBERS if number in MEMBERS else ():
            settings[f"initial_members.{member}.raft_address"] = self.address(member, "raft")
            settings[f"initial_members.{member}.public_url"] = f"http://{self.address(member)}"
        config = self.directory / f"node-{number}.toml"
        config.touch(0o600)
        config.write_text("\n".join(toml_lines(settings | self.settings(self, number))) + "\n")
        self.processes[number] = Process([self.binary, "serve", "--config", config], self.directory / f"node-{number}.log")

    def wait_ready(self, number):
        def is_ready():
            with contextlib.suppress(OSError):
                return self.request_once(self.address(number), "GET", "/readyz")[0] == 200

        self.processes[number].wait_for(f"node {number} is ready", is_ready)

    def kill(self, number):
        self.processes.pop(number).kill()

    def terminate_all(self):
        """Sends SIGTERM to each node and simulator, and returns those whose exit code is not 0."""
        codes = {name: process.terminate() for name, process in self.processes.items()}
        return {name: code for name, code in codes.items() if code}

    def leader(self):
        """Waits until a running node is the leader, and returns its number."""

        def running_leader():
            leader = self.request_ok("GET", "/v1/cluster").get("leader")
            return leader in self.processes and leader

        return until("a leader is elected", TIMEOUT, running_leader)

    def request_once(self, address, method, path, body=None, headers=()):
        """Sends one request, and returns the status and the body: parsed if it is JSON."""
        connection = http.client.HTTPConnection(address, timeout=TIMEOUT)
        try:
            connection.request(method, path, body, dict(headers))
            response = connection.getresponse()
            text = response.read()
        finally:
            connection.close()
        try:
            return response.status, json.loads(text)
        except ValueError:
            return response.status, text.decode(errors="replace")

    def request(self, method, path, body=None, signed=False):
        """Sends a request to one node after another, as the built-in users and with one idempotency key, until the outcome is known."""
        headers, content = {}, None
        if method != "GET":
            headers = {"idempotency-key": f"peer-{next(self.request_ids)}", "content-type": "application/json"}
            content = b"" if body is None else json.dumps(body).encode()

        def attempt():
            for node in self.nodes:
                if signed:
                    now = int(time.time() * 1000)
                    id_line = "" if method == "GET" else headers["idempotency-key"] + "\n"
                    mac = hmac.new(BANK_KEY, f"{now}\n{method}\n{path}\n{id_line}".encode() + (content or b""), hashlib.sha256)
                    headers["mpss-signature"] = f"t={now},v1={mac.hexdigest()}"
                with contextlib.suppress(OSError, http.client.HTTPException):
                    response = development.send(functools.partial(self.request_once, node), method, path, content, headers)
                    if response[0] not in RETRYABLE:
                        return response

        return until(f"a response to {method} {path}", TIMEOUT, attempt)

    def request_ok(self, method, path, body=None, **options):
        """Like `request`, but the status must be 2xx. Returns the body."""
        status, response = self.request(method, path, body, **options)
        if not 200 <= status < 300:
            raise CheckFailed(f"{method} {path}: {status} {response}")
        return response
