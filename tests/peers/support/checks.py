"""Assertions, waiting, amounts of money, dates, and a small HTTP server."""

import datetime
import http.server
import json
import ssl
import sys
import threading
import time

# Timeout in seconds for anything that takes only the machine's own time. It is generous because the machine may be busy.
TIMEOUT = 120
CHINA = datetime.timezone(datetime.timedelta(hours=8))


class CheckFailed(AssertionError):
    """The system under test did not behave as required."""


def expect(what, actual, expected):
    """An equality assertion with a label."""
    __tracebackhide__ = True
    if actual != expected:
        raise CheckFailed(f"{what}: {actual!r}, expected {expected!r}")


def until(what, seconds, poll):
    """Calls `poll` until it returns a true value, and returns that value."""
    __tracebackhide__ = True
    deadline, backoff = time.monotonic() + seconds, 0.02
    while not (found := poll()):
        if time.monotonic() > deadline:
            raise CheckFailed(f"not within {seconds} s: {what}")
        time.sleep(backoff)
        backoff = min(2 * backoff, 0.1)
    return found


def yuan(fen):
    return f"{fen // 100}.{fen % 100:02}"


def day_of(an_id):
    """Returns the business day on which an id was issued. The id itself has the time in UTC."""
    return datetime.datetime.strptime(f"{an_id[1:15]}Z", "%Y%m%d%H%M%S%z").astimezone(CHINA).date()


def fen(text):
    whole, part = text.split(".")
    return int(whole) * 100 + (-1 if text.startswith("-") else 1) * int(part)


def json_server(handler, certificate=None, address=("127.0.0.1", 0)):
    """Starts a server for GET and POST requests and returns its URL. It uses HTTPS if given a file with certificate and key.

    `handler(url, headers, body)` returns the status and the JSON body. `url` is built from the server's own address, not
    from the Host header.
    """

    class Server(http.server.ThreadingHTTPServer):
        def handle_error(self, request, client_address):
            # Some tests close the connection before the response.
            if not isinstance(sys.exc_info()[1], OSError):
                super().handle_error(request, client_address)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def log_message(self, *_):
            pass

        def do_POST(self):
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            status, result = handler(base_url + self.path, self.headers, body)
            text = json.dumps(result).encode()
            self.send_response(status)
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        do_GET = do_POST

    server = Server(address, Handler)
    if certificate:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    base_url = f"{'https' if certificate else 'http'}://{address[0]}:{server.server_address[1]}"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return base_url
