"""Debian machines on a private network: systemd-nspawn containers that boot systemd and run sshd. Needs root.

All machines are overlays of one root file system, which is built once with mmdebstrap under $MPSS_TOOLS/lab. Their
network is 10.0.0.0/8 on a bridge in a network namespace of its own, so labs do not disturb the host or each other.
Each machine has the user `admin`, who may use sudo, and ssh to every other machine.

For trials by hand, this starts three empty machines and one for the administrator, and removes them on Ctrl-C:

    python3 tests/peers/deployment/lab.py 3 --copy target/dist/mpss_0.1.0_amd64.deb
"""

import argparse
import contextlib
import ctypes
import fcntl
import hashlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SUITE, MIRROR = "bookworm", os.environ.get("MPSS_DEBIAN_MIRROR", "http://deb.debian.org/debian")
PACKAGES = "systemd,dbus,sudo,openssh-server,openssh-client,curl,ca-certificates,iproute2,adduser,procps,nano,prometheus,softhsm2,opensc"
USER, HOME = "admin", "/home/admin"
# The address of the bridge, and so of the servers that a test runs within `Lab.network`.
GATEWAY = "10.255.0.1"
BOOT_SECONDS = 180
# Runs in the new root. The keys are shared by all machines, and are valid only in a lab.
SETUP = f"""
useradd --create-home --shell /bin/bash {USER}
echo '{USER} ALL=(ALL:ALL) NOPASSWD: ALL' > /etc/sudoers.d/{USER}
install -d -m 700 {HOME}/.ssh
ssh-keygen -q -t ed25519 -N '' -f {HOME}/.ssh/id_ed25519
cp {HOME}/.ssh/id_ed25519.pub {HOME}/.ssh/authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /etc/ssh/ssh_known_hosts
touch {HOME}/.hushlogin
chown -R {USER}: {HOME}
echo 'KexAlgorithms curve25519-sha256' > /etc/ssh/sshd_config.d/lab.conf
systemctl disable prometheus apt-daily.timer apt-daily-upgrade.timer
systemctl mask console-getty
: > /etc/machine-id
: > /etc/resolv.conf
"""


def call(*command):
    done = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{shlex.join(map(str, command))}: exit code {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout


def debian_root():
    """Returns the root file system, which is built if the cache has none for these packages."""
    cache = Path(os.environ.get("MPSS_TOOLS", Path.home() / ".cache/mpss-tools"), "lab")
    root = cache / hashlib.sha256(f"{SUITE} {PACKAGES} {SETUP}".encode()).hexdigest()[:16]
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            print(f"building a Debian root in {root}", file=sys.stderr)
            unfinished = root.with_suffix(".new")
            call("rm", "-rf", "--one-file-system", unfinished)
            hook = f'--customize-hook=chroot "$1" sh -ec {shlex.quote(SETUP)}'
            call("mmdebstrap", "--variant=apt", f"--include={PACKAGES}", "--dpkgopt=force-unsafe-io", hook, SUITE, unfinished, MIRROR)
            unfinished.rename(root)
    return root


class Machine:
    """A container that is booting or running. `root` is its file system as the host sees it."""

    def __init__(self, lab, name, address, files, mounts):
        self.lab, self.name, self.address = lab, name, address
        directory, namespace = lab.directory / name, f"{lab.name}-{name}"
        self.root, self.log = directory / "root", lab.directory / f"{name}.log"
        for part in ("root", "upper", "work"):
            (directory / part).mkdir(parents=True)
        call("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={lab.base},upperdir={directory}/upper,workdir={directory}/work", self.root)
        lab.cleanup.callback(call, "umount", "--lazy", self.root)
        (self.root / "etc/hostname").write_text(f"{name}\n")
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{address} {name}\n")
        # As `adduser` creates it: other users, such as mpss, cannot read it.
        (self.root / HOME.lstrip("/")).chmod(0o700)

        lab.add_namespace(namespace)
        port = f"port{len(lab.machines)}"
        call("ip", "-n", lab.name, "link", "add", port, "master", "switch", "up", "type", "veth", "peer", "eth0", "netns", namespace)
        for line in (f"address add {address}/8 dev eth0", "link set eth0 up", "link set lo up", f"route add default via {GATEWAY}"):
            call("ip", "-n", namespace, *line.split())

        command = ["systemd-nspawn", "--boot", "--quiet", f"--directory={self.root}", f"--machine={namespace}", f"--hostname={name}"]
        command += ["--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--console=read-only"]
        command += [f"--network-namespace-path=/run/netns/{namespace}", *(f"--bind={source}:{target}" for target, source in mounts.items())]
        command += [f"--bind-ro={Path(file).absolute()}:{HOME}/{Path(file).name}" for file in files]
        # With --keep-unit, which works on a host without systemd, a container manages the control group that it starts in.
        self.groups = [hierarchy / namespace for hierarchy in control_group_hierarchies()]
        for group in self.groups:
            group.mkdir()
            lab.cleanup.callback(remove_control_group, group)
        enter = "".join(f"echo $$ > {group}/cgroup.procs; " for group in self.groups) + 'exec "$@"'
        command = ["setpriv", "--pdeathsig", "KILL", "sh", "-ec", enter, "sh", *command]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        lab.cleanup.callback(self.power_off)

    def ssh(self, *options):
        """The beginning of a command line that signs in as the administrator."""
        settings = [f"UserKnownHostsFile={self.lab.base}/etc/ssh/ssh_known_hosts", "BatchMode=yes", "LogLevel=ERROR", "ConnectTimeout=60"]
        client = ["ssh", "-F", "none", "-i", str(self.lab.directory / "key"), *(f"-o{setting}" for setting in settings)]
        return ["nsenter", f"--net=/run/netns/{self.lab.name}", *client, *options, f"{USER}@{self.address}"]

    def run(self, line):
        """Runs a line of shell that must succeed, and returns its standard output."""
        return call(*self.ssh(), line)

    def wait_until_booted(self):
        deadline = time.monotonic() + BOOT_SECONDS
        while subprocess.run([*self.ssh(), "true"], stdin=subprocess.DEVNULL, capture_output=True).returncode:
            if not self.is_running() or time.monotonic() > deadline:
                raise RuntimeError(f"{self.name} did not boot:\n{self.log.read_text(errors='replace')[-3000:]}")
            time.sleep(0.2)
        self.run("sudo systemctl is-system-running --wait || systemctl --failed --no-legend | (! grep .)")

    def is_running(self):
        return self.process.poll() is None

    def power_off(self):
        """Kills every process of the machine, as a power failure does."""
        if self.is_running():
            # The child of systemd-nspawn is the first process of the machine's PID namespace.
            for child in Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(child), signal.SIGKILL)
            self.process.wait(BOOT_SECONDS)


def control_group_hierarchies():
    """The mount points of the hierarchies that systemd manages: one with cgroup v2, up to two with v1."""
    top = Path("/sys/fs/cgroup")
    return [path for path in (top, top / "systemd", top / "unified") if (path / "cgroup.procs").exists()]


def remove_control_group(group):
    for directory, _, _ in os.walk(group, topdown=False):
        os.rmdir(directory)


class Lab:
    """A network and its machines. Leaving the context removes them."""

    def __init__(self):
        self.base, self.machines, self.cleanup = debian_root(), {}, contextlib.ExitStack()
        self.directory = Path(tempfile.mkdtemp(prefix="mpss-lab-"))
        self.name = f"mpss-lab-{os.getpid()}"

    def __enter__(self):
        with self.cleanup:
            self.cleanup.callback(call, "rm", "-rf", "--one-file-system", self.directory)
            shutil.copy(self.base / HOME.lstrip("/") / ".ssh/id_ed25519", self.directory / "key")
            self.add_namespace(self.name)
            for line in ("link add switch up type bridge", f"address add {GATEWAY}/8 dev switch", "link set lo up"):
                call("ip", "-n", self.name, *line.split())
            self.cleanup = self.cleanup.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def add_namespace(self, name):
        call("ip", "netns", "add", name)
        self.cleanup.callback(call, "ip", "netns", "delete", name)

    def boot(self, addresses, files=(), mounts=None):
        """Starts a machine for each name and address, with `files` in its home directory, and returns them.

        `mounts[name]` maps paths in that machine to directories of the host.
        """
        for name, address in addresses.items():
            self.machines[name] = Machine(self, name, address, files, (mounts or {}).get(name, {}))
        for name in addresses:
            self.machines[name].wait_until_booted()
        return [self.machines[name] for name in addresses]

    @contextlib.contextmanager
    def network(self):
        """Moves this thread into the lab's network, at `GATEWAY`. Threads and processes that it starts stay there."""

        def enter(namespace):
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), "setns")

        with open("/proc/thread-self/ns/net") as outside, open(f"/run/netns/{self.name}") as inside:
            enter(inside)
            try:
                yield
            finally:
                enter(outside)


def main():
    parser = argparse.ArgumentParser(description="Starts empty Debian machines at 10.44.0.1, 10.44.0.2 …, and `admin` at 10.44.0.100.")
    parser.add_argument("count", type=int, nargs="?", default=3, help="number of machines besides `admin` (default: 3)")
    parser.add_argument("--copy", action="append", default=[], metavar="FILE", help="put this file into the home directory on each machine")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt), Lab() as lab:
        addresses = {"admin": "10.44.0.100"} | {f"gd{number}": f"10.44.0.{number}" for number in range(1, arguments.count + 1)}
        lab.boot(addresses, arguments.copy)
        print_instructions(lab)
        print(f"To remove the machines, press Ctrl-C or run: kill {os.getpid()}", flush=True)
        signal.pause()


def print_instructions(lab):
    """Writes a script for each machine that opens a shell or runs its arguments there, and prints their paths."""
    for machine in lab.machines.values():
        script = lab.directory / f"ssh-{machine.name}"
        script.write_text(f'#!/bin/sh\nexec {shlex.join(machine.ssh("-t"))} "$@"\n')
        script.chmod(0o755)
        print(f"{machine.name:6} {machine.address:12} {script} [COMMAND]")
    print(f"To run a program of the host in the lab's network, at {GATEWAY}: nsenter --net=/run/netns/{lab.name} COMMAND")


if __name__ == "__main__":
    main()
