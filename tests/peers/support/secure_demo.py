"""Clients for nodes that authenticate their callers, and `mpss demo --secure`."""

import collections
import contextlib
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
import uuid
from pathlib import Path

from support.checks import TIMEOUT, CheckFailed, expect, until
from support.processes import DemoProcess

PASSWORD = "739164"
Answer = collections.namedtuple("Answer", "status body headers")


def code_of(answer):
    return answer.status, answer.body.get("code") if isinstance(answer.body, dict) else None


def one_time_code(secret, steps=0):
    import pyotp

    return pyotp.TOTP(secret).at(time.time() + 30 * steps)


class Door:
    """One listener. Its certificate must be of `province`, from the CA in the file `ca`."""

    def __init__(self, url, province, ca, certificate=None):
        self.url, self.name, self.tls = url, f"{province}.mpss.internal", ssl.create_default_context(cafile=ca)
        # With `keep_alive` the connection is reused, and only one thread may use this object.
        self.keep_alive, self.idle = False, None
        if certificate:
            self.tls.load_cert_chain(certificate)

    def once(self, method, path, body=None, headers=None):
        request = method, path, json.dumps(body) if isinstance(body, dict) else body, headers or {}
        idle, self.idle = self.idle, None
        if idle:
            # The node may have closed it.
            with contextlib.suppress(OSError, http.client.HTTPException):
                return self.exchange(idle, request)
        return self.exchange(self.connect(), request)

    def connect(self):
        url = urllib.parse.urlsplit(self.url)
        connection = http.client.HTTPConnection(url.netloc, timeout=TIMEOUT)
        connection.connect()
        if url.scheme == "https":
            connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=self.name)
        return connection

    def exchange(self, connection, request):
        try:
            connection.request(*request)
            answer = connection.getresponse()
            text = answer.read().decode()
            if self.keep_alive and not answer.will_close:
                self.idle = connection
        finally:
            if self.idle is not connection:
                connection.close()
        return Answer(answer.status, json.loads(text) if text and "json" in answer.headers.get("content-type", "") else text, answer.headers)

    def ask(self, line, token=None, body=None, headers=None):
        """Asks `GET /v1/…` under one request id until the outcome is known."""
        usual = {"content-type": "application/json", "idempotency-key": uuid.uuid4().hex}
        headers = usual | ({"authorization": f"Bearer {token}"} if token else {}) | (headers or {})
        known = lambda answer: answer.status not in (429, 503, 504) and answer
        return until(f"an answer to {line}", TIMEOUT, lambda: known(self.once(*line.split(), body, headers)))

    def must(self, line, *more, **how):
        answer = self.ask(line, *more, **how)
        if answer.status >= 300:
            raise CheckFailed(f"{line}: {answer.status} {answer.body}")
        return answer.body

    def is_ready(self):
        try:
            return self.once("GET", "/readyz").status == 200
        except OSError:
            return False


class Pages:
    """A visitor of pages, with cookies and the hidden fields of the last form."""

    def __init__(self, door):
        self.door, self.cookies, self.hidden = door, {}, {}

    def go(self, path, **form):
        headers = {"cookie": "; ".join(map("=".join, self.cookies.items())), "content-type": "application/x-www-form-urlencoded"}
        body = urllib.parse.urlencode(self.hidden | form) if form else None
        answer = self.door.ask(f"{'POST' if form else 'GET'} {path}", None, body, headers)
        for cookie in answer.headers.get_all("set-cookie", []):
            self.cookies |= {name: morsel.value for name, morsel in http.cookies.SimpleCookie(cookie).items()}
        self.hidden |= dict(re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', str(answer.body)))
        return self.go(answer.headers["location"]) if answer.headers.get("location", "").startswith("/") else answer


class Demo(DemoProcess):
    """`mpss demo --secure`. Its methods act in province 44 unless told."""

    def __init__(self, mpss, parent, settings):
        super().__init__(mpss, parent, "--secure", settings=settings)
        self.ca, self.people, self.tokens = self.ready["ca"], self.ready["people"]["44"], self.ready["tokens"]["44"]
        self.sessions, self.public, self.operator = {}, self.door("public"), self.door("operator")

    def door(self, name, province="44", node=0, certificate=None):
        return Door(self.ready["doors"][province][name][node], province, self.ca, certificate)

    def session(self, name, province="44"):
        if (name, province) not in self.sessions:
            person = self.ready["people"][province][name]
            factors = {"name": name, "password": person["password"], "code": person["recovery_codes"].pop()}
            self.sessions[name, province] = self.door("operator", province).must("POST /v1/staff-sessions", None, factors)["token"]
        return self.sessions[name, province]

    def by(self, name, line, body=None, second=None, province="44"):
        """Has it done by a person, and approved by the second."""
        done = self.door("operator", province).must(line, self.session(name, province), body)
        if second:
            self.by(second, f"POST /v1/acts/{done['act_id']}/decision", {"approved": True}, province=province)
        return done

    def product(self, application, scope="local", province="44"):
        """On sale for 60.00."""
        sp = self.ready["people"][province]["zhu"]["sp_id"]
        terms = {"sp_id": sp, "title": "茶", "application": application, "scope": scope, "price": "60.00", "delivery_deadline_ms": 600_000}
        product = self.by("zhu", "POST /v1/products", terms, province=province)["product_id"]
        self.by("hua", f"POST /v1/products/{product}/review", {"decision": "approve"}, province=province)
        self.by("zhu", f"POST /v1/products/{product}/publish", province=province)
        return product

    def subscriber(self, last):
        """Number, account with 500.00, and session."""
        proof = {"msisdn": f"1892200{last:04}", "payment_password": PASSWORD}
        account = self.public.must("POST /v1/accounts", self.tokens["app"], proof | {"kind": "virtual"})["account_id"]
        self.public.must(f"POST /v1/accounts/{account}/top-ups", self.tokens["counter"], {"method": "cash", "amount": "500.00"})
        return proof["msisdn"], account, self.door("public", "51").must("POST /v1/sessions", None, proof)["token"]

    def buy(self, subscriber, product, province="44"):
        """With the password alone; the id of the delivered order."""
        purchase = {"msisdn": subscriber[0], "product_id": product, "quantity": 1, "payment_password": PASSWORD, "channel": "app"}
        order = self.door("public", province).must("POST /v1/orders", None, purchase)["order_id"]
        expect("the order", self.public.must(f"GET /v1/orders/{order}", subscriber[2], headers={"prefer": "wait=50"})["status"], "delivered")
        return order

    def stolen_certificate(self, province, holder="n9", key="ec -pkeyopt ec_paramgen_curve:P-256"):
        """A node's certificate, made by openssl with the key of the province's CA."""
        tls, name = self.data / "tls", f"{holder}.{province}.mpss.internal"
        line = (
            f"req -x509 -newkey {key} -nodes -keyout - -subj /CN={name} -days 1 "
            f"-CA {tls}/{province}.answer -CAkey {tls}/{province}.key -addext subjectAltName=DNS:{name} -addext basicConstraints=CA:FALSE"
        )
        made = subprocess.run(["openssl", *line.split()], capture_output=True, text=True, check=True).stdout
        Path(name).write_text(made + (tls / f"{province}.answer").read_text())
        return name


def answers_in_the_clear(url):
    url = urllib.parse.urlsplit(url)
    with socket.create_connection((url.hostname, url.port), TIMEOUT) as connection:
        connection.sendall(b"GET /healthz HTTP/1.1\r\nhost: n\r\n\r\n")
        try:
            return connection.recv(4) == b"HTTP"
        except ConnectionError:
            return False


def cli(program, line, typed="", **environment):
    """Runs an `mpss` command, and returns its exit code, standard output and standard error."""
    words = [program, *line.split()]
    done = subprocess.run(words, input=typed, capture_output=True, text=True, timeout=TIMEOUT, env=os.environ | environment)
    return done.returncode, done.stdout.strip(), done.stderr.strip()
