"""Commands and checks that the container tests share."""
import contextlib
import json
import re
import subprocess
from datetime import datetime
from pathlib import Path

import harness
from harness import Daemon, Failure, kill, new_key, wait_for

ROOT = Path(__file__).resolve().parents[3]
WORK = Path("/run/test")
KEY, NEW_KEY, WRONG_KEY = new_key(), new_key(), new_key()
# The steps of docs/security.md#rotate-the-key.
ROTATION = [f"{KEY},{NEW_KEY}", f"{NEW_KEY},{KEY}", NEW_KEY]
UNDECRYPTED = "keys could decrypt"
COMMAND_SECONDS = 300  # Enough to build an image.


def check(holds, finding: str) -> None:
    if not holds:
        raise Failure(finding)


def attempt(*words, text: str = "") -> subprocess.CompletedProcess:
    return harness.attempt(*words, stdin=text, seconds=COMMAND_SECONDS)


def run(*words, text: str = "") -> str:
    return harness.run(*words, stdin=text, seconds=COMMAND_SECONDS).strip()


def podman(*words) -> str:
    return run("podman", *words)


@contextlib.contextmanager
def server(*words):
    daemon = Daemon(words[0], WORK)
    daemon.spawn(*words)
    try:
        yield
    finally:
        if daemon.process.poll() is not None:
            print(daemon.log.read_text()[-2000:])
        kill(daemon)


def inspect(container: str, field: str) -> str:
    return podman("container", "inspect", "-f", "{{" + field + "}}", container)


def is_healthy(container: str) -> bool:
    return attempt("podman", "healthcheck", "run", container).returncode == 0


def members(container: str, status: str) -> set[str]:
    text = podman("exec", container, "serf", "members", "-format=json", f"-status={status}")
    return {member["name"] for member in json.loads(text)["members"] or []}


def check_undivided(containers: list[str]) -> None:
    """All see each other, and none has ever received a message that it could not decrypt."""
    names = {inspect(container, ".Config.Hostname") for container in containers}
    for container in containers:
        wait_for(f"{container} sees {names}", lambda: members(container, "alive") == names)
        check(UNDECRYPTED not in podman("logs", container), f"{container} has lacked a key")


def check_left_out(container: str) -> None:
    """A command would leave out every live member."""
    result = attempt("podman", "exec", container, "serf", "run", "-n", "-dry-run", "true")
    named = set(", ".join(re.findall(r"are left out: (.*)", result.stderr)).split(", "))
    check(named >= members(container, "alive"), f"a command is for containers: {result.stdout}{result.stderr}")


def check_rotated(container: str) -> None:
    """The cluster has only the new key, and refuses the old one."""
    keys = json.loads(podman("exec", container, "serf", "keys", "-list", "-format=json"))["keys"]
    check(list(keys) == [NEW_KEY], "the cluster has other keys than the new one")
    # A name could fail to resolve for a container that has just started, which also ends a join with 1.
    (network, settings), = json.loads(inspect(container, "json .NetworkSettings.Networks")).items()
    old = attempt("podman", "run", "--rm", f"--network={network}", f"--env=SERF_ENCRYPT_KEY={KEY}", "serf", "agent",
                  f"-join={settings['IPAddress']}")
    check(old.returncode == 1, f"an agent with the old key ends with {old.returncode}\n{old.stderr}")
    wait_for(f"the refusal is logged: {old.stderr}", lambda: UNDECRYPTED in podman("logs", container))


def join_times(container: str) -> dict[str, float]:
    """When this agent first saw each member, itself included."""
    lines = re.findall(r"^(\S+) .*EventMemberJoin: (\S+)", podman("logs", "--timestamps", container), re.MULTILINE)
    return {name: datetime.fromisoformat(stamp).timestamp() for stamp, name in reversed(lines)}


def configure(container: str, version: str, summary: str, code: int = 0) -> None:
    result = attempt("podman", "exec", container, "serf", "event", "-wait=30s", "config", version)
    output = result.stdout + result.stderr
    check(result.returncode == code and summary in output,
          f"config {version}: expected code {code} and '{summary}', got {result.returncode}\n{output}")
    print(f"  config {version}: exit code {code}, {summary}")
