"""CDR files through the deaths of leaders, and the same bytes again (accounting 9.2 and 9.3), with three processes of `mpss serve`."""

import collections
import concurrent.futures
import contextlib
import hashlib
import itertools
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import bank_peer
import read_cdr
from accounting.business import Province
from accounting.door import SOON, becomes, settles
from accounting.reconciling import differences
from play import Wrong, expect, until

RECORDS_MAX = 500
GOODS = "S20261120020000000-44-00000|G20261120021000000-44-00000|2|lottery|L|44|44|sms"
PAYMENT = "13300046201||2|wallet|400|0|O20261123074210120-44-00000|P20261123074210120-44-00000"
# The file of accounting 1.3.
SAMPLE = f"""H|MPSS-CDR|1|44|57|20261123|1041|1043|3|0|20261123091500+0800|20261123154212+0800|28
C|1041|60|20261123|20261123091500+0800|20261123091500+0800|13300046201||2|agent|10000|0|||U20261123011500120-44-00000||||||44|44||||||agent-17
C|1042|10|20261123|20261123154210+0800|20261123154210+0800|{PAYMENT}||{GOODS}|||||
C|1043|20|20261123|20261123154212+0800|20261123154210+0800|{PAYMENT}|V20261123074212003-44-00000|{GOODS}|||||sp_refused
T|3|400|10400|1185f1d30f537e1b4da4be0a49d4686d02881c7312e645030129cadfa73dd276
""".encode()
SAMPLE_SHA256 = "d1d84be619bd6dceeb19e681623dd0b60236596eacf4bc85ecfa4d4b474ed776"


class Processes(bank_peer.Province):
    """They elect soon, and let one subscriber ask often."""

    def settings(self, number, addresses):
        usual = super().settings(number, addresses).replace("[door]", "[door]\nsubscriber_requests_per_second = 100000\naddress_requests_per_second = 100000")
        return usual[: usual.index("heartbeat_ms")] + "heartbeat_ms = 100\nelection_min_ms = 600\nelection_max_ms = 1200\n"

    def serve(self, number):
        self.start(f"node-{number}", "serve", "--config", os.path.join(self.folder, f"node-{number}.toml"))

    def cdr_folder(self, number):
        return Path(self.folder, f"node-{number}", "cdr")


class Collector:
    """Billing at its most impatient: reads each name the moment it is there."""

    def __init__(self, folders):
        self.folders, self.read, self.unsound, self.ending = folders, set(), [], threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.ending.wait(0.002):
            self.look()
        self.look()

    def look(self):
        for path in (path for folder in self.folders for path in names(folder) if path not in self.read):
            self.read.add(path)
            try:
                expect("the name", path.name, read_cdr.read(path.read_bytes()).name)
            except (OSError, ValueError, Wrong) as why:
                self.unsound.append(f"{path}: {why}")

    def end(self):
        self.ending.set()
        self.thread.join()


def names(folder):
    with contextlib.suppress(FileNotFoundError):
        return [folder / name for name in sorted(os.listdir(folder)) if not name.startswith(".")]
    return []


def digests(folder):
    return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in names(folder)}


def play(report, arguments, folder):
    processes = Processes(arguments.mpss, tempfile.mkdtemp(dir=folder), "")
    try:
        province = Province("44", [f"http://{node}" for node in processes.nodes], f"http://{processes.sp}")
        files = report.line("2 files through leader deaths", lambda: leader_deaths(processes, province, arguments.seconds, arguments.kills))
        if files and 3 in arguments.only:
            report.line("3 again, byte for byte", lambda: again(processes, province, files[0]))
    finally:
        processes.end()


def leader_deaths(processes, province, seconds, kills):
    settles("the rules have accounting", lambda: province.must("GET /v1/cluster"), lambda seen: seen["state_version"] >= 8)
    policy = province.must("GET /v1/accounting-policy")
    province.change("/v1/accounting-policy", policy | {"version": policy["version"] + 1, "records_max": RECORDS_MAX})
    province.raise_ceilings()
    product, buyers = province.product(province.sp("shop"), 10), [province.subscriber(10_000_000) for _ in range(12)]
    collector, acknowledged, ending = Collector([processes.cdr_folder(number) for number in (1, 2, 3)]), [], threading.Event()

    def buy(buyer):
        while not ending.is_set():
            acknowledged.append(province.order(buyer, product))

    with concurrent.futures.ThreadPoolExecutor(len(buyers)) as pool:
        buying, begun = [pool.submit(buy, buyer) for buyer in buyers], time.monotonic()
        try:
            for kill in range(1, kills + 2):
                # At least a file's worth between two deaths, however slow the machine is.
                enough, due = len(acknowledged) + RECORDS_MAX, begun + seconds * kill / (kills + 1)
                until("purchases go on", seconds + SOON, lambda: any(one.done() for one in buying) or len(acknowledged) >= enough and time.monotonic() > due)
                if kill <= kills:
                    leader = settles("one leads", lambda: province.must("GET /v1/cluster"), lambda seen: seen.get("leader"))["leader"]
                    processes.stop(f"node-{leader}")
                    processes.serve(leader)
                    until(f"node {leader} is back", SOON, lambda: processes.is_ready(processes.nodes[leader - 1]))
        finally:
            ending.set()
        for one in buying:
            one.result()
    took = time.monotonic() - begun

    province.must("POST /v1/cdr-files/close", {"by": "mei"})
    files = settles("the last file", province.cdr_files, lambda files: files[-1].last >= len(acknowledged) + len(buyers))
    for number in (1, 2, 3):
        becomes(f"the folder of node {number}", lambda: digests(processes.cdr_folder(number)), {file.name: file.sha256 for file in files})
    collector.end()
    expect("files that the collector could not verify", collector.unsound, [])
    expect("the first file and record", (files[0].number, files[0].first), (1, 1))
    expect("records in a file that was ended by their number", {len(file.records) for file in files if file.reason == 3}, {RECORDS_MAX})
    charged = collections.Counter(cdr.order for file in files for cdr in file.records if cdr.type == "10")
    once = collections.Counter(set(acknowledged))
    expect("purchases without their one record, and records without a purchase", (once - charged, charged - once), ({}, {}))
    return files, (
        f"{len(acknowledged)} purchases in {took:.0f} s, {kills} leaders killed; files 1 to {len(files)} without a gap, the same on three nodes, each "
        f"purchase once; the collector read {len(collector.read)}, 0 that it could not verify"
    )


def again(processes, province, files):
    sample = read_cdr.read(SAMPLE)
    expect("the sample", (len(SAMPLE), sample.sha256, sample.name), (798, SAMPLE_SHA256, "CDR-44-20261123-0000000057.txt"))
    for damaged in itertools.chain((SAMPLE[:at] for at in range(len(SAMPLE))), (SAMPLE[:at] + b"~" + SAMPLE[at + 1 :] for at in range(len(SAMPLE)))):
        with contextlib.suppress(read_cdr.Unsound):
            read_cdr.read(damaged)
            raise Wrong(f"the reader takes {damaged!r}")
    # Without site packages, as billing would start it.
    alone = subprocess.run([sys.executable, "-IS", read_cdr.__file__, *names(processes.cdr_folder(1))], capture_output=True, text=True)
    expect(f"read_cdr.py {alone.stderr}", [line.split()[-1] for line in alone.stdout.splitlines()][: len(files)], [file.sha256 for file in files])

    wanted = {file.name: file.sha256 for file in files}.items()
    shutil.rmtree(processes.cdr_folder(1))
    settles("the deleted folder is as it was", lambda: digests(processes.cdr_folder(1)), lambda found: wanted <= found.items())
    replace(processes, province)
    settles("the new node has every file", lambda: digests(processes.cdr_folder(4)), lambda found: wanted <= found.items())

    file = files[0]
    rejected = [(cdr.number, "E01", "unknown number") for cdr in file.records[-3:]]
    line, forged = f"POST /v1/cdr-files/{file.number}/receipt?by=billing", file._replace(sha256=f"{int(file.sha256[0], 16) ^ 1:x}{file.sha256[1:]}")
    province.refuses("receipt_mismatch", line, read_cdr.receipt(forged, rejected), content_type="text/plain")
    expect("differences of a refused receipt", differences(province, "class=billing_rejected"), [])
    for _ in range(2):
        province.must(line, read_cdr.receipt(file, rejected), content_type="text/plain")
        becomes("billing_rejected", lambda: len(differences(province, "class=billing_rejected")), 3)
    return (
        f"the sample is {sample.sha256}; {len(files)} files verified, with the same SHA-256 in a folder that was deleted and on a new node; "
        "a receipt, sent twice: 3 billing_rejected; a digit of its hash changed: receipt_mismatch"
    )


def replace(processes, province):
    """Node 3 loses its disk, and node 4 takes its place."""
    processes.stop("node-3")
    shutil.rmtree(Path(processes.folder, "node-3"))
    with contextlib.ExitStack() as taken:
        public, peer, raft = (f"127.0.0.1:{taken.enter_context(socket.create_server(('127.0.0.1', 0))).getsockname()[1]}" for _ in range(3))
    settings = processes.settings(4, [""] * 3 + [public, "", "", peer, "", "", raft])
    Path(processes.folder, "node-4.toml").touch(0o600)
    Path(processes.folder, "node-4.toml").write_text(re.sub(r"\[founders\.\d\]\n.*\n.*\n", "", settings))
    processes.serve(4)
    province.urls.pop()
    learner = {"change": "add_learner", "node": 4, "raft_address": raft, "http_url": f"http://{public}"}
    for change in (learner, {"change": "change_voters", "voters": [1, 2, 4]}):
        settles(change["change"], lambda: province.ask("POST /v1/cluster/members", change), lambda answer: answer.status < 300)
