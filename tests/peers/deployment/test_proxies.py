"""Clients behind HAProxy and nginx, and partners behind Tinyproxy, with the default failure budgets and connection limits."""

import collections
import contextlib
import http.server
import json
import resource
import socket
import ssl
import subprocess
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from deployment.province import OPERATOR, PORTAL, PUBLIC, Province
from deployment.proxies import HAPROXY_ADDRESS, NGINX_ADDRESS, LoadBalancer, Nginx
from support.checks import TIMEOUT, expect, until
from support.processes import FIRST_PORT, Process, reserve_network
from support.production import CA, STAFF_PASSWORD
from support.secure_demo import NODE_KEY, PASSWORD, ListenerClient, PageClient, cli, code_of

pytestmark = pytest.mark.deployment

OFFICE = "127.0.1.1"
INTERNET = "127.0.2.1"
MSISDN = "18922000000"
SIGN_IN = {"msisdn": MSISDN, "payment_password": PASSWORD}


class Merchant(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        webhooks = json.loads(self.rfile.read(int(self.headers["content-length"])))["webhooks"]
        body = json.dumps({"results": [{"order_id": webhook["order_id"], "result": "accepted"} for webhook in webhooks]}).encode()
        self.send_response(200)
        self.send_header("content-length", len(body))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(scope="module")
def merchant():
    """`host:port` of an HTTPS server that accepts every delivery, and that the nodes trust."""
    line = f"openssl req -x509 -newkey {NODE_KEY} -nodes -keyout sp.key -out sp.pem -subj /CN=sp -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE"
    subprocess.run(line.split(), check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("sp.pem", "sp.key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Merchant) as server, pytest.MonkeyPatch.context() as patch:
        patch.setenv("SSL_CERT_FILE", str(Path("sp.pem").absolute()))
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"localhost:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def province(mpss, merchant):
    with contextlib.ExitStack() as stack:
        host = f"{reserve_network()}.1"
        Path("tinyproxy.conf").write_text(f"Listen {host}\nPort {FIRST_PORT}\nBasicAuth mpss secret\nLogLevel Connect\n")
        forward_proxy = stack.enter_context(Process(["tinyproxy", "-d", "-c", "tinyproxy.conf"], "tinyproxy.log"))
        settings = {
            "proxies.tcp": [HAPROXY_ADDRESS],
            "proxies.http": [NGINX_ADDRESS],
            # It contains the proxies, as an operator's network would.
            "operator.networks.staff": ["127.0.0.0/23"],
            "portal.public_url": "https://pay.example.cn:8443/",
            "outbound.proxy.address": f"{host}:{FIRST_PORT}",
            "outbound.proxy.user": "mpss",
            "outbound.proxy.password": "secret",
            "outbound.proxy.partners": ["sp", "smsc"],
            "outbound.webhook_networks": ["127.0.0.1/32", "::1/128"],
            "outbound.webhook_exceptions": [],
            # A slow machine must not turn a burst into timeouts.
            "http.header_timeout_ms": 60_000,
        }
        province = Province(mpss, stack, settings)
        province.sp_url = f"https://{merchant}/webhooks"
        province.add_subscribers(1)
        province.forward_proxy = forward_proxy
        province.entrances = {"direct": province.hosts[1], "haproxy": LoadBalancer(province).host, "nginx": Nginx(province).host}
        yield province


def client(province, entrance, port, source):
    return ListenerClient(f"https://{province.entrances[entrance]}:{port}", "44", CA, source=source)


@pytest.mark.parametrize(("entrance", "network"), [("direct", 3), ("haproxy", 4), ("nginx", 5)])
def test_guesser_with_forged_headers_is_stopped_alone(province, entrance, network):
    def sign_in(source, body, claimed):
        headers = {"content-type": "application/json", "idempotency-key": uuid.uuid4().hex, "x-forwarded-for": claimed}
        return client(province, entrance, PUBLIC, source).request_once("POST", "/v1/sessions", body, headers).status

    guesser = f"127.0.{network}.1"
    honest = f"127.0.{network}.2"
    guesses = ({"msisdn": f"1892200{network}{turn:03}", "payment_password": "000001"} for turn in range(150))
    statuses = collections.Counter(sign_in(guesser, guess, honest) for guess in guesses)
    # Each of three nodes verifies 30 guesses, and two more a minute.
    assert statuses[422] >= 30 and statuses[429] >= 30, statuses
    expect("the other client's sign-ins", {sign_in(honest, SIGN_IN, guesser) for _ in range(6)}, {200})


@pytest.mark.parametrize("entrance", ["direct", "haproxy", "nginx"])
def test_staff_credentials_work_only_in_the_allowed_network(province, entrance):
    office = client(province, entrance, OPERATOR, OFFICE)
    internet = client(province, entrance, OPERATOR, INTERNET)
    session = province.staff.wei["MPSS_TOKEN"]
    office.request_ok("GET /v1/cluster", session)
    refusal = internet.request("GET /v1/cluster", session, headers={"x-forwarded-for": OFFICE})
    expect("a session on the internet", code_of(refusal), (403, "network_not_allowed"))
    assert f"operator.networks.staff does not contain {INTERNET}" in refusal.body["detail"]

    link, approver_code = province.staff.approved(f"admin user add {entrance} --role finance", province.staff.an)
    assert "invitation_unknown" in PageClient(internet).go(link[link.index("/operator") :]).body
    code = province.staff.enrol(entrance, link, approver_code)
    refusal = internet.request("POST /v1/staff-sessions", None, {"name": entrance, "password": STAFF_PASSWORD, "code": code})
    expect("a sign-in on the internet", code_of(refusal), (422, "sign_in_refused"))

    pages = PageClient(office)
    pages.go("/operator/sign-in")
    expect("a sign-in at the office", pages.go("/operator/sign-in", name=entrance, password=STAFF_PASSWORD, one_time_code=code).status, 200)
    for form in ({}, {"form_token": "wrong"}):
        thief = PageClient(internet)
        thief.cookies |= pages.cookies
        assert "network_not_allowed" in thief.go("/operator/sign-in" if form else "/finance", **form).body


def test_form_behind_nginx_is_accepted_only_from_its_host_or_the_public_url(province):
    portal = client(province, "nginx", PORTAL, INTERNET)
    for origin, status in [(portal.url, 200), ("https://pay.example.cn:8443", 200), ("https://pay.example.cn", 403)]:
        pages = PageClient(portal, {"origin": origin})
        pages.go("/sign-in")
        expect(origin, pages.go("/sign-in", **SIGN_IN).status, status)


@pytest.mark.parametrize("entrance", ["direct", "haproxy"])
def test_burst_of_600_connections_from_one_address_is_served(province, entrance):
    listener = client(province, entrance, PUBLIC, INTERNET)

    def status_line(connection):
        with listener.tls.wrap_socket(connection, server_hostname=listener.name) as secure:
            secure.sendall(b"GET /healthz HTTP/1.1\r\nhost: mpss\r\n\r\n")
            return secure.makefile().readline().strip()

    # All connections are open before the first handshake begins.
    connections = [socket.create_connection((province.entrances[entrance], PUBLIC), TIMEOUT, listener.source) for _ in range(600)]
    with ThreadPoolExecutor(32) as threads:
        expect("the responses", collections.Counter(threads.map(status_line, connections)), {"HTTP/1.1 200 OK": 600})


def test_address_with_too_many_connections_at_haproxy_is_refused_alone(province):
    greedy = client(province, "haproxy", PUBLIC, "127.0.7.1")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

    def is_refused_after(count):
        for _ in range(count):
            with contextlib.suppress(ConnectionError):
                stack.enter_context(socket.create_connection((province.entrances["haproxy"], PUBLIC), TIMEOUT, greedy.source))
        return not greedy.is_ready()

    with contextlib.ExitStack() as stack:
        assert not is_refused_after(512)
        # A node may close some of them, so more are opened until the limit is reached.
        assert any(is_refused_after(256) for _ in range(8))
        assert client(province, "haproxy", PUBLIC, "127.0.7.2").is_ready()


def test_unfinished_bodies_use_up_only_their_senders_share(province):
    mebibyte = 1 << 20
    body = b"{}".rjust(mebibyte)
    headers = {"content-type": "application/json", "idempotency-key": "k"}
    greedy = client(province, "direct", PUBLIC, "127.0.6.1")

    def refusal():
        # The node reads the bodies concurrently, so any of them may be the one that is refused.
        connection = stack.enter_context(contextlib.closing(greedy.connect()))
        connection.request("POST", "/v1/order-batches", body[:-1], headers | {"content-length": mebibyte})
        held.append(connection)
        response = greedy.request_once("POST", "/v1/order-batches", body, headers)
        return response.status == 429 and response

    held = []
    with contextlib.ExitStack() as stack:
        assert "http.buffered_bytes_max" in until("the share is used up", TIMEOUT, refusal).body["detail"]
        assert len(held) >= 32
        other = client(province, "direct", PUBLIC, "127.0.6.2")
        expect("another address", code_of(other.request_once("POST", "/v1/order-batches", body, headers)), (400, "missing_field"))
        greedy.request_ok("POST /v1/sessions", None, SIGN_IN)


def test_webhook_and_config_check_use_the_forward_proxy(province, merchant):
    public = province.staff.public
    session = public.request_ok("POST /v1/sessions", None, SIGN_IN)["token"]
    order = public.request_ok("POST /v1/orders", None, SIGN_IN | {"product_id": province.product, "quantity": 1, "channel": "app"})["order_id"]
    expect("the order", public.request_ok(f"GET /v1/orders/{order}", session, headers={"prefer": "wait=50"})["status"], "delivered")
    assert f"CONNECT {merchant}" in province.forward_proxy.log.read_text()
    for password, is_refused in [("secret", False), ("wrong", True)]:
        environment = {"MPSS__OUTBOX__SMS_URL": f"https://{merchant}/", "MPSS__OUTBOUND__PROXY__PASSWORD": password}
        report = "".join(cli(province.mpss, f"config check --config {province.config(1)}", **environment)[1:])
        assert "outbox.sms_url" in report and ("tunnel" in report) == is_refused, report
