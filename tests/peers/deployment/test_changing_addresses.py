"""Nodes that know each other by name, listen on all addresses, and move as pods do. Needs root for the namespaces."""

import os
import subprocess

import pytest
from support.checks import until

pytestmark = pytest.mark.deployment

NODES = (1, 2, 3)
# Far below the 15 minutes for which the kernel retransmits by default.
TIMEOUT = 60
SECRETS = ("password.peppers.1", "disk.key", "audit.key", "portal.session_key")


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


class Network:
    """A bridge and one namespace for each running node, which share a hosts file instead of the DNS."""

    def __init__(self, mpss, directory):
        self.mpss, self.directory = mpss, directory
        self.switch = f"mpss-names-{os.getpid()}"
        self.addresses, self.processes = {}, {}
        run("ip", "netns", "add", self.switch)
        run("ip", "-n", self.switch, "link", "add", "name", "br0", "up", "type", "bridge")
        run(mpss, "ca", "request", "--province", "44", "--dir", directory / "tls")
        (directory / "nsswitch.conf").write_text("hosts: files\n")

    def settings(self, node):
        lines = [f"node = {{ province = '44', number = {node}, data_dir = '{self.directory}/{node}', host = 'n{node}.test' }}"]
        ports = {"public": 8080, "peer": 8081, "raft": 8082, "sp": 8084, "operator": 8085, "metrics": 8086}
        lines += [f"listen.{name} = '0.0.0.0:{port}'" for name, port in ports.items()]
        lines += [f"initial_members.{n} = {{ raft_address = 'n{n}.test:8082', public_url = 'http://n{n}.test:8080' }}" for n in NODES]
        lines += [f"{key} = '{str(index + 1) * 64}'" for index, key in enumerate(SECRETS)]
        lines += [f"tls.dir = '{self.directory}/tls'", "replication = { heartbeat_ms = 400, election_min_ms = 1000, election_max_ms = 2000 }"]
        path = self.directory / f"{node}.toml"
        path.write_text("\n".join(lines))
        path.chmod(0o600)
        return path

    def inside(self, node, *command):
        script = 'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"'
        config = f"MPSS_CONFIG={self.directory}/{node}.toml"
        return ["ip", "netns", "exec", f"{self.switch}-{node}", "sh", "-c", script, self.directory, "env", config, *command]

    def start(self, node, address):
        namespace, port = f"{self.switch}-{node}", f"to-{address}"
        run("ip", "netns", "add", namespace)
        self.addresses[node] = address
        run("ip", "-n", self.switch, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", namespace)
        run("ip", "-n", self.switch, "link", "set", port, "master", "br0", "up")
        run("ip", "-n", namespace, "address", "add", f"{address}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            run("ip", "-n", namespace, "link", "set", device, "up")
        (self.directory / "hosts").write_text("".join(f"{ip} n{n}.test\n" for n, ip in self.addresses.items()))
        self.settings(node)
        with open(self.directory / f"{node}.log", "a") as log:
            self.processes[node] = subprocess.Popen(self.inside(node, self.mpss, "serve"), stdout=log, stderr=log)

    def vanish(self, node):
        """Disconnects the node before it is killed, so that the others receive no reset."""
        subprocess.run(["ip", "-n", self.switch, "link", "delete", f"to-{self.addresses.pop(node)}"], check=False)
        if process := self.processes.pop(node, None):
            process.kill()
            process.wait()
        run("ip", "netns", "delete", f"{self.switch}-{node}")

    def command(self, node, *arguments):
        return subprocess.run(self.inside(node, self.mpss, *arguments), check=False, capture_output=True, text=True)

    def wait_until_ready(self, *nodes):
        for node in nodes:
            until(f"node {node} is ready", TIMEOUT, lambda node=node: self.command(node, "node", "health", "--ready").returncode == 0)


@pytest.fixture
def network(mpss, tmp_path):
    network = Network(mpss, tmp_path)
    yield network
    for node in list(network.addresses):
        network.vanish(node)
    run("ip", "netns", "delete", network.switch)


def test_group_forms_before_its_names_resolve_and_finds_each_node_at_a_new_address(network):
    network.start(1, "10.44.0.1")
    until("node 1 is alive while the other names are unknown", TIMEOUT, lambda: network.command(1, "node", "health").returncode == 0)
    network.start(2, "10.44.0.2")
    network.start(3, "10.44.0.3")
    network.wait_until_ready(*NODES)

    for node in NODES:
        network.vanish(node)
        network.start(node, f"10.44.0.1{node}")
        network.wait_until_ready(*NODES)

    check = network.command(1, "config", "check")
    assert check.returncode == 0 and "node 3 at n3.test:8082 responds" in check.stdout, check.stdout + check.stderr
