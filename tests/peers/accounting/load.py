"""A load generator on raw keep-alive sockets, so that Python is not the bottleneck."""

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
from accounting.client import wait_until
from support.checks import TIMEOUT, CheckFailed
from support.development import default_token

LENGTH = re.compile(rb"content-length: (\d+)", re.IGNORECASE)


def request(line, body):
    """Returns the bytes of a request, with `%d` for the number in its idempotency key."""
    content = json.dumps(body)
    head = f"{line} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: {len(content)}\r\n"
    if token := default_token(*line.split(), content):
        head += f"authorization: Bearer {token}\r\n"
    return f"{head}idempotency-key: {uuid.uuid4().hex[:16]}-%d\r\n\r\n{content.replace('%', '%%')}".encode()


def leader_url(province):
    cluster = wait_until("a leader is elected", lambda: province.request_ok("GET /v1/cluster"), lambda cluster: cluster.get("leader"))
    return next(replica["http_url"] for replica in cluster["replicas"] if replica["node"] == cluster["leader"])


class Load:
    """Sends requests to the leader from a background thread, and collects one field of each response.

    A retryable refusal is retried and counted in `retries`. Any other refusal stops the load.
    """

    def __init__(self, province, requests, field, connections=32):
        self.requests, self.field, self.values, self.stopping = enumerate(requests), re.compile(b'"%s":"([^"]+)"' % field.encode()), [], False
        self.in_flight, self.retries = {}, collections.Counter()
        url = urllib.parse.urlsplit(leader_url(province))
        sockets = [socket.create_connection((url.hostname, url.port), TIMEOUT) for _ in range(connections)]
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self.work = pool.submit(self.run, sockets)
        pool.shutdown(wait=False)

    def run(self, sockets):
        started = time.monotonic()
        try:
            with selectors.DefaultSelector() as selector:
                for connection in sockets:
                    selector.register(connection, selectors.EVENT_READ, bytearray())
                    self.send_next(selector, connection)
                while selector.get_map():
                    ready = selector.select(TIMEOUT)
                    if not ready:
                        raise CheckFailed(f"no response within {TIMEOUT} s")
                    for key, _ in ready:
                        if self.read_response(key.fileobj, key.data):
                            self.send_next(selector, key.fileobj)
        finally:
            for connection in sockets:
                connection.close()
        self.seconds = time.monotonic() - started

    def send_next(self, selector, connection):
        number, template = (0, None) if self.stopping else next(self.requests, (0, None))
        if template:
            self.in_flight[connection] = template % number
            connection.sendall(self.in_flight[connection])
        else:
            selector.unregister(connection)

    def read_response(self, connection, read):
        more = connection.recv(65536)
        if not more:
            raise CheckFailed("the node closed the connection")
        read += more
        head = read.find(b"\r\n\r\n")
        if head < 0 or len(read) < head + 4 + int(LENGTH.search(read, 0, head)[1]):
            return False
        if not read.startswith(b"HTTP/1.1 2"):
            problem = json.loads(read[head + 4 :])
            if not problem["retryable"] or self.retries.total() > len(self.values) + 1000:
                raise CheckFailed(f"refused after {len(self.values)}: {problem}")
            time.sleep(0.02)
            self.retries[problem["code"]] += 1
            read.clear()
            connection.sendall(self.in_flight[connection])
            return False
        self.values.append(self.field.search(read, head)[1].decode())
        read.clear()
        return True

    def count(self):
        """Returns the number of responses so far."""
        if self.work.done():
            self.work.result()
        return len(self.values)

    def result(self):
        """Waits for all responses and returns the collected values."""
        self.work.result()
        return self.values

    def stop(self):
        self.stopping = True
        return self.result()


def purchases(province, subscribers, product, count=None, **options):
    """Starts `count` purchases by the subscribers in turn. Without `count` they continue until the load is stopped."""
    requests = itertools.cycle([request("POST /v1/orders", purchase(subscriber, product, **options)) for subscriber in subscribers])
    return Load(province, itertools.islice(requests, count), "order_id")


def send_all(province, requests, field):
    """Sends each (request line, body) and returns `field` of each response, in any order."""
    return Load(province, [request(*template) for template in requests], field).result()


def delivered(province, orders):
    """Waits until the newest orders are delivered. Webhooks are sent in order, in batches, so the older ones are too."""
    for order in sorted(orders)[-256:][::-1]:
        province.wait_for_status(f"/v1/orders/{order}", "delivered", seconds=600)
