"""Reads and verifies the charging record (CDR) files of MPSS, with Python's standard library alone.

    python3 read_cdr.py /var/lib/mpss/cdr/CDR-*.txt

Prints a line for each file, with the SHA-256 that its receipt must name. Exits 1 at the first file that is not whole or does not
follow the one before it.
"""

import collections
import hashlib
import pathlib
import re
import sys

Cdr = collections.namedtuple(
    "Cdr",
    "tag number type day done_at asked_at msisdn other_msisdn account source amount_fen tax_fen order payment event sp product quantity "
    "application scope serving location channel billing call peer_reference outside_number reason",
)
CdrFile = collections.namedtuple("CdrFile", "name province number day first last reason records taken_fen given_fen sha256")
# The types of record by which way the subscriber's money goes; 80, a free order, moves none.
TAKEN, GIVEN, FREE = {"10", "50", "70", "90"}, {"20", "21", "30", "40", "51", "60", "91"}, {"80"}


class Unsound(ValueError):
    """The file must not be billed from."""


def require(holds, why):
    if not holds:
        raise Unsound(why)


def record(line):
    fields = line.split("|")
    require(len(fields) == len(Cdr._fields) and fields[0] == "C" and len(line) < 512, f"not a record: {line!r}")
    # In what others have named, a byte that is not printable or would end the field stands as \xHH.
    fields[25:] = (re.sub(rb"\\x(..)", lambda byte: bytes([int(byte[1], 16)]), text.encode()).decode(errors="replace") for text in fields[25:])
    cdr = Cdr(*fields)
    require(cdr.type in TAKEN | GIVEN | FREE and cdr.number.isdigit() and cdr.amount_fen.isdigit(), f"not a record: {line!r}")
    return cdr._replace(number=int(cdr.number), amount_fen=int(cdr.amount_fen))


def read(content):
    """The file of these bytes, once its header, records and trailer agree."""
    require(content.isascii() and content.endswith(b"\n") and content.count(b"\n") >= 2, "cut off, or not ASCII")
    header, *lines, trailer = content.decode()[:-1].split("\n")
    head = re.fullmatch(r"H\|MPSS-CDR\|1\|(\d\d)\|(\d+)\|(\d{8})\|(\d+)\|(\d+)\|(\d+)\|(\d)\|([^|]*)\|([^|]*)\|28", header)
    tail = re.fullmatch(r"T\|(\d+)\|(\d+)\|(\d+)\|([0-9a-f]{64})", trailer)
    require(head, "no header of layout 1")
    require(tail, "no trailer")
    require(hashlib.sha256(content[: -len(trailer) - 1]).hexdigest() == tail[4], "the bytes are not those that the trailer's SHA-256 names")

    province, day, records = head[1], head[3], [record(line) for line in lines]
    number, first, last, count, reason = (int(head[at]) for at in (2, 4, 5, 6, 7))
    require(len(records) == count == int(tail[1]), "the counts differ")
    require([cdr.number for cdr in records] == list(range(first, last + 1)) and count == last - first + 1, "the records' numbers have a gap")
    require(all(cdr.day == day for cdr in records), "a record is of another day")
    require((head[8], head[9]) == ((records[0].done_at, records[-1].done_at) if records else ("", "")), "the header's times are not the records'")
    taken, given = (sum(cdr.amount_fen for cdr in records if cdr.type in types) for types in (TAKEN, GIVEN))
    require((taken, given) == (int(tail[2]), int(tail[3])), "the sums differ")
    name = f"CDR-{province}-{day}-{number:010}.txt"
    return CdrFile(name, province, number, day, first, last, reason, records, taken, given, hashlib.sha256(content).hexdigest())


def follows(before, file):
    """Neither a file nor a record is missing or doubled between the two."""
    wanted = (before.province, before.number + 1, before.last + 1)
    require((file.province, file.number, file.first) == wanted, f"does not follow {before.name}")


def receipt(file, rejected=()):
    """The answer of billing; `rejected` has (record's number, code, text) of each record that it does not take."""
    header = f"H|MPSS-CDR-RECEIPT|1|{file.province}|{file.number}|{file.sha256}|{len(file.records) - len(rejected)}|{len(rejected)}"
    return "\n".join([header, *(f"R|{number}|{code}|{text}" for number, code, text in rejected), f"T|{len(rejected)}", ""]).encode()


def main(paths):
    before = None
    for path in sorted(map(pathlib.Path, paths), key=lambda path: path.name):
        try:
            file = read(path.read_bytes())
            require(file.name == path.name, f"its header is that of {file.name}")
            if before:
                follows(before, file)
        except (OSError, ValueError) as why:
            sys.exit(f"{path}: {why}")
        print(f"{file.name} {len(file.records)} records, taken {file.taken_fen} fen, given {file.given_fen} fen, SHA-256 {file.sha256}")
        before = file


if __name__ == "__main__":
    main(sys.argv[1:] or sys.exit(__doc__))
