"""What the commands of the upgrade test were promised, beside what the handlers have written down."""
import collections
import threading
from pathlib import Path


class Ledger:
    def __init__(self, path: Path):
        self.path = path
        path.touch()
        self.accepted: collections.Counter[str] = collections.Counter()
        self._lock = threading.Lock()
        # A kind of work, its name and a node; for a job, no node.
        self._owed: set[tuple[str, str, str]] = set()
        self._contents: dict[str, str] = {}
        self._times: dict[str, float] = {}
        self._calls: list[tuple[str, str, int]] = []

    def accept(self, kind: str, name: str, nodes: list[str]) -> None:
        with self._lock:
            self.accepted[kind] += 1
            self._owed.update((kind, name, node) for node in nodes)

    def note_content(self, name: str, digest: str) -> None:
        self._contents[name] = digest

    def note_time(self, name: str, time: float) -> None:
        """The job must not start before this time."""
        self._times[name] = time

    def note_call(self, key: str, node: str, exit_code: int) -> None:
        with self._lock:
            self.accepted["once"] += exit_code == 0
            self._calls.append((key, node, exit_code))

    def count(self, kind: str, node: str) -> int:
        """The runs on a node so far."""
        return sum(line[0] == kind and line[2] == node for line in self._lines())

    def missing(self) -> list[tuple[str, str, str]]:
        with self._lock:
            owed = set(self._owed)
        return sorted(owed - {self._unit(*line[:3]) for line in self._lines()})

    def findings(self) -> list[str]:
        """What is wrong with the runs so far."""
        lines = self._lines()
        runs = collections.defaultdict(list)
        for kind, name, node, _ in lines:
            runs[self._unit(kind, name, node)].append(node)
        found = [f"{kind} {name} has run on {' and '.join(nodes)}"
                 for (kind, name, _), nodes in runs.items() if len(nodes) > 1]
        found += [f"file {name} has other content on {node}"
                  for kind, name, node, content in lines if kind == "file" and content != self._contents[name]]
        found += [f"job {name} has run early on {node}"
                  for kind, name, node, start in lines if kind == "job" and float(start) < self._times.get(name, 0)]
        winners = {(key, node) for key, node, exit_code in self._calls if exit_code == 0}
        ran = {(name, node) for kind, name, node, _ in lines if kind == "once"}
        found += [f"once {key} on {node}: the exit code does not say what ran" for key, node in sorted(winners ^ ran)]
        return found

    @staticmethod
    def _unit(kind: str, name: str, node: str) -> tuple[str, str, str]:
        """What must run one time: an event on each node, but a job or a key in the whole cluster."""
        return kind, name, "" if kind in ("job", "once") else node

    def _lines(self) -> list[list[str]]:
        return [line.split() for line in self.path.read_text().split("\n")[:-1]]
