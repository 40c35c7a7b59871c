"""Two provinces with production settings, their identity service, SMSC and trace collector, and verified customers.

Paths are relative to the current directory.
"""

import datetime
import functools
import itertools
import json
import re
import tempfile
from pathlib import Path

from stdnum.cn import ric

from support.checks import TIMEOUT, CheckFailed, expect, fen, json_server, until
from support.cluster import Cluster
from support.processes import Process
from support.production import ProductionNation
from support.secure_demo import PASSWORD, ListenerClient

# The customers' province has three nodes and the policy under test. The other has one node and the default policy.
HOME, AWAY = "44", "51"
# The month of the regulator's report, and its last day, on which the provinces start.
MONTH, FIRST_DAY = "2026-11", datetime.date(2026, 11, 30)
MERCHANT, PUBLIC_URL = "珠江便利商店", "https://pay.example.com"
# All customers have this name, and ID numbers with this district and date of birth, so that one search finds any of them.
NAME, ID_PREFIX = "欧阳晓岚", "44010619900307"
# The number of outside sources that earn each tier.
SOURCES = {"anonymous": 1, "basic": 3, "full": 5}


def accept_orders(_url, _headers, body):
    return 200, {"results": [{"order_id": webhook["order_id"], "result": "accepted"} for webhook in json.loads(body)["webhooks"]]}


def simulate(mpss, stack, kind):
    ready = Path(tempfile.mkdtemp(prefix=f"{kind}-", dir="."), "ready.json")
    process = stack.enter_context(Process([mpss, "simulate", kind, "--ready-file", ready], ready.with_name("simulator.log")))
    return ListenerClient(process.read_ready_file(ready)["url"], HOME, None)


class Province:
    """The customers' province. A subclass provides the clients `public` and `operator`, the channel token `app`, and `agents`."""

    def __init__(self, mpss, stack):
        self.mpss, self.identity = mpss, simulate(mpss, stack, "identity")
        self.customers, self.numbers = [], (f"1892200{number:04}" for number in itertools.count(1))
        # The machine may stall.
        self.settings = {"identity.url": self.identity.url, "identity.timeout_ms": 10_000}


class UnencryptedProvince(Province):
    """Three nodes in development mode. Unlike production mode, it runs without `disk.key`, so its files can be searched."""

    def __init__(self, mpss, stack):
        super().__init__(mpss, stack)
        self.backups = Path("unencrypted-backups")
        keys = {"vault.key": "6b" * 32, "portal.session_key": "7c" * 32, "auth.verifying_channels": "app"}
        self.cluster = stack.enter_context(Cluster(mpss, Path.cwd(), self.settings | keys | {"backup.dir": str(self.backups)}))
        self.public = self.operator = ListenerClient(f"http://{self.cluster.nodes[0]}", HOME, None)
        self.app, self.agents = "dev-channel", ("dev-service", "dev-supervisor")
        until("the built-in users exist", TIMEOUT, lambda: self.operator.request("GET /v1/approvals", "dev-auditor").status == 200)


class Site(Province):
    """The nation, with one merchant in each province. `exports` has the bodies that the trace collector has received."""

    def __init__(self, mpss, stack):
        super().__init__(mpss, stack)
        self.smsc, self.exports, self.backups = simulate(mpss, stack, "sms"), [], Path("backups")
        settings = self.settings | {"backup.dir": str(self.backups), "portal.public_url": PUBLIC_URL, "portal.address_requests_per_second": 0}
        # The nodes trace and log as much as an operator can make them, so that the search for names sees all of it.
        settings |= {"telemetry.traces_url": json_server(self.collect) + "/v1/traces", "telemetry.trace_one_in": 1}
        settings |= {"telemetry.log": "info,openraft=error,mpss=trace"}
        self.nation = ProductionNation(mpss, stack, [AWAY], f"{self.smsc.url}/messages", FIRST_DAY, settings)
        self.staff = self.nation.staff[HOME]
        self.public, self.operator, self.app = self.staff.public, self.staff.operator, self.staff.app
        self.finance, self.officer = self.staff.add_user("cai", "finance"), self.staff.add_user("yan", "compliance")
        # Under `payment-institution`, an SP needs an application, so these are admitted first.
        webhook_url = json_server(accept_orders)
        self.sps = {code: staff.add_sp(MERCHANT, webhook_url) for code, staff in self.nation.staff.items()}

    @functools.cached_property
    def agents(self):
        """The sessions of an agent of customer service, and of a supervisor."""
        return [self.staff.add_user(name, role)["MPSS_TOKEN"] for name, role in (("mei", "service_1"), ("chen", "service_2"))]

    def collect(self, _url, _headers, body):
        self.exports.append(body)
        return 200, {}

    @functools.cache
    def product(self, price, serving=HOME, **terms):
        """Returns a product that the customers can buy in the province `serving`."""
        return self.nation.staff[serving].add_product(self.sps[serving], price, "local" if serving == HOME else "roaming", **terms)

    def read(self, path):
        return self.staff.request_as(self.officer, f"GET {path}")

    def as_operator(self, line):
        """Runs an `mpss` command, and returns its standard output and standard error."""
        return self.staff.cli(line, **self.staff.wei)

    def approved(self, line):
        """Runs a command of the operator that needs a checker, approves it, and returns the command's standard output."""
        output, pending = self.as_operator(line)
        expect(f"the approval of mpss {line}", self.staff.approve(self.finance, pending.split()[0])["status"], "done")
        return output

    def apply_policy(self, name, text, options=""):
        Path(name).write_text(text)
        return self.approved(f"admin policy apply {name} {options}")

    def inbox(self, number):
        return json.dumps(self.smsc.request(f"GET /simulator/sms/{number}").body, ensure_ascii=False)


class Line:
    """A number of the home province with a wallet, whose owner is signed in."""

    def __init__(self, site):
        self.site, self.msisdn, self.public = site, next(site.numbers), site.public
        credentials = {"msisdn": self.msisdn, "payment_password": PASSWORD}
        self.account = self.public.request_ok("POST /v1/accounts", site.app, credentials | {"kind": "virtual"})["account_id"]
        self.session = self.public.request_ok("POST /v1/sessions", None, credentials)["token"]

    def identity(self):
        return self.public.request_ok(f"GET /v1/subscribers/{self.msisdn}/identity", self.session)

    def verify(self, document):
        return self.public.request(f"POST /v1/subscribers/{self.msisdn}/identity-verifications", self.session, document)

    def wallet(self):
        return self.site.staff.request_as(self.site.finance, f"GET /v1/accounts/{self.account}")

    def balance(self):
        return self.wallet()["balance"]

    def purchase(self, price, serving=HOME):
        """Returns the arguments of a request that buys with the password, through the app of the province `serving`."""
        body = {"msisdn": self.msisdn, "product_id": self.site.product(price, serving), "quantity": 1, "payment_password": PASSWORD}
        return "POST /v1/orders", self.site.nation.staff[serving].app, body | {"channel": "app", "location": serving}

    def order(self, price, serving=HOME):
        return self.site.nation.staff[serving].public.request(*self.purchase(price, serving))

    def buy(self, price, serving=HOME, status="delivered"):
        """Returns the id of a new order once it has `status`."""
        placed = self.order(price, serving)
        expect(f"the purchase is accepted: {placed.body}", placed.status < 300, True)
        return self.wait_for_order(placed.body["order_id"], status)

    def wait_for_order(self, order, status):
        read = lambda: self.public.request_ok(f"GET /v1/orders/{order}", self.session)
        try:
            until(f"{order} is {status}", TIMEOUT, lambda: read()["status"] == status)
        except CheckFailed as error:
            raise CheckFailed(f"{error}; last result: {read()}") from None
        return order

    def payment_code(self, amount):
        return self.public.request_ok(f"POST /v1/accounts/{self.account}/payment-codes", None, {"amount": amount, "payment_password": PASSWORD})["payment_code"]

    def wait_for_balance(self, expected):
        until(f"the balance is {expected}", TIMEOUT, lambda: self.balance() == expected)

    def wait_for_sms(self, pattern):
        return until(f"an SMS with {pattern}", TIMEOUT, lambda: re.search(pattern, self.site.inbox(self.msisdn)))


class Customer:
    """A citizen whom enough sources know for `tier`, with one line for each of the `cash` top-ups.

    Unless `is_verified` is false, each line is verified and then topped up.
    """

    def __init__(self, site, tier, *cash, is_verified=True):
        body = f"{ID_PREFIX}{len(site.customers):03}"
        self.document = {"full_name": NAME, "id_number": body + ric.calc_check_digit(body + "0"), "valid_until": "2040-01-31"}
        self.tier, self.lines, self.cash_fen = tier, [Line(site) for _ in cash], sum(map(fen, cash))
        site.customers.append(self)
        citizen = {"name": NAME, "sources": SOURCES[tier], "msisdns": [line.msisdn for line in self.lines]}
        site.identity.request_ok(f"PUT /simulator/identity/citizens/{self.document['id_number']}", None, citizen)
        for line, amount in zip(self.lines, cash) if is_verified else ():
            verified = line.verify(self.document)
            expect(f"the verification: {verified.body}", (verified.status, line.identity()["tier"]), (200, tier))
            site.public.request_ok(f"POST /v1/accounts/{line.account}/top-ups", site.staff.agent, {"method": "cash", "amount": amount})
