"""A province with production settings, its bank, ISMP and SMSC, and corporate customers. Paths are relative to the current directory."""

import collections
import contextlib
import csv
import datetime
import http.client
import io
import json
import uuid

from support.bank_host import ACQUIRER, MERCHANT, TERMINAL, LockedBank
from support.checks import TIMEOUT, CheckFailed, expect, until
from support.processes import Process
from support.production import OPERATOR, ProductionNation, clock_offset_ms
from support.secure_demo import ListenerClient

PROVINCE, NODES = "44", (1, 2, 3)
# The month of the bills, and its last day, on which the province starts.
PERIOD, FIRST_DAY = "2026-11", datetime.date(2026, 11, 30)
# The balance of a company's bank account, in fen.
OPENING_BALANCE = 100_000_000
CSV = {"content-type": "text/csv"}


class Nodes:
    """A client of one listener of each node, which continues with another node if one is down. Only one thread may use it."""

    def __init__(self, nation, port):
        self.clients = collections.deque(nation.client(PROVINCE, number, port) for number in NODES)
        for client in self.clients:
            client.keep_alive = True

    def request(self, line, token, body=None, headers=None):
        """Sends a request, with one idempotency key, until the outcome is known."""
        headers = {"content-type": "application/json", "idempotency-key": uuid.uuid4().hex, "authorization": f"Bearer {token}"} | (headers or {})
        last = []

        def attempt():
            try:
                response = self.clients[0].request_once(*line.split(), body, headers)
            except (OSError, http.client.HTTPException) as error:
                last[:] = [error]
            else:
                if response.status not in (429, 503, 504):
                    return response
                last[:] = response[:2]
            self.clients.rotate()

        try:
            return until(f"a response to {line}", TIMEOUT, attempt)
        except CheckFailed as error:
            raise CheckFailed(f"{error}; last result: {last}") from None

    def request_ok(self, line, *more):
        response = self.request(line, *more)
        if response.status >= 300:
            raise CheckFailed(f"{line}: {response.status} {response.body}")
        return response.body


class Site:
    """Three nodes and their partners. Staff work with API tokens, which outlast a session; only checkers need one."""

    def __init__(self, mpss, stack, more_settings=None, other_groups=()):
        self.bank = stack.enter_context(contextlib.closing(LockedBank("ascii", "host")))
        self.smsc, self.ismp = (self.simulate(mpss, stack, kind) for kind in ("sms", "ismp"))
        self.bank.set_day(FIRST_DAY)
        rails = {"ismp_url": self.ismp.url, "bank_address": f"127.0.0.1:{self.bank.port()}"}
        rails |= {"bank_institution": ACQUIRER, "bank_terminal": TERMINAL, "bank_merchant": MERCHANT}
        settings = {f"rails.{name}": value for name, value in rails.items()} | {"portal.address_requests_per_second": 0}
        self.nation = ProductionNation(mpss, stack, other_groups, f"{self.smsc.url}/messages", FIRST_DAY, settings | (more_settings or {}))
        self.staff, self.nodes = self.nation.staff[PROVINCE], Nodes(self.nation, OPERATOR)
        self.operator, self.finance = self.token(self.staff.wei, "operator"), self.token(self.staff.add_user("cai", "finance"), "finance")
        self.checker = self.staff.add_user("qian", "finance")["MPSS_TOKEN"]

    @staticmethod
    def simulate(mpss, stack, kind):
        clock = {"MPSS_TEST_CLOCK_OFFSET_MS": str(clock_offset_ms(FIRST_DAY))}
        process = stack.enter_context(Process([mpss, "simulate", kind, "--ready-file", f"{kind}.json"], f"{kind}.log", clock))
        return ListenerClient(process.read_ready_file(f"{kind}.json")["url"], PROVINCE, None)

    def token(self, user, role):
        return self.staff.cli(f"admin token create script-{uuid.uuid4().hex[:8]} --role {role}", **user)[0]

    def start_day(self, day, at="09:00", without=None):
        self.ismp.request_ok("PUT /simulator/clock", None, {"at": f"{day}T{at}:00+08:00"})
        self.bank.set_day(day)
        self.nation.start_day(day, at=at, without=without)

    def read(self, path):
        return self.nodes.request_ok(f"GET {path}", self.finance)

    def wait_for_status(self, path, *statuses, read=None):
        """Waits until the resource at `path` has one of the statuses, and returns it."""
        last = {}

        def poll():
            last["body"] = body = read() if read else self.nodes.request(f"GET {path}", self.finance).body
            return body.get("status") in statuses and body

        try:
            return until(f"{path} is {' or '.join(statuses)}", TIMEOUT, poll)
        except CheckFailed as error:
            raise CheckFailed(f"{error}; last result: {last['body']}") from None

    def approved(self, line, maker, body, headers=None, checker=None):
        """Makes a request, has it approved, and returns the response to its repetition."""
        request = line, maker, body, {"idempotency-key": uuid.uuid4().hex} | (headers or {})
        pending = self.nodes.request(*request)
        expect(f"{line} awaits a checker ({pending.body})", pending.status, 202)
        self.nodes.request_ok(f"POST /v1/approvals/{pending.body['approval_id']}/decision", checker or self.checker, {"approved": True})
        return self.nodes.request_ok(*request)

    def leader(self):
        return until("a leader", TIMEOUT, lambda: self.nodes.request_ok("GET /v1/cluster", self.operator).get("leader"))

    def kill(self, leader):
        """Sends SIGKILL to the leader, waits until another node leads, and restarts the killed one."""
        self.nation.processes[PROVINCE, leader].kill()
        until("another node leads", TIMEOUT, lambda: self.leader() != leader)
        self.nation.start(PROVINCE, leader)

    def inbox(self, number):
        return [sms["text"] for sms in self.smsc.request_ok(f"GET /simulator/sms/{number}")["sms"]]

    def import_bills(self, content):
        """Uploads a bill file with a checker, and returns its path."""
        return f"/v1/phone-bill-files/{self.approved('POST /v1/phone-bill-files', self.finance, content, CSV)['number']}"


class Company:
    """An active corporate customer with one payer account and an administrator. Its members' numbers start at `first_member`."""

    def __init__(self, site, name, credit_code, account, administrator, first_member):
        self.site, self.name, self.account, self.first_member = site, name, account, first_member
        site.bank.set_balance(account, OPENING_BALANCE)
        licence = {"kind": "business_licence", "number": credit_code, "file": "licence.pdf", "valid_until": "2099-12-31"}
        admission = {"name": name, "kind": "enterprise", "credit_code": credit_code, "contact_msisdn": str(first_member - 1), "documents": [licence]}
        admission["mandate"] = {"bank": "中国工商银行", "account_number": account, "reference": f"TS-{account[-4:]}"}
        self.id = site.approved("POST /v1/corporate-customers", site.staff.reviewers[0]["MPSS_TOKEN"], admission)["corporate_id"]
        self.path, self.role = f"/v1/corporate-customers/{self.id}", f"corporate --corporate {self.id}"
        site.wait_for_status(self.path, "active")
        terms = {"name": "总部", "monthly_limit": "10000000.00", "credit_line": "10000000.00"}
        self.payer = site.approved(f"POST {self.path}/payer-accounts", site.finance, terms)["payer_id"]
        self.payer_path = f"{self.path}/payer-accounts/{self.payer}"
        self.token = site.token(site.staff.add_user(administrator, self.role), "corporate")

    def members(self, count):
        return [str(self.first_member + index) for index in range(count)]

    def member_line(self, number):
        return f"{number},by_item,,monthly;voice,{self.payer}"

    def send_members(self, lines):
        """Uploads a member file as the administrator. Returns the result of each line, and the counts."""
        response = self.site.nodes.request_ok(f"POST {self.path}/member-files", self.token, member_file(lines), CSV)
        *results, counts = map(json.loads, response.splitlines())
        return results, counts

    def enrol(self, numbers):
        """Has two reviewers record the signed consent of up to 1 000 members."""
        maker, checker = (user["MPSS_TOKEN"] for user in self.site.staff.reviewers)
        response = self.site.approved(f"POST {self.path}/member-files?consent=signed", maker, member_file(map(self.member_line, numbers)), CSV, checker)
        expect("the counts", json.loads(response.splitlines()[-1]), {"accepted": len(numbers), "refused": 0, "retryable": 0})

    def read(self, path):
        return self.site.nodes.request_ok(f"GET {path}", self.token)

    def wait_for_collection(self, status):
        path = f"{self.payer_path}/collections"
        return self.site.wait_for_status(path, status, read=lambda: next(iter(self.read(path)["collections"]), {}))

    def statement_rows(self):
        """Downloads the statement. Returns the rows of the bills, and that of the total."""
        return rows_of_statement(self.read(f"{self.payer_path}/statements/{PERIOD}/file"))

    def bank_requests(self):
        """Returns the debits and reversals that the bank has received for the company's account."""
        return [one for one in self.site.bank.card_messages(self.account) if not one.by_bank and one.kind != "0100"]

    def debited(self):
        return OPENING_BALANCE - self.site.bank.card(self.account)["balance"]


def member_file(lines):
    return "\n".join(["msisdn,rule,amount,items,payer_id", *lines, ""]).encode()


def rows_of_statement(text):
    *rows, total = csv.DictReader(io.StringIO(text.removeprefix("\ufeff")))
    # The apostrophe keeps a spreadsheet from reading the digits as an amount.
    return [row | {"号码": row["号码"].removeprefix("'")} for row in rows], total
