"""The portals in Chromium without JavaScript, at 240, 390 and 1440 pixels, in Chinese and English.

No page may be wider than the screen, log a browser error, or load anything from another origin. The CI selection runs
each scenario on one screen; `-m full` runs it on the other two. `--screenshots DIR` saves images of the pages.
"""

import contextlib
import json
import os
import re
import urllib.request

import pytest

from support.browser import Browser
from support.checks import TIMEOUT, CheckFailed, expect, until
from support.nation import PASSWORD, Nation

HERE, AWAY = "44", "51"
# The part of a phone's screen that its browser leaves to the page.
PHONE = (390, 700)
SCREENS = [(240, 320, "zh"), (390, 844, "zh"), (1440, 900, "en")]


def on_every_screen(width_in_ci):
    screens = [pytest.param(*screen, marks=() if screen[0] == width_in_ci else pytest.mark.full) for screen in SCREENS]
    return pytest.mark.parametrize(("width", "height", "language"), screens)


class Site:
    """The portals of one province, with products on sale."""

    def __init__(self, nation, directory, screenshots):
        self.nation, self.directory, self.screenshots = nation, directory, screenshots
        self.portal = nation.urls["portals"][HERE][0]
        self.staff = nation.urls["provinces"][HERE][0]
        self.sms = nation.urls["simulators"]["sms"]
        self.numbers = iter(nation.numbers_of(HERE, 20))
        self.sp = nation.request_ok(
            "POST",
            "/v1/sps",
            {"name": "珠江彩票", "webhook_url": f"{nation.urls['simulators']['sp']}/sps/browser/webhooks"},
        )["sp_id"]
        self.lottery = self.product("双色球 <b>", "lottery", "local")
        self.roaming = self.product("羊城一日游", "ticketing", "roaming")
        self.bills = self.product("水费", "bill_payment", "local", "500.00")

    def product(self, title, application, scope, price="2.00", **more):
        body = {"sp_id": self.sp, "title": title, "application": application, "scope": scope, "price": price} | more
        product = self.nation.request_ok("POST", "/v1/products", body)["product_id"]
        self.nation.request_ok("POST", f"/v1/products/{product}/review", {"decision": "approve"})
        self.nation.request_ok("POST", f"/v1/products/{product}/publish", {})
        return product

    def subscriber(self, msisdn, language):
        body = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD, "language": language}
        account = self.nation.request_ok("POST", "/v1/accounts", body)["account_id"]
        top_up = {"method": "cash", "amount": "100.00"}
        self.nation.request_ok("POST", f"/v1/accounts/{account}/top-ups", top_up)
        return account

    def browser(self, stack, width, height, language):
        browser = Browser(self.directory, width, height, language, self.screenshots)
        stack.callback(browser.close)
        return browser

    def sign_in(self, browser, msisdn):
        browser.open(f"{self.portal}/sign-in")
        browser.fill("form[action='/sign-in']", msisdn=msisdn, payment_password=PASSWORD)
        browser.press("form[action='/sign-in'] button")
        browser.wait_for_text(msisdn)

    def buy(self, browser, product, **fields):
        browser.open(f"{self.portal}/products/{product}")
        form = f"form[action='/products/{product}/buy']"
        browser.fill(form, payment_password=PASSWORD, **fields)
        browser.press(f"{form} button")

    def sms_texts(self, msisdn):
        with urllib.request.urlopen(f"{self.sms}/simulator/sms/{msisdn}", timeout=TIMEOUT) as response:
            return [text["text"] for text in json.load(response)["sms"]]

    def wait_for_status(self, browser, order, status):
        def has_status():
            browser.open(f"{self.portal}/orders/{order}")
            return browser.attribute(".status", "data-status") == status

        until(f"the page of {order} shows {status}", TIMEOUT, has_status)

    def sign_in_staff(self, browser, name):
        """Signs a built-in staff user in with one click."""
        browser.open(f"{self.staff}/operator/sign-in")
        browser.press(f"form:has([name=built_in][value={name}]) button")
        browser.wait_for_text(name)

    def product_in_review(self, title):
        found = self.nation.request_ok("GET", "/v1/products?status=in_review&limit=500")["products"]
        return next(one["product_id"] for one in found if one["title"] == title)


@pytest.fixture(scope="module")
def site(mpss, workdir, screenshots):
    with Nation(mpss, workdir) as nation:
        yield Site(nation, workdir, screenshots)


def test_subscriber_portal_is_installable(site):
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, 390, 844, "zh")
        browser.open(f"{site.portal}/")
        found = browser.driver.execute_cdp_cmd("Page.getInstallabilityErrors", {})
        expect("the obstacles to installation", found["installabilityErrors"], [])


@on_every_screen(width_in_ci=390)
def test_subscriber_buys_freezes_and_unfreezes(site, width, height, language):
    msisdn = next(site.numbers)
    account = site.subscriber(msisdn, language)
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, width, height, language)
        browser.open(f"{site.portal}/")
        browser.screenshot("front")
        expect("the language", browser.attribute("html", "lang")[:2], language)
        site.sign_in(browser, msisdn)
        browser.open(f"{site.portal}/")
        browser.wait_for_text("双色球 <b>")
        browser.screenshot("catalogue")
        browser.follow("双色球")
        browser.screenshot("product")
        site.buy(browser, site.lottery)
        order = browser.driver.current_url.split("/orders/")[-1]
        expect("the URL is that of an order", order[:1], "O")
        site.wait_for_status(browser, order, "delivered")
        browser.screenshot("bought")
        sms_arrived = lambda: any("2.00" in text and "双色球" in text for text in site.sms_texts(msisdn))
        until("the SMS arrives", TIMEOUT, sms_arrived)
        browser.open(f"{site.sms}/simulator/sms/{msisdn}/handset")
        browser.wait_for_text("双色球")
        browser.screenshot("handset")
        browser.origins.discard(site.sms)
        browser.open(f"{site.portal}/sms")
        browser.screenshot("sms")
        browser.open(f"{site.portal}/accounts/{account}")
        browser.wait_for_text("-¥2.00")
        browser.one(f"a[href='/orders/{order}']")
        browser.screenshot("statement")
        browser.open(f"{site.portal}/orders")
        browser.one(f"a[href='/orders/{order}']")
        browser.screenshot("orders")
        browser.open(f"{site.portal}/accounts")
        browser.wait_for_text("98.00")
        freeze = f"form[action='/accounts/{account}/freeze']"
        browser.expand(freeze)
        browser.fill(freeze, payment_password=PASSWORD)
        browser.press(f"{freeze} button")
        browser.open(f"{site.portal}/accounts")
        browser.one(f"form[action='/accounts/{account}/unfreeze']")
        browser.screenshot("frozen")
        browser.open(f"{site.portal}/products/{site.lottery}")
        expect("the ways to pay from a frozen account", browser.find(".pay, [name=account_kind]:enabled"), [])
        browser.screenshot("refused")
        browser.open(browser.attribute("#obstacle", "href"))
        unfreeze = f"form[action='/accounts/{account}/unfreeze']"
        browser.expand(unfreeze)
        browser.fill(unfreeze, payment_password=PASSWORD)
        browser.press(f"{unfreeze} button")
        browser.open(f"{site.portal}/accounts")
        browser.one(freeze)
        expect("the requested origins", browser.origins, {site.portal})
        for cookie in browser.driver.get_cookies():
            flags = (cookie["httpOnly"], cookie.get("sameSite"))
            expect(f"the flags of {cookie['name']}", flags, (True, "Strict"))


@on_every_screen(width_in_ci=240)
def test_new_subscriber_receives_money_pays_a_bill_and_shows_a_code(site, width, height, language):
    friend, msisdn = next(site.numbers), next(site.numbers)
    site.subscriber(friend, language)
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, width, height, language)
        browser.open(f"{site.portal}/open")
        browser.screenshot("open")
        command = browser.attribute("a[href^='sms:']", "href").split("?body=")[1].replace("%20", " ")
        handset = f"{site.sms}/simulator/sms/{msisdn}/handset"
        browser.open(handset)
        browser.fill("form", text=command + PASSWORD)
        browser.press("form button")
        sent_code = lambda: re.search(r"(?:开户验证码|Code )(\d{6})", "\n".join(site.sms_texts(msisdn)))
        code = until("the code arrives", TIMEOUT, sent_code)[1]
        browser.open(handset)
        browser.fill("form", text=f"{'YZ' if language == 'zh' else 'VERIFY'} {code} {PASSWORD}")
        browser.press("form button")
        is_open = lambda: re.search("已开通|account is open", "\n".join(site.sms_texts(msisdn)))
        until("the account is open", TIMEOUT, is_open)
        site.sign_in(browser, friend)
        browser.open(f"{site.portal}/transfer")
        browser.fill("form[action='/transfer']", payee_msisdn=msisdn, amount="60")
        browser.press("form[action='/transfer'] button")
        browser.wait_for_text("¥60.00")
        browser.screenshot("transfer")
        browser.fill("form[method=post][action='/transfer']", payment_password=PASSWORD)
        browser.press("form[method=post][action='/transfer'] button")
        until("the transfer is completed", TIMEOUT, lambda: browser.attribute(".status", "data-status") == "completed")
        browser.screenshot("transferred")
        browser.open(f"{site.portal}/me")
        browser.press("#sign-out button")
        site.sign_in(browser, msisdn)
        browser.open(f"{site.portal}/")
        browser.wait_for_text("¥60.00")
        browser.open(f"{site.portal}/products/{site.bills}")
        browser.fill("form[method=get]", bill=f"E-{width}")
        browser.press("form[method=get] button")
        browser.screenshot("bill")
        due = browser.one("input[name=bill_amount]").get_attribute("value")
        form = f"form[action='/products/{site.bills}/buy']"
        browser.fill(form, payment_password=PASSWORD)
        browser.press(f"{form} button")
        site.wait_for_status(browser, browser.driver.current_url.split("/orders/")[-1], "delivered")
        browser.wait_for_text(due)
        browser.screenshot("bill-paid")
        browser.open(f"{site.portal}/pay-code?with=password")
        browser.fill("form[action='/pay-code']", amount="5.00", payment_password=PASSWORD)
        browser.press("form[action='/pay-code'] button")
        digits = browser.one(".code b").text.replace(" ", "")
        expect("the payment code as a scanner reads it", set(browser.scanned()), {digits})
        browser.screenshot("pay-code")


@on_every_screen(width_in_ci=1440)
def test_product_is_uploaded_approved_bought_refunded_and_suspended(site, width, height, language):
    title = f"日票 {width} & <i>"
    msisdn = next(site.numbers)
    site.subscriber(msisdn, language)
    with contextlib.ExitStack() as stack:
        seller = site.browser(stack, width, height, language)
        site.sign_in_staff(seller, "zhu")
        seller.open(f"{site.staff}/tasks/upload_product?back=/sp/products")
        seller.fill("form[action='/tasks/upload_product']", title=title, price="3.00")
        seller.choose("form[action='/tasks/upload_product'] [name=application]", "ticketing")
        seller.choose("form[action='/tasks/upload_product'] [name=scope]", "local")
        seller.press("form[action='/tasks/upload_product'] button")
        seller.open(f"{site.staff}/sp/products")
        seller.wait_for_text(title)
        seller.screenshot("sp-products")
        reviewer = site.browser(stack, width, height, language)
        site.sign_in_staff(reviewer, "lin")
        reviewer.open(f"{site.staff}/review")
        reviewer.screenshot("review")
        product = site.product_in_review(title)
        reviewer.press(f"form[action='/tasks/approve_product']:has([value='{product}']) button")
        reviewer.open(f"{site.staff}/review?list=approved&q={width}")
        reviewer.press(f"form[action='/tasks/publish_product']:has([value='{product}']) button")
        reviewer.open(f"{site.staff}/review?list=published")
        reviewer.one(f"form[action='/tasks/withdraw_product']:has([value='{product}'])")
        buyer = site.browser(stack, width, height, language)
        site.sign_in(buyer, msisdn)
        site.buy(buyer, product)
        order = buyer.driver.current_url.split("/orders/")[-1]
        site.wait_for_status(buyer, order, "delivered")
        buyer.screenshot("ticket")
        expect("the ticket as a scanner reads it", buyer.scanned(), [buyer.one(".code b").text])
        seller.open(f"{site.staff}/sp/orders")
        seller.wait_for_text(order)
        seller.screenshot("sp-orders")
        seller.open(f"{site.staff}/sp/orders/{order}")
        seller.press("a[href^='/tasks/refund_order']")
        refund = "form[action='/tasks/refund_order']"
        seller.fill(refund, amount="1.00", reason="half a day")
        seller.press(f"{refund} button")
        # A ticket cannot be refunded in part.
        seller.expect_refusal("whole_units_only")
        seller.fill(refund, amount="3.00", reason="it rained")
        seller.screenshot("sp-refund")
        seller.press(f"{refund} button")
        refunded = lambda: site.nation.request_ok("GET", f"/v1/orders/{order}")["status"] == "refunded"
        until("the order is refunded", TIMEOUT, refunded)
        seller.open(f"{site.staff}/sp/settlement")
        seller.screenshot("settlement")
        seller.open(f"{site.staff}/sp/keys")
        seller.open(f"{site.staff}/review")
        if seller.find("form[action^='/review']"):
            raise CheckFailed("the review console is shown to an SP")
        reviewer.open(f"{site.staff}/review/applications")
        reviewer.open(f"{site.staff}/merchants")
        reviewer.screenshot("sps")
        sp = site.nation.request_ok("GET", f"/v1/products/{product}")["sp_id"]
        suspend = f"form[action='/tasks/suspend_sp']:has([value='{sp}'])"
        reviewer.press(f"details:has([value='{sp}']) > summary")
        reviewer.press(f"{suspend} button")
        buyer.open(f"{site.portal}/shop")
        if title in buyer.text():
            raise CheckFailed("the products of a suspended SP are still shown")
        reviewer.open(f"{site.staff}/merchants")
        reviewer.press("form[action='/tasks/resume_sp'] button")
        expect("the page after a change that needs approval", "/operator/approvals?id=" in reviewer.driver.current_url, True)
        # The variants for other screens use the same SP.
        site.nation.request_ok("POST", f"/v1/sps/{sp}/resume", {})
        for browser, origin in ((seller, site.staff), (reviewer, site.staff), (buyer, site.portal)):
            expect("the requested origins", browser.origins, {origin})


def test_roaming_subscriber_buys_with_number_and_password(site):
    msisdn = site.nation.numbers_of(AWAY, 1)[0]
    opened = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD}
    account = site.nation.request_ok("POST", "/v1/accounts", opened, AWAY)["account_id"]
    top_up = {"method": "cash", "amount": "100.00"}
    site.nation.request_ok("POST", f"/v1/accounts/{account}/top-ups", top_up, AWAY)
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, 390, 844, "zh")
        browser.open(f"{site.portal}/?number={msisdn}")
        browser.wait_for_text("羊城一日游")
        browser.screenshot("visitor")
        home_wallets = [f"{url}/sign-in" for url in site.nation.urls["portals"][AWAY]]
        browser.reload_until_text("前往归属省钱包")
        expect("the link leads to the home province", browser.attribute("#home-province a", "href") in home_wallets, True)
        browser.follow("羊城一日游")
        form = f"form[action='/products/{site.roaming}/buy']"
        browser.fill(form, payment_password=PASSWORD)
        browser.press(f"{form} button")
        until(
            "the account in the home province is debited",
            TIMEOUT,
            lambda: site.nation.request_ok("GET", f"/v1/accounts/{account}", province=AWAY)["balance"] == "98.00",
        )
        browser.screenshot("visitor-bought")


def test_roaming_subscriber_buys_in_the_home_wallet_and_sees_debit_order_and_ticket(site):
    msisdn = site.nation.numbers_of(AWAY, 2)[1]
    opened = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD}
    account = site.nation.request_ok("POST", "/v1/accounts", opened, AWAY)["account_id"]
    site.nation.request_ok("POST", f"/v1/accounts/{account}/top-ups", {"method": "cash", "amount": "100.00"}, AWAY)
    location = f"{site.nation.urls['simulators']['ismp']}/simulator/ismp/lines/{msisdn}/location"
    move = urllib.request.Request(location, json.dumps({"province": HERE}).encode(), {"content-type": "application/json"}, method="PUT")
    urllib.request.urlopen(move, timeout=TIMEOUT).close()
    wallet = site.nation.urls["portals"][AWAY][0]
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, *PHONE, "zh")
        browser.open(f"{wallet}/sign-in")
        browser.submit("form[action='/sign-in']", msisdn=msisdn, payment_password=PASSWORD)
        browser.reload_until_text("漫游地 · 广东")
        browser.screenshot("roaming-home")
        expect("the bottom of the tabs", box(browser, ".tab-bar")["bottom"], PHONE[1])
        browser.follow("商城")
        browser.submit("form.search", q="羊城 珠江")
        browser.reload_until_text("羊城一日游")
        browser.follow("羊城一日游")
        expect("the choice of an SMS code", browser.find("[name=how]"), [])
        browser.submit("form.card", payment_password=PASSWORD)
        browser.reload_until_text("电子票")
        expect("the ticket as a scanner reads it", browser.scanned(), [browser.one(".code b").text])
        browser.follow("首页")
        browser.wait_for_text("¥98.00")
        expect("the debit is the latest transaction", "-¥2.00" in browser.one("#recent li").text, True)
        browser.follow("订单")
        browser.reload_until_text("羊城一日游")
        expect("the requested origins", browser.origins, {wallet})


def box(browser, selector):
    return browser.driver.execute_script("return arguments[0].getBoundingClientRect().toJSON()", browser.one(selector))


def test_checkout_of_every_kind_of_product_fits_one_screen(site):
    msisdn, title = next(site.numbers), "岭南非遗手工限量纪念礼盒" * 8
    site.subscriber(msisdn, "zh")
    site.nation.request_ok("POST", "/v1/accounts", {"msisdn": msisdn, "kind": "communication", "payment_password": PASSWORD})
    products = [site.product(title, kind, "local") for kind in ("ticketing", "card_sale", "shopping")]
    products += [site.lottery, site.product(title, "pay_per_use", "local", open_amount=True), site.bills]
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, *PHONE, "zh")

        def check_screen():
            url = browser.driver.current_url
            expect(f"{url} has not scrolled", browser.driver.execute_script("return scrollY"), 0)
            for part in (".total", "[name=payment_password]", ".pay"):
                found = box(browser, part)
                expect(f"{part} of {url} is on the screen: {found}", 0 <= found["top"] < found["bottom"] <= PHONE[1], True)

        for is_guest in (True, False):
            if not is_guest:
                site.sign_in(browser, msisdn)
            for product in products:
                url = f"{site.portal}/products/{product}?number={msisdn}&bill=E-1"
                browser.open(url)
                browser.screenshot("checkout")
                check_screen()
                height = browser.driver.execute_script("return document.documentElement.scrollHeight")
                expect(f"the height of {url}", height, PHONE[1])
                chosen = browser.attribute("[name=account_kind]:checked", "value")
                expect(f"the account that {url} preselects", chosen, "" if is_guest else "virtual")
            # The longest form, with an error.
            browser.open(f"{site.portal}/products/{products[2]}?number={msisdn}")
            browser.fill("form.card", recipient_name="王芳", recipient_phone="02088886666", recipient_address="五山路381号", payment_password="12")
            browser.press(".pay")
            browser.screenshot("checkout-error")
            check_screen()
            expect("the error", browser.one("#payment_password-wrong").text, "请输入6位数字的支付密码。")
            kept = [browser.attribute(f"[name={name}]", "value") for name in ("recipient_address", "payment_password")]
            expect("the input after the error", kept, ["五山路381号", ""])


@pytest.mark.full
@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_wallet_pages_are_accessible_and_fit_the_smallest_screen(site, scheme):
    msisdn = next(site.numbers)
    account = site.subscriber(msisdn, "zh")
    parcel = site.product("礼盒", "shopping", "local")
    browser = Browser(site.directory, *PHONE, "zh", site.screenshots, has_scripts=True)
    with contextlib.closing(browser):
        browser.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

        def check(paths):
            for path in paths.split():
                browser.resize(240, 320)
                browser.open(site.portal + path)
                browser.resize(*PHONE)
                expect(f"the violations on {path}", browser.violations(["wcag22aa", "best-practice"], impacts=None), [])

        check(f"/ /shop?number={msisdn} /products/{parcel}?number={msisdn} /sign-in /open /forgot-password /reset-password /about /help")
        site.sign_in(browser, msisdn)
        site.buy(browser, site.lottery)
        order = browser.driver.current_url.split("/orders/")[-1]
        site.wait_for_status(browser, order, "delivered")
        check(f"/ /shop /me /products/{parcel} /products/{site.bills} /orders /orders/{order} /orders/{order}/disputes /accounts /accounts/{account}")
        check("/top-up /transfer /pay-code?with=password /bind /identity /password /monthly-bill /sms /support /support/new /agreement")


def test_maker_writes_off_a_difference_and_checker_approves(site):
    """Also checks that every page in the sidebar of a finance user fits the screen."""
    with contextlib.ExitStack() as stack:
        party = f"sp:{site.sp}"
        terms = {"authority": "theirs", "approval_from_fen": 1}
        site.nation.request_ok("PUT", f"/v1/agreements/{party}", terms, token="dev-finance")
        maker, checker = site.browser(stack, 240, 320, "zh"), site.browser(stack, 1440, 900, "en")
        site.sign_in_staff(maker, "cai")
        site.sign_in_staff(checker, "jin")
        checker.open(f"{site.staff}/operator/approvals")
        checker.press("button[value=approve]")

        day = site.nation.request_ok("GET", f"/v1/agreements/{party}")["valid_from"]
        lines = [
            "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day",
            f"1,sale,,stranger,{day}T00:00:00+08:00,566,0,done,{day}",
            f"2,total,{party},,{day}T00:00:00+08:00,566,0,done,{day}",
        ]
        path = os.path.join(site.directory, "theirs.csv")
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        form = "form[action='/finance/upload']"
        maker.open(f"{site.staff}/finance")
        maker.choose(f"{form} [name=counterparty]", party)
        maker.set_date(f"{form} [name=day]", day)
        maker.one(f"{form} [name=file]").send_keys(path)
        maker.press(f"{form} button")
        until("the run shows its differences", TIMEOUT, lambda: "长款" in maker.text())
        maker.screenshot("finance-run")
        maker.follow("长款")
        maker.open(maker.attribute("tbody a", "href"))
        maker.press("[name=resolution][value=write_off]")
        maker.fill("form.form", note="小额核销")
        maker.screenshot("finance-difference")
        maker.press("form.form button")
        maker.wait_for_text("等待财务复核")
        checker.open(f"{site.staff}/operator/approvals")
        checker.wait_for_text("¥5.66")
        checker.press("button[value=approve]")
        checker.wait_for_text("Nothing is awaiting your approval")

        for browser in (maker, checker):
            pages = browser.console_pages()
            for page in pages:
                browser.open(page)
                browser.screenshot(page.rsplit("/", 1)[-1])
            expect("the requested origins", browser.origins, {site.staff})


def test_five_wrong_passwords_lock_the_account(site):
    msisdn = next(site.numbers)
    site.subscriber(msisdn, "en")
    with contextlib.ExitStack() as stack:
        browser = site.browser(stack, 390, 844, "en")
        for password in ("111999", "222888", "333777", "444666", "555444", PASSWORD):
            browser.open(f"{site.portal}/sign-in")
            browser.fill("form[action='/sign-in']", msisdn=msisdn, payment_password=password)
            browser.press("form[action='/sign-in'] button")
        browser.expect_refusal("password_locked")
        browser.screenshot("locked")
