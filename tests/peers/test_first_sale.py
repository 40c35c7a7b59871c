"""The first sale of a province with production settings, by the commands of `mpss` and the pages of a browser alone."""

import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import tomllib
from pathlib import Path

import pytest
from support.checks import TIMEOUT, expect, until
from support.processes import FIRST_PORT, Process, reserve_network
from support.production import STAFF_PASSWORD, dotted
from support.secure_demo import PASSWORD, ListenerClient, PageClient, one_time_code
from support.tls_nation import HTTP_SETTINGS, SETTINGS

CA, BUYER, STRANGER = "gd/ca.pem", "18922000001", "18922000002"
USERS = "--user an=security,reviewer --user bao=security --user cai=finance --user mei=operator,reviewer"


class Province:
    """Three nodes as `mpss init` configures them, with a simulated SP and SMS gateway. A user is a command's environment."""

    def __init__(self, mpss, request):
        self.mpss, self.request = mpss, request
        network = reserve_network()
        hosts = [f"{network}.{number}" for number in (1, 2, 3)]
        sp, sms = (self.start(kind, "simulate", kind).read_ready_file(f"{kind}.json")["url"] for kind in ("sp", "sms"))
        self.webhook_url, self.sms_gateway = f"{sp}/sps/tea/webhooks", ListenerClient(sms, "44", None)
        settings = dotted(tomllib.loads(SETTINGS + HTTP_SETTINGS)) | {
            "node.data_dir": Path.cwd() / "data-{number}",
            "outbox.sms_url": f"{sms}/messages",
            "outbound.webhook_exceptions": sp.removeprefix("http://"),
        }
        options = " ".join(shlex.quote(f"--set={key}={value}") for key, value in settings.items())
        self.run(f"init gd --province 44 --port {FIRST_PORT} --hosts {','.join(hosts)} {USERS} --backup-dir {Path.cwd() / 'backups'} {options}")
        self.nodes = [self.start(f"node-{number}", "serve", "--config", f"gd/nodes/node-{number}.toml") for number in (1, 2, 3)]
        self.public, self.portal, self.operator = (ListenerClient(f"https://{hosts[0]}:{FIRST_PORT + offset}", "44", CA) for offset in (0, 3, 5))
        self.monitor = Path("gd/prometheus/monitor.token").read_text().strip()
        # The users and the token are created in one log entry.
        self.nodes[0].wait_for("the monitoring token is valid", lambda: self.operator.is_ready() and self.reads_status(self.monitor))
        self.an, self.mei = (self.enrol(name, Path(f"gd/invitations/{name}.txt").read_text()) for name in ("an", "mei"))

    def start(self, name, *arguments):
        process = Process([self.mpss, *arguments, "--ready-file", f"{name}.json"], f"{name}.log")
        self.request.addfinalizer(process.kill)
        return process

    def reads_status(self, token):
        return self.operator.request("GET /v1/cluster", token).status == 200

    def run(self, line, user=None, stdin="", code=0):
        """Runs a command that must exit with `code`, and returns its standard output and standard error."""
        command, environment = [self.mpss, *shlex.split(line)], os.environ | (user or {})
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=TIMEOUT, env=environment)
        expect(f"mpss {line}: {done.stdout}{done.stderr}", done.returncode, code)
        return done.stdout, done.stderr

    def result(self, line, *arguments, **options):
        return json.loads(self.run(f"{line} --json", *arguments, **options)[0])

    def decided(self, line, maker, checker, decision="approve", code=0):
        """Runs a command with --wait, and lets the checker decide its request meanwhile. Returns the standard output."""
        command, environment = [self.mpss, *shlex.split(line), "--wait"], os.environ | maker
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment) as waiting:
            with concurrent.futures.ThreadPoolExecutor(1) as reader:
                try:
                    notice = reader.submit(waiting.stderr.readline).result(TIMEOUT)
                    expect(f"mpss {line}: {notice}", " awaits approval at https://" in notice, True)
                    self.run(f"approval {decision} {notice.split()[0]}", checker)
                    output, errors = waiting.communicate(timeout=TIMEOUT)
                finally:
                    waiting.kill()
        expect(f"mpss {line}: {output}{errors}", waiting.returncode, code)
        return output

    def enrol(self, name, link):
        """Opens an invitation, and returns the environment that `mpss login` then exports."""
        pages = PageClient(self.operator)
        pages.go(link[link.index("/operator") :].strip())
        code = one_time_code(pages.hidden["totp"], 1)
        pages.go("/operator/enrol", name=name, password=STAFF_PASSWORD, password_again=STAFF_PASSWORD, code=code)
        exports, _ = self.run(f"login --url {self.operator.url} --province 44 --name {name} --ca {CA}", stdin=f"{STAFF_PASSWORD}\n{code}\n")
        return dict(word.split("=", 1) for word in shlex.split(exports)[1:])

    def sms_code(self, number):
        messages = lambda: json.dumps(self.sms_gateway.request(f"GET /simulator/sms/{number}").body, ensure_ascii=False)
        return until(f"a code is sent to {number}", TIMEOUT, lambda: re.search(r"验证码\D{0,3}(\d{6})", messages()))[1]

    def balance(self, number):
        session = self.public.request_ok("POST /v1/sessions", None, {"msisdn": number, "payment_password": PASSWORD})["token"]
        return self.public.request_ok(f"GET /v1/subscribers/{number}", session)["accounts"][0]["balance"]


@pytest.fixture(scope="module")
def province(mpss, request):
    return Province(mpss, request)


def test_commands_make_a_first_sale_and_their_repetition_changes_nothing(province):
    an, mei, run, result = province.an, province.mei, province.run, province.result

    add_sp = f'sales sp add "Tea House" --webhook-url {province.webhook_url}'
    request = result(add_sp, mei)["approval_id"]
    expect("the pending requests", [row["approval_id"] for row in result("approval list", an)["approvals"]], [request])
    expect("the checker sees the URL", province.webhook_url in run(f"approval show {request}", an)[0], True)
    expect("self-approval", "decided_by_maker" in run(f"approval approve {request}", mei, code=1)[1], True)
    sp = json.loads(province.decided(f"{add_sp} --json", mei, an))
    expect("the repetition waited for the first request", sp["approval_id"], request)
    expect("the SP after a third run", result(f"{add_sp} --wait", mei)["sp"]["sp_id"], sp["sp"]["sp_id"])

    add_product = 'sales product add Tea --sp "Tea House" --price 3.5 --publish'
    province.decided(add_product, mei, an)
    run(add_product, mei)
    (product,) = result("sales product list", mei)["products"]
    expect("the product", (product["status"], product["price"]), ("published", "3.50"))

    Path("counter.token").write_text(province.decided("admin token channel counter --daily-limit 1000.00", mei, an))
    counter = f"--public-url {province.public.url} --token-file counter.token"
    top_up = f"sales account top-up {BUYER} 20.00 {counter}"
    expect("a number without a wallet", "account_not_found" in run(top_up, mei, code=1)[1], True)

    browser = PageClient(province.portal)
    browser.go("/open")
    browser.go("/open", msisdn=BUYER)
    browser.go("/open", code=province.sms_code(BUYER), kind="virtual", payment_password=PASSWORD, again=PASSWORD)
    with_id = f"{top_up} --request-id 2"
    expect("which top-ups are repetitions", [result(line, mei)["repeated"] for line in (top_up, with_id, with_id)], [False, False, True])
    expect("a repetition without an id", "nothing was credited" in run(top_up, mei, code=1)[1], True)
    browser.go(f"/products/{product['product_id']}")
    browser.go(f"/products/{product['product_id']}/buy", account_kind="virtual", quantity="1", how="password", payment_password=PASSWORD)
    expect("the balance after two top-ups and a purchase", province.balance(BUYER), "36.50")

    buy = f"sales account buy {BUYER} Tea --wait {counter}"
    order = result(buy, mei, f"{PASSWORD}\n")["order"]
    expect("the order", order["status"], "delivered")
    expect("a repeated purchase", f"nothing was bought: order {order['order_id']}" in run(buy, mei, f"{PASSWORD}\n", code=1)[1], True)
    expect("the balance after another purchase", province.balance(BUYER), "33.00")

    opening = f"sales account open {STRANGER} {counter}"
    expect("without the code", "--sms-code" in run(opening, mei, f"{PASSWORD}\n", code=1)[1], True)
    expect("with the code", result(f"{opening} --sms-code {province.sms_code(STRANGER)}", mei, f"{PASSWORD}\n")["account"]["status"], "active")

    expect("the suspension", result('sales sp suspend "Tea House"', mei)["sp"]["status"], "suspended")
    province.decided('sales sp resume "Tea House"', an, mei, "reject --reason 'not yet'", code=1)
    expect("the withdrawal", result("sales product withdraw Tea", mei)["product"]["status"], "withdrawn")


def test_initial_users_renew_the_monitoring_token_without_an_alarm(province):
    (token,) = [row for row in province.result("admin token list", province.an)["tokens"] if row["name"] == "prometheus"]
    expect("the initial token", (token["roles"], token["maker"]), (["monitor"], None))
    renewed = province.run("admin token create prometheus --role monitor --days 365", province.mei)[0].strip()
    expect("the new and the old token", [province.reads_status(token) for token in (renewed, province.monitor)], [True, False])

    expect("an alarm", any("user_recovered" in node.log.read_text() for node in province.nodes), False)
    expect("a further officer from a node", "user_not_found" in province.run("admin user recover eve --config gd/nodes/node-1.toml", code=1)[1], True)


def test_api_command_changes_one_value_after_approval_and_its_repetition_changes_nothing(province):
    mei, run, result = province.mei, province.run, province.result
    cai = province.enrol("cai", Path("gd/invitations/cai.txt").read_text())
    read = lambda: json.loads(run("api call get_award_policy", mei)[0])

    expect("a search", "set_award_policy" in [row["operation"] for row in result("api list award policy", mei)["operations"]], True)
    expect("the checkers", "finance" in result("api describe set_award_policy", mei)["operation"]["checkers"], True)
    before, change = read(), "api call set_award_policy tax_ppm=15% --reason 税率调整"
    expect("the preview", result(f"{change} --check", mei)["changes"], [["tax_ppm", str(before["tax_ppm"]), "150000"]])
    expect("requests after the preview", result("approval list", cai)["approvals"], [])

    _, notice = run(change, mei)
    approval, repetition = re.search(r"(\S+) awaits approval", notice)[1], re.search(r"repeat the command with (.*)", notice)[1]
    expect("the policy before the approval", read(), before)
    pending = result(f"{change} {repetition}", mei)
    expect("a repetition before the approval", (pending["approval_id"], pending["awaits_approval"]), (approval, True))
    expect("the checker's reason", result(f"approval show {approval}", cai)["approval"]["reason"], "税率调整")
    run(f"approval approve {approval}", cai)
    expect("a repetition after the approval", result(f"{change} {repetition} --wait", mei)["awaits_approval"], False)
    expect("the policy", read(), before | {"tax_ppm": 150000, "version": before["version"] + 1})
    expect("the same values again", "nothing was sent" in run(change, mei)[0], True)

    Path("monitor.token").write_text(province.run("admin token create viewer --role monitor", mei)[0])
    monitor = f"--url {province.operator.url} --ca {CA} --token-file monitor.token"
    expect("a write without the permission", "not_permitted" in run(f"api call start_scrub {monitor}", code=1)[1], True)
    other = json.loads(run(f"api call get_resources node=2 span=day {monitor}")[0])
    expect("the history of another node", (other["node"], len(other["periods"])), (2, 48))
    expect("its memory", 0 < other["latest"]["memory_bytes"] < other["latest"]["memory_limit_bytes"], True)
    expect("its disk", 0 < other["latest"]["disk_bytes"] <= other["latest"]["disk_limit_bytes"], True)
    cpu_ms = lambda: sum(period["used"]["cpu_ms"] for period in result("api call get_resources node=2", mei)["response"]["periods"])
    until("it has measured CPU time", TIMEOUT, cpu_ms)
