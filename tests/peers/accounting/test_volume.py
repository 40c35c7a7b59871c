"""A large day of one SP, and the ratios of accounting 8.5.

The demo has all replicas in one process, so CPU and memory are those of the three together.
"""

import concurrent.futures
import os
import random
import resource
import shutil
import statistics
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

import pytest

from accounting.business import purchase
from accounting.demo import D1, D2, D, Demo
from accounting.client import wait_until
from accounting.load import Load, send_all, delivered, purchases, request
from accounting.reconciling import counts, file_of, moved_to_day, send, unmatched_line, their_lines
from accounting.steps import list_files
from support.checks import expect

# Timeout of steps whose duration grows with the number of payments, in seconds.
LONG = 1800
# Timed runs keep the segment size that `mpss demo` has by default.
TIMED = {"replication.segment_bytes": 8 << 20}


class GoalMissed(AssertionError):
    """A speed ratio is outside its goal."""


KNOWN_MISS = pytest.mark.xfail(raises=GoalMissed, strict=False, reason="docs/reference/accounting.md, section 8.5, lists this goal as missed")


class Ratio(NamedTuple):
    """A ratio of accounting 8.5: whether it meets its goal, and a description of the measurement."""

    holds: bool
    measured: str

    def check(self):
        print(self.measured)
        if not self.holds:
            raise GoalMissed(self.measured)


def plant_errors(actual):
    """Returns the lines of the SP's files for D and D + 1, with planted errors."""
    lines = list(actual)
    random.Random(7).shuffle(lines)
    late, lines = lines[37:50], lines[50:]
    changes = [{"amount_fen": 101}] * 11 + [{"fee_fen": 5}] * 7 + [{"status": "failed"}] * 9
    lines[: len(changes)] = [line._replace(**change) for line, change in zip(lines, changes)]
    lines += lines[-5:] + [unmatched_line(D, 100, "sale", f"O20261123000000000-44-6000{at}") for at in range(3)]
    random.Random(8).shuffle(lines)
    return lines, [moved_to_day(line, D1) for line in late]


class RunMeasurement(NamedTuple):
    """A finished reconciliation run and its resource use."""

    run: dict
    # The time at which each progress step was first observed.
    steps: list
    memory_mib: float
    # CPU seconds for receiving, validating and replicating the file, and for the matching that follows.
    import_cpu: float
    matching_cpu: float


def measure_run(demo, counterparty, day, content):
    progress, memory, started = {}, [demo.memory_mib()], demo.cpu_seconds()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sending = pool.submit(send, demo.here, counterparty, day, content)
        wait_until("the file is accepted", lambda: memory.append(demo.memory_mib()), lambda _: sending.done(), LONG)
    accepted, accepted_at = sending.result(), demo.cpu_seconds()

    def poll():
        run = demo.here.request_ok(f"GET /v1/reconciliations/{accepted['run_id']}")
        memory.append(demo.memory_mib())
        if run["status"] in ("reading", "matching") and run.get("progress"):
            progress.setdefault((run["progress"]["phase"], run["progress"]["done"]), time.monotonic())
        return run

    run = wait_until("the run finishes", poll, lambda run: run["version"] == accepted["version"] and run["status"] in ("matched", "differs", "closed"), LONG)
    return RunMeasurement(run, sorted(progress.values()), max(memory) - memory[0], accepted_at - started, demo.cpu_seconds() - accepted_at)


def large_day(demo, payments, timed):
    """Sells, and reconciles a file with planted errors. If `timed`, returns the speed ratios by name."""
    here = demo.here
    here.raise_limits()
    sp, other = here.sp("large"), here.product(here.sp("other"), 1)
    counterparty, product, buyers = f"sp:{sp}", here.product(sp, 100), [here.subscriber(50_000_000) for _ in range(1000 if timed else 32)]
    here.set_agreement(counterparty, D, authority="ours", auto={})
    demo.set_clock(D)
    selling = purchases(here, buyers, product, payments)
    delivered(here, selling.result())
    cut = time.monotonic()
    demo.set_clock(D1, "00:10:00")
    here.wait_checked(D, LONG)
    checking = time.monotonic() - cut

    actual = their_lines(demo.sps, D, f"?sp={sp}")
    expect("sales in the SP's own books", len(actual), payments)
    lines, late = plant_errors(actual)
    content = file_of(counterparty, D, lines)
    here.wait_for_status(f"/v1/accounting/days/{D}", "certified", seconds=LONG)
    if timed:
        # The jump of the clock has made all orders old at once. Their eviction would count as CPU time of the matching.
        wait_until("the orders are evicted", here.orders_in_memory, lambda count: count == 0, LONG)
    started = time.monotonic()
    run, steps, memory, import_cpu, cpu = measure_run(demo, counterparty, D, content)
    took = time.monotonic() - started
    first = {"matched": payments - 77, "waiting": 50, "repeated_line": 5, "unknown_order": 3, "amount_differs": 11, "fee_differs": 7, "status_differs": 9}
    expect("lines and classes", (run["file"]["lines"], counts(run)), (payments - 42, first))

    ratios = []
    if timed:
        sort = statistics.median(cpu_of_sort(demo.directory, content) for _ in range(3))
        longest_gap = max((after - before for before, after in zip(steps, steps[1:])), default=took)
        ratios = [
            ("CPU of matching", Ratio(cpu <= 8 * sort, f"{cpu:.1f} s, {cpu / sort:.1f} × the {sort:.2f} s of sort; at most 8. The import on three replicas took {import_cpu:.1f} s; {took:.1f} s of wall time in total")),
            ("memory of matching", Ratio(memory <= 128, f"{memory:.0f} MiB more; at most 128")),
            # Progress is polled ten times a second, and must advance at least once a second.
            ("progress", Ratio(len(steps) > 1 and longest_gap <= 1.3, f"{len(steps)} steps seen, at most {longest_gap:.1f} s apart")),
            ("purchases meanwhile", throughput_during_matching(demo, buyers, other, counterparty, file_of(counterparty, D, lines[::-1]), first)),
            ("from cut to checked", Ratio(checking <= selling.seconds / 4, f"{checking:.1f} s, {checking / selling.seconds:.3f} of the {selling.seconds:.0f} s of selling; at most 0.25")),
            ("rendering CDR files", rendering(demo, payments / selling.seconds)),
        ]

    demo.set_clock(D2, "00:10:00")
    second = counts(measure_run(demo, counterparty, D1, file_of(counterparty, D1, late))[0])
    expect("the classes of the next day", second, {"ours_only": 37, "wrong_day": 13})
    expect("suspense when our records are authoritative", here.credit("suspense"), 0)
    return dict(ratios)


def cpu_of_sort(directory, content):
    (directory / "sorted.csv").write_bytes(content)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(["sort", directory / "sorted.csv"], stdout=subprocess.DEVNULL, env=os.environ | {"LC_ALL": "C"}, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return max(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, 0.001)


def throughput_during_matching(demo, buyers, product, counterparty, content, classes):
    """Measures another SP's purchase rate while the same lines, reordered, are matched."""
    load = purchases(demo.here, buyers, product)

    def rate(work):
        count, started = load.count(), time.monotonic()
        result = work()
        return (load.count() - count) / (time.monotonic() - started), result

    def alone(seconds):
        end = time.monotonic() + seconds
        return rate(lambda: wait_until("time passes", load.count, lambda _: time.monotonic() > end))[0]

    alone(3)
    before = alone(10)
    during, (run, *_) = rate(lambda: measure_run(demo, counterparty, D, content))
    around = (before + alone(10)) / 2
    delivered(demo.here, load.stop())
    expect("the classes with the lines reordered", counts(run), classes)
    return Ratio(during >= 0.9 * around, f"{during:.0f} a second, {during / around:.2f} of the {around:.0f} before and after; at least 0.90")


def rendering(demo, sales_per_second):
    """Deletes a node's CDR directory and times the rebuild, from the first file to the last one of D."""
    rows = [row for row in demo.here.cdr_rows() if row["day"] <= str(D)]
    directory = Path(demo.ready["cdr_dirs"]["44"][2])
    demo.clock.request_ok("POST /simulator/nodes/44-3/stop")
    shutil.rmtree(directory)
    demo.clock.request_ok("POST /simulator/nodes/44-3/start")
    written = wait_until("the files are rebuilt", lambda: list_files(directory), lambda found: len(found) >= len(rows), LONG)
    took = max(written[len(rows) - 1].stat().st_mtime - written[0].stat().st_mtime, 0.001)
    rate = sum(row["records"] for row in rows[1:]) / took
    return Ratio(rate >= 5 * sales_per_second, f"{rate:.0f} records a second, {rate / sales_per_second:.1f} × the {sales_per_second:.0f} sales a second; at least 5")


def test_planted_errors_among_2000_payments_are_classified(demo):
    large_day(demo, 2_000, timed=False)


@pytest.fixture(scope="module")
def ratios(mpss, workdir):
    with Demo(mpss, workdir, settings=TIMED) as demo:
        return large_day(demo, 1_000_000, timed=True)


@pytest.mark.release
@pytest.mark.timeout(4 * LONG)
def test_planted_errors_among_a_million_payments_are_classified(ratios):
    """The fixture checks the classes."""


@pytest.mark.release
@pytest.mark.timeout(4 * LONG)
@pytest.mark.parametrize(
    "name",
    [
        "CPU of matching",
        "memory of matching",
        "progress",
        pytest.param("purchases meanwhile", marks=KNOWN_MISS),
        "from cut to checked",
        "rendering CDR files",
    ],
)


def test_speed_ratio_meets_its_goal(ratios, name):
    ratios[name].check()


@pytest.fixture
def timed_demo(mpss, workdir):
    with Demo(mpss, workdir, settings=TIMED) as demo:
        yield demo


@pytest.fixture
def settling_ratio(timed_demo):
    demo, count = timed_demo, 10_000
    here, few = demo.here, count // 10
    here.raise_limits()
    here.set_agreement("sp:*", D, authority="ours", auto={})
    # Each needs an approval, which `Load` does not give.
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        sps = list(pool.map(lambda at: here.sp(f"shop{at % 50}", f"shop {at}"), range(2 * few + count)))
    terms = {"title": "茶", "application": "pay_per_use", "scope": "local", "price": "1.00", "delivery_deadline_ms": 600_000}
    products = send_all(here, (("POST /v1/products", terms | {"sp_id": sp}) for sp in sps), "product_id")
    for step, body in (("review", {"decision": "approve"}), ("publish", {})):
        send_all(here, ((f"POST /v1/products/{product}/{step}", body) for product in products), "product_id")
    buyers = [here.subscriber(10_000_000) for _ in range(32)]
    demo.set_clock(D)
    delivered(here, send_all(here, (("POST /v1/orders", purchase(buyers[at % 32], product)) for at, product in enumerate(products)), "order_id"))
    demo.set_clock(D1, "09:00:00")
    here.wait_for_status(f"/v1/accounting/days/{D}", "certified", seconds=LONG)

    def settling(some):
        load = Load(here, [request("POST /v1/settlements", {"counterparty": f"sp:{sp}", "upto_day": str(D)}) for sp in some], "settlement_id")
        expect("settlements", len(set(load.result())), len(some))
        return load.seconds

    before, large, after = settling(sps[:few]), settling(sps[few:-few]), settling(sps[-few:])
    small = (before + after) / 2
    expect("payouts in flight", here.credit("payouts_in_flight"), 100 * len(sps))
    return Ratio(large <= 10 * small, f"{large:.2f} s, {large / small:.1f} × the {small:.2f} s of {few} before and after; at most 10")


@pytest.mark.release
@pytest.mark.timeout(4 * LONG)
@KNOWN_MISS
def test_settling_time_is_linear_in_the_number_of_sps(settling_ratio):
    settling_ratio.check()
