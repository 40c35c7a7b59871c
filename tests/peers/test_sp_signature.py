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
from support.signatures import COVERED, Key, Message, OneKey, algorithms

PASSWORD = "739164"
DAY_MS = 86_400_000


class Partner:
    """An SP that asks, signed."""

    def __init__(self, province, name, notice_url):
        self.province = province
        self.id = province.must("POST", "/v1/sps", {"name": name, "notice_url": notice_url})["sp_id"]
        self.requests = (f"{name}-{number}" for number in itertools.count(1))

    def set_key(self, name, key, **times):
        body = {"key_id": name, "algorithm": key.algorithm} | key.set | times
        told = self.province.must("POST", f"/v1/sps/{self.id}/keys", body)
        expect("the key's name in signatures", told["signature_key_id"], f"{self.id}/{name}")
        key.id = told["signature_key_id"]
        return key

    def end_key(self, name):
        self.province.must("POST", f"/v1/sps/{self.id}/keys/end", {"key_id": name})

    def signed(self, key, method, node, path, body=None, request_id=None, **how):
        """A signed request: the message, and what it carries."""
        from http_message_signatures import HTTPMessageSigner

        headers, content = {"Host": node}, b""
        covered = how.pop("covered", None)
        if method != "GET":
            content = json.dumps(body).encode()
            digest = base64.b64encode(hashlib.sha256(content).digest()).decode()
            headers |= {"Content-Type": "application/json", "Idempotency-Key": request_id or next(self.requests)}
            headers["Content-Digest"] = f"sha-256=:{digest}:"
        message = Message(method, f"http://{node}{path}", headers)
        algorithm = algorithms()[how.pop("algorithm", key.algorithm)]
        signer = HTTPMessageSigner(signature_algorithm=algorithm, key_resolver=OneKey(key.private))
        created = datetime.datetime.fromtimestamp(time.time() + how.pop("shift_s", 0))
        signer.sign(
            message,
            key_id=how.pop("key_id", key.id),
            created=created,
            nonce=how.pop("nonce", secrets.token_urlsafe(18)),
            label=how.pop("label", "sp"),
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
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or b"null")
        finally:
            connection.close()

    def ask(self, key, method, path, body=None, node=None, prefer=None, **how):
        """Asks one node after the other, under one request id and new signatures, until one answers for good."""
        request_id = how.pop("request_id", None) or next(self.requests)

        def asked():
            for one in [node] if node else self.province.nodes:
                try:
                    message, content = self.signed(key, method, one, path, body, request_id, **how)
                    answer = self.send(one, message, content, prefer=prefer)
                except OSError:
                    continue
                if answer[0] not in (429, 503, 504):
                    return answer
            return None

        return until(f"{method} {path} is answered", TIMEOUT, asked)

    def must(self, key, method, path, body=None, **how):
        status, answer = self.ask(key, method, path, body, **how)
        if not 200 <= status < 300:
            raise CheckFailed(f"{method} {path}: {status} {answer}")
        return answer

    def events(self, key, after=0, node=None, limit=37):
        """Everything behind a number, page by page, as a reader does that keeps a cursor."""
        found = []
        while True:
            page = self.must(key, "GET", f"/v1/sp/events?after={after}&limit={limit}", node=node)
            found += page["events"]
            if not page["events"]:
                expect("the reader ends at the last event", after, page["last_number"])
                return found
            after = page["events"][-1]["number"]


# --- The SP's own door --------------------------------------------------------------------------------------


class Told:
    """What the platform posts to an SP: looked at with the outside library, and answered or not."""

    def __init__(self):
        self.url = json_server(lambda url, headers, body: self.take(url, dict(headers), body)) + "/sps/peer/notices"
        self.keys, self.lock = None, threading.Lock()
        self.notices, self.faults, self.nonces = [], [], []
        self.silent = False

    def take(self, url, headers, body):
        from http_message_signatures import HTTPMessageVerifier

        if self.silent:
            return 503, {}
        with self.lock:
            try:
                key_id = next(iter(self.keys))
                algorithm, public = self.keys[key_id]
                resolver = OneKey(public={name: key for name, (_, key) in self.keys.items()})
                verifier = HTTPMessageVerifier(signature_algorithm=algorithms()[algorithm], key_resolver=resolver)
                required = ("@method", "@target-uri", "content-type", "content-digest")
                results = verifier.verify(
                    Message("POST", url, headers),
                    max_age=datetime.timedelta(minutes=5),
                    require_components=required,
                    body=body,
                )
                expect("whose signature", results[0].parameters["keyid"], key_id)
                self.nonces.append(results[0].nonce)
            except Exception as fault:
                self.faults.append(repr(fault))
                return 401, {}
            told = json.loads(body)["notices"]
            self.notices += told
            return 200, {"answers": [{"order_id": one["order_id"], "result": "accepted"} for one in told]}

    def believe(self, shown):
        """The platform's public keys, as it shows them."""
        from cryptography.hazmat.primitives.asymmetric import ed25519

        expect("keys that sign", [key["status"] for key in shown], ["signs", "published"])
        self.keys = {}
        for key in shown:
            raw = key["public_key"]
            public = raw[2:] if key["algorithm"] == "sm2-sm3" else ed25519.Ed25519PublicKey.from_public_bytes(bytes.fromhex(raw))
            self.keys[key["key_id"]] = key["algorithm"], public


# --- Fixtures and tests -------------------------------------------------------------------------------------


class Shop:
    """Two SPs with keys, a product, and a subscriber who buys it."""

    def __init__(self, province):
        self.province = province
        self.told = Told()
        self.told.believe(province.must("GET", "/v1/keys")["keys"])
        self.sp = Partner(province, "peer", self.told.url)
        self.other = Partner(province, "other", self.told.url)
        self.keys = {name: self.sp.set_key(name, Key(name)) for name in algorithms()}
        self.key = self.keys["ed25519"]
        self.theirs = self.other.set_key("ed25519", Key("ed25519"))
        self.product = self.upload(self.sp)
        self.buyer = "18900800001"
        body = {"msisdn": self.buyer, "kind": "virtual", "payment_password": PASSWORD, "daily_limit": "5000.00"}
        account = province.must("POST", "/v1/accounts", body)["account_id"]
        cash = {"method": "cash", "amount": "900.00"}
        province.must("POST", f"/v1/accounts/{account}/top-ups", cash)

    def upload(self, partner):
        body = {"sp_id": partner.id, "title": "a song", "application": "pay_per_use", "scope": "local", "price": "1.00"}
        body |= {"delivery_deadline_ms": DAY_MS}
        product = self.province.must("POST", "/v1/products", body)["product_id"]
        self.province.must("POST", f"/v1/products/{product}/review", {"decision": "approve"})
        self.province.must("POST", f"/v1/products/{product}/publish", {})
        return product

    def buy(self):
        body = {"msisdn": self.buyer, "product_id": self.product, "quantity": 1, "account_kind": "virtual"}
        return self.province.must("POST", "/v1/orders", body | {"payment_password": PASSWORD, "channel": "app"})["order_id"]

    def comes_to(self, order, status):
        look = lambda: self.province.must("GET", f"/v1/orders/{order}")["status"] == status
        until(f"{order} is {status}", TIMEOUT, look)

    def delivered(self):
        order = self.buy()
        self.comes_to(order, "delivered")
        return order


@pytest.fixture(scope="module", params=["ed25519", pytest.param("sm2-sm3", marks=pytest.mark.full)], ids="{}-webhooks".format)
def shop(request, mpss, workdir):
    settings = {"vault.key": "6b" * 32, "sp.notice_key": "7c" * 32, "sp.published_key": "8d" * 32, "sp.notice_algorithm": request.param}
    with Cluster(mpss, workdir, settings) as province:
        yield Shop(province)


def test_webhooks_are_signed_and_carry_their_event_numbers(shop):
    orders = [shop.delivered() for _ in range(5)]
    expect("faults the library found", shop.told.faults, [])
    seen = {one["order_id"]: one["event_number"] for one in shop.told.notices}
    numbers = {e["order_id"]: e["number"] for e in shop.sp.events(shop.key) if e["kind"] == "deliver"}
    expect("the numbers in notices and events", [seen[one] for one in orders], [numbers[one] for one in orders])
    expect("nonces that came twice", len(shop.told.nonces) - len(set(shop.told.nonces)), 0)


@pytest.mark.parametrize("name", ["hmac-sha256", "ed25519", "sm2-sm3"])
def test_signed_requests_are_accepted_at_every_node(shop, name):
    key, order = shop.keys[name], shop.delivered()
    for node in shop.province.nodes:
        expect("status", shop.sp.must(key, "GET", f"/v1/sp/orders/{order}", node=node)["status"], "delivered")
    parts = ("@method", "@authority", "@path", "@query")
    expect("by parts", shop.sp.ask(key, "GET", "/v1/sp/events?limit=1", covered=parts)[0], 200)
    body = {"amount": "0.25", "reason": "a scratch"}
    request = next(shop.sp.requests)
    first = shop.sp.must(key, "POST", f"/v1/sp/orders/{order}/refunds", body, request_id=request)
    for node in shop.province.nodes:
        again = shop.sp.must(key, "POST", f"/v1/sp/orders/{order}/refunds", body, request_id=request, node=node)
        expect("the same request again", again, first)
    known = shop.sp.must(key, "GET", f"/v1/sp/requests/{request}")
    expect("the request", (known["status"], known["refund_id"]), ("done", first["refund_id"]))
    reversal = {"reason": "sold out"}
    expect("a refunded one", shop.sp.ask(key, "POST", f"/v1/sp/orders/{order}/reversal", reversal)[0], 422)
    whole = shop.delivered()
    done = shop.sp.must(key, "POST", f"/v1/sp/orders/{whole}/reversal", reversal)
    expect("reversed", done["status"], "reversed")
    status, answer = shop.other.ask(shop.theirs, "GET", f"/v1/sp/orders/{order}")
    expect("another SP's look", (status, answer["code"]), (404, "order_not_found"))


def test_tampered_requests_are_refused_with_their_codes(shop):
    order, node = shop.delivered(), shop.province.nodes[0]
    path = f"/v1/sp/orders/{order}/refunds"
    body = {"amount": "0.10", "reason": "tampered"}
    spare = shop.sp.set_key("ended", Key("ed25519"))
    shop.sp.end_key("ended")
    later = shop.sp.set_key("later", Key("ed25519"), good_from="2199-01-01T00:00:00+08:00")

    def sign(key=shop.key, **how):
        return shop.sp.signed(key, "POST", node, path, body, **how)

    def sent(message, content, to=node, **how):
        return shop.sp.send(to, message, content, **how)

    def changed(name, value, **how):
        message, content = sign(**how)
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
        ("another host", lambda: changed("Host", "elsewhere.example"), "signature_wrong"),
        ("another request id", lambda: changed("Idempotency-Key", "another"), "signature_wrong"),
        ("another content type", lambda: changed("Content-Type", "text/plain"), "signature_wrong"),
        ("another body", other_body, "digest_mismatch"),
        ("another body with its digest", other_body_and_digest, "signature_wrong"),
        ("no digest", lambda: changed("Content-Digest", None), "digest_missing"),
        ("a digest nobody knows", lambda: changed("Content-Digest", "md5=:AAAA:"), "signature_malformed"),
        ("the digest not covered", lambda: without("content-digest"), "signature_incomplete"),
        ("the method not covered", lambda: without("@method"), "signature_incomplete"),
        ("the target not covered", lambda: without("@target-uri"), "signature_incomplete"),
        ("the request id not covered", lambda: without("idempotency-key"), "signature_incomplete"),
        ("six minutes old", lambda: sent(*sign(shift_s=-360)), "signature_expired"),
        ("six minutes from now", lambda: sent(*sign(shift_s=360)), "signature_from_future"),
        ("no nonce", lambda: sent(*sign(nonce=None)), "signature_incomplete"),
        ("the same signature twice", replayed, "signature_replayed"),
        ("a bit of the signature", wrong_signature, "signature_wrong"),
        ("two signatures", two_signatures, "signature_malformed"),
        ("another key under this name", lambda: sent(*sign(fresh, key_id=shop.key.id)), "signature_wrong"),
        ("another SP's name for it", lambda: sent(*sign(key_id=shop.theirs.id)), "signature_wrong"),
        ("a key nobody has", lambda: sent(*sign(key_id=f"{shop.sp.id}/nobody")), "unknown_key"),
        ("another algorithm's word", other_alg, "algorithm_mismatch"),
        ("another algorithm", lambda: sent(*sign(shop.keys["hmac-sha256"], key_id=shop.key.id)), "algorithm_mismatch"),
        ("an ended key", lambda: sent(*sign(spare)), "key_not_good"),
        ("a key before its time", lambda: sent(*sign(later)), "key_not_good"),
    ]
    wrong = []
    for title, case, code in cases:
        status, answer = case()
        if (status, answer["code"]) != (401, code):
            wrong.append(f"{title}: {status} {answer['code']}, not {code}")
    expect("otherwise", wrong, [])
    refunded = shop.sp.must(shop.key, "GET", f"/v1/sp/orders/{order}")["refunded"]
    expect("what was refunded, by the one that was taken once", refunded, "0.10")


def test_key_rotation_refuses_no_request(shop):
    chain = [shop.sp.set_key("turn-0", Key("ed25519"))]
    stop, asked, refused, last_key = threading.Event(), [], [], {}

    def asking():
        nodes = itertools.cycle(shop.province.nodes)
        while not stop.is_set():
            key, node = chain[-1], next(nodes)
            message, content = shop.sp.signed(key, "GET", node, "/v1/sp/events?limit=1")
            status, answer = shop.sp.send(node, message, content)
            asked.append(key.id)
            last_key[threading.current_thread()] = key
            if status != 200:
                refused.append((key.id, status, answer))

    threads = [threading.Thread(target=asking) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        for turn, name in enumerate(["hmac-sha256", "sm2-sm3", "ed25519", "hmac-sha256", "ed25519"], 1):
            before = chain[-1]
            chain.append(shop.sp.set_key(f"turn-{turn}", Key(name)))
            until("no request with the old key is in flight", TIMEOUT, lambda: all(last_key.get(one) is chain[-1] for one in threads))
            shop.sp.end_key(before.id.split("/")[1])
            seen = len(asked)
            until("it goes on", TIMEOUT, lambda: len(asked) >= seen + 10)
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    expect("refused requests", refused, [])
    expect("keys that were used", len(set(asked)), len(chain))


def test_missed_events_are_complete_and_ordered_after_leader_kill(shop):
    # Events of earlier tests must not be among those that are missed.
    shop.delivered()
    shop.told.silent = True
    last = shop.sp.events(shop.key)[-1]["number"]
    orders = [shop.buy() for _ in range(24)]
    for order in orders[::4]:
        shop.province.must("POST", f"/v1/orders/{order}/reversal", {"reason": "the subscriber changed his mind"})
    leader = shop.province.leader()
    shop.province.kill(leader)
    shop.province.leader()
    more = [shop.buy() for _ in range(12)]
    for order in more[::3]:
        shop.province.must("POST", f"/v1/orders/{order}/reversal", {"reason": "the subscriber changed his mind"})
    missed = shop.sp.events(shop.key, last)

    wanted = {}
    for order in orders + more:
        gone = order in orders[::4] + more[::3]
        wanted[order] = ["deliver", "cancelled", "reversed"] if gone else ["deliver"]
    found = {}
    for event in missed:
        found.setdefault(event["order_id"], []).append(event["kind"])
    expect("what was missed, order by order", found, wanted)
    expect("the numbers", [e["number"] for e in missed], list(range(last + 1, last + 1 + len(missed))))
    firsts = [e["order_id"] for e in missed if e["kind"] == "deliver"]
    expect("the order in which they were taken", firsts, orders + more)

    # The one that was dead comes back, and tells the same, as every other node does; in whatever pages.
    shop.province.start(leader)
    shop.province.wait_ready(leader)
    for node, limit in zip(shop.province.nodes, (1, 10, 1000)):
        expect(f"at {node}", shop.sp.events(shop.key, last, node=node, limit=limit), missed)
    old = missed[len(missed) // 2]["number"]
    expect("from an old number once more", shop.sp.events(shop.key, old), [e for e in missed if e["number"] > old])

    # What it reads by number it may answer by number; what is told it then is nothing new.
    for event in missed:
        if event["kind"] == "deliver" and wanted[event["order_id"]] == ["deliver"]:
            path = f"/v1/sp/orders/{event['order_id']}/delivery"
            answer = shop.sp.must(shop.key, "POST", path, {"result": "accepted"})
            expect("delivered", answer["status"], "delivered")
    shop.told.silent = False
    kept = [order for order in orders + more if wanted[order] == ["deliver"]]
    after = shop.sp.events(shop.key, missed[-1]["number"])
    expect("and then", [(e["order_id"], e["kind"]) for e in after], [(order, "delivered") for order in kept])
    waiting = threading.Thread(target=lambda: (time.sleep(1), shop.buy()))
    waiting.start()
    page = shop.sp.must(shop.key, "GET", f"/v1/sp/events?after={after[-1]['number']}", prefer="wait=50")
    waiting.join()
    expect("who waits hears of the next", [e["kind"] for e in page["events"]][:1], ["deliver"])


def test_no_webhook_so_far_failed_verification(shop):
    assert shop.told.faults == []
