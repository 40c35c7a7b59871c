"""A day with a test ISAG that carries all SMS: SOAP 1.1 by the npm package soap.

The ISAG builds its server and clients from the WSDL that the nodes serve. It loses a fifth of its responses, is busy at
times, repeats receipts and inbound SMS, and omits some receipts. Every SMS in the province's audit must reach its handset
exactly once, and nothing else may.
"""

import pytest

from support.checks import CheckFailed, expect
from support.sms_day import SOURCE, SmsGateway, SmsCluster, Subscriber, expect_handsets, create_products, run_day, drain

SUBSCRIBERS = 63
NUMBER, SECRET = "35100144", "between-us-0123456789ab"
# Probability of each fault. A response can be lost before or after the ISAG has accepted the SMS.
FAULTS = {"lostBefore": 0.1, "lostAfter": 0.1, "busy": 0.03, "repeated": 0.15, "off": 0.4, "silent": 0.05}
NO_FAULTS = {"lostBefore": 0, "lostAfter": 0, "busy": 0}


@pytest.fixture(scope="module")
def cluster(mpss, workdir):
    with SmsGateway("isag.js", NUMBER, SECRET) as gateway:

        def settings(cluster, number):
            return {
                "smpp.receipt_overdue_ms": 12_000,
                "isag_sms.url": f"http://127.0.0.1:{gateway.ports['sms']}/SendSms",
                "isag_sms.sp_number": NUMBER,
                "isag_sms.secret": SECRET,
                "isag_sms.source": SOURCE,
                "isag_sms.notify_url": f"http://{cluster.address(number)}/isag/services/SmsNotification",
                "isag_sms.response_timeout_ms": 1_500,
            }

        with SmsCluster(mpss, workdir, gateway, settings) as cluster:
            yield cluster


@pytest.fixture(scope="module")
def wsdl_loaded(cluster):
    cluster.gateway.request("PUT", "/nodes", {"urls": [f"http://{node}" for node in cluster.nodes]})


@pytest.fixture(scope="module")
def failing(cluster, subscribers):
    """A number whose handset accepts no SMS, with the content of its receipts."""
    cluster.gateway.request("PUT", "/failing", {"number": subscribers[5].msisdn})
    return {subscribers[5].msisdn: {"reason": "DeliveryImpossible"}}


@pytest.fixture(scope="module")
def day(cluster, wsdl_loaded, subscribers, failing):
    cluster.gateway.set_faults(FAULTS)
    run_day(cluster, subscribers)


@pytest.fixture(scope="module")
def subscribers(cluster):
    product = create_products(cluster)
    return [Subscriber(cluster, number, product) for number in range(1, SUBSCRIBERS + 1)]


@pytest.fixture(scope="module")
def gateway_state(cluster, day):
    """The state of the gateway and its handsets once every SMS has a final status."""
    cluster.gateway.set_faults(NO_FAULTS)
    return drain(cluster)


def test_isag_builds_server_and_clients_from_the_wsdl(wsdl_loaded):
    """The fixture fails if the ISAG cannot use the WSDL."""


def test_day_with_faults_and_a_killed_leader_completes(day):
    """The fixture checks each subscriber's steps."""


@pytest.mark.usefixtures("gateway_state")
def test_every_sms_reaches_a_known_final_status(cluster):
    totals = cluster.totals()
    assert (totals["unknown"], totals["waiting"], totals["sending"], totals["sent"]) == (0, 0, 0, 0)


def test_isag_injected_every_fault_and_received_valid_requests(cluster, gateway_state):
    counts = gateway_state["counts"]
    for what in ("lostBefore", "lostAfter", "busy", "known", "receiptsAgain", "inboundAgain", "queries"):
        if not counts[what]:
            raise CheckFailed(f"the ISAG never injected the fault {what}")
    expect("requests that failed authentication", counts["wrongHeaders"], 0)
    expect("malformed SMS requests", counts["refused"], 0)
    expect("the sender number", gateway_state["senders"], [SOURCE])
    known = {f"http://{node}/isag/services/SmsNotification" for node in cluster.nodes}
    expect("receipt endpoints that belong to no node", set(gateway_state["endpoints"]) - known, set())


def test_every_sms_in_the_audit_arrives_exactly_once(cluster, subscribers, failing, gateway_state):
    listed = {}
    for one in subscribers:
        for sms in cluster.audit(one.msisdn)["sms"]:
            expected = "failed" if one.msisdn in failing else "delivered"
            expect(f"SMS {sms['sms_id']}", sms["status"], expected)
            if expected == "failed":
                expect("the reason", sms["reason"], failing[one.msisdn]["reason"])
                continue
            [message] = sms["messages"]
            if message["message_id"] in listed:
                raise CheckFailed(f"{message['message_id']} is listed twice")
            listed[message["message_id"]] = one.msisdn
    extra = []
    for msisdn, messages in gateway_state["handsets"].items():
        for sms in messages:
            names = [name for name in (sms["id"], sms["correlator"]) if listed.get(name) == msisdn]
            if len(names) != 1:
                extra.append((msisdn, sms["correlator"]))
                continue
            del listed[names[0]]
    expect("SMS on handsets that are duplicated or not in the audit", extra, [])
    expect("SMS in the audit that are on no handset", listed, {})


def test_handsets_show_the_expected_sms(subscribers, failing, gateway_state):
    expect_handsets(subscribers, failing, gateway_state)


def test_processes_exit_cleanly_on_sigterm(cluster):
    assert cluster.terminate_all() == {}
