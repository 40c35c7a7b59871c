"""A bank's file with planted errors, and files that are not right (accounting 9.6 and 9.8)."""

from pathlib import Path

from accounting.demo import D1, D2, D3, EVE, D
from accounting.door import becomes, settles
from accounting.reconciling import counts, differences, file_of, moved, reconcile, stranger, sums, suspense, upload
from accounting.steps import a_day_at_the_bank
from support.checks import expect

CLEARING = "rail_clearing:bank_real_time"
NEVER_GIVEN = "'999999999999"


def books(here):
    """What the bank owes, the balance of suspense, and the number of its items."""
    balance, items = suspense(here)
    expect("suspense in the ledger", here.credit("suspense"), balance)
    return -here.credit(CLEARING), balance, items


def test_planted_errors_in_a_bank_file_are_classified(demo):
    here, true = demo.here, a_day_at_the_bank(demo, 200)
    lines = list(true)
    for at, change in {20: {"amount_fen": 1001}, 40: {"amount_fen": 900}, 60: {"fee_fen": 5}, 80: {"fee_fen": 5}, 100: {"status": "failed"}}.items():
        lines[at] = lines[at]._replace(**change)
    lines = [line for at, line in enumerate(lines) if at not in (0, 120, 121, 199)]
    lines += [stranger(D, 566, our_id=NEVER_GIVEN), stranger(D, 1234, their_id="B000417"), true[150]]
    here.refuses("file_incomplete", upload("bank", D), file_of("bank", D, lines, total=sums(true)))

    run = reconcile(here, "bank", D, lines)
    first = {"matched": 191, "waiting": 4, "amount_differs": 2, "fee_differs": 2, "status_differs": 1, "repeated_line": 1, "unknown_order": 1, "theirs_only": 1}
    expect("the file", (run["file"]["lines"], run["file"]["sum_fen"], run["status"]), (199, 197_701, "differs"))
    expect("the classes", counts(run), first)
    expect("clearing, suspense and its items", books(here), (201_701, 1701, 6))
    expect("the items", sorted(item["fen"] for item in here.must("GET /v1/suspense")["items"]), [-1000, -100, 1, 566, 1000, 1234])

    demo.move(D2, "00:10:00")
    second = counts(reconcile(here, "bank", D1, [moved(true[199], D1)]))
    expect("the classes of the next day", second, {"wrong_day": 1, "ours_only": 3})
    expect("what still waits", [one for one in differences(here, "class=waiting") if one["status"] != "gone"], [])
    expect("clearing, suspense and its items", books(here), (198_701, -1299, 9))
    demo.move(D3, "00:10:00")
    for day in (D, D1, D2):
        here.checked(day)


def test_missing_damaged_and_corrected_files_keep_the_ledger_right(demo):
    here, true = demo.here, a_day_at_the_bank(demo, 10)
    whole = file_of("bank", D, true)
    rows = whole.splitlines(keepends=True)

    def runs():
        return [(run["status"], run["version"]) for run in here.must(f"GET /v1/reconciliations?day={D}&counterparty=bank")["runs"]]

    expect("alarms before the file is due", "file_missing" in here.alarms(), False)
    demo.move(D1, "10:30:00")
    settles("the alarm file_missing", here.alarms, lambda alarms: "file_missing" in alarms)
    refused = {
        "0 bytes": (b"", "file_incomplete"),
        "cut in a line": (b"".join(rows[:6]) + rows[6][:30], "file_incomplete"),
        "cut at a line's end": (b"".join(rows[:-1]), "file_incomplete"),
        "two lines exchanged": (b"".join([*rows[:3], rows[4], rows[3], *rows[5:]]), "file_incomplete"),
        "two kinds of line end": (whole.replace(b"\n", b"\r\n", 3), "file_incomplete"),
        "a line behind the total": (whole + rows[1], "file_incomplete"),
        "another day's": (file_of("bank", EVE, [moved(line, EVE) for line in true]), "file_not_this_one"),
        "another counterparty's": (file_of("ismp", D, true), "file_not_this_one"),
    }
    for content, code in refused.values():
        here.refuses(code, upload("bank", D), content)
    expect("a check of the whole file", here.must(f"{upload('bank', D)}&check=true", whole)["lines"], 10)
    expect("the run without a file", [status for status, _ in runs()], ["waiting_for_file"])
    expect("differences and books without a file", (differences(here, ""), books(here)), ([], (10_000, 0, 0)))

    # Late: the day is certified by now.
    here.status_of(f"/v1/accounting/days/{D}", "certified")
    versions = iter(range(1, 10))

    def version(what, content, classes, *wanted):
        run = reconcile(here, "bank", D, content)
        expect(what, (run["version"], counts(run), books(here)), (next(versions), classes, wanted))
        return run

    def more(fen):
        return [true[0]._replace(amount_fen=1000 + fen), *true[1:]]

    version("empty with a total", [], {"waiting": 10}, 10_000, 0, 0)
    becomes("the alarm file_missing", lambda: "file_missing" in here.alarms(), False)
    first = file_of("bank", D, [*more(100), stranger(D, 566, our_id=NEVER_GIVEN)])
    run = version("corrected", first, {"matched": 9, "amount_differs": 1, "unknown_order": 1}, 10_666, 666, 2)
    (differs,) = differences(here, "class=amount_differs")
    version("corrected twice", more(-50), {"matched": 9, "amount_differs": 1}, 9950, -50, 1)
    kept = [(one["difference_id"], one["item_fen"]) for one in differences(here, "class=amount_differs")]
    expect("the difference that is still there", kept, [(differs["difference_id"], -50)])

    again = here.ask(upload("bank", D), first)
    expect("the same bytes again", (again.status, *map(again.body.get, ("run_id", "version", "repeated"))), (200, run["run_id"], 2, True))
    for inbox in demo.ready["inboxes"]["44"][:2]:
        into_inbox(inbox, f"RECON-bank-{D}-7.csv", first)
    expect("the version in force", (runs()[0][1], books(here)), (3, (9950, -50, 1)))

    version("one gone, an equal one doubled", [*true[:9], true[3]], {"matched": 9, "repeated_line": 1, "waiting": 1}, 11_000, 1000, 1)
    version("the true file, with a byte order mark and CRLF", b"\xef\xbb\xbf" + whole.replace(b"\n", b"\r\n")[:-2], {"matched": 10}, 10_000, 0, 0)
    demo.move(D2, "00:10:00")
    here.checked(D1)


def into_inbox(inbox, name, content):
    """Renames the file into a node's inbox, and waits until the node has dealt with it."""
    draft, path = Path(inbox, f".{name}"), Path(inbox, name)
    draft.write_bytes(content)
    draft.rename(path)
    becomes(f"{name} is still in the inbox", path.exists, False)
