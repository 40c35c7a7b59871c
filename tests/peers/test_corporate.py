"""Corporate pay at three `mpss serve` processes with production settings, a bank built on pyiso8583, and Chromium.

Business time only moves forward, so each fixture takes the province to the next day of the story:

| day | event |
|---|---|
| 30 November | two companies enrol 988 members each |
| 2 December | billing's file for November is imported, and the members' bills are credited |
| 5 December | both companies are debited, and the leader is killed |
| 6 December | the debit whose answer was lost is repeated |
| 7 December | the files of the bank and the ISMP are reconciled |

Run with `-s` to see the figures.
"""

import collections
import concurrent.futures
import contextlib
import datetime
import itertools
import json
import os
import re
import statistics
import threading
import time

import pytest

from accounting.reconciling import Line, counts, entries_of, file_of, upload
from support.bank_host import WITHHELD, key_of, original_of
from support.browser import Browser
from support.checks import TIMEOUT, CheckFailed, expect, fen, json_server, until, yuan
from support.corporate import CSV, PERIOD, PROVINCE, Company, Nodes, Site, member_file, rows_of_statement
from support.production import OPERATOR, PUBLIC, STAFF_PASSWORD
from support.secure_demo import PASSWORD, one_time_code

BILLING_DAY, COLLECTION_DAY, RETRY_DAY, LAST_DAY = (datetime.date(2026, 12, day) for day in (2, 5, 6, 7))
# The number of a company's members, and the sum in fen that it covers of their bills (corporate pay 4.2).
MEMBERS, COVERED = 988, 7_740_980
IN_BEIJING = "13300100001"
# A line of a file, with the column and the code of its error.
Planted = collections.namedtuple("Planted", "text field code")


def fees_of(index):
    """Returns the fees of a company's member, in fen."""
    return {"monthly": 2_900, "voice": 10 * (index % MEMBERS), "data": 1_500}


def covered_fees(company, count):
    """Returns the company's part of each member's bill, in fen."""
    return {number: fees_of(index)["monthly"] + fees_of(index)["voice"] for index, number in enumerate(company.members(count))}


def bill_file(companies, count):
    members = [member for company in companies for member in enumerate(company.members(count))]
    lines = [f"{number},{PERIOD},{item},{amount},0" for index, number in members for item, amount in fees_of(index).items()]
    return "\n".join(["msisdn,period,item,fen,expiring_credit_fen", *lines, ""]).encode()


def expect_same(what, actual, expected):
    """Compares two large mappings, and reports the first differences."""
    differing = [(key, actual.get(key), expected.get(key)) for key in actual.keys() | expected.keys() if actual.get(key) != expected.get(key)]
    expect(f"{len(differing)} differences in {what}", sorted(differing)[:5], [])


def ismp_credits(site, day):
    """Returns the lines of the ISMP's own file that credit a phone bill."""
    return [line for line in entries_of(site.ismp.request_ok(f"GET /simulator/books/{day}").encode()) if line.kind == "credit"]


def expect_credited_once(site, companies, count):
    """Checks that each member has one row in its company's statement, and that these rows are the ISMP's credits.

    The ISMP approves a second call for the same bill without listing it, so such a call would show as a row without a credit.
    """
    rows = [row for company in companies for row in company.statement_rows()[0]]
    expected = {number: amount for company in companies for number, amount in covered_fees(company, count).items()}
    credits = ismp_credits(site, BILLING_DAY)
    expect("the numbers of rows and of credits", (len(rows), len(credits)), (len(expected), len(expected)))
    expect_same("the statements", {row["号码"]: fen(row["代付合计"]) for row in rows}, expected)
    expect_same("the ISMP's file", {line.our_id: line.amount_fen for line in credits}, {row["流水号"]: expected[row["号码"]] for row in rows})
    for number in list(expected)[:: len(expected) // 10]:
        expect(f"the credits to {number}", site.ismp.request_ok(f"GET /simulator/ismp/lines/{number}/bill-credits"), {PERIOD: expected[number]})


@pytest.fixture(scope="module")
def site(mpss):
    with contextlib.ExitStack() as stack:
        yield Site(mpss, stack)


@pytest.fixture(scope="module")
def answered(site):
    """The company whose debit the bank answers."""
    return Company(site, "珠江物流有限公司", "91440101MA5900001Y", "440100012345", "hong", 18922_100_000)


@pytest.fixture(scope="module")
def unanswered(site):
    """The company whose first debit the bank executes without an answer. Its members are enrolled."""
    company = Company(site, "白云制药有限公司", "91440101MA59000022", "440100067890", "lei", 18922_200_000)
    company.enrol(company.members(MEMBERS))
    return company


# --- The member file ----------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def planted(answered, unanswered):
    """The twelve invalid lines of the member file, by line number."""
    payer, line = answered.payer, answered.member_line
    return {
        2: Planted(line("1892210"), "msisdn", "invalid_msisdn"),
        77: Planted(line(""), "msisdn", "missing_field"),
        150: Planted(line(answered.first_member), "msisdn", "duplicate_field"),
        251: Planted(line(IN_BEIJING), "msisdn", "member_elsewhere"),
        252: Planted(f"18929000001,full,50.00,,{payer}", "amount", "conflicting_fields"),
        400: Planted(f"18929000002,by_item,,,{payer}", "items", "missing_field"),
        501: Planted(f"18929000010,by_item,,data;data,{payer}", "items", "duplicate_field"),
        640: Planted(f"18929000003,half,,,{payer}", "rule", "invalid_choice"),
        717: Planted(f"18929000004,fixed,,,{payer}", "amount", "missing_field"),
        808: Planted(f"18929000005,fixed,50.001,,{payer}", "amount", "invalid_amount"),
        900: Planted(f"18929000006,by_item,,monthly;lottery,{payer}", "items", "invalid_choice"),
        1001: Planted(f"18929000007,full,,,{unanswered.payer}", "payer_id", "payer_account_not_found"),
    }


@pytest.fixture(scope="module")
def member_lines(answered, planted):
    """The 1 000 lines that follow the header, which is line 1."""
    members = iter(answered.members(MEMBERS))
    return [planted[number].text if number in planted else answered.member_line(next(members)) for number in range(2, 1002)]


@pytest.fixture(scope="module")
def invited(answered, member_lines):
    """The results and the counts of the first upload."""
    return answered.send_members(member_lines)


def test_member_file_names_twelve_errors_and_changes_nothing_when_sent_again(site, answered, planted, member_lines, invited):
    results, totals = invited
    errors = {line["line"]: (line.get("field"), line["refused"]) for line in results if "refused" in line}
    print(f"\nmember file of {len(member_lines)} lines: {totals}", *(f"  line {line}: {field}, {code}" for line, (field, code) in errors.items()), sep="\n")
    expect("the counts", totals, {"accepted": MEMBERS, "refused": 12, "retryable": 0})
    expect("the errors", errors, {number: (line.field, line.code) for number, line in planted.items()})
    expect("the accepted numbers", [line["msisdn"] for line in results if "refused" not in line], answered.members(MEMBERS))

    expect("the second upload has the same results", answered.send_members(member_lines) == invited, True)
    expect("the members before any consent", answered.read(answered.payer_path)["members"], 0)
    # SMS are sent in order, so this one follows any that the second upload has caused.
    latest = "18929000008"
    answered.send_members([answered.member_line(latest)])
    until("the SMS to the latest member", TIMEOUT, lambda: site.inbox(latest))
    for number in answered.members(MEMBERS)[:: MEMBERS - 1]:
        texts = until(f"the SMS to {number}", TIMEOUT, lambda: site.inbox(number))
        expect(f"the SMS to {number}: {texts}", [answered.name in text and "JR" in text for text in texts], [True])
    print(f"sent again: the same results, and a member has one SMS: {texts[0]}")


# --- The bills ----------------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def bills(site, answered, unanswered, invited):
    """The path of the imported bill file. The ISMP is slow, so that the file stays in progress for a while."""
    answered.enrol(answered.members(MEMBERS))
    site.start_day(BILLING_DAY)
    site.ismp.request_ok("PUT /simulator/ismp", None, {"latency_ms": 2_000})
    return site.import_bills(bill_file([answered, unanswered], MEMBERS))


@pytest.fixture(scope="module")
def credited(site, bills):
    """The bill file when it is done."""
    site.ismp.request_ok("PUT /simulator/ismp", None, {"latency_ms": 0})
    return site.wait_for_status(bills, "done")


@pytest.fixture(scope="module")
def browser(workdir, screenshots):
    """Chromium without JavaScript, in Chinese. Users at different nodes have separate sessions."""
    with contextlib.closing(Browser(workdir, 1440, 900, "zh-CN", screenshots)) as browser:
        yield browser


@pytest.fixture(scope="module")
def staff_console(site, browser):
    """The URL of the console at which a finance user is signed in."""
    url = site.nation.client(PROVINCE, 2, OPERATOR).url
    browser.open(url)
    browser.submit("main", name="fang", password=STAFF_PASSWORD, one_time_code=site.staff.invite("fang", "finance"))
    return url


def test_finance_follows_the_bill_file_until_it_is_done(request, site, browser, staff_console, bills):
    until("the first credits", TIMEOUT, lambda: site.read(bills)["credited"])
    browser.open(staff_console)
    browser.open(f"{staff_console}/corporate/bill-files")
    browser.follow("账单文件 1")
    expect("the end of the progress bar", browser.attribute("progress", "max"), str(2 * MEMBERS))
    browser.screenshot("bill-file-in-progress")
    request.getfixturevalue("credited")
    # The page reloads itself.
    browser.wait_for_text("已完成")
    browser.screenshot("bill-file-done")
    expect("the covered sum, and a progress bar", ("154,819.60" in browser.text(), browser.find("progress")), (True, []))
    browser.follow("逐行结果")
    browser.screenshot("bill-file-results")
    expect("a whole number in the results", re.findall(r"1892\d{7}", browser.text()), [])


def test_each_bill_is_credited_once_and_the_same_file_changes_nothing(site, answered, unanswered, credited):
    expect("the file", [credited[name] for name in ("bills", "decided", "credited", "covered")], [2 * MEMBERS] * 3 + [yuan(2 * COVERED)])
    again = site.nodes.request_ok("POST /v1/phone-bill-files", site.finance, bill_file([answered, unanswered], MEMBERS), CSV)
    expect("the same file again", again, credited)
    expect_credited_once(site, [answered, unanswered], MEMBERS)


@pytest.fixture(scope="module")
def portal(site, browser, answered, credited):
    """The start page of a new administrator, who has accepted the invitation and signed in."""
    link, approver_code = site.staff.approved(f"admin user add mei --role {answered.role}", site.staff.an)
    browser.open(site.staff.operator.url + link[link.index("/operator") :])
    browser.screenshot("invitation")
    secret = browser.attribute("[name=totp]", "value")
    browser.submit("main", approver_code=approver_code, password=STAFF_PASSWORD, password_again=STAFF_PASSWORD, code=one_time_code(secret, 1))
    browser.screenshot("recovery-codes")
    browser.open(site.staff.operator.url)
    browser.submit("main", name="mei", password=STAFF_PASSWORD, one_time_code=one_time_code(secret, 1))
    return browser.driver.current_url


def test_administrator_sees_the_totals_and_adds_a_member(site, browser, portal, answered, unanswered):
    browser.open(portal)
    browser.screenshot("overview")
    expect("the heading, and the cycle's total", (browser.one("h1").text, "77,409.80" in browser.text()), (answered.name, True))
    browser.follow("成员")
    browser.screenshot("members")
    browser.follow("添加成员")
    number, form = "18929000009", "main form:has([name=rule])"
    browser.choose("[name=rule]", "by_item")
    browser.choose("[name='items.0.item']", "monthly")
    browser.press("[name=add_row]")
    browser.choose("[name='items.1.item']", "data")
    browser.fill(form, **{"msisdn": IN_BEIJING, "'items.1.cap'": "15"})
    send = f"{form} button:not([name])"
    browser.press(send)
    browser.expect_refusal("member_elsewhere")
    browser.screenshot("member-refused")
    browser.fill(form, msisdn=number)
    browser.press(send)
    browser.one("[role=status]")
    browser.screenshot("member-added")
    expect("the member's items", answered.read(f"{answered.path}/members/{number}")["items"], [{"item": "monthly"}, {"item": "data", "cap": "15.00"}])
    until("the SMS to the member", TIMEOUT, lambda: site.inbox(number))
    browser.open(f"{site.staff.operator.url}/corporate/{unanswered.id}")
    browser.one("[role=alert]")
    expect("the page of another company shows its name", unanswered.name in browser.text(), False)


def test_administrator_uploads_the_member_file_and_reads_its_errors(workdir, browser, portal, planted, member_lines):
    file = workdir / "members.csv"
    file.write_bytes(member_file(member_lines))
    browser.open(portal)
    browser.follow("批量导入")
    browser.screenshot("member-file")
    browser.one("[name=file]").send_keys(str(file))
    browser.press("main form:has([name=file]) button")
    browser.screenshot("member-file-results")
    expect("the figures", re.findall(r"\d+", browser.one("ul.figures").text), ["1000", "988", "12"])
    columns = {"line": "整行", "msisdn": "手机号码", "rule": "代付规则", "amount": "每月金额", "items": "费项", "payer_id": "付费账户编号"}
    # A row has the line, the number if it is valid, the field, and a reason in Chinese.
    rows = re.findall(r"^(\d+)\s+(?:\d{11}\s+)?([一-龥]+)\s+[一-龥]", browser.one("tbody").text, re.MULTILINE)
    expect("lines and fields", rows, [(str(number), columns[line.field]) for number, line in planted.items()])


# --- The collection -----------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def killed(site, answered, unanswered, credited):
    """Kills the leader after it has sent both debits: one answer is committed, and the bank withholds the other."""
    site.bank.inject(unanswered.account, "0200", WITHHELD)
    # On a slow machine, the debit times out before the kill. The reversal is then lost, and the next leader repeats it.
    site.bank.drop_reversals(unanswered.account)
    site.start_day(COLLECTION_DAY)
    answered.wait_for_collection("collected")
    until("the bank receives the other debit", TIMEOUT, unanswered.bank_requests)
    expect("the debits before the kill", (answered.debited(), unanswered.debited()), (COVERED, COVERED))
    site.kill(site.leader())
    site.bank.drop_reversals()
    site.nation.wait_until_ready()
    return unanswered.wait_for_collection("refused")


@pytest.fixture(scope="module")
def retried(site, unanswered, killed):
    # The retry is due 24 hours after the first attempt.
    site.start_day(RETRY_DAY, at="10:00")
    return unanswered.wait_for_collection("collected")


@pytest.fixture(scope="module")
def last_day(site, retried):
    site.start_day(LAST_DAY)


def collection_requests(company):
    """Prints and returns the company's debits and reversals, after checking their amounts and condition codes."""
    requests = company.bank_requests()
    print(f"\nthe bank's messages for account {company.account}:")
    for one in requests:
        print(f"  {one.kind} at {one.fields['7']} on connection {one.connection}: amount {one.fields['4']}, condition {one.fields['25']}")
        expect(f"amount and condition code of the {one.kind}", (one.fields["4"], one.fields["25"]), ("000007740980", "28"))
    print(f"  debited in all: {company.debited()} fen")
    # If the first copy of a reversal was dropped, the bank has only its repeat.
    return [one._replace(kind="0420") if one.kind == "0421" else one for one in requests]


def test_new_leader_reverses_the_unanswered_debit_and_does_not_repeat_it(unanswered, killed):
    requests = collection_requests(unanswered)
    expect("the messages", [one.kind for one in requests], ["0200", "0420"])
    debit, reversal = requests
    expect("the original of the reversal", original_of(reversal.fields), key_of(debit.kind, debit.fields))
    expect("the reversal comes from the node that sent the debit", reversal.connection == debit.connection, False)
    expect("the amount debited, and the attempts", (unanswered.debited(), killed["attempts"]), (0, 1))


def test_reversed_debit_is_collected_once_on_the_next_day(unanswered, retried, last_day):
    requests = collection_requests(unanswered)
    expect("the messages", [(one.kind, one.fields["7"][:4]) for one in requests], [("0200", "1205"), ("0420", "1205"), ("0200", "1206")])
    expect("the amount debited, and the attempts", (unanswered.debited(), retried["attempts"]), (COVERED, 2))


def test_answered_debit_is_sent_once_although_the_leader_is_killed(site, answered, last_day):
    expect("the messages", [one.kind for one in collection_requests(answered)], ["0200"])
    expect("the amount debited, and the attempts", (answered.debited(), answered.wait_for_collection("collected")["attempts"]), (COVERED, 1))
    expect("messages that pyiso8583 does not re-encode byte for byte", site.bank.snapshot()[2], [])


def test_statements_sum_to_the_collections(answered, unanswered, last_day):
    for company in (answered, unanswered):
        summary = company.read(f"{company.payer_path}/statements/{PERIOD}?limit=1")["statement"]
        rows, total = company.statement_rows()
        due = sum(fen(row["应付金额"]) for row in rows)
        print(f"\nstatement of {company.name}: {len(rows)} rows that sum to {due} fen, {summary['status']}")
        expect("the rows, their sum and the total", (len(rows), due, fen(total["应付金额"])), (MEMBERS, COVERED, COVERED))
        expect("the summary", [summary[name] for name in ("status", "bills", "amount_due")], ["settled", MEMBERS, yuan(COVERED)])
        expect("the amount still due", company.read(company.payer_path)["amount_due"], "0.00")


def bank_file(bank, day):
    """Returns the bank's reconciliation file, made from its own records."""
    kinds = {"0200": "debit", "0420": "void"}
    moved = [(kinds[kind], fields) for kind, fields in bank.approvals() if kind in kinds and fields["15"] == f"{day:%m%d}"]
    time_of = lambda fields: f"{day}T{datetime.datetime.strptime(fields['7'][4:], '%H%M%S'):%T}+08:00"
    return file_of("bank", day, [Line(kind, fields["37"], fields.get("38", ""), time_of(fields), int(fields["4"]), 0, "done", day) for kind, fields in moved])


def test_files_of_bank_and_ismp_reconcile_and_the_days_close(site, last_day):
    files = [("ismp", BILLING_DAY, site.ismp.request_ok(f"GET /simulator/books/{BILLING_DAY}").encode(), 2 * MEMBERS)]
    files += [("bank", COLLECTION_DAY, bank_file(site.bank, COLLECTION_DAY), 3), ("bank", RETRY_DAY, bank_file(site.bank, RETRY_DAY), 1)]
    for counterparty in ("bank", "ismp"):
        site.approved(f"PUT /v1/agreements/{counterparty}", site.finance, {})
    print()
    for counterparty, day, content, lines in files:
        run = site.nodes.request_ok(upload(counterparty, day), site.finance, content, CSV)["run_id"]
        run = site.wait_for_status(f"/v1/reconciliations/{run}", "matched", "differs", "closed")
        closed = site.wait_for_status(f"/v1/accounting/days/{day}", "certified")
        print(f"{day}: the file of the {counterparty} has {run['file']['lines']} lines, {counts(run)}; the day is {closed['status']}")
        expect(f"the file of the {counterparty} for {day}", (run["file"]["lines"], counts(run)), (lines, {"matched": lines}))
        expect(f"the checks of {day}", {check["id"]: check["ok"] for check in closed["checks"]}, {f"K{n}": True for n in range(1, 10)})
    expect("the differences", site.read("/v1/differences")["differences"], [])
    balances = {row["name"]: fen(row["debit"]) - fen(row["credit"]) for row in site.read("/v1/trial-balance")["accounts"]}
    expected = {"rail_clearing:bank_real_time": 2 * COVERED, "rail_clearing:communication": -2 * COVERED}
    expect("the ledger accounts with a balance", {name: balance for name, balance in balances.items() if balance}, expected)


def test_administrator_prepays_and_downloads_the_statement(workdir, browser, portal, answered, last_day):
    browser.open(portal)
    browser.follow("详情")
    browser.screenshot("payer-account")
    browser.submit("main form:has([name=amount])", amount="10000")
    browser.wait_for_text("500.00")
    browser.screenshot("prepayment-confirmation")
    browser.press("main form[method=post] button")
    # The page reloads itself until the bank has answered.
    browser.wait_for_text("已完成")
    browser.screenshot("prepaid")
    payer = answered.read(answered.payer_path)
    expect("prepaid money, bonus, and all debits", (payer["prepaid"], payer["bonus"], answered.debited()), ("10000.00", "500.00", COVERED + 1_000_000))

    browser.follow("对账单")
    browser.screenshot("statements")
    browser.follow(PERIOD)
    browser.wait_for_text("77,409.80")
    browser.screenshot("statement")
    browser.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(workdir)})
    browser.press("a[href$='/file']")
    # Chromium gives the file its name when it is complete.
    [file] = until("the download", TIMEOUT, lambda: [path for path in workdir.glob("statement-*.csv") if path.stat().st_size])
    rows, total = rows_of_statement(file.read_text())
    expect_same("the downloaded statement", {row["号码"]: fen(row["应付金额"]) for row in rows}, covered_fees(answered, MEMBERS))
    expect("its total", fen(total["应付金额"]), COVERED)


# --- A large file -------------------------------------------------------------------------------------------

# The most lines of a staff user's member file.
FILE_LINES_MAX = 1_000
ACCOUNT_KINDS = {"virtual": "stored value", "communication": "phone bill"}
PURCHASES_PER_SECOND, BUYERS, PURCHASES_BEFORE = 10, 8, 200
# `due` is the scheduled start in seconds, and `ms` is counted from it, so that a stall shows in every purchase that it delays.
Purchase = collections.namedtuple("Purchase", "due ms order")


class Purchases:
    """Purchases from one kind of account at a fixed rate, each buyer in a thread, until `stack` ends or `stop` is called."""

    def __init__(self, site, stack, kind, buyers, product):
        self.done, self.stopping, self.started, self.stopped = [], threading.Event(), time.monotonic(), 0
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(buyers)))
        stack.callback(self.stopping.set)
        terms = {"product_id": product, "quantity": 1, "account_kind": kind, "payment_password": PASSWORD, "channel": "app", "location": PROVINCE}
        turns = [itertools.count(first, len(buyers)) for first in range(len(buyers))]
        self.work = [pool.submit(self.buy, Nodes(site.nation, PUBLIC), site.staff.app, terms | {"msisdn": number}, turn) for number, turn in zip(buyers, turns)]

    def buy(self, nodes, token, purchase, turns):
        for turn in turns:
            due = self.started + turn / PURCHASES_PER_SECOND
            # A purchase that was due before the stop is still made.
            if self.stopping.wait(due - time.monotonic()) and due > self.stopped:
                return
            order = nodes.request_ok("POST /v1/orders", token, purchase)["order_id"]
            self.done.append(Purchase(due, 1000 * (time.monotonic() - due), order))

    def count(self):
        """Returns the number of purchases so far, or raises the error of a failed one."""
        for work in self.work:
            if work.done():
                work.result()
        return len(self.done)

    def stop(self):
        self.stopped = time.monotonic()
        self.stopping.set()
        for work in self.work:
            work.result()


def latencies(purchases):
    if len(purchases) < 2:
        return f"{len(purchases)} purchases"
    percentiles = statistics.quantiles([one.ms for one in purchases], n=100, method="inclusive")
    return f"{len(purchases)} purchases, p50 {percentiles[49]:.0f} ms, p99 {percentiles[98]:.0f} ms, longest {max(one.ms for one in purchases):.0f} ms"


def accept_orders(_url, _headers, body):
    return 200, {"results": [{"order_id": webhook["order_id"], "result": "accepted"} for webhook in json.loads(body)["webhooks"]]}


def follow_progress(site, path, is_reached, history):
    """Polls a bill file until `is_reached` accepts it, and prints every further twentieth. No count may decrease."""
    while not history or not is_reached(history[-1]):
        before = history[-1] if history else collections.defaultdict(int)

        def advanced():
            now = site.read(path)
            if any(now[name] < before[name] for name in ("decided", "credited")):
                raise CheckFailed(f"the progress went back from {before} to {now}")
            return now != before and now

        history.append(now := until(f"progress after {before}", TIMEOUT, advanced))
        if 20 * now["credited"] // now["bills"] > 20 * before["credited"] // now["bills"]:
            print(f"  {time.strftime('%T')} {now['status']}: {now['decided']} decided and {now['credited']} credited of {now['bills']}", flush=True)
        # The token's rate limit is 50 requests a second.
        time.sleep(0.1)
    return history[-1]


@pytest.mark.full
@pytest.mark.alone
@pytest.mark.timeout(7_200)
def test_large_bill_file_resumes_after_the_leader_is_killed_while_purchases_go_on(mpss, workdir):
    """MPSS_TEST_CORPORATE_MEMBERS sets the number of members, from 5 000 to 120 000."""
    count, directory = int(os.environ.get("MPSS_TEST_CORPORATE_MEMBERS", 100_000)), workdir / "large"
    directory.mkdir()
    with contextlib.chdir(directory), contextlib.ExitStack() as stack:
        site = Site(mpss, stack)
        company = Company(site, "南岭电力有限公司", "91440101MA59000035", "440100024680", "hong", 18923_000_000)
        members, product = company.members(count), site.staff.add_product(site.staff.add_sp("茶庄", json_server(accept_orders)), "0.01")
        buyers = dict(zip(ACCOUNT_KINDS, (members[:BUYERS], members[BUYERS : 2 * BUYERS])))
        for kind, numbers in buyers.items():
            for number in numbers:
                site.staff.open_account(number, kind, cash="500.00" if kind == "virtual" else None)
        started = time.monotonic()
        for first in range(0, count, FILE_LINES_MAX):
            company.enrol(members[first : first + FILE_LINES_MAX])
        print(f"\n{count} members enrolled in {time.monotonic() - started:.1f} s", flush=True)
        until("the SMS to the last member", 10 * TIMEOUT, lambda: site.inbox(members[-1]))

        site.start_day(BILLING_DAY)
        content, loads = bill_file([company], count), {kind: Purchases(site, stack, kind, numbers, product) for kind, numbers in buyers.items()}
        until("the purchases before the file", TIMEOUT, lambda: all(load.count() >= PURCHASES_BEFORE for load in loads.values()))
        started, history = time.monotonic(), []
        path = site.import_bills(content)
        approved, leader = time.monotonic(), site.leader()
        at_kill = follow_progress(site, path, lambda file: file["decided"] >= 0.4 * count, history)
        killed = time.monotonic()
        site.kill(leader)
        elected, resumed = time.monotonic(), site.read(path)
        print(f"  the leader was killed at {at_kill['decided']} decided; another leads after {elected - killed:.1f} s", flush=True)
        expect("the kill interrupted the file", resumed["decided"] < count, True)
        done = follow_progress(site, path, lambda file: file["status"] == "done", history)
        ended = time.monotonic()
        for load in loads.values():
            load.stop()

        print(f"{count} bills in {done['lines']} lines: {ended - started:.1f} s, of which upload and approval {approved - started:.1f} s")
        for kind, load in loads.items():
            during = [one for one in load.done if started <= one.due < ended]
            print(f"{ACCOUNT_KINDS[kind]}, {PURCHASES_PER_SECOND} a second")
            print(f"  before the file: {latencies([one for one in load.done if one.due < started])}")
            print(f"  during the file: {latencies(during)}")
            print(f"  during the file, until the kill: {latencies([one for one in during if one.due + one.ms / 1000 < killed])}")
            ends = [one.due + one.ms / 1000 for one in during]
            expect("purchases before the kill, and after it", (min(ends) < killed, any(elected < end < ended for end in ends)), (True, True))
            site.wait_for_status(f"/v1/orders/{load.done[-1].order}", "delivered")
        covered = sum(covered_fees(company, count).values())
        expect("the file", [done[name] for name in ("bills", "decided", "credited", "covered")], [count] * 3 + [yuan(covered)])
        expect_credited_once(site, [company], count)
        print(f"the ISMP has credited each of the {count} members once, {covered} fen in all")
