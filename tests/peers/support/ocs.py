"""An online charging system built on python-diameter, and freeDiameter agents in front of it.

    node ──▶ Relay ──▶ freeDiameterd ──▶ Relay ──▶ Ocs
                       └─ in a network namespace, because it cannot listen on a loopback address

The relays record the messages, and can lose them.
"""

import collections
import concurrent.futures
import contextlib
import ctypes
import os
import re
import socket
import threading
from pathlib import Path

from support.checks import TIMEOUT, until
from support.processes import FIRST_PORT, Process, reserve_network, run

OCS_HOST, OCS_REALM, ORIGIN_HOST = "ocs.ocs.example", "ocs.example", "gd.mpss.example"
NODE_HOSTS = [f"node{number}.{ORIGIN_HOST}" for number in (1, 2, 3)]
CAPABILITIES, CREDIT_CONTROL, WATCHDOG, DISCONNECT = 257, 272, 280, 282
INITIAL, TERMINATION, REFUND_ACCOUNT, CHECK_BALANCE = 1, 3, 1, 2
# freeDiameter does not start without an address outside 127.0.0.0/8.
INNER_ADDRESS = "192.0.2.1"
CLONE_NEWNET = 0x4000_0000

Entry = collections.namedtuple("Entry", "day kind session msisdn fen")


class Frame(collections.namedtuple("Frame", "is_from_client raw")):
    """An encoded message."""

    is_request = property(lambda self: bool(self.raw[4] & 0x80))
    command = property(lambda self: int.from_bytes(self.raw[5:8]))
    end_to_end = property(lambda self: int.from_bytes(self.raw[16:20]))

    def decoded(self):
        from diameter.message import Message

        return Message.from_bytes(self.raw)


def read_message(stream):
    """Returns the next message of a file object, or nothing at its end."""
    raw = stream.read(4)
    length = int.from_bytes(raw[1:])
    raw += stream.read(max(0, length - 4))
    return raw if len(raw) == length else b""


class Relay:
    """A TCP proxy. Unless it carries TLS, `connections` has the frames of each, and `passes` can drop a server's frame."""

    def __init__(self, listener, connect, is_tls=False, passes=lambda frame: True):
        self.connect, self.is_tls, self.passes = connect, is_tls, passes
        self.address, self.connections, self.sockets, self.is_blocked = listener.getsockname(), [], [], False
        threading.Thread(target=self.accept, args=[listener], daemon=True).start()

    def accept(self, listener):
        while client := listener.accept()[0]:
            try:
                if self.is_blocked:
                    raise ConnectionRefusedError
                server = self.connect()
            except OSError:
                client.close()
                continue
            self.sockets += [client, server]
            self.connections.append(frames := [])
            for ends in ((client, server, True), (server, client, False)):
                threading.Thread(target=self.copy, args=[*ends, frames], daemon=True).start()

    def copy(self, source, target, is_from_client, frames):
        with source, contextlib.suppress(OSError), source.makefile("rb") as stream:
            try:
                target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while raw := stream.read1() if self.is_tls else read_message(stream):
                    if not self.is_tls:
                        frames.append(Frame(is_from_client, raw))
                    if is_from_client or self.passes(Frame(False, raw)):
                        target.sendall(raw)
            finally:
                target.shutdown(socket.SHUT_RDWR)

    def cut(self):
        sockets, self.sockets = self.sockets, []
        for one in sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def block(self):
        self.is_blocked = True
        self.cut()

    def unblock(self):
        self.is_blocked = False


class Ocs:
    """Keeps balances in fen. It detects duplicates only as python-diameter does, and answers them with 5012.

    `entries` lists what it has executed. `after[msisdn, kind]` is called once instead of delivering such an answer.
    """

    def __init__(self, stack, agents, today):
        from diameter.node import Node
        from diameter.node.application import SimpleThreadingApplication

        self.address, self.today, self.lock = (f"{reserve_network()}.1", FIRST_PORT), today, threading.Lock()
        self.balances, self.reservations, self.entries, self.requests, self.after, self.lost = {}, {}, [], [], {}, {}
        node = Node(OCS_HOST, OCS_REALM, ip_addresses=[self.address[0]], tcp_port=self.address[1])
        node.wakeup_interval = 1
        self.application = SimpleThreadingApplication(4, is_auth_application=True, request_handler=self.handle)
        node.add_application(self.application, [node.add_peer(f"aaa://{agent}", "example") for agent in agents], [OCS_REALM, "mpss.example"])
        node.start()
        stack.callback(node.stop, force=True)

    def handle(self, application, request):
        from diameter.node.node import NotRoutable

        answer = application.generate_answer(request)
        answer.cc_request_type, answer.cc_request_number = request.cc_request_type, request.cc_request_number
        with self.lock:
            self.requests.append(request)
            answer.result_code = self.execute(request, answer)
            # The application's own sender stops for good if the link is gone.
            with contextlib.suppress(NotRoutable, RuntimeError, KeyError):
                application.send_answer(answer)

    def execute(self, request, answer):
        from diameter.message.avp.grouped import CcMoney, GrantedServiceUnit, UnitValue

        msisdn, session = request.subscription_id[0].subscription_id_data.removeprefix("86"), request.session_id
        (units,) = request.multiple_services_credit_control
        money = (units.requested_service_unit or units.used_service_unit[0]).cc_money
        if (money.unit_value.exponent, money.currency_code) != (-2, 156):
            return 5031
        if msisdn not in self.balances:
            return 5030
        fen = money.unit_value.value_digits
        if request.cc_request_type == INITIAL:
            if fen > self.balances[msisdn] - sum(held for owner, held in self.reservations.values() if owner == msisdn):
                return 4012
            self.reservations[session] = msisdn, fen
            grant = GrantedServiceUnit(cc_money=CcMoney(unit_value=UnitValue(value_digits=100 * fen, exponent=-4), currency_code=156))
            answer.add_multiple_services_credit_control(granted_service_unit=grant, validity_time=3_600, result_code=2001)
        elif request.cc_request_type == TERMINATION:
            if not self.reservations.pop(session, None):
                return 5002
            self.book(request, "capture", msisdn, -fen)
        elif request.requested_action == REFUND_ACCOUNT:
            self.book(request, "refund", msisdn, fen)
        else:
            answer.check_balance_result = 0
        return 2001

    def book(self, request, kind, msisdn, change):
        self.balances[msisdn] += change
        self.entries.append(Entry(self.today(), kind, request.session_id, msisdn, abs(change)))
        if action := self.after.pop((msisdn, kind), None):
            self.lost[request.header.end_to_end_identifier] = action

    def passes(self, frame):
        action = frame.command == CREDIT_CONTROL and self.lost.pop(frame.end_to_end, None)
        if action:
            action()
        return not action

    def executed(self, msisdn):
        return [(entry.kind, entry.fen) for entry in self.entries if entry.msisdn == msisdn and entry.fen]


def issue_certificate(name, alternative_names):
    """Writes NAME.pem and NAME.key under the CA in diameter-ca.pem, which is created at the first call."""
    request = "openssl req -x509 -newkey rsa:2048 -nodes -days 30".split()
    if not Path("diameter-ca.pem").exists():
        run(*request, "-subj", "/CN=Diameter CA", "-keyout", "diameter-ca.key", "-out", "diameter-ca.pem")
    extensions = ["-addext", f"subjectAltName={','.join(alternative_names)}", "-addext", "basicConstraints=CA:FALSE"]
    run(*request, "-subj", f"/CN={name}", *extensions, "-CA", "diameter-ca.pem", "-CAkey", "diameter-ca.key", "-keyout", f"{name}.key", "-out", f"{name}.pem")


class Agent:
    """freeDiameter as a routing agent. Nodes reach it at `address`, through the relay `front`; `back` leads to the OCS."""

    def __init__(self, stack, name, ocs, is_tls):
        self.stack, self.name, host = stack, name, f"{reserve_network()}.1"
        script = f"ip link set lo up && ip address add {INNER_ADDRESS}/32 dev lo && echo ready && exec sleep infinity"
        holder = stack.enter_context(Process(["unshare", "--net", "sh", "-c", script], f"{name}-namespace.log"))
        holder.wait_for("the namespace exists", lambda: "ready" in holder.log.read_text())
        self.namespace = f"/proc/{holder.child.pid}/ns/net"
        # A socket belongs to the namespace of the thread that has created it.
        self.inside = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1, initializer=self.enter_namespace))
        listener = self.inside.submit(socket.create_server, (INNER_ADDRESS, 3869)).result()
        self.back = Relay(listener, lambda: socket.create_connection(ocs.address), passes=ocs.passes)
        connect = lambda: self.inside.submit(socket.create_connection, (INNER_ADDRESS, 5868 if is_tls else 3868)).result()
        self.front = Relay(socket.create_server((host, FIRST_PORT)), connect, is_tls)
        self.address = f"{'tls://' if is_tls else ''}{host}:{FIRST_PORT}"
        issue_certificate(name, [f"DNS:{name}", f"IP:{host}"])
        # Only for a configured peer does the agent remember a failure. Its own attempts to connect to a node are refused.
        security = "" if is_tls else "No_TLS;"
        nodes = " ".join(f'ConnectPeer="{node}" {{ ConnectTo="{INNER_ADDRESS}"; Port=9; TcTimer=600; {security} }};' for node in NODE_HOSTS)
        Path(f"{name}.conf").write_text(f"""
            Identity="{name}"; Realm="example"; Port=3868; SecPort=5868; No_SCTP; No_IPv6; TcTimer=2; ListenOn="{INNER_ADDRESS}";
            TLS_Cred="{name}.pem","{name}.key"; TLS_CA="diameter-ca.pem";
            LoadExtension="dict_nasreq.fdx"; LoadExtension="dict_dcca.fdx";
            ConnectPeer="{OCS_HOST}" {{ ConnectTo="{INNER_ADDRESS}"; Port=3869; No_TLS; }}; {nodes}
        """)
        self.start()

    def enter_namespace(self):
        with open(self.namespace) as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))

    def start(self):
        command = ["nsenter", f"--net={self.namespace}", "freeDiameterd", "-c", f"{self.name}.conf"]
        self.process = self.stack.enter_context(Process(command, f"{self.name}.log"))

    def openings(self, peer):
        """Returns the state from which each connection with a peer was opened."""
        return re.findall(rf"'STATE_(\w+)'\s+-> 'STATE_OPEN'\s+'{peer}'", self.process.log.read_text(errors="replace"))

    @contextlib.contextmanager
    def reopening(self):
        """Waits at the end until the agent has opened a new connection to the OCS."""
        before = self.openings(OCS_HOST)
        yield
        until(f"{self.name} is connected to the OCS again", TIMEOUT, lambda: self.openings(OCS_HOST) != before)
