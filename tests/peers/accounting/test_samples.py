"""Sample statements of public MT940 and camt.053 parsers: each one that adds up by mt-940 or pycamt is read alike.

The samples are those in the source distribution of mt-940 and in OCA's camt importer, which tests/peers/run downloads.
MPSS_SAMPLES names another directory of statements, source trees, wheels or .tar.gz archives. With -s, the counts are printed.
"""

import collections
import json
import os
import re
import subprocess
import sys
import tarfile
import zipfile
from decimal import Decimal
from pathlib import Path

from support.checks import expect

SAMPLES = Path(os.environ.get("MPSS_SAMPLES") or Path(sys.prefix, "samples"))
SOURCE_CODE = {".py", ".php", ".rb", ".rs", ".md", ".rst", ".yml", ".json"}


def files():
    for path in sorted(SAMPLES.rglob("*")):
        if path.name.endswith(".tar.gz"):
            with tarfile.open(path) as archive:
                yield from ((member.name, archive.extractfile(member).read()) for member in archive if member.isfile())
        elif path.suffix == ".whl":
            with zipfile.ZipFile(path) as archive:
                yield from ((name, archive.read(name)) for name in archive.namelist())
        elif path.is_file():
            yield str(path.relative_to(SAMPLES)), path.read_bytes()


def samples():
    """Returns the name, layout and content of each distinct statement file."""
    found = {}
    for name, content in files():
        for layout, mark in (("mt940", rb":6[02][FM]?:[CD]"), ("camt053", rb"<(\w+:)?BkToCstmrStmt")):
            if Path(name).suffix not in SOURCE_CODE and re.search(mark, content):
                found.setdefault(content, (name, layout, content))
    return found.values()


def read_with_mt940(content):
    import mt940

    options = mt940.Options(reversal_sign=True, case_insensitive_marks=True, strip_bom=True)
    # After a DOS end-of-file mark, mt-940 misses the start of the next statement.
    for page in mt940.parse_statements(content.replace(b"\x1a", b""), options=options):
        balance = lambda end: [value.amount.amount for key, value in page.data.items() if key.endswith(f"{end}_balance")][0]
        yield balance("opening"), balance("closing"), [entry.data["amount"].amount for entry in page if "amount" in entry.data]


def read_with_pycamt(content):
    from pycamt.parser import Camt053Parser

    # pycamt does not know PRCD. Its public list of transactions has neither their statements nor the booked amounts.
    parser = Camt053Parser(content if b">OPBD<" in content else content.replace(b">PRCD<", b">OPBD<"))
    for page, info in zip(parser._find_statements_or_reports(), parser.get_statement_info()):
        entries = [parser._extract_common_entry_data(entry, page) for entry in page.findall("Ntry", parser.namespaces)]
        signed = lambda entry: Decimal(entry["Amount"]) * (1 if entry["CreditDebitIndicator"] == "CRDT" else -1)
        yield Decimal(info["OpeningBalance"]), Decimal(info["ClosingBalance"]), [signed(entry) for entry in entries if entry["Status"] not in ("PDNG", "INFO")]


def peer_figures(layout, content):
    """Returns opening balance, credits, debits and closing balance of each page in fen, or None unless all pages add up."""
    try:
        pages = list((read_with_mt940 if layout == "mt940" else read_with_pycamt)(content))
    except Exception:  # The parsers raise errors of many types.
        return None
    if not pages or any(opening + sum(amounts) != closing for opening, closing, amounts in pages):
        return None
    return [[100 * yuan for yuan in (opening, sum(a for a in amounts if a > 0), -sum(a for a in amounts if a < 0), closing)] for opening, closing, amounts in pages]


def test_samples_that_add_up_are_read_with_equal_balances_and_sums(mpss, tmp_path):
    counts, wrong, path = collections.Counter(), [], tmp_path / "sample"
    for name, layout, content in samples():
        path.write_bytes(content)
        run = subprocess.run([mpss, "finance", "read-file", path, "--layout", layout], capture_output=True, text=True, timeout=300)
        ours = [[page[f"{key}_fen"] for key in ("opening", "credits", "debits", "closing")] for page in map(json.loads, run.stdout.splitlines())]
        theirs, is_read = peer_figures(layout, content), run.returncode == 0
        is_explained = run.returncode == 1 and re.search(r"line \d+.*: \S", run.stderr)
        if not (is_read and ours == theirs if theirs else is_read or is_explained):
            wrong.append(f"{name}: {run.stderr or ours}, but the peer has {theirs}")
        counts[layout, "adds up" if theirs else "does not add up or is unreadable", "read" if is_read else "refused"] += 1
    for (layout, peer, outcome), count in sorted(counts.items()):
        print(f"{count:4} {layout}: for the peer it {peer}; {outcome} by mpss")
    expect("samples that are read differently, or refused without line and reason", wrong, [])
    expect("a sample adds up", any(peer == "adds up" for _, peer, _ in counts), True)
    if not os.environ.get("MPSS_SAMPLES"):
        expect("formats with a sample that adds up", {layout for layout, peer, _ in counts if peer == "adds up"}, {"mt940", "camt053"})
