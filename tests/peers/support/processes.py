"""Child processes, and loopback addresses for the servers among them."""

import contextlib
import errno
import itertools
import json
import os
import re
import socket
import subprocess
import tempfile
from pathlib import Path

from support.checks import TIMEOUT, CheckFailed, until

# Ports from here on are free on a reserved network, and are below the range of ephemeral ports.
FIRST_PORT = 20_000
reservations = []


def reserve_network():
    """Returns a prefix such as "127.77.3" whose addresses no other test uses until this process exits.

    A node's ports therefore stay available while the node is down, even if several test runs share the machine. The
    reservation is a socket bound to the network's address 254.
    """
    for second in range(77, 87):
        for third in range(256):
            reservation = socket.socket()
            try:
                reservation.bind((f"127.{second}.{third}.254", FIRST_PORT))
            except OSError as error:
                reservation.close()
                if error.errno != errno.EADDRINUSE:
                    raise
            else:
                reservations.append(reservation)
                return f"127.{second}.{third}"
    raise CheckFailed("no free loopback network")


class Process:
    """A child process with a log file. Start it from the main thread: Linux kills it when the starting thread exits."""

    def __init__(self, command, log, env=None, cwd=None):
        self.log = Path(log).absolute()
        with open(self.log, "ab") as output:
            self.child = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env=os.environ | (env or {}),
                cwd=cwd,
            )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def check_running(self):
        if self.child.poll() is not None:
            raise CheckFailed(f"exit code {self.child.returncode}; {self.log} ends with:\n{self.log.read_text(errors='replace')[-2000:]}")

    def wait_for(self, what, condition, seconds=TIMEOUT):
        """Like `until`, but fails as soon as the process has exited."""
        return until(what, seconds, lambda: self.check_running() or condition())

    def read_ready_file(self, path, seconds=TIMEOUT):
        """Waits for the JSON file that the process writes when it is ready."""

        def read():
            with contextlib.suppress(FileNotFoundError, ValueError):
                return json.loads(Path(path).read_text())

        return self.wait_for(f"{path} is written", read, seconds)

    def memory_bytes(self, field="VmRSS"):
        """Returns a figure of /proc/PID/status, such as the peak `VmHWM`, or 0 after the process has exited."""
        with contextlib.suppress(OSError):
            if found := re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{self.child.pid}/status").read_text()):
                return int(found[1]) << 10
        return 0

    def kill(self):
        self.child.kill()
        self.child.wait()

    def terminate(self):
        """Sends SIGTERM and returns the exit code."""
        self.child.terminate()
        try:
            return self.child.wait(TIMEOUT)
        finally:
            self.kill()


class AllInOne(Process):
    """`mpss demo` or `mpss sandbox`, started at a fixed business time. `ready` is the content of its ready file."""

    def __init__(self, mpss, directory, command, *arguments, starts_at="2026-11-23T09:00:00+08:00"):
        self.binary, self.directory, self.ready_file = mpss, directory, directory / "ready.json"
        line = [mpss, command, "--starts-at", starts_at, "--ready-file", self.ready_file, *arguments]
        super().__init__(line, directory / f"{command}.log", {"TMPDIR": str(directory)}, directory)
        try:
            self.ready = self.read_ready_file(self.ready_file)
        except BaseException:
            self.kill()
            raise


class Sandbox(AllInOne):
    """`mpss sandbox`, sending its webhooks to `webhook_url`."""

    def __init__(self, mpss, parent, webhook_url):
        super().__init__(mpss, Path(tempfile.mkdtemp(prefix="sandbox-", dir=parent)), "sandbox", "--webhook-url", webhook_url)


class DemoProcess(AllInOne):
    """`mpss demo`: the national platform and three provinces in one process, with their files in `data`."""

    SETTINGS = {
        # Twelve nodes fill their first segments with zeros when they start.
        "replication.segment_bytes": 1 << 20,
        # The machine may stall, and all callers have one address. No test of a demo is about these limits.
        "replication.heartbeat_ms": 500,
        "replication.election_min_ms": 3_000,
        "replication.election_max_ms": 4_000,
        "replication.propose_timeout_ms": 10_000,
        "http.address_requests_per_second": 100_000,
        "http.caller_changes_max": 100_000_000,
        "http.subscriber_requests_per_second": 100_000,
        "http.address_failures_max": 100_000,
        "http.address_connections_max": 1_024,
        "http.request_timeout_ms": 60_000,
        "dispatch.attempt_timeout_ms": 20_000,
        "dispatch.payment_timeout_ms": 50_000,
    }

    def __init__(self, mpss, parent, *arguments, settings=None, **options):
        directory = Path(tempfile.mkdtemp(prefix="demo-", dir=parent))
        arguments += tuple(f"--set={line}" for line in toml_lines(self.SETTINGS | (settings or {})))
        if "--secure" in arguments:
            # This mode takes no --data-dir, and so always chooses its own ports.
            super().__init__(mpss, directory, "demo", *arguments, **options)
            self.data = Path(self.ready["ca"]).parent.parent
        else:
            self.data = directory / "nation"
            self.write_addresses()
            super().__init__(mpss, directory, "demo", "--data-dir", self.data, *arguments, **options)

    def write_addresses(self):
        """Writes the file in which a demo keeps its addresses between runs, so that it uses a reserved network."""
        host, provinces = f"{reserve_network()}.1", (0, 11, 44, 51)
        ports = itertools.count(FIRST_PORT, 10)  # The simulators have ten consecutive ports, and each node has eight.
        names = [f"{province:02}-{number}" for province in provinces for number in (1, 2, 3)]
        content = {"seed": "peers", "simulators": f"{host}:{next(ports)}", "nodes": {name: f"{host}:{next(ports)}" for name in names}}
        self.data.mkdir()
        (self.data / "cluster.json").write_text(json.dumps(content))


def toml_lines(settings):
    """Lines of TOML for a mapping from dotted keys to strings and numbers."""
    return [f"{key} = {json.dumps(value)}" for key, value in settings.items()]


def run(*command, stdin="", codes=(0,), cwd=None, timeout=TIMEOUT):
    """Runs a command that must exit with one of `codes`, and returns its standard output and standard error."""
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=timeout, cwd=cwd)
    if done.returncode not in codes:
        raise CheckFailed(f"{' '.join(map(str, command))}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout + done.stderr
