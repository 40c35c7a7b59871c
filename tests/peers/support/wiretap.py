"""Proxies that hold the groups' certificates, and record the decrypted traffic between the groups."""

import asyncio
import contextlib
import ssl
import threading
from pathlib import Path

from support.checks import TIMEOUT
from support.processes import FIRST_PORT
from support.production import CA, PEER
from support.secure_demo import issue_certificate

PROXY = FIRST_PORT + 7


class Wiretap:
    """One proxy before node 1 of each group of a `ProductionNation` whose `peer_port` is `PROXY`."""

    def __init__(self, nation):
        self.nation, self.servers, self.streams = nation, {}, []
        self.certificates = {code: issue_certificate(Path(f"{code}/nodes/tls"), code, "n1", is_server=True) for code in nation.nodes}
        self.loop, self.relays = asyncio.new_event_loop(), set()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def context(self, code, protocol):
        context = ssl.SSLContext(protocol)
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(CA)
        context.load_cert_chain(self.certificates[code])
        return context

    def open(self, code):
        """Lets the other groups reach the group `code`."""
        accept = lambda *ends: self.relays.add(self.loop.create_task(self.relay(code, *ends)))
        server = asyncio.start_server(accept, self.nation.host(code, 1), PROXY, ssl=self.context(code, ssl.PROTOCOL_TLS_SERVER))
        self.servers[code] = asyncio.run_coroutine_threadsafe(server, self.loop).result(TIMEOUT)

    def close(self, code):
        """Refuses new connections, as a stopped node does."""
        self.loop.call_soon_threadsafe(self.servers.pop(code).close)

    async def relay(self, code, from_caller, to_caller):
        with contextlib.closing(to_caller), contextlib.suppress(OSError):
            caller = to_caller.get_extra_info("peercert")["subjectAltName"][0][1].split(".")[-3]
            tls = {"ssl": self.context(caller, ssl.PROTOCOL_TLS_CLIENT), "server_hostname": f"{code}.mpss.internal"}
            from_node, to_node = await asyncio.open_connection(self.nation.host(code, 1), PEER, **tls)
            await asyncio.gather(self.copy(f"{caller} to {code}", from_caller, to_node), self.copy(f"{code} to {caller}", from_node, to_caller))

    async def copy(self, direction, reader, writer):
        recorded = bytearray()
        self.streams.append((direction, recorded))
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                recorded += data
                writer.write(data)
                await writer.drain()

    def mark(self):
        return {index: len(recorded) for index, (_, recorded) in enumerate(self.streams)}

    def traffic(self, since=None):
        """Returns the bytes of each direction, such as "44 to 51": all of them, or those after a mark."""
        found = {}
        for index, (direction, recorded) in enumerate(self.streams):
            found[direction] = found.get(direction, b"") + recorded[(since or {}).get(index, 0) :]
        return found
