"""`mpss demo` in Chromium, as a visitor uses it. The tests share one demo and its week of history."""

import re
import subprocess
import urllib.error
import urllib.request

import pytest

from support.browser import Browser
from support.checks import TIMEOUT, CheckFailed, expect, until
from support.crawl import crawl, shape_of
from support.processes import DemoProcess, Process, toml_lines

# The present is a Monday, so the history has a weekend.
STARTS_AT, YESTERDAY, TODAY = "2026-11-23T12:00:00+08:00", "2026-11-22", "2026-11-23"
# A page that only this role's session opens, and a text on it.
ROLES = {
    "operator": ("/merchants", "羊城地铁"),
    "second-operator": ("/cluster", "Voters up"),
    "national-checker": ("/nation", "Roaming sales"),
    "national": (f"/nation?day={YESTERDAY}", "Roaming sales"),
    "finance": ("/finance/differences", "88.00"),
    "checker": ("/operator/approvals", "羊城地铁"),
    "agent": ("/service/disputes", "电影票"),
    "supervisor": ("/service/disputes", "电影票"),
    "second-line": ("/service/work-orders", "景区当天临时闭园"),
    "reviewer": ("/review", "广州塔观光票"),
    "compliance": ("/compliance/cases", "2850.00 yuan to one payee"),
    "compliance-checker": ("/compliance/blocklist", "公安机关协查"),
    "security": ("/users", "zhang"),
    "security-checker": ("/users", "zhang"),
    "auditor": ("/audit", "Audit log"),
    "merchant": ("/sp/products", "珠江夜游"),
    "company": ("/corporate/my/statements", "181.20"),
    "subscriber": ("/", "Available balance"),
    "traveller": ("/", "Available balance"),
}
WALLETS = ("subscriber", "roaming", "traveller")


class Visit:
    """A browser without JavaScript, and the demo's start page."""

    def __init__(self, browser, url):
        self.browser, self.url = browser, url

    def read(self, selector):
        """Returns the text of an element of the start page."""
        self.browser.open(self.url)
        return self.browser.one(selector).text

    def wait_until_open(self):
        """Waits until the history or the close is complete, without a failure."""

        def is_open():
            with urllib.request.urlopen(self.url, timeout=TIMEOUT) as page:
                return 'id="progress"' not in page.read().decode()

        until("the day is open", 3 * TIMEOUT, is_open)
        expect("the failures", self.read("#status"), "")

    def enter(self, role, path=None):
        """Follows the role's link on the start page, and then opens `path`."""
        self.browser.open(self.url)
        link = self.browser.attribute(f"[data-role={role}]", "href")
        self.browser.open(link)
        self.browser.one(f".demo-bar [data-role={role}][aria-current]")
        if path:
            self.browser.open(link.replace("/demo/enter", path))

    def reload_until(self, what, condition):
        url = self.browser.driver.current_url
        return until(what, TIMEOUT, lambda: condition() or self.browser.open(url))

    def wait_for_status(self, status):
        self.reload_until(f"the status {status}", lambda: self.browser.find(f"[data-status={status}]"))

    def balance_fen(self, role):
        self.enter(role)
        return int(re.sub(r"\D", "", self.browser.one(".wallet .sum").text))

    def buy_everything(self, role):
        """Buys each product that the role is offered, and returns their titles."""
        password, bill = self.read("#password"), self.read("#bill")
        self.enter(role)
        self.reload_until("the whole list", lambda: not self.browser.find("#incomplete"))
        products = {link.text.splitlines()[0]: link.get_attribute("href") for link in self.browser.find("a[href^='/products/']")}
        for url in products.values():
            self.browser.open(url)
            if self.browser.find("[name=bill]"):
                self.browser.submit("main form", bill=bill)
            self.browser.submit("form[action$='/buy']", payment_password=password)
            self.wait_for_status("delivered")
        return set(products)


@pytest.fixture(scope="module")
def url(mpss, workdir):
    settings = [f"--set={line}" for line in toml_lines(DemoProcess.SETTINGS)]
    with Process([mpss, "demo", "--starts-at", STARTS_AT, "--data-dir", "nation", *settings], "demo.log") as demo:
        yield demo.wait_for("the link", lambda: re.search(r"^Open (\S+)\n", demo.log.read_text(), re.MULTILINE))[1]
        expect("the exit code", demo.terminate(), 0)


@pytest.fixture(scope="module")
def visit(url, workdir, screenshots):
    browser = Browser(workdir, 1440, 900, "en", screenshots)
    try:
        visit = Visit(browser, url)
        visit.wait_until_open()
        yield visit
    finally:
        browser.close()


def test_start_page_is_live_and_accessible(visit, workdir, screenshots):
    expect("the last closed day", visit.read("#closed"), YESTERDAY)
    browser = Browser(workdir, 390, 844, "zh", screenshots, has_scripts=True)
    try:
        browser.open(visit.url)
        browser.one("#map path.flow")
        sales = lambda: browser.retry_if_stale(lambda: browser.one("#sales").text)
        before = sales()
        until("the sales grow without a reload", TIMEOUT, lambda: sales() != before)
        browser.screenshot("demo")
        expect("the violations", browser.violations(), [])
    finally:
        browser.close()


def test_story_leads_from_a_roaming_purchase_to_a_failover(visit):
    browser, password = visit.browser, visit.read("#password")
    before = visit.balance_fen("traveller")

    def take_next_step(label):
        visit.reload_until(label, lambda: any(label in link.text for link in browser.find("#next-step")))
        browser.follow(label)

    browser.open(visit.url)
    browser.follow("Buy as")
    browser.submit("form[action$='/buy']", payment_password=password)
    take_next_step("See the debit")
    expect("the debit in Beijing", before - int(re.sub(r"\D", "", browser.one(".wallet .sum").text)), 6_800)
    take_next_step("Reverse as an agent")
    browser.open(browser.attribute("main a[href*='/reverse_order']", "href"))
    browser.submit("main form[method=post]", reason="停航")
    take_next_step("Approve as the checker")
    browser.press("main button[value=approve]")
    take_next_step("Kill Beijing's leader")
    browser.press("#story form button")
    browser.wait_for_text("took over after")
    expect("the steps that are done", len(browser.find("#story .done")), 4)
    browser.screenshot("demo-story")
    browser.press("#story form[action$='/start'] button")
    until("the balance is restored", TIMEOUT, lambda: visit.balance_fen("traveller") == before)


@pytest.fixture(scope="module")
def crawls(visit):
    """The pages and the faults that each role meets."""
    visit.browser.open(visit.url)
    return {link.get_attribute("data-role"): crawl(link.get_attribute("href")) for link in visit.browser.find("[data-role]")}


@pytest.mark.full
def test_pages_of_every_role_have_no_broken_link_json_or_english(crawls):
    expect("the faults", {fault: url for _, faults in crawls.values() for fault, url in faults.items()}, {})
    expect("the roles whose crawl has ended early", [role for role, (pages, _) in crawls.items() if len(pages) < 10], [])


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("width", "height"), [(1440, 900), (390, 700)])
def test_pages_of_every_role_fit_the_screen_and_are_accessible(crawls, workdir, screenshots, width, height):
    kinds = {(role in WALLETS, shape_of(url)[0]): url for role, (pages, _) in crawls.items() for url in reversed(pages)}
    browser, faults = Browser(workdir, width, height, "zh", screenshots, has_scripts=True), {}
    try:
        for (_, path), url in kinds.items():
            try:
                browser.open(url)
                browser.screenshot(re.sub(r"\W+", "-", path))
                # A payment code expires, so its page must reload. WCAG 2.2.1 exempts such an essential time limit.
                exempt = "meta-refresh" if path == "/pay-code" else None
                expect("the violations", [found for found in browser.violations() if found[0] != exempt], [])
            except CheckFailed as error:
                faults[path] = str(error)
    finally:
        browser.close()
    expect("the faults", faults, {})


def test_each_role_signs_in_and_finds_its_history(visit):
    for role, (path, text) in ROLES.items():
        visit.enter(role, path)
        visit.browser.reload_until_text(text)
        visit.browser.screenshot(f"demo-{role}")


def test_agent_has_open_work_orders_and_finds_the_failed_roaming_purchase(visit):
    browser, number = visit.browser, visit.read("#number")
    visit.enter("agent", "/service/work-orders")
    for text in ("扣了款却没有收到票", "Dispute ·", "Merchant request ·", "景区当天临时闭园", "地铁闸机无法识别付款码"):
        browser.wait_for_text(text)
    # The work order of a loss report is solved as soon as the accounts are frozen.
    browser.open(browser.attribute("main a[href*='view=all']", "href"))
    browser.wait_for_text("Loss report ·")
    browser.follow("Call-backs")
    expect("the number of call-backs", len(browser.find("tbody tr")), 1)
    browser.open(browser.attribute("#menu a[href='/service']", "href"))
    browser.submit("main form", **{"for": number})
    browser.reload_until_text("merchant refused to deliver")
    browser.open(visit.url)
    browser.follow("Read the help")
    browser.one("a[href='/help/lost-phone']")


def test_compliance_leads_open_their_pages_and_the_test_citizen_earns_a_tier(visit):
    browser, id_number = visit.browser, visit.read("#id-number")
    for lead, text in {
        "Handle a risk case": "2850.00 yuan to one payee",
        "See a flagged product": "代开发票",
        "Sell at a till": "码头售票处",
        "Pay at a printed sign": "珠江文旅",
        "Read the disclosures": "Example Payments Ltd",
    }.items():
        browser.open(visit.url)
        browser.follow(lead)
        browser.wait_for_text(text)
    browser.open(visit.url)
    browser.follow("Verify a real name")
    browser.submit("form[action='/identity']", full_name="陈静", id_number=id_number)
    visit.reload_until("the tier", lambda: browser.find("#tier[data-tier=full]"))


def test_printed_sign_leads_to_the_wallet_of_its_province(visit):
    browser = visit.browser
    visit.enter("merchant", "/sp/terminals")
    wallet = browser.attribute(".demo-bar [data-role=subscriber]", "href").removesuffix("/demo/enter")
    browser.follow("码头收款码")
    browser.open(f"{browser.driver.current_url}/sign")
    browser.wait_for_text(f"{wallet}/pay/")


def test_company_administrator_starts_at_the_company_and_sees_a_members_sms(visit):
    visit.enter("company")
    expect("the company", visit.browser.one("h1").text, "广州示例物流有限公司")
    expect("the member's last SMS names the company", "示例物流" in visit.browser.one("#last-sms").text, True)


def test_role_signs_in_again_after_a_sign_out_and_the_node_offers_no_shortcut(visit):
    visit.enter("operator")
    visit.browser.press("form[action='/operator/sign-out'] button")
    visit.browser.one("[name=one_time_code]")
    expect("the built-in users", visit.browser.find("[name=built_in]"), [])
    visit.enter("operator", "/cluster")
    visit.browser.one("form[action='/operator/sign-out']")


def test_roaming_purchases_are_delivered_and_debited_at_home(visit):
    before = visit.balance_fen("traveller")
    expect("the products for visitors", visit.buy_everything("roaming"), {"珠江夜游", "地铁单程票", "流量日包"})
    expect("the debit in Beijing", before - visit.balance_fen("traveller"), 6_800 + 600 + 500)


def test_every_local_product_is_delivered(visit):
    expect("the products", visit.buy_everything("subscriber"), {"电影票", "珠江轮渡", "地铁", "电费", "流量日包"})


def test_test_card_and_pin_top_up_the_wallet(visit):
    password, card, pin = (visit.read(selector) for selector in ("#password", "#card", "#pin"))
    before = visit.balance_fen("subscriber")
    visit.enter("subscriber", "/bind")
    visit.browser.submit("form[action='/bind']", card_number=card)
    visit.wait_for_status("bound")
    last_sms = lambda: visit.browser.retry_if_stale(lambda: visit.browser.one("#last-sms").text)
    code = visit.reload_until("the bank's code", lambda: re.search(r"验证码(\d{6})", last_sms()))[1]
    visit.browser.submit("form[action='/bind/confirm']", code=code, payment_password=password)
    for fields in ({"amount": "30.00", "payment_password": password}, {"card_pin": pin}):
        visit.enter("subscriber", "/top-up")
        visit.browser.submit(f"form:has([name={next(iter(fields))}])", **fields)
        visit.wait_for_status("credited")
    expect("the credit", visit.balance_fen("subscriber") - before, 3_000 + 10_000)
    until("a new PIN", TIMEOUT, lambda: visit.read("#pin") != pin)


def test_flow_runs_on_demand_and_shows_its_messages(visit):
    browser = visit.browser
    browser.open(visit.url)
    browser.open(browser.attribute("a[href='/flows']", "href"))
    expect("the number of flows", len(browser.find("[data-flow]")), 16)
    run = urllib.request.Request(f"{visit.url}flows/6.3.3", method="POST")
    with urllib.request.urlopen(run, timeout=3 * TIMEOUT) as page:
        expect("the call to the home province is drawn", "POST /peer/v1/payments" in page.read().decode(), True)
    browser.open(f"{visit.url}flows")
    expect("the result", browser.one("[data-flow='6.3.3'] .badge").text, "Passed")


def test_form_of_another_site_is_rejected(visit):
    with pytest.raises(urllib.error.HTTPError) as refusal:
        urllib.request.urlopen(urllib.request.Request(f"{visit.url}next-day", b"", {"origin": "http://evil.test"}), timeout=TIMEOUT)
    expect("the status", refusal.value.code, 403)


def test_used_data_directory_is_refused(mpss, url):
    done = subprocess.run([mpss, "demo", "--data-dir", "nation"], capture_output=True, text=True, timeout=TIMEOUT)
    expect("the refusal", (done.returncode, "choose a new directory" in done.stderr), (2, True))


def test_withheld_file_raises_an_alarm_and_next_day_closes_the_day(visit):
    visit.enter("finance", "/alarms")
    visit.reload_until("the alarm", lambda: "Reconciliation file overdue" in visit.browser.text())
    visit.browser.open(visit.url)
    visit.browser.press("form[action='/next-day'] button")
    visit.wait_until_open()
    expect("the last closed day", visit.read("#closed"), TODAY)
    expect("the ledgers", visit.read("#ledgers"), "Balanced")


def test_console_works_while_a_node_is_stopped(visit):
    visit.browser.open(visit.url)
    visit.browser.press("form[action='/nodes/44-1/stop'] button")
    expect("the buttons to stop a second node", visit.browser.find("form[action^='/nodes/44-'][action$='/stop']"), [])
    until("a leader", TIMEOUT, lambda: "Leader" in visit.read("[data-node='44-2']") + visit.read("[data-node='44-3']"))
    visit.enter("operator", "/merchants")
    visit.browser.wait_for_text("羊城地铁")
    visit.browser.open(visit.url)
    visit.browser.press("form[action='/nodes/44-1/start'] button")
    visit.browser.one("form[action='/nodes/44-1/stop']")
