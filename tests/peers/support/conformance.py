"""The cases of `mpss sandbox conformance`, and a run of all of them."""

import re
import socket

from support.processes import FIRST_PORT, Process, Sandbox, reserve_network, run

# Timeout of one run of all cases, in seconds.
SUITE_TIMEOUT = 1_200

WEBHOOK_CASES = "accepted resent response-lost several cancel unknown-members next-key"
FORGERY_CASES = "unsigned body key unknown-key old target digest-not-covered no-digest replayed"
REQUEST_CASES = "charge response-lost deferred node-crash refund reversal events signed nonces unique-ids"


def cases(group, names):
    return [f"{group}-{name}" for name in names.split()]


ALL_CASES = cases("webhook", WEBHOOK_CASES) + cases("forged", FORGERY_CASES) + cases("request", REQUEST_CASES)
# Cases of level "should": an SP may fail them and still pass the suite.
OPTIONAL_CASES = {"forged-replayed"}


def accepts_connections(address):
    with socket.socket() as client:
        return client.connect_ex(address) == 0


def expect_every_case_passes(mpss, workdir, *shop_command):
    """Runs the suite against an example shop, whose last argument is the ready file of a new sandbox."""
    host = f"{reserve_network()}.1"
    url = f"http://{host}:{FIRST_PORT}"
    with (
        Sandbox(mpss, workdir, f"{url}/webhooks") as sandbox,
        Process([*shop_command, sandbox.ready_file], sandbox.directory / "shop.log") as shop,
    ):
        shop.wait_for("the shop listens", lambda: accepts_connections((host, FIRST_PORT)))
        output = run(mpss, "sandbox", "conformance", sandbox.ready["url"], "--driver", f"{url}/driver", timeout=SUITE_TIMEOUT)
    assert re.search(f"^ready: {len(ALL_CASES)} of {len(ALL_CASES)} cases passed", output, re.MULTILINE), output
