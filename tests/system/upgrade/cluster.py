"""The nodes of the upgrade test: set up, stopped and started as the manual says."""
import json
import re
import shutil
from pathlib import Path

from harness import Agent, run, wait_for

# Each handler appends one line to the ledger: the kind of work, its name, the node, and what it has read.
HANDLER = """#!/bin/sh
set -eu
name=$(cat)
content=-
case $1 in
job) sleep 0.3 ;;
file) content=$(sha256sum <"$SERF_FILE" | cut -d' ' -f1) ;;
esac
echo "$1 $name $SERF_SELF_NAME $content" >>"$(dirname "$0")/ledger"
"""


class Program:
    def __init__(self, path: str):
        self.path = Path(path).resolve()
        version = run(self.path, "version")
        self.release = re.search(r"Serf\.Native (\d+\.\d+\.\d+)", version)[1]
        number = [int(part) for part in self.release.split(".")]
        # Release 1.18 has brought `serf init`, files and agreed voters. The new one shares no work with those before.
        self.is_supported = number >= [1, 18]
        self.knows_lifetimes = number >= [1, 19]
        self.keeps_events = number >= [1, 19]
        self.records_rollouts = number >= [1, 20]
        self.runs_deploys = number >= [1, 20]
        self.limits_spare_copies = number >= [1, 21]
        self.runs_delayed_jobs = number >= [1, 24]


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

    def delete_files_and_output(self) -> None:
        for name in "files", "output":
            path = self.directory / "events" / name
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink(missing_ok=True)

    def delete_later_settings(self) -> None:
        """What the manual says to do before a rollback to 1.18."""
        run("sed", "-i", "-e", '/"returns_after_stop"/d', "-e", '/"ephemeral"/d', self.directory / "00-cluster.json")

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

    def set_up(self) -> None:
        """All nodes have handlers for events and files. All but the last are workers."""
        self.nodes[-1].is_worker = False
        script = self.root / "handler"
        script.write_text(HANDLER)
        script.chmod(0o755)
        first = self.nodes[0]
        key = first.run("keygen").strip()
        for node in self.nodes:
            handlers = [f"user:event={script} event", f"user:file={script} file", "user:probe=true"]
            if node.is_worker:
                handlers.append(f"one:job={script} job")
            flags = [f"-event-handler={handler}" for handler in handlers]
            if not node.program.is_supported:
                self._configure_by_hand(node, handlers, key)
            elif node is first:
                node.init(*flags)
            else:
                node.join(first.run("invite", f"-dir={first.directory}"), *flags)
            node.start()

    def await_agreement(self) -> None:
        releases = {node.name: node.program.release for node in self.nodes}
        wait_for(f"all nodes list {releases}", lambda: all(node.releases() == releases for node in self.nodes))

    def _configure_by_hand(self, node: Node, handlers: list[str], key: str) -> None:
        node.directory.mkdir(mode=0o700)
        (node.directory / "serf.json").write_text(json.dumps({
            "node_name": node.name,
            "bind": node.host,
            "encrypt_key": key,
            "rpc_addr": node.rpc_address,
            "event_handlers": handlers,
            "event_store": f"{node.directory}/events" if node.has_store else "",
            "snapshot_path": f"{node.directory}/snapshot",
            "retry_join": [other.host for other in self.nodes if other is not node],
            "retry_interval": "1s",
            "leave_on_terminate": True,
            "rejoin_after_leave": True,
        }))
