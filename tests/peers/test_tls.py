#!/usr/bin/env python3
"""Attacks the doors for replicas and provinces with OpenSSL and curl, and exchanges certificates under load.

usage: tls_peer.py MPSS [--provinces 44,51] [--rate 10]

MPSS is the built program. Certificates are made by `openssl ca` and presented by Python's OpenSSL; the nation is set up as
`docs/TLS.md` says. Nothing is left behind.

Exit codes: 0 all as it must be, 1 something is not, 2 the command line cannot be used.
"""

import argparse
import itertools
import json
import os
import re
import shutil
import socket
import ssl
import struct
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# The tree stays as it was.
sys.dont_write_bytecode = True

from play import Report, Wrong, expect, json_door, play, until
from tls_keys import rotate_keys
from tls_nation import AT_ROOT, SOON, Nation, command

CA_44, CA_51 = "44/tls/44", "51/tls/51"
OPENSSL_CA = """
[ca]
default_ca = any
[any]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = names
[names]
commonName = supplied
"""
NUMBERS = itertools.count()
PASSWORD = "482913"


def openssl(line, **more):
    return command("openssl", *line.split(), **more)


def certificate(name, ca=None, days=(-1, 1), alias=None):
    """A file with certificate, CA and key for `NAME.mpss.internal`; self-signed without a CA."""
    made = f"made-{next(NUMBERS)}"
    new = f"req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {made}.key -subj /CN={made}"
    new += f" -addext subjectAltName={alias or f'DNS:{name}.mpss.internal'}"
    openssl(f"{new} -out {made}.csr")
    start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + day * 86_400)) for day in days)
    by = f"-cert {ca}.answer -keyfile {ca}.key" if ca else f"-selfsign -keyfile {made}.key"
    openssl(f"ca -config ca.cnf -batch -notext -rand_serial {by} -startdate {start} -enddate {end} -in {made}.csr -out {made}.pem")
    with open(f"{made}.pem", "a") as file:
        file.write((openssl(f"x509 -in {ca}.answer") if ca else "") + Path(f"{made}.key").read_text())
    return f"{made}.pem"


def frame(sender, to_disk=0, kind=11):
    """60 bytes for replica 1 of 44. With a disk that is not its own they stop it, if they are believed; without one they name
    another group, and are merely answered."""
    envelope = struct.pack("<BBB5Q", 1, kind, 44, 0 if to_disk else 7, sender, 7, 1, to_disk)
    return struct.pack("<IBIII", len(envelope), 1, 1, 0, 1_000) + envelope


def post(path, body):
    text = json.dumps(body)
    return f"POST {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode()


def connect(node, door, presented, name="n1.44"):
    context = ssl.create_default_context(cafile="root/root.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    context.load_cert_chain(presented)
    plain = socket.create_connection(("127.0.0.1", node.ports[door]), SOON)
    return context.wrap_socket(plain, server_hostname=f"{name}.mpss.internal")


def answer_to(connection, request):
    """The first bytes that come back; none when the connection is ended instead."""
    try:
        connection.sendall(request)
        return connection.recv(4_096)
    except (ssl.SSLError, ConnectionError):
        return b""


class Trial:
    def __init__(self, nation):
        self.nation, self.node = nation, nation.nodes["44"][0]
        self.delivered, self.buyers, self.products = set(), {}, {}
        self.harmless = {"raft": frame(2), "peer": b"GET /peer/v1/seal-key HTTP/1.1\r\nhost: x\r\n\r\n"}

    def set_up(self):
        begun = time.monotonic()
        # The shop speaks HTTPS, by a certificate that the nodes' machine trusts.
        shop = certificate("shop", alias="IP:127.0.0.1")
        self.environment = {"SSL_CERT_FILE": shop}
        self.nation.start(self.environment)
        self.nation.join()
        took = time.monotonic() - begun
        sp = self.node.must("/v1/sps", {"name": "Tea", "notice_url": json_door(self.deliver, shop) + "/notices"})["sp_id"]
        self.sp = sp
        for code, scope in (("44", "local"), ("51", "roaming")):
            goods = {"sp_id": sp, "title": scope, "application": "pay_per_use", "scope": scope, "price": "0.01", "uploaded_by": "a"}
            product = self.products[code] = self.node.must("/v1/products", goods)["product_id"]
            self.node.must(f"/v1/products/{product}/review", {"decision": "approve", "reviewed_by": "b"})
            self.node.must(f"/v1/products/{product}/publish", {})
            home, msisdn = self.nation.nodes[code][0], re.search(r"\d{11}", Path(f"{code}/first-sale.sh").read_text())[0]
            account = home.must("/v1/accounts", {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD})["account_id"]
            home.must(f"/v1/accounts/{account}/top-ups", {"method": "cash", "amount": "100.00", "agent_id": "a"})
            self.buyers[code] = msisdn, account
        transfer = {"transfer_id": time.strftime("T%Y%m%d%H%M%S000-11-00001"), "payer": "13300106243", "epoch": 1}
        transfer |= {"payee": self.buyers["44"][0], "amount_fen": 12_340}
        self.attack = {"raft": frame(2, to_disk=7), "peer": post("/peer/v1/transfers", transfer)}
        return f"{len(self.nation.all())} nodes, {self.nation.commands} commands besides `serve`; started and joined in {took:.0f} s"

    def deliver(self, _url, _headers, body):
        notices = json.loads(body)["notices"]
        self.delivered.update(notice["order_id"] for notice in notices)
        return 200, {"answers": [{"order_id": notice["order_id"], "result": "accepted"} for notice in notices]}

    def files(self):
        openssl("pkey -in root/root.key -passin file:passphrase -noout")
        openssl("pkey -in root/root.key -passin pass:wrong -noout", codes=(1,))
        openssl(f"verify -x509_strict -CAfile root/root.pem -CRLfile root/revoked.crl -crl_check {CA_44}.answer")
        said = openssl(f"verify -CAfile root/root.pem -untrusted {CA_44}.answer {certificate('n1.51', CA_44)}", codes=(2,))
        return "root.key needs its passphrase; 51's name by 44's CA: " + re.search("permitted subtree violation", said)[0]

    def without_a_certificate(self):
        for door, port in self.node.ports.items():
            for version, alert in (("-tls1_3", "alert number 116"), ("-tls1_2", "alert number 70")):
                said = openssl(f"s_client -connect 127.0.0.1:{port} {version} -quiet", codes=(1,))
                if alert not in said:
                    raise Wrong(f"{door}, {version}: no {alert} in {said}")
            with socket.create_connection(("127.0.0.1", port), SOON) as clear:
                expect(f"more than an alert at {door}", answer_to(clear, self.attack[door])[7:], b"")
        # The alert may come before, while or after the request is sent.
        url = f"https://127.0.0.1:{self.node.ports['peer']}/peer/v1/seal-key"
        curl = command("curl", "-ksS", "--noproxy", "*", url, codes=(35, 55, 56))
        return f"alert 116 at both doors, 70 for TLS 1.2, no answer in the clear; {curl[:10]}"

    def right_ones(self):
        for door, presented in (("raft", certificate("n2.44", CA_44)), ("peer", certificate("n1.51", CA_51))):
            with connect(self.node, door, presented) as connection:
                if not answer_to(connection, self.harmless[door]):
                    raise Wrong(f"no answer at {door}")
        return "answered at both doors"

    def refused(self, door, presented, reason, request=None):
        def count():
            return self.node.metric("mpss_tls_refused_total", door=door, reason=reason)

        before = count()
        with connect(self.node, door, presented) as connection:
            answer = answer_to(connection, request or self.attack[door])
        expect(f"{reason} at {door}", answer[:12], b"HTTP/1.1 403" if reason == "not_your_province" else b"")
        until(f"{reason} is counted at {door}", SOON, lambda: count() > before)

    def wrong_ones(self):
        elsewhere = AT_ROOT.replace("root", "other-root")
        self.nation.mpss(f"ca init --nation Other {elsewhere}")
        foreign, stolen = self.nation.new_ca("foreign", elsewhere), self.nation.new_ca("stolen")
        self.nation.revoke(stolen)
        at_both = [
            (certificate("n2.44", CA_44, days=(-2, -1)), "expired"),
            (certificate("n2.44", CA_44, days=(1, 2)), "not_yet_valid"),
            (certificate("n2.44", foreign), "unknown_issuer"),
            (certificate("n2.44"), "unknown_issuer"),
            (certificate("n2.51", CA_44), "name_constraint"),
            (certificate("n2.44", CA_51), "name_constraint"),
            (certificate("*.44", CA_44), "not_a_node"),
            (certificate("app.channel.44", CA_44), "not_a_node"),
            (certificate("n2.44", stolen), "revoked"),
        ]
        sichuan, code = certificate("n2.51", CA_51), {"serving": "11", "payment_code": "514400000000000000"}
        cases = [(door, *case) for door in self.node.ports for case in at_both] + [
            ("raft", certificate("n2.44", CA_44), "other_replica", frame(1, to_disk=7)),
            ("raft", sichuan, "other_province"),
            ("peer", sichuan, "not_your_province"),
            ("peer", sichuan, "not_your_province", post("/peer/v1/payment-codes", code)),
        ]
        for case in cases:
            self.refused(*case)
        with connect(self.node, "raft", certificate("n9.44", CA_44)) as outsider:
            # It may ask for versions, and not append.
            answer_to(outsider, frame(9, to_disk=7)), answer_to(outsider, frame(9, to_disk=7, kind=1))
        expect("a number outside the group", self.node.metric("mpss_tls_refused_total", reason="not_in_group"), 1)
        expect("health", self.node.ask("/healthz")[0], 200)
        expect("the payee's balance", self.balance("44"), 10_000)
        return f"{len(cases)} of {len(cases)} refused, each counted by its reason; the replica goes on, nothing was credited"

    def mistakes(self):
        Path("guess").write_text("a passphrase that is wrong\n")
        here = f"--config {self.node.config}"
        cases = [
            (f"ca init --nation Again {AT_ROOT}", 2, "a root is never overwritten"),
            ("ca sign post/44.request --yes --dir root --passphrase-file guess", 2, "root.key: the passphrase is wrong"),
            (f"ca sign post/44.request {AT_ROOT}", 1, "0 of 1 signed"),
            (f"ca sign post/44.request --yes --days 9999 {AT_ROOT}", 2, "would outlive the root"),
            (f"ca sign stolen/44.request --yes {AT_ROOT}", 2, "its key was revoked"),
            (f"ca show {certificate('n1.44', CA_44, days=(0, 13))}", 1, "is good only until"),
            (f"ca crl import other-root/revoked.crl {here}", 2, "is not signed by 中国电信"),
            (f"join nation post/51.answer {here}", 2, "and this is province 44"),
            (f"join nation post/44.answer --root {'0' * 32} {here}", 2, "not that of --root"),
            (f"join nation foreign/44.answer --key foreign/44.key {here}", 2, "its root is another"),
            (f"join nation stolen/44.answer --key stolen/44.key {here}", 2, "its CA is revoked"),
        ]
        for line, code, why in cases:
            said = self.nation.mpss(line, codes=(code,))
            if why not in said:
                raise Wrong(f"mpss {line}: no {why!r} in {said}")
        os.chmod(f"{CA_44}.key", 0o644)
        self.node.reload("44.key: it must be open to its owner alone")
        expect("the gauge", self.node.metric("mpss_tls_files_unusable"), 1)
        os.chmod(f"{CA_44}.key", 0o600)
        return f"{len(cases) + 1} named"

    def balance(self, code):
        """In fen."""
        account = self.nation.nodes[code][0].must(f"/v1/accounts/{self.buyers[code][1]}")
        return int(account["balance"].replace(".", ""))

    def buy(self, number):
        """Every third buyer is a visitor; each node sells to both."""
        code, tries = "44" if number % 3 else "51", []
        node = self.nation.nodes["44"][number // 3 % 3]
        return node.must("/v1/orders", self.order(code), tries)["order_id"], len(tries)

    def order(self, code):
        goods = {"product_id": self.products[code], "quantity": 1, "channel": "app", "location": "44"}
        return goods | {"msisdn": self.buyers[code][0], "payment_password": PASSWORD}

    def serials(self):
        shown = [openssl(f"s_client -connect 127.0.0.1:{node.ports['peer']}", codes=(0, 1)) for node in self.nation.all()]
        return {openssl("x509 -noout -serial", typed=text) for text in shown}

    def renew(self):
        before = self.serials()
        for node in self.nation.all():
            node.reload()
        expect("new serial numbers", len(self.serials() - before), len(self.nation.all()))

    def replace_ca(self):
        shutil.copytree("44/tls", "old")
        self.rotate()
        self.nation.mpss(f"ca sign 44/tls/next/44.request --yes {AT_ROOT}")
        self.revocation = re.search("mpss (ca revoke .*)", self.rotate())[1]

    def rotate(self):
        return self.nation.mpss(f"ca rotate --province 44 --config {self.node.config}")

    def end_old_ca(self):
        old = certificate("n2.44", "old/44")
        with connect(self.node, "raft", old) as standing:
            expect("both CAs are good", bool(answer_to(standing, self.harmless["raft"])), True)
            self.nation.mpss(f"{self.revocation} --yes {AT_ROOT}")
            shutil.copy("root/revoked.crl", "44/tls/next")
            expect("the other province", "51: 3 of 3 nodes refuse the old CA" in self.rotate(), True)
            expect("a standing connection", answer_to(standing, self.harmless["raft"]), b"")
        for door in self.node.ports:
            self.refused(door, old, "revoked")
        for node in self.nation.nodes["51"]:
            with connect(node, "peer", old, "51") as connection:
                expect("the old CA at 51", answer_to(connection, self.harmless["peer"]), b"")

    def exchange(self, rate):
        def terms():
            return sum(nodes[0].must("/v1/cluster")["term"] for nodes in self.nation.nodes.values())

        def load():
            while not enough.wait(begun + len(purchases) / rate - time.monotonic()):
                purchases.append(pool.submit(self.buy, len(purchases)))

        purchases, enough, before, begun = [], threading.Event(), terms(), time.monotonic()
        with ThreadPoolExecutor(32) as pool:
            loading = pool.submit(load)
            try:
                for step in (lambda: None, self.renew, self.replace_ca, self.end_old_ca):
                    step()
                    awaited = len(purchases) + 2 * rate
                    until("more purchases", SOON, lambda: len(purchases) > awaited and purchases[awaited].done())
            finally:
                enough.set()
                loading.result()
        took, orders = time.monotonic() - begun, dict(purchase.result() for purchase in purchases)
        until("the shop has heard of every order, by HTTPS", SOON, lambda: self.delivered >= orders.keys())
        expect("fen debited", 20_000 - self.balance("44") - self.balance("51"), len(orders))
        # These depend on the machine, so they are told and not judged.
        figures = f"{len(orders) / took:.0f} a second, {sum(orders.values()) - len(orders)} repetitions, {terms() - before} elections"
        return f"{len(orders)} purchases, a third roaming, each debited once ({figures}); the old CA is refused"

    def cut_off(self):
        self.nation.mpss(f"ca revoke 51 --since 2024-01-01T00:00:00Z --yes {AT_ROOT}")
        self.nation.mpss(f"ca crl import root/revoked.crl --config {self.node.config}")
        caller = self.nation.nodes["44"][1]
        caller.reload()
        before = self.balance("51")
        threading.Thread(target=caller.ask, args=("/v1/orders", self.order("51"), "cut-off"), daemon=True).start()
        until("the caller counts it", SOON, lambda: caller.metric("mpss_tls_refused_total", door="peer", reason="revoked"))
        expect("the visitor's balance", self.balance("51"), before)
        return "a node that has the list refuses it as a server, and says why"


def run(arguments, folder):
    os.chdir(folder)
    Path("ca.cnf").write_text(OPENSSL_CA)
    Path("index").touch()
    report, nation = Report(), Nation(arguments.mpss, arguments.provinces.split(","))
    trial = Trial(nation)
    try:
        if report.line("a nation by the document", trial.set_up):
            report.line("OpenSSL reads the files", trial.files)
            report.line("nobody without a certificate", trial.without_a_certificate)
            report.line("right ones, before", trial.right_ones)
            report.line("wrong ones", trial.wrong_ones)
            report.line("mistakes of operators", trial.mistakes)
            report.line("certificates and CA exchanged under load", lambda: trial.exchange(arguments.rate))
            report.line("right ones, after", trial.right_ones)
            report.line("keys rotated", lambda: rotate_keys(trial))
            report.line("a revoked province", trial.cut_off)
    finally:
        nation.end()
    if report.failed:
        print(Path(trial.node.log).read_text()[-3_000:])
    return report.end()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("mpss")
    parser.add_argument("--provinces", default="44,51", help="codes; 44 and 51 among them")
    parser.add_argument("--rate", type=int, default=10, help="purchases a second during the exchange")
    play(parser, parser.parse_args(), {}, run)


if __name__ == "__main__":
    main()
