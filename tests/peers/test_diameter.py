"""Phone bills at an OCS built on python-diameter, behind two freeDiameter agents, for a province with production settings.

The nodes reach the first agent over TLS and the second in plaintext. The province has no ISMP. The tests need root.
"""

import collections
import concurrent.futures
import contextlib
import datetime
import http.client
import itertools
import json
import re
import socket
import threading
import uuid
from pathlib import Path

import pytest
import read_cdr

from accounting.business import AGREEMENT
from accounting.reconciling import file_of, unmatched_line, upload
from support.checks import TIMEOUT, expect, json_server, until, yuan
from support.compliance import accept_orders, simulate
from support.ocs import CAPABILITIES, CHECK_BALANCE, CREDIT_CONTROL, DISCONNECT, NODE_HOSTS, OCS_HOST, OCS_REALM, ORIGIN_HOST, WATCHDOG
from support.ocs import Agent, Frame, Ocs, issue_certificate, read_message
from support.processes import run
from support.production import METRICS, OPERATOR, PUBLIC, ProductionNation
from support.secure_demo import PASSWORD, ListenerClient, code_of

pytestmark = pytest.mark.full
DAY = datetime.date(2026, 11, 23)
AGENTS = "dra1.example", "dra2.example"
OPENING_FEN, PRICE_FEN = 100_000, 230
PURCHASES, BUYERS = 2_000, 100
# Service-Information, and inside it the group of China Telecom's dialect. The innermost codes are our own examples.
INFORMATION = "873@10415/20500@81000"
SETTINGS = {
    "ocs.origin_host": ORIGIN_HOST,
    "ocs.origin_realm": "mpss.example",
    "ocs.destination_realm": OCS_REALM,
    "ocs.extra_avps": ["456/432M u32 100", f"{INFORMATION}/29001@81000 text {{sp}}", f"{INFORMATION}/29002@81000 text {{product}}"],
    # The tests keep peers away for a while, and then wait for the reconnect.
    "ocs.reconnect_max_ms": 2_000,
}


class Site:
    def __init__(self, mpss, stack):
        self.numbers, self.turns = (f"1892200{number:04}" for number in itertools.count(1)), itertools.count()
        self.ocs = Ocs(stack, AGENTS, lambda: self.nation.day)
        self.agents = self.secure, self.plain = [Agent(stack, name, self.ocs, name == AGENTS[0]) for name in AGENTS]
        settings = SETTINGS | {"ocs.address": self.secure.address, "ocs.second_address": self.plain.address}
        self.nation = ProductionNation(mpss, stack, [], f"{simulate(mpss, stack, 'sms').url}/messages", DAY - datetime.timedelta(1), settings)
        self.staff = staff = self.nation.staff["44"]
        self.clients = {port: [self.nation.client("44", number, port) for number in (1, 2, 3)] for port in (PUBLIC, OPERATOR)}
        self.clients[METRICS] = [ListenerClient(f"http://{self.nation.host('44', number)}:{METRICS}", "44", None) for number in (1, 2, 3)]
        for name, role in (("cai", "finance"), ("qian", "finance"), ("chen", "service_2"), ("mei", "service_2")):
            staff.add_user(name, role)
        self.monitor = staff.cli("admin token create prometheus --role monitor", **staff.wei)[0]
        terms = AGREEMENT | {"counterparty": "ocs", "valid_from": str(DAY), "differences_max_ppm": 1_000_000}
        staff.approve(staff.user("qian"), self.request("PUT /v1/agreements/ocs", "cai", terms).body["approval_id"])
        self.checklists = [self.checklist()]
        Path("policy.toml").write_text('[rails]\nphone_bill = "ocs"\n')
        staff.approve(staff.user("cai"), staff.cli("admin policy apply policy.toml", **staff.wei)[1].split()[0])
        self.checklists.append(self.checklist())
        self.sp = staff.add_sp("shop", json_server(accept_orders))
        self.product, self.app = staff.add_product(self.sp, yuan(PRICE_FEN)), staff.app
        issue_certificate(ORIGIN_HOST, [f"DNS:{host}" for host in NODE_HOSTS])
        (partners := Path("44/nodes/tls/partners")).mkdir(exist_ok=True)
        (partners / "ocs.ca.pem").write_text(Path("diameter-ca.pem").read_text())
        (partners / "ocs.client.pem").touch(0o600)
        (partners / "ocs.client.pem").write_text(Path(f"{ORIGIN_HOST}.pem").read_text() + Path(f"{ORIGIN_HOST}.key").read_text())
        self.start_day(0)

    def start_day(self, days):
        self.nation.start_day(DAY + datetime.timedelta(days))
        self.wait_connected(*self.agents)

    def request(self, line, user, body=None, headers=None):
        """Sends a request of a staff user, or else of the channel, to any running node until its outcome is known."""
        port, token = (OPERATOR, self.staff.user(user)["MPSS_TOKEN"]) if user else (PUBLIC, self.app)
        headers = {"authorization": f"Bearer {token}", "content-type": "application/json", "idempotency-key": uuid.uuid4().hex} | (headers or {})

        def attempt():
            client = self.clients[port][next(self.turns) % 3]
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = client.request_once(*line.split(), body, headers)
                return response.status not in (429, 503, 504) and response

        return until(f"a response to {line}", TIMEOUT, attempt)

    def read(self, path):
        response = self.request(f"GET {path}", "cai")
        expect(f"GET {path} ({response.body})", response.status, 200)
        return response.body

    def checklist(self):
        return {item["name"] for item in self.request("GET /v1/go-live", "wei").body["missing"]}

    def wait_connected(self, *agents):
        """Waits until each node is connected to exactly these agents."""

        def connected(client):
            with contextlib.suppress(OSError):
                return set(re.findall(r'(?m)^mpss_ocs_connected.*address="(.*?)".* 1$', client.request_ok("GET /metrics", self.monitor)))

        wanted = {agent.address for agent in agents}
        until(f"the nodes are connected to {wanted}", TIMEOUT, lambda: all(connected(client) == wanted for client in self.clients[METRICS]))

    @contextlib.contextmanager
    def only(self, agent):
        (other,) = (one for one in self.agents if one is not agent)
        other.front.block()
        try:
            self.wait_connected(agent)
            yield
        finally:
            other.front.unblock()
        self.wait_connected(*self.agents)

    def restart_leader(self):
        leader = until("a leader", TIMEOUT, lambda: self.request("GET /v1/cluster", "wei").body.get("leader"))
        self.nation.processes["44", leader].kill()
        self.nation.start("44", leader)
        self.nation.wait_until_ready()

    def open_account(self, msisdn):
        return self.request("POST /v1/accounts", None, {"msisdn": msisdn, "kind": "communication", "payment_password": PASSWORD})

    def subscriber(self):
        msisdn = next(self.numbers)
        self.ocs.balances[msisdn] = OPENING_FEN
        expect("the opening", self.open_account(msisdn).status, 201)
        return msisdn

    def order(self, msisdn, quantity=1):
        terms = {"product_id": self.product, "quantity": quantity, "account_kind": "communication", "channel": "app"}
        return self.request("POST /v1/orders", None, terms | {"msisdn": msisdn, "payment_password": PASSWORD})

    def buy(self, msisdn):
        order = self.order(msisdn).body["order_id"]
        self.wait_for_calls(order, "hold approved", "capture approved")
        return order

    def refund(self, order, fen):
        response = self.request(f"POST /v1/orders/{order}/refunds", "chen", {"amount": yuan(fen), "reason": "not as described"})
        expect(f"the refund ({response.body})", response.status, 202)
        decision = self.request(f"POST /v1/approvals/{response.body['approval_id']}/decision", "mei", {"approved": True})
        expect(f"its approval ({decision.body})", decision.status, 200)

    def calls(self, order):
        return [f"{call['step']} {call['phase']}" for call in self.read(f"/v1/orders/{order}").get("calls", [])]

    def wait_for_calls(self, order, *expected):
        with contextlib.suppress(AssertionError):
            until("the calls", TIMEOUT, lambda: self.calls(order) == list(expected))
        expect(f"the calls of {order}", self.calls(order), list(expected))

    def suspense(self):
        return sorted(item["fen"] for item in self.read("/v1/suspense")["items"])

    def upload_file(self, days):
        day = DAY + datetime.timedelta(days)
        lines = [unmatched_line(day, entry.fen, entry.kind, entry.session) for entry in self.ocs.entries if entry.day == day]
        accepted = self.request(upload("ocs", day), "cai", file_of("ocs", day, lines), {"content-type": "text/csv"})
        expect(f"the upload ({accepted.body})", accepted.status, 202)
        finished = lambda found: found["status"] in ("matched", "differs", "closed") and found
        return until("the file is matched", TIMEOUT, lambda: finished(self.read(f"/v1/reconciliations/{accepted.body['run_id']}")))

    def balances_by_cdrs(self):
        balances, rows = dict.fromkeys(self.ocs.balances, OPENING_FEN), []
        while page := self.read(f"/v1/cdr-files?after={len(rows)}&limit=100")["files"]:
            rows += page
        for row in rows:
            for cdr in read_cdr.read(self.read(f"/v1/cdr-files/{row['number']}").encode()).records:
                balances[cdr.msisdn] += cdr.amount_fen if cdr.type in read_cdr.CREDITS else -cdr.amount_fen
        return balances


@pytest.fixture(scope="module")
def site(mpss, workdir):
    with contextlib.ExitStack() as stack:
        yield Site(mpss, stack)


def frames_since(relay):
    """Returns a function that lists the relay's frames from now on."""
    before = dict(enumerate(map(len, relay.connections)))
    return lambda: [frame for at, frames in enumerate(relay.connections) for frame in frames[before.get(at, 0) :]]


def results(frames):
    return [frame.decoded().result_code for frame in frames if frame.command == CREDIT_CONTROL and not frame.is_request]


def test_checklist_names_the_ocs_until_the_policy_selects_it(site):
    expect("the item before and after", ["ocs" in names for names in site.checklists], [True, False])


def test_purchase_and_refund_over_tls_carry_the_configured_avps(site):
    with site.only(site.secure):
        msisdn, first = site.subscriber(), len(site.ocs.requests)
        site.refund(order := site.buy(msisdn), 30)
        site.wait_for_calls(order, "hold approved", "capture approved", "refund approved")
    expect("the entries", site.ocs.executed(msisdn), [("capture", PRICE_FEN), ("refund", 30)])
    hold, capture, refund = requests = [request for request in site.ocs.requests[first:] if request.requested_action != CHECK_BALANCE]
    expect("the sessions", (capture.session_id == hold.session_id, refund.session_id == hold.session_id), (True, False))
    expect("the Destination-Hosts", [request.destination_host for request in requests], [None, OCS_HOST.encode(), None])
    expect("the Origin-Hosts", {request.origin_host for request in requests}, {ORIGIN_HOST.encode()})
    expect("the Rating-Group", hold.multiple_services_credit_control[0].rating_group, 100)
    sent = next(frame.raw for frames in site.secure.back.connections for frame in frames if frame.is_request and hold.session_id.encode() in frame.raw)
    assert site.sp.encode() in sent and site.product.encode() in sent


def test_unknown_number_and_empty_balance_are_refused(site):
    expect("an unknown number", code_of(site.open_account("18922009999"))[1], "line_not_in_service")
    msisdn = site.subscriber()
    site.ocs.reservations["a call in progress"] = msisdn, OPENING_FEN - PRICE_FEN + 1
    expect("the purchase", code_of(site.order(msisdn))[1], "insufficient_funds")


def test_refund_without_an_answer_is_not_repeated_by_the_next_leader(site):
    order, lost = site.buy(msisdn := site.subscriber()), threading.Event()
    site.ocs.after[msisdn, "refund"] = lost.set
    site.refund(order, 31)
    assert lost.wait(TIMEOUT)
    site.restart_leader()
    site.wait_for_calls(order, "hold approved", "capture approved", "refund abandoned")
    session = site.ocs.entries[-1].session.encode()
    sent = [frame for agent in site.agents for frames in agent.back.connections for frame in frames if frame.is_request and session in frame.raw]
    expect("the requests, and the entries", (len(sent), site.ocs.executed(msisdn)), (1, [("capture", PRICE_FEN), ("refund", 31)]))
    assert 31 in site.suspense()


def test_error_to_a_repeated_capture_leaves_it_in_doubt(site):
    msisdn = site.subscriber()
    site.ocs.after[msisdn, "capture"] = lambda: None
    with site.only(site.plain):
        frames = frames_since(site.plain.front)
        site.wait_for_calls(site.order(msisdn, 3).body["order_id"], "hold approved", "capture abandoned")
    expect("the results", results(frames()), [2001, 5012])
    _, first, repeat = (frame.decoded().header for frame in frames() if frame.command == CREDIT_CONTROL and frame.is_request)
    expect("the repeat", (first.is_retransmit, repeat.is_retransmit, repeat.end_to_end_identifier), (False, True, first.end_to_end_identifier))
    expect("the entries", site.ocs.executed(msisdn), [("capture", 3 * PRICE_FEN)])
    assert -3 * PRICE_FEN in site.suspense()


def test_3002_leaves_a_refund_in_doubt_and_further_ones_wait_for_the_ocs(site):
    msisdn = site.subscriber()
    first, second = site.buy(msisdn), site.buy(msisdn)
    site.ocs.after[msisdn, "refund"] = site.plain.back.block
    with site.only(site.plain):
        frames = frames_since(site.plain.front)
        site.refund(first, 32)
        site.wait_for_calls(first, "hold approved", "capture approved", "refund abandoned")
        expect("the result", results(frames())[-1], 3002)
        frames = frames_since(site.plain.front)
        site.refund(second, 33)
        until("two probes have failed", TIMEOUT, lambda: results(frames()).count(3002) >= 2)
        actions = {frame.decoded().requested_action for frame in frames() if frame.command == CREDIT_CONTROL and frame.is_request}
        expect("the requests meanwhile", actions, {CHECK_BALANCE})
        site.plain.back.unblock()
        site.wait_for_calls(second, "hold approved", "capture approved", "refund approved")
    expect("the refunds", site.ocs.executed(msisdn)[2:], [("refund", 32), ("refund", 33)])
    assert 32 in site.suspense() and 33 not in site.suspense()


def test_requests_directly_after_a_reconnect_are_answered(site):
    relay, done = site.plain.front, threading.Event()

    def check_lines():
        headers = {"authorization": f"Bearer {site.app}", "content-type": "application/json"}
        body = {"msisdn": "18922009999", "kind": "communication", "payment_password": PASSWORD}
        while not done.is_set():
            site.clients[PUBLIC][0].request_once("POST", "/v1/accounts", body, headers | {"idempotency-key": uuid.uuid4().hex})

    with site.only(site.plain), concurrent.futures.ThreadPoolExecutor() as pool:
        first, frames = len(relay.connections), frames_since(relay)
        relay.cut()
        checks = [pool.submit(check_lines) for _ in range(4)]
        try:
            until("requests are answered again", TIMEOUT, lambda: len(results(frames())) >= 20)
        finally:
            done.set()
        for check in checks:
            check.result()
    expect("the state in which the agent discards answers", site.plain.openings(NODE_HOSTS[0])[-1], "REOPEN")
    (used,) = (frames for frames in relay.connections[first:] if results(frames))
    kinds = [(frame.command, frame.is_from_client) for frame in used if frame.command == CREDIT_CONTROL or not frame.is_request]
    opening = kinds[: kinds.index((CREDIT_CONTROL, True))]
    expect("the watchdog answers of each side before the first request", [opening.count((WATCHDOG, side)) for side in (True, False)], [3, 3])
    expect("the answers", kinds.count((CREDIT_CONTROL, False)), kinds.count((CREDIT_CONTROL, True)))


def test_each_node_has_the_one_connection_that_the_agent_allows_its_identity(site):
    relay, first = site.plain.front, len(site.plain.front.connections)
    relay.cut()
    opened = lambda: [frames for frames in relay.connections[first:] if sum(frame.command == WATCHDOG for frame in frames) >= 12]
    until("three connections are open", TIMEOUT, lambda: len(opened()) == 3)
    expect("the identities", sorted(frames[0].decoded().origin_host.decode() for frames in opened()), NODE_HOSTS)
    with socket.create_connection(relay.address, TIMEOUT) as second, second.makefile("rb") as stream:
        second.sendall(opened()[0][0].raw)
        answer = Frame(False, read_message(stream))
    expect("a second connection", (answer.command, answer.decoded().result_code), (CAPABILITIES, 5012))
    with site.only(site.plain):
        site.buy(site.subscriber())
    expect("the connections that were opened", len(opened()), 3)


def test_re_auth_and_abort_session_are_answered(site):
    from diameter.message.commands import AbortSessionRequest, ReAuthRequest

    site.wait_connected(*site.agents)
    for request in (ReAuthRequest(), AbortSessionRequest()):
        request.session_id, request.auth_application_id, request.re_auth_request_type = f"{ORIGIN_HOST};1;2", 4, 0
        request.origin_host, request.origin_realm = OCS_HOST.encode(), OCS_REALM.encode()
        request.destination_host, request.destination_realm = ORIGIN_HOST.encode(), b"mpss.example"
        answer = site.ocs.application.send_request(request, TIMEOUT)
        expect("the answer", (answer.result_code, answer.origin_host.decode() in NODE_HOSTS), (5012, True))


def test_stopping_node_disconnects(site):
    frames = frames_since(site.plain.front)
    expect("the exit code", site.nation.processes["44", 3].terminate(), 0)
    site.nation.start("44", 3)
    site.nation.wait_until_ready()
    site.wait_connected(*site.agents)
    expect("the request and its answer", [frame.is_from_client for frame in frames() if frame.command == DISCONNECT], [True, False])


def test_balances_equal_the_cdrs_after_faults_and_the_daily_files(site):
    buyers = [site.subscriber() for _ in range(BUYERS)]

    def trade(turn):
        # An outage declines a purchase, and the buyer tries again.
        def deliver():
            order = site.order(buyers[turn % BUYERS], 1 + turn % 3).body.get("order_id")
            status = lambda: site.read(f"/v1/orders/{order}")["status"]
            final = order and until(f"{order} is final", TIMEOUT, lambda: {status()} & {"delivered", "declined", "reversed"})
            return final == {"delivered"} and order

        order = until("a purchase is delivered", TIMEOUT, deliver)
        if turn % 4 == 0:
            site.refund(order, 1 + turn % PRICE_FEN)
        return order

    def restart_agent(agent):
        agent.process.kill()
        with agent.reopening():
            agent.start()

    def cut_ocs_links():
        with site.secure.reopening(), site.plain.reopening():
            for agent in site.agents:
                agent.back.cut()

    faults = 2 * [site.restart_leader, lambda: restart_agent(site.secure), cut_ocs_links, lambda: restart_agent(site.plain)]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        trades = [pool.submit(trade, turn) for turn in range(PURCHASES)]
        try:
            for number, fault in enumerate(faults, 1):
                trades[number * PURCHASES // (len(faults) + 1)].result()
                fault()
            concurrent.futures.wait(trades, return_when=concurrent.futures.FIRST_EXCEPTION)
        finally:
            pool.shutdown(cancel_futures=True)

    # A refund waits for the file if its capture is in doubt.
    is_at_rest = lambda calls: "capture abandoned" in calls or (len(calls) > 1 and all(call.endswith(("approved", "abandoned")) for call in calls))
    for order in (one.result() for one in trades):
        until(f"the calls of {order} are final", 3 * TIMEOUT, lambda: is_at_rest(site.calls(order)))
    doubts = site.suspense()

    # The first file shows what was executed. The second shows that the rest was not, and refunds are then sent again.
    returning = lambda: [row for row in site.read("/v1/trial-balance")["accounts"] if row["name"] == "rail_returning:ocs" and row["credit"] != row["debit"]]
    for days in range(3):
        site.start_day(days + 1)
        counts = site.upload_file(days)["counts"]
        print(f"day {days}: {json.dumps({name: count for name, count in counts.items() if count})}")
        if days > 0:
            until("suspense is empty, and all refunds are paid", TIMEOUT, lambda: not site.suspense() and not returning())
    with contextlib.suppress(AssertionError):
        until("the CDR files are written", TIMEOUT, lambda: site.balances_by_cdrs() == site.ocs.balances)
    expect("the balances", site.balances_by_cdrs(), site.ocs.balances)
    executed = collections.Counter(entry.kind for entry in site.ocs.entries if entry.msisdn in buyers and entry.fen)
    expect("the entries", executed, {"capture": PURCHASES, "refund": PURCHASES // 4})
    print(f"{len(doubts)} calls were in doubt")


def test_tshark_decodes_every_message(site):
    site.refund(site.buy(site.subscriber()), 1)
    relays = [site.plain.front, *(agent.back for agent in site.agents)]
    frames = [frame for relay in relays for frames in relay.connections for frame in frames]
    Path("messages.txt").write_text("".join(f"0 {frame.raw.hex(' ')}\n" for frame in frames))
    run("text2pcap", "-q", "-T", "3868,3868", "messages.txt", "messages.pcap")
    fields = ["-e", "diameter.cmd.code", "-e", "_ws.malformed", "-e", "_ws.expert.message"]
    output = run("tshark", "-r", "messages.pcap", "-T", "fields", *fields, timeout=5 * TIMEOUT)
    rows = [line.split("\t") for line in output.splitlines() if "\t" in line]
    expect("the commands", [int(row[0]) for row in rows], [frame.command for frame in frames])
    # Wireshark's dictionary lacks the vendor's AVPs, which it reports as undecoded.
    notes = {re.sub(r"Unknown (AVP 2\d{4} \(vendor=.*?\)|Vendor), if you know \w+ this is you can add it to dictionary.xml,?", "", row[1] + row[2]) for row in rows}
    expect("the errors", notes, {""})
    print(f"{len(rows)} messages")
