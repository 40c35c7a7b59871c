"""A day of SMS traffic through a test gateway (npm package smpp or soap), shared by the SMPP and the ISAG tests.

Subscribers open accounts, are topped up, buy, query, freeze, pay and confirm, by SMS wherever possible. The gateway
loses, delays and repeats messages, and the leader is killed once.
"""

import collections
import concurrent.futures
import http.client
import json
import re
import tempfile
import time
from pathlib import Path

from support.checks import TIMEOUT, CheckFailed, expect, until
from support.cluster import Cluster
from support.processes import Process

SOURCE = "11888"
PASSWORD, OTHER_PASSWORD = "482913", "591837"
PRICE = "12.30"


class Centre(Process):
    """The gateway and its handsets: a Node.js script in this directory."""

    def __init__(self, script, *arguments):
        log = Path(tempfile.mkdtemp(prefix="centre-", dir="."), f"{script}.log")
        super().__init__(["node", Path(__file__).with_name(script), *arguments], log)
        self.ports = json.loads(self.wait_for(f"{script} listens", lambda: re.search(r"^{.*}$", self.log.read_text(), re.MULTILINE))[0])

    def ask(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.ports["control"], timeout=TIMEOUT)
        try:
            connection.request(method, path, None if body is None else json.dumps(body))
            answer = connection.getresponse()
            text = answer.read()
        finally:
            connection.close()
        expect(f"{method} {path}", answer.status, 200)
        return json.loads(text)

    def seen(self):
        return self.ask("GET", "/seen")

    def behaves(self, manner):
        self.ask("PUT", "/manner", manner)


class Country(Cluster):
    """Three nodes and an SP that send SMS through `centre`. `settings` is a function, as for `Cluster`."""

    SETTINGS = {
        "outbox.pause_min_ms": 50,
        "outbox.pause_max_ms": 500,
        "smpp.receipt_wait_ms": 2_500,
        "smpp.give_up_ms": 300_000,
    }

    def __init__(self, mpss, parent, centre, settings):
        self.centre = centre
        super().__init__(mpss, parent, lambda *node: self.SETTINGS | settings(*node), sms=False)

    def audit(self, msisdn):
        return self.must("GET", f"/v1/texts?msisdn={msisdn}&limit=500")

    def totals(self):
        return self.must("GET", "/v1/texts")["totals"]


# What each text says, in Chinese and English.
TEXTS = {
    "opened": r"您的虚拟账户已开通|account is open",
    "topped up": r"充值100\.00元成功|100\.00 yuan topped up",
    "bought": r"支付12\.30元成功|You paid 12\.30 yuan",
    "accounts": r"虚拟账户(正常|已冻结)，可用余额|stored-value account (active|frozen), available",
    "frozen": r"虚拟账户已冻结，冻结期间|account is frozen",
    "thawed": r"虚拟账户已解冻|no longer frozen",
    "sent": r"您向\d{3}\*{4}\d{4}转[帐账]|You sent",
    "received": r"向您转[帐账]|sent you",
    "help": r"可发送：KT 密码；.*；BZ。$|You may send: OPEN password; .*; HELP\.$",
    "code needed": r"请连同短信中的确认码|with the code from the SMS",
    "wrong password": r"冻结未成功：支付密码错误|FREEZE was refused: wrong password",
    "changed": r"虚拟账户已变更|account was changed",
    "statement": r"-12\.30元；.*可用余额|-12\.30 yuan; .*available",
    "not so": r"指令格式不正确|Please send: ",
    "asked": r"同意请回复Y(\d{6})|Reply Y(\d{6}) to agree",
    "declined": r"您已拒绝该笔支付|You have declined the payment",
}

OPENING = ["KT 482913", "kt482913", "ＫＴ　４８２９１３", "开通 482913", " KT#482913# ", "OPEN 482913", "Kt*482913 482913"]
ASKING = ["YE", "余额", "ye ", "ＹＥ", "BALANCE"]


class Subscriber:
    """One subscriber and the texts that must reach the handset."""

    def __init__(self, country, number, product):
        self.country, self.number, self.product = country, number, product
        self.msisdn = f"1890080{number:04}"
        self.expected = collections.Counter()
        self.account = None

    def sends(self, text):
        self.country.centre.ask("POST", "/words", {"from": self.msisdn, "text": text})

    def shown(self):
        status, body = self.country.ask("GET", f"/v1/subscribers/{self.msisdn}")
        return body["accounts"][0] if status == 200 and body["accounts"] else None

    def status(self, wanted):
        until(f"{self.msisdn} is {wanted}", TIMEOUT, lambda: (self.shown() or {}).get("status") == wanted)

    def gets(self, *texts):
        self.expected.update(texts)

    def morning(self):
        """An account is opened by text, topped up and used."""
        self.sends(OPENING[self.number % len(OPENING)])
        self.status("active")
        self.account = self.shown()["account_id"]
        body = {"method": "cash", "amount": "100.00"}
        self.country.must("POST", f"/v1/accounts/{self.account}/top-ups", body)
        body = {"msisdn": self.msisdn, "product_id": self.product, "quantity": 1, "account_kind": "virtual"}
        self.country.must("POST", "/v1/orders", body | {"payment_password": PASSWORD, "channel": "app"})
        self.gets("opened", "topped up", "bought")

    def afternoon(self, others):
        """Commands by text, other ones for each."""
        kind = self.number % 7
        if kind == 0:
            self.sends(f"DJ {PASSWORD}")
            self.status("frozen")
            self.sends(f"jd　{PASSWORD}")
            self.status("active")
            self.gets("frozen", "thawed")
        elif kind == 1:
            other = others[(self.number // 7) % len(others)]
            before = self.shown()["balance"]
            self.sends(f"ZF {other.msisdn} 1.50 {PASSWORD}")
            until("the money has left", TIMEOUT, lambda: self.shown()["balance"] != before)
            self.gets("sent")
            other.gets("received")
        elif kind == 2:
            self.sends("帮助" if self.number % 4 else "HELP")
            self.sends("MX")
            self.gets("help", "statement")
        elif kind == 3:
            self.sends("是")
            self.sends("DJ 111112")
            # Nobody understands these: help comes once.
            self.sends("你好")
            self.sends("在吗")
            self.gets("code needed", "wrong password", "help")
        elif kind == 4:
            self.sends(f"GM {PASSWORD} {OTHER_PASSWORD}")
            self.sends("ZF 5")
            self.gets("changed", "not so")
        elif kind == 5:
            self.is_asked("Y" if self.number % 2 else "n ")
        else:
            self.sends(f"XE 50 80.00 {PASSWORD}")
            until("the limits are new", TIMEOUT, lambda: self.shown()["daily_limit"] == "80.00")
            self.gets("changed")
        self.sends(ASKING[self.number % len(ASKING)])
        self.gets("accounts")

    def is_asked(self, word):
        """A shop asks for money; the subscriber reads the code on the handset and gives a word."""
        body = {"msisdn": self.msisdn, "product_id": self.product, "quantity": 1, "account_kind": "virtual"}
        body |= {"channel": "app", "confirm_by_sms": True}
        order = self.country.must("POST", "/v1/orders", body)["order_id"]

        def code():
            found = re.search(TEXTS["asked"], self.read())
            return found and (found[1] or found[2])

        self.sends(word + until(f"{self.msisdn} reads the code", TIMEOUT, code))
        ended = "delivered" if word == "Y" else "declined"
        until(f"the order is {ended}", TIMEOUT, lambda: self.country.must("GET", f"/v1/orders/{order}")["status"] == ended)
        self.gets("asked", "bought" if word == "Y" else "declined")

    def read(self):
        """All texts that stand whole on the handset."""
        texts, _ = joined_so_far(self.country.centre.seen()["handsets"].get(self.msisdn, []))
        return "\n".join(texts)


def open_shop(country):
    url = f"http://{country.sp}/sps/peer-sp/notices"
    sp = country.must("POST", "/v1/sps", {"name": "peer-sp", "notice_url": url})["sp_id"]
    body = {"sp_id": sp, "title": "双色球", "application": "lottery", "scope": "local", "price": PRICE}
    product = country.must("POST", "/v1/products", body)["product_id"]
    country.must("POST", f"/v1/products/{product}/review", {"decision": "approve"})
    country.must("POST", f"/v1/products/{product}/publish", {})
    return product


def joined(arrived):
    """The texts of one handset: parts put together as a handset does. A part that comes twice is one too many."""
    texts, open_groups = joined_so_far(arrived)
    if open_groups:
        raise CheckFailed(f"parts are missing of {list(open_groups)}")
    return texts


def joined_so_far(arrived):
    """The whole texts, and the parts of those that are not whole yet. Texts may have one reference: it is a byte."""
    texts, open_groups = [], {}
    for one in arrived:
        if "part" not in one:
            texts.append(one["text"])
            continue
        key = (one["part"]["reference"], one["part"]["of"])
        group = open_groups.setdefault(key, {})
        if one["part"]["at"] in group:
            raise CheckFailed(f"part {one['part']} came twice")
        group[one["part"]["at"]] = one["text"]
        if len(group) == key[1]:
            texts.append("".join(group[at] for at in sorted(group)))
            del open_groups[key]
    return texts, open_groups


def run_day(country, subscribers):
    """The subscribers' morning and afternoon. The leader is killed in the afternoon, and restarted after the election."""
    with concurrent.futures.ThreadPoolExecutor(24) as threads:
        list(threads.map(Subscriber.morning, subscribers))
        others = [one for one in subscribers if one.number % 7 == 2]
        afternoons = [threads.submit(one.afternoon, others) for one in subscribers]
        leader = country.leader()
        country.kill(leader)
        country.leader()
        country.start(leader)
        country.wait_ready(leader)
        for afternoon in afternoons:
            afternoon.result()
    until("all inbound SMS are accepted", TIMEOUT, lambda: country.centre.seen()["wordsPending"] == 0)


def settle(country):
    """Waits until every SMS has a final status, and returns what the gateway has seen."""

    def is_idle():
        totals = country.totals()
        return totals["waiting"] + totals["sending"] + totals["sent"] == 0

    def stays_idle():
        if is_idle():
            # An SMS that is wrongly sent again would appear in this time.
            time.sleep(2.5)
            return is_idle()

    try:
        until("every SMS has a final status", TIMEOUT, stays_idle)
    except CheckFailed as error:
        raise CheckFailed(f"{error}; {country.totals()}") from None
    return country.centre.seen()


def as_expected(subscribers, failing, seen):
    """What stands on each handset, in words."""
    for one in subscribers:
        messages = seen["handsets"].get(one.msisdn, [])
        if one.msisdn in failing:
            expect(f"on the handset of {one.msisdn}", messages, [])
            continue
        got = collections.Counter()
        for text in joined(messages):
            kinds = [kind for kind, pattern in TEXTS.items() if re.search(pattern, text)]
            if len(kinds) != 1 or not text.startswith(("【移动支付】", "[Mobile Payment] ")):
                raise CheckFailed(f"{one.msisdn}: {text!r} is {kinds}")
            got[kinds[0]] += 1
        expect(f"texts of {one.msisdn}", dict(got), dict(one.expected))
