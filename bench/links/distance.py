"""Jobs and files on a link that is fast but long."""
import shlex
import time

from cluster import Cluster
from download import curl_seconds, random_file
from harness import pause, wait_for
from report import Result
from shaping import Link, shape

JOBS = 10
GOAL_CONNECTIONS = 10
FILE_BYTES = 30_000_000
GOAL_CURL_RATIO = 1.5


def jobs(cluster: Cluster, link: Link) -> list[Result]:
    ledger = cluster.directory / "ledger"
    ledger.touch()
    sender = cluster.add()
    shape(cluster.network.switch, sender.machine, link, cluster.directory)
    sender.start()
    for _ in range(2):
        cluster.start(event_handlers=[f"one:job=cat >>{shlex.quote(str(ledger))}"])
    cluster.wait_until_whole()
    pause(8)  # The connections of the joins do not count.

    before = cluster.network.tcp_connections()
    for number in range(JOBS):
        sender.run("event", "job", str(number))
        pause(1)
    wait_for("all jobs have run", lambda: len(set(ledger.read_text().split())) == JOBS, 20)
    count = cluster.network.tcp_connections() - before
    return [Result("TCP connections", f"{count}", f"under {GOAL_CONNECTIONS}", count < GOAL_CONNECTIONS,
                   f"{JOBS} jobs, two distant workers")]


def file(cluster: Cluster, link: Link) -> list[Result]:
    sender, receiver = cluster.start(), cluster.add(event_handlers=["user:deploy=true"])
    shape(cluster.network.switch, receiver.machine, link, cluster.directory)
    receiver.start()
    cluster.wait_until_whole()
    archive = random_file(cluster.directory, FILE_BYTES)
    curl = curl_seconds(sender.machine, receiver.machine, archive)

    before, start = cluster.network.tcp_connections(), time.monotonic()
    sender.run("event", "-wait=60s", f"-file={archive}", "deploy", "v1", seconds=70)
    seconds = time.monotonic() - start
    return [Result("time / curl's", f"{seconds / curl:.2f}", f"{GOAL_CURL_RATIO}", seconds <= GOAL_CURL_RATIO * curl,
                   f"{FILE_BYTES // 1_000_000} MB in {seconds:.1f} s, curl {curl:.1f} s; "
                   f"{cluster.network.tcp_connections() - before} TCP connections")]
