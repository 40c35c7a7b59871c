"""Planted faults in a province with production settings. Each raises and clears its alarm in the API, in the console, at
a webhook receiver, in snmptrapd, and through Prometheus in Alertmanager."""

import contextlib
import functools
import html
import json
import re
import signal
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.checks import TIMEOUT, CheckFailed, expect, json_server, until
from support.monitoring import CONSOLE, DEPLOY, Prometheus, TrapReceiver, WebhookReceiver
from support.processes import FIRST_PORT, Process, reserve_network, run
from support.production import CA, Staff, cli_ok, configure
from support.secure_demo import PASSWORD, ListenerClient
from support.tls_nation import ROOT_OPTIONS

BUYER = "18922000001"
PUBLIC, PEER, OPERATOR, METRICS = (FIRST_PORT + offset for offset in (0, 1, 5, 6))


class Console:
    """The page of open alarms, as a signed-in operator sees it."""

    SEVERITIES = {"紧急": "critical", "重要": "major", "次要": "minor", "提示": "warning"}

    def __init__(self, site, pages):
        self.site, self.pages = site, pages

    def raised(self):
        self.pages.client = self.site.running_operator()
        page = self.pages.go("/alarms")
        expect("the page of alarms", page.status, 200)
        found = {}
        for row in re.findall(r"<tr\b.*?</tr>", page.body, re.DOTALL):
            if name := re.search(r'/alarms/runbooks/(\w+)', row):
                severity = next(severity for word, severity in self.SEVERITIES.items() if f">{word}<" in row)
                about = html.unescape(re.search(r'name="object" value="(.*?)"', row)[1])
                found[f"44/{name[1]}/{about}"] = severity
        return found


class Site:
    """Three nodes of province 44 and one of 51, with their external systems and the receivers of alarms."""

    def __init__(self, mpss, stack):
        self.mpss, self.stack, self.processes, self.down = mpss, stack, {}, set()
        self.cli = functools.partial(cli_ok, mpss)
        network = reserve_network()
        self.hosts = {number: f"{network}.{number}" for number in (1, 2, 3)}
        self.other, self.tools = f"{network}.51", f"{network}.100"
        Path("passphrase").write_text("correct horse battery")
        self.cli(f"ca init --name 中国电信 {ROOT_OPTIONS}")
        for code, hosts in (("44", self.hosts.values()), ("51", [self.other, f"{network}.52", f"{network}.53"])):
            self.cli(f"init {code} --province {code} --port {FIRST_PORT} --hosts {','.join(hosts)}")
        Path("44/nodes/tls/partners").mkdir(exist_ok=True)
        self.webhook, self.traps = WebhookReceiver("44/nodes/tls/partners/alarms.ca.pem"), stack.enter_context(TrapReceiver(self.tools))
        self.sp_url, sms_url = json_server(self.sp), json_server(self.smsc)
        for number, host in self.hosts.items():
            configure("44", number, self.traps.settings | {
                "alarms.interval_ms": 250, "alarms.webhook_url": self.webhook.url, "alarms.console_url": CONSOLE,
                # The same loopback address, in a form that the node takes for a remote one: it needs TLS and a token.
                "listen.metrics": f"[::ffff:{host}]:{METRICS}",
                "provinces.51.peer_urls": [f"https://{self.other}:{PEER}"], "dispatch.circuit_failures": 2, "audit.checkpoint_ms": 1_000,
                "backup.dir": f"backup-{number}/mpss", "auth.verifying_channels": "app",
                "outbox.sms_url": sms_url, "outbox.backoff_max_ms": 500, "outbound.webhook_exceptions": ["*"],
                "rails.bank_address": f"{self.tools}:{FIRST_PORT + 3}", "rails.bank_reconnect_max_ms": 1_000,
                "rails.bank_institution": "48120001", "rails.bank_terminal": "PEER0001", "rails.bank_merchant": "898440148140001",
                "rails.ismp_url": f"http://{self.tools}:{FIRST_PORT + 4}",
            })  # fmt: skip
        configure("51", 1, {"provinces.44.peer_urls": [f"https://{host}:{PEER}" for host in self.hosts.values()]})
        for code in ("44", "51"):
            Path(f"{code}.csr").write_text(Path(f"{code}/nodes/tls/{code}.csr").read_text())
        root = self.cli(f"ca sign 44.csr 51.csr --yes {ROOT_OPTIONS}")[0].split()[-1]
        self.operators = {number: ListenerClient(f"https://{host}:{OPERATOR}", "44", CA) for number, host in self.hosts.items()}
        self.public = ListenerClient(f"https://{self.hosts[1]}:{PUBLIC}", "44", CA)
        for name in ("bank", "ismp", 1, 2, 3, 51):
            self.start(name)
        for code, hosts in (("44", self.hosts), ("51", {51: self.other})):
            for name, host in hosts.items():
                self.processes[name].wait_for(f"{host} is ready", ListenerClient(f"https://{host}:{PUBLIC}", code, f"{code}/nodes/tls/{code}.pem").is_ready)
            self.cli(f"ca join {code}.chain.pem --root {root} --config {code}/node-1.toml")
        until("the nodes have the nation's certificates", TIMEOUT, lambda: all(node.is_ready() for node in self.operators.values()))
        self.webhook.trust(self.public.request_ok("GET /v1/keys")["keys"])
        self.staff = Staff(mpss, "44", self.operators[1], self.public)
        self.monitor = self.cli("admin token create prometheus --role monitor", **self.staff.wei)[0]
        self.console = Console(self, self.staff.console("fang", "operator"))
        self.prometheus = Prometheus(stack, self.tools, [f"{host}:{METRICS}" for host in self.hosts.values()], CA, self.monitor)

    def start(self, name, **environment):
        arguments = {
            "bank": ["simulate", "bank", "--bank-listen", f"{self.tools}:{FIRST_PORT + 3}"],
            "ismp": ["simulate", "ismp", "--listen", f"{self.tools}:{FIRST_PORT + 4}"],
            51: ["serve", "--config", "51/node-1.toml"],
        }.get(name, ["serve", "--config", f"44/node-{name}.toml"])
        self.processes[name] = self.stack.enter_context(Process([self.mpss, *arguments], f"{name}.log", environment))
        if name in self.hosts and hasattr(self, "prometheus"):
            self.processes[name].wait_for(f"node {name} listens", lambda: Prometheus.responds(lambda: self.operators[name].request_once("GET", "/healthz")))

    def stop(self, name):
        self.processes.pop(name).kill()

    def sp(self, _url, _headers, body):
        results = [{"order_id": webhook["order_id"], "result": "accepted"} for webhook in json.loads(body)["webhooks"]]
        return (503, {}) if "sp" in self.down else (200, {"results": results})

    def smsc(self, _url, _headers, body):
        return (503, {}) if "smsc" in self.down else (200, {"accepted": [sms["message_id"] for sms in json.loads(body)["messages"]]})

    def post_once(self, path, body):
        return self.public.request_once("POST", path, body, {"content-type": "application/json", "idempotency-key": uuid.uuid4().hex})

    def order(self, msisdn, kind):
        purchase = {"msisdn": msisdn, "product_id": self.shop[1], "quantity": 1, "payment_password": PASSWORD, "channel": "app"}
        return self.post_once("/v1/orders", purchase | {"account_kind": kind})

    @functools.cached_property
    def shop(self):
        """The ids of an SP and of its product."""
        sp = self.staff.add_sp("茶庄", self.sp_url)
        return sp, self.staff.add_product(sp, "0.10")

    def running_operator(self):
        return self.operators[min(self.hosts.keys() & self.processes.keys())]

    def get(self, path):
        return self.running_operator().request_ok(f"GET {path}", self.monitor)

    def follower(self):
        """Returns a follower other than node 1, to which the clients talk."""
        return max(self.hosts.keys() - {until("a leader", TIMEOUT, lambda: self.get("/v1/cluster")["leader"])})

    def raised(self):
        alarms = self.get("/v1/alarms")["alarms"]
        return {f"44/{alarm['name']}/{alarm['object']}": alarm["severity"] for alarm in alarms if alarm["state"] != "cleared"}

    def wait_everywhere(self, expected, keep_up=None):
        """Waits until each key has its severity, or None for a cleared alarm, at all five receivers."""

        def agrees(receiver):
            if keep_up:
                keep_up()
            raised = receiver.raised()
            return {key: raised.get(key) for key in expected} == expected

        for receiver in (self, self.console, self.webhook, self.traps, self.prometheus):
            try:
                until("they agree", TIMEOUT, lambda: agrees(receiver))
            except CheckFailed as error:
                raise CheckFailed(f"{type(receiver).__name__} has {receiver.raised()}, expected {expected}: {error}") from None
            print(f"{type(receiver).__name__} has {expected}")


@pytest.fixture(scope="module")
def site(mpss):
    with contextlib.ExitStack() as stack:
        yield Site(mpss, stack)


# --- Faults. Each plants itself, yields its alarms with their severities, and repairs itself ------------------


def replica_killed(site):
    site.stop(node := site.follower())
    until("the replica is named", TIMEOUT, lambda: site.get("/v1/alarms")["silent_nodes"] == [node])
    yield {f"replica_down/replica:{node}": "major", "majority_at_risk/province:44": "major"}
    site.start(node)


def bank_link_cut(site):
    site.stop("bank")
    yield {"bank_link_down/link:bank": "major"}
    site.start("bank")


def sp_silent(site):
    site.staff.open_account(BUYER, cash="100.00")
    site.down.add("sp")
    expect("the order", site.order(BUYER, "virtual").status // 100, 2)
    yield {f"webhook_failing/sp:{site.shop[0]}": "minor"}
    site.down.remove("sp")


def smsc_down(site):
    site.down.add("smsc")
    site.staff.open_account("18922000002")
    yield {"smsc_link_down/link:smsc": "major", "outbox_backlog/queue:sms": "minor"}
    site.down.remove("smsc")


def ismp_down(site):
    site.staff.open_account("18922000003", "communication")
    site.stop("ismp")
    yield {"rail_timeouts/link:ismp": "major"}, lambda: site.order("18922000003", "communication")
    site.start("ismp")


def province_cut_off(site):
    site.stop(51)
    # The audit log grows, and requests are forwarded to 51.
    site.cli("admin token create audited --role monitor", **site.staff.wei)
    forward = lambda: site.post_once("/v1/accounts/A20260101120000000-51-00001/freeze", {"payment_password": PASSWORD})
    yield {"province_unreachable/province:51": "major", "audit_not_witnessed/province:51": "major"}, forward
    site.start(51)


def backup_directory_gone(site):
    # A file takes the place of the mount point, so that the node cannot create the directory again.
    mount = Path(f"backup-{(node := site.follower())}")
    site.stop(node)
    mount.rename("unmounted")
    mount.touch()
    site.start(node)
    yield {f"backup_failing/node:{node}": "major", f"backup_stale/node:{node}/backup": "major"}
    mount.unlink()
    Path("unmounted").rename(mount)


def disk_full(site):
    site.stop(node := site.follower())
    site.start(node, MPSS__REPLICATION__DISK_RESERVE_BYTES=str(1 << 40))
    yield {f"disk_space_low/node:{node}/disk": "critical"}
    site.stop(node)
    site.start(node)


def node_overloaded(site):
    site.stop(node := site.follower())
    site.start(node, MPSS__HTTP__REQUESTS_IN_FLIGHT_MAX="1")
    client = ListenerClient(f"https://{site.hosts[node]}:{PUBLIC}", "44", CA)
    # Each request waits for the leader to confirm its token.
    request = lambda _: client.request_once("POST", "/v1/accounts", {}, {"authorization": f"Bearer {site.staff.app}"})
    with ThreadPoolExecutor(8) as pool:
        yield {f"overload/node:{node}": "major"}, lambda: list(pool.map(request, range(32)))
    site.stop(node)
    site.start(node)


def certificate_old(site):
    def install(days):
        line = f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout server.key -out server.crt -subj /CN=pay -days {days}"
        run("openssl", *line.split(), "-addext", "subjectAltName=DNS:pay.example.com")
        Path("44/nodes/tls/server.pem").write_text(Path("server.crt").read_text() + Path("server.key").read_text())
        for number in site.hosts:
            site.processes[number].child.send_signal(signal.SIGHUP)

    install(10)
    yield {"certificate_expiring/node:2/certificate:server": "warning"}
    install(90)


def tokens_guessed(site):
    guesser = ListenerClient(site.operators[1].url, "44", CA)
    guesser.keep_alive = True
    guess = lambda: [guesser.request_once("GET", "/v1/alarms", None, {"authorization": "Bearer wrong"}) for _ in range(20)]
    yield {"credential_guessing/address:127.0.0.1": "warning"}, guess


def majority_lost(site):
    site.stop(1)
    site.stop(2)
    yield {"no_leader/province:44": "critical"}
    site.start(1)
    site.start(2)


def full(*faults):
    return [pytest.param(fault, marks=pytest.mark.full) for fault in faults]


# --- Tests ------------------------------------------------------------------------------------------------------


def test_alert_rules_pass_their_tests():
    run("promtool", "test", "rules", *sorted((DEPLOY / "prometheus").glob("*.test.yml")))


def test_metrics_follow_the_conventions_of_prometheus(site):
    for host in site.hosts.values():
        scrape = lambda: ListenerClient(f"https://{host}:{METRICS}", "44", CA).request_ok("GET /metrics", site.monitor)
        until("the node has sampled its health", TIMEOUT, lambda: "mpss_build_info" in scrape())
        text = scrape()
        wanted = ["mpss_disk_free_bytes", "mpss_log_sync_seconds_count", "mpss_backup_last_success_timestamp_seconds", "process_start_time_seconds"]
        expect("missing metrics", [name for name in wanted if f"\n{name}{{" not in text], [])
        run("promtool", "check", "metrics", stdin=text)


def test_test_alarm_is_delivered(site):
    expect("the command", site.cli("node test-alarm", **site.staff.wei)[0], "raised, and sent by snmp and webhook")
    (event,) = (event for key, event in site.webhook.last.copy().items() if key.startswith("44/test/"))
    expect("the link", event["alarm"]["runbook_url"], f"{CONSOLE}/alarms/runbooks/test")
    expect("the runbook", "mpss node test-alarm" in site.operators[1].request_ok("GET /alarms/runbooks/test"), True)


@pytest.mark.parametrize(
    "fault",
    [
        bank_link_cut,
        replica_killed,
        *full(sp_silent, smsc_down, ismp_down, province_cut_off, backup_directory_gone, disk_full, node_overloaded, certificate_old, tokens_guessed),
        majority_lost,
    ],
)
def test_fault_raises_and_clears_its_alarms_at_every_receiver(site, fault):
    before, steps = site.webhook.last.copy(), fault(site)
    planted = next(steps)
    # A fault that consists of requests is kept up while the test waits.
    alarms, keep_up = planted if isinstance(planted, tuple) else (planted, None)
    alarms = {f"44/{key}": severity for key, severity in alarms.items()}
    try:
        site.wait_everywhere(alarms, keep_up)
        expect("unrelated critical alarms", [key for key, severity in site.raised().items() if severity == "critical" and key not in alarms], [])
    finally:
        next(steps, None)
    site.wait_everywhere(dict.fromkeys(alarms))
    others = {key: event["alarm"]["severity"] for key, event in site.webhook.last.copy().items() if key not in alarms and event != before.get(key)}
    print(f"other alarms that changed meanwhile: {others}")
    expect("critical ones among them", [key for key, severity in others.items() if severity == "critical"], [])


def trade(site):
    """Returns a function that causes a sample of every metric that the dashboards show."""
    site.staff.open_account("18922000004", cash="100.00")
    site.staff.open_account("18922000005", "communication")
    site.cli("node test-alarm", **site.staff.wei)
    return lambda: (site.order("18922000004", "virtual"), site.order("18922000005", "communication"))


@pytest.mark.parametrize("traffic", [None, *full(trade)])
def test_dashboard_queries_run_and_name_real_metrics(site, traffic):
    described = (DEPLOY.parent / "node/server/src/telemetry.rs").read_text()
    # These appear only with traffic.
    needs_traffic = r"mpss_(alarm|purchases|webhooks|sms|calls|ledger)|/v1/orders"
    keep_up = traffic and traffic(site)

    def has_result(query):
        # This province has an HTTP gateway instead of an SMSC. test_smsc.py checks the count of sessions.
        if site.prometheus.query(query) or "mpss_smsc_binds" in query or (not keep_up and re.search(needs_traffic, query)):
            return True
        if keep_up:
            keep_up()

    for path in sorted((DEPLOY / "grafana").glob("*.json")):
        dashboard = json.loads(path.read_text())
        for variable in dashboard["templating"]["list"]:
            if variable["type"] == "query":
                metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", variable["query"]).groups()
                until(variable["query"], TIMEOUT, lambda: {series["metric"][label] for series in site.prometheus.query(metric)} == {"44"})
        for target in (target for panel in dashboard["panels"] for target in panel["targets"]):
            query = target["expr"].replace("$province", "44").replace("$__rate_interval", "5m")
            names = [name.removesuffix("_bucket") for name in re.findall(r"\b(?:mpss|process)_\w+", query)]
            expect(f"unknown metrics in {query}", [name for name in names if f'"{name}"' not in described], [])
            until(f"a result of {query}", TIMEOUT, lambda: has_result(query))
