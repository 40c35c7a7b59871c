"""The client that openapi-python-client generates from the whole OpenAPI document. test_merchant_clients.py has Java and TypeScript.

With the unchanged client, a subscriber buys two lottery tickets, is refused a thousand with a named error, and gets
half of the money back. The client also reads orders of every channel and status in production mode.
"""

import concurrent.futures
import contextlib
import datetime
import hashlib
import importlib
import json
import os
import re
import signal
import sys
import time
import urllib.request

import pytest

from support import secure_demo
from support.checks import TIMEOUT, expect, json_server, until
from support.compliance import AWAY, FIRST_DAY, HOME, accept_orders, simulate
from support.nation import PASSWORD, SERVING, Nation
from support.processes import run
from support.production import PUBLIC, ProductionNation
from support.signatures import COVERED, KeyResolver, Message, algorithms

RESERVE_AMOUNT = """<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"
    xmlns:h="http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1"
    xmlns:p="http://www.csapi.org/schema/parlayx/payment/reserve_amount_charging/v2_1/local">
  <s:Header><h:RequestSOAPHeader>
    <h:spId>{number}</h:spId><h:spPassword>{digest}</h:spPassword><h:timeStamp>{stamp}</h:timeStamp><h:transactionId>T-1</h:transactionId>
  </h:RequestSOAPHeader></s:Header>
  <s:Body><p:reserveAmount>
    <p:endUserIdentifier>tel:{msisdn}</p:endUserIdentifier>
    <p:charge><description>tea</description><amount>2.00</amount><code>{product}</code></p:charge>
  </p:reserveAmount></s:Body>
</s:Envelope>"""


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
        self.numbers = iter(nation.numbers_of(SERVING, 1))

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


@pytest.fixture(scope="module")
def part(shop):
    """Generates the Python client, and returns a function that imports one of its modules."""
    run("openapi-python-client", "generate", "--path", "openapi.json", "--output-path", "generated", "--meta", "none", timeout=300)
    sys.path.insert(0, str(shop.directory))
    yield lambda name: importlib.import_module(f"generated.{name}")
    sys.path.remove(str(shop.directory))


def test_python_client_buys_and_refunds(shop, part):
    client, models = part("client").Client(base_url=shop.url), part("models")
    place, show, refund = (part(f"api.orders.{name}") for name in ("place_order", "get_order", "refund_order"))
    msisdn, account = shop.buyer()
    order = models.PlaceOrder(
        msisdn=msisdn,
        product_id=shop.product,
        quantity=2,
        payment_password=PASSWORD,
        channel=models.PurchaseChannel.APP,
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


class Merchant:
    """An SP in a province with production settings, whose user reads its orders with the generated client."""

    ISAG_NUMBER, ISAG_SECRET = "35100123", "0123456789abcdef" * 2

    def __init__(self, mpss, stack, part):
        self.smsc, self.show, self.seen, self.is_delivering = simulate(mpss, stack, "sms"), part("api.orders.get_order"), [], True
        # The other tests' timeout outlasts the 30 s for which an order can be `paying`.
        settings = {"dispatch.attempt_timeout_ms": 12_000, "dispatch.payment_timeout_ms": 12_000}
        self.nation = ProductionNation(mpss, stack, [AWAY], f"{self.smsc.url}/messages", FIRST_DAY, settings)
        self.staff = self.nation.staff[HOME]
        self.sp = self.staff.add_sp("茶楼", json_server(lambda *call: accept_orders(*call) if self.is_delivering else (503, {})))
        self.product, self.roaming_product = (self.staff.add_product(self.sp, "2.00", scope) for scope in ("local", "roaming"))
        self.user = self.staff.add_user("zhu", f"sp --sp {self.sp}")
        listener = self.staff.operator
        hooks = {"event_hooks": {"request": [lambda request: request.extensions.update(sni_hostname=listener.name)]}}
        self.client = part("client").AuthenticatedClient(listener.url, self.user["MPSS_TOKEN"], verify_ssl=listener.tls, httpx_args=hooks)

    def send(self, line, body):
        return self.staff.request_as(self.user, line, body)

    def sell(self, msisdn, **more):
        body = {"msisdn": msisdn, "product_id": self.product, "quantity": 1, "channel": "app", "location": HOME} | more
        body |= {} if "confirm_by_sms" in more else {"payment_password": secure_demo.PASSWORD}
        return self.staff.public.request("POST /v1/orders", self.staff.app, body).body["order_id"]

    def read(self, order, status):
        """Reads an order until it has `status`. A value that the document lacks raises an error in the client."""
        in_status = lambda found: found.status == status and found
        self.seen.append(until(f"{order} is {status}", TIMEOUT, lambda: in_status(self.show.sync(order, client=self.client))))
        return order

    def sell_at_till(self, msisdn):
        credentials = {"payment_password": secure_demo.PASSWORD}
        session = self.staff.public.request_ok("POST /v1/sessions", None, credentials | {"msisdn": msisdn})["token"]
        (account,) = self.staff.public.request_ok(f"GET /v1/subscribers/{msisdn}", session)["accounts"]
        code = self.staff.public.request_ok(f"POST /v1/accounts/{account['account_id']}/payment-codes", None, credentials | {"amount": "2.00"})
        till = self.send(f"POST /v1/sps/{self.sp}/terminals", {"name": "收银台", "kind": "portal", "product_id": self.product})["terminal_id"]
        return self.send(f"POST /v1/terminals/{till}/sales", {"reference": "R-1", "payment_code": code["payment_code"]})["order_id"]

    def request_charge(self, msisdn):
        from http_message_signatures import HTTPMessageSigner

        secret = bytes(range(32))
        key = self.send(f"POST /v1/sps/{self.sp}/keys", {"key_id": "shop", "algorithm": "hmac-sha256", "secret": secret.hex()})
        self.staff.approve(self.staff.bao, key["approval_id"])
        listener = self.nation.client(HOME, 1, PUBLIC + 4)
        content = json.dumps({"msisdn": msisdn, "product_id": self.product}).encode()
        message = Message("POST", f"{listener.url}/v1/sp/charges", {"Content-Type": "application/json", "Idempotency-Key": "charge"})
        signer = HTTPMessageSigner(signature_algorithm=algorithms()["hmac-sha256"], key_resolver=KeyResolver(private=secret))
        signer.sign(message, key_id=f"{self.sp}/shop", nonce=os.urandom(12).hex(), label="sp", covered_component_ids=COVERED, body=content)
        return listener.request_once("POST", "/v1/sp/charges", content, message.headers).body["order_id"]

    def join_isag(self):
        """Gives the SP its key and its number at the ISAG. The nodes read the number when they restart."""
        key = self.send(f"POST /v1/sps/{self.sp}/keys", {"key_id": "isag", "algorithm": "isag-md5", "secret": self.ISAG_SECRET})
        self.staff.approve(self.staff.bao, key["approval_id"])
        for number in self.nation.nodes[HOME]:
            with open(f"{HOME}/node-{number}.toml", "a") as file:
                file.write(f'isag_sps.{self.ISAG_NUMBER} = {{ sp_id = "{self.sp}", webhook_url = "" }}\n')

    def reserve_at_isag(self, msisdn):
        stamp = datetime.datetime.fromtimestamp(time.time() + 8 * 3600, datetime.UTC).strftime("%m%d%H%M%S")
        digest = hashlib.md5((self.ISAG_NUMBER + self.ISAG_SECRET + stamp).encode()).hexdigest().upper()
        envelope = RESERVE_AMOUNT.format(number=self.ISAG_NUMBER, digest=digest, stamp=stamp, msisdn=msisdn, product=self.product)
        call = "POST", "/isag/services/ReserveAmountCharging", envelope, {"content-type": "text/xml; charset=utf-8"}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            # The response waits for the subscriber's confirmation.
            response = pool.submit(self.nation.client(HOME, 1, PUBLIC + 4).request_once, *call)
            inbox = lambda: str(self.smsc.request(f"GET /simulator/sms/{msisdn}").body)
            code = until("the SMS with the code", TIMEOUT, lambda: re.search(r"回复Y(\d{6})", inbox()) or response.done())
            expect("the response before the confirmation", response.done() and response.result().body, False)
            self.staff.public.request_ok("POST /v1/confirmations", self.staff.app, {"msisdn": msisdn, "code": code[1], "decision": "agree"})
            return re.search(r"O\d{17}-\d\d-\d{5}", response.result().body)[0]


@pytest.mark.full
def test_python_client_reads_orders_of_every_channel_and_status(mpss, shop, part):
    (buyer, undecided, reserving), (visitor,) = shop.nation.numbers_of(HOME, 3), shop.nation.numbers_of(AWAY, 1)
    with contextlib.ExitStack() as stack:
        merchant = Merchant(mpss, stack, part)
        nation, read, sell = merchant.nation, merchant.read, merchant.sell
        for home, msisdn in ((HOME, buyer), (HOME, undecided), (HOME, reserving), (AWAY, visitor)):
            nation.staff[home].open_account(msisdn, cash="50.00")
        unconfirmed = read(sell(undecided, confirm_by_sms=True), "awaiting_confirmation")
        merchant.join_isag()
        nation.start_day(FIRST_DAY, at="10:00")
        read(unconfirmed, "expired")

        refunded, reversed_, *_ = [read(sell(buyer, channel=channel), "delivered") for channel in ("web", "wap", "sms", "ivr", "app")]
        read(merchant.sell_at_till(buyer), "delivered")
        read(merchant.request_charge(undecided), "awaiting_confirmation")
        read(merchant.reserve_at_isag(reserving), "reserved")
        for status in ("partly_refunded", "refunded"):
            merchant.send(f"POST /v1/orders/{refunded}/refunds", {"amount": "1.00", "reason": "cold"})
            read(refunded, status)
        merchant.send(f"POST /v1/orders/{reversed_}/reversal", {"reason": "spilt"})
        read(reversed_, "reversed")

        roaming = {"product_id": merchant.roaming_product}
        read(sell(visitor, quantity=30, **roaming), "declined")
        sold = read(sell(visitor, **roaming), "delivered")
        merchant.is_delivering = False
        read(sell(buyer), "delivering")
        # A home province that does not respond leaves the payment unknown.
        home = nation.processes[AWAY, 1]
        home.child.send_signal(signal.SIGSTOP)
        try:
            read(sell(visitor, **roaming), "paying")
        finally:
            home.kill()
        merchant.send(f"POST /v1/orders/{sold}/reversal", {"reason": "spilt"})
        read(sold, "reversing")

    models = part("models")
    expect("the channels", {order.channel for order in merchant.seen}, set(models.Channel))
    # An order passes these two within one log entry.
    passing = {models.OrderStatus.CREATED, models.OrderStatus.PAID}
    expect("the statuses", {order.status for order in merchant.seen}, set(models.OrderStatus) - passing)
