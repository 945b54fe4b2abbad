"""delays.py OLD NEW: delayed jobs wait through an upgrade, a rollback and a second upgrade, and none runs early."""
import json
import sys
import time
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, kill, wait_for
from names import expect_refusal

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

    def run(self) -> None:
        sender, worker, earlier = self.add_node(is_worker=False), self.add_node(), self.add_node()
        self.replace(self.new, sender)
        self.run_ordinary_job(sender, "first")
        expect_refusal(sender, f"runs {self.old.release}", "event", "-delay=1s", "mail", "refused")

        self.replace(self.new, worker)
        self.run_ordinary_job(sender, "second")
        self.send(sender, "mixed", 2)
        self.await_run("mixed", worker)

        # However slow the rollback is, this job is still open after it.
        worker.run("queue", "-drain", "-wait")
        self.send(sender, "overdue", 2)
        self.send(sender, "later", 40)
        self.send(sender, "distant", 90 * DAY)
        self.await_jobs(earlier, 3)
        self.replace(self.old, worker, sender)

        # The earlier release passes the jobs on to a new member, and runs none, also after its time.
        newcomer = self.add_node()
        self.await_jobs(newcomer, 3)
        wait_for("a job is overdue", lambda: time.time() > self.times["overdue"] + 3)
        self.run_ordinary_job(sender, "third")
        self.expect_runs("first", "second", "mixed", "third")

        # Only the member that has never seen the new release is left.
        for node in sender, worker, earlier:
            node.run("leave")
            wait_for(f"{node} ends", lambda: node.process.poll() is not None)
            self.nodes.remove(node)
        self.replace(self.new, newcomer)
        self.await_run("overdue", newcomer)
        self.await_run("later", newcomer)
        wait_for("only the distant job is left", lambda: queue_on(newcomer).get("delayed") == 1)
        self.await_jobs(newcomer, 0)
        self.expect_runs("first", "second", "mixed", "third", "overdue", "later")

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

    def replace(self, program: Program, *nodes: Node) -> None:
        for node in nodes:
            node.stop()
            node.install(program)
            node.start()
            self.cluster.await_agreement()

    def send(self, node: Node, payload: str, seconds: int) -> None:
        self.times[payload] = time.time() + seconds
        result = node.attempt("event", f"-delay={seconds}s", "mail", payload)
        if result.returncode != 0 or "never runs delayed jobs" not in result.stderr:
            raise Failure(f"expected a success, with a warning about the earlier member: {result}")

    def run_ordinary_job(self, node: Node, payload: str) -> None:
        wait_for(f"{node} knows the workers", lambda: len(queue_on(node).get("workers", [])) == len(self.nodes) - 1)
        node.run("event", "-wait=60s", "mail", payload)

    def await_jobs(self, node: Node, count: int) -> None:
        wait_for(f"{node} lists {count} waiting jobs", lambda: queue_on(node).get("waiting") == count)

    def await_run(self, payload: str, node: Node) -> None:
        wait_for(f"the job {payload} runs", lambda: any(run[0] == payload for run in self.runs()), 120)
        _, name, when = next(run for run in self.runs() if run[0] == payload)
        if name != node.name:
            raise Failure(f"the job {payload} has run on {name}")
        if float(when) < self.times[payload]:
            raise Failure(f"the job {payload} has run {self.times[payload] - float(when):.3f} s early")

    def expect_runs(self, *payloads: str) -> None:
        if sorted(run[0] for run in self.runs()) != sorted(payloads):
            raise Failure(f"expected one run each of {payloads}: {self.runs()}")

    def runs(self) -> list[list[str]]:
        return [line.split() for line in (self.root / "runs").read_text().split("\n")[:-1]]


def queue_on(node: Node) -> dict:
    # Release 1.18 does not record that members have retired. Its last node waits for them, and so exits with 1.
    result = node.attempt("queue", "-format=json")
    if result.returncode != 0 and '"not_ready"' not in result.stdout:
        raise Failure(f"{node} does not list its queues: {result}")
    queues = json.loads(result.stdout)["queues"]
    return next((queue for queue in queues if queue["name"] == "mail"), {})


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    if not old.is_supported or old.runs_delayed_jobs:
        return 0

    scenario = Scenario(old, new)
    try:
        scenario.run()
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        kill(*scenario.nodes)
    print("  it keeps delayed jobs, passes them on and runs none, and they run after the next upgrade")
    return 0


if __name__ == "__main__":
    sys.exit(main())
