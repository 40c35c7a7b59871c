"""Province 44 loses all three machines, and is restored onto new ones by the procedure of docs/operator/recover.md.

The nation has production security. A directory `etc-PROVINCE-NUMBER` stands for a machine's /etc/mpss. The backup that
survives ends before a payout file, CDR files and a roaming sale in each direction. Run with `-s` to see the evidence.
"""

import collections
import contextlib
import http.server
import json
import re
import shlex
import shutil
import threading
import time
import tomllib
from datetime import datetime
from decimal import Decimal
from pathlib import Path

import pytest

from support.checks import TIMEOUT, expect, json_server, until
from support.processes import FIRST_PORT, Process, reserve_network
from support.production import CA, STAFF_PASSWORD, cli_ok, dotted
from support.secure_demo import PASSWORD, ListenerClient, PageClient, cli, code_of
from support.tls_nation import HTTP_SETTINGS, ROOT_OPTIONS, SETTINGS

pytestmark = [pytest.mark.deployment, pytest.mark.test_build]

SOLD_ON, LOST_ON = "2026-11-23", "2026-11-24"
USERS = {"an": "security,reviewer", "bao": "security", "mei": "operator,reviewer", "fang": "finance", "lan": "finance"}
SUBSCRIBERS = {"44": "18922000001", "11": "18910000001"}
CUSTODY = {"name": "MPSS", "bank": "ICBC", "number": "0044010001"}
FILE_HEADER = "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day"
SECONDS_PER_CODE = 30


def current_step():
    """The time step of one-time codes, which follow real time."""
    return int(time.time()) // SECONDS_PER_CODE


class Clock:
    """The business time of all nodes. A node takes it at its start."""

    def set(self, day):
        self.offset_s = int(datetime.fromisoformat(f"{day}T10:00:00+08:00").timestamp()) - current_step() * SECONDS_PER_CODE


class Billing(http.server.ThreadingHTTPServer):
    """A billing system. `files` has every distinct content that province 44 has pushed, by file number."""

    def __init__(self):
        files = self.files = collections.defaultdict(set)

        class Handler(http.server.BaseHTTPRequestHandler):
            def log_message(self, *_):
                pass

            def do_PUT(self):
                length = int(self.headers["content-length"])
                content = self.rfile.read(length)
                if len(content) == length:
                    files[int(content.split(b"|")[4])].add(content.decode())
                self.send_response(204)
                self.end_headers()

        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def records(self):
        """The lines of all records that were pushed."""
        lines = [line for contents in list(self.files.values()) for content in contents for line in content.splitlines()]
        return [line for line in lines if line.startswith("C|")]


def deliver(_url, _headers, body):
    return 200, {"results": [{"order_id": webhook["order_id"], "result": "accepted"} for webhook in json.loads(body)["webhooks"]]}


class Province:
    def __init__(self, mpss, clock, code):
        self.mpss, self.clock, self.code = mpss, clock, code
        self.processes, self.secrets, self.used_steps, self.sessions = [], {}, {}, {}

    def run(self, line, **more):
        return cli_ok(self.mpss, line, **more)

    def init(self, directory, hosts, options):
        data = f"--set node.data_dir={Path.cwd()}/data-{self.code}-{{number}}"
        created = json.loads(self.run(f"init {directory} --hosts {','.join(hosts)} {data} {options} --json")[0])
        self.directory, self.ca, self.invitations = directory, f"{directory}/ca.pem", created.get("invitations")
        self.nodes = {node["number"]: node["host"] for node in created["nodes"]}

    def sign(self):
        self.run(f"ca sign {self.directory}/nodes/tls/{self.code}.csr --yes {ROOT_OPTIONS}")

    def config(self, number):
        return f"etc-{self.code}-{number}/node.toml"

    def install(self):
        for number in self.nodes:
            self.run(f"node install {self.directory}/nodes --node {number} --into {Path(self.config(number)).parent.absolute()}")

    def start(self):
        environment = {"MPSS_TEST_CLOCK_OFFSET_MS": str(self.clock.offset_s * 1000)}
        self.processes = [Process([self.mpss, "serve", "--config", self.config(number)], f"{self.code}-{number}.log", environment) for number in self.nodes]
        for process, host in zip(self.processes, self.nodes.values()):
            process.wait_for(f"{host} is ready", ListenerClient(f"https://{host}:{FIRST_PORT}", self.code, CA).is_ready)
        self.public, self.operator = (ListenerClient(f"https://{host}:{FIRST_PORT + offset}", self.code, CA) for offset in (0, 5))

    def kill(self):
        for process in self.processes:
            process.kill()

    def one_time_code(self, name):
        """Waits for a one-time code that the user has not used yet. Nodes accept that of the next step too."""
        import pyotp

        until("the next one-time code", TIMEOUT, lambda: current_step() + 1 > self.used_steps.get(name, 0))
        return pyotp.TOTP(self.secrets[name]).at((current_step() + 1) * SECONDS_PER_CODE)

    def enrol(self, name, link, **more):
        pages, path = PageClient(self.operator), link[link.index("/operator") :]
        until(f"the invitation of {name} is valid", TIMEOUT, lambda: pages.go(path) and "totp" in pages.hidden)
        self.secrets[name] = pages.hidden["totp"]
        form = {"name": name, "password": STAFF_PASSWORD, "password_again": STAFF_PASSWORD, "code": self.one_time_code(name)}
        expect(f"the enrolment of {name}", pages.go("/operator/enrol", **form, **more).status, 200)

    def enrol_users(self):
        for name, link in self.invitations.items():
            self.enrol(name, link)

    def user(self, name):
        """Returns the environment of a command with the user's session."""
        if name not in self.sessions:
            line, stdin = f"login --url {self.operator.url} --province {self.code} --name {name}", f"{STAFF_PASSWORD}\n{self.one_time_code(name)}\n"
            exports = self.run(line, stdin=stdin, MPSS_CA=self.ca)[0]
            self.used_steps[name] = current_step() + 1
            self.sessions[name] = {"MPSS_CA": self.ca} | dict(word.split("=", 1) for word in shlex.split(exports)[1:])
        return self.sessions[name]

    def request(self, name, line, body=None, **more):
        return self.operator.request(line, self.user(name)["MPSS_TOKEN"], body, **more)

    def request_ok(self, name, line, body=None, checker=None, **more):
        done = self.operator.request_ok(line, self.user(name)["MPSS_TOKEN"], body, **more)
        if checker:
            self.approve(checker, done["approval_id"])
        return done

    def approve(self, checker, approval):
        self.request_ok(checker, f"POST /v1/approvals/{approval}/decision", {"approved": True})

    def channel(self, arguments):
        token, pending = self.run(f"admin token channel {arguments}", **self.user("mei"))
        self.approve("bao", pending.split()[0])
        return token

    def open_business(self, webhook_url):
        """Adds an SP with a product for visitors, and a subscriber with 100.00."""
        self.request_ok("mei", "POST /v1/sps", {"name": "Tea House", "webhook_url": webhook_url}, checker="an")
        self.sp = self.request_ok("mei", "GET /v1/sps")["sps"][0]["sp_id"]
        terms = {"sp_id": self.sp, "title": "茶", "application": "pay_per_use", "scope": "roaming", "price": "3.50", "delivery_deadline_ms": 600_000}
        self.product = self.request_ok("mei", "POST /v1/products", terms)["product_id"]
        self.request_ok("an", f"POST /v1/products/{self.product}/review", {"decision": "approve"})
        self.request_ok("mei", f"POST /v1/products/{self.product}/publish")
        self.app, counter = self.channel("app"), self.channel("counter --daily-limit 1000.00")
        opening = {"msisdn": SUBSCRIBERS[self.code], "kind": "virtual", "payment_password": PASSWORD}
        account = self.public.request_ok("POST /v1/accounts", self.app, opening)["account_id"]
        self.public.request_ok(f"POST /v1/accounts/{account}/top-ups", counter, {"method": "cash", "amount": "100.00"})

    def sell_to(self, home):
        """Sells to the subscriber of the province `home`, and returns the id of the delivered order."""
        purchase = {"msisdn": SUBSCRIBERS[home.code], "product_id": self.product, "quantity": 1, "payment_password": PASSWORD}
        order = self.public.request_ok("POST /v1/orders", self.app, purchase | {"channel": "app", "location": self.code})["order_id"]
        until(f"{order} is delivered", TIMEOUT, lambda: self.request_ok("fang", f"GET /v1/orders/{order}")["status"] == "delivered")
        return order

    def wait_for_routes(self):
        """Waits until each of the three groups reaches the other two."""
        line = f"node check-nation --config {self.config(next(iter(self.nodes)))}"
        until("all routes work", TIMEOUT, lambda: "6 of 6 routes work" in cli(self.mpss, line)[1])

    def close_cdr_file(self, billing):
        number = self.request_ok("fang", "POST /v1/cdr-files/close", {})["number"]
        until(f"billing has file {number}", TIMEOUT, lambda: number in billing.files)
        return number

    def backed_up_to(self, directory):
        """The last log entry of the newest valid backup in `directory`, or 0."""
        result = cli(self.mpss, f"backup verify --from {directory} --config {self.config(1)} --json")[1]
        return json.loads(result).get("entry", 0)

    def restore(self, directory):
        first, *others = self.nodes
        restored = json.loads(self.run(f"backup restore --from {directory} --config {self.config(first)} --json")[0])
        print(restored["summary"])
        for number, is_repeated in [*((other, False) for other in others), (first, True)]:
            result = json.loads(self.run(f"{restored['command'].removeprefix('mpss ')} --config {self.config(number)} --json")[0])
            expect(f"the restore of replica {number}", (result["entry"], result["repeated"]), (restored["entry"], is_repeated))

    def open_items(self):
        """The open items by reference, with this province's claim, the other's, and the order's status."""
        code, result, table = cli(self.mpss, f"finance clearing --since {SOLD_ON}T00:00:00+08:00 --json", **self.user("mei"))
        print(table)
        others = json.loads(result)["others"]
        expect("the compared provinces", [(other["province"], other.get("older_difference")) for other in others], [("00", "0.00"), ("11", "0.00")])
        items = {item["reference"]: (item["our_claim"], item["their_claim"], item["order_status"]) for other in others for item in other["open"]}
        expect("the exit code of mpss finance clearing", code, 1 if items else 0)
        return items


@pytest.fixture
def billing():
    with Billing() as server:
        yield server
        server.shutdown()


@pytest.fixture
def nation(request, mpss, billing):
    """The national platform, 11 and 44 on the day `SOLD_ON`. Only 44 has three nodes."""
    clock, network = Clock(), reserve_network()
    clock.set(SOLD_ON)
    groups = {code: Province(mpss, clock, code) for code in ("00", "11", "44")}
    settings = dotted(tomllib.loads(SETTINGS + HTTP_SETTINGS))
    settings |= {"nation.directory_ms": 500, "auth.verifying_channels": "app", "outbound.webhook_exceptions": "*"}
    push = {"accounting.cdr_push_url": f"http://127.0.0.1:{billing.server_address[1]}/cdr", "accounting.cdr_push_key": "5b" * 32}
    Path("passphrase").write_text("correct horse battery staple\n")
    cli_ok(mpss, f"ca init --name 中国电信 {ROOT_OPTIONS}")
    for (code, group), last_bytes in zip(groups.items(), ([1], [11], [41, 42, 43])):
        request.addfinalizer(group.kill)
        options = [f"--province {code} --port {FIRST_PORT} --national {network}.1 --backup-dir {Path.cwd()}/backups-{code}"]
        options += [f"--set {key}={value}" for key, value in (settings | (push if code == "44" else {})).items()]
        options += [f"--user {name}={roles}" for name, roles in USERS.items()]
        group.init(code, [f"{network}.{last}" for last in last_bytes], " ".join(options))
        group.sign()
        group.install()
        group.start()
    webhook_url = json_server(deliver)
    for code in SUBSCRIBERS:
        groups[code].enrol_users()
        groups[code].open_business(webhook_url)
    groups["44"].wait_for_routes()
    return groups.values()


def custody_statement(reference, fen):
    """The bank's statement of the lost day, on which it executed one payout."""
    line = lambda amount: f"{LOST_ON}T00:00:00+08:00,{amount},0,done,{LOST_ON}"
    return f"{FILE_HEADER}\n1,opening,,,{line(fen)}\n2,payout,{reference},b1,{line(fen)}\n3,closing,,,{line(0)}\n4,total,custody,{CUSTODY['number']},{line(2 * fen)}\n"


def recover_lost_withdrawal(province, pages):
    """Posts a credit that only the bank's file of the lost day knows to the subscriber's wallet, in the console."""
    line = f"{LOST_ON}T10:00:00+08:00,2000,0,done,{LOST_ON}"
    Path("bank.csv").write_text(f"{FILE_HEADER}\n1,credit,900,b2,{line}\n2,total,bank,,{line}\n")
    province.run(f"finance recon bank.csv --url {province.operator.url}", **province.user("fang"))
    (difference,) = province.request_ok("fang", "GET /v1/differences?counterparty=bank")["differences"]
    ledger = lambda: province.request_ok("fang", "GET /v1/trial-balance")["accounts"]
    debited = lambda: next(Decimal(row["debit"]) for row in ledger() if row["name"] == "wallets")
    before = debited()
    page = f"/finance/differences/{difference['difference_id']}"
    number = SUBSCRIBERS[province.code]
    form = pages.go(page).body
    expect("the form offers the wallet, and asks for the number", ['value="charge_wallet"' in form, 'name="msisdn"' in form], [True, True])
    adjustment = pages.go(page, resolution="charge_wallet", msisdn=number, note="confirmed with the bank").body
    expect("the adjustment shows the checker whose wallet it debits", f"{number[:3]}****{number[-4:]}" in adjustment, True)
    province.approve("lan", re.search(r"M\d{17}-\d\d-\d+", adjustment)[0])
    expect("the amount recovered from the wallet", debited() - before, 20)


def test_province_restored_onto_new_machines_pays_and_bills_nothing_twice(nation, billing):
    _, beijing, province = nation
    payee = f"sp:{province.sp}"
    roam = lambda: [province.sell_to(beijing), beijing.sell_to(province)]
    settle = lambda day: province.request_ok("fang", "POST /v1/settlements", {"counterparty": payee, "upto_day": day})["settlement_id"]
    pay = lambda settlement: province.request("fang", "POST /v1/payout-files", {"settlement_ids": [settlement]}, headers={"accept": "application/json"})

    def begin_day(day):
        for group in nation:
            group.kill()
        province.clock.set(day)
        for group in nation:
            group.start()
        province.wait_for_routes()

    def wait_for_certificate(day):
        until(f"{day} is certified", TIMEOUT, lambda: province.request_ok("fang", f"GET /v1/accounting/days/{day}")["status"] == "certified")

    province.request_ok("fang", f"PUT /v1/agreements/{payee}", {"settle": {"automatic": False}}, checker="lan")
    province.request_ok("fang", f"PUT /v1/sps/{province.sp}/payout-account", CUSTODY | {"name": "Tea House", "number": "0044010002"}, checker="lan")
    province.request_ok("fang", "PUT /v1/accounting-policy", {"custody_account": CUSTODY}, checker="lan")
    province.request_ok("fang", "PUT /v1/agreements/bank", {}, checker="lan")
    kept = roam()
    begin_day(LOST_ON)
    wait_for_certificate(SOLD_ON)
    expect("open items before the loss", province.open_items(), {})

    # The copy at the other site ends here.
    entry = province.request_ok("fang", "GET /v1/trial-balance")["log_index"]

    def copy_backups():
        shutil.rmtree("other-site", ignore_errors=True)
        # A node may rename a temporary file meanwhile.
        with contextlib.suppress(shutil.Error):
            shutil.copytree("backups-44", "other-site")
        return province.backed_up_to("other-site") >= entry

    until("the other site has a valid backup", TIMEOUT, copy_backups)
    (lost_payout,) = pay(settle(SOLD_ON)).body["payouts"]
    lost = roam()
    lost_files = [province.close_cdr_file(billing) for _ in range(2)]
    province.kill()
    for directory in ["backups-44", *Path().glob("data-44-*"), *Path().glob("etc-44-*")]:
        shutil.rmtree(directory)
    print(f"lost: payout {lost_payout}, CDR files {lost_files}, orders {lost}")

    network = reserve_network()
    province.init("44-new", [f"{network}.{last}" for last in (1, 2, 3)], "--from 44 --first-number 4")
    expect("the new numbers", list(province.nodes), [4, 5, 6])
    province.install()
    shutil.copytree("other-site", "backups-44")
    province.restore("backups-44")
    province.start()
    province.wait_for_routes()
    # The new group's first log entry has ended all sessions and invalidated the current one-time codes.
    province.sessions, province.used_steps = {}, dict.fromkeys(USERS, current_step() + 1)
    closed = province.public.request_once("GET", "/v1/catalogue", None, {"authorization": f"Bearer {province.app}"})
    expect("a request of the app while the province is closed", (closed.status, "closed after a restore" in str(closed.body)), (503, True))
    for name in ("mei", "bao"):
        province.used_steps[name] = 0
        province.enrol(name, re.search(r"https://\S+", province.run(f"admin user recover {name} --config {province.config(4)}")[0])[0])
    expected = {lost[0]: ("0.00", "-3.50", "order_not_found"), lost[1]: ("0.00", "3.50", "delivered")}
    expect("what the other province knows, while this one is closed", province.open_items(), expected)
    province.request_ok("mei", "POST /v1/restore/opening", {"reason": "nothing to repeat"}, checker="bao")

    later = roam()
    print(f"roaming in both directions after the restore: {later}")
    expect(f"open items, which exclude {kept + later}", province.open_items(), expected)

    settlement = settle(SOLD_ON)
    expect("a payout before the release", code_of(pay(settlement))[1], "payouts_held")
    reference = lost_payout["payout_reference"]
    Path("custody.csv").write_text(custody_statement(reference, 350))
    province.run(f"finance recon custody.csv --url {province.operator.url}", **province.user("fang"))
    until("the alarm lists the lost payout", TIMEOUT, lambda: f"[]; lost payouts: [{reference} 3.50]" in str(province.request_ok("fang", "GET /v1/alarms")))
    pages = PageClient(province.operator)
    pages.go("/operator/sign-in")
    pages.go("/operator/sign-in", name="fang", password=STAFF_PASSWORD, one_time_code=province.one_time_code("fang"))
    recover_lost_withdrawal(province, pages)
    expect("the form offers the payee by name", f'<option value="{payee}"' in pages.go("/finance/settlements").body, True)
    requested = pages.go("/finance/settlements/release", **{f"payee_{reference}": payee})
    province.approve("lan", re.search(r"M\d{17}-\d\d-\d+", requested.body)[0])
    expect("the payout of the same day after the release", code_of(pay(settlement))[1], "nothing_to_settle")
    new_file = province.close_cdr_file(billing)

    begin_day("2026-11-25")
    (new_payout,) = pay(settle(LOST_ON)).body["payouts"]
    print(f"paid for {SOLD_ON}: only {lost_payout}; for the sale after the restore: {new_payout}")
    expect("the amounts paid", [lost_payout["amount_fen"], new_payout["amount_fen"]], [350, 350])
    expect("the serial of the new reference is higher", new_payout["payout_reference"][8:] > reference[8:], True)

    province.close_cdr_file(billing)
    records = billing.records()
    print(f"CDR files: {sorted(billing.files)}; record numbers: {sorted(int(line.split('|')[1]) for line in records)}")
    expect("the first new CDR file is above the lost ones", new_file > max(lost_files), True)
    expect("file numbers with two contents", [number for number, contents in billing.files.items() if len(contents) > 1], [])
    expect("distinct record numbers", len({line.split("|")[1] for line in records}), len(records))
    charged = [sum(order in line for line in records) for order in (kept[1], lost[1], later[1])]
    expect("records of each purchase by the subscriber of 44", charged, [1, 1, 1])
