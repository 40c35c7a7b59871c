"""Millions of imported subscribers with production security: on one node, and on three of which one is replaced.

The tests print their figures (run them with -s), and assert no time. Those of one class share their nodes, and run in order.
"""

import contextlib
import datetime
import functools
import math
import re
import shutil
import time
import tomllib
from pathlib import Path

import pytest

from deployment.province import OPERATOR, PUBLIC, Load, Province, debited_orders
from support.checks import CHINA, TIMEOUT, expect, fen, until
from support.processes import Process
from support.production import METRICS
from support.waves import FullWave

# Each wait has a timeout in proportion to the size.
pytestmark = [pytest.mark.release, pytest.mark.timeout(0)]
SETTINGS = {"http.channel_requests_per_second": 0, "http.token_requests_per_second": 0}
BUYERS, CONNECTIONS, PROGRESS_SECONDS = 200, 32, 15
# The rate of purchases while a replica is replaced.
PER_SECOND = 200


def size_of(files):
    """Returns the bytes of those files that still exist."""
    total = 0
    for file in files:
        with contextlib.suppress(FileNotFoundError):
            total += file.stat().st_size
    return total


class LargeProvince(Province):
    """A province with a product and `BUYERS` subscribers, and the files of many more."""

    def __init__(self, mpss, stack, wave, settings, is_single):
        self.created, self.wave = time.monotonic(), wave
        # These are the defaults from 2.7 million on. They shrink with the size, so that a new replica always needs a snapshot.
        log_bytes = min(256 << 20, max(4 << 20, 100 * wave.subscribers))
        settings = SETTINGS | {"replication.snapshot_log_bytes": log_bytes, "replication.segment_bytes": log_bytes // 4} | settings
        super().__init__(mpss, stack, settings, is_single=is_single)
        self.seconds_max, self.sample = 3 * TIMEOUT + wave.subscribers // 2_000, min(20_000, max(500, wave.subscribers // 100))
        # Tokens outlast a session.
        self.token = self.cli("admin token create import --role operator", **self.staff.wei)
        self.finance = self.cli("admin token create books --role finance", **self.staff.add_user("cai", "finance"))
        # The product and the channel are set up while the sessions last.
        assert self.product and self.staff.app
        self.buyers = self.add_subscribers(BUYERS)
        self.imported = [wave.msisdn(index) for index in range(0, wave.subscribers, max(1, wave.subscribers // self.sample))]

    def say(self, text):
        print(f"[{time.monotonic() - self.created:5.0f} s] {text}", flush=True)

    def read(self, path, number=1):
        return self.listener(number, OPERATOR).request_ok(f"GET {path}", self.finance)

    def read_as_operator(self, path, number=1):
        return self.listener(number, OPERATOR).request_ok(f"GET {path}", self.token)

    def wait(self, what, condition, log=None):
        """Like `until`, but fails as soon as a node has exited, and prints the nodes' memory and the last line of `log`."""
        printed = time.monotonic()

        def poll():
            nonlocal printed
            for process in self.processes.values():
                process.check_running()
            if time.monotonic() > printed + PROGRESS_SECONDS:
                printed, memory = time.monotonic(), [process.memory_bytes() >> 20 for process in self.processes.values()]
                last = log.read_text(errors="replace").splitlines()[-1:] if log else []
                self.say(" | ".join([f"  waiting until {what}", f"nodes {memory} MiB", f"{shutil.disk_usage('.').free >> 30} GiB free", *last])[:250])
            return condition()

        return until(what, self.seconds_max, poll)

    def run(self, line, log):
        """Starts a command of the operator."""
        return self.stack.enter_context(Process([self.mpss, *line], log, self.staff.sessions["wei"][1] | {"MPSS_TOKEN": self.token}))

    def wait_for_exit(self, what, command):
        self.wait(what, lambda: command.child.poll() is not None, command.log)
        expect(f"the exit code; {command.log} ends with {command.log.read_text()[-1000:]}", command.child.returncode, 0)
        return command.child.returncode

    def load(self, msisdns, per_second, number=1):
        return Load(self.listener(number, PUBLIC), self.staff.app, self.product, msisdns, per_second, CONNECTIONS)

    def sell(self, when, msisdns):
        """Makes a sample of purchases as fast as the connections allow, and returns their `Load`."""
        with self.load(msisdns, math.inf) as load:
            self.wait("the purchases are made", lambda: len(load.acknowledged) + len(load.failed) >= self.sample)
        load.rate = len(load.acknowledged) / load.seconds
        self.say(f"purchases {when}: {load.rate:.0f} a second; retried {dict(load.retried)}, failed {len(load.failed)} {load.failed[:2]}")
        return load

    def import_wave(self, meanwhile=lambda percent: None):
        """Imports the files with one command. Calls `meanwhile` when 10, 50 and 85 % of the pages are applied."""
        subscribers, peak_bytes, started = self.wave.subscribers, 0, time.monotonic()
        command = self.run(["data", "import", "--wait", self.wave.directory, "--result", "result.csv"], "import.log")
        manifest = tomllib.loads((self.wave.directory / "manifest.toml").read_text())

        def has_logged(text):
            nonlocal peak_bytes
            peak_bytes = max(peak_bytes, command.memory_bytes("VmHWM"))
            has_exited = command.child.poll() is not None
            return text in command.log.read_text() or (has_exited and command.check_running())

        self.wait("the files are checked", lambda: has_logged("awaits approval at"), command.log)
        self.say(f"check of {subscribers} subscribers: {time.monotonic() - started:.0f} s")
        (request,) = self.read_as_operator("/v1/approvals")
        self.staff.approve(self.staff.user("cai"), request["approval_id"])
        started, client = time.monotonic(), self.listener(1, OPERATOR)
        client.keep_alive = True
        progress = lambda: client.request_ok("GET /v1/imports", self.finance)["imports"][0]
        for percent in (10, 50, 85):
            has_reached = lambda row: 100 * row["processed"] >= percent * row["pages"]
            self.wait(f"{percent} % are applied", lambda: has_logged("has the new ids") or has_reached(progress()), command.log)
            meanwhile(percent)
        self.wait("all rows are applied", lambda: has_logged("has the new ids"), command.log)
        self.say(f"apply of {subscribers} subscribers: {time.monotonic() - started:.0f} s; peak memory of the command: {peak_bytes >> 20} MiB")
        self.wait_for_exit("the command ends", command)
        self.say_memory("after the import, with the log")
        done = progress()
        expect("the import", (done["status"], done["applied"], done["total"]["subscribers"]), ("finished", done["total"], subscribers))
        (owed,) = (row for row in self.read("/v1/trial-balance")["accounts"] if row["name"] == "migration")
        expect("the ledger", fen(owed["debit"]) - fen(owed["credit"]), manifest["accounts"]["sum_fen"])

    def say_memory(self, when):
        for number, process in self.processes.items():
            resident, peak = process.memory_bytes(), process.memory_bytes("VmHWM")
            self.say(f"node {number} {when}: {resident >> 20} MiB resident, {resident // self.wave.subscribers} bytes per subscriber; peak {peak >> 20} MiB")

    def restart(self, **environment):
        """Kills the only node, starts it, and returns the seconds until it serves a linearizable read."""
        self.kill(1)
        started = time.monotonic()
        self.start(1, seconds=self.seconds_max, **environment)
        self.wait("the node is ready", self.listener(1, PUBLIC).is_ready, self.processes[1].log)
        self.read("/v1/imports")
        return time.monotonic() - started


@contextlib.contextmanager
def large_province(request, mpss, option, settings, is_single):
    """Runs a province in a directory of its own, which is removed unless a test has failed."""
    directory, failures = Path(option).absolute(), request.session.testsfailed
    directory.mkdir()
    print(flush=True)
    wave = FullWave(request.config.getoption("waves") or directory, request.config.getoption(option))
    with contextlib.chdir(directory), contextlib.ExitStack() as stack:
        yield LargeProvince(mpss, stack, wave, settings, is_single)
    if request.session.testsfailed == failures:
        shutil.rmtree(directory)


class TestOneNode:
    @pytest.fixture(scope="class")
    @staticmethod
    def province(request, mpss):
        with large_province(request, mpss, "on_one_node", {}, is_single=True) as province:
            yield province

    def test_import_beside_purchases_applies_every_row(self, province):
        loads = [province.sell(when, province.buyers) for when in ("to warm up", "before the import")]

        def sell(percent):
            loads.append(province.sell(f"from {percent} % of the import", province.buyers))
            province.say(f"that is {loads[-1].rate / loads[1].rate:.0%} of the rate before (target 70 %)")

        province.import_wave(sell)
        expect("the failed purchases", [failure for load in loads for failure in load.failed][:5], [])

    def test_imported_subscribers_buy_with_their_old_passwords(self, province):
        expect("the failed purchases", province.sell("of imported subscribers", province.imported).failed[:5], [])

    def test_requested_snapshot_reaches_the_backup(self, province):
        metrics = lambda: province.listener(1, METRICS).request_ok("GET /metrics", province.token)
        province.wait("an earlier snapshot has ended", lambda: not re.search(r"(?m)^mpss_snapshot_writing\S* 1", metrics()))
        applied, started = province.read_as_operator("/v1/cluster")["log"]["applied"], time.monotonic()
        command = province.run(["backup", "now"], "backup.log")
        is_new = lambda file: int(file.name.split("-")[1], 16) >= applied
        snapshot = province.wait("the snapshot is written", lambda: next(filter(is_new, Path("data-44-1").glob("*/snapshot-*")), None), command.log)
        size = size_of([snapshot])
        province.say(f"snapshot: {time.monotonic() - started:.0f} s, {size >> 20} MiB, {size // province.wave.subscribers} bytes per subscriber")
        province.wait_for_exit("the backup has the snapshot", command)
        province.say(f"mpss backup now: {time.monotonic() - started:.0f} s; data directory: {size_of(Path('data-44-1').rglob('*')) >> 20} MiB")
        province.say_memory("after the snapshot")

    def test_killed_node_restarts_and_sells(self, province):
        province.say(f"restart: {province.restart():.0f} s")
        province.say_memory("after the restart")
        expect("the failed purchases", province.sell("after the restart", province.imported).failed[:5], [])

    def test_day_of_the_import_is_certified(self, province):
        # The shipped binary has no test clock.
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        today = datetime.datetime.now(CHINA).date()
        seconds = province.restart(LD_PRELOAD=str(library), FAKETIME="+1d", FAKETIME_DONT_FAKE_MONOTONIC="1")
        province.say(f"restart a day later: {seconds:.0f} s")
        started, client = time.monotonic(), province.listener(1, OPERATOR)
        client.keep_alive = True
        day = lambda: client.request(f"GET /v1/accounting/days/{today}", province.finance).body
        province.wait("the day is certified", lambda: day().get("status") == "certified", province.processes[1].log)
        province.say(f"close of the day: {time.monotonic() - started:.0f} s")
        province.say_memory("after the close")
        expect("the checks", [check["id"] for check in day()["checks"] if not check["ok"]], [])


class TestThreeNodes:
    @pytest.fixture(scope="class")
    @staticmethod
    def province(request, mpss):
        with large_province(request, mpss, "on_three_nodes", {"backup.dir": ""}, is_single=False) as province:
            yield province

    def test_import_applies_every_row(self, province):
        province.import_wave()

    def test_replica_replaced_under_load_votes_and_loses_no_purchase(self, province):
        leader = until("a leader", TIMEOUT, lambda: province.read_as_operator("/v1/cluster").get("leader"))
        # The staff work at node 1.
        dead = max({2, 3} - {leader})
        with province.load(province.buyers, PER_SECOND, leader) as load:
            load.wait_for(PER_SECOND)
            province.kill(dead)
            started = time.monotonic()
            new = province.replace(dead, wait=functools.partial(province.wait_for_exit, "the new replica votes"))
            province.say(f"replica {new} votes in place of {dead} after {time.monotonic() - started:.0f} s:\n{Path('join.log').read_text()}")
            assert "may still be applying" not in Path("join.log").read_text()
            province.wait("the new replica has the journal", lambda: province.read_as_operator("/v1/storage", new)["journal"]["missing_bytes"] == 0)
            province.say(f"replica {new} has the journal after {time.monotonic() - started:.0f} s")
        province.say(f"{len(load.acknowledged)} purchases in {load.seconds:.0f} s; retried {dict(load.retried)}, failed {len(load.failed)}")
        province.say_memory("after the replacement")
        debited = debited_orders(province.listener(new, PUBLIC), province.buyers)
        expect("purchases without exactly one debit", [order for order in load.acknowledged if debited[order] != 1][:5], [])
        expect("the failed purchases", load.failed[:5], [])
        expect("the members", set(province.wait_until_healthy()), set(province.processes))
