"""An agent with no more memory than the Kubernetes manifests request."""
import json
import re
import tempfile
from pathlib import Path

import yaml

from engine import ROOT, attempt, check, configure, inspect, podman
from harness import Failure, wait_for
from image_tests import start

LIMIT_MIB = 96
PAYLOAD_SIZE = 60
# A queue with the default room holds more. An earlier refusal has another cause.
JOB_COUNT_MIN = 150_000
TRANSFER_SECONDS = 300


def check_requests() -> None:
    for name, kind in ("cluster", "containers"), ("sidecar", "initContainers"):
        *_, workload = yaml.safe_load_all((ROOT / f"dist/kubernetes/{name}.yaml").read_text())
        agent, = (each for each in workload["spec"]["template"]["spec"][kind] if each["name"] == "serf")
        request = agent["resources"]["requests"]["memory"]
        check(request == f"{LIMIT_MIB}Mi", f"{name}.yaml requests {request}, but the test is for {LIMIT_MIB}Mi")


def start_sidecar(data: Path) -> None:
    data.mkdir()
    data.chmod(0o777)
    start("sidecar", "-retry-join=sender", "-event-handler=user:config=cat",
          options=[f"--memory={LIMIT_MIB}m", f"--memory-swap={LIMIT_MIB}m", f"--volume={data}:/data"])
    # Without a memory controller, podman only warns. The files are those of cgroups v2 and v1.
    limit = attempt("podman", "exec", "sidecar", "cat",
                    "/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes").stdout.strip()
    check(limit == str(LIMIT_MIB << 20), f"this machine does not enforce the memory limit: it is '{limit}'")


def check_running() -> None:
    if inspect("sidecar", ".State.Running") != "true":
        raise Failure(f"the sidecar has ended with code {inspect('sidecar', '.State.ExitCode')}")


def count_waiting(container: str) -> int:
    check_running()
    queues = json.loads(podman("exec", container, "serf", "queue", "-format=json"))["queues"]
    return sum(queue["waiting"] for queue in queues)


def is_full() -> bool:
    check_running()
    result = attempt("podman", "exec", "sender", "serf", "event", "mail", "0" * PAYLOAD_SIZE)
    return "no room in work queue" in result.stderr


def fill_queue() -> int:
    """Returns the number of jobs."""
    podman("exec", "sender", "serf", "queue", "-create", "mail")
    # With -stdin, the command waits for room, so only a single job shows the refusal.
    podman("exec", "--detach", "sender", "sh", "-c",
           f"base64 -w {PAYLOAD_SIZE} /dev/urandom | serf event -stdin mail")
    wait_for("the sender is refused", is_full, seconds=TRANSFER_SECONDS, interval=1)
    count = count_waiting("sender")
    check(count >= JOB_COUNT_MIN, f"the sender is refused after only {count} jobs")
    return count


def check_holds(count: int, when: str) -> None:
    wait_for(f"the sidecar has {count} jobs {when}", lambda: count_waiting("sidecar") == count,
             seconds=TRANSFER_SECONDS, interval=1)
    configure("sender", "v1", "1 of 1 nodes succeeded")
    kibibytes, = re.findall(r"VmHWM:\s*(\d+)", podman("exec", "sidecar", "cat", "/proc/1/status"))
    peak = int(kibibytes) / 1024
    print(f"  {count} jobs {when}: at most {peak:.0f} MiB were resident")
    # The limit leaves out the program's pages, because another process has read them first.
    check(peak <= LIMIT_MIB, f"the sidecar has used more than {LIMIT_MIB} MiB")


def full_queue() -> None:
    """A sidecar holds a full queue and still handles events, also after a crash, and when a new one replaces it."""
    check_requests()
    # The volumes of these tests are in memory, where the store's files would count against the limit.
    with tempfile.TemporaryDirectory(dir="/var/tmp", ignore_cleanup_errors=True) as disk:
        start("sender")
        start_sidecar(Path(disk) / "first")
        podman("exec", "sender", "serf", "wait", "-alive=2")
        count = fill_queue()
        check_holds(count, "in a full queue")

        podman("kill", "sidecar")
        podman("wait", "sidecar")
        podman("start", "sidecar")
        podman("exec", "sidecar", "serf", "wait", "-ready")
        check_holds(count, "after a restart")

        podman("rm", "--force", "sidecar")
        start_sidecar(Path(disk) / "second")
        check_holds(count, "in a new sidecar")
        podman("stop", "sidecar")


TESTS = [full_queue]
