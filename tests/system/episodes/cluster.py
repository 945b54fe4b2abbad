"""The machines of an episode, the way in which their user joins them, and the events that they send."""
import itertools
import random
import signal
import threading
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from harness import Failure, elapsed, holds_within, pause, say
from ledger import Ledger
from machine import MACHINE_COUNT_MAX, Machine
from network import Network

# -retry-join with up to three addresses, or with one; -join with that of a running agent; or `serf join`.
STYLES = ["all", "all", "seed", "seed", "join", "hand"]
STOPS = [signal.SIGKILL, signal.SIGKILL, signal.SIGINT, signal.SIGINT, signal.SIGTERM]


def at_once(action: Callable[[Machine], None], machines: Iterable[Machine]) -> None:
    with ThreadPoolExecutor(MACHINE_COUNT_MAX) as pool:
        list(pool.map(action, machines))


class Cluster:
    def __init__(self, program: Path, root: Path, chance: random.Random, cleanup: ExitStack) -> None:
        self.chance = chance
        self.style = chance.choice(STYLES)
        self.ledger = Ledger(root)
        self.network = Network(cleanup)
        self.machines: list[Machine] = []
        self.seeds: list[Machine] = []
        self.fault = "the start"
        self.spare_addresses = (f"10.0.0.{number}" for number in range(50, 250))
        self._program = program
        self._root = root
        self._mean_pause = chance.choice([0.3, 0.6, 1.2])
        self._is_quiet = threading.Event()
        self._pool = cleanup.enter_context(ThreadPoolExecutor(MACHINE_COUNT_MAX))
        self._senders: list[Future[None]] = []
        cleanup.callback(self._is_quiet.set)

    @property
    def retries_joins(self) -> bool:
        return self.style in ("all", "seed")

    def live(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.is_wanted]

    def shuffled(self) -> list[Machine]:
        return self.chance.sample(self.live(), len(self.live()))

    def nap(self, shortest: float, longest: float) -> None:
        pause(self.chance.uniform(shortest, longest))

    def add(self) -> Machine:
        name = f"n{len(self.machines) + 1}"
        self.machines.append(Machine(self._program, self.network.add_host(), name, self._root, self.ledger))
        return self.machines[-1]

    def start(self, machine: Machine) -> None:
        if not holds_within(60, lambda: machine.boot(self._join_flags(machine)), interval=1):
            machine.check_running()
        if self.style == "hand" and (peers := self._ready_peers(machine)):
            pause(self.chance.choice([0, 0, 1, 3]))
            self._join(machine, self.chance.choice(peers))

    def stop(self, machine: Machine) -> None:
        machine.shut_down(self.chance.choice(STOPS))

    def await_whole(self) -> None:
        """Agents without the address of a live member cannot find each other, so the user joins them in the end."""
        names = {machine.name for machine in self.live()}

        def is_whole() -> bool:
            return all(machine.alive_members() >= names for machine in self.live())

        if not holds_within(75 if self.retries_joins else 12, is_whole, interval=1):
            for machine in self.live()[1:]:
                self._join(machine, self.live()[0])
            if not holds_within(40, is_whole, interval=1):
                raise Failure("the cluster stays split")
        say("the cluster is whole")
        for machine in self.live():
            machine.life.joined_at = min(machine.life.joined_at, elapsed())

    def begin_sending(self, machine: Machine) -> None:
        self._senders.append(self._pool.submit(self._send, machine, random.Random(self.chance.random())))

    def end_sending(self) -> None:
        self._is_quiet.set()
        for sender in self._senders:
            sender.result()

    def _send(self, machine: Machine, chance: random.Random) -> None:
        for number in itertools.count(1):
            if self._is_quiet.wait(chance.uniform(0, 2 * self._mean_pause)):
                return
            if not machine.is_wanted:
                continue
            machine.send(self.ledger.items, number, self.fault, "-coalesce=false", "item")
            kind = chance.random()
            if kind < 0.15:
                machine.send(self.ledger.settings, number, self.fault, f"set-{machine.name}")
            elif kind < 0.42:
                machine.send(self.ledger.jobs, number, self.fault, "job")
            elif kind < 0.45:
                # The larger burst exceeds the recent events that a state exchange carries.
                lines = "".join(f"{machine}-{number}.{line}\n" for line in range(chance.choice([50, 700])))
                machine.attempt("event", "-stdin", "-coalesce=false", "noise", stdin=lines)

    def _ready_peers(self, machine: Machine) -> list[Machine]:
        return [other for other in self.machines if other is not machine and other.is_ready]

    def _join_flags(self, machine: Machine) -> list[str]:
        if self.style == "all":
            return [f"-retry-join={seed.address}" for seed in self.seeds]
        if self.style == "seed" and machine is not self.seeds[0]:
            return [f"-retry-join={self.seeds[0].address}"]
        if self.style == "join" and (peers := self._ready_peers(machine)):
            return [f"-join={self.chance.choice(peers).address}"]
        return []

    @staticmethod
    def _join(machine: Machine, peer: Machine) -> None:
        result = machine.attempt("join", peer.address)
        say(f"{machine} joins {peer}: {(result.stdout + result.stderr).strip()}")
