"""kept.py OLD NEW: each release lists, rolls back and goes on with the signed events that the other has kept."""
import json
import sys
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, kill, run, wait_for

# It appends the version, its signer and the content of its file to a file of the node.
HANDLER = 'user:site=echo "$(cat) $SERF_SIGNER $(cat "$SERF_FILE")" >>"$SERF_SELF_NAME.runs"'


class Scenario:
    def __init__(self, old: Program, new: Program):
        self.old, self.new = old, new
        self.root = Path(f"{old.release}-kept").resolve()
        self.root.mkdir()
        self.key = self.root / "anna"
        self.signer = run(old.path, "keygen", f"-sign={self.key}").strip()
        self.cluster = Cluster(self.root, 0, old)
        self.nodes = self.cluster.nodes

        # The versions that each node must have run so far, and no others.
        self.versions: dict[str, list[str]] = {}

    def run(self) -> None:
        self.add_node(self.old)
        self.add_node(self.old)
        self.keep("v1")
        self.keep("v2")
        self.cluster.replace(self.new, *self.nodes)
        self.check_takeover("v2", "v1")

        # The new release adds a deploy, and further versions.
        self.deploy("a1")
        self.keep("v3")
        self.keep("v4")
        self.cluster.replace(self.old, *self.nodes)
        self.check_takeover("v4", "v3")

        self.expect_deployed("a1")
        self.keep("v5")
        self.keep("v6")
        self.cluster.replace(self.new, *self.nodes)
        self.check_takeover("v6", "v5")

        self.deploy("a2")
        wait_for("`serf kept` succeeds", lambda: self.nodes[0].attempt("kept").returncode == 0, 60)

        # A new client signs an earlier version again, beside members that are rolled back.
        self.cluster.replace(self.old, *self.nodes[1:])
        self.call("deploy", "site", "v5")
        self.cluster.replace(self.old, self.nodes[0])
        self.expect_kept("v5", "v6")
        self.keep("v7")
        self.expect_kept("v7", "v5")
        deploys = (self.root / "deploys").read_text().splitlines()
        if len(deploys) != len(set(deploys)):
            raise Failure(f"a deploy has run twice: {deploys}")

    def check_takeover(self, version: str, before: str) -> None:
        """After a change of the release, the version is kept, a new node gets it, and the one before can return."""
        self.expect_kept(version, before)
        self.add_node(self.nodes[0].program, version)
        self.expect_kept(version, before)
        self.call("rollback", "site")
        self.note_run(before)
        self.expect_kept(before, version)

    def add_node(self, program: Program, *versions: str) -> None:
        node = Node(self.root, len(self.nodes) + 1, program)
        flags = [f"-event-handler={HANDLER}", "-tag=role=web"]
        if self.nodes:
            node.join(self.nodes[0].run("invite"), *flags)
        else:
            node.init(f"-signer=anna:{self.signer}", *flags)
        (node.directory / "signers.json").write_text(json.dumps({"signers": {"site": [f"anna:{self.signer}"]}}))
        self.nodes.append(node)
        self.versions[node.name] = list(versions)
        node.start()
        self.cluster.await_agreement()

    def call(self, command: str, *words: str) -> None:
        self.nodes[0].run(command, f"-sign={self.key}", *words)

    def deploy(self, version: str) -> None:
        self.call("deploy", "app", version, "--", f"echo {version} $SERF_SELF_NAME >>'{self.root}/deploys'")

    def keep(self, version: str) -> None:
        path = self.root / "site.txt"
        path.write_text(f"file-of-{version}")
        self.call("event", "-keep", "-tag=role=^web$", f"-file={path}", "site", version)
        path.unlink()
        self.note_run(version)

    def note_run(self, version: str) -> None:
        for versions in self.versions.values():
            versions.append(version)

    def expect_deployed(self, version: str) -> None:
        expected = {f"{version} {node.name}" for node in self.nodes}
        wait_for(f"all nodes have run the deploy {version}",
                 lambda: expected <= set((self.root / "deploys").read_text().splitlines()), 60)

    def expect_kept(self, version: str, before: str) -> None:
        for node in self.nodes:
            wait_for(f"{node} lists {version} on all nodes, and {before} before it",
                     lambda: self.listed_by(node) == (version, before, "anna", [version] * len(self.nodes)), 60)
            runs = (self.root / f"{node.name}.runs").read_text().splitlines()
            expected = [f"{one} anna file-of-{one}" for one in self.versions[node.name]]
            if runs != expected:
                raise Failure(f"{node} has run {runs}, and not {expected}")

    @staticmethod
    def listed_by(node: Node) -> tuple[str, str, str, list[str]] | None:
        for kept in json.loads(node.attempt("kept", "-format=json").stdout or '{"kept": []}')["kept"]:
            if kept["name"] == "site":
                return kept["version"], kept["before"], kept["signer"], [one["version"] for one in kept["nodes"]]
        return None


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
    print("  kept events survive an upgrade, a rollback and another upgrade")
    return 0


if __name__ == "__main__":
    sys.exit(main())
