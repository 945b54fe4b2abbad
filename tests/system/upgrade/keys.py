"""keys.py OLD NEW: a reminder that is moved runs beside the earlier release and after a rollback, and freed keys last."""
import sys
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, kill, wait_for

HANDLER = """#!/bin/sh
cat >>"$(dirname "$0")/runs"
"""


class Scenario:
    def __init__(self, old: Program, new: Program):
        self.old, self.new = old, new
        self.root = Path(f"{old.release}-keys").resolve()
        self.root.mkdir()
        self.handler = self.root / "handler"
        self.handler.write_text(HANDLER)
        self.handler.chmod(0o755)
        (self.root / "runs").touch()
        self.cluster = Cluster(self.root, 0, old)
        self.nodes = self.cluster.nodes

    def run(self) -> None:
        worker = self.add_node(f"-event-handler=one:mail={self.handler}")
        sender = self.add_node()
        self.replace(self.new, sender)

        self.move(sender, "beside", "1s")
        self.await_runs("beside")

        self.move(sender, "back", "5s")
        worker.run("queue", "-drain", "-wait")
        freed = self.send_and_cancel(sender, "later")
        self.replace(self.old, sender)
        worker.run("queue", "-resume")
        self.await_runs("back", "beside")

        # This member learns of the freed key only from the earlier release.
        newcomer = self.add_node()
        self.replace(self.new, newcomer)
        if self.send(newcomer, "later", "1d") == freed:
            raise Failure("a key that was freed before the rollback is used again")

    def move(self, node: Node, key: str, delay: str) -> None:
        first = self.send_and_cancel(node, key)
        second = self.send(node, key, delay)
        repeat = self.send(node, key, delay)
        if second == first or repeat != second:
            raise Failure(f"the job {first} was moved to {second}, and its repeat is {repeat}")

    def send_and_cancel(self, node: Node, key: str) -> str:
        job = self.send(node, key, "1d")
        node.run("queue", f"-cancel={job}")
        return job

    def send(self, node: Node, key: str, delay: str) -> str:
        """Repeats the request, because an agent that has just started refuses keys."""
        results = []

        def is_accepted() -> bool:
            results.append(node.attempt("event", "-print-id", f"-key={key}", f"-delay={delay}", "mail", key))
            return results[-1].returncode == 0

        wait_for(f"{node} accepts the job {key}", is_accepted)
        return results[-1].stdout.strip()

    def add_node(self, *flags: str) -> Node:
        node = Node(self.root, len(self.nodes) + 1, self.old)
        if self.nodes:
            node.join(self.nodes[0].run("invite", f"-dir={self.nodes[0].directory}"), *flags)
        else:
            node.init(*flags)
        self.nodes.append(node)
        node.start()
        self.cluster.await_agreement()
        return node

    def replace(self, program: Program, node: Node) -> None:
        node.stop()
        node.install(program)
        node.start()
        self.cluster.await_agreement()

    def await_runs(self, *payloads: str) -> None:
        runs = self.root / "runs"
        wait_for(f"each of {payloads} runs once", lambda: sorted(runs.read_text().split()) == list(payloads), 120)


def main() -> int:
    scenario = Scenario(Program(sys.argv[1]), Program(sys.argv[2]))
    try:
        scenario.run()
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        kill(*scenario.nodes)
    print("  it runs reminders that were moved, and passes freed keys on")
    return 0


if __name__ == "__main__":
    sys.exit(main())
