"""Payments at a test bank host built on pyiso8583, by a province of three nodes.

The bank's ledger is compared with the province's, and tshark dissects every message. The scenarios run concurrently,
each with its own card, because most of them wait for the node's fixed bank timeout of 20 s.
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import re
import socket
import struct

import iso8583
import pytest

from support.bank_host import (
    ACQUIRER,
    BANK,
    FIRST_DAY,
    HANG_UP,
    LATE,
    LOST,
    MERCHANT,
    INITIAL_BALANCE,
    OTHER_AMOUNT,
    SILENT,
    TERMINAL,
    TOO_SLOW,
    TWICE,
    WITHHELD,
    LockedBank,
    framed,
)
from support.checks import TIMEOUT, CheckFailed, expect, fen, until, yuan
from support.cluster import BANK_KEY, Cluster
from support.iso8583_tools import skipped_by_tshark, tshark_fields, specification

CATEGORY = "4814"
PASSWORD = "482913"
PRICE = 1230
SP = "peer-sp"
# Idle time before an echo test. It is shorter than in production so that echo tests occur during the run.
ECHO_INTERVAL_MS = 4_000
# Seconds from a request to its reversal. The node times out shortly before 20 s, and retries a call after 40 s.
BEFORE_TIMEOUT, AFTER_TIMEOUT = (0, 15), (15, 40)


class Subscriber:
    """One subscriber with one card, bound from the bank's side."""

    def __init__(self, province, bank, products, number, mode="real_time"):
        self.province, self.bank, self.products = province, bank, products
        self.msisdn, self.card = f"1890080{number:04}", f"622200440000000{number:04}"
        self.mode, self.reversal = mode, None
        bank.set_balance(self.card, INITIAL_BALANCE)
        body = {"msisdn": self.msisdn, "bank": BANK, "card_token": self.card, "card_last_four": self.card[-4:]}
        body |= {"mode": mode, "holder_checked": True}
        self.binding = province.request_ok("POST", "/v1/bank/bindings", body, signed=True)["binding_id"]
        code = until("the SMS with the code arrives", TIMEOUT, self.code)
        body = {"msisdn": self.msisdn, "code": code, "payment_password": PASSWORD}
        self.account = province.request_ok("POST", "/v1/bindings/confirm", body)["account_id"]
        record = province.request_ok("GET", f"/v1/bank/bindings/{self.binding}", signed=True)
        expect("the binding", (record["status"], record["account_id"]), ("active", self.account))

    def code(self):
        _, inbox = self.province.request_once(self.province.sms, "GET", f"/simulator/sms/{self.msisdn}")
        found = re.search(r"验证码(\d{6})", json.dumps(inbox, ensure_ascii=False))
        return found and found[1]

    def buy(self, product="usual"):
        """Buys one unit, and returns the status and body of the response."""
        body = {"msisdn": self.msisdn, "product_id": self.products[product], "quantity": 1, "account_kind": "bank"}
        return self.province.request("POST", "/v1/orders", body | {"payment_password": PASSWORD, "channel": "app"})

    def order_of(self, response):
        status, body = response
        if status != 201:
            raise CheckFailed(f"a purchase: {status} {body}")
        return body["order_id"]

    def sp_record(self, order):
        status, record = self.province.request_once(self.province.sp, "GET", f"/simulator/sps/{SP}/orders/{order}")
        return record if status == 200 and record else {"delivered": 0, "deliver_webhooks": 0}

    def order(self, order):
        return self.province.request_ok("GET", f"/v1/orders/{order}")

    def wait_for_order(self, order, status, calls, seconds=TIMEOUT):
        """Waits until the order has this status and these bank calls."""

        def poll():
            now = self.order(order)
            self.last = now["status"], [(call["step"], call["phase"]) for call in now.get("calls", [])]
            return self.last == (status, calls) and now

        try:
            return until(f"order {status}, {calls}", seconds, poll)
        except CheckFailed as error:
            raise CheckFailed(f"{error}; last result: {self.last}") from None

    def messages(self, *kinds):
        """Returns the card's messages of these types, or of all types if none is given."""
        return [one for one in self.bank.card_messages(self.card) if not kinds or one.kind in kinds]

    def wait_for(self, kind, count=1, seconds=TIMEOUT):
        until(f"{count} messages {kind}", seconds, lambda: len(self.messages(kind)) >= count)
        return self.messages(kind)[count - 1]

    def kinds(self):
        return [one.kind for one in self.messages()]

    def expect_card(self, spent, held=0):
        card = self.bank.card(self.card)
        expect("the card's balance at the bank", card, {"balance": INITIAL_BALANCE - spent - held, "held": held})

    def statement(self):
        """Returns the account's statement entries, oldest first."""
        page = self.province.request_ok("GET", f"/v1/accounts/{self.account}/statement")
        return [(entry["kind"], entry["amount"]) for entry in page["entries"]]


def expect_same_fields(one, other):
    expect(f"{other.kind} against {one.kind}", other.fields, one.fields)


def expect_reversal(original, reversal, within=AFTER_TIMEOUT):
    """Checks that a reversal refers to its original, repeats its fields, and has its own trace number."""
    original_fields, reversal_fields = original.fields, reversal.fields
    expect("field 90", reversal_fields.get("90"), original.kind + original_fields["11"] + original_fields["7"] + original_fields["32"].zfill(11) + "0" * 11)
    expect("field 60", reversal_fields.get("60"), "4354")
    for number in ("2", "3", "4", "18", "25", "32", "41", "42", "49"):
        expect(f"field {number} of the reversal", reversal_fields.get(number), original_fields[number])
    if (reversal_fields["11"], reversal_fields["7"]) == (original_fields["11"], original_fields["7"]):
        raise CheckFailed("the reversal reuses the trace number and time of its original")
    after = reversal.at - original.at
    if not within[0] <= after <= within[1]:
        raise CheckFailed(f"the reversal arrived {after:.1f} s after its original")


# --- Scenarios: each returns the amount debited from the card, in fen ---------------------------------------


def purchase_is_debited_once(buyer):
    """(a) A real-time purchase."""
    order = buyer.order_of(buyer.buy())
    buyer.wait_for_order(order, "delivered", [("debit", "approved")])
    expect("messages", buyer.kinds(), ["0200", "0210"])
    request = buyer.messages("0200")[0].fields
    expected = {"2": buyer.card, "3": "000000", "4": f"{PRICE:012}", "18": CATEGORY, "25": "08", "32": ACQUIRER}
    expect("the 0200", {number: request.get(number) for number in expected}, expected)
    expect("delivered by the SP", buyer.sp_record(order)["delivered"], 1)
    buyer.expect_card(PRICE)
    expect("the statement", buyer.statement(), [("purchase", f"-{yuan(PRICE)}")])
    buyer.bank.set_balance(buyer.card, PRICE - 1)
    status, body = buyer.buy()
    buyer.bank.set_balance(buyer.card, INITIAL_BALANCE - PRICE)
    expect("with insufficient funds", (status, body.get("code")), (422, "insufficient_funds"))
    expect("the refusal", buyer.messages("0210")[1].fields["39"], "51")
    return PRICE


def slow_approval_is_delivered(buyer):
    """(a) The bank responds after the buyer's request has returned, but before the bank timeout."""
    buyer.bank.inject(buyer.card, "0200", WITHHELD)
    response = buyer.buy()
    order = buyer.order_of(response)
    expect("the order before the bank responds", response[1]["status"], "paying")
    buyer.wait_for("0200")
    buyer.bank.release(buyer.card)
    buyer.wait_for_order(order, "delivered", [("debit", "approved")])
    expect("messages", buyer.kinds(), ["0200", "0210"])
    buyer.expect_card(PRICE)
    return PRICE


def unanswered_purchase_is_reversed(buyer):
    """(b) The bank processes the 0200 and does not respond."""
    buyer.bank.inject(buyer.card, "0200", SILENT)
    order = buyer.order_of(buyer.buy())
    request = buyer.wait_for("0200")
    buyer.expect_card(PRICE)
    expect_reversal(request, buyer.wait_for("0420"))
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    return expect_reversed(buyer, order, ["0200", "0420", "0430"])


def lost_purchase_is_reversed(buyer):
    """(b) The 0200 is lost, so the bank has nothing to reverse."""
    buyer.bank.inject(buyer.card, "0200", LOST)
    order = buyer.order_of(buyer.buy())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"))
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    expect("the bank's response code", buyer.wait_for("0430").fields["39"], "25")
    return expect_reversed(buyer, order, ["0200", "0420", "0430"])


def approval_of_another_amount_is_reversed(buyer):
    """(b) The 0210 has a different amount."""
    buyer.bank.inject(buyer.card, "0200", OTHER_AMOUNT)
    order = buyer.order_of(buyer.buy())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"), BEFORE_TIMEOUT)
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    return expect_reversed(buyer, order, ["0200", "0210", "0420", "0430"])


def approval_after_reversal_is_ignored(buyer):
    """(c) The 0210 arrives after the 0420: once before the 0430 and once after it."""
    buyer.bank.inject(buyer.card, "0200", LATE)
    order = buyer.order_of(buyer.buy())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"))
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    buyer.wait_for("0210", 2)
    expect("the late responses", [one.fields["39"] for one in buyer.messages("0210")], ["00", "00"])
    kinds = ["0200", "0420", "0210", "0430", "0210"]
    return expect_reversed(buyer, order, kinds)


def cancellation_while_waiting_is_reversed(buyer):
    """(c) The order is cancelled while the bank's response is pending."""
    buyer.bank.inject(buyer.card, "0200", WITHHELD)
    order = buyer.order_of(buyer.buy())
    buyer.wait_for("0200")
    buyer.province.request_ok("POST", f"/v1/orders/{order}/reversal", {"reason": "cancelled by the test"})
    buyer.wait_for("0430")
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"), BEFORE_TIMEOUT)
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    buyer.bank.release(buyer.card)
    buyer.wait_for("0210")
    return expect_reversed(buyer, order, ["0200", "0420", "0430", "0210"])


def duplicate_responses_debit_once(buyer):
    """(d) The 0430 arrives twice, and so does the 0210 of the next purchase."""
    buyer.bank.inject(buyer.card, "0200", SILENT, TWICE)
    buyer.bank.inject(buyer.card, "0420", TWICE)
    order = buyer.order_of(buyer.buy())
    buyer.wait_for("0430", 2)
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    connection = buyer.messages("0430")[1].connection
    again = buyer.order_of(buyer.buy())
    buyer.wait_for_order(again, "delivered", [("debit", "approved")])
    expect("the connection of the next purchase", buyer.messages("0200")[1].connection, connection)
    expect("messages", buyer.kinds(), ["0200", "0420", "0430", "0430", "0200", "0210", "0210"])
    buyer.expect_card(PRICE)
    expect("the statement", buyer.statement(), [("purchase", f"-{yuan(PRICE)}")])
    return PRICE


def late_reversal_response_ends_retries(buyer):
    """(d) The 0430 arrives after the node's timeout."""
    buyer.bank.inject(buyer.card, "0200", SILENT)
    buyer.bank.inject(buyer.card, "0420", TOO_SLOW)
    order = buyer.order_of(buyer.buy())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"))
    buyer.wait_for("0430")
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    return expect_reversed(buyer, order, ["0200", "0420", "0430"])


def lost_reversal_is_repeated(buyer):
    """(d) The 0420 is lost once."""
    return repeated_reversal(buyer, LOST)


def unanswered_reversal_is_repeated(buyer):
    """(d) The bank processes the 0420, and its 0430 is lost."""
    return repeated_reversal(buyer, SILENT)


def repeated_reversal(buyer, fault):
    buyer.bank.inject(buyer.card, "0200", SILENT)
    buyer.bank.inject(buyer.card, "0420", fault)
    order = buyer.order_of(buyer.buy())
    first = buyer.wait_for("0420")
    expect_reversal(buyer.wait_for("0200"), first)
    until("the order is reversed before the bank confirms", TIMEOUT, lambda: buyer.order(order)["status"] == "reversed")
    second = buyer.wait_for("0421")
    expect_same_fields(first, second)
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    return expect_reversed(buyer, order, ["0200", "0420", "0421", "0430"])


def expect_reversed(buyer, order, kinds):
    """Checks that the purchase was sent once, cost nothing and was not delivered. The check is repeated after all scenarios."""
    buyer.reversal = order, kinds
    expect("messages", buyer.kinds(), kinds)
    buyer.expect_card(0)
    expect("the order", buyer.order(order)["status"], "reversed")
    expect("delivery webhooks to the SP", buyer.sp_record(order)["deliver_webhooks"], 0)
    expect("the statement", buyer.statement(), [])
    return 0


def hold_is_captured_after_delivery(buyer):
    """(e) The amount is held, and captured after the delivery."""
    order = buyer.order_of(buyer.buy())
    buyer.wait_for_order(order, "delivered", [("hold", "approved"), ("capture", "approved")])
    expect("messages", buyer.kinds(), ["0100", "0110", "0200", "0210"])
    expect_completion(buyer)
    buyer.expect_card(PRICE)
    expect("delivered by the SP", buyer.sp_record(order)["delivered"], 1)
    return PRICE


def expect_completion(buyer):
    hold, granted = buyer.messages("0100")[0].fields, buyer.messages("0110")[0].fields
    expect("the 0100", (hold["3"], hold["25"], int(hold["4"])), ("030000", "06", PRICE))
    completion = buyer.messages("0200")[0].fields
    expect("the completion", (completion["3"], completion["25"], int(completion["4"])), ("000000", "06", PRICE))
    expect("field 38 of the completion", completion["38"], granted["38"])
    expect("field 90 of the completion", completion["90"], "0100" + hold["11"] + hold["7"] + ACQUIRER.zfill(11) + "0" * 11)


def unanswered_capture_debits_once(buyer):
    """(e) The bank processes the completion and does not respond."""
    buyer.bank.inject(buyer.card, "0200", SILENT)
    order = buyer.order_of(buyer.buy())
    second = buyer.wait_for("0200", 2)
    expect_same_fields(buyer.messages("0200")[0], second)
    expect_completion(buyer)
    buyer.wait_for_order(order, "delivered", [("hold", "approved"), ("capture", "approved")])
    expect("messages", buyer.kinds(), ["0100", "0110", "0200", "0200", "0210"])
    buyer.expect_card(PRICE)
    return PRICE


def hold_is_released_if_sp_refuses(buyer):
    """(e) The SP refuses the order, so the hold is released."""
    order = buyer.order_of(buyer.buy("refused"))
    buyer.wait_for_order(order, "reversed", [("hold", "approved"), ("release", "approved")])
    expect("messages", buyer.kinds(), ["0100", "0110", "0100", "0110"])
    hold, void = [one.fields for one in buyer.messages("0100")]
    expect("the void", (void["3"], void["25"]), ("200000", "06"))
    expect("field 38 of the void", void["38"], buyer.messages("0110")[0].fields["38"])
    expect("field 90 of the void", void["90"][:20], "0100" + hold["11"] + hold["7"])
    buyer.expect_card(0)
    return 0


def void_after_day_cut_becomes_refund(buyer):
    """(f) The bank cuts its day."""
    bank, province = buyer.bank, buyer.province
    today, yesterday = [buyer.order_of(buyer.buy()) for _ in range(2)]
    for order in (today, yesterday):
        buyer.wait_for_order(order, "delivered", [("debit", "approved")])
    province.request_ok("POST", f"/v1/orders/{today}/reversal", {"reason": "cancelled by the test"})
    buyer.wait_for_order(today, "reversed", [("debit", "approved"), ("void", "approved")])
    buyer.expect_card(PRICE)

    expect_network_responses(bank, bank.broadcast("201"))
    bank.cut_day()
    expect_network_responses(bank, bank.broadcast("202"))
    expect_network_responses(bank, bank.broadcast("301"))

    new = buyer.order_of(buyer.buy())
    buyer.wait_for_order(new, "delivered", [("debit", "approved")])
    expect("the settlement date", buyer.messages("0210")[-1].fields["15"], f"{FIRST_DAY + 1}")
    buyer.expect_card(2 * PRICE)
    # A payment of the previous day cannot be voided, so it is refunded.
    province.request_ok("POST", f"/v1/orders/{yesterday}/reversal", {"reason": "cancelled by the test"})
    buyer.wait_for_order(yesterday, "reversed", [("debit", "approved"), ("void", "declined"), ("refund", "approved")])
    expect("the void of yesterday's payment", buyer.messages("0210")[-1].fields["39"], "12")
    refund = buyer.messages("0220")[0].fields
    expect("the refund", (refund["3"], int(refund["4"])), ("200000", PRICE))
    expect("the refund's response code", buyer.messages("0230")[0].fields["39"], "00")
    buyer.expect_card(PRICE)
    return PRICE


def expect_network_responses(bank, sent):
    """Waits for an 0830 on every connection that echoes the fields sent on it."""

    def all_responded():
        code = next(iter(sent.values()))["70"]
        received = [one for one in bank.network_messages(code) if one.kind == "0830" and not one.by_bank]
        expected = [(connection, fields | {"39": "00"}) for connection, fields in sent.items()]
        return all(one in [(response.connection, response.fields) for response in received] for one in expected)

    expect("connections that were sent the 0820", len(sent), 3)
    until("an 0830 on every connection", TIMEOUT, all_responded)


def broken_connection_is_reversed_on_the_next(buyer):
    """(g) The connection breaks before the response."""
    buyer.bank.inject(buyer.card, "0200", HANG_UP)
    order = buyer.order_of(buyer.buy())
    request, reversal = buyer.wait_for("0200"), buyer.wait_for("0420")
    expect_reversal(request, reversal, BEFORE_TIMEOUT)
    buyer.wait_for_order(order, "reversed", [("debit", "superseded"), ("undo", "approved")])
    signed_on = [one.connection for one in buyer.bank.network_messages("001") if one.kind == "0820"]
    expect("connections that signed on", (len(signed_on), signed_on[-1]), (4, reversal.connection))
    return expect_reversed(buyer, order, ["0200", "0420", "0430"])


CASES = [
    (purchase_is_debited_once, "real_time"),
    (slow_approval_is_delivered, "real_time"),
    (unanswered_purchase_is_reversed, "real_time"),
    (lost_purchase_is_reversed, "real_time"),
    (approval_of_another_amount_is_reversed, "real_time"),
    (approval_after_reversal_is_ignored, "real_time"),
    (cancellation_while_waiting_is_reversed, "real_time"),
    (duplicate_responses_debit_once, "real_time"),
    (late_reversal_response_ends_retries, "real_time"),
    (lost_reversal_is_repeated, "real_time"),
    (unanswered_reversal_is_repeated, "real_time"),
    (hold_is_captured_after_delivery, "pre_freeze"),
    (unanswered_capture_debits_once, "pre_freeze"),
    (hold_is_released_if_sp_refuses, "pre_freeze"),
    (void_after_day_cut_becomes_refund, "real_time"),
]
# This scenario would disturb the others, so it runs after them.
LAST = (broken_connection_is_reversed_on_the_next, "real_time")


def create_products(province):
    """Creates an SP and two published products, of which the SP refuses to deliver one."""
    url = f"http://{province.sp}/sps/{SP}/webhooks"
    sp = province.request_ok("POST", "/v1/sps", {"name": SP, "webhook_url": url})["sp_id"]
    products = {}
    for title in ("usual", "refused"):
        body = {"sp_id": sp, "title": title, "application": "card_sale", "scope": "local", "price": yuan(PRICE)}
        product = province.request_ok("POST", "/v1/products", body)["product_id"]
        review = {"decision": "approve"}
        province.request_ok("POST", f"/v1/products/{product}/review", review)
        province.request_ok("POST", f"/v1/products/{product}/publish", {})
        products[title] = product
    profile = json.dumps({"mode": "accepts", "products": {products["refused"]: "refuses"}})
    status, body = province.request_once(
        province.sp, "PUT", f"/simulator/sps/{SP}", profile, {"content-type": "application/json"}
    )
    expect(f"the SP's fault profile ({body})", status, 200)
    return products


def expect_ledgers_agree(province, bank, buyers, cost):
    """Compares the bank's ledger, the province's ledger on every replica, and the cost of the scenarios."""
    for buyer in buyers:
        # Reversed orders are still reversed, and no 0200 was retried.
        if buyer.reversal:
            expect_reversed(buyer, *buyer.reversal)
        buyer.expect_card(cost[buyer])
        expect("the statement's sum", -sum(fen(amount) for _, amount in buyer.statement()), cost[buyer])
    expect("the total that the bank debited", bank.total_debited(), sum(cost.values()))

    two_steps = sum(cost[buyer] for buyer in buyers if buyer.mode == "pre_freeze")
    expected = {"rail_clearing:bank_real_time": bank.total_debited() - two_steps, "rail_clearing:bank_pre_freeze": two_steps}
    for ledger in until("three replicas at one log position", TIMEOUT, lambda: ledgers_at_same_index(province)):
        expect("debits", ledger["debits"], ledger["credits"])
        sums = {row["name"]: fen(row["debit"]) - fen(row["credit"]) for row in ledger["accounts"]}
        external = {name: total for name, total in sums.items() if re.match("rail_|suspense", name) and total}
        expect("the balances of the rail and suspense accounts", external, expected)
        payable = -sum(total for name, total in sums.items() if name.startswith("sp_payable"))
        expect("the amount payable to the SP", payable, bank.total_debited())


def ledgers_at_same_index(province):
    ledger = [province.request_once(node, "GET", "/v1/trial-balance", headers={"authorization": "Bearer dev-finance"})[1] for node in province.nodes]
    if len({one["log_index"] for one in ledger}) > 1:
        return None
    expect("digests at one log position", len({one["digest"] for one in ledger}), 1)
    return ledger


# --- tshark -------------------------------------------------------------------------------------------------


def write_capture(path, bank_port, messages, ports):
    """Writes the messages as a pcap file of raw IP packets, one message per TCP segment.

    tshark's dissector supports only a two-byte length prefix, so a four-digit prefix is replaced by one.
    """
    sent = collections.Counter()
    with open(path, "wb") as file:
        raw_ip = 101
        file.write(struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65_535, raw_ip))
        for one in messages:
            body = framed("binary", one.raw)
            ends = (bank_port, ports[one.connection])
            ends = ends if one.by_bank else ends[::-1]
            seq, ack = sent[one.connection, one.by_bank] + 1, sent[one.connection, not one.by_bank] + 1
            push_and_ack = 0x18
            tcp = struct.pack(">HHIIBBHHH", *ends, seq, ack, 5 << 4, push_and_ack, 65_535, 0, 0) + body
            sent[one.connection, one.by_bank] += len(body)
            loopback = socket.inet_aton("127.0.0.1")
            ip = struct.pack(">BBHHHBBH4s4s", 0x45, 0, 20 + len(tcp), 0, 0, 64, 6, 0, loopback, loopback)
            seconds, micros = divmod(int(one.at * 1_000_000), 1_000_000)
            file.write(struct.pack("<IIII", seconds, micros, len(ip + tcp), len(ip + tcp)) + ip + tcp)


def expect_dissected(directory, coding, bank_port, messages, ports):
    """Checks that tshark shows every message without errors, with the same type and fields as pyiso8583."""
    skipped = [one for one in messages if skipped_by_tshark(coding, one.raw.hex())]
    unchanged = [one for one in messages if one not in skipped]
    compare_with_tshark(directory, coding, bank_port, unchanged, ports)
    if skipped:
        # tshark's bug affects only binary bitmaps, so these messages are re-encoded with text bitmaps.
        text = specification("text")
        written = [bytes(iso8583.encode({"t": one.kind, **one.fields}, text)[0]) for one in skipped]
        again = [one._replace(raw=raw) for one, raw in zip(skipped, written)]
        compare_with_tshark(directory, "text", bank_port, again, ports)


def compare_with_tshark(directory, coding, bank_port, messages, ports):
    capture = os.path.join(directory, "bank.pcap")
    write_capture(capture, bank_port, messages, ports)
    segments = list(tshark_fields(capture, bank_port, coding))
    expect("messages dissected", len(segments), len(messages))
    for one, (kind, errors, fields) in zip(messages, segments):
        expect(f"errors in {one.raw.hex()}", errors, [])
        expect(f"type of {one.raw.hex()}", kind, one.kind)
        shown, sent = [{n: v.strip() for n, v in those.items()} for those in (fields, one.fields)]
        expect(f"fields of {one.raw.hex()}", shown, sent)


# --- Fixtures and tests -------------------------------------------------------------------------------------


@pytest.fixture(scope="module", params=[("ascii", "host"), pytest.param(("binary", "text"), marks=pytest.mark.full)], ids="-".join)
def wire_format(request):
    """The form of the length prefix, and the coding of the fields."""
    return request.param


@pytest.fixture(scope="module")
def bank(wire_format):
    with contextlib.closing(LockedBank(*wire_format)) as bank:
        yield bank


@pytest.fixture(scope="module")
def province(mpss, workdir, bank, wire_format):
    settings = {
        "rails.bank_address": f"127.0.0.1:{bank.port()}",
        "rails.bank_institution": ACQUIRER,
        "rails.bank_terminal": TERMINAL,
        "rails.bank_merchant": MERCHANT,
        "rails.bank_merchant_category": CATEGORY,
        "rails.bank_length": wire_format[0],
        "rails.bank_coding": wire_format[1],
        "rails.bank_inbound_key": BANK_KEY.hex(),
        "rails.bank_echo_interval_ms": ECHO_INTERVAL_MS,
    }
    with Cluster(mpss, workdir, settings) as province:
        until("three connections are signed on", TIMEOUT, lambda: bank.signed_on_count() == 3)
        yield province


@pytest.fixture(scope="module")
def buyers(province, bank):
    """A subscriber with a bound card for each scenario."""
    products = create_products(province)
    return {case: Subscriber(province, bank, products, number, mode) for number, (case, mode) in enumerate([*CASES, LAST], 1)}


def run_concurrently(cases, buyers):
    """Runs the scenarios to their end, and returns the future of each."""
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as threads:
        return {case: threads.submit(case, buyers[case]) for case, _ in cases}


@pytest.fixture(scope="module")
def outcomes(buyers):
    return run_concurrently(CASES, buyers)


@pytest.fixture(scope="module")
def all_outcomes(outcomes, buyers):
    return outcomes | run_concurrently([LAST], buyers)


@pytest.mark.parametrize("case", [case for case, _ in CASES])
def test_scenario(outcomes, case):
    outcomes[case].result()


@pytest.mark.usefixtures("outcomes")
def test_idle_connections_are_tested_and_stay_signed_on(bank):
    def messages(kind, code):
        return [one for one in bank.network_messages(code) if one.kind == kind and one.by_bank == (kind == "0830")]

    until("echo tests on idle connections", TIMEOUT, lambda: len({one.connection for one in messages("0820", "301")}) >= 2)
    for one in messages("0820", "001") + messages("0820", "301"):
        expect("fields 32 and 100", (one.fields["32"], one.fields["100"]), (ACQUIRER, ACQUIRER))
    # A connection whose echo test gets no response would be reopened, and would sign on again.
    expect("sign-ons, and current connections", (len(messages("0820", "001")), bank.signed_on_count()), (3, 3))


def test_broken_connection_is_reversed_on_the_next(all_outcomes):
    all_outcomes[LAST[0]].result()


def test_ledgers_of_bank_and_province_agree(province, bank, buyers, all_outcomes):
    expect_ledgers_agree(province, bank, buyers.values(), {buyers[case]: outcome.result() for case, outcome in all_outcomes.items()})


@pytest.mark.usefixtures("all_outcomes")
def test_pyiso8583_reencodes_every_message_byte_for_byte(bank):
    messages, _, errors = bank.snapshot()
    assert messages
    assert errors == []


@pytest.mark.usefixtures("all_outcomes")
def test_tshark_shows_every_message_as_sent(bank, wire_format, workdir):
    messages, ports, _ = bank.snapshot()
    expect_dissected(workdir, wire_format[1], bank.port(), messages, ports)


def test_processes_exit_cleanly_on_sigterm(province):
    assert province.terminate_all() == {}
