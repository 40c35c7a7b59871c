"""The example shops in docs/examples pass `mpss sp-conformance` unchanged."""

import re
import socket
import sys
from pathlib import Path

import pytest

from support.conformance import ALL_CASES, SUITE_TIMEOUT
from support.processes import FIRST_PORT, Process, Sandbox, reserve_network, run

EXAMPLES = Path(__file__).resolve().parents[2] / "docs" / "examples"
INTERPRETERS = {"shop.py": sys.executable, "Shop.java": "java"}


def accepts_connections(address):
    with socket.socket() as client:
        return client.connect_ex(address) == 0


@pytest.mark.parametrize("example", INTERPRETERS)
def test_example_shop_passes_every_case(mpss, workdir, example):
    host = f"{reserve_network()}.1"
    url = f"http://{host}:{FIRST_PORT}"
    with (
        Sandbox(mpss, workdir, f"{url}/webhooks") as sandbox,
        Process([INTERPRETERS[example], EXAMPLES / example, sandbox.ready_file], sandbox.directory / "shop.log") as shop,
    ):
        shop.wait_for(f"{example} listens", lambda: accepts_connections((host, FIRST_PORT)))
        output = run(mpss, "sp-conformance", "--sandbox", sandbox.ready["url"], "--driver", f"{url}/driver", timeout=SUITE_TIMEOUT)
    assert re.search(f"^ready: {len(ALL_CASES)} of {len(ALL_CASES)} cases passed", output, re.MULTILINE), output
