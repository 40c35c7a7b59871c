"""The canonical file (accounting 3.2), read and written, and the runs that are made of it."""

import collections
import csv
import io

from support.checks import TIMEOUT, expect

HEADER = "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day"
Line = collections.namedtuple("Line", "kind our_id their_id time amount_fen fee_fen status day")


def lines_of(content):
    """Without the total, which must be right. Ids stay as they are written."""
    rows = csv.reader(io.StringIO(content.decode()))
    expect("the header", next(rows), HEADER.split(","))
    *lines, total = (Line(*row[1:5], int(row[5]), int(row[6]), *row[7:]) for row in rows)
    expect("the total", (total.kind, total.amount_fen, total.fee_fen), ("total", *sums(lines)))
    return lines


def sums(lines):
    done = [line for line in lines if line.status == "done"]
    return sum(line.amount_fen for line in done), sum(line.fee_fen for line in done)


def file_of(counterparty, day, lines, total=None):
    """Numbered anew, and with the right total unless another is given."""
    last = Line("total", counterparty, "", f"{day}T23:59:59+08:00", *(total or sums(lines)), "done", day)
    return "".join([f"{HEADER}\n", *(f"{number},{','.join(map(str, line))}\n" for number, line in enumerate([*lines, last], 1))]).encode()


def moved(line, day):
    """As a counterparty writes what it has booked just after its midnight."""
    return line._replace(day=day, time=f"{day}T00:00:01+08:00")


def stranger(day, amount_fen, kind="take", our_id="", their_id=""):
    return Line(kind, our_id, their_id, f"{day}T12:00:00+08:00", amount_fen, 0, "done", day)


def our_lines(province, counterparty, day):
    return lines_of(province.must(f"GET /v1/reconciliations/{counterparty}/lines?day={day}"))


def their_lines(simulator, day, query=""):
    return lines_of(simulator.must(f"GET /simulator/books/{day}{query}"))


def upload(counterparty, day, layout="canonical"):
    return f"POST /v1/reconciliations/{counterparty}/files?day={day}&layout={layout}"


def send(province, counterparty, day, content, layout="canonical"):
    taken = province.ask(upload(counterparty, day, layout), content)
    expect(f"the file of {counterparty} for {day} ({taken.body})", (taken.status, taken.body.get("repeated")), (202, False))
    return taken.body


def reconcile(province, counterparty, day, content, layout="canonical"):
    """The run that has ended for these bytes, or for a file of these lines."""
    taken = send(province, counterparty, day, content if isinstance(content, bytes) else file_of(counterparty, day, content), layout)
    run = province.must(f"GET /v1/reconciliations/{taken['run_id']}", prefer=f"wait={TIMEOUT // 2}")
    expect(f"the run has ended ({run})", (run["version"], run["status"] in ("matched", "differs", "closed")), (taken["version"], True))
    return run


def counts(run):
    return {name: count for name, count in run["counts"].items() if count}


def differences(province, query):
    return province.must(f"GET /v1/differences?{query}")["differences"]


def suspense(province):
    """Its balance, positive in credit, and the number of its items, which must add up to it."""
    seen = province.must("GET /v1/suspense")
    expect("the items of suspense", sum(item["fen"] for item in seen["items"]), seen["balance_fen"])
    return seen["balance_fen"], len(seen["items"])
