"""names.py OLD NEW: the deploys of the earlier release open whole, and 60 names do no harm to a member that has it."""
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, kill, run, wait_for


class Scenario:
    def __init__(self, old: Program, new: Program):
        self.old, self.new = old, new
        self.root = Path(f"{old.release}-names").resolve()
        self.root.mkdir()
        self.key = self.root / "anna"
        self.signer = run(old.path, "keygen", f"-sign={self.key}").strip()
        self.cluster = Cluster(self.root, 0, old)
        self.nodes = self.cluster.nodes

    def run(self) -> None:
        first, second, earlier = (self.add_node(self.old) for _ in range(3))
        for version in "v1", "v2", "v3":
            first.run(*self.deploy_app(version))
        kept = versions_on(first)
        self.cluster.replace(self.new, first, second)
        expect(first, kept)
        first.run("rollback", f"-sign={self.key}", "app", "v1")
        self.expect_installed("v1")

        # With their attempts, these are more than the 128 records of the table's first list.
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(self.deploy_twice, range(59)))
        expect_refusal(first, "at most 60 names", "deploy", f"-sign={self.key}", "more", "v1", "--", "true")
        kept = versions_on(first)

        # New members fetch the table, and a member that is rolled back opens the new file.
        expect(self.add_node(self.new), kept)
        expect(self.add_node(self.old), kept)
        self.expect_installed("v1")
        self.cluster.replace(self.old, second, earlier)
        expect(second, kept)
        expect(earlier, kept)

        first.run(*self.deploy_app("v4", "-spare-copies=false"))
        self.expect_installed("v4")
        earlier.run("rollback", f"-sign={self.key}", "app")
        self.expect_installed("v1")
        wait_for("`serf kept` succeeds on all nodes",
                 lambda: all(node.attempt("kept").returncode == 0 for node in self.nodes), 60)
        if len((self.root / "runs").read_text().splitlines()) != 2 * 59:
            raise Failure("a deploy has run twice")
        if damaged := list(self.root.rglob("*.damaged")):
            raise Failure(f"these files were taken for damaged: {damaged}")

    def add_node(self, program: Program) -> Node:
        node = Node(self.root, len(self.nodes) + 1, program)
        if self.nodes:
            node.join(self.nodes[0].run("invite"), f"-tag=self={node.name}")
        else:
            node.init(f"-signer=anna:{self.signer}", f"-tag=self={node.name}")
        self.nodes.append(node)
        node.start()
        self.cluster.await_agreement()
        return node

    def deploy_app(self, version: str, *flags: str) -> list[str]:
        """Writes the file, and returns the words of the deploy."""
        path = self.root / "app.txt"
        path.write_text(version)
        return ["deploy", f"-sign={self.key}", "-batch=100%", f"-file={path}", *flags, "app", version,
                "--", f"cp app.txt '{self.root}'/$SERF_SELF_NAME.app"]

    def deploy_twice(self, number: int) -> None:
        for version in "v1", "v2":
            self.nodes[0].run("deploy", f"-sign={self.key}", "-overlap", f"-tag=self=n{number % 3 + 1}", f"s{number}",
                              version, "--", f"echo >>'{self.root}/runs'")

    def expect_installed(self, version: str) -> None:
        for node in self.nodes:
            path = self.root / f"{node.name}.app"
            wait_for(f"{node} has app {version}", lambda: path.exists() and path.read_text() == version, 60)


def versions_on(node: Node) -> dict[str, list[tuple[str, str, int]]]:
    names = json.loads(node.attempt("kept", "-format=json").stdout or '{"kept": []}')["kept"]
    return {kept["name"]: [(one["version"], one["signer"], one["time"]) for one in kept["versions"]]
            for kept in names}


def expect(node: Node, versions: dict[str, list[tuple[str, str, int]]]) -> None:
    wait_for(f"{node} lists the versions of {len(versions)} names",
             lambda: versions and versions_on(node) == versions, 60)


def expect_refusal(node: Node, reason: str, *words: str) -> None:
    result = node.attempt(*words)
    if result.returncode == 0 or reason not in result.stdout + result.stderr:
        raise Failure(f"expected the refusal '{reason}': {result}")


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
    print("  its deploys open whole and roll back, and 60 names do it no harm")
    return 0


if __name__ == "__main__":
    sys.exit(main())
