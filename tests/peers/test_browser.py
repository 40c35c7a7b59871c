"""The portals in Chromium without JavaScript, at 240, 390 and 1440 pixels, in Chinese and English.

No page may be wider than the screen, log a browser error, or load anything from another origin. The CI selection runs
each scenario on one screen; `-m full` runs it on the other two. `--screenshots DIR` saves images of the pages.
"""

import contextlib
import json
import os
import urllib.request

import pytest

from support.browser import Browser
from support.checks import TIMEOUT, CheckFailed, expect, until
from support.nation import PASSWORD, Nation

HERE, AWAY = "44", "51"
SCREENS = [(240, 320, "zh"), (390, 844, "zh"), (1440, 900, "en")]


def on_every_screen(width_in_ci):
    screens = [pytest.param(*screen, marks=() if screen[0] == width_in_ci else pytest.mark.full) for screen in SCREENS]
    return pytest.mark.parametrize(("width", "height", "language"), screens)


class Site:
    """The portals of one province, with products on sale."""

    def __init__(self, nation, folder, shots):
        self.nation, self.folder, self.shots = nation, folder, shots
        self.portal = nation.urls["portals"][HERE][0]
        self.staff = nation.urls["provinces"][HERE][0]
        self.sms = nation.urls["simulators"]["sms"]
        self.numbers = iter(nation.number_of(HERE, 20))
        self.sp = nation.must(
            "POST",
            "/v1/sps",
            {"name": "珠江彩票", "notice_url": f"{nation.urls['simulators']['sp']}/sps/browser/notices"},
        )["sp_id"]
        self.goods = self.product("双色球 <b>", "lottery", "local")
        self.roaming = self.product("羊城一日游", "ticketing", "roaming")
        self.bills = self.product("水费", "bill_payment", "local", "500.00")

    def product(self, title, application, scope, price="2.00"):
        body = {"sp_id": self.sp, "title": title, "application": application, "scope": scope, "price": price}
        product = self.nation.must("POST", "/v1/products", body)["product_id"]
        self.nation.must("POST", f"/v1/products/{product}/review", {"decision": "approve"})
        self.nation.must("POST", f"/v1/products/{product}/publish", {})
        return product

    def subscriber(self, msisdn, language):
        body = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD, "language": language}
        account = self.nation.must("POST", "/v1/accounts", body)["account_id"]
        topped = {"method": "cash", "amount": "100.00"}
        self.nation.must("POST", f"/v1/accounts/{account}/top-ups", topped)
        return account

    def browser(self, ending, width, height, language):
        browser = Browser(self.folder, width, height, language, self.shots)
        ending.callback(browser.end)
        return browser

    def sign_in(self, browser, msisdn):
        browser.open(f"{self.portal}/sign-in")
        browser.fill("form[action='/sign-in']", msisdn=msisdn, payment_password=PASSWORD)
        browser.press("form[action='/sign-in'] button")
        browser.says(msisdn)

    def buy(self, browser, product, **fields):
        browser.open(f"{self.portal}/goods/{product}")
        form = f"form[action='/goods/{product}/buy']"
        browser.fill(form, payment_password=PASSWORD, **fields)
        browser.press(f"{form} button")

    def texts(self, msisdn):
        with urllib.request.urlopen(f"{self.sms}/simulator/sms/{msisdn}", timeout=TIMEOUT) as answer:
            return [text["text"] for text in json.load(answer)["texts"]]

    def becomes(self, browser, order, status):
        def there():
            browser.open(f"{self.portal}/orders/{order}")
            return browser.attribute(".status", "data-status") == status

        until(f"the page of {order} says {status}", TIMEOUT, there)

    def by_name(self, browser, name):
        """Signs a built-in staff user in with one click."""
        browser.open(f"{self.staff}/operator/sign-in")
        browser.press(f"form:has([name=built_in][value={name}]) button")
        browser.says(name)

    def waiting(self, title):
        found = self.nation.must("GET", "/v1/products?status=in_review&limit=500")["products"]
        return next(one["product_id"] for one in found if one["title"] == title)


@pytest.fixture(scope="module")
def site(mpss, workdir, screenshots):
    with Nation(mpss, workdir) as nation:
        yield Site(nation, workdir, screenshots)


@on_every_screen(width_in_ci=390)
def test_subscriber_buys_freezes_and_unfreezes(site, width, height, language):
    msisdn = next(site.numbers)
    account = site.subscriber(msisdn, language)
    with contextlib.ExitStack() as ending:
        browser = site.browser(ending, width, height, language)
        browser.open(f"{site.portal}/")
        browser.shot("front")
        expect("the language", browser.attribute("html", "lang")[:2], language)
        site.sign_in(browser, msisdn)
        browser.open(f"{site.portal}/")
        browser.says("双色球 <b>")
        browser.shot("catalogue")
        browser.follow("双色球")
        browser.shot("goods")
        site.buy(browser, site.goods)
        order = browser.driver.current_url.split("/orders/")[-1]
        expect("the address shows an order", order[:1], "O")
        site.becomes(browser, order, "delivered")
        browser.shot("bought")
        told = lambda: any("2.00" in text and "双色球" in text for text in site.texts(msisdn))
        until("the text has come", TIMEOUT, told)
        browser.open(f"{site.sms}/simulator/sms/{msisdn}/handset")
        browser.says("双色球")
        browser.shot("handset")
        browser.origins.discard(site.sms)
        browser.open(f"{site.portal}/texts")
        browser.shot("texts")
        browser.open(f"{site.portal}/accounts/{account}")
        browser.says("-¥2.00")
        browser.one(f"a[href='/orders/{order}']")
        browser.shot("statement")
        browser.open(f"{site.portal}/orders")
        browser.one(f"a[href='/orders/{order}']")
        browser.shot("orders")
        browser.open(f"{site.portal}/accounts")
        browser.says("98.00")
        freeze = f"form[action='/accounts/{account}/freeze']"
        browser.opens(freeze)
        browser.fill(freeze, payment_password=PASSWORD)
        browser.press(f"{freeze} button")
        browser.open(f"{site.portal}/accounts")
        browser.one(f"form[action='/accounts/{account}/thaw']")
        browser.shot("frozen")
        site.buy(browser, site.goods)
        browser.is_refused("account_frozen")
        browser.shot("refused")
        balance = site.nation.must("GET", f"/v1/accounts/{account}")["balance"]
        expect("the balance after the refusal", balance, "98.00")
        browser.open(f"{site.portal}/accounts")
        thaw = f"form[action='/accounts/{account}/thaw']"
        browser.opens(thaw)
        browser.fill(thaw, payment_password=PASSWORD)
        browser.press(f"{thaw} button")
        browser.open(f"{site.portal}/accounts")
        browser.one(freeze)
        expect("what was asked for", browser.origins, {site.portal})
        for cookie in browser.driver.get_cookies():
            flags = (cookie["httpOnly"], cookie.get("sameSite"))
            expect(f"the flags of {cookie['name']}", flags, (True, "Strict"))


@on_every_screen(width_in_ci=240)
def test_new_subscriber_receives_money_pays_a_bill_and_shows_a_code(site, width, height, language):
    friend, msisdn = next(site.numbers), next(site.numbers)
    site.subscriber(friend, language)
    with contextlib.ExitStack() as ending:
        browser = site.browser(ending, width, height, language)
        browser.open(f"{site.portal}/open")
        browser.shot("open")
        words = browser.attribute("a[href^='sms:']", "href").split("?body=")[1].replace("%20", " ")
        handset = f"{site.sms}/simulator/sms/{msisdn}/handset"
        browser.open(handset)
        browser.fill("form", text=words + PASSWORD)
        browser.press("form button")
        browser.one("ol li")
        site.sign_in(browser, friend)
        browser.open(f"{site.portal}/transfer")
        browser.fill("form[action='/transfer']", payee_msisdn=msisdn, amount="60")
        browser.press("form[action='/transfer'] button")
        browser.says("¥60.00")
        browser.shot("transfer")
        browser.fill("form[method=post][action='/transfer']", payment_password=PASSWORD)
        browser.press("form[method=post][action='/transfer'] button")
        until("it has arrived", TIMEOUT, lambda: browser.attribute(".status", "data-status") == "completed")
        browser.shot("transferred")
        browser.press("form[action='/sign-out'] button")
        site.sign_in(browser, msisdn)
        browser.open(f"{site.portal}/")
        browser.says("¥60.00")
        browser.open(f"{site.portal}/goods/{site.bills}")
        browser.fill("form[method=get]", bill=f"E-{width}")
        browser.press("form[method=get] button")
        browser.shot("bill")
        due = browser.one("input[name=bill_amount]").get_attribute("value")
        form = f"form[action='/goods/{site.bills}/buy']"
        browser.fill(form, payment_password=PASSWORD)
        browser.press(f"{form} button")
        site.becomes(browser, browser.driver.current_url.split("/orders/")[-1], "delivered")
        browser.says(due)
        browser.shot("bill-paid")
        browser.open(f"{site.portal}/pay-code")
        browser.fill("form[action='/pay-code']", amount="5.00", payment_password=PASSWORD)
        browser.press("form[action='/pay-code'] button")
        digits = browser.one(".code b").text.replace(" ", "")
        expect("the payment code as a scanner reads it", browser.scanned(), [digits])
        browser.shot("pay-code")


@on_every_screen(width_in_ci=1440)
def test_product_is_uploaded_approved_bought_refunded_and_suspended(site, width, height, language):
    title = f"日票 {width} & <i>"
    msisdn = next(site.numbers)
    site.subscriber(msisdn, language)
    with contextlib.ExitStack() as ending:
        seller = site.browser(ending, width, height, language)
        site.by_name(seller, "zhu")
        seller.open(f"{site.staff}/sp/upload")
        seller.fill("form[action='/sp/goods']", title=title, price="3.00")
        seller.choose("form[action='/sp/goods'] [name=application]", "ticketing")
        seller.press("form[action='/sp/goods'] button")
        seller.open(f"{site.staff}/sp")
        seller.says(title)
        seller.shot("sp-goods")
        reviewer = site.browser(ending, width, height, language)
        site.by_name(reviewer, "lin")
        reviewer.open(f"{site.staff}/desk")
        reviewer.shot("desk")
        product = site.waiting(title)
        reviewer.press(f"form[action='/desk/goods/{product}/review'] button[value=approve]")
        reviewer.open(f"{site.staff}/desk?list=approved&q={width}")
        reviewer.press(f"form[action='/desk/goods/{product}/publish'] button")
        reviewer.open(f"{site.staff}/desk?list=published")
        reviewer.one(f"form[action='/desk/goods/{product}/withdraw']")
        buyer = site.browser(ending, width, height, language)
        site.sign_in(buyer, msisdn)
        site.buy(buyer, product)
        order = buyer.driver.current_url.split("/orders/")[-1]
        site.becomes(buyer, order, "delivered")
        buyer.shot("ticket")
        expect("the ticket as a scanner reads it", buyer.scanned(), [buyer.one(".code b").text])
        seller.open(f"{site.staff}/sp/orders")
        seller.says(order)
        seller.shot("sp-orders")
        seller.open(f"{site.staff}/sp/orders/{order}")
        refund = f"form[action='/sp/orders/{order}/refund']"
        seller.opens(refund)
        seller.fill(refund, amount="1.00", reason="half a day")
        seller.press(f"{refund} button")
        # A ticket is given back whole or not at all.
        seller.is_refused("whole_pieces_only")
        seller.fill(refund, amount="3.00", reason="it rained")
        seller.shot("sp-refund")
        seller.press(f"{refund} button")
        refunded = lambda: site.nation.must("GET", f"/v1/orders/{order}")["status"] == "refunded"
        until("the order is refunded", TIMEOUT, refunded)
        seller.open(f"{site.staff}/sp/settlement")
        seller.shot("settlement")
        seller.open(f"{site.staff}/sp/keys")
        seller.open(f"{site.staff}/desk")
        if seller.find("form[action^='/desk']"):
            raise CheckFailed("the reviewer's desk is shown to an SP")
        reviewer.open(f"{site.staff}/desk/applications")
        reviewer.open(f"{site.staff}/desk/sps")
        reviewer.shot("sps")
        sp = site.nation.must("GET", f"/v1/products/{product}")["sp_id"]
        suspend = f"form[action='/desk/sps/{sp}/suspend']"
        reviewer.opens(suspend)
        reviewer.press(f"{suspend} button")
        buyer.open(f"{site.portal}/")
        if title in buyer.text():
            raise CheckFailed("the goods of a suspended SP are still shown")
        reviewer.open(f"{site.staff}/desk/sps")
        reviewer.press(f"form[action='/desk/sps/{sp}/resume'] button")
        reviewer.is_refused("awaits_approval")
        for browser, origin in ((seller, site.staff), (reviewer, site.staff), (buyer, site.portal)):
            expect("what was asked for", browser.origins, {origin})


def test_roaming_subscriber_buys_with_number_and_password(site):
    msisdn = site.nation.number_of(AWAY, 1)[0]
    opened = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD}
    account = site.nation.must("POST", "/v1/accounts", opened, AWAY)["account_id"]
    topped = {"method": "cash", "amount": "100.00"}
    site.nation.must("POST", f"/v1/accounts/{account}/top-ups", topped, AWAY)
    with contextlib.ExitStack() as ending:
        browser = site.browser(ending, 390, 844, "zh")
        browser.open(f"{site.portal}/?number={msisdn}")
        browser.says("羊城一日游")
        browser.shot("visitor")
        browser.follow("羊城一日游")
        form = f"form[action='/goods/{site.roaming}/buy']"
        browser.fill(form, payment_password=PASSWORD)
        browser.press(f"{form} button")
        until(
            "it is paid at home",
            TIMEOUT,
            lambda: site.nation.must("GET", f"/v1/accounts/{account}", province=AWAY)["balance"] == "98.00",
        )
        browser.shot("visitor-bought")


def test_maker_writes_off_a_difference_and_checker_approves(site):
    """Also checks that every finance page fits the screen."""
    with contextlib.ExitStack() as ending:
        party = f"sp:{site.sp}"
        terms = {"authority": "theirs", "approval_from_fen": 1}
        site.nation.must("PUT", f"/v1/agreements/{party}", terms, token="dev-finance")
        maker, checker = site.browser(ending, 240, 320, "zh"), site.browser(ending, 1440, 900, "en")
        site.by_name(maker, "cai")
        site.by_name(checker, "jin")
        checker.open(f"{site.staff}/operator/waiting")
        checker.press("button[value=approve]")

        day = site.nation.must("GET", f"/v1/agreements/{party}")["valid_from"]
        lines = [
            "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day",
            f"1,sale,,stranger,{day}T00:00:00+08:00,566,0,done,{day}",
            f"2,total,{party},,{day}T00:00:00+08:00,566,0,done,{day}",
        ]
        path = os.path.join(site.folder, "theirs.csv")
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        form = "form[action='/finance/upload']"
        maker.choose(f"{form} [name=counterparty]", party)
        # A date is typed in another order in each locale; the driver's script is not the page's.
        maker.driver.execute_script("arguments[0].value = arguments[1]", maker.one(f"{form} [name=day]"), day)
        maker.one(f"{form} [name=file]").send_keys(path)
        maker.press(f"{form} button")
        until("the run has its classes", TIMEOUT, lambda: "长款" in maker.text())
        maker.shot("finance-run")
        maker.follow("长款")
        maker.follow("长款")
        maker.press("[name=way][value=write_off]")
        maker.fill("form.sheet", note="小额核销")
        maker.shot("finance-difference")
        maker.press("form.sheet button")
        maker.says("须由他人复核")
        checker.open(f"{site.staff}/operator/waiting")
        checker.says("¥5.66")
        checker.press("button[value=approve]")
        checker.says("Nothing is awaiting approval")

        for browser in (maker, checker):
            pages = [link.get_attribute("href") for link in browser.find("nav a")]
            for page in pages:
                browser.open(page)
                browser.shot(page.rsplit("/", 1)[-1])
            expect("what was asked for", browser.origins, {site.staff})


def test_five_wrong_passwords_lock_the_account(site):
    msisdn = next(site.numbers)
    site.subscriber(msisdn, "en")
    with contextlib.ExitStack() as ending:
        browser = site.browser(ending, 390, 844, "en")
        for password in ("111999", "222888", "333777", "444666", "555444", PASSWORD):
            browser.open(f"{site.portal}/sign-in")
            browser.fill("form[action='/sign-in']", msisdn=msisdn, payment_password=password)
            browser.press("form[action='/sign-in'] button")
        browser.is_refused("password_locked")
        browser.shot("locked")
