"""Client money against the custody account's statement (accounting 9.15)."""

from accounting.demo import D3, D4, D
from accounting.door import becomes, settles
from accounting.reconciling import reconcile
from accounting.steps import statement
from support.checks import expect


def test_custody_account_one_fen_short_raises_an_alarm(demo):
    here = demo.here
    here.agree("custody", D, layout="camt053", auto={})
    for agent in ("late", "punctual"):
        here.agree(f"agent:{agent}", D, authority="ours", auto={})
    subscriber = here.subscriber()
    demo.move(D)
    here.cash(subscriber, 50_000, "late")
    # By D + 3 the first agent's cash is overdue, and the second's is not due yet.
    demo.move(D3)
    here.cash(subscriber, 10_000, "punctual")
    demo.bank.must("POST /simulator/custody/credits", {"payer": "late", "amount_fen": 49_999})
    short = statement(demo, D3)
    demo.bank.must("POST /simulator/custody/credits", {"payer": "late", "amount_fen": 1})
    demo.move(D4)
    here.checked(D3)

    def custody():
        return [here.must(f"GET /v1/custody/{D3}").get(key) for key in ("client_fen", "balance_fen", "due_fen", "strict", "with_due")]

    expect("without a statement", (custody()[3:], "custody_short" in here.alarms()), (["unknown", "unknown"], False))
    reconcile(here, "custody", D3, short, "camt053")
    becomes("one fen short", custody, [60_000, 49_999, 10_000, "failed", "failed"])
    settles("the alarm custody_short", here.alarms, lambda alarms: "custody_short" in alarms)
    (alarm,) = (alarm["about"] for alarm in here.must("GET /v1/accounting/alarms")["alarms"] if alarm["code"] == "custody_short")
    expect(f"the fen and the agent are named in {alarm!r}", "-0.01" in alarm and "agent:late" in alarm, True)
    expect("who is overdue", [one["counterparty"] for one in here.must(f"GET /v1/custody/{D3}")["receivables"] if one["overdue"]], ["agent:late"])
    reconcile(here, "custody", D3, statement(demo, D3), "camt053")
    becomes("one fen more", custody, [60_000, 50_000, 10_000, "failed", "passed"])
    becomes("the alarm custody_short", lambda: "custody_short" in here.alarms(), False)
