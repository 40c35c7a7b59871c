"""pandas, LibreOffice, pycamt and mt-940 read the files that the platform writes and reads (accounting 9.14)."""

import collections
import csv
import decimal
import io
import re
import subprocess
import sys
import tarfile
from pathlib import Path
from xml.etree import ElementTree

from accounting.business import fen_of
from accounting.demo import D1, D2, D
from accounting.reconciling import reconcile, stranger, their_lines, upload
from accounting.steps import CLOSED, OPEN, fee_plan, instruct, settle, statement
from support.checks import CheckFailed, expect

# What others name things, to a spreadsheet's harm.
HOSTILE = ["=1+1", "000417", "+86-20", "-2+3", "@SUM(A1)", '=HYPERLINK("http://a","b,c")', "12345678901234567890", "双色球, \"大\""]
OFFICE, TABLE, TEXT = (f"{{urn:oasis:names:tc:opendocument:xmlns:{name}:1.0}}" for name in ("office", "table", "text"))
# tests/peers/run downloads the source distribution of mt-940, with its sample statements, to this directory.
SAMPLES = Path(sys.prefix, "samples")


def written_by_us(demo):
    """Every kind of CSV by a name, after two days with something in each."""
    here, away = demo.here, demo.away
    sp, other = here.sp("shop", "=1+1"), here.sp("other", "000417")
    for one, number in ((sp, CLOSED), (other, OPEN)):
        fee_plan(here, one)
        here.payout_account(one, number, "=1+1")
    here.custody_account()
    here.agree("bank", D)
    here.agree("sp:*", D, authority="ours", auto={})
    products = [here.product(sp, 1001 + at, title) for at, title in enumerate(HOSTILE)]
    bet, holder, visitor = here.product(other, 200, "=2+2", "lottery"), demo.card_holder(), away.subscriber(10_000)
    here.raise_ceilings()
    demo.move(D)
    here.cash(holder, 10_000, "007")
    orders = [here.buy(holder, product, "bank") for product in products]
    here.refund(orders[0], 500)
    here.buy(visitor, here.product(sp, 300, scope="roaming"))
    taxed = f"/v1/awards/{here.prize(other, here.buy(holder, bet), holder, 1_200_000, 'bank')}"
    award = here.must(f"GET {taxed}")
    if award["status"] == "awaiting_approval":
        here.must(f"POST /v1/acts/{award['act_id']}/decision", {"approved": True})
    here.status_of(taxed, "accepted")
    demo.move(D1)
    strangers = [stranger(D, 100 + at, their_id='"' + name.replace('"', '""') + '"') for at, name in enumerate(HOSTILE)]
    reconcile(here, "bank", D, [line._replace(fee_fen=3) for line in their_lines(demo.bank, D)] + strangers)
    settlements = [settle(here, one, D) for one in (sp, other)]
    here.must("POST /v1/settlements", {"counterparty": "bank", "upto_day": str(D)})
    demo.bank.must("PUT /simulator/custody/closed-accounts", [CLOSED])
    demo.bank.must("POST /simulator/custody/credits", {"payer": "银联", "amount_fen": 12_345})
    demo.bank.must("POST /simulator/custody/payouts", instruct(here, settlements[:1], "pain.001")[1], content_type="application/xml")
    payout_file = instruct(here, settlements[1:], "csv")[0]
    demo.move(D2)
    here.checked(D1)

    document = here.must("GET /openapi.json")
    reports = next(one["schema"]["enum"] for one in document["paths"]["/v1/reports/{name}"]["get"]["parameters"] if one["name"] == "name")
    paths = {
        "/v1/reconciliations/{counterparty}/lines": [f"/v1/reconciliations/{one}/lines?day={D}" for one in ("bank", f"sp:{sp}", "province:51", "agent:007")],
        "/v1/differences": ["/v1/differences"],
        "/v1/settlements/{id}/statement": [f"/v1/settlements/{one['settlement_id']}/statement" for one in settlements],
        "/v1/sps/{id}/statements/{day}": [f"/v1/sps/{sp}/statements/{D}"],
        # The same statements once more, behind the SP's signature.
        "/v1/sp/settlements/{id}/statement": [],
        "/v1/sp/statements/{day}": [],
        "/v1/payout-files/{id}": [payout_file],
        "/v1/reports/{name}": [f"/v1/reports/{name}?from={D}&to={D1}" + ("&account=suspense" if name == "journal" else "") for name in reports],
    }
    offered = {path for path, item in document["paths"].items() if any("text/csv" in answer.get("content", ()) for answer in item.get("get", {}).get("responses", {}).values())}
    expect("CSV that the document offers and nobody reads here", offered - set(paths), set())
    files = {path: here.must(f"GET {path}", accept="text/csv") for some in paths.values() for path in some}
    files["the bank's books"] = demo.bank.must(f"GET /simulator/books/{D}")
    return files, settlements[0]


def same(text, cell):
    """Whether a reader has kept what was written: the very text, or a number that is written so."""
    if isinstance(cell, str):
        return cell == text
    return bool(re.fullmatch(r"-?(0|[1-9]\d*)(\.\d+)?", text)) and decimal.Decimal(str(cell)) == decimal.Decimal(text)


def hold(what, rows, read):
    expect(f"rows of {what}", len(read), len(rows))
    for number, (row, cells) in enumerate(zip(rows, read), 1):
        cells = [*cells, *[""] * (len(row) - len(cells))]
        if not all(map(same, row, cells)) or any(cells[len(row) :]):
            raise CheckFailed(f"{what}, line {number}: {row} is read as {cells}")


def by_pandas(content, **how):
    import pandas

    frame = pandas.read_csv(io.BytesIO(content), **how).astype(object)
    plain = lambda cell: "" if pandas.isna(cell) else str(cell).lower() if isinstance(cell, bool) else cell
    return [list(frame.columns), *([plain(cell) for cell in row] for row in frame.itertuples(index=False))]


def by_libreoffice(folder, contents):
    """The cells of each file after an import as UTF-8 that runs formulas."""
    paths = [folder / f"{number}.csv" for number in range(len(contents))]
    for path, content in zip(paths, contents):
        path.write_bytes(content)
    words = [f"-env:UserInstallation={(folder / 'office').as_uri()}", "--headless", "--infilter=CSV:44,34,76,1,,1033,false,false,false,false,false,0,true"]
    subprocess.run(["soffice", *words, "--convert-to", "fods", "--outdir", folder, *paths], check=True, capture_output=True, timeout=300)
    return [sheet(path.with_suffix(".fods")) for path in paths]


def sheet(path):
    def value(cell):
        if cell.get(f"{TABLE}formula"):
            return f"the formula {cell.get(f'{TABLE}formula')}"
        if cell.get(f"{OFFICE}value-type") == "float":
            return decimal.Decimal(cell.get(f"{OFFICE}value"))
        return "".join(text for paragraph in cell.iter(f"{TEXT}p") for text in paragraph.itertext())

    rows = []
    for row in ElementTree.parse(path).iter(f"{TABLE}table-row"):
        cells = [value(cell) for cell in row for _ in range(int(cell.get(f"{TABLE}number-columns-repeated", 1)))]
        rows += [cells] * int(row.get(f"{TABLE}number-rows-repeated", 1))
    return rows


def test_pandas_libreoffice_pycamt_and_mt940_read_our_files(demo):
    import mt940
    from pycamt.parser import Camt053Parser

    files, returned = written_by_us(demo)
    *sheets, control = by_libreoffice(demo.folder, [*files.values(), b"a,b\n=1+1,000417\n"])
    expect("what LibreOffice makes of a careless file", control[1], ["the formula of:=1+1", 417])
    cells = collections.Counter()
    for (name, content), opened in zip(files.items(), sheets):
        rows = list(csv.reader(io.StringIO(content.decode())))
        if len(rows) < 2:
            raise CheckFailed(f"{name} has no lines")
        hold(f"{name} by pandas as text", rows, by_pandas(content, dtype=str, keep_default_na=False))
        hold(f"{name} by pandas with types", rows, by_pandas(content))
        hold(f"{name} by LibreOffice", rows, opened)
        cells.update(cell for row in rows for cell in row)
    expect("hostile names that stand in no file", [name for name in [*HOSTILE, OPEN] if not cells[name] + cells[f"'{name}"]], [])

    wanted = sorted([12_345, -returned["payout_fen"], returned["payout_fen"]])
    camt = Camt053Parser(statement(demo, D1))
    signed = [fen_of(entry["Amount"]) * (1 if entry["CreditDebitIndicator"] == "CRDT" else -1) for entry in camt.get_transactions()]
    expect("pycamt", (sorted(signed), fen_of(camt.get_statement_info()[0]["ClosingBalance"])), (wanted, 12_345))
    swift = mt940.parse(statement(demo, D1, "mt940").decode())
    expect("mt-940", (sorted(fen_of(entry.data["amount"].amount) for entry in swift), fen_of(swift.data["final_closing_balance"].amount.amount)), (wanted, 12_345))


def test_mt940_samples_are_read_or_refused_with_line_and_reason(demo):
    import mt940

    with tarfile.open(next(SAMPLES.glob("mt*940*.tar.gz"))) as archive:
        samples = {member.name.split("/", 2)[2]: archive.extractfile(member).read() for member in archive if member.name.endswith(".sta")}
    outcomes = collections.Counter()
    for name, content in samples.items():
        # The custody account is kept in yuan, and a file is of the day of its last balance.
        content = re.sub(rb"(:6[0245][FM]?:[CD]\d{6})[A-Z]{3}", rb"\1CNY", content)
        closings = re.findall(rb":62[FM]:[CD](\d\d)(0[1-9]|1[0-2])(\d\d)", content)
        day = "20" + b"-".join(closings[-1]).decode() if closings else D
        answer = demo.here.ask(f"{upload('custody', day, 'mt940')}&check=true", content, content_type="text/plain")
        faults = answer.body.get("unreadable") or ([answer.body["refusal"]] if answer.body.get("refusal") else [])
        expect(f"{name}: {answer.body}", answer.status, 200)
        if faults:
            expect(f"{name} is refused with line and reason: {faults}", all("line" in fault and fault["reason"] for fault in faults), True)
        else:
            entries = [abs(fen_of(entry.data["amount"].amount)) for entry in mt940.parse(content.decode())]
            expect(f"the entries of {name}", answer.body["lines"], len(entries))
        outcomes["refused" if faults else "read"] += 1
    expect("some are read", outcomes["read"] > 0, True)
