"""The commands of the guides and of the release workflow sign and verify the artifacts, and run the tools."""

import os
import re
import shlex
import shutil
import tempfile
from pathlib import Path

import pytest
import yaml

from deployment import transcript
from deployment.conftest import ROOT, build
from support.checks import CheckFailed
from support.processes import run

pytestmark = pytest.mark.deployment

SIGN = "deploy/README.md#sign-a-release"
VERIFY = "docs/operator/artifacts.md#verify-the-artifacts"
TOOLS = "docs/operator/artifacts.md#run-the-tools-without-a-compiler"
# Debian's user without privileges.
USER = 65534


def commands_of(section):
    return transcript.parse(transcript.read(section))


def command(text, *output):
    return transcript.Command(0, "", text, list(output))


def run_as_user(commands, directory):
    """Runs commands without root, in `directory`, where neither the repository nor this user's home can be seen."""
    run("chown", "--recursive", "--no-dereference", f"{USER}:{USER}", directory)
    hide = [command(f"mount --types tmpfs hidden {shlex.quote(str(path))}") for path in (ROOT, Path.home())]
    user = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
    environment = ["env", "--ignore-environment", "PATH=/usr/bin:/bin", f"HOME={directory}", f"TMPDIR={directory}"]
    script = "\n".join(step.text for step in commands)
    output = [line for step in commands for line in step.output]
    transcript.run_as_script([*hide, command(shlex.join([*user, *environment, "bash", "-ec", script]), *output)], directory)


def sign_again(directory):
    """Replaces the key, `allowed_signers` and the signature."""
    for name in ("mpss-release", "SHA256SUMS.sig"):
        (directory / name).unlink()
    run_as_user(commands_of(SIGN), directory)


def sign_in_workflow(directory, key, allowed_signers, codes):
    steps = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]["draft"]["steps"]
    (step,) = [step for step in steps if "RELEASE_KEY" in step.get("env", {})]
    return run("env", f"RELEASE_KEY={key}", f"ALLOWED_SIGNERS={allowed_signers}", "bash", "-ec", step["run"], cwd=directory, codes=codes)


@pytest.fixture(scope="module")
def tools(mpss, workdir):
    """The tar file of the tools, with `SHA256SUMS` beside it."""
    if given := os.environ.get("MPSS_DIST"):
        out = ROOT / given
    else:
        out = workdir / "dist"
        build(out, "--tools-binary", mpss, "--sim-binary", Path(mpss).with_name("mpss-sim"), "tools")
    (path,) = out.glob("mpss-tools-*.tar.gz")
    return path


@pytest.fixture
def received(tools):
    """A directory outside the repository with the tar file and the checksums, signed with a new key."""
    with tempfile.TemporaryDirectory(prefix="mpss-release-") as name:
        directory = Path(name)
        for file in (tools, tools.with_name("SHA256SUMS")):
            shutil.copy(file, directory)
        run_as_user(commands_of(SIGN), directory)
        yield directory


def test_verified_tools_run_the_demo_and_the_simulator_without_root_or_repository(received, tools):
    more = [
        command("./mpss-sim run 6.3.3", "verdict passed: …"),
        command("./mpss-sim run scenarios/first-steps.toml", "verdict passed: …"),
        # The simulator has the deliberate faults.
        command("! ./mpss-sim run overtaking --mutant late-debit-revives", "verdict VIOLATED: a reversed payment never debits …"),
        command("for tool in accept sandbox simulate bench; do ./mpss help $tool >/dev/null; done"),
        command("test -s examples/environment.toml"),
        command("zgrep ^turmoil THIRD-PARTY-NOTICES.gz", "turmoil …"),
    ]
    run_as_user([*commands_of(VERIFY), *commands_of(TOOLS), *more], received)


def test_binaries_need_no_newer_glibc_than_documented(tools, dist):
    documented = re.search(r"glibc 2\.(\d+)", transcript.read("docs/operator/artifacts.md"))[1]
    (server,) = dist.glob("mpss-[0-9]*.tar.gz")
    for archive in (tools, server):
        run("tar", "--extract", "--file", archive)
    binaries = [*Path().glob("mpss-*/mpss*"), *Path().glob("mpss-*/usr/bin/mpss")]
    assert len(binaries) == 3
    needed = re.findall(r"GLIBC_2\.(\d+)", run("objdump", "--private-headers", *binaries))
    assert max(map(int, needed)) <= int(documented)


def test_changed_file_fails_the_verification(received, tools):
    with open(received / tools.name, "ab") as file:
        file.write(b"\0")
    with pytest.raises(CheckFailed, match=f"{tools.name}: FAILED"):
        run_as_user(commands_of(VERIFY), received)


def test_changed_file_with_new_checksums_fails_the_verification(received, tools):
    (received / tools.name).write_text("forged")
    (received / "SHA256SUMS").write_text(run("sha256sum", tools.name, cwd=received))
    with pytest.raises(CheckFailed, match="incorrect signature"):
        run_as_user(commands_of(VERIFY), received)


def test_signature_of_another_key_fails_the_verification(received):
    trusted = (received / "allowed_signers").read_text()
    sign_again(received)
    (received / "allowed_signers").write_text(trusted)
    with pytest.raises(CheckFailed, match="Could not verify signature"):
        run_as_user(commands_of(VERIFY), received)


def test_workflow_signs_only_with_the_published_key(received, tools):
    # The workflow has all artifacts, and this directory only one.
    (received / "SHA256SUMS").write_text(run("sha256sum", tools.name, cwd=received))
    other_key = (received / "mpss-release").read_text()
    sign_again(received)
    key = (received / "mpss-release").read_text()
    published = (received / "allowed_signers").read_text()
    signature = received / "SHA256SUMS.sig"

    signature.unlink()
    assert "RELEASE_KEY" in sign_in_workflow(received, "", published, codes=(1, 127))
    assert "Could not verify signature" in sign_in_workflow(received, other_key, published, codes=(255,))
    signature.unlink()
    # GitHub may drop the final line break of a secret.
    sign_in_workflow(received, key.strip(), published.strip(), codes=(0,))
    run_as_user(commands_of(VERIFY), received)


def test_workflows_pin_every_action_by_commit():
    text = "".join(path.read_text() for path in ROOT.glob(".github/workflows/*.yml"))
    actions = re.findall(r"uses: (\S+)", text)
    assert actions
    assert [action for action in actions if not re.search(r"@[0-9a-f]{40}$", action)] == []
