"""default_store.py OLD NEW: a default store goes through a rollback, and keeps clusters of the earlier release apart."""
import re
import signal
import sys
from pathlib import Path

from cluster import Program
from harness import Failure, PlainAgent, kill, wait_for


class Scenario:
    def __init__(self, old: Program, new: Program, name: str):
        self.old, self.new = old, new
        self.root = Path(f"{old.release}-{name}").resolve()
        self.root.mkdir()
        self.runs = self.root / "runs"
        self.runs.touch()
        self.sender = PlainAgent(new.path, "sender", "127.0.41.1", self.root)
        self.agents = [self.sender]

    def keep_store(self) -> None:
        self.begin()
        self.send("missed-by-old")
        self.start(self.old)
        self.send("old")
        self.expect("new", "missed-by-old", "old")
        self.stop()
        self.send("missed-by-new")
        self.start(self.new)
        self.send("again")
        self.expect("new", "missed-by-old", "old", "missed-by-new", "again")

    def visit_two_clusters(self) -> None:
        """The laptop has accepted a job in the first, so its join into the second fails."""
        staging, production = self.found_cluster("staging", 10), self.found_cluster("production", 20)
        production.run("event", "mail", "from-production")
        self.visit(staging).run("event", "mail", "from-staging")
        self.stop()
        refused = self.laptop(production)
        refused.launch()
        wait_for("the laptop's start has failed", lambda: refused.process.poll() is not None, 30)
        if refused.process.returncode == 0 or "-take-along" not in refused.log.read_text():
            raise Failure(f"the laptop's join into {production} does not name the way to take its job along")
        if jobs_on(production) != ["from-production"]:
            raise Failure(f"the laptop has brought {jobs_on(production)} to {production}")
        laptop = self.visit(staging)
        wait_for("the laptop still has its job", lambda: jobs_on(laptop) == ["from-staging"])

    def found_cluster(self, name: str, number: int) -> PlainAgent:
        """Two nodes of the earlier release with a queue. A node that has met nobody would not be another cluster."""
        first = PlainAgent(self.old.path, name, f"127.0.41.{number}", self.root, f"-event-store={name}.store")
        second = PlainAgent(self.old.path, f"{name}2", f"127.0.41.{number + 1}", self.root,
                            f"-event-store={name}2.store", f"-join={first.host}")
        for server in first, second:
            self.agents.append(server)
            server.start()
        first.run("wait", "-alive=2")
        first.run("queue", "-create", "mail")
        return first

    def laptop(self, server: PlainAgent) -> PlainAgent:
        self.agents.append(PlainAgent(self.new.path, "laptop", "127.0.41.5", self.root, f"-join={server.host}"))
        return self.agents[-1]

    def visit(self, server: PlainAgent) -> PlainAgent:
        laptop = self.laptop(server)
        laptop.start()
        wait_for("the laptop knows the queue", lambda: "mail" in laptop.attempt("queue").stdout)
        return laptop

    def begin(self) -> None:
        self.sender.start()
        self.start(self.new)
        self.send("new")
        self.expect("new")
        self.stop()

    def start(self, program: Program) -> None:
        worker = PlainAgent(program.path, "worker", "127.0.41.2", self.root, f"-join={self.sender.host}",
                            f"-event-handler=user:item=cat >>'{self.runs}'")
        self.agents.append(worker)
        worker.start()
        wait_for("the worker has joined", lambda: "worker" in self.sender.run("members", "-status=alive"))

    def stop(self) -> None:
        self.agents[-1].end(signal.SIGINT)

    def send(self, payload: str) -> None:
        self.sender.run("event", "-coalesce=false", "item", payload)

    def expect(self, *payloads: str) -> None:
        wait_for(f"{payloads[-1]} has run", lambda: payloads[-1] in self.runs.read_text().split(), 30)
        runs = self.runs.read_text().split()
        if runs != list(payloads):
            raise Failure(f"expected the runs {payloads}, and got {runs}")


def jobs_on(agent: PlainAgent) -> list[str]:
    return re.findall(r"from-\w+", agent.attempt("queue", "-list", "mail").stdout)


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    for play in Scenario.keep_store, Scenario.visit_two_clusters:
        scenario = Scenario(old, new, play.__name__)
        try:
            play(scenario)
        except Failure as failure:
            print("  FAILED:", failure)
            return 1
        finally:
            kill(*scenario.agents)
    print("  a default store goes through a rollback, and passes no job to another cluster")
    return 0


if __name__ == "__main__":
    sys.exit(main())
