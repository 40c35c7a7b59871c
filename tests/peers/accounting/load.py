"""Many requests over bare keep-alive sockets, so that Python is not what is measured."""

import collections
import concurrent.futures
import itertools
import json
import re
import selectors
import socket
import time
import urllib.parse
import uuid

from accounting.business import purchase
from accounting.door import settles
from support.checks import TIMEOUT, CheckFailed
from support.development import default_token

LENGTH = re.compile(rb"content-length: (\d+)", re.IGNORECASE)


def request(line, body):
    """With `%d` for the number that makes its request id."""
    content = json.dumps(body)
    head = f"{line} HTTP/1.1\r\nhost: mpss\r\ncontent-type: application/json\r\ncontent-length: {len(content)}\r\n"
    if token := default_token(*line.split(), content):
        head += f"authorization: Bearer {token}\r\n"
    return f"{head}idempotency-key: {uuid.uuid4().hex[:16]}-%d\r\n\r\n{content.replace('%', '%%')}".encode()


def leader_url(province):
    seen = settles("one leads", lambda: province.must("GET /v1/cluster"), lambda seen: seen.get("leader"))
    return next(replica["http_url"] for replica in seen["replicas"] if replica["node"] == seen["leader"])


class Load:
    """Asks the leader for each of the requests, in a thread of its own. A refusal ends it, unless it says to ask again; `put_off` counts those."""

    def __init__(self, province, requests, keep, connections=32):
        self.requests, self.keep, self.kept, self.ending = enumerate(requests), re.compile(b'"%s":"([^"]+)"' % keep.encode()), [], False
        self.asked, self.put_off = {}, collections.Counter()
        url = urllib.parse.urlsplit(leader_url(province))
        sockets = [socket.create_connection((url.hostname, url.port), TIMEOUT) for _ in range(connections)]
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self.work = pool.submit(self.run, sockets)
        pool.shutdown(wait=False)

    def run(self, sockets):
        begun = time.monotonic()
        try:
            with selectors.DefaultSelector() as waiting:
                for one in sockets:
                    waiting.register(one, selectors.EVENT_READ, bytearray())
                    self.ask_next(waiting, one)
                while waiting.get_map():
                    ready = waiting.select(TIMEOUT)
                    if not ready:
                        raise CheckFailed(f"no answer within {TIMEOUT} s")
                    for key, _ in ready:
                        if self.answered(key.fileobj, key.data):
                            self.ask_next(waiting, key.fileobj)
        finally:
            for one in sockets:
                one.close()
        self.seconds = time.monotonic() - begun

    def ask_next(self, waiting, one):
        number, asked = (0, None) if self.ending else next(self.requests, (0, None))
        if asked:
            self.asked[one] = asked % number
            one.sendall(self.asked[one])
        else:
            waiting.unregister(one)

    def answered(self, one, read):
        more = one.recv(65536)
        if not more:
            raise CheckFailed("the node hung up")
        read += more
        head = read.find(b"\r\n\r\n")
        if head < 0 or len(read) < head + 4 + int(LENGTH.search(read, 0, head)[1]):
            return False
        if not read.startswith(b"HTTP/1.1 2"):
            problem = json.loads(read[head + 4 :])
            if not problem["retryable"] or self.put_off.total() > len(self.kept) + 1000:
                raise CheckFailed(f"refused after {len(self.kept)}: {problem}")
            time.sleep(0.02)
            self.put_off[problem["code"]] += 1
            read.clear()
            one.sendall(self.asked[one])
            return False
        self.kept.append(self.keep.search(read, head)[1].decode())
        read.clear()
        return True

    def count(self):
        """Answers so far."""
        if self.work.done():
            self.work.result()
        return len(self.kept)

    def result(self):
        """The kept field of every answer, once all are there."""
        self.work.result()
        return self.kept

    def end(self):
        self.ending = True
        return self.result()


def purchases(province, subscribers, product, count=None, **how):
    """So many, or until it is ended, by the subscribers in turn."""
    requests = itertools.cycle([request("POST /v1/orders", purchase(subscriber, product, **how)) for subscriber in subscribers])
    return Load(province, itertools.islice(requests, count), "order_id")


def all_of(province, requests, keep):
    """The field `keep` of the answers to these (line, body), in no order."""
    return Load(province, [request(*asked) for asked in requests], keep).result()


def delivered(province, orders):
    """Waits until the newest orders are delivered: SPs are told in order, some at a time."""
    for order in sorted(orders)[-256:][::-1]:
        province.status_of(f"/v1/orders/{order}", "delivered", seconds=600)
