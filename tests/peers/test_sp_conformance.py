"""`mpss sp-conformance` against an SP whose signatures are made and verified by http-message-signatures.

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
from support.conformance import EVERY_CASE, FORGED, RUN, SHOULD, cases
from support.processes import Sandbox
from support.signatures import COVERED, Message, OneKey, algorithms

NOTICES, DRIVER = "/notices", "/driver"
# What the platform has to cover, and to say, in each signature; and how old one may be.
COVERED_BY_PLATFORM, PARAMETERS = COVERED[:4], {"created", "keyid", "alg", "nonce"}
AGE_MAX = datetime.timedelta(minutes=5)
# What a notice may have; only an SP that stumbles over others looks at it.
KNOWN_MEMBERS = set(
    "notice_id event_number kind order_id sp_id product_id title application quantity amount bill_number draw_id "
    "recipient serving_province msisdn_masked deliver_by".split()
)
# Not an answer for good: to be asked again.
ASK_AGAIN = (429, 503, 504)
# The pause before that, when the platform names none, and the longest that it may name; in s.
PAUSE, PAUSE_MAX = 0.3, 5
# Timeout of one response, in seconds.
ANSWER = 20
EVENTS_IN_A_PAGE = 2

# --- The SP -------------------------------------------------------------------------------------------------


class Asked(typing.NamedTuple):
    """A signed request, and what it carries."""

    message: Message
    content: bytes | None


class Sp:
    """A good SP. What it does at its own door and what it asks of the platform; flaws replace one method."""

    def __init__(self, ready):
        self.key, self.node = ready["key"], ready["url"].removeprefix("http://")
        self.shown = ready["platform_keys"]
        self.lock, self.reading, self.ended = threading.Lock(), threading.Lock(), threading.Event()
        self.nonces, self.delivered, self.cancelled = set(), set(), set()
        self.last_event = 0
        self.works, self.refused, self.faults = [], [], []

    def end(self):
        """Nothing is asked any more after this."""
        self.ended.set()
        for work in self.works:
            work.join(ANSWER)

    # Told by the platform.

    def told(self, target, headers, body):
        with self.lock:
            try:
                self.prove(target, headers, body)
            except Exception as fault:
                self.refused.append(repr(fault))
                return 401, {}
            try:
                answers = [self.taken(notice) for notice in json.loads(body)["notices"]]
            except (ValueError, KeyError, TypeError) as fault:
                self.refused.append(repr(fault))
                return 400, {}
        return 200, {"answers": answers}

    def prove(self, target, headers, body):
        """Raises unless the platform signed this, just now, for this door, and for the first time."""
        from http_message_signatures import HTTPMessageVerifier

        keys = OneKey(public=self.trusted())
        verifier = HTTPMessageVerifier(signature_algorithm=algorithms()["ed25519"], key_resolver=keys)
        message = Message("POST", target, headers)
        [signature] = verifier.verify(message, max_age=AGE_MAX, require_components=COVERED_BY_PLATFORM)
        expect("parameters that lack", PARAMETERS - signature.parameters.keys(), set())
        self.compare(signature, body)
        if signature.nonce in self.nonces:
            raise CheckFailed(f"the nonce {signature.nonce} has come before")
        self.nonces.add(signature.nonce)

    def trusted(self):
        """The platform's keys, by their names."""
        from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

        return {
            key["key_id"]: Ed25519PublicKey.from_public_bytes(bytes.fromhex(key["public_key"])) for key in self.shown
        }

    def compare(self, signature, body):
        """Raises unless the body is the one whose digest was signed."""
        from http_message_signatures import HTTPMessageVerifier

        if not HTTPMessageVerifier.content_digest_class.verify_components(signature.covered_components, body):
            raise CheckFailed("no digest of the body was signed")

    def taken(self, notice):
        """Does what a notice says, once; the answer."""
        order, kind = notice["order_id"], notice["kind"]
        well = kind == "cancel" or (kind == "deliver" and (order in self.delivered or order not in self.cancelled))
        if well:
            (self.cancelled if kind == "cancel" else self.delivered).add(order)
        return {"order_id": order, "result": "accepted" if well else "refused"}

    # Driven by the one that judges.

    def driven(self, task):
        tasks = {
            "charge": self.charge,
            "refund": self.refund,
            "reversal": self.reverse,
            "read_events": self.read_events,
        }
        if task["task"] not in tasks:
            return 400, {}
        work = threading.Thread(target=self.work, args=(tasks[task["task"]], task), daemon=True)
        self.works.append(work)
        work.start()
        return 202, {}

    def work(self, does, task):
        try:
            does(task)
        except Exception as fault:
            self.faults.append(f"{task}: {fault}")

    def charge(self, task):
        self.ask("POST", "/v1/sp/charges", {name: task[name] for name in ("msisdn", "product_id", "quantity")})

    def refund(self, task):
        body = {"amount": task["amount"], "reason": "not as it was described"}
        self.ask("POST", f"/v1/sp/orders/{task['order_id']}/refunds", body)

    def reverse(self, task):
        self.ask("POST", f"/v1/sp/orders/{task['order_id']}/reversal", {"reason": "sold out"})

    def read_events(self, _):
        """Everything behind the last number that is known, page by page."""
        with self.reading:
            while True:
                page = self.ask("GET", f"/v1/sp/events?after={self.last_event}&limit={EVENTS_IN_A_PAGE}")
                if not page["events"]:
                    return
                self.last_event = page["events"][-1]["number"]

    # Asked of the platform.

    def ask(self, method, path, body=None):
        """Asks until there is an answer for good."""
        content = None if body is None else json.dumps(body).encode()
        asked = self.signed(method, f"http://{self.node}{path}", content, new_request_id())
        while True:
            answer, pause = self.send(asked)
            if answer:
                break
            if self.ended.wait(pause):
                raise CheckFailed(f"{method} {path} has no answer in the end")
            asked = self.again(asked)
        status, told = answer
        if not 200 <= status < 300:
            raise CheckFailed(f"{method} {path}: {status} {told}")
        return told

    def again(self, asked):
        """The same request, signed anew."""
        message, content = asked
        return self.signed(message.method, message.url, content, message.headers.get("Idempotency-Key"))

    def signed(self, method, url, content, request_id):
        from http_message_signatures import HTTPMessageSigner

        headers, covered = {}, COVERED[:2]
        if content is not None:
            headers, covered = {"Content-Type": "application/json", "Idempotency-Key": request_id}, COVERED
        message = Message(method, url, headers)
        signer = HTTPMessageSigner(
            signature_algorithm=algorithms()[self.key["algorithm"]],
            key_resolver=OneKey(private=bytes.fromhex(self.key["secret"])),
        )
        signer.sign(
            message,
            key_id=self.key["key_id"],
            nonce=secrets.token_urlsafe(18),
            label="sp",
            covered_component_ids=covered,
            body=content,
        )
        return Asked(message, content)

    def send(self, asked):
        """The answer and no pause; or no answer, and the pause before it is asked for again."""
        message, content = asked
        connection = http.client.HTTPConnection(self.node, timeout=ANSWER)
        try:
            connection.request(message.method, message.url.split(self.node, 1)[1], content, message.headers)
            answer = connection.getresponse()
            if answer.status in ASK_AGAIN:
                named = answer.getheader("Retry-After", "")
                return None, min(int(named), PAUSE_MAX) if named.isdecimal() else PAUSE
            return (answer.status, json.loads(answer.read() or b"null")), 0
        except (OSError, http.client.HTTPException, ValueError):
            return None, PAUSE
        finally:
            connection.close()


def new_request_id():
    return f"conformance-peer-{secrets.token_hex(12)}"


# --- SPs with a flaw ----------------------------------------------------------------------------------------


class Credulous(Sp):
    """believes every notice"""

    def prove(self, *_):
        pass


class Careless(Sp):
    """does not look at the body"""

    def compare(self, *_):
        pass


class Forgetful(Sp):
    """asks again under a new request id"""

    def again(self, asked):
        return self.signed(asked.message.method, asked.message.url, asked.content, new_request_id())


class Lazy(Sp):
    """uses a nonce twice"""

    def again(self, asked):
        return asked


class Unprepared(Sp):
    """knows one platform key only"""

    def __init__(self, ready):
        super().__init__(ready)
        self.shown = [key for key in self.shown if key["status"] == "signs"]


class Stubborn(Sp):
    """stumbles over members it does not know"""

    def taken(self, notice):
        if unknown := notice.keys() - KNOWN_MEMBERS:
            raise ValueError(f"what is {sorted(unknown)}?")
        return super().taken(notice)


class Deaf(Sp):
    """forgets to read events"""

    def read_events(self, _):
        pass


# --- The SP's own door --------------------------------------------------------------------------------------


class Door:
    """Where the SP is told and driven. One SP after the other stands behind it."""

    def __init__(self):
        self.sp = None
        self.url = json_server(self.answer)

    def answer(self, url, headers, body):
        if self.sp is None:
            return 503, {}
        if url == self.url + DRIVER:
            return self.sp.driven(json.loads(body))
        return self.sp.told(url, headers, body)


# --- The program under test ---------------------------------------------------------------------------------


class Expectation(typing.NamedTuple):
    """An SP that is judged, the cases it is judged by, and those that it must not pass."""

    sp: type[Sp]
    patience: int
    only: list[str]
    not_passed: set[str] = frozenset()
    # It may pass these or not.
    either: set[str] = frozenset()
    # Why those are not passed, when there is but one way.
    verdict: str | None = None


GOOD = Expectation(Sp, TIMEOUT, EVERY_CASE)


def flawed(sp, not_passed, others, patience=60, **how):
    return Expectation(sp, patience, [*others.split(), *not_passed, *how.get("either", ())], set(not_passed), **how)


FLAWED = [
    flawed(Credulous, cases("forged", FORGED), "told-accepted told-again asked-charge"),
    flawed(Careless, ["forged-body"], "told-accepted forged-unsigned forged-key forged-no-digest"),
    flawed(
        Forgetful,
        cases("asked", "answer-lost not-now over-a-crash refund"),
        "told-accepted asked-charge asked-signed",
    ),
    flawed(Lazy, ["asked-nonces"], "told-accepted asked-charge", either={"asked-answer-lost", "asked-not-now"}),
    flawed(Unprepared, ["told-next-key"], "told-accepted told-again asked-charge"),
    flawed(Stubborn, ["told-unknown-members"], "told-accepted told-several told-cancel"),
    # The suite waits for this flaw until its timeout.
    flawed(Deaf, ["asked-events"], "told-accepted asked-charge", patience=15, verdict="not_shown"),
]


class Judgement(typing.NamedTuple):
    """What the program under test says of an SP."""

    code: int
    cases: dict
    text: str


def conform(program, sandbox, door, expected, folder):
    """Has the SP behind the door judged."""
    told, shown = (os.path.join(folder, f"{expected.sp.__name__}.{kind}") for kind in ("json", "html"))
    command = [program, "sp-conformance", "--sandbox", sandbox.ready["url"], "--driver", door.url + DRIVER]
    command += ["--json", told, "--html", shown, "--patience-s", str(expected.patience)]
    if expected is not GOOD:
        command += ["--only", ",".join(expected.only)]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=RUN)
    if not os.path.exists(told):
        raise CheckFailed(f"no report, exit code {done.returncode}\n{done.stdout}{done.stderr}")
    with open(told) as file:
        judged = {case["id"]: case for case in json.load(file)["cases"]}
    with open(shown) as file:
        expect("how the page begins", file.read(15).lower(), "<!doctype html>")
    return Judgement(done.returncode, judged, done.stdout)


def judge(expected, judgement):
    """Raises unless the judgement is the one that this SP deserves."""
    lacking = set(expected.only) - judgement.cases.keys()
    expect("cases that are not in the report", lacking, set())
    levels = {name: judgement.cases[name]["level"] for name in expected.only}
    expect("levels", levels, {name: "should" if name in SHOULD else "must" for name in expected.only})
    not_passed = {name for name in expected.only if judgement.cases[name]["verdict"] != "passed"}
    if otherwise := (not_passed ^ expected.not_passed) - expected.either:
        seen = "".join(
            f"\n  {name}: {case['verdict']}, {case['seen']}"
            for name, case in judgement.cases.items()
            if name in otherwise
        )
        raise CheckFailed(f"judged otherwise (exit code {judgement.code}):{seen}")
    if expected.verdict:
        verdicts = {name: judgement.cases[name]["verdict"] for name in expected.not_passed}
        expect("why they are not passed", verdicts, dict.fromkeys(expected.not_passed, expected.verdict))
    expect("the exit code", judgement.code, 1 if not_passed - SHOULD else 0)


@pytest.fixture(scope="module")
def door():
    return Door()


@pytest.fixture(scope="module")
def sandbox(mpss, workdir, door):
    with Sandbox(mpss, workdir, door.url + NOTICES) as sandbox:
        yield sandbox


@pytest.fixture
def run_suite(mpss, workdir, sandbox, door):
    """A function that connects an SP to the sandbox and returns the conformance report."""

    def run(expected):
        door.sp = expected.sp(sandbox.ready)
        try:
            return conform(mpss, sandbox, door, expected, workdir)
        finally:
            door.sp.end()
            # pytest shows this if the test fails.
            print(*door.sp.refused[-20:], *door.sp.faults[-20:], sep="\n")

    return run


def test_correct_sp_passes_every_case(run_suite):
    report = run_suite(GOOD)
    assert sorted(report.cases) == sorted(EVERY_CASE)
    judge(GOOD, report)


@pytest.mark.parametrize("expected", FLAWED, ids=lambda expected: expected.sp.__name__)
def test_flawed_sp_fails_only_the_cases_of_its_flaw(run_suite, expected):
    judge(expected, run_suite(expected))
