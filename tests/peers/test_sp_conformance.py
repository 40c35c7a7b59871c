"""`mpss sandbox conformance` against an SP whose signatures are made and verified by http-message-signatures.

A correct SP must pass every case. An SP with a flaw must fail the cases about that flaw, and no others.
"""

import datetime
import http.client
import json
import os
import secrets
import subprocess
import threading
import typing

import pytest

from support.checks import TIMEOUT, CheckFailed, expect, json_server
from support.conformance import ALL_CASES, FORGERY_CASES, SUITE_TIMEOUT, OPTIONAL_CASES, cases
from support.processes import Sandbox
from support.signatures import COVERED, Message, KeyResolver, algorithms

WEBHOOK_PATH, DRIVER_PATH = "/webhooks", "/driver"
# The components and parameters that every platform signature must have, and its maximum age.
COVERED_BY_PLATFORM, PARAMETERS = COVERED[:4], {"created", "keyid", "alg", "nonce"}
AGE_MAX = datetime.timedelta(minutes=5)
# The members of a webhook. Only `RejectsUnknownMembers` checks them.
KNOWN_MEMBERS = set(
    "webhook_id event_number kind order_id sp_id product_id title application quantity amount bill_number draw_id "
    "recipient serving_province msisdn_masked deliver_by".split()
)
# Statuses after which the request is retried.
RETRYABLE = (429, 503, 504)
# The backoff without a Retry-After header, and the maximum with one, in seconds.
BACKOFF, BACKOFF_MAX = 0.3, 5
# Timeout of one response, in seconds.
RESPONSE_TIMEOUT = 20
EVENTS_IN_A_PAGE = 2

# --- The SP -------------------------------------------------------------------------------------------------


class SignedRequest(typing.NamedTuple):
    """A signed request and its body."""

    message: Message
    content: bytes | None


class Sp:
    """A correct SP: its webhook handler and its requests to the platform. Each flawed SP overrides one method."""

    def __init__(self, ready):
        self.key, self.node = ready["key"], ready["url"].removeprefix("http://")
        self.platform_keys = ready["platform_keys"]
        self.lock, self.reading, self.stopped = threading.Lock(), threading.Lock(), threading.Event()
        self.nonces, self.delivered, self.cancelled = set(), set(), set()
        self.last_event = 0
        self.workers, self.refused, self.errors = [], [], []

    def stop(self):
        """Stops retrying requests, and waits for the workers."""
        self.stopped.set()
        for worker in self.workers:
            worker.join(RESPONSE_TIMEOUT)

    # Webhooks from the platform.

    def handle_webhook(self, target, headers, body):
        with self.lock:
            try:
                self.verify_signature(target, headers, body)
            except Exception as error:
                self.refused.append(repr(error))
                return 401, {}
            try:
                results = [self.process(webhook) for webhook in json.loads(body)["webhooks"]]
            except (ValueError, KeyError, TypeError) as error:
                self.refused.append(repr(error))
                return 400, {}
        return 200, {"results": results}

    def verify_signature(self, target, headers, body):
        """Raises unless the platform signed this request recently, for this URL, with a new nonce."""
        from http_message_signatures import HTTPMessageVerifier

        keys = KeyResolver(public=self.trusted_keys())
        verifier = HTTPMessageVerifier(signature_algorithm=algorithms()["ed25519"], key_resolver=keys)
        message = Message("POST", target, headers)
        [signature] = verifier.verify(message, max_age=AGE_MAX, require_components=COVERED_BY_PLATFORM)
        expect("missing signature parameters", PARAMETERS - signature.parameters.keys(), set())
        self.verify_digest(signature, body)
        if signature.nonce in self.nonces:
            raise CheckFailed(f"the nonce {signature.nonce} is reused")
        self.nonces.add(signature.nonce)

    def trusted_keys(self):
        """Returns the platform's public keys by id."""
        from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

        return {
            key["key_id"]: Ed25519PublicKey.from_public_bytes(bytes.fromhex(key["public_key"])) for key in self.platform_keys
        }

    def verify_digest(self, signature, body):
        """Raises unless the body is the one whose digest was signed."""
        from http_message_signatures import HTTPMessageVerifier

        if not HTTPMessageVerifier.content_digest_class.verify_components(signature.covered_components, body):
            raise CheckFailed("no digest of the body was signed")

    def process(self, webhook):
        """Processes a webhook idempotently, and returns its result."""
        order, kind = webhook["order_id"], webhook["kind"]
        accepted = kind == "cancel" or (kind == "deliver" and (order in self.delivered or order not in self.cancelled))
        if accepted:
            (self.cancelled if kind == "cancel" else self.delivered).add(order)
        return {"order_id": order, "result": "accepted" if accepted else "refused"}

    # Tasks from the conformance suite.

    def handle_task(self, task):
        tasks = {
            "charge": self.charge,
            "refund": self.refund,
            "reversal": self.reverse,
            "read_events": self.read_events,
        }
        if task["task"] not in tasks:
            return 400, {}
        worker = threading.Thread(target=self.run_task, args=(tasks[task["task"]], task), daemon=True)
        self.workers.append(worker)
        worker.start()
        return 202, {}

    def run_task(self, handler, task):
        try:
            handler(task)
        except Exception as error:
            self.errors.append(f"{task}: {error}")

    def charge(self, task):
        self.request("POST", "/v1/sp/charges", {name: task[name] for name in ("msisdn", "product_id", "quantity")})

    def refund(self, task):
        body = {"amount": task["amount"], "reason": "not as it was described"}
        self.request("POST", f"/v1/sp/orders/{task['order_id']}/refunds", body)

    def reverse(self, task):
        self.request("POST", f"/v1/sp/orders/{task['order_id']}/reversal", {"reason": "sold out"})

    def read_events(self, _):
        """Reads all events after the last known number, page by page."""
        with self.reading:
            while True:
                page = self.request("GET", f"/v1/sp/events?after={self.last_event}&limit={EVENTS_IN_A_PAGE}")
                if not page["events"]:
                    return
                self.last_event = page["events"][-1]["number"]

    # Requests to the platform.

    def request(self, method, path, body=None):
        """Sends a request, retrying until the response is final."""
        content = None if body is None else json.dumps(body).encode()
        request = self.signed(method, f"http://{self.node}{path}", content, new_request_id())
        while True:
            response, backoff = self.send(request)
            if response:
                break
            if self.stopped.wait(backoff):
                raise CheckFailed(f"{method} {path} had no final response when the SP stopped")
            request = self.prepare_retry(request)
        status, result = response
        if not 200 <= status < 300:
            raise CheckFailed(f"{method} {path}: {status} {result}")
        return result

    def prepare_retry(self, request):
        """Returns the same request with a new signature."""
        message, content = request
        return self.signed(message.method, message.url, content, message.headers.get("Idempotency-Key"))

    def signed(self, method, url, content, request_id):
        from http_message_signatures import HTTPMessageSigner

        headers, covered = {}, COVERED[:2]
        if content is not None:
            headers, covered = {"Content-Type": "application/json", "Idempotency-Key": request_id}, COVERED
        message = Message(method, url, headers)
        signer = HTTPMessageSigner(
            signature_algorithm=algorithms()[self.key["algorithm"]],
            key_resolver=KeyResolver(private=bytes.fromhex(self.key["secret"])),
        )
        signer.sign(
            message,
            key_id=self.key["key_id"],
            nonce=secrets.token_urlsafe(18),
            label="sp",
            covered_component_ids=covered,
            body=content,
        )
        return SignedRequest(message, content)

    def send(self, request):
        """Returns (response, 0) for a final response, or else (None, backoff in seconds)."""
        message, content = request
        connection = http.client.HTTPConnection(self.node, timeout=RESPONSE_TIMEOUT)
        try:
            connection.request(message.method, message.url.split(self.node, 1)[1], content, message.headers)
            response = connection.getresponse()
            if response.status in RETRYABLE:
                retry_after = response.getheader("Retry-After", "")
                return None, min(int(retry_after), BACKOFF_MAX) if retry_after.isdecimal() else BACKOFF
            return (response.status, json.loads(response.read() or b"null")), 0
        except (OSError, http.client.HTTPException, ValueError):
            return None, BACKOFF
        finally:
            connection.close()


def new_request_id():
    return f"conformance-peer-{secrets.token_hex(12)}"


# --- SPs with a flaw ----------------------------------------------------------------------------------------


class SkipsSignatureCheck(Sp):
    """Accepts every webhook without verifying it."""

    def verify_signature(self, *_):
        pass


class SkipsDigestCheck(Sp):
    """Does not verify the digest of the body."""

    def verify_digest(self, *_):
        pass


class RetriesWithNewRequestId(Sp):
    """Retries with a new idempotency key."""

    def prepare_retry(self, request):
        return self.signed(request.message.method, request.message.url, request.content, new_request_id())


class ReusesNonce(Sp):
    """Retries with the same nonce."""

    def prepare_retry(self, request):
        return request


class TrustsOneKey(Sp):
    """Trusts only the platform key that currently signs."""

    def __init__(self, ready):
        super().__init__(ready)
        self.platform_keys = [key for key in self.platform_keys if key["status"] == "signs"]


class RejectsUnknownMembers(Sp):
    """Rejects webhooks with unknown members."""

    def process(self, webhook):
        if unknown := webhook.keys() - KNOWN_MEMBERS:
            raise ValueError(f"unknown members {sorted(unknown)}")
        return super().process(webhook)


class IgnoresEvents(Sp):
    """Never reads events."""

    def read_events(self, _):
        pass


# --- The SP's HTTP server -----------------------------------------------------------------------------------


class SpServer:
    """Receives webhooks and driver tasks, and passes them to the SP under test."""

    def __init__(self):
        self.sp = None
        self.url = json_server(self.handle)

    def handle(self, url, headers, body):
        if self.sp is None:
            return 503, {}
        if url == self.url + DRIVER_PATH:
            return self.sp.handle_task(json.loads(body))
        return self.sp.handle_webhook(url, headers, body)


# --- The conformance suite ----------------------------------------------------------------------------------


class Expectation(typing.NamedTuple):
    """An SP, the cases to run against it, and those that it must not pass."""

    sp: type[Sp]
    timeout: int
    only: list[str]
    not_passed: set[str] = frozenset()
    # Cases that may pass or fail.
    either: set[str] = frozenset()
    # The result of the cases in `not_passed`, if only one is possible.
    result: str | None = None


CORRECT = Expectation(Sp, TIMEOUT, ALL_CASES)


def flawed(sp, not_passed, others, timeout=60, **options):
    return Expectation(sp, timeout, [*others.split(), *not_passed, *options.get("either", ())], set(not_passed), **options)


FLAWED = [
    flawed(SkipsSignatureCheck, cases("forged", FORGERY_CASES), "webhook-accepted webhook-resent request-charge"),
    flawed(SkipsDigestCheck, ["forged-body"], "webhook-accepted forged-unsigned forged-key forged-no-digest"),
    flawed(
        RetriesWithNewRequestId,
        cases("request", "response-lost deferred node-crash refund"),
        "webhook-accepted request-charge request-signed",
    ),
    flawed(ReusesNonce, ["request-nonces"], "webhook-accepted request-charge", either={"request-response-lost", "request-deferred"}),
    flawed(TrustsOneKey, ["webhook-next-key"], "webhook-accepted webhook-resent request-charge"),
    flawed(RejectsUnknownMembers, ["webhook-unknown-members"], "webhook-accepted webhook-several webhook-cancel"),
    # The suite waits for this flaw until its timeout.
    flawed(IgnoresEvents, ["request-events"], "webhook-accepted request-charge", timeout=15, result="not_observed"),
]


class Report(typing.NamedTuple):
    """The exit code, case results and output of `mpss sandbox conformance`."""

    code: int
    cases: dict
    text: str


def run_conformance(binary, sandbox, server, expected, directory):
    """Runs `mpss sandbox conformance` against the SP behind `server`."""
    json_path, html_path = (os.path.join(directory, f"{expected.sp.__name__}.{kind}") for kind in ("json", "html"))
    command = [binary, "sandbox", "conformance", sandbox.ready["url"], "--driver", server.url + DRIVER_PATH]
    command += ["--json-report", json_path, "--report", html_path, "--timeout", f"{expected.timeout}s"]
    if expected is not CORRECT:
        command += ["--only", ",".join(expected.only)]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=SUITE_TIMEOUT)
    if not os.path.exists(json_path):
        raise CheckFailed(f"no report, exit code {done.returncode}\n{done.stdout}{done.stderr}")
    with open(json_path) as file:
        results = {case["id"]: case for case in json.load(file)["cases"]}
    with open(html_path) as file:
        expect("the start of the HTML report", file.read(15).lower(), "<!doctype html>")
    return Report(done.returncode, results, done.stdout)


def check_report(expected, report):
    """Raises unless the report matches the expectation."""
    missing = set(expected.only) - report.cases.keys()
    expect("cases that are not in the report", missing, set())
    levels = {name: report.cases[name]["level"] for name in expected.only}
    expect("levels", levels, {name: "should" if name in OPTIONAL_CASES else "must" for name in expected.only})
    not_passed = {name for name in expected.only if report.cases[name]["result"] != "passed"}
    if unexpected := (not_passed ^ expected.not_passed) - expected.either:
        details = "".join(
            f"\n  {name}: {case['result']}, {case['evidence']}"
            for name, case in report.cases.items()
            if name in unexpected
        )
        raise CheckFailed(f"unexpected results (exit code {report.code}):{details}")
    if expected.result:
        results = {name: report.cases[name]["result"] for name in expected.not_passed}
        expect("results of the cases not passed", results, dict.fromkeys(expected.not_passed, expected.result))
    expect("the exit code", report.code, 1 if not_passed - OPTIONAL_CASES else 0)


@pytest.fixture(scope="module")
def server():
    return SpServer()


@pytest.fixture(scope="module")
def sandbox(mpss, workdir, server):
    with Sandbox(mpss, workdir, server.url + WEBHOOK_PATH) as sandbox:
        yield sandbox


@pytest.fixture
def run_suite(mpss, workdir, sandbox, server):
    """A function that connects an SP to the sandbox and returns the conformance report."""

    def run(expected):
        server.sp = expected.sp(sandbox.ready)
        try:
            return run_conformance(mpss, sandbox, server, expected, workdir)
        finally:
            server.sp.stop()
            # pytest shows this if the test fails.
            print(*server.sp.refused[-20:], *server.sp.errors[-20:], sep="\n")

    return run


def test_correct_sp_passes_every_case(run_suite):
    report = run_suite(CORRECT)
    assert sorted(report.cases) == sorted(ALL_CASES)
    check_report(CORRECT, report)


@pytest.mark.parametrize("expected", FLAWED, ids=lambda expected: expected.sp.__name__)
def test_flawed_sp_fails_only_the_cases_of_its_flaw(run_suite, expected):
    check_report(expected, run_suite(expected))
