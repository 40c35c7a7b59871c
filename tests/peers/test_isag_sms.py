"""A day with a test ISAG that carries all SMS: SOAP 1.1 by the npm package soap.

The ISAG builds its server and clients from the WSDL that the nodes serve. It loses a fifth of its responses, is busy at
times, repeats receipts and inbound SMS, and omits some receipts. Every SMS in the province's audit must reach its handset
exactly once, and nothing else may.
"""

import pytest

from support.checks import CheckFailed, expect
from support.sms_day import SOURCE, Centre, Country, Subscriber, as_expected, open_shop, run_day, settle

SUBSCRIBERS = 63
NUMBER, SECRET = "35100144", "between-us"
# Shares of its answers that are lost, before and after it has taken the text, and what else it does.
BAD_DAY = {"lostBefore": 0.1, "lostAfter": 0.1, "busy": 0.03, "repeated": 0.15, "off": 0.4, "silent": 0.05}
GOOD_DAY = {"lostBefore": 0, "lostAfter": 0, "busy": 0}


@pytest.fixture(scope="module")
def country(mpss, workdir):
    with Centre("isag.js", NUMBER, SECRET) as centre:

        def settings(cluster, number):
            return {
                "smpp.receipt_overdue_ms": 12_000,
                "isag_texts.url": f"http://127.0.0.1:{centre.ports['sms']}/SendSms",
                "isag_texts.sp_number": NUMBER,
                "isag_texts.secret": SECRET,
                "isag_texts.source": SOURCE,
                "isag_texts.notify_url": f"http://{cluster.address(number)}/isag/services/SmsNotification",
                "isag_texts.answer_deadline_ms": 1_500,
            }

        with Country(mpss, workdir, centre, settings) as country:
            yield country


@pytest.fixture(scope="module")
def wsdl_loaded(country):
    country.centre.ask("PUT", "/nodes", {"urls": [f"http://{node}" for node in country.nodes]})


@pytest.fixture(scope="module")
def failing(country, subscribers):
    """A number whose handset accepts no SMS, with the content of its receipts."""
    country.centre.ask("PUT", "/failing", {"number": subscribers[5].msisdn})
    return {subscribers[5].msisdn: {"said": "DeliveryImpossible"}}


@pytest.fixture(scope="module")
def day(country, wsdl_loaded, subscribers, failing):
    country.centre.behaves(BAD_DAY)
    run_day(country, subscribers)


@pytest.fixture(scope="module")
def subscribers(country):
    product = open_shop(country)
    return [Subscriber(country, number, product) for number in range(1, SUBSCRIBERS + 1)]


@pytest.fixture(scope="module")
def seen(country, day):
    """What the gateway and its handsets have seen when every SMS has a final status."""
    country.centre.behaves(GOOD_DAY)
    return settle(country)


def test_isag_builds_server_and_clients_from_the_wsdl(wsdl_loaded):
    """The fixture fails if the ISAG cannot use the WSDL."""


def test_day_with_faults_and_a_killed_leader_completes(day):
    """The fixture checks each subscriber's steps."""


@pytest.mark.usefixtures("seen")
def test_every_sms_reaches_a_known_final_status(country):
    totals = country.totals()
    assert (totals["unknown"], totals["waiting"], totals["sending"], totals["sent"]) == (0, 0, 0, 0)


def test_isag_injected_every_fault_and_received_valid_requests(country, seen):
    counts = seen["counts"]
    for what in ("lostBefore", "lostAfter", "busy", "known", "receiptsAgain", "wordsAgain", "queries"):
        if not counts[what]:
            raise CheckFailed(f"the ISAG was too kind: {what} never happened")
    expect("headers that did not prove us", counts["wrongHeaders"], 0)
    expect("texts that it could not read", counts["refused"], 0)
    expect("our number", seen["senders"], [SOURCE])
    known = {f"http://{node}/isag/services/SmsNotification" for node in country.nodes}
    expect("endpoints that are no node's", set(seen["endpoints"]) - known, set())


def test_every_sms_in_the_audit_arrives_exactly_once(country, subscribers, failing, seen):
    listed = {}
    for one in subscribers:
        for text in country.audit(one.msisdn)["texts"]:
            wanted = "failed" if one.msisdn in failing else "delivered"
            expect(f"text {text['text_id']}", text["status"], wanted)
            if wanted == "failed":
                expect("the reason", text["reason"], failing[one.msisdn]["said"])
                continue
            [message] = text["messages"]
            if message["message_id"] in listed:
                raise CheckFailed(f"{message['message_id']} is listed twice")
            listed[message["message_id"]] = one.msisdn
    extra = []
    for msisdn, texts in seen["handsets"].items():
        for text in texts:
            names = [name for name in (text["id"], text["correlator"]) if listed.get(name) == msisdn]
            if len(names) != 1:
                extra.append((msisdn, text["correlator"]))
                continue
            del listed[names[0]]
    expect("texts on handsets that the audit does not have, or twice", extra, [])
    expect("texts of the audit that are on no handset", listed, {})


def test_handsets_show_the_expected_sms(subscribers, failing, seen):
    as_expected(subscribers, failing, seen)


def test_processes_exit_cleanly_on_sigterm(country):
    assert country.terminate_all() == {}
