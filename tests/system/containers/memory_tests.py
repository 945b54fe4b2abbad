"""An agent with no more memory than the Kubernetes manifests request."""
import contextlib
import http.client
import json
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import yaml

from engine import ROOT, attempt, check, configure, inspect, podman
from harness import Failure, wait_for
from image_tests import start

LIMIT_MIB = 96
# A queue with the default room holds more bytes of jobs. An earlier refusal has another cause.
QUEUE_SIZE_MIN = 30_500_000
# What a job counts for beside its payload, with its name.
JOB_OVERHEAD = 145
TRANSFER_SECONDS = 300

# Twice the room of a queue passes through it, and each seventh mail is deferred.
MAIL_COUNT = 32_000
DEFERRED_COUNT = MAIL_COUNT // 7
MAILS = f"""awk 'BEGIN {{
    for (n = 1; n <= {MAIL_COUNT}; n++) printf "%s %2000d\\n", (n % 7 ? "fast" : "slow"), n
}}'"""
# A worker that fails more often in a row backs off, and the test would take hours.
MAILER = """awk '{
    match($0, /"id":"[^"]*/)
    failures = (index($0, "slow ") && failures < 20) ? failures + 1 : 0
    print substr($0, RSTART + 6, RLENGTH - 6), (failures ? "error 451 try again later" : "ok")
    fflush()
}'"""

REJECTER = """awk '{
    match($0, /"id":"[^"]*/)
    print substr($0, RSTART + 6, RLENGTH - 6), "error 65 this is not an address"
    fflush()
}'"""

DELAYED_COUNT = 100_000
CLIENT_COUNT = 4
HTTP_PORT = 7374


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


def count_jobs(container: str, *states: str) -> int:
    check_running()
    queues = json.loads(podman("exec", container, "serf", "queue", "-format=json"))["queues"]
    return sum(queue.get(state, 0) for queue in queues for state in states)


def count_kept(container: str) -> int:
    return count_jobs(container, "waiting", "running", "delayed", "failed")


def is_full(payload_size: int) -> bool:
    check_running()
    result = attempt("podman", "exec", "sender", "serf", "event", "mail", "0" * payload_size)
    return "no room in work queue" in result.stderr


def fill_queue(payload_size: int) -> int:
    """Returns the number of jobs."""
    podman("exec", "sender", "serf", "queue", "-create", "mail")
    # With -stdin, the command waits for room, so only a single job shows the refusal.
    podman("exec", "--detach", "sender", "sh", "-c",
           f"base64 -w {payload_size} /dev/urandom | serf event -stdin mail")
    wait_for("the sender is refused", lambda: is_full(payload_size), seconds=TRANSFER_SECONDS, interval=1)
    count = count_kept("sender")
    check(count * (payload_size + JOB_OVERHEAD) >= QUEUE_SIZE_MIN, f"the sender is refused after only {count} jobs")
    return count


def check_holds(count: int, when: str) -> None:
    wait_for(f"the sidecar has {count} jobs {when}", lambda: count_kept("sidecar") == count,
             seconds=TRANSFER_SECONDS, interval=1)
    configure("sender", "v1", "1 of 1 nodes succeeded")
    kibibytes, = re.findall(r"VmHWM:\s*(\d+)", podman("exec", "sidecar", "cat", "/proc/1/status"))
    peak = int(kibibytes) / 1024
    print(f"  {count} jobs {when}: at most {peak:.0f} MiB were resident")
    # The limit leaves out the program's pages, because another process has read them first.
    check(peak <= LIMIT_MIB, f"the sidecar has used more than {LIMIT_MIB} MiB")


@contextlib.contextmanager
def sender_and_sidecar(*sender_flags: str):
    """Yields a directory for volumes. That of the sidecar is `first`."""
    check_requests()
    # The volumes of these tests are in memory, where the store's files would count against the limit.
    with tempfile.TemporaryDirectory(dir="/var/tmp", ignore_cleanup_errors=True) as disk:
        start("sender", *sender_flags)
        start_sidecar(Path(disk) / "first")
        podman("exec", "sender", "serf", "wait", "-alive=2")
        yield Path(disk)
        podman("stop", "sidecar")


def await_failure() -> None:
    """The next sidecar has another address, which the sender accepts only once the last one has failed."""
    wait_for("the sender misses the sidecar",
             lambda: "sidecar" not in podman("exec", "sender", "serf", "members", "-status=alive"))


def crash_and_restart(data: Path) -> None:
    podman("kill", "sidecar")
    podman("wait", "sidecar")
    await_failure()
    # After a write that the crash has cut short, the agent writes all its jobs anew.
    with open(data / "events/jobs", "ab") as journal:
        journal.write(b"\x01")
    podman("start", "sidecar")
    podman("exec", "sidecar", "serf", "wait", "-ready")
    podman("exec", "sender", "serf", "wait", "-alive=2")


def check_keeps(count: int, disk: Path) -> None:
    """The sidecar has the jobs after a crash, and so has a new one that replaces it."""
    crash_and_restart(disk / "first")
    check_holds(count, "after a restart")

    podman("rm", "--force", "sidecar")
    await_failure()
    start_sidecar(disk / "second")
    podman("exec", "sender", "serf", "wait", "-alive=2")
    check_holds(count, "in a new sidecar")


def check_full_queue(payload_size: int) -> None:
    """A sidecar holds a full queue and still handles events."""
    with sender_and_sidecar() as disk:
        count = fill_queue(payload_size)
        check_holds(count, "in a full queue")
        check_keeps(count, disk)


def full_queue() -> None:
    check_full_queue(payload_size=60)


def full_queue_2kb() -> None:
    check_full_queue(payload_size=2000)


def full_queue_8kb() -> None:
    check_full_queue(payload_size=8500)


def many_retries() -> None:
    """The jobs that await a retry do not keep the memory of those that have succeeded around them."""
    with sender_and_sidecar(f"-event-worker=one:mail,retries:20,prefetch:32={MAILER}") as disk:
        podman("exec", "sender", "sh", "-c", f"{MAILS} | serf event -stdin mail")
        wait_for("only retries are left", lambda: count_kept("sender") <= DEFERRED_COUNT, seconds=TRANSFER_SECONDS)
        podman("exec", "sender", "serf", "queue", "-drain", "-wait")
        count = count_kept("sender")
        check(count >= DEFERRED_COUNT / 2, f"only {count} jobs await a retry")
        check_holds(count, "that await a retry")

        crash_and_restart(disk / "first")
        check_holds(count, "after a restart")


def many_failures() -> None:
    """Failed jobs fill the whole room of a queue, and none is dropped."""
    with sender_and_sidecar(f"-event-worker=one:mail,fatal:65,prefetch:32={REJECTER}") as disk:
        count = fill_queue(payload_size=60)
        wait_for("all jobs have failed", lambda: count_jobs("sidecar", "failed") == count, seconds=TRANSFER_SECONDS)
        check_holds(count, "that have failed")

        crash_and_restart(disk / "first")
        check_holds(count, "after a restart")


def send_delayed(host: str, token: str, numbers: range) -> None:
    """Each job has a delay of its own, between one hour and 70 days, and they are not sent in that order."""
    with contextlib.closing(http.client.HTTPConnection(host, HTTP_PORT, timeout=TRANSFER_SECONDS)) as connection:
        for number in numbers:
            minutes = 60 + number * 7919 % DELAYED_COUNT
            connection.request("POST", f"/v1/event/mail?delay={minutes}m", f"{number:060}".encode(),
                               {"Authorization": f"Bearer {token}"})
            response = connection.getresponse()
            body = response.read()
            check(response.status == 200, f"job {number} gets the status {response.status}: {body}")


def many_delays() -> None:
    """Jobs with different delays share their memory as other jobs do."""
    with sender_and_sidecar(f"-http-addr=0.0.0.0:{HTTP_PORT}") as disk:
        podman("exec", "sender", "serf", "queue", "-create", "mail")
        host = inspect("sender", ".NetworkSettings.Networks.test.IPAddress")
        token = podman("exec", "sender", "serf", "dashboard").strip().partition("#token=")[2]
        with ThreadPoolExecutor(CLIENT_COUNT) as pool:
            list(pool.map(lambda first: send_delayed(host, token, range(first, DELAYED_COUNT, CLIENT_COUNT)),
                          range(CLIENT_COUNT)))
        check_holds(DELAYED_COUNT, "with different delays")
        check_keeps(DELAYED_COUNT, disk)
        check(count_jobs("sidecar", "delayed") == DELAYED_COUNT, "the sidecar takes some jobs for due")


TESTS = [full_queue, full_queue_2kb, full_queue_8kb, many_retries, many_failures, many_delays]
