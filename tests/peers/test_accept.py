"""`mpss accept` against a nation that the commands of docs/how-to/production.md and national-platform.md set up.

The nodes have production settings and the default limits. Guangdong has three nodes; the platform and Sichuan have one each.
"""

import contextlib
import functools
import json
import os
import re
import secrets
import shlex
import signal
import subprocess
import time
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest

from support.checks import TIMEOUT, expect, until
from support.processes import FIRST_PORT, Process, reserve_network
from support.production import OPERATOR, PARTNERS, PUBLIC, STAFF_PASSWORD, cli_ok
from support.secure_demo import ListenerClient, PageClient, cli, one_time_code
from support.tls_nation import DIRECT, ROOT_OPTIONS

pytestmark = pytest.mark.full

GROUPS = {"00": "cn", "44": "gd", "51": "sc"}
USERS = {"an": "security,reviewer", "bao": "security", "mei": "operator,reviewer", "cai": "finance", "jin": "finance", "chen": "service_2", "su": "service_2"}
NUMBERS = {"00": [], "44": [f"1892200000{digit}" for digit in range(1, 6)], "51": ["18980000001"]}
# A number whose wallet the tester has opened and funded.
FUNDED = "18922000009"
PAYMENT_PASSWORD = "615273"
SIMULATORS = {"sms": 1, "ismp": 2, "bank": 3, "recharge": 4, "upp": 5}
KEY_SETTINGS = {"bank": "rails.bank_inbound_key", "upp": "upp.inbound_key", "voice": "ivr_gateways.test.key", "sms": "outbox.sms_inbound_key"}
# Timeout in seconds of a run of all flows.
RUN_TIMEOUT = 900


def toml(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {toml(item)}" for key, item in value.items()) + "}"
    return f"[{', '.join(map(toml, value))}]" if isinstance(value, list) else json.dumps(value)


class Group:
    """A province or the platform, with its administrator's directory, its nodes and its staff."""

    def __init__(self, nation, code):
        self.nation, self.code, self.name = nation, code, GROUPS[code]
        self.hosts = [f"{nation.network}.{100 + int(code) + number}" for number in range(3 if code == "44" else 1)]
        self.ca, self.processes, self.totp_keys, self.sessions, self.merchants = f"{self.name}/ca.pem", {}, {}, {}, []

    def urls(self, port):
        return [f"https://{host}:{port}" for host in self.hosts]

    def client(self, port):
        return ListenerClient(self.urls(port)[0], self.code, self.ca)

    def edit(self, change):
        for path in Path(self.name, "nodes").glob("node-*.toml"):
            path.write_text(change(path.read_text()))

    def apply(self):
        """Installs the master copy of the settings, and starts or restarts the nodes."""
        for number in range(1, len(self.hosts) + 1):
            node = f"{self.name}-{number}"
            self.nation.cli(f"node install {self.name}/nodes --node {number} --into {node} --no-check")
            if number in self.processes:
                self.processes[number].terminate()
            self.processes[number] = self.nation.start(node, "serve", "--config", f"{node}/node.toml")
        for url, process in zip(self.urls(PUBLIC), self.processes.values()):
            process.wait_for(f"{url} is ready", ListenerClient(url, self.code, self.ca).is_ready)

    def enrol(self, name):
        link, pages = Path(f"{self.name}/invitations/{name}.txt").read_text().strip(), PageClient(self.client(OPERATOR))
        until(f"the invitation of {name} is valid", TIMEOUT, lambda: pages.go(link[link.index("/operator") :]).status == 200)
        self.totp_keys[name] = pages.hidden["totp"]
        pages.go("/operator/enrol", name=name, password=STAFF_PASSWORD, password_again=STAFF_PASSWORD, code=one_time_code(self.totp_keys[name]))

    def session(self, name):
        """Returns a session of `mpss login` that lasts at least five more minutes."""
        if self.sessions.get(name, (0, ""))[0] < time.monotonic():
            login = f"login --url {self.urls(OPERATOR)[0]} --province {self.code} --name {name} --ca {self.ca}"
            exports = self.nation.cli(login, f"{STAFF_PASSWORD}\n{one_time_code(self.totp_keys[name])}\n")[0]
            self.sessions[name] = time.monotonic() + 600, dict(word.split("=", 1) for word in shlex.split(exports)[1:])["MPSS_TOKEN"]
        return self.sessions[name][1]

    def request(self, name, line, body=None):
        return self.client(OPERATOR).request_ok(line, self.session(name), body)

    def approved(self, line, body):
        """Sends a request as mei, and approves it as an."""
        response = self.request("mei", line, body)
        self.request("an", f"POST /v1/approvals/{response['approval_id']}/decision", {"approved": True})
        return response

    def add_merchant(self, name, is_behind_isag):
        webhooks = f"http://{self.nation.webhook_address}/sps/{name}"
        self.approved("POST /v1/sps", {"name": name, "webhook_url": f"{webhooks}/webhooks"})
        sp = next(sp["sp_id"] for sp in self.request("mei", "GET /v1/sps")["sps"] if sp["name"] == name)
        merchant = {"id": sp, "simulated_as": name, "key": {"id": "test", "secret": secrets.token_hex(16)}}
        self.approved(f"POST /v1/sps/{sp}/keys", {"key_id": "test", "algorithm": "hmac-sha256", "secret": merchant["key"]["secret"]})
        if is_behind_isag:
            merchant["isag"] = {"number": f"351000{self.code}", "secret": secrets.token_hex(16)}
            self.approved(f"POST /v1/sps/{sp}/keys", {"key_id": "isag", "algorithm": "isag-md5", "secret": merchant["isag"]["secret"]})
            self.edit(lambda text: f'{text}\n[isag_sps.351000{self.code}]\nsp_id = "{sp}"\nwebhook_url = "{webhooks}/isag"\n')
            self.apply()
        self.merchants.append(merchant)

    @functools.cached_property
    def counter(self):
        return self.approved("PUT /v1/channels/counter", {"daily_limit": "10000.00", "days": 90})["secret"]

    def balances(self):
        """Returns the balance of each ledger account that has one, in fen."""
        fen = lambda text: int(text.replace(".", ""))
        rows = self.request("cai", "GET /v1/trial-balance")["accounts"]
        return {row["name"]: fen(row["debit"]) - fen(row["credit"]) for row in rows if row["debit"] != row["credit"]}

    def describe(self):
        users = [{"name": name, "roles": roles.split(","), "session": self.session(name)} for name, roles in USERS.items() if name != "bao"]
        listeners = {"public_urls": self.urls(PUBLIC), "partner_urls": self.urls(PARTNERS), "operator_urls": self.urls(OPERATOR)}
        tokens = {} if self.code == "00" else {"channel_token": self.counter, "agent_token": self.counter}
        return {"ca": self.ca, "numbers": NUMBERS[self.code], "users": users, "merchants": self.merchants} | listeners | tokens


class Nation:
    def __init__(self, mpss, stack):
        self.mpss, self.stack, self.cli, self.network = mpss, stack, functools.partial(cli_ok, mpss), reserve_network()
        self.groups = {code: Group(self, code) for code in GROUPS}
        self.keys = {partner: secrets.token_hex(32) for partner in KEY_SETTINGS}
        host = f"{self.network}.200"
        self.webhook_address, bank_address = f"{host}:{FIRST_PORT}", f"{host}:{FIRST_PORT + 6}"
        self.simulators = {name: f"http://{host}:{FIRST_PORT + offset}" for name, offset in SIMULATORS.items()}
        settings = {KEY_SETTINGS[partner]: key for partner, key in self.keys.items()} | {
            "outbox.sms_url": f"{self.simulators['sms']}/messages",
            "rails.ismp_url": self.simulators["ismp"],
            "rails.bank_address": bank_address,
            "recharge.url": self.simulators["recharge"],
            "upp.webhook_url": f"{self.simulators['upp']}/upp/v1/webhooks",
            "upp.account_url": self.simulators["upp"],
            "outbound.plaintext_hosts": host,
            "outbound.webhook_exceptions": self.webhook_address,
            "nation.directory_ms": 1000,
            # All nodes share this machine, which may stall.
            "replication.heartbeat_ms": 500,
            "replication.election_min_ms": 3000,
            "replication.election_max_ms": 4000,
            "replication.segment_bytes": 8 << 20,
        }
        Path("passphrase").write_text("correct horse battery staple")
        self.cli(f"ca init --name 中国电信 {ROOT_OPTIONS}")
        for code, group in self.groups.items():
            own = settings | {"node.data_dir": Path(f"data-{code}-{{number}}").absolute(), "ivr.state_key": secrets.token_hex(32)}
            own |= {"rails.bank_institution": f"4802{code}00", "rails.bank_terminal": f"TEST{code}01", "rails.bank_merchant": f"898{code}0148140001"}
            options = [f"--set {key}={value}" for key, value in own.items()] + [f"--user {name}={roles}" for name, roles in USERS.items()]
            options += [f"--backup-dir {Path(f'backups-{code}').absolute()}"] + ([] if code == "00" else [f"--national {self.groups['00'].hosts[0]}"])
            Path(f"backups-{code}").mkdir()
            self.cli(f"init {group.name} --province {code} --port {FIRST_PORT} --hosts {','.join(group.hosts)} {' '.join(options)}")
            Path(f"{code}.csr").write_text(Path(f"{group.name}/nodes/tls/{code}.csr").read_text())
            root = self.cli(f"ca sign {code}.csr --yes {ROOT_OPTIONS}")[0].split()[-1]
            self.cli(f"ca join {code}.chain.pem --root {root} --config {group.name}/nodes/node-1.toml")
            group.apply()
        more = {"bank": ["--bank-listen", bank_address], "upp": ["--node-url", self.groups["00"].urls(PARTNERS)[0], "--config", "cn-1/node.toml"]}
        for name, url in self.simulators.items():
            options = ["--listen", url.removeprefix("http://"), "--ready-file", f"{name}.json", *more.get(name, [])]
            self.start(name, "simulate", name, *options).read_ready_file(f"{name}.json")
        for group in self.groups.values():
            for name in USERS:
                group.enrol(name)
        self.groups["44"].add_merchant("shop", False)
        self.groups["44"].add_merchant("music", True)
        self.groups["00"].add_merchant("coach", True)
        self.wait_for_routes()

    def start(self, name, *arguments):
        return self.stack.enter_context(Process([self.mpss, *arguments], f"{name}.log"))

    def wait_for_routes(self):
        until("all routes work", TIMEOUT, lambda: "6 of 6 routes work" in cli(self.mpss, "node check-nation --config gd-1/node.toml")[1])

    def environment(self):
        """Returns the content of an environment file with which every step can be performed."""
        return {
            "payment_password": {"env": "TEST_PAYMENT_PASSWORD"},
            "books": True,
            "webhook_listen": self.webhook_address,
            "simulators": self.simulators,
            "keys": {partner: [key] for partner, key in self.keys.items()},
            "provinces": {code: group.describe() for code, group in self.groups.items()},
        }

    def spawn(self, environment, options, name):
        Path(f"{name}.toml").write_text("".join(f"{key} = {toml(value)}\n" for key, value in environment.items()))
        command = [self.mpss, "accept", f"{name}.toml", "--report", f"{name}.html", "--junit", f"{name}.xml", *options.split()]
        with open(f"{name}.log", "w") as output:
            variables = os.environ | {"TEST_PAYMENT_PASSWORD": PAYMENT_PASSWORD}
            return subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def accept(self, environment, options, name, code):
        """Runs `mpss accept`, which must exit with `code`, and returns what it has printed."""
        return finish(self.spawn(environment, options, name), name, code)


def finish(process, name, code):
    try:
        process.wait(RUN_TIMEOUT)
    finally:
        process.kill()
    printed = Path(f"{name}.log").read_text()
    assert process.returncode == code, printed
    return printed


def junit_totals(name):
    totals = ElementTree.parse(f"{name}.xml").getroot().attrib
    return {key: int(totals[key]) for key in ("failures", "errors", "skipped")}


@pytest.fixture(scope="module")
def nation(mpss, workdir):
    with contextlib.ExitStack() as stack:
        yield Nation(mpss, stack)


@pytest.fixture(scope="module")
def funded_wallet(nation):
    """The id of the wallet of FUNDED, with 120.00."""
    group = nation.groups["44"]
    public, opening = group.client(PUBLIC), {"msisdn": FUNDED, "kind": "virtual", "payment_password": PAYMENT_PASSWORD}
    public.request("POST /v1/accounts", group.counter, opening)
    inbox = lambda: json.dumps(json.load(DIRECT.open(f"{nation.simulators['sms']}/simulator/sms/{FUNDED}")), ensure_ascii=False)
    code = until("the code arrives", TIMEOUT, lambda: re.search(r"验证码(\d{6})", inbox()))[1]
    account = public.request_ok("POST /v1/accounts", group.counter, opening | {"sms_code": code})["account_id"]
    public.request_ok(f"POST /v1/accounts/{account}/top-ups", group.counter, {"method": "cash", "amount": "120.00"})
    return account


def test_nothing_moves_in_a_dry_run_or_without_consent(nation):
    before = nation.groups["44"].request("cai", "GET /v1/trial-balance")["accounts"]
    printed = nation.accept(nation.environment(), "--dry-run --flow 6.4.3", "dry", 0)
    assert "The run moves at most 712.00 yuan" in printed and "DRY RUN" in printed, printed
    assert "--yes" in nation.accept(nation.environment(), "--flow 6.4.3", "no-consent", 2)
    expect("the books", nation.groups["44"].request("cai", "GET /v1/trial-balance")["accounts"], before)


def test_all_flows_pass_twice_with_the_same_numbers_and_no_report_has_a_secret(nation, capsys):
    in_wallets = nation.groups["44"].balances().get("wallets")
    for name in ("first", "second"):
        environment = nation.environment()
        # One user signs in with both factors.
        environment["provinces"]["44"]["users"][-1] = {"name": "su", "roles": ["service_2"], "password": STAFF_PASSWORD, "totp_key": nation.groups["44"].totp_keys["su"]}
        printed = nation.accept(environment, "--yes --no-skips", name, 0)
        with capsys.disabled():
            print(f"\naccept, {name} run:", re.search("PASSED: 16 of 16 flows passed.*", printed)[0])
        expect("the JUnit report", junit_totals(name), {"failures": 0, "errors": 0, "skipped": 0})
        # Only the flows of awards leave money behind.
        expect("the flows that leave something", set(re.findall(r"^  (6\.[\d.]+): ", printed, re.MULTILINE)), {"6.4.1", "6.4.2", "6.4.3"})
        hidden = [PAYMENT_PASSWORD, *re.findall(r'(?:session|token|secret|password|totp_key) = "(.*?)"', Path(f"{name}.toml").read_text()), *nation.keys.values()]
        written = printed + Path(f"{name}.html").read_text() + Path(f"{name}.xml").read_text()
        expect("the secrets in the output", [secret for secret in hidden if re.search(rf"(?<!\d){re.escape(secret)}(?!\d)", written)], [])
    expect("the books of Sichuan", nation.groups["51"].balances(), {})
    expect("the money in Guangdong's wallets", nation.groups["44"].balances().get("wallets"), in_wallets)
    for group in nation.groups.values():
        assert "published" not in {product["status"] for product in group.request("mei", "GET /v1/products")["products"]}


def test_with_real_partners_a_borrowed_wallet_is_used_and_the_other_steps_are_skipped(nation, funded_wallet):
    group, environment = nation.groups["44"], nation.environment()
    for key in ("simulators", "keys", "books"):
        del environment[key]
    environment["provinces"]["44"]["numbers"] = [FUNDED]
    before = group.balances()
    printed = nation.accept(environment, "--yes --flow 6.2 --flow 6.3.2 --flow 6.3.4 --flow 6.5.1", "real", 0)
    assert "INCOMPLETE: 0 of 4 flows passed, 4 incomplete, 0 failed" in printed and "Everything is returned." in printed, printed
    assert "simulators.sms is missing" in printed and "keys.upp is missing" in Path("real.xml").read_text(), printed
    expect("the books", group.balances(), before)
    wallet = group.request("cai", f"GET /v1/accounts/{funded_wallet}")
    expect("the wallet", (wallet["status"], wallet["balance"]), ("active", "120.00"))
    assert "INCOMPLETE" in nation.accept(environment, "--yes --no-skips --flow 6.5.1", "no-skips", 1)
    assert "NOTHING TESTED" in nation.accept(environment, "--yes --flow 6.3.4", "nothing", 1)


@pytest.mark.parametrize("last_step", ["later 1h", "account alice balance=1.00 within=1s"], ids=["interrupted", "failed"])
def test_money_is_returned_after_a_run_has_ended_early(nation, last_step):
    steps = ["admit shop in=44", "upload tea sp=shop price=3.00", "review tea", "publish tea", "open alice in=44", "top-up alice amount=9.00"]
    steps += ["order o1 buyer=alice product=tea", "see-order o1 status=delivered", "refund o1 amount=1.00"]
    steps += ["see-posting o1 in=44 debit=sp_payable:shop credit=wallets amount=1.00", "freeze alice", last_step, "unfreeze alice"]
    Path("early.scenario").write_text("steps = '''\n" + "\n".join(steps) + "\n'''\ntopology.provinces = ['44']\n")
    group, environment, number = nation.groups["44"], nation.environment(), "18922000008"
    environment["provinces"]["44"]["numbers"] = [number]
    statuses = lambda: [account["status"] for account in group.client(OPERATOR).request(f"GET /v1/subscribers/{number}", group.session("chen")).body.get("accounts", [])]
    before = group.balances()
    process = nation.spawn(environment, "--yes --flow early.scenario", "early")
    if last_step.startswith("later"):
        until("the wallet is frozen", TIMEOUT, lambda: statuses() == ["frozen"] or process.poll() is not None)
        process.send_signal(signal.SIGINT)
    printed = finish(process, "early", 1)
    assert ("the run was interrupted" if last_step.startswith("later") else "actual:   balance=7.00") in printed, printed
    expect("the books", group.balances(), before)
    expect("the accounts", statuses(), ["closed"])


def test_without_the_address_of_the_ismp_the_report_fails_and_names_it(nation):
    nation.groups["44"].edit(lambda text: re.sub(r"(?m)^ismp_url = .*\n", "", text))
    nation.groups["44"].apply()
    nation.wait_for_routes()
    printed = nation.accept(nation.environment(), "--yes --flow 6.1.1 --flow 6.3.2 --flow 6.3.3", "no-ismp", 1)
    assert "FAILED: 1 of 3 flows passed, 0 incomplete, 2 failed" in printed, printed
    assert printed.endswith("Reproduce: mpss accept no-ismp.toml --flow 6.1.1 --flow 6.3.3\n"), printed
    cause = "probable cause in province 44: Without the ISMP"
    failures = [failure.text for failure in ElementTree.parse("no-ismp.xml").iter("failure")]
    expect("the failures that name the setting", [cause in text and "rails.ismp_url" in text for text in failures], [True, True])
    assert cause in printed and cause in Path("no-ismp.html").read_text()
