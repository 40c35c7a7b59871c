#!/usr/bin/env python3
"""Do clients that are generated from the OpenAPI document buy and refund, as they come out of the generator?

usage: openapi_clients_peer.py MPSS

MPSS is the built program. Its demo nation is started, and `/openapi.json` is given to two generators that nobody here
wrote: openapi-python-client (PyPI) and oazapfts (npm). With each client, unchanged, a subscriber buys two lottery
tickets, is refused a thousand of them by a named error, and gets half of the money back. Everything is installed into
folders of its own; nothing is left behind.

Exit codes: 0 all as it must be, 1 something is not, 2 the command line cannot be used.
"""

import argparse
import contextlib
import importlib
import json
import os
import subprocess
import sys
import urllib.request

# The tree stays as it was.
sys.dont_write_bytecode = True

from openapi_peer import PASSWORD, SERVING, Nation
from play import Report, Wrong, expect, play, until

LIBRARIES = {"openapi_python_client": "openapi-python-client==0.29.1"}
NPM = ["oazapfts@7.5.0", "@oazapfts/runtime@1.2.0", "esbuild@0.28.2"]
# An upper bound for what takes no time but the machine's own, in s.
SOON = 60

JAVASCRIPT = """
import * as api from "./api";

const [url, msisdn, product_id, payment_password] = process.argv.slice(2);
api.defaults.baseUrl = url;
const body = { msisdn, product_id, quantity: 2, payment_password, channel: "app" as const };
const taken = await api.placeOrder("npm-1", body);
const refused = await api.placeOrder("npm-2", { ...body, quantity: 1000 });
if (taken.status !== 201 || refused.status !== 422) throw new Error(JSON.stringify([taken, refused]));
let order = taken.data;
while (order.status !== "delivered") {
  const seen = await api.showOrder(order.order_id, { prefer: "wait=10" });
  if (seen.status !== 200) throw new Error(JSON.stringify(seen));
  order = seen.data;
}
const refund = await api.refundOrder(order.order_id, "npm-3", { amount: "2.00", reason: "one of two" });
if (refund.status !== 201) throw new Error(JSON.stringify(refund));
console.log(JSON.stringify({ order: order.order_id, refused: refused.data.code, refund: refund.data.amount }));
"""


def run_in(folder, *command):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
    if done.returncode:
        raise Wrong(f"{' '.join(command)}: exit code {done.returncode}\n{(done.stdout + done.stderr)[-3000:]}")
    return done.stdout


class Story:
    def __init__(self, nation, folder):
        self.nation, self.folder = nation, folder
        self.url = nation.urls["provinces"][SERVING][0]
        with urllib.request.urlopen(f"{self.url}/openapi.json") as answer, open(self.path("openapi.json"), "wb") as file:
            file.write(answer.read())
        sp = {"name": "Generated", "notice_url": f"{nation.urls['simulators']['sp']}/sps/generated/notices"}
        bet = {"sp_id": nation.must("POST", "/v1/sps", sp)["sp_id"], "title": "双色球", "price": "2.00"}
        bet |= {"application": "lottery", "scope": "local", "uploaded_by": "alice"}
        self.product = nation.must("POST", "/v1/products", bet)["product_id"]
        nation.must("POST", f"/v1/products/{self.product}/review", {"decision": "approve", "reviewed_by": "bob"})
        nation.must("POST", f"/v1/products/{self.product}/publish", {})
        self.numbers = iter(nation.number_of(SERVING, 2))

    def path(self, name):
        return os.path.join(self.folder, name)

    def buyer(self):
        msisdn = next(self.numbers)
        opened = {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD}
        account = self.nation.must("POST", "/v1/accounts", opened)["account_id"]
        topped = {"method": "cash", "amount": "100.00", "agent_id": "agent-1"}
        self.nation.must("POST", f"/v1/accounts/{account}/top-ups", topped)
        return msisdn, account

    def is_left(self, account):
        balance = lambda: self.nation.must("GET", f"/v1/accounts/{account}")["balance"] == "98.00"
        until("100.00 less one ticket are left", SOON, balance)

    def python(self):
        """openapi-python-client: buys, is refused, is refunded"""
        generator = os.path.join(os.path.dirname(sys.executable), "openapi-python-client")
        run_in(self.folder, generator, "generate", "--path", "openapi.json", "--output-path", "generated", "--meta", "none")
        sys.path.insert(0, self.folder)
        part = lambda name: importlib.import_module(f"generated.{name}")
        client, models = part("client").Client(base_url=self.url), part("models")
        place, show, refund = (part(f"api.orders.{name}") for name in ("place_order", "show_order", "refund_order"))
        msisdn, account = self.buyer()
        order = models.PlaceOrder(
            msisdn=msisdn,
            product_id=self.product,
            quantity=2,
            payment_password=PASSWORD,
            channel=models.PlaceOrderChannel.APP,
        )
        taken = place.sync(client=client, body=order, idempotency_key="pypi-1")
        order.quantity = 1000
        refused = place.sync(client=client, body=order, idempotency_key="pypi-2")
        expect("the refusal by name", refused.code, models.ErrorCode.PER_PAYMENT_LIMIT_EXCEEDED)
        delivered = lambda: show.sync(taken.order_id, client=client).status == models.OrderStatus.DELIVERED
        until("it is delivered", SOON, delivered)
        wish = models.RefundOrder(amount="2.00", reason="one of two")
        back = refund.sync(taken.order_id, client=client, body=wish, idempotency_key="pypi-3")
        expect("the refund", back.amount, "2.00")
        self.is_left(account)
        return taken.order_id

    def javascript(self):
        """oazapfts: buys, is refused, is refunded"""
        folder = self.path("npm")
        os.mkdir(folder)
        with open(os.path.join(folder, "package.json"), "w") as file:
            json.dump({"private": True, "type": "module"}, file)
        run_in(folder, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", *NPM)
        run_in(folder, "npx", "oazapfts", "../openapi.json", "api.ts")
        with open(os.path.join(folder, "buy.ts"), "w") as file:
            file.write(JAVASCRIPT)
        bundle = ["--bundle", "--format=esm", "--platform=node", "--outfile=buy.mjs"]
        run_in(folder, "npx", "esbuild", "buy.ts", *bundle)
        msisdn, account = self.buyer()
        told = json.loads(run_in(folder, "node", "buy.mjs", self.url, msisdn, self.product, PASSWORD))
        expect("the refusal by name", told["refused"], "per_payment_limit_exceeded")
        expect("the refund", told["refund"], "2.00")
        self.is_left(account)
        return told["order"]


def run(arguments, folder):
    report = Report()
    with contextlib.ExitStack() as ending:
        nation = Nation(arguments.mpss, folder)
        ending.callback(nation.end)
        story = Story(nation, folder)
        for client in (story.python, story.javascript):
            report.line(client.__doc__, client)
    return report.end()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("mpss")
    play(parser, parser.parse_args(), LIBRARIES, run)


if __name__ == "__main__":
    main()
