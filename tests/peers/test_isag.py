"""The ISAG endpoints, called by a third-party SOAP stack (zeep) from the WSDL that the nodes serve.

An SP charges, reserves and refunds through zeep. The subscriber confirms with the code from the SMS simulator. Hostile
messages are sent as raw HTTP, and lxml validates the webhooks against the served schema.
"""

import concurrent.futures
import hashlib
import http.server
import itertools
import re
import threading
import time

import pytest
import zeep
from lxml import etree

from support.checks import TIMEOUT, CheckFailed, expect, fen, until, yuan
from support.cluster import MEMBERS, Cluster

NUMBER, OTHER_NUMBER = "35100123", "35100124"
SECRET = "peer-secret-0123456789"
OTHER_SECRET = "other-secret-0123456789"
NEXT_SECRET = "next-secret-0123456789"
PASSWORD = "482913"
PRICE = 200
SP = "isag-sp"
# How long a charge waits for the subscriber's confirmation at node 2, in ms. The other nodes have the default of 55 s.
SHORT_TIMEOUT_MS = 2_000
CTCC = "http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1"
WEBHOOK_NAMESPACE = "urn:mpss:isag:delivery_notification:v1"
ENVELOPE = "http://schemas.xmlsoap.org/soap/envelope/"
LOCAL = {
    "parlayx": "http://www.csapi.org/schema/parlayx/payment/amount_charging/v2_1/local",
    "ctcc": "http://www.chinatelecom.com.cn/schema/ctcc/payment/amount_charging/v2_1/local",
}


def timestamp(seconds=0.0):
    """Returns the time in China as MMDDhhmmss, offset by `seconds`."""
    return time.strftime("%m%d%H%M%S", time.gmtime(time.time() + 8 * 3600 + seconds))


def sp_password(number, secret, at):
    return hashlib.md5(f"{number}{secret}{at}".encode()).hexdigest().upper()


# --- The SP's webhook endpoint ------------------------------------------------------------------------------


class SoapWebhookEndpoint:
    """An SP's SOAP endpoint that records and accepts every webhook."""

    def __init__(self):
        received = self.received = []
        lock = self.lock = threading.Lock()

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["content-length"]))
                orders = re.findall(rb"<n:orderIdentifier>([^<]+)<", body)
                results = b"".join(
                    b"<deliveryResult><result>accepted</result><orderIdentifier>%s</orderIdentifier></deliveryResult>" % order
                    for order in orders
                )
                with lock:
                    received.append(body)
                response = (
                    b'<s:Envelope xmlns:s="%s"><s:Body><notifyDeliveryResponse xmlns="%s">%s</notifyDeliveryResponse>'
                    b"</s:Body></s:Envelope>" % (ENVELOPE.encode(), WEBHOOK_NAMESPACE.encode(), results)
                )
                self.send_response(200)
                self.send_header("content-type", "text/xml; charset=utf-8")
                self.send_header("content-length", str(len(response)))
                self.end_headers()
                self.wfile.write(response)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}/isag/webhooks"

    def messages(self):
        with self.lock:
            return list(self.received)


# --- The SP's client ----------------------------------------------------------------------------------------


class Sp:
    """An SP that sends requests with zeep."""

    def __init__(self, province, names, interface, node=1):
        self.names, self.node = names, node
        url = f"http://{province.address(node)}/isag/services/{interface}?wsdl&names={names}"
        self.client = zeep.Client(url, transport=zeep.Transport(timeout=TIMEOUT, operation_timeout=TIMEOUT))
        self.transactions = itertools.count(1)

    def header(self, number=NUMBER, secret=SECRET, at=None, **more):
        at = at or timestamp()
        more.setdefault("transactionId", f"T-{self.names}-{self.node}-{next(self.transactions)}")
        return {"spId": number, "spPassword": sp_password(number, secret, at), "timeStamp": at, **more}

    def request(self, operation, header=None, **parts):
        with self.client.settings(strict=True):
            call = getattr(self.client.service, operation)
            return call(**parts, _soapheaders={"RequestSOAPHeader": header or self.header()})

    def fault(self, operation, header=None, **parts):
        """Calls an operation that must fail, and returns the fault's code and variables."""
        try:
            response = self.request(operation, header, **parts)
        except zeep.exceptions.Fault as fault:
            exception = fault.detail[0]
            variables = [value.text for value in exception.findall("variables")]
            expect("the id in the detail", exception.findtext("messageId"), fault.code)
            kind = "PolicyException" if fault.code.startswith("POL") else "ServiceException"
            expect("the detail", exception.tag.split("}")[-1], kind)
            for variable in variables:
                if variable not in fault.message:
                    raise CheckFailed(f"{variable!r} is not in the text {fault.message!r}")
            return " ".join([fault.code, *variables])
        raise CheckFailed(f"{operation} returned {response!r} instead of a fault")


class Shop:
    """The province with its products, and the SP's clients."""

    def __init__(self, province, products, other):
        self.province, self.products, self.other = province, products, other
        self.amount = {names: Sp(province, names, "AmountCharging") for names in LOCAL}
        self.reserve = {names: Sp(province, names, "ReserveAmountCharging") for names in LOCAL}
        self.numbers = itertools.count(1)
        # The SP's earnings from the tests so far, in fen.
        self.earned = 0
        self.references = (f"R-{number}" for number in itertools.count(1))

    def subscriber(self, money=5_000, kind="virtual"):
        msisdn = f"1890080{next(self.numbers):04}"
        body = {"msisdn": msisdn, "kind": kind, "payment_password": PASSWORD}
        account = self.province.request_ok("POST", "/v1/accounts", body)["account_id"]
        if money:
            body = {"method": "cash", "amount": yuan(money)}
            self.province.request_ok("POST", f"/v1/accounts/{account}/top-ups", body)
        return Subscriber(self, msisdn, account)

    def charge(self, amount=None, code="usual", **more):
        code = self.products.get(code, code)
        charge = {"description": "a ticket", "currency": "CNY", "code": code, **more}
        return charge | ({} if amount is None else {"amount": yuan(amount)})


class Subscriber:
    def __init__(self, shop, msisdn, account):
        self.shop, self.province, self.msisdn, self.account = shop, shop.province, msisdn, account
        self.codes_used = 0

    def sms_texts(self):
        status, inbox = self.province.request_once(self.province.sms, "GET", f"/simulator/sms/{self.msisdn}")
        return [text["text"] for text in inbox["sms"]] if status == 200 else []

    def code(self):
        """Returns the next unused confirmation code from the subscriber's SMS, or None."""
        found = [code for text in self.sms_texts() for code in re.findall(r"Y(\d{6})", text)]
        return found[self.codes_used] if len(found) > self.codes_used else None

    def decide(self, decision):
        code = until(f"{self.msisdn} gets a confirmation SMS: {self.sms_texts()}", TIMEOUT, self.code)
        self.codes_used += 1
        body = {"msisdn": self.msisdn, "code": code, "decision": decision}
        return self.province.request_ok("POST", "/v1/confirmations", body)

    def balance(self):
        return fen(self.province.request_ok("GET", f"/v1/accounts/{self.account}")["balance"])

    def confirm_during(self, call, decision="agree"):
        """Runs `call` while the subscriber confirms or declines. Returns its result and the confirmation."""
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            future = threads.submit(call)
            confirmation = self.decide(decision)
            return future.result(), confirmation

    def order(self, order):
        return self.province.request_ok("GET", f"/v1/orders/{order}")

    def delivered(self, order):
        return until(f"{order} is delivered", TIMEOUT, lambda: self.order(order)["status"] == "delivered")


# --- Fixtures and tests -------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def endpoint():
    endpoint = SoapWebhookEndpoint()
    yield endpoint
    endpoint.server.shutdown()


@pytest.fixture(scope="module")
def settings():
    return {"vault.key": "6b" * 32, "isag.sms_requests_per_second": 0}


@pytest.fixture(scope="module")
def province(mpss, workdir, settings):
    with Cluster(mpss, workdir, lambda _, number: settings | ({"isag.confirm_timeout_ms": SHORT_TIMEOUT_MS} if number == 2 else {})) as province:
        yield province


@pytest.fixture(scope="module")
def shop(province, settings, endpoint):
    """Admits two SPs, publishes a product, and restarts the nodes with the SPs' ISAG numbers."""
    url = f"http://{province.sp}/sps/{SP}/webhooks"
    sp_id, other = (province.request_ok("POST", "/v1/sps", {"name": name, "webhook_url": url})["sp_id"] for name in (SP, "other"))
    for sp, secret in ((sp_id, SECRET), (other, OTHER_SECRET)):
        key = {"key_id": "isag-1", "algorithm": "isag-md5", "secret": secret}
        province.request_ok("POST", f"/v1/sps/{sp}/keys", key)
    products = {}
    for title in ("usual",):
        body = {"sp_id": sp_id, "title": title, "application": "pay_per_use", "scope": "local", "price": yuan(PRICE)}
        product = province.request_ok("POST", "/v1/products", body)["product_id"]
        review = {"decision": "approve"}
        province.request_ok("POST", f"/v1/products/{product}/review", review)
        province.request_ok("POST", f"/v1/products/{product}/publish", {})
        products[title] = product
    settings |= {f"isag_sps.{NUMBER}.sp_id": sp_id, f"isag_sps.{NUMBER}.webhook_url": endpoint.url}
    settings |= {f"isag_sps.{OTHER_NUMBER}.sp_id": other, f"isag_sps.{OTHER_NUMBER}.webhook_url": ""}
    for number in MEMBERS:
        assert province.processes[number].terminate() == 0
        province.start(number)
        province.wait_ready(number)
    return Shop(province, products, other)


def charged(shop, buyer, names, amount=2 * PRICE):
    """Makes a charge that the subscriber confirms. Returns its reference code, order id and message parts."""
    reference = next(shop.references)
    parts = {"endUserIdentifier": f"tel:86{buyer.msisdn}", "charge": shop.charge(amount), "referenceCode": reference}
    response, confirmation = buyer.confirm_during(lambda: shop.amount[names].request("chargeAmount", **parts))
    expect("the response", response, None)
    expect("the confirmed amount", (fen(confirmation["amount"]), confirmation["decision"]), (amount, "agree"))
    return reference, confirmation["order_id"], parts


def test_confirmed_charge_is_debited_once(shop):
    """In both namespaces. The same reference code with other content is refused."""
    buyer = shop.subscriber()
    for count, names in enumerate(LOCAL, 1):
        reference, order, parts = charged(shop, buyer, names)
        buyer.delivered(order)
        expect("the balance", buyer.balance(), 5_000 - count * 2 * PRICE)
        # A legitimate retry has a new timestamp and the same reference code.
        expect("the retry", shop.amount[names].request("chargeAmount", **parts), None)
        other = parts | {"charge": shop.charge(PRICE)}
        expect("another amount", shop.amount[names].fault("chargeAmount", **other), "SVC0002 referenceCode")
        other = parts | {"endUserIdentifier": f"tel:+86{shop.subscriber(0).msisdn}"}
        expect("another payer", shop.amount[names].fault("chargeAmount", **other), "SVC0002 referenceCode")
        expect("the balance", buyer.balance(), 5_000 - count * 2 * PRICE)
    shop.earned += len(LOCAL) * 2 * PRICE


def test_refunds_return_at_most_what_was_paid(shop):
    """A part by reference code and the rest by order, in both namespaces."""
    buyer = shop.subscriber()
    for names in LOCAL:
        reference, order, parts = charged(shop, buyer, names, 3 * PRICE)
        buyer.delivered(order)
        sp, user = shop.amount[names], {"endUserIdentifier": parts["endUserIdentifier"]}
        first = next(shop.references)
        for _ in range(2):
            charge = shop.charge(PRICE, code=reference)
            expect("a part", sp.request("refundAmount", **user, charge=charge, referenceCode=first), None)
            expect("the balance", buyer.balance(), 5_000 - 2 * PRICE)
        again = {**user, "referenceCode": next(shop.references)}
        expect("too much", sp.fault("refundAmount", charge=shop.charge(3 * PRICE, code=order), **again), "SVC0002 charge.amount")
        again = {**user, "referenceCode": next(shop.references)}
        expect("the rest", sp.request("refundAmount", charge=shop.charge(2 * PRICE, code=order), **again), None)
        expect("the balance", buyer.balance(), 5_000)
        again = {**user, "referenceCode": next(shop.references)}
        expect("an unknown id", sp.fault("refundAmount", charge=shop.charge(PRICE, code="R-none"), **again), "SVC0002 charge.code")
        other = {"endUserIdentifier": shop.subscriber(0).msisdn, "referenceCode": next(shop.references)}
        expect("another subscriber's order", sp.fault("refundAmount", charge=shop.charge(PRICE, code=order), **other), "SVC0002 endUserIdentifier")


def reserved(shop, buyer, names, amount=3 * PRICE):
    parts = {"endUserIdentifier": buyer.msisdn, "charge": shop.charge(amount)}
    header = shop.reserve[names].header()
    reservation, confirmation = buyer.confirm_during(lambda: shop.reserve[names].request("reserveAmount", header, **parts))
    expect("the reservation", reservation, confirmation["order_id"])
    return reservation


def test_reservation_is_charged_in_full_in_part_or_released(shop):
    buyer, spent = shop.subscriber(), 0
    for names in LOCAL:
        sp = shop.reserve[names]
        whole, part, released = (reserved(shop, buyer, names) for _ in range(3))
        expect("the balance with three holds", buyer.balance(), 5_000 - spent - 9 * PRICE)
        charge = {"charge": shop.charge(3 * PRICE), "referenceCode": next(shop.references)}
        for _ in range(2):
            expect("the full charge", sp.request("chargeReservation", reservationIdentifier=whole, **charge), None)
        charge = {"charge": shop.charge(PRICE), "referenceCode": next(shop.references)}
        expect("the partial charge", sp.request("chargeReservation", reservationIdentifier=part, **charge), None)
        for _ in range(2):
            expect("the release", sp.request("releaseReservation", reservationIdentifier=released), None)
        for order in (whole, part):
            buyer.delivered(order)
        until("the released order is reversed", TIMEOUT, lambda: buyer.order(released)["status"] == "reversed")
        spent += 4 * PRICE
        expect("the balance", buyer.balance(), 5_000 - spent)
        more = {"reservationIdentifier": part, "charge": shop.charge(PRICE)}
        result = sp.fault("reserveAdditionalAmount", **more)
        expect("an additional amount", result, "POL0001 additional_amount_not_offered")
        charge = {"charge": shop.charge(PRICE), "referenceCode": next(shop.references)}
        result = sp.fault("chargeReservation", reservationIdentifier=released, **charge)
        expect("a charge on a released reservation", result, "SVC0270")
        result = sp.fault("releaseReservation", reservationIdentifier="O20200101000000000-44-00001")
        expect("an unknown id", result, "SVC0002 reservationIdentifier")
    shop.earned += spent


def test_declined_unconfirmed_or_uncovered_charge_returns_its_fault(shop):
    sp = shop.amount["parlayx"]

    def parts(buyer, amount=PRICE):
        reference = next(shop.references)
        return {"endUserIdentifier": buyer.msisdn, "charge": shop.charge(amount), "referenceCode": reference}

    buyer = shop.subscriber()
    refused = parts(buyer)
    result, _ = buyer.confirm_during(lambda: sp.fault("chargeAmount", **refused), "refuse")
    expect("declined", result, "SVC0270")
    expect("declined, on retry", sp.fault("chargeAmount", **refused), "SVC0270")

    unconfirmed = parts(buyer)
    started = time.monotonic()
    result = Sp(shop.province, "parlayx", "AmountCharging", node=2).fault("chargeAmount", **unconfirmed)
    took = time.monotonic() - started
    if not result.startswith("SVC0001 outcome_unknown") or took < SHORT_TIMEOUT_MS / 1000:
        raise CheckFailed(f"an unconfirmed charge: {result} after {took:.1f} s")
    buyer.delivered(buyer.decide("agree")["order_id"])
    shop.earned += PRICE
    expect("the retry after confirmation", sp.request("chargeAmount", **unconfirmed), None)
    expect("the balance", buyer.balance(), 5_000 - PRICE)

    poor = shop.subscriber(PRICE - 1)
    poor_parts = parts(poor)

    def poor_agrees():
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            future = threads.submit(lambda: sp.fault("chargeAmount", **poor_parts))
            body = {"msisdn": poor.msisdn, "code": until("a confirmation SMS", TIMEOUT, poor.code), "decision": "agree"}
            poor.province.request("POST", "/v1/confirmations", body)
            return future.result()

    expect("insufficient funds", poor_agrees(), "POL1000")
    expect("the balance", poor.balance(), PRICE - 1)
    unknown = {**parts(buyer), "endUserIdentifier": "18900809999"}
    no_account = Sp(shop.province, "parlayx", "AmountCharging", node=2).fault("chargeAmount", **unknown)
    expect("no account looks like no reply", no_account, result)


def test_invalid_message_part_returns_its_fault(shop):
    buyer = shop.subscriber()
    valid = {"endUserIdentifier": buyer.msisdn, "charge": shop.charge(PRICE)}
    cases = [
        ({"endUserIdentifier": "tel:86189"}, "SVC0004 endUserIdentifier"),
        ({"endUserIdentifier": "sip:someone@example"}, "SVC0004 endUserIdentifier"),
        ({"endUserIdentifier": "13900050000"}, "SVC0004 endUserIdentifier"),
        ({"charge": shop.charge(PRICE, currency="USD")}, "SVC0003 charge.currency CNY, 156, RMB, 0"),
        ({"charge": shop.charge(PRICE + 1)}, "SVC0007"),
        ({"charge": {"description": "neither amount nor code"}}, "SVC0007"),
        ({"charge": shop.charge(PRICE, code="G20200101000000000-44-00001")}, "SVC0002 charge.code"),
        ({"charge": {"description": "x", "amount": "0.001", "code": shop.products["usual"]}}, "SVC0002 charge.amount"),
        ({"referenceCode": "r" * 65}, "SVC0002 referenceCode"),
        ({"referenceCode": ""}, "SVC0002 referenceCode"),
    ]
    for names in LOCAL:
        for change, expected in cases:
            # Each case needs its own reference code, because a business refusal is stored under it.
            parts = valid | {"referenceCode": next(shop.references)} | change
            expect(f"{change}", shop.amount[names].fault("chargeAmount", **parts), expected)
    expect("a confirmation SMS", buyer.code(), None)


def test_unauthenticated_stale_or_replayed_request_is_refused(shop):
    sp, buyer = shop.amount["ctcc"], shop.subscriber()
    parts = {"endUserIdentifier": buyer.msisdn, "charge": shop.charge(PRICE), "referenceCode": next(shop.references)}
    unknown = "POL0001 sp_not_authenticated"
    for what, header, expected in [
        ("a wrong secret", sp.header(secret="guess"), unknown),
        ("an unknown SP", sp.header(number="35109999"), unknown),
        ("another SP's password", sp.header() | {"spId": OTHER_NUMBER}, unknown),
        ("six minutes ago", sp.header(at=timestamp(-360)), "POL0001 time_stamp_not_now"),
        ("in six minutes", sp.header(at=timestamp(360)), "POL0001 time_stamp_not_now"),
    ]:
        expect(what, sp.fault("chargeAmount", header, **parts), expected)
    expect("a confirmation SMS", buyer.code(), None)
    header = sp.header()
    response, confirmation = buyer.confirm_during(lambda: sp.request("chargeAmount", header, **parts))
    buyer.delivered(confirmation["order_id"])
    shop.earned += PRICE
    expect("the response", response, None)
    expect("a replay", sp.fault("chargeAmount", header, **parts), "POL0001 replay_refused")
    expect("a legitimate retry", sp.request("chargeAmount", **parts), None)
    theirs = sp.header(number=OTHER_NUMBER, secret=OTHER_SECRET)
    result = sp.fault("chargeAmount", theirs, **parts)
    expect("a product of another SP", result, "SVC0002 charge.code")
    expect("the balance", buyer.balance(), 5_000 - PRICE)


def test_sms_is_sent_once_and_invalid_ones_are_refused(shop):
    for names in LOCAL:
        sp, reader = Sp(shop.province, names, "SendSms"), shop.subscriber()
        content = f"您的歌已就绪 <{names}> & more"
        parts = {"addresses": [f"tel:+86{reader.msisdn}"], "senderName": "tel:10659", "message": content}
        first = sp.request("sendSms", sp.header(transactionId=f"S-{names}"), **parts)

        def arrived():
            return [text for text in reader.sms_texts() if content in text]

        until("the SMS arrives", TIMEOUT, arrived)
        expect("the SMS", arrived(), [f"【移动支付】{SP}：{content}"])
        # A retry needs a new timestamp, because identical bytes are a replay.
        again = sp.request("sendSms", sp.header(transactionId=f"S-{names}", at=timestamp(1)), **parts)
        expect("the same request", again, first)
        other = parts | {"message": "another"}
        result = sp.fault("sendSms", sp.header(transactionId=f"S-{names}", at=timestamp(2)), **other)
        expect("different content with the same transaction id", result, "SVC0002 transactionId")

        def delivery_status():
            return [(one.address, one.deliveryStatus) for one in sp.request("getSmsDeliveryStatus", requestIdentifier=first)]

        # The simulated SMSC sends no receipts, so "accepted by the network" is the final status.
        until("the SMS is sent", TIMEOUT, lambda: delivery_status() == [(f"tel:{reader.msisdn}", "DeliveredToNetwork")])
        for what, change, expected in [
            ("another operator's number", {"addresses": ["13900050000"]}, "SVC0004 addresses"),
            ("a number of another province", {"addresses": ["13301020001"]}, "SVC0004 addresses"),
            ("not a phone number", {"addresses": ["sip:a@b"]}, "SVC0004 addresses"),
            ("too long", {"message": "长" * 301}, "SVC0280 300"),
        ]:
            expect(what, sp.fault("sendSms", **(parts | change)), expected)
        theirs = sp.header(number=OTHER_NUMBER, secret=OTHER_SECRET)
        result = sp.fault("getSmsDeliveryStatus", theirs, requestIdentifier=first)
        expect("a query by another SP", result, "SVC0002 requestIdentifier")
        expect("the final number of SMS", len(arrived()), 1)


def test_hostile_xml_is_refused_without_effect(shop):
    valid = f'<e:Envelope xmlns:e="{ENVELOPE}"><e:Body>%s</e:Body></e:Envelope>'
    laughs = "".join(f'<!ENTITY l{k} "{f"&l{k - 1};" * 10}">' for k in range(1, 10))
    xml = "text/xml; charset=utf-8"
    cases = [
        ("a billion laughs", f'<!DOCTYPE x [<!ENTITY l0 "ha">{laughs}]>{valid % "<a>&l9;</a>"}', xml, "soapenv:Client"),
        ("an external entity", f'<!DOCTYPE x [<!ENTITY f SYSTEM "file:///etc/passwd">]>{valid % "<a>&f;</a>"}', xml, "soapenv:Client"),
        ("an external DTD", f'<!DOCTYPE x SYSTEM "http://{shop.province.sp}/x.dtd">{valid % "<a/>"}', xml, "soapenv:Client"),
        ("sixty thousand levels", "<a>" * 20_000, xml, "soapenv:Client"),
        ("forty thousand attributes", f"<a {' '.join(f'k{k}=' + chr(34) * 2 for k in range(6_000))}/>", xml, "soapenv:Client"),
        ("a megabyte", valid % ("<a>" + "x" * 1_000_000 + "</a>"), xml, "soapenv:Client"),
        ("GB18030", '<?xml version="1.0" encoding="GB18030"?>'.encode() + (valid % "<a>中</a>").encode("gb18030"), xml, "soapenv:Client"),
        ("UTF-16", (valid % "<a/>").encode("utf-16"), "text/xml; charset=utf-16", "soapenv:Client"),
        ("SOAP 1.2", (valid % "<a/>").replace(ENVELOPE, "http://www.w3.org/2003/05/soap-envelope"), xml, "soapenv:VersionMismatch"),
        ("JSON", "{}", "application/json", "soapenv:Client"),
        ("nothing", "", xml, "soapenv:Client"),
        ("a header that must be understood", (valid % "<a/>").replace("<e:Body>", '<e:Header><x e:mustUnderstand="1"/></e:Header><e:Body>'), xml, "soapenv:MustUnderstand"),
    ]
    before = trial_balance(shop)
    for what, message, media, expected in cases:
        message = message.encode() if isinstance(message, str) else message
        for node in shop.province.nodes:
            status, text = shop.province.request_once(node, "POST", "/isag/services/AmountCharging", message, {"content-type": media})
            code = re.search("<faultcode>([^<]*)", str(text))
            expect(f"{what} at {node}", (status, code and code[1]), (500, expected))
            if "root:" in text:
                raise CheckFailed(f"{what}: {text}")
    for node in shop.province.nodes:
        expect("ready", shop.province.request_once(node, "GET", "/readyz")[0], 200)
    expect("the trial balance", trial_balance(shop), before)


def trial_balance(shop):
    ledger = shop.province.request_ok("GET", "/v1/trial-balance")
    expect("debits", ledger["debits"], ledger["credits"])
    return ledger["accounts"]


def test_webhooks_match_the_served_schema_and_are_authenticated(shop, endpoint):
    buyer = shop.subscriber()
    delivered = charged(shop, buyer, "parlayx", PRICE)[1]
    buyer.delivered(delivered)
    shop.earned += PRICE

    page = shop.province.request_once(shop.province.nodes[1], "GET", "/isag/services/DeliveryNotification?wsdl")[1]
    wsdl = etree.fromstring(page.encode())
    schema = wsdl.find(".//{http://www.w3.org/2001/XMLSchema}schema")
    for imported in schema.findall("{http://www.w3.org/2001/XMLSchema}import"):
        # The headers are checked separately, and the body needs no imported schema.
        schema.remove(imported)
    schema = etree.XMLSchema(etree.fromstring(etree.tostring(schema)))
    zeep.Client(f"http://{shop.province.nodes[1]}/isag/services/DeliveryNotification?wsdl")
    messages = endpoint.messages()
    orders = set()
    for message in messages:
        envelope = etree.fromstring(message)
        header, body = (envelope.find(f"{{{ENVELOPE}}}{part}")[0] for part in ("Header", "Body"))
        schema.assertValid(etree.ElementTree(body))
        expect("the header", header.tag, f"{{{CTCC}}}NotifySOAPHeader")
        fields = {field.tag: field.text for field in header}
        expect("the recipient SP", fields["spId"], NUMBER)
        password = sp_password(fields["spRevId"], SECRET, fields["transactionId"])
        expect("the sender's password", fields["spRevpassword"], password)
        orders |= {order.text for order in body.iter(f"{{{WEBHOOK_NAMESPACE}}}orderIdentifier")}
    assert delivered in orders


def test_sp_simulator_delivers_repeated_webhook_once(shop):
    page = f"http://{shop.province.nodes[2]}/isag/services/DeliveryNotification?wsdl"
    client = zeep.Client(page)
    service = client.create_service(f"{{{WEBHOOK_NAMESPACE}}}DeliveryNotificationBinding", f"http://{shop.province.sp}/sps/zeep/isag")
    webhook = {
        "notificationIdentifier": "44-1", "kind": "deliver", "orderIdentifier": "O20261127120000000-44-00001", "title": "一张票",
        "productIdentifier": "G20261127110000000-44-00001", "application": "lottery", "quantity": 1, "amount": "2.00",
        "servingProvince": "44", "endUserMasked": "189****0001", "deliverBy": "2026-11-27T12:01:00Z",
    }
    header = {"NotifySOAPHeader": {"spId": NUMBER}}
    for _ in range(2):
        response = service.notifyDelivery(notification=[webhook], _soapheaders=header)
        results = [(one.orderIdentifier, one.result) for one in response]
        expect("the response", results, [(webhook["orderIdentifier"], "accepted")])
    status, seen = shop.province.request_once(shop.province.sp, "GET", f"/simulator/sps/zeep/orders/{webhook['orderIdentifier']}")
    expect("webhooks received and deliveries made", (status, seen["deliver_webhooks"], seen["delivered"]), (200, 2, 1))


def test_ledger_owes_the_sp_what_it_earned(shop):
    lines = {line["name"]: fen(line["debit"]) - fen(line["credit"]) for line in trial_balance(shop)}
    payable = -sum(total for name, total in lines.items() if name.startswith("sp_payable"))
    assert payable == shop.earned


def test_secret_is_rotated_without_restart(shop):
    """Revokes the second SP's first secret, so it follows the tests that use that secret."""
    sp = shop.amount["parlayx"]
    theirs = {"endUserIdentifier": "13900000000", "charge": shop.charge(PRICE), "referenceCode": "K-1"}
    # The product belongs to another SP, so this fault shows that authentication succeeded.
    authenticated, unknown = "SVC0002 charge.code", "POL0001 sp_not_authenticated"

    def fault_for(secret):
        return sp.fault("chargeAmount", sp.header(number=OTHER_NUMBER, secret=secret), **theirs)

    expect("only the first secret is valid", (fault_for(OTHER_SECRET), fault_for(NEXT_SECRET)), (authenticated, unknown))
    key = {"key_id": "isag-2", "algorithm": "isag-md5", "secret": NEXT_SECRET}
    shop.province.request_ok("POST", f"/v1/sps/{shop.other}/keys", key)
    until("both secrets are valid", TIMEOUT, lambda: (fault_for(OTHER_SECRET), fault_for(NEXT_SECRET)) == (authenticated, authenticated))
    shop.province.request_ok("POST", f"/v1/sps/{shop.other}/keys/revoke", {"key_id": "isag-1"})
    until("the first secret is revoked", TIMEOUT, lambda: (fault_for(OTHER_SECRET), fault_for(NEXT_SECRET)) == (unknown, authenticated))


def test_processes_exit_cleanly_on_sigterm(province):
    assert province.terminate_all() == {}
