"""Options, shared fixtures, scheduling and failure reports of the third-party peer tests.

Tests in one file share the nodes that a module-scoped fixture starts. A test gets its prerequisites from fixtures, so
any test can be selected alone. Tests that stop or damage the shared nodes are the last in their file.
"""

import argparse
import collections
import contextlib
import os
import re
import shutil
import tempfile
from pathlib import Path

import pytest

# These files start first, so that no worker begins a long file when the others are about to finish.
LONGEST_FIRST = [
    "test_statistics.py",
    "test_openapi.py",
    "test_demo.py",
    "test_bank.py",
    "test_access.py",
    "test_customer_service.py",
    "test_compliance.py",
    "test_corporate.py",
    "test_nation.py",
    "test_migration.py",
    "test_alarms.py",
    "test_browser.py",
    "test_tls.py",
    "test_nation_setup.py",
    "test_smsc.py",
    "test_isag_sms.py",
    "test_sp_conformance.py",
    "test_province_setup.py",
]
LOG_LINES = 15
WORKDIR, FAILED = pytest.StashKey[Path](), pytest.StashKey[bool]()


def non_negative(text):
    if not text.isdecimal():
        raise argparse.ArgumentTypeError("must be a non-negative integer")
    return int(text)


def pytest_addoption(parser):
    group = parser.getgroup("mpss")
    group.addoption("--share", type=non_negative, default=0, metavar="N", help="schemathesis tests share N mod 6 of the operations")
    group.addoption("--examples", type=non_negative, default=6, metavar="N", help="schemathesis generates N requests per operation")
    group.addoption("--subscribers", type=non_negative, default=100_000, metavar="N", help="the large migration has N subscribers and N ports")
    group.addoption("--on-one-node", type=non_negative, default=10_000_000, metavar="N", help="test_large_province.py imports N subscribers into one node")
    group.addoption("--on-three-nodes", type=non_negative, default=3_000_000, metavar="N", help="and N subscribers into three nodes")
    group.addoption("--waves", type=Path, metavar="DIR", help="keep and reuse the files of those imports in this absolute directory")
    group.addoption("--screenshots", type=Path, metavar="DIR", help="save images of the pages that the browser visits")


def pytest_collection_modifyitems(items):
    rank = {name: index for index, name in enumerate(LONGEST_FIRST)}
    items.sort(key=lambda item: rank.get(item.path.name, len(rank)))


@pytest.fixture(scope="session")
def mpss():
    """Path of the binary under test."""
    path = os.environ.get("MPSS_BIN", "")
    if not os.access(path, os.X_OK):
        pytest.fail(f"no executable at {path!r}: run `cargo build --workspace`, or set MPSS_BIN", pytrace=False)
    return os.path.abspath(path)


@pytest.fixture(scope="session")
def screenshots(pytestconfig):
    """Directory for images of pages, or None."""
    directory = pytestconfig.getoption("screenshots")
    if directory:
        directory = directory.absolute()
        directory.mkdir(parents=True, exist_ok=True)
    return directory


@pytest.fixture(scope="module", autouse=True)
def workdir(request):
    """Current directory of a file's tests, with the data and logs of its nodes. It is kept if a test fails."""
    path = Path(tempfile.mkdtemp(prefix=f"mpss-peers-{request.path.stem.removeprefix('test_')}-"))
    request.node.stash[WORKDIR] = path
    with contextlib.chdir(path):
        yield path
    if FAILED not in request.node.stash:
        shutil.rmtree(path, ignore_errors=True)


def log_tails(directory):
    """The ends of the most recently written text logs below a directory."""
    # Skips the segments of the replicated log, and Chromium's profiles.
    logs = [path for path in directory.rglob("*.log") if not re.search("/(segment|profile)-", str(path)) and path.stat().st_size]
    for path in sorted(logs, key=lambda path: path.stat().st_mtime)[-4:]:
        lines = path.read_text(errors="replace").splitlines()[-LOG_LINES:]
        yield "\n".join([f"==> {path} <==", *(line[:300] for line in lines)])


cpu_seconds_reported = 0.0


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Adds CPU time to each report, and the node logs to that of a failure."""
    global cpu_seconds_reported
    report = yield
    # The time of a child process is counted when it exits.
    cpu_seconds = sum(os.times()[:4])
    report.cpu_seconds, cpu_seconds_reported = cpu_seconds - cpu_seconds_reported, cpu_seconds
    stash = item.getparent(pytest.Module).stash
    if report.failed and WORKDIR in stash and stash[WORKDIR].exists():
        stash[FAILED] = True
        tails = []
        # Running nodes may remove files meanwhile.
        with contextlib.suppress(OSError):
            tails.extend(log_tails(stash[WORKDIR]))
        report.sections.append(("node logs", "\n".join([*tails, f"Logs and data are kept in {stash[WORKDIR]}"])))
    return report


def pytest_terminal_summary(terminalreporter, config):
    """Prints the number of tests, CPU time and wall time of each file, and the share."""
    tests, cpu, wall = (collections.Counter() for _ in range(3))
    for reports in terminalreporter.stats.values():
        for report in reports:
            if hasattr(report, "cpu_seconds"):
                name = report.nodeid.split("::")[0]
                tests[name] += report.when == "setup"
                cpu[name] += report.cpu_seconds
                wall[name] += report.duration
    if tests:
        terminalreporter.section("time per file")
        terminalreporter.line("tests   CPU s  wall s")
        for name, seconds in wall.most_common():
            terminalreporter.line(f"{tests[name]:5} {cpu[name]:7.0f} {seconds:7.0f}  {name}")
        terminalreporter.line(f"{tests.total():5} {cpu.total():7.0f} {wall.total():7.0f}  total")
        terminalreporter.line(f"schemathesis share of the CI selection: --share {config.getoption('share') % 6}")
