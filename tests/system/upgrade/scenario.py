"""scenario.py OLD NEW: upgrades a busy cluster node by node, and rolls it back: most of it first, then all of it.

See tests/README.md#upgrades.
"""
import sys
import time
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, holds_within, kill, wait_for
from ledger import Ledger
from workload import Workload

NODE_COUNT = 4

# More than the workers finish during a restart, so that jobs wait and run at that moment.
BACKLOG = 15


class Scenario:
    def __init__(self, old: Program, new: Program):
        self.old, self.new = old, new
        root = Path(old.release).resolve()
        root.mkdir()
        self.ledger = Ledger(root / "ledger")
        self.cluster = Cluster(root, NODE_COUNT, old)
        self.nodes = self.cluster.nodes
        self.workload = Workload(self.cluster, self.ledger)

    def run(self) -> list[str]:
        """Returns the findings."""
        try:
            self.cluster.set_up()
            self.check_service()
            self.workload.start()
            self.replace_all("upgrade", self.nodes, self.new)
            self.replace_all("rollback of most nodes", self.nodes[1:], self.old)
            self.replace_all("second upgrade", self.nodes[1:], self.new)
            self.replace_all("rollback", self.nodes, self.old)
            self.workload.stop()
            if not (self.ledger.accepted["delayed"] and self.ledger.accepted["keyed"]):
                raise Failure("no delayed job or no keyed job was accepted")
            return self.await_work() + self.ledger.findings()
        except Failure as failure:
            return [str(failure), *self.ledger.findings()]
        finally:
            self.workload.stop()
            kill(*self.nodes)

    def replace_all(self, title: str, nodes: list[Node], program: Program) -> None:
        start = time.monotonic()
        for node in nodes:
            self.replace(node, program)
            self.check_service()
        self.workload.repeat_keys()
        self.workload.repeat_keyed_jobs()
        print(f"  {title}: {time.monotonic() - start:.0f} s; so far accepted {dict(self.ledger.accepted)}")

    def replace(self, node: Node, program: Program) -> None:
        for _ in range(BACKLOG):
            self.workload.send_job(node)
        node.install(program)
        node.stop()

        # It must fetch what it misses now.
        for other in self.nodes:
            if other is not node and not (self.workload.send_event(other) and self.workload.send_job(other)):
                raise Failure(f"{other.name} refuses work while {node.name} is down")
        time.sleep(1)
        node.start()
        self.cluster.await_agreement()

    def check_service(self) -> None:
        """Mixed releases do all that the older one can do."""
        self.cluster.await_agreement()
        for node in self.nodes:
            node.run("event", "-coalesce=false", "-wait=30s", f"-expect={NODE_COUNT}", "probe", node.name)
            if not self.workload.send_file(node):
                raise Failure(f"{node.name} refuses a file")
        wait_for("a new key of `serf once` runs", self.workload.race, 30)

    def await_work(self) -> list[str]:
        """Returns the accepted work that does not run."""
        holds_within(90, lambda: not self.ledger.missing())
        # Gives a second run the time to show.
        time.sleep(3)
        return [f"{kind} {name} was accepted, and has not run on {node or 'any node'}"
                for kind, name, node in self.ledger.missing()]


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    print(f"Release {old.release} and {new.release}:")
    findings = Scenario(old, new).run()
    for finding in findings:
        print("  FAILED:", finding)
    if not findings:
        print("  nothing was lost, and nothing ran twice")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
