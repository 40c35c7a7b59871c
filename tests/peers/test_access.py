"""Strangers, owners, and every operation against every kind of caller. Used by `access_peer.py`."""

import base64
import hashlib
import hmac
import json
import re
import ssl
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from datetime import date, timedelta
from pathlib import Path

from access_client import PASSWORD, SOON, Door, Pages, answers_in_the_clear, code_of, mpss
from play import expect, until
from tls_nation import command

NEEDED, FORBIDDEN, NO_ROUTE = (401, "credential_needed"), (403, "not_permitted"), (404, "unknown_route")
LETTERS = {"accounts": "A", "orders": "O", "products": "G", "sps": "S", "awards": "W", "acts": "M", "sp-applications": "L"}


class Rights:
    def __init__(self, demo):
        self.demo, self.owner, self.other = demo, demo.subscriber(1), demo.subscriber(2)
        self.product = demo.product("card_sale")
        cards = [{"number": f"8000000{number}", "pin": f"12345678901{number}", "expires": str(date.today() + timedelta(30))} for number in (1, 2)]
        demo.by("zhu", f"POST /v1/products/{self.product}/cards", {"batch_id": "b", "cards": cards})
        self.order = demo.buy(self.owner, self.product)

    def strangers(self):
        demo, (number, account, _) = self.demo, self.owner
        urls = [demo.door(name).url for name in ("public", "sp", "operator", "peer")] + demo.ready["portals"]["44"]
        expect("doors that answer plain HTTP", list(filter(answers_in_the_clear, urls)), [])
        cash = {"method": "cash", "amount": "1000.00", "agent_id": "nobody"}
        attacks = {
            f"POST /v1/accounts/{account}/top-ups": cash,
            f"POST /v1/accounts/{account}/close": {"payment_password": PASSWORD, "pay_out_agent": "nobody"},
            "POST /v1/accounts": {"msisdn": "18922009999", "kind": "virtual", "payment_password": PASSWORD},
            f"GET /v1/subscribers/{number}": None,
            f"GET /v1/accounts/{account}/statement": None,
            f"GET /v1/orders/{self.order}": None,
            f"POST /v1/orders/{self.order}/cards": {"msisdn": number},
            f"POST /v1/sps/{demo.people['zhu']['sp_id']}/keys": {"key_id": "k", "algorithm": "hmac-sha256", "secret": "ab" * 32},
            "PUT /v1/policy": demo.by("cai", "GET /v1/policy"),
            "POST /v1/cluster/members": {"change": "transfer_leadership", "node": 2},
        }
        doors = [demo.door(name) for name in ("public", "sp", "operator", "metrics")] + [demo.door("public", "11")]
        thief = demo.door("peer", certificate=demo.stolen_certificate("51"))
        for line, body in attacks.items():
            expect(line, {code_of(door.ask(line, None, body)) for door in doors}, {NEEDED, NO_ROUTE})
            claims = {"mpss-forwarded": "51", "mpss-forwarded-request": line, "mpss-forwarded-for": number}
            expect(f"{line} from 51", thief.ask("POST /peer/v1/forwarded", None, body, claims).status in (401, 403, 404), True)
        as_home = {"mpss-forwarded": "44", "mpss-forwarded-request": f"GET /v1/subscribers/{number}", "mpss-forwarded-for": number}
        expect("51 as 44", code_of(thief.ask("POST /peer/v1/forwarded", None, None, as_home)), (403, "not_your_province"))
        expect("headers of nodes", demo.public.ask(f"GET /v1/subscribers/{number}", None, None, as_home).status, 400)
        expect("HEAD", demo.public.ask(f"HEAD /v1/subscribers/{number}").status, 401)
        top_up = lambda channel, **more: code_of(demo.public.ask(next(iter(attacks)), demo.tokens[channel], cash | more))
        expect("cash of a channel", top_up("app", agent_id="app"), FORBIDDEN)
        expect("cash in another name", top_up("counter"), (400, "conflicting_fields"))
        expect("too much cash", top_up("counter", agent_id="counter", amount="5000.00"), (422, "agent_ceiling_exceeded"))
        code = lambda password: (f"POST /v1/accounts/{account}/payment-codes", None, {"amount": "1.00", "payment_password": password})
        replays = [demo.public.ask(*code(password), {"idempotency-key": "1"}).status for password in (PASSWORD, "918273", PASSWORD)]
        expect("a payment code, and its request id without the password", replays, [201, 422, 201])
        retired = demo.door("operator", certificate=demo.stolen_certificate("44"))
        retired.tls.set_alpn_protocols(["mpss-node"])
        expect("a recovery as another node", code_of(retired.ask("POST /v1/people/an/recovery")), FORBIDDEN)
        expect("the balance", demo.public.must(f"GET /v1/accounts/{account}", self.owner[2])["balance"], "440.00")
        return f"{len(attacks)} attacks at {len(doors)} doors and with the certificate of 51: all refused"

    def owners(self):
        demo, (number, account, session) = self.demo, self.owner
        roaming = demo.buy(self.owner, demo.product("pay_per_use", "roaming", "11"), "11")
        own = [f"GET /v1/subscribers/{number}", f"GET /v1/accounts/{account}/statement", f"GET /v1/orders/{roaming}", f"POST /v1/orders/{self.order}/cards"]
        for door in [demo.door("public", province) for province in ("44", "11", "51")]:
            for line in own:
                body = {"msisdn": number} if line.startswith("POST") else None
                door.must(line, session, body)
                nobodys = re.sub(r"\d{4}(?=/|$)", "9876", line)
                theirs, none = (door.ask(asked, self.other[2], body)[:2] for asked in (line, nobodys))
                expect(line, (theirs[0], theirs), (404, none))
        demo.public.must(own[0], demo.tokens["app"], headers={"mpss-session": session})
        opening = {"msisdn": "18922009999", "kind": "virtual", "payment_password": PASSWORD}
        expect("an account for another number", code_of(demo.public.ask("POST /v1/accounts", session, opening)), FORBIDDEN)
        expect("the number as staff see it", demo.by("mei", own[0])["msisdn"], "189****0001")
        expect("staff in another province", code_of(demo.operator.ask(own[2], demo.session("mei"))), (403, "not_your_province"))
        pages = Pages(Door(demo.ready["portals"]["44"][0], "44", demo.ca))
        pages.go("/sign-in"), pages.go("/sign-in", msisdn=number, payment_password=PASSWORD)
        paths = ["/accounts", "/orders", f"/orders/{roaming}", f"/orders/{self.order}", "/people/sign-in"]
        expect("the subscriber's pages", [pages.go(path).status for path in paths], [200, 200, 200, 200, 404])
        _, account, session = demo.subscriber(3)
        demo.public.must(f"PATCH /v1/accounts/{account}", None, {"payment_password": PASSWORD, "new_payment_password": "918273"})
        expect("a session after a new password", demo.door("public", node=2).ask("GET /v1/sessions/current", session).status, 401)
        return "own rows in three provinces and on the pages; somebody else's are answered as rows that do not exist"

    def partners(self):
        demo, door, sp = self.demo, self.demo.door("sp"), self.demo.people["zhu"]["sp_id"]
        demo.by("zhu", f"POST /v1/sps/{sp}/keys", {"key_id": "k", "algorithm": "hmac-sha256", "secret": "ab" * 32}, "an")
        path = f"/v1/sp/orders/{self.order}"
        terms = f'("@method" "@target-uri");created={int(time.time())};keyid="{sp}/k";alg="hmac-sha256";nonce="{time.time_ns()}"'
        base = f'"@method": GET\n"@target-uri": {door.url}{path}\n"@signature-params": {terms}'
        signature = base64.b64encode(hmac.digest(b"\xab" * 32, base.encode(), "sha256")).decode()
        door.must(f"GET {path}", headers={"signature-input": f"s={terms}", "signature": f"s=:{signature}:"})
        wsdl = "GET /isag/services/AmountCharging?wsdl"
        expect("the ISAG's description", (f"{door.url}/isag" in door.must(wsdl), demo.public.ask(wsdl).status), (True, 404))
        key, now = bytes.fromhex(tomllib.loads((demo.folder / "00-1.toml").read_text())["upp"]["door_key"]), time.time_ns() // 10**6
        payer = {"msisdn": self.other[0], "account_kind": "virtual", "payment_password": PASSWORD}
        body = json.dumps(payer | {"order_number": "U1", "amount_fen": 100, "title": "tea"})
        signature = hmac.digest(key, f"{now}\nPOST\n/v1/upp/payments\n{body}".encode(), "sha256").hex()
        demo.door("sp", "00").must("POST /v1/upp/payments", None, body, {"mpss-signature": f"t={now},v1={signature}"})
        return "an SP signs its https URL, the ISAG is told one, and the UPP pays in 44 by way of 00"

    def signed_debits(self):
        demo, (number, _, session) = self.demo, self.other
        order = demo.buy(self.other, demo.product("pay_per_use", "roaming", "51"), "51")
        payment = demo.public.must(f"GET /v1/orders/{order}", session)["payment_id"]
        line = f"GET /v1/payments/{payment}/signature"
        until("the history has it", SOON, lambda: demo.operator.ask(line, demo.session("shen")).status == 200)
        kept = demo.by("shen", line)
        for name, der in zip(("pay.pem", "ca.pem"), kept["certificates"], strict=True):
            Path(name).write_text(ssl.DER_cert_to_PEM_cert(base64.b64decode(der)))
        Path("base").write_text(kept["signature_base"]), Path("signature").write_bytes(bytes.fromhex(kept["signature"]))
        openssl = lambda words: command("openssl", *words.split())
        openssl(f"verify -CAfile {demo.ca} -untrusted ca.pem -verify_hostname pay.51.mpss.internal pay.pem")
        said = openssl("pkeyutl -verify -certin -inkey pay.pem -rawin -in base -sigfile signature").strip()
        expect("its terms", f'"mpss-order": {payment} {order} {number} 6000\n' in kept["signature_base"], True)

        path, door = f"/peer/v1/payments/{payment}/capture", demo.door("peer", certificate=demo.stolen_certificate("51"))
        def capture(signer="pay.51", to="44", tail=""):
            body, file = '{"serving":"51"}', demo.stolen_certificate(signer[-2:], signer[:-3], "ed25519")
            blocks = re.findall("BEGIN CERTIFICATE-----(.*?)-----", Path(file).read_text().replace("\n", ""))
            key = base64.b64decode(openssl(f"pkey -in {file} -pubout").splitlines()[1])[-32:].hex()
            terms = f'("@method" "@path" "content-digest" "mpss-to");created={int(time.time())};keyid="{key}";alg="ed25519"'
            digest = base64.b64encode(hashlib.sha256(body.encode()).digest()).decode()
            Path("base").write_text(f'"@method": POST\n"@path": {path}\n"content-digest": sha-256=:{digest}:\n"mpss-to": {to}\n"@signature-params": {terms}')
            openssl(f"pkeyutl -sign -inkey {file} -rawin -in base -out signature")
            signature = base64.b64encode(Path("signature").read_bytes()).decode()
            headers = {"signature-input": f"s={terms}", "signature": f"s=:{signature}:", "mpss-certificates": ",".join(blocks[:2])}
            return door.ask(f"POST {path}", None, body + tail, headers).status

        wrong = [door.ask(f"POST {path}", None, {"serving": "51"}).status, capture("pay.11"), capture("n1.51"), capture(to="11"), capture(tail=" ")]
        expect("signed by openssl; wrongly signed", (capture(), wrong), (200, [401] * 5))
        return f"openssl, by the root alone: {said}; unsigned, another signer, home or body: refused"

    def channel_certificate(self):
        demo, opening = self.demo, {"msisdn": "18922009998", "kind": "virtual", "payment_password": PASSWORD}

        def door(kind):
            Path("wap.pem").unlink(missing_ok=True)
            command(demo.program, "ca", kind, "wap", "--config", f"{demo.folder}/44-1.toml")
            return demo.door("public", certificate="wap.pem")

        demo.by("wei", "PUT /v1/channels/wap", {"days": 1}, "an")
        doors = door("person"), door("channel")
        expect("a person's of that name; its own", [door.ask("POST /v1/accounts", None, opening).status for door in doors], [401, 201])
        demo.by("wei", "POST /v1/tokens/wap/end")
        expect("ended", doors[1].ask("POST /v1/accounts", None, opening).status, 401)
        return "counts as its token, and ends with it"

    def matrix(self):
        """Changes are sent with a body that is no JSON, so a door that lets them pass is told from one that does not, and
        nothing is done either way."""
        demo = self.demo
        acts = {act["act"]: act for act in json.loads(mpss(demo.program, "acts --json")[1])}
        paths = demo.public.must("GET /openapi.json")["paths"]
        operations = [(method.upper(), path, operation) for path, item in paths.items() for method, operation in item.items()]
        homes = {person["roles"][0]: (name, province) for province in ("00", "44") for name, person in demo.ready["people"][province].items()}
        # Its kinds in the table, its credential, the door of that, its province.
        callers = [({role}, demo.session(*home), "operator", home[1]) for role, home in homes.items()]
        callers += [({"auditor", "token"}, demo.tokens["nightly"], "operator", "44"), (set(), None, None, "44")]
        callers += [({"subscriber"}, subscriber[2], "public", "44") for subscriber in (self.owner, self.other)]
        callers += [({"channel"}, demo.tokens["app"], "public", "44"), ({"channel", "agent"}, demo.tokens["counter"], "public", "44")]

        def wanted(kinds, is_proved, rules):
            if any("nobody" in rule["others"] for rule in rules):
                return {"taken"} if is_proved or not kinds else {"taken", 401}
            if not is_proved:
                return {401}
            # A token's decision is refused behind the door, by the state machine.
            rules = [rule for rule in rules if "token" not in kinds or not rule["needs_person"] or rule["act"] == "act.decide"]
            return {"taken"} if any(kinds & {*rule["begins"], *rule["others"]} for rule in rules) else {403}

        def cells(caller):
            kinds, token, own_door, province = caller
            doors = {name: demo.door(name, province, callers.index(caller) % 3) for name in ("public", "sp", "operator")}
            for method, path, operation in operations:
                row = LETTERS.get((path + "/").split("/")[2], "x") + f"20260101120000000-{province}-00001"
                line = f"{method} " + re.sub(r"\{\w+\}", row, path.replace("{msisdn}", self.owner[0]))
                line += f"?msisdn={self.owner[0]}" if path == "/v1/texts" else ""
                for name, door in doors.items():
                    status, code = code_of(door.ask(line, token, None if method == "GET" else "?"))
                    # A browser at the first page is sent to sign in.
                    got = "no route" if code == "unknown_route" else {401: 401, 303: 401, 403: 403, 500: 500}.get(status, "taken")
                    rules = [acts[act] for act in operation["x-mpss-act"]]
                    is_right = got in (wanted(kinds, name == own_door, rules) if name in operation["x-mpss-door"] else {"no route"})
                    yield None if is_right else f"{kinds} {line} at {name}: {status} {code}"

        with ThreadPoolExecutor(len(callers)) as threads:
            found = sum(threads.map(lambda caller: list(cells(caller)), callers), [])
        expect("cells that differ from the table", [cell for cell in found if cell][:20], [])
        return f"{len(operations)} operations × {len(callers)} callers × 3 doors = {len(found)} cells, all as the table of {len(acts)} acts says"

    def tokens(self):
        demo, line = self.demo, "GET /v1/trial-balance"
        make = lambda network: demo.by("cai", "PUT /v1/tokens/books", {"roles": ["finance"], "days": 1, "from": [network]})["secret"]
        at_nodes = lambda token: [demo.door("operator", node=node).ask(line, token).status for node in range(3)]
        expect("from another network", at_nodes(make("10.44.9.0/24")), [401] * 3)
        token = make("127.0.0.0/8")
        expect("from its own", at_nodes(token), [200] * 3)
        demo.by("wei", "POST /v1/tokens/books/end")
        expect("ended", at_nodes(token), [401] * 3)
        session = demo.session("jin")
        demo.by("wei", "POST /v1/people/jin/suspend")
        expect("a suspended person", at_nodes(session), [401] * 3)
        with ThreadPoolExecutor(20) as threads:
            headers = {"content-type": "application/json", "idempotency-key": "k"}
            guess = lambda _: demo.operator.once("POST", "/v1/staff-sessions", {"name": "x", "password": "x", "code": "x"}, headers)
            slowed = [answer for answer in threads.map(guess, range(20)) if answer.status == 429 and answer.headers["retry-after"]]
        expect("guesses that are slowed down", bool(slowed), True)
        return f"bound to a network, ended at all nodes at once; {len(slowed)} of 20 guesses at once are answered 429"
