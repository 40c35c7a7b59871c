"""Steps and values that several accounting tests share."""

import contextlib
import os

from accounting.demo import D1, D
from accounting.load import delivered, purchases
from accounting.reconciling import sums, their_lines
from support.checks import expect

CLOSED, OPEN = "0012345678901234", "6222020200112233445"


def a_day_at_the_bank(demo, payments, **terms):
    """So many payments of 10.00 on D, which is cut; the lines of the bank's own file."""
    here = demo.here
    here.raise_ceilings()
    here.agree("bank", D, **terms)
    product, holders = here.product(here.sp("shop"), 1000), [demo.card_holder() for _ in range(min(payments, 4))]
    demo.move(D)
    delivered(here, purchases(here, holders, product, payments, kind="bank").result())
    demo.move(D1, "00:10:00")
    lines = their_lines(demo.bank, D)
    expect("the bank's own file", (len(lines), sums(lines)), (payments, (payments * 1000, 0)))
    return lines


def nets(demo, day):
    """What each province gets by the national platform's netting, where that is not 0."""
    positions = demo.national.must(f"GET /v1/positions/{day}")
    expect("the sum of all positions", (positions["sum_fen"], sum(net["net_fen"] for net in positions["nets"])), (0, 0))
    return {net["province"]: net["net_fen"] for net in positions["nets"] if net["net_fen"]}


def fee_plan(here, sp, **more):
    here.change(f"/v1/sps/{sp}/fee-plan", {"sp_id": sp, "valid_from": str(D), "refund_fee": "returned", "rules": [{"ppm": 6000, "min_fen": 1}], **more})


def settle(here, sp, day):
    """Drawn by one person and, where that is asked for, approved by another."""
    drawn = here.must("POST /v1/settlements", {"counterparty": f"sp:{sp}", "upto_day": str(day)})
    if drawn["status"] == "drawn":
        path = f"POST /v1/acts/{drawn['act_id']}/decision"
        here.refuses("decided_by_maker", path, {"approved": True}, authorization="Bearer dev-finance")
        here.must(path, {"approved": True})
    return drawn


def instruct(here, settlements, form):
    """The path of the payout file, and its bytes."""
    made = here.ask("POST /v1/payout-files", {"settlement_ids": [one["settlement_id"] for one in settlements], "format": form})
    expect(f"the payout file ({made.body})", made.status in (200, 201), True)
    path = made.headers["location"]
    return path, here.must(f"GET {path}")


def statement(demo, day, form="camt053"):
    return demo.bank.must(f"GET /simulator/custody/statements/{day}?format={form}")


def names(folder):
    with contextlib.suppress(FileNotFoundError):
        return [folder / name for name in sorted(os.listdir(folder)) if not name.startswith(".")]
    return []
