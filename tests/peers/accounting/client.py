"""An HTTP client for a province or a simulator, built on `http.client`."""

import collections
import functools
import http.client
import json
import urllib.parse
import uuid

from support import development
from support.checks import TIMEOUT, CheckFailed, expect, until

Response = collections.namedtuple("Response", "status body headers")


class ApiClient:
    def __init__(self, *urls):
        self.urls = list(urls)

    def request_once(self, url, line, body=None, headers=None):
        """Sends a request as the built-in users. A `bytes` body is sent unchanged, any other as JSON."""
        content = body if body is None or isinstance(body, bytes) else json.dumps(body)
        return development.send(functools.partial(self.exchange, url), *line.split(), content, headers or {})

    def exchange(self, url, method, path, content, headers):
        """The body of the response is bytes unless it is JSON."""
        connection = http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=TIMEOUT)
        try:
            connection.request(method, path, content, headers)
            response = connection.getresponse()
            content = response.read()
        finally:
            connection.close()
        is_json = content and "json" in response.headers.get("content-type", "")
        return Response(response.status, json.loads(content) if is_json else content, response.headers)

    def request(self, line, body=None, **headers):
        """Sends a request such as `GET /v1/…` to each node in turn, with one idempotency key, until the outcome is known."""
        defaults = {"content-type": "text/csv" if isinstance(body, bytes) else "application/json", "idempotency-key": uuid.uuid4().hex}
        headers, last = defaults | {name.replace("_", "-"): value for name, value in headers.items()}, []

        def attempt():
            for url in self.urls:
                try:
                    response = self.request_once(url, line, body, headers)
                except (OSError, http.client.HTTPException) as error:
                    last[:] = [error]
                    continue
                if response.status not in (429, 503, 504):
                    return response
                last[:] = response[:2]

        try:
            return until(f"a response to {line}", TIMEOUT, attempt)
        except CheckFailed as error:
            raise CheckFailed(f"{error}; last result: {last}") from None

    def request_ok(self, line, body=None, **headers):
        response = self.request(line, body, **headers)
        if response.status >= 300:
            raise CheckFailed(f"{line}: {response.status} {response.body}")
        return response.body

    def expect_refusal(self, code, line, body=None, **headers):
        response = self.request(line, body, **headers)
        if not (400 <= response.status < 500 and isinstance(response.body, dict) and response.body.get("code") == code):
            raise CheckFailed(f"{line}: {response.status} {response.body}, expected a refusal with {code}")
        return response.body

    def change(self, path, body):
        """Sends a PUT as the maker and approves it as the checker."""
        pending = self.request(f"PUT {path}", body, authorization="Bearer dev-finance")
        expect(f"PUT {path} ({pending.body})", (pending.status, pending.body.get("status")), (202, "waiting"))
        self.request_ok(f"POST /v1/approvals/{pending.body['approval_id']}/decision", {"approved": True})

    def wait_for_status(self, path, *expected, seconds=TIMEOUT):
        """Waits until the resource at `path` has one of the expected statuses, and returns it."""
        return wait_until(f"{path} is {' or '.join(expected)}", lambda: self.request(f"GET {path}").body, lambda observed: observed.get("status") in expected, seconds)


def wait_until(what, poll, condition, seconds=TIMEOUT):
    """Calls `poll` until its result meets `condition`, and returns that result. A timeout reports the last result."""
    observed = []

    def attempt():
        observed[:] = [poll()]
        return condition(observed[0])

    try:
        until(what, seconds, attempt)
    except CheckFailed as error:
        raise CheckFailed(f"{error}; last result: {str(observed)[:1500]}") from None
    return observed[0]


def wait_for_value(what, poll, expected):
    return wait_until(f"{what} is {expected!r}", poll, lambda observed: observed == expected)
