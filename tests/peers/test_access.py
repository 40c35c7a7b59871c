"""Authentication, permissions, maker-checker approval and the audit log, against `mpss demo --secure`.

The clients are Python's TLS, OpenSSL, pyotp, Chromium and oidc-provider-mock. hashlib and pyca/cryptography verify the
audit log. The audit tests come last: they export what the earlier tests have logged, and then stop the nodes.
"""

import base64
import collections
import csv
import hashlib
import hmac
import io
import itertools
import json
import os
import random
import re
import ssl
import time
import tomllib
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.browser import Browser
from support.checks import TIMEOUT, expect, until
from support.oidc_provider import OidcProvider
from support.processes import run
from support.secure_demo import PASSWORD, Demo, ListenerClient, PageClient, accepts_plain_http, cli, code_of, one_time_code

SETTINGS = {
    "audit.checkpoint_ms": 1_000,
    "auth.verifying_channels": "app, wap, counter",
    "http.channel_certificate": "optional",
    "http.user_requests_per_second": 1_000,
    "http.token_requests_per_second": 1_000,
    "operator.oidc.client_id": "mpss",
    "operator.oidc.client_secret": "secret",
}
APPROVE = {"approved": True}
UNAUTHENTICATED, FORBIDDEN, NO_ROUTE = (401, "credential_needed"), (403, "not_permitted"), (404, "unknown_route")
ID_PREFIXES = {"accounts": "A", "orders": "O", "products": "G", "sps": "S", "awards": "W", "approvals": "M", "sp-applications": "L"}
ID_PREFIXES |= {"corporate-customers": "F", "risk-cases": "K", "terminals": "Y", "signs": "Y"}


@pytest.fixture(scope="module")
def oidc():
    return OidcProvider()


@pytest.fixture(scope="module")
def demo(mpss, workdir, oidc):
    with Demo(mpss, workdir, SETTINGS | {"operator.oidc.issuer": oidc.url}) as demo:
        yield demo


# --- Permissions --------------------------------------------------------------------------------------------


class Sale:
    """A card that one subscriber has bought, and a second subscriber."""

    def __init__(self, demo):
        self.demo, self.owner, self.other = demo, demo.subscriber(1), demo.subscriber(2)
        self.product = demo.product("card_sale")
        cards = [{"number": f"8000000{number}", "pin": f"12345678901{number}", "expires": "2070-12-31"} for number in (1, 2)]
        demo.request_as("zhu", f"POST /v1/products/{self.product}/cards", {"batch_id": "b", "cards": cards})
        self.order = demo.buy(self.owner, self.product)


@pytest.fixture(scope="module")
def sale(demo):
    return Sale(demo)


def test_unauthenticated_requests_are_refused_at_every_listener(sale):
    demo, (number, account, _) = sale.demo, sale.owner
    balance = demo.public.request_ok(f"GET /v1/accounts/{account}", sale.owner[2])["balance"]
    urls = [demo.listener(name).url for name in ("public", "sp", "operator", "peer")] + demo.ready["portals"]["44"]
    expect("listeners that accept plain HTTP", list(filter(accepts_plain_http, urls)), [])
    cash = {"method": "cash", "amount": "1000.00"}
    attacks = {
        f"POST /v1/accounts/{account}/top-ups": cash,
        f"POST /v1/accounts/{account}/close": {"payment_password": PASSWORD, "pay_out": True},
        "POST /v1/accounts": {"msisdn": "18922009999", "kind": "virtual", "payment_password": PASSWORD},
        f"GET /v1/subscribers/{number}": None,
        f"GET /v1/accounts/{account}/statement": None,
        f"GET /v1/orders/{sale.order}": None,
        f"POST /v1/orders/{sale.order}/cards": {"msisdn": number},
        f"POST /v1/sps/{demo.users['zhu']['sp_id']}/keys": {"key_id": "k", "algorithm": "hmac-sha256", "secret": "ab" * 32},
        "PUT /v1/policy": demo.request_as("cai", "GET /v1/policy"),
        "POST /v1/cluster/members": {"change": "transfer_leadership", "node": 2},
    }
    listeners = [demo.listener(name) for name in ("public", "sp", "operator", "metrics")] + [demo.listener("public", "11")]
    attacker = demo.listener("peer", certificate=demo.stolen_certificate("51", "n1"))
    for line, body in attacks.items():
        expect(line, {code_of(listener.request(line, None, body)) for listener in listeners}, {UNAUTHENTICATED, NO_ROUTE})
        claims = {"mpss-forwarded": "51", "mpss-forwarded-request": line, "mpss-forwarded-for": number}
        expect(f"{line} from 51", attacker.request("POST /peer/v1/forwarded", None, body, claims).status in (401, 403, 404), True)
        staff = claims | {"mpss-forwarded-staff": '{"user":"chen","number":1002,"role":"service_2"}'}
        expect(f"{line} from the staff of 51", attacker.request("POST /peer/v1/forwarded", None, body, staff).status in (403, 404), True)
    as_home = {"mpss-forwarded": "44", "mpss-forwarded-request": f"GET /v1/subscribers/{number}", "mpss-forwarded-for": number}
    expect("51 as 44", code_of(attacker.request("POST /peer/v1/forwarded", None, None, as_home)), (403, "not_your_province"))
    expect("forwarding headers at the public listener", demo.public.request(f"GET /v1/subscribers/{number}", None, None, as_home).status, 400)
    built_in = [demo.operator.request("GET /v1/cluster", token) for token in ("dev-operator", "dev-node-1")]
    built_in.append(demo.public.request(next(iter(attacks)), "dev-agent", cash))
    expect("tokens of development mode", {code_of(response) for response in built_in}, {(401, "credential_invalid")})
    expect("HEAD", demo.public.request(f"HEAD /v1/subscribers/{number}").status, 401)
    top_up = lambda channel, **more: code_of(demo.public.request(next(iter(attacks)), demo.tokens[channel], cash | more))
    by_agent = demo.public.request("POST /v1/accounts", demo.tokens["counter"], attacks["POST /v1/accounts"])
    expect("a stranger's account, by an agent in auth.verifying_channels", code_of(by_agent), (422, "sms_code_needed"))
    expect("cash top-up by a channel that is not an agent", top_up("app"), FORBIDDEN)
    expect("cash top-up in another agent's name", top_up("counter", agent_id="app"), (400, "unknown_field"))
    expect("cash top-up above the agent's limit", top_up("counter", amount="5000.00"), (422, "agent_limit_exceeded"))
    code = lambda password: (f"POST /v1/accounts/{account}/payment-codes", None, {"amount": "1.00", "payment_password": password})
    replays = [demo.public.request(*code(password), {"idempotency-key": "1"}).status for password in (PASSWORD, "918273", PASSWORD)]
    expect("a payment code, replayed with a wrong and the right password", replays, [201, 422, 201])
    retired = demo.listener("operator", certificate=demo.stolen_certificate("44"))
    retired.tls.set_alpn_protocols(["mpss-node"])
    expect("a recovery as another node", code_of(retired.request("POST /v1/users/an/recovery")), FORBIDDEN)
    expect("the balance", demo.public.request_ok(f"GET /v1/accounts/{account}", sale.owner[2])["balance"], balance)


def test_subscriber_reads_own_records_and_foreign_ones_return_404(sale):
    demo, (number, account, session) = sale.demo, sale.owner
    roaming = demo.buy(sale.owner, demo.product("pay_per_use", "roaming", "11"), "11")
    own = [f"GET /v1/subscribers/{number}", f"GET /v1/accounts/{account}/statement", f"GET /v1/orders/{roaming}", f"POST /v1/orders/{sale.order}/cards"]
    for listener in [demo.listener("public", province) for province in ("44", "11", "51")]:
        for line in own:
            body = {"msisdn": number} if line.startswith("POST") else None
            listener.request_ok(line, session, body)
            nonexistent = re.sub(r"\d{4}(?=/|$)", "9876", line)
            theirs, none = (listener.request(target, sale.other[2], body)[:2] for target in (line, nonexistent))
            expect(line, (theirs[0], theirs), (404, none))
    demo.public.request_ok(own[0], demo.tokens["app"], headers={"mpss-session": session})
    opening = {"msisdn": "18922009999", "kind": "virtual", "payment_password": PASSWORD}
    expect("an account for another number", code_of(demo.public.request("POST /v1/accounts", session, opening)), FORBIDDEN)
    expect("the number as staff see it", demo.request_as("mei", own[0])["msisdn"], "189****0001")
    expect("the roaming order as home staff see it", demo.request_as("mei", own[2])["msisdn"], "189****0001")
    expect("finance in another province", code_of(demo.operator.request(own[2], demo.session("cai"))), (403, "not_your_province"))
    pages = PageClient(ListenerClient(demo.ready["portals"]["44"][0], "44", demo.ca))
    pages.go("/sign-in"), pages.go("/sign-in", msisdn=number, payment_password=PASSWORD)
    paths = ["/accounts", "/orders", f"/orders/{roaming}", f"/orders/{sale.order}", "/operator/sign-in"]
    expect("the subscriber's pages", [pages.go(path).status for path in paths], [200, 200, 200, 200, 404])
    _, account, session = demo.subscriber(3)
    demo.public.request_ok(f"PATCH /v1/accounts/{account}", None, {"payment_password": PASSWORD, "new_payment_password": "918273"})
    expect("a session after a password change", demo.listener("public", node=2).request("GET /v1/sessions/current", session).status, 401)


def test_partners_authenticate_over_tls(sale):
    demo, listener, sp = sale.demo, sale.demo.listener("sp"), sale.demo.users["zhu"]["sp_id"]
    demo.request_as("zhu", f"POST /v1/sps/{sp}/keys", {"key_id": "k", "algorithm": "hmac-sha256", "secret": "ab" * 32}, "an")
    path = f"/v1/sp/orders/{sale.order}"
    terms = f'("@method" "@target-uri");created={int(time.time())};keyid="{sp}/k";alg="hmac-sha256";nonce="{time.time_ns()}"'
    base = f'"@method": GET\n"@target-uri": {listener.url}{path}\n"@signature-params": {terms}'
    signature = base64.b64encode(hmac.digest(b"\xab" * 32, base.encode(), "sha256")).decode()
    listener.request_ok(f"GET {path}", headers={"signature-input": f"s={terms}", "signature": f"s=:{signature}:"})
    wsdl = "GET /isag/services/AmountCharging?wsdl"
    expect("the ISAG's WSDL", (f"{listener.url}/isag" in listener.request_ok(wsdl), demo.public.request(wsdl).status), (True, 404))
    payer = {"msisdn": sale.other[0], "account_kind": "virtual", "payment_password": PASSWORD}
    body = json.dumps(payer | {"order_number": "U1", "amount_fen": 100, "title": "tea"})

    def pay(*provinces):
        now = time.time_ns() // 10**6
        keys = [tomllib.loads((demo.data / f"{code}-1.toml").read_text())["upp"]["inbound_key"] for code in provinces]
        content = f"{now}\nPOST\n/v1/upp/payments\nU1\n{body}".encode()
        header = f"t={now}" + "".join(",v1=" + hmac.digest(bytes.fromhex(key), content, "sha256").hex() for key in keys)
        return demo.listener("sp", "00").request("POST /v1/upp/payments", None, body, {"idempotency-key": "U1", "mpss-signature": header}).status

    expect("a forwarded payment without and with the home province's key", (pay("00", "51"), pay("00", "44")), (401, 201))


def test_debits_between_provinces_need_a_signature_that_openssl_verifies(sale):
    demo, (number, _, session) = sale.demo, sale.other
    order = demo.buy(sale.other, demo.product("pay_per_use", "roaming", "51"), "51")
    payment = demo.public.request_ok(f"GET /v1/orders/{order}", session)["payment_id"]
    line = f"GET /v1/payments/{payment}/signature"
    until("the signature is in the journal", TIMEOUT, lambda: demo.operator.request(line, demo.session("shen")).status == 200)
    stored = demo.request_as("shen", line)
    for name, der in zip(("pay.pem", "ca.pem"), stored["certificates"], strict=True):
        Path(name).write_text(ssl.DER_cert_to_PEM_cert(base64.b64decode(der)))
    Path("base").write_text(stored["signature_base"]), Path("signature").write_bytes(bytes.fromhex(stored["signature"]))
    openssl = lambda line: run("openssl", *line.split())
    openssl(f"verify -CAfile {demo.ca} -untrusted ca.pem -verify_hostname pay.51.mpss.internal pay.pem")
    openssl("pkeyutl -verify -certin -inkey pay.pem -rawin -in base -sigfile signature")
    expect("the signed terms", stored["leaf"].split()[2:], [payment, order, number, "6000"])
    root = hashlib.sha256(b"\0" + stored["leaf"].encode()).digest()
    for side, sibling in (step.split(":") for step in stored["path"]):
        root = hashlib.sha256(b"\1" + (bytes.fromhex(sibling) + root if side == "left" else root + bytes.fromhex(sibling))).digest()
    expect("the path leads to the signed root", f'"mpss-root": {root.hex()}\n' in stored["signature_base"], True)

    path, listener = f"/peer/v1/payments/{payment}/capture", demo.listener("peer", certificate=demo.stolen_certificate("51", "n1"))
    def capture(signer="pay.51", to="44", tail=""):
        body, file = '{"serving":"51"}', demo.stolen_certificate(signer[-2:], signer[:-3], "ed25519")
        blocks = re.findall("BEGIN CERTIFICATE-----(.*?)-----", Path(file).read_text().replace("\n", ""))
        key = base64.b64decode(openssl(f"pkey -in {file} -pubout").splitlines()[1])[-32:].hex()
        terms = f'("@method" "@path" "mpss-to" "mpss-root");created={int(time.time())};keyid="{key}";alg="ed25519"'
        root = hashlib.sha256(f"\0{path} {hashlib.sha256(body.encode()).hexdigest()}".encode()).hexdigest()
        Path("base").write_text(f'"@method": POST\n"@path": /peer/v1/batch\n"mpss-to": {to}\n"mpss-root": {root}\n"@signature-params": {terms}')
        openssl(f"pkeyutl -sign -inkey {file} -rawin -in base -out signature")
        signature = base64.b64encode(Path("signature").read_bytes()).decode()
        headers = {"signature-input": f"s={terms}", "signature": f"s=:{signature}:", "mpss-certificates": ",".join(blocks[:2])}
        response = listener.request("POST /peer/v1/batch", None, json.dumps({"path": path, "headers": [], "body": body + tail}), headers)
        return json.loads(response.body)["status"] if response.status == 200 else response.status

    invalid = [listener.request(f"POST {path}", None, {"serving": "51"}).status, capture("pay.11"), capture("n1.51"), capture(to="11"), capture(tail=" ")]
    expect("a valid openssl signature, and invalid ones", (capture(), invalid), (200, [401] * 5))


def test_channel_certificate_counts_as_its_token_until_revoked(sale):
    demo, opening = sale.demo, {"msisdn": "18922009998", "kind": "virtual", "payment_password": PASSWORD}

    def listener(kind):
        Path("wap.pem").unlink(missing_ok=True)
        run(demo.binary, "ca", kind, "wap", "--config", f"{demo.data}/44-1.toml")
        return demo.listener("public", certificate="wap.pem")

    demo.request_as("wei", "PUT /v1/channels/wap", {"days": 1}, "an")
    listeners = listener("user"), listener("channel")
    expect("a user certificate with the channel's name, and the channel certificate", [listener.request("POST /v1/accounts", None, opening).status for listener in listeners], [401, 201])
    demo.request_as("wei", "POST /v1/tokens/wap/revoke")
    expect("after revocation", listeners[1].request("POST /v1/accounts", None, opening).status, 401)


# --- Staff sign-in and maker-checker approval ---------------------------------------------------------------


class Staff:
    """Staff sessions in the portal, and refunds that need approval."""

    def __init__(self, demo, oidc, screenshots):
        self.demo, self.oidc, self.screenshots = demo, oidc, screenshots
        self.buyer, self.product = demo.subscriber(4), demo.product("pay_per_use")

    def refund(self):
        order = self.demo.buy(self.buyer, self.product)
        return order, self.demo.request_as("mei", f"POST /v1/orders/{order}/refunds", {"amount": "60.00", "reason": "重复扣款"})["approval_id"]

    def refunded(self, order):
        return self.demo.public.request_ok(f"GET /v1/orders/{order}", self.buyer[2])["refunded"]

    def pages_of(self, name):
        pages, user = PageClient(self.demo.operator), self.demo.users[name]
        pages.go("/operator/sign-in")
        pages.go("/operator/sign-in", name=name, password=user["password"], one_time_code=one_time_code(user["totp"]))
        return pages


@pytest.fixture(scope="module")
def staff(demo, oidc, screenshots):
    return Staff(demo, oidc, screenshots)


def test_refund_needs_a_second_user_and_is_paid_once(staff):
    demo, (order, approval) = staff.demo, staff.refund()
    decision, via_oidc = f"POST /v1/approvals/{approval}/decision", PageClient(demo.operator)
    staff.oidc.sign_in(via_oidc, "mei@example.com")
    for pages in (staff.pages_of("mei"), via_oidc):
        pages.go("/operator/approvals")
        response = pages.go(f"/operator/approvals/{approval}", decision="approve")
        expect("approval by the maker", (response.status, 'role="alert" data-code="decided_by_maker"' in response.body), (422, True))
    token = demo.request_as("mei", "PUT /v1/tokens/mine", {"roles": ["service_1"], "days": 1})["secret"]
    expect("approval with the maker's token", code_of(demo.operator.request(decision, token, APPROVE)), (422, "decided_by_maker"))
    postings = demo.request_as("chen", f"GET /v1/approvals/{approval}")["postings"]
    expect("postings", sorted(posting["amount"] for posting in postings), ["-60.00", "60.00"])
    assign_role = lambda role: demo.request_as("an", "PUT /v1/users/chen", {"roles": [role], "company_account": "chen@example.com"}, "bao")
    assign_role("reviewer")
    expect("approval after the checker lost the role", code_of(demo.operator.request(decision, demo.session("chen"), APPROVE)), (403, "not_permitted"))
    assign_role("service_2")
    expect("refunded so far", staff.refunded(order), "0.00")
    with ThreadPoolExecutor(100) as threads:
        approve = lambda turn: code_of(demo.listener("operator", node=turn % 3).request(decision, demo.session("chen"), APPROVE))
        expect("100 approvals", collections.Counter(threads.map(approve, range(100))), {(200, None): 1, (422, "approval_decided"): 99})
    expect("refunded", staff.refunded(order), "60.00")
    lines = map(json.loads, demo.request_as("shen", f"GET /v1/audit?msisdn={staff.buyer[0]}")["lines"])
    found = [(line["outcome"], line["actor"], line["checker"]) for line in lines if line["action"] == "order.refund"]
    expect("audit records", found, [("requested", "mei", None), ("done", "mei", "chen")])
    approvals = demo.request_as("mei", f"GET /v1/orders/{order}")["approvals"]
    expect("maker and checker in the order", [(one["maker"], one["checker"]) for one in approvals], [("mei", "chen")])
    smsc = ListenerClient(tomllib.loads((demo.data / "44-1.toml").read_text())["outbox"]["sms_url"], "", None)
    numbers = {user["name"]: str(user["staff_number"]) for user in demo.request_as("wei", "GET /v1/users")["users"]}
    maker, checker = numbers["mei"], numbers["chen"]
    approvals = demo.public.request_ok(f"GET /v1/orders/{order}", staff.buyer[2])["approvals"]
    expect("the buyer sees staff numbers", [(one["maker"], one["checker"]) for one in approvals], [(maker, checker)])
    until("an SMS has the staff numbers", TIMEOUT, lambda: f"{order}的退款已由工号{maker}受理，并经工号{checker}复核" in str(smsc.request_ok(f"GET /simulator/sms/{staff.buyer[0]}")))
    stricter = {"version": 1, "finance_from": "900.00", "approval_ttl_ms": 3_600_000}
    demo.request_as("wei", "PUT /v1/approval-policy", stricter, "cai")
    expect("the policy", demo.request_as("cai", "GET /v1/approval-policy"), stricter)


def test_company_administrator_reads_only_the_own_company(demo):
    own, session = demo.users["hong"]["corporate_id"], demo.session("hong")
    listed = demo.request_as("hong", "GET /v1/corporate-customers")["customers"]
    expect("the listed companies", [customer["corporate_id"] for customer in listed], [own])
    status = lambda customer: demo.operator.request(f"GET /v1/corporate-customers/{customer}/members", session).status
    expect("the members of the own and of another company", [status(own), status("F20260101120000000-44-00001")], [200, 404])


def test_list_of_orders_shows_each_caller_only_its_part_and_is_audited(staff):
    demo, number = staff.demo, staff.buyer[0]
    own, order = demo.users["zhu"]["sp_id"], demo.buy(staff.buyer, staff.product)
    rows = lambda name, query="": demo.request_as(name, f"GET /v1/orders?{query}")["rows"]
    status = lambda line, name: demo.operator.request(line, demo.session(name)).status
    expect("the merchants in a merchant's list", {row["sp_id"] for row in rows("zhu")}, {own})
    for path in ("/v1/orders", "/v1/order-export"):
        hidden = ["sp=S20260101120000000-44-00001", "away=true", "account=virtual"]
        expect(f"a merchant's filters of {path}", [status(f"GET {path}?{query}", "zhu") for query in hidden], [403] * 3)
        expect(f"{path} for a reviewer and a company", [status(f"GET {path}", name) for name in ("hua", "hong")], [403, 403])
    demo.request_as("mei", f"GET /v1/orders/{order}")
    buyers = [rows(name, f"q={order}")[0].get("buyer") for name in ("mei", "zhu", "wei")]
    expect("the buyer for an agent, the merchant and an operator", buyers, ["189****0004", "189****0004", None])
    expect("an operator's search for a buyer", rows("wei", f"q={number}"), [])
    file = demo.request_as("cai", f"GET /v1/order-export?sp={own}&language=en")
    listed = [row["Order number"] for row in csv.DictReader(io.StringIO(file.removeprefix("\ufeff")))]
    expect("the order and its buyer's number in the file", (order in listed, number in file), (True, False))
    first = json.loads(demo.request_as("shen", f"GET /v1/audit?msisdn={number}")["lines"][0])["n"]
    records = map(json.loads, demo.request_as("shen", f"GET /v1/audit?after={first}")["lines"])
    exports = [record["actor"] for record in records if record["action"] == "order.list" and "export " in str(record["about"])]
    expect("the audited exports", exports, ["cai"])


def test_roles_see_their_own_pages_and_changes_await_approval(staff):
    demo, order = staff.demo, staff.demo.buy(staff.buyer, staff.product)
    seller, reviewer = staff.pages_of("zhu"), staff.pages_of("hua")
    paths = ["/review", "/review/applications", "/sp", f"/sp/orders/{order}", "/sp/keys"]
    expect("the reviewer's pages", [reviewer.go(path).status for path in paths], [200, 200, 404, 404, 404])
    expect("the SP's pages", [seller.go(path).status for path in paths], [404, 404, 200, 200, 200])
    key = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb"
    seller.go(re.search(r'href="(/tasks/set_sp_key\?id=[\w-]+)', seller.go("/sp/keys").body)[1])
    expect("a new key", key in seller.go("/tasks/set_sp_key", key_id="a", algorithm="ed25519", public_key=key).body, True)
    demo.request_as("hua", "POST /v1/sps", {"name": "another", "webhook_url": "https://another.example/"}, "lin")
    other = demo.request_as("hua", "GET /v1/sps")["sps"][-1]["sp_id"]
    expect("another SP's keys", demo.operator.request(f"GET /v1/sps/{other}/keys", demo.session("zhu")).status, 404)
    funds = {"amount": "1.00", "direction": "in", "by": "jin"}
    expect("a request in another user's name", code_of(demo.operator.request(f"POST /v1/sps/{other}/prize-pool", demo.session("cai"), funds))[1], "unknown_field")
    change = ("POST /v1/cluster/members", demo.session("wei"), {"change": "change_voters", "voters": [1, 2, 3]}, {"idempotency-key": "v"})
    approval = demo.operator.request_ok(*change)["approval_id"]
    expect("a membership change, repeated before approval", demo.operator.request(*change).status, 202)
    demo.request_as("yun", f"POST /v1/approvals/{approval}/decision", APPROVE)
    expect("after its approval", [demo.listener("operator", node=node).request(*change).status for node in range(3)], [200] * 3)


@pytest.mark.parametrize(("width", "language"), [(240, "zh-CN"), pytest.param(1440, "en", marks=pytest.mark.full)])
def test_user_enrols_by_qr_code_signs_in_and_approves(request, staff, width, language):
    demo, name, password, (order, approval) = staff.demo, f"new-{width}", "correct horse battery", staff.refund()
    added = demo.request_as("an", f"POST /v1/users/{name}", {"roles": ["service_2"]}, "bao")
    makers, approvers = (demo.request_as(officer, f"GET /v1/approvals/{added['approval_id']}")["approver_code"] for officer in ("an", "bao"))
    link, maker = added["secret"], PageClient(demo.operator)
    maker.go(link)
    alone = maker.go("/operator/enrol", name=name, password=password, password_again=password, code=one_time_code(maker.hidden["totp"], 1))
    expect("the maker with the link alone", (makers, alone.status), (None, 422))
    browser = Browser(os.getcwd(), width, 700, language, staff.screenshots)
    request.addfinalizer(browser.close)
    browser.open(demo.operator.url + link)
    browser.screenshot("enrol")
    secret = urllib.parse.parse_qs(urllib.parse.urlsplit(browser.scanned()[0]).query)["secret"][0]
    browser.fill("main", approver_code=approvers, password=password, password_again=password, code=one_time_code(secret, 1))
    browser.press("main button")
    browser.screenshot("recovery-codes")
    expect("recovery codes, and the link again", (len(browser.find("ol code")), demo.operator.request(f"GET {link}").status), (10, 422))
    request_link = f"{demo.operator.url}/operator/approvals?id={approval}"
    browser.open(request_link)
    browser.screenshot("sign-in")
    code = one_time_code(secret, 1)
    browser.fill("main", name=name, password=password, one_time_code=code)
    browser.press("main button")
    expect("the page after the sign-in", browser.driver.current_url, request_link)
    browser.screenshot("waiting")
    again = demo.listener("operator", node=1).request("POST /v1/staff-sessions", None, {"name": name, "password": password, "code": code})
    expect("the same code at another node", code_of(again), (422, "sign_in_refused"))
    browser.press(f"#{approval} button[value=approve]")
    browser.screenshot("approved")
    expect("refunded", staff.refunded(order), "60.00")
    copied = {"cookie": "; ".join(f"{cookie['name']}={cookie['value']}" for cookie in browser.driver.get_cookies())}
    at_nodes = lambda: [demo.listener("operator", node=node).request("GET /operator/approvals", headers=copied).status for node in range(3)]
    expect("the copied cookie", at_nodes(), [200] * 3)
    browser.press("header button")
    expect("after signing out", at_nodes(), [401] * 3)


@pytest.mark.parametrize(
    ("width", "language", "stride"),
    [(1440, "en", 4), pytest.param(1440, "en", 1, marks=pytest.mark.full), pytest.param(390, "zh-CN", 1, marks=pytest.mark.full)],
)
def test_console_pages_are_accessible_and_refresh_themselves(request, staff, width, language, stride):
    """Opens every page, and runs axe-core on one page in `stride`: it is slow, and the pages share their components."""
    demo, seen = staff.demo, set()
    browser = Browser(os.getcwd(), width, 900, language, staff.screenshots, has_scripts=True)
    request.addfinalizer(browser.close)
    sp, order = demo.users["zhu"]["sp_id"], demo.buy(staff.buyer, staff.product)
    # Pages that no sidebar links to.
    details = {
        "hua": [],
        "gui": ["/tasks/add_blocklist_entry"],
        "mei": [f"/service/subscribers/{staff.buyer[0]}", f"/operator/orders/{order}"],
        "zhu": [f"/sp/orders/{order}", f"/sp/products/{staff.product}"],
        "shen": ["/users/cai", f"/merchants/products/{staff.product}", "/audit/changes?kind=user&object=mei", "/statistics?rows=sp&columns=channel"],
        "wei": ["/tokens/counter", f"/merchants/{sp}", f"/merchants/{sp}/webhooks", "/cluster?replace=1", "/alarms/runbooks/no_leader", "/search?for=a", "/tasks/add_channel"],
    }
    for name, paths in details.items():
        browser.driver.delete_all_cookies()
        browser.open(demo.operator.url)
        browser.fill("main", name=name, password=demo.users[name]["password"], one_time_code=demo.users[name]["recovery_codes"].pop())
        browser.press("main button")
        for page in browser.console_pages() + [demo.operator.url + path for path in paths]:
            if page not in seen:
                seen.add(page)
                browser.open(page)
                browser.screenshot(re.sub(r"\W+", "-", page.removeprefix(f"{demo.operator.url}/")))
                expect(f"errors on {page}", len(browser.find("[role=alert][data-code]")), 0)
                if len(seen) % stride == 0:
                    expect(f"accessibility violations of {page}", browser.violations(), [])
    expect("the requested origins", browser.origins, {demo.operator.url})

    browser.open(f"{demo.operator.url}/cluster")
    content, title = browser.attribute("#content", "innerHTML"), browser.one("h1")
    demo.buy(staff.buyer, staff.product)
    until("the page shows the new log index", TIMEOUT, lambda: browser.attribute("#content", "innerHTML") != content)
    expect("the page was reloaded", browser.is_stale(title), False)


def test_sp_with_plaintext_or_internal_webhook_is_refused(demo):
    for url in ("http://sp.example/", "https://127.0.0.1:1/admin?x=1", "https://0xa.1/"):
        response = demo.operator.request("POST /v1/sps", demo.session("hua"), {"name": "inside", "webhook_url": url})
        expect(url, code_of(response), (400, "invalid_url"))


def test_oidc_sign_in_refuses_unknown_accounts_and_forged_tokens(staff):
    oidc, pages = staff.oidc, lambda: PageClient(staff.demo.operator)
    status = lambda *options: oidc.sign_in(pages(), "chen@example.com", *options)
    expect("a registered account, also after a key rotation", [status(), status(({}, oidc.listed))], [200, 200])
    expect("an unregistered account", oidc.sign_in(pages(), "eve@example.com"), 422)
    for claim, value in {"nonce": "x", "aud": "x", "iss": "https://x", "exp": 1}.items():
        expect(f"another {claim}", status(({claim: value}, oidc.listed)), 422)
    expect("an unpublished key, and a different browser", [status(({}, oidc.unlisted)), status(None, pages())], [422, 422])


def test_link_survives_an_oidc_sign_in(staff):
    """The start page has the status 200, and the linked page 404."""
    pages = PageClient(staff.demo.operator)
    form = pages.go("/service/work-orders/K20260101120000000-44-00001?view=all")
    start = re.search(r'href="(/operator/sso[^"]*)"', form.body)[1]
    expect("the form, and the linked page", (form.status, staff.oidc.sign_in(pages, "chen@example.com", start=start)), (401, 404))


def test_oidc_sign_in_works_with_a_provider_that_accepts_only_client_secret_post(staff, monkeypatch):
    monkeypatch.setattr(staff.oidc, "accepts_only_post", True)
    expect("the sign-in", staff.oidc.sign_in(PageClient(staff.demo.operator), "chen@example.com"), 200)


# --- The permission table and tokens ------------------------------------------------------------------------


def test_every_operation_follows_the_permission_table_for_every_caller(sale):
    """Changes are sent with a body that is not JSON, so a permitted request is recognizable and still has no effect."""
    demo = sale.demo
    permissions = {entry["permission"]: entry for entry in json.loads(cli(demo.binary, "admin permissions --json")[1])}
    paths = demo.public.request_ok("GET /openapi.json?audience=all")["paths"]
    operations = [(method.upper(), path, operation) for path, item in paths.items() for method, operation in item.items()]
    homes = {user["roles"][0]: (name, province) for province in ("00", "44") for name, user in demo.ready["users"][province].items()}
    # Each caller: its kinds in the permission table, its credential, the listener for that credential, and its province.
    callers = [({role}, demo.session(*home), "operator", home[1]) for role, home in homes.items()]
    callers += [({"auditor", "token"}, demo.tokens["nightly"], "operator", "44"), (set(), None, None, "44")]
    callers += [({"subscriber"}, subscriber[2], "public", "44") for subscriber in (sale.owner, sale.other)]
    callers += [({"channel"}, demo.tokens["app"], "public", "44"), ({"channel", "agent"}, demo.tokens["counter"], "public", "44")]
    till = {"name": "收银台", "kind": "device", "product_id": demo.product("pay_per_use")}
    callers += [({"terminal"}, demo.request_as("zhu", f"POST /v1/sps/{demo.users['zhu']['sp_id']}/terminals", till)["secret"], "public", "44")]

    def expected_results(kinds, is_authenticated, rules):
        # A till's token is refused even where no credential is needed. Only the health checks ignore it.
        is_confined = "terminal" in kinds and is_authenticated and rules[0]["permission"] != "health.read"
        if any("anonymous" in rule["others"] for rule in rules) and not is_confined:
            return {"admitted"} if is_authenticated or not kinds else {"admitted", 401}
        # The operations of a till do not look at a subscriber's session.
        if not is_authenticated or "subscriber" in kinds and [rule["permission"] for rule in rules] == ["till.use"]:
            return {401}
        # A decision by a token passes the HTTP layer, and the state machine refuses it.
        rules = [rule for rule in rules if "token" not in kinds or not rule["needs_user"] or rule["permission"] == "approval.decide"]
        return {"admitted"} if any(kinds & {*rule["initiators"], *rule["others"]} for rule in rules) else {403}

    def cells(caller):
        kinds, token, own_listener, province = caller
        listeners = {name: demo.listener(name, province, callers.index(caller) % 3) for name in ("public", "sp", "operator")}
        for listener in listeners.values():
            listener.keep_alive = True
        for method, path, operation in operations:
            row = ID_PREFIXES.get((path + "/").split("/")[2], "x") + f"20260101120000000-{province}-00001"
            line = f"{method} " + re.sub(r"\{\w+\}", row, path.replace("{msisdn}", sale.owner[0]))
            line += f"?msisdn={sale.owner[0]}" if path == "/v1/sms" else ""
            for name, listener in listeners.items():
                status, code = code_of(listener.request(line, token, None if method == "GET" else "?"))
                # The start page redirects a browser to the sign-in page.
                got = "no route" if code == "unknown_route" else {401: 401, 303: 401, 403: 403, 500: 500}.get(status, "admitted")
                rules = [permissions[permission] for permission in operation["x-mpss-permission"]]
                # The collections of all companies need the same permission as those of one, but are only for staff.
                if "corporate" in kinds and path == "/v1/corporate-collections":
                    rules = []
                is_right = got in (expected_results(kinds, name == own_listener, rules) if name in operation["x-mpss-listener"] else {"no route"})
                yield None if is_right else f"{kinds} {line} at {name}: {status} {code}"

    with ThreadPoolExecutor(len(callers)) as threads:
        found = sum(threads.map(lambda caller: list(cells(caller)), callers), [])
    expect("cells that differ from the table", [cell for cell in found if cell][:20], [])


def test_tokens_are_restricted_revoked_and_rate_limited(sale):
    """Suspends a user, so it follows the test that needs a session of every role."""
    demo, line = sale.demo, "GET /v1/trial-balance"
    make = lambda network: demo.request_as("cai", "PUT /v1/tokens/books", {"roles": ["finance"], "days": 1, "from": [network]})["secret"]
    at_nodes = lambda token: [demo.listener("operator", node=node).request(line, token).status for node in range(3)]
    expect("from another network", at_nodes(make("10.44.9.0/24")), [401] * 3)
    token = make("127.0.0.0/8")
    expect("from the allowed network", at_nodes(token), [200] * 3)
    demo.request_as("wei", "POST /v1/tokens/books/revoke")
    expect("after revocation", at_nodes(token), [401] * 3)
    session = demo.session("jin")
    demo.request_as("wei", "POST /v1/users/jin/suspend")
    expect("a suspended user", at_nodes(session), [401] * 3)
    with ThreadPoolExecutor(20) as threads:
        headers = {"content-type": "application/json", "idempotency-key": "k"}
        guess = lambda _: demo.operator.request_once("POST", "/v1/staff-sessions", {"name": "x", "password": "x", "code": "x"}, headers)
        throttled = [response for response in threads.map(guess, range(20)) if response.status == 429 and response.headers["retry-after"]]
    expect("some password guesses are rate limited", bool(throttled), True)


def test_clearing_command_finds_the_provinces_in_agreement(demo):
    code, *output = cli(demo.binary, f"finance clearing --url {demo.operator.url}", MPSS_TOKEN=demo.tokens["nightly"], MPSS_CA=demo.ca)
    expect(f"mpss finance clearing: {output}", (code, output[0].count("nets to zero")), (0, 3))


# --- The audit log ------------------------------------------------------------------------------------------


RECORD_KINDS = {("subscriber.read", "read"), ("policy.set", "refused"), ("user.sign_in", "refused"), ("user.role", "done")}


def root_of(lines):
    """RFC 6962, section 2.1."""
    if len(lines) == 1:
        return hashlib.sha256(b"\0" + lines[0]).digest()
    half = 1 << (len(lines) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + root_of(lines[:half]) + root_of(lines[half:])).digest()


def head_of(lines):
    return f"44.mpss.internal/audit\n{len(lines)}\n{base64.b64encode(root_of(lines)).decode()}\n"


class Audit:
    """An export of the audit log of province 44, with its `directory` and `lines`."""

    def __init__(self, demo):
        self.demo = demo
        keys = [self.mpss(f"admin audit key --config {demo.data}/{province}-1.toml")[1] for province in ("00", "11", "51")]
        self.witnesses = " ".join(f"--witness {key}" for key in keys)

    def mpss(self, line):
        demo = self.demo
        return cli(demo.binary, line, MPSS_URL=demo.operator.url, MPSS_TOKEN=demo.tokens["nightly"], MPSS_CA=demo.ca)

    def verify(self):
        return self.mpss(f"admin audit verify {self.directory} {self.witnesses}")

    def export(self):
        attempts = itertools.count()

        def cosigned():
            self.directory = Path(f"export-{next(attempts)}")
            expect("mpss admin audit export", self.mpss(f"admin audit export {self.directory}")[::2], (0, ""))
            # An export ends at the newest checkpoint, which may be older than the newest records.
            self.lines = (self.directory / "lines.jsonl").read_bytes().splitlines()
            kinds = {(record["action"], record["outcome"]) for record in map(json.loads, self.lines)}
            return RECORD_KINDS <= kinds and len(self.lines) > 50 and self.verify()[0] == 0

        until(f"a checkpoint that all witnesses have cosigned covers {RECORD_KINDS}", TIMEOUT, cosigned)


@pytest.fixture(scope="module")
def audit(demo, sale):
    """Adds an audit record of each kind that the tests look for, and exports the log."""
    for _ in range(50):
        demo.request_as("mei", f"GET /v1/subscribers/{sale.owner[0]}")
    demo.operator.request("PUT /v1/policy", demo.session("mei"), demo.request_as("cai", "GET /v1/policy"))
    demo.operator.request("POST /v1/staff-sessions", None, {"name": "lin", "password": "wrong", "code": "000000"})
    demo.request_as("an", "PUT /v1/users/chen", {"roles": ["service_2"], "company_account": "chen@example.com"}, "bao")
    audit = Audit(demo)
    audit.export()
    return audit


def test_audit_export_is_canonical_masked_and_complete(audit):
    read = [json.loads(line) for line in audit.lines]
    canonical = [json.dumps(line, sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode() for line in read]
    expect("canonical lines", canonical == audit.lines, True)
    expect("records with an unmasked phone number", [line for line in audit.lines if b'"1892200' in line], [])
    seen = {(line["action"], line["outcome"]) for line in read}
    expect("missing kinds of record", RECORD_KINDS - seen, set())
    code, output, _ = audit.mpss(f"admin audit export part --since {read[40]['at']} --until {read[50]['at']}")
    expect(f"a partial export: {output}", (code, "(numbers 1 to" in output), (0, False))


def test_witness_refuses_a_diverging_audit_log(audit):
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    demo = audit.demo
    key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(tomllib.loads((demo.data / "44-1.toml").read_text())["audit"]["key"]))
    key_id = bytes.fromhex((audit.directory / "keys.pem").read_text().split("+")[1])
    witness = demo.listener("peer", "00", certificate=demo.stolen_certificate("44", "n1"))

    def submit(lines, after):
        signature = base64.b64encode(key_id + key.sign(head_of(lines).encode())).decode()
        note, leaves = f"{head_of(lines)}\n— 44.mpss.internal/audit {signature}\n", [root_of([line]).hex() for line in lines[after:]]
        return witness.request("POST /peer/v1/audit-checkpoints", None, {"checkpoint": note, "after": after, "leaves": leaves})

    other = [b"{}"] + audit.lines[1:]
    expect("one line changed", code_of(submit(other, len(other))), (422, "audit_log_diverged"))
    alarm = next(line for line in (demo.data / "mpss.log").read_text().splitlines() if "audit log has diverged" in line)
    logged = dict(re.findall(r"(\w+)=(\w+)", alarm))
    expect("the claimed tree", (int(logged["claimed_size"]), logged["claimed_root"]), (len(other), root_of(other).hex()))
    expect("the witnessed tree", (int(logged["witnessed_size"]) >= len(other), len(logged["witnessed_root"])), (True, 64))
    if logged["witnessed_size"] == logged["claimed_size"]:
        expect("the witnessed root", logged["witnessed_root"], root_of(audit.lines).hex())
    longer = other + [b"{}"] * 200
    # The real log grows meanwhile, so the witness's current size is queried first.
    until("a longer diverging log is refused", TIMEOUT, lambda: submit(longer, submit(longer, len(longer)).body["size"]).status == 422)
    demo.request_as("an", "POST /v1/witnessed/44/restart", None, "bao", "11")
    metrics = demo.listener("metrics", "00").request_ok("GET /metrics").splitlines()
    assert any(line.startswith("mpss_audit_logs_diverged_total{") for line in metrics)


def test_audit_export_verifies_with_the_nodes_stopped(audit):
    from cryptography.hazmat.primitives.serialization import load_pem_public_key

    audit.demo.terminate()
    head, signatures = (audit.directory / "checkpoints").read_text().split("\n\n")
    expect("the head by hashlib", head_of(audit.lines), head + "\n")
    blocks = (audit.directory / "keys.pem").read_text().split("mpss.internal")[1:]
    for signature, block in zip(signatures.splitlines(), blocks, strict=True):
        load_pem_public_key(block.encode()).verify(base64.b64decode(signature.split()[2])[4:], f"{head}\n".encode())
    expect("exit code", audit.verify()[0], 0)


def test_tampering_with_the_audit_export_is_found_with_its_line(audit):
    """Removed, swapped, added and truncated lines, and 100 flipped bits. This damages the export."""
    lines, rng = audit.lines, random.Random(1)
    cases = [(lines[:7] + lines[8:], 7), (lines[:7] + [lines[8], lines[7]] + lines[9:], 7), (lines[:7] + [b"{}"] + lines[7:], 7)]
    cases += [(lines + [b"{}"], len(lines)), (lines[:-10], len(lines) - 10)]
    for index in rng.choices(range(len(lines)), k=100):
        line = bytearray(lines[index])
        line[rng.randrange(len(line))] ^= 1 << rng.randrange(8)
        cases.append((lines[:index] + [line] + lines[index + 1 :], index))
    for changed, index in cases:
        (audit.directory / "lines.jsonl").write_bytes(b"\n".join(changed) + b"\n")
        code, _, output = audit.verify()
        expect(output, (code, f"line {index + 1} (" in output), (1, True))
    (audit.directory / "proof").write_text("\n".join(["0", *(root_of([line]).hex() for line in changed)]))
    expect("with a matching forged proof", "do not match the signed root" in audit.verify()[2], True)
