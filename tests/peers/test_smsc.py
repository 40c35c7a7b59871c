"""A day with a test SMSC, over SMPP 3.4 (npm package smpp) and over SMGP 3.0.3 (support/smsc_smgp.js).

The SMSC loses a fifth of its responses, drops the connection, throttles, and repeats receipts and inbound SMS. Over SMPP,
every SMS in the province's audit must reach its handset exactly once, and nothing else may. SMGP cannot cancel or query a
message, so there an SMS may be lost. The audit must then say so, and no SMS may arrive twice.
"""

import collections

import pytest

from support.checks import TIMEOUT, CheckFailed, expect, until
from support.cluster import MEMBERS
from support.sms_day import PASSWORD, SOURCE, SmsGateway, SmsCluster, Subscriber, expect_handsets, create_products, run_day, drain

SYSTEM_ID, SECRET = "mpss44", "secret08"
ACCOUNTS = {
    "smpp": {"smpp.system_id": SYSTEM_ID, "smpp.password": SECRET},
    "smgp": {
        "smgp.client_id": SYSTEM_ID,
        "smgp.secret": SECRET,
        "smgp.service_id": "MPSS",
        "smgp.enterprise_code": "12345678",
        "smgp.give_up_ms": 1_000,
        # No message is resent, so short waits cannot cause a duplicate.
        "smpp.receipt_wait_ms": 1_000,
        "smpp.response_timeout_ms": 1_000,
    },
}
# The SMGP day is shorter, so its rarer faults are made more frequent, and its slow messages faster.
OVERRIDES = {"smpp": {}, "smgp": {"throttled": 0.1, "slowMs": 3_000, "againMs": 400, "dropEveryMs": 4_000}}
# Probability of each fault, and times in ms. A response can be lost before or after the SMSC has accepted the message.
FAULTS = {
    "lostBefore": 0.1,
    "lostAfter": 0.1,
    "throttled": 0.03,
    "slow": 0.01,
    "slowMs": 12_000,
    "repeated": 0.15,
    "dropEveryMs": 9_000,
}
NO_FAULTS = {"lostBefore": 0, "lostAfter": 0, "throttled": 0, "slow": 0, "dropEveryMs": 0}


@pytest.fixture(scope="module", params=["smpp-63", "smgp-21", pytest.param("smpp-210", marks=pytest.mark.full)])
def variant(request):
    """The protocol and the number of subscribers."""
    protocol, count = request.param.split("-")
    return protocol, int(count)


@pytest.fixture(scope="module")
def protocol(variant):
    return variant[0]


@pytest.fixture(scope="module")
def cluster(mpss, workdir, protocol):
    with SmsGateway("smsc.js", protocol, SYSTEM_ID, SECRET, SOURCE) as gateway:
        settings = {
            f"{protocol}.address": f"127.0.0.1:{gateway.ports['smsc']}",
            "smpp.binds": 1,
            "smpp.source": SOURCE,
            "smpp.source_extension_digits": 1,
            "smpp.response_timeout_ms": 1_500,
            "smpp.enquire_link_ms": 1_000,
            "smpp.reconnect_min_ms": 100,
            "smpp.reconnect_max_ms": 1_000,
            "smpp.receipt_overdue_ms": 20_000,
        } | ACCOUNTS[protocol]
        with SmsCluster(mpss, workdir, gateway, lambda *_: settings) as cluster:
            until("the connection is bound", TIMEOUT, lambda: gateway.state()["bound"] == 1)
            yield cluster


@pytest.fixture(scope="module")
def failing(cluster, subscribers):
    """Numbers whose handsets accept no SMS, with the content of their receipts."""
    failing = {
        subscribers[5].msisdn: {"state": "UNDELIVERABLE", "error": "069", "reason": "UNDELIV 069"},
        subscribers[12].msisdn: {"state": "EXPIRED", "error": "000", "reason": "EXPIRED"},
    }
    for msisdn, receipt in failing.items():
        cluster.gateway.request("PUT", "/failing", {"number": msisdn} | receipt)
    return failing


@pytest.fixture(scope="module")
def day(cluster, protocol, subscribers, failing):
    cluster.gateway.set_faults(FAULTS | OVERRIDES[protocol])
    run_day(cluster, subscribers)
    until("the SMSC has dropped the connection", TIMEOUT, lambda: cluster.gateway.state()["counts"]["dropped"])


@pytest.fixture(scope="module")
def subscribers(cluster, variant):
    (protocol, count), product = variant, create_products(cluster)
    is_smgp = protocol == "smgp"
    return [Subscriber(cluster, number, product, loses_sms=is_smgp, has_inbound_ids=is_smgp) for number in range(1, count + 1)]


@pytest.fixture(scope="module")
def gateway_state(cluster, day):
    """The state of the gateway and its handsets once every SMS has a final status."""
    cluster.gateway.set_faults(NO_FAULTS)
    # A message with the status unknown may still be on its way.
    until("the SMSC has no undelivered message", TIMEOUT, lambda: "ENROUTE" not in cluster.gateway.state()["states"])
    return drain(cluster)


def test_day_with_faults_and_a_killed_leader_completes(day):
    """The fixture checks each subscriber's steps."""


@pytest.mark.usefixtures("gateway_state")
def test_every_sms_reaches_a_final_status_that_is_unknown_only_over_smgp(cluster, protocol):
    totals = cluster.totals()
    assert (totals["waiting"], totals["sending"], totals["sent"]) == (0, 0, 0)
    assert (totals["unknown"] > 0) == (protocol == "smgp")
    assert totals["delivered"] > totals["unknown"]


def test_smsc_injected_every_fault_and_received_valid_requests(protocol, gateway_state):
    counts = gateway_state["counts"]
    for what in ("lostBefore", "lostAfter", "throttled", "dropped", "receiptsAgain", "inboundAgain", *(["cancels"] if protocol == "smpp" else [])):
        if not counts[what]:
            raise CheckFailed(f"the SMSC never injected the fault {what}")
    expect("broken rules of the protocol", gateway_state["violations"], [])
    arrived = [message for messages in gateway_state["handsets"].values() for message in messages]
    expect("encodings", {message["coding"] for message in arrived}, {"smpp": {0, 8}, "smgp": {8, 15}}[protocol])
    expect("messages that request no receipt", gateway_state["withoutReceiptRequest"], 0)
    expect("validity periods in hours", gateway_state["validityHours"], [24])
    expect("the sender numbers", sorted(gateway_state["sources"]), [f"{SOURCE}{digit}" for digit in range(10)])
    expect("refused binds", counts["wrongBinds"], 0)


def test_only_the_leader_is_connected(cluster, gateway_state):
    # The SMSC may briefly count a broken connection as open.
    if gateway_state["counts"]["boundAtOnceMax"] > 2:
        raise CheckFailed(f"{gateway_state['counts']['boundAtOnceMax']} connections at once")
    until("one connection is bound", TIMEOUT, lambda: cluster.gateway.state()["bound"] == 1)


@pytest.mark.usefixtures("gateway_state")
def test_metrics_count_one_session_on_the_leader_and_none_elsewhere(cluster):
    def sessions(number):
        lines = cluster.request_once(cluster.address(number), "GET", "/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("mpss_smsc_binds"))

    running = [number for number in MEMBERS if number in cluster.processes]
    until("only the leader counts a session", TIMEOUT, lambda: {number: count for number in running if (count := sessions(number))} == {cluster.leader(): 1})


def test_every_delivered_sms_in_the_audit_arrives_exactly_once(cluster, subscribers, failing, gateway_state):
    listed, arrived, unknown = {}, {}, collections.Counter()
    sent = {message["id"] for messages in gateway_state["handsets"].values() for message in messages}
    for one in subscribers:
        for sms in cluster.audit(one.msisdn)["sms"]:
            expected = "failed" if one.msisdn in failing else "delivered"
            parts = [message["status"] for message in sms["messages"]]
            unknown[one.msisdn] += parts.count("unknown")
            # After an unknown part the others are not sent, even if its receipt arrives later.
            if not (one.loses_sms and {"unknown", "waiting"} & set(parts)):
                expect(f"SMS {sms['sms_id']}", sms["status"], expected)
                if expected == "failed":
                    expect("the reason", sms["reason"], failing[one.msisdn]["reason"])
            for message in sms["messages"]:
                if message["status"] == "delivered":
                    # If the response was lost, the audit has the id in the receipt's decimal form.
                    id = message["message_id"]
                    id = id if id in sent else f"{int(id):08x}"
                    if id in listed:
                        raise CheckFailed(f"message {id} is listed twice")
                    listed[id] = one.msisdn
    for msisdn, messages in gateway_state["handsets"].items():
        for message in messages:
            if message["id"] in arrived:
                raise CheckFailed(f"message {message['id']} arrived twice")
            arrived[message["id"]] = msisdn
    extra = {id: msisdn for id, msisdn in arrived.items() if listed.get(id) != msisdn}
    missing = {id: msisdn for id, msisdn in listed.items() if arrived.get(id) != msisdn}
    expect("messages on handsets that are not in the audit", dict(collections.Counter(extra.values()) - unknown), {})
    expect("messages in the audit that are on no handset", missing, {})
    unanswered = {message["id"] for messages in gateway_state["handsets"].values() for message in messages if "unanswered" in message}
    assert unanswered & set(listed), "no receipt has resolved a lost response"


def test_handsets_show_the_expected_sms(subscribers, failing, gateway_state):
    expect_handsets(subscribers, failing, gateway_state)


@pytest.mark.usefixtures("gateway_state")
def test_command_cut_by_a_segment_boundary_is_executed(cluster):
    one = Subscriber(cluster, 9999, None)
    # A segment has 67 characters, so the first one ends inside the password.
    one.send_sms(f"开通 {PASSWORD}".rjust(71))
    one.expect_sms("opening code", "opening instruction")
    one.send_sms(f"验证 {one.read_code('opening code')} {PASSWORD}".rjust(71))
    one.status("active")


def test_processes_exit_cleanly_on_sigterm(cluster, protocol):
    if protocol == "smgp":
        # Only the leader has a session, and stopping the whole group takes seconds.
        assert cluster.processes[cluster.leader()].terminate() == 0
    else:
        assert cluster.terminate_all() == {}
