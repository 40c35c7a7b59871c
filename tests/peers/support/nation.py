"""A demo country with an HTTP client, for the OpenAPI and browser tests."""

import functools
import itertools
import json
import urllib.error
import urllib.request

from support import development
from support.checks import TIMEOUT, CheckFailed, until
from support.cluster import RETRYABLE
from support.processes import DemoProcess

PASSWORD = "739164"
SERVING = "44"


class Nation(DemoProcess):
    def __init__(self, mpss, parent):
        super().__init__(mpss, parent)
        self.urls, self.request_ids = self.ready, itertools.count(1)

    def request_once(self, province, method, path, body, headers):
        request = urllib.request.Request(self.urls["provinces"][province][0] + path, body, headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def request(self, method, path, body=None, province=SERVING, token=None):
        """Sends a request, with `token` or as the built-in users, until the outcome is known. Returns the status and the body."""
        content, headers = None, development.bearer(token)
        if body is not None:
            content = json.dumps(body).encode()
            headers |= {"content-type": "application/json", "idempotency-key": f"prepared-{next(self.request_ids)}"}

        def attempt():
            response = development.send(functools.partial(self.request_once, province), method, path, content, headers)
            return response[0] not in RETRYABLE and response

        return until(f"a response to {method} {path}", TIMEOUT, attempt)

    def request_ok(self, *arguments, **options):
        status, body = self.request(*arguments, **options)
        if status not in (200, 201, 202):
            raise CheckFailed(f"{arguments}: {status} {body}")
        return body

    def numbers_of(self, home, count):
        """Returns `count` phone numbers whose home province is `home`, found by querying the number plan."""
        found = []
        for prefix in itertools.count(1_890_000):
            entry = self.request("GET", f"/v1/number-plan/{prefix}0000")[1]
            if entry.get("home_province") == home and entry.get("operator") == "china-telecom":
                found += [f"{prefix}{number:04}" for number in range(count)]
                return found
