"""Runs the `console` blocks of the shorter guides as printed. `transcript.py` describes the notation.

A command with a named prompt runs against a nation with production security on loopback, after `Reader.examples` has replaced
the guide's addresses, ids and dates. The tests share that nation and run in order. Commands with a bare `$` need no province.
"""

import contextlib
import json
import os
import re
import shutil
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

from deployment import transcript
from deployment.province import OPERATOR, PUBLIC, Province
from deployment.transcript import ROOT, Shell
from support.checks import TIMEOUT, CheckFailed, expect, until
from support.processes import FIRST_PORT, Process, reserve_network, run
from support.production import CA, Staff, configure
from support.secure_demo import PASSWORD, ListenerClient, cli
from support.tls_nation import ROOT_OPTIONS

# The lists below name documents or sections, as `transcript.read` takes them. Each block of commands is in exactly one of these.
ON_A_PROVINCE = [
    "docs/operator/access.md",
    "docs/operator/business.md",
    "docs/finance/statistics.md#rebuild-the-statistics",
    "docs/operator/recover.md#scrub-and-repair",
    "docs/operator/secrets.md#tls",
    # The guide of accounting is the last, because it moves the clocks.
    "docs/reference/accounting.md",
]
ON_ONE_MACHINE = ["docs/operator/access.md", "docs/reference/interfaces/smsc.md"]
RUN_BY = {
    "deploy/README.md#sign-a-release": "test_release.py",
    "docs/finance/statistics.md#sql-and-parquet-with-duckdb": "../test_sql.py",
    "docs/merchant/merchant.md": "../test_merchant_clients.py",
    "docs/operator/artifacts.md": "test_release.py",
    "docs/operator/containers.md#a-nation-in-containers": "test_compose.py",
    "docs/operator/containers.md#kubernetes": "test_helm.py",
    "docs/operator/install.md": "test_production_guide.py",
    "docs/operator/migration.md": "../test_migration.py",
    "docs/operator/operate.md#drain-a-node": "test_production_guide.py",
    "docs/operator/operate.md#replace-a-node": "test_production_guide.py",
    "docs/operator/operate.md#upgrade": "test_production_guide.py",
    "docs/operator/recover.md#back-up": "test_production_guide.py",
    "docs/operator/recover.md#backups-in-object-storage": "../test_object_storage.py",
    "docs/operator/recover.md#restore": "test_production_guide.py",
    "docs/operator/secrets.md#keeping-the-secrets-in-an-hsm-or-kms": "test_hsm.py",
    "docs/operator/secrets.md#rotate-a-key": "test_production_guide.py",
    "docs/platform/national-platform.md": "test_production_guide.py",
    "docs/quick-start.md": "test_quick_start.py",
    "docs/service/compliance.md": "../test_compliance.py",
}
NOT_RUN = {
    "README.md": "cargo commands, which the steps of .ci/run execute",
    "docs/reference/simulator.md": "sweeps of up to 1000 seeds; simulations/sim/tests/command.rs has short runs, and runs the scenarios of the guide",
    "docs/contributor/testing.md": "commands that build and run the tests, and requests to simulators with made-up ids and keys",
    "docs/tester/tester.md": "long sweeps; simulations/sim/tests/command.rs runs its scenarios, tests/tests/system/demo.rs the demo, and ../test_accept.py mpss accept",
}
BUYER, VISITOR = "18922000001", "18922000002"


def blocks_of(guide):
    """Returns the file and line of each block of commands."""
    path, lines = guide.partition("#")[0], transcript.read(guide).splitlines()
    return [f"{path}:{number}" for number, line in enumerate(lines, 1) if re.fullmatch(r" *```(console|sh|bash|shell)", line)]


def steps_of(guide):
    return transcript.parse(transcript.read(guide), data=("json", "toml"))


def has_bare_prompt(step):
    return isinstance(step, transcript.Command) and not step.prompt


class Reader(transcript.Reader):
    """Has province 44 after its first sale, and one node each of the national platform and of Sichuan."""

    def __init__(self, mpss, stack):
        super().__init__()
        network = reserve_network()
        self.hosts, self.others = {"00": f"{network}.1", "51": f"{network}.51"}, []
        settings = {"nation.directory": "national", "nation.directory_ms": 500, "audit.checkpoint_ms": 500}
        member = {"provinces.00.peer_urls": [f"https://{network}.1:{FIRST_PORT + 1}"]}
        self.province = province = Province(mpss, stack, settings | member)
        for code, host in self.hosts.items():
            province.cli(f"init {code} --province {code} --port {FIRST_PORT} --hosts {host}")
            configure(code, 1, settings | ({} if code == "00" else member) | {"outbound.webhook_exceptions": ["*"]})
            province.cli(f"ca sign {code}/nodes/tls/{code}.csr --yes {ROOT_OPTIONS}")
        self.start_others()
        self.today = datetime.now(timezone(timedelta(hours=8))).date()

        staff = province.staff
        users = {"wei": staff.wei, "hua": staff.reviewers[0], "yun": staff.add_user("yun", "operator"), "shen": staff.add_user("shen", "auditor")}
        self.shells = {name: Shell(user | {"MPSS_CA": "gd/ca.pem"}) for name, user in users.items()}
        self.shells |= {name: Shell({"MPSS_CONFIG": f"{code}/node-1.toml"}) for name, code in {"gd1": "44", "cn1": "00", "sc1": "51"}.items()}
        self.shells |= {"admin": Shell({}), "counter": Shell({}), "ca": Shell({}, "root")}
        self.users, sp = users, staff.add_sp("Tea House", province.sp_url)
        staff.add_product(sp, "3.50")

        # The master copy is apart from the files of the running nodes.
        shutil.copytree("44", "gd")
        Path("gd/nodes/node-1.toml").write_text(Path(province.config(1)).read_text().replace("/44/nodes/tls", "/gd/nodes/tls"))
        Path("gd/nodes/node-1.toml").chmod(0o600)
        Path("cn").symlink_to("00")
        Path("counter.token").write_text(staff.agent)
        shutil.copy(CA, "root.pem")
        self.examples = {
            "10.44.0.1:8080": f"{province.hosts[1]}:{PUBLIC}",
            "10.44.0.1:8085": f"{province.hosts[1]}:{OPERATOR}",
            "10.0.0.1:8080": f"{self.hosts['00']}:{PUBLIC}",
            "S20261120020000000-44-00000": sp,
            " Tea --public-url": " 茶 --public-url",
            "2026-11-23": str(self.today),
            "2026-12-01": str(self.today - timedelta(1)),
            "2027-01-01": str(self.today + timedelta(2)),
        }
        self.wait_for_routes()

    def listener(self, code, port):
        return ListenerClient(f"https://{self.hosts[code]}:{port}", code, CA)

    def start_others(self, **environment):
        for code in self.hosts:
            command = [self.province.mpss, "serve", "--config", f"{code}/node-1.toml"]
            self.others.append(self.province.stack.enter_context(Process(command, f"{code}.log", environment)))
            self.others[-1].wait_for(f"{code} is ready", self.listener(code, PUBLIC).is_ready)

    def wait_for_routes(self):
        until("all routes work", TIMEOUT, lambda: "6 of 6 routes work" in cli(self.province.mpss, "node check-nation --config 44/node-1.toml")[1])

    def sessions(self, prompt):
        return [(prompt, self.shells[prompt])]

    def answers(self, _):
        passphrase = Path("passphrase").read_text
        return {"Passphrase of the root: ": passphrase, "[y/N] ": lambda: "y", "Payment password: ": lambda: PASSWORD, "SMS code: ": self.sms_code}

    def sms_code(self):
        inbox = f"{json.loads(Path('sms.json').read_text())['url']}/simulator/sms/{BUYER}"
        return until("the SMS with the code arrives", TIMEOUT, lambda: re.search(r"验证码(\d{6})", run("curl", "--silent", inbox)))[1]

    def run(self, command, session, machine):
        real = lambda text: re.sub("|".join(map(re.escape, self.examples)), lambda found: self.examples[found[0]], text)
        command.text, command.output = real(command.text), list(map(real, command.output))
        super().run(command, session, machine)

    def do_approve(self, name):
        approval = self.province.staff.approve(self.users[name], json.loads(self.screen)["approval_id"])
        expect("the status of the request", approval["status"], "done")

    def do_carry(self, file, directory):
        shutil.copy(file, directory)

    def do_wait_for_witnesses(self):
        def is_cosigned():
            shutil.rmtree("export", ignore_errors=True)
            exported = cli(self.province.mpss, "admin audit export export", **self.users["shen"])[0] == 0
            return exported and all(f"— {code}.mpss.internal" in Path("export/checkpoints").read_text() for code in self.hosts)

        until("both witnesses have cosigned", TIMEOUT, is_cosigned)

    def do_buy_in_sichuan(self):
        home, serving = self.province.staff, Staff(self.province.mpss, "51", self.listener("51", OPERATOR), self.listener("51", PUBLIC))
        home.open_account(VISITOR, cash="10.00")
        product = serving.add_product(serving.add_sp("Panda Park", self.province.sp_url), "1.00", "roaming")
        purchase = {"msisdn": VISITOR, "product_id": product, "quantity": 1, "payment_password": PASSWORD, "channel": "app", "location": "51"}
        order = serving.public.request_ok("POST /v1/orders", serving.app, purchase)["order_id"]
        session = home.public.request_ok("POST /v1/sessions", None, {"msisdn": VISITOR, "payment_password": PASSWORD})["token"]
        payment = until("the order is paid", TIMEOUT, lambda: serving.public.request_ok(f"GET /v1/orders/{order}", session).get("payment_id"))
        stored = lambda: home.operator.request(f"GET /v1/payments/{payment}/signature", self.users["shen"]["MPSS_TOKEN"]).status == 200
        until("the signature is in the journal", TIMEOUT, stored)
        self.examples["P20261123020000000-51-00005"] = payment

    def do_close_day(self):
        """Restarts the nation a day and a half later. That ends all sessions, so shen continues with a token."""
        province, later = self.province, {"MPSS_TEST_CLOCK_OFFSET_MS": str(36 * 3_600_000)}
        token = province.cli("admin token create archive --role auditor", **self.users["shen"])
        while self.others:
            self.others.pop().kill()
        for number in province.hosts:
            province.kill(number)
        self.start_others(**later)
        for number in province.hosts:
            province.start(number, **later)
        day = lambda: province.staff.operator.request(f"GET /v1/accounting/days/{self.today}", token).body
        until("the day is certified", TIMEOUT, lambda: day().get("status") == "certified")
        Path("session-shen").unlink(missing_ok=True)
        self.shells["shen"].environment["MPSS_TOKEN"] = token


@pytest.fixture(scope="module")
def path(mpss, workdir):
    """Makes the binary under test the command `mpss`."""
    (workdir / "bin").mkdir()
    (workdir / "bin/mpss").symlink_to(mpss)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", str(workdir / "bin"), prepend=":")
        yield


@pytest.fixture(scope="module")
def reader(mpss, path):
    with contextlib.ExitStack() as stack:
        yield Reader(mpss, stack)


def test_every_document_with_commands_is_run_or_has_a_reason():
    # tests/tests/repository/translations.rs requires a translation to have the blocks of its original.
    documents = [*ROOT.glob("*.md"), *ROOT.glob("deploy/**/*.md"), *ROOT.glob("docs/**/*.md")]
    names = [str(file.relative_to(ROOT)) for file in documents]
    blocks = [block for name in names if not re.search(r"\bzh\b", name) for block in blocks_of(name)]
    listed = {guide: blocks_of(guide) for guide in [*ON_A_PROVINCE, *ON_ONE_MACHINE, *RUN_BY, *NOT_RUN]}
    assert [guide for guide in listed if not listed[guide]] == [], "these have no commands"
    places = {block: [guide for guide in listed if block in listed[guide]] for block in blocks}
    assert {block: guides for block, guides in places.items() if len(guides) != 1} == {}, "these are in no list, or in two sections"
    for guide, test in RUN_BY.items():
        assert f'"{guide}"' in (Path(__file__).parent / test).read_text(), f"{test} does not read {guide}"
    for guide in {*ON_A_PROVINCE, *ON_ONE_MACHINE}:
        assert not re.search(r"(?m)^( +```console|```(sh|bash|shell))$", transcript.read(guide)), f"{guide}: a block would be skipped"
        kinds = {has_bare_prompt(step) for step in steps_of(guide)}
        assert (True in kinds, False in kinds) == (guide in ON_ONE_MACHINE, guide in ON_A_PROVINCE), guide


def test_section_ends_at_the_next_heading_of_its_level_and_keeps_its_line_numbers():
    markdown = "# Guide\n## 1 A node's key\n```console\n# comment\n```\n### Part\n## Next\n"
    assert transcript.section(markdown, "1-a-nodes-key") == "\n## 1 A node's key\n```console\n# comment\n```\n### Part\n"
    with pytest.raises(CheckFailed):
        transcript.section(markdown, "comment")


@pytest.mark.deployment
@pytest.mark.parametrize("guide", ON_ONE_MACHINE)
def test_commands_for_one_machine_work_as_printed(guide, path, workdir):
    directory = workdir / re.sub(r"\W", "-", Path(guide).name)
    directory.mkdir()
    transcript.run_as_script(list(filter(has_bare_prompt, steps_of(guide))), directory)


@pytest.mark.deployment
@pytest.mark.parametrize("guide", [*ON_A_PROVINCE[:-1], pytest.param(ON_A_PROVINCE[-1], marks=pytest.mark.test_build)])
def test_commands_for_a_province_work_as_printed(guide, reader):
    for step in steps_of(guide):
        try:
            if not has_bare_prompt(step):
                reader.follow(step)
        except Exception as error:
            error.add_note(f"at {guide}:{step.line}")
            raise
