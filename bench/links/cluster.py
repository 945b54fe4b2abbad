"""Agents as `serf init` and `serf join TOKEN` set them up, each on a host of its own."""
import json
import re
import subprocess
from contextlib import ExitStack
from pathlib import Path

from network import Host, Network
from waiting import Failure, run, succeeds, wait_until


class Agent:
    process: subprocess.Popen[bytes]

    def __init__(self, program: str, host: Host, directory: Path) -> None:
        self.host, self.directory, self.name = host, directory, directory.name
        self.socket = directory / "serf.sock"
        self._program, self._log = program, directory.with_suffix(".log")
        self._log_offset = 0
        self.failed_probes = 0  # As far as alive_members has read the log.
        self._alive: set[bytes] = set()

    def serf(self, command: str, *arguments: str, seconds: float = 60, check: bool = True) -> str:
        return run(self._program, command, f"-rpc-addr=unix://{self.socket}", *arguments, seconds=seconds, check=check)

    def start(self) -> "Agent":
        self._alive.clear()
        self._log_offset = self._log.stat().st_size if self._log.exists() else 0
        self.process = self.host.spawn(self._program, "agent", f"-config-dir={self.directory}", log=self._log)
        wait_until(f"{self.name} answers", lambda: self.alive_members() > 0 and succeeds(lambda: self.serf("members")),
                   interval=0.02)
        return self

    def stop(self) -> None:
        self.process.terminate()
        wait_until(f"{self.name} has stopped", lambda: self.process.poll() is not None)

    def alive_members(self) -> int:
        """Follows the log, because a request would cost the agent CPU time."""
        if self.process.poll() is not None:
            last_words = self._log.read_text(errors="replace")[-200:]
            raise Failure(f"{self.name} exited with code {self.process.returncode}: {last_words}")
        with self._log.open("rb") as log:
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
        self._program, self.directory = program, directory
        self.network = Network(cleanup)
        self.agents: list[Agent] = []

    def add(self, **settings: object) -> Agent:
        """Sets up a node, but does not start it. The first one must be running to invite the others."""
        agent = Agent(self._program, self.network.add_host(), self.directory / f"n{len(self.agents) + 1}")
        flags = f"-dir={agent.directory}", f"-node={agent.name}"
        if self.agents:
            agent.host.run(self._program, "join", *flags, "-", stdin=self.agents[0].serf("invite"))
        else:
            agent.host.run(self._program, "init", *flags)
        (agent.directory / "serf.json").write_text(json.dumps(settings))
        self.agents.append(agent)
        return agent

    def is_whole(self) -> bool:
        return all(agent.alive_members() == len(self.agents) for agent in self.agents)

    def wait_until_whole(self) -> None:
        wait_until("all agents see each other", self.is_whole)
