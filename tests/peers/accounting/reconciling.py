"""Reads and writes the canonical reconciliation file (accounting 3.2), and runs reconciliations."""

import collections
import csv
import io

from support.checks import TIMEOUT, expect

HEADER = "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day"
Line = collections.namedtuple("Line", "kind our_id their_id time amount_fen fee_fen status day")


def entries_of(content):
    """Parses a file, checks its total, and returns the other lines. Ids are not normalized."""
    rows = csv.reader(io.StringIO(content.decode()))
    expect("the header", next(rows), HEADER.split(","))
    *lines, total = (Line(*row[1:5], int(row[5]), int(row[6]), *row[7:]) for row in rows)
    expect("the total", (total.kind, total.amount_fen, total.fee_fen), ("total", *sums(lines)))
    return lines


def sums(lines):
    done = [line for line in lines if line.status == "done"]
    return sum(line.amount_fen for line in done), sum(line.fee_fen for line in done)


def file_of(counterparty, day, lines, total=None):
    """Returns a file of these lines, renumbered, with the correct total unless `total` is given."""
    last = Line("total", counterparty, "", f"{day}T23:59:59+08:00", *(total or sums(lines)), "done", day)
    return "".join([f"{HEADER}\n", *(f"{number},{','.join(map(str, line))}\n" for number, line in enumerate([*lines, last], 1))]).encode()


def moved_to_day(line, day):
    """Returns the line as a counterparty would write it if booked just after midnight on `day`."""
    return line._replace(day=day, time=f"{day}T00:00:01+08:00")


def unmatched_line(day, amount_fen, kind="debit", our_id="", their_id=""):
    return Line(kind, our_id, their_id, f"{day}T12:00:00+08:00", amount_fen, 0, "done", day)


def our_entries(province, counterparty, day):
    return entries_of(province.request_ok(f"GET /v1/reconciliations/{counterparty}/lines?day={day}"))


def their_lines(simulator, day, query=""):
    return entries_of(simulator.request_ok(f"GET /simulator/books/{day}{query}"))


def upload(counterparty, day, layout="canonical"):
    return f"POST /v1/reconciliations/{counterparty}/files?day={day}&layout={layout}"


def send(province, counterparty, day, content, layout="canonical"):
    accepted = province.request(upload(counterparty, day, layout), content)
    expect(f"the file of {counterparty} for {day} ({accepted.body})", (accepted.status, accepted.body.get("repeated")), (202, False))
    return accepted.body


def reconcile(province, counterparty, day, content, layout="canonical"):
    """Uploads a file, given as bytes or as lines, and returns the finished run."""
    accepted = send(province, counterparty, day, content if isinstance(content, bytes) else file_of(counterparty, day, content), layout)
    run = province.request_ok(f"GET /v1/reconciliations/{accepted['run_id']}", prefer=f"wait={TIMEOUT // 2}")
    expect(f"the run has finished ({run})", (run["version"], run["status"] in ("matched", "differs", "closed")), (accepted["version"], True))
    return run


def counts(run):
    return {name: count for name, count in run["counts"].items() if count}


def differences(province, query):
    return province.request_ok(f"GET /v1/differences?{query}")["differences"]


def suspense(province):
    """Returns the suspense balance, positive in credit, and the number of items. Checks that the items add up."""
    body = province.request_ok("GET /v1/suspense")
    expect("the sum of the suspense items", sum(item["fen"] for item in body["items"]), body["balance_fen"])
    return body["balance_fen"], len(body["items"])
