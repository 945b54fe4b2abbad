"""The end-to-end tests of one release: lists them, and runs them against a program."""
import json
import os
import queue
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import TextIO

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
NAMESPACE = "Serf.Blackbox."

# A run that reports nothing for this long hangs. The longest test takes four minutes on a busy machine.
SILENCE_SECONDS = 600


@dataclass(frozen=True)
class Test:
    """A fact, or one row of a theory."""
    id: str
    name: str
    method: str


@dataclass
class Result:
    errors: list[str] = field(default_factory=list)
    skip_reason: str | None = None


class Suite:
    def __init__(self, release: str, checkout: Path, program: Path):
        self.release = release
        self._checkout = checkout
        self._runner = ["dotnet", checkout / "artifacts/bin/Serf.Blackbox.Tests/debug/Serf.Blackbox.Tests.dll",
                        "-noColor", "-noAutoReporters", "-preEnumerateTheories"]

        # Git must not take the repository around the checkout for that of the release.
        self._environment = {**os.environ, "SERF_BINARY": str(program), "GIT_CEILING_DIRECTORIES": str(checkout.parent)}
        self.tests = self._list()

        # Errors that belong to no test, such as a failed cleanup of a class.
        self.errors: list[str] = []

    def run(self, tests: list[Test], log: TextIO) -> Iterator[tuple[Test, Result]]:
        """Yields each test when it ends. A test that a crash or a hang leaves without a result has failed."""
        pending = {test.id: (test, Result()) for test in tests}
        for message in self._messages(tests, log):
            kind = message["$type"]
            test, result = pending.get(message.get("TestCaseUniqueID"), (None, None))
            if "Messages" in message:
                error = "\n".join(text for text in message["Messages"] + message["StackTraces"] if text)
                print(f"{kind}: {test.name if test else self.release}\n{error}", file=log, flush=True)
                (result.errors if result else self.errors).append(error)
            elif kind == "test-starting":
                print(f"{kind}: {test.name}", file=log, flush=True)
            elif kind == "test-skipped":
                result.skip_reason = message["Reason"]
                print(f"{kind}: {test.name}: {result.skip_reason}", file=log, flush=True)
            elif kind == "test-finished":
                print(f"{kind}: {test.name} [{message['ExecutionTime']:.1f} s]", file=log, flush=True)
                log.write(message.get("Output", ""))
            elif kind == "test-case-finished":
                yield pending.pop(test.id)

        for test, result in pending.values():
            result.errors.append("No result: the run has crashed, or was ended because a test hung.")
            yield test, result

    def _list(self) -> list[Test]:
        listing = subprocess.run([*self._runner, "-list", "full/json"], env=self._environment, check=True,
                                 stdout=subprocess.PIPE)
        return [Test(case["ID"], case["DisplayName"].removeprefix(NAMESPACE),
                     f"{case['Class']}.{case['Method']}".removeprefix(NAMESPACE))
                for case in json.loads(listing.stdout)]

    def _messages(self, tests: list[Test], log: TextIO) -> Iterator[dict]:
        selection = [word for test in tests for word in ("-id", test.id)] if tests != self.tests else []
        isolation = ["sh", ROOT / "build/isolated.sh", "sh", HERE / "isolate.sh"]
        process = subprocess.Popen([*isolation, *self._runner, "-reporter", "json", *selection], cwd=self._checkout,
                                   env=self._environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")
        lines: queue.Queue[str] = queue.Queue()
        threading.Thread(target=_forward, args=(process.stdout, lines), daemon=True).start()
        try:
            while line := lines.get(timeout=SILENCE_SECONDS):
                try:
                    message = json.loads(line)
                except json.JSONDecodeError:
                    message = None
                if isinstance(message, dict) and "$type" in message:
                    yield message
                else:
                    log.write(line)
        except queue.Empty:
            print(f"Nothing has happened for {SILENCE_SECONDS} s, so the run is ended.", file=log, flush=True)
        finally:
            process.kill()
            process.wait()


def _forward(output: TextIO, lines: queue.Queue[str]) -> None:
    for line in output:
        lines.put(line)
    lines.put("")
