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
    ON_CARD,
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
from support.iso8583_tools import passed_over, shown_by_tshark, specification

CATEGORY = "4814"
PASSWORD = "482913"
PRICE = 1230
SP = "peer-sp"
# Idle connections are tested after this time, which is shorter than in production so that the tests are seen.
LINE_TEST_MS = 4_000
# Seconds from a request to its reversal. The node gives up shortly before 20 s; it retries a call after 40 s.
BEFORE_TIMEOUT, AFTER_TIMEOUT = (0, 15), (15, 40)


class Subscriber:
    """One subscriber with one card, bound from the bank's side."""

    def __init__(self, province, bank, goods, number, mode="real_time"):
        self.province, self.bank, self.goods = province, bank, goods
        self.msisdn, self.card = f"1890080{number:04}", f"622200440000000{number:04}"
        self.mode, self.for_good = mode, None
        bank.set_balance(self.card, ON_CARD)
        body = {"msisdn": self.msisdn, "bank": BANK, "card_token": self.card, "card_last_four": self.card[-4:]}
        body |= {"mode": mode, "holder_checked": True}
        self.binding = province.must("POST", "/v1/bank/bindings", body, signed=True)["binding_id"]
        code = until("the code comes by SMS", TIMEOUT, self.code)
        body = {"msisdn": self.msisdn, "code": code, "payment_password": PASSWORD}
        self.account = province.must("POST", "/v1/bindings/confirm", body)["account_id"]
        seen = province.must("GET", f"/v1/bank/bindings/{self.binding}", signed=True)
        expect("the binding", (seen["status"], seen["account_id"]), ("active", self.account))

    def code(self):
        _, texts = self.province.once(self.province.sms, "GET", f"/simulator/sms/{self.msisdn}")
        found = re.search(r"验证码(\d{6})", json.dumps(texts, ensure_ascii=False))
        return found and found[1]

    def buys(self, product="usual"):
        """Buys one piece; status and body of the answer."""
        body = {"msisdn": self.msisdn, "product_id": self.goods[product], "quantity": 1, "account_kind": "bank"}
        return self.province.ask("POST", "/v1/orders", body | {"payment_password": PASSWORD, "channel": "app"})

    def order_of(self, answer):
        status, body = answer
        if status != 201:
            raise CheckFailed(f"a purchase: {status} {body}")
        return body["order_id"]

    def seen_by_sp(self, order):
        status, seen = self.province.once(self.province.sp, "GET", f"/simulator/sps/{SP}/orders/{order}")
        return seen if status == 200 and seen else {"delivered": 0, "deliver_notices": 0}

    def order(self, order):
        return self.province.must("GET", f"/v1/orders/{order}")

    def comes_to(self, order, status, calls, seconds=TIMEOUT):
        """Waits until an order stands so, and all that was asked of the bank for it."""

        def look():
            now = self.order(order)
            self.last = now["status"], [(call["step"], call["phase"]) for call in now.get("calls", [])]
            return self.last == (status, calls) and now

        try:
            return until(f"order {status}, {calls}", seconds, look)
        except CheckFailed as wrong:
            raise CheckFailed(f"{wrong}; it is {self.last}") from None

    def messages(self, *kinds):
        """What passed about the card, of these types; all types when none is named."""
        return [one for one in self.bank.about(self.card) if not kinds or one.kind in kinds]

    def wait_for(self, kind, count=1, seconds=TIMEOUT):
        until(f"{count} messages {kind}", seconds, lambda: len(self.messages(kind)) >= count)
        return self.messages(kind)[count - 1]

    def kinds(self):
        return [one.kind for one in self.messages()]

    def expect_card(self, spent, held=0):
        card = self.bank.card(self.card)
        expect("what the bank has on the card", card, {"balance": ON_CARD - spent - held, "held": held})

    def lines(self):
        """What the statement has of this account, oldest first."""
        page = self.province.must("GET", f"/v1/accounts/{self.account}/statement")
        return [(entry["kind"], entry["amount"]) for entry in page["entries"]]


def same_but_for_type(one, other):
    expect(f"{other.kind} against {one.kind}", other.fields, one.fields)


def expect_reversal(original, reversal, within=AFTER_TIMEOUT):
    """A reversal names its original and repeats what the original was about, under a number of its own."""
    was, says = original.fields, reversal.fields
    expect("field 90", says.get("90"), original.kind + was["11"] + was["7"] + was["32"].zfill(11) + "0" * 11)
    expect("field 60", says.get("60"), "4354")
    for number in ("2", "3", "4", "18", "25", "32", "41", "42", "49"):
        expect(f"field {number} of the reversal", says.get(number), was[number])
    if (says["11"], says["7"]) == (was["11"], was["7"]):
        raise CheckFailed("the reversal has its original's own keys")
    after = reversal.at - original.at
    if not within[0] <= after <= within[1]:
        raise CheckFailed(f"the reversal came {after:.1f} s after its original")


# --- Scenarios: each returns what it has cost the card, in fen -----------------------------------------


def purchase_is_debited_once(buyer):
    """(a) a purchase in real time"""
    order = buyer.order_of(buyer.buys())
    buyer.comes_to(order, "delivered", [("take", "approved")])
    expect("messages", buyer.kinds(), ["0200", "0210"])
    asked = buyer.messages("0200")[0].fields
    wanted = {"2": buyer.card, "3": "000000", "4": f"{PRICE:012}", "18": CATEGORY, "25": "08", "32": ACQUIRER}
    expect("the 0200", {number: asked.get(number) for number in wanted}, wanted)
    expect("delivered by the SP", buyer.seen_by_sp(order)["delivered"], 1)
    buyer.expect_card(PRICE)
    expect("the statement", buyer.lines(), [("purchase", f"-{yuan(PRICE)}")])
    buyer.bank.set_balance(buyer.card, PRICE - 1)
    status, body = buyer.buys()
    buyer.bank.set_balance(buyer.card, ON_CARD - PRICE)
    expect("without money", (status, body.get("code")), (422, "insufficient_funds"))
    expect("the refusal", buyer.messages("0210")[1].fields["39"], "51")
    return PRICE


def slow_approval_is_delivered(buyer):
    """(a) a bank that takes longer than the buyer waits, and not too long"""
    buyer.bank.does(buyer.card, "0200", WITHHELD)
    answer = buyer.buys()
    order = buyer.order_of(answer)
    expect("the order before the bank's word", answer[1]["status"], "paying")
    buyer.wait_for("0200")
    buyer.bank.release(buyer.card)
    buyer.comes_to(order, "delivered", [("take", "approved")])
    expect("messages", buyer.kinds(), ["0200", "0210"])
    buyer.expect_card(PRICE)
    return PRICE


def unanswered_purchase_is_reversed(buyer):
    """(b) the bank does it and stays silent"""
    buyer.bank.does(buyer.card, "0200", SILENT)
    order = buyer.order_of(buyer.buys())
    asked = buyer.wait_for("0200")
    buyer.expect_card(PRICE)
    expect_reversal(asked, buyer.wait_for("0420"))
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    return reversed_for_good(buyer, order, ["0200", "0420", "0430"])


def lost_purchase_is_reversed(buyer):
    """(b) the 0200 gets lost, so there is nothing to be reversed"""
    buyer.bank.does(buyer.card, "0200", LOST)
    order = buyer.order_of(buyer.buys())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"))
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    expect("the bank's answer", buyer.wait_for("0430").fields["39"], "25")
    return reversed_for_good(buyer, order, ["0200", "0420", "0430"])


def approval_of_another_amount_is_reversed(buyer):
    """(b) the 0210 names another amount"""
    buyer.bank.does(buyer.card, "0200", OTHER_AMOUNT)
    order = buyer.order_of(buyer.buys())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"), BEFORE_TIMEOUT)
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    return reversed_for_good(buyer, order, ["0200", "0210", "0420", "0430"])


def approval_after_reversal_is_ignored(buyer):
    """(c) the 0210 comes after the 0420, before the 0430 and once more behind it"""
    buyer.bank.does(buyer.card, "0200", LATE)
    order = buyer.order_of(buyer.buys())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"))
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    buyer.wait_for("0210", 2)
    expect("the late answers", [one.fields["39"] for one in buyer.messages("0210")], ["00", "00"])
    kinds = ["0200", "0420", "0210", "0430", "0210"]
    return reversed_for_good(buyer, order, kinds)


def cancellation_while_waiting_is_reversed(buyer):
    """(c) the order is called off while the bank takes its time"""
    buyer.bank.does(buyer.card, "0200", WITHHELD)
    order = buyer.order_of(buyer.buys())
    buyer.wait_for("0200")
    buyer.province.must("POST", f"/v1/orders/{order}/reversal", {"reason": "the bank peer asks"})
    buyer.wait_for("0430")
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"), BEFORE_TIMEOUT)
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    buyer.bank.release(buyer.card)
    buyer.wait_for("0210")
    return reversed_for_good(buyer, order, ["0200", "0420", "0430", "0210"])


def duplicate_responses_debit_once(buyer):
    """(d) the 0430 comes twice, and the 0210 of the next purchase"""
    buyer.bank.does(buyer.card, "0200", SILENT, TWICE)
    buyer.bank.does(buyer.card, "0420", TWICE)
    order = buyer.order_of(buyer.buys())
    buyer.wait_for("0430", 2)
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    line = buyer.messages("0430")[1].line
    again = buyer.order_of(buyer.buys())
    buyer.comes_to(again, "delivered", [("take", "approved")])
    expect("the line of the next purchase", buyer.messages("0200")[1].line, line)
    expect("messages", buyer.kinds(), ["0200", "0420", "0430", "0430", "0200", "0210", "0210"])
    buyer.expect_card(PRICE)
    expect("the statement", buyer.lines(), [("purchase", f"-{yuan(PRICE)}")])
    return PRICE


def late_reversal_response_ends_retries(buyer):
    """(d) the 0430 comes when nobody waits for it any more"""
    buyer.bank.does(buyer.card, "0200", SILENT)
    buyer.bank.does(buyer.card, "0420", TOO_SLOW)
    order = buyer.order_of(buyer.buys())
    expect_reversal(buyer.wait_for("0200"), buyer.wait_for("0420"))
    buyer.wait_for("0430")
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    return reversed_for_good(buyer, order, ["0200", "0420", "0430"])


def lost_reversal_is_repeated(buyer):
    """(d) the 0420 gets lost once"""
    return repeated_reversal(buyer, LOST)


def unanswered_reversal_is_repeated(buyer):
    """(d) the 0420 is done, its 0430 gets lost"""
    return repeated_reversal(buyer, SILENT)


def repeated_reversal(buyer, manner):
    buyer.bank.does(buyer.card, "0200", SILENT)
    buyer.bank.does(buyer.card, "0420", manner)
    order = buyer.order_of(buyer.buys())
    first = buyer.wait_for("0420")
    expect_reversal(buyer.wait_for("0200"), first)
    until("the order is reversed before the bank says so", TIMEOUT, lambda: buyer.order(order)["status"] == "reversed")
    second = buyer.wait_for("0421")
    same_but_for_type(first, second)
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    return reversed_for_good(buyer, order, ["0200", "0420", "0421", "0430"])


def reversed_for_good(buyer, order, kinds):
    """There was one 0200, it has cost nothing, and nothing was handed out; looked at again in the end."""
    buyer.for_good = order, kinds
    expect("messages", buyer.kinds(), kinds)
    buyer.expect_card(0)
    expect("the order", buyer.order(order)["status"], "reversed")
    expect("asked of the SP", buyer.seen_by_sp(order)["deliver_notices"], 0)
    expect("the statement", buyer.lines(), [])
    return 0


def hold_is_captured_after_delivery(buyer):
    """(e) money is set aside and taken after the delivery"""
    order = buyer.order_of(buyer.buys())
    buyer.comes_to(order, "delivered", [("hold", "approved"), ("capture", "approved")])
    expect("messages", buyer.kinds(), ["0100", "0110", "0200", "0210"])
    expect_completion(buyer)
    buyer.expect_card(PRICE)
    expect("delivered by the SP", buyer.seen_by_sp(order)["delivered"], 1)
    return PRICE


def expect_completion(buyer):
    hold, granted = buyer.messages("0100")[0].fields, buyer.messages("0110")[0].fields
    expect("the 0100", (hold["3"], hold["25"], int(hold["4"])), ("030000", "06", PRICE))
    taken = buyer.messages("0200")[0].fields
    expect("the completion", (taken["3"], taken["25"], int(taken["4"])), ("000000", "06", PRICE))
    expect("field 38 of the completion", taken["38"], granted["38"])
    expect("field 90 of the completion", taken["90"], "0100" + hold["11"] + hold["7"] + ACQUIRER.zfill(11) + "0" * 11)


def unanswered_capture_is_taken_once(buyer):
    """(e) the completion is done and not answered"""
    buyer.bank.does(buyer.card, "0200", SILENT)
    order = buyer.order_of(buyer.buys())
    second = buyer.wait_for("0200", 2)
    same_but_for_type(buyer.messages("0200")[0], second)
    expect_completion(buyer)
    buyer.comes_to(order, "delivered", [("hold", "approved"), ("capture", "approved")])
    expect("messages", buyer.kinds(), ["0100", "0110", "0200", "0200", "0210"])
    buyer.expect_card(PRICE)
    return PRICE


def hold_is_released_if_sp_refuses(buyer):
    """(e) the SP refuses, so what was set aside is given up"""
    order = buyer.order_of(buyer.buys("refused"))
    buyer.comes_to(order, "reversed", [("hold", "approved"), ("release", "approved")])
    expect("messages", buyer.kinds(), ["0100", "0110", "0100", "0110"])
    hold, given_up = [one.fields for one in buyer.messages("0100")]
    expect("the void", (given_up["3"], given_up["25"]), ("200000", "06"))
    expect("field 38 of the void", given_up["38"], buyer.messages("0110")[0].fields["38"])
    expect("field 90 of the void", given_up["90"][:20], "0100" + hold["11"] + hold["7"])
    buyer.expect_card(0)
    return 0


def void_after_day_cut_becomes_refund(buyer):
    """(f) the bank's day is cut"""
    bank, province = buyer.bank, buyer.province
    today, kept = [buyer.order_of(buyer.buys()) for _ in range(2)]
    for order in (today, kept):
        buyer.comes_to(order, "delivered", [("take", "approved")])
    province.must("POST", f"/v1/orders/{today}/reversal", {"reason": "the bank peer asks"})
    buyer.comes_to(today, "reversed", [("take", "approved"), ("void", "approved")])
    buyer.expect_card(PRICE)

    expect_answered(bank, bank.say("201"))
    bank.cut_day()
    expect_answered(bank, bank.say("202"))
    expect_answered(bank, bank.say("301"))

    new = buyer.order_of(buyer.buys())
    buyer.comes_to(new, "delivered", [("take", "approved")])
    expect("the settlement date", buyer.messages("0210")[-1].fields["15"], f"{FIRST_DAY + 1}")
    buyer.expect_card(2 * PRICE)
    # What was paid on the day before is not voided any more: it is refunded.
    province.must("POST", f"/v1/orders/{kept}/reversal", {"reason": "the bank peer asks"})
    buyer.comes_to(kept, "reversed", [("take", "approved"), ("void", "declined"), ("refund", "approved")])
    expect("the void of yesterday's", buyer.messages("0210")[-1].fields["39"], "12")
    refund = buyer.messages("0220")[0].fields
    expect("the refund", (refund["3"], int(refund["4"])), ("200000", PRICE))
    expect("its answer", buyer.messages("0230")[0].fields["39"], "00")
    buyer.expect_card(PRICE)
    return PRICE


def expect_answered(bank, said):
    """Every line answers with the keys of what it was told."""

    def answered():
        code = next(iter(said.values()))["70"]
        came = [one for one in bank.network(code) if one.kind == "0830" and not one.by_bank]
        wanted = [(line, fields | {"39": "00"}) for line, fields in said.items()]
        return all(one in [(answer.line, answer.fields) for answer in came] for one in wanted)

    expect("lines that are told", len(said), 3)
    until("0830 on every line", TIMEOUT, answered)


def broken_connection_is_reversed_on_the_next(buyer):
    """(g) the line breaks instead of an answer"""
    buyer.bank.does(buyer.card, "0200", HANG_UP)
    order = buyer.order_of(buyer.buys())
    asked, reversal = buyer.wait_for("0200"), buyer.wait_for("0420")
    expect_reversal(asked, reversal, BEFORE_TIMEOUT)
    buyer.comes_to(order, "reversed", [("take", "superseded"), ("undo", "approved")])
    signed_on = [one.line for one in buyer.bank.network("001") if one.kind == "0820"]
    expect("lines that signed on", (len(signed_on), signed_on[-1]), (4, reversal.line))
    return reversed_for_good(buyer, order, ["0200", "0420", "0430"])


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
    (unanswered_capture_is_taken_once, "pre_freeze"),
    (hold_is_released_if_sp_refuses, "pre_freeze"),
    (void_after_day_cut_becomes_refund, "real_time"),
]
# This scenario would disturb the others, so it runs after them.
LAST = (broken_connection_is_reversed_on_the_next, "real_time")


def open_shop(province):
    """An SP, and what is sold: uploaded by one, reviewed by another, published."""
    url = f"http://{province.sp}/sps/{SP}/notices"
    sp = province.must("POST", "/v1/sps", {"name": SP, "notice_url": url})["sp_id"]
    goods = {}
    for title in ("usual", "refused"):
        body = {"sp_id": sp, "title": title, "application": "card_sale", "scope": "local", "price": yuan(PRICE)}
        product = province.must("POST", "/v1/products", body)["product_id"]
        review = {"decision": "approve"}
        province.must("POST", f"/v1/products/{product}/review", review)
        province.must("POST", f"/v1/products/{product}/publish", {})
        goods[title] = product
    manner = json.dumps({"mode": "accepts", "products": {goods["refused"]: "refuses"}})
    status, body = province.once(
        province.sp, "PUT", f"/simulator/sps/{SP}", manner, {"content-type": "application/json"}
    )
    expect(f"the SP's manner ({body})", status, 200)
    return goods


def books_agree(province, bank, buyers, cost):
    """The bank's books, the province's on every replica, and what the cases have cost."""
    for buyer in buyers:
        # Whatever was reversed is so still, and no 0200 was tried a second time.
        if buyer.for_good:
            reversed_for_good(buyer, *buyer.for_good)
        buyer.expect_card(cost[buyer])
        expect("the statement's sum", -sum(fen(amount) for _, amount in buyer.lines()), cost[buyer])
    expect("what the bank took", bank.taken(), sum(cost.values()))

    two_steps = sum(cost[buyer] for buyer in buyers if buyer.mode == "pre_freeze")
    wanted = {"rail_clearing:bank_real_time": bank.taken() - two_steps, "rail_clearing:bank_pre_freeze": two_steps}
    for books in until("three replicas at one log position", TIMEOUT, lambda: books_at_one_position(province)):
        expect("debits", books["debits"], books["credits"])
        sums = {line["name"]: fen(line["debit"]) - fen(line["credit"]) for line in books["accounts"]}
        outside = {name: total for name, total in sums.items() if re.match("rail_|suspense", name) and total}
        expect("what the bank owes us, holds, has to give back", outside, wanted)
        payable = -sum(total for name, total in sums.items() if name.startswith("sp_payable"))
        expect("what we owe the SP", payable, bank.taken())


def books_at_one_position(province):
    books = [province.once(node, "GET", "/v1/trial-balance", headers={"authorization": "Bearer dev-finance"})[1] for node in province.nodes]
    if len({one["log_index"] for one in books}) > 1:
        return None
    expect("digests at one log position", len({one["digest"] for one in books}), 1)
    return books


# --- tshark -------------------------------------------------------------------------------------------------


def write_capture(path, bank_port, passed, ports):
    """What passed, as raw IP packets: a message to a segment, at its time, each line a connection.

    tshark's dissector knows a length of two bytes only, so a message that passed behind four digits
    stands behind two bytes here; with the binary length these are the bytes that passed.
    """
    sent = collections.Counter()
    with open(path, "wb") as file:
        raw_ip = 101
        file.write(struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65_535, raw_ip))
        for one in passed:
            body = framed("binary", one.raw)
            ends = (bank_port, ports[one.line])
            ends = ends if one.by_bank else ends[::-1]
            seq, ack = sent[one.line, one.by_bank] + 1, sent[one.line, not one.by_bank] + 1
            push_and_ack = 0x18
            tcp = struct.pack(">HHIIBBHHH", *ends, seq, ack, 5 << 4, push_and_ack, 65_535, 0, 0) + body
            sent[one.line, one.by_bank] += len(body)
            loopback = socket.inet_aton("127.0.0.1")
            ip = struct.pack(">BBHHHBBH4s4s", 0x45, 0, 20 + len(tcp), 0, 0, 64, 6, 0, loopback, loopback)
            seconds, micros = divmod(int(one.at * 1_000_000), 1_000_000)
            file.write(struct.pack("<IIII", seconds, micros, len(ip + tcp), len(ip + tcp)) + ip + tcp)


def dissected(folder, coding, bank_port, passed, ports):
    """Every message as tshark's own dissector shows it: type and fields as the other codec has them, no fault."""
    turned_away = [one for one in passed if passed_over(coding, one.raw.hex())]
    as_passed = [one for one in passed if one not in turned_away]
    held_against_tshark(folder, coding, bank_port, as_passed, ports)
    if turned_away:
        # Its mistake is about raw bitmaps; so these are shown to it with their bitmaps as digits.
        text = specification("text")
        written = [bytes(iso8583.encode({"t": one.kind, **one.fields}, text)[0]) for one in turned_away]
        again = [one._replace(raw=raw) for one, raw in zip(turned_away, written)]
        held_against_tshark(folder, "text", bank_port, again, ports)


def held_against_tshark(folder, coding, bank_port, passed, ports):
    capture = os.path.join(folder, "bank.pcap")
    write_capture(capture, bank_port, passed, ports)
    segments = list(shown_by_tshark(capture, bank_port, coding))
    expect("messages dissected", len(segments), len(passed))
    for one, (kind, faults, fields) in zip(passed, segments):
        expect(f"faults of {one.raw.hex()}", faults, [])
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
        "rails.bank_door_key": BANK_KEY.hex(),
        "rails.bank_line_test_ms": LINE_TEST_MS,
    }
    with Cluster(mpss, workdir, settings) as province:
        until("three connections are signed on", TIMEOUT, lambda: bank.signed() == 3)
        yield province


@pytest.fixture(scope="module")
def buyers(province, bank):
    """A subscriber with a bound card for each scenario."""
    goods = open_shop(province)
    return {case: Subscriber(province, bank, goods, number, mode) for number, (case, mode) in enumerate([*CASES, LAST], 1)}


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
    def passed(kind, code):
        return [one for one in bank.network(code) if one.kind == kind and one.by_bank == (kind == "0830")]

    until("tests of the lines that are silent", TIMEOUT, lambda: len({one.line for one in passed("0820", "301")}) >= 2)
    for one in passed("0820", "001") + passed("0820", "301"):
        expect("fields 32 and 100", (one.fields["32"], one.fields["100"]), (ACQUIRER, ACQUIRER))
    # A line whose test is not answered is made anew, and signs on again.
    expect("sign-ons, and lines now", (len(passed("0820", "001")), bank.signed()), (3, 3))


def test_broken_connection_is_reversed_on_the_next(all_outcomes):
    all_outcomes[LAST[0]].result()


def test_ledgers_of_bank_and_province_agree(province, bank, buyers, all_outcomes):
    books_agree(province, bank, buyers.values(), {buyers[case]: outcome.result() for case, outcome in all_outcomes.items()})


@pytest.mark.usefixtures("all_outcomes")
def test_pyiso8583_reencodes_every_message_byte_for_byte(bank):
    passed, _, faults = bank.everything()
    assert passed
    assert faults == []


@pytest.mark.usefixtures("all_outcomes")
def test_tshark_shows_every_message_as_sent(bank, wire_format, workdir):
    passed, ports, _ = bank.everything()
    dissected(workdir, wire_format[1], bank.port(), passed, ports)


def test_processes_exit_cleanly_on_sigterm(province):
    assert province.terminate_all() == {}
