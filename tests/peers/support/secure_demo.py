"""Clients for nodes that authenticate their callers, and `mpss demo --secure`."""

import collections
import contextlib
import hmac
import http.client
import http.cookies
import json
import os
import re
import socket
import ssl
import subprocess
import time
import urllib.parse
import urllib.request
import uuid
from pathlib import Path

from support.checks import TIMEOUT, CheckFailed, expect, until
from support.processes import DemoProcess

PASSWORD = "739164"
NODE_KEY = "ec -pkeyopt ec_paramgen_curve:P-256"
Response = collections.namedtuple("Response", "status body headers")


def code_of(response):
    return response.status, response.body.get("code") if isinstance(response.body, dict) else None


def one_time_code(secret, steps=0):
    import pyotp

    return pyotp.TOTP(secret).at(time.time() + 30 * steps)


class ListenerClient:
    """A client of one listener. The listener's certificate must be issued to `province` under the CA in the file `ca`."""

    def __init__(self, url, province, ca, certificate=None, source=None):
        self.source = source and (source, 0)
        self.url, self.name, self.tls = url, f"{province}.mpss.internal", ssl.create_default_context(cafile=ca)
        # With `keep_alive` the connection is reused, and only one thread may use this object.
        self.keep_alive, self.idle = False, None
        if certificate:
            self.tls.load_cert_chain(certificate)

    def request_once(self, method, path, body=None, headers=None):
        request = method, path, json.dumps(body) if isinstance(body, dict) else body, headers or {}
        idle, self.idle = self.idle, None
        if idle or self.keep_alive:
            # The node closes a connection that sends no request in time, even a new one if this thread is starved.
            with contextlib.suppress(OSError, http.client.HTTPException):
                return self.exchange(idle or self.connect(), request)
        return self.exchange(self.connect(), request)

    def connect(self):
        url = urllib.parse.urlsplit(self.url)
        connection = http.client.HTTPConnection(url.netloc, timeout=TIMEOUT, source_address=self.source)
        connection.connect()
        if url.scheme == "https":
            connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=self.name)
        return connection

    def exchange(self, connection, request):
        try:
            connection.request(*request)
            response = connection.getresponse()
            text = response.read().decode()
            if self.keep_alive and not response.will_close:
                self.idle = connection
        finally:
            if self.idle is not connection:
                connection.close()
        is_json = text and re.search(r"\bjson", response.headers.get("content-type", ""))
        return Response(response.status, json.loads(text) if is_json else text, response.headers)

    def request(self, line, token=None, body=None, headers=None):
        """Sends a request such as `GET /v1/…`, retrying with the same idempotency key until the outcome is known."""
        defaults = {"content-type": "application/json", "idempotency-key": uuid.uuid4().hex}
        headers = defaults | ({"authorization": f"Bearer {token}"} if token else {}) | (headers or {})
        final = lambda response: response.status not in (429, 503, 504) and response
        return until(f"a response to {line}", TIMEOUT, lambda: final(self.request_once(*line.split(), body, headers)))

    def request_ok(self, line, *more, **options):
        response = self.request(line, *more, **options)
        if response.status >= 300:
            raise CheckFailed(f"{line}: {response.status} {response.body}")
        return response.body

    def is_ready(self):
        try:
            return self.request_once("GET", "/readyz").status == 200
        except OSError:
            return False


class PageClient:
    """A client for HTML pages that keeps cookies and the hidden fields of the last form."""

    def __init__(self, client, headers=None):
        self.headers = headers or {}
        self.client, self.cookies, self.hidden = client, {}, {}

    def go(self, path, **form):
        headers = {"cookie": "; ".join(map("=".join, self.cookies.items())), "content-type": "application/x-www-form-urlencoded"}
        body = urllib.parse.urlencode(self.hidden | form, doseq=True) if form else None
        response = self.client.request(f"{'POST' if form else 'GET'} {path}", None, body, headers | self.headers)
        for cookie in response.headers.get_all("set-cookie", []):
            self.cookies |= {name: morsel.value for name, morsel in http.cookies.SimpleCookie(cookie).items()}
        self.hidden |= dict(re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', str(response.body)))
        return self.go(response.headers["location"]) if response.headers.get("location", "").startswith("/") else response


class Demo(DemoProcess):
    """`mpss demo --secure`. Its methods use province 44 by default."""

    def __init__(self, mpss, parent, settings):
        super().__init__(mpss, parent, "--secure", settings=settings)
        self.ca, self.users, self.tokens = self.ready["ca"], self.ready["users"]["44"], self.ready["tokens"]["44"]
        self.sessions, self.public, self.operator = {}, self.listener("public"), self.listener("operator")

    def listener(self, name, province="44", node=0, certificate=None):
        return ListenerClient(self.ready["listeners"][province][name][node], province, self.ca, certificate)

    def session(self, name, province="44"):
        if (name, province) not in self.sessions:
            user = self.ready["users"][province][name]
            factors = {"name": name, "password": user["password"], "code": user["recovery_codes"].pop()}
            self.sessions[name, province] = self.listener("operator", province).request_ok("POST /v1/staff-sessions", None, factors)["token"]
        return self.sessions[name, province]

    def request_as(self, name, line, body=None, checker=None, province="44"):
        """Sends a request as the staff user `name`. If `checker` is given, that user approves it."""
        done = self.listener("operator", province).request_ok(line, self.session(name, province), body)
        if checker:
            self.request_as(checker, f"POST /v1/approvals/{done['approval_id']}/decision", {"approved": True}, province=province)
        return done

    def product(self, application, scope="local", province="44"):
        """Publishes a product that costs 60.00, and returns its id."""
        sp = self.ready["users"][province]["zhu"]["sp_id"]
        terms = {"sp_id": sp, "title": "茶", "application": application, "scope": scope, "price": "60.00", "delivery_deadline_ms": 600_000}
        product = self.request_as("zhu", "POST /v1/products", terms, province=province)["product_id"]
        self.request_as("hua", f"POST /v1/products/{product}/review", {"decision": "approve"}, province=province)
        self.request_as("zhu", f"POST /v1/products/{product}/publish", province=province)
        return product

    def subscriber(self, last):
        """Creates a subscriber with a balance of 500.00. Returns the phone number, account id and session token."""
        credentials = {"msisdn": f"1892200{last:04}", "payment_password": PASSWORD}
        account = self.public.request_ok("POST /v1/accounts", self.tokens["app"], credentials | {"kind": "virtual"})["account_id"]
        self.public.request_ok(f"POST /v1/accounts/{account}/top-ups", self.tokens["counter"], {"method": "cash", "amount": "500.00"})
        return credentials["msisdn"], account, self.listener("public", "51").request_ok("POST /v1/sessions", None, credentials)["token"]

    def simulator(self, name, path, body=None):
        url, content = f"{self.ready['simulators'][name]}/simulator/{name}/{path}".rstrip("/"), body and json.dumps(body).encode()
        request = urllib.request.Request(url, content, {"content-type": "application/json"}, method="PUT" if body else "GET")
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            return response.read().decode()

    def bind_card(self, msisdn, token, bank, bank_key):
        card = {"msisdn": msisdn, "bank": bank, "card_token": token, "card_last_four": token[-4:], "mode": "real_time", "holder_checked": True}
        now, key, body = time.time_ns() // 10**6, uuid.uuid4().hex, json.dumps(card)
        mac = hmac.digest(bank_key, f"{now}\nPOST\n/v1/bank/bindings\n{key}\n{body}".encode(), "sha256").hex()
        self.listener("sp").request_ok("POST /v1/bank/bindings", None, body, {"idempotency-key": key, "mpss-signature": f"t={now},v1={mac}"})
        code = until("the SMS with the code", TIMEOUT, lambda: re.search(r"验证码(\d{6})", self.simulator("sms", msisdn)))[1]
        self.public.request_ok("POST /v1/bindings/confirm", None, {"msisdn": msisdn, "code": code, "payment_password": PASSWORD})

    def buy(self, subscriber, product, province="44"):
        """Travels to `province`, buys with the payment password, waits for the delivery, and returns the order id."""
        url, location = f"{self.ready['simulators']['ismp']}/simulator/ismp/lines/{subscriber[0]}/location", json.dumps({"province": province})
        urllib.request.urlopen(urllib.request.Request(url, location.encode(), {"content-type": "application/json"}, method="PUT"), timeout=TIMEOUT).close()
        purchase = {"msisdn": subscriber[0], "product_id": product, "quantity": 1, "payment_password": PASSWORD, "channel": "app"}
        order = self.listener("public", province).request_ok("POST /v1/orders", None, purchase)["order_id"]
        expect("the order", self.public.request_ok(f"GET /v1/orders/{order}", subscriber[2], headers={"prefer": "wait=50"})["status"], "delivered")
        return order

    def stolen_certificate(self, province, holder="n9", key=NODE_KEY):
        return issue_certificate(self.data / "tls", province, holder, key)


def issue_certificate(tls, province, holder, key=NODE_KEY, is_server=False):
    """Issues a node certificate with openssl and the key of the province's CA in the directory `tls`. Returns the file name."""
    name = f"{holder}.{province}.mpss.internal"
    names = f"DNS:{name}" + (f",DNS:{province}.mpss.internal" if is_server else "")
    line = (
        f"req -x509 -newkey {key} -nodes -keyout - -subj /CN={name} -days 1 "
        f"-CA {tls}/{province}.chain.pem -CAkey {tls}/{province}.key -addext subjectAltName={names} -addext basicConstraints=CA:FALSE"
    )
    pem = subprocess.run(["openssl", *line.split()], capture_output=True, text=True, check=True).stdout
    Path(name).write_text(pem + (tls / f"{province}.chain.pem").read_text())
    return name


def accepts_plain_http(url):
    url = urllib.parse.urlsplit(url)
    with socket.create_connection((url.hostname, url.port), TIMEOUT) as connection:
        connection.sendall(b"GET /healthz HTTP/1.1\r\nhost: n\r\n\r\n")
        try:
            return connection.recv(4) == b"HTTP"
        except ConnectionError:
            return False


def cli(binary, line, stdin="", **environment):
    """Runs an `mpss` command, and returns its exit code, standard output and standard error."""
    command = [binary, *line.split()]
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=TIMEOUT, env=os.environ | environment)
    return done.returncode, done.stdout.strip(), done.stderr.strip()
