"""The nodes of the upgrade test: set up, stopped and started as the manual says."""
import json
import re
from pathlib import Path

from harness import Agent, run, wait_for

# Each handler appends one line to the ledger: the kind of work, its name, the node, and the digest of a file
# or the start of a job.
HANDLER = """#!/bin/sh
set -eu
name=$(cat)
content=-
case $1 in
job) content=$(date +%s.%N) && sleep 0.3 ;;
file) content=$(sha256sum <"$SERF_FILE" | cut -d' ' -f1) ;;
esac
echo "$1 $name $SERF_SELF_NAME $content" >>"$(dirname "$0")/ledger"
"""


class Program:
    def __init__(self, path: str):
        self.path = Path(path).resolve()
        version = run(self.path, "version")
        self.release = re.search(r"Serf\.Native (\d+\.\d+\.\d+)", version)[1]


class Node(Agent):
    def __init__(self, root: Path, number: int, program: Program):
        self.binary = root / f"n{number}.serf"
        super().__init__(self.binary, f"n{number}", f"127.0.41.{number}", root)
        self.is_worker = True
        self.has_store = True
        self.install(program)

    def __str__(self) -> str:
        return f"{self.name} ({self.program.release})"

    def install(self, program: Program) -> None:
        following = self.binary.with_suffix(".next")
        following.symlink_to(program.path)
        following.rename(self.binary)
        self.program = program

    def start(self) -> None:
        with self.log.open("a") as log:
            print(f"--- release {self.program.release}", file=log)
        super().start()

    def releases(self) -> dict[str, str]:
        return releases_of(self)


def releases_of(agent: Agent) -> dict[str, str]:
    """Of the members that this agent lists as alive."""
    members = json.loads(agent.run("members", "-detailed", "-format=json", "-status=alive"))["members"]
    return {member["name"]: member.get("serf_native", "") for member in members}


class Cluster:
    def __init__(self, root: Path, count: int, program: Program):
        self.root = root
        self.nodes = [Node(root, number, program) for number in range(1, count + 1)]

    def set_up(self, *first_flags: str) -> None:
        """All nodes have handlers for events and files. All but the last are workers."""
        self.nodes[-1].is_worker = False
        script = self.root / "handler"
        script.write_text(HANDLER)
        script.chmod(0o755)
        first = self.nodes[0]
        for node in self.nodes:
            handlers = [f"user:event={script} event", f"user:file={script} file", "user:probe=true"]
            if node.is_worker:
                handlers.append(f"one:job={script} job")
            flags = [f"-event-handler={handler}" for handler in handlers]
            if not node.has_store:
                self._configure_without_store(node, handlers)
            elif node is first:
                node.init(*flags, *first_flags)
            else:
                node.join(first.run("invite", f"-dir={first.directory}"), *flags)
            node.start()

    def replace(self, program: Program, *nodes: Node) -> None:
        for node in nodes:
            node.stop()
            node.install(program)
            node.start()
            self.await_agreement()

    def await_agreement(self) -> None:
        releases = {node.name: node.program.release for node in self.nodes}
        wait_for(f"all nodes list {releases}", lambda: all(node.releases() == releases for node in self.nodes))

    def _configure_without_store(self, node: Node, handlers: list[str]) -> None:
        node.directory.mkdir(mode=0o700)
        (node.directory / "serf.json").write_text(json.dumps({
            "node_name": node.name,
            "bind": node.host,
            "encrypt_key": json.loads((self.nodes[0].directory / "keyring").read_text())[0],
            "rpc_addr": node.rpc_address,
            "event_handlers": handlers,
            "event_store": "",
            "snapshot_path": f"{node.directory}/snapshot",
            "retry_join": [other.host for other in self.nodes if other is not node],
            "retry_interval": "1s",
            "leave_on_terminate": True,
            "rejoin_after_leave": True,
        }))
