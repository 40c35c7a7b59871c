"""A national platform and two provinces with production settings, and the decrypted traffic between them."""

import collections
import contextlib
import hashlib
import hmac
import itertools
import json
import re
import time
import uuid
from pathlib import Path

import pytest
from stdnum.cn import ric

from support.checks import TIMEOUT, expect, json_server, until
from support.compliance import FIRST_DAY, ID_PREFIX, MERCHANT, NAME, SOURCES, accept_orders, simulate
from support.plaintext import occurrences
from support.production import CA, METRICS, PARTNERS, PORTAL, ProductionNation
from support.secure_demo import PASSWORD, ListenerClient, PageClient, cli, code_of
from support.wiretap import PROXY, Wiretap

PLATFORM, HOME, AWAY = "00", "44", "51"
BLOCKS = {HOME: 1892200, AWAY: 1898000}
# A wallet's first balance, the price of every product, and the balance after one purchase.
CASH, PRICE, REST = "100.00", "3.00", "97.00"
WRONG_PASSWORD, PASSWORD_FAILURES_MAX = "480213", 5
KEYS = {"sms": "1a" * 32, "ismp": "2b" * 32}
SETTINGS = {
    # The directory would publish the nodes' own addresses, which bypass the proxies.
    "nation.directory": "settings",
    "nation.report_ms": 500,
    "alarms.interval_ms": 1_000,
    "identity.timeout_ms": 10_000,
    "portal.address_requests_per_second": 0,
    "http.address_failures_max": 100_000,
    "outbox.sms_inbound_key": KEYS["sms"],
    "rails.ismp_inbound_key": KEYS["ismp"],
    "ivr.state_key": "3c" * 32,
    "ivr_gateways.city.key": "4d" * 32,
}
Product = collections.namedtuple("Product", "id code")


def merchant(url, headers, body):
    if "bill_query" in json.loads(body):
        return 200, {"bill": {"status": "due", "amount": PRICE, "payer": "李*", "period": "2026-10"}}
    return accept_orders(url, headers, body)


class Site:
    """Three groups of one node, each with a merchant. The owner of `early` was verified before the groups first met."""

    def __init__(self, mpss, stack):
        self.mpss, self.serials, self.products = mpss, itertools.count(1), {}
        self.smsc, self.ismp, self.identity = (simulate(mpss, stack, kind) for kind in ("sms", "ismp", "identity"))
        settings = SETTINGS | {"rails.ismp_url": self.ismp.url, "identity.url": self.identity.url}
        self.nation = ProductionNation(mpss, stack, [PLATFORM, HOME, AWAY], f"{self.smsc.url}/messages", FIRST_DAY, settings, PROXY)
        self.staff, self.wiretap = self.nation.staff, Wiretap(self.nation)
        self.early, self.early_id_number = Subscriber(self), self.new_id_number()
        self.early.verify(self.early_id_number)
        self.early_code = self.early.customer_code()
        for code in self.staff:
            self.wiretap.open(code)
        webhook_url = json_server(merchant)
        self.sps = {code: staff.add_sp(MERCHANT, webhook_url) for code, staff in self.staff.items()}
        self.wait_for_publications()

    def new_id_number(self):
        body = f"{ID_PREFIX}{next(self.serials):03}"
        return body + ric.calc_check_digit(body + "0")

    def user(self, code, role, number=1):
        staff, name = self.staff[code], f"{role.split()[0]}-{number}"
        return staff.user(name) if name in staff.sessions else staff.add_user(name, role)

    def read(self, code, path):
        return self.staff[code].request_as(self.staff[code].wei, f"GET {path}")

    def run(self, code, line):
        """Runs an `mpss` command as a group's operator, and returns its exit code, standard output and standard error."""
        return cli(self.mpss, line, **self.staff[code].wei)

    def approved(self, code, line, role):
        """Runs a command of a group's operator, which a user with `role` approves."""
        staff = self.staff[code]
        approval = re.search(r"(\S+) awaits approval", staff.cli(line, **staff.wei)[1])[1]
        expect(f"the approval of mpss {line}", staff.approve(self.user(code, role), approval)["status"], "done")

    def product(self, seller, scope=None, application="pay_per_use"):
        """By default, returns a product that `seller` sells to subscribers of `HOME`."""
        scope = scope or {PLATFORM: "national", HOME: "local", AWAY: "roaming"}[seller]
        staff, key = self.staff[seller], (seller, scope, application)
        if key not in self.products:
            product = staff.add_product(self.sps[seller], PRICE, scope, application)
            self.products[key] = Product(product, staff.request_as(staff.reviewers[0], f"GET /v1/products/{product}")["product_code"])
            self.wait_for_publications()
        return self.products[key]

    def groups(self, at=PLATFORM):
        return {group["province"]: group for group in self.read(at, "/v1/nation")["groups"]}

    def wait_for_publications(self):
        def have_arrived():
            status = self.read(PLATFORM, "/v1/nation")
            return [group["publication"] for group in status["groups"] if group["nodes_up"]] == [status["publication"]] * 3

        until("all groups have all publications", TIMEOUT, have_arrived)

    def wait_for_alarm(self, code, name, objects):
        raised = lambda: [alarm["object"] for alarm in self.read(code, "/v1/alarms")["alarms"] if alarm["name"] == name and not alarm["cleared_at"]]
        until(f"{code} has the alarm {name} for {objects}", TIMEOUT, lambda: raised() == objects)

    def send_as_partner(self, code, path, body):
        """Sends a signed request of the SMSC or the ISMP."""
        now, key, text = int(time.time() * 1000), uuid.uuid4().hex, json.dumps(body)
        mac = hmac.new(bytes.fromhex(KEYS[path.split("/")[2]]), f"{now}\nPOST\n{path}\n{key}\n{text}".encode(), hashlib.sha256)
        headers = {"idempotency-key": key, "mpss-signature": f"t={now},v1={mac.hexdigest()}"}
        self.nation.client(code, 1, PARTNERS).request_ok(f"POST {path}", None, text, headers)

    def look_up(self, msisdn, field):
        """Returns a field of each group's entry for a number."""
        return {code: staff.public.request_ok(f"GET /v1/number-plan/{msisdn}")[field] for code, staff in self.staff.items()}

    @contextlib.contextmanager
    def killed(self, code):
        self.wiretap.close(code)
        self.nation.processes[code, 1].kill()
        try:
            yield
        finally:
            self.nation.start(code, 1)
            self.nation.wait_until_ready()
            self.wiretap.open(code)


class Subscriber:
    """A signed-in subscriber with `CASH` in the wallet, whose phone is in the province `location`."""

    def __init__(self, site, home=HOME, location=AWAY, msisdn=None):
        self.site, self.home, self.public = site, home, site.staff[home].public
        self.msisdn = msisdn or f"{BLOCKS[home]}{next(site.serials):04}"
        self.credentials = {"msisdn": self.msisdn, "payment_password": PASSWORD}
        site.staff[home].open_account(self.msisdn, cash=CASH)
        self.session = self.public.request_ok("POST /v1/sessions", None, self.credentials)["token"]
        self.travel(location)

    def travel(self, province):
        self.site.ismp.request_ok(f"PUT /simulator/ismp/lines/{self.msisdn}/location", None, {"province": province})

    def verify(self, id_number):
        citizen = {"name": NAME, "sources": SOURCES["basic"], "msisdns": [self.msisdn]}
        self.site.identity.request_ok(f"PUT /simulator/identity/citizens/{id_number}", None, citizen)
        document = {"full_name": NAME, "id_number": id_number, "valid_until": "2040-01-31"}
        self.public.request_ok(f"POST /v1/subscribers/{self.msisdn}/identity-verifications", self.session, document)

    def customer_code(self):
        return self.public.request_ok(f"GET /v1/subscribers/{self.msisdn}/identity", self.session)["customer_code"]

    def balance(self):
        return self.public.request_ok(f"GET /v1/subscribers/{self.msisdn}", self.session)["accounts"][0]["balance"]

    def purchase(self, product):
        return self.credentials | {"product_id": product.id, "quantity": 1, "price": PRICE, "channel": "app"}

    def order(self, product, at=None, key=None, **fields):
        public = self.site.staff[at or self.home].public
        return public.request("POST /v1/orders", None, self.purchase(product) | fields, key and {"idempotency-key": key})

    def buy(self, *arguments, **options):
        """Returns the id of an order once it is delivered."""
        placed = self.order(*arguments, **options)
        expect(f"the purchase: {placed.body}", placed.status, 201)
        return self.wait_for_delivery(placed.body["order_id"])

    def wait_for_delivery(self, order):
        found = self.public.request_ok(f"GET /v1/orders/{order}", self.session, headers={"prefer": "wait=50"})
        expect(f"the order {found}", found["status"], "delivered")
        return order

    def wallet(self):
        """Returns a client that is signed in to the home province's portal."""
        pages = PageClient(self.site.nation.client(self.home, 1, PORTAL))
        pages.go("/sign-in")
        expect("the sign-in", pages.go("/sign-in", **self.credentials).status, 200)
        return pages


@pytest.fixture(scope="module")
def site(mpss):
    with contextlib.ExitStack() as stack:
        yield Site(mpss, stack)


@pytest.fixture
def buyer(site):
    """A subscriber of `HOME` who is visiting `AWAY`."""
    return Subscriber(site)


# --- Passwords ----------------------------------------------------------------------------------------------


def passwords_in(traffic):
    """Returns each password, and each field of an encrypted one, with its direction."""
    found = occurrences([PASSWORD, WRONG_PASSWORD, "encrypted_password"], traffic)
    # Six digits may occur by chance within a time, an id or a digest.
    stands_alone = lambda direction, text: re.search(f"(?<![0-9a-f]){text}(?![0-9a-f])".encode(), traffic[direction])
    return {(direction, text) for direction, text, encoding in found if encoding != "UTF-8" or stands_alone(direction, text)}


def api(site, buyer, seller):
    buyer.buy(site.product(seller))


def batch(site, buyer, seller):
    line = {"request_id": uuid.uuid4().hex, "body": buyer.purchase(site.product(seller))}
    done = buyer.public.request_ok("POST /v1/order-batches", site.staff[HOME].app, {"requests": [line]})
    expect(f"the accepted lines of {done}", done["accepted"], 1)


def portal(site, buyer, seller):
    pages, path = buyer.wallet(), f"/products/{site.product(seller).id}"
    expect("the product's page", pages.go(path).status, 200)
    paid = pages.go(f"{path}/buy", account_kind="virtual", quantity="1", payment_password=PASSWORD)
    expect(f"the order's page: {paid.body}", paid.status, 200)


def sign(site, buyer, seller):
    sp = site.sps[seller]
    terms = {"kind": "sign", "name": "东门", "product_id": site.product(seller, "local").id, "roaming_product_id": site.product(seller).id}
    terminal = site.staff[seller].request_as(site.user(seller, f"sp --sp {sp}"), f"POST /v1/sps/{sp}/terminals", terms)["terminal_id"]
    buyer.public.request_ok(f"POST /v1/signs/{terminal}/payments", None, buyer.credentials | {"amount": PRICE})


def bill(site, buyer, seller):
    buyer.buy(site.product(seller, application="bill_payment"), bill_number="20261001", bill_amount=PRICE)


def sms(site, buyer, seller):
    site.send_as_partner(HOME, "/v1/sms/inbound", {"from": buyer.msisdn, "text": f"DG {site.product(seller).code} {PRICE} {PASSWORD}"})


def voice(site, buyer, seller):
    gateway = f"--node-url {site.nation.client(HOME, 1, PARTNERS).url} --config {HOME}/node-1.toml"
    print(*site.nation.cli(f"simulate voice {gateway} --msisdn {buyer.msisdn} 2 5 {site.product(seller).code} 9 {PASSWORD}"))


@pytest.mark.parametrize(("channel", "seller"), [*itertools.product([api, batch, portal, bill, sms, voice], [AWAY, PLATFORM]), (sign, AWAY)])
def test_password_entered_at_home_pays_another_group_and_stays_at_home(site, buyer, channel, seller):
    mark = site.wiretap.mark()
    channel(site, buyer, seller)
    until("the wallet is debited", TIMEOUT, lambda: buyer.balance() == REST)
    [account] = buyer.public.request_ok(f"GET /v1/subscribers/{buyer.msisdn}", buyer.session)["accounts"]
    statement = buyer.public.request_ok(f"GET /v1/accounts/{account['account_id']}/statement", buyer.session)
    [order] = set(re.findall(rf"O\d{{17}}-{seller}-\d{{5}}", json.dumps(statement)))
    buyer.wait_for_delivery(order)

    traffic = site.wiretap.traffic(mark)
    recorded = {direction for direction, *_ in occurrences([buyer.msisdn], traffic)}
    expect("the directions that lack the buyer's number", {f"{HOME} to {seller}", f"{seller} to {HOME}"} - recorded, set())
    expect("the passwords in the traffic", passwords_in(traffic), set())


def test_password_entered_in_another_province_is_found_on_its_way_home(site, buyer):
    mark = site.wiretap.mark()
    site.staff[AWAY].public.request_ok("POST /v1/sessions", None, buyer.credentials)
    expect("a sign-in", passwords_in(site.wiretap.traffic(mark)), {(f"{AWAY} to {HOME}", PASSWORD)})
    mark = site.wiretap.mark()
    buyer.buy(site.product(AWAY), at=AWAY)
    expect("a purchase", passwords_in(site.wiretap.traffic(mark)), {(f"{AWAY} to {HOME}", "encrypted_password")})


# --- Repeated orders ----------------------------------------------------------------------------------------

# The seller, and the groups that receive a request and its repetition.
ROUTES = [(seller, *route) for seller in (AWAY, PLATFORM) for route in ((HOME, seller), (seller, HOME), (HOME, HOME))]
each_route = pytest.mark.parametrize(("seller", "first", "second"), ROUTES)


@each_route
def test_order_repeated_at_home_or_at_the_seller_is_debited_once(site, buyer, seller, first, second):
    orders = {buyer.buy(site.product(seller), at, "once") for at in (first, second, first)}
    expect("the number of orders, and the balance", (len(orders), buyer.balance()), (1, REST))


@each_route
def test_order_repeated_with_wrong_passwords_stays_hidden_and_locks_the_password(site, buyer, seller, first, second):
    product = site.product(seller)
    order = buyer.buy(product, first, "guessed")
    headers = {"content-type": "application/json", "idempotency-key": "guessed"}
    repeat = lambda password: site.staff[second].public.request_once("POST", "/v1/orders", buyer.purchase(product) | {"payment_password": password}, headers)
    guesses = [repeat(str(int(WRONG_PASSWORD) + number)) for number in range(PASSWORD_FAILURES_MAX)]
    expect("the guesses before the lock", {code_of(guess)[1] for guess in guesses[:-1]}, {"outcome_unknown"})
    expect("a new order", code_of(buyer.order(product))[1], "password_locked")
    guesses += [repeat(PASSWORD), repeat(WRONG_PASSWORD)]
    expect("the right password and a wrong one during the lock", [code_of(guess)[1] for guess in guesses[-2:]], ["outcome_unknown"] * 2)
    expect("the responses that name the order", [guess for guess in guesses if order in f"{guess.body}{guess.headers}"], [])


@each_route
def test_order_with_a_wrong_password_succeeds_once_corrected_under_the_same_key(site, buyer, seller, first, second):
    product, mark = site.product(seller), site.wiretap.mark()
    expect("the wrong password", code_of(buyer.order(product, first, "corrected", payment_password=WRONG_PASSWORD))[1], "wrong_password")
    orders = {buyer.buy(product, at, "corrected") for at in (second, first)}
    expect("the number of orders, and the balance", (len(orders), buyer.balance()), (1, REST))
    expected = {(f"{seller} to {HOME}", "encrypted_password")} if seller in (first, second) else set()
    expect("the passwords in the traffic", passwords_in(site.wiretap.traffic(mark)), expected)


# --- One wallet, one person ---------------------------------------------------------------------------------


def test_home_wallet_lists_and_sells_another_provinces_product_only_during_a_visit(site, buyer):
    products = [site.product(AWAY), site.product(AWAY, "local"), site.product(PLATFORM)]
    pages = buyer.wallet()
    listed = lambda text: [product.id in text for product in products]
    # A page does not wait for a slow province.
    home = until("the whole list", TIMEOUT, lambda: 'id="incomplete"' not in (body := pages.go("/").body) and body)
    expect("the roaming, local and national product during the visit", listed(home), [True, False, True])
    portal(site, buyer, AWAY)
    buyer.travel(HOME)
    # The wallet remembers the location for a minute.
    catalogue = buyer.public.request_ok(f"GET /v1/catalogue?msisdn={buyer.msisdn}", buyer.session)
    expect("after the visit", listed(json.dumps(catalogue)), [False, False, True])
    expect("a further purchase, and the balance", (code_of(buyer.order(products[0]))[1], buyer.balance()), ("not_visible", REST))


def test_catalogue_without_the_subscribers_session_does_not_disclose_the_location(site, buyer):
    roaming, stranger = site.product(AWAY), Subscriber(site)
    catalogue = lambda code, token: site.staff[code].public.request_ok(f"GET /v1/catalogue?msisdn={buyer.msisdn}&explain=true", token) | {"log_index": 0}
    seen_by_others = lambda: [catalogue(HOME, None), catalogue(HOME, stranger.session), catalogue(AWAY, None)]
    own = catalogue(HOME, buyer.session)
    expect("the subscriber's own catalogue", (own["location"], roaming.id in str(own["products"])), (AWAY, True))
    during_visit = seen_by_others()
    buyer.travel(HOME)
    expect("the catalogues of others during the visit and after it", during_visit, seen_by_others())


def test_person_verified_before_and_after_the_groups_met_has_one_customer_code(site):
    second, other = Subscriber(site, AWAY), Subscriber(site, AWAY)
    second.verify(site.early_id_number)
    other.verify(site.new_id_number())
    expect("the length of the code before the groups met", len(site.early_code), 13)
    code = until("the first line has a national code", TIMEOUT, lambda: re.fullmatch(r"\d{24}", site.early.customer_code()))[0]
    expect("the same person and another one have that code", [line.customer_code() == code for line in (second, other)], [True, False])
    expect("ID numbers and names in the traffic", occurrences([ID_PREFIX, NAME], site.wiretap.traffic()), [])


def test_person_on_the_national_blocklist_buys_nowhere_until_the_platform_removes_the_entry(site):
    id_number, lines = site.new_id_number(), [Subscriber(site, code, code) for code in (HOME, AWAY)]
    for line in lines:
        line.verify(id_number)
    as_officer = lambda code, line, body=None: site.staff[code].operator.request(line, site.user(code, "compliance")["MPSS_TOKEN"], body)

    def change_at_platform(line, body):
        pending = as_officer(PLATFORM, line, body | {"reason": "court order"})
        expect(f"{line}: {pending.body}", pending.status, 202)
        expect("the approval", site.staff[PLATFORM].approve(site.user(PLATFORM, "compliance", 2), pending.body["approval_id"])["status"], "done")
        site.wait_for_publications()

    change_at_platform("POST /v1/blocklist", {"id_number": id_number, "mode": "debit", "days": 30})
    for line in lines:
        [copy] = as_officer(line.home, f"GET /v1/blocklist?msisdn={line.msisdn}").body["entries"]
        expect(f"the entry in {line.home}", (copy["national"], copy["customer_code"]), (True, line.customer_code()))
        removal = as_officer(line.home, f"POST /v1/blocklist/{copy['entry']}/removal", {"reason": "a complaint"})
        expect("its removal there", code_of(removal)[1], "published_by_platform")
        refusals = [code_of(line.order(product))[1] for product in (site.product(line.home, "local"), site.product(PLATFORM))]
        expect("a local and a national purchase", refusals, ["transaction_not_allowed"] * 2)

    [entry] = as_officer(PLATFORM, "GET /v1/blocklist").body["entries"]
    change_at_platform(f"POST /v1/blocklist/{entry['entry']}/removal", {})
    for line in lines:
        line.buy(site.product(line.home, "local"))
        expect("the balance", line.balance(), REST)
    expect("ID numbers and names in the traffic", occurrences([ID_PREFIX, NAME], site.wiretap.traffic()), [])


# --- Policies and numbers -----------------------------------------------------------------------------------


def test_restrictive_policy_is_announced_and_a_province_that_declines_it_differs(site, buyer):
    table = "accounts.limits.virtual.anonymous"
    Path("national.toml").write_text(f'[{table}]\nper_payment = "1.00"\n')
    site.approved(PLATFORM, "admin policy apply national.toml --publish", "finance")
    site.wait_for_publications()
    for code in (AWAY, HOME):
        [change] = site.read(code, "/v1/policy-file")["scheduled"]
        expect(f"{code} can decline the change", change["declinable"], True)
        site.wait_for_alarm(code, "policy_announced", [f"policy-change:{change['number']}"])
    buyer.buy(site.product(AWAY))

    site.approved(HOME, f"admin policy cancel {change['number']}", "finance")
    site.wait_for_alarm(HOME, "policy_announced", [])
    site.wait_for_alarm(PLATFORM, "policy_differs", [f"province:{HOME}"])
    differing = {code: group["differing_keys"] for code, group in site.groups().items()}
    expect("the differing keys", differing, {PLATFORM: [], HOME: [f"{table}.per_payment"], AWAY: []})


def test_number_ported_by_line_events_buys_in_between_and_only_its_home_knows(site):
    msisdn, by_range = "13902200001", dict.fromkeys(site.staff, "china-mobile")
    site.send_as_partner(HOME, "/v1/ismp/line-events", {"msisdn": msisdn, "event": "ported_in", "sequence": 1})
    expect("the operator", site.look_up(msisdn, "operator"), by_range | {HOME: "china-telecom"})
    buyer = Subscriber(site, msisdn=msisdn)
    buyer.buy(site.product(AWAY), at=AWAY)
    buyer.buy(site.product(PLATFORM))

    site.send_as_partner(HOME, "/v1/ismp/line-events", {"msisdn": msisdn, "event": "ported_out", "operator": "china-unicom", "sequence": 2})
    expect("the next operator", site.look_up(msisdn, "operator"), by_range | {HOME: "china-unicom"})
    expect("further purchases", [code_of(buyer.order(site.product(AWAY), at))[1] for at in (HOME, AWAY)], ["foreign_operator"] * 2)


def test_port_file_is_refused_at_a_malformed_line_and_applied_once_corrected(site, buyer):
    ports = {"13902200002": "china-telecom", buyer.msisdn: "china-mobile", f"{BLOCKS[AWAY]}9999": "china-mobile"}
    text = "msisdn,operator,date\n" + "".join(f"{msisdn},{operator},{FIRST_DAY}\n" for msisdn, operator in ports.items())
    Path("ports.csv").write_text(text + f"139,china-telecom,{FIRST_DAY}\n")
    code, _, error = site.run(HOME, "admin numbers port ports.csv")
    expect(f"the exit code, and the line's number in {error!r}", (code, "line 5" in error), (1, True))

    Path("ports.csv").write_text(text)
    site.approved(HOME, "admin numbers port ports.csv", "operator")
    [file] = until("the file is applied", TIMEOUT, lambda: [file for file in site.read(HOME, "/v1/port-files")["files"] if file["processed"] == file["ports"]])
    expect("its lines, ports and leaving subscribers", (file["lines"], file["ports"], file["leaving_subscribers"]), (3, 2, 1))
    expect("the operators", [site.look_up(msisdn, "operator")[HOME] for msisdn in ports], ["china-telecom", "china-mobile", "china-telecom"])


def test_plan_installed_at_the_platform_moves_only_the_block_without_subscribers(site):
    occupied, empty = 1892998, 1892999
    buyer = Subscriber(site, msisdn=f"{occupied}0001")
    moved = f"1892200,{occupied - 1},{HOME},china-telecom\n{occupied},{empty},{AWAY},"
    Path("plan.csv").write_text(site.nation.cli("admin numbers shipped")[0].replace(f"1892200,{empty},{HOME},", moved) + "\n")
    check = json.loads(site.run(PLATFORM, "admin numbers check plan.csv --json")[1])["check"]
    expect("the check", (check["changed_blocks"], check["kept_blocks"]), (2, [{"prefix": occupied, "province": HOME, "subscribers": 1}]))
    expect("an installation in a province is refused", "published_by_platform" in site.run(HOME, "admin numbers install plan.csv")[2], True)

    site.approved(PLATFORM, "admin numbers install plan.csv", "operator")
    until("the empty block has moved in all groups", TIMEOUT, lambda: set(site.look_up(f"{empty}0001", "home_province").values()) == {AWAY})
    expect("the home of the other block", set(site.look_up(buyer.msisdn, "home_province").values()), {HOME})
    expect("the kept blocks", site.groups()[HOME]["blocks_kept"], 1)
    buyer.buy(site.product(AWAY), at=AWAY)
    Subscriber(site, AWAY, msisdn=f"{empty}0001").buy(site.product(PLATFORM))


# --- Failures -----------------------------------------------------------------------------------------------


def expect_failing(site, expected):
    """Waits until the platform has the `expected` conditions of failing groups, and compares every other view with them."""
    failing = lambda groups: {group["province"]: group["condition"] for group in groups if group["failing"]}
    site.wait_for_alarm(PLATFORM, "province_down", [f"province:{code}" for code in expected])
    until(f"the failing groups are {expected}", TIMEOUT, lambda: failing(site.groups().values()) == expected)
    expect("/v1/nation in a province", failing(site.groups(HOME).values()), expected)
    for line in ("status", f"node check-nation --config {PLATFORM}/node-1.toml", f"node check-nation --config {HOME}/node-1.toml"):
        code, output, error = site.run(PLATFORM, f"{line} --json")
        expect(f"mpss {line}: {output}{error}", (code, failing(json.loads(output)["nation"]["groups"])), (1 if expected else 0, expected))
    metrics = ListenerClient(f"http://{site.nation.host(PLATFORM, 1)}:{METRICS}", PLATFORM, CA).request_ok("GET /metrics")
    gauges = {code: float(value) for code, value in re.findall(r'(?m)^mpss_province_failing\{.*peer="(\d+)".*\} (\S+)', metrics)}
    expect("mpss_province_failing", gauges, {code: code in expected for code in site.staff})


def test_killed_province_fails_in_every_view_until_it_returns(site):
    expect_failing(site, {})
    with site.killed(AWAY):
        expect_failing(site, {AWAY: "silent"})
    expect_failing(site, {})


def test_local_and_roaming_sales_continue_while_the_platform_is_killed(site):
    local, roaming = site.product(HOME), site.product(AWAY)
    with site.killed(PLATFORM):
        buyer = Subscriber(site, location=HOME)
        buyer.buy(local)
        buyer.travel(AWAY)
        buyer.buy(roaming, at=HOME)
        buyer.buy(roaming, at=AWAY)
        portal(site, buyer, AWAY)
        expect("the balance after four purchases", buyer.balance(), "88.00")
