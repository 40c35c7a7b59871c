"""The TLS listeners for replicas and provinces against OpenSSL and curl, and rotation of certificates and keys.

The nation is set up as docs/TLS.md describes. Test certificates are made by `openssl ca` and presented by Python's ssl.
The last test revokes province 51.
"""

import hmac
import itertools
import json
import os
import re
import shutil
import socket
import ssl
import struct
import threading
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from datetime import date, timedelta
from pathlib import Path

import pytest

from support.checks import TIMEOUT, CheckFailed, expect, json_server, until
from support.processes import run
from support.secure_demo import Door, Pages, code_of
from support.tls_nation import AT_ROOT, Nation

# Purchases per second while certificates are rotated.
RATE = 10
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
NAMES, OLD_UPP, NEW = ("VAULT", "TICKETS", "PORTAL", "UPP"), "a1" * 32, "b2" * 32


def openssl(line, **more):
    return run("openssl", *line.split(), **more)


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


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def frame(sender, to_disk=0, kind=11):
    """60 bytes for replica 1 of 44. With a disk that is not its own they stop it, if they are believed; without one they name
    another group, and are merely answered."""
    envelope = struct.pack("<BBB5Q", 1, kind, 44, 0 if to_disk else 7, sender, 7, 1, to_disk)

    def with_checksum(checksum):
        return struct.pack("<IBIII", len(envelope), 1, 1, checksum, 1_000) + envelope

    return with_checksum(crc32c(with_checksum(0)))


def post(path, body):
    text = json.dumps(body)
    return f"POST {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode()


def connect(node, door, presented, name="n1.44"):
    context = ssl.create_default_context(cafile="root/root.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    context.load_cert_chain(presented)
    plain = socket.create_connection((node.host, node.ports[door]), TIMEOUT)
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
        # The shop speaks HTTPS, by a certificate that the nodes' machine trusts.
        shop = certificate("shop", alias="IP:127.0.0.1")
        self.environment = {"SSL_CERT_FILE": shop}
        self.nation.start(self.environment)
        self.nation.join()
        sp = self.node.must("/v1/sps", {"name": "Tea", "notice_url": json_server(self.deliver, shop) + "/notices"})["sp_id"]
        self.sp = sp
        for code, scope in (("44", "local"), ("51", "roaming")):
            goods = {"sp_id": sp, "title": scope, "application": "pay_per_use", "scope": scope, "price": "0.01"}
            product = self.products[code] = self.node.must("/v1/products", goods)["product_id"]
            self.node.must(f"/v1/products/{product}/review", {"decision": "approve"})
            self.node.must(f"/v1/products/{product}/publish", {})
            home, msisdn = self.nation.nodes[code][0], re.search(r"\d{11}", Path(f"{code}/first-sale.sh").read_text())[0]
            account = home.must("/v1/accounts", {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD})["account_id"]
            home.must(f"/v1/accounts/{account}/top-ups", {"method": "cash", "amount": "100.00"})
            self.buyers[code] = msisdn, account
        transfer = {"transfer_id": time.strftime("T%Y%m%d%H%M%S000-11-00001"), "payer": "13300106243", "epoch": 1}
        transfer |= {"payee": self.buyers["44"][0], "amount_fen": 12_340}
        self.attack = {"raft": frame(2, to_disk=7), "peer": post("/peer/v1/transfers", transfer)}

    def deliver(self, _url, _headers, body):
        notices = json.loads(body)["notices"]
        self.delivered.update(notice["order_id"] for notice in notices)
        return 200, {"answers": [{"order_id": notice["order_id"], "result": "accepted"} for notice in notices]}

    def check_valid_certificates(self):
        for door, presented in (("raft", certificate("n2.44", CA_44)), ("peer", certificate("n1.51", CA_51))):
            with connect(self.node, door, presented) as connection:
                if not answer_to(connection, self.harmless[door]):
                    raise CheckFailed(f"no answer at {door}")

    def refused(self, door, presented, reason, request=None):
        def count():
            return self.node.metric("mpss_tls_refused_total", door=door, reason=reason)

        before = count()
        with connect(self.node, door, presented) as connection:
            answer = answer_to(connection, request or self.attack[door])
        statuses = {"not_your_province": b"HTTP/1.1 403", "bad_signature": b"HTTP/1.1 401"}
        expect(f"{reason} at {door}", answer[:12], statuses.get(reason, b""))
        until(f"{reason} is counted at {door}", TIMEOUT, lambda: count() > before)

    def balance(self, code):
        """In fen."""
        account = self.nation.nodes[code][0].must(f"/v1/accounts/{self.buyers[code][1]}")
        return int(account["balance"].replace(".", ""))

    def buy(self, number):
        """Every third buyer is a visitor; each node sells to both."""
        code = "44" if number % 3 else "51"
        node = self.nation.nodes["44"][number // 3 % 3]
        return node.must("/v1/orders", self.order(code))["order_id"]

    def order(self, code):
        goods = {"product_id": self.products[code], "quantity": 1, "channel": "app", "location": "44"}
        return goods | {"msisdn": self.buyers[code][0], "payment_password": PASSWORD}

    def serials(self):
        shown = [openssl(f"s_client -connect {node.host}:{node.ports['peer']}", codes=(0, 1)) for node in self.nation.all()]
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
            expect("both CAs are valid", bool(answer_to(standing, self.harmless["raft"])), True)
            self.nation.mpss(f"{self.revocation} --yes {AT_ROOT}")
            shutil.copy("root/revoked.crl", "44/tls/next")
            expect("the other province", "51: 3 of 3 nodes refuse the old CA" in self.rotate(), True)
            expect("a standing connection", answer_to(standing, self.harmless["raft"]), b"")
        for door in self.node.ports:
            self.refused(door, old, "revoked")
        for node in self.nation.nodes["51"]:
            with connect(node, "peer", old, "51") as connection:
                expect("the old CA at 51", answer_to(connection, self.harmless["peer"]), b"")


@pytest.fixture(scope="module")
def trial(mpss, workdir):
    Path("ca.cnf").write_text(OPENSSL_CA)
    Path("index").touch()
    trial = Trial(Nation(mpss, ["44", "51"]))
    try:
        trial.set_up()
        yield trial
    finally:
        for node in trial.nation.all():
            node.kill()


@pytest.fixture(scope="module")
def bad_cas(trial):
    """Two more CAs of province 44: one signed by another root, and one revoked."""
    elsewhere = AT_ROOT.replace("root", "other-root")
    trial.nation.mpss(f"ca init --nation Other {elsewhere}")
    foreign, stolen = trial.nation.new_ca("foreign", elsewhere), trial.nation.new_ca("stolen")
    trial.nation.revoke(stolen)
    return foreign, stolen


def test_documented_commands_set_up_a_nation(trial):
    assert [trial.balance(code) for code in ("44", "51")] == [10_000, 10_000]


def test_openssl_reads_the_ca_files_and_enforces_name_constraints(trial):
    openssl("pkey -in root/root.key -passin file:passphrase -noout")
    openssl("pkey -in root/root.key -passin pass:wrong -noout", codes=(1,))
    openssl(f"verify -x509_strict -CAfile root/root.pem -CRLfile root/revoked.crl -crl_check {CA_44}.answer")
    said = openssl(f"verify -CAfile root/root.pem -untrusted {CA_44}.answer {certificate('n1.51', CA_44)}", codes=(2,))
    assert "permitted subtree violation" in said


def test_client_without_certificate_is_refused(trial):
    for door, port in trial.node.ports.items():
        for version, alert in (("-tls1_3", "alert number 116"), ("-tls1_2", "alert number 70")):
            said = openssl(f"s_client -connect {trial.node.host}:{port} {version} -quiet", codes=(1,))
            if alert not in said:
                raise CheckFailed(f"{door}, {version}: no {alert} in {said}")
        with socket.create_connection((trial.node.host, port), TIMEOUT) as clear:
            expect(f"more than an alert at {door}", answer_to(clear, trial.attack[door])[7:], b"")
    # The alert may come before, while or after the request is sent.
    url = f"https://{trial.node.host}:{trial.node.ports['peer']}/peer/v1/seal-key"
    run("curl", "-ksS", "--noproxy", "*", url, codes=(35, 55, 56))


def test_valid_certificate_is_accepted(trial):
    trial.check_valid_certificates()


def test_invalid_certificates_are_refused_and_counted_by_reason(trial, bad_cas):
    (foreign, stolen), balance = bad_cas, trial.balance("44")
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
    cases = [(door, *case) for door in trial.node.ports for case in at_both] + [
        ("raft", certificate("n2.44", CA_44), "other_replica", frame(1, to_disk=7)),
        ("raft", sichuan, "other_province"),
        ("peer", sichuan, "bad_signature"),
        ("peer", sichuan, "not_your_province", post("/peer/v1/payment-codes", code)),
    ]
    for case in cases:
        trial.refused(*case)
    with connect(trial.node, "raft", certificate("n9.44", CA_44)) as outsider:
        # It may ask for versions, and not append.
        answer_to(outsider, frame(9, to_disk=7)), answer_to(outsider, frame(9, to_disk=7, kind=1))
    refusals = until("the refusal is counted", TIMEOUT, lambda: trial.node.metric("mpss_tls_refused_total", reason="not_in_group"))
    expect("a number outside the group", refusals, 1)
    expect("health", trial.node.ask("/healthz")[0], 200)
    expect("the payee's balance", trial.balance("44"), balance)


@pytest.mark.usefixtures("bad_cas")
def test_operator_mistakes_are_refused_with_a_reason(request, trial):
    Path("guess").write_text("a passphrase that is wrong\n")
    here = f"--config {trial.node.config}"
    cases = [
        (f"ca init --nation Again {AT_ROOT}", 2, "a root is never overwritten"),
        ("ca sign post/44.request --yes --dir root --passphrase-file guess", 2, "root.key: the passphrase is wrong"),
        (f"ca sign post/44.request {AT_ROOT}", 1, "0 of 1 signed"),
        (f"ca sign post/44.request --yes --days 9999 {AT_ROOT}", 2, "would outlive the root"),
        (f"ca sign stolen/44.request --yes {AT_ROOT}", 2, "its key was revoked"),
        (f"ca show {certificate('n1.44', CA_44, days=(0, 13))}", 1, "is valid only until"),
        (f"ca crl import other-root/revoked.crl {here}", 2, "is not signed by 中国电信"),
        (f"join nation post/51.answer {here}", 2, "and this is province 44"),
        (f"join nation post/44.answer --root {'0' * 32} {here}", 2, "does not match --root"),
        (f"join nation foreign/44.answer --key foreign/44.key {here}", 2, "its root differs"),
        (f"join nation stolen/44.answer --key stolen/44.key {here}", 2, "its CA is revoked"),
    ]
    for line, code, why in cases:
        said = trial.nation.mpss(line, codes=(code,))
        if why not in said:
            raise CheckFailed(f"mpss {line}: no {why!r} in {said}")
    os.chmod(f"{CA_44}.key", 0o644)
    request.addfinalizer(lambda: os.chmod(f"{CA_44}.key", 0o600))
    trial.node.reload("44.key: it must be open to its owner alone")
    until("the gauge is 1", TIMEOUT, lambda: trial.node.metric("mpss_tls_files_unusable") == 1)


@pytest.fixture(scope="module")
def rotation_under_load(trial):
    """Renews every certificate and replaces the CA of 44, with purchases running."""
    def load():
        while not enough.wait(begun + len(purchases) / RATE - time.monotonic()):
            purchases.append(pool.submit(trial.buy, len(purchases)))

    before = trial.balance("44") + trial.balance("51")
    purchases, enough, begun = [], threading.Event(), time.monotonic()
    with ThreadPoolExecutor(32) as pool:
        loading = pool.submit(load)
        try:
            for step in (lambda: None, trial.renew, trial.replace_ca, trial.end_old_ca):
                step()
                awaited = len(purchases) + 2 * RATE
                until("more purchases", TIMEOUT, lambda: len(purchases) > awaited and purchases[awaited].done())
        finally:
            enough.set()
            loading.result()
    orders = {purchase.result() for purchase in purchases}
    return orders, before


def test_rotation_under_load_debits_each_purchase_once(trial, rotation_under_load):
    orders, before = rotation_under_load
    until("the shop has heard of every order, by HTTPS", TIMEOUT, lambda: trial.delivered >= orders)
    expect("fen debited", before - trial.balance("44") - trial.balance("51"), len(orders))


@pytest.mark.usefixtures("rotation_under_load")
def test_certificate_of_the_new_ca_is_accepted(trial):
    trial.check_valid_certificates()


def test_key_rotation_keeps_old_values_valid_until_the_old_key_is_removed(trial):
    """Follows docs/KEYS.md."""
    nation, node, buyer = trial.nation, trial.node, trial.buyers["44"][0]
    first, nodes, door = tomllib.loads(Path(node.config).read_text()), nation.nodes["44"], Door(node.url, "", None)

    def on_sale(application):
        terms = {"sp_id": trial.sp, "title": "x", "application": application, "scope": "local", "price": "0.01"}
        product = node.must("/v1/products", terms)["product_id"]
        node.must(f"/v1/products/{product}/review", {"decision": "approve"})
        node.must(f"/v1/products/{product}/publish", {})
        return product

    def session():
        return node.must("/v1/sessions", {"msisdn": buyer, "payment_password": PASSWORD})["token"]

    def bought(product, quantity):
        order = node.must("/v1/orders", trial.order("44") | {"product_id": product, "quantity": quantity})["order_id"]
        until("it is delivered", TIMEOUT, lambda: node.must(f"/v1/orders/{order}")["status"] == "delivered")
        return order

    def restart(some, settings):
        for one in some:
            one.process.terminate()
            one.start(nation.program, trial.environment | {f"MPSS__{name}": value for name, value in settings.items()})
            until("the node is back", TIMEOUT, lambda: one.ask("/readyz")[0] == 200)

    def says(words, code=0, line="rotate vault"):
        said = nation.mpss(f"keys {line} --config {node.config}", codes=(code,))
        if words not in said:
            raise CheckFailed(f"mpss keys {line}: no {words!r} in {said}")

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
    tickets = node.must(f"/v1/orders/{bought(on_sale('ticketing'), 2)}/tickets?msisdn={buyer}", token=session())["tickets"]
    pages = Pages(Door(f"http://{first['portal']['listen']}", "", None))
    pages.go("/sign-in"), pages.go("/sign-in", msisdn=buyer, payment_password=trial.order("44")["payment_password"])
    cookie = {"cookie": "; ".join(map("=".join, pages.cookies.items()))}

    says("set vault.keys.2")
    both = {f"{name}__KEYS__2": NEW for name in NAMES} | {"UPP__DOOR_KEY": OLD_UPP}
    held = both | {f"{name}__GIVE_OUT": "1" for name in NAMES}
    restart(nodes[:1], held)
    says("missing or different on node 2, 3", 1)
    restart(nodes[1:], held)
    says("set vault.give_out = 0 at node 1, 2, 3", 1)
    restart(nodes, both)
    expect("version 1 beside version 2", old_ones(), [True] * 3)
    says("2 values, 2 re-encrypted")
    says("1, 2, 3", line="list")
    digests = {"VAULT__DIGEST_KEY": first["vault"]["key"], "PORTAL__DIGEST_KEY": first["portal"]["session_key"]}
    restart(nodes, both | digests | dict.fromkeys(["VAULT__KEY", "TICKETS__KEY", "PORTAL__SESSION_KEY", "UPP__DOOR_KEY"], ""))
    says("version 2 of vault alone")
    expect("version 1 removed", old_ones() + [upp_is_known(NEW)], [False] * 3 + [True])
    node.must(f"/v1/products/{cards}/cards", batch)
    expect("the PIN", node.must(f"/v1/orders/{bought(cards, 1)}/cards", {"msisdn": buyer}, session())["cards"][0]["pin"], "123456789012")


def test_revoked_province_is_refused_as_a_server(trial):
    trial.nation.mpss(f"ca revoke 51 --since 2024-01-01T00:00:00Z --yes {AT_ROOT}")
    trial.nation.mpss(f"ca crl import root/revoked.crl --config {trial.node.config}")
    caller = trial.nation.nodes["44"][1]
    caller.reload()
    before = trial.balance("51")
    threading.Thread(target=caller.ask, args=("/v1/orders", trial.order("51"), "cut-off"), daemon=True).start()
    until("the caller counts it", TIMEOUT, lambda: caller.metric("mpss_tls_refused_total", door="peer", reason="revoked"))
    expect("the visitor's balance", trial.balance("51"), before)
