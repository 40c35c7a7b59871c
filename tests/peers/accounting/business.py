"""A province as its callers use it: SPs, subscribers and purchases, and what the finance desk asks of it."""

import collections
import decimal

import read_cdr
from accounting.door import Door, settles
from support.checks import TIMEOUT, expect, fen, yuan
from support.development import bearer

PASSWORD = "482913"
# Numbers of each province begin so.
PREFIXES = {"44": "1892200", "51": "1898000", "11": "1891000"}
Subscriber = collections.namedtuple("Subscriber", "msisdn wallet")
SETTLE = {"period": "daily", "delay_days": 1, "reserve_ppm": 0, "reserve_days": 30, "payout_min_fen": 0, "debt_days": 30}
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
    "auto": {"undone_here": "give_back", "in_doubt": "their_word"},
    "auto_max_fen": 100_000,
    "approval_from_fen": 100_000,
    "write_off_auto_fen": 0,
    "suspense_days": 7,
    "pays_late_acceptance": False,
    "settle": SETTLE,
}


def fen_of(amount):
    """Of yuan as another's library gives them."""
    return int(decimal.Decimal(str(amount)) * 100)


class Province(Door):
    def __init__(self, code, urls, sp_simulator):
        super().__init__(*urls)
        self.code, self.sp_simulator, self.subscribers = code, sp_simulator, 0

    def notice_url(self, name):
        return f"{self.sp_simulator}/sps/{name}/notices"

    def sp(self, simulated_as, name=None):
        return self.must("POST /v1/sps", {"name": name or simulated_as, "notice_url": self.notice_url(simulated_as)})["sp_id"]

    def product(self, sp, price_fen, title="茶", application="pay_per_use", scope="local"):
        terms = {"sp_id": sp, "title": title, "application": application, "scope": scope, "price": yuan(price_fen)}
        product = self.must("POST /v1/products", terms | {"delivery_deadline_ms": 600_000})["product_id"]
        self.must(f"POST /v1/products/{product}/review", {"decision": "approve"})
        self.must(f"POST /v1/products/{product}/publish", {})
        return product

    def subscriber(self, cash_fen=0):
        self.subscribers += 1
        msisdn = f"{PREFIXES[self.code]}{self.subscribers:04}"
        subscriber = Subscriber(msisdn, self.account(msisdn, "virtual"))
        if cash_fen:
            self.cash(subscriber, cash_fen)
        return subscriber

    def account(self, msisdn, kind):
        return self.must("POST /v1/accounts", {"msisdn": msisdn, "kind": kind, "payment_password": PASSWORD})["account_id"]

    def cash(self, subscriber, amount_fen, agent=None):
        """Tops up at the built-in agent, or at a new one of this name."""
        token = agent and self.must(f"PUT /v1/channels/{agent}", {"daily_ceiling": "10000.00", "days": 30})["secret"]
        self.must(f"POST /v1/accounts/{subscriber.wallet}/top-ups", {"method": "cash", "amount": yuan(amount_fen)}, **bearer(token))

    def raise_ceilings(self):
        """So that a few subscribers can buy much."""
        policy = self.must("GET /v1/policy")
        high = dict.fromkeys(("per_payment", "daily", "balance"), "1000000.00")
        ceilings = {kind: dict.fromkeys(tiers, high) for kind, tiers in policy["ceilings"].items()}
        self.must("PUT /v1/policy", policy | {"version": policy["version"] + 1, "ceilings": ceilings})

    def order(self, subscriber, product, kind="virtual", quantity=1):
        return self.must("POST /v1/orders", purchase(subscriber, product, kind, quantity))["order_id"]

    def buy(self, *what, **how):
        """The id of the delivered order."""
        order = self.order(*what, **how)
        self.status_of(f"/v1/orders/{order}", "delivered")
        return order

    def refund(self, order, amount_fen):
        refund = self.must(f"POST /v1/orders/{order}/refunds", {"amount": yuan(amount_fen), "reason": "not as described"})["refund_id"]
        settles(f"{refund} is paid", lambda: self.must(f"GET /v1/orders/{order}"), lambda seen: seen["refund_pending"] == "0.00")
        return refund

    def prize(self, sp, order, subscriber, amount_fen, kind):
        self.must(f"POST /v1/sps/{sp}/prize-pool", {"amount": yuan(amount_fen), "direction": "in"})
        award = {"sp_id": sp, "reference": "0001", "order_id": order, "msisdn": subscriber.msisdn, "prize": yuan(amount_fen)}
        return self.must("POST /v1/awards", award | {"account_kind": kind})["award_id"]

    def credit(self, account):
        """The balance of a ledger account in fen, positive in credit."""
        rows = self.must("GET /v1/trial-balance")["accounts"]
        return sum(fen(row["credit"]) - fen(row["debit"]) for row in rows if row["name"] == account)

    def agree(self, counterparty, day, **terms):
        self.change(f"/v1/agreements/{counterparty}", AGREEMENT | {"counterparty": counterparty, "valid_from": str(day)} | terms)

    def payout_account(self, sp, number, name="广州茶业有限公司"):
        self.change(f"/v1/sps/{sp}/payout-account", {"name": name, "bank": "102100099996", "number": number})

    def custody_account(self):
        self.change("/v1/accounting-policy", {"custody_account": {"name": "移动支付平台", "bank": "102100099996", "number": "3602000001"}})

    def checked(self, day, seconds=TIMEOUT):
        """The day, once K1 to K9 hold."""
        seen = self.status_of(f"/v1/accounting/days/{day}", "checked", "netted", "certified", seconds=seconds)
        expect(f"the checks of {day} in {self.code}", {(check["id"], check["ok"]) for check in seen["checks"]}, {(f"K{n}", True) for n in range(1, 10)})
        return seen

    def cdr_rows(self):
        rows = []
        while page := self.must(f"GET /v1/cdr-files?after={len(rows)}&limit=100")["files"]:
            rows += page
        return rows

    def cdr_files(self):
        """All that are closed, each verified and following the one before."""
        files = []
        for row in self.cdr_rows():
            answer = self.ask(f"GET /v1/cdr-files/{row['number']}")
            expect(f"CDR file {row['number']}", answer.status, 200)
            file = read_cdr.read(answer.body)
            expect("its ETag", answer.headers["etag"].strip('"'), file.sha256)
            expect("its row", [row[key] for key in ("name", "first", "last", "records")], [file.name, file.first, file.last, len(file.records)])
            if files:
                read_cdr.follows(files[-1], file)
            files.append(file)
        return files

    def cdrs(self, day):
        """The records of a day that is cut."""
        self.checked(day)
        return [cdr for file in self.cdr_files() if file.day == f"{day:%Y%m%d}" for cdr in file.records]

    def alarms(self):
        """The codes that the metric of any node holds."""
        lines = [line for url in self.urls for line in self.once(url, "GET /metrics").body.decode().splitlines()]
        return {line.split('code="')[1].split('"')[0] for line in lines if line.startswith("mpss_accounting_alarm{") and float(line.split()[-1])}


def purchase(subscriber, product, kind="virtual", quantity=1):
    return {"msisdn": subscriber.msisdn, "product_id": product, "quantity": quantity, "account_kind": kind, "payment_password": PASSWORD, "channel": "app"}
