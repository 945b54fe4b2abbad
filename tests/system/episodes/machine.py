"""A host with a small disk, on which a user starts `serf agent` without any option for a store."""
import errno
import json
import math
import shutil
import signal
from collections.abc import Sequence
from pathlib import Path

from harness import Agent, Failure, elapsed, holds_within, run, say
from ledger import Book, Ledger, Life, Sent
from network import Host

# Each machine sends its settings under a name of its own.
MACHINE_COUNT_MAX = 8


class Machine(Agent):
    life: Life

    def __init__(self, program: Path, host: Host, name: str, root: Path, ledger: Ledger) -> None:
        super().__init__(program, name, host.address, root, host.enter)
        self.rpc_address = "127.0.0.1:7373"
        self.address = host.address
        self.is_wanted = False
        self.is_ready = False
        self._network = host
        self._ledger = ledger
        self._life_count = 0
        self._start_count = 0
        self.directory.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=8m", name, self.directory)
        self._begin_life()

    def boot(self, join_flags: Sequence[str]) -> bool:
        """Returns False if the agent exits, as it does when its `-join` fails."""
        self.is_wanted = True
        self._start_count += 1
        say(f"start {self.life.name} at {self.address} {' '.join(join_flags)}")
        settings = ",".join(f"user:set-n{number + 1}" for number in range(MACHINE_COUNT_MAX))
        self.spawn(
            "env", "-u", "STATE_DIRECTORY", "-u", "XDG_STATE_HOME", f"HOME={self.directory}",
            f"LIFE={self.life.name}", f"START={self._start_count}",
            *self._serf, "agent", f"-node={self.name}", f"-bind={self.address}", *join_flags,
            f"-event-handler=user:item={self._ledger.items.script}",
            f"-event-handler={settings}={self._ledger.settings.script}",
            f"-event-handler=one:job={self._ledger.jobs.script}")
        if not holds_within(60, lambda: self.process.poll() is not None or self.attempt("members").returncode == 0):
            raise Failure(f"{self} does not answer after its start")
        self.is_ready = self.process.poll() is None
        return self.is_ready

    def shut_down(self, how: signal.Signals) -> None:
        self.check_running()
        self.note_alarms()
        say(f"stop {self.life.name} with {how.name}")
        self.is_wanted = False
        self.is_ready = False
        if how == signal.SIGKILL:
            self.life.killed_starts.add(self._start_count)
        earlier_size = self.log.stat().st_size
        self.end(how, 60)
        if b"no other member has confirmed the last results" in self.log.read_bytes()[earlier_size:]:
            self.life.lone_starts.add(self._start_count)

    def send(self, book: Book, number: int, fault: str, *arguments: str) -> None:
        life, began_at = self.life, elapsed()
        result = self.attempt("event", *arguments, f"{self.name}-{number}")
        sent = Sent(life, number, fault, began_at, elapsed(), is_confirmed=result.returncode == 0)
        book.sent[sent.payload] = sent

    def alive_members(self) -> set[str]:
        return {line.split()[0] for line in self.attempt("members", "-status=alive").stdout.splitlines()}

    def note_alarms(self) -> None:
        """Asks only after a full disk, because the agent waits for the answers of absent members."""
        if any(life.full_periods for life in self._ledger.lives.values()):
            alarms = json.loads(self.attempt("top", "-format=json").stdout)["alarms"]
            if any(alarm["kind"] == "events-lost" and self.name in alarm["nodes"] for alarm in alarms):
                self.life.has_reported_loss = True

    def replace_disk(self) -> None:
        say(f"{self} gets a new disk")
        self.life.is_over = True
        shutil.rmtree(self.directory / ".local")
        self._begin_life()

    def fill_disk(self) -> None:
        say(f"the disk of {self} is full")
        self.life.full_periods.append((elapsed(), math.inf))
        with (self.directory / "filler").open("wb", buffering=0) as filler:
            try:
                while True:
                    filler.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free_disk(self) -> None:
        say(f"the disk of {self} has space")
        (self.directory / "filler").unlink()
        self.life.full_periods[-1] = (self.life.full_periods[-1][0], elapsed())

    def move(self, address: str) -> None:
        say(f"{self} moves to {address}")
        self.address = address
        self._network.ip("addr flush dev eth0", f"addr add {address}/24 dev eth0")

    def _begin_life(self) -> None:
        self._life_count += 1
        self.life = Life(f"{self.name}.{self._life_count}", self.name, born_at=elapsed())
        self._ledger.lives[self.life.name] = self.life
