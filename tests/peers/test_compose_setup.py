"""The service `setup` of deploy/compose/compose.yaml, without containers.

It runs `ca`, `init` and `node install` by their command lines, so a change of those can break it. The whole nation runs in
deployment/test_compose.py.
"""

import tomllib
from pathlib import Path

import pytest
import yaml

from support.checks import expect
from support.processes import run

SERVICES = yaml.safe_load((Path(__file__).parents[2] / "deploy/compose/compose.yaml").read_text())["services"]
NODES = [name for name, service in SERVICES.items() if "--ready" in service.get("healthcheck", {}).get("test", [])]


def set_up(mpss):
    run(mpss, *(word for word in SERVICES["setup"]["command"] if not word.startswith("--owner")), "--dir=.")


@pytest.fixture(scope="module")
def volumes(mpss, workdir):
    for mount in SERVICES["setup"]["volumes"]:
        Path(mount.rpartition("/")[2]).mkdir()
    set_up(mpss)
    return workdir


def test_every_node_has_its_own_settings_and_a_certificate_of_the_root(volumes):
    expect("the number of nodes", len(NODES), 9)
    for name in NODES:
        node = tomllib.loads((volumes / name / "node.toml").read_text())["node"]
        expect("the host", node["host"], name)
        chain = f"{name}/tls/{node['province']}.chain.pem"
        run("openssl", "verify", "-CAfile", "admin/root/root.pem", chain)


def test_prometheus_finds_its_tokens_and_cas(volumes):
    settings = yaml.safe_load((Path(__file__).parents[2] / "deploy/compose/prometheus.yml").read_text())
    wanted = {name for job in settings["scrape_configs"] for name in (job["tls_config"]["ca_file"], job["authorization"]["credentials_file"])}
    expect("the files", {f"site/{path.name}" for path in (volumes / "monitoring").iterdir()}, wanted)


def test_second_run_keeps_every_file_and_an_operators_change(mpss, volumes):
    with open(volumes / "gd-1/node.toml", "a") as settings:
        settings.write("# changed\n")
    files = lambda: {path: path.read_bytes() for path in volumes.rglob("*") if path.is_file()}
    before = files()
    set_up(mpss)
    assert files() == before
