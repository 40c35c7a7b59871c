#!/usr/bin/env python3
"""Are the shops that new SPs are shown ready to sell? Judged by `mpss sp-conformance`, as they stand in the documents.

usage: sp_examples_peer.py MPSS

MPSS is the built program. For each of `docs/examples/shop.py` and `docs/examples/Shop.java` a sandbox is started as the
guide says, then the shop, then the judge. The library that the guide names is installed into a virtual environment of
its own; nothing is left behind.

Exit codes: 0 all as it must be, 1 something is not, 2 the command line cannot be used.
"""

import argparse
import os
import re
import socket
import subprocess
import sys

# The tree stays as it was.
sys.dont_write_bytecode = True

from play import Report, Wrong, dies_with_its_parent, play, until
from sp_conformance_peer import EVERY_CASE, RUN, Sandbox

LIBRARIES = {"http_message_signatures": "http-message-signatures==3.0.0"}
EXAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "examples")
SHOPS = {"shop.py": [sys.executable, "-B"], "Shop.java": ["java"]}
# An upper bound for the start of a shop; Java compiles it first. In s.
SOON = 60


def free_port():
    with socket.socket() as door:
        door.bind(("127.0.0.1", 0))
        return door.getsockname()[1]


def answers(port):
    with socket.socket() as caller:
        return caller.connect_ex(("127.0.0.1", port)) == 0


def judged(program, folder, shop):
    folder, port = os.path.join(folder, shop), free_port()
    os.mkdir(folder)
    sandbox = Sandbox(program, folder, f"http://127.0.0.1:{port}/notices")
    with open(os.path.join(folder, "shop.log"), "w+") as log:
        command = [*SHOPS[shop], os.path.join(EXAMPLES, shop), sandbox.ready_file]
        seller = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=dies_with_its_parent)
        try:
            until(f"{shop} listens", SOON, lambda: answers(port))
            judge = [program, "sp-conformance", "--sandbox", sandbox.ready["url"]]
            judge += ["--driver", f"http://127.0.0.1:{port}/driver", "--json", os.path.join(folder, "report.json")]
            done = subprocess.run(judge, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=RUN)
            passed = re.search(r"^ready: (\d+) of (\d+) cases passed", done.stdout, re.MULTILINE)
            if done.returncode or not passed or passed[1] != passed[2] or int(passed[2]) != len(EVERY_CASE):
                log.seek(0)
                raise Wrong(f"exit code {done.returncode}\n{done.stdout}{done.stderr}\n--- the shop:\n{log.read()[-2000:]}")
        finally:
            seller.kill()
            seller.wait()
            sandbox.end()
    with open(os.path.join(EXAMPLES, shop)) as file:
        lines = sum(1 for _ in file)
    return f"{passed[1]} of {passed[2]} cases, {lines} lines"


def run(arguments, folder):
    report = Report()
    for shop in SHOPS:
        report.line(shop, lambda: judged(arguments.mpss, folder, shop))
    return report.end()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("mpss")
    play(parser, parser.parse_args(), LIBRARIES, run)


if __name__ == "__main__":
    main()
