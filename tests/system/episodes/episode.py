"""episode.py SERF SEED DIRECTORY: two to four agents under one to three faults. It needs namespaces of its own."""
import random
import sys
from contextlib import ExitStack
from pathlib import Path

import judge
from cluster import Cluster, at_once
from faults import FAULTS
from harness import Failure, holds_within, pause, say

# Longer than the delay of an interrupted run, and the wait of a worker for absent members.
SETTLE_SECONDS = 120


def begin(cluster: Cluster, count: int) -> None:
    machines = [cluster.add() for _ in range(count)]
    cluster.seeds = machines[:3]
    sends_early = cluster.chance.random() < 0.5
    if sends_early:
        for machine in machines:
            cluster.begin_sending(machine)
    if cluster.retries_joins:
        at_once(cluster.start, cluster.chance.sample(machines, count))
    else:
        for machine in machines:
            cluster.start(machine)
    cluster.await_whole()
    if not sends_early:
        for machine in machines:
            cluster.begin_sending(machine)


def play(cluster: Cluster) -> list[str]:
    count = cluster.chance.choice([2, 3, 3, 4])
    plan = cluster.chance.choices(FAULTS, k=cluster.chance.choice([1, 2, 2, 3]))
    say(f"{count} machines, joined in the style '{cluster.style}': {', '.join(fault.__name__ for fault in plan)}")
    begin(cluster, count)
    for fault in plan:
        cluster.nap(2, 4)
        cluster.fault = fault.__name__
        say(f"== {cluster.fault}")
        fault(cluster)
        cluster.await_whole()
        cluster.nap(2, 3)
    cluster.fault = "the end"
    cluster.nap(2, 3)
    cluster.end_sending()

    def is_settled() -> bool:
        for machine in cluster.live():
            machine.check_running()
            machine.note_alarms()
        return not judge.losses(cluster.ledger)

    holds_within(SETTLE_SECONDS, is_settled, interval=2)
    # Runs that must not happen need time too.
    pause(4)
    if not cluster.ledger.items.confirmed():
        raise Failure("no event was confirmed")
    return judge.findings(cluster.ledger)


def main() -> int:
    program, seed, root = Path(sys.argv[1]).resolve(), int(sys.argv[2]), Path(sys.argv[3]).resolve()
    with ExitStack() as cleanup:
        cluster = Cluster(program, root, random.Random(seed), cleanup)
        try:
            findings = play(cluster)
        except Failure as failure:
            findings = [f"FAILED: {failure}"]
    findings += [f"CRASHED: {machine}" for machine in cluster.machines
                 if machine.log.exists() and b"Unhandled" in machine.log.read_bytes()]
    for finding in findings:
        print(finding, file=sys.stderr)
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
