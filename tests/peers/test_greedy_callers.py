"""Outside parties that store and send all they can, against three nodes with the default quotas. With -s it prints its figures."""

import collections
import concurrent.futures
import contextlib
import io
import json
import os
import re
import shutil
import uuid
import zipfile
from pathlib import Path

import pytest

from support.checks import TIMEOUT, expect, json_server, until
from support.compliance import accept_orders
from support.corporate import CSV, FIRST_DAY, NODES, PROVINCE, Company, Site
from support.production import OPERATOR
from support.secure_demo import PASSWORD, code_of

pytestmark = pytest.mark.release
MIB, BUYER, COMPLAINER = 1 << 20, "18922007000", "18922007001"
# The space that the three nodes share for uploads. The reserve is set to leave only this much.
ROOM = 900 * MIB
EXCEEDED = 422, "quota_exceeded"


@pytest.fixture
def site(mpss, workdir):
    with contextlib.ExitStack() as stack:
        yield Site(mpss, stack, {"replication.disk_reserve_bytes": (shutil.disk_usage(".").free - ROOM) // 16, "outbound.webhook_exceptions": ["*"]})


def send(client, path, token, body, headers):
    """Returns the status and code of one attempt. A node may close the connection while it refuses a body."""
    try:
        return code_of(client.request_once("POST", path, body, {"authorization": f"Bearer {token}", "idempotency-key": uuid.uuid4().hex} | headers))
    except OSError:
        return "closed", None


def flood(count, request):
    """Sends requests to all nodes at once, and counts their results."""
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        return collections.Counter(pool.map(lambda turn: request(NODES[turn % 3]), range(count)))


class Merchant:
    def __init__(self, site, name):
        self.site, self.sp = site, site.staff.add_sp(name, json_server(accept_orders))
        self.token = site.token(site.staff.add_user(name, f"sp --sp {self.sp}"), "sp")

    def upload(self, node, padding=4 * MIB - 1_000):
        """Sends a valid reconciliation file with an attachment of random bytes."""
        file = io.BytesIO()
        with zipfile.ZipFile(file, "w") as archive:
            archive.writestr("day.csv", f"line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day\n1,total,sp:{self.sp},,{FIRST_DAY}T09:00:00+08:00,0,0,done,{FIRST_DAY}\n")
            archive.writestr("copy.pdf", os.urandom(padding))
        return send(self.site.nation.client(PROVINCE, node, OPERATOR), f"/v1/reconciliations/sp:{self.sp}/files?day={FIRST_DAY}", self.token, file.getvalue(), CSV)

    def store_all(self):
        expect("the accepted files of 4 MiB", flood(24, self.upload)[202, None], 16)
        expect("one more", self.upload(1, padding=1), EXCEEDED)
        results = collections.Counter()
        for file in range(4):
            lines = "".join(f"r{file}-{line},{'茶' * 40},pay_per_use,local,1.00\n" for line in range(9_000))
            response = self.site.nodes.request_ok(f"POST /v1/product-files?sp_id={self.sp}", self.token, f"reference,title,application,scope,price\n{lines}".encode(), CSV)
            results.update(json.loads(line).get("refused") for line in response.splitlines()[:-1])
        assert "quotas.sp_product_versions_monthly" in response
        expect("the products", results, {None: 20_000, "quota_exceeded": 16_000})


def attach_all(site):
    public = site.nation.client(PROVINCE, 1)
    session = public.request_ok("POST /v1/sessions", None, {"msisdn": COMPLAINER, "payment_password": PASSWORD})["token"]
    case = public.request_ok("POST /v1/work-orders", session, {"kind": "question", "text": "why"})["work_order_id"]
    attach = lambda node: send(site.nation.client(PROVINCE, node), f"/v1/work-orders/{case}/attachments?name=a.pdf", session, b"%PDF-" + os.urandom(5 * MIB - 5), {})
    expect("the attachments of 5 MiB", flood(18, attach), {(200, None): 10, EXCEEDED: 8})


def invite_all(company):
    numbers, results = company.members(210_000), collections.Counter()
    for first in range(0, len(numbers), 10_000):
        results.update(line.get("refused") for line in company.send_members(map(company.member_line, numbers[first : first + 10_000]))[0])
    expect("the invitations", results, {None: 200_000, "quota_exceeded": 10_000})


def withhold_bodies(site):
    client = site.nation.client(PROVINCE, 1)
    client.source = "127.0.6.1", 0
    with contextlib.ExitStack() as stack:
        for _ in range(200):
            with contextlib.suppress(OSError):
                connection = stack.enter_context(contextlib.closing(client.connect()))
                connection.request("POST", "/v1/order-batches", b" " * (MIB - 1), {"content-type": "application/json", "idempotency-key": "k", "content-length": MIB})


def peak_mib(site):
    peaks = (re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.child.pid}/status").read_text()) for process in site.nation.processes.values())
    return max(int(peak[1]) for peak in peaks) // 1_024


def test_greedy_parties_stay_within_their_bounds_and_purchases_continue(site):
    greedy, honest = Merchant(site, "greedy"), Merchant(site, "honest")
    company = Company(site, "南粤物流有限公司", "91440101MA5900001Y", "440100012345", "hong", 18922100000)
    purchase = {"msisdn": BUYER, "product_id": site.staff.add_product(honest.sp, "0.01"), "quantity": 1, "payment_password": PASSWORD, "channel": "app"}
    site.staff.open_account(BUYER, cash="100.00")
    site.staff.open_account(COMPLAINER)
    buy = lambda node: send(site.nation.client(PROVINCE, node), "/v1/orders", site.staff.app, json.dumps(purchase), {"content-type": "application/json"})
    bought = collections.Counter()
    parties = {"anonymous caller": lambda: withhold_bodies(site), "subscriber": lambda: attach_all(site), "merchant": greedy.store_all, "company": lambda: invite_all(company)}
    for party, work in parties.items():
        for process in site.nation.processes.values():
            Path(f"/proc/{process.child.pid}/clear_refs").write_text("5")  # Resets the peak.
        before = peak_mib(site)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(work)
            while concurrent.futures.wait([running], 0.2).not_done:
                bought[buy(NODES[bought.total() % 3])[0]] += 1
            running.result()
        files = sum(file.stat().st_size for file in Path().rglob("blobs/[!.]*")) / len(NODES) / MIB
        print(f"\n{party}: peak memory of a node {before} to {peak_mib(site)} MiB, files {files:.0f} MiB, purchases {dict(bought)}")
        assert peak_mib(site) - before <= 256 and files <= 50 + 64
    assert bought and set(bought) <= {201, 202}

    expect("another merchant's file", honest.upload(1), (202, None))
    with open("filler", "wb") as filler:
        os.unlink("filler")
        os.posix_fallocate(filler.fileno(), 0, ROOM)
        until("uploads stop", TIMEOUT, lambda: honest.upload(1, padding=1) == (503, "disk_space_low"))
        assert {buy(node)[0] for node in NODES} <= {201, 202}
