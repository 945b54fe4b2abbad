"""The bytes and the time in which a burst, missed events or a backlog of jobs reach a node behind a link."""
import json
import time
from collections.abc import Callable
from itertools import pairwise

from cluster import Cluster, Node
from download import curl_seconds, random_file
from events import PAYLOAD_BYTES, Ledger, send
from harness import Failure, holds_within, pause, wait_for
from report import Result
from shaping import Link, shape

LINK_SECONDS = 4
MAX_BYTES = 9_000_000
LIMIT_SECONDS = 60
GOAL_BYTES_RATIO = 2.5
GOAL_TIME_RATIO = 3
GOAL_ROUND_TRIPS = 5
QUIET_BYTES_PER_SECOND = 3000  # Probes alone take about a third of this.
QUIET_LIMIT_SECONDS = 15


class Transfer:
    """Two running nodes on a fast network, and a receiver behind the link that has not started yet."""

    def __init__(self, cluster: Cluster, link: Link, **settings: object) -> None:
        self.count = min(MAX_BYTES, LINK_SECONDS * link.bytes_per_second) // PAYLOAD_BYTES
        self._link, self._size = link, self.count * PAYLOAD_BYTES
        self.sender, self.peer = cluster.start(), cluster.start()
        cluster.wait_until_whole()
        self.receiver = cluster.add(**settings)
        shape(cluster.network.switch, self.receiver.machine, link, cluster.directory)
        file = random_file(cluster.directory, self._size)
        self._curl = curl_seconds(self.sender.machine, self.receiver.machine, file)

    def measure(self, step: str, begin: Callable[[], object], arrived: Callable[[], int]) -> list[Result]:
        before, start = self.receiver.machine.received_bytes(), time.monotonic()
        begin()
        step_seconds = time.monotonic() - start
        is_complete = holds_within(LIMIT_SECONDS, lambda: arrived() >= self.count)
        seconds = time.monotonic() - start
        # Copies that arrive after the last event cost as much as the others.
        is_over = is_complete and self.becomes_quiet()
        received = self.receiver.machine.received_bytes() - before

        needed, round_trip = self._size / self._link.bytes_per_second, self._link.round_trip_ms / 1000
        excess = max(0, seconds - GOAL_TIME_RATIO * needed)
        goal = f"{GOAL_TIME_RATIO}"
        details = f"{seconds:.1f} s; the link needs {needed:.1f} s, plain TCP {self._curl:.1f} s"
        if round_trip:
            goal += f" + {GOAL_ROUND_TRIPS} round trips"
            details += f"; {excess / round_trip:.1f} round trips over {GOAL_TIME_RATIO} times the need"
        if step_seconds > needed:
            details += f"; {step} alone took {step_seconds:.1f} s"
        if not is_complete:
            details += f"; {arrived():,} of {self.count:,} arrived"
        return [
            Result("bytes / size", f"{'' if is_over else 'over '}{received / self._size:.2f}", f"{GOAL_BYTES_RATIO}",
                   is_over and received <= GOAL_BYTES_RATIO * self._size,
                   f"{received // 1000:,} kB for {self._size // 1000:,} kB{'' if is_over else '; it had not ended'}"),
            Result("time / link's need", f"{seconds / needed:.2f}" if is_complete else "timeout", goal,
                   is_complete and excess <= GOAL_ROUND_TRIPS * round_trip, details)]

    def becomes_quiet(self) -> bool:
        def is_quiet() -> bool:
            seconds, before = 2, self.receiver.machine.received_bytes()
            pause(seconds)
            return self.receiver.machine.received_bytes() - before < seconds * QUIET_BYTES_PER_SECOND

        return holds_within(QUIET_LIMIT_SECONDS, is_quiet, interval=0)


def burst(cluster: Cluster, link: Link) -> list[Result]:
    transfer, ledger = _with_live_receiver(cluster, link)
    results = transfer.measure("sending", lambda: send(transfer.sender, "note", transfer.count), ledger.distinct)
    return [*results, _delivery(transfer, ledger)]


def catch_up(cluster: Cluster, link: Link) -> list[Result]:
    transfer, ledger = _with_live_receiver(cluster, link)
    transfer.receiver.stop()
    send(transfer.sender, "note", transfer.count)
    pause(2)
    return [*transfer.measure("starting", transfer.receiver.start, ledger.distinct), _delivery(transfer, ledger)]


def backlog(cluster: Cluster, link: Link) -> list[Result]:
    transfer = Transfer(cluster, link)
    transfer.sender.run("queue", "-create", "job")
    send(transfer.sender, "job", transfer.count)
    wait_for("the second node has the jobs", lambda: _waiting_jobs(transfer.peer) == transfer.count)
    return transfer.measure("starting", transfer.receiver.start, lambda: _waiting_jobs(transfer.receiver))


def _with_live_receiver(cluster: Cluster, link: Link) -> tuple[Transfer, Ledger]:
    ledger = Ledger(cluster.directory)
    transfer = Transfer(cluster, link, event_workers=[f"user:note={ledger.worker}"])
    transfer.receiver.start()
    cluster.wait_until_whole()
    transfer.becomes_quiet()
    return transfer, ledger


def _waiting_jobs(agent: Node) -> int:
    # The command exits with 1 while the agent is not ready, but still prints what it has.
    output = agent.attempt("queue", "-format=json").stdout
    if not output:
        raise Failure(f"{agent.name} does not list its queues")
    return sum(queue["waiting"] for queue in json.loads(output)["queues"])


def _delivery(transfer: Transfer, ledger: Ledger) -> Result:
    sections = json.loads(transfer.receiver.run("info", "-format=json")).values()
    missed = sum(int(section.get("missed_events", 0)) for section in sections)
    numbers = ledger.numbers()
    backwards = sum(later < earlier for earlier, later in pairwise(numbers))
    is_met = numbers == list(range(transfer.count)) and missed == 0
    return Result("complete and in order", "yes" if is_met else "no", "yes", is_met,
                  f"{len(numbers):,} runs of {transfer.count:,} events, {backwards} steps backwards, "
                  f"missed_events {missed}")
