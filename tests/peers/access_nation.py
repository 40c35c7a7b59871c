"""A nation set up by docs/TLS.md, whose provinces know each other by the directory alone. Used by `access_peer.py`."""

import contextlib
import os
import time
from pathlib import Path

from access_client import SOON, Door, code_of, mpss
from play import expect, until
from tls_nation import AT_ROOT, DOOR, SETTINGS, Node, free_ports

CODES = ["00", "11", "44", "51"]


def nation(program):
    os.mkdir("nation")
    with contextlib.chdir("nation"), contextlib.ExitStack() as ending:
        return set_up(program, ending)


def set_up(program, ending):
    port, begun, typed = free_ports(8), time.monotonic(), []
    hosts = {code: [f"127.{int(code)}.1.{number}" for number in (1, 2, 3)] for code in CODES}
    nodes = {code: [Node(code, number, port) for number in (1, 2, 3)] for code in CODES}

    def run(line):
        typed.append(line)
        code, *said = mpss(program, line, "y\n" * len(CODES))
        expect(f"mpss {line}: {said}", code, 0)
        return said[0]

    def start(node, **more):
        node.start(program, {"MPSS__NATION__DIRECTORY_MS": "500"} | more)
        ending.callback(node.process.wait), ending.callback(node.process.kill)

    def stop(*codes):
        for node in sum((nodes[code] for code in codes), []):
            node.process.kill(), node.process.wait()

    def check_says(words):
        until(f"mpss check nation: {words}", SOON, lambda: words in " ".join(mpss(program, "check nation --config 44/node-1.toml")[1:]))

    Path("passphrase").write_text("correct horse battery staple\n")
    run(f"ca init --nation 中国电信 {AT_ROOT}")
    for code in CODES:
        run(f"init {code} --province {code} --port {port} --nodes {','.join(hosts[code])} --national {hosts['00'][0]}")
        Path(f"{code}.request").write_text(Path(f"{code}/tls/{code}.request").read_text())
    root = run(f"ca sign {' '.join(code + '.request' for code in CODES)} {AT_ROOT}").split()[-1]
    for code in CODES:
        for node, host in zip(nodes[code], hosts[code]):
            config = Path(node.config)
            config.write_text(config.read_text().replace("/etc/mpss", code).replace("/var/lib/mpss", host) + SETTINGS + DOOR)
        run(f"join nation {code}.answer --root {root} --config {nodes[code][0].config}")
        for node in nodes[code]:
            start(node)
    check_says("12 of 12 ways work")
    said = f"{len(typed)} commands, 12 starts, {time.monotonic() - begun:.0f} s until 12 of 12 ways work"

    at_11 = Door(f"https://{hosts['11'][0]}:{port}", "11", "root/root.pem")
    passed_on = at_11.ask("POST /v1/accounts/A20260101120000000-51-00001/freeze", None, {"payment_password": "739164"})
    expect("a request that 11 passes on to 51", code_of(passed_on), (404, "account_not_found"))
    stop("51")
    for node, host in zip(nodes["51"], hosts["51"]):
        start(node, MPSS__LISTEN__PEER=f"{host}:{port + 7}")
    check_says("12 of 12 ways work")
    run(f"ca revoke 51 --since 2024-01-01T00:00:00Z {AT_ROOT}")
    run("ca crl import root/revoked.crl --config 00/node-1.toml")
    nodes["00"][0].reload()
    check_says("6 of 12 ways fail")
    stop("00", "44")
    for node in nodes["44"]:
        start(node)
    check_says("10 of 12 ways fail")
    return said + "; 51 moves, and is revoked at 00 alone; 44 starts without 00 and still knows both"
