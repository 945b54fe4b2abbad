"""What an episode has sent and done, and what its handlers have written."""
import math
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(eq=False)
class Life:
    """A machine with one disk. Times are seconds since the episode began."""

    name: str
    machine: str
    born_at: float
    joined_at: float = math.inf
    is_over: bool = False
    killed_starts: set[int] = field(default_factory=set)
    # The agents that stopped while no other member was up, and warned that their last jobs may run again.
    lone_starts: set[int] = field(default_factory=set)
    full_periods: list[tuple[float, float]] = field(default_factory=list)
    has_reported_loss: bool = False

    def was_full(self, start: float, end: float) -> bool:
        return any(first <= end and start <= last for first, last in self.full_periods)


@dataclass(frozen=True)
class Sent:
    """One call of `serf event`. The numbers of a machine rise."""

    sender: Life
    number: int
    fault: str
    began_at: float
    ended_at: float
    is_confirmed: bool

    @property
    def payload(self) -> str:
        return f"{self.sender.machine}-{self.number}"

    def __str__(self) -> str:
        return f"{self.payload} (sent at {self.began_at:.1f} s, in {self.fault})"


@dataclass(frozen=True)
class Run:
    payload: str
    life: str
    start: int
    attempt: int


class Book:
    """The events of one kind, and the file to which their handlers append."""

    def __init__(self, path: Path) -> None:
        self.sent: dict[str, Sent] = {}
        self.script = f'read -r payload; echo "$payload $LIFE $START $SERF_EVENT_ATTEMPT" >>{path}'
        self._path = path
        path.touch()

    def confirmed(self) -> list[Sent]:
        return [sent for sent in self.sent.values() if sent.is_confirmed]

    def runs(self) -> list[Run]:
        rows = (line.split(" ") for line in self._path.read_text().split("\n")[:-1])
        return [Run(payload, life, int(start), int(attempt)) for payload, life, start, attempt in rows]


class Ledger:
    def __init__(self, root: Path) -> None:
        self.lives: dict[str, Life] = {}
        self.items = Book(root / "items")
        self.settings = Book(root / "settings")
        self.jobs = Book(root / "jobs")
        # The periods in which running agents could not reach each other.
        self.separations: list[tuple[float, float]] = []
