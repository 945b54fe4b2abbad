"""The nodes of the upgrade test: set up, stopped and started as the manual says."""
import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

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


class Failure(Exception):
    """The scenario cannot go on."""


def wait_for(what: str, condition, seconds: float = 90) -> None:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise Failure(f"waited {seconds} s until {what}")
        time.sleep(0.2)


class Program:
    def __init__(self, path: str):
        self.path = Path(path).resolve()
        version = subprocess.run([self.path, "version"], text=True, capture_output=True, check=True).stdout
        self.release = re.search(r"Serf\.Native (\d+\.\d+\.\d+)", version)[1]
        # Release 1.18 has brought `serf init`, files and agreed voters.
        self.is_at_least_118 = [int(number) for number in self.release.split(".")] >= [1, 18]


class Node:
    def __init__(self, root: Path, number: int, program: Program):
        self.name = f"n{number}"
        self.address = f"127.0.41.{number}"
        self.directory = root / self.name
        self.log = root / f"{self.name}.log"
        self.binary = root / f"{self.name}.serf"
        self.agent: subprocess.Popen | None = None
        self.install(program)

    def install(self, program: Program) -> None:
        following = self.binary.with_suffix(".next")
        following.symlink_to(program.path)
        following.rename(self.binary)
        self.program = program

    def run(self, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess:
        return subprocess.run(
            [self.binary, *arguments], input=stdin, text=True, capture_output=True, timeout=120,
            env={**os.environ, "SERF_RPC_ADDR": f"unix://{self.directory}/serf.sock"})

    def require(self, *arguments: str, stdin: str = "") -> str:
        result = self.run(*arguments, stdin=stdin)
        if result.returncode != 0:
            raise Failure(f"`serf {' '.join(arguments)}` on {self.name} ({self.program.release}) exits with "
                          f"{result.returncode}:\n{result.stdout}{result.stderr}")
        return result.stdout

    def start(self) -> None:
        with self.log.open("a") as log:
            print(f"--- release {self.program.release}", file=log, flush=True)
            self.agent = subprocess.Popen(
                [self.binary, "agent", f"-config-dir={self.directory}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(f"{self.name} answers", self._answers)

    def stop(self) -> None:
        self.agent.terminate()
        if self.agent.wait(90) != 0:
            raise Failure(f"the agent of {self.name} exits with {self.agent.returncode}")

    def delete_files_and_output(self) -> None:
        for name in "files", "output":
            path = self.directory / "events" / name
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink(missing_ok=True)

    def delete_later_settings(self) -> None:
        """What the manual says to do before a rollback to 1.18."""
        subprocess.run(["sed", "-i", "-e", '/"returns_after_stop"/d', "-e", '/"ephemeral"/d',
                        self.directory / "00-cluster.json"], check=True)

    def releases(self) -> dict[str, str]:
        """Of the members that this node lists as alive."""
        members = json.loads(self.require("members", "-detailed", "-format=json", "-status=alive"))["members"]
        return {member["name"]: member.get("serf_native", "") for member in members}

    def _answers(self) -> bool:
        if self.agent.poll() is not None:
            raise Failure(f"the agent of {self.name} exits with {self.agent.returncode} at its start")
        return self.run("members").returncode == 0


class Cluster:
    def __init__(self, root: Path, count: int, program: Program):
        self.root = root
        self.nodes = [Node(root, number, program) for number in range(1, count + 1)]

    def set_up(self) -> None:
        """All nodes have handlers for events and files. All but the last are workers."""
        script = self.root / "handler"
        script.write_text(HANDLER)
        script.chmod(0o755)
        first = self.nodes[0]
        key = first.require("keygen").strip()
        for node in self.nodes:
            handlers = [f"user:event={script} event", f"user:file={script} file", "user:probe=true"]
            if node is not self.nodes[-1]:
                handlers.append(f"one:job={script} job")
            flags = [f"-dir={node.directory}", f"-node={node.name}", f"-bind={node.address}",
                     *(f"-event-handler={handler}" for handler in handlers)]
            if not node.program.is_at_least_118:
                self._configure_by_hand(node, handlers, key)
            elif node is first:
                node.require("init", *flags)
            else:
                node.require("join", *flags, "-", stdin=first.require("invite", f"-dir={first.directory}"))
            node.start()

    def await_agreement(self) -> None:
        releases = {node.name: node.program.release for node in self.nodes}
        wait_for(f"all nodes list {releases}", lambda: all(node.releases() == releases for node in self.nodes))

    def kill(self) -> None:
        for node in self.nodes:
            if node.agent is not None:
                node.agent.kill()
                node.agent.wait()

    def _configure_by_hand(self, node: Node, handlers: list[str], key: str) -> None:
        node.directory.mkdir(mode=0o700)
        (node.directory / "serf.json").write_text(json.dumps({
            "node_name": node.name,
            "bind": node.address,
            "encrypt_key": key,
            "rpc_addr": f"unix://{node.directory}/serf.sock",
            "event_handlers": handlers,
            "event_store": f"{node.directory}/events",
            "snapshot_path": f"{node.directory}/snapshot",
            "retry_join": [other.address for other in self.nodes if other is not node],
            "retry_interval": "1s",
            "leave_on_terminate": True,
            "rejoin_after_leave": True,
        }))
