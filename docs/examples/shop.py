"""A shop that sells through MPSS: it delivers orders on webhooks, and requests charges, refunds, reversals and events.

    pip install http-message-signatures
    mpss sandbox --webhook-url http://127.0.0.1:8000/webhooks --ready-file ready.json
    python3 shop.py ready.json
"""

import base64, datetime, hashlib, http.server, json, secrets, sys, threading, time, types, urllib.error, urllib.request

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from http_message_signatures import HTTPMessageSigner, HTTPMessageVerifier, algorithms

ready = json.load(open(sys.argv[1]))  # a node's URL, the shop's webhook URL and key, and the platform's public keys
address, key = urllib.parse.urlsplit(ready["webhook_url"]), ready["key"]
own_key = types.SimpleNamespace(resolve_private_key=lambda _: bytes.fromhex(key["secret"]))
platform = {entry["key_id"]: bytes.fromhex(entry["public_key"]) for entry in ready["platform_keys"]}
platform_keys = types.SimpleNamespace(resolve_public_key=lambda name: Ed25519PublicKey.from_public_bytes(platform[name]))
reading, nonces, delivered, cancelled, last_event = threading.Lock(), set(), set(), set(), [0]


# Requests to the platform. A retry has the same idempotency key and a new signature.

def call_api(method, path, body=None):
    content, request_id = body and json.dumps(body).encode(), secrets.token_hex(16)
    while True:
        message = types.SimpleNamespace(method=method, url=ready["url"] + path, headers={})
        covered = ["@method", "@target-uri"]
        if body:
            message.headers = {"Content-Type": "application/json", "Idempotency-Key": request_id}
            covered += ["content-type", "content-digest", "idempotency-key"]
        HTTPMessageSigner(signature_algorithm=algorithms.HMAC_SHA256, key_resolver=own_key).sign(
            message, key_id=key["key_id"], nonce=secrets.token_hex(16), covered_component_ids=covered, body=content)
        try:
            request = urllib.request.Request(message.url, content, message.headers, method=method)
            return json.load(urllib.request.urlopen(request, timeout=20))
        except urllib.error.HTTPError as error:
            if error.code not in (429, 503, 504):  # these statuses are retryable
                raise ValueError(json.load(error)["detail"])
            time.sleep(min(int(error.headers.get("Retry-After", 1)), 5))
        except OSError:
            time.sleep(1)  # no response: the outcome is unknown, so retry the same request


def read_events():
    with reading:
        while events := call_api("GET", f"/v1/sp/events?after={last_event[0]}")["events"]:
            last_event[0] = events[-1]["number"]


def run_task(task):  # only for `mpss sandbox conformance`, which names the request to send
    order = f"/v1/sp/orders/{task.get('order_id')}"
    match task.pop("task"):
        case "charge": call_api("POST", "/v1/sp/charges", task)
        case "refund": call_api("POST", f"{order}/refunds", {"amount": task["amount"], "reason": "not as described"})
        case "reversal": call_api("POST", f"{order}/reversal", {"reason": "sold out"})
        case "read_events": read_events()


# Webhooks. Verify the signature first. A repeated webhook has no effect and gets the same result.

def verify_webhook(message, body):
    [signed] = HTTPMessageVerifier(signature_algorithm=algorithms.ED25519, key_resolver=platform_keys).verify(
        message, max_age=datetime.timedelta(minutes=5),
        require_components=["@method", "@target-uri", "content-type", "content-digest"])
    digest = base64.b64encode(hashlib.sha256(body).digest()).decode()
    if message.headers["content-digest"] != f"sha-256=:{digest}:" or signed.parameters["nonce"] in nonces:
        raise ValueError("the body does not match its signed digest, or the webhook is replayed")
    nonces.add(signed.parameters["nonce"])


def process(webhook):
    order, cancels = webhook["order_id"], webhook["kind"] == "cancel"
    if cancels or order not in cancelled:
        (cancelled if cancels else delivered).add(order)  # deliver or cancel here, once per order
    return {"order_id": order, "result": "accepted" if cancels or order in delivered else "refused"}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, status, result = self.rfile.read(int(self.headers["content-length"])), 200, {}
        if self.path == "/driver":
            threading.Thread(target=run_task, args=[json.loads(body)]).start()
        else:
            try:
                verify_webhook(types.SimpleNamespace(method="POST", url=ready["webhook_url"], headers=self.headers), body)
                result = {"results": [process(webhook) for webhook in json.loads(body)["webhooks"]]}
            except Exception as error:
                status, result = 401, {"error": str(error)}
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())


http.server.ThreadingHTTPServer((address.hostname, address.port), Handler).serve_forever()
