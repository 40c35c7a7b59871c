"""Reads and verifies the charging record (CDR) files of MPSS, with Python's standard library alone.

    python3 read_cdr.py /srv/mpss/cdr/CDR-*.txt

Prints a line for each file, with the SHA-256 that its receipt must contain. Exits with 1 at the first file that is damaged or
out of sequence.
"""

import collections
import hashlib
import pathlib
import re
import sys

Cdr = collections.namedtuple(
    "Cdr",
    "tag number type day done_at requested_at msisdn other_msisdn account source amount_fen tax_fen order payment event sp product quantity "
    "application scope serving location channel billing call peer_reference external_id reason",
)
CdrFile = collections.namedtuple("CdrFile", "name province number day first last reason records debited_fen credited_fen sha256")
# Record types that debit the subscriber, credit the subscriber, or move no money (80, a free order).
DEBITS, CREDITS, FREE = {"10", "50", "70", "71", "90"}, {"20", "21", "30", "40", "51", "60", "61", "72", "91"}, {"80"}


class InvalidCdrFile(ValueError):
    """The file is damaged or out of sequence, and must not be used for billing."""


def require(condition, reason):
    if not condition:
        raise InvalidCdrFile(reason)


def record(line):
    fields = line.split("|")
    require(len(fields) == len(Cdr._fields) and fields[0] == "C" and len(line) < 512, f"not a record: {line!r}")
    # In fields with external content, an unprintable byte or a separator is escaped as \xHH.
    fields[25:] = (re.sub(rb"\\x(..)", lambda byte: bytes([int(byte[1], 16)]), text.encode()).decode(errors="replace") for text in fields[25:])
    cdr = Cdr(*fields)
    require(cdr.type in DEBITS | CREDITS | FREE and cdr.number.isdigit() and cdr.amount_fen.isdigit(), f"not a record: {line!r}")
    return cdr._replace(number=int(cdr.number), amount_fen=int(cdr.amount_fen))


def read(content):
    """Parses a file, and verifies that its header, records and trailer agree."""
    require(content.isascii() and content.endswith(b"\n") and content.count(b"\n") >= 2, "truncated, or not ASCII")
    header, *lines, trailer = content.decode()[:-1].split("\n")
    head = re.fullmatch(r"H\|MPSS-CDR\|1\|(\d\d)\|(\d+)\|(\d{8})\|(\d+)\|(\d+)\|(\d+)\|(\d)\|([^|]*)\|([^|]*)\|28", header)
    tail = re.fullmatch(r"T\|(\d+)\|(\d+)\|(\d+)\|([0-9a-f]{64})", trailer)
    require(head, "no header of layout 1")
    require(tail, "no trailer")
    require(hashlib.sha256(content[: -len(trailer) - 1]).hexdigest() == tail[4], "the content does not match the SHA-256 in the trailer")

    province, day, records = head[1], head[3], [record(line) for line in lines]
    number, first, last, count, reason = (int(head[at]) for at in (2, 4, 5, 6, 7))
    require(len(records) == count == int(tail[1]), "the counts differ")
    require([cdr.number for cdr in records] == list(range(first, last + 1)) and count == last - first + 1, "the records' numbers have a gap")
    require(all(cdr.day == day for cdr in records), "a record is of another day")
    require((head[8], head[9]) == ((records[0].done_at, records[-1].done_at) if records else ("", "")), "the times in the header do not match the records")
    debited, credited = (sum(cdr.amount_fen for cdr in records if cdr.type in types) for types in (DEBITS, CREDITS))
    require((debited, credited) == (int(tail[2]), int(tail[3])), "the sums differ")
    name = f"CDR-{province}-{day}-{number:010}.txt"
    return CdrFile(name, province, number, day, first, last, reason, records, debited, credited, hashlib.sha256(content).hexdigest())


def follows(previous, file):
    """Verifies that no file or record is missing or duplicated between two consecutive files."""
    expected = (previous.province, previous.number + 1, previous.last + 1)
    require((file.province, file.number, file.first) == expected, f"does not follow {previous.name}")


def receipt(file, rejected=()):
    """Returns the billing system's receipt. `rejected` lists (record number, code, text) for each rejected record."""
    header = f"H|MPSS-CDR-RECEIPT|1|{file.province}|{file.number}|{file.sha256}|{len(file.records) - len(rejected)}|{len(rejected)}"
    return "\n".join([header, *(f"R|{number}|{code}|{text}" for number, code, text in rejected), f"T|{len(rejected)}", ""]).encode()


def main(paths):
    previous = None
    for path in sorted(map(pathlib.Path, paths), key=lambda path: path.name):
        try:
            file = read(path.read_bytes())
            require(file.name == path.name, f"its header is that of {file.name}")
            if previous:
                follows(previous, file)
        except (OSError, ValueError) as reason:
            sys.exit(f"{path}: {reason}")
        print(f"{file.name} {len(file.records)} records, debited {file.debited_fen} fen, credited {file.credited_fen} fen, SHA-256 {file.sha256}")
        previous = file


if __name__ == "__main__":
    main(sys.argv[1:] or sys.exit(__doc__))
