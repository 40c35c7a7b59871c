"""The receivers of alarms: a webhook, Net-SNMP's snmptrapd, and Prometheus with Alertmanager, set up from deploy/."""

import contextlib
import datetime
import json
import re
import shutil
import urllib.parse
from pathlib import Path

from support.checks import TIMEOUT, expect, json_server
from support.processes import FIRST_PORT, Process, run
from support.signatures import KeyResolver, Message, algorithms
from support.tls_nation import DIRECT

DEPLOY = Path(__file__).parents[3] / "deploy"
CONSOLE = "https://console.example:8085"


def get_json(url):
    with DIRECT.open(url, timeout=TIMEOUT) as response:
        return json.load(response)


class WebhookReceiver:
    """Verifies each request with http-message-signatures, over HTTPS. It fails the first attempt of each event."""

    def __init__(self, ca_file):
        line = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout noc.key -subj /CN=noc -days 1"
        run("openssl", *line.split(), "-out", ca_file, "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")
        Path("noc.pem").write_text(Path(ca_file).read_text() + Path("noc.key").read_text())
        self.keys, self.attempted, self.last, self.errors = {}, set(), {}, []
        self.url = json_server(self.handle, "noc.pem") + "/alarms"

    def trust(self, published):
        from cryptography.hazmat.primitives.asymmetric import ed25519

        self.keys = {key["key_id"]: ed25519.Ed25519PublicKey.from_public_bytes(bytes.fromhex(key["public_key"])) for key in published}

    def handle(self, url, headers, body):
        from http_message_signatures import HTTPMessageVerifier

        event = json.loads(body)
        attempt = event["key"], event["event"], event["alarm"]["count"]
        if not self.keys or attempt not in self.attempted:
            self.attempted.add(attempt)
            return 503, {}
        try:
            verifier = HTTPMessageVerifier(signature_algorithm=algorithms()["ed25519"], key_resolver=KeyResolver(public=self.keys))
            required = ("@method", "@target-uri", "content-type", "content-digest")
            verifier.verify(Message("POST", url, dict(headers)), max_age=datetime.timedelta(minutes=5), require_components=required, body=body)
        except Exception as error:
            self.errors.append(repr(error))
            return 401, {}
        self.last[event["key"]] = event
        return 200, {}

    def raised(self):
        """The severity of each raised alarm, by key."""
        expect("invalid signatures", self.errors, [])
        return {key: event["alarm"]["severity"] for key, event in self.last.copy().items() if event["event"] == "raised"}


class TrapReceiver(Process):
    """snmptrapd, which accepts only authenticated and encrypted traps, and names their objects by our MIB."""

    def __init__(self, host):
        address, directory = f"{host}:{FIRST_PORT}", Path("snmp").absolute()
        passwords = {"auth": "a passphrase", "privacy": "another passphrase"}
        self.settings = {"alarms.snmp_managers": [address]} | {f"alarms.snmp_{use}_password": text for use, text in passwords.items()}
        shutil.copytree(DEPLOY / "snmp", directory)
        # Debian does not distribute the standard MIBs, of which ours needs one number.
        (directory / "SNMPv2-SMI.txt").write_text("SNMPv2-SMI DEFINITIONS ::= BEGIN\nenterprises OBJECT IDENTIFIER ::= { iso 3 6 1 4 1 }\nEND\n")
        user = 'createUser -e 0x80007ed9046d7073732d3434 mpss SHA-256 "{auth}" AES "{privacy}"'.format(**passwords)
        Path("snmptrapd.conf").write_text(f"{user}\nauthUser log mpss priv\n")
        options = ["-f", "-Lo", "-n", "-C", "-c", "snmptrapd.conf", "-M", directory, "-m", "MPSS-ALARM-MIB", "-OQs", "-F", r"trap\t%v\n"]
        super().__init__([shutil.which("snmptrapd") or "/usr/sbin/snmptrapd", *options, f"udp:{address}"], "snmptrapd.log", {"SNMP_PERSISTENT_DIR": str(directory / "state")})
        self.wait_for("snmptrapd listens", lambda: "NET-SNMP version" in self.log.read_text())

    def raised(self):
        lines = re.findall(r"^trap\t(.*)\n", self.log.read_text(errors="replace"), re.MULTILINE)
        traps = [dict(re.findall(r"mpssAlarm(\w+)\.0 = ([^\t]*)", line)) | {"is_raised": "= mpssAlarmRaised\t" in line} for line in lines]
        return {key: trap["Severity"] for key, trap in {trap["Key"]: trap for trap in traps}.items() if trap["is_raised"]}


class Prometheus:
    """Prometheus with the shipped configuration, only faster, and Alertmanager."""

    def __init__(self, stack, host, targets, ca_file, token):
        address, alertmanager = f"{host}:{FIRST_PORT + 1}", f"{host}:{FIRST_PORT + 2}"
        self.url, self.alertmanager_url = f"http://{address}", f"http://{alertmanager}"
        shutil.copytree(DEPLOY / "prometheus", "prometheus")
        config, site = Path("prometheus/prometheus.yml"), Path("prometheus/site")
        config.write_text(config.read_text().replace("_interval: 10s", "_interval: 1s"))
        site.mkdir()
        shutil.copy(ca_file, site / "ca.pem")
        (site / "44.token").write_text(token)
        for name, addresses in (("44", targets), ("alertmanagers", [alertmanager])):
            (site / f"{name}.yml").write_text(json.dumps([{"targets": addresses}]))
        Path("alertmanager.yml").write_text("route: {receiver: none}\nreceivers: [{name: none}]\n")
        command = ["prometheus-alertmanager", "--config.file=alertmanager.yml", "--storage.path=alertmanager", "--cluster.listen-address="]
        first = stack.enter_context(Process([*command, f"--web.listen-address={alertmanager}"], "alertmanager.log"))
        first.wait_for("Alertmanager listens", lambda: self.responds(self.raised))
        command = ["prometheus", f"--config.file={config}", "--storage.tsdb.path=prometheus/data", "--rules.alert.resend-delay=1s"]
        second = stack.enter_context(Process([*command, f"--web.listen-address={address}"], "prometheus.log"))
        second.wait_for("all nodes are scraped", lambda: self.responds(lambda: self.query("up")) and len(self.query("up == 1")) == len(targets))

    @staticmethod
    def responds(request):
        with contextlib.suppress(OSError):
            request()
            return True

    def query(self, expression):
        return get_json(f"{self.url}/api/v1/query?{urllib.parse.urlencode({'query': expression})}")["data"]["result"]

    def raised(self):
        alerts = [alert["labels"] for alert in get_json(f"{self.alertmanager_url}/api/v2/alerts")]
        return {f"{labels['province']}/{labels['alertname']}/{labels.get('object')}": labels["severity"] for labels in alerts}
