"""outdated.py OLD NEW: a member with release 1.12 blocks only if it has an event store, and until it is removed.

It also has the checks that scenario.py makes beside that release.
"""
import sys
import time
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, kill, wait_for
from ledger import Ledger

WAY_OUT = "upgraded from Serf.Native 1.12, or stopped and removed with 'serf force-leave "


def check_pause(node: Node, first: Node, ledger: Ledger) -> None:
    """The node refuses keys and runs no job, and says everywhere that it waits for FIRST."""
    wait_for(f"`serf queue` on {node} names {first.name}", lambda: _names(first, node.run("queue")))
    _expect_refusal(first, node, "once", "refused", "--", "false")

    # A job that the node held when the member came back may end.
    time.sleep(1)
    job_count = ledger.count("job", node.name)
    if node.is_worker:
        name = f"awaited-{time.monotonic_ns()}"
        _expect_refusal(first, node, "event", "-coalesce=false", "-wait=1s", "job", name)
        ledger.accept("job", name, [""])
    if ledger.count("job", node.name) != job_count:
        raise Failure(f"{node} runs jobs beside {first.name}")

    log = node.log.read_text().rpartition("--- release")[2].rpartition("No member blocks")[2]
    if log.count(WAY_OUT) != 1:
        raise Failure(f"{node} has logged its pause {log.count(WAY_OUT)} times")


def check_targets(node: Node) -> None:
    """As beside HashiCorp Serf, no event is sent for some nodes only."""
    result = node.attempt("event", f"-node={node.name}", "probe")
    if result.returncode != 1 or "1.18 or later" not in result.stdout + result.stderr:
        raise Failure(f"{node} does not refuse a target: {result}")


def _names(member: Node, text: str) -> bool:
    return f"until {member.name} " in text and WAY_OUT in text


def _expect_refusal(member: Node, node: Node, *arguments: str) -> None:
    result = node.attempt(*arguments)
    if result.returncode != 1 or not _names(member, result.stderr):
        raise Failure(f"{node} does not fail because of {member.name}: {result}")


def _run_job(sender: Node, ledger: Ledger, name: str) -> None:
    sender.run("event", "-coalesce=false", "job", name)
    ledger.accept("job", name, [""])
    wait_for(f"job {name} has run", lambda: not ledger.missing())


def run(cluster: Cluster, new: Program, ledger: Ledger) -> None:
    server, retired, client = cluster.nodes
    client.has_store = False
    cluster.set_up()
    cluster.await_agreement()
    server.run("once", "-of=2", "before", "--", "true")
    _run_job(server, ledger, "before")
    server.stop()
    server.install(new)
    server.start()
    cluster.await_agreement()

    # The remaining worker runs this one. It must not run again when that worker is gone with its store.
    _run_job(server, ledger, "between")
    retired.run("leave")
    retired.process.wait(90)
    check_pause(server, retired, ledger)

    server.run("force-leave", retired.name)
    _run_job(client, ledger, "after")
    server.run("once", "-of=1", "after", "--", "true")
    if server.attempt("once", "-of=1", "before", "--", "true").returncode != 3:
        raise Failure("a key from before the upgrade is not taken")
    if findings := ledger.findings():
        raise Failure("; ".join(findings))


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    if old.is_supported:
        return 0

    root = Path(f"{old.release}-outdated").resolve()
    root.mkdir()
    cluster = Cluster(root, 3, old)
    try:
        run(cluster, new, Ledger(root / "ledger"))
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        kill(*cluster.nodes)
    print("  a member with a store blocks until it is removed, and one without a store does not")
    return 0


if __name__ == "__main__":
    sys.exit(main())
