"""outdated.py OLD NEW: a member before 2.0 pauses jobs and `serf once` until it is upgraded or removed.

A cluster of that release can be upgraded while all its nodes are stopped.
"""
import sys
import time
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, attempt, kill, run, wait_for
from ledger import Ledger

WAY_OUT = "Upgrade through 2.0, or stop all nodes"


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

    if WAY_OUT not in node.log.read_text():
        raise Failure(f"{node} has not logged its pause")


def check_targets(node: Node) -> None:
    """As beside HashiCorp Serf, no event is sent for some nodes only."""
    result = node.attempt("event", f"-node={node.name}", "probe")
    if result.returncode != 1 or "2.0 or later" not in result.stdout + result.stderr:
        raise Failure(f"{node} does not refuse a target: {result}")


def check_new_client(node: Node, new: Program) -> None:
    """The new program sends the old agent nothing that it would misread."""
    for words in ("event -key=k job x", "event -delay=1h job x", "queue -clear -state=delayed job",
                  "history -last=1", "queue -retry-failed job",
                  "event -batch=1 probe", "event -keep probe x", "run -sign=anna true",
                  "deploy -sign=anna app v1 -- true"):
        result = attempt(new.path, *words.split(), environment=node.environment())
        if result.returncode != 1 or "needs an agent of Serf.Native 2.0" not in result.stderr:
            raise Failure(f"`serf {words}` is not refused for {node}: {result}")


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


def _race(nodes: list[Node], runs: Path) -> None:
    """Each node calls the same key. Those that may not, or have no majority, fail."""
    for node in nodes:
        node.attempt("once", "-timeout=3s", "raced", "--", "sh", "-c", f"echo once >>'{runs}'")


def run_beside(cluster: Cluster, new: Program, ledger: Ledger) -> None:
    server, second, stopped, client = cluster.nodes
    client.has_store = False
    signer = run(server.program.path, "keygen", "-sign=anna").strip()
    cluster.set_up(f"-signer=anna:{signer}")
    cluster.await_agreement()
    server.run("once", "-of=3", "before", "--", "true")
    wait_for("all three stores vote", lambda: "n1, n2, n3" in server.run("info"))
    _run_job(server, ledger, "before")
    check_new_client(server, new)
    cluster.replace(new, server, second)
    wait_for(f"{server} pauses", lambda: _names(stopped, server.run("queue")))
    _expect_refusal(stopped, server, "once", "refused", "--", "false")
    check_targets(server)

    # The remaining worker runs these. They must not run again when that worker is gone with its store.
    for node in cluster.nodes * 3:
        _run_job(node, ledger, f"between-{time.monotonic_ns()}")

    # The old member sees nothing that would keep it from a key or a deploy.
    runs = cluster.root / "runs"
    _race(cluster.nodes, runs)
    stopped.attempt("deploy", "-sign=anna", "-batch=100%", "-timeout=10s", "app", "v1",
                    "--", f"echo deploy $SERF_SELF_NAME >>'{runs}'")
    stopped.stop()
    check_pause(server, stopped, ledger)

    # A member without a store counts too.
    server.run("force-leave", stopped.name)
    wait_for(f"{server} waits for {client}", lambda: _names(client, server.run("queue")))
    cluster.nodes.remove(stopped)
    cluster.replace(new, client)
    _run_job(client, ledger, "after")
    _race(cluster.nodes, runs)
    if server.attempt("once", "before", "--", "true").returncode != 3:
        raise Failure("a key from before the upgrade is not taken")

    # Gives a second run the time to show.
    time.sleep(5)
    lines = runs.read_text().splitlines()
    if len(lines) != len(set(lines)) or not {"once", f"deploy {stopped.name}"} <= set(lines):
        raise Failure(f"the key and the deploy have not run once each: {lines}")
    if findings := ledger.findings():
        raise Failure("; ".join(findings))


def run_stopped(cluster: Cluster, new: Program, ledger: Ledger) -> None:
    cluster.set_up()
    cluster.await_agreement()
    first = cluster.nodes[0]
    first.run("once", "-of=3", "before", "--", "true")
    _run_job(first, ledger, "before")
    for number in range(30):
        first.run("event", "job", f"backlog-{number}")
        ledger.accept("job", f"backlog-{number}", [""])
    for node in cluster.nodes:
        node.stop()
        node.install(new)
    for node in cluster.nodes:
        node.launch()
    wait_for("all nodes answer", lambda: all(node.answers() for node in cluster.nodes))
    cluster.await_agreement()
    _run_job(first, ledger, "after")
    if first.attempt("once", "before", "--", "true").returncode != 3:
        raise Failure("a key from before the upgrade is not taken")
    if findings := ledger.findings():
        raise Failure("; ".join(findings))


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    print(f"Release {old.release} and {new.release}:")
    for scenario in run_beside, run_stopped:
        root = Path(f"{old.release}-{scenario.__name__}").resolve()
        root.mkdir()
        cluster = Cluster(root, 4, old)
        try:
            scenario(cluster, new, Ledger(root / "ledger"))
        except Failure as failure:
            print("  FAILED:", failure)
            return 1
        finally:
            kill(*cluster.nodes)
    print("  an old member pauses the work and doubles none, and a stopped cluster upgrades directly")
    return 0


if __name__ == "__main__":
    sys.exit(main())
