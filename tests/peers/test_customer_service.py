"""Customer service in Chromium, against `mpss serve` processes with production settings.

The subscribers are of Beijing, whose agent is their first line. They buy in Guangdong, and the national platform is the second
line. The last two tests stop nodes and move the clock.
"""

import contextlib
import datetime
import functools
import itertools
import json
import re
from pathlib import Path

import pytest

from support.browser import Browser
from support.checks import TIMEOUT, CheckFailed, expect, json_server, until
from support.processes import Process
from support.production import OPERATOR, PORTAL, STAFF_PASSWORD, ProductionNation
from support.secure_demo import PASSWORD, ListenerClient, code_of

HOME, SERVING, PLATFORM = "11", "44", "00"
MONDAY, FRIDAY, SATURDAY = (datetime.date(2026, 11, day) for day in (23, 27, 28))
NEW_PASSWORD = "480213"
# The SPs refuse to deliver this quantity.
REFUSED_QUANTITY = 4
REFUSAL = "merchant refused to deliver"


class Desk(Browser):
    """The browser of all staff users, each at the host of their province. `sources` has every page that it has shown."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.sources = []

    def check_page(self):
        super().check_page()
        self.sources.append(self.driver.page_source)


def respond_as_sp(_url, _headers, body):
    """Delivers or refuses orders, and never answers a dispute."""
    result = lambda webhook: "refused" if webhook.get("quantity") == REFUSED_QUANTITY else "accepted"
    return 200, {"results": [{"order_id": webhook["order_id"], "result": result(webhook)} for webhook in json.loads(body)["webhooks"]]}


class Site:
    """The nation, a merchant of Guangdong, a subscriber's phone, and a desk at which both lines are signed in."""

    def __init__(self, mpss, stack, directory, screenshots):
        smsc = stack.enter_context(Process([mpss, "simulate", "sms", "--ready-file", "sms.json"], "sms.log"))
        self.smsc = ListenerClient(smsc.read_ready_file("sms.json")["url"], HOME, None)
        self.nation = ProductionNation(mpss, stack, [HOME, PLATFORM], f"{self.smsc.url}/messages", MONDAY, {"portal.address_requests_per_second": 0})
        self.home, self.serving, self.platform = (self.nation.staff[code] for code in (HOME, SERVING, PLATFORM))
        self.portal, self.numbers = self.nation.client(HOME, 1, PORTAL).url, (f"1330010{number:04}" for number in itertools.count(1))
        self.finance, self.webhook_url = self.serving.add_user("cai", "finance"), json_server(respond_as_sp)
        self.sp, self.product = self.add_merchant("茶庄")
        # axe-core needs JavaScript. The test that runs it also checks that the pages have none.
        self.desk = stack.enter_context(contextlib.closing(Desk(directory, 1440, 900, "en", screenshots, has_scripts=True, is_private=True)))
        self.phone = stack.enter_context(contextlib.closing(Browser(directory, 240, 320, "zh", screenshots, has_scripts=True, is_private=True)))
        self.first_line = self.sign_in_staff(self.home, "mei", "service_1")
        self.second_line = self.sign_in_staff(self.platform, "chen", "service_2")

    def add_merchant(self, name):
        """Returns the ids of a new SP of Guangdong and of its product for visitors, which costs 60.00."""
        sp = self.serving.add_sp(name, self.webhook_url)
        return sp, self.serving.add_product(sp, "60.00", "roaming")

    def sign_in_staff(self, staff, name, role):
        """Adds a user and signs in at the desk. Returns the URL of the console."""
        self.desk.open(staff.operator.url)
        self.desk.submit("main", name=name, password=STAFF_PASSWORD, one_time_code=staff.invite(name, role))
        self.desk.one("form[action='/operator/sign-out']")
        return staff.operator.url

    def sign_in(self, number, password=PASSWORD):
        self.phone.driver.delete_all_cookies()
        self.phone.open(f"{self.portal}/sign-in")
        self.phone.submit("form[action='/sign-in']", msisdn=number, payment_password=password)

    def subscriber(self):
        """Returns the number of a new subscriber with a balance of 500.00."""
        number = next(self.numbers)
        self.home.open_account(number, cash="500.00")
        return number

    def request_as(self, number, line, body=None):
        session = self.home.public.request_ok("POST /v1/sessions", None, {"msisdn": number, "payment_password": PASSWORD})
        return self.home.public.request_ok(line, session["token"], body)

    def balance(self, number):
        return self.request_as(number, f"GET /v1/subscribers/{number}")["accounts"][0]["balance"]

    def try_purchase(self, number, product=None, quantity=1, password=PASSWORD):
        purchase = {"msisdn": number, "product_id": product or self.product, "quantity": quantity, "payment_password": password}
        return self.serving.public.request("POST /v1/orders", self.serving.app, purchase | {"channel": "app", "location": SERVING})

    def buy(self, *arguments, status="delivered", **options):
        """Buys in Guangdong, and returns the order id once the order has `status`."""
        placed = self.try_purchase(*arguments, **options)
        expect(f"the purchase is accepted: {placed.body}", placed.status < 300, True)
        order = placed.body["order_id"]
        until(f"{order} is {status}", TIMEOUT, lambda: self.serving.request_as(self.finance, f"GET /v1/orders/{order}")["status"] == status)
        return order

    def wait_for_sms(self, number, pattern):
        texts = lambda: json.dumps(self.smsc.request(f"GET /simulator/sms/{number}").body, ensure_ascii=False)
        return until(f"an SMS with {pattern}", TIMEOUT, lambda: re.search(pattern, texts()))

    def look_up(self, number):
        self.desk.open(self.first_line)
        self.desk.submit("main form[action='/search']", **{"for": number})

    def operate(self, operation, **fields):
        """Opens a task from the subscriber's page, and submits it."""
        self.desk.open(self.desk.attribute(f"a[href^='/tasks/{operation}?']", "href"))
        self.desk.submit(f"form[action='/tasks/{operation}']", **fields)

    def add_text(self, action, text):
        """Submits the main form of a work order's page."""
        self.desk.press(f"[type=radio][value={action}]")
        self.desk.submit(f"form:has([type=radio][value={action}])", text=text)

    @functools.cached_property
    def auditors(self):
        return {staff: staff.add_user("shen", "auditor") for staff in (self.home, self.platform)}

    def audit_lines(self, staff):
        """Returns the whole audit log of a province."""
        lines, after = [], 0

        def read_page():
            nonlocal after
            page = staff.request_as(self.auditors[staff], f"GET /v1/audit?after={after}")
            expect("audit records are lost", page.get("incomplete", False), False)
            lines.extend(page["lines"])
            after = page["upto"]
            return after >= page["newest"]

        until("the end of the audit log", TIMEOUT, read_page)
        return lines


@pytest.fixture(scope="module")
def site(mpss, workdir, screenshots):
    with contextlib.ExitStack() as stack:
        yield Site(mpss, stack, workdir, screenshots)


@pytest.fixture(scope="module")
def failed_purchase(site):
    """The buyer's number and the id of a roaming order that the merchant has refused."""
    number = site.subscriber()
    return number, site.buy(number, quantity=REFUSED_QUANTITY, status="reversed")


def test_agent_gets_from_a_number_to_the_reason_of_a_failed_roaming_purchase_in_three_clicks(site, failed_purchase):
    desk, (number, order) = site.desk, failed_purchase
    site.look_up(number)
    desk.reload_until_text(REFUSAL)
    desk.screenshot("subscriber")
    desk.follow(f"茶 ×{REFUSED_QUANTITY}")
    desk.reload_until_text("240.00 yuan is back in the wallet")
    desk.screenshot("why")
    expect("the order and its reason", (desk.driver.current_url.endswith(order), REFUSAL in desk.one("#why").text), (True, True))
    expect("the full number is shown", number in desk.text(), False)
    desk.follow("Read the article")
    desk.one("article")


def test_loss_report_stops_payments_and_sessions_at_once(site):
    desk, phone, number = site.desk, site.phone, site.subscriber()
    site.sign_in(number)
    phone.wait_for_text(number)
    site.look_up(number)
    site.operate("report_loss", caller_number="13900000001")
    desk.wait_for_text("The phone was reported lost")
    desk.screenshot("loss-report")
    expect("a purchase with the right password", code_of(site.try_purchase(number)), (422, "account_frozen"))
    phone.open(f"{site.portal}/accounts")
    phone.expect_refusal("not_signed_in")
    site.sign_in(number)
    phone.expect_refusal("loss_reported")
    site.wait_for_sms(number, "您的号码已挂失")


def test_password_reset_by_both_lines_shows_no_secret_to_staff(site):
    desk, phone, number = site.desk, site.phone, site.subscriber()

    def answer_questions(method, **fields):
        site.look_up(number)
        expect("the forms for a reset before the check", desk.find("a[href^='/tasks/reset_password']"), [])
        desk.open(desk.attribute("a[href^='/tasks/check_identity']", "href"))
        form = "form[action='/tasks/check_identity']"
        desk.set_date(f"{form} [name=opening_month]", f"{MONDAY:%Y-%m}")
        desk.set_date(f"{form} [name='last_top_up.day']", str(MONDAY))
        desk.choose(f"{form} [name='last_top_up.method']", method)
        desk.screenshot("identity-questions")
        desk.submit(form, **fields)

    def read_as_agent():
        site.look_up(number)
        for page in [desk.attribute(link, "href") for link in ("a[href^='/service/work-orders/K']", "a[href^='/service/accounts/']")]:
            desk.open(page)

    answer_questions("bank_card")
    desk.expect_refusal("identity_not_proved")
    desk.wait_for_text("Failed checks by phone today: 1 of 5")
    # A subscriber who is not verified must visit.
    answer_questions("cash", outlet="Xidan")
    site.operate("reset_password", purpose="Forgotten password")
    approval = desk.driver.current_url.split("?id=")[1]
    desk.one(f"#{approval}")
    expect("the maker's buttons to approve", desk.find("button[value=approve]"), [])
    desk.open(f"{site.second_line}/operator/approvals")
    desk.reload_until_text(approval)
    desk.screenshot("reset-approval")
    desk.press(f"#{approval} button[value=approve]")
    code = site.wait_for_sms(number, r"重置支付密码验证码(\d{6})")[1]
    read_as_agent()

    phone.open(f"{site.portal}/forgot-password")
    phone.follow("我已收到验证码")
    phone.screenshot("reset-password")
    phone.submit("form[action='/reset-password']", msisdn=number, sms_code=code, new_payment_password=NEW_PASSWORD, again=NEW_PASSWORD)
    phone.wait_for_text("已办理完成")
    site.sign_in(number, NEW_PASSWORD)
    phone.wait_for_text(number)
    expect("the old password", code_of(site.try_purchase(number)), (422, "wrong_password"))
    site.buy(number, password=NEW_PASSWORD)
    read_as_agent()

    at_home, at_platform = site.audit_lines(site.home), site.audit_lines(site.platform)
    resets = [(line["outcome"], line["actor"], line["checker"]) for line in map(json.loads, at_home) if line["action"] == "password.reset"]
    expect("the audit records of the reset", resets, [("requested", "mei", None), ("done", "mei", "chen@00"), ("done", "subscriber", None)])
    logs = [Path(f"{province}-{node}.log").read_text() for province, node in site.nation.processes]
    # Six digits can also be part of an id, a digest or a fraction of a second.
    secret = re.compile(rf"(?<![0-9A-Za-z.])({code}|{NEW_PASSWORD}|{PASSWORD})(?![0-9A-Za-z])")
    for place, texts in {"staff pages": desk.sources, "node logs": logs, "audit lines": at_home + at_platform}.items():
        expect(f"there are {place}", bool(texts) and all(texts), True)
        expect(f"secrets in {place}", [text[max(found.start() - 80, 0) : found.end()] for text in texts for found in secret.finditer(text)], [])


def test_complaint_is_escalated_to_the_platform_and_answered(site):
    desk, phone, number = site.desk, site.phone, site.subscriber()
    complaint, answer, resolution = "茶叶受潮，商户不理我", "The merchant admits the damage", "商户将在三天内补发"
    site.sign_in(number)
    # It names no order, because that of another province would escalate it without the agent.
    phone.open(f"{site.portal}/support")
    phone.follow("咨询与投诉")
    phone.press("[name=kind][value=complaint]")
    phone.submit("form[action='/support/new']", text=complaint)
    work_order = phone.driver.current_url.split("/support/")[1]
    site.wait_for_sms(number, f"工单号{work_order}")

    desk.open(f"{site.first_line}/service/work-orders")
    desk.follow(complaint)
    desk.choose("[name=cause]", "sp_of_other_province")
    desk.submit("form:has([name=cause])", wanted="A replacement", checked="The order in Guangdong is paid and delivered")
    desk.open(f"{site.second_line}/service/work-orders")
    desk.reload_until_text(complaint)
    desk.screenshot("second-line")
    desk.follow(complaint)
    desk.wait_for_text("The customer wants: A replacement")
    desk.submit("form:has([value=pick_up])")
    site.add_text("answer", answer)
    desk.open(f"{site.first_line}/service/work-orders/{work_order}")
    desk.wait_for_text("chen@00 answered the escalation")
    desk.wait_for_text(answer)
    site.add_text("solve", resolution)
    desk.screenshot("work-order")

    site.wait_for_sms(number, f"工单{work_order}已处理完毕.*{resolution}")
    phone.open(f"{site.portal}/support/{work_order}")
    phone.wait_for_text(resolution)
    phone.screenshot("complaint")
    expect("the subscriber sees the second line's internal answer", answer in phone.text(), False)
    phone.choose("[name=rating]", "5")
    phone.submit("form:has([name=rating])")
    phone.wait_for_text("已关闭")
    for staff, actor in ((site.home, "chen@00"), (site.platform, "chen")):
        actors = {json.loads(line)["actor"] for line in site.audit_lines(staff) if work_order in line}
        expect(f"{actor} is among the actors {actors} in the audit log of {staff.code}", actor in actors, True)


def check_pages(request, site, pages, width):
    """Opens the first list of URLs on the phone and the second at the desk, and runs axe-core on each page."""
    for browser, urls in zip((site.phone, site.desk), pages):
        request.addfinalizer(functools.partial(browser.resize, browser.width, browser.height))
        browser.resize(width, 900)
        for url in urls:
            browser.open(url)
            browser.screenshot(re.sub(r"[^a-z]+", "-", url.split("/", 3)[3]))
            # The console's script keeps the files of a refused form.
            scripts = int(browser is site.desk and bool(browser.find("[type=file]")))
            expect(f"errors and scripts on {url}", len(browser.find("[role=alert][data-code], script")), scripts)
            expect(f"accessibility violations of {url}", browser.violations(), [])


def test_main_pages_fit_a_small_screen_are_accessible_and_have_no_script(request, site, failed_purchase):
    number, order = failed_purchase
    for_desk = [f"{site.first_line}/service/subscribers/{number}", f"{site.first_line}/operator/orders/{order}"]
    check_pages(request, site, ([f"{site.portal}/reset-password"], for_desk), 240)


@pytest.fixture(scope="module")
def pages(site, failed_purchase):
    """The URLs of the pages of customer service, with a record on each: those for the phone and those for the desk."""
    desk, (number, failed) = site.desk, failed_purchase
    disputed, delivered = site.buy(number), site.buy(number)
    dispute = site.request_as(number, f"POST /v1/orders/{disputed}/disputes", {"reason": "not_delivered", "text": "没有收到"})["dispute_id"]
    work_order = site.request_as(number, "POST /v1/work-orders", {"kind": "question", "text": "为什么失败？", "order_id": failed})["work_order_id"]
    desk.open(f"{site.first_line}/service/incidents")
    desk.submit("form[action='/service/incidents']", order_ids=delivered, reason="An outage")
    incident = desk.driver.current_url
    merchant = site.sign_in_staff(site.serving, "zhu", f"sp --sp {site.sp}")
    desk.open(f"{merchant}/sp/support/new")
    desk.submit("form[action='/sp/support/new']", text="When is the next settlement?")
    of_merchant = desk.driver.current_url

    urls = lambda base, paths: [base + path for path in paths.split()]
    for_phone = urls(site.portal, f"/orders/{failed} /orders/{delivered}/disputes /disputes/{dispute} /support /support/new /support/{work_order}")
    for_phone += urls(site.portal, "/forgot-password /reset-password /help /help/limits")
    for_desk = urls(site.first_line, f"/service /service/subscribers/{number} /operator/orders/{failed} /service/incidents /help?q=refund /help/limits")
    for_desk += urls(site.first_line, f"/service/work-orders /service/work-orders/new /service/work-orders/{work_order}")
    for_desk += urls(site.first_line, f"/service/disputes /service/disputes/new?order={delivered} /service/disputes/{dispute}")
    for_desk += urls(merchant, f"/sp/orders/{failed} /sp/support /sp/support/new /sp/disputes /sp/disputes/{dispute}")
    return for_phone, [*for_desk, incident, of_merchant]


@pytest.mark.full
@pytest.mark.parametrize("width", [240, 1440])
def test_pages_fit_the_screen_are_accessible_and_have_no_script(request, site, failed_purchase, pages, width):
    site.sign_in(failed_purchase[0])
    check_pages(request, site, pages, width)


def test_policy_that_the_platform_publishes_reaches_each_province_once_a_checker_approves(site):
    platform, line = site.platform, 'sign_daily = "654.00"'
    # A province lists the value as a scheduled change until its notice period ends.
    has_line = lambda staff: "654.00" in "".join(staff.cli("admin policy show", **staff.wei))
    Path("national.toml").write_text(f"[tills]\n{line}\n")
    approval = platform.cli("admin policy apply national.toml --publish", **platform.wei)[1].split()[0]
    expect("the change before the approval", [has_line(staff) for staff in site.nation.staff.values()], [False] * 3)
    expect("the approval", platform.approve(platform.add_user("cai", "finance"), approval)["status"], "done")
    for code, staff in site.nation.staff.items():
        until(f"{code} has the change", TIMEOUT, lambda: has_line(staff))


def test_order_is_explained_while_its_home_province_is_stopped(site, failed_purchase):
    desk, nation = site.desk, site.nation
    nation.processes[HOME, 1].kill()
    try:
        desk.open(f"{site.second_line}/operator/orders/{failed_purchase[1]}")
        desk.reload_until_text(REFUSAL)
        desk.screenshot("why-without-home")
        missing = [row.text for row in desk.find("tbody tr") if "did not answer. Missing: the password and limit checks" in row.text]
        expect(f"the provinces in the lines {missing}", ["Beijing" in line for line in missing], [True])
        # Only the home province knows that.
        expect("the page says that the money has arrived", "is back in the wallet" in desk.one("#why").text, False)
    finally:
        nation.start(HOME, 1)
        nation.wait_until_ready()


def test_ignored_dispute_is_refunded_and_deducted_once_although_the_leader_is_killed(site):
    nation, phone, serving, number = site.nation, site.phone, site.serving, site.subscriber()
    sp, product = site.add_merchant("书店")
    terms = {"settle": {"period": "daily", "automatic": False, "reserve_ppm": 0}}
    agreement = serving.request_as(site.finance, f"PUT /v1/agreements/sp:{sp}", terms)
    serving.approve(serving.add_user("qian", "finance"), agreement["approval_id"])
    order, _ = site.buy(number, product), site.buy(number, product, quantity=2)
    site.sign_in(number)
    phone.open(f"{site.portal}/orders/{order}")
    phone.follow("对订单有异议")
    phone.submit(f"form[action='/orders/{order}/disputes']", text="没有收到")
    phone.one("[data-status=awaiting_merchant]")
    page = phone.driver.current_url
    dispute = lambda: serving.request_as(site.finance, f"GET /v1/disputes/{page.split('/')[-1]}")
    expect("the deadline", datetime.datetime.fromisoformat(dispute()["due"]), datetime.datetime.fromisoformat(f"{FRIDAY}T00:00:00+08:00"))
    expect("the balance", site.balance(number), "320.00")

    # Without the home province, the refund stays in flight until the leader is killed.
    nation.start_day(FRIDAY, without=HOME)
    until("the deadline has passed", TIMEOUT, lambda: dispute()["status"] == "unanswered")
    expect("awarded and refunded", (dispute()["awarded"], dispute()["refunded"]), ("60.00", "0.00"))
    leader_at = lambda node: nation.client(SERVING, node, OPERATOR).request_ok("GET /v1/cluster", serving.wei["MPSS_TOKEN"])["leader"]
    leader = until("a leader", TIMEOUT, lambda: leader_at(1))
    nation.processes[SERVING, leader].kill()
    nation.start(HOME, 1)
    until("another node leads", TIMEOUT, lambda: leader_at(leader % 3 + 1) not in (None, leader))
    nation.start(SERVING, leader)
    nation.wait_until_ready()
    until("the refund is complete", TIMEOUT, lambda: dispute()["refunded"] == "60.00")
    phone.open(page)
    phone.one("[data-status=unanswered]")
    phone.screenshot("dispute")
    expect("claimed and refunded on the buyer's page", [figure.text for figure in phone.find("dd.sum")], ["¥60.00"] * 2)

    def settle():
        response = serving.operator.request("POST /v1/settlements", site.finance["MPSS_TOKEN"], {"counterparty": f"sp:{sp}", "upto_day": str(FRIDAY)})
        if response.status >= 300 and response.body["code"] != "day_open":
            raise CheckFailed(f"the settlement: {response.body}")
        return response.status < 300 and response.body

    nation.start_day(SATURDAY)
    settlement = until("Friday is cut", TIMEOUT, settle)
    expect("sales, refunds and payout", [settlement[name] for name in ("sales_fen", "back_fen", "payout_fen")], [18_000, 6_000, 12_000])
    expect("the balance", site.balance(number), "380.00")
