"""The example shop in Python passes `mpss sandbox conformance` unchanged. test_merchant_clients.py runs the other shops."""

import sys
from pathlib import Path

from support.conformance import expect_every_case_passes


def test_python_shop_passes_every_case(mpss, workdir):
    expect_every_case_passes(mpss, workdir, sys.executable, Path(__file__).resolve().parents[2] / "docs/examples/shop.py")
