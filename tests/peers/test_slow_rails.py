"""Benchmarks of mistyped passwords, and of overloaded rails. A rail's capacity is its default window divided by its response time.
With -s it prints its figures."""

import collections
import concurrent.futures
import json
import os
import re
import statistics
import time
import uuid

import pytest

from support.bank_host import BANK
from support.checks import TIMEOUT, expect, json_server, until
from support.cluster import BANK_KEY
from support.compliance import accept_orders
from support.secure_demo import PASSWORD, Demo, ListenerClient

pytestmark = pytest.mark.release
SECONDS, BUYERS = int(os.environ.get("MPSS_OVERLOAD_SECONDS", 300)), 100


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
    elif kind == "upp":
        demo.simulator("upp", f"accounts/{credentials['msisdn']}", {"balance_fen": 10_000})
        account = demo.public.request_ok("POST /v1/accounts", demo.tokens["app"], credentials | {"kind": "virtual"})["account_id"]
        session = demo.public.request_ok("POST /v1/sessions", None, credentials)["token"]
        demo.public.request_ok(f"POST /v1/accounts/{account}/migration", session, {"payment_password": PASSWORD})
        return credentials["msisdn"], "virtual"
    else:
        demo.public.request_ok("POST /v1/accounts", demo.tokens["app"], credentials | {"kind": kind})
    return credentials["msisdn"], kind


def metric(demo, pattern):
    return sum(map(float, re.findall(rf"(?m)^{pattern}.* (\S+)$", demo.listener("metrics").request_ok("GET /metrics"))))


def wallet_ms(demo, purchase, seconds):
    """Buys from a wallet five times a second without a retry, and returns the median response time."""
    end, times = time.monotonic() + seconds, []
    while (start := time.monotonic()) < end:
        headers = {"authorization": f"Bearer {demo.tokens['app']}", "content-type": "application/json", "idempotency-key": uuid.uuid4().hex}
        response = demo.public.request_once("POST", "/v1/orders", purchase, headers)
        assert response.status < 300, response.body
        times.append(time.monotonic() - start)
        time.sleep(0.2)
    return 1_000 * statistics.median(times)


# A purchase by phone bill or at the UPP makes two calls.
@pytest.mark.parametrize(
    "partner, kind, latency_ms, window, load, goodput",
    [("bank", "bank", 1_000, 64, 3, 0.9), ("ismp", "communication", 1_000, 256 // 2, 3, 0.9), ("upp", "upp", 2_000, 256 // 2, 3, 0.9), ("bank", "bank", 200, 64, 1.2, 0.8)],
)
def test_overloaded_rail_keeps_selling(demo, partner, kind, latency_ms, window, load, goodput):
    delivered, accepted, refused = set(), set(), collections.Counter()
    product, capacity = publish_product(demo, delivered), window * 1_000 / latency_ms
    wallet, buyers = demo.subscriber(7000)[0], [open_buyer(demo, 7001 + index, kind) for index in range(BUYERS)]
    terms = {"product_id": product, "quantity": 1, "payment_password": PASSWORD, "channel": "app"}
    demo.simulator(partner, "accounts" if partner == "upp" else "", {"latency_ms": latency_ms})
    idle_ms = wallet_ms(demo, terms | {"msisdn": wallet}, 5)
    nodes, start = [demo.listener("public", node=node) for node in range(3)], time.monotonic()

    def send(turn):
        time.sleep(max(0, start + turn * BUYERS / (load * capacity) - time.monotonic()))
        if time.monotonic() > start + SECONDS:
            return None
        lines = [{"request_id": uuid.uuid4().hex, "body": terms | {"msisdn": msisdn, "account_kind": kind}} for msisdn, kind in buyers]
        return nodes[turn % 3].request_ok("POST /v1/order-batches", demo.tokens["app"], {"requests": lines})["results"]

    # A request waits up to 4 s for the rail, so many must be open.
    with concurrent.futures.ThreadPoolExecutor(64) as pool:
        batches = pool.map(send, range(int(load * capacity * SECONDS / BUYERS)))
        loaded_ms = wallet_ms(demo, terms | {"msisdn": wallet}, SECONDS)
        in_time = delivered.copy()
    for results in filter(None, batches):
        accepted.update(line["accepted"]["order_id"] for line in results if "accepted" in line)
        refused.update(line["problem"]["code"] for line in results if "problem" in line)
    offered, sold = len(accepted) + refused.total(), len(accepted & in_time) / SECONDS
    until("99 % of the accepted orders are delivered", TIMEOUT, lambda: len(accepted - delivered.copy()) <= len(accepted) / 100)
    voids = metric(demo, r'mpss_calls_total.*operation="(?:undo|void|release)"')
    print(f"\n{partner}: offered {offered / SECONDS:.0f}/s, sold {sold:.0f}/s of {capacity:.0f}/s, accepted {len(accepted)}, voids {voids:.0f}, refused {dict(refused)}")
    print(f"median wallet purchase: {idle_ms:.0f} ms idle, {loaded_ms:.0f} ms meanwhile")
    expect("the refusals", set(refused), {"rail_busy"})
    assert metric(demo, "mpss_calls_total") >= 0.99 * len(accepted) >= 99 * voids
    assert sold >= goodput * capacity


def test_overloaded_recharge_platform_keeps_redeeming(demo):
    # A card takes two calls, each of which times out after 2.7 s.
    latency_ms, capacity = 2_000, 256 / 2 / 2
    openings = ({"msisdn": f"1892200{number}", "kind": "virtual", "payment_password": PASSWORD} for number in range(7_000, 8_000))
    wallets = [demo.public.request_ok("POST /v1/accounts", demo.tokens["app"], opening)["account_id"] for opening in openings]
    pins = [f"7309551188{index:08}" for index in range(int(3 * capacity * SECONDS))]
    platform = ListenerClient(demo.ready["simulators"]["recharge"], "44", None)
    platform.keep_alive = True
    for pin in pins:
        platform.request_ok(f"PUT /simulator/recharge/cards/{pin}", None, {"worth_fen": 100})
    demo.simulator("recharge", "", {"latency_ms": latency_ms})
    nodes, start = [demo.listener("public", node=node) for node in range(3)], time.monotonic()
    approved = lambda: metric(demo, r'mpss_calls_total.*result="approved"') / 2

    def send(turn):
        time.sleep(max(0, start + turn / (3 * capacity) - time.monotonic()))
        top_up = {"method": "recharge_card", "card_pin": pins[turn]}
        return nodes[turn % 3].request(f"POST /v1/accounts/{wallets[turn % len(wallets)]}/top-ups", demo.tokens["app"], top_up).body.get("code")

    with concurrent.futures.ThreadPoolExecutor(300) as pool:
        codes = pool.map(send, range(len(pins)))
        time.sleep(max(0, start + SECONDS - time.monotonic()))
        redeemed = approved() / SECONDS
    codes = collections.Counter(codes)
    unanswered = metric(demo, r'mpss_calls_total.*result="no_response"')
    print(f"\nrecharge: redeemed {redeemed:.1f}/s of {capacity:.0f}/s, calls without a response {unanswered:.0f}, responses {dict(codes)}")
    expect("the responses", set(codes), {None, "rail_busy"})
    until("99 % of the accepted cards are redeemed", TIMEOUT, lambda: approved() >= 0.99 * codes[None])
    assert redeemed >= 0.9 * capacity


def test_channel_with_three_percent_of_typing_errors_is_stopped_only_once_it_just_guesses(demo):
    terms = {"product_id": publish_product(demo, set()), "quantity": 1, "channel": "app", "account_kind": "communication"}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        buyers = list(pool.map(lambda number: open_buyer(demo, number, "communication")[0], range(5_000, 9_001)))

        def run(count, is_wrong):
            def send(first):
                bodies = [terms | {"msisdn": buyers[at % len(buyers)], "payment_password": "000001" if is_wrong(at) else PASSWORD} for at in range(first, first + 100)]
                lines = [{"request_id": uuid.uuid4().hex, "body": body} for body in bodies]
                return demo.public.request_ok("POST /v1/order-batches", demo.tokens["app"], {"requests": lines})["results"]

            start = time.monotonic()
            codes = collections.Counter(line.get("problem", {}).get("code") for lines in pool.map(send, range(0, count, 100)) for line in lines)
            print(f"\n{count / (time.monotonic() - start):.0f} requests/s: {dict(codes)}")
            return codes, time.monotonic() - start

        # The errors are one and a half times the budget of 1 000.
        codes, _ = run(50_000, lambda at: at % 100 < 3)
        expect("the wrong and the throttled", (codes["wrong_password"], codes["too_many_requests"]), (1_500, 0))
        codes, seconds = run(3_000, lambda at: True)
        assert codes["wrong_password"] <= 1_001 + seconds * 1_000 / 900 and codes["too_many_requests"]
