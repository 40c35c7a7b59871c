"""`mpss simulate` as a process of its own."""

from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from support.checks import TIMEOUT
from support.processes import Process


def test_named_bank_follows_its_clock_and_names_itself_in_files(mpss, tmp_path):
    ready = tmp_path / "bank.json"
    bank = Process([mpss, "simulate", "bank", "--name", "icbc", "--ready-file", ready], tmp_path / "bank.log")

    def call(path, body=None):
        request = Request(f"{url}/simulator/{path}", body, method="PUT" if body else "GET")
        with build_opener(ProxyHandler({})).open(request, timeout=TIMEOUT) as response:
            return response.read().decode()

    try:
        url = bank.read_ready_file(ready)["url"]
        call("clock", b'{"at": "2040-03-07T00:10:00+08:00"}')
        assert "CLBD" in call("custody/statements/2040-03-06?format=camt053")
        assert "bank:icbc" in call("books/2040-03-06?province=44")
        with pytest.raises(HTTPError, match="409"):
            call("clock", b'{"at": "2040-03-06T00:10:00+08:00"}')
    finally:
        bank.kill()
