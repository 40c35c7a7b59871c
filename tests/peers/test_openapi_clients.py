"""Clients generated from the OpenAPI document by openapi-python-client (PyPI) and oazapfts (npm).

With each client, unchanged, a subscriber buys two lottery tickets, is refused a thousand with a named error, and gets
half of the money back.
"""

import importlib
import json
import os
import urllib.request

import pytest

from support.checks import TIMEOUT, expect, until
from support.nation import PASSWORD, SERVING, Nation
from support.processes import run

JAVASCRIPT = """
import * as api from "./api";

const [url, msisdn, product_id, payment_password] = process.argv.slice(2);
api.defaults.baseUrl = url;
const body = { msisdn, product_id, quantity: 2, payment_password, channel: "app" as const };
const placed = await api.placeOrder("npm-1", body);
const refused = await api.placeOrder("npm-2", { ...body, quantity: 1000 });
if (placed.status !== 201 || refused.status !== 422) throw new Error(JSON.stringify([placed, refused]));
api.defaults.headers = { authorization: "Bearer dev-sp" };
let order = placed.data;
while (order.status !== "delivered") {
  const seen = await api.getOrder(order.order_id, { prefer: "wait=10" });
  if (seen.status !== 200) throw new Error(JSON.stringify(seen));
  order = seen.data;
}
const refund = await api.refundOrder(order.order_id, "npm-3", { amount: "2.00", reason: "one of two" });
if (refund.status !== 201) throw new Error(JSON.stringify(refund));
console.log(JSON.stringify({ order: order.order_id, refused: refused.data.code, refund: refund.data.amount }));
"""


class Shop:
    """A product, its buyers, and a copy of the OpenAPI document."""

    def __init__(self, nation, directory):
        self.nation, self.directory = nation, directory
        self.url = nation.urls["provinces"][SERVING][0]
        with urllib.request.urlopen(f"{self.url}/openapi.json") as response, open(self.path("openapi.json"), "wb") as file:
            file.write(response.read())
        # The demo's only SP. Its built-in user refunds without an approval.
        bet = {"sp_id": nation.request_ok("GET", "/v1/sps")["sps"][0]["sp_id"], "title": "双色球", "price": "2.00"}
        bet |= {"application": "lottery", "scope": "local"}
        self.product = nation.request_ok("POST", "/v1/products", bet)["product_id"]
        nation.request_ok("POST", f"/v1/products/{self.product}/review", {"decision": "approve"})
        nation.request_ok("POST", f"/v1/products/{self.product}/publish", {})
        self.numbers = iter(nation.numbers_of(SERVING, 2))

    def path(self, name):
        return os.path.join(self.directory, name)

    def buyer(self):
        msisdn = next(self.numbers)
        opened = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD}
        account = self.nation.request_ok("POST", "/v1/accounts", opened)["account_id"]
        top_up = {"method": "cash", "amount": "100.00"}
        self.nation.request_ok("POST", f"/v1/accounts/{account}/top-ups", top_up)
        return msisdn, account

    def expect_final_balance(self, account):
        balance = lambda: self.nation.request_ok("GET", f"/v1/accounts/{account}")["balance"] == "98.00"
        until("the balance is 100.00 less one ticket", TIMEOUT, balance)


@pytest.fixture(scope="module")
def shop(mpss, workdir):
    with Nation(mpss, workdir) as nation:
        yield Shop(nation, workdir)


def test_python_client_buys_and_refunds(shop, monkeypatch):
    run("openapi-python-client", "generate", "--path", "openapi.json", "--output-path", "generated", "--meta", "none", timeout=300)
    monkeypatch.syspath_prepend(shop.directory)
    part = lambda name: importlib.import_module(f"generated.{name}")
    client, models = part("client").Client(base_url=shop.url), part("models")
    place, show, refund = (part(f"api.orders.{name}") for name in ("place_order", "get_order", "refund_order"))
    msisdn, account = shop.buyer()
    order = models.PlaceOrder(
        msisdn=msisdn,
        product_id=shop.product,
        quantity=2,
        payment_password=PASSWORD,
        channel=models.PlaceOrderChannel.APP,
    )
    placed = place.sync(client=client, body=order, idempotency_key="pypi-1")
    order.quantity = 1000
    refused = place.sync(client=client, body=order, idempotency_key="pypi-2")
    expect("the refusal's code", refused.code, models.ErrorCode.PER_PAYMENT_LIMIT_EXCEEDED)
    client = part("client").AuthenticatedClient(base_url=shop.url, token="dev-sp")
    delivered = lambda: show.sync(placed.order_id, client=client).status == models.OrderStatus.DELIVERED
    until("the order is delivered", TIMEOUT, delivered)
    refund_request = models.RefundOrder(amount="2.00", reason="one of two")
    refunded = refund.sync(placed.order_id, client=client, body=refund_request, idempotency_key="pypi-3")
    expect("the refund", refunded.amount, "2.00")
    shop.expect_final_balance(account)


def test_typescript_client_buys_and_refunds(shop):
    run("oazapfts", "openapi.json", "api.ts", timeout=300)
    (shop.directory / "buy.ts").write_text(JAVASCRIPT)
    run("esbuild", "buy.ts", "--bundle", "--format=esm", "--platform=node", "--outfile=buy.mjs")
    msisdn, account = shop.buyer()
    result = json.loads(run("node", "--no-warnings", "buy.mjs", shop.url, msisdn, shop.product, PASSWORD))
    expect("the refusal's code", result["refused"], "per_payment_limit_exceeded")
    expect("the refund", result["refund"], "2.00")
    shop.expect_final_balance(account)
