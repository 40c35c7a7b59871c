"""A province with production security that is ready to sell, and a load generator. Paths are relative to the current directory."""

import collections
import functools
import itertools
import json
import socket
import threading
import time
import tomllib
import urllib.parse
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.checks import TIMEOUT, CheckFailed, expect, until
from support.processes import FIRST_PORT, Process, reserve_network
from support.production import CA, METRICS, Staff, cli_ok, configure
from support.secure_demo import PASSWORD, ListenerClient, cli
from support.tls_nation import ROOT_OPTIONS

PUBLIC, PORTAL, SP, OPERATOR = (FIRST_PORT + offset for offset in (0, 3, 4, 5))


class Province:
    """Province 44 on three nodes or on one, with backups, staff, a simulated SP and a simulated SMSC.

    `stack` is a `contextlib.ExitStack` that ends the processes. `settings` has dotted keys. The nodes run `binary`, by default `mpss`.
    """

    def __init__(self, mpss, stack, settings=None, binary=None, is_single=False):
        self.mpss, self.stack, self.network = mpss, stack, reserve_network()
        self.hosts, self.processes = {number: f"{self.network}.{number}" for number in ((1,) if is_single else (1, 2, 3))}, {}
        self.sp_url, sms_url = self.simulate("sp") + "/sps/tea/webhooks", self.simulate("sms") + "/messages"
        Path("passphrase").write_text("correct horse battery")
        self.cli(f"ca init --name 中国电信 {ROOT_OPTIONS}")
        self.cli(f"init 44 --province 44 --port {FIRST_PORT} --hosts {','.join(self.hosts.values())}")
        own = {"auth.verifying_channels": "app", "outbox.sms_url": sms_url, "outbound.webhook_exceptions": ["*"]}
        for number in self.hosts:
            configure("44", number, own | {"backup.dir": f"backup-{number}/mpss"} | (settings or {}))
        tls_dir = tomllib.loads(Path(self.config(1)).read_text())["tls"]["dir"]
        self.cli(f"ca sign {tls_dir}/44.csr --yes {ROOT_OPTIONS}")
        for number in self.hosts:
            self.start(number, binary)
        for number, process in self.processes.items():
            process.wait_for(f"node {number} is ready", self.listener(number, PUBLIC).is_ready)
        self.staff = Staff(mpss, "44", self.listener(1, OPERATOR), self.listener(1, PUBLIC))

    def cli(self, line, **environment):
        """Runs an `mpss` command that must succeed, and returns its standard output."""
        return cli_ok(self.mpss, line, **environment)[0]

    def simulate(self, system):
        process = self.stack.enter_context(Process([self.mpss, "simulate", system, "--ready-file", f"{system}.json"], f"{system}.log"))
        return process.read_ready_file(f"{system}.json")["url"]

    @staticmethod
    def config(number):
        return f"44/node-{number}.toml"

    def listener(self, number, port):
        return ListenerClient(f"https://{self.hosts[number]}:{port}", "44", CA)

    def start(self, number, binary=None, seconds=TIMEOUT, **environment):
        """Starts a node, and waits up to `seconds` until it listens."""
        ready_file = Path(f"node-{number}.json")
        ready_file.unlink(missing_ok=True)
        command = [binary or self.mpss, "serve", "--config", self.config(number), "--ready-file", ready_file]
        # The node takes this form of its loopback address for a remote one, so the listener has TLS as in a deployment.
        environment["MPSS__LISTEN__METRICS"] = f"[::ffff:{self.hosts[number]}]:{METRICS}"
        self.processes[number] = self.stack.enter_context(Process(command, f"node-{number}.log", environment))
        self.processes[number].read_ready_file(ready_file, seconds)

    def kill(self, number):
        self.processes.pop(number).kill()

    def stop(self, number):
        expect(f"the exit code of node {number}", self.processes.pop(number).terminate(), 0)

    def on_node(self, number, line):
        """Runs a command with a node's certificate, and returns its JSON result."""
        return json.loads(self.cli(f"{line} --json --config {self.config(number)}"))

    def wait_until_healthy(self):
        """Returns the status of each node, by number."""
        status = self.on_node(min(self.processes), f"status --wait {TIMEOUT - 20}s")
        return {node["node"]: node for node in status["nodes"]}

    def leader(self):
        return until("a leader", TIMEOUT, lambda: next((number for number, node in self.wait_until_healthy().items() if node["role"] == "leader"), None))

    def drain(self, number):
        """Returns the JSON result. A replica that is briefly not ready causes a refusal, so that one is retried."""

        def attempt():
            code, output, error = cli(self.mpss, f"node drain --json --config {self.config(number)}")
            if code and "voters would be ready" not in error:
                raise CheckFailed(f"mpss node drain: {error}")
            return code == 0 and json.loads(output)

        return until(f"node {number} is drained", TIMEOUT, attempt)

    def replace(self, dead, binary=None, wait=lambda join: join.child.wait(TIMEOUT)):
        """Replaces a node that is down by one at a new address, and returns the new number.

        `wait` gets the process of `mpss node join`, and returns its exit code.
        """
        new = max(self.hosts) + 1
        self.hosts[new] = f"{self.network}.{new}"
        line = f"node join --template {self.config(min(self.processes))} --host {self.hosts[new]} --replace {dead} --data-dir data-44-{new} --config {self.config(new)}"
        with Process([self.mpss, *line.split()], "join.log") as join:
            join.wait_for("the new configuration", Path(self.config(new)).exists)
            self.start(new, binary)
            expect("the exit code of mpss node join", wait(join), 0)
        return new

    @functools.cached_property
    def product(self):
        """The id of a published product that costs 0.01."""
        return self.staff.add_product(self.staff.add_sp("茶庄", self.sp_url), "0.01")

    def add_subscribers(self, count, cash="100.00"):
        """Opens and funds wallets, and returns the account id of each phone number."""
        public, app, agent = self.staff.public, self.staff.app, self.staff.agent

        def add(msisdn):
            account = public.request_ok("POST /v1/accounts", app, {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD})["account_id"]
            public.request_ok(f"POST /v1/accounts/{account}/top-ups", agent, {"method": "cash", "amount": cash})
            return msisdn, account

        with ThreadPoolExecutor(8) as threads:
            return dict(threads.map(add, (f"1892200{index:04}" for index in range(count))))


def debited_orders(public, accounts):
    """Counts the debits of each order on the statements of `accounts`, which maps phone numbers to account ids."""

    def read(msisdn):
        session = public.request_ok("POST /v1/sessions", None, {"msisdn": msisdn, "payment_password": PASSWORD})["token"]
        orders, query = [], "limit=500"
        while True:
            page = public.request_ok(f"GET /v1/accounts/{accounts[msisdn]}/statement?{query}", session)
            expect("kinds of entries", {entry["kind"] for entry in page["entries"]} - {"purchase", "top_up"}, set())
            orders += [entry["reference"] for entry in page["entries"] if entry["kind"] == "purchase"]
            if not page.get("next_cursor"):
                return orders
            query = f"limit=500&cursor={page['next_cursor']}"

    with ThreadPoolExecutor(4) as threads:
        return collections.Counter(itertools.chain.from_iterable(threads.map(read, accounts)))


class Load:
    """Purchases of a channel at a fixed rate, on keep-alive connections, for the duration of a `with` block.

    A purchase without a final response is sent once more, with the same key and on a new connection. `acknowledged` has the order
    ids, `retried` counts the reasons for retries, and `failed` describes each purchase that did not succeed. `listener` is a
    `ListenerClient`, of which only the address and the TLS settings are used: `http.client` costs too much CPU time.
    """

    def __init__(self, listener, token, product, msisdns, per_second, connections=64):
        self.listener, self.token, self.product, self.msisdns, self.per_second = listener, token, product, list(msisdns), per_second
        self.acknowledged, self.failed, self.retried = [], [], collections.Counter()
        self.numbers, self.stopping, self.lock, self.prefix = itertools.count(), threading.Event(), threading.Lock(), uuid.uuid4().hex
        self.threads, self.connections = ThreadPoolExecutor(connections), connections

    def __enter__(self):
        self.started = time.monotonic()
        self.workers = [self.threads.submit(self.work) for _ in range(self.connections)]
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.threads.shutdown()
        self.seconds = time.monotonic() - self.started
        for worker in self.workers:
            worker.result()

    def wait_for(self, count):
        """Waits until `count` more purchases are acknowledged."""
        wanted = len(self.acknowledged) + count
        until(f"{count} more purchases", TIMEOUT, lambda: self.failed or len(self.acknowledged) >= wanted)
        if self.failed:
            raise CheckFailed(f"{len(self.failed)} purchases failed: {self.failed[:5]}")

    def work(self):
        stream = None
        # Each purchase has its time, so those that a pause has delayed are made up for.
        while not self.stopping.wait(self.started + (number := next(self.numbers)) / self.per_second - time.monotonic()):
            request, reasons = self.request(number), []
            for is_retry in (False, True):
                try:
                    stream = stream or self.connect()
                    status, headers, body = exchange(stream, request)
                    reason = f"{status} {json.loads(body).get('code')}" if status >= 300 else None
                except OSError as error:
                    status, headers, reason = None, {}, type(error).__name__
                if stream and (reason or headers.get("connection") == "close"):
                    stream = close(stream)
                if not reason:
                    self.acknowledged.append(json.loads(body)["order_id"])
                    break
                reasons.append(reason)
                if is_retry or status not in (None, 429, 503, 504):
                    self.failed.append(f"purchase {number}: {', then '.join(reasons)}")
                    break
                with self.lock:
                    self.retried[reason] += 1
                time.sleep(int(headers.get("retry-after", 0)))
        if stream:
            close(stream)

    def request(self, number):
        msisdn = self.msisdns[number % len(self.msisdns)]
        body = json.dumps({"msisdn": msisdn, "product_id": self.product, "quantity": 1, "payment_password": PASSWORD, "channel": "app"})
        head = f"POST /v1/orders HTTP/1.1\r\nhost: {self.listener.name}\r\nauthorization: Bearer {self.token}\r\nidempotency-key: {self.prefix}-{number}"
        return f"{head}\r\ncontent-type: application/json\r\ncontent-length: {len(body)}\r\n\r\n{body}".encode()

    def connect(self):
        url = urllib.parse.urlsplit(self.listener.url)
        with socket.create_connection((url.hostname, url.port), TIMEOUT) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            secure = self.listener.tls.wrap_socket(plain, server_hostname=self.listener.name)
        return secure, secure.makefile("rb")


def exchange(stream, request):
    """Sends a request, and returns the status, headers and body of its response."""
    connection, reader = stream
    connection.sendall(request)
    lines = []
    while (line := reader.readline()) != b"\r\n":
        if not line.endswith(b"\n"):
            raise ConnectionResetError
        lines.append(line.decode().strip())
    headers = dict(line.lower().split(": ", 1) for line in lines[1:])
    body = reader.read(length := int(headers["content-length"]))
    if len(body) < length:
        raise ConnectionResetError
    return int(lines[0].split()[1]), headers, body


def close(stream):
    for part in stream:
        part.close()
