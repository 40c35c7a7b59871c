"""The HTTP door of a province or a simulator, by Python's own client."""

import collections
import functools
import http.client
import json
import urllib.parse
import uuid

from support import development
from support.checks import TIMEOUT, CheckFailed, expect, until

Answer = collections.namedtuple("Answer", "status body headers")


class Door:
    def __init__(self, *urls):
        self.urls = list(urls)

    def once(self, url, line, body=None, headers=None):
        """Sends a request as the built-in users. A body of bytes goes as it is, any other as JSON."""
        content = body if body is None or isinstance(body, bytes) else json.dumps(body)
        return development.send(functools.partial(self.exchange, url), *line.split(), content, headers or {})

    def exchange(self, url, method, path, content, headers):
        """The body of the response is bytes unless it is JSON."""
        connection = http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=TIMEOUT)
        try:
            connection.request(method, path, content, headers)
            answer = connection.getresponse()
            content = answer.read()
        finally:
            connection.close()
        is_json = content and "json" in answer.headers.get("content-type", "")
        return Answer(answer.status, json.loads(content) if is_json else content, answer.headers)

    def ask(self, line, body=None, **headers):
        """Asks `GET /v1/…` of one node after the other, under one request id, until the outcome is known."""
        usual = {"content-type": "text/csv" if isinstance(body, bytes) else "application/json", "idempotency-key": uuid.uuid4().hex}
        headers, last = usual | {name.replace("_", "-"): value for name, value in headers.items()}, []

        def known():
            for url in self.urls:
                try:
                    answer = self.once(url, line, body, headers)
                except (OSError, http.client.HTTPException) as error:
                    last[:] = [error]
                    continue
                if answer.status not in (429, 503, 504):
                    return answer
                last[:] = answer[:2]

        try:
            return until(f"an answer to {line}", TIMEOUT, known)
        except CheckFailed as wrong:
            raise CheckFailed(f"{wrong}; the last was {last}") from None

    def must(self, line, body=None, **headers):
        answer = self.ask(line, body, **headers)
        if answer.status >= 300:
            raise CheckFailed(f"{line}: {answer.status} {answer.body}")
        return answer.body

    def refuses(self, code, line, body=None, **headers):
        answer = self.ask(line, body, **headers)
        if not (400 <= answer.status < 500 and isinstance(answer.body, dict) and answer.body.get("code") == code):
            raise CheckFailed(f"{line}: {answer.status} {answer.body}, and must be refused with {code}")
        return answer.body

    def change(self, path, body):
        """Terms that one person sets and a second approves."""
        pending = self.ask(f"PUT {path}", body, authorization="Bearer dev-finance")
        expect(f"PUT {path} ({pending.body})", (pending.status, pending.body.get("status")), (202, "waiting"))
        self.must(f"POST /v1/acts/{pending.body['act_id']}/decision", {"approved": True})

    def status_of(self, path, *wanted, seconds=TIMEOUT):
        """The thing at this path, once it has one of these states."""
        return settles(f"{path} is {' or '.join(wanted)}", lambda: self.ask(f"GET {path}").body, lambda seen: seen.get("status") in wanted, seconds)


def settles(what, look, good, seconds=TIMEOUT):
    """What `look` sees once it is good; else the last that it saw is told."""
    seen = []

    def looked():
        seen[:] = [look()]
        return good(seen[0])

    try:
        until(what, seconds, looked)
    except CheckFailed as wrong:
        raise CheckFailed(f"{wrong}; the last seen: {str(seen)[:1500]}") from None
    return seen[0]


def becomes(what, look, wanted):
    return settles(f"{what} is {wanted!r}", look, lambda seen: seen == wanted)
