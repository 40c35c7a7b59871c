"""A client for one province: SPs, subscribers, purchases and finance operations."""

import collections
import decimal

import read_cdr
from accounting.client import ApiClient, wait_until
from support.checks import TIMEOUT, expect, fen, yuan
from support.development import bearer

PASSWORD = "482913"
# Phone number prefix of each province.
PREFIXES = {"44": "1892200", "51": "1898000", "11": "1891000"}
Subscriber = collections.namedtuple("Subscriber", "msisdn wallet")
SETTLE = {"period": "daily", "automatic": False, "delay_days": 1, "reserve_ppm": 0, "reserve_days": 30, "payout_min_fen": 0, "debt_days": 30}
AGREEMENT = {
    "version": 1,
    "authority": "theirs",
    "layout": "canonical",
    "their_cut": "00:00",
    "file_due": "10:00",
    "wait_files": 1,
    "tolerance_fen": 0,
    "differences_max_ppm": 10_000,
    "park": True,
    "auto": {"undone_here": "refund", "in_doubt": "accept_counterparty"},
    "auto_max_fen": 100_000,
    "approval_from_fen": 100_000,
    "write_off_auto_fen": 0,
    "suspense_days": 7,
    "pays_late_acceptance": False,
    "settle": SETTLE,
}
# The simulated bank's tariff, and its name in custody statements.
BANK_TERMS = {"channel_fees": {"ppm": 6000, "refund_fee": "returned"}, "payer": "示例银行商户清算专户"}


def fen_of(amount):
    """Converts an amount in yuan, as a third-party library returns it, to fen."""
    return int(decimal.Decimal(str(amount)) * 100)


class Province(ApiClient):
    def __init__(self, code, urls, sp_simulator):
        super().__init__(*urls)
        self.code, self.sp_simulator, self.subscribers = code, sp_simulator, 0

    def webhook_url(self, name):
        return f"{self.sp_simulator}/sps/{name}/webhooks"

    def sp(self, simulated_as, name=None):
        return self.request_ok("POST /v1/sps", {"name": name or simulated_as, "webhook_url": self.webhook_url(simulated_as)})["sp_id"]

    def product(self, sp, price_fen, title="茶", application="pay_per_use", scope="local"):
        terms = {"sp_id": sp, "title": title, "application": application, "scope": scope, "price": yuan(price_fen)}
        product = self.request_ok("POST /v1/products", terms | {"delivery_deadline_ms": 600_000})["product_id"]
        self.request_ok(f"POST /v1/products/{product}/review", {"decision": "approve"})
        self.request_ok(f"POST /v1/products/{product}/publish", {})
        return product

    def subscriber(self, cash_fen=0):
        self.subscribers += 1
        msisdn = f"{PREFIXES[self.code]}{self.subscribers:04}"
        subscriber = Subscriber(msisdn, self.account(msisdn, "virtual"))
        if cash_fen:
            self.top_up_cash(subscriber, cash_fen)
        return subscriber

    def account(self, msisdn, kind):
        return self.request_ok("POST /v1/accounts", {"msisdn": msisdn, "kind": kind, "payment_password": PASSWORD})["account_id"]

    def top_up_cash(self, subscriber, amount_fen, agent=None):
        """Tops up through the built-in agent, or through a new agent named `agent`."""
        token = agent and self.request_ok(f"PUT /v1/channels/{agent}", {"daily_limit": "10000.00", "days": 30})["secret"]
        self.request_ok(f"POST /v1/accounts/{subscriber.wallet}/top-ups", {"method": "cash", "amount": yuan(amount_fen)}, **bearer(token))

    def raise_limits(self):
        """Raises the payment limits so that a few subscribers can make many purchases."""
        policy = self.request_ok("GET /v1/policy")
        high = dict.fromkeys(("per_payment", "daily", "balance"), "1000000.00")
        limits = {kind: dict.fromkeys(tiers, high) for kind, tiers in policy["limits"].items()}
        self.request_ok("PUT /v1/policy", policy | {"version": policy["version"] + 1, "limits": limits})

    def order(self, subscriber, product, kind="virtual", quantity=1):
        return self.request_ok("POST /v1/orders", purchase(subscriber, product, kind, quantity))["order_id"]

    def buy(self, *arguments, **options):
        """Places an order, waits for its delivery, and returns its id."""
        order = self.order(*arguments, **options)
        self.wait_for_status(f"/v1/orders/{order}", "delivered")
        return order

    def refund(self, order, amount_fen):
        refund = self.request_ok(f"POST /v1/orders/{order}/refunds", {"amount": yuan(amount_fen), "reason": "not as described"})["refund_id"]
        wait_until(f"{refund} is paid", lambda: self.request_ok(f"GET /v1/orders/{order}"), lambda body: body["refund_pending"] == "0.00")
        return refund

    def prize(self, sp, order, subscriber, amount_fen, kind):
        self.request_ok(f"POST /v1/sps/{sp}/prize-pool", {"amount": yuan(amount_fen), "direction": "in"})
        award = {"sp_id": sp, "reference": "0001", "order_id": order, "msisdn": subscriber.msisdn, "prize": yuan(amount_fen)}
        return self.request_ok("POST /v1/awards", award | {"account_kind": kind})["award_id"]

    def credit(self, account):
        """The balance of a ledger account in fen, positive in credit."""
        rows = self.request_ok("GET /v1/trial-balance")["accounts"]
        return sum(fen(row["credit"]) - fen(row["debit"]) for row in rows if row["name"] == account)

    def set_agreement(self, counterparty, day, **terms):
        terms = BANK_TERMS | terms if counterparty == "bank" else terms
        self.change(f"/v1/agreements/{counterparty}", AGREEMENT | {"counterparty": counterparty, "valid_from": str(day)} | terms)

    def payout_account(self, sp, number, name="广州茶业有限公司"):
        self.change(f"/v1/sps/{sp}/payout-account", {"name": name, "bank": "102100099996", "number": number})

    def custody_account(self):
        self.change("/v1/accounting-policy", {"custody_account": {"name": "移动支付平台", "bank": "102100099996", "number": f"3602{self.code}0001"}})

    def wait_checked(self, day, seconds=TIMEOUT):
        """Waits until the day is checked, asserts that K1 to K9 hold, and returns the day."""
        body = self.wait_for_status(f"/v1/accounting/days/{day}", "checked", "netted", "certified", seconds=seconds)
        expect(f"the checks of {day} in {self.code}", {(check["id"], check["ok"]) for check in body["checks"]}, {(f"K{n}", True) for n in range(1, 10)})
        return body

    def cdr_rows(self):
        rows = []
        while page := self.request_ok(f"GET /v1/cdr-files?after={len(rows)}&limit=100")["files"]:
            rows += page
        return rows

    def cdr_files(self):
        """Returns all closed CDR files, after verifying each and their sequence."""
        files = []
        for row in self.cdr_rows():
            response = self.request(f"GET /v1/cdr-files/{row['number']}")
            expect(f"CDR file {row['number']}", response.status, 200)
            file = read_cdr.read(response.body)
            expect("its ETag", response.headers["etag"].strip('"'), file.sha256)
            expect("its row", [row[key] for key in ("name", "first", "last", "records")], [file.name, file.first, file.last, len(file.records)])
            if files:
                read_cdr.follows(files[-1], file)
            files.append(file)
        return files

    def cdrs(self, day):
        """Waits until the day is checked, and returns its CDRs."""
        self.wait_checked(day)
        return [cdr for file in self.cdr_files() if file.day == f"{day:%Y%m%d}" for cdr in file.records]

    def metric_lines(self, name):
        """Returns the samples of a metric with labels, from all nodes."""
        lines = [line for url in self.urls for line in self.request_once(url, "GET /metrics").body.decode().splitlines()]
        return [line for line in lines if line.startswith(name + "{")]

    def alarms(self):
        """Returns the names of the alarms that are raised in the metrics of any node."""
        return {line.split('name="')[1].split('"')[0] for line in self.metric_lines("mpss_alarm")}

    def orders_in_memory(self):
        """Returns the largest number of orders that a node has not evicted."""
        return max(float(line.split()[-1]) for line in self.metric_lines("mpss_rows") if 'table="orders"' in line)


def purchase(subscriber, product, kind="virtual", quantity=1):
    return {"msisdn": subscriber.msisdn, "product_id": product, "quantity": quantity, "account_kind": kind, "payment_password": PASSWORD, "channel": "app"}
