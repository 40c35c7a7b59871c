#!/usr/bin/env python3
"""Is every caller proved and held to its rights, and is it all in the audit log? Asked by programs that nobody here wrote.

usage: access_peer.py MPSS [--bits N] [--screenshots FOLDER]

MPSS is the built program; `mpss demo --secure` is started, and then a province and a nation from `mpss init`. Needs openssl, Chromium and
its driver. The libraries are installed into a virtual environment of their own; nothing is left behind.

Exit codes: 0 all as it must be, 1 something is not, 2 the command line cannot be used.
"""

import argparse
import contextlib
import os
import sys

# The tree stays as it was.
sys.dont_write_bytecode = True

import browser_peer
from access_audit import Audit
from access_client import Demo, mpss
from access_founding import founding
from access_nation import nation
from access_people import Company, People
from access_rights import Rights
from play import Report, expect, play

LIBRARIES = browser_peer.LIBRARIES | {"pyotp": "pyotp==2.12.5", "oidc_provider_mock": "oidc-provider-mock==0.3.4"}
# The provider does not work with Authlib 1.10.
LIBRARIES["authlib"] = "authlib==1.6.5"
# All callers have one address here, and all nodes one machine, which may stall.
SETTINGS = [
    "audit.checkpoint_ms = 1000",
    "replication.election_min_ms = 3000",
    "replication.election_max_ms = 4000",
    'door.channel_certificate = "optional"',
    "door.address_requests_per_second = 1000",
    "door.request_deadline_ms = 60000",
    "dispatch.try_deadline_ms = 20000",
    "dispatch.payment_deadline_ms = 50000",
    'operator.oidc.client_id = "mpss"',
    'operator.oidc.client_secret = "secret"',
]


def clearing(demo):
    others = ("00", "11", "51")
    tokens = ",".join(demo.ready["tokens"][province]["nightly"] for province in ("44", *others))
    line = f"clearing --url {demo.operator.url} " + " ".join(f"--other {code}={demo.door('operator', code).url}" for code in others)
    code, *said = mpss(demo.program, line, MPSS_TOKEN=tokens, MPSS_CA=demo.ca)
    expect(f"mpss clearing: {said}", code, 0)
    return said[0].splitlines()[1].lstrip("✓ ")


def run(arguments, folder):
    os.chdir(folder)
    report, company = Report(), Company()
    with contextlib.ExitStack() as ending:
        demo = Demo(arguments.mpss, [*SETTINGS, f'operator.oidc.issuer = "{company.url}"'])
        ending.callback(demo.end)
        rights, people, audit = Rights(demo), People(demo, company, arguments.screenshots), Audit(demo)
        report.line("strangers", rights.strangers)
        report.line("owners", rights.owners)
        report.line("partners", rights.partners)
        report.line("signed debits", rights.signed_debits)
        report.line("a channel's certificate", rights.channel_certificate)
        report.line("two people", people.two_people)
        report.line("desks", people.desks)
        report.line("a phone of 240 pixels", lambda: people.in_a_browser(ending, 240, "zh-CN"))
        report.line("a desk of 1440 pixels", lambda: people.in_a_browser(ending, 1440, "en"))
        report.line("company sign-in", people.by_company)
        report.line("every act, every role", rights.matrix)
        report.line("tokens", rights.tokens)
        report.line("clearing", lambda: clearing(demo))
        report.line("export", audit.export)
        report.line("a second history", audit.second_history)
        report.line("without a node", audit.without_a_node)
        report.line("tampering", lambda: audit.tampered(arguments.bits))
        report.line("a new province", lambda: founding(arguments.mpss, ending))
    report.line("a new nation", lambda: nation(arguments.mpss))
    return report.end()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("mpss", metavar="MPSS", help="the built program")
    parser.add_argument("--bits", type=int, default=100, help="single bits that are turned in the exported lines")
    parser.add_argument("--screenshots", metavar="FOLDER", type=os.path.abspath, help="where images of the pages are kept")
    arguments = parser.parse_args()
    if arguments.screenshots:
        os.makedirs(arguments.screenshots, exist_ok=True)
    play(parser, arguments, LIBRARIES, run)


if __name__ == "__main__":
    main()
