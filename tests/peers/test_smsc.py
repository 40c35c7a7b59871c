"""A day with a test SMSC: SMPP 3.4 by the npm package smpp.

The centre loses a fifth of its responses, drops the connection, throttles, and repeats receipts and inbound SMS. Every
SMS in the province's audit must reach its handset exactly once, and nothing else may.
"""

import pytest

from support.checks import TIMEOUT, CheckFailed, expect, until
from support.sms_day import SOURCE, Centre, Country, Subscriber, as_expected, open_shop, run_day, settle

SYSTEM_ID, SECRET = "mpss44", "secret08"
# Shares of the centre's answers that are lost, before and after it has taken the message, and what else it does.
BAD_DAY = {
    "lostBefore": 0.1,
    "lostAfter": 0.1,
    "throttled": 0.03,
    "slow": 0.01,
    "slowMs": 12_000,
    "repeated": 0.15,
    "dropEveryMs": 9_000,
}
GOOD_DAY = {"lostBefore": 0, "lostAfter": 0, "throttled": 0, "slow": 0, "dropEveryMs": 0}


@pytest.fixture(scope="module", params=[63, pytest.param(210, marks=pytest.mark.full)])
def subscriber_count(request):
    return request.param


@pytest.fixture(scope="module")
def country(mpss, workdir, subscriber_count):
    with Centre("smsc.js", SYSTEM_ID, SECRET, SOURCE) as centre:
        settings = {
            "smpp.address": f"127.0.0.1:{centre.ports['smpp']}",
            "smpp.system_id": SYSTEM_ID,
            "smpp.password": SECRET,
            "smpp.source": SOURCE,
            "smpp.source_extension_digits": 1,
            "smpp.answer_deadline_ms": 1_500,
            "smpp.enquire_link_ms": 1_000,
            "smpp.reconnect_min_ms": 100,
            "smpp.reconnect_max_ms": 1_000,
            "smpp.receipt_overdue_ms": 20_000,
        }
        with Country(mpss, workdir, centre, lambda *_: settings) as country:
            until("the connection is bound", TIMEOUT, lambda: centre.seen()["bound"] == 1)
            yield country


@pytest.fixture(scope="module")
def failing(country, subscribers):
    """Numbers whose handsets accept no SMS, with the content of their receipts."""
    failing = {
        subscribers[5].msisdn: {"state": "UNDELIVERABLE", "error": "069", "said": "UNDELIV 069"},
        subscribers[12].msisdn: {"state": "EXPIRED", "error": "000", "said": "EXPIRED"},
    }
    for msisdn, receipt in failing.items():
        country.centre.ask("PUT", "/failing", {"number": msisdn} | receipt)
    return failing


@pytest.fixture(scope="module")
def day(country, subscribers, failing):
    country.centre.behaves(BAD_DAY)
    run_day(country, subscribers)
    until("the centre has dropped the connection", TIMEOUT, lambda: country.centre.seen()["counts"]["dropped"])


@pytest.fixture(scope="module")
def subscribers(country, subscriber_count):
    product = open_shop(country)
    return [Subscriber(country, number, product) for number in range(1, subscriber_count + 1)]


@pytest.fixture(scope="module")
def seen(country, day):
    """What the gateway and its handsets have seen when every SMS has a final status."""
    country.centre.behaves(GOOD_DAY)
    return settle(country)


def test_day_with_faults_and_a_killed_leader_completes(day):
    """The fixture checks each subscriber's steps."""


@pytest.mark.usefixtures("seen")
def test_every_sms_reaches_a_known_final_status(country):
    totals = country.totals()
    assert (totals["unknown"], totals["waiting"], totals["sending"], totals["sent"]) == (0, 0, 0, 0)


def test_centre_injected_every_fault_and_received_valid_requests(seen):
    counts = seen["counts"]
    for what in ("lostBefore", "lostAfter", "throttled", "dropped", "receiptsAgain", "wordsAgain", "cancels"):
        if not counts[what]:
            raise CheckFailed(f"the centre was too kind: {what} never happened")
    expect("messages without a receipt asked for", seen["unasked"], 0)
    expect("hours for which messages are worth being delivered", seen["validityHours"], [24])
    expect("other numbers of ours", sorted(seen["sources"]), [f"{SOURCE}{digit}" for digit in range(10)])
    expect("refused binds", counts["wrongBinds"], 0)


def test_only_the_leader_is_connected(country, seen):
    # One that was cut off may be seen as open for a moment by the centre.
    if seen["counts"]["boundAtOnceMax"] > 2:
        raise CheckFailed(f"{seen['counts']['boundAtOnceMax']} lines at once")
    until("one connection is bound", TIMEOUT, lambda: country.centre.seen()["bound"] == 1)


def test_every_sms_in_the_audit_arrives_exactly_once(country, subscribers, failing, seen):
    listed, arrived = {}, {}
    sent = {message["id"] for messages in seen["handsets"].values() for message in messages}
    for one in subscribers:
        for text in country.audit(one.msisdn)["texts"]:
            wanted = "failed" if one.msisdn in failing else "delivered"
            expect(f"text {text['text_id']}", text["status"], wanted)
            if wanted == "failed":
                expect("the reason", text["reason"], failing[one.msisdn]["said"])
            for message in text["messages"]:
                if message["status"] == "delivered":
                    # Where the answer was lost, the audit has the id as the receipt writes it.
                    id = message["message_id"]
                    id = id if id in sent else f"{int(id):08x}"
                    if id in listed:
                        raise CheckFailed(f"message {id} is listed twice")
                    listed[id] = one.msisdn
    for msisdn, messages in seen["handsets"].items():
        for message in messages:
            if message["id"] in arrived:
                raise CheckFailed(f"message {message['id']} arrived twice")
            arrived[message["id"]] = msisdn
    extra = {id: msisdn for id, msisdn in arrived.items() if listed.get(id) != msisdn}
    missing = {id: msisdn for id, msisdn in listed.items() if arrived.get(id) != msisdn}
    expect("messages on handsets that the audit does not have", extra, {})
    expect("messages of the audit that are on no handset", missing, {})


def test_handsets_show_the_expected_sms(subscribers, failing, seen):
    as_expected(subscribers, failing, seen)


def test_processes_exit_cleanly_on_sigterm(country):
    assert country.terminate_all() == {}
