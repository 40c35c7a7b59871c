"""Maintenance of a province under load, behind HAProxy with deploy/haproxy/haproxy.cfg (docs/operator/install.md).

The upgrade raises the state version to the one that only test builds have. If MPSS_OLD_BIN names an older binary, the nodes
start with that one.
"""

import collections
import contextlib
import os

import pytest

from deployment.province import Load, Province, debited_orders
from deployment.proxies import BACKENDS, HAPROXY_ADDRESS, LoadBalancer
from support.checks import TIMEOUT, expect, until
from support.secure_demo import cli

pytestmark = [pytest.mark.deployment, pytest.mark.test_build]

PER_SECOND, SUBSCRIBERS, NEW_STATE_VERSION = 200, 200, 2
# The number of purchases between two steps.
STEP = 2 * PER_SECOND
SETTINGS = {
    "proxies.tcp": [HAPROXY_ADDRESS],
    # The default limits, which `configure` lifts.
    "http.address_requests_per_second": 20,
    "http.subscriber_requests_per_second": 20,
    # All processes share this machine. Elections take longer than by default, which makes a failover harder.
    "replication.heartbeat_ms": 200,
    "replication.election_min_ms": 1_000,
    "replication.election_max_ms": 1_500,
    "replication.propose_timeout_ms": 10_000,
}


def test_no_purchase_fails_while_nodes_are_replaced_upgraded_and_drained(mpss, capsys):
    old_binary = os.environ.get("MPSS_OLD_BIN", mpss)
    with contextlib.ExitStack() as stack:
        province = Province(mpss, stack, SETTINGS, old_binary)
        product, accounts = province.product, province.add_subscribers(SUBSCRIBERS)
        balancer, retries = LoadBalancer(province), {}
        state_versions = lambda: {node["state_version"] for node in province.wait_until_healthy().values()}

        @contextlib.contextmanager
        def step(name):
            before = load.retried.copy()
            yield
            load.wait_for(STEP)
            retries[name] = dict(load.retried - before)

        with Load(balancer.public, province.staff.app, product, accounts, PER_SECOND) as load:
            load.wait_for(STEP)

            with step("kill and replace the leader"):
                dead = province.leader()
                for number in province.processes:
                    balancer.wait_until(number, "DOWN" if number == dead else "UP", "preferred")
                province.kill(dead)
                load.wait_for(STEP)
                new = province.replace(dead, old_binary)
                balancer.replace(dead, new, province.hosts[new])
                expect("the members", set(province.wait_until_healthy()), set(province.processes))
                balancer.wait_until(new, "UP")

            with step("roll the upgrade"):
                for number in sorted(province.processes):
                    expect("the state version before the last node is upgraded", state_versions(), {NEW_STATE_VERSION - 1})
                    # A binary without the command is stopped without a drain.
                    if cli(old_binary, "node drain --help")[0] == 0:
                        province.drain(number)
                    province.stop(number)
                    balancer.wait_until(number, "DOWN")
                    province.start(number, MPSS__REPLICATION__STATE_VERSION_MAX=str(NEW_STATE_VERSION))
                    province.wait_until_healthy()
                    balancer.wait_until(number, "UP")
                    load.wait_for(STEP)
                until("the new state version is active", TIMEOUT, lambda: state_versions() == {NEW_STATE_VERSION})

            with step("drain and undrain the leader"):
                leader = province.leader()
                expect("the drained node still leads", province.drain(leader)["leader"] == leader, False)
                balancer.wait_until(leader, "DOWN")
                until("the drained node has no clients", TIMEOUT, lambda: all(balancer.server(leader, backend)["scur"] == "0" for backend in BACKENDS))
                load.wait_for(STEP)
                province.on_node(leader, "node undrain")
                balancer.wait_until(leader, "UP")

        debited = debited_orders(balancer.public, accounts)
        with capsys.disabled():
            print(f"\n{len(load.acknowledged)} purchases acknowledged in {load.seconds:.0f} s: {len(load.acknowledged) / load.seconds:.0f} a second, of {PER_SECOND} offered")
            print(f"{load.retried.total()} retried once, {len(load.failed)} failed, {debited.total()} debits on the statements")
            for name, reasons in retries.items():
                print(f"  retries to {name}: {reasons or 'none'}")
        expect("failed purchases", load.failed, [])
        acknowledged = collections.Counter(load.acknowledged)
        expect("orders that were acknowledged for two purchases", len(load.acknowledged) - len(acknowledged), 0)
        expect("acknowledged orders without a debit", list(acknowledged - debited), [])
        expect("second debits, and debits without an acknowledgement", list(debited - acknowledged), [])
        province.wait_until_healthy()
