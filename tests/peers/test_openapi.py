"""The HTTP API against its OpenAPI document, tested by schemathesis.

Each operation receives requests that the document allows and requests that it forbids. No response may be a server
error or differ from the document, valid requests must not be refused for their form, and invalid ones must be.

The operations are divided into six shares, each tested in a new country. The CI selection tests the share that
`--share` names; `-m full` tests all six.
"""

import json
import os
import re
import secrets
import subprocess
from pathlib import Path

import pytest

from support.checks import TIMEOUT, until
from support.nation import PASSWORD, SERVING, Nation

SHARES = 6
SEED = 1
# Operations that affect the others run last: first policies, the blocklist and the number plan, then cluster membership.
RULES = "^/v1/(.*policy|policy-file.*|blocklist.*|number-plan.*|port-files|sps/[^/]*/(suspend|resume|grade)|provinces/.*|sms/inbound)$"
CLUSTER = "^/v1/cluster/.*$"
CHECKS = [
    "no_server_error",
    "valid_request_is_accepted",
    "refusal_has_code",
    "status_code_conformance",
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
    "negative_data_rejection",
    "missing_required_header",
    "unsupported_method",
    "allow_header_conformance",
]


def admit_company(nation, contact, member):
    """Admits a corporate customer with a payer account and one member, and returns the ids of the first two."""
    licence = {"kind": "business_licence", "number": "A-1", "file": "licence.pdf", "valid_until": "2099-12-31"}
    mandate = {"bank": "示例银行", "account_number": "440100067890", "reference": "TS-1"}
    company = {"name": "示例物流", "kind": "enterprise", "credit_code": "91440101MA59000022", "contact_msisdn": contact}
    customer = nation.request_ok("POST", "/v1/corporate-customers", company | {"documents": [licence], "mandate": mandate})["corporate_id"]
    path = f"/v1/corporate-customers/{customer}"
    until("the bank confirms the mandate", TIMEOUT, lambda: nation.request_ok("GET", path)["status"] == "active")
    terms = {"name": "总部", "monthly_limit": "5000.00", "credit_line": "5000.00"}
    payer = nation.request_ok("POST", f"{path}/payer-accounts", terms)["payer_id"]
    nation.request_ok("PUT", f"{path}/members/{member}", {"payer_id": payer, "rule": "full", "consent": "signed"})
    return customer, payer


def prepare(nation):
    """Creates the test data, and returns its ids and keys for the hooks."""
    ids = {}

    def record_ids(*identities):
        for identity in identities:
            ids.setdefault(identity[0], []).append(identity)

    numbers = nation.numbers_of("44", 4) + nation.numbers_of("51", 2)
    for msisdn in numbers:
        home = "44" if msisdn in numbers[:4] else "51"
        opened = nation.request_ok("POST", "/v1/accounts", {"msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD}, home)
        record_ids(opened["account_id"])
        path = f"/v1/accounts/{opened['account_id']}/top-ups"
        top_up = nation.request_ok("POST", path, {"method": "cash", "amount": "900.00"}, home)
        record_ids(top_up["top_up_id"])
    sp = nation.request_ok(
        "POST",
        "/v1/sps",
        {"name": "Open Data", "webhook_url": f"{nation.urls['simulators']['sp']}/sps/openapi/webhooks"},
    )
    record_ids(sp["sp_id"])
    for work_order in ({"kind": "merchant", "sp_id": sp["sp_id"]}, {"kind": "complaint", "msisdn": numbers[0]}):
        record_ids(nation.request_ok("POST", "/v1/work-orders", work_order | {"text": "a request"})["work_order_id"])
    secret = secrets.token_hex(32)
    key = {"key_id": "openapi", "algorithm": "hmac-sha256", "secret": secret}
    key_id = nation.request_ok("POST", f"/v1/sps/{sp['sp_id']}/keys", key)["signature_key_id"]
    pool = {"direction": "in", "amount": "500.00"}
    nation.request_ok("POST", f"/v1/sps/{sp['sp_id']}/prize-pool", pool)
    for application, scope in [
        ("lottery", "local"),
        ("lottery", "roaming"),
        ("shopping", "local"),
        ("ticketing", "local"),
    ]:
        product = nation.request_ok(
            "POST",
            "/v1/products",
            {
                "sp_id": sp["sp_id"],
                "title": f"{application} {scope}",
                "application": application,
                "scope": scope,
                "price": "1.00",
            },
        )["product_id"]
        nation.request_ok("POST", f"/v1/products/{product}/review", {"decision": "approve"})
        nation.request_ok("POST", f"/v1/products/{product}/publish", {})
        record_ids(product)
        for buyer in numbers[4:] if scope == "roaming" else numbers[:2]:
            order = {
                "msisdn": buyer,
                "product_id": product,
                "quantity": 1,
                "payment_password": PASSWORD,
                "channel": "app",
            }
            if application == "shopping":
                order |= {
                    "recipient_name": "王芳",
                    "recipient_phone": "02088886666",
                    "recipient_address": "五山路381号",
                }
            record_ids(nation.request_ok("POST", "/v1/orders", order)["order_id"])
    transfer = {
        "payer_msisdn": numbers[0],
        "payee_msisdn": numbers[-1],
        "amount": "1.00",
        "payment_password": PASSWORD,
    }
    record_ids(nation.request_ok("POST", "/v1/transfers", transfer)["transfer_id"])
    record_ids(*admit_company(nation, numbers[0], member=numbers[3]))
    return {
        "numbers": numbers,
        "identities": ids,
        "password": PASSWORD,
        "sp_key_id": key_id,
        "sp_secret": secret,
        "partner_keys": {partner: list(nation.urls["inbound_keys"][partner].values()) for partner in ("bank", "ismp", "upp")},
        "provinces": ["00", *nation.urls["provinces"]],
    }


def pytest_generate_tests(metafunc):
    chosen = metafunc.config.getoption("share") % SHARES
    shares = [pytest.param(chosen, id=f"share{chosen}")]
    shares += [pytest.param(share, id=f"full{share}", marks=pytest.mark.full) for share in range(SHARES)]
    metafunc.parametrize("share", shares, indirect=True, scope="module")


@pytest.fixture(scope="module")
def share(request):
    return request.param


@pytest.fixture(scope="module")
def nation(mpss, workdir, share):
    """A country with accounts, an SP, products, orders and a company, so that some generated requests succeed."""
    with Nation(mpss, workdir) as nation:
        (nation.directory / "prepared.json").write_text(json.dumps(prepare(nation)))
        yield nation


@pytest.fixture(scope="module")
def operations(nation, share):
    """Method and path of the operations of this share."""
    paths = nation.request_ok("GET", "/openapi.json")["paths"]
    return [(method.upper(), path) for path in sorted(paths) for method in sorted(paths[path])][share::SHARES]


def part_of(path):
    return "cluster" if re.search(CLUSTER, path) else "rules" if re.search(RULES, path) else "business"


@pytest.mark.parametrize("part", ["business", "rules", "cluster"])
def test_responses_conform_to_the_document(pytestconfig, nation, operations, part):
    names = [f"{method} {path}" for method, path in operations if part_of(path) == part]
    if not names:
        pytest.skip("this share has no such operation")
    command = ["schemathesis", "--no-color", "run", f"{nation.urls['provinces'][SERVING][0]}/openapi.json"]
    command += ["--checks", ",".join(CHECKS), "--phases", "examples,coverage,fuzzing", "--warnings", "off"]
    command += ["--max-examples", str(pytestconfig.getoption("examples")), "--seed", str(SEED), "--continue-on-failure"]
    command += ["--generation-database", "none", "--request-timeout", "90", "--suppress-health-check", "too_slow"]
    command += [f"--include-name={name}" for name in names]
    environment = os.environ | {
        "SCHEMATHESIS_HOOKS": "support.openapi_hooks",
        "PYTHONPATH": str(Path(__file__).parent),
        "PYTHONHASHSEED": "0",
        "OPENAPI_PEER_PREPARED": str(nation.directory / "prepared.json"),
    }
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, cwd=nation.directory, env=environment)
    print("\n".join(line[:2_000] for line in done.stdout.splitlines())[-60_000:], done.stderr)
    nation.check_running()
    assert done.returncode == 0
    assert f"Tested: {len(names)}\n" in done.stdout
    assert "Test cases:" in done.stdout
