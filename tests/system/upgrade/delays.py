"""delays.py OLD NEW: each release runs the delayed jobs of the other, none early, and knows the keys of its jobs."""
import json
import sys
import time
from pathlib import Path
from subprocess import CompletedProcess

from cluster import Cluster, Node, Program
from harness import Failure, kill, wait_for

HANDLER = """#!/bin/sh
echo "$(cat) $SERF_SELF_NAME $(date +%s.%N)" >>"$(dirname "$0")/runs"
"""
DAY = 24 * 3600


class Scenario:
    def __init__(self, old: Program, new: Program):
        self.old, self.new = old, new
        self.root = Path(f"{old.release}-delays").resolve()
        self.root.mkdir()
        self.handler = self.root / "handler"
        self.handler.write_text(HANDLER)
        self.handler.chmod(0o755)
        (self.root / "runs").touch()
        self.cluster = Cluster(self.root, 0, old)
        self.nodes = self.cluster.nodes
        # By payload, the time before which a job must not run.
        self.times: dict[str, float] = {}
        self.flags: dict[str, list[str]] = {}

    def run(self) -> None:
        sender, worker, earlier = self.add_node(is_worker=False), self.add_node(), self.add_node()
        self.await_workers(sender)
        self.send(sender, "old", 15)
        self.send(sender, "distant", 90 * DAY)
        self.cluster.replace(self.new, sender, worker)
        self.expect_repeats(sender, "old", "distant")

        # Only a worker of one release takes jobs at a time.
        earlier.run("queue", "-drain", "-wait")
        self.await_run("old")
        self.send(earlier, "to-new", 2)
        self.await_run("to-new", worker)
        self.cluster.replace(self.old, earlier)
        worker.run("queue", "-drain", "-wait")
        self.send(sender, "to-old", 2)
        self.await_run("to-old", earlier)

        self.send(sender, "rolled-back", 15)
        self.cluster.replace(self.old, worker, sender)
        self.expect_repeats(sender, *self.times)
        self.await_run("rolled-back")

        # Only a member that has never seen the new release is left, and is upgraded.
        newcomer = self.add_node()
        wait_for(f"{newcomer} has the distant job", lambda: queue_on(newcomer).get("delayed") == 1)
        for node in sender, worker, earlier:
            node.run("leave")
            wait_for(f"{node} ends", lambda: node.process.poll() is not None)
            self.nodes.remove(node)
        self.cluster.replace(self.new, newcomer)
        wait_for(f"{newcomer} still has it", lambda: queue_on(newcomer).get("delayed") == 1)

        # A node that has restarted alone takes no delay, but it finds an open job without one.
        self.flags["distant"] = ["-key=distant"]

        # It refuses keys during the minute in which it expects its cluster.
        wait_for(f"{newcomer} takes keys", lambda: "has not heard" not in self.repeat(newcomer, "distant").stdout, 120)
        self.expect_repeats(newcomer, "distant")
        self.expect_runs("old", "to-new", "to-old", "rolled-back")

    def add_node(self, is_worker: bool = True) -> Node:
        node = Node(self.root, len(self.nodes) + 1, self.old)
        flags = [f"-event-handler=one:mail={self.handler}"] if is_worker else []
        if self.nodes:
            node.join(self.nodes[0].run("invite", f"-dir={self.nodes[0].directory}"), *flags)
        else:
            node.init(*flags)
        self.nodes.append(node)
        node.start()
        self.cluster.await_agreement()
        return node

    def send(self, node: Node, payload: str, seconds: int) -> None:
        self.times[payload] = time.time() + seconds
        self.flags[payload] = [f"-delay={seconds}s", f"-key={payload}"]
        node.run("event", *self.flags[payload], "mail", payload)

    def repeat(self, node: Node, payload: str) -> CompletedProcess:
        return node.attempt("event", *self.flags[payload], "mail", payload)

    def expect_repeats(self, node: Node, *payloads: str) -> None:
        for payload in payloads:
            result = self.repeat(node, payload)
            if result.returncode != 0 or "Not sent again" not in result.stderr:
                raise Failure(f"{node} does not know the job {payload} as a repeat: {result}")

    def await_workers(self, node: Node) -> None:
        wait_for(f"{node} knows the workers", lambda: len(queue_on(node).get("workers", [])) == len(self.nodes) - 1)

    def await_run(self, payload: str, node: Node | None = None) -> None:
        wait_for(f"the job {payload} runs", lambda: any(run[0] == payload for run in self.runs()), 120)
        _, name, when = next(run for run in self.runs() if run[0] == payload)
        if node is not None and name != node.name:
            raise Failure(f"the job {payload} has run on {name}")
        if float(when) < self.times[payload]:
            raise Failure(f"the job {payload} has run {self.times[payload] - float(when):.3f} s early")

    def expect_runs(self, *payloads: str) -> None:
        if sorted(run[0] for run in self.runs()) != sorted(payloads):
            raise Failure(f"expected one run each of {payloads}: {self.runs()}")

    def runs(self) -> list[list[str]]:
        return [line.split() for line in (self.root / "runs").read_text().split("\n")[:-1]]


def queue_on(node: Node) -> dict:
    # A node that has not joined yet exits with 1.
    result = node.attempt("queue", "-format=json")
    if result.returncode != 0 and '"not_ready"' not in result.stdout:
        raise Failure(f"{node} does not list its queues: {result}")
    queues = json.loads(result.stdout)["queues"]
    return next((queue for queue in queues if queue["name"] == "mail"), {})


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    scenario = Scenario(old, new)
    try:
        scenario.run()
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        kill(*scenario.nodes)
    print("  delayed jobs and keys cross the releases in both directions")
    return 0


if __name__ == "__main__":
    sys.exit(main())
