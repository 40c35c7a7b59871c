"""Keys of a running province, rotated as docs/KEYS.md says. Used by `tls_peer.py`."""

import hmac
import time
import tomllib
from datetime import date, timedelta
from pathlib import Path

from access_client import Door, Pages, code_of
from play import Wrong, expect, until
from tls_nation import SOON

NAMES, OLD_UPP, NEW = ("VAULT", "TICKETS", "PORTAL", "UPP"), "a1" * 32, "b2" * 32


def rotate_keys(trial):
    nation, node, buyer = trial.nation, trial.node, trial.buyers["44"][0]
    first, nodes, door = tomllib.loads(Path(node.config).read_text()), nation.nodes["44"], Door(node.url, "", None)

    def on_sale(application):
        terms = {"sp_id": trial.sp, "title": "x", "application": application, "scope": "local", "price": "0.01", "uploaded_by": "a"}
        product = node.must("/v1/products", terms)["product_id"]
        node.must(f"/v1/products/{product}/review", {"decision": "approve", "reviewed_by": "b"})
        node.must(f"/v1/products/{product}/publish", {})
        return product

    def bought(product, quantity):
        order = node.must("/v1/orders", trial.order("44") | {"product_id": product, "quantity": quantity})["order_id"]
        until("it is delivered", SOON, lambda: node.must(f"/v1/orders/{order}")["status"] == "delivered")
        return order

    def restart(some, settings):
        for one in some:
            one.process.terminate(), one.process.wait()
            one.start(nation.program, trial.environment | {f"MPSS__{name}": value for name, value in settings.items()})
            until("the node is back", SOON, lambda: one.ask("/readyz")[0] == 200)

    def says(words, code=0, line="rotate vault"):
        said = nation.mpss(f"keys {line} --config {node.config}", codes=(code,))
        if words not in said:
            raise Wrong(f"mpss keys {line}: no {words!r} in {said}")

    def upp_is_known(key):
        now = time.time_ns() // 10**6
        signature = hmac.digest(bytes.fromhex(key), f"{now}\nPOST\n/v1/upp/payments\n{{}}".encode(), "sha256").hex()
        return code_of(door.ask("POST /v1/upp/payments", None, "{}", {"mpss-signature": f"t={now},v1={signature}"}))[1] != "bad_signature"

    def old_ones():
        """Is a ticket, a cookie, a partner's signature of version 1 taken?"""
        ticket = door.ask("POST /v1/tickets/check", None, {"code": tickets.pop()["code"]})
        return [ticket.status == 200, pages.door.ask("GET /accounts", headers=cookie).status == 200, upp_is_known(OLD_UPP)]

    cards = on_sale("card_sale")
    batch = {"batch_id": "b", "cards": [{"number": "80000001", "pin": "123456789012", "expires": str(date.today() + timedelta(30))}]}
    node.must(f"/v1/products/{cards}/cards", batch)
    node.must(f"/v1/sps/{trial.sp}/keys", {"key_id": "k", "algorithm": "hmac-sha256", "secret": "ab" * 32})
    tickets = node.must(f"/v1/orders/{bought(on_sale('ticketing'), 2)}/tickets?msisdn={buyer}")["tickets"]
    pages = Pages(Door(f"http://{first['portal']['listen']}", "", None))
    pages.go("/sign-in"), pages.go("/sign-in", msisdn=buyer, payment_password=trial.order("44")["payment_password"])
    cookie = {"cookie": "; ".join(map("=".join, pages.cookies.items()))}

    says("set vault.keys.2")
    both = {f"{name}__KEYS__2": NEW for name in NAMES} | {"UPP__DOOR_KEY": OLD_UPP}
    held = both | {f"{name}__GIVE_OUT": "1" for name in NAMES}
    restart(nodes[:1], held)
    says("missing or another at node 2, 3", 1)
    restart(nodes[1:], held)
    says("set vault.give_out = 0 at node 1, 2, 3", 1)
    restart(nodes, both)
    expect("version 1 beside version 2", old_ones(), [True] * 3)
    says("2 values, 2 sealed anew")
    says("1, 2, 3", line="list")
    digests = {"VAULT__DIGEST_KEY": first["vault"]["key"], "PORTAL__DIGEST_KEY": first["portal"]["session_key"]}
    restart(nodes, both | digests | dict.fromkeys(["VAULT__KEY", "TICKETS__KEY", "PORTAL__SESSION_KEY", "UPP__DOOR_KEY"], ""))
    says("version 2 of vault alone")
    expect("version 1 removed", old_ones() + [upp_is_known(NEW)], [False] * 3 + [True])
    node.must(f"/v1/products/{cards}/cards", batch)
    expect("the PIN", node.must(f"/v1/orders/{bought(cards, 1)}/cards", {"msisdn": buyer})["cards"][0]["pin"], "123456789012")
    return "ticket, cookie and signature of version 1 are good until it is removed; a card loaded under it is shown without it"
