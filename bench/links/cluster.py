"""Agents as `serf init` and `serf join TOKEN` set them up, each on a host of its own."""
import json
import re
from contextlib import ExitStack
from pathlib import Path

from harness import Agent, kill, wait_for
from network import Host, Network


class Node(Agent):
    def __init__(self, program: str, name: str, machine: Host, root: Path) -> None:
        super().__init__(program, name, None, root, prefix=machine.enter)
        self.machine = machine
        self._log_offset = 0
        self.failed_probes = 0  # As far as alive_members has read the log.
        self._alive: set[bytes] = set()

    def start(self) -> None:
        self._alive.clear()
        self._log_offset = self.log.stat().st_size if self.log.exists() else 0
        super().start()

    def answers(self) -> bool:
        return self.alive_members() > 0 and super().answers()

    def alive_members(self) -> int:
        """Follows the log, because a request would cost the agent CPU time."""
        self.check_running()
        with self.log.open("rb") as log:
            log.seek(self._log_offset)
            lines = log.read().rpartition(b"\n")[0]
        self._log_offset += len(lines)
        self.failed_probes += lines.count(b"memberlist: Suspect ")
        for change, name in re.findall(rb"serf: EventMember(Join|Leave|Failed): (\S+)", lines):
            if change == b"Join":
                self._alive.add(name)
            else:
                self._alive.discard(name)
        return len(self._alive)


class Cluster:
    def __init__(self, program: str, directory: Path, cleanup: ExitStack) -> None:
        self._program, self.directory, self._cleanup = program, directory, cleanup
        self.network = Network(cleanup)
        self.agents: list[Node] = []

    def add(self, **settings: object) -> Node:
        """Sets up a node, but does not start it. The first one must be running to invite the others."""
        agent = Node(self._program, f"n{len(self.agents) + 1}", self.network.add_host(), self.directory)
        self._cleanup.callback(kill, agent)
        if self.agents:
            agent.join(self.agents[0].run("invite"))
        else:
            agent.init()
        (agent.directory / "serf.json").write_text(json.dumps(settings))
        self.agents.append(agent)
        return agent

    def start(self, **settings: object) -> Node:
        """Sets up a node, and starts it."""
        agent = self.add(**settings)
        agent.start()
        return agent

    def is_whole(self) -> bool:
        return all(agent.alive_members() == len(self.agents) for agent in self.agents)

    def wait_until_whole(self) -> None:
        wait_for("all agents see each other", self.is_whole)
