#!/usr/bin/env python3
"""Are charging records, reconciliation, balancing, settlement and the day-end close right to the fen? Asked at the doors and in the files.

usage: accounting_peer.py MPSS [--only N,…] [--full] [--payments N] [--sps N] [--seconds S] [--kills N]

MPSS is the built program, with the feature `mutants` for point 12. The numbers are those of accounting 9; each point has a country of its
own. Needs LibreOffice Calc (`soffice`) for point 14. The libraries are installed into a virtual environment of their own; nothing is left
behind. Without --full sizes are small and nothing is timed; with it, give it a release build and a machine that does nothing else.

Exit codes: 0 all as it must be, 1 something is not, 2 the command line cannot be used.
"""

import argparse
import sys
from pathlib import Path

# The tree stays as it was.
sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[2] / "docs" / "examples"))

from accounting import balancing, close, collecting, custody, matching, midnight, readers, records, settlement, volume
from accounting.demo import Demo
from play import Report, play

# Module, requirement, and the points that need it. sepaxml brings the official schema of pain.001.001.09.
LIBRARIES = [
    ("lxml", "lxml==6.2.1", {11, 14}),
    ("sepaxml", "sepaxml==2.7.0", {11}),
    ("jwcrypto", "jwcrypto==1.6.4", {12}),
    ("pandas", "pandas==3.1.2", {14}),
    ("pycamt", "pycamt==1.1.1", {14}),
    ("mt940", "mt-940==5.1.1", {14}),
]
SIZES = {"payments": (2_000, 1_000_000), "sps": (0, 10_000), "seconds": (10, 120), "kills": (3, 10)}
POINTS = {*range(1, 16)} - {13}


def run(arguments, folder):
    report = Report()

    def point(number, title, work, *words):
        def in_a_demo():
            with Demo(arguments.mpss, folder, *words) as demo:
                return work(demo)

        return report.line(f"{number} {title}", in_a_demo) if number in arguments.only else None

    point(1, "one event, one record", records.one_record_each)
    if arguments.only & {2, 3}:
        collecting.play(report, arguments, folder)
    point(4, "midnight under load", midnight.under_load)
    point(5, "across midnight and provinces", midnight.across_provinces)
    point(6, "a bank's day with planted errors", matching.planted_errors)
    sold = point(7, f"{arguments.payments} payments of one SP", lambda demo: volume.one_sp(demo, arguments.payments, arguments.full))
    for title, ratio in sold[0] if sold else ():
        report.line(f"7 {title}", ratio.hold)
    if arguments.sps:
        point(7, f"settling {arguments.sps} SPs", lambda demo: volume.many_sps(demo, arguments.sps))
    point(8, "files that are not right", matching.files_not_right)
    point(9, "doubt ends", balancing.doubt_ends)
    point(10, "two people", balancing.two_people)
    point(11, "settlement", settlement.three_periods)
    point(11, "shares", settlement.shares)
    point(12, "provinces disagree", close.disagreement, "--break", "books")
    point(12, "provinces agree", close.certificates)
    point(14, "software that is not ours", readers.read_by_others)
    point(14, "statements that are not ours", readers.samples_of_mt940)
    point(15, "custody", custody.one_fen_short)
    return report.end()


def points(text):
    chosen = {int(number) for number in text.split(",")}
    if chosen - POINTS:
        raise argparse.ArgumentTypeError(f"the points are {sorted(POINTS)}")
    return chosen


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("mpss", metavar="MPSS", help="the built program")
    parser.add_argument("--only", metavar="N,…", type=points, default=POINTS, help="these points alone")
    parser.add_argument("--full", action="store_true", help="the sizes of accounting 9, and the ratios of accounting 8.5")
    parser.add_argument("--payments", metavar="N", type=int, help="point 7: payments of the SP, 100 at least")
    parser.add_argument("--sps", metavar="N", type=int, help="point 7: SPs that are settled, against a tenth of them; 0 for none")
    parser.add_argument("--seconds", metavar="S", type=int, help="point 2: length of the load")
    parser.add_argument("--kills", metavar="N", type=int, help="point 2: leaders that are killed")
    arguments = parser.parse_args()
    for name, (small, full) in SIZES.items():
        if getattr(arguments, name) is None:
            setattr(arguments, name, full if arguments.full else small)
    play(parser, arguments, {module: wanted for module, wanted, needed in LIBRARIES if needed & arguments.only}, run)


if __name__ == "__main__":
    main()
