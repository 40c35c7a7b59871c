"""Roaming purchases by bank card, as an OTLP receiver sees them. The receiver decodes with the OpenTelemetry project's
Python package. The nodes have production settings and trace every request."""

import http.server
import json
import re
import threading
import uuid

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from support.bank_host import BANK
from support.checks import TIMEOUT, expect, json_server, until
from support.cluster import BANK_KEY
from support.secure_demo import PASSWORD, Demo, PageClient

SERVING, HOME = "11", "44"
CARD, MERCHANT, TITLE, PRICE = "6222004400000007391", "茶庄", "龙井茶", "87.31"
CALLER_TEXT = "vendor=text-of-the-caller"
ATTRIBUTES = {
    *("service.namespace", "service.name", "service.instance.id", "service.version"),
    *("http.request.method", "http.route", "http.response.status_code", "error.type"),
    *("mpss.order.id", "mpss.payment.id", "mpss.sp.id", "mpss.peer.province", "mpss.rail.name", "mpss.rail.step"),
    *("mpss.raft.leader", "mpss.raft.index", "mpss.result"),
}
# Province, name, and the name of the parent.
PURCHASE = {
    (SERVING, "commit PlaceOrder", "POST /v1/orders"),
    (SERVING, "call province", "POST /v1/orders"),
    (HOME, "POST /peer/v1/payments", "call province"),
    (HOME, "commit Pay", "POST /peer/v1/payments"),
    (HOME, "effect call", "commit Pay"),
    (HOME, "call rail", "effect call"),
    (SERVING, "commit RecordPayment", "POST /v1/orders"),
    (SERVING, "webhook", "commit PlaceOrder"),
}


def attributes(message):
    return {pair.key: getattr(pair.value, pair.value.WhichOneof("value")) for pair in message.attributes}


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps the body of each export request, and each span as a dictionary."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def log_message(self, *_):
            pass

        def do_POST(self):
            body = self.rfile.read(int(self.headers["content-length"]))
            is_otlp = (self.path, self.headers["content-type"]) == ("/v1/traces", "application/x-protobuf")
            if is_otlp:
                self.server.accept(body)
            self.send_response(200 if is_otlp else 400)
            self.send_header("content-length", "0")
            self.end_headers()

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.url, self.bodies, self.spans = f"http://127.0.0.1:{self.server_address[1]}/v1/traces", [], []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def accept(self, body):
        self.bodies.append(body)
        for node in ExportTraceServiceRequest.FromString(body).resource_spans:
            for span in (span for scope in node.scope_spans for span in scope.spans):
                ids = {"trace": span.trace_id.hex(), "id": span.span_id.hex(), "parent": span.parent_span_id.hex()}
                self.spans.append(ids | {"name": span.name, "attributes": attributes(node.resource) | attributes(span)})

    def purchase(self, trace):
        """Waits until a trace has every span of a purchase and one root, and returns the root and all spans."""

        def whole():
            spans = {span["id"]: span for span in list(self.spans) if span["trace"] == trace}
            roots = [span for span in spans.values() if span["parent"] not in spans]
            edges = {(span["attributes"]["service.name"][-2:], span["name"], spans.get(span["parent"], {}).get("name")) for span in spans.values()}
            return PURCHASE <= edges and len(roots) == 1 and (roots[0], list(spans.values()))

        return until(f"all spans of trace {trace}", TIMEOUT, whole)


class Shop:
    """A product in the serving province, and a visitor with a bank card."""

    def __init__(self, demo):
        self.demo, self.traceparents = demo, {}
        staff = lambda *request: demo.request_as(*request, province=SERVING)
        staff("hua", "POST /v1/sps", {"name": MERCHANT, "webhook_url": json_server(self.webhook)}, "lin")
        sp = next(sp["sp_id"] for sp in staff("hua", "GET /v1/sps")["sps"] if sp["name"] == MERCHANT)
        terms = {"sp_id": sp, "title": TITLE, "application": "pay_per_use", "scope": "roaming", "price": PRICE, "delivery_deadline_ms": 600_000}
        self.product = staff("hua", "POST /v1/products", terms)["product_id"]
        staff("lin", f"POST /v1/products/{self.product}/review", {"decision": "approve"})
        staff("hua", f"POST /v1/products/{self.product}/publish")
        self.msisdn, _, self.session = demo.subscriber(7391)
        demo.simulator("ismp", f"lines/{self.msisdn}/location", {"province": SERVING})
        demo.bind_card(self.msisdn, CARD, BANK, BANK_KEY)

    def webhook(self, _url, headers, body):
        orders = [webhook["order_id"] for webhook in json.loads(body)["webhooks"]]
        self.traceparents |= dict.fromkeys(orders, headers["traceparent"])
        return 200, {"results": [{"order_id": order, "result": "accepted"} for order in orders]}

    def buy(self, node=0, headers=None):
        """Buys at a node of the serving province, waits for the delivery, and returns the order id."""
        purchase = {"msisdn": self.msisdn, "product_id": self.product, "quantity": 1, "account_kind": "bank", "payment_password": PASSWORD, "channel": "app"}
        order = self.demo.listener("public", SERVING, node).request_ok("POST /v1/orders", None, purchase, headers)["order_id"]
        status = self.demo.public.request_ok(f"GET /v1/orders/{order}", self.session, headers={"prefer": "wait=50"})["status"]
        expect("the order", status, "delivered")
        return order


@pytest.fixture(scope="module")
def receiver():
    return Receiver()


@pytest.fixture(scope="module")
def shop(mpss, workdir, receiver):
    settings = {
        "telemetry.traces_url": receiver.url,
        "telemetry.trace_one_in": 1,
        "auth.verifying_channels": "app",
        "rails.bank_inbound_key": BANK_KEY.hex(),
        "outbound.webhook_exceptions": ["*"],
    }
    with Demo(mpss, workdir, settings) as demo:
        yield Shop(demo)


def test_purchase_at_any_node_is_one_trace_through_both_provinces_the_bank_and_the_webhook(shop, receiver):
    forwarded = []
    for node in range(3):
        order = shop.buy(node)
        _, trace, webhook, _ = shop.traceparents[order].split("-")
        root, spans = receiver.purchase(trace)
        expect("the root", (root["name"], root["parent"], root["attributes"]["http.response.status_code"]), ("POST /v1/orders", "", 201))
        expect("the parent of the SP's span", [(span["name"], span["attributes"]["mpss.order.id"]) for span in spans if span["id"] == webhook], [("webhook", order)])
        named = {span["name"]: span["attributes"] for span in spans}
        expect("the rail", (named["call rail"]["mpss.rail.name"], named["call rail"]["mpss.result"]), ("bank_real_time", "approved"))
        forwarded.append(named["webhook"]["service.instance.id"] != root["attributes"]["service.instance.id"])
    assert any(forwarded), "no purchase was made at a follower"


def test_trace_of_a_caller_is_continued_and_leads_staff_to_the_order(shop, receiver):
    demo, trace, parent = shop.demo, uuid.uuid4().hex, "00f067aa0ba902b7"
    order = shop.buy(headers={"traceparent": f"00-{trace}-{parent}-01", "tracestate": CALLER_TEXT})
    expect("the parent of the root", receiver.purchase(trace)[0]["parent"], parent)
    for province in (SERVING, HOME):
        for node in range(3):
            orders = lambda: demo.listener("operator", province, node).request_ok(f"GET /v1/traces/{trace}", demo.session("mei", province))["order_ids"]
            expect(f"the orders at node {node} of {province}", until("the node knows the trace", TIMEOUT, orders), [order])
    operator = demo.listener("operator", SERVING)
    expect("a merchant's lookup", operator.request(f"GET /v1/traces/{trace}", demo.session("zhu", SERVING)).status, 403)
    forged = {"subject": order, "traceparent": f"00-{trace}-{parent}-01", "tracestate": "mpss=node"}
    expect("a context from staff", operator.request("POST /v1/cluster/trace-contexts", demo.session("mei", SERVING), forged).status, 403)
    pages, user = PageClient(operator), demo.ready["users"][SERVING]["mei"]
    pages.go("/operator/sign-in")
    pages.go("/operator/sign-in", name="mei", password=user["password"], one_time_code=user["recovery_codes"].pop())
    assert order in pages.go(f"/search?for={trace.upper()}").body


def test_exported_bytes_hold_no_personal_data(shop, receiver):
    shop.demo.public.request_ok(f"GET /v1/subscribers/{shop.msisdn}", shop.session)
    expect("an unknown path", shop.demo.public.request(f"GET /{shop.msisdn}").status, 404)
    expect("an unknown method", shop.demo.public.request(f"{PASSWORD} /v1/orders").status, 405)
    trace = uuid.uuid4().hex
    shop.buy(headers={"traceparent": f"00-{trace}-00f067aa0ba902b7-01", "tracestate": CALLER_TEXT})
    receiver.purchase(trace)
    names = {"GET /v1/subscribers/{msisdn}", "GET unmatched", "other /v1/orders"}
    until(f"the spans {names}", TIMEOUT, lambda: names <= {span["name"] for span in list(receiver.spans)})
    expect("attributes outside the allow-list", {key for span in list(receiver.spans) for key in span["attributes"]} - ATTRIBUTES, set())
    # An id contains its time, whose digits may equal a short secret by chance.
    exported = re.sub(rb"[OPS]\d{17}-\d\d-\d{5}", b"", b"".join(receiver.bodies))
    secrets = [shop.msisdn, f"{shop.msisdn[:3]}****", PASSWORD, CARD, MERCHANT, TITLE, PRICE, CALLER_TEXT, shop.session]
    expect("personal data", [secret for secret in secrets if secret.encode() in exported], [])
    numbers = {value for span in list(receiver.spans) for value in span["attributes"].values()}
    expect("personal data as numbers", numbers & {int(shop.msisdn), int(PASSWORD), 8731, "8731"}, set())


def test_purchases_succeed_without_the_collector_and_drops_are_counted(shop, receiver):
    def count(pattern):
        metrics = shop.demo.listener("metrics", SERVING).request_ok("GET /metrics")
        return sum(map(int, re.findall(rf"^mpss_trace_spans_{pattern}.* (\d+)$", metrics, re.MULTILINE)))

    shop.buy()
    until("exported spans are counted", TIMEOUT, lambda: count("exported_total"))
    receiver.shutdown()
    receiver.server_close()
    before = count("dropped_total.*export_failed")
    shop.buy()
    # The request, its two commits and its call to the home province.
    until("dropped spans are counted", TIMEOUT, lambda: count("dropped_total.*export_failed") >= before + 4)
    shop.buy()
