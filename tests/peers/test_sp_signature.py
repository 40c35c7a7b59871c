"""An SP whose signatures are made and verified by http-message-signatures and gmssl, against a province of three nodes.

Signed requests must be accepted and tampered ones refused with their own codes. The platform's webhooks must verify. After
an outage the SP must find every event once and in order at every node, even if the leader was killed meanwhile.
"""

import base64
import datetime
import hashlib
import http.client
import itertools
import json
import secrets
import threading
import time

import pytest

from support.checks import TIMEOUT, CheckFailed, expect, json_server, until
from support.cluster import Cluster
from support.signatures import COVERED, Key, Message, KeyResolver, algorithms

PASSWORD = "739164"
DAY_MS = 86_400_000


class Partner:
    """An SP that sends signed requests."""

    def __init__(self, province, name, webhook_url):
        self.province = province
        self.id = province.request_ok("POST", "/v1/sps", {"name": name, "webhook_url": webhook_url})["sp_id"]
        self.requests = (f"{name}-{number}" for number in itertools.count(1))

    def set_key(self, name, key, **times):
        body = {"key_id": name, "algorithm": key.algorithm} | key.registration | times
        result = self.province.request_ok("POST", f"/v1/sps/{self.id}/keys", body)
        expect("the key's id in signatures", result["signature_key_id"], f"{self.id}/{name}")
        key.id = result["signature_key_id"]
        return key

    def revoke_key(self, name):
        self.province.request_ok("POST", f"/v1/sps/{self.id}/keys/revoke", {"key_id": name})

    def signed(self, key, method, node, path, body=None, request_id=None, **options):
        """Returns a signed message and its body."""
        from http_message_signatures import HTTPMessageSigner

        headers, content = {"Host": node}, b""
        covered = options.pop("covered", None)
        if method != "GET":
            content = json.dumps(body).encode()
            digest = base64.b64encode(hashlib.sha256(content).digest()).decode()
            headers |= {"Content-Type": "application/json", "Idempotency-Key": request_id or next(self.requests)}
            headers["Content-Digest"] = f"sha-256=:{digest}:"
        message = Message(method, f"http://{node}{path}", headers)
        algorithm = algorithms()[options.pop("algorithm", key.algorithm)]
        signer = HTTPMessageSigner(signature_algorithm=algorithm, key_resolver=KeyResolver(key.private))
        created = datetime.datetime.fromtimestamp(time.time() + options.pop("shift_s", 0))
        signer.sign(
            message,
            key_id=options.pop("key_id", key.id),
            created=created,
            nonce=options.pop("nonce", secrets.token_urlsafe(18)),
            label=options.pop("label", "sp"),
            covered_component_ids=covered or (COVERED if method != "GET" else COVERED[:2]),
            use_existing_digest=method != "GET",
        )
        return message, content

    def send(self, node, message, content, path=None, prefer=None):
        path = path or message.url.split(node, 1)[1]
        headers = message.headers | ({"Prefer": prefer} if prefer else {})
        connection = http.client.HTTPConnection(node, timeout=TIMEOUT)
        try:
            connection.request(message.method, path, content or None, headers)
            response = connection.getresponse()
            return response.status, json.loads(response.read() or b"null")
        finally:
            connection.close()

    def request(self, key, method, path, body=None, node=None, prefer=None, **options):
        """Sends a request to each node in turn, with one idempotency key and a new signature each time, until the response is final."""
        request_id = options.pop("request_id", None) or next(self.requests)

        def attempt():
            for one in [node] if node else self.province.nodes:
                try:
                    message, content = self.signed(key, method, one, path, body, request_id, **options)
                    response = self.send(one, message, content, prefer=prefer)
                except OSError:
                    continue
                if response[0] not in (429, 503, 504):
                    return response
            return None

        return until(f"a response to {method} {path}", TIMEOUT, attempt)

    def request_ok(self, key, method, path, body=None, **options):
        status, response = self.request(key, method, path, body, **options)
        if not 200 <= status < 300:
            raise CheckFailed(f"{method} {path}: {status} {response}")
        return response

    def events(self, key, after=0, node=None, limit=37):
        """Returns all events after a number, read page by page with a cursor."""
        found = []
        while True:
            page = self.request_ok(key, "GET", f"/v1/sp/events?after={after}&limit={limit}", node=node)
            found += page["events"]
            if not page["events"]:
                expect("the reader ends at the last event", after, page["last_number"])
                return found
            after = page["events"][-1]["number"]


# --- The SP's webhook endpoint ------------------------------------------------------------------------------


class WebhookEndpoint:
    """Verifies webhooks with http-message-signatures and accepts them. Returns 503 while `is_down` is set."""

    def __init__(self):
        self.url = json_server(lambda url, headers, body: self.handle(url, dict(headers), body)) + "/sps/peer/webhooks"
        self.keys, self.lock = None, threading.Lock()
        self.webhooks, self.errors, self.nonces = [], [], []
        self.is_down = False

    def handle(self, url, headers, body):
        from http_message_signatures import HTTPMessageVerifier

        if self.is_down:
            return 503, {}
        with self.lock:
            try:
                key_id = next(iter(self.keys))
                algorithm, public = self.keys[key_id]
                resolver = KeyResolver(public={name: key for name, (_, key) in self.keys.items()})
                verifier = HTTPMessageVerifier(signature_algorithm=algorithms()[algorithm], key_resolver=resolver)
                required = ("@method", "@target-uri", "content-type", "content-digest")
                results = verifier.verify(
                    Message("POST", url, headers),
                    max_age=datetime.timedelta(minutes=5),
                    require_components=required,
                    body=body,
                )
                expect("the signing key", results[0].parameters["keyid"], key_id)
                self.nonces.append(results[0].nonce)
            except Exception as error:
                self.errors.append(repr(error))
                return 401, {}
            webhooks = json.loads(body)["webhooks"]
            self.webhooks += webhooks
            return 200, {"results": [{"order_id": one["order_id"], "result": "accepted"} for one in webhooks]}

    def trust_keys(self, published):
        """Trusts the platform's published keys."""
        from cryptography.hazmat.primitives.asymmetric import ed25519

        expect("the statuses of the keys", [key["status"] for key in published], ["signs", "published"])
        self.keys = {}
        for key in published:
            raw = key["public_key"]
            public = raw[2:] if key["algorithm"] == "sm2-sm3" else ed25519.Ed25519PublicKey.from_public_bytes(bytes.fromhex(raw))
            self.keys[key["key_id"]] = key["algorithm"], public


# --- Fixtures and tests -------------------------------------------------------------------------------------


class Shop:
    """Two SPs with keys, a product, and a subscriber who buys it."""

    def __init__(self, province):
        self.province = province
        self.endpoint = WebhookEndpoint()
        self.endpoint.trust_keys(province.request_ok("GET", "/v1/keys")["keys"])
        self.sp = Partner(province, "peer", self.endpoint.url)
        self.other = Partner(province, "other", self.endpoint.url)
        self.keys = {name: self.sp.set_key(name, Key(name)) for name in algorithms()}
        self.key = self.keys["ed25519"]
        self.other_key = self.other.set_key("ed25519", Key("ed25519"))
        self.product = self.upload(self.sp)
        self.buyer = "18900800001"
        body = {"msisdn": self.buyer, "kind": "virtual", "payment_password": PASSWORD, "daily_limit": "5000.00"}
        account = province.request_ok("POST", "/v1/accounts", body)["account_id"]
        cash = {"method": "cash", "amount": "900.00"}
        province.request_ok("POST", f"/v1/accounts/{account}/top-ups", cash)

    def upload(self, partner):
        body = {"sp_id": partner.id, "title": "a song", "application": "pay_per_use", "scope": "local", "price": "1.00"}
        body |= {"delivery_deadline_ms": DAY_MS}
        product = self.province.request_ok("POST", "/v1/products", body)["product_id"]
        self.province.request_ok("POST", f"/v1/products/{product}/review", {"decision": "approve"})
        self.province.request_ok("POST", f"/v1/products/{product}/publish", {})
        return product

    def buy(self):
        body = {"msisdn": self.buyer, "product_id": self.product, "quantity": 1, "account_kind": "virtual"}
        return self.province.request_ok("POST", "/v1/orders", body | {"payment_password": PASSWORD, "channel": "app"})["order_id"]

    def wait_for_status(self, order, status):
        has_status = lambda: self.province.request_ok("GET", f"/v1/orders/{order}")["status"] == status
        until(f"{order} is {status}", TIMEOUT, has_status)

    def delivered(self):
        order = self.buy()
        self.wait_for_status(order, "delivered")
        return order


@pytest.fixture(scope="module", params=["ed25519", pytest.param("sm2-sm3", marks=pytest.mark.full)], ids="{}-webhooks".format)
def shop(request, mpss, workdir):
    settings = {"vault.key": "6b" * 32, "sp.webhook_key": "7c" * 32, "sp.published_key": "8d" * 32, "sp.webhook_algorithm": request.param}
    with Cluster(mpss, workdir, settings) as province:
        yield Shop(province)


def test_webhooks_are_signed_and_carry_their_event_numbers(shop):
    orders = [shop.delivered() for _ in range(5)]
    expect("verification errors", shop.endpoint.errors, [])
    observed = {one["order_id"]: one["event_number"] for one in shop.endpoint.webhooks}
    numbers = {e["order_id"]: e["number"] for e in shop.sp.events(shop.key) if e["kind"] == "deliver"}
    expect("the event numbers in webhooks and events", [observed[one] for one in orders], [numbers[one] for one in orders])
    expect("reused nonces", len(shop.endpoint.nonces) - len(set(shop.endpoint.nonces)), 0)


@pytest.mark.parametrize("name", ["hmac-sha256", "ed25519", "sm2-sm3"])
def test_signed_requests_are_accepted_at_every_node(shop, name):
    key, order = shop.keys[name], shop.delivered()
    for node in shop.province.nodes:
        expect("status", shop.sp.request_ok(key, "GET", f"/v1/sp/orders/{order}", node=node)["status"], "delivered")
    parts = ("@method", "@authority", "@path", "@query")
    expect("a signature over separate URI components", shop.sp.request(key, "GET", "/v1/sp/events?limit=1", covered=parts)[0], 200)
    body = {"amount": "0.25", "reason": "a scratch"}
    request = next(shop.sp.requests)
    first = shop.sp.request_ok(key, "POST", f"/v1/sp/orders/{order}/refunds", body, request_id=request)
    for node in shop.province.nodes:
        again = shop.sp.request_ok(key, "POST", f"/v1/sp/orders/{order}/refunds", body, request_id=request, node=node)
        expect("the same request again", again, first)
    known = shop.sp.request_ok(key, "GET", f"/v1/sp/requests/{request}")
    expect("the request", (known["status"], known["refund_id"]), ("done", first["refund_id"]))
    reversal = {"reason": "sold out"}
    expect("the reversal of a refunded order", shop.sp.request(key, "POST", f"/v1/sp/orders/{order}/reversal", reversal)[0], 422)
    whole = shop.delivered()
    done = shop.sp.request_ok(key, "POST", f"/v1/sp/orders/{whole}/reversal", reversal)
    expect("reversed", done["status"], "reversed")
    status, response = shop.other.request(shop.other_key, "GET", f"/v1/sp/orders/{order}")
    expect("a read by another SP", (status, response["code"]), (404, "order_not_found"))


def test_tampered_requests_are_refused_with_their_codes(shop):
    order, node = shop.delivered(), shop.province.nodes[0]
    path = f"/v1/sp/orders/{order}/refunds"
    body = {"amount": "0.10", "reason": "tampered"}
    revoked = shop.sp.set_key("ended", Key("ed25519"))
    shop.sp.revoke_key("ended")
    later = shop.sp.set_key("later", Key("ed25519"), valid_from="2199-01-01T00:00:00+08:00")

    def sign(key=shop.key, **options):
        return shop.sp.signed(key, "POST", node, path, body, **options)

    def sent(message, content, to=node, **options):
        return shop.sp.send(to, message, content, **options)

    def changed(name, value, **options):
        message, content = sign(**options)
        if value is None:
            del message.headers[name]
        else:
            message.headers[name] = value
        return sent(message, content)

    def replayed():
        message, content = sign(request_id="replayed")
        first = sent(message, content)
        expect("the first time", first[0], 201)
        return sent(message, content)

    def other_body():
        message, content = sign()
        return sent(message, content.replace(b"0.10", b"0.90"))

    def other_body_and_digest():
        message, content = sign()
        content = content.replace(b"0.10", b"0.90")
        digest = base64.b64encode(hashlib.sha256(content).digest()).decode()
        message.headers["Content-Digest"] = f"sha-256=:{digest}:"
        return sent(message, content)

    def other_method():
        message, content = shop.sp.signed(shop.key, "PUT", node, path, body)
        message.method = "POST"
        return sent(message, content)

    def wrong_signature():
        message, content = sign()
        name, value = message.headers["Signature"].split("=", 1)
        bytes_ = bytearray(base64.b64decode(value.strip(":")))
        bytes_[7] ^= 1
        message.headers["Signature"] = f"{name}=:{base64.b64encode(bytes_).decode()}:"
        return sent(message, content)

    def without(name):
        return sent(*sign(covered=tuple(one for one in COVERED if one != name)))

    def other_alg():
        message, content = sign()
        message.headers["Signature-Input"] = message.headers["Signature-Input"].replace("ed25519\"", "hmac-sha256\"", 1)
        return sent(message, content)

    def other_query():
        message, content = shop.sp.signed(shop.key, "GET", node, "/v1/sp/events?after=0")
        return sent(message, content, path="/v1/sp/events?after=1")

    def unsigned():
        message, content = sign()
        del message.headers["Signature"], message.headers["Signature-Input"]
        return sent(message, content)

    def two_signatures():
        message, content = sign()
        message.headers["Signature"] += ", two=:AAAA:"
        return sent(message, content)

    fresh = Key("ed25519")
    cases = [
        ("no signature at all", unsigned, "signature_missing"),
        ("another method", other_method, "signature_wrong"),
        ("another path", lambda: sent(*sign(), path=path.replace("refunds", "reversal")), "signature_wrong"),
        ("another query", other_query, "signature_wrong"),
        ("another host", lambda: changed("Host", "localhost:1"), "signature_wrong"),
        ("another request id", lambda: changed("Idempotency-Key", "another"), "signature_wrong"),
        ("another content type", lambda: changed("Content-Type", "text/plain"), "signature_wrong"),
        ("another body", other_body, "digest_mismatch"),
        ("another body with its digest", other_body_and_digest, "signature_wrong"),
        ("no digest", lambda: changed("Content-Digest", None), "digest_missing"),
        ("an unknown digest algorithm", lambda: changed("Content-Digest", "md5=:AAAA:"), "signature_malformed"),
        ("the digest not covered", lambda: without("content-digest"), "signature_incomplete"),
        ("the method not covered", lambda: without("@method"), "signature_incomplete"),
        ("the target not covered", lambda: without("@target-uri"), "signature_incomplete"),
        ("the request id not covered", lambda: without("idempotency-key"), "signature_incomplete"),
        ("six minutes old", lambda: sent(*sign(shift_s=-360)), "signature_expired"),
        ("six minutes from now", lambda: sent(*sign(shift_s=360)), "signature_from_future"),
        ("no nonce", lambda: sent(*sign(nonce=None)), "signature_incomplete"),
        ("the same signature twice", replayed, "signature_replayed"),
        ("a flipped bit in the signature", wrong_signature, "signature_wrong"),
        ("two signatures", two_signatures, "signature_malformed"),
        ("another key under this key id", lambda: sent(*sign(fresh, key_id=shop.key.id)), "signature_wrong"),
        ("another SP's key id", lambda: sent(*sign(key_id=shop.other_key.id)), "signature_wrong"),
        ("an unknown key", lambda: sent(*sign(key_id=f"{shop.sp.id}/nobody")), "unknown_key"),
        ("a changed alg parameter", other_alg, "algorithm_mismatch"),
        ("another algorithm", lambda: sent(*sign(shop.keys["hmac-sha256"], key_id=shop.key.id)), "algorithm_mismatch"),
        ("a revoked key", lambda: sent(*sign(revoked)), "key_not_valid"),
        ("a key that is not valid yet", lambda: sent(*sign(later)), "key_not_valid"),
    ]
    failures = []
    for title, case, code in cases:
        status, response = case()
        if (status, response["code"]) != (401, code):
            failures.append(f"{title}: {status} {response['code']}, not {code}")
    expect("cases with an unexpected response", failures, [])
    refunded = shop.sp.request_ok(shop.key, "GET", f"/v1/sp/orders/{order}")["refunded"]
    expect("the refunded amount, from the only accepted request", refunded, "0.10")


def test_key_rotation_refuses_no_request(shop):
    chain = [shop.sp.set_key("turn-0", Key("ed25519"))]
    stop, used_keys, refused, last_key = threading.Event(), [], [], {}

    def send_requests():
        nodes = itertools.cycle(shop.province.nodes)
        while not stop.is_set():
            key, node = chain[-1], next(nodes)
            message, content = shop.sp.signed(key, "GET", node, "/v1/sp/events?limit=1")
            status, response = shop.sp.send(node, message, content)
            used_keys.append(key.id)
            last_key[threading.current_thread()] = key
            if status != 200:
                refused.append((key.id, status, response))

    threads = [threading.Thread(target=send_requests) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        for turn, name in enumerate(["hmac-sha256", "sm2-sm3", "ed25519", "hmac-sha256", "ed25519"], 1):
            before = chain[-1]
            chain.append(shop.sp.set_key(f"turn-{turn}", Key(name)))
            until("no request with the old key is in flight", TIMEOUT, lambda: all(last_key.get(one) is chain[-1] for one in threads))
            shop.sp.revoke_key(before.id.split("/")[1])
            observed = len(used_keys)
            until("requests continue", TIMEOUT, lambda: len(used_keys) >= observed + 10)
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    expect("refused requests", refused, [])
    expect("keys that were used", len(set(used_keys)), len(chain))


def test_missed_events_are_complete_and_ordered_after_leader_kill(shop):
    # Events of earlier tests must not be among those that are missed.
    shop.delivered()
    shop.endpoint.is_down = True
    last = shop.sp.events(shop.key)[-1]["number"]
    orders = [shop.buy() for _ in range(24)]
    for order in orders[::4]:
        shop.province.request_ok("POST", f"/v1/orders/{order}/reversal", {"reason": "the subscriber changed his mind"})
    leader = shop.province.leader()
    shop.province.kill(leader)
    shop.province.leader()
    more = [shop.buy() for _ in range(12)]
    for order in more[::3]:
        shop.province.request_ok("POST", f"/v1/orders/{order}/reversal", {"reason": "the subscriber changed his mind"})
    missed = shop.sp.events(shop.key, last)

    expected = {}
    for order in orders + more:
        is_reversed = order in orders[::4] + more[::3]
        expected[order] = ["deliver", "cancelled", "reversed"] if is_reversed else ["deliver"]
    found = {}
    for event in missed:
        found.setdefault(event["order_id"], []).append(event["kind"])
    expect("the missed events of each order", found, expected)
    expect("the numbers", [e["number"] for e in missed], list(range(last + 1, last + 1 + len(missed))))
    firsts = [e["order_id"] for e in missed if e["kind"] == "deliver"]
    expect("the sequence of the orders", firsts, orders + more)

    # The restarted leader returns the same events as every other node, at any page size.
    shop.province.start(leader)
    shop.province.wait_ready(leader)
    for node, limit in zip(shop.province.nodes, (1, 10, 1000)):
        expect(f"at {node}", shop.sp.events(shop.key, last, node=node, limit=limit), missed)
    old = missed[len(missed) // 2]["number"]
    expect("the events after an earlier number", shop.sp.events(shop.key, old), [e for e in missed if e["number"] > old])

    # The SP can confirm deliveries that it learned of from events. Later webhooks then add nothing.
    for event in missed:
        if event["kind"] == "deliver" and expected[event["order_id"]] == ["deliver"]:
            path = f"/v1/sp/orders/{event['order_id']}/delivery"
            response = shop.sp.request_ok(shop.key, "POST", path, {"result": "accepted"})
            expect("delivered", response["status"], "delivered")
    shop.endpoint.is_down = False
    remaining = [order for order in orders + more if expected[order] == ["deliver"]]
    after = shop.sp.events(shop.key, missed[-1]["number"])
    expect("the events after the confirmations", [(e["order_id"], e["kind"]) for e in after], [(order, "delivered") for order in remaining])
    waiting = threading.Thread(target=lambda: (time.sleep(1), shop.buy()))
    waiting.start()
    page = shop.sp.request_ok(shop.key, "GET", f"/v1/sp/events?after={after[-1]['number']}", prefer="wait=50")
    waiting.join()
    expect("a long poll returns the next event", [e["kind"] for e in page["events"]][:1], ["deliver"])


def test_no_webhook_so_far_failed_verification(shop):
    assert shop.endpoint.errors == []
