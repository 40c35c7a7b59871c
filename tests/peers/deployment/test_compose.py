"""deploy/compose under Docker Compose and Podman, with the commands of docs/operator/containers.md.

The tests share one nation. It has a project name of its own, but needs the published ports of the Compose file.
"""

import contextlib
import json
import os
import re
import shutil
import ssl
import subprocess
import time
import urllib.parse
import urllib.request
from pathlib import Path

import pytest

from deployment import transcript
from support.checks import TIMEOUT, CheckFailed, expect, until
from support.processes import run
from support.secure_demo import ListenerClient, one_time_code

pytestmark = pytest.mark.deployment

ROOT = Path(__file__).resolve().parents[3]
GUIDE = transcript.read("docs/operator/containers.md#a-nation-in-containers")
COMMANDS = re.findall(r"^\$ (.*)$", GUIDE, re.MULTILINE)
UP, COPY_CA, CURL, STATUS, ACCEPT, KILL, START, COPY_REPORT, RESTART, DOWN = COMMANDS
NODES = [f"{group}-{number}" for group in ("cn", "gd", "bj") for number in (1, 2, 3)]
# Timeout in seconds of a command that starts or stops all containers, or runs the flows.
LONG_TIMEOUT = 600

# `crun` and Podman's default limits need privileges that a CI machine may lack. Debian's CNI plugins have no DNS.
CONTAINERS_CONF = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"
[network]
network_backend = "netavark"
"""
# Stands in for Docker's command line, which only passes `docker compose` on to the same program.
DOCKER = 'docker() { shift; docker-compose "$@"; }'


class Project:
    """A Compose project with a Podman service of its own. Commands run in the current directory."""

    def __init__(self):
        self.name, socket = f"mpss-test-{os.getpid()}", Path("podman.sock").absolute()
        Path("containers.conf").write_text(CONTAINERS_CONF)
        self.environment = os.environ | {
            "CONTAINERS_CONF": str(Path("containers.conf").absolute()),
            "DOCKER_HOST": f"unix://{socket}",
            "COMPOSE_FILE": str(ROOT / "deploy/compose/compose.yaml"),
            "COMPOSE_PROJECT_NAME": self.name,
        }
        self.service = self.spawn(f"exec podman system service --time 0 unix://{socket}", "podman.log")
        until("Podman's socket exists", TIMEOUT, socket.exists)

    def spawn(self, command, log):
        with open(log, "w") as output:
            shell = ["bash", "-ec", f"{DOCKER}\n{command}"]
            return subprocess.Popen(shell, env=self.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def run(self, command, codes=(0,)):
        """Runs a shell command, which must exit with one of `codes`, and returns its standard output."""
        shell = ["bash", "-ec", f"{DOCKER}\n{command}"]
        done = subprocess.run(shell, env=self.environment, input="", capture_output=True, text=True, timeout=LONG_TIMEOUT)
        if done.returncode not in codes:
            raise CheckFailed(f"{command}: exit code {done.returncode}\n{done.stdout}{done.stderr}\n{self.logs()}")
        return done.stdout.strip()

    def logs(self):
        shell = ["docker-compose", "logs", "--tail", "15"]
        return subprocess.run(shell, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT).stdout

    def container(self, service):
        return f"{self.name}-{service}-1"

    def inspect(self, service):
        return json.loads(self.run(f"podman inspect {self.container(service)}"))[0]

    def up(self):
        """Runs the first command of the tutorial, and returns the users that `seed` has printed."""
        printed = self.run(UP)
        if self.inspect("seed")["State"]["ExitCode"] != 0:
            raise CheckFailed(f"seed has failed:\n{printed}\n{self.logs()}")
        assert "The nation is ready, and has passed the roaming purchase" in printed, printed
        users = re.findall(r"(cn|gd|bj) +(https://\S+)/operator +(\w+) +\S+ +(\w{32}) +(\w{32})", printed)
        return {(group, name): (url, password, key) for group, url, name, password, key in users}

    def find_leader(self):
        return "gd-" + re.search(r"44-(\d) .* leader ", self.run(STATUS))[1]


@pytest.fixture(scope="module")
def project(images, workdir):
    assert shutil.which("docker-compose"), "Docker Compose is missing: conda-forge has docker-compose"
    project = Project()
    try:
        yield project
    finally:
        try:
            Path("compose.log").write_text(project.logs())
            project.run(f"{DOWN} --remove-orphans --timeout 0")
        finally:
            project.service.terminate()
            project.service.wait(TIMEOUT)


@pytest.fixture(scope="module")
def started(project):
    """The users, and the seconds that the first command has taken."""
    start = time.monotonic()
    return project.up(), time.monotonic() - start


def test_up_makes_a_roaming_purchase(started, capsys):
    users, seconds = started
    expect("the number of users", len(users), 15)
    with capsys.disabled():
        print(f"\ncompose: roaming purchase after {seconds:.0f} s")


def test_printed_credentials_sign_in_over_tls_and_need_the_second_factor(project, started):
    project.run(COPY_CA)
    project.run(CURL)
    url, password, key = started[0]["gd", "bao"]
    assert f"{url}/operator" in GUIDE
    # Unlike `ListenerClient`, this verifies the printed address, as a browser does.
    urllib.request.urlopen(f"{url}/operator/sign-in", context=ssl.create_default_context(cafile="gd.pem"), timeout=TIMEOUT).close()
    console, factors = ListenerClient(url, "44", "gd.pem"), {"name": "bao", "password": password}
    expect("a sign-in without a code", console.request("POST /v1/staff-sessions", None, factors | {"code": ""}).status, 422)
    expect("a built-in token", console.request("GET /v1/trial-balance", "dev-finance").status, 401)
    session = console.request_ok("POST /v1/staff-sessions", None, factors | {"code": one_time_code(key)})["token"]
    assert console.request_ok("GET /v1/users", session)["users"]


def test_nodes_are_healthy_confined_and_share_only_their_groups_backups(project, started):
    for node in NODES:
        # A runtime also repeats a check that has timed out on a busy machine.
        check = f"podman healthcheck run {project.container(node)} && echo healthy || true"
        until(f"{node} is healthy", TIMEOUT, lambda: project.run(check) == "healthy")
        found = project.inspect(node)
        expect(f"the root of {node} is read-only", found["HostConfig"]["ReadonlyRootfs"], True)
        status = dict(line.split(":\t", 1) for line in Path(f"/proc/{found['State']['Pid']}/status").read_text().splitlines())
        expect(f"the user and capabilities of {node}", (status["Uid"].split()[0], int(status["CapBnd"], 16)), ("10001", 0))
        volumes = {mount["Name"].removeprefix(f"{project.name}_") for mount in found["Mounts"] if mount["Type"] == "volume"}
        expect(f"the volumes of {node}", volumes, {f"{node}-config", f"{node}-data", f"{node[:2]}-backups"})


def test_prometheus_with_the_services_mounts_scrapes_every_node(project, started):
    """This machine's Prometheus stands in for the image, which the test does not pull."""
    services = json.loads(project.run("docker compose --profile monitoring config --format json"))["services"]
    for mount in services["grafana"]["volumes"]:
        assert mount["type"] != "bind" or Path(mount["source"]).exists(), mount
    source = lambda mount: mount["source"] if mount["type"] == "bind" else f"{project.name}_{mount['source']}"
    mounts = [f"-v {source(mount)}:{mount['target']}:ro" for mount in services["prometheus"]["volumes"] if mount.get("read_only")]
    container = project.run(
        f"podman run --detach --network {project.name}_default --publish 127.0.0.1:29090:9090 --user 65534 --no-healthcheck "
        f"{' '.join(mounts)} -v /usr:/usr:ro --workdir /dev/shm --entrypoint /usr/bin/prometheus {services['seed']['image']} "
        "--config.file /etc/prometheus/prometheus.yml --storage.tsdb.path /dev/shm/data"
    )

    def scraped():
        with contextlib.suppress(OSError), urllib.request.urlopen("http://127.0.0.1:29090/api/v1/targets", timeout=TIMEOUT) as response:
            targets = json.load(response)["data"]["activeTargets"]
            return {urllib.parse.urlsplit(target["scrapeUrl"]).hostname for target in targets if target["health"] == "up"}

    try:
        until("Prometheus has scraped all nodes", TIMEOUT, lambda: scraped() == set(NODES))
    finally:
        project.run(f"podman logs {container} >prometheus.log 2>&1; podman rm --force --time 0 {container}")


def test_no_flow_fails_while_the_leader_is_killed(project, started):
    leader = project.find_leader()
    flows = project.spawn(ACCEPT, "accept.log")
    printed = Path("accept.log").read_text
    try:
        until("the first flow has passed", LONG_TIMEOUT, lambda: "✓ 6.1.1" in printed() or flows.poll() is not None)
        project.run(f"leader={leader}\n{KILL}")
        expect("the leader's exit code", project.inspect(leader)["State"]["ExitCode"], 137)
        assert "6.5.4" not in printed(), f"the kill has missed the flows: {printed()}"
        project.run(f"leader={leader}\n{START}")
        flows.wait(LONG_TIMEOUT)
    finally:
        flows.kill()
    # With Podman 4.3, `run --rm` exits with 0 even if the command has failed.
    if flows.returncode or re.search("^INCOMPLETE: .*", GUIDE, re.MULTILINE)[0] not in printed():
        raise CheckFailed(f"the flows have failed:\n{printed()}")
    project.run(COPY_REPORT)
    assert "11 of 16 flows passed" in Path("acceptance.html").read_text()


def test_second_up_and_restart_change_nothing(project, started):
    project.run(COPY_CA.replace("gd", "bj"))
    project.run("docker compose cp seed:/nation/admin/bj/prometheus/monitor.token .")
    home = ListenerClient("https://127.0.0.1:21115", "11", "bj.pem")
    accounts = lambda: home.request_ok("GET /v1/trial-balance", Path("monitor.token").read_text().strip())["accounts"]
    before = accounts()
    expect("the users after a second up", project.up(), started[0])
    project.run(RESTART)
    # This has started `seed` again. `up` would attach to that container, and lose it when Podman recreates it.
    expect("the exit code of seed after a restart", project.run(f"podman wait {project.container('seed')}"), "0")
    expect("the users after a restart", project.up(), started[0])
    expect("the books of the home province", accounts(), before)
    assert "PASSED: 1 of 1 flows passed" in project.run(f"{ACCEPT} --flow 6.3.3")


def test_down_leaves_no_container_volume_or_network(project, started):
    project.run(DOWN)
    for kind in ("container", "volume", "network"):
        listed = run("podman", kind, "ls", *(["--all"] if kind == "container" else []))
        assert project.name not in listed, listed
