"""Calls in doubt are decided by the peers' files, and adjustments need two people (accounting 9.9 and 9.10)."""

import csv
import io
import json

import read_cdr
from accounting.business import PASSWORD
from accounting.demo import D1, D2, D3, D
from accounting.door import becomes, settles
from accounting.reconciling import counts, differences, reconcile, stranger, suspense, their_lines
from accounting.steps import a_day_at_the_bank
from support.checks import expect

# The peer does the next call, or the one after it, and hears nothing from then on.
DOES_ONE = {"next": ["answer_lost"], "lost": 1_000_000}
DOES_TWO = {"next": ["none", "answer_lost"], "lost": 1_000_000}
PIN = "730955118842907716"


def test_calls_in_doubt_are_resolved_by_the_counterparty_files(demo):
    here = demo.here
    for counterparty in ("bank", "recharge"):
        here.agree(counterparty, D)
    sp = here.sp("lotto")
    bet, carded = here.product(sp, 1000, application="lottery"), here.subscriber()
    holders = captured, refunded, winner, topped, taken = [demo.card_holder(mode) for mode in ("pre_freeze", "real_time", "real_time", "pre_freeze", "real_time")]
    demo.move(D)
    to_refund, winning = here.buy(refunded, bet, "bank", 2), here.buy(winner, bet, "bank")
    for holder, manner in zip(holders, (DOES_TWO, {"dead": True}, DOES_ONE, DOES_TWO, DOES_ONE)):
        demo.card_manner(holder, manner)
    demo.recharge.must(f"PUT /simulator/recharge/cards/{PIN}", {"worth_fen": 5000})
    demo.recharge.must(f"PUT /simulator/recharge/cards/{PIN}/manner", DOES_TWO)
    here.order(captured, bet, "bank")
    here.must(f"POST /v1/orders/{to_refund}/refunds", {"amount": "20.00", "reason": "the draw was called off"})
    here.prize(sp, winning, winner, 3000, "bank")
    here.must(f"POST /v1/accounts/{carded.wallet}/top-ups", {"method": "recharge_card", "card_pin": PIN})
    here.must(f"POST /v1/accounts/{topped.wallet}/top-ups", {"method": "bank_card", "amount": "40.00", "payment_password": PASSWORD})
    lost = here.order(taken, bet, "bank", 6)
    becomes("what the bank has done", lambda: sorted(line.amount_fen for line in their_lines(demo.bank, D)), [1000, 1000, 2000, 3000, 4000, 6000])
    becomes("cards that are used", lambda: len(their_lines(demo.recharge, D)), 1)
    # The 0420 has its day from when the purchase is given up.
    settles("the purchase is given up", lambda: here.must(f"GET /v1/orders/{lost}"), lambda order: len(order["calls"]) > 1)

    demo.move(D1, "12:00:00")
    items = lambda: sorted(item["fen"] for item in here.must("GET /v1/suspense")["items"])
    becomes("the items of suspense", items, [-5000, -4000, -1000, 2000, 3000])
    settles("the 0420 is given up", lambda: here.must(f"GET /v1/orders/{lost}")["calls"], lambda calls: "abandoned" in json.dumps(calls))
    expect("suspense before the files", (suspense(here), here.credit("suspense")), ((-5000, 5), -5000))
    for holder in holders:
        demo.card_manner(holder, {})
    told_before = {holder: demo.texts(holder).count(amount) for holder, amount in ((refunded, "20.00"), (taken, "60.00"))}

    for day, next_day in ((D, D2), (D1, D3)):
        for counterparty, simulator in (("bank", demo.bank), ("recharge", demo.recharge)):
            reconcile(here, counterparty, day, simulator.must(f"GET /simulator/books/{day}"))
        back = lambda: sorted(line.amount_fen for one in (D, D1, D2) for line in their_lines(demo.bank, one) if line.kind in ("refund", "void"))
        becomes("what the bank has paid back", back, [6000] if day == D else [2000, 6000])
        becomes("what is still on its way back", lambda: here.credit("rail_returning:bank_real_time"), 0)
        demo.move(next_day)
    expect("suspense after the files", (suspense(here), here.credit("suspense")), ((0, 0), 0))
    for holder, amount in ((refunded, "20.00"), (taken, "60.00")):
        settles(f"the subscriber is told of {amount}", lambda: demo.texts(holder), lambda texts: texts.count(amount) > told_before[holder])
    last = reconcile(here, "bank", D2, demo.bank.must(f"GET /simulator/books/{D2}"))
    expect("the bank's file with the refund", (counts(last), suspense(here), back()), ({"matched": 1}, (0, 0), [2000, 6000]))

    cdrs = [cdr for day in (D, D1, D2) for cdr in here.cdrs(day)]
    of = lambda subscriber: [(cdr.type, cdr.amount_fen) for cdr in cdrs if cdr.msisdn == subscriber.msisdn]
    wanted = [[("10", 1000)], [("10", 2000), ("30", 2000)], [("10", 1000), ("40", 3000)], [("60", 5000)], [("60", 4000)]]
    expect("the records", [of(one) for one in (captured, refunded, winner, carded, topped)], wanted)
    # A reversal must point to a charge, and the books had none: what an adjustment gives is a correction.
    expect("the record of the 60.00 that came back", [cdr for cdr in of(taken) if cdr[0] in read_cdr.GIVEN], [("91", 6000)])


def test_adjustments_need_a_maker_and_a_checker(demo):
    here, true = demo.here, a_day_at_the_bank(demo, 1, differences_max_ppm=1_000_000)
    strangers = [stranger(D, 101 + at, their_id=f"'{at:06}9") for at in range(100)]
    run = reconcile(here, "bank", D, [*true, stranger(D, 100_000, their_id="LARGE"), *strangers])
    small = sum(line.amount_fen for line in strangers)
    expect("suspense", suspense(here), (100_000 + small, 101))
    large = next(item["difference_id"] for item in here.must("GET /v1/suspense")["items"] if item["fen"] == 100_000)

    def decided(adjustment, maker, checker, written_off):
        request = here.must(f"GET /v1/adjustments/{adjustment}")["act_id"]
        path = f"POST /v1/acts/{request}/decision"
        expect("written off while it waits", here.credit("written_off"), 100_000 - written_off)
        here.refuses("decided_by_maker", path, {"approved": True}, authorization=f"Bearer {maker}")
        here.must(path, {"approved": True}, authorization=f"Bearer {checker}")
        expect("written off and suspense", (here.credit("written_off"), here.credit("suspense")), (written_off, 100_000 - written_off + small))

    made = here.ask("POST /v1/adjustments", {"difference_ids": [large], "way": "write_off", "note": "nobody claims it"})
    expect(f"the adjustment ({made.body})", (made.status, made.body.get("status"), made.body.get("fen")), (201, "proposed", 100_000))
    adjustment = made.body["adjustment_id"]
    decided(adjustment, "dev-finance", "dev-finance-2", 100_000)
    reversal = here.must(f"POST /v1/adjustments/{adjustment}/reversal", {"note": "somebody does"}, authorization="Bearer dev-finance-2")["adjustment_id"]
    decided(reversal, "dev-finance-2", "dev-finance", 0)
    shown = [here.must(f"GET /v1/adjustments/{one}") for one in (adjustment, reversal)]
    expect("the adjustment", shown[0]["status"], "reversed")
    expect("makers and checkers", [(one["by"], one["decided_by"]) for one in shown], [("cai", "jin"), ("jin", "cai")])
    expect("the difference", [one["status"] for one in differences(here, f"run_id={run['run_id']}&limit=200") if one["difference_id"] == large], ["open"])

    listed = csv.DictReader(io.StringIO(here.must(f"GET /v1/differences?run_id={run['run_id']}", accept="text/csv").decode()))
    rows = [row for row in listed if row["difference_id"] != large]
    expect("lines to fill in", [(row["way"], row["note"]) for row in rows], [("", "")] * 100)
    bad = {9: {"way": "forget"}, 29: {"way": "explain"}, 59: {"difference_id": large[:-5] + "65535"}, 99: {"difference_id": rows[0]["difference_id"]}}
    filled = io.StringIO()
    writer = csv.DictWriter(filled, listed.fieldnames)
    writer.writeheader()
    writer.writerows(row | {"way": "write_off", "note": "小额, 核销"} | bad.get(at, {}) for at, row in enumerate(rows))
    results = here.must("POST /v1/difference-files", filled.getvalue().encode())["lines"]
    refused = {result["line"]: result["refused"] for result in results if result.get("refused")}
    # The header is line 1.
    expect("results, and the lines that are refused", (len(results), sorted(refused)), (100, [at + 2 for at in bad]))
    left = {item["difference_id"] for item in here.must("GET /v1/suspense")["items"]}
    expect("the items that are left", left, {large, *(rows[at]["difference_id"] for at in bad)})
    expect("written off and suspense", here.credit("written_off") + here.credit("suspense"), 100_000 + small)
    expect("who is named for the file", "cai" in json.dumps(here.must(f"GET /v1/adjustments/{results[0]['adjustment_id']}")), True)
    demo.move(D2)
    here.checked(D1)
