"""A benchmark of rails at three times their capacity, which is the default window divided by the partner's response time.
With -s it prints its figures."""

import collections
import concurrent.futures
import json
import re
import time
import uuid

import pytest

from support.bank_host import BANK
from support.checks import TIMEOUT, expect, json_server, until
from support.cluster import BANK_KEY
from support.compliance import accept_orders
from support.secure_demo import PASSWORD, Demo

pytestmark = pytest.mark.release
SECONDS, BUYERS = 300, 100


@pytest.fixture
def demo(mpss, workdir):
    settings = {"rails.bank_inbound_key": BANK_KEY.hex(), "outbound.webhook_exceptions": ["*"], "auth.verifying_channels": "app"}
    with Demo(mpss, workdir, settings | {"dispatch.attempt_timeout_ms": 2_000, "dispatch.payment_timeout_ms": 4_000}) as demo:
        yield demo


def publish_product(demo, delivered):
    """Returns a product for one fen, whose SP adds the ids of its orders to `delivered`."""

    def webhook(url, headers, body):
        delivered.update(line["order_id"] for line in json.loads(body)["webhooks"])
        return accept_orders(url, headers, body)

    demo.request_as("hua", "POST /v1/sps", {"name": "shop", "webhook_url": json_server(webhook)}, "lin")
    sp = next(sp["sp_id"] for sp in demo.request_as("hua", "GET /v1/sps")["sps"] if sp["name"] == "shop")
    terms = {"sp_id": sp, "title": "tea", "application": "pay_per_use", "scope": "local", "price": "0.01"}
    product = demo.request_as("hua", "POST /v1/products", terms)["product_id"]
    demo.request_as("lin", f"POST /v1/products/{product}/review", {"decision": "approve"})
    demo.request_as("hua", f"POST /v1/products/{product}/publish")
    return product


def open_buyer(demo, number, kind):
    credentials = {"msisdn": f"1892200{number:04}", "payment_password": PASSWORD}
    if kind == "bank":
        demo.bind_card(credentials["msisdn"], f"622200440000000{number:04}", BANK, BANK_KEY)
    else:
        demo.public.request_ok("POST /v1/accounts", demo.tokens["app"], credentials | {"kind": kind})
    return credentials["msisdn"], kind


def metric(demo, pattern):
    return sum(map(float, re.findall(rf"(?m)^{pattern}.* (\S+)$", demo.listener("metrics").request_ok("GET /metrics"))))


# A purchase by phone bill makes two calls.
@pytest.mark.parametrize("partner, kind, latency_ms, window", [("bank", "bank", 200, 64), ("ismp", "communication", 1_000, 256 // 2)])
def test_rail_at_three_times_its_capacity_keeps_selling(demo, partner, kind, latency_ms, window):
    delivered, accepted, refused = set(), set(), collections.Counter()
    product, capacity = publish_product(demo, delivered), window * 1_000 / latency_ms
    buyers = [(demo.subscriber(7000)[0], "virtual")] + [open_buyer(demo, 7001 + index, kind) for index in range(BUYERS)]
    terms = {"product_id": product, "quantity": 1, "payment_password": PASSWORD, "channel": "app"}
    demo.simulator(partner, "", {"latency_ms": latency_ms})
    nodes, start = [demo.listener("public", node=node) for node in range(3)], time.monotonic()

    def send(turn):
        time.sleep(max(0, start + turn * BUYERS / (3 * capacity) - time.monotonic()))
        if time.monotonic() > start + SECONDS:
            return None
        lines = [{"request_id": uuid.uuid4().hex, "body": terms | {"msisdn": msisdn, "account_kind": kind}} for msisdn, kind in buyers]
        return nodes[turn % 3].request_ok("POST /v1/order-batches", demo.tokens["app"], {"requests": lines})["results"]

    # A request waits up to 4 s for the rail, so many must be open.
    with concurrent.futures.ThreadPoolExecutor(64) as pool:
        batches = pool.map(send, range(int(3 * capacity * SECONDS / BUYERS)))
        time.sleep(SECONDS)
        in_time = delivered.copy()
    for wallet, *results in filter(None, batches):
        expect("the problem of a wallet purchase", wallet.get("problem"), None)
        accepted.update(line["accepted"]["order_id"] for line in results if "accepted" in line)
        refused.update(line["problem"]["code"] for line in results if "problem" in line)
    offered, sold = len(accepted) + refused.total(), len(accepted & in_time) / SECONDS
    until("99 % of the accepted orders are delivered", TIMEOUT, lambda: len(accepted - delivered.copy()) <= len(accepted) / 100)
    voids = metric(demo, r'mpss_calls_total.*operation="(?:undo|void|release)"')
    print(f"\n{partner}: offered {offered / SECONDS:.0f}/s, sold {sold:.0f}/s of {capacity:.0f}/s, accepted {len(accepted)}, voids {voids:.0f}, refused {dict(refused)}")
    expect("the refusals", set(refused), {"rail_busy"})
    assert metric(demo, "mpss_calls_total") >= 0.99 * len(accepted) >= 99 * voids
    assert sold >= 0.8 * capacity
