"""Runs docs/operator/containers.md on a real cluster of one machine, and breaks its pods."""

import json
import re
from pathlib import Path

import pytest

from deployment.conftest import ROOT, build
from deployment.kubernetes import Cluster
from deployment.transcript import COMMAND_SECONDS, PLACEHOLDER, Action, match_output, parse, read
from support import processes
from support.checks import TIMEOUT, CheckFailed, expect, until

pytestmark = pytest.mark.deployment

CHART, GUIDE = ROOT / "deploy/helm/mpss", read("docs/operator/containers.md#kubernetes")
SECTIONS = dict(re.findall(r"(?ms)^### (.*?)\n(.*?)(?=^### |\Z)", GUIDE))
# The cluster has one small machine, and a shorter drain saves time.
VALUES = {
    "antiAffinity": {"type": "preferred"},
    "sites": {"type": "preferred"},
    "resources": {"requests": {"cpu": "100m", "memory": "256Mi"}},
    "storage": {"backup": {"existingClaim": "backups"}},
    "settings": {"http.drain_grace_ms": 1_000},
}
# Stands for the Prometheus Operator, whose schema it lacks.
SERVICE_MONITORS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "servicemonitors.monitoring.coreos.com"},
    "spec": {
        "group": "monitoring.coreos.com",
        "scope": "Namespaced",
        "names": {"plural": "servicemonitors", "kind": "ServiceMonitor"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}],
    },
}


class Reader:
    """Follows sections of the guide."""

    def __init__(self, cluster, mpss):
        self.cluster, self.mpss, self.values, self.followed = cluster, mpss, {}, set()

    def shell(self, text):
        """Returns whether the command has succeeded, and its output."""
        script = f'mpss() {{ "{self.mpss}" "$@"; }}; set -o pipefail\n{text}\necho "exit $?"'
        printed, code = self.cluster.run("bash", "-c", f"exec 2>&1; {script}", timeout=2 * COMMAND_SECONDS).rsplit("exit ", 1)
        return int(code) == 0, printed

    def follow(self, title):
        self.followed.add(title)
        for step in parse(SECTIONS[title]):
            if isinstance(step, Action):
                expect("the step", step.name, "find-backup")
                verified = processes.run(self.mpss, "backup", "verify", "--from", self.backups, "--config", "gd/nodes/node-5.toml")
                self.values["backup"] = re.search(r"([^/\s]+) is valid up to", verified)[1]
                continue
            text = re.sub(PLACEHOLDER, lambda found: self.values[found[1]], step.text)
            if "# repeat until" in text:
                printed = until(text, COMMAND_SECONDS, lambda: (result := self.shell(text))[0] and result[1])
                succeeded = True
            else:
                succeeded, printed = self.shell(text)
            print(f"$ {text}\n{printed}", flush=True)
            if not succeeded or match_output(step.output, printed) is None:
                raise CheckFailed(f"{text}\n{printed}\n{self.shell('kubectl -n mpss describe pods')[1][-6000:]}")
            if text == "kubectl create namespace mpss":
                self.backups = self.cluster.add_shared_claim("mpss", "backups")

    def kubectl(self, line):
        return self.cluster.run("kubectl", "-n", "mpss", *line.split(), timeout=COMMAND_SECONDS)

    def addresses(self):
        return {pod["status"].get("podIP") for pod in self.cluster.get("-n", "mpss", "pods")["items"]}

    def pod_ids(self):
        return {pod["metadata"]["uid"] for pod in self.cluster.get("-n", "mpss", "pods")["items"]}

    def healthy_nodes(self):
        """Waits until the group is healthy, and returns the status of each node by number."""
        line = "kubectl -n mpss exec gd-0 -- mpss status --wait --json 2>/dev/null"
        status = until("the group is healthy", COMMAND_SECONDS, lambda: (result := self.shell(line))[0] and json.loads(result[1]))
        return {node["node"]: node for node in status["nodes"]}


@pytest.fixture(scope="module")
def reader(mpss, images):
    """A cluster in which the chart is installed."""
    build(Path.cwd(), "chart")
    Path("values.yaml").write_text(json.dumps(VALUES))
    with Cluster() as cluster:
        cluster.import_image("localhost/mpss:" + re.search(r"appVersion: (.*)", (CHART / "Chart.yaml").read_text())[1])
        cluster.add_volumes(7)
        reader = Reader(cluster, mpss)
        reader.follow("Install")
        yield reader


def test_chart_passes_lint_and_rejects_unknown_values():
    print(processes.run("helm", "lint", "--strict", CHART, "--set=serviceMonitor.enabled=true", "--set-string=serviceMonitor.province=44"))
    assert "replica" in processes.run("helm", "template", CHART, "--set=replica=5", codes=(1,))


def test_chart_requires_three_sites_by_default():
    rendered = processes.run("helm", "template", CHART, "--show-only=templates/statefulset.yaml")
    for line in ["topologyKey: topology.kubernetes.io/zone", "maxSkew: 1", "minDomains: 3", "whenUnsatisfiable: DoNotSchedule"]:
        assert line in rendered


def test_values_of_the_hsm_guide_reach_every_container():
    import yaml

    example = re.search(r"(?s)```text\n(secrets:.*?)```", read("docs/operator/secrets.md"))[1]
    options = ["--values=-", "--set=restore.from=b,quarantine.entry=1,quarantine.reason=r", "--show-only=templates/statefulset.yaml"]
    pod = yaml.safe_load(processes.run("helm", "template", CHART, *options, stdin=example))["spec"]["template"]["spec"]
    values, containers = yaml.safe_load(example)["secrets"], pod["initContainers"] + pod["containers"]
    assert len(containers) == 4 and values["volumes"][0] in pod["volumes"]
    for container in containers:
        assert container["env"][-2:] == [{"name": "MPSS__SECRETS__COMMAND", "value": ",".join(values["command"])}, *values["env"]]
        assert values["volumeMounts"][0] in container["volumeMounts"]


def test_api_server_accepts_the_defaults_and_load_balancers(reader):
    exposed = ["--set=services.public.type=LoadBalancer", "--set=services.public.sourceRanges={10.0.0.0/8}"]
    for options in ([], exposed):
        rendered = processes.run("helm", "template", "other", CHART, "--namespace=mpss", *options)
        strict = ["--dry-run=server", "--validate=strict", "--warnings-as-errors"]
        print(reader.cluster.run("kubectl", "apply", *strict, "--filename=-", stdin=rendered))


def test_pods_killed_together_find_each_other_at_new_addresses(reader):
    addresses, applied = reader.addresses(), max(node["applied"] for node in reader.healthy_nodes().values())
    killed = reader.pod_ids()
    # kubectl waits for the names to disappear, but the StatefulSet reuses them at once.
    reader.kubectl("delete pods --all --grace-period=1 --wait=false")
    until("the killed pods are gone", COMMAND_SECONDS, lambda: not killed & reader.pod_ids())
    nodes = reader.healthy_nodes()
    print(f"addresses before: {sorted(addresses)}, after: {sorted(reader.addresses())}")
    expect("addresses that stayed", addresses & reader.addresses(), set())
    expect("nodes that kept their log", [number for number, node in nodes.items() if node["applied"] > applied], [1, 2, 3])


def test_second_eviction_is_refused(reader):
    def evict(pod):
        body = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": "mpss"}})
        path = f"/api/v1/namespaces/mpss/pods/{pod}/eviction"
        return reader.cluster.run("kubectl", "create", f"--raw={path}", "--filename=-", stdin=body, codes=(0, 1))

    budget = lambda: reader.cluster.get("-n", "mpss", "poddisruptionbudget/gd")["status"]["disruptionsAllowed"]
    until("one disruption is allowed", TIMEOUT, lambda: budget() == 1)
    # An unschedulable machine keeps the first pod away.
    reader.kubectl("cordon machine")
    assert "Success" in evict("gd-2")
    assert "disruption budget" in evict("gd-1")
    reader.kubectl("uncordon machine")
    until("one disruption is allowed again", COMMAND_SECONDS, lambda: budget() == 1)


def test_upgrade_restarts_each_pod_after_a_drain(reader):
    addresses = reader.addresses()
    reader.kubectl("delete events --all")
    reader.follow("Change a setting, or upgrade")
    expect("addresses that stayed", addresses & reader.addresses(), set())
    expect("failed drains", reader.cluster.get("-n", "mpss", "events", "--field-selector=reason=FailedPreStopHook")["items"], [])


def test_pod_with_a_new_volume_joins_under_a_new_number(reader):
    reader.follow("Replace a lost volume")
    expect("the members", sorted(reader.healthy_nodes()), [1, 2, 4])


def test_service_monitor_describes_a_scrape_that_works(reader):
    reader.cluster.apply(SERVICE_MONITORS)
    reader.kubectl("wait --for=condition=Established customresourcedefinition/servicemonitors.monitoring.coreos.com")
    reader.follow("Monitoring")
    monitor = reader.cluster.get("-n", "mpss", "servicemonitor/gd")["spec"]
    selector = ",".join(f"{key}={value}" for key, value in monitor["selector"]["matchLabels"].items())
    (service,), (endpoint,) = reader.cluster.get("-n", "mpss", "services", f"--selector={selector}")["items"], monitor["endpoints"]
    port = next(port["port"] for port in service["spec"]["ports"] if port["name"] == endpoint["port"])
    name, token = endpoint["tlsConfig"]["serverName"], Path("gd/prometheus/monitor.token").read_text().strip()
    for address in reader.addresses():
        options = ["--silent", "--fail", "--noproxy", "*", "--cacert", "gd/ca.pem", "--resolve", f"{name}:{port}:{address}", "--oauth2-bearer", token]
        assert "mpss_replica_leader" in reader.cluster.run("curl", *options, f"{endpoint['scheme']}://{name}:{port}/metrics")


def test_pods_run_the_quarantine_on_their_volumes_and_start(reader):
    members = sorted(reader.healthy_nodes())
    reader.follow("Get past a poisoned entry")
    expect("the members", sorted(reader.healthy_nodes()), members)


def test_province_is_restored_from_the_shared_claim(reader):
    reader.follow("Restore after the loss of all volumes")
    expect("the members", sorted(reader.healthy_nodes()), [5, 6, 7])
    expect("sections of the guide that no test follows", set(SECTIONS) - reader.followed, set())
