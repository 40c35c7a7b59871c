"""Signing in and the second person, with Chromium and oidc-provider-mock. Used by `access_peer.py`."""

import base64
import collections
import json
import logging
import os
import threading
import tomllib
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from access_client import SOON, Door, Pages, code_of, one_time_code
from browser_peer import Browser
from play import expect, until

YES = {"approved": True}


class Company:
    """The provider, with somebody between it and the node who can change the ID token and sign it with a listed key."""

    def __init__(self):
        import oidc_provider_mock
        from joserfc.jwk import RSAKey
        from werkzeug.serving import make_server

        os.environ["AUTHLIB_INSECURE_TRANSPORT"] = "1"
        logging.disable(logging.WARNING)
        self.forgery, app = None, oidc_provider_mock.app()
        self.listed, self.unlisted = (RSAKey.generate_key(2048, {"kid": "second"}) for _ in range(2))
        app.after_request(self.forge)
        server = make_server("127.0.0.1", 0, app, threaded=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    def forge(self, response):
        from joserfc import jwt

        said = response.get_json(silent=True) or {}
        if self.forgery and "keys" in said:
            response.set_data(json.dumps({"keys": [self.listed.as_dict(private=False)]}))
        elif self.forgery and "id_token" in said:
            changes, key = self.forgery
            claims = json.loads(base64.urlsafe_b64decode(said["id_token"].split(".")[1] + "==")) | changes
            response.set_data(json.dumps(said | {"id_token": jwt.encode({"alg": "RS256", "kid": "second"}, claims, key)}))
        return response

    def sign_in(self, pages, account, forgery=None, finisher=None):
        """The status of the page at which it ends."""
        self.forgery = forgery
        page = pages.go("/operator/company").headers["location"].removeprefix(self.url)
        back = Pages(Door(self.url, "", None)).go(page, sub=account).headers["location"]
        return (finisher or pages).go(back.removeprefix(pages.door.url)).status


class People:
    def __init__(self, demo, company, shots):
        self.demo, self.company, self.shots = demo, company, shots
        self.buyer, self.product = demo.subscriber(4), demo.product("pay_per_use")

    def refund(self):
        order = self.demo.buy(self.buyer, self.product)
        return order, self.demo.by("mei", f"POST /v1/orders/{order}/refunds", {"amount": "60.00", "reason": "重复扣款"})["act_id"]

    def refunded(self, order):
        return self.demo.public.must(f"GET /v1/orders/{order}", self.buyer[2])["refunded"]

    def pages_of(self, name):
        pages, person = Pages(self.demo.operator), self.demo.people[name]
        pages.go("/operator/sign-in")
        pages.go("/operator/sign-in", name=name, password=person["password"], one_time_code=one_time_code(person["totp"]))
        return pages

    def two_people(self):
        demo, (order, act) = self.demo, self.refund()
        decision, by_company = f"POST /v1/acts/{act}/decision", Pages(demo.operator)
        self.company.sign_in(by_company, "mei@example.com")
        for pages in (self.pages_of("mei"), by_company):
            answer = pages.go(f"/operator/waiting/{act}", decision="approve")
            expect("mei's own approval", (answer.status, 'role="alert" data-code="decided_by_maker"' in answer.body), (422, True))
        token = demo.by("mei", "PUT /v1/tokens/mine", {"roles": ["service_1"], "days": 1})["secret"]
        expect("by her token", code_of(demo.operator.ask(decision, token, YES)), (422, "decided_by_maker"))
        postings = demo.by("chen", f"GET /v1/acts/{act}")["postings"]
        expect("postings", sorted(posting["amount"] for posting in postings), ["-60.00", "60.00"])
        give = lambda role: demo.by("an", "PUT /v1/people/chen", {"roles": [role], "company_account": "chen@example.com"}, "bao")
        give("reviewer")
        expect("chen without the role", code_of(demo.operator.ask(decision, demo.session("chen"), YES)), (403, "not_permitted"))
        give("service_2")
        expect("refunded so far", self.refunded(order), "0.00")
        with ThreadPoolExecutor(100) as threads:
            approve = lambda turn: code_of(demo.door("operator", node=turn % 3).ask(decision, demo.session("chen"), YES))
            expect("100 approvals", collections.Counter(threads.map(approve, range(100))), {(200, None): 1, (422, "act_decided"): 99})
        expect("refunded", self.refunded(order), "60.00")
        lines = map(json.loads, demo.by("shen", f"GET /v1/audit?msisdn={self.buyer[0]}")["lines"])
        found = [(line["outcome"], line["who"], line["second"]) for line in lines if line["act"] == "order.refund"]
        expect("audit lines", found, [("asked", "mei", None), ("done", "mei", "chen")])
        approvals = demo.by("mei", f"GET /v1/orders/{order}")["approvals"]
        expect("names in the order", [(one["who"], one["second"]) for one in approvals], [("mei", "chen")])
        centre = Door(tomllib.loads((demo.folder / "44-1.toml").read_text())["outbox"]["sms_url"], "", None)
        until("names in a text", SOON, lambda: f"{order}的退款已由客服mei受理，并经chen复核" in str(centre.must(f"GET /simulator/sms/{self.buyer[0]}")))
        stricter = {"version": 1, "finance_from": "900.00", "asked_lapses": 3_600_000}
        demo.by("wei", "PUT /v1/act-policy", stricter, "cai")
        expect("the policy", demo.by("cai", "GET /v1/act-policy"), stricter)
        return (
            "decided_by_maker by page, company account and token; refused without the role; 100 approvals at three nodes: once; "
            "both names in order, audit and text"
        )

    def desks(self):
        demo, order = self.demo, self.demo.buy(self.buyer, self.product)
        seller, reviewer = self.pages_of("zhu"), self.pages_of("hua")
        paths = ["/desk", "/desk/applications", "/sp", f"/sp/orders/{order}", "/sp/keys"]
        expect("the reviewer's pages", [reviewer.go(path).status for path in paths], [200, 200, 404, 404, 404])
        expect("the SP's pages", [seller.go(path).status for path in paths], [404, 404, 200, 200, 200])
        key = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb"
        expect("a new key", "awaits_approval" in seller.go("/sp/keys", key_id="a", algorithm="ed25519", public_key=key).body, True)
        demo.by("hua", "POST /v1/sps", {"name": "another", "notice_url": "http://127.0.0.1:1/"}, "lin")
        other = demo.by("hua", "GET /v1/sps")["sps"][-1]["sp_id"]
        expect("another SP's keys", demo.operator.ask(f"GET /v1/sps/{other}/keys", demo.session("zhu")).status, 404)
        funds = {"amount": "1.00", "direction": "in", "by": "jin"}
        expect("another's name", code_of(demo.operator.ask(f"POST /v1/sps/{other}/prize-pool", demo.session("cai"), funds))[1], "conflicting_fields")
        change = ("POST /v1/cluster/members", demo.session("wei"), {"change": "change_voters", "voters": [1, 2, 3]}, {"idempotency-key": "v"})
        act = demo.operator.must(*change)["act_id"]
        expect("a change of the group, asked again", demo.operator.ask(*change).status, 202)
        demo.by("yun", f"POST /v1/acts/{act}/decision", YES)
        expect("after its approval", [demo.door("operator", node=node).ask(*change).status for node in range(3)], [200] * 3)
        return "reviewer and SP keep their pages; a key, an SP and a change of the group wait for their second person"

    def in_a_browser(self, ending, width, language):
        demo, name, password, (order, act) = self.demo, f"new-{width}", "correct horse battery", self.refund()
        added = demo.by("an", f"POST /v1/people/{name}", {"roles": ["service_2"]}, "bao")
        makers, approvers = (demo.by(officer, f"GET /v1/acts/{added['act_id']}")["approver_code"] for officer in ("an", "bao"))
        link, maker = added["secret"], Pages(demo.operator)
        maker.go(link)
        alone = maker.go("/operator/enrol", name=name, password=password, password_again=password, code=one_time_code(maker.hidden["totp"], 1))
        expect("the maker with the link alone", (makers, alone.status), (None, 422))
        browser = Browser(os.getcwd(), width, 700, language, self.shots)
        ending.callback(browser.end)
        browser.open(demo.operator.url + link)
        browser.shot("enrol")
        secret = urllib.parse.parse_qs(urllib.parse.urlsplit(browser.scanned()[0]).query)["secret"][0]
        browser.fill("main", approver_code=approvers, password=password, password_again=password, code=one_time_code(secret, 1))
        browser.press("main button")
        browser.shot("recovery-codes")
        expect("recovery codes, and the link again", (len(browser.find("ol code")), demo.operator.ask(f"GET {link}").status), (10, 422))
        browser.open(demo.operator.url)
        browser.shot("sign-in")
        code = one_time_code(secret, 1)
        browser.fill("main", name=name, password=password, one_time_code=code)
        browser.press("main button")
        browser.shot("waiting")
        again = demo.door("operator", node=1).ask("POST /v1/staff-sessions", None, {"name": name, "password": password, "code": code})
        expect("the same code at another node", code_of(again), (422, "sign_in_refused"))
        browser.press(f"#{act} button[value=approve]")
        browser.shot("approved")
        expect("refunded", self.refunded(order), "60.00")
        copied = {"cookie": "; ".join(f"{cookie['name']}={cookie['value']}" for cookie in browser.driver.get_cookies())}
        at_nodes = lambda: [demo.door("operator", node=node).ask("GET /operator/waiting", headers=copied).status for node in range(3)]
        expect("the copied cookie", at_nodes(), [200] * 3)
        browser.press("header button")
        expect("after signing out", at_nodes(), [401] * 3)
        return "enrolled by the QR code, signed in, approved; the code again and the copied cookie are refused"

    def by_company(self):
        company, pages = self.company, lambda: Pages(self.demo.operator)
        status = lambda *how: company.sign_in(pages(), "chen@example.com", *how)
        expect("an account that is entered, also under a new key", [status(), status(({}, company.listed))], [200, 200])
        expect("one that is not", company.sign_in(pages(), "eve@example.com"), 422)
        for claim, value in {"nonce": "x", "aud": "x", "iss": "https://x", "exp": 1}.items():
            expect(f"another {claim}", status(({claim: value}, company.listed)), 422)
        expect("another signature, another browser", [status(({}, company.unlisted)), status(None, pages())], [422, 422])
        return "entered: in; not entered, changed nonce, aud, iss, exp, signature, another browser: refused"
