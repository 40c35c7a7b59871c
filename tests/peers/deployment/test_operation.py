"""`mpss status`, `node drain`, `backup now` and `data verify` with production security. The tests share one province and run in order."""

import contextlib
import json
from pathlib import Path

import pytest

from deployment.province import OPERATOR, PUBLIC, Province
from support.checks import TIMEOUT, expect, until
from support.production import CA
from support.secure_demo import cli

pytestmark = pytest.mark.deployment


@pytest.fixture(scope="module")
def province(mpss, workdir):
    with contextlib.ExitStack() as stack:
        yield Province(mpss, stack, {"http.drain_grace_ms": 500})


def failure(province, line, **environment):
    """Runs a command that must exit with 1, and returns its JSON result."""
    code, output, error = cli(province.mpss, f"{line} --json", **environment)
    expect(f"mpss {line}: {output} {error}", code, 1)
    return json.loads(output)


def test_drain_with_a_certificate_is_audited_and_a_second_one_is_refused(province):
    auditor = province.staff.add_user("shen", "auditor")
    province.wait_until_healthy()
    expect("the result", "safe to stop" in province.drain(2)["summary"], True)
    refused = province.listener(2, PUBLIC).request_once("GET", "/v1/catalogue?msisdn=18922000001")
    expect("a client of the drained node", (refused.status, refused.headers["connection"]), (503, "close"))
    expect("a second drain", "only 1 of 3 voters" in failure(province, f"node drain --config {province.config(3)}")["summary"], True)
    expect("the status", [node["draining"] for node in failure(province, f"status --config {province.config(1)}")["nodes"]], [False, True, False])
    province.cli("node undrain 2", **province.staff.wei)
    expect("ready again", province.listener(2, PUBLIC).is_ready(), True)
    records = map(json.loads, province.staff.request_as(auditor, "GET /v1/audit")["lines"])
    expect("the audit record", any(record["actor"] == "node:2" and "drain 2" in record["about"] for record in records), True)


def test_backup_now_has_the_last_change_and_verify_reads_a_running_and_a_stopped_node(province):
    province.add_subscribers(1)
    committed = max(node["committed"] for node in province.wait_until_healthy().values())
    backup = province.on_node(3, "backup now")
    expect(f"{backup} has entry {committed}", backup["entry"] >= committed, True)
    scrubbed = {kind["data"] for kind in province.on_node(3, "data verify")["scrub"] if kind["bytes"]}
    expect(f"the scrub of {scrubbed}", len(scrubbed) >= 3 and {"log", "journal"} <= scrubbed, True)
    province.kill(3)
    province.cli(f"backup verify --config {province.config(3)} --from {backup['dir']} --until-entry {backup['entry']}")
    expect("the stopped node", province.on_node(3, "data verify")["dirs"][0]["damage"], [])
    province.start(3)


def test_node_with_a_broken_backup_starts_and_backup_now_names_the_cause(province):
    province.stop(3)
    Path("backup-3").rename("backup-3.aside")
    Path("backup-3").touch()
    province.start(3)
    until("node 3 is ready", TIMEOUT, province.listener(3, PUBLIC).is_ready)
    for command in ("backup now", "status"):
        expect(command, "check backup.dir" in json.dumps(failure(province, f"{command} --config {province.config(3)}")), True)
    Path("backup-3").unlink()
    province.wait_until_healthy()
    province.on_node(3, "backup now")


def test_status_and_backup_work_without_a_quorum_and_a_drain_is_refused(province):
    monitor = province.cli("admin token create status --role monitor", **province.staff.wei)
    with_token = {"MPSS_URL": province.listener(1, OPERATOR).url, "MPSS_TOKEN": monitor, "MPSS_CA": CA}
    expect("a healthy group", "3 of 3 nodes ready" in province.cli("status --wait", **with_token), True)
    for number in (2, 3):
        province.kill(number)
    until("node 1 is not ready", TIMEOUT, lambda: not province.listener(1, PUBLIC).is_ready())
    for line, environment in (("status", with_token), (f"status --config {province.config(1)}", {}), (f"status --config {province.config(2)}", {})):
        status = failure(province, line, **environment)
        expect(f"{line}: the nodes that respond", [node["error"] is None for node in status["nodes"]], [True, False, False])
        expect(f"{line}: warnings", [warning for warning in status["warnings"] if "alarms" in warning], [])
        expect(f"{line}: JSON in the text", "{" in cli(province.mpss, line, **environment)[1], False)
    until("an alarm", TIMEOUT, lambda: failure(province, "status", **with_token)["alarms"])
    expect("the drain", "cannot drain node 1" in failure(province, f"node drain --config {province.config(1)}")["summary"], True)
    province.on_node(1, "backup now")
