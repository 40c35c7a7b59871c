"""HAProxy and nginx with the files in deploy/, in front of a `Province`."""

import csv
import os
import socket
from pathlib import Path

from deployment.province import OPERATOR, PORTAL, PUBLIC, SP
from support.checks import TIMEOUT, until
from support.processes import Process
from support.production import CA, METRICS
from support.secure_demo import ListenerClient, issue_certificate

DEPLOY = Path(__file__).parents[3] / "deploy"
BACKENDS = ("preferred", "ready", "running")
# The addresses from which the proxies connect. The nodes connect to each other from 127.0.0.1.
HAPROXY_ADDRESS = "127.0.0.100"
NGINX_ADDRESS = "127.0.0.101"


class LoadBalancer:
    def __init__(self, province):
        host, self.servers = f"{province.network}.100", {number: f"node{number}" for number in province.hosts}
        environment = {f"MPSS_NODE_{number}": address for number, address in province.hosts.items()}
        environment |= {"MPSS_BIND": ",".join(f"{host}:{port}" for port in (PUBLIC, PORTAL, OPERATOR)), "MPSS_CHECK_PORT": str(METRICS), "MPSS_CA": CA, "MPSS_SOCKET": os.path.abspath("haproxy.sock")}
        environment["MPSS_SOURCE"] = HAPROXY_ADDRESS
        self.host = host
        self.public = ListenerClient(f"https://{host}:{PUBLIC}", "44", CA)
        process = province.stack.enter_context(Process(["haproxy", "-db", "-f", DEPLOY / "haproxy/haproxy.cfg"], "haproxy.log", environment))
        process.wait_for("HAProxy forwards requests", self.public.is_ready)

    def command(self, line):
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect("haproxy.sock")
            admin.sendall(line.encode() + b"\n")
            return admin.makefile().read()

    def server(self, number, backend="ready"):
        rows = csv.DictReader(self.command("show stat").removeprefix("# ").splitlines())
        return next(row for row in rows if (row["pxname"], row["svname"]) == (backend, self.servers[number]))

    def wait_until(self, number, status, backend="ready"):
        until(f"HAProxy has node {number} {status} in {backend}", TIMEOUT, lambda: self.server(number, backend)["status"] == status)

    def replace(self, old, new, host):
        self.servers[new] = self.servers.pop(old)
        for backend in BACKENDS:
            self.command(f"set server {backend}/{self.servers[new]} addr {host}")


class Nginx:
    def __init__(self, province):
        self.host = f"{province.network}.101"
        certificate = issue_certificate(Path("44/nodes/tls"), "44", "nginx", is_server=True)
        edits = {"8080": PUBLIC, "8083": PORTAL, "8084": SP, "8085": OPERATOR, "10.44.0": province.network, "    listen ": f"    listen {self.host}:"}
        edits |= {"/etc/nginx/mpss-server.pem": certificate, "/etc/nginx/mpss-server.key": certificate, "/etc/nginx/mpss-ca.pem": CA}
        site = (DEPLOY / "nginx/mpss.conf").read_text()
        for old, new in edits.items():
            site = site.replace(old, str(new))
        main = "daemon off; master_process off; pid nginx.pid; events { worker_connections 2048; }"
        Path("nginx.conf").write_text(f"{main} http {{ proxy_bind {NGINX_ADDRESS};\n{site} }}")
        process = province.stack.enter_context(Process(["nginx", "-p", os.getcwd(), "-c", "nginx.conf", "-e", "stderr"], "nginx.log"))
        process.wait_for("nginx forwards requests", ListenerClient(f"https://{self.host}:{PUBLIC}", "44", CA).is_ready)
